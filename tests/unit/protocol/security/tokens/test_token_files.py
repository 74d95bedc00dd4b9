from __future__ import annotations

import pytest

from hdfsd.base.errors import InvalidToken
from hdfsd.base.tokens import Token
from hdfsd.protocol.security.tokens.token_files import (
    FILE_BYTES_MAX,
    PROTOBUF,
    WRITABLE,
    parse_token_file,
    token_file,
)

TOKENS = {"a": Token(b"i", b"p", "k", "s")}
FILES = {
    WRITABLE: b"HDTS\0\1\1a\1i\1p\1k\1s\0",
    PROTOBUF: b"HDTS\1\x13\x0a\x11\x0a\1a\x12\x0c\x0a\1i\x12\1p\x1a\1k\x22\1s",
}


@pytest.mark.parametrize("form", FILES, ids=["writable", "protobuf"])
def test_a_file_has_hadoops_bytes_and_no_part_of_it_is_a_file(form: bytes) -> None:
    data = FILES[form]
    assert token_file(TOKENS, form) == data
    assert parse_token_file(data) == TOKENS
    for length in range(len(data)):
        with pytest.raises(InvalidToken):
            parse_token_file(data[:length])


def test_secret_keys_are_skipped() -> None:
    assert parse_token_file(FILES[WRITABLE][:-1] + b"\1\1n\2xy") == TOKENS


@pytest.mark.parametrize(
    ("data", "cause"),
    [
        (b"<html>", "Bad header"),
        (b"HDTS\2", "Unknown version"),
        (b"HDTS\0\x8c\x7f\xff\xff\xff", "damaged"),
        (FILES[WRITABLE].replace(b"k", b"\xff"), "damaged"),
        (FILES[PROTOBUF].replace(b"k", b"\xff"), "damaged"),
        (b"HDTS\1\2\x0a\0", "damaged"),
    ],
)
def test_other_content_is_refused_with_its_cause(data: bytes, cause: str) -> None:
    with pytest.raises(InvalidToken, match=cause):
        parse_token_file(data)


def test_a_huge_file_is_refused() -> None:
    with pytest.raises(InvalidToken, match="at most"):
        parse_token_file(FILES[WRITABLE] + bytes(FILE_BYTES_MAX))


def test_every_secret_key_must_be_whole() -> None:
    data = FILES[WRITABLE][:-1] + b"\3" + b"\1n\2xy" * 3
    assert parse_token_file(data) == parse_token_file(data.ljust(4 * 1024 * 1024)) == TOKENS
    with pytest.raises(InvalidToken, match="cut short"):
        parse_token_file(data[:-1])
