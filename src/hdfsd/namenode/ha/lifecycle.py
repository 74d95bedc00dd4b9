"""Driver. The HA states of one NameNode and the changes between them. Enforces P2, P4, P5, P10.

namenode.ha.transition defines the steps of each transition; here they are executed, timed and
logged. A transition that fails half-way has no safe state to return to: the process stops.
The exception is a takeover that finds no quorum before it opens a segment: the NameNode then stays
a standby (Q7).

namenode.ha.follower does the work of a standby, and namenode.ha.active_log writes the edit log.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from functools import partial

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import HdfsdError, NotBuilt, QuorumLost, ServiceFailed, ensure
from hdfsd.base.ids import TxId
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.forked_writer import SnapshotWriter
from hdfsd.base.ports.http import HttpClient
from hdfsd.base.ports.journal import Journal, JournalWriter
from hdfsd.base.priorities import Priority
from hdfsd.namenode.background.image_saver import Images
from hdfsd.namenode.background.monitors import Monitors
from hdfsd.namenode.edits.backup_nodes import Subordinates
from hdfsd.namenode.edits.committer import Committer
from hdfsd.namenode.edits.local_edits import LocalEdits
from hdfsd.namenode.ha.active_log import ActiveLog
from hdfsd.namenode.ha.fitness import obstacle_to_serving
from hdfsd.namenode.ha.follower import Follower
from hdfsd.namenode.ha.held_retries import HeldRetries
from hdfsd.namenode.ha.takeover_wait import TakeoverWait
from hdfsd.namenode.ha.transition import Step, StepRecord, TransitionRecord, steps
from hdfsd.namenode.history.histories import OtherHistory
from hdfsd.namenode.history.image_lineage import load_lineage
from hdfsd.namenode.history.known_lineage import KnownLineage
from hdfsd.namenode.history.reached_txid import SeenTxid
from hdfsd.namenode.history.way_back_marks import WayBackMarks
from hdfsd.namenode.namespace.state.snapshot_sharing import is_choice_unknown
from hdfsd.namenode.standby.checkpointer import Checkpointer
from hdfsd.namenode.state.allowed_calls import HAState, check_method
from hdfsd.namenode.state.background_work import run_in_steps
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.namenode.state.tasks import Tasks
from hdfsd.namenode.storage.hanging_directories import watch_for_hangs
from hdfsd.namenode.storage.image_check import checker
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.namenode.upgrade.peer_images import any_has_rollback_image
from hdfsd.namenode.upgrade.rollback_images import RollbackImages
from hdfsd.namenode.upgrade.rolling import RollingUpgrade
from hdfsd.protocol.rpc.call import Call
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.rpc.policy import HeldCall
from hdfsd.protocol.wire.messages import Message
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, Method

log = logging.getLogger(__name__)

TIMELINE_ENTRIES = 100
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
        self._on_step_down = on_step_down
        self._settings = settings
        self._state = state
        self._storage = storage
        self._seen_txid = SeenTxid(disk, storage)
        self._lineage = KnownLineage()
        self._marks = WayBackMarks(disk, storage)
        self._clock = clock
        self._disk = disk
        self._http = http
        self._monitors = monitors
        self.subordinates = subordinates
        self._tasks = Tasks(lambda error: self.retire(f"This NameNode is stopping: {error}"))
        self._is_retired = False
        self._replayed: int | None = None
        """The number of transactions that the current transition has replayed."""
        self.images = Images(
            settings=settings.checkpoint,
            state=state,
            storage=storage,
            committer=lambda: self._log.committer,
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
            # The follower does not exist yet.
            new_sender=lambda: self._follower.new_checkpointer(),  # noqa: PLW0108
            ha=settings.ha,
        )
        self._log: ActiveLog = ActiveLog(
            settings=settings,
            state=state,
            storage=storage,
            clock=clock,
            disk=disk,
            tasks=self._tasks,
            images=self.images,
            marks=self._marks,
            lineage=self._lineage,
            local=local,
            make_writer=(make_writer or make_journal) if make_journal else None,
            subordinates=subordinates,
            ha_peers=ha_peers,
        )
        storage.lineage = self._log.present_lineage
        self._follower: Follower = Follower(
            settings=settings,
            state=state,
            storage=storage,
            clock=clock,
            disk=disk,
            tasks=self._tasks,
            images=self.images,
            marks=self._marks,
            lineage=self._lineage,
            make_journal=make_journal,
            peers=peers,
            http=http,
            rolling_upgrade=self.rolling_upgrade,
            is_recovered=lambda: self._log.writer is not None,
            reached_txid=lambda: self._log.reached_txid,
        )
        self.wake_tailer = self._follower.wake_tailer
        self._changing = asyncio.Lock()
        self._deactivations = 0
        """The number of times that this NameNode was asked not to be active, or stopped being
        active."""
        self._is_stepping_down = False
        """True during the transition from active to standby, which refuses even stale reads."""
        self.is_becoming_active = False
        self._lacked_journals: tuple[TxId, str] | None = None
        """The applied txid and the error of the last takeover that found no quorum."""
        self._retries: HeldRetries | None = None
        if ha_peers and settings.retry_hold_ms:
            self._retries = HeldRetries(
                TakeoverWait(settings.retry_hold_ms, has_elections=settings.automatic_failover),
                state=state,
                peers=ha_peers,
                clock=clock,
                is_becoming_active=lambda: self.is_becoming_active,
                is_writer_silent=self._follower.is_writer_silent,
            )
        self.timeline: deque[TransitionRecord] = deque(maxlen=TIMELINE_ENTRIES)
        self.last_transition_wall_ms = 0
        self.last_began_ms = 0
        """The time at which the last transition began, even if it has not ended."""
        self._actions: dict[Step, Callable[[], Awaitable[None]]] = {
            Step.STOP_TAILING: self._follower.stop_tailing,
            Step.CLAIM_EPOCH: self._log.claim_epoch,
            Step.CATCH_UP: self._catch_up,
            Step.CLOSE_LOCAL: self._log.close_local,
            Step.AWAIT_PREDECESSOR: self._log.await_predecessor,
            Step.OPEN_SEGMENT: self._log.open_segment,
            Step.RENEW_LEASES: self._renew_leases,
            Step.CLAIM_BLOCKS: self._claim_blocks,
            Step.SERVE: self._start_monitors,
            Step.REFUSE: self._refuse_calls,
            Step.STOP_MONITORS: self._stop_monitors,
            Step.DRAIN: self._log.drain,
            Step.DROP_BLOCK_COMMANDS: self._drop_block_commands,
            Step.TAIL: self._follower.start_tailing,
            Step.END_CHECKPOINTS: self._follower.stop_checkpoints,
            Step.FAIL_WAITING_READS: self._follower.fail_waiting_reads,
            Step.CHECKPOINT: self._follower.start_checkpoints,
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
        if self._follower.reader is None:
            self._follower.on_caught_up()
            await self._transition(HAState.ACTIVE)
            return
        peers = [peer.http for peer in self._settings.peers]
        ask_peers = partial(any_has_rollback_image, self._http, peers)
        self._tasks.start("rolled back", self.rolling_upgrade.forget_if_rolled_back(ask_peers))
        self._log.read_reached_txid()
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
        if self._follower.reader is not None and not self._is_retired:
            self._is_retired = True
            self._state.unfit = reason
            self._stop_serving()

    async def stop(self) -> None:
        """Stops, and leaves everything as a crash would: the next start performs a recovery in any
        case."""
        await self._tasks.end_all()
        await self._log.abandon_local()
        for journal in (self._follower.reader, self._follower.history, self._log.writer):
            if journal is not None:
                await journal.close()

    @property
    def durable_txid(self) -> TxId:
        return self._log.durable_txid

    async def record_progress(self) -> None:
        """Records in the name directories how far the shared journal reaches (P19)."""
        if self._follower.reader is not None:
            await self._seen_txid.advance(self.durable_txid)

    @property
    def not_ready(self) -> str | None:
        """Returns why this standby should not become active now, or None if it may.

        A standby that has just started must first replay what it has missed, so its controller lets
        another NameNode go first. A NameNode that is still stepping down is not ready either.
        """
        if self._is_stepping_down:
            return "The NameNode has not finished its transition to standby"
        if self._state.unfit is not None or self._follower.has_caught_up:
            return self._state.unfit
        return (
            "The NameNode has not read the journal to its end yet: it has applied transaction "
            f"{self._state.applied_txid}"
        )

    @property
    def shortfall(self) -> str:
        """Says why the journal seems too short for a takeover. Unlike `not_ready`, this does not
        hold up the daemon's start, because only a recovery finds the journal's end for certain."""
        return self._follower.shortfall

    @property
    def lacked_journals(self) -> str:
        """Says why the last takeover found no quorum, unless edits have arrived since."""
        txid, reason = self._lacked_journals or (None, "")
        return reason if txid == self._state.applied_txid else ""

    @property
    def disk_hang(self) -> str | None:
        return self._log.disk_hang

    async def takeover_obstacle(self) -> str:
        """Returns why this standby could not serve at once, or "" if it could."""
        last, failure = await self._follower.ask_journal_end()
        if failure:
            return self._state.unfit or failure
        lag_txns = None if last is None else last - self._state.applied_txid
        now_ms = self._clock.now_ms()
        return self.not_ready or obstacle_to_serving(self._state.blocks, lag_txns, now_ms)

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
                            await self._follower.tailer().catch_up(to_the_last=False)
                finally:
                    if not self._is_retired:
                        self._tasks.start("tail", self._follower.tail_journal())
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
                    await self._follower.check_restore()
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
                await self._log.give_up_epoch()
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
                await self._follower.fail_waiting_reads()

    async def _wait_for_journals(self, error: _NoQuorum) -> None:
        """Returns to the work of a standby, from which the next request can try again."""
        log.error(
            "this NameNode stays a standby, because too few journals can take part: %s", error
        )
        self._lacked_journals = self._state.applied_txid, str(error)
        await self._log.give_up_epoch()
        if not self._is_retired:
            await self._follower.start_tailing()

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

    def wait_for_state(self, state_id: int | None) -> Awaitable[None] | None:
        """Returns what a read must wait for if this NameNode is an observer that is behind."""
        if self._state.ha_state is not _OBSERVER:
            return None
        return self._follower.reads.wait_for(state_id, self._state.applied_txid)

    def hold(self, call: HeldCall, outcome: Message | Exception) -> bool:
        """Keeps a reply back until the edits that it shows are durable (P6)."""
        committer = self._log.committer
        return committer is not None and committer.hold(call, outcome)

    # --- steps to active ---

    async def _catch_up(self) -> None:
        if self._follower.history is None:
            return
        try:
            await self._follower.history.compare()
            self._log.require_reached()
            self._replayed = await self._follower.tailer().catch_up()
        except (NotBuilt, OtherHistory) as error:
            await self._follower.stop_following(error)
            raise _UnsupportedEdit(self._state.unfit) from error
        applied, last = self._state.applied_txid, self._log.recovered_txid
        if applied > last:
            raise HdfsdError(
                f"another writer has added transactions up to {applied}; recovery ended at {last}"
            )
        ensure("P4", applied == last, f"applied {applied} of {last} transactions")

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

    async def _drop_block_commands(self) -> None:
        self._state.blocks.lifecycle.become_standby()

    # --- parts that services and pages read ---

    @property
    def checkpointer(self) -> Checkpointer | None:
        return self._follower.checkpointer

    @property
    def reader(self) -> Journal | None:
        return self._follower.reader

    @property
    def writer(self) -> JournalWriter | None:
        """The writer of the shared journal, for metrics; None unless this NameNode is active."""
        return self._log.writer

    @property
    def committer(self) -> Committer | None:
        return self._log.committer
