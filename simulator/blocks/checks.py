"""Driver. Compares the disks of DataNodes with what the NameNodes believe.

- P5: the last good replica of a block is not deleted, and a DataNode is not decommissioned or in
  maintenance while it has the only one.
- P5: no deletion, such as that after a move, leaves a block with too few good replicas or racks.
- P8: no good replica is marked corrupt.
- R1: a recovery finalizes no replica that was torn or damaged before the recovery began.
- P12: `unfinished` names the work that remains after all faults have ended.
- S2, P22: `undeleted` names what is left of deleted files.

The checker reads the files itself. It also records which files the faults have damaged, because no
system can keep a promise whose last replica is destroyed. An unfinished replica that is merely torn
is not destroyed, because it still has its synced bytes.
"""

from __future__ import annotations

import posixpath
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from functools import partial

from hdfsd.base.ids import Block, BlockId
from hdfsd.datanode.replicas import layout
from hdfsd.namenode.blocks.blockmap import NO_ROW, BlockMap
from hdfsd.namenode.blocks.repair.redundancy import MAINTENANCE
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.protocol.wire.checksum import ChunkChecksum
from hdfsd.protocol.wire.messages import hdfs
from simulator.blocks.cluster import BlockCluster
from simulator.blocks.file_model import Damage
from simulator.deletion_checks import unfinished_deletion
from simulator.ports.file_pages import SECTOR_BYTES, File

NEWS_S = 5.0
"""How long a command may be under way that a NameNode gave before it learned of some damage."""
GONE = (hdfs.DatanodeInfoProto.DECOMMISSIONED, hdfs.DatanodeInfoProto.IN_MAINTENANCE)
_CHECKSUM = ChunkChecksum()
GoodNodes = dict[BlockId, set[str]]
"""The DataNodes with a good replica, for each block that has one."""


@dataclass(frozen=True, slots=True)
class StoredReplica:
    """The two files of a replica on a working volume."""

    node: str
    block_id: BlockId
    gen_stamp: int
    path: str
    meta_path: str
    data: File
    meta: File
    is_readable: bool = True

    def state(self) -> tuple[str, str, bytes, bytes]:
        """Returns the names and the content of both files as they are now."""
        return self.path, self.meta_path, bytes(self.data.data), bytes(self.meta.data)

    def condition(self) -> tuple[object, ...]:
        """Returns `state` and all that a fault can change behind the page cache."""
        stored = (bytes(file.on_device().data) for file in (self.data, self.meta))
        return *self.state(), *stored, self.is_readable

    def has_first_chunk(self) -> bool:
        """Returns whether the first checksum fits any beginning of the data."""
        data, header = bytes(self.data.data[:SECTOR_BYTES]), _CHECKSUM.meta_header()
        starts = (header + _CHECKSUM.crcs(data[:end]) for end in range(len(data), 0, -1))
        return any(map(self.meta.data.startswith, starts))

    def matches_checksums(self) -> bool:
        expected = _CHECKSUM.meta_header() + _CHECKSUM.crcs(bytes(self.data.data))
        return self.is_readable and self.meta.data == expected


def _has_bad_sector(file: File) -> bool:
    return any(sector * SECTOR_BYTES < len(file.data) for sector in file.bad_sectors)


class BlockChecker:
    def __init__(self, cluster: BlockCluster, replication_min: int = 1) -> None:
        """`replication_min` is the lowest replication that any file of the run has."""
        self._replication_min = replication_min
        self._cluster = cluster
        self._report = cluster.checker.report_violation
        self.damage: dict[int, Damage] = {}
        """The damage that faults have caused to each file, by inode id."""
        self.spoiled: dict[File, None] = {}
        """The block files of replicas that a fault has destroyed or made."""
        self._damaged_at: dict[File, int] = {}
        """The newest generation stamp at the time of each replica's last fault, by block file."""
        self._hurt: set[File] = set()
        self._counted_s: dict[tuple[BlockId, str], float] = {}
        """The damaged replicas, and when an active NameNode last counted each of them as good."""
        self._gone: dict[str, None] = {}
        for name, disk in cluster.disks.items():
            disk.on_rename = partial(self._check_rename, name)
            disk.on_unlink = partial(self._check_unlink, name)
            disk.while_losing_pages = partial(self.while_damaging, name, by_power=True)

    # --- the disks ---

    def replicas_on(self, node: str) -> Iterator[StoredReplica]:
        """Yields the replicas of a DataNode, also those whose two files a crash has separated."""
        disk = self._cluster.disks[node]
        metas, blocks = [], {}
        for path, file in disk.files():
            volume, _, rest = path.partition("/current/")
            if volume in disk.failed_volumes or "/tmp/" in rest:
                continue
            if meta := layout.parse_meta_name(posixpath.basename(path)):
                metas.append((volume, *meta, path, file))
            else:
                blocks[path] = blocks[f"{volume}:{posixpath.basename(path)}"] = path, file
        for volume, block_id, stamp, meta_path, file in metas:
            name = layout.block_name(block_id)
            beside = posixpath.join(posixpath.dirname(meta_path), name)
            if found := blocks.get(beside) or blocks.get(f"{volume}:{name}"):
                path, data = found
                is_bad = any(_has_bad_sector(one) or one in disk.bad_inodes for one in (data, file))
                yield StoredReplica(node, block_id, stamp, path, meta_path, data, file, not is_bad)

    def _good_nodes(self, blocks: BlockMap, only: BlockId | None = None) -> GoodNodes:
        """Reads the replicas of all blocks, or of `only`."""
        found: GoodNodes = {}
        for node in self._cluster.disks:
            for replica in self.replicas_on(node):
                if only in (None, replica.block_id) and self._is_good(replica, blocks):
                    found.setdefault(replica.block_id, set()).add(node)
        return found

    def _is_good(self, replica: StoredReplica, blocks: BlockMap) -> bool:
        row = blocks.replica_row(replica.block_id)
        if row == NO_ROW or replica.gen_stamp < blocks.gen_stamp(row):
            return False
        if not blocks.is_complete(row):
            # A replica that a power failure has emptied must not replace a damaged one (R2).
            is_hurt = self.damage.get(blocks.inode_id(row), Damage()).is_hurt
            is_void = is_hurt and replica.data in self._damaged_at and not replica.has_first_chunk()
            return replica.data not in self.spoiled and not is_void
        return (
            replica.gen_stamp == blocks.gen_stamp(row)
            and len(replica.data.data) == blocks.length(row)
            and replica.matches_checksums()
            and f"/{layout.FINALIZED}/" in replica.path
        )

    # --- damage ---

    def while_damaging(self, node: str, fault: Callable[[], None], *, by_power: bool) -> None:
        """Runs a fault, and records every replica of the DataNode that it has changed."""
        before = [(replica, replica.condition()) for replica in self.replicas_on(node)]
        fault()
        after = {replica.data: replica for replica in self.replicas_on(node)}
        conditions = {replica.condition() for replica in self.replicas_on(node)}
        for replica, condition in before:
            if condition not in conditions:
                self._record(replica, after.get(replica.data), by_power=by_power)
        self._find_losses(self._cluster.newest_state().blocks.blocks)

    def _record(self, old: StoredReplica, new: StoredReplica | None, *, by_power: bool) -> None:
        state = self._cluster.newest_state()
        blocks, is_second = state.blocks.blocks, old.data in self._damaged_at
        self._damaged_at[old.data] = state.namespace.gen_stamp
        self._counted_s[old.block_id, old.node] = self._cluster.world.loop.time()
        if new is not None and not by_power:
            self._hurt.add(old.data)
        row = blocks.replica_row(old.block_id)
        is_truncated = row in blocks.open and blocks.open[row].truncate_to is not None
        is_finalized = is_truncated or f"/{layout.FINALIZED}/" in old.meta_path
        # A torn unit has no synced bytes, and a finalized replica may be refused as a whole.
        if not by_power or old.block_id < 0 or is_finalized:
            self.spoiled[old.data] = None
        if row != NO_ROW:
            damage = self.damage.setdefault(blocks.inode_id(row), Damage())
            damage.is_torn |= by_power
            damage.has_torn_finished_block |= by_power and is_finalized
            damage.has_lost_volume |= not by_power and new is None
            damage.is_hurt |= not by_power
            if not blocks.is_complete(row):
                damage.may_shrink |= by_power
                damage.may_vanish |= is_second and old.data in self._hurt

    def _find_losses(self, blocks: BlockMap) -> None:
        damaged = [blocks.replica_row(block_id) for block_id, _ in self._counted_s]
        good = self._good_nodes(blocks) if any(row != NO_ROW for row in damaged) else {}
        for row in damaged:
            if row != NO_ROW and not self._is_readable(blocks, row, good):
                self.damage.setdefault(blocks.inode_id(row), Damage()).is_lost = True

    def _is_readable(self, blocks: BlockMap, row: int, good: GoodNodes) -> bool:
        return blocks.block_id(row) in good

    def _has_unknown_damage(self, block_id: BlockId) -> bool:
        """Returns whether a current command may rely on a damaged replica of the block."""
        recent_s = self._cluster.world.loop.time() - NEWS_S
        return any(one == block_id and at > recent_s for (one, _), at in self._counted_s.items())

    # --- safety ---

    def _check_rename(self, node: str, source: str, target: str) -> None:
        self._renamed(node, source, target)
        meta = layout.parse_meta_name(posixpath.basename(target))
        if meta is None or not self._damaged_at or f"/{layout.FINALIZED}/" not in target:
            return
        blocks, (block_id, stamp) = self._cluster.newest_state().blocks.blocks, meta
        row = blocks.replica_row(block_id)
        construction = None if row == NO_ROW else blocks.open.get(blocks.owner(row))
        if construction is None or construction.recovery_id != stamp:
            return
        for replica in self.replicas_on(node):
            is_known = self._damaged_at.get(replica.data, stamp) < stamp
            if replica.meta_path == target and is_known and not replica.matches_checksums():
                self._report("R1", f"a recovery has finalized the bad replica {target} on {node}")

    def _renamed(self, node: str, source: str, target: str) -> None:
        block_id = layout.parse_block_name(posixpath.basename(source))
        if block_id is None:
            return
        current, is_finalized, _ = target.partition(f"/{layout.FINALIZED}/")
        if is_finalized and self._cluster.disks[node].find(f"{current}/replicas") is not None:
            self._report("P11", f"Hadoop would believe the outdated {current}/replicas on {node}")

    def _check_unlink(self, node: str, path: str, file: File) -> None:
        """Checks the deletion of a replica, which begins with that of its block file."""
        block_id = layout.parse_block_name(posixpath.basename(path))
        places = (f"/{layout.CURRENT}/{one}/" for one in (layout.FINALIZED, layout.RBW))
        if block_id is not None and any(place in path for place in places):
            self._deleted(node, block_id, path, file)

    def _deleted(self, node: str, block_id: BlockId, path: str, file: File) -> None:
        self._check_deletion(node, block_id, file)
        if self._cluster.racks:
            self._check_remaining(node, block_id, path)

    def _check_deletion(self, node: str, block_id: BlockId, file: File) -> None:
        blocks = self._cluster.newest_state().blocks.blocks
        row = blocks.replica_row(block_id)
        if row == NO_ROW or not file.data or self._good_nodes(blocks, block_id):
            return
        if row in blocks.open and blocks.open[row].copy_of is not None:
            return  # A repeated truncation replaces its earlier copy.
        damage = self.damage.setdefault(blocks.inode_id(row), Damage())
        if damage.is_lost or self._has_unknown_damage(block_id):
            damage.is_lost = True
        elif blocks.is_complete(row) or blocks.length(row):
            self._report("P5", f"{node} deleted the last good replica of {blocks.block(row)}")

    def _check_remaining(self, node: str, block_id: BlockId, source: str) -> None:
        """Checks the replicas and racks that remain when an undamaged block loses a replica."""
        blocks = self._cluster.newest_state().blocks.blocks
        row = blocks.replica_row(block_id)
        if row == NO_ROW or not blocks.is_complete(row) or f"/{layout.FINALIZED}/" not in source:
            return
        block = blocks.block(row)
        meta = f"{posixpath.dirname(source)}/{layout.meta_name(block_id, block.gen_stamp)}"
        is_damaged = any(one == block_id for one, _ in self._counted_s)
        if is_damaged or self._cluster.disks[node].find(meta) is None:
            return
        left = self._good_nodes(blocks, block_id).get(block_id, set())
        if node in left:
            return  # The replica has moved to another volume.
        if len(left) < self._replication_min:
            self._report("P5", f"{node} deleted {block}, which has only {len(left)} good replicas")
        elif self._racks_of(left) < min(self._racks_of({node, *left}), self._replication_min, 2):
            self._report("P5", f"{node} deleted {block}, which is now in only one rack")

    def _racks_of(self, nodes: Iterable[str]) -> int:
        return len({self._cluster.racks.get(node) for node in nodes})

    def check(self) -> None:
        """Checks the invariants that must hold at every moment. The run calls it periodically."""
        state = self._cluster.active_state()
        if state is None:
            return
        blocks = state.blocks.blocks
        self._find_losses(blocks)
        for block_id, node in self._counted_s:
            row = blocks.replica_row(block_id)
            if row != NO_ROW and (
                not blocks.is_complete(row)
                or node in (s.node.host for s in blocks.good_holders(row))
            ):
                self._counted_s[block_id, node] = self._cluster.world.loop.time()
        for row in blocks.corrupt:
            self._check_marks(blocks, row)
        gone = [n.host for n in state.blocks.datanodes.live() if n.admin_state in GONE]
        for node in gone:
            if node not in self._gone:
                self._check_gone(node, state)
        self._gone = dict.fromkeys(gone)

    def _check_marks(self, blocks: BlockMap, row: int) -> None:
        block = blocks.block(row)
        for storage in blocks.holders(row):
            mark, node = blocks.corrupt_mark(row, storage), storage.node.host
            if mark is None or mark.gen_stamp != block.gen_stamp:
                continue
            if (block.block_id, node) not in self._counted_s and self._has_good(
                node, block, blocks
            ):
                why = mark.reason.value
                self._report(
                    "P8", f"the good replica of {block} on {node} is marked corrupt: {why}"
                )

    def _has_good(self, node: str, block: Block, blocks: BlockMap) -> bool:
        replicas = (r for r in self.replicas_on(node) if r.block_id == block.block_id)
        return any(self._is_good(replica, blocks) for replica in replicas)

    def _check_gone(self, node: str, state: NameNodeState) -> None:
        damaged = {block_id for block_id, _ in self._counted_s}
        for block_id, nodes in self._good_nodes(state.blocks.blocks).items():
            if nodes == {node} and block_id not in damaged:
                self._report("P5", f"{node} may be switched off, but only it has blk_{block_id}")

    # --- liveness ---

    def unfinished(self, state: NameNodeState) -> str:
        """Describes the first piece of work that the active NameNode has not finished."""
        manager, blocks = state.blocks, state.blocks.blocks
        live = {node.host: node for node in manager.datanodes.live()}
        if missing := [name for name in self._cluster.disks if name not in live]:
            return f"{missing[0]} is not live"
        for node in manager.decommission.leaving:
            return f"{node.host} is still leaving"
        good = self._good_nodes(blocks)
        for row in blocks.rows():
            if not blocks.is_complete(row):
                return f"{blocks.block(row)} is {blocks.state(row).name}"
            if obstacle := self._unfinished_block(state, row, good):
                return obstacle
        return ""

    def undeleted(self, state: NameNodeState) -> str:
        """Describes the first thing that is deleted, but still on a NameNode or a disk."""
        for name in self._cluster.layout.namenodes:
            other = self._cluster.state_of(name)
            if other is not None and (obstacle := unfinished_deletion(other)):
                return f"in {name}, {obstacle}"
        for node in self._cluster.disks:
            for replica in self.replicas_on(node):
                if state.blocks.blocks.replica_row(replica.block_id) == NO_ROW:
                    return f"P22: {node} keeps {replica.meta_path} of a deleted block"
        return ""

    def leftover(self, state: NameNodeState) -> str:
        """Describes the first replica on a disk that the active NameNode does not count (P22)."""
        blocks = state.blocks.blocks
        for node in self._cluster.disks:
            seen = set()
            for replica in self.replicas_on(node):
                row = blocks.replica_row(replica.block_id)
                holders = [] if row == NO_ROW else [one.node.host for one in blocks.holders(row)]
                if node not in holders or replica.block_id in seen:
                    return f"P22: {node} keeps {replica.meta_path}, which no NameNode counts"
                seen.add(replica.block_id)
        return ""

    def _unfinished_block(self, state: NameNodeState, row: int, good: GoodNodes) -> str:
        manager, blocks = state.blocks, state.blocks.blocks
        live = manager.datanodes.live()
        in_service = {node.host for node in live if node.in_service}
        staying = in_service | {node.host for node in live if node.admin_state in MAINTENANCE}
        block, counts = blocks.block(row), manager.redundancy.counts(row)
        counted = {storage.node.host for storage in blocks.good_holders(row)}
        if bad := counted - good.get(block.block_id, set()):
            return f"the bad replica of {block} on {min(bad)} counts as good"
        wanted = min(manager.redundancy.wanted(row, counts), len(in_service))
        corrupt = {one.node.host for one in blocks.holders(row) if blocks.is_corrupt(row, one)}
        if len(in_service) < blocks.replication(row):
            corrupt &= in_service  # The others stay until a DataNode can take their replacement.
        if not wanted <= counts.live <= blocks.replication(row) or corrupt:
            return f"{block} should have {wanted} replicas: {counts}"
        # A replica in maintenance keeps its place, so its rack counts.
        if self._racks_of(counted & staying) < min(wanted, self._racks_of(in_service), 2):
            return f"{block} stays in one rack"
        return ""
