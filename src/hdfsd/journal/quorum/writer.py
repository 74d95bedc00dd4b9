"""Driver. Writes the edit log to the JournalNodes. A batch of edits counts as committed once a
majority has acknowledged it (P1). A writer that loses its majority never writes again (P2)."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Mapping, Sequence, Set
from typing import Any

from hdfsd.base.deadlines import TICK_MS, Deadline
from hdfsd.base.errors import (
    IOFault,
    JournalNotFormatted,
    LinkError,
    OtherCluster,
    QuorumLost,
    RemoteFault,
)
from hdfsd.base.ids import INVALID_TXID, NAMENODE_LAYOUT_VERSION, Epoch, NamespaceInfo, NodeId, TxId
from hdfsd.base.ports.journal import JournalHealth
from hdfsd.journal.contact import tally
from hdfsd.journal.contact.tally import Progress
from hdfsd.journal.history.lineage import UNKNOWN
from hdfsd.journal.quorum import takeover
from hdfsd.journal.quorum.channel import EncodedBatch, JournalChannel
from hdfsd.journal.quorum.channel_parts.requests import Repeatable, Replies
from hdfsd.journal.quorum.channels import JournalChannels
from hdfsd.journal.quorum.member_record import MemberRecord
from hdfsd.journal.quorum.rejoin import RejoinBackoff
from hdfsd.journal.quorum.stalls import RETRY_S, Outcomes, StallWatch
from hdfsd.journal.quorum.takeover_machine import STALL_MS, Takeover
from hdfsd.journal.rules.failures import Stalled
from hdfsd.journal.rules.members import Membership, attach
from hdfsd.journal.rules.writer_state import PendingBatch, WriterState
from hdfsd.protocol.rpc.calling.client import Waiter
from hdfsd.protocol.wire.messages import qjournal
from hdfsd.protocol.wire.storage_info import namespace_message

log = logging.getLogger(__name__)

IDLE_HEARTBEAT_S = 1.0
"""The idle time after which the journals are sent the newest committed txid."""
REFUSED_S = 2.0
"""The pause before a journal that answers but can't take part is tried again."""


class QuorumWriter:
    """The implementation of ports.journal.JournalWriter for a quorum."""

    def __init__(self, channels: JournalChannels) -> None:
        self._channels = channels
        self._journals = tuple(channels.nodes.by_journal.values())
        self.members = MemberRecord(channels)
        self.may_switch: Callable[[tuple[TxId, TxId], Replies], Awaitable[bool]] | None = None
        """During a change of the JournalNodes, this function decides whether the next segment goes
        to the new set. It gets the txids of the last segment, and the replies to its
        finalization."""
        self.stall_ms: int | None = None
        """How long a request waits for silent journals if a new epoch could use returned ones
        instead. The writer then ends with Stalled (Q7). Only an owner that replaces a lost writer
        sets this. With None, the request waits until its time-out, unless `journal_returned` has
        reported a journal."""
        self.reached_txid = 0
        """A transaction that the owner knows to be durable. A recovery ends before it only if every
        journal has answered (Q10)."""
        self._stall_watch: asyncio.Task[None] | None = None
        self._has_returned = False
        """Whether a JournalNode has come back and waits for the next segment. A batch is then
        watched for a stall from the first check of its deadline on, and not only from the
        second."""
        self._finalized: tuple[tuple[TxId, TxId], Replies] | None = None
        self._switched: asyncio.Future[None] | None = None
        self._state: WriterState[Waiter] = WriterState()
        self._lost: QuorumLost | None = None
        self._write_timer: asyncio.TimerHandle | None = None
        self._deadline: Deadline | None = None
        self._deadline_batch: PendingBatch[Waiter] | None = None
        """The batch whose time `_deadline` limits."""
        self._heartbeat_timer: asyncio.TimerHandle | None = None
        self._rejoin_backoff = RejoinBackoff()
        self.promised_epoch = Epoch(0)
        """The epoch that a majority promised to this writer, even if the recovery failed later."""
        for channel in self._journals:
            channel.on_change = self._changed

    @property
    def channels(self) -> JournalChannels:
        return self._channels

    @property
    def epoch(self) -> Epoch:
        return self._state.epoch

    @property
    def has_stalled(self) -> bool:
        """Whether this writer has ended because a request waited longer than `stall_ms`."""
        return isinstance(self._lost, Stalled)

    @property
    def committed_txid(self) -> TxId:
        return self._state.committed

    async def recover(self, *, successor_of: Epoch | None = None, timeout_ms: int = 0) -> TxId:
        """Takes a new epoch, recovers the last segment, and returns its last txid.

        `successor_of` is an earlier epoch of this NameNode, in which it lost its quorum. A majority
        then has `timeout_ms` to come back, and no other writer may have a later epoch.
        """
        self._state.begin_recovery()
        machine = Takeover(successor_of, self.reached_txid)
        try:
            await takeover.TakeoverDriver(machine, self._channels, self.members, timeout_ms).run()
        except QuorumLost as error:
            self._lose(error, logging.ERROR if successor_of is None else logging.INFO)
            raise
        finally:
            if machine.own_epoch and machine.own_epoch != successor_of:
                self.promised_epoch = machine.own_epoch
        self._state.recovered(machine.epoch, machine.last_txid)
        self._use_members(machine.last_txid)
        return machine.last_txid

    def _use_members(self, last: TxId) -> None:
        """Directs the next segment to the current members."""
        self._journals = tuple(self._channels.nodes.by_journal.values())
        for channel in self._journals:
            channel.on_change = self._changed
            channel.committed_txid = last if last else INVALID_TXID
            channel.acked_txid = last
        if self._switched is not None and not self._switched.done():
            self._switched.set_result(None)

    async def store_members(self, record: Membership) -> None:
        """Stores a new record of the members without changing who they are. A failure ends this
        writer (M3)."""
        self._check_not_lost()
        if not self.members.is_settled or record.members != self.members.current.members:
            raise IOFault("the JournalNodes have changed meanwhile")
        await self._or_lose(self.members.store(record))

    async def _switch_if_ready(self) -> None:
        finalized, self._finalized = self._finalized, None
        if self.may_switch and finalized and await self.may_switch(*finalized):
            self._check_not_lost()
            await self._or_lose(self.members.switch())
            self._use_members(self._state.committed)
        self._check_not_lost()
        if self.members.is_settled and self._channels.nodes.take_new_seats():
            self.members.current = self._channels.nodes.membership.in_epoch(self.epoch)
            self._use_members(self._state.committed)

    async def _or_lose(self, storing: Awaitable[None]) -> None:
        try:
            await storing
        except BaseException as error:
            self._lose(error if isinstance(error, QuorumLost) else QuorumLost(repr(error), {}))
            raise

    async def start_segment(
        self, first_txid: TxId, layout_version: int = NAMENODE_LAYOUT_VERSION
    ) -> None:
        self._check_not_lost()
        await self._switch_if_ready()
        self.members.remind()
        self._state.start(first_txid)
        self._has_returned = False
        self._channels.lineage = self._channels.lineage.begun_at(first_txid)
        timeout_ms = self._channels.settings.start_segment_ms
        replies = Repeatable(
            self._channels.nodes.by_journal,
            lambda channel: channel.start_segment(first_txid, layout_version, timeout_ms),
        )
        await self._require_majority(f"startLogSegment({first_txid})", replies, timeout_ms)

    def write(self, first_txid: TxId, count: int, data: bytes) -> asyncio.Future[None]:
        future: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self.send(first_txid, count, data, future)
        return future

    def send(self, first_txid: TxId, count: int, data: bytes, waiter: Waiter) -> None:
        """Sends a batch like `write`, but `waiter` gets the outcome without another iteration of
        the event loop."""
        if self._lost is not None:
            waiter.set_exception(
                QuorumLost("write after the loss of the quorum", self._lost.reasons)
            )
            return
        state, now_ms = self._state, self._channels.clock.now_ms()
        state.batch(first_txid, count, waiter)
        edits = EncodedBatch(state.segment_first, first_txid, count, data, now_ms)
        for channel in self._journals:
            channel.send_edits(edits)
        if self._write_timer is None:
            self._check_deadline()

    async def confirm(self) -> None:
        self._check_not_lost()
        timeout_ms = self._channels.settings.write_ms
        await self._require_majority(
            "heartbeat", self._channels.requests.heartbeats(timeout_ms), timeout_ms
        )

    async def finalize_segment(self, first_txid: TxId, last_txid: TxId) -> None:
        self._check_not_lost()
        self._state.finalize(first_txid, last_txid)
        timeout_ms = self._channels.settings.finalize_segment_ms
        replies = {
            channel.journal: channel.finalize_segment(first_txid, last_txid, timeout_ms)
            for channel in self._journals
        }
        await self._require_majority(
            f"finalizeLogSegment({first_txid}-{last_txid})", replies, timeout_ms
        )
        self._finalized = (first_txid, last_txid), replies

    async def purge(self, min_txid: TxId) -> None:
        self._check_not_lost()
        replies = self._channels.requests.request_all(
            "purgeLogs",
            lambda info: qjournal.PurgeLogsRequestProto(reqInfo=info, minTxIdToKeep=min_txid),
            self._channels.settings.operations_ms,
        )
        for journal, reply in replies.items():
            reply.add_done_callback(_log_failure(f"the purge below txid {min_txid} on {journal}"))

    async def format(self, namespace: NamespaceInfo, force: bool = False) -> None:
        self._channels.namespace, self._channels.is_formatting = namespace, True
        self._channels.keeps_lineage, self._channels.lineage = False, UNKNOWN
        request = qjournal.FormatRequestProto(nsInfo=namespace_message(namespace), force=force)
        self._check_configured()
        attach(request, self._channels.known.record)
        await self._require_all("format", request, "Could not format one or more JournalNodes")

    async def discard_segments(self, first_txid: TxId) -> None:
        """Discards the segments from `first_txid` on (ports.journal.DiscardingJournal). All
        JournalNodes must answer, because a node that kept the segments could bring them back."""
        if self.members.current.target:
            raise IOFault("a change of the JournalNodes is unfinished: resume or undo it first")
        await self._drain_queues()
        request = qjournal.DiscardSegmentsRequestProto(startTxId=first_txid)
        await self._require_all(
            "discardSegments",
            request,
            "Could not perform discardSegments of one or more JournalNodes: start all of them, then"
            " try again",
        )
        await takeover.begin_era(self._channels, is_rewritten=False)

    async def _drain_queues(self) -> None:
        """Waits until every journal has answered or failed its queued requests. A recovery needs
        only a majority, and discardSegments bypasses the queues. A request that arrived after it
        would give a slow journal the discarded segment or the old committed txid again."""
        timeout_ms = self._channels.settings.operations_ms
        votes = await self._channels.counter.collect(
            self._channels.requests.heartbeats(timeout_ms), timeout_ms
        )
        if not votes.complete:
            reasons = votes.reasons(f"no answer in {timeout_ms} ms")
            raise QuorumLost("discardSegments needs all JournalNodes", reasons)

    async def has_data(self) -> bool:
        self._channels.is_formatting = True
        votes = await self._ask_all("isFormatted", qjournal.IsFormattedRequestProto())
        failures = votes.reasons("no answer")
        self._check_configured()
        if failures:
            raise QuorumLost("Unable to check if JNs are ready for formatting", failures)
        return any(answer.isFormatted for answer in votes.answers.values())

    def _check_configured(self) -> None:
        """Refuses to format if the site file names other JournalNodes than their own record
        does."""
        record, configured = self._channels.known.record, self._channels.configured
        if record is not None and (why := record.mismatch(configured, self._channels.journal_id)):
            raise IOFault(
                f"{why}. To format these JournalNodes anyway, move their journal directories away"
            )

    async def _require_all(self, method: str, request: Any, failure: str) -> None:
        """Sends a request to all JournalNodes. Raises IOFault with the reason of each node that
        fails."""
        failures = (await self._ask_all(method, request)).reasons("no answer")
        if failures:
            reasons = "; ".join(f"{journal}: {reason}" for journal, reason in failures.items())
            raise IOFault(f"{failure}. {reasons}")

    async def _ask_all(self, method: str, request: Any) -> tally.Tally[Any]:
        await self._channels.seats.find()
        timeout_ms = self._channels.settings.operations_ms
        replies = self._channels.requests.read_all(method, request, timeout_ms)
        return await self._channels.counter.collect(replies, timeout_ms)

    def health(self) -> Sequence[JournalHealth]:
        now_ms, committed = self._channels.clock.now_ms(), self._state.committed
        return [
            JournalHealth(
                journal=channel.journal,
                acked_txid=channel.known_txid,
                lag_txns=max(committed - channel.known_txid, 0),
                lag_ms=0 if channel.oldest_ms is None else now_ms - channel.oldest_ms,
                queued_bytes=channel.queued_bytes,
                in_sync=not channel.out_of_sync,
                reason=channel.out_of_sync,
            )
            for channel in self._journals
        ]

    async def close(self) -> None:
        for timer in (self._write_timer, self._heartbeat_timer):
            if timer is not None:
                timer.cancel()
        self._write_timer = self._heartbeat_timer = None
        self._end_stall_watch()
        await self._channels.close()

    # Journals that return

    async def journal_returned(self) -> None:
        while not await self._returned_before_switch():
            pass

    async def _returned_before_switch(self) -> bool:
        self._switched = switched = asyncio.get_running_loop().create_future()
        watches = {
            asyncio.ensure_future(self._until_returned(channel)): channel.journal
            for channel in self._journals
        }
        try:
            await asyncio.wait([*watches, switched], return_when=asyncio.FIRST_COMPLETED)
            done = [watch for watch in watches if watch.done()]
        finally:
            for watch in watches:
                watch.cancel()
            await asyncio.gather(*watches, return_exceptions=True)
        for watch in done:
            watch.result()
            self._has_returned = True
            if self.stall_ms is None:
                self._end_stall_watch()  # The next tick begins a watch that has a time limit.
            log.info("%s is back and can take part in a new segment", watches[watch])
            self._rejoin_backoff.record_roll(watches[watch], self._channels.clock.now_ms())
        return bool(done)

    async def _until_returned(self, channel: JournalChannel) -> None:
        """Waits until a journal that may lack part of the open segment could join a new segment."""
        await channel.needs_segment.wait()
        while True:
            pause_s = await self._absence_s(channel)
            if pause_s == 0:
                return
            await asyncio.sleep(pause_s)

    async def _absence_s(self, channel: JournalChannel) -> float:
        """Returns 0 if the journal is back, and otherwise the time until the next attempt."""
        channels = self._channels
        try:
            state = await channels.requests.journal_state(
                channels.seats.successor_of(channel), channels.settings.write_ms
            )
        except LinkError as error:
            return REFUSED_S if isinstance(error, OtherCluster) else RETRY_S
        except JournalNotFormatted:
            channel.has_begun = False
            return REFUSED_S
        except RemoteFault:
            return REFUSED_S
        if state.lastPromisedEpoch > self.epoch:
            return REFUSED_S
        in_sync = [one.journal for one in self._journals if not one.needs_segment.is_set()]
        if not channels.nodes.voters.is_quorum(in_sync):
            return 0  # The next write needs this journal.
        wait_ms = self._rejoin_backoff.wait_ms(channel.journal, channels.clock.now_ms())
        return min(wait_ms / 1000, RETRY_S)

    def _watch(self, what: str) -> StallWatch:
        stall_ms = STALL_MS if self.stall_ms is None and self._has_returned else self.stall_ms
        return StallWatch(self._channels, what, stall_ms, self._usable_in_new_epoch)

    def _usable_in_new_epoch(self, progress: Progress) -> Set[NodeId]:
        """Returns the journals that a new epoch could use: those that have served the request, and
        those that are alive but have failed it or are still busy with the last recovery."""
        stuck = {channel.journal for channel in self._journals if channel.is_recovering}
        return progress.served | (progress.alive & stuck.union(progress.failures))

    async def _watch_batch(self, batch: PendingBatch[Waiter]) -> None:
        def outcomes() -> Outcomes:
            served = {one.journal for one in self._journals if one.acked_txid >= batch.last_txid}
            return served, {c.journal: c.out_of_sync for c in self._journals if c.out_of_sync}

        watch = self._watch(f"write of txns {batch.first_txid}-{batch.last_txid}")
        self._lose(await watch.until_stalled(outcomes, self._channels.settings.write_ms, TICK_MS))

    def _end_stall_watch(self) -> None:
        if self._stall_watch is not None:
            self._stall_watch.cancel()
            self._stall_watch = None

    # Results of writes

    def _changed(self) -> None:
        """Releases or fails the waiting batches after a journal has acknowledged a batch or fallen
        out of sync."""
        journals, state = self._journals, self._state
        committed = tally.committed([channel.acked_txid for channel in journals])
        released = state.commit(committed)
        for waiter in released:
            if not waiter.done():
                waiter.set_result(None)
        if released:
            for channel in journals:
                channel.committed_txid = state.committed
            if self._heartbeat_timer is None:
                self._schedule_heartbeat()
        newest = state.newest
        if newest is None or self._lost is not None:
            return
        unable = {c.journal for c in journals if c.out_of_sync and c.acked_txid < newest.last_txid}
        if unable and not self._channels.nodes.voters.is_quorum(
            self._channels.nodes.voters.all - unable
        ):
            self._lose(QuorumLost(f"write of txns up to {newest.last_txid}", self._reasons()))

    def _reasons(self) -> Mapping[str, str]:
        return {
            channel.journal: channel.out_of_sync
            or f"no acknowledgement after txid {channel.acked_txid}"
            for channel in self._journals
        }

    def _lose(self, error: QuorumLost, level: int = logging.ERROR) -> None:
        """Stops the writer for good and fails all waiting batches."""
        if self._lost is not None:
            return
        log.log(min(level, logging.WARNING) if isinstance(error, Stalled) else level, "%s", error)
        self._lost = error
        for waiter in self._state.lose():
            if not waiter.done():
                waiter.set_exception(QuorumLost(error.what, error.reasons))

    def _check_not_lost(self) -> None:
        if self._lost is not None:
            raise QuorumLost("call after the loss of the quorum", self._lost.reasons)

    async def _require_majority(self, what: str, replies: Replies, timeout_ms: int) -> None:
        """Waits for the replies of a majority. A failure ends this writer."""
        try:
            await self._watch(what).require_quorum(replies, timeout_ms, lambda: bool(self._lost))
        except QuorumLost as error:
            self._check_not_lost()
            self._lose(error)
            raise

    def _check_deadline(self) -> None:
        """Enforces the time limit of the oldest batch; runs while batches are waiting."""
        self._write_timer = None
        oldest = self._state.oldest
        if oldest is not self._deadline_batch:
            self._end_stall_watch()
        if oldest is None:
            self._deadline = self._deadline_batch = None
            return
        if self._stall_watch is None and (oldest is self._deadline_batch or self._has_returned):
            self._stall_watch = asyncio.ensure_future(self._watch_batch(oldest))
        now_ms, timeout_ms = self._channels.clock.now_ms(), self._channels.settings.write_ms
        if self._deadline is None or self._deadline_batch is not oldest:
            self._deadline = Deadline(now_ms, timeout_ms)
            self._deadline_batch = oldest
        wait_ms = self._deadline.check(now_ms)
        if wait_ms == 0:
            what = f"write of txns {oldest.first_txid}-{oldest.last_txid}"
            late = f"{what}: timed out after {timeout_ms} ms"
            self._lose(QuorumLost(late, self._reasons()))
            return
        loop = asyncio.get_running_loop()
        self._write_timer = loop.call_later(wait_ms / 1000, self._check_deadline)

    def _schedule_heartbeat(self) -> None:
        loop = asyncio.get_running_loop()
        self._heartbeat_timer = loop.call_later(IDLE_HEARTBEAT_S, self._send_heartbeats)

    def _send_heartbeats(self) -> None:
        self._heartbeat_timer = None
        if self._lost is not None:
            return
        for channel in self._journals:
            channel.heartbeat()
        if self._state.oldest is not None:
            self._schedule_heartbeat()


def _log_failure(what: str) -> Callable[[asyncio.Future[Any]], None]:
    def done(future: asyncio.Future[Any]) -> None:
        error = None if future.cancelled() else future.exception()
        if error is not None:
            log.warning("%s failed: %s", what, error)

    return done
