"""Paths and parameters of WebHDFS requests with any character, and with broken encoding."""

from __future__ import annotations

from urllib.parse import quote, unquote

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.base.errors import IllegalArgument, InvalidPath
from hdfsd.daemons.web.webhdfs.query import given_in, path_of
from tests.unit.daemons.web.webhdfs.requests import ask


@pytest.mark.parametrize(
    ("encoded", "path"),
    [
        ("/webhdfs/v1", "/"),
        ("/webhdfs/v1/", "/"),
        ("/webhdfs/v1//a//b/", "/a/b"),
        ("/webhdfs/v1/a%20b+c%2Bd;e=1", "/a b+c+d;e=1"),
        ("/webhdfs/v1/a%2Fb%23%3F%25", "/a/b#?%"),
        ("/webhdfs/v1/%F0%9F%98%80/..", "/😀/.."),
    ],
)
def test_paths(encoded: str, path: str) -> None:
    assert path_of(encoded) == path


def test_parameters() -> None:
    found = given_in("op=LISTSTATUS&X=a+b%2B&x=%F0%9F%98%80&empty=&alone&&=z")
    assert found == {"op": ["LISTSTATUS"], "x": ["a b+", "😀"], "empty": [""], "alone": [""]}


@given(st.text(st.characters(exclude_characters="/\0", exclude_categories=("Cs",)), min_size=1))
def test_any_name(name: str) -> None:
    assert path_of(f"/webhdfs/v1/{quote(name, safe='')}") == f"/{name}"
    assert given_in(f"x={quote(name, safe='')}") == {"x": [name]}


@pytest.mark.parametrize(
    ("encoded", "message"),
    [
        ("/a%zz", 'the path: two hexadecimal digits must follow each %, unlike in "%zz"'),
        ("/a%4", 'the path: two hexadecimal digits must follow each %, unlike in "%4"'),
        ("/a%FF", r"the path: byte 2 of b'/a\xff' is not UTF-8"),
        ("/a%ED%A0%80", r"the path: byte 2 of b'/a\xed\xa0\x80' is not UTF-8"),
        ("/a%00", "the path: %00 is not allowed"),
    ],
)
def test_broken_encoding(encoded: str, message: str) -> None:
    with pytest.raises(IllegalArgument) as caught:
        path_of(encoded)
    assert caught.value.message == f"Bad encoding of {message}"


def test_broken_encoding_of_a_parameter() -> None:
    with pytest.raises(IllegalArgument, match=r'Bad encoding of the parameter "destination": two'):
        given_in("op=RENAME&Destination=/%zz")
    with pytest.raises(IllegalArgument, match=r"Bad encoding of the name of a parameter: two"):
        given_in("%=1")


def test_only_extended_attributes_may_contain_nul() -> None:
    assert given_in("XAttr.Value=a%00b") == {"xattr.value": ["a\0b"]}
    with pytest.raises(IllegalArgument, match='"destination": %00 is not allowed'):
        given_in("destination=/a%00")


@pytest.mark.parametrize("path", ["//a//b", "/a//c", "/f%2F%2Fg", "/a:b"])
def test_an_invalid_name_is_refused_before_the_upload(path: str) -> None:
    """The messages are those of Hadoop 3.4.1."""
    with pytest.raises(InvalidPath) as caught:
        ask(f"PUT {path}?op=CREATE")
    assert caught.value.message == f"Invalid path name {unquote(path)}"
    assert ask("PUT /e//?op=CREATE").asked.path == "/e"
