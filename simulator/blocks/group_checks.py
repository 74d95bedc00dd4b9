"""Driver. Compares the units on the disks of DataNodes with a new encoding of the written data.

- P8: a unit with valid checksums has the bytes of its index, parity included.
- P5: the last good copy of a unit is not deleted, even if the group is readable without it.
- P5: a decommissioned DataNode has no unit that the others lack, and each group is readable without
  the DataNodes in maintenance.
- P12: in the end, each unit is on one DataNode of its own, in as many racks as possible.
"""

from __future__ import annotations

import posixpath
from collections import Counter
from collections.abc import Collection
from weakref import WeakKeyDictionary

from hdfsd.base.ids import BlockId
from hdfsd.datanode.replicas.layout import FINALIZED, meta_name, parse_block_name
from hdfsd.namenode.blocks.blockmap import NO_ROW, BlockMap, BlockState
from hdfsd.namenode.blocks.repair.redundancy import MAINTENANCE
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.protocol.erasure.coder import encode
from hdfsd.protocol.erasure.layout import Layout, group_id, unit_index
from hdfsd.protocol.wire.checksum import META_HEADER_BYTES, ChunkChecksum
from hdfsd.protocol.wire.messages import hdfs
from simulator.blocks.checks import GONE, BlockChecker, GoodNodes, StoredReplica
from simulator.blocks.cluster import BlockCluster
from simulator.blocks.file_model import Damage, FileModel
from simulator.ports.file_pages import File


def encoded_units(layout: Layout, data: bytes) -> list[bytes]:
    """Returns the units of a group with this data, by index."""
    units, size = [b""] * layout.units, layout.cell_bytes
    for start in range(0, len(data), layout.stripe_bytes):
        cells = [data[at : at + size] for at in range(start, start + layout.stripe_bytes, size)]
        for index, cell in enumerate(cells + [bytes(one) for one in encode(layout, cells)]):
            units[index] += cell
    return units


class GroupChecker(BlockChecker):
    """The checker of a cluster whose files are all erasure-coded."""

    def __init__(self, cluster: BlockCluster, layout: Layout) -> None:
        super().__init__(cluster)
        self.layout = layout
        self.origins: dict[int, tuple[FileModel, int]] = {}
        """The file of each group and its offset there, by the group's id. Writers add them."""
        self.counts: Counter[str] = Counter()
        self._encoded: dict[tuple[int, int], list[bytes]] = {}
        self._heard = WeakKeyDictionary[NameNodeState, set[tuple[BlockId, str]]]()
        """The units, with their DataNodes, that each active NameNode has counted at some time."""

    # --- the disks ---

    def _has_right_bytes(self, node: str, unit_id: BlockId, data: bytes, blocks: BlockMap) -> bool:
        """Compares a unit of a complete group with the data, and reports a difference."""
        group = blocks.block(blocks.row(group_id(unit_id)))
        if (key := (group.block_id, group.num_bytes)) not in self._encoded:
            file, offset = self.origins[group.block_id]
            content = bytes(file.content[offset : offset + group.num_bytes])
            self._encoded[key] = encoded_units(self.layout, content)
        if data != self._encoded[key][index := unit_index(unit_id)]:
            self._report("P8", f"unit {index} of {group} on {node} has wrong bytes")
            return False
        return True

    def _is_good(self, replica: StoredReplica, blocks: BlockMap) -> bool:
        if not super()._is_good(replica, blocks):
            return False
        if (state := blocks.state(blocks.replica_row(replica.block_id))) != BlockState.COMPLETE:
            return state != BlockState.COMMITTED or f"/{FINALIZED}/" in replica.path
        data = bytes(replica.data.data)
        return bool(data) and self._has_right_bytes(replica.node, replica.block_id, data, blocks)

    def _is_readable(
        self, blocks: BlockMap, row: int, good: GoodNodes, without: Collection[str] = ()
    ) -> bool:
        """Returns whether the group of the unit in this row has enough good units."""
        group, layout = blocks.owner(row), self.layout
        needed = layout.data_units
        if blocks.is_complete(group):
            needed = layout.used_data_units(blocks.length(group))
        holders = (good.get(blocks.block_id(unit), set()) for unit in blocks.unit_rows(group))
        return sum(bool(nodes.difference(without)) for nodes in holders) >= needed

    def spare_units(self, blocks: BlockMap) -> list[StoredReplica]:
        """Returns the good copies of units whose complete groups are readable without them.
        A report names only the DataNode, so units of which it also has a leftover copy are left
        out."""
        good = self._good_nodes(blocks)
        stored = [replica for node in self._cluster.disks for replica in self.replicas_on(node)]
        copies = Counter((replica.node, replica.block_id) for replica in stored)
        return [
            replica
            for replica in stored
            if copies[replica.node, replica.block_id] == 1
            and replica.node in good.get(replica.block_id, ())
            and blocks.is_complete(row := blocks.replica_row(replica.block_id))
            and self._is_readable(blocks, row, {**good, replica.block_id: set()})
        ]

    def recoverable_bytes(self, group: BlockId) -> int:
        """Returns the length of the stripes that every unit of a group has, with checksums and the
        same generation stamp. The last is left out, because only some units prove it whole."""
        on_disks = (one for node in self._cluster.disks for one in self.replicas_on(node))
        units = [one for one in on_disks if group_id(one.block_id) == group]
        ids, stamps = {unit.block_id for unit in units}, {unit.gen_stamp for unit in units}
        if len(ids) < self.layout.units or len(stamps) > 1:
            return 0
        cell = self.layout.cell_bytes
        crcs = ChunkChecksum().crcs_bytes(cell)
        in_data = min(len(unit.data.data) // cell for unit in units)
        in_meta = min(len(unit.meta.data[META_HEADER_BYTES:]) // crcs for unit in units)
        return max(0, min(in_data, in_meta) - 1) * self.layout.stripe_bytes

    # --- safety ---

    def _renamed(self, node: str, source: str, target: str) -> None:
        unit_id = parse_block_name(posixpath.basename(source))
        if unit_id is None:
            return
        blocks = self._cluster.newest_state().blocks.blocks
        row = blocks.replica_row(unit_id)
        if row == NO_ROW or not blocks.is_complete(row):
            return
        if "/tmp/" in source and f"/{FINALIZED}/" in target:
            self._check_arrival(node, unit_id, target, blocks)

    def _check_arrival(self, node: str, unit_id: BlockId, path: str, blocks: BlockMap) -> None:
        """Checks a unit that was rebuilt or copied, before any NameNode learns of it."""
        others = self._good_nodes(blocks, unit_id).get(unit_id, set()) - {node}
        if not any(r.block_id == unit_id and r.path != path for r in self.replicas_on(node)):
            self.counts["copied units" if others else "rebuilt units"] += 1
            data = bytes(self._cluster.disks[node].file(path).data)
            self._has_right_bytes(node, unit_id, data, blocks)

    def _deleted(self, node: str, block_id: BlockId, path: str, file: File) -> None:
        blocks, unit_id = self._cluster.newest_state().blocks.blocks, block_id
        disk, row = self._cluster.disks[node], blocks.replica_row(unit_id)
        if row == NO_ROW or not blocks.is_complete(row) or f"/{FINALIZED}/" not in path:
            return
        meta_path = f"{posixpath.dirname(path)}/{meta_name(unit_id, blocks.gen_stamp(row))}"
        if disk.find(meta_path) is None:
            return  # The copy is outdated.
        meta = disk.file(meta_path)
        deleted = StoredReplica(node, unit_id, blocks.gen_stamp(row), path, meta_path, file, meta)
        if (
            self._is_good(deleted, blocks)
            and not self._good_nodes(blocks, unit_id)
            and not self._has_unknown_damage(unit_id)
            and not self.damage.get(blocks.inode_id(row), Damage()).is_lost
        ):
            self._report("P5", f"{node} deleted the last good copy of {self._name(blocks, row)}")

    def check(self) -> None:
        if (state := self._cluster.active_state()) is not None:
            blocks = state.blocks.blocks
            self._heard.setdefault(state, set()).update(
                (blocks.block_id(unit), storage.node.host)
                for group in blocks.rows()
                for unit in blocks.unit_rows(group)
                for storage in blocks.good_holders(unit)
            )
        super().check()

    def _check_gone(self, node: str, state: NameNodeState) -> None:
        blocks, nodes = state.blocks.blocks, state.blocks.datanodes.live()
        gone = {one.host: one.admin_state for one in nodes if one.admin_state in GONE}
        returns = gone[node] == hdfs.DatanodeInfoProto.IN_MAINTENANCE
        good, damaged = self._good_nodes(blocks), {group_id(one) for one, _ in self._counted_s}
        for unit_id, holders in good.items():
            row = blocks.replica_row(unit_id)
            if holders != {node} or not blocks.is_complete(row):
                continue
            # A unit whose report has never arrived counts as lost already, and is being rebuilt.
            is_known = (unit_id, node) in self._heard[state]
            if is_known and not returns and not any(one == unit_id for one, _ in self._counted_s):
                self._report("P5", f"{node} has left, but only it has {self._name(blocks, row)}")
            elif group_id(unit_id) not in damaged and not self._is_readable(
                blocks, row, good, gone
            ):
                name = self._name(blocks, row)
                self._report("P5", f"{node} may be switched off, but readers need its {name}")

    def _name(self, blocks: BlockMap, row: int) -> str:
        return f"unit {unit_index(blocks.block_id(row))} of {blocks.block(blocks.owner(row))}"

    # --- liveness ---

    def unfinished(self, state: NameNodeState) -> str:
        for name, server in self._cluster.namenodes.items():
            if server.state is not None and server.state.blocks.safe_mode.active:
                return f"{name} is still in safe mode"
        return super().unfinished(state)

    def _unfinished_block(self, state: NameNodeState, row: int, good: GoodNodes) -> str:
        blocks, live = state.blocks.blocks, state.blocks.datanodes.live()
        in_service = {node.host for node in live if node.in_service}
        resting = {node.host for node in live if node.admin_state in MAINTENANCE}
        places: list[str] = []
        for unit in filter(blocks.length, blocks.unit_rows(row)):
            counted = {storage.node.host for storage in blocks.good_holders(unit)}
            if bad := counted - good.get(blocks.block_id(unit), set()):
                return f"the bad copy of {self._name(blocks, unit)} on {min(bad)} counts as good"
            staying = sorted(counted & in_service or counted & resting)
            if not staying or len(counted & in_service) > 1 or unit in blocks.corrupt:
                corrupt = " and a corrupt one" if unit in blocks.corrupt else ""
                return f"{self._name(blocks, unit)} has copies on {staying}{corrupt}"
            places.append(staying[0])
        return self._misplacement(str(blocks.block(row)), places, in_service)

    def _misplacement(self, group: str, places: list[str], in_service: Collection[str]) -> str:
        if not set(places) <= set(in_service):
            return ""  # A unit in maintenance keeps its place.
        if len(set(places)) < len(places):
            return f"{group} has two units on one DataNode: {places}"
        if self._racks_of(places) < min(len(places), self._racks_of(in_service)):
            return f"{group} is in too few racks: {places}"
        return ""
