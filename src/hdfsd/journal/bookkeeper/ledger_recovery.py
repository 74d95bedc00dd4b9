"""Driver. Ends a ledger whose writer is gone or was replaced. Enforces P1, P2, P3.

1. The ledger is marked as in recovery in ZooKeeper, so its writer can't change the ensemble.
2. The bookies promise to add nothing more for the writer, until it has no ack quorum left.
3. The entries after the last one that is known to be confirmed are read. Each entry that may be
   confirmed is written again, so that a quorum has it. The first other entry marks the end.
4. The caller stores the end. If another recovery was faster, its end counts.

Source: BookKeeper's LedgerRecoveryOp.
"""

from __future__ import annotations

import asyncio
import logging

from hdfsd.base.errors import CorruptData, QuorumLost
from hdfsd.journal.bookkeeper import ledgers
from hdfsd.journal.bookkeeper.bookies import BookieError, ignore
from hdfsd.journal.bookkeeper.entries import NO_ENTRY, Entry
from hdfsd.journal.bookkeeper.ledger_client import LedgerClient
from hdfsd.journal.bookkeeper.ledger_writer import LedgerWriter
from hdfsd.journal.bookkeeper.ledgers import Ledger
from hdfsd.journal.bookkeeper.quorums import is_fenced, is_unconfirmed, write_set

log = logging.getLogger(__name__)


async def recover(client: LedgerClient, ledger: Ledger) -> Ledger:
    """Recovers a ledger and returns it with its final metadata, which the caller has to store.
    Raises QuorumLost."""
    if ledger.is_open:
        ledger = await client.store.change(ledger, ledgers.in_recovery)
    if ledger.is_closed:
        return ledger
    last_confirmed = await _fence(client, ledger)
    writer = LedgerWriter(ledger, last_confirmed, client, recovering=True)
    try:
        last, length = await _write_again(client, ledger, writer)
    finally:
        await writer.close()
    log.info("ledger %d ends with entry %d", ledger.ledger_id, last)
    metadata = ledgers.closed(writer.ledger.metadata, last, length)
    return Ledger(ledger.ledger_id, metadata, ledger.version)


async def _fence(client: LedgerClient, ledger: Ledger) -> int:
    """Fences the ledger on its bookies, and returns the last entry that is known to be
    confirmed."""
    last = ledger.ensemble_first - 1
    fenced: set[int] = set()
    reasons: dict[str, str] = {}
    asked = {
        client.bookies.read(bookie, ledger.ledger_id, NO_ENTRY, fencing=True): place
        for place, bookie in enumerate(ledger.ensemble)
    }
    while asked and not is_fenced(fenced, ledger.quorums):
        done, _ = await asyncio.wait(asked, return_when=asyncio.FIRST_COMPLETED)
        for answer in done:
            place = asked.pop(answer)
            try:
                packet = answer.result()
                if packet is not None:
                    entry = client.seal.unpack(ledger.ledger_id, packet)
                    last = max(last, entry.last_confirmed)
                fenced.add(place)
            except (BookieError, CorruptData) as error:
                reasons[ledger.ensemble[place]] = str(error)
    ignore(asked)
    client.reader.silent.update(reasons, (ledger.ensemble[place] for place in asked.values()))
    if not is_fenced(fenced, ledger.quorums):
        raise QuorumLost(f"fencing ledger {ledger.ledger_id}", reasons)
    return last


async def _write_again(
    client: LedgerClient, ledger: Ledger, writer: LedgerWriter
) -> tuple[int, int]:
    """Writes every entry that may be confirmed again. Returns the last entry and the length of the
    ledger."""
    written: list[asyncio.Future[None]] = []
    entry_id, length = writer.tail.last_confirmed + 1, 0
    if entry_id > 0:
        length = (await client.reader.entry(ledger, entry_id - 1)).length
    while (found := await _read(client, ledger, entry_id)) is not None:
        entry, packet = found
        written.append(writer.add(packet, 0))
        entry_id, length = entry_id + 1, entry.length
    await asyncio.gather(*written)
    return entry_id - 1, length


async def _read(client: LedgerClient, ledger: Ledger, entry_id: int) -> tuple[Entry, bytes] | None:
    """Reads an entry that may be confirmed, or returns None if it can't be confirmed.

    Raises QuorumLost if too few bookies answer to decide that. Each read also fences its bookie,
    because a bookie that did not answer `_fence` might otherwise add the entry later.
    """
    members = [ledger.ensemble[place] for place in write_set(entry_id, ledger.quorums)]
    asked = {
        client.bookies.read(bookie, ledger.ledger_id, entry_id, fencing=True): bookie
        for bookie in members
    }
    reasons: dict[str, str] = {}
    missing = 0
    try:
        while asked:
            done, _ = await asyncio.wait(asked, return_when=asyncio.FIRST_COMPLETED)
            for answer in done:
                bookie = asked.pop(answer)
                try:
                    packet = answer.result()
                    if packet is not None:
                        return client.seal.unpack(ledger.ledger_id, packet, entry_id), packet
                    missing += 1
                except (BookieError, CorruptData) as error:
                    reasons[bookie] = str(error)
            if is_unconfirmed(missing, ledger.quorums):
                return None
    finally:
        ignore(asked)
    raise QuorumLost(
        f"recovering ledger {ledger.ledger_id}: too few bookies answered about entry {entry_id}",
        reasons,
    )
