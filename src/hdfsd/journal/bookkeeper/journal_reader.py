"""Driver. The reader of a journal in BookKeeper: returns only confirmed transactions (P6).

An open ledger is followed as far as the bookies know it to be confirmed. When no more entries
arrive, the reader checks in ZooKeeper whether the ensemble has changed or another ledger follows.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, replace

from hdfsd.base.errors import CorruptData, LinkError, QuorumLost, StorageError
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, NamespaceInfo, TxId
from hdfsd.base.ports.journal import EditsChunk, SegmentInfo
from hdfsd.journal.bookkeeper.ledger_client import LedgerClient
from hdfsd.journal.bookkeeper.ledger_edits import WINDOW, EditsParser, entry_of, last_txid
from hdfsd.journal.bookkeeper.ledger_store import LedgerMissing
from hdfsd.journal.bookkeeper.ledgers import Ledger
from hdfsd.journal.bookkeeper.segments import Segment
from hdfsd.journal.editlog.files import TXID_MAX
from hdfsd.journal.editlog.frames import Run, offset_of
from hdfsd.journal.rules import journal_content
from hdfsd.journal.rules.journal_content import EditsGone

ATTEMPTS = 5
"""The number of attempts to find a segment while other processes close and delete segments."""
LISTED_SEGMENTS = 256
"""The number of closed segments that a reader looks up at once."""


@dataclass(frozen=True, slots=True)
class _Place:
    """The position of the transaction that the next call will probably request."""

    segment: Segment
    ledger: Ledger
    next_entry: int
    next_txid: TxId


class BookKeeperReader:
    """The implementation of ports.journal.JournalReader for BookKeeper."""

    def __init__(self, client: LedgerClient, namespace: NamespaceInfo) -> None:
        self._entries = client.reader
        self._store = client.store
        self._read_namespace = namespace
        self._is_checked = False
        self._place: _Place | None = None
        self._listed: list[Segment] = []
        """The segments of the last lookup. A closed one is valid as long as its ledger exists."""

    async def newest_txid(self) -> TxId:
        async with self._reading():
            for segment in reversed(await self._store.segments(TXID_MAX)):
                last_txid = await self._last_txid(segment)
                if last_txid is not None:
                    return last_txid
            return TxId(0)

    async def manifest(
        self, since_txid: TxId, in_progress_ok: bool = False
    ) -> Sequence[SegmentInfo]:
        found: list[SegmentInfo] = []
        async with self._reading():
            for segment in await self._store.segments(since_txid):
                last_txid = await self._last_txid(segment)
                if last_txid is not None:
                    is_open = segment.last_txid is None
                    found.append(SegmentInfo(segment.first_txid, last_txid, is_open))
        return journal_content.manifest(found, since_txid, in_progress_ok)

    async def edits(self, since_txid: TxId, max_txns: int = 5000) -> EditsChunk:
        async with self._reading():
            place = self._place
            if place is None or place.next_txid != since_txid:
                place = await self._find(since_txid)
            while place is not None:
                self._place = place
                try:
                    chunk = await self._read_on(place, max_txns)
                except QuorumLost:
                    # All bookies in the old metadata may have been replaced.
                    newer = await self._with_new_metadata(place)
                    if newer is None:
                        raise
                    place = newer
                    continue
                if chunk is not None:
                    return chunk
                place = await self._following(self._place)
            return EditsChunk(since_txid, 0, b"", NAMENODE_LAYOUT_VERSION)

    @asynccontextmanager
    async def _reading(self) -> AsyncIterator[None]:
        try:
            if not self._is_checked:
                await self._store.check(self._read_namespace)
                self._is_checked = True
            yield
        except (LinkError, StorageError) as error:
            raise QuorumLost("reading", {self._store.path: str(error)}) from error

    async def _read_on(self, place: _Place, max_txns: int) -> EditsChunk | None:
        """Reads transactions from `place` on and advances `_place`. Returns None if there are none
        now."""
        ledger, entry_id, since_txid = place.ledger, place.next_entry, place.next_txid
        last_entry = await self._entries.last_confirmed(ledger)
        parser = EditsParser(ledger, place.segment.layout_version)
        runs: list[Run] = []
        while entry_id <= last_entry and sum(run.count for run in runs) < max_txns:
            end = min(last_entry + 1, entry_id + WINDOW)
            window = await self._entries.entries(ledger, entry_id, end - 1)
            run = parser.feed(b"".join(entry.data for entry in window))
            if run is not None and run.last_txid >= since_txid:
                runs.append(run)
            entry_id = end
        self._place = replace(place, next_entry=entry_id)
        if not runs:
            return None
        data, first_txid, last_txid = (
            b"".join(r.data for r in runs),
            runs[0].first_txid,
            runs[-1].last_txid,
        )
        if first_txid > since_txid:
            raise CorruptData(
                parser.where, None, f"txid {since_txid} is missing before {first_txid}"
            )
        self._place = replace(self._place, next_txid=TxId(last_txid + 1))
        return EditsChunk(
            since_txid,
            last_txid - since_txid + 1,
            data[offset_of(data, first_txid, since_txid) :],
            place.segment.layout_version,
            is_end=entry_id > last_entry and not ledger.is_closed,
        )

    async def _following(self, place: _Place) -> _Place | None:
        """Returns where more transactions may be after those that could be read, or None if there
        is no such place yet."""
        current = [place.segment]
        if place.segment.last_txid is None and not await self._store.is_open(place.segment):
            listed = await self._store.segments(place.segment.first_txid, 1)
            current = [s for s in listed if s.ledger_id == place.segment.ledger_id]
        if not current or (current[0].last_txid or place.next_txid) < place.next_txid:
            return await self._find(place.next_txid)
        newer = await self._with_new_metadata(replace(place, segment=current[0]))
        if newer is None and place.ledger.is_closed:
            cause = f"ends with entry {place.next_entry - 1}, before txid {current[0].last_txid}"
            raise CorruptData(f"ledger {place.ledger.ledger_id}", None, cause)
        return newer

    async def _with_new_metadata(self, place: _Place) -> _Place | None:
        """Returns the place with the ledger's current metadata, or None if that has not changed."""
        try:
            ledger = await self._store.ledger(place.ledger.ledger_id)
        except LedgerMissing:
            # The ledger was empty, and a new writer has deleted it.
            return await self._find(place.next_txid)
        return replace(place, ledger=ledger) if ledger.version > place.ledger.version else None

    async def _find(self, txid: TxId) -> _Place | None:
        """Finds the place of a transaction. Returns None if it has not been written yet, and raises
        CorruptData if it is no longer there."""
        for attempt in range(ATTEMPTS):
            segments = [s for s in self._listed if s.first_txid <= txid <= (s.last_txid or 0)]
            if attempt or not segments:
                segments = self._listed = await self._store.segments(txid, LISTED_SEGMENTS)
            holding = [s for s in segments if s.first_txid <= txid <= (s.last_txid or txid)]
            if not holding:
                if later := [s for s in segments if s.first_txid > txid]:
                    first = later[0].first_txid
                    cause = f"begins with txid {first}, and {txid} is in no segment"
                    raise EditsGone(self._store.path, cause, first if later[0].last_txid else None)
                return None
            with suppress(LedgerMissing):
                segment = holding[-1]
                ledger = await self._store.ledger(segment.ledger_id)
                entry_id = 0
                if txid > segment.first_txid:
                    last_entry = await self._entries.last_confirmed(ledger)
                    entry_id = await entry_of(self._entries, ledger, last_entry, txid)
                return _Place(segment, ledger, entry_id, txid)
        raise QuorumLost(
            "reading", {self._store.path: f"the segment with txid {txid} has no ledger"}
        )

    async def _last_txid(self, segment: Segment) -> TxId | None:
        """Returns the last durable transaction of a segment; None if there is none."""
        if segment.last_txid is not None:
            return segment.last_txid
        try:
            ledger = await self._store.ledger(segment.ledger_id)
        except LedgerMissing:
            return None  # The ledger was empty, and a new writer has deleted it.
        last_entry = await self._entries.last_confirmed(ledger)
        return await last_txid(self._entries, ledger, segment.layout_version, last_entry)
