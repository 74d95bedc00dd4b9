"""Java's filters and bases. tests/interop/security/test_directory.py compares them with Hadoop."""

from __future__ import annotations

import pytest

from hdfsd.base.java.ldap_syntax import standard_base, standard_filter


@pytest.mark.parametrize(
    ("written", "standard"),
    [
        ("a={0}", "(a={0})"),
        ("(a=1) (b=2)", "(&(a=1)(b=2))"),
        ("(|((a=1)(b=2)))", "(|(a=1)(b=2))"),
        (r"(a=(x)\)\**\2A\é\{0})", r"(a=\28x\29\29\2a*\2A\c3\a9\7b0})"),
        (r"(a=cn=x\\,y)", r"(a=cn=x\5c,y)"),
        (r"(a=cn=x\,y\,o=z)", r"(a=cn=x\5c\2cy\2co=z)"),
    ],
)
def test_a_filter_becomes_standard_and_stays_so(written: str, standard: str) -> None:
    assert standard_filter(written) == standard_filter(standard) == standard


@pytest.mark.parametrize(
    "text", ["", "a", "(a=1", "(a=1))", "(!)", "(!(a=1)(b=2))", "(a=1)|(b=2)", "(&(a=1)!(b=2))"]
)
def test_a_malformed_filter_is_refused(text: str) -> None:
    with pytest.raises(ValueError, match=r"each|exactly one"):
        standard_filter(text)


@pytest.mark.parametrize("text", [r'"o=a/b\,c"', r"o=a\/b\\,c", r"o=a/b\,c"])
def test_a_base_loses_only_the_quoting_of_java(text: str) -> None:
    assert standard_base(text) == r"o=a/b\,c"
