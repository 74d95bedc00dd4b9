"""Globs as Hadoop interprets them."""

from __future__ import annotations

import fnmatch
import itertools
import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.base.globs import (
    PatternError,
    component_regex,
    expand_braces_with_slashes,
    has_wildcard,
    is_pattern,
    name_filter,
    unescape,
)

MATCHES = [
    ("*", ["", "a", "a.b"], []),
    ("a*", ["a", "ab"], ["b", "ba"]),
    ("?", ["a"], ["", "ab"]),
    ("[ab]c", ["ac", "bc"], ["cc", "abc"]),
    ("[a-c]", ["b"], ["d"]),
    ("[^a]", ["b"], ["a"]),
    ("[!a]", ["b"], ["a"]),
    ("{a,bc}d", ["ad", "bcd"], ["bd"]),
    ("{a,{b,c}}", ["a", "b", "c"], ["d"]),
    ("a.b", ["a.b"], ["axb"]),
    (r"\*a", ["*a"], ["xa"]),
    ("a,b}", ["a,b}"], ["a"]),
    ("(a|b)+", ["(a|b)+"], ["a"]),
    (r"x\[[1]]", ["x[1]"], ["x1"]),
    ("[]]", ["]"], ["["]),
    ("[^]]", ["["], ["]"]),
    (r"[\]a]", ["]", "a"], ["\\"]),
    (r"[\\]y", [r"\y"], ["y"]),
    ("[a^-]", ["^", "-", "a"], ["b"]),
    ("[b-d&&c]", ["c", "&"], ["a"]),
    ("s{u\\,v,w}", ["su,v", "sw"], ["su"]),
]
"""(pattern, names that Hadoop 3.4.1 matches, names that it does not)."""


@pytest.mark.parametrize(("pattern", "hits", "misses"), MATCHES)
def test_one_component(pattern: str, hits: list[str], misses: list[str]) -> None:
    regex = component_regex(pattern)
    assert [text for text in hits + misses if regex.fullmatch(text)] == hits


NO_PATTERNS = [
    ("z{a", "Unclosed group at pos 3: `z{a`"),
    ("x[a-", "Unclosed character class at pos 4: `x[a-`"),
    ("[", "Unclosed character class at pos 1: `[`"),
    ("x[[:digit:]]", "Unclosed character class at pos 2: `x[[:digit:]]`"),
    ("x{[}", "Unclosed character class at pos 4: `x{[}`"),
    ("p\\", "Missing escaped character at pos 2: `p\\`"),
    ("x[z-a]", "invalid character class range: `z-a`"),
]


@pytest.mark.parametrize(("pattern", "reason"), NO_PATTERNS)
def test_what_can_not_be_understood(pattern: str, reason: str) -> None:
    with pytest.raises(PatternError) as caught:
        component_regex(pattern)
    assert str(caught.value) == f"Illegal file pattern: error parsing regexp: {reason}"


@given(st.text("ab.*?", max_size=8), st.text("ab.", max_size=8))
def test_plain_wildcards_are_those_of_a_shell(pattern: str, text: str) -> None:
    assert bool(component_regex(pattern).fullmatch(text)) == fnmatch.fnmatchcase(text, pattern)


@pytest.mark.slow
@given(st.text(max_size=20))
def test_any_text_is_a_pattern_or_refused(text: str) -> None:
    try:
        component_regex(text)
    except PatternError:
        assert is_pattern(text)


BRACES = [
    ("/a/{b,c}", ["/a/{b,c}"]),
    ("/{a/b,c}/d", ["/a/b/d", "/c/d"]),
    ("/{a/b,c}/{d/e,f}", ["/a/b/d/e", "/a/b/f", "/c/d/e", "/c/f"]),
    ("/{a,{b/c,d}}", ["/a", "/b/c", "/d"]),
    ("/x", ["/x"]),
    ("/{a/b,c", ["/{a/b,c"]),
    (r"/\{a/b,c\}", [r"/\{a/b,c\}"]),
    (r"/\*{a\,b/c,d}", [r"/\*a\,b/c", r"/\*d"]),
]


@pytest.mark.parametrize(("pattern", "expected"), BRACES)
def test_braces_over_several_components(pattern: str, expected: list[str]) -> None:
    assert expand_braces_with_slashes(pattern) == expected


def test_a_lone_backslash_is_refused() -> None:
    with pytest.raises(PatternError) as caught:
        expand_braces_with_slashes("/z\\")
    assert str(caught.value) == (
        "Illegal file pattern: An escaped character does not present for glob /z\\ at 3"
    )


def test_escapes() -> None:
    assert is_pattern(r"a\*")
    assert not has_wildcard(r"a\*")
    assert unescape(r"a\*\\") == "a*\\"
    assert not is_pattern("a]}b")


FILTERS = [
    ("*", ["", "a"], []),
    ("part-*.csv", ["part-.csv", "part-1.csv.csv"], ["part-1", "xpart-1.csv"]),
    ("a*b*c", ["abc", "axbxbxc"], ["ab", "acb"]),
    ("*{a,ab}c", ["xac", "xabc"], ["xbc"]),
    ("{x{1,2},y}*", ["x1", "x2z", "y"], ["x", "1"]),
    (r"\{a,b\}", ["{a,b}"], ["a"]),
    ("*?", ["a"], [""]),
    ("?*.", ["a.", "a.b."], ["."]),
]


@pytest.mark.parametrize(("glob", "hits", "misses"), FILTERS + MATCHES)
def test_filters_of_names(glob: str, hits: list[str], misses: list[str]) -> None:
    accepts = name_filter(glob)
    assert [name for name in hits + misses if accepts(name)] == hits


@pytest.mark.parametrize("part", ["*a", "{a,a}", "{*a,a*}", "{*,?}[a-z]", "{,a}"])
def test_patterns_that_would_make_a_regular_expression_backtrack_for_ever(part: str) -> None:
    glob = component_regex(part * 60 + "b")
    assert not glob.fullmatch("a" * 60 + "c")
    assert not glob.fullmatch("a" * 255)
    assert glob.fullmatch("a" * 60 + "b")
    assert not name_filter(part * 60 + "b")("a" * 255)


PARTS = {"a": "a", "b": "b", "*": ".*", "?": ".", "[!a]": "[^a]"}
GLOBS_WITH_REGEX = st.recursive(
    st.sampled_from([*PARTS.items(), ("", "")]),
    lambda inner: st.one_of(
        st.builds(lambda a, b: (a[0] + b[0], a[1] + b[1]), inner, inner),
        st.builds(lambda a, b: (f"{{{a[0]},{b[0]}}}", f"(?:{a[1]}|{b[1]})"), inner, inner),
    ),
    max_leaves=8,
)
NAMES = ["".join(name) for size in range(6) for name in itertools.product("ab", repeat=size)]


@given(GLOBS_WITH_REGEX)
def test_a_glob_matches_what_its_regular_expression_matches(both: tuple[str, str]) -> None:
    glob, regex = component_regex(both[0]), re.compile(both[1])
    assert list(filter(glob.fullmatch, NAMES)) == list(filter(regex.fullmatch, NAMES))


def test_braces_may_be_nested_deeply() -> None:
    assert component_regex("{" * 5000 + "a,b" + "}" * 5000).fullmatch("b")
    assert expand_braces_with_slashes("{" * 5000 + "a/b,c" + "}" * 5000) == ["a/b", "c"]


@pytest.mark.parametrize(
    "pattern",
    ["{a/,b/}" * 40, "{a/,b/}" * 12 + "x" * 5000, "{" + ",".join(["{a/,b/}" * 15] * 500) + "}"],
    ids=["many", "long", "sum"],
)
def test_braces_that_stand_for_too_many_paths_are_refused(pattern: str) -> None:
    with pytest.raises(PatternError, match="more than 65536 paths or 16777216 characters"):
        expand_braces_with_slashes(pattern)


def test_braces_may_stand_for_as_many_paths_as_the_limit() -> None:
    assert len(set(expand_braces_with_slashes("{a/,b/}" * 16))) == 65536


@pytest.mark.parametrize("glob", ["[", "{a,b", "{a}" * 2000], ids=["class", "brace", "long"])
def test_filters_that_are_refused(glob: str) -> None:
    with pytest.raises(PatternError, match="Illegal file pattern"):
        name_filter(glob)
