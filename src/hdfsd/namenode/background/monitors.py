"""Driver. Periodic work of a NameNode: blocks, DataNodes, caching, leases, disk space. It makes no
decisions.

After a failover, a lease recovery drops an unreported block only after a new full report of every
DataNode. These reports are requested 10 s after the NameNode has become active.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Generator, Mapping

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import RemoteFault, one_error
from hdfsd.base.ids import Address, InodeId
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.network import Network
from hdfsd.base.priorities import Job, Priority, steps_while
from hdfsd.namenode.background.file_keys import FileKeys, MakeProvider
from hdfsd.namenode.background.lazy_persist_scrubber import scrub_regularly
from hdfsd.namenode.background.reencrypter import Reencrypter
from hdfsd.namenode.background.trash_emptier import TrashEmptier
from hdfsd.namenode.blocks.datanodes import DataNode
from hdfsd.namenode.blocks.events import LEASE_EXPIRED, LEASE_KEPT
from hdfsd.namenode.calls.event_log import log_events, note_lease_recovery
from hdfsd.namenode.history.discarded_history import cut_grown_replicas
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.state.background_work import run_in_steps, run_rounds
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.protocol.transfer.probes import answers

log = logging.getLogger(__name__)

UNWRITABLE, CONTENT_LOST = "can't be written to", "has lost its content"
HANDOVER_MS = 5_000
"""After this time without free space, an active NameNode accepts no more writes, and a NameNode
without any name directory ends. The controller notices the problem at the next health check, so
another NameNode has taken over, and clients have found it, before any client is refused or
disconnected."""
MakePlan = Callable[[Namespace, int, InodeId, mutate.BlockStates], mutate.EditPlan]


class Monitors:
    def __init__(
        self,
        *,
        state: NameNodeState,
        storage: NameStorage,
        clock: Clock,
        disk: Disk,
        settings: NameNodeSettings,
        key_provider: MakeProvider | None = None,
        user: str = "hdfs",
        network: Network | None = None,
    ) -> None:
        """Without a `network` for its probes, no DataNode is ever suspected."""
        self._network = network
        self._state = state
        self._storage = storage
        self._clock = clock
        self._disk = disk
        self._settings = settings
        self.trash = TrashEmptier(state, clock, settings.trash, user)
        self.caching = CacheMonitor(state, clock)
        self.file_keys = FileKeys(state, clock, settings.zones, key_provider)
        self.reencrypter = Reencrypter(state, clock, self.file_keys)
        self.unhealthy: str | None = None
        """Why this NameNode should not be active (NameNodeResourceChecker); None if it may."""
        self._unhealthy_since_ms = 0
        self._has_logged_future = False
        self._has_wanted_reports = False
        """Whether this round of leases has asked for reports, which visits every storage."""

    async def watch_blocks(self) -> None:
        """Handles dead DataNodes, safe mode and replication in every state; commands are
        sent only while active. Also removes expired replies from the retry cache: after a
        busy time there are many."""
        state, interval_s = self._state, self._settings.blocks.redundancy_interval_ms / 1000
        jobs = [*state.blocks.jobs(), Job(Priority.HOUSEKEEPING, self._end_round)]
        await run_rounds(jobs, interval_s, state, self._clock)

    def _end_round(self, now_ms: int) -> Generator[None]:
        log_events(self._state, now_ms)
        self._log_future_replicas()
        yield from self._state.forget_expired_calls(now_ms)

    async def watch_datanodes(self) -> None:
        if self._network is not None:
            await watch_datanodes(self._state, self._clock, self._network)

    async def watch_safe_mode(self) -> None:
        """Ends startup safe mode when its time is over (BlockManagerSafeMode.SafeModeMonitor)."""
        blocks, interval_ms = (
            self._state.blocks,
            self._settings.blocks.safemode.recheck_interval_ms,
        )
        while blocks.safe_mode.is_startup:
            await asyncio.sleep(interval_ms / 1000)
            await run_in_steps(
                blocks.safe_mode.shorten_extension(self._clock.now_ms()),
                self._state,
                Priority.REPAIR,
            )
            blocks.lifecycle.check_safe_mode(self._clock.now_ms())

    def _log_future_replicas(self) -> None:
        """Logs once that there are replicas which are newer than the namespace."""
        blocks = self._state.blocks
        found = blocks.reconciler.bytes_in_future > 0
        if found and not self._has_logged_future:
            log.error("safe mode stays on: %s", blocks.safe_mode.message(self._clock.now_ms()))
        self._has_logged_future = found

    async def watch_removals(self) -> None:
        """Frees large deleted trees in the background, in every state."""
        more = asyncio.Event()
        more.set()  # The edits replayed at start may have left trees to free.
        self._state.on_waiting = more.set
        while True:
            await more.wait()
            more.clear()
            await run_in_steps(self._state.free_waiting(), self._state, Priority.HOUSEKEEPING)

    async def watch_lazy_persist_files(self) -> None:
        await scrub_regularly(
            self._state, self._clock, self._settings.limits.policies.scrub_interval_ms
        )

    async def watch_leases(self) -> None:
        """Releases leases past the hard limit (LeaseManager.Monitor). It runs only on an active
        NameNode.

        It also repeats every recovery that any NameNode has started, until its file is closed: the
        client was told to wait, and may not call again (invariant P12). And it recovers the blocks
        that snapshots hold of files that were deleted while they were written (S4).
        """
        while True:
            await asyncio.sleep(self._settings.limits.lease.recheck_ms / 1000)
            if not self._state.blocks.safe_mode.active:
                await self.check_leases()

    async def check_leases(self) -> None:
        """Runs one round of `watch_leases`."""
        steps = steps_while(lambda: not self._state.blocks.safe_mode.active, self._recover_leases())
        await run_in_steps(steps, self._state, Priority.REPAIR)

    def _recover_leases(self) -> Generator[None]:
        namespace, blocks = self._state.namespace, self._state.blocks
        self._has_wanted_reports = False
        for inode_id in mutate.files_in_recovery(namespace):
            self._try_release(inode_id, mutate.repeat_recovery)
            yield
        for block_id in list(namespace.snapshots.unfinished_blocks):
            stamp = blocks.status.reported_stamp(block_id)
            self._carry_out(mutate.recover_unfinished(namespace, block_id, blocks.status, stamp))
            log_events(self._state, self._clock.now_ms())
            yield
        if blocks.reconciler.grown.count:
            yield from cut_grown_replicas(self._state, self._clock.now_ms(), _log_cut)
        leases = namespace.leases
        for holder in leases.hard_expired(self._clock.now_ms()):
            # The holder may have renewed its lease while this round was busy with others.
            if leases.is_hard_expired(holder, self._clock.now_ms()):
                blocks.events.add(LEASE_EXPIRED, holder)
                for inode_id in leases.files_of(holder):
                    is_expired = leases.is_hard_expired(holder, self._clock.now_ms())
                    if is_expired and leases.holder_of(inode_id) == holder:
                        self._try_release(inode_id, mutate.release_lease)
                    yield

    def _try_release(self, inode_id: InodeId, make_plan: MakePlan) -> None:
        try:
            self._release(inode_id, make_plan)
        except RemoteFault as error:
            # For example, its blocks still lack replicas. It is tried again later.
            self._state.blocks.events.add(LEASE_KEPT, inode_id, error, inode_id=inode_id)
        log_events(self._state, self._clock.now_ms())

    def _release(self, inode_id: InodeId, make_plan: MakePlan) -> None:
        state = self._state
        if not state.namespace.has(inode_id) or state.namespace.writer_of(inode_id) is None:
            return
        last_blocks = state.namespace.blocks_of(inode_id)[-1:]
        is_located = all(state.blocks.status.location_count(last.block_id) for last in last_blocks)
        if not is_located and not self._has_wanted_reports:
            self._has_wanted_reports = True
            state.blocks.lifecycle.want_current_reports(self._clock.now_ms())
        plan = make_plan(state.namespace, self._clock.wall_ms(), inode_id, state.blocks.status)
        self._carry_out(plan)

    def _carry_out(self, plan: mutate.EditPlan) -> None:
        state, now_ms = self._state, self._clock.now_ms()
        state.commit(plan.ops, now_ms)
        note_lease_recovery(state, plan.ops)
        if plan.recovery is not None:
            state.blocks.recoveries.start_recovery(
                plan.recovery.block.block_id,
                plan.recovery.recovery_id,
                now_ms,
                new_length=plan.recovery.new_length,
            )

    async def watch_resources(self) -> None:
        """Watches free space. Below the reserve, the NameNode is unhealthy for the failover
        controller, and in safe mode until there is enough space again (HDFS-17231)."""
        while True:
            self.check_disks({d: await self._look_at(d) for d in self._checked_directories()})
            await asyncio.sleep(self._settings.resources.check_interval_ms / 1000)

    async def _look_at(self, directory: str) -> str | None:
        try:
            return await self._disk.in_thread(directory, lambda: self._directory_problem(directory))
        except OSError as error:
            return f"{UNWRITABLE}: {error.strerror}"

    def _checked_directories(self) -> dict[str, None]:
        return dict.fromkeys([*self._storage.all_dirs, *self._settings.resources.more_directories])

    def check_disks(self, problems: Mapping[str, str | None] | None = None) -> None:
        """Checks the directories once and sets `unhealthy`. Raises StorageError if there has been
        no name directory for HANDOVER_MS: a new process checks whether they are back. `problems`
        holds the results of checks that have been made off the event loop."""
        if problems is None:
            problems = {d: self._directory_problem(d) for d in self._checked_directories()}
        self._leave_broken(problems)
        reason = self._storage.failure() or self._space_problem(problems)
        if reason is None:
            self._space_is_enough()
            return
        self._space_is_short(reason)
        if self._handover_is_over():
            self._storage.require_one()

    def _leave_broken(self, problems: Mapping[str, str | None]) -> None:
        """Sets aside spare directories that can't be written. A standby writes no edits, so it
        would otherwise notice some of them only during a takeover."""
        for directory, problem in problems.items():
            if (problem or "").startswith((UNWRITABLE, CONTENT_LOST)) and self._is_spare(directory):
                self._storage.set_aside(directory, f"it {problem}")

    def _is_spare(self, directory: str) -> bool:
        return directory in self._storage.all_dirs and self._storage.can_spare([directory])

    def _space_problem(self, problems: Mapping[str, str | None]) -> str | None:
        resources, names = self._settings.resources, self._storage.all_dirs
        directories = self._checked_directories()
        unfit = {d: why for d in directories if (why := problems.get(d)) is not None}
        enough = len(directories) - len(unfit) >= resources.volumes_min
        has_required = unfit.keys().isdisjoint(self._settings.required_edits_dirs)
        if enough and has_required and any(directory not in unfit for directory in names):
            return None
        reasons = "; ".join(f"{directory} {why}" for directory, why in unfit.items())
        return f"too few directories have room: {reasons}"

    def _space_is_enough(self) -> None:
        self.unhealthy = None
        if self._state.blocks.safe_mode.resources_low:
            log.info("the name directories have enough free space again")
            self._state.blocks.safe_mode.resources_low = False

    def _space_is_short(self, reason: str) -> None:
        if self.unhealthy is None:
            log.warning("%s", reason)
            self._unhealthy_since_ms = self._clock.now_ms()
        self.unhealthy = reason
        if self._state.is_active and self._handover_is_over():
            self._state.blocks.safe_mode.resources_low = True

    def _handover_is_over(self) -> bool:
        return self._clock.now_ms() - self._unhealthy_since_ms >= HANDOVER_MS

    def _directory_problem(self, directory: str) -> str | None:
        """Returns why nothing more should be written to the directory, or None if it is fit."""
        reserved = self._settings.resources.reserved_bytes
        try:
            free = self._disk.free_bytes(directory)
        except OSError as error:
            # A directory that is lost or read-only is as bad as a full one.
            return f"{UNWRITABLE}: {error.strerror}"
        if self._is_spare(directory) and not self._storage.is_formatted(directory):
            return CONTENT_LOST
        return None if free >= reserved else f"has {free} bytes free of {reserved}"


def _log_cut(path: str) -> None:
    log.warning("the restore has undone appends to %r", path)


# --- caching ---
#
# Orders DataNodes to cache the files that the cache directives name, while this NameNode is active.

GATHER_S = 0.5
"""Changes that follow each other within this time share a scan."""
SAFE_MODE_POLL_S = 1.0


class CacheMonitor:
    def __init__(self, state: NameNodeState, clock: Clock) -> None:
        self._state = state
        self._clock = clock

    async def run(self) -> None:
        """Scans after each change, and at regular intervals, because files come and go. Runs until
        cancelled."""
        caching, has_changed = self._state.caching, asyncio.Event()
        caching.start(has_changed.set)
        try:
            while True:
                interval_s = caching.settings.scan_interval_ms / 1000
                if self._state.blocks.safe_mode.active:
                    interval_s = SAFE_MODE_POLL_S  # DataNodes get no commands now.
                else:
                    work = caching.scan(self._clock.wall_ms(), assigns=True)
                    await run_in_steps(work, self._state, Priority.HOUSEKEEPING)
                try:
                    async with asyncio.timeout(interval_s):
                        await has_changed.wait()
                except TimeoutError:
                    continue
                await asyncio.sleep(GATHER_S)
                has_changed.clear()
        finally:
            caching.stop()


# --- the checks of blocks.manager_parts.suspicion, and the probes that they ask for ---

LATE_MS = 250
"""The NameNode counts as stalled while a check is overdue by more than this (P26)."""


async def watch_datanodes(state: NameNodeState, clock: Clock, network: Network) -> None:
    """Runs until cancelled, in every HA state: a standby must know a lost DataNode by the time that
    it takes over."""
    suspicion, stalls = state.blocks.suspicion, state.blocks.datanodes.stalls

    async def probe(node: DataNode) -> None:
        address = Address(node.ip, node.ipc_port)
        accepted = await answers(network, address, suspicion.probe_ms, in_process=False)
        suspicion.probed(node, clock.now_ms(), accepted=accepted)

    with one_error():
        async with asyncio.TaskGroup() as probes:
            while True:
                stalls.begin(clock.now_ms() + suspicion.check_ms + LATE_MS)
                try:
                    await asyncio.sleep(suspicion.check_ms / 1000)
                    for node in suspicion.check(clock.now_ms()):
                        probes.create_task(probe(node))
                    log_events(state, clock.now_ms())
                finally:
                    stalls.end(clock.now_ms())
