"""Driver. The writer of a journal in BookKeeper. Enforces P1, P2, P3.

A segment is a ledger, and a batch of transactions is one or more of its entries. Empty entries have
two uses. They prove that this process is still the writer, because a ledger accepts no entries once
another writer recovers it. They also show readers that the previous entry is confirmed.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Iterator, Sequence
from contextlib import suppress

from hdfsd.base.errors import CorruptData, IOFault, LinkError, QuorumLost, StorageError, ensure
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, Epoch, NamespaceInfo, NodeId, TxId
from hdfsd.base.ports.journal import JournalHealth
from hdfsd.journal.bookkeeper import ledger_edits, ledgers
from hdfsd.journal.bookkeeper.entries import NO_ENTRY, OVERHEAD_BYTES, Entry
from hdfsd.journal.bookkeeper.ledger_client import LedgerClient
from hdfsd.journal.bookkeeper.ledger_recovery import recover
from hdfsd.journal.bookkeeper.ledger_store import ATTEMPTS, MOVED
from hdfsd.journal.bookkeeper.ledger_writer import RETRY_S, LedgerWriter, reachable, too_few
from hdfsd.journal.bookkeeper.ledgers import Ledger
from hdfsd.journal.bookkeeper.quorums import Quorums
from hdfsd.journal.bookkeeper.segments import Segment
from hdfsd.journal.editlog.files import TXID_MAX
from hdfsd.journal.rules.journal_content import refusal_after_move

log = logging.getLogger(__name__)

PUBLISH_S = 0.02
"""The idle time after which an empty entry shows readers that the last entry is confirmed."""
REQUEST_BYTES_MAX = 5 << 20
"""The largest request that a bookie accepts (nettyMaxFrameSizeBytes)."""
TXN_BYTES_MAX = REQUEST_BYTES_MAX - OVERHEAD_BYTES - 200
BOOKIES_CHECK_S = 1.0
"""How often a writer with too small an ensemble looks for more bookies."""
_FAILURES = (CorruptData, LinkError, QuorumLost, StorageError)


class BookKeeperWriter:
    """The implementation of ports.journal.JournalWriter for BookKeeper."""

    def __init__(self, client: LedgerClient, namespace: NamespaceInfo) -> None:
        settings = client.settings
        self._client = client
        self._namespace = namespace
        self._quorums = Quorums(settings.ensemble_size, settings.write_quorum, settings.ack_quorum)
        self._epoch = Epoch(0)
        self._failure: QuorumLost | None = None
        self._segment: Segment | None = None
        self._ledger: LedgerWriter | None = None
        self._is_open = asyncio.Event()
        """An event that is set while entries can be added, and after a failure."""
        self._length = 0
        """The number of content bytes in the ledger."""
        self._last_added: asyncio.Future[None] | None = None
        self._next_txid = TxId(0)
        self._committed = TxId(0)
        self._added_s = 0.0
        self._publishing: asyncio.TimerHandle | None = None

    @property
    def epoch(self) -> Epoch:
        return self._epoch

    @property
    def op_bytes_max(self) -> int:
        """The size limit of a transaction: an entry contains whole transactions, and bookies limit
        the size of an entry."""
        return TXN_BYTES_MAX

    @property
    def committed_txid(self) -> TxId:
        confirmed = self._ledger.confirmed_mark if self._ledger is not None else 0
        return TxId(max(self._committed, confirmed))

    # Recovery

    async def recover(self) -> TxId:
        store, last = self._client.store, TxId(0)
        try:
            await store.check(self._namespace)
            if (successor := await store.content(MOVED)) is not None:
                raise StorageError(refusal_after_move(successor.decode(errors="replace")))
            await store.claim()
            self._epoch = store.epoch
            for segment in await store.segments(TXID_MAX):
                last = max(last, segment.last_txid or await self._close_former(segment))
        except _FAILURES as error:
            raise self._fail("recovery", error) from error
        self._committed, self._next_txid = last, TxId(last + 1)
        return last

    async def _close_former(self, segment: Segment) -> TxId:
        """Ends a segment of another writer; returns its last transaction, 0 if it has none."""
        client = self._client
        for _ in range(ATTEMPTS):
            ledger = await recover(client, await client.store.ledger(segment.ledger_id))
            last_entry = ledger.metadata.lastEntryId
            last = await ledger_edits.last_txid(
                client.reader, ledger, segment.layout_version, last_entry
            )
            if await client.store.end(segment, last, ledger):
                log.info("segment at txid %d ends with txid %s", segment.first_txid, last)
                return last or TxId(0)
        raise QuorumLost("recovery", {segment.name: "other clients keep changing its ledger"})

    # Segments

    async def start_segment(
        self, first_txid: TxId, layout_version: int = NAMENODE_LAYOUT_VERSION
    ) -> None:
        self._check_not_failed("start of a segment")
        ensure("Q4", self._ledger is None, "a segment is open")
        client = self._client
        try:
            bookies = await self._choose_bookies()
            quorums = self._quorums.fitted(len(bookies))
            password, now_ms = client.settings.password, client.clock.wall_ms()
            metadata = ledgers.new_ledger(quorums, bookies, password, now_ms)
            self._segment, ledger = await client.store.begin(first_txid, layout_version, metadata)
        except _FAILURES as error:
            raise self._fail(f"start of the segment at txid {first_txid}", error) from error
        self._ledger = LedgerWriter(ledger, NO_ENTRY, client)
        self._length, self._last_added = 0, None
        self._next_txid = first_txid
        self._is_open.set()

    async def _choose_bookies(self) -> list[str]:
        """Returns enough bookies for an ensemble. If too few answer it returns fewer, but at least
        an ack quorum."""
        client, wanted, needed = self._client, self._quorums.ensemble, self._quorums.ack
        loop = asyncio.get_running_loop()
        end_s = loop.time() + client.settings.lost_ms / 1000
        while True:
            registered = list(await client.bookies.registered())
            found = await reachable(client.bookies, registered, wanted, needed)
            if len(found) >= needed:
                if len(found) < wanted:
                    log.warning(
                        "the edits go to only %d bookies, because %d more do not answer",
                        len(found),
                        wanted - len(found),
                    )
                return found
            if loop.time() >= end_s:
                reasons = {b: "it does not answer" for b in registered if b not in found}
                raise too_few(needed, reasons, client.settings.lost_ms)
            await asyncio.sleep(RETRY_S)

    async def finalize_segment(self, first_txid: TxId, last_txid: TxId) -> None:
        self._check_not_failed("end of a segment")
        writer, segment = self._ledger, self._segment
        assert writer is not None
        assert segment is not None
        ensure("Q4", (first_txid, last_txid + 1) == (segment.first_txid, self._next_txid))
        self._is_open.clear()
        try:
            if self._last_added is not None:
                await self._last_added
            await writer.close()
            await self._end(segment, last_txid, writer.ledger, writer.tail.last_confirmed)
        except _FAILURES as error:
            raise self._fail(f"end of the segment at txid {first_txid}", error) from error
        self._committed = last_txid
        self._ledger = self._segment = None

    async def _end(self, segment: Segment, last: TxId, ledger: Ledger, last_entry: int) -> None:
        store = self._client.store
        for _ in range(ATTEMPTS):
            if ledger.is_closed:
                # BookKeeper has recovered the ledger meanwhile, which can't drop a confirmed entry.
                ensure("P1", ledger.metadata.lastEntryId == last_entry, ledger, last_entry)
            else:
                metadata = ledgers.closed(ledger.metadata, last_entry, self._length)
                ledger = Ledger(ledger.ledger_id, metadata, ledger.version)
            if await store.end(segment, last, ledger):
                return
            ledger = await store.ledger(ledger.ledger_id)
        raise QuorumLost(
            "end of a segment", {segment.name: "other clients keep changing its ledger"}
        )

    async def purge(self, min_txid: TxId) -> None:
        self._check_not_failed("purge")
        store = self._client.store
        try:
            upgraded = await store.before_upgrade()
            kept_txid = upgraded.last_txid if upgraded is not None else 0
            await store.delete(await store.ending_between(kept_txid, min_txid))
        except _FAILURES as error:
            log.warning("can't delete segments before transaction %d: %s", min_txid, error)

    # Entries

    def write(self, first_txid: TxId, count: int, data: bytes) -> asyncio.Future[None]:
        loop = asyncio.get_running_loop()
        done: asyncio.Future[None] = loop.create_future()
        if self._failure is not None:
            done.set_exception(QuorumLost("write after a failure", self._failure.reasons))
            return done
        ensure("Q4", self._ledger is not None, "no segment is open")
        ensure(
            "Q4", first_txid == self._next_txid, f"txid {first_txid} after {self._next_txid - 1}"
        )
        self._next_txid = TxId(first_txid + count)
        for last, piece in self._pieces(first_txid, data):
            if len(piece) > TXN_BYTES_MAX:
                reason = f"txid {last} has {len(piece)} bytes, and the limit is {TXN_BYTES_MAX}"
                done = loop.create_future()
                done.set_exception(self._fail("write", QuorumLost("write", {"bookies": reason})))
                return done
            done = self._add(piece, last)
        self._added_s = loop.time()
        if self._publishing is None:
            self._publishing = loop.call_later(PUBLISH_S, self._publish)
        return done

    def _pieces(self, txid: TxId, data: bytes) -> Iterator[tuple[TxId, bytes]]:
        """Splits a batch into pieces of whole transactions, and yields each with its last txid."""
        limit = min(self._client.settings.entry_bytes, TXN_BYTES_MAX)
        if len(data) <= limit:
            yield TxId(self._next_txid - 1), data
            return
        begin = end = 0
        while end < len(data):
            size = 5 + int.from_bytes(data[end + 1 : end + 5], "big")
            if end > begin and end + size - begin > limit:
                yield TxId(txid - 1), data[begin:end]
                begin = end
            end, txid = end + size, TxId(txid + 1)
        yield TxId(txid - 1), data[begin:]

    def _add(self, data: bytes, last: TxId) -> asyncio.Future[None]:
        writer = self._ledger
        assert writer is not None
        self._length += len(data)
        tail, ledger_id = writer.tail, writer.ledger.ledger_id
        entry = Entry(tail.next_entry, tail.last_confirmed, self._length, data)
        self._last_added = writer.add(self._client.seal.pack(ledger_id, entry), last)
        return self._last_added

    async def confirm(self) -> None:
        await self._is_open.wait()
        self._check_not_failed("confirmation")
        await self._add(b"", TxId(self._next_txid - 1))

    def _publish(self) -> None:
        """Adds an empty entry once the last transactions are confirmed and no others follow."""
        self._publishing = None
        writer, loop = self._ledger, asyncio.get_running_loop()
        if writer is None or writer.lost is not None or not self._is_open.is_set():
            return
        if writer.tail.oldest is None and loop.time() - self._added_s >= PUBLISH_S:
            self._add(b"", TxId(self._next_txid - 1))
        else:
            self._publishing = loop.call_later(PUBLISH_S, self._publish)

    async def journal_returned(self) -> None:
        """Waits until a new segment could have more bookies than the open segment, whose ensemble
        is too small."""
        while True:
            await asyncio.sleep(BOOKIES_CHECK_S)
            writer = self._ledger
            if writer is None or writer.tail.quorums.ensemble >= self._quorums.ensemble:
                continue
            with suppress(LinkError, StorageError):
                if await writer.spares(1):
                    return

    def health(self) -> Sequence[JournalHealth]:
        writer = self._ledger
        if writer is None:
            return ()
        now_ms, tail = self._client.clock.now_ms(), writer.tail
        rows = []
        for bookie in tail.ensemble:
            lacking = [
                e for e in tail if bookie in tail.members(e.entry_id) and bookie not in e.acked
            ]
            acked_txid = TxId(writer.acked.get(bookie, 0))
            rows.append(
                JournalHealth(
                    journal=NodeId(bookie),
                    acked_txid=acked_txid,
                    lag_txns=max(self.committed_txid - acked_txid, 0) if lacking else 0,
                    lag_ms=now_ms - lacking[0].owner.begun_ms if lacking else 0,
                    queued_bytes=sum(len(entry.packet) for entry in lacking),
                    in_sync=bookie not in writer.failed,
                    reason=writer.failed.get(bookie, ""),
                )
            )
        return rows

    # The journal as a whole

    async def format(self, namespace: NamespaceInfo, force: bool = False) -> None:
        path = self._client.store.path
        try:
            if not force and await self._client.store.has_data():
                raise IOFault(f"{path} is not empty; it is not formatted")
            await self._choose_bookies()
            await self._client.store.format(namespace)
        except _FAILURES as error:
            raise IOFault(f"Could not format {path}: {error}") from error
        self._namespace = namespace

    async def mark_moved(self, successor: str) -> None:
        """Records that the edits were moved to `successor` (ports.journal.LeftJournal)."""
        self._check_not_failed("end of this journal")
        try:
            await self._client.store.set_content(**{MOVED: successor.encode()})
        except _FAILURES as error:
            raise self._fail("end of this journal", error) from error

    async def is_moved(self) -> bool:
        try:
            return await self._client.store.content(MOVED) is not None
        except (LinkError, StorageError) as error:
            path = self._client.store.path
            raise QuorumLost("check for a successor", {path: str(error)}) from error

    async def discard_segments(self, first_txid: TxId) -> None:
        """Deletes the segments from `first_txid` on (ports.journal.DiscardingJournal)."""
        store = self._client.store
        try:
            found = await store.segments(first_txid)
            doomed = [s for s in found if (s.last_txid or s.first_txid) >= first_txid]
            if doomed and doomed[0].first_txid < first_txid:
                raise IOFault(f"{store.path}: {doomed[0].name} straddles txid {first_txid}")
            # The last segment is deleted first, so that an interruption leaves no gap.
            await store.delete(doomed[::-1])
        except _FAILURES as error:
            raise IOFault(f"can't discard segments in {store.path}: {error}") from error

    async def has_data(self) -> bool:
        try:
            return await self._client.store.has_data()
        except (LinkError, StorageError) as error:
            path = self._client.store.path
            raise QuorumLost("check for data", {path: str(error)}) from error

    async def close(self) -> None:
        """Stops writing, without finalizing the open segment."""
        if self._publishing is not None:
            self._publishing.cancel()
        if self._ledger is not None:
            await self._ledger.close()

    def _check_not_failed(self, what: str) -> None:
        failure = self._failure or (self._ledger.lost if self._ledger is not None else None)
        if failure is not None:
            raise QuorumLost(f"{what} after a failure", failure.reasons)

    def _fail(self, what: str, error: Exception) -> QuorumLost:
        """Ends this writer: every later call fails."""
        reasons = error.reasons if isinstance(error, QuorumLost) else None
        what = error.what if isinstance(error, QuorumLost) else what
        self._failure = QuorumLost(what, reasons or {self._client.store.path: str(error)})
        self._is_open.set()
        return self._failure
