"""Driver. Finds transactions among the entries of a ledger.

An entry holds whole transactions, or none. Entry ids are unrelated to transaction ids.
"""

from __future__ import annotations

from hdfsd.base.ids import TxId
from hdfsd.journal.bookkeeper.entries import Entry
from hdfsd.journal.bookkeeper.ledger_reader import LedgerReader
from hdfsd.journal.bookkeeper.ledgers import Ledger
from hdfsd.journal.editlog.frames import FrameScanner, Run

WINDOW = 32
"""The number of entries that are read at once."""
_TXID = slice(5, 13)
"""The position of the id in a transaction: after the op code and the length."""


class EditsParser:
    """A parser that checks a ledger's content in pieces of whole transactions."""

    def __init__(self, ledger: Ledger, layout_version: int) -> None:
        self.where = f"ledger {ledger.ledger_id}"
        self._scanner = FrameScanner(self.where)
        self._scanner.layout_version = layout_version

    def feed(self, data: bytes) -> Run | None:
        """Returns the transactions in `data`, or None if it has none. Raises CorruptData."""
        run = self._scanner.feed(data)
        self._scanner.finish()
        if self._scanner.damage is not None:
            raise self._scanner.damage
        return run


async def last_txid(
    reader: LedgerReader, ledger: Ledger, layout_version: int, last_entry: int
) -> TxId | None:
    """Returns the last transaction up to an entry; None if there is none. Raises QuorumLost."""
    entry = await _last_with_edits(reader, ledger, 0, last_entry)
    if entry is None:
        return None
    run = EditsParser(ledger, layout_version).feed(entry.data)
    assert run is not None
    return run.last_txid


async def entry_of(reader: LedgerReader, ledger: Ledger, last_entry: int, txid: TxId) -> int:
    """Returns the last entry that begins with this transaction or an earlier one. Raises
    QuorumLost."""
    found, low, end = 0, 1, last_entry + 1
    while low < end:
        middle = (low + end) // 2
        entry = await _last_with_edits(reader, ledger, low, middle)
        if entry is None:
            low = middle + 1
        elif int.from_bytes(entry.data[_TXID], "big") <= txid:
            found, low = entry.entry_id, middle + 1
        else:
            end = entry.entry_id
    return found


async def _last_with_edits(
    reader: LedgerReader, ledger: Ledger, first: int, last: int
) -> Entry | None:
    """Returns the last entry with transactions between two entries, both included."""
    size = 1  # The last entry usually has transactions.
    while last >= first:
        begin = max(last - size + 1, first)
        for entry in reversed(await reader.entries(ledger, begin, last)):
            if entry.data:
                return entry
        last, size = begin - 1, WINDOW
    return None
