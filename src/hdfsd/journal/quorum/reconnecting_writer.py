"""Driver. A writer that survives a short loss of its quorum. Enforces P1, P2, Q6.

If a second JournalNode stops before the first is back, no majority can continue the open segment,
although all acknowledged transactions are on the disks. The writer then does what a successor would
do: it takes a new epoch, recovers, and sends the unacknowledged transactions again. It may do so
only if there was no other writer in the meantime: a majority must have promised no epoch later than
its last one. A NameNode that was replaced therefore stays replaced.

The same happens if a silent JournalNode holds up the segment while another one is back (Q7).

The new segment may lack the transaction that normally begins a segment, because the pending
transactions already have their ids. Readers do not need it.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass

from hdfsd.base.errors import QuorumLost, ensure
from hdfsd.base.futures import ignore_failure, shielded
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, Epoch, NamespaceInfo, TxId
from hdfsd.base.ports.journal import JournalHealth
from hdfsd.journal.editlog.frames import offset_of
from hdfsd.journal.history.lineage import UNKNOWN, Lineage
from hdfsd.journal.quorum.reconnection import Reconnection, WrittenLog
from hdfsd.journal.quorum.takeover_machine import STALL_MS
from hdfsd.journal.quorum.writer import QuorumWriter

log = logging.getLogger(__name__)

CALM_S = 120
"""After a stall, the writer waits twice as long for silent JournalNodes (`stall_ms`). That wait
returns to its usual length after this many seconds without another stall."""


@dataclass(slots=True)
class _Batch:
    """A batch that is not known to be durable."""

    first_txid: TxId
    count: int
    data: bytes
    done: asyncio.Future[None]
    begun_s: float

    @property
    def last_txid(self) -> TxId:
        return TxId(self.first_txid + self.count - 1)


@dataclass(slots=True)
class _Attempt:
    """One writer's attempt to make a batch durable (calling.client.Waiter)."""

    writer: QuorumWriter
    batch: _Batch
    on_end: Callable[[QuorumWriter, _Batch, BaseException | None], None]

    def done(self) -> bool:
        return False

    def set_result(self, result: None) -> None:
        self.on_end(self.writer, self.batch, None)

    def set_exception(self, exception: BaseException) -> None:
        self.on_end(self.writer, self.batch, exception)


class ReconnectingWriter:
    """A ports.journal.JournalWriter that replaces its QuorumWriter after each loss of the
    quorum."""

    def __init__(self, make_writer: Callable[[], QuorumWriter], timeout_ms: int) -> None:
        """Creates a writer whose steps may each take `timeout_ms`, including a loss of the
        quorum."""
        self._make_writer = make_writer
        self._reconnection = Reconnection(timeout_ms)
        self._writer = make_writer()
        self._writer.stall_ms = STALL_MS
        self._calm_timer: asyncio.TimerHandle | None = None
        self._layout_version = NAMENODE_LAYOUT_VERSION
        self._segment_first = TxId(0)
        """The first txid of the segment that is open on the journals; 0 if none is open."""
        self._next_txid = TxId(0)
        self._first_own_txid = TxId(0)
        self._pending: deque[_Batch] = deque()
        self._recovering: asyncio.Task[None] | None = None
        self._lost: QuorumLost | None = None
        """The error with which the quorum was lost for good, if it was."""
        self._replaced = asyncio.Event()
        """An event that is set when a new QuorumWriter has replaced the last one."""

    @property
    def epoch(self) -> Epoch:
        return self._writer.epoch

    @property
    def committed_txid(self) -> TxId:
        return self._writer.committed_txid

    @property
    def current(self) -> QuorumWriter:
        """The writer of the present epoch."""
        return self._writer

    async def recover(self) -> TxId:
        last = await self._writer.recover()
        self._first_own_txid = self._next_txid = TxId(last + 1)
        return last

    async def start_segment(
        self, first_txid: TxId, layout_version: int = NAMENODE_LAYOUT_VERSION
    ) -> None:
        self._layout_version = layout_version
        # The segment is already open if the quorum was lost at the end of the previous segment.
        begun_s = asyncio.get_running_loop().time()
        while self._segment_first != first_txid:
            writer = self._writer
            try:
                await writer.start_segment(first_txid, layout_version)
            except QuorumLost as lost:
                await self._wait_for_quorum(writer, lost, begun_s)
            else:
                self._segment_first = self._next_txid = first_txid

    def write(self, first_txid: TxId, count: int, data: bytes) -> asyncio.Future[None]:
        loop = asyncio.get_running_loop()
        done: asyncio.Future[None] = loop.create_future()
        if self._lost is not None:
            done.set_exception(QuorumLost("write after the loss of the quorum", self._lost.reasons))
            return done
        batch = _Batch(first_txid, count, data, done, loop.time())
        self._pending.append(batch)
        self._next_txid = TxId(first_txid + count)
        if self._recovering is None:
            self._send(batch)
        return done

    async def confirm(self) -> None:
        # The request is repeated after a recovery. Only answers to a request that was sent after
        # this call began prove that there is no later writer.
        while True:
            writer, begun_s = self._writer, asyncio.get_running_loop().time()
            try:
                return await writer.confirm()
            except QuorumLost as lost:
                await self._wait_for_quorum(writer, lost, begun_s)

    async def journal_returned(self) -> None:
        while True:
            self._replaced.clear()
            waits = [
                asyncio.ensure_future(self._writer.journal_returned()),
                asyncio.ensure_future(self._replaced.wait()),
            ]
            try:
                await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
                if waits[0].done():
                    waits[0].result()
                    return
            finally:
                for wait in waits:
                    wait.cancel()
                await asyncio.gather(*waits, return_exceptions=True)

    async def finalize_segment(self, first_txid: TxId, last_txid: TxId) -> None:
        # After a loss the open segment may be empty; it then serves as the next segment.
        begun_s = asyncio.get_running_loop().time()
        while 0 < self._segment_first <= last_txid:
            writer = self._writer
            try:
                await writer.finalize_segment(self._segment_first, last_txid)
            except QuorumLost as lost:
                await self._wait_for_quorum(writer, lost, begun_s)
            else:
                self._segment_first = TxId(0)

    async def purge(self, min_txid: TxId) -> None:
        with suppress(QuorumLost):
            await self._writer.purge(min_txid)

    async def format(self, namespace: NamespaceInfo, force: bool = False) -> None:
        await self._writer.format(namespace, force)

    async def has_data(self) -> bool:
        return await self._writer.has_data()

    def health(self) -> Sequence[JournalHealth]:
        return self._writer.health()

    async def close(self) -> None:
        if self._calm_timer is not None:
            self._calm_timer.cancel()
        if self._recovering is not None:
            self._recovering.cancel()
            await asyncio.gather(self._recovering, return_exceptions=True)
        await self._writer.close()

    # Batches

    def _send(self, batch: _Batch) -> None:
        writer = self._writer
        writer.send(batch.first_txid, batch.count, batch.data, _Attempt(writer, batch, self._sent))

    def _sent(self, writer: QuorumWriter, batch: _Batch, error: BaseException | None) -> None:
        if writer is not self._writer:
            return
        if error is None:
            ensure("Q4", self._pending.popleft() is batch, batch.first_txid)
            _finish(batch, None)
        elif isinstance(error, QuorumLost):
            self._start_recovery(error, batch.begun_s)
        else:
            _finish(batch, error)

    # The loss of the quorum

    async def _wait_for_quorum(
        self, writer: QuorumWriter, lost: QuorumLost, begun_s: float
    ) -> None:
        """Waits until this process is the writer again. Raises QuorumLost."""
        if writer is self._writer:
            await shielded(self._start_recovery(lost, begun_s))

    def _start_recovery(self, lost: QuorumLost, begun_s: float) -> asyncio.Task[None]:
        if self._recovering is None:
            self._reconnection.on_loss(self._writer.epoch, begun_s)
            self._recovering = asyncio.ensure_future(self._take_over_again(lost))
            self._recovering.add_done_callback(ignore_failure)
        return self._recovering

    async def _take_over_again(self, lost: QuorumLost) -> None:
        """Replaces the writer and sends the pending batches again. A failure is final: every later
        call gets the same error."""
        former = self._writer
        try:
            writer = await self._next_writer(lost)
        except Exception as error:  # noqa: BLE001 - passed on to all waiting callers
            self._lost = lost
            why = QuorumLost(lost.what, lost.reasons) if isinstance(error, QuorumLost) else error
            while self._pending:
                _finish(self._pending.popleft(), why)
            raise why from lost
        self._writer, self._recovering = writer, None
        self._pass_stall_time(former)
        self._replaced.set()
        log.warning(
            "a majority of the JournalNodes is back: writing continues in epoch %d after txid %d",
            writer.epoch,
            writer.committed_txid,
        )
        for batch in self._pending:
            self._send(batch)
        await former.close()

    def _pass_stall_time(self, former: QuorumWriter) -> None:
        def reset() -> None:
            self._writer.stall_ms = STALL_MS

        self._writer.stall_ms = former.stall_ms
        if former.has_stalled:
            self._writer.stall_ms = self._reconnection.stall_ms_after(former.stall_ms or 0)
            if self._calm_timer is not None:
                self._calm_timer.cancel()
            self._calm_timer = asyncio.get_running_loop().call_later(CALM_S, reset)

    async def _next_writer(self, lost: QuorumLost) -> QuorumWriter:
        """Returns a new writer that is ready for the pending batches. Raises QuorumLost."""
        attempts, now_s = self._reconnection, asyncio.get_running_loop().time
        stall_ms = self._writer.stall_ms or STALL_MS
        while True:
            if pause_s := attempts.take_pause_s(now_s()):
                await asyncio.sleep(pause_s)
            if (left_ms := attempts.left_ms(now_s())) <= 0:
                raise lost
            writer = self._make_writer()
            writer.reached_txid, writer.stall_ms = self._first_pending_txid - 1, stall_ms
            try:
                last = await writer.recover(successor_of=attempts.epoch, timeout_ms=left_ms)
                if objection := self._written().objection_to(last, _lineage_of(writer)):
                    break
                self._complete_durable(last)
                if self._segment_first:
                    await writer.start_segment(TxId(last + 1), self._layout_version)
                    self._segment_first = TxId(last + 1)
            except BaseException as error:  # noqa: BLE001 - `on_failure` raises most errors again
                await writer.close()
                attempts.on_failure(error, writer.promised_epoch)
                stall_ms = attempts.stall_ms_after(stall_ms) if writer.has_stalled else stall_ms
            else:
                return writer
        log.error("%s", objection)
        await writer.close()
        raise lost

    @property
    def _first_pending_txid(self) -> TxId:
        return self._pending[0].first_txid if self._pending else self._next_txid

    def _written(self) -> WrittenLog:
        durable, sent = self._first_pending_txid - 1, self._next_txid - 1
        return WrittenLog(self._first_own_txid, durable, sent, _lineage_of(self._writer))

    def _complete_durable(self, last_txid: TxId) -> None:
        """Completes the batches that the recovery found, and trims one that was partly written."""
        while self._pending and self._pending[0].last_txid <= last_txid:
            _finish(self._pending.popleft(), None)
        if self._pending and self._pending[0].first_txid <= last_txid:
            torn, first = self._pending[0], TxId(last_txid + 1)
            torn.data = torn.data[offset_of(torn.data, torn.first_txid, first) :]
            torn.count -= first - torn.first_txid
            torn.first_txid = first


def _lineage_of(writer: object) -> Lineage:
    return writer.channels.lineage if isinstance(writer, QuorumWriter) else UNKNOWN


def _finish(batch: _Batch, error: BaseException | None) -> None:
    if batch.done.done():
        return
    if error is None:
        batch.done.set_result(None)
    else:
        batch.done.set_exception(error)
