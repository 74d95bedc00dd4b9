"""The bytes of shared tokens and secrets. tests/interop runs Hadoop's KMS on the same znodes."""

from __future__ import annotations

import pytest

from hdfsd.base.tokens import DelegationKey, DelegationTokenIdentifier
from hdfsd.security.tokens import znode_formats as formats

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
