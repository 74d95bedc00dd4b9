"""The algorithm and the key length of tokens."""

from __future__ import annotations

import hmac

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.token_signing import ALGORITHM_KEY, LENGTH_KEY, TokenSigning
from hdfsd.base.errors import ConfigError


def signing(values: dict[str, str]) -> TokenSigning:
    return TokenSigning.from_configuration(Configuration.parse([], values))


@pytest.mark.parametrize(
    ("name", "size"),
    [("HmacSHA1", 20), ("HMACSHA256", 32), ("HmacSHA3-384", 48), ("HmacSHA512/224", 28)],
)
def test_the_names_are_javas(name: str, size: int) -> None:
    assert len(hmac.digest(b"key", b"", signing({ALGORITHM_KEY: name}).digest)) == size


def test_keys_are_never_shorter_than_by_default() -> None:
    assert signing({}) == signing({LENGTH_KEY: "128"}) == TokenSigning("sha1", 32)
    assert signing({LENGTH_KEY: "512"}).key_bytes == 64


@pytest.mark.parametrize(("key", "value"), [(ALGORITHM_KEY, "SHA256"), (LENGTH_KEY, "0")])
def test_unusable_values_are_refused(key: str, value: str) -> None:
    with pytest.raises(ConfigError, match=key):
        signing({key: value})
