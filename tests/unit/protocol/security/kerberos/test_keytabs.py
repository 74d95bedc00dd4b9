"""The principals of keytab files."""

from __future__ import annotations

import struct

from hypothesis import given, strategies

from hdfsd.protocol.security.kerberos.causes import Cause
from hdfsd.protocol.security.kerberos.keytabs import MAGIC, lack_in, principals_in
from hdfsd.protocol.security.kerberos.names import PrincipalName

NN, ALICE = PrincipalName("nn", "a", "R"), PrincipalName("alice", "", "R")


def entry(realm: bytes, *parts: bytes) -> bytes:
    body = struct.pack(">H", len(parts))
    body += b"".join(struct.pack(">H", len(text)) + text for text in (realm, *parts)) + bytes(30)
    return struct.pack(">i", len(body)) + body


def test_holes_and_further_keys_are_skipped() -> None:
    hole = struct.pack(">i", -3) + bytes(3)
    content = MAGIC + 2 * entry(b"R", b"nn", b"a") + hole + entry(b"R", b"alice")
    assert principals_in(content) == principals_in(content + bytes(9)) == [NN, ALICE]
    assert principals_in(content[:-10]) == [NN]
    assert principals_in(b"-----BEGIN") == []


@given(strategies.binary())
def test_damage_raises_nothing(damage: bytes) -> None:
    assert principals_in(MAGIC + entry(b"R", b"alice") + damage)[0] == ALICE


def test_what_a_keytab_lacks() -> None:
    assert lack_in([NN], NN) is lack_in([NN], None) is None
    assert lack_in([], NN) == (Cause.UNREADABLE_KEYTAB, "the file is empty or not a keytab")
    assert lack_in([NN], ALICE) == (Cause.NOT_IN_KEYTAB, "the keytab has nn/a@R")
    other = NN._replace(host="b")
    assert lack_in([ALICE, NN], other) == (Cause.OTHER_HOST, "the keytab has nn/a@R")
