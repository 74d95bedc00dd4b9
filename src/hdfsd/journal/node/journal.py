"""Driver. Executes the requests of one journal in order and syncs its batches in groups.

Requests of one journal are executed strictly in the order of their arrival; different journals do
not wait for each other. Batches that arrive during an fsync share the next one, and are answered
after it (J4, P1).
"""

from __future__ import annotations

import asyncio
import logging
from bisect import bisect_left
from collections import deque
from collections.abc import Awaitable, Callable, Generator
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Protocol

from hdfsd.base.errors import EditsCacheMiss, HdfsdError, IOFault, RemoteFault
from hdfsd.base.ids import INVALID_TXID, TxId
from hdfsd.journal.node import catchup
from hdfsd.journal.node.acceptor import Acceptor, BatchHead
from hdfsd.journal.node.cache import EditsCache
from hdfsd.journal.node.effects import (
    Append,
    FetchSegment,
    InstallSynced,
    NoteCommitted,
    OpenSegment,
    Refuse,
    Reply,
    Rollback,
    SetAside,
)
from hdfsd.journal.node.maintenance import InstallSegment, VerifySegment
from hdfsd.journal.node.metrics import JournalMetrics
from hdfsd.journal.node.requests import Request, step
from hdfsd.journal.node.state import Segment
from hdfsd.journal.node.store import JournalStore
from hdfsd.journal.rules.members import WRITER_CONNECTED, WRITER_SILENCE, attach, with_identity
from hdfsd.protocol.wire.messages import Message, qjournal

log = logging.getLogger(__name__)

TAILING_OFF = (
    "The journal edits cache is not enabled, which is a requirement to fetch journaled edits via"
    " RPC. Please enable it via dfs.ha.tail-edits.in-progress"
)

Waits = Generator[Callable[[], Awaitable[Any]], Any]
"""Work that usually finishes without waiting, and so needs no task. If it must wait, it yields an
async function, and is sent that function's result."""

ANSWERS = (Reply, Refuse)
REPLACING = ("format", "join_journal", "discard_segments")
"""The requests that replace the newest transactions."""


class JournalCaller(Protocol):
    """The receiver of a request's answer, usually an rpc.call.Call."""

    def reply(self, message: Message) -> None: ...

    def fail(self, error: Exception) -> None: ...

    def after_batch(self, work: Callable[[], None]) -> None:
        """Runs `work` after all requests that arrived together have been submitted."""
        ...


@dataclass(slots=True)
class SyncStatus:
    """What `journal.node.syncer` has learnt while fetching missed segments from the other
    JournalNodes (the peers). Metrics show it."""

    rounds: int = 0
    segments_synced: int = 0
    divergent: tuple[str, ...] = ()
    peers_committed: TxId = INVALID_TXID
    """The highest txid that a peer reports as committed."""
    wanted: tuple[Segment, ...] = ()
    """The segments that the last round set out to fetch."""
    settled_txid: TxId = INVALID_TXID
    """The highest txid that a peer had finalized when all peers last answered. Missing segments up
    to it count as lag only if they are in `wanted`, because no peer has the others."""
    is_first_round: bool = False
    """True until the peers have been asked for the first time. The lag is unknown until then."""
    segments_verified: int = 0
    segments_repaired: int = 0
    """The number of damaged segments that were replaced, also by a recovery."""


class _Waiting:
    """A caller within this process."""

    def __init__(self) -> None:
        self.done: asyncio.Future[None] = asyncio.get_running_loop().create_future()

    def reply(self, message: Message) -> None:
        if not self.done.done():
            self.done.set_result(None)

    def fail(self, error: Exception) -> None:
        if not self.done.done():
            self.done.set_exception(error)

    def after_batch(self, work: Callable[[], None]) -> None:
        work()


class HostedJournal:
    """One journal of a JournalNode, with its queue of requests."""

    def __init__(self, journal_id: str, store: JournalStore, *, cache: EditsCache | None) -> None:
        """Creates a journal that is not open yet. Without a `cache`, in-progress tailing is off."""
        self.journal_id = journal_id
        self.store = store
        store.is_superseded = self._has_later_writer
        self.is_own_url: Callable[[str], bool] = lambda url: False
        """Whether the URL that a writer gives for fetching belongs to this JournalNode."""
        self.identity = ""
        """The identity of the JournalNode, which its answers carry (N3)."""
        self.on_gap: Callable[[], None] = lambda: None
        """The journal calls this when a segment turns out to be missing or damaged."""
        self.fetching = asyncio.Lock()
        """The lock of the directory `edits.sync`, into which both the syncer and a change of the
        members download segments."""
        self.sync_status = SyncStatus()
        self.metrics = JournalMetrics()
        self.failure = ""
        """Why the journal can't be opened; empty if it is open or no attempt was made."""
        self._gap_txns = 0
        self._gapless_txid = INVALID_TXID
        """The txid before which the segments need not be searched for gaps again."""
        self._lacking_txns = 0
        self._lagging_since_ms: int | None = None
        self._heard_ms = store.clock.now_ms()
        """When a request was last finished."""
        self.writer_connection: object = None
        """The connection of the last writer, until it is closed or finalizes its segment."""
        self._cache = cache
        self._acceptor: Acceptor | None = None
        self._queue: deque[tuple[str, Request, JournalCaller]] = deque()
        self._opening = asyncio.Lock()
        self._prepared_txid = INVALID_TXID
        """The first txid of the segment that the last recovery has asked for."""
        self._working = False
        self._worker: asyncio.Task[None] | None = None
        """The task that continues the queue's work once that work has to wait."""

    @property
    def is_open(self) -> bool:
        return self._acceptor is not None

    @property
    def acceptor(self) -> Acceptor:
        assert self._acceptor is not None, "the journal is not open"
        return self._acceptor

    async def open(self) -> None:
        """Loads the journal unless it is open. Raises CorruptData, StorageError or OSError; the
        cause is logged once and kept as `failure`."""
        # Only one caller loads. A second load could take a new write for a torn end and cut it.
        async with self._opening:
            if self._acceptor is None:
                await self._load()

    async def _load(self) -> None:
        try:
            state = await self.store.load()
        except (HdfsdError, OSError) as error:
            if self.failure != str(error):
                log.error("journal %s can't be opened: %s", self.journal_id, error)
            self.failure = str(error)
            raise
        if self.failure:
            log.info("journal %s can be opened again", self.journal_id)
            self.failure = ""
        self._acceptor = Acceptor(self.journal_id, self.store.root, state)
        self._acceptor.configured = self.store.configured
        self._gapless_txid = INVALID_TXID
        self.count_missing()
        if state.storage is not None:
            log.info("journal %s: %s", self.journal_id, self._acceptor.describe())

    @property
    def lag_txns(self) -> int:
        """The number of transactions that are committed elsewhere but missing here."""
        acceptor = self.acceptor
        # A journal that was just formatted from its peers has no committed txid yet.
        learning = acceptor.state.learn_until or INVALID_TXID
        committed = max(acceptor.state.committed, self.sync_status.peers_committed, learning)
        return max(max(committed - acceptor.durable_txid, 0) + self._gap_txns, self._lacking_txns)

    def count_missing(self) -> None:
        """Counts the transactions of missed segments. Call it when the segments or the results of
        the syncer have changed."""
        wanted = self.sync_status.wanted
        self._lacking_txns = catchup.lacking_txns(self.acceptor.state.segments, wanted)
        self._count_gaps()

    def _count_gaps(self) -> None:
        state, settled_txid = self.acceptor.state, self.sync_status.settled_txid
        recent = catchup.from_first_gap(state.since(max(self._gapless_txid, settled_txid)))
        self._gapless_txid = recent[0].first_txid if recent else INVALID_TXID
        self._gap_txns = catchup.gap_txns({one.first_txid: one for one in recent}, settled_txid)
        self.note_lag()

    def _note_installed(self, segment: Segment) -> None:
        """Deducts a copied segment from the lag. Counting all wanted segments again after each
        would make a long catch-up quadratic."""
        self._gapless_txid = min(self._gapless_txid, segment.first_txid)
        wanted = self.sync_status.wanted
        place = bisect_left(wanted, segment.first_txid, key=lambda one: one.first_txid)
        if segment in wanted[place : place + 1]:
            self._lacking_txns -= catchup.lacking_txns({}, [segment])

    @property
    def has_gap(self) -> bool:
        return self._gap_txns > 0

    @property
    def lag_ms(self) -> int:
        """How long this journal has been behind; 0 if it is not."""
        since = self._lagging_since_ms
        return 0 if since is None else max(self.store.clock.now_ms() - since, 0)

    @property
    def writer_silent_ms(self) -> int:
        """How long this journal has had no request of a writer. A writer that waits for an answer
        is not silent."""
        return 0 if self._working or self._queue else self.store.clock.now_ms() - self._heard_ms

    def _has_later_writer(self, epoch: int) -> bool:
        queued = (request for _, request, _ in self._queue)
        return any(isinstance(r, qjournal.NewEpochRequestProto) and r.epoch > epoch for r in queued)

    def forget_writer(self, connection: object) -> None:
        if self.writer_connection is connection:
            self.writer_connection = None

    def note_lag(self) -> None:
        """Records since when the journal lags. Call it whenever `lag_txns` may have changed."""
        if self._acceptor is None or self.lag_txns == 0:
            self._lagging_since_ms = None
        elif self._lagging_since_ms is None:
            self._lagging_since_ms = self.store.clock.now_ms()

    def submit(self, method: str, request: Request, caller: JournalCaller) -> None:
        """Queues a request and later answers the caller. `method` is a key of requests.REQUESTS."""
        self._queue.append((method, request, caller))
        if not self._working:
            caller.after_batch(self._start_work)

    def append_now(self, head: BatchHead, batch: Append) -> bool:
        """Writes and syncs a batch that the caller has verified, if it is the next one and the disk
        is fast enough. Otherwise returns False, and the caller must use `submit`. Raises
        IOFault."""
        acceptor, store = self._acceptor, self.store
        if self._working or self._queue or acceptor is None or not acceptor.continues(head, batch):
            return False
        begun_ns = store.clock.now_ns()
        try:
            if not store.append_now(batch.data):
                return False
            noted_txid = acceptor.state.committed
            acceptor.continued(head, batch)
            if acceptor.state.committed != noted_txid:
                store.note_committed(acceptor.state.committed)
        except OSError as error:
            raise self._fail_and_reload(error, []) from error
        self._count_batch(batch)
        self._synced([batch], begun_ns)
        if self._lagging_since_ms is not None or acceptor.state.committed > batch.last_txid:
            self.note_lag()
        return True

    async def perform(self, method: str, request: Request) -> None:
        """Queues a request of this process and waits for it. Raises the error that an RPC caller
        would get."""
        waiting = _Waiting()
        self.submit(method, request, waiting)
        await waiting.done

    async def copy_segment(self, url: str, first_txid: TxId, last_txid: TxId) -> None:
        """Returns when a peer's finalized segment is durable here. Raises HdfsdError or OSError."""
        async with self.fetching:
            await self.store.fetch_finalized(url, first_txid, last_txid)
            await self.perform("install_segment", InstallSegment(first_txid, last_txid))

    def journaled_edits(
        self, since_txid: TxId, max_txns: int, reader: bytes = b""
    ) -> tuple[int, bytes]:
        """Returns the count and bytes of durable transactions from the cache, with a segment
        header. `reader` identifies the tailer. Raises RemoteFault."""
        if self._cache is None:
            raise IOFault(TAILING_OFF)
        count, data = 0, b""
        if not self.acceptor.nothing_newer(since_txid):
            try:
                count, data = self._cache.retrieve(since_txid, max_txns)
            except EditsCacheMiss:
                self.metrics.missed(max(self._cache.first_txid - since_txid, 0))
                raise
        self._cache.note_position(reader, since_txid)
        self.metrics.served(count, len(data))
        return count, data

    async def close(self) -> None:
        """Stops after the current request; queued requests are not answered."""
        self._queue.clear()
        if self._worker is not None:
            self._worker.cancel()
            await asyncio.gather(self._worker, return_exceptions=True)
        self.store.close()
        self._acceptor = None

    def _start_work(self) -> None:
        # Usually the queue holds a batch of edits, and the disk syncs it in less time than it takes
        # to start a task. Then the batch is written and answered before this method returns.
        if self._working:
            return
        self._working = True
        work = self._work()
        for waits_for in work:
            self._worker = asyncio.get_running_loop().create_task(_finish_in_task(work, waits_for))
            break

    def _work(self) -> Waits:
        try:
            while self._queue:
                if self._acceptor is None and not (yield self._reopen):
                    continue
                if self._queue[0][0] == "journal":
                    yield from self._append_group()
                else:
                    yield partial(self._execute, *self._queue.popleft())
                self._heard_ms = self.store.clock.now_ms()
                self.note_lag()
        finally:
            self._heard_ms = self.store.clock.now_ms()
            self._working = False
            self._worker = None

    async def _reopen(self) -> bool:
        """Opens the journal and returns whether that worked. If not, the first queued request fails
        with the error."""
        try:
            await self.open()
        except (HdfsdError, OSError) as error:
            self._queue.popleft()[2].fail(IOFault(f"{error} ; journal id: {self.journal_id}"))
            return False
        return True

    async def _execute(self, method: str, request: Request, caller: JournalCaller) -> None:
        answer: Reply | Refuse | None = None
        if isinstance(request, qjournal.AcceptRecoveryRequestProto):
            self.acceptor.source_is_us = self.is_own_url(request.fromURL)
        try:
            await self._verify_for(request)
            is_repair = self._repairs(request)
            for effect in step(self.acceptor, method, request):
                if isinstance(effect, ANSWERS):
                    answer = effect
                    continue
                if isinstance(effect, FetchSegment | SetAside) and self._cache is not None:
                    # Cached transactions of this segment may be about to be replaced.
                    self._cache.clear()
                if isinstance(effect, OpenSegment) and self._cache is not None:
                    self._cache.drop_from(effect.first_txid)
                if isinstance(effect, InstallSynced):
                    self._note_installed(Segment(effect.first_txid, effect.last_txid, True))
                await self.store.execute(effect)
                if isinstance(effect, Rollback):
                    self._discard_state()
            await self.store.save_inventory()
        except Exception as error:  # noqa: BLE001 - after any error, memory and disk differ
            self._fail_and_reload(error, [caller])
            return
        if is_repair and isinstance(answer, Reply):
            log.warning("journal %s has replaced a damaged segment", self.journal_id)
            self.sync_status.segments_repaired += 1
        if method in REPLACING and self._cache is not None:
            self._cache.clear()
        if method != "heartbeat" and self._acceptor is not None:
            self._note_segments(method)
        assert answer is not None
        if method == "new_epoch" and isinstance(answer, Reply):
            details = {
                WRITER_SILENCE: self.store.clock.now_ms() - self._heard_ms,
                WRITER_CONNECTED: self.writer_connection is not None,
            }
            attach(answer.message, None, details)
        if isinstance(answer, Reply) and isinstance(request, Message):
            with_identity(answer.message, self.identity)
        _answer(caller, answer)

    def _repairs(self, request: Request) -> bool:
        """Returns whether the request brings a new copy of a segment that is damaged here."""
        if isinstance(request, InstallSegment):
            first = request.first_txid
        elif isinstance(request, qjournal.AcceptRecoveryRequestProto):
            first = TxId(request.stateToAccept.startTxId)
        else:
            return False
        segment = self.acceptor.state.segments.get(first)
        return segment is not None and bool(segment.damage)

    async def _verify_for(self, request: Request) -> None:
        if isinstance(request, VerifySegment):
            await self._verify(request.first_txid)
        elif isinstance(request, qjournal.PrepareRecoveryRequestProto):
            # The file is not read for the first recovery of a segment, because the peers verify
            # what they fetch. A repeated recovery may mean that they have found damage (R5).
            if request.segmentTxId == self._prepared_txid:
                await self._verify(self._prepared_txid)
            self._prepared_txid = TxId(request.segmentTxId)

    async def _verify(self, first_txid: TxId) -> None:
        """Reads a closed segment again, and records whether it is damaged."""
        segments = self.acceptor.state.segments
        segment = segments.get(first_txid)
        if segment is None or first_txid == self.acceptor.open_first:
            return
        if segment.damage and not segment.finalized:
            return  # The real end is unknown, so reaching `last_txid` would prove nothing.
        damage = (await self.store.find_end(segment)).damage
        segments[first_txid] = replace(segment, damage=damage)
        if damage:
            log.error("a segment is damaged, and needs the copy of a peer: %s", damage)
            self.on_gap()

    def _note_segments(self, method: str) -> None:
        if method in REPLACING:
            self.sync_status.settled_txid = self._gapless_txid = INVALID_TXID
        if method in (*REPLACING, "purge_logs"):
            self.sync_status.wanted = ()
        if method == "install_segment":
            self._count_gaps()
        else:
            self.count_missing()
        first = self.acceptor.open_first
        if method == "start_log_segment" and first is not None:
            recent = {one.first_txid: one for one in self.acceptor.state.since(first)}
            if self.has_gap or not catchup.continues(recent, first):
                self.on_gap()

    def _append_group(self) -> Waits:
        """Writes all batches at the head of the queue, syncs once, and answers them."""
        callers: list[JournalCaller] = []
        answers: list[tuple[JournalCaller, Reply | Refuse]] = []
        written: list[Append] = []
        size, size_max = 0, self.store.sizes.synced_group_bytes
        try:
            while self._queue and self._queue[0][0] == "journal" and size < size_max:
                method, request, caller = self._queue.popleft()
                callers.append(caller)
                for effect in step(self.acceptor, method, request):
                    if isinstance(effect, Append):
                        if not self.store.has_room(len(effect.data)):
                            yield partial(self.store.make_room, len(effect.data))
                        self.store.append(effect)
                        written.append(effect)
                        size += len(effect.data)
                        self._count_batch(effect)
                    elif isinstance(effect, NoteCommitted):
                        self.store.note_committed(effect.txid)
                    elif isinstance(effect, ANSWERS):
                        answers.append((caller, effect))
                    else:
                        # This request does more than append, such as promising a new epoch. That is
                        # rare, so the earlier batches are simply synced first.
                        yield from self._sync(written)
                        yield partial(self.store.execute, effect)
            yield from self._sync(written)
        except Exception as error:  # noqa: BLE001 - after any error, memory and disk differ
            self._fail_and_reload(error, callers)
            return
        for caller, answer in answers:
            _answer(caller, answer)

    def _count_batch(self, batch: Append) -> None:
        lagging = batch.last_txid <= self.acceptor.state.committed
        count = batch.last_txid - batch.first_txid + 1
        self.metrics.wrote(count, len(batch.data), lagging=lagging)

    def _sync(self, written: list[Append]) -> Waits:
        if not written:
            return
        begun_ns = self.store.clock.now_ns()
        if not self.store.sync_now():
            yield self.store.sync
        self._synced(written, begun_ns)
        written.clear()

    def _synced(self, written: list[Append], begun_ns: int) -> None:
        clock = self.store.clock
        now_ns = clock.now_ns()
        self._heard_ms = now_ms = now_ns // 1_000_000
        self.metrics.synced((now_ns - begun_ns) // 1000, now_ms)
        self.metrics.last_journal_wall_ms = clock.wall_ms()
        self.acceptor.synced(written[-1].last_txid)
        if self._cache is not None:
            for batch in written:
                self._cache.store(batch, self.store.layout_version)

    def _discard_state(self) -> None:
        """Drops the state in memory; the next request loads it from disk."""
        self._acceptor = None
        if self._cache is not None:
            self._cache.clear()

    def _fail_and_reload(self, error: Exception, callers: list[JournalCaller]) -> Exception:
        """Drops the state in memory and fails the callers after a disk error. Returns the error
        that they received."""
        log.error("journal %s is reloaded after an error: %s", self.journal_id, error)
        self._discard_state()
        fault = error
        if isinstance(error, OSError | HdfsdError) and not isinstance(error, RemoteFault):
            fault = IOFault(f"{error} ; journal id: {self.journal_id}")
        for caller in callers:
            caller.fail(fault)
        return fault


async def _finish_in_task(work: Waits, waits_for: Callable[[], Awaitable[Any]]) -> None:
    """Finishes work that was started without a task and now has to wait."""
    try:
        while True:
            try:
                found = await waits_for()
            except BaseException as error:  # noqa: BLE001 - the generator handles every exception
                waits_for = work.throw(error)
            else:
                waits_for = work.send(found)
    except StopIteration:
        return


def _answer(caller: JournalCaller, effect: Reply | Refuse) -> None:
    if isinstance(effect, Reply):
        caller.reply(effect.message)
    else:
        caller.fail(effect.fault)
