"""Data. Entries of a ledger as bookies store them: header, MAC, content.

Source: BookKeeper's DigestManager and MacDigestManager.

The content of an entry consists of whole operations without a segment header, or is empty.
"""

from __future__ import annotations

import hashlib
import hmac
import struct
from dataclasses import dataclass

from hdfsd.base.errors import CorruptData

NO_ENTRY = -1
"""The id before that of the first entry. In a read request, it means the last entry that the bookie
has."""
_HEADER = struct.Struct(">qqqq")
_MAC_BYTES = 20
OVERHEAD_BYTES = _HEADER.size + _MAC_BYTES


@dataclass(frozen=True, slots=True)
class Entry:
    entry_id: int
    last_confirmed: int
    """The last entry that was confirmed when this one was sent."""
    length: int
    """The number of content bytes in the ledger, up to the end of this entry."""
    data: bytes


class Seal:
    """The codec that packs and checks the entries of ledgers with the same password."""

    def __init__(self, password: str) -> None:
        secret = password.encode()
        self.master_key = hashlib.sha1(b"ledger" + secret).digest()
        self._mac = hmac.new(hashlib.sha1(b"mac" + secret).digest(), digestmod="sha1")

    def pack(self, ledger_id: int, entry: Entry) -> bytes:
        header = _HEADER.pack(ledger_id, entry.entry_id, entry.last_confirmed, entry.length)
        return b"".join((header, self._digest(header, entry.data), entry.data))

    def unpack(self, ledger_id: int, packet: bytes, entry_id: int = NO_ENTRY) -> Entry:
        """Checks and decodes a packet. Raises CorruptData unless it is an entry of this ledger,
        with `entry_id` if that is given."""
        header, data = packet[: _HEADER.size], packet[OVERHEAD_BYTES:]
        where = f"ledger {ledger_id}, entry {entry_id if entry_id != NO_ENTRY else 'at the end'}"
        if len(packet) < OVERHEAD_BYTES:
            raise CorruptData(where, None, f"it has only {len(packet)} bytes")
        if not hmac.compare_digest(
            packet[_HEADER.size : OVERHEAD_BYTES], self._digest(header, data)
        ):
            raise CorruptData(
                where, None, "its MAC does not match: it is damaged, or has another password"
            )
        found_ledger, found, last_confirmed, length = _HEADER.unpack(header)
        if found_ledger != ledger_id or entry_id not in (NO_ENTRY, found):
            raise CorruptData(where, None, f"it is entry {found} of ledger {found_ledger}")
        return Entry(found, last_confirmed, length, data)

    def _digest(self, header: bytes, data: bytes) -> bytes:
        mac = self._mac.copy()
        mac.update(header)
        mac.update(data)
        return mac.digest()
