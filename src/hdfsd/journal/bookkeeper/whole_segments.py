"""Driver. Reads whole segments for a repair, with everything that is left of them.

A reader stops at the first damage. Here an entry that all of its bookies have lost is left out.
"""

from __future__ import annotations

from collections.abc import AsyncIterator

from hdfsd.base.errors import CorruptData, IOFault, QuorumLost
from hdfsd.base.ids import TxId
from hdfsd.journal.bookkeeper.bookies import BookieError
from hdfsd.journal.bookkeeper.ledger_client import LedgerClient
from hdfsd.journal.bookkeeper.ledger_store import LedgerMissing
from hdfsd.journal.bookkeeper.ledgers import Ledger
from hdfsd.journal.bookkeeper.quorums import write_set
from hdfsd.journal.bookkeeper.segments import Segment
from hdfsd.journal.editlog import segment as segment_file
from hdfsd.journal.rules.journal_content import Collect, in_memory


async def whole_segments(
    client: LedgerClient, since_txid: TxId, collect: Collect = in_memory
) -> AsyncIterator[tuple[TxId, str, bytes]]:
    """Yields the last txid, a name and the file content of each closed segment that reaches
    `since_txid`. Raises IOFault if a bookie that may have an entry does not answer."""
    for segment in await client.store.segments(since_txid):
        if segment.last_txid is not None and segment.last_txid >= since_txid:
            where = f"{client.store.path}/{segment.name} (ledger {segment.ledger_id})"
            yield segment.last_txid, where, await collect(_content(client, segment))


async def _content(client: LedgerClient, segment: Segment) -> AsyncIterator[bytes]:
    try:
        ledger = await client.store.ledger(segment.ledger_id)
    except LedgerMissing:
        return
    yield segment_file.header(segment.layout_version)
    for entry_id in range(ledger.metadata.lastEntryId + 1):
        yield await _entry(client, ledger, entry_id)


async def _entry(client: LedgerClient, ledger: Ledger, entry_id: int) -> bytes:
    """Returns the transactions of an entry, or no bytes if all its bookies have lost it."""
    try:
        return (await client.reader.entry(ledger, entry_id)).data
    except QuorumLost as lost:
        ensemble = ledger.ensemble_of(entry_id)
        for place in write_set(entry_id, ledger.quorums):
            await _require_answer(client, ledger, entry_id, ensemble[place], lost)
    return b""


async def _require_answer(
    client: LedgerClient, ledger: Ledger, entry_id: int, bookie: str, lost: QuorumLost
) -> None:
    """Raises IOFault unless the bookie has certainly lost the entry. Transactions that a bookie may
    still have must not be given up."""
    try:
        packet = await client.bookies.read(bookie, ledger.ledger_id, entry_id)
        if packet is None:
            return
        client.seal.unpack(ledger.ledger_id, packet, entry_id)
    except CorruptData:
        return
    except BookieError as error:
        raise IOFault(f"{lost}. Start all bookies before a repair") from error
    raise IOFault(f"{lost}. Bookie {bookie} has the entry now: try again")
