from __future__ import annotations

import base64
from dataclasses import replace

import pytest

from hdfsd.base.errors import InvalidToken, IOFault
from hdfsd.base.tokens import DelegationTokenIdentifier, Token
from hdfsd.protocol.security.tokens import encoding

IDENTIFIER = DelegationTokenIdentifier("al", "y", "", 1000, 2000, 7, 2)
RAW = bytes.fromhex("00 02616c 0179 00 8e03e8 8e07d0 07 02")
TOKEN = Token(RAW, b"\xff\xfe\xfd\xfb\xff", "kind", "service")


def test_an_identifier_has_hadoops_bytes() -> None:
    assert encoding.write_identifier(IDENTIFIER) == RAW
    assert encoding.parse_identifier(RAW) == IDENTIFIER


@pytest.mark.parametrize("data", [b"", RAW[:-1], RAW + b"\0", b"\1" + RAW[1:], b"\0\1\xff"])
def test_a_damaged_identifier_is_an_invalid_token(data: bytes) -> None:
    with pytest.raises(InvalidToken, match="de-serialize"):
        encoding.parse_identifier(data)


def test_a_token_survives_each_encoding() -> None:
    text = encoding.to_url_string(TOKEN)
    assert not set(text) & set("+/=")
    standard = base64.b64encode(encoding.write_token(TOKEN)).decode() + "\n"
    assert encoding.from_url_string(text) == encoding.from_url_string(standard) == TOKEN
    assert encoding.from_proto(encoding.to_proto(TOKEN)) == TOKEN


@pytest.mark.parametrize("text", ["", "A", "é", "a!b", encoding.to_url_string(TOKEN)[:-4]])
def test_a_damaged_url_string_is_an_invalid_token(text: str) -> None:
    with pytest.raises(InvalidToken, match="Can't decode"):
        encoding.from_url_string(text)


def test_a_description_stays_on_one_line() -> None:
    assert encoding.describe_identifier(IDENTIFIER._replace(renewer="a\nb")) == (
        "owner=al, renewer=a\\nb, realUser=, issueDate=1000, maxDate=2000, sequenceNumber=7,"
        " masterKeyId=2"
    )


def test_url_strings_of_every_length_are_read_but_no_foreign_character() -> None:
    for size in range(7):
        text = encoding.to_url_string(token := replace(TOKEN, service="s" * size))
        assert encoding.from_url_string(text) == token
        with pytest.raises(InvalidToken):
            encoding.from_url_string("!!!!" + text)


def test_a_summary_has_the_full_name_if_no_rule_shortens_it() -> None:
    def refuse(name: str) -> str:
        raise IOFault(name)

    assert (
        encoding.summarize_identifier(IDENTIFIER, refuse, "K") == "K token 7 for al with renewer y"
    )
