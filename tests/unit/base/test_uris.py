"""Paths stay as written: only the scheme and authority are split off."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.base import uris
from hdfsd.base.uris import Location

WRITTEN = [
    ("hdfs://n/a", ("hdfs", "n", "/a")),
    ("hdfs://n:8020/d#old?x=%20;y", ("hdfs", "n:8020", "/d#old?x=%20;y")),
    ("hdfs://n", ("hdfs", "n", "")),
    ("hdfs:///a", ("hdfs", "", "/a")),
    ("file:/a", ("file", "", "/a")),
    ("qjournal://a:1;b:2/j", ("qjournal", "a:1;b:2", "/j")),
    ("/a:b/c", ("", "", "/a:b/c")),
    ("a:b", ("", "", "a:b")),
    ("a:b:/c", ("", "", "a:b:/c")),
    (":/a", ("", "", ":/a")),
    ("a/b:/c", ("", "", "a/b:/c")),
    ("#a", ("", "", "#a")),
    ("//n/a", ("", "n", "/a")),
    ("///a", ("", "", "/a")),
    ("//", ("", "", "//")),
]


@pytest.mark.parametrize(("text", "expected"), WRITTEN)
def test_parts(text: str, expected: tuple[str, str, str]) -> None:
    assert uris.parse(text) == Location(*expected)


@pytest.mark.slow
@given(st.text(min_size=1))
def test_any_name_stays_as_it_is(name: str) -> None:
    assert uris.parse(f"hdfs://n/{name}") == Location("hdfs", "n", f"/{name}")


NORMAL = [
    ("/", "/"),
    ("//a///b/", "/a/b"),
    ("/a/./b/../c/.", "/a/c"),
    ("/a/..", "/"),
    ("/../a", "/../a"),
    ("/a/../../../b", "/../../b"),
    ("/.../..a/a..", "/.../..a/a.."),
]


@pytest.mark.parametrize(("path", "expected"), NORMAL)
def test_normal_form(path: str, expected: str) -> None:
    assert uris.normalized(path) == expected


def test_the_default_filesystem() -> None:
    written = ["hdfs://ns", "hdfs://h:1/", "h:1", "local", "file:///"]
    assert [uris.default_filesystem(text)[:2] for text in written] == [
        ("hdfs", "ns"),
        ("hdfs", "h:1"),
        ("hdfs", "h:1"),
        ("file", ""),
        ("file", ""),
    ]


def test_a_file_uri_is_escaped() -> None:
    assert uris.file_path("file:///a%20b/c#d?e") == "/a b/c#d?e"
    assert uris.file_path("file:/a%2541") == "/a%41"


def test_paths_are_sorted_as_hadoop_sorts_them() -> None:
    # The order in which `hadoop fs -ls` 3.4.1 lists them.
    names = ["?", "*", "a", "a.b", "q{a", "x!", "x$", "x[1]", "x\\y", "x]", "x^", "x|y", "x&", "x("]
    assert sorted(sorted(names), key=uris.order) == names
