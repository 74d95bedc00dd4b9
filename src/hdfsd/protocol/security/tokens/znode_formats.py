"""Data. The znodes in which servers share their tokens, master keys and secrets of cookies.

The formats are those of Hadoop's ZKDelegationTokenSecretManager and ZKSignerSecretProvider, so
servers of both kinds can use the same znodes. The parsers raise ValueError.
"""

from __future__ import annotations

from dataclasses import dataclass, field

from hdfsd.base.tokens import DelegationKey, DelegationTokenIdentifier
from hdfsd.protocol.security.tokens.encoding import read_identifier, write_identifier
from hdfsd.protocol.wire.writables import (
    read_bytes,
    read_vint,
    read_vlong,
    write_bytes,
    write_vlong,
)

TOKEN_COUNTER, KEY_COUNTER = "ZKDTSMSeqNumRoot", "ZKDTSMKeyIdRoot"
TOKENS, KEYS = "ZKDTSMTokensRoot", "ZKDTSMMasterKeyRoot"
TOKEN_PREFIX, KEY_PREFIX = "DT_", "DK_"


@dataclass(frozen=True, slots=True)
class CookieSecrets:
    """The secrets that follow each other. `previous` is empty before the first change."""

    following: bytes = field(repr=False)
    current: bytes = field(repr=False)
    previous: bytes = field(repr=False)
    change_ms: int
    """The time at which `following` becomes the current secret."""


def write_secrets(value: CookieSecrets) -> bytes:
    secrets = map(_sized, (value.following, value.current, value.previous))
    return b"".join((bytes(4), *secrets, value.change_ms.to_bytes(8, signed=True)))


def parse_secrets(data: bytes) -> CookieSecrets:
    version, pos = _read_number(data, 0, 4)
    following, pos = _read_sized(data, pos)
    current, pos = _read_sized(data, pos)
    previous, pos = _read_sized(data, pos)
    if version != 0 or not following or not current:
        raise ValueError("unknown version or empty secret")
    return CookieSecrets(following, current, previous, _read_number(data, pos, 8)[0])


def write_counter(count: int) -> bytes:
    """Encodes a count, which overflows like Java's int."""
    return (count % (1 << 32)).to_bytes(4)


def parse_counter(data: bytes) -> int:
    return _read_number(data, 0, 4)[0]


def write_key(key: DelegationKey) -> bytes:
    return write_vlong(key.key_id) + write_vlong(key.expiry_date) + write_bytes(key.key or b"")


def parse_key(data: bytes) -> DelegationKey:
    key_id, pos = read_vint(data, 0)
    expiry, pos = read_vlong(data, pos)
    return DelegationKey(key_id, expiry, read_bytes(data, pos)[0])


def write_stored_token(token: DelegationTokenIdentifier, expiry: int, password: bytes) -> bytes:
    return write_identifier(token) + expiry.to_bytes(8, signed=True) + _sized(password)


def parse_stored_token(data: bytes) -> tuple[DelegationTokenIdentifier, int]:
    """Returns the identifier and the expiry. The password follows from the master key."""
    token, pos = read_identifier(data, 0)
    return token, _read_number(data, pos, 8)[0]


def _sized(data: bytes) -> bytes:
    return len(data).to_bytes(4) + data


def _read_sized(data: bytes, pos: int) -> tuple[bytes, int]:
    size, pos = _read_number(data, pos, 4)
    if not 0 <= size <= len(data) - pos:
        raise ValueError(f"invalid length {size}")
    return data[pos : pos + size], pos + size


def _read_number(data: bytes, pos: int, size: int) -> tuple[int, int]:
    if len(data) < pos + size:
        raise ValueError("the data is cut short")
    return int.from_bytes(data[pos : pos + size], signed=True), pos + size
