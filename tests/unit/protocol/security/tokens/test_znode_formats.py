"""The bytes of shared tokens and secrets. tests/interop runs Hadoop's KMS on the same znodes."""

from __future__ import annotations

from dataclasses import replace
from struct import pack

import pytest

from hdfsd.base.tokens import DelegationKey, DelegationTokenIdentifier
from hdfsd.protocol.security.tokens import znode_formats as formats
from hdfsd.protocol.security.tokens.encoding import write_identifier

SECRETS = bytes.fromhex("00000000 0000000161 0000000162 00000000 0000000000000105")


def test_the_layout_of_secrets() -> None:
    value = formats.CookieSecrets(b"a", b"b", b"", 261)
    assert (formats.write_secrets(value), formats.parse_secrets(SECRETS)) == (SECRETS, value)


@pytest.mark.parametrize("size", range(len(SECRETS)))
def test_secrets_that_are_cut_short_are_refused(size: int) -> None:
    with pytest.raises(ValueError, match=r"cut short|invalid length"):
        formats.parse_secrets(SECRETS[:size])


def test_a_counter_overflows_like_javas_int() -> None:
    assert formats.parse_counter(formats.write_counter(1 << 31)) == -(1 << 31)


def test_keys_and_tokens_are_read_back() -> None:
    key, token = DelegationKey(3, 1 << 40, b"k"), DelegationTokenIdentifier("a", "", "", 1, 2, 3, 4)
    assert formats.parse_key(formats.write_key(key)) == key
    assert formats.parse_stored_token(formats.write_stored_token(token, 9, b"p")) == (token, 9)


def test_numbers_have_javas_sizes_and_signs() -> None:
    token = DelegationTokenIdentifier("a", "", "", 1, 2, 3, 4)
    for number in (-1, 0, 77, 2**31 - 1):
        assert formats.write_counter(number) == pack(">i", number)
        stored = write_identifier(token) + pack(">qi", number, 1) + b"p"
        assert formats.write_stored_token(token, number, b"p") == stored


def test_secrets_need_a_known_version_and_two_values_and_are_never_shown() -> None:
    value = formats.CookieSecrets(b"next" * 9, b"now", b"old" * 7, -1)
    data = formats.write_secrets(value)
    assert formats.parse_secrets(data) == value
    assert repr(value) == "CookieSecrets(change_ms=-1)"
    empty = replace(value, following=b""), replace(value, current=b"")
    for bad in (b"\1" + data[1:], b"\xff" + data[1:], *map(formats.write_secrets, empty)):
        with pytest.raises(ValueError, match="unknown version or empty secret"):
            formats.parse_secrets(bad)


@pytest.mark.parametrize(
    ("size", "cause"), [(-1, "invalid length"), (9, "cut short"), (10, "invalid length")]
)
def test_the_length_of_a_secret_must_fit_the_data(size: int, cause: str) -> None:
    with pytest.raises(ValueError, match=cause):
        formats.parse_secrets(pack(">ii", 0, size) + bytes(9))
