"""Driver. The HA states of one NameNode and the work in each of them. Enforces P2, P4, P5, P10.

namenode.ha.transition defines the steps of each transition; here they are executed, timed and
logged. A transition that fails half-way has no safe state to return to: the process stops.
The exception is a takeover that finds no quorum before it opens a segment: the NameNode then stays
a standby (Q7).
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from functools import partial

from hdfsd.base.errors import (
    HdfsdError,
    NotBuilt,
    QuorumLost,
    ServiceFailed,
    StorageError,
    ensure,
)
from hdfsd.base.ids import TxId, era_of
from hdfsd.base.priorities import Priority
from hdfsd.config.settings.namenode import NameNodeSettings
from hdfsd.editlog.ops import EditOp
from hdfsd.namenode.background.image_saver import Images
from hdfsd.namenode.background.monitors import Monitors
from hdfsd.namenode.background.retry_cache_loader import RecentCalls
from hdfsd.namenode.edits.backup_nodes import Subordinates
from hdfsd.namenode.edits.committer import Committer, confirmation_ms
from hdfsd.namenode.edits.known_lineage import KnownLineage, timeline_of_image
from hdfsd.namenode.edits.lagging_edits import LaggingEdits
from hdfsd.namenode.edits.local_edits import LocalEdits, may_sync_late
from hdfsd.namenode.edits.restored_journal import require_same_restore
from hdfsd.namenode.edits.same_history import HistoryWatch
from hdfsd.namenode.ha.fitness import obstacle_to_serving
from hdfsd.namenode.ha.held_retries import ANSWER_MS, HeldRetries
from hdfsd.namenode.ha.observer_reads import ObserverReads
from hdfsd.namenode.ha.predecessor import await_predecessor
from hdfsd.namenode.ha.successor import fail_when_replaced
from hdfsd.namenode.ha.takeover_wait import TakeoverWait
from hdfsd.namenode.ha.transition import Step, StepRecord, TransitionRecord, steps
from hdfsd.namenode.state import discarded_history
from hdfsd.namenode.state.allowed_calls import HAState, check_method, refusal
from hdfsd.namenode.state.background_work import run_in_steps
from hdfsd.namenode.state.native_replay import replay_run
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.namenode.state.tasks import Tasks
from hdfsd.namenode.storage.hanging_directories import watch_for_hangs
from hdfsd.namenode.storage.image_check import checker
from hdfsd.namenode.storage.image_lineage import load_lineage
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.namenode.storage.reached_txid import (
    SeenTxid,
    describe_loss,
    reached_txid,
    ways_out,
)
from hdfsd.namenode.storage.way_back_marks import WayBackMarks
from hdfsd.namenode.upgrade.rollback_images import RollbackImages
from hdfsd.namenode.upgrade.rolling import RollingUpgrade
from hdfsd.namespace.histories import CURE, OtherHistory, history_of, ops_to_repeat
from hdfsd.namespace.snapshot_sharing import is_choice_unknown
from hdfsd.ports.clock import Clock
from hdfsd.ports.disk import Disk
from hdfsd.ports.forked_writer import SnapshotWriter
from hdfsd.ports.http import HttpClient
from hdfsd.ports.journal import EditsChunk, Journal, JournalWriter
from hdfsd.quorum.former_writer import FormerWriter
from hdfsd.quorum.journal import QuorumJournal
from hdfsd.quorum.reconnecting_writer import ReconnectingWriter
from hdfsd.quorum.writer_silence import ask_last_txid, ask_silence
from hdfsd.rpc.call import Call
from hdfsd.rpc.client import RpcClient
from hdfsd.rpc.policy import HeldCall
from hdfsd.standby.checkpointer import Checkpointer
from hdfsd.standby.replay import Edits
from hdfsd.standby.roller import Roller
from hdfsd.standby.tailer import Tailer
from hdfsd.storage.lineage import Lineage
from hdfsd.storage.name_version import written_layout
from hdfsd.wire.messages import Message
from hdfsd.wire.methods import Category
from hdfsd.wire.services import CLIENT_PROTOCOL, Method
from hdfsd.wire.status_texts import TAKEOVER_WOULD_FAIL

log = logging.getLogger(__name__)

TIMELINE_ENTRIES = 100
JOURNALS_MS = 500
"""The time in which a majority of the JournalNodes must answer a standby that is to take over."""
MANIFESTS_MS = 250
"""The further time in which the list of segments may show that the journal is long enough."""
STANDBY_TASKS = ("tail", "checkpoint", "roll")
ACTIVE_TASKS = (
    "leases",
    "trash",
    "lazy persist",
    "caching",
    "file keys",
    "reencryption",
    "claim blocks",
    "way back",
)
FOLLOWING = (HAState.STANDBY, HAState.OBSERVER)
_ACTIVE, _OBSERVER = HAState.ACTIVE, HAState.OBSERVER
"""Aliases for the checks of each call: looking up a member of an enum is slow."""
REMEDY = (
    "Keep the other NameNode active. Once the cause is removed, run `hdfs dfsadmin -saveNamespace`"
    " there and `hdfsd namenode -bootstrapStandby` here"
)
"""The advice for a transaction that hdfsd can't apply. A restart would meet it again, unless it
loads an image that was saved after it."""


class _UnsupportedEdit(HdfsdError):
    """The NameNode can't become active, because the journal has a transaction that it can't
    apply."""


class _NoQuorum(HdfsdError):
    """The NameNode can't become active now, because too few journals can take part."""


class Lifecycle:
    """The HA state machine of a NameNode; a process has one."""

    role = "NameNode"

    def __init__(
        self,
        *,
        settings: NameNodeSettings,
        state: NameNodeState,
        storage: NameStorage,
        local: LocalEdits,
        make_journal: Callable[[], Journal] | None,
        peers: Sequence[RpcClient],
        clock: Clock,
        disk: Disk,
        http: HttpClient,
        snapshots: SnapshotWriter,
        monitors: Monitors,
        make_writer: Callable[[], JournalWriter] | None = None,
        subordinates: Subordinates | None = None,
        ha_peers: Sequence[RpcClient] = (),
        on_step_down: Callable[[], None] = lambda: None,
    ) -> None:
        """`make_journal` opens the shared journal, and is None without HA. `make_writer` opens it
        for the active NameNode, if that differs. `subordinates` get a copy of the edits. `ha_peers`
        report the states of the other NameNodes. `on_step_down` is called at the moment when this
        NameNode stops being active."""
        self._ha_peers = ha_peers
        self._on_step_down = on_step_down
        self._settings = settings
        self._state = state
        self._storage = storage
        self._seen_txid = SeenTxid(disk, storage)
        self._lineage = KnownLineage()
        storage.lineage = self._present_lineage
        self._marks = WayBackMarks(disk, storage)
        self._local = local
        self._lagging: LaggingEdits | None = None
        self._make_journal = make_journal
        self._make_writer = make_writer or make_journal
        self._clock = clock
        self._disk = disk
        self._http = http
        self._monitors = monitors
        self.subordinates = subordinates
        self._peers = peers
        self._tasks = Tasks(lambda error: self.retire(f"This NameNode is stopping: {error}"))
        self._is_retired = False
        self._reader = make_journal() if make_journal is not None else None
        self._history: HistoryWatch | None = None
        if make_journal is not None:
            self._history = HistoryWatch(make_journal, state, storage, clock)
        self._writer: JournalWriter | None = None
        self._recovered_txid = TxId(0)
        self._stored_txid = TxId(0)
        """The txid that the name directories had reached at the start or at the last takeover."""
        self._former_writer: FormerWriter | None = None
        self._replayed: int | None = None
        """The number of transactions that the current transition has replayed."""
        self._recent_calls = RecentCalls(
            state, clock, settings.retry_cache_expiry_ms, settings.tail.log_roll_period_ms
        )
        self._has_caught_up = False
        self._length_checked_ms: int | None = None
        """When the open segment's length was last checked; None while a long one is rolled."""
        self._committer: Committer | None = None
        self.images = Images(
            settings=settings.checkpoint,
            state=state,
            storage=storage,
            committer=lambda: self._committer,
            clock=clock,
            disk=disk,
            snapshots=snapshots,
            tasks=self._tasks,
        )
        self.rolling_upgrade = RollingUpgrade(
            state=state,
            storage=storage,
            disk=disk,
            images=self.images,
            kept=RollbackImages(
                storage, disk, checker(disk, snapshots, is_own=False, sizes=settings.sizes)
            ),
            tasks=self._tasks,
            new_sender=self._new_checkpointer,
            ha=settings.ha,
        )
        self.checkpointer: Checkpointer | None = None
        """The checkpointer of the last period as a standby, for the web pages."""
        self._changing = asyncio.Lock()
        self._deactivations = 0
        """The number of times that this NameNode was asked not to be active, or stopped being
        active."""
        self._is_stepping_down = False
        """True during the transition from active to standby, which refuses even stale reads."""
        self.is_becoming_active = False
        self._lacked_journals: tuple[TxId, str] | None = None
        """The applied txid and the error of the last takeover that found no quorum."""
        self._reads = ObserverReads()
        self.wake_tailer = asyncio.Event()
        self._retries: HeldRetries | None = None
        if ha_peers and settings.retry_hold_ms:
            self._retries = HeldRetries(
                TakeoverWait(settings.retry_hold_ms, has_elections=settings.automatic_failover),
                state=state,
                peers=ha_peers,
                clock=clock,
                is_becoming_active=lambda: self.is_becoming_active,
                is_writer_silent=self._is_writer_silent,
            )
        self.timeline: deque[TransitionRecord] = deque(maxlen=TIMELINE_ENTRIES)
        self.last_transition_wall_ms = 0
        self.last_began_ms = 0
        """The time at which the last transition began, even if it has not ended."""
        self._actions: dict[Step, Callable[[], Awaitable[None]]] = {
            Step.STOP_TAILING: self._stop_tailing,
            Step.CLAIM_EPOCH: self._claim_epoch,
            Step.CATCH_UP: self._catch_up,
            Step.CLOSE_LOCAL: self._close_local,
            Step.AWAIT_PREDECESSOR: self._await_predecessor,
            Step.OPEN_SEGMENT: self._open_segment,
            Step.RENEW_LEASES: self._renew_leases,
            Step.CLAIM_BLOCKS: self._claim_blocks,
            Step.SERVE: self._start_monitors,
            Step.REFUSE: self._refuse_calls,
            Step.STOP_MONITORS: self._stop_monitors,
            Step.DRAIN: self._drain,
            Step.DROP_BLOCK_COMMANDS: self._drop_block_commands,
            Step.TAIL: self._start_tailing,
            Step.END_CHECKPOINTS: self._stop_checkpoints,
            Step.FAIL_WAITING_READS: self._fail_waiting_reads,
            Step.CHECKPOINT: self._start_checkpoints,
        }

    # --- lifecycle ---

    async def start(self) -> None:
        """Changes from INITIALIZING to standby, then to observer if configured; without HA, to
        active.

        Safe mode starts to count blocks when the namespace has caught up with the journal: without
        HA at once, otherwise when the journal has been read to its end for the first time.
        """
        await self._marks.read()
        self._tasks.start("resources", self._monitors.watch_resources())
        self._tasks.start("hangs", watch_for_hangs(self._storage, self._settings))
        self._tasks.start("blocks", self._monitors.watch_blocks())
        self._tasks.start("DataNodes", self._monitors.watch_datanodes())
        self._tasks.start("safe mode", self._monitors.watch_safe_mode())
        self._tasks.start("removals", self._monitors.watch_removals())
        if self._make_journal is None:
            self._on_caught_up()
            await self._transition(HAState.ACTIVE)
            return
        self._stored_txid = reached_txid(self._disk, self._storage)
        image_txid = self._state.applied_txid
        self._lineage.own = await load_lineage(self._disk, self._storage.image_dirs, image_txid)
        if self._retries is not None:
            self._tasks.start("held retries", self._retries.run())
        await self._transition(HAState.STANDBY)
        if self._settings.observer and self._state.unfit is None:
            await self._transition(HAState.OBSERVER)

    async def run(self) -> None:
        """Runs until cancelled. Raises the error that ended a background task or a transition."""
        await self._tasks.run()

    def retire(self, reason: str) -> None:
        """Ends all use of the namespace of a NameNode with HA whose process is about to end.

        The namespace may have edits that the journal lacks. Requests that are queued or still
        arrive must not read it, save it, replay onto it or make it active (P4, P6).
        """
        if self._reader is not None and not self._is_retired:
            self._is_retired = True
            self._state.unfit = reason
            self._stop_serving()

    async def stop(self) -> None:
        """Stops, and leaves everything as a crash would: the next start performs a recovery in any
        case."""
        await self._tasks.end_all()
        if self._lagging is not None:
            await self._lagging.abandon()
        self._local.close()
        for journal in (self._reader, self._history, self._writer):
            if journal is not None:
                await journal.close()

    @property
    def durable_txid(self) -> TxId:
        committer = self._committer
        return self._state.applied_txid if committer is None else committer.durable_txid

    async def record_progress(self) -> None:
        """Records in the name directories how far the shared journal reaches (P19)."""
        if self._reader is not None:
            await self._seen_txid.advance(self.durable_txid)

    def _present_lineage(self) -> Lineage:
        self._note_written()
        return self._lineage.own

    def _note_written(self) -> None:
        if self._committer is not None and isinstance(self._writer, ReconnectingWriter):
            self._lineage.advance(self._writer.current.channels.lineage, self.durable_txid)

    @property
    def not_ready(self) -> str | None:
        """Returns why this standby should not become active now, or None if it may.

        A standby that has just started must first replay what it has missed, so its controller lets
        another NameNode go first. A NameNode that is still stepping down is not ready either.
        """
        if self._is_stepping_down:
            return "The NameNode has not finished its transition to standby"
        if self._state.unfit is not None or self._has_caught_up:
            return self._state.unfit
        return (
            "The NameNode has not read the journal to its end yet: it has applied transaction "
            f"{self._state.applied_txid}"
        )

    @property
    def lacked_journals(self) -> str:
        """Says why the last takeover found no quorum, unless edits have arrived since."""
        txid, reason = self._lacked_journals or (None, "")
        return reason if txid == self._state.applied_txid else ""

    @property
    def disk_hang(self) -> str | None:
        """Describes a hanging disk for which clients wait, or would wait after a failover (R8)."""
        serves_without_disk = self._committer is not None and self._lagging is not None
        if serves_without_disk or not self._storage.hanging_dirs:
            return None
        return f"The disk of {', '.join(self._storage.hanging_dirs)} does not answer"

    async def takeover_obstacle(self) -> str:
        """Returns why this standby could not serve at once, or "" if it could."""
        # The journal grows, so this value must be older than the JournalNodes' answers.
        reached = max(self._stored_txid, self._state.applied_txid)
        last: int | None = 0
        if isinstance(self._reader, QuorumJournal):
            last = await ask_last_txid(self._reader.channels, JOURNALS_MS)
        if last is not None and (loss := await self._foreseen_loss(last, reached)):
            return self._state.unfit or f"{TAKEOVER_WOULD_FAIL}: {loss}"
        lag_txns = None if last is None else last - self._state.applied_txid
        now_ms = self._clock.now_ms()
        return self.not_ready or obstacle_to_serving(self._state.blocks, lag_txns, now_ms)

    async def _foreseen_loss(self, reported_txid: int, reached: int) -> str:
        """Returns the refusal that a takeover would meet (P19), or "". Only hdfsd's JournalNodes
        contribute to `reported_txid`, so the segments are listed if it is too low."""
        last = reported_txid or self._state.applied_txid
        if last >= reached or self._reader is None or self._committer is not None:
            return ""
        try:
            async with asyncio.timeout(MANIFESTS_MS / 1000):
                last = max(last, await self._reader.newest_txid())
        except (HdfsdError, OSError):
            if not reported_txid:
                return ""
        return describe_loss("the shared journal", last, reached) if last < reached else ""

    async def catch_up(self) -> TxId:
        """Reads the journal to its end now, not at the next period; returns the last applied
        transaction.

        It is called on a standby that is about to take over, so that little is left to replay then.
        Raises QuorumLost, LinkError or RemoteFault if the journal can't be read.
        """
        async with self._changing:
            if self._state.ha_state in FOLLOWING and self._state.unfit is None:
                await self._tasks.end("tail")
                try:
                    # The tailing task, which starts again below, meets the same transaction and
                    # reports it.
                    with suppress(NotBuilt, OtherHistory):
                        if not self._is_retired:
                            await self._tailer().catch_up(to_the_last=False)
                finally:
                    if not self._is_retired:
                        self._tasks.start("tail", self._tail_journal())
            return self._state.applied_txid

    async def become_active(self) -> None:
        await self._transition(HAState.ACTIVE)

    async def become_standby(self) -> None:
        await self._transition(HAState.STANDBY)

    async def become_observer(self) -> None:
        await self._transition(HAState.OBSERVER)

    async def _transition(self, wanted: HAState) -> None:
        """Runs one transition at a time; a failure stops the process with its cause.

        A request to become active raises ServiceFailed if a request to step down has arrived while
        it waited, because the NameNode may have been fenced meanwhile (F3).
        """
        if wanted is not HAState.ACTIVE:
            self._deactivations += 1
        deactivations = self._deactivations
        async with self._changing:
            source = self._state.ha_state
            if source is wanted:
                return
            if wanted is HAState.ACTIVE:
                try:
                    await self._check_restore()
                except HdfsdError as error:
                    raise ServiceFailed(str(error)) from error
            if wanted is HAState.ACTIVE and self._deactivations > deactivations:
                raise ServiceFailed(
                    "This NameNode does not become active: while the request waited for another"
                    " transition, it was asked not to be active"
                )
            if wanted is not HAState.STANDBY and self._state.unfit is not None:
                raise ServiceFailed(self._state.unfit)
            path = steps(source, wanted)
            try:
                await self._run_steps(source, wanted, path)
            except asyncio.CancelledError:
                raise
            except _UnsupportedEdit as error:
                await self._give_up_epoch()
                raise ServiceFailed(str(error)) from error
            except _NoQuorum as error:
                await self._wait_for_journals(error)
                raise ServiceFailed(f"This NameNode stays a standby: {error}") from error
            except Exception as error:
                failure = HdfsdError(f"{source.value} → {wanted.value} failed: {error}")
                failure.__cause__ = error
                self._tasks.fail(failure)
                raise ServiceFailed(str(failure)) from error
            if source is HAState.ACTIVE:
                self._deactivations += 1
            if wanted is HAState.OBSERVER and self._state.unfit is not None:
                await self._fail_waiting_reads()

    async def _give_up_epoch(self) -> None:
        """Closes the writer after CATCH_UP has failed. Nothing was written to the journal yet: the
        next NameNode claims a higher epoch."""
        if self._writer is not None:
            await self._writer.close()
            self._writer = None

    async def _wait_for_journals(self, error: _NoQuorum) -> None:
        """Returns to the work of a standby, from which the next request can try again."""
        log.error(
            "this NameNode stays a standby, because too few journals can take part: %s", error
        )
        self._lacked_journals = self._state.applied_txid, str(error)
        await self._give_up_epoch()
        if not self._is_retired:
            await self._start_tailing()

    async def _stop_following(self, error: NotBuilt | OtherHistory) -> None:
        """Makes this NameNode an unusable standby: it stays up to report the reason, but does no
        work."""
        self._state.has_other_history = isinstance(error, OtherHistory)
        remedy = CURE if self._state.has_other_history else REMEDY
        self._state.unfit = (
            f"This NameNode no longer follows the journal and can't be active: {error}. {remedy}"
        )
        log.error("%s", self._state.unfit)
        self._state.blocks.lifecycle.stop_following()
        if self._state.ha_state is HAState.OBSERVER:
            await self._fail_waiting_reads()
        await self._tasks.end("checkpoint", "roll")

    async def _run_steps(self, source: HAState, wanted: HAState, path: Sequence[Step]) -> None:
        began_wall_ms = self._clock.wall_ms()
        self.last_began_ms = self._clock.now_ms()
        records = []
        self._replayed = None
        self._state.in_transition = True
        self.is_becoming_active = wanted is HAState.ACTIVE
        try:
            for step in path:
                began_ms = self._clock.now_ms()
                try:
                    await self._actions[step]()
                except QuorumLost as error:
                    if step in (Step.CLAIM_EPOCH, Step.CATCH_UP):
                        raise _NoQuorum(str(error)) from error
                    raise
                if self._is_retired:
                    raise HdfsdError(self._state.unfit)
                records.append(StepRecord(step, self._clock.now_ms() - began_ms))
            self._state.ha_state = wanted
        finally:
            self._state.in_transition = self.is_becoming_active = False
        self._is_stepping_down = False
        record = TransitionRecord(
            source,
            wanted,
            began_wall_ms,
            tuple(records),
            self._state.applied_txid,
            self._replayed,
        )
        self.timeline.append(record)
        self.last_transition_wall_ms = began_wall_ms
        log.info("%s", record.describe())

    # --- stages of the RPC dispatcher (rpc.policy.Stages) ---

    def check_state(self, method: Method) -> None:
        """Raises StandbyError if the present HA state does not accept the method (P2)."""
        state = self._state.ha_state
        if state is not _ACTIVE:
            is_unchecked = method.name == "getBlocks" and not self._settings.lists_on_active_only
            is_allowed = self._settings.allow_stale_reads or is_unchecked
            stale_reads = is_allowed and not self._is_stepping_down
            check_method(method, state, allow_stale_reads=stale_reads)

    def wait_for_takeover(self, call: Call) -> Awaitable[bool] | None:
        """Holds a client's call that this standby has refused, if it may be active soon."""
        if self._retries is None or call.method.protocol != CLIENT_PROTOCOL:
            return None
        is_standby = self._state.ha_state is HAState.STANDBY and not self._is_stepping_down
        return self._retries.hold(call) if is_standby and self._state.unfit is None else None

    async def _is_writer_silent(self) -> bool:
        """Returns whether a majority of the JournalNodes has not heard the active NameNode for half
        of `hdfsd.ha.takeover.silence`, which makes a takeover likely."""
        half_ms = self._settings.takeover_silence_ms // 2
        if not half_ms or not isinstance(self._reader, QuorumJournal):
            return False
        _, silent_ms = await ask_silence(self._reader.channels, half_ms, ANSWER_MS)
        return silent_ms is not None and silent_ms >= half_ms

    def wait_for_state(self, state_id: int | None) -> Awaitable[None] | None:
        """Returns what a read must wait for if this NameNode is an observer that is behind."""
        if self._state.ha_state is not _OBSERVER:
            return None
        return self._reads.wait_for(state_id, self._state.applied_txid)

    def hold(self, call: HeldCall, outcome: Message | Exception) -> bool:
        """Keeps a reply back until the edits that it shows are durable (P6)."""
        return self._committer is not None and self._committer.hold(call, outcome)

    # --- steps to active ---

    async def _stop_tailing(self) -> None:
        await self._tasks.end(*STANDBY_TASKS)

    async def _claim_epoch(self) -> None:
        if self._make_journal is not None and self._make_writer is not None:
            self._stored_txid = reached_txid(self._disk, self._storage)
            self._writer = self._make_writer()
            reached = max(self._stored_txid, self._state.applied_txid)
            self._recovered_txid = await _recover(self._writer, reached)
            self._former_writer = FormerWriter(self._clock.now_ms())
            if isinstance(self._writer, ReconnectingWriter):
                self._former_writer = self._writer.current.channels.former_writer
            log.info(
                "the journal is recovered: epoch %d, last transaction %d",
                self._writer.epoch,
                self._recovered_txid,
            )

    async def _catch_up(self) -> None:
        if self._history is None:
            return
        try:
            await self._history.compare()
            reached = max(self._stored_txid, self._state.applied_txid)
            if self._recovered_txid < reached:
                raise StorageError(
                    describe_loss("the shared journal", self._recovered_txid, reached)
                )
            self._replayed = await self._tailer().catch_up()
        except (NotBuilt, OtherHistory) as error:
            await self._stop_following(error)
            raise _UnsupportedEdit(self._state.unfit) from error
        applied, last = self._state.applied_txid, self._recovered_txid
        if applied > last:
            raise HdfsdError(
                f"another writer has added transactions up to {applied}; recovery ended at {last}"
            )
        ensure("P4", applied == last, f"applied {applied} of {last} transactions")

    async def _close_local(self) -> None:
        await self._tasks.end("own copy")
        if self._lagging is not None:
            await self._lagging.caught_up()
        await self._local.recover_unclosed()

    async def _await_predecessor(self) -> None:
        if self._former_writer is not None:
            valid_ms = confirmation_ms(self._settings.takeover_silence_ms)
            await await_predecessor(self._former_writer, valid_ms, self._ha_peers, self._clock)

    async def _open_segment(self) -> None:
        is_late = may_sync_late(self._settings.journal)
        delay_ms = self._settings.local_sync_delay_ms if is_late else 0
        if delay_ms and self._settings.local_roll_ms:
            self._lagging = LaggingEdits(self._local, self._settings.local_roll_ms)
        committer = Committer(
            local=self._lagging or self._local,
            shared=self._writer,
            clock=self._clock,
            on_segment=self._write_seen_txid,
            followers=self.subordinates,
            counts=self._state.edit_counts,
            local_sync_delay_ms=delay_ms,
            gather_ms=0 if self._writer is None else self._settings.gather_ms,
            layout_version=lambda: written_layout(self._state.info),
            takeover_silence_ms=self._settings.takeover_silence_ms,
            marks=lambda: ops_to_repeat(history_of(self._state.namespace)) if self._writer else (),
        )
        era = era_of(self._writer.epoch) if self._writer else 0
        went_back = self._marks.went_back or discarded_history.has_gone_back(self._state, era)
        marks = discarded_history.begin_branch(self._state, era) if went_back else ()
        await committer.open(self._state.applied_txid, marks)
        self._state.applied_txid = committer.last_txid
        self._state.log = self._committer = committer
        self._tasks.start("commit", committer.run())
        self._length_checked_ms = self._clock.now_ms()
        self._tasks.start("confirm", committer.watch(partial(self._check_length, committer)))
        if self._writer is not None:
            self._tasks.start("rejoin", self._roll_for_returned_journals(self._writer))
        if went_back:
            discarded_history.skip_ids(self._state, self._clock.wall_ms())
            self._tasks.start("way back", self._end_way_back(committer))

    async def _end_way_back(self, committer: Committer) -> None:
        stamp = self._state.namespace.gen_stamp
        await committer.durable()
        await self._marks.clear_went_back()
        log.info("the namespace went back in time, so its ids continue after %d", stamp)

    async def _write_seen_txid(self, txid: TxId) -> None:
        write = partial(self._storage.write_seen_txid, txid)
        await (write() if self._lagging is None else self._lagging.in_order(write))

    def _check_length(self, committer: Committer) -> None:
        """Rolls the edit log when neither a standby nor a checkpoint has done so for many
        transactions."""
        auto_roll, last_ms = self._settings.auto_roll, self._length_checked_ms
        now_ms = self._clock.now_ms()
        if auto_roll is None or last_ms is None or now_ms - last_ms < auto_roll.check_interval_ms:
            return
        self._length_checked_ms = now_ms
        count = committer.last_txid - committer.segment_first_txid + 1
        if committer.may_end_segment and count > auto_roll.segment_txns_max:
            log.info("rolling the edit log: its open segment has %d transactions", count)
            self._length_checked_ms = None
            self._tasks.start("auto roll", self._roll_long_segment())

    async def _roll_long_segment(self) -> None:
        if self._state.is_serving:
            await self.images.roll_edits()
        self._length_checked_ms = self._clock.now_ms()

    async def _roll_for_returned_journals(self, writer: JournalWriter) -> None:
        """Rolls the edit log whenever a journal returns, so that journals can be restarted one
        after the other without a pause."""
        while True:
            await writer.journal_returned()
            await self.images.roll_edits()

    async def _renew_leases(self) -> None:
        self._state.namespace.leases.renew_all(self._clock.now_ms())

    async def _claim_blocks(self) -> None:
        for _ in self._state.blocks.lifecycle.replay_backlog():
            await asyncio.sleep(0)  # Clients wait for the transition, so its pauses are minimal.
        work = self._state.blocks.lifecycle.become_active(self._clock.now_ms())
        self._tasks.start("claim blocks", run_in_steps(work, self._state, Priority.URGENT))

    async def _start_monitors(self) -> None:
        if is_choice_unknown(self._state.namespace):
            log.warning(
                "the keys dfs.namenode.snapshot.*capture* apply from the next snapshot on; the"
                " existing snapshots keep the lengths and access times of their creation. If Hadoop"
                " wrote the last edits, restart before an image is saved, with"
                " hdfsd.namenode.snapshot.replay-like-hadoop=true"
            )
        self._tasks.start("leases", self._monitors.watch_leases())
        self._tasks.start("trash", self._monitors.trash.run())
        self._tasks.start("lazy persist", self._monitors.watch_lazy_persist_files())
        self._tasks.start("caching", self._monitors.caching.run())
        self._tasks.start("file keys", self._monitors.file_keys.run())
        self._tasks.start("reencryption", self._monitors.reencrypter.run())

    # --- steps to standby ---

    async def _refuse_calls(self) -> None:
        self._stop_serving()
        self._on_step_down()

    def _stop_serving(self) -> None:
        self._state.ha_state = HAState.STANDBY
        # Handlers that are still waiting may resume: they must find the log closed.
        self._state.log = None
        self._is_stepping_down = True

    async def _stop_monitors(self) -> None:
        await self._tasks.end(*ACTIVE_TASKS)

    async def _drain(self) -> None:
        committer, writer = self._committer, self._writer
        if committer is None:
            return
        if (hang := self.disk_hang) is not None:
            # The end of this process sends the waiting clients to the successor.
            raise HdfsdError(f"the edit log can't be closed. {hang}")
        await self._tasks.end("confirm", "rejoin", "auto roll")
        self._tasks.start("successor", fail_when_replaced(self._ha_peers, committer.is_confirmed))
        try:
            await committer.close()
        finally:
            await self._tasks.end("successor")
        self._state.applied_txid = committer.last_txid
        self._note_written()
        self._committer = None
        if writer is not None:
            await writer.close()
            self._writer = None
        if self._lagging is not None:
            self._tasks.start("own copy", self._lagging.caught_up())

    async def _drop_block_commands(self) -> None:
        self._state.blocks.lifecycle.become_standby()

    async def _start_tailing(self) -> None:
        """Starts the tasks of a standby. This is also part of the transition from INITIALIZING."""
        self._tasks.start("tail", self._tail_journal())
        await self._start_checkpoints()
        roller = Roller(
            peers=self._peers,
            applied_txid=lambda: self._state.applied_txid,
            settings=self._settings.tail,
        )
        self._tasks.start("roll", roller.run())

    # --- steps to observer and back ---

    async def _stop_checkpoints(self) -> None:
        await self._tasks.end("checkpoint")

    async def _fail_waiting_reads(self) -> None:
        self._state.ha_state = HAState.STANDBY
        self._reads.fail_all(refusal(HAState.STANDBY, Category.READ))

    async def _start_checkpoints(self) -> None:
        if self._settings.checkpoint.on_standby and self._state.unfit is None:
            self.checkpointer = self._new_checkpointer()
            self._tasks.start("checkpoint", self.checkpointer.run())

    def _on_caught_up(self) -> None:
        if not self._has_caught_up:
            self._has_caught_up = True
            now_ms = self._clock.now_ms()
            self._state.startup.edits_loaded(self._state.applied_txid, now_ms)
            self._state.blocks.lifecycle.finish_loading(now_ms)

    async def _tail_journal(self) -> None:
        try:
            await self._tailer(self.rolling_upgrade.save_if_due).run()
        except (NotBuilt, OtherHistory) as error:
            await self._stop_following(error)

    async def _check_restore(self) -> None:
        """Raises an error unless the shared journal is known to fit a restored NameNode (P24)."""
        if (way := self._marks.restored) is None:
            return
        # A later image means that Hadoop's NameNode has used the directories since the restore.
        if self._make_journal is not None and self._state.applied_txid <= way.txid:
            journal = self._make_journal()
            try:
                await require_same_restore(journal, way)
            finally:
                await journal.close()
        await self._marks.clear_restored()

    async def _restore_calls(self) -> None:
        assert self._reader is not None
        await self._check_restore()
        await self._recent_calls.restore(self._reader, is_recovered=self._writer is not None)

    def _tailer(self, between_steps: Callable[[], Awaitable[None]] | None = None) -> Tailer:
        assert self._reader is not None
        assert self._history is not None
        return Tailer(
            reader=self._reader,
            apply=self._replay,
            apply_run=self._replay_run,
            applied_txid=lambda: self._state.applied_txid,
            clock=self._clock,
            settings=self._settings.tail,
            on_caught_up=self._on_caught_up,
            prepare=self._restore_calls,
            between_steps=between_steps,
            wake=self.wake_tailer,
            check=self._check_edits,
            sizes=self._settings.sizes,
        )

    async def _check_edits(self, chunk: EditsChunk, asked_ms: int) -> None:
        assert self._history is not None
        await self._history.check(chunk, asked_ms)
        if isinstance(self._reader, QuorumJournal):
            self._lineage.check(chunk, self._reader.lineage)

    def _replay(self, op: EditOp, txid: TxId) -> bool:
        self._state.replay(op, txid, self._clock.now_ms())
        if self._reads:
            self._reads.reached(txid)
        return self.rolling_upgrade.replayed(op)

    def _replay_run(self, edits: Edits) -> tuple[int, int]:
        replayed = replay_run(self._state, edits, self._clock.now_ms())
        if self._reads:
            self._reads.reached(self._state.applied_txid)
        return replayed

    def _new_checkpointer(self) -> Checkpointer:
        return Checkpointer(
            clock=self._clock,
            disk=self._disk,
            http=self._http,
            peers=[peer.http for peer in self._settings.peers],
            storage=lambda: self._state.info.storage,
            history=lambda: str(history_of(self._state.namespace)),
            timeline=lambda txid: timeline_of_image(self._lineage.own, txid),
            settings=self._settings.checkpoint,
            applied_txid=lambda: self._state.applied_txid,
            image_txid=lambda: self._storage.newest_image_txid() or TxId(0),
            image_age_ms=self.images.age_ms(),
            save=self.images.save,
        )

    @property
    def reader(self) -> Journal | None:
        return self._reader

    @property
    def writer(self) -> JournalWriter | None:
        """The writer of the shared journal, for metrics; None unless this NameNode is active."""
        return self._writer

    @property
    def committer(self) -> Committer | None:
        return self._committer


async def _recover(writer: JournalWriter, reached: TxId) -> TxId:
    """Recovers the journal and returns its last txid. Raises QuorumLost instead of ending the log
    before `reached` while a JournalNode is absent (Q10)."""
    if isinstance(writer, ReconnectingWriter):
        writer.current.reached_txid = reached
    try:
        return await writer.recover()
    except QuorumLost as error:
        if f"has seen transaction {reached}" not in error.what:
            raise
        advice = ways_out("the journal's end")
        what = f"{error.what}. Start the absent JournalNodes first. {advice}. The recovery failed"
        raise QuorumLost(what, error.reasons) from error
