"""Core. The blocks of one NameNode: creates and connects the parts, and lists their periodic work.

Callers use the part that does their job (blocks.manager_parts):

- The namespace's effects go to `edits`, and questions about a block to `status`.
- Clients that write use `targets`, `writes` and `recoveries`; clients that read use `locations`.
- The messages of DataNodes go to `heartbeats` and `reports`; `losses` removes dead nodes.
- `suspicion` finds the DataNodes that have fallen silent, which clients then avoid.
- HA transitions and safe mode go to `lifecycle`, and `statistics` serves administrators.
- What an operator should find in the log collects in `events`.

Behaviour: Hadoop's BlockManager and DatanodeManager.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator, Mapping

from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.ids import NamespaceInfo
from hdfsd.base.ports.randomness import Dice
from hdfsd.base.priorities import Job, Priority, steps_while
from hdfsd.namenode.blocks.blockmap import BlockMap
from hdfsd.namenode.blocks.cached_blocks import CachedBlocks
from hdfsd.namenode.blocks.datanodes import DataNode, DataNodeRegistry
from hdfsd.namenode.blocks.decommission import Decommission
from hdfsd.namenode.blocks.leases import ReportLeases
from hdfsd.namenode.blocks.manager_parts.edits import BlockEdits
from hdfsd.namenode.blocks.manager_parts.heartbeats import Heartbeats
from hdfsd.namenode.blocks.manager_parts.late_deletions import LateDeletions
from hdfsd.namenode.blocks.manager_parts.lifecycle import BlockLifecycle
from hdfsd.namenode.blocks.manager_parts.locations import BlockLocations
from hdfsd.namenode.blocks.manager_parts.losses import Losses
from hdfsd.namenode.blocks.manager_parts.movable import MovableBlocks
from hdfsd.namenode.blocks.manager_parts.recoveries import BlockRecoveries
from hdfsd.namenode.blocks.manager_parts.reports import ReplicaReports
from hdfsd.namenode.blocks.manager_parts.statistics import ClusterStatistics
from hdfsd.namenode.blocks.manager_parts.status import BlockStatus
from hdfsd.namenode.blocks.manager_parts.survey import Survey
from hdfsd.namenode.blocks.manager_parts.suspicion import Suspicion
from hdfsd.namenode.blocks.manager_parts.targets import WriteTargets
from hdfsd.namenode.blocks.manager_parts.writes import BlockWrites
from hdfsd.namenode.blocks.placement.choice import Placement
from hdfsd.namenode.blocks.reconcile import Reconciler
from hdfsd.namenode.blocks.repair.redundancy import Redundancy
from hdfsd.namenode.blocks.safemode import SafeMode
from hdfsd.namenode.blocks.slow_datanodes import SlowDataNodes


class BlockManager:
    """The state of all blocks and DataNodes, and the parts that work on it."""

    def __init__(
        self,
        settings: BlockSettings,
        dice: Dice,
        namespace_info: NamespaceInfo,
        racks: Mapping[str, str] | None = None,
    ) -> None:
        """`racks` maps the IP address or host name of a DataNode to its network location."""
        pool = namespace_info.block_pool_id
        self.settings = settings
        self.dice = dice
        self.datanodes = datanodes = DataNodeRegistry(settings, namespace_info, racks)
        self.events = datanodes.events
        self.blocks = blocks = BlockMap(
            datanodes.storages, settings.safe_replication, settings.sizes
        )
        self.cached = CachedBlocks(blocks, datanodes, dice)
        placement = Placement(settings, datanodes, dice)
        self.redundancy = redundancy = Redundancy(settings, blocks, datanodes, placement, dice)
        self.reconciler = reconciler = Reconciler(settings.replication_min, blocks, redundancy)
        self.safe_mode = safe_mode = SafeMode(
            settings, blocks, datanodes, lambda: reconciler.bytes_in_future
        )
        self.movable = MovableBlocks(blocks, datanodes, redundancy, dice)
        delay_ms = datanodes.delay_ms
        leases = ReportLeases(
            settings, dice, lambda uuid, *span: delay_ms(datanodes.get(uuid), *span)
        )
        redundancy.pending.delay_ms = lambda node, since: delay_ms(node, since, datanodes.now_ms)
        self._removal: Iterator[None] | None = None
        self.decommission = decommission = Decommission(settings, blocks, datanodes, redundancy)
        self.slow = slow = SlowDataNodes(settings, datanodes)
        self.suspicion = Suspicion(settings, datanodes)

        # Each part uses only parts that are created before it.
        self.lifecycle = BlockLifecycle(
            datanodes=datanodes,
            redundancy=redundancy,
            reconciler=reconciler,
            safe_mode=safe_mode,
            decommission=decommission,
        )
        self.status = BlockStatus(
            settings=settings,
            blocks=blocks,
            datanodes=datanodes,
            redundancy=redundancy,
            lifecycle=self.lifecycle,
        )
        self.targets = WriteTargets(
            settings=settings, datanodes=datanodes, placement=placement, lifecycle=self.lifecycle
        )
        self.writes = BlockWrites(
            settings=settings,
            blocks=blocks,
            datanodes=datanodes,
            redundancy=redundancy,
            reconciler=reconciler,
            decommission=decommission,
        )
        self.edits = BlockEdits(
            column_rows_min=settings.sizes.block_columns_from,
            blocks=blocks,
            redundancy=redundancy,
            reconciler=reconciler,
            lifecycle=self.lifecycle,
            writes=self.writes,
        )
        self.recoveries = BlockRecoveries(
            settings=settings,
            blocks=blocks,
            datanodes=datanodes,
            reconciler=reconciler,
            decommission=decommission,
            writes=self.writes,
            edits=self.edits,
        )
        self.locations = BlockLocations(
            settings=settings,
            dice=dice,
            pool=pool,
            blocks=blocks,
            datanodes=datanodes,
            is_discarded=reconciler.is_discarded,
        )
        self.statistics = ClusterStatistics(
            blocks=blocks,
            datanodes=datanodes,
            redundancy=redundancy,
            reconciler=reconciler,
            decommission=decommission,
        )
        self._late_deletions = LateDeletions(settings, blocks, redundancy)
        self._survey = Survey(
            blocks=blocks, datanodes=datanodes, redundancy=redundancy, safe_mode=safe_mode
        )
        self.losses = Losses(
            datanodes=datanodes, redundancy=redundancy, reconciler=reconciler, leases=leases
        )
        self.heartbeats = Heartbeats(
            pool=pool,
            blocks=blocks,
            datanodes=datanodes,
            redundancy=redundancy,
            decommission=decommission,
            leases=leases,
            slow=slow,
            lifecycle=self.lifecycle,
            recoveries=self.recoveries,
            losses=self.losses,
            column_rows_min=settings.sizes.block_columns_from,
        )
        self.reports = ReplicaReports(
            column_rows_min=settings.sizes.block_columns_from,
            pool=pool,
            blocks=blocks,
            datanodes=datanodes,
            redundancy=redundancy,
            reconciler=reconciler,
            leases=leases,
            lifecycle=self.lifecycle,
        )

    def relocate(self, *, keeps_unknown: bool = False) -> list[DataNode]:
        """Puts all DataNodes into their racks, and returns those that have moved. With
        `keeps_unknown`, a node whose rack is not known stays where it is."""
        datanodes = self.datanodes
        nodes = datanodes.nodes()
        if keeps_unknown:
            nodes = [n for n in nodes if datanodes.racks.of_datanode(n.ip, n.host, n.xfer_port)]
        return [node for node in nodes if datanodes.locate(node)]

    def jobs(self) -> list[Job]:
        """Returns the work of each redundancy interval, in the order in which it starts. Different
        jobs may interleave at any pause, but a job must end before it starts again."""
        copies = self.redundancy.copies
        return [
            Job(Priority.URGENT, self._check_liveness),
            Job(Priority.URGENT, lambda _: self._remove_lost_replicas()),
            Job(Priority.REPAIR, self._check_decommission),
            Job(Priority.HOUSEKEEPING, self._tidy_deletions),
            Job(Priority.URGENT, lambda _: self.lifecycle.run_scan()),
            Job(Priority.HOUSEKEEPING, self._find_misplaced),
            Job(Priority.URGENT, self._check_progress),
            Job(Priority.HOUSEKEEPING, self._find_deletions),
            Job(Priority.URGENT, lambda now_ms: self._order(copies.schedule_endangered(now_ms))),
            Job(Priority.REPAIR, lambda now_ms: self._order(copies.schedule(now_ms))),
        ]

    def tick(self, now_ms: int) -> Generator[None]:
        """Runs all jobs one after the other, for callers without a scheduler."""
        for job in self.jobs():
            yield from job.steps(now_ms)

    def _check_liveness(self, now_ms: int) -> Generator[None]:
        self.datanodes.now_ms = now_ms
        while not self.safe_mode.is_startup and not self.losses.remove_dead_nodes(now_ms):
            yield
        self.lifecycle.check_safe_mode(now_ms)
        self.recoveries.reassign_recoveries(now_ms)

    def _remove_lost_replicas(self) -> Generator[None]:
        """Ends when the map has no lost replicas. Several callers share the steps."""
        while True:
            self.losses.storages += self.decommission.abandoned
            self.decommission.abandoned.clear()
            self._removal = self._removal or self.losses.remove_lost_replicas()
            try:
                next(self._removal)
            except StopIteration:
                self._removal = None
                return
            yield

    def _check_decommission(self, now_ms: int) -> Generator[None]:
        """No step runs while lost replicas still count, because they could let a node leave."""
        if self.safe_mode.is_startup:
            return
        yield from self._remove_lost_replicas()
        for _ in self.decommission.check(now_ms):
            yield
            yield from self._remove_lost_replicas()

    def _tidy_deletions(self, now_ms: int) -> Generator[None]:
        yield from self.redundancy.removals.free_cancelled_deletions()
        yield from self._late_deletions.order_again(now_ms)

    def _find_misplaced(self, now_ms: int) -> Generator[None]:
        yield from self.redundancy.rescan_after_topology_change()

    def _check_progress(self, now_ms: int) -> Generator[None]:
        self._survey.check(now_ms)
        self.slow.collect(now_ms)
        self.reconciler.mark_unfinished_units(is_active=self.lifecycle.sends_commands)
        while self.lifecycle.sends_commands and not self.redundancy.expire_pending(now_ms):
            yield

    def _find_deletions(self, now_ms: int) -> Generator[None]:
        if self.lifecycle.sends_commands:
            self.lifecycle.find_dropped_deletions(now_ms)
            yield from self._order(self.reconciler.delete_abandoned_replicas())
            yield from self.redundancy.rescan_postponed()

    def _order(self, steps: Iterator[None]) -> Generator[None]:
        return steps_while(lambda: self.lifecycle.sends_commands, steps)
