"""Entries as bookies store them."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import CorruptData
from hdfsd.journal.bookkeeper.entries import Entry, Seal

ENTRY = Entry(3, 2, 40, b"edits")


def test_an_entry_comes_back() -> None:
    packet = Seal("secret").pack(7, ENTRY)
    assert len(packet) == 32 + 20 + 5
    assert packet[:32].hex() == "0000000000000007000000000000000300000000000000020000000000000028"
    assert Seal("secret").unpack(7, packet, 3) == ENTRY
    assert Seal("secret").unpack(7, packet) == ENTRY


def test_keys_of_an_empty_password() -> None:
    """SHA-1 of `ledger`, as in MacDigestManager."""
    assert Seal("").master_key.hex() == "850bf1071c5e3d8c24235676f8816ae0cbe2f14f"


@pytest.mark.parametrize(
    ("password", "ledger_id", "entry_id", "cause"),
    [
        ("other", 7, 3, "another password"),
        ("secret", 8, 3, "entry 3 of ledger 7"),
        ("secret", 7, 4, "entry 3 of ledger 7"),
    ],
)
def test_a_foreign_entry(password: str, ledger_id: int, entry_id: int, cause: str) -> None:
    packet = Seal("secret").pack(7, ENTRY)
    with pytest.raises(CorruptData, match=cause):
        Seal(password).unpack(ledger_id, packet, entry_id)


def test_a_damaged_entry() -> None:
    packet = Seal("").pack(7, ENTRY)
    with pytest.raises(CorruptData, match="damaged"):
        Seal("").unpack(7, packet[:-1] + b"?", 3)
    with pytest.raises(CorruptData, match="only 10 bytes"):
        Seal("").unpack(7, packet[:10], 3)
