"""Driver. Reads the confirmed entries of a ledger, and no others (P6)."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

from hdfsd.base.config.settings.bookkeeper import BookKeeperSettings
from hdfsd.base.errors import CorruptData, QuorumLost
from hdfsd.journal.bookkeeper.bookies import BookieError, Bookies, ignore
from hdfsd.journal.bookkeeper.entries import NO_ENTRY, Entry, Seal
from hdfsd.journal.bookkeeper.ledgers import Ledger
from hdfsd.journal.bookkeeper.quorums import write_set

SILENT_S = 0.1
"""How long the other bookies may take after the first answer about the last confirmed entry."""


class LedgerReader:
    def __init__(self, bookies: Bookies, seal: Seal, settings: BookKeeperSettings) -> None:
        self._bookies = bookies
        self._seal = seal
        self._settings = settings
        self.silent: set[str] = set()
        """The bookies that did not answer their last request; they are asked last."""

    async def last_confirmed(self, ledger: Ledger) -> int:
        """Returns the last entry that may be read now; NO_ENTRY if there is none. Raises
        QuorumLost."""
        if ledger.is_closed:
            return ledger.metadata.lastEntryId
        asked = {
            asyncio.ensure_future(self._bookies.read(bookie, ledger.ledger_id, NO_ENTRY)): bookie
            for bookie in ledger.ensemble
        }
        pending, last = set(asked), ledger.ensemble_first - 1
        reasons: dict[str, str] = {}
        while pending:
            patience = None if len(reasons) == len(asked) - len(pending) else SILENT_S
            done, pending = await asyncio.wait(
                pending, timeout=patience, return_when=asyncio.FIRST_COMPLETED
            )
            if not done:
                break
            for answer in done:
                try:
                    packet = answer.result()
                    if packet is not None:
                        entry = self._seal.unpack(ledger.ledger_id, packet)
                        last = max(last, entry.last_confirmed)
                except (BookieError, CorruptData) as error:
                    reasons[asked[answer]] = str(error)
        ignore(pending)
        if len(reasons) == len(asked):
            raise QuorumLost(f"reading ledger {ledger.ledger_id}", reasons)
        return last

    async def entries(self, ledger: Ledger, first: int, last: int) -> Sequence[Entry]:
        """Reads the entries from `first` to `last`, both included. Raises QuorumLost."""
        return await asyncio.gather(*(self.entry(ledger, n) for n in range(first, last + 1)))

    async def entry(self, ledger: Ledger, entry_id: int) -> Entry:
        """Reads an entry from the first bookie that has it. If a bookie is slow, the next one is
        asked too."""
        ensemble = ledger.ensemble_of(entry_id)
        left = [ensemble[place] for place in write_set(entry_id, ledger.quorums)]
        left.sort(key=self.silent.__contains__)
        asked: dict[asyncio.Future[bytes | None], str] = {}
        reasons: dict[str, str] = {}
        try:
            while left or asked:
                if left:
                    bookie = left.pop(0)
                    asked[self._bookies.read(bookie, ledger.ledger_id, entry_id)] = bookie
                timeout = self._settings.ask_next_ms / 1000 if left else None
                done, _ = await asyncio.wait(
                    asked, timeout=timeout, return_when=asyncio.FIRST_COMPLETED
                )
                if not done:
                    self.silent.add(bookie)
                for answer in done:
                    bookie = asked.pop(answer)
                    self.silent.discard(bookie)
                    try:
                        packet = answer.result()
                        if packet is not None:
                            return self._seal.unpack(ledger.ledger_id, packet, entry_id)
                        reasons[bookie] = "it does not have the entry"
                    except (BookieError, CorruptData) as error:
                        reasons[bookie] = str(error)
                        self.silent.add(bookie)
        finally:
            ignore(asked)
        raise QuorumLost(f"reading entry {entry_id} of ledger {ledger.ledger_id}", reasons)
