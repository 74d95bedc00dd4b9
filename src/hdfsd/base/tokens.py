"""Data. A token, which proves an identity or a right without Kerberos."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import NamedTuple


@dataclass(frozen=True, slots=True)
class Token:
    """A delegation token or a block token. Its `repr` leaves out the secret parts."""

    identifier: bytes = field(repr=False)
    password: bytes = field(repr=False)
    kind: str = ""
    service: str = ""


class DelegationTokenIdentifier(NamedTuple):
    """The public part of a delegation token. Its dates are in milliseconds since 1970."""

    owner: str
    renewer: str
    real_user: str
    issue_date: int
    max_date: int
    sequence_number: int
    master_key_id: int


@dataclass(frozen=True, slots=True)
class DelegationKey:
    """A master key; `key` is None when the record has none."""

    key_id: int
    expiry_date: int
    key: bytes | None = field(repr=False)
