"""Core. The replicas of one block by their states, as Hadoop's reports name them.

Sources: BlockManager.countNodes and createLocatedBlock, NamenodeFsck.getReplicaInfo.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from hdfsd.namenode.blocks.datanodes import DataNode, Storage
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.blocks.placement.verdict import shortfall, violation
from hdfsd.namenode.fsck.options import FsckOptions
from hdfsd.protocol.wire.messages import hdfs

_States = hdfs.DatanodeInfoProto
_LEAVING = {
    _States.DECOMMISSIONED: "DECOMMISSIONED",
    _States.DECOMMISSION_INPROGRESS: "DECOMMISSIONING",
}
_IN_MAINTENANCE = {
    _States.ENTERING_MAINTENANCE: "ENTERING MAINTENANCE",
    _States.IN_MAINTENANCE: "IN MAINTENANCE",
}


@dataclass(slots=True)
class ReplicaStates:
    """How many replicas of a block, or units of a block group, are in which state."""

    live: int = 0
    decommissioned: int = 0
    decommissioning: int = 0
    entering_maintenance: int = 0
    in_maintenance: int = 0
    corrupt: int = 0
    excess: int = 0
    stale: int = 0
    """The replicas on storages that have not sent a full report since the last failover. They are
    counted in the fields above too."""
    redundant: int = 0
    """The further live copies of units. As in Hadoop, a unit counts only once as live or as
    decommissioning."""
    needed: int = 1
    """The number of replicas or different units that a reader needs."""
    units: int | None = None
    """The number of different units with a readable copy; None for a replicated block."""

    @property
    def available(self) -> int:
        """Returns `readable` without the copies of a unit that another one makes useless."""
        return self.readable if self.units is None else self.units

    @property
    def is_lost(self) -> bool:
        return self.available < self.needed

    def add_unit(self, unit: ReplicaStates) -> None:
        self.units = (self.units or 0) + (unit.readable > 0)
        self.live += unit.live > 0
        self.redundant += max(0, unit.live - 1)
        self.decommissioning += unit.decommissioning > 0 and not unit.live
        self.decommissioned += unit.decommissioned
        self.entering_maintenance += unit.entering_maintenance
        self.in_maintenance += unit.in_maintenance
        self.corrupt += unit.corrupt
        self.excess += unit.excess
        self.stale += unit.stale

    @property
    def readable(self) -> int:
        """Returns the number of replicas that are neither corrupt nor surplus."""
        return (
            self.live
            + self.decommissioned
            + self.decommissioning
            + self.entering_maintenance
            + self.in_maintenance
        )


class Replicas:
    """Answers questions about the blocks of a NameNode, by their rows in the block map."""

    def __init__(self, manager: BlockManager, now_ms: int) -> None:
        self._manager = manager
        self._blocks = manager.blocks
        self._redundancy = manager.redundancy
        self._now_ms = now_ms
        live = [node.location for node in manager.datanodes.live()]
        self.live_nodes = len(live)
        self.racks = len(set(live))
        self._policy = manager.settings.placement
        self._ec_policy = manager.settings.ec_placement
        self._rack_count = manager.datanodes.index.rack_count

    # ---- numbers

    def states(self, row: int) -> ReplicaStates:
        """Returns the numbers of replicas by state."""
        states = ReplicaStates()
        if (layout := self._blocks.layout(row)) is not None:
            states.needed, states.units = layout.used_data_units(self._blocks.length(row)), 0
            for unit in filter(self._blocks.is_stored, self._blocks.unit_rows(row)):
                states.add_unit(self.states(unit))
            return states
        excess = self._redundancy.excess_storages(self._blocks.block_id(row))
        for storage in self._blocks.holders(row):
            if storage.failed or storage.read_only:
                continue
            if self._blocks.is_corrupt(row, storage):
                states.corrupt += 1
            elif storage.node.in_service:
                if storage.index in excess:
                    states.excess += 1
                else:
                    states.live += 1
            else:
                _count_leaving(states, storage.node)
            states.stale += storage.contents_stale
        return states

    def are_sound(self, row: int, replication: int) -> bool:
        """Returns whether a block is complete and has exactly this many replicas, all live and well
        placed. For a group they must be its different units. Returns False for NO_ROW."""
        blocks = self._blocks
        if row < 0 or not blocks.is_complete(row):
            return False
        is_group, excess = blocks.layouts.numbers[row] != 0, self._redundancy.excess
        nodes = []
        for part in blocks.unit_rows(row) if is_group else (row,):
            found = blocks.holders(part)
            if len(found) != (blocks.is_stored(part) if is_group else replication):
                return False
            if part in blocks.corrupt or (excess.count and excess.storages(blocks.block_id(part))):
                return False
            for storage in found:
                if not storage.node.in_service or storage.failed or storage.read_only:
                    return False
                nodes.append(storage.node)
        policy = self._ec_policy if is_group else self._policy
        return not any(shortfall(policy, nodes, replication, self._rack_count))

    # ---- places

    def readable_at(self, row: int) -> tuple[list[Storage], bool]:
        """Returns the storages where clients can read a block, and whether it is corrupt: all of
        its replicas are, or a group is lost and some of its units are. In that case the corrupt
        replicas are returned too."""
        blocks = self._blocks
        if blocks.layout(row) is None:
            corrupt = 0 < len(blocks.corrupt.get(row, ())) == len(blocks.holders(row))
        else:
            corrupt = any(map(blocks.corrupt.get, blocks.parts(row))) and self.states(row).is_lost
        found = [
            storage
            for part in blocks.parts(row)
            for storage in blocks.holders(part)
            if not storage.failed
            and (corrupt or not blocks.is_corrupt(part, storage))
            and (storage.node.in_service or storage.node.admin_state != _States.IN_MAINTENANCE)
        ]
        return found, corrupt

    def expected_at(self, row: int) -> list[Storage]:
        """Returns the storages that a block is being written to, or those that hold a complete
        block."""
        blocks = self._blocks
        return [storage for part in blocks.parts(row) for storage in blocks.expected(part)]

    def rack_error(
        self, storages: Sequence[Storage], replication: int, *, striped: bool = False
    ) -> str | None:
        """Returns an error text if the replicas are in too few racks or upgrade domains, and
        otherwise None."""
        nodes, policy = [s.node for s in storages], self._ec_policy if striped else self._policy
        return violation(policy, nodes, replication, self._rack_count)

    # ---- texts

    def describe(self, row: int, options: FsckOptions) -> str:
        """Formats the locations of a block in brackets, as the options request. Returns "" if they
        request no locations."""
        if not options.shows_replicas:
            return ""
        blocks = self._blocks
        names_units = blocks.layout(row) is not None and blocks.is_complete(row)
        shown = [
            (f"blk_{blocks.block_id(part)}:" if names_units else "")
            + self._describe(part, storage, options)
            for part in blocks.parts(row)
            for storage in blocks.expected(part)
        ]
        return f"  [{', '.join(shown)}]"

    def _describe(self, row: int, storage: Storage, options: FsckOptions) -> str:
        node = storage.node
        if options.racks:
            text = f"{node.location}/{node.xfer_address}"
        else:
            kind = storage_type_name(storage)
            text = f"DatanodeInfoWithStorage[{node.xfer_address},{storage.storage_id},{kind}]"
        if options.upgrade_domains:
            text += f"(ud={node.upgrade_domain or 'undefined'})"
        if options.replica_details:
            text += f"({self.state_of(row, storage, maintenance=options.maintenance)})"
        return text

    def state_of(self, row: int, storage: Storage, *, maintenance: bool) -> str:
        """Returns the state of one replica for -replicaDetails. Maintenance states are shown only
        with `maintenance`."""
        leaving = leaving_state(storage.node, maintenance=maintenance)
        if leaving is not None:
            return leaving
        if self._blocks.is_corrupt(row, storage):
            return "CORRUPT"
        if self.is_excess(row, storage):
            return "EXCESS"
        if self.is_stale(storage.node):
            return "STALE_NODE"
        return "STALE_BLOCK_CONTENT" if storage.contents_stale else "LIVE"

    def is_excess(self, row: int, storage: Storage) -> bool:
        return storage.index in self._redundancy.excess_storages(self._blocks.block_id(row))

    def is_stale(self, node: DataNode) -> bool:
        return self._manager.datanodes.is_stale(node, self._now_ms)


def storage_type_name(storage: Storage) -> str:
    """Returns the name of a storage's type, such as `DISK` or `SSD`."""
    return hdfs.StorageTypeProto.Name(storage.storage_type)


def leaving_state(node: DataNode, *, maintenance: bool) -> str | None:
    """Returns the state of a DataNode that is leaving the cluster, or None for any other."""
    if node.in_service:
        return None
    found = _LEAVING.get(node.admin_state)
    return _IN_MAINTENANCE.get(node.admin_state) if found is None and maintenance else found


def _count_leaving(states: ReplicaStates, node: DataNode) -> None:
    match node.admin_state:
        case _States.DECOMMISSIONED:
            states.decommissioned += 1
        case _States.DECOMMISSION_INPROGRESS:
            states.decommissioning += 1
        case _States.ENTERING_MAINTENANCE if node.alive:
            states.entering_maintenance += 1
        case _:
            states.in_maintenance += 1
