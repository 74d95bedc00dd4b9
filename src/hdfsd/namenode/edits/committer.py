"""Driver. Group commit: replies are sent once their transaction is durable. Enforces P1, P2, P6.

A flush writes all buffered operations to the local edits directories and the shared journal in
parallel, and then releases the replies that were held for them. A second flush may start before the
first has ended, so that calls are executed while the disks are busy. Flushes end in order. While
many clients write, a flush waits briefly to include more of them (namenode.edits.gathering).

Normally the callback `_advance` starts and ends flushes, without a task. The coroutine `run` takes
over for everything else: rolling the log, closing it, and handling pauses and failures.

If the quorum or the epoch is lost, `run` raises the cause and the process ends: a NameNode that may
no longer be the writer must not answer any call. Another NameNode may also have become active while
this process was paused (SIGSTOP, a frozen machine). So replies are sent only if a majority of the
journals has confirmed this NameNode as the writer within the last CONFIRMED_MS. A successor waits
until that confirmation has expired (namenode.ha.predecessor).
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from typing import Protocol

from hdfsd.base.config.settings.locks import CONFIRMED_MS
from hdfsd.base.errors import HdfsdError, StandbyError, ensure
from hdfsd.base.futures import shielded
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, TxId
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.journal import JournalWriter
from hdfsd.journal.editlog import codec
from hdfsd.journal.editlog.buffer import Batch, EditsDoubleBuffer
from hdfsd.journal.editlog.ops import EditOp, EndLogSegmentOp, StartLogSegmentOp
from hdfsd.namenode.edits.gathering import Gathering
from hdfsd.namenode.state.edit_counts import EditCounts
from hdfsd.protocol.rpc.policy import HeldCall
from hdfsd.protocol.wire.messages import Message

CONFIRM_MS = 500
"""How often an idle NameNode asks for that confirmation. If a standby may take over sooner than
CONFIRMED_MS, both times shrink in proportion."""
FLUSHES_MAX = 2
"""The number of flushes in progress at once: one that is being synced and one behind it."""


def confirmation_ms(takeover_silence_ms: int) -> int:
    """Returns how long a confirmation is valid if a standby may take over after this silence."""
    return min(takeover_silence_ms or CONFIRMED_MS, CONFIRMED_MS)


class EditsDirectories(Protocol):
    """The methods of namenode.edits.local_edits that a committer uses."""

    async def start_segment(self, first_txid: TxId, layout_version: int) -> None: ...

    async def write(self, data: bytes) -> None: ...

    def write_behind(self, data: bytes, sync_delay_ms: int) -> None: ...

    async def finalize_segment(self, first_txid: TxId, last_txid: TxId) -> None: ...


class Followers(Protocol):
    """The nodes that get a copy of the durable edits (namenode.edits.backup_nodes). These methods
    neither wait nor fail."""

    def start_segment(self, first_txid: TxId) -> None: ...

    def write(self, first_txid: TxId, count: int, data: bytes) -> None: ...


@dataclass(slots=True)
class _Flush:
    """A flush in progress."""

    batch: Batch
    began_ns: int
    done: asyncio.Future[None]

    @property
    def began_ms(self) -> int:
        return self.began_ns // 1_000_000


class Committer:
    """The writer of the edit log of one active NameNode, from `open` to `close`."""

    def __init__(
        self,
        *,
        local: EditsDirectories,
        shared: JournalWriter | None,
        clock: Clock,
        on_segment: Callable[[TxId], Awaitable[None]] | None = None,
        followers: Followers | None = None,
        counts: EditCounts | None = None,
        local_sync_delay_ms: int = 0,
        gather_ms: int = 0,
        layout_version: Callable[[], int] = lambda: NAMENODE_LAYOUT_VERSION,
        takeover_silence_ms: int = 0,
        marks: Callable[[], Sequence[EditOp]] = tuple,
    ) -> None:
        """If `local_sync_delay_ms` is above 0, replies wait only for the shared journal, and the
        local copy is synced that much later. `gather_ms` is the longest time that a flush waits for
        the edits of further clients. `layout_version` returns the layout of the next segment.
        `takeover_silence_ms` is the time after which a standby may replace a silent NameNode; no
        confirmation is valid for longer. `marks` returns the edits that follow the start of a
        segment, which must not change the namespace."""
        self._marks = marks
        self._valid_ms = confirmation_ms(takeover_silence_ms)
        self._gather_ms = gather_ms
        self._gathering = Gathering()
        self._is_gathering = False
        """Whether the next flush waits for the edits of further clients."""
        self._gather_timer: asyncio.TimerHandle | None = None
        self._layout_version = layout_version
        self._local_sync_delay_ms = local_sync_delay_ms
        self._loop = asyncio.get_running_loop()
        self._followers = followers
        self._counts = counts or EditCounts()
        self._local = local
        self._shared = shared
        self._buffer = EditsDoubleBuffer()
        self._held: deque[tuple[TxId, HeldCall, Message | Exception]] = deque()
        self._waiters: deque[tuple[TxId, asyncio.Future[None]]] = deque()
        self._flushes: deque[_Flush] = deque()
        self._wake = asyncio.Event()
        self._is_steady = False
        """Whether `run` has nothing to do, and leaves the flushes to `_advance`."""
        self._failure: Exception | None = None
        """An error of `_advance`, for `run` to raise."""
        self._roll: asyncio.Future[TxId] | None = None
        self._next_first_txid: TxId | None = None
        """The first txid of the next segment while the open one is being closed."""
        self._closing: asyncio.Future[None] | None = None
        self._on_segment = on_segment
        self._clock = clock
        self._confirmed_ms = 0
        """The time when the last successful flush or request for confirmation began."""
        self.op_bytes_max: int = getattr(shared, "op_bytes_max", codec.OP_BYTES_MAX)
        """The largest op that can be made durable."""
        self.segment_first_txid = TxId(0)
        """The first txid of the open segment; 0 while none is open."""
        self.last_txid = TxId(0)
        """The newest transaction in memory."""
        self.durable_txid = TxId(0)
        """The newest transaction that a majority of the journals has."""

    # --- called by handlers, synchronously ---

    def append(self, frames: bytes, count: int = 1) -> TxId:
        """Buffers `count` encoded ops and returns the txid of the last one. The caller must have
        applied the ops and numbered them from `last_txid + 1`. `op_bytes_max` limits each op, not
        their sum."""
        if not self._buffer:
            self._loop.call_soon(self._advance)
        self._buffer.append(frames, self.last_txid + 1, count)
        txid = TxId(self.last_txid + count)
        self.last_txid = txid
        return txid

    def log(self, op: EditOp) -> TxId:
        """Encodes and buffers an op that does not change the namespace: the start or end of a
        segment."""
        return self.append(codec.encode(op, self.last_txid + 1))

    def hold(self, call: HeldCall, outcome: Message | Exception) -> bool:
        """Holds a reply or error until every transaction that it may reflect is durable (P6) and
        this NameNode is confirmed as the writer (P2). Returns False if it can be sent now."""
        if self.durable_txid >= self.last_txid and self.is_confirmed():
            return False
        if not call.method.facts.waits_for_journal:
            return False
        self._held.append((self.last_txid, call, outcome))
        if self._gather_ms:
            self._gathering.note_held(self.last_txid, call.callers)
            if self._is_gathering and self._has_gathered():
                self._is_gathering = False
                self._loop.call_soon(self._advance)
        return True

    def is_confirmed(self) -> bool:
        """Returns whether the journals have recently confirmed this NameNode as their writer."""
        return self._shared is None or self._clock.now_ms() - self._confirmed_ms < self._valid_ms

    async def durable(self) -> None:
        """Returns when every transaction logged so far is durable."""
        if self.durable_txid < self.last_txid:
            waiter: asyncio.Future[None] = self._loop.create_future()
            self._waiters.append((self.last_txid, waiter))
            await waiter

    async def purge(self, min_txid: TxId) -> None:
        """Deletes the segments of the shared journal that end before `min_txid`."""
        if self._shared is not None:
            await self._shared.purge(min_txid)

    @property
    def may_end_segment(self) -> bool:
        """Whether `end_segment` may be called: no segment is being closed or started now."""
        return (
            self.segment_first_txid > 0 and self._next_first_txid is None and self._closing is None
        )

    def end_segment(self) -> TxId:
        """Ends the open segment after the ops logged so far, and returns its last txid. Later ops
        belong to the next segment. `run` finalizes the old segment and starts the new one."""
        last_txid = self.log(EndLogSegmentOp())
        self._start_flush()
        self._next_first_txid = self._log_start(self._marks())
        self._wake_run()
        return last_txid

    def _log_start(self, marks: Sequence[EditOp]) -> TxId:
        first_txid = self.log(StartLogSegmentOp())
        for op in marks:
            self.log(op)
        return first_txid

    async def roll(self) -> TxId:
        """Closes the open segment and starts the next; returns its first txid. Raises StandbyError
        if the edit log is being closed."""
        if self._closing is not None:
            raise StandbyError("this NameNode stops being active: its edit log is being closed")
        if self._roll is None:
            self._roll = self._loop.create_future()
            self._wake_run()
        return await shielded(self._roll)

    # --- lifecycle ---

    async def open(self, last_txid: TxId, marks: Sequence[EditOp] = ()) -> None:
        """Starts a segment after `last_txid`; the shared journal must have been recovered. `marks`
        replace the usual ones, and share a batch with the start. The caller has applied them."""
        self.last_txid = self.durable_txid = last_txid
        await self._start_segment(self._log_start(marks or self._marks()))

    async def run(self) -> None:
        """Flushes until closed. Raises QuorumLost or EditsLost if transactions can't be made
        durable."""
        try:
            while True:
                self._is_steady = not self._wake.is_set()
                self._advance()
                await self._wake.wait()
                self._wake.clear()
                if self._failure is not None:
                    raise self._failure
                await self._release_completed()
                if self._roll is not None or self._next_first_txid is not None:
                    await self._roll_segment()
                # A roll that was requested during the last one must still get its answer.
                if self._closing is not None and self._roll is None:
                    await self._end_segment()
                    self._closing.set_result(None)
                    return
        except Exception as error:
            if self._closing is not None and not self._closing.done():
                self._closing.set_exception(error)
            raise
        finally:
            self._is_steady = False
            self._end_gathering()
            for flush in self._flushes:
                flush.done.cancel()

    async def watch(self, on_period: Callable[[], None] = lambda: None) -> None:
        """Renews the confirmation by the journals before it expires, until cancelled. It also calls
        `on_period` each time that it wakes up."""
        period_ms = self._valid_ms * CONFIRM_MS // CONFIRMED_MS
        while True:
            await asyncio.sleep(period_ms / 1000)
            on_period()
            if self._clock.now_ms() - self._confirmed_ms >= period_ms:
                await self._confirm()
                self._release()

    async def _confirm(self) -> None:
        """Asks the journals to confirm this NameNode as the writer. Raises QuorumLost if it no
        longer is."""
        while True:
            began_ms = self._clock.now_ms()
            if self._shared is not None:
                await self._shared.confirm()
            self._confirmed_ms = max(self._confirmed_ms, began_ms)
            if self.is_confirmed():
                return

    async def close(self) -> None:
        """Makes `run` flush the buffer, end the segment and return. Nothing may be logged after
        this call. An error of `run` is raised here too."""
        self._closing = self._loop.create_future()
        self._wake_run()
        await self._closing

    def _wake_run(self) -> None:
        self._is_steady = False
        self._wake.set()

    async def _end_segment(self) -> None:
        self.log(EndLogSegmentOp())
        await self._flush_all()
        await self._finalize_segment()

    async def _roll_segment(self) -> None:
        if self._next_first_txid is None:
            self.end_segment()
        first_txid = self._next_first_txid
        assert first_txid is not None
        await self._await_flushes()
        await self._finalize_segment()
        # From now on, calls of `roll` refer to the new segment.
        waiter, self._roll, self._next_first_txid = self._roll, None, None
        await self._start_segment(first_txid)
        if waiter is not None:
            waiter.set_result(first_txid)

    async def _start_segment(self, first_txid: TxId) -> None:
        """Starts a segment locally and in the shared journal, and waits until its first transaction
        is durable."""
        layout_version = self._layout_version()
        starts = [self._local.start_segment(first_txid, layout_version)]
        if self._shared is not None:
            starts.append(self._shared.start_segment(first_txid, layout_version))
        await _raise_first(asyncio.gather(*starts, return_exceptions=True))
        self.segment_first_txid = first_txid
        if self._followers is not None:
            self._followers.start_segment(first_txid)
        # The flush and `_on_segment` run in parallel: each of them waits for a sync.
        self._start_flush()
        if self._on_segment is not None:
            await self._on_segment(first_txid)
        await self._await_flushes()

    async def _finalize_segment(self) -> None:
        first, last = self.segment_first_txid, self.durable_txid
        ends = [self._local.finalize_segment(first, last)]
        if self._shared is not None:
            ends.append(self._shared.finalize_segment(first, last))
        await _raise_first(asyncio.gather(*ends, return_exceptions=True))
        self.segment_first_txid = TxId(0)

    # --- flushes ---

    def _advance(self, ended: asyncio.Future[None] | None = None) -> None:
        """Releases the replies of the flushes that have ended, and starts the next flush."""
        if ended is not None and (ended.cancelled() or ended.exception() is not None):
            self._wake_run()
        flushes = self._flushes
        try:
            while self._is_steady and flushes and flushes[0].done.done():
                if self._clock.now_ms() - flushes[0].began_ms >= self._valid_ms:
                    self._wake_run()
                else:
                    self._end_oldest_flush()
                    self._release()
            if self._is_steady and len(flushes) < FLUSHES_MAX and self._buffer:
                if self._has_gathered():
                    self._start_flush()
                else:
                    self._gather()
        except Exception as error:  # noqa: BLE001 - raised by `run`
            self._failure = error
            self._wake_run()

    def _has_gathered(self) -> bool:
        return self._gathering.is_complete(self.last_txid - self._flushed_txid())

    def _gather(self) -> None:
        """Delays the next flush for the edits of further clients. The time limit of that delay
        starts only when no flush is in progress."""
        self._is_gathering = True
        if not self._flushes and self._gather_timer is None:
            self._gather_timer = self._loop.call_later(self._gather_ms / 1000, self._give_up)

    def _give_up(self) -> None:
        self._end_gathering()
        self._gathering.give_up()
        self._advance()

    def _end_gathering(self) -> None:
        self._is_gathering = False
        if self._gather_timer is not None:
            self._gather_timer.cancel()
            self._gather_timer = None

    def _flushed_txid(self) -> TxId:
        """Returns the last transaction that is durable or in a flush."""
        return self._flushes[-1].batch.last_txid if self._flushes else self.durable_txid

    def _start_flush(self) -> None:
        """Starts a flush unless the buffer is empty."""
        if not self._buffer:
            return
        batch = self._buffer.take()
        before = self._flushed_txid()
        ensure("P1", batch.first_txid == before + 1, batch.first_txid, before)
        began_ns = self._clock.now_ns()
        done = self._write(batch)
        done.add_done_callback(self._advance)
        self._flushes.append(_Flush(batch, began_ns, done))
        self._gathering.note_flush_started()
        self._end_gathering()

    def _write(self, batch: Batch) -> asyncio.Future[None]:
        """Writes a batch, and returns a future that is done when the batch is durable."""
        if self._shared is None:
            return asyncio.ensure_future(self._local.write(batch.data))
        shared = self._shared.write(batch.first_txid, batch.count, batch.data)
        if not self._local_sync_delay_ms:
            both = self._loop.create_task(self._write_locally_and_await(batch.data, shared))
            both.add_done_callback(lambda _: shared.cancel())
            return both
        try:
            self._local.write_behind(batch.data, self._local_sync_delay_ms)
        except HdfsdError as error:
            shared.cancel()
            failed = self._loop.create_future()
            failed.set_exception(error)
            return failed
        return shared

    async def _write_locally_and_await(self, data: bytes, shared: asyncio.Future[None]) -> None:
        await self._local.write(data)
        await shared

    async def _release_completed(self) -> None:
        while self._flushes and self._flushes[0].done.done():
            await self._await_oldest_flush()

    async def _await_flushes(self) -> None:
        while self._flushes:
            await self._await_oldest_flush()

    async def _flush_all(self) -> None:
        self._start_flush()
        await self._await_flushes()

    async def _await_oldest_flush(self) -> None:
        """Waits for the oldest flush and releases the replies held for it.
        Raises the error of the flush."""
        await self._flushes[0].done
        self._end_oldest_flush()
        if not self.is_confirmed():
            # The process was paused during the flush: the held replies may be outdated.
            await self._confirm()
        self._release()

    def _end_oldest_flush(self) -> None:
        """Records that the oldest flush is durable, or raises its error."""
        self._flushes[0].done.result()
        flush = self._flushes.popleft()
        self._gathering.note_flush_ended()
        self._counts.transactions += flush.batch.count
        self._counts.syncs += 1
        self._counts.sync_nanos += self._clock.now_ns() - flush.began_ns
        self.durable_txid = flush.batch.last_txid
        if self._followers is not None:
            self._followers.write(flush.batch.first_txid, flush.batch.count, flush.batch.data)
        self._confirmed_ms = max(self._confirmed_ms, flush.began_ms)

    def _release(self) -> None:
        durable, held, waiters = self.durable_txid, self._held, self._waiters
        while held and held[0][0] <= durable:
            _, call, outcome = held.popleft()
            if isinstance(outcome, Exception):
                call.fail(outcome)
            else:
                call.reply(outcome)
        while waiters and waiters[0][0] <= durable:
            _, waiter = waiters.popleft()
            if not waiter.done():
                waiter.set_result(None)


async def _raise_first(results: Awaitable[Sequence[BaseException | None]]) -> None:
    for result in await results:
        if isinstance(result, BaseException):
            raise result
