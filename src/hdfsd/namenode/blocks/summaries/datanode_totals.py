"""Core. Sums over all DataNodes, for monitoring: counts by state, capacity, usage by storage type.

As in Hadoop's DatanodeStats, only DataNodes in service count for capacity and usage.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Generator
from dataclasses import dataclass, field

from hdfsd.base.java.formats import percentage
from hdfsd.namenode.blocks.blockmap import WrittenReplica
from hdfsd.namenode.blocks.datanodes import DataNode
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.protocol.wire.messages import hdfs


@dataclass(slots=True)
class Space:
    """The space in bytes on one type of storage, or on all types."""

    capacity: int = 0
    used: int = 0
    remaining: int = 0
    non_dfs_used: int = 0
    block_pool_used: int = 0
    nodes: int = 0
    load: int = 0
    """The number of data transfer connections of these DataNodes."""

    def include(self, other: Space) -> None:
        self.capacity += other.capacity
        self.used += other.used
        self.remaining += other.remaining
        self.non_dfs_used += other.non_dfs_used
        self.block_pool_used += other.block_pool_used


def space_of(node: DataNode) -> dict[int, Space]:
    """Returns the space of a node, by storage type."""
    found: dict[int, Space] = {}
    for storage in node.storages.values():
        space = found.get(storage.storage_type)
        if space is None:
            space = found[storage.storage_type] = Space(nodes=1, load=node.xceivers)
        space.capacity += storage.capacity
        space.used += storage.dfs_used
        space.remaining += storage.remaining
        space.non_dfs_used += storage.non_dfs_used
        space.block_pool_used += storage.block_pool_used
    return found


@dataclass(slots=True)
class DataNodeTotals:
    space: Space = field(default_factory=Space)
    """The space of the DataNodes in service."""
    by_type: dict[int, Space] = field(default_factory=dict)
    live: int = 0
    dead: int = 0
    """The number of dead DataNodes, including listed ones that have never registered."""
    stale: int = 0
    """The number of live DataNodes without a recent heartbeat."""
    suspected: int = 0
    in_service: int = 0
    load: int = 0
    cache_capacity: int = 0
    cache_used: int = 0
    deletions: int = 0
    """The number of deletions that have not been sent to DataNodes yet."""
    volume_failures: int = 0
    capacity_lost: int = 0
    stale_storages: int = 0
    open_on_one_node: int = 0
    """The number of open blocks that should have several replicas, and have only one."""
    open_unreadable: int = 0
    """The number of open blocks whose replicas are all damaged or on silent DataNodes."""
    open_damaged: list[int] = field(default_factory=list)
    """The inode ids of those unreadable open blocks that have a damaged replica."""
    states: Counter[tuple[int, bool]] = field(default_factory=Counter)
    """The number of DataNodes, by administrative state and by whether they are live."""
    versions: Counter[str] = field(default_factory=Counter)
    usages: list[float] = field(default_factory=list)
    """The used percentage of each DataNode in service."""

    def state(self, state: hdfs.DatanodeInfoProto.AdminState, *, live: bool | None = None) -> int:
        """Counts the DataNodes in a state. If `live` is None, both live and dead ones count."""
        chosen = (True, False) if live is None else (live,)
        return sum(self.states[state, one] for one in chosen)

    def add(self, node: DataNode, *, stale: bool) -> None:
        self.states[node.admin_state, node.alive] += 1
        self.deletions += len(node.invalidate)
        if not node.alive:
            self.dead += 1
            return
        self.live += 1
        self.stale += stale
        self.suspected += node.suspect
        self.load += node.xceivers
        self.cache_capacity += node.cache_capacity
        self.cache_used += node.cache_used
        self.volume_failures += node.failed_volumes
        self.capacity_lost += node.capacity_lost
        self.stale_storages += sum(storage.contents_stale for storage in node.storages.values())
        self.versions[node.software_version] += 1
        if node.in_service:
            self._add_space(node)

    def _add_space(self, node: DataNode) -> None:
        self.in_service += 1
        own = Space()
        for kind, space in space_of(node).items():
            own.include(space)
            total = self.by_type.setdefault(kind, Space())
            total.include(space)
            total.nodes += 1
            total.load += space.load
        self.space.include(own)
        self.usages.append(percentage(own.used, own.capacity, empty=100.0))


def node_totals(blocks: BlockManager, now_ms: int) -> Generator[None, None, DataNodeTotals]:
    """Sums up all DataNodes. It works in steps, because there may be thousands."""
    datanodes, totals = blocks.datanodes, DataNodeTotals(dead=len(blocks.decommission.unheard()))
    for number, node in enumerate(datanodes.nodes(), 1):
        if not node.disallowed:
            totals.add(node, stale=datanodes.is_stale(node, now_ms))
        if number % datanodes.sizes.summed_nodes_step == 0:
            yield
    return totals


def totals_of(blocks: BlockManager, now_ms: int) -> Generator[None, None, DataNodeTotals]:
    """Works like `node_totals`, but also examines all open blocks."""
    totals = yield from node_totals(blocks, now_ms)
    for number, row in enumerate(list(blocks.blocks.open) if blocks.lifecycle.active else (), 1):
        totals.open_on_one_node += _is_open_on_one_node(blocks, row)
        if replicas := _unreadable_replicas(blocks, row):
            totals.open_unreadable += 1
            if any(replica.is_damaged for replica in replicas):
                totals.open_damaged.append(blocks.blocks.inode_id(row))
        if number % blocks.blocks.sizes.surveyed_blocks_step == 0:
            yield
    return totals


def _is_open_on_one_node(blocks: BlockManager, row: int) -> bool:
    """Counts only the replicas that a reader could get now. The block may be complete by now."""
    table = blocks.blocks
    if row not in table.open or row in table.layouts or table.replication(row) < 2:
        return False
    return sum(blocks.datanodes.is_heard(one.node) for one in table.present(row)) == 1


def _unreadable_replicas(blocks: BlockManager, row: int) -> list[WrittenReplica]:
    """Returns the damaged and silent replicas of an open block or group, if too few others are
    left for a reader. A block that merely has no replica may never have been written."""
    table, is_heard = blocks.blocks, blocks.datanodes.is_heard
    if row not in table.open or table.is_unit(row):
        return []
    lost = []
    for part in table.parts(row):
        replicas = table.open[part].replicas
        bad = [one for one in replicas if one.is_damaged or not is_heard(one.storage.node)]
        if bad and {one.storage for one in bad}.issuperset(table.present(part)):
            lost.append(bad)
    layout = table.layout(row)
    is_unreadable = len(lost) > (layout.parity_units if layout else 0)
    return [replica for bad in lost for replica in bad] if is_unreadable else []
