"""Java's regular expressions."""

from __future__ import annotations

import re

import pytest

from hdfsd.base.java.patterns import java_pattern


@pytest.mark.parametrize(
    ("pattern", "matching", "other"),
    [
        (r".*@\QA.B\E$", "x@A.B", "x@AxB"),
        (r"\Qa[", "a[", "a"),
        (r"\\Q", r"\Q", "Q"),
        (r"\p{Upper}[\p{Digit}_]+", "A1_", "a1_"),
        (r"\w+", "abc", "äbc"),
    ],
)
def test_it_matches_as_in_java(pattern: str, matching: str, other: str) -> None:
    assert java_pattern(pattern).fullmatch(matching)
    assert not java_pattern(pattern).fullmatch(other)


@pytest.mark.parametrize("pattern", ["[a-z&&[^b]]", r"\p{IsGreek}"])
def test_what_would_match_differently_is_refused(pattern: str) -> None:
    with pytest.raises(re.error):
        java_pattern(pattern)


@pytest.mark.parametrize(
    "pattern",
    ["(" * 5000 + ")" * 5000, "a{99999999999999999999}", f"a{{{'9' * 5000}}}", "(?u)a"],
    ids=["nested", "count", "digits", "flag"],
)
def test_an_extreme_pattern_is_an_ordinary_error(pattern: str) -> None:
    with pytest.raises(re.error):
        java_pattern(pattern)
