"""Core. DataNodes leave the cluster, or go into maintenance, when others have copies of their
blocks.

An excluded DataNode gets no new blocks, and its replicas no longer count, so `redundancy` orders
copies of them. When every block has enough other replicas, the DataNode is decommissioned: no data
are lost when it stops. One in maintenance comes back, so fewer copies are enough, and its replicas
stay in the map while it is switched off. Every NameNode checks this for itself. Behaviour: Hadoop's
DatanodeAdminManager and DatanodeAdminDefaultMonitor.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial

import numpy as np

from hdfsd.base.config.replicas.blocks import BlockSettings
from hdfsd.base.config.sizes import Sizes
from hdfsd.base.errors import DisallowedDatanode
from hdfsd.base.ids import BlockId, InodeId
from hdfsd.base.priorities import steps_while
from hdfsd.base.twins import restated_in
from hdfsd.namenode.blocks.blockmap import NO_ROW, BlockMap
from hdfsd.namenode.blocks.columns.table import Numbers, by_rule
from hdfsd.namenode.blocks.datanodes import DataNode, DataNodeRegistry, Storage, describe
from hdfsd.namenode.blocks.events import NODE_WAITS, SERVICE_CHANGED
from hdfsd.namenode.blocks.host_lists import HostLists
from hdfsd.namenode.blocks.repair.needed_copies import BADLY_DISTRIBUTED
from hdfsd.namenode.blocks.repair.redundancy import MAINTENANCE, Redundancy, cost_of
from hdfsd.namenode.blocks.repair.removals import ReplicaCounts
from hdfsd.namenode.blocks.repair.verdicts import Verdicts
from hdfsd.namenode.blocks.rowset import RowSet
from hdfsd.namenode.blocks.striped.census import unit_holds_back
from hdfsd.namenode.blocks.topology.racks import DEFAULT_RACK
from hdfsd.protocol.wire.leaving_progress import LeavingProgress
from hdfsd.protocol.wire.messages import datanode, hdfs

CHECKED_PER_MS = 10
"""The blocks that checks may visit for each millisecond between them, unless the site has set their
interval. This takes a few percent of the NameNode's time."""
_States = hdfs.DatanodeInfoProto
_PENDING_STATE = {
    _States.DECOMMISSIONED: _States.DECOMMISSION_INPROGRESS,
    _States.IN_MAINTENANCE: _States.ENTERING_MAINTENANCE,
}
_TEXT_OF_STATE = {
    _States.NORMAL: "is in service again",
    _States.DECOMMISSION_INPROGRESS: "is being decommissioned",
    _States.DECOMMISSIONED: "is decommissioned",
    _States.ENTERING_MAINTENANCE: "is entering maintenance",
    _States.IN_MAINTENANCE: "is in maintenance",
}


@dataclass(slots=True)
class Leaving:
    """The blocks that keep a DataNode in the cluster, as of the last check
    (LeavingServiceStatus)."""

    since_ms: int
    blocks: list[BlockId] = field(default_factory=list)
    """The blocks with too few other replicas. If the list is empty, all blocks of the node have to
    be checked."""
    without_others: int = 0
    """The number of these blocks that have replicas only on DataNodes that are leaving."""
    in_open_files: int = 0
    """The number of these blocks that belong to files that are being written."""
    progress: LeavingProgress = field(default_factory=LeavingProgress)
    counted_ms: int = 0
    """The time of the last count in `progress`."""
    logged_blocks: int = 0
    """The number of blocks in the last line of the log."""
    next_log_ms: int = 0

    def anew(self) -> Leaving:
        """Returns the record for the next check, which has no blocks yet."""
        return replace(self, blocks=[], without_others=0, in_open_files=0)

    def count(self, now_ms: int) -> None:
        """Call this after a check, to update the progress."""
        self.progress = self.progress.after(len(self.blocks), now_ms - self.counted_ms)
        self.counted_ms = now_ms


class Decommission:
    def __init__(
        self,
        settings: BlockSettings,
        blocks: BlockMap,
        datanodes: DataNodeRegistry,
        redundancy: Redundancy,
    ) -> None:
        self._settings = settings
        self._blocks = blocks
        self._datanodes = datanodes
        self._redundancy = redundancy
        self.lists = HostLists()
        self._waiting: dict[DataNode, Leaving] = {}
        self._returned: list[DataNode] = []
        """The DataNodes that have returned to service. Their blocks may have too many replicas
        now."""
        self._next_check_ms = 0
        self._visited = 0
        """The number of blocks that were visited since the last pause, for any DataNodes."""
        self.abandoned: list[Storage] = []
        """The storages of dead DataNodes whose maintenance has ended. Their replicas no longer
        count."""

    # --- who may join, and who must leave ---

    def set_lists(self, lists: HostLists) -> None:
        """Applies new lists to the DataNodes that are registered."""
        self.lists = lists
        self._next_check_ms = 0
        for node in self._datanodes.nodes():
            node.disallowed = not lists.includes(node.ip, node.xfer_port)
            self._set_upgrade_domain(node)
            if lists.excludes(node.ip, node.xfer_port):
                self._leave(node)
            elif self._is_maintained(node):
                self._start_maintenance(node)
            elif not node.in_service:
                self._stay(node)

    def _is_maintained(self, node: DataNode) -> bool:
        wall_ms = self._datanodes.wall_ms
        return self.lists.is_in_maintenance(node.ip, node.xfer_port, wall_ms)

    def check_registration(self, registration: datanode.DatanodeRegistrationProto, ip: str) -> None:
        """Raises DisallowedDatanode for a DataNode that is not in the list."""
        if not self.lists.includes(ip, registration.datanodeID.xferPort):
            raise refusal(registration)

    def registered(self, node: DataNode) -> None:
        """Call this after each registration. A DataNode that has left before may have the only
        replicas of new blocks, so all of them are checked again."""
        node.disallowed = False
        self._set_upgrade_domain(node)
        if self.lists.excludes(node.ip, node.xfer_port):
            node.set_admin_state(_States.NORMAL)
            self._leave(node)
            self._next_check_ms = 0
        elif self._is_maintained(node):
            self._start_maintenance(node)
        self._end_check(node)

    def replaced(self, node: DataNode) -> None:
        """Call this when another DataNode has taken the node's address, and so its list entries."""
        self._waiting.pop(node, None)

    def check_again(self) -> None:
        """Call this when the NameNode becomes active. As a standby it may have decommissioned
        DataNodes without having the newest edits, so the live ones are checked once more."""
        for node in self._datanodes.live():
            self._hold_back(node)

    def pipeline_changed(self, targets: Sequence[Storage]) -> None:
        """Call this with the storages that remain of a pipeline or after a recovery. If they are
        all on DataNodes that have left, these may not be switched off after all."""
        if not any(storage.node.in_service for storage in targets):
            for storage in targets:
                self._hold_back(storage.node)

    def _end_check(self, node: DataNode) -> None:
        """Aborts any running check of whether this DataNode may leave service, because its findings
        may be outdated. `_check_node` continues after a pause only while `_waiting` holds the same
        record object, so replacing the record with a copy stops it."""
        if node in self._waiting:
            self._waiting[node] = replace(self._waiting[node])

    def _hold_back(self, node: DataNode) -> None:
        self._end_check(node)
        if node.alive and node.admin_state in _PENDING_STATE:
            self._set_state(node, _PENDING_STATE[node.admin_state])
            self._waiting[node] = Leaving(self._datanodes.now_ms)
            self._next_check_ms = 0

    def _set_state(self, node: DataNode, state: hdfs.DatanodeInfoProto.AdminState) -> None:
        node.set_admin_state(state)
        self._datanodes.node_changed(node)
        self._datanodes.events.add(SERVICE_CHANGED, node, _TEXT_OF_STATE[state])

    def _set_upgrade_domain(self, node: DataNode) -> None:
        node.upgrade_domain = self.lists.upgrade_domain(node.ip, node.xfer_port)
        node.info = None
        self._datanodes.node_changed(node)

    def _start_maintenance(self, node: DataNode) -> None:
        if node.admin_state in MAINTENANCE:
            return
        self._waiting.pop(node, None)
        if not node.alive:
            self._set_state(node, _States.IN_MAINTENANCE)
            return
        self._set_state(node, _States.ENTERING_MAINTENANCE)
        self._waiting[node] = Leaving(self._datanodes.now_ms)
        self._next_check_ms = 0

    def _end_maintenance(self) -> None:
        """Puts DataNodes back into service when their maintenance period has expired."""
        for node in self._datanodes.nodes():
            if node.admin_state in MAINTENANCE and not self._is_maintained(node):
                self._stay(node)

    def _leave(self, node: DataNode) -> None:
        if node.admin_state in MAINTENANCE:
            self._stay(node)
        if not node.in_service:
            return
        # A dead DataNode has no replicas in the map any more; copies of them are ordered already.
        if not node.alive:
            self._set_state(node, _States.DECOMMISSIONED)
            return
        self._set_state(node, _States.DECOMMISSION_INPROGRESS)
        self._waiting[node] = Leaving(self._datanodes.now_ms)

    def _stay(self, node: DataNode) -> None:
        if node.in_maintenance and not node.alive:
            self.abandoned.extend(node.storages.values())
        self._set_state(node, _States.NORMAL)
        self._waiting.pop(node, None)
        self._returned.append(node)

    # --- progress ---

    def check(self, now_ms: int) -> Iterator[None]:
        """Finds out which DataNodes have no more blocks that only they have. Call this after
        startup safe mode."""
        self._end_maintenance()
        if self.abandoned:
            yield  # The caller removes these replicas, which would now count as live.
        count = self._blocks.sizes.returned_nodes
        while self._returned:
            nodes, self._returned = self._returned[:count], self._returned[count:]
            for rows in _batches(nodes, self._blocks.sizes):
                yield from self._redundancy.evaluate_all(rows)
                if self._ends_step(len(rows)):
                    yield
        if not self._waiting or now_ms < self._next_check_ms:
            return
        self._next_check_ms = now_ms + self._settings.decommission_interval_ms
        checked = self._visited = 0
        for node in list(self._waiting):
            yield from self._check_node(node)
            if (leaving := self._waiting.get(node)) is not None:
                leaving.count(now_ms)
                checked += len(leaving.blocks) or node.num_blocks
                self._log_progress(node, leaving, now_ms)
        if "decommission_interval_ms" not in self._settings.site_limits:
            self._next_check_ms = min(self._next_check_ms, now_ms + checked // CHECKED_PER_MS)

    def _log_progress(self, node: DataNode, leaving: Leaving, now_ms: int) -> None:
        left = len(leaving.blocks)
        if left and left != leaving.logged_blocks and now_ms >= leaving.next_log_ms:
            leaving.logged_blocks = left
            leaving.next_log_ms = now_ms + self._settings.decommission_interval_ms
            self._datanodes.events.add(NODE_WAITS, node, left, leaving.in_open_files)

    def _evaluate(self, node: DataNode, leaving: Leaving) -> Iterator[None]:
        """Checks the number of replicas of all blocks of the node. Adds the blocks that lack copies
        to `leaving`."""
        for rows in _batches([node], self._blocks.sizes):
            verdicts = self._redundancy.judge.verdicts(rows)
            others = self._check_decided(node, verdicts, leaving)
            yield from self._redundancy.settle(verdicts)
            yield from self._check_singly(node, others, leaving)
            if self._ends_step(len(rows)):
                yield

    def _check_decided(self, node: DataNode, verdicts: Verdicts, leaving: Leaving) -> list[BlockId]:
        """Works like `_check_block` for many rows, and returns the blocks that it can't decide."""
        table, rows, is_unit = self._redundancy.table, verdicts.rows, verdicts.is_striped
        is_decided = verdicts.is_decided & (is_unit | (verdicts.queue != BADLY_DISTRIBUTED))
        returns = node.admin_state == _States.ENTERING_MAINTENANCE
        lacks, ids = np.zeros(len(rows), np.bool_), table.ids(rows)
        if (chosen := is_decided & ~is_unit).any():
            rule = partial(self._block_holds_back, returns=returns, is_misplaced=lambda: False)
            counts = verdicts.live, table.replications(rows), verdicts.wanted
            lacks |= chosen & (by_rule(rule, *counts) != 0)
        if (chosen := is_decided & table.are_stored(rows)).any():
            rule = partial(unit_holds_back, returns=returns)
            lacks |= chosen & (by_rule(rule, verdicts.live, verdicts.is_readable) != 0)
        leaving.blocks += ids[lacks].tolist()
        leaving.without_others += int(np.count_nonzero(lacks & ~verdicts.is_readable))
        return list(ids[~is_decided].tolist())

    def _check_singly(self, node: DataNode, ids: list[BlockId], leaving: Leaving) -> Iterator[None]:
        for block_id in ids:
            self._check_block(node, block_id, leaving)
            if self._ends_step(cost_of(block_id)):
                yield

    def _ends_step(self, blocks: int) -> bool:
        """Counts visited blocks, and returns whether it is time to pause."""
        is_full = self._visited + blocks >= self._blocks.sizes.evaluated_blocks_step
        self._visited = 0 if is_full else self._visited + blocks
        return is_full

    def _check_node(self, node: DataNode) -> Iterator[None]:
        """Checks the node once. Every event that could make a finding wrong replaces the node's
        record in `_waiting`, which ends a check that has paused."""
        for walk in self._recheck, self._check_all:
            if (before := self._waiting.get(node)) is not None:
                is_current = partial(self._has_record, node, before)
                yield from steps_while(is_current, walk(node, before))

    def _has_record(self, node: DataNode, leaving: Leaving) -> bool:
        return self._waiting.get(node) is leaving

    def _recheck(self, node: DataNode, before: Leaving) -> Iterator[None]:
        """Drops blocks that have enough other replicas by now."""
        leaving, size = before.anew(), self._blocks.sizes.replica_batch
        for start in range(0, len(before.blocks), size):
            ids = np.array(before.blocks[start : start + size], np.int64)
            rows = self._redundancy.table.replica_rows(ids)
            verdicts = self._redundancy.judge.verdicts(rows[rows != NO_ROW])
            others = self._check_decided(node, verdicts, leaving)
            yield from self._check_singly(node, others, leaving)
            if self._ends_step(len(ids)):
                yield
        self._waiting[node] = leaving

    def _check_all(self, node: DataNode, before: Leaving) -> Iterator[None]:
        """Orders copies of all blocks that need some, unless such blocks are known. If no block
        needs any, the DataNode has left service."""
        if before.blocks:
            return
        # During a pause, a first report, a loss or the end of a write may concern rows that the
        # walk has passed. Open blocks are therefore checked before it too.
        was_known, losses = self._is_known(node), self._datanodes.lost_storage_count
        self._check_open(node, earlier := before.anew())
        yield from self._evaluate(node, leaving := before.anew())
        self._check_open(node, leaving)
        self._waiting[node] = leaving
        is_current = was_known and losses == self._datanodes.lost_storage_count
        if not (earlier.blocks or leaving.blocks) and is_current and self._is_known(node):
            del self._waiting[node]
            entering = node.admin_state == _States.ENTERING_MAINTENANCE
            self._set_state(node, _States.IN_MAINTENANCE if entering else _States.DECOMMISSIONED)
        if self._ends_step(2 * len(self._blocks.open)):
            yield

    def _check_open(self, node: DataNode, leaving: Leaving) -> None:
        """Checks the blocks that are being written to the node. This walk must not pause."""
        for row, construction in self._blocks.open.items():
            for replica in construction.replicas or construction.outdated:
                if replica.storage.node is node and not self._blocks.holds(row, replica.storage):
                    self._check_block(node, self._blocks.block_id(row), leaving)

    def _is_known(self, node: DataNode) -> bool:
        """Returns whether all replicas of the node are in the map. The replicas of a dead node are
        not, so it has left service only when no block at all needs copies
        (isNodeHealthyForDecommissionOrMaintenance)."""
        if not node.alive:
            lacking = self._redundancy.needed.count - self._redundancy.needed.misplaced_count
            return not lacking and not self._redundancy.pending.count
        if node.admin_state == _States.DECOMMISSION_INPROGRESS and self._redundancy.populating:
            # The node may have reported its newest replicas only to the previous active NameNode.
            for storage in node.storages.values():
                if not storage.failed:
                    storage.want_report_if_stale()
            return node.has_reported_since_failover
        return node.has_reported

    @restated_in("namenode.blocks.decommission.Decommission._check_decided")
    def _check_block(self, node: DataNode, block_id: BlockId, leaving: Leaving) -> None:
        """Adds the block to `leaving` if it lacks copies."""
        row = self._blocks.replica_row(block_id)
        if row == NO_ROW:  # The block was removed during a pause.
            return
        counts = self._redundancy.counts(row)
        if self._lacks_copies(node, row, counts):
            leaving.blocks.append(block_id)
            leaving.without_others += not (counts.live or self._has_enough_units(row))
            leaving.in_open_files += not self._blocks.is_complete(row)

    @restated_in("namenode.blocks.decommission.Decommission._check_decided")
    def _lacks_copies(self, node: DataNode, row: int, counts: ReplicaCounts) -> bool:
        """Returns whether a block has too few other replicas for the node to leave
        (DatanodeAdminManager.isSufficient)."""
        if not self._blocks.is_complete(row):
            return self._staying_writers(row) < self._settings.replication_min
        returns = node.admin_state == _States.ENTERING_MAINTENANCE
        if self._blocks.is_unit(row):
            return self._redundancy.groups.holds_back(row, returns=returns)
        return self._block_holds_back(
            counts.live,
            self._blocks.replication(row),
            self._redundancy.wanted(row, counts),
            returns=returns,
            is_misplaced=lambda: self._redundancy.is_misplaced_without(row, node),
        )

    def _block_holds_back(
        self,
        live: int,
        replication: int,
        wanted: int,
        *,
        returns: bool,
        is_misplaced: Callable[[], bool],
    ) -> bool:
        """Returns whether a complete replicated block keeps a DataNode from leaving service.
        `is_misplaced` says whether the block would lack a rack or upgrade domain without it."""
        if returns:
            return live < min(replication, self._settings.maintenance_min)
        if live >= wanted:
            return is_misplaced()
        return live < self._settings.default_replication

    def _has_enough_units(self, row: int) -> bool:
        """Returns whether the row is a unit of a group that is readable without leaving nodes."""
        if not (self._blocks.is_unit(row) and self._blocks.is_complete(row)):
            return False
        census = self._redundancy.census(self._blocks.owner(row))
        return census.live >= census.needed

    def _staying_writers(self, row: int) -> int:
        """Counts the DataNodes that stay and are known to have a block under construction. Hadoop
        overlooks replicas that are being written, and may lose the only one (HDFS-17658)."""
        written = [r.storage for r in self._blocks.open[row].replicas if r.reported]
        return sum(
            storage.node.in_service
            and not (storage.failed or self._datanodes.is_silent(storage.node))
            for storage in {*written, *self._blocks.good_holders(row)}
        )

    def blocking_files(self) -> frozenset[InodeId]:
        """Returns the files with blocks that keep a DataNode from leaving."""
        rows = (
            self._blocks.replica_row(block_id)
            for leaving in self._waiting.values()
            for block_id in leaving.blocks
        )
        return frozenset(self._blocks.inode_id(row) for row in rows if row != NO_ROW)

    # --- reports ---

    def is_held_by(self, block_id: BlockId) -> bool:
        """Returns whether this block or group keeps a DataNode from leaving."""
        blocks = self._blocks
        if not self._waiting or (owner := blocks.row(block_id)) == NO_ROW:
            return False
        for row in blocks.parts(owner):
            nodes = {storage.node for storage in blocks.holders(row)}
            if (written := blocks.open.get(row)) is not None:
                nodes.update(one.storage.node for one in written.replicas or written.outdated)
            for node in self._waiting.keys() & nodes:
                if self._lacks_copies(node, row, self._redundancy.counts(row)):
                    return True
        return False

    @property
    def leaving(self) -> Mapping[DataNode, Leaving]:
        """The DataNodes that are leaving, or going into maintenance."""
        return self._waiting

    def unheard(self) -> list[hdfs.DatanodeInfoProto]:
        """Returns the included DataNodes that have never registered. They count as dead."""
        if not self.lists.included:
            return []
        known = {(node.ip, node.xfer_port) for node in self._datanodes.nodes()}
        found = []
        for entry in self.lists.missing(known):
            port = entry.port or DEFAULT_PORTS[0]
            excluded = self.lists.excludes(entry.ip, port)
            found.append(
                hdfs.DatanodeInfoProto(
                    id=hdfs.DatanodeIDProto(
                        ipAddr=entry.ip,
                        hostName=entry.name or entry.ip,
                        datanodeUuid="",
                        xferPort=port,
                        infoPort=DEFAULT_PORTS[1],
                        ipcPort=DEFAULT_PORTS[2],
                    ),
                    location=DEFAULT_RACK,
                    adminState=_States.DECOMMISSIONED if excluded else _States.NORMAL,
                )
            )
        return found


def _batches(nodes: Sequence[DataNode], sizes: Sizes) -> Iterator[Numbers]:
    """Yields the rows of which these DataNodes have replicas."""

    def current() -> list[RowSet]:
        return [storage.rows for node in nodes for storage in node.storages.values()]

    return (np.array(rows, np.int64) for rows in RowSet.merged(current, sizes.replica_batch, sizes))


DEFAULT_PORTS = (9866, 9864, 9867)
"""The default ports of a DataNode for data, HTTP and RPC."""


def refusal(registration: datanode.DatanodeRegistrationProto) -> DisallowedDatanode:
    """Returns the error for a DataNode that is not in the list. The DataNode then stops serving
    this NameNode."""
    return DisallowedDatanode(
        "Datanode denied communication with namenode because the host is not in the include-list: "
        f"{describe(registration)}"
    )
