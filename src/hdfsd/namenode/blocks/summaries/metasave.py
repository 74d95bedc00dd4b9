"""Core. The text of `dfsadmin -metasave`: all work on blocks, and all DataNodes, in Hadoop's form.

Behaviour: Hadoop's FSNamesystem.metaSave, BlockManager.metaSave and DatanodeInfo.dumpDatanode.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable, Sequence

from hdfsd.base.ids import BlockId, InodeId
from hdfsd.base.java.formats import bytes_text, date_text, share_text
from hdfsd.namenode.blocks.blockmap import NO_ROW
from hdfsd.namenode.blocks.datanodes import DataNode, Storage
from hdfsd.namenode.blocks.located import node_info
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.blocks.repair.redundancy import MAINTENANCE
from hdfsd.namenode.blocks.repair.removals import ReplicaCounts
from hdfsd.namenode.blocks.striped.census import Census
from hdfsd.namenode.blocks.topology.racks import DEFAULT_RACK
from hdfsd.protocol.wire.messages import hdfs

_States = hdfs.DatanodeInfoProto
_SHORT_STATES = {
    _States.NORMAL: "IN",
    _States.DECOMMISSION_INPROGRESS: "DP",
    _States.DECOMMISSIONED: "DD",
    _States.ENTERING_MAINTENANCE: "EM",
    _States.IN_MAINTENANCE: "IM",
}
Lines = Generator[None]
"""Work that adds lines in steps."""


class MetaSave:
    """One run of the command; `lines` holds the text so far."""

    def __init__(
        self, blocks: BlockManager, inode_count: int, path_of: Callable[[InodeId], str]
    ) -> None:
        self._blocks = blocks
        self._inode_count = inode_count
        self._path_of = path_of
        self.lines: list[str] = []

    def run(self, now_ms: int, wall_ms: int) -> Lines:
        blocks, redundancy = self._blocks, self._blocks.redundancy
        names, total = self._inode_count, len(blocks.blocks)
        nodes = blocks.datanodes.nodes()
        dead = sum(blocks.datanodes.is_dead(node, now_ms) for node in nodes)
        missing = redundancy.needed.missing()
        self.lines += [
            f"{names} files and directories, {total} blocks = {names + total} total filesystem"
            " objects",
            f"Live Datanodes: {len(nodes) - dead}",
            f"Dead Datanodes: {dead}",
            f"Metasave: Blocks waiting for reconstruction: "
            f"{redundancy.needed.count - len(missing)}",
        ]
        yield from self._blocks_of(redundancy.needed.waiting())
        self.lines.append(f"Metasave: Blocks currently missing: {len(missing)}")
        yield from self._blocks_of(missing)
        self.lines.append("Mis-replicated blocks that have been postponed:")
        yield from self._blocks_of(redundancy.removals.postponed_blocks())
        pending = redundancy.pending.on_the_way()
        self.lines.append(f"Metasave: Blocks being reconstructed: {len(pending)}")
        for block_id, since_ms, count in pending:
            began = date_text(wall_ms - now_ms + since_ms).split()[3]
            self.lines.append(
                f"{self._name(block_id)} StartTime: {began} NumReconstructInProgress: {count}"
            )
        yield
        yield from self._deletions(nodes)
        self.lines.append("Corrupt Blocks:")
        yield from self._corrupt()
        self.lines.append(f"Metasave: Number of datanodes: {len(nodes)}")
        self.lines += [_node_line(node) for node in sorted(nodes, key=lambda node: node.uuid)]

    def _name(self, block_id: BlockId) -> str:
        row = self._blocks.blocks.replica_row(block_id)
        return f"blk_{block_id}" if row == NO_ROW else str(self._blocks.blocks.block(row))

    def _blocks_of(self, block_ids: Iterable[BlockId]) -> Lines:
        chars, sizes = 0, self._blocks.blocks.sizes
        for number, block_id in enumerate(block_ids, 1):
            row = self._blocks.blocks.replica_row(block_id)
            if row == NO_ROW:
                self.lines.append(f"Block blk_{block_id} is Null")
            else:
                self.lines.append(self._block_line(self._blocks.blocks.owner(row)))
            chars += len(self.lines[-1])
            if number % sizes.metasave_lines_step == 0 or chars >= sizes.metasave_chars_step:
                chars = 0
                yield

    def _block_line(self, row: int) -> str:
        """Describes a block as BlockManager.dumpBlockMeta does."""
        blocks = self._blocks.blocks
        if row in blocks.layouts:
            census = self._blocks.redundancy.census(row)
            counts, is_lost = _counts_of(census), census.is_lost
        else:
            counts = self._blocks.redundancy.counts(row)
            is_lost = not counts.live + counts.leaving - counts.maintained
        gone, lost = counts.leaving - counts.maintained, " MISSING" if is_lost else ""
        holders = "".join(
            f" {self._holder(part, storage)} : "
            for part in blocks.parts(row)
            for storage in blocks.holders(part)
        )
        return (
            f"{self._path_of(blocks.inode_id(row))}: {blocks.block(row)}{lost} (replicas:"
            f" live: {counts.live} decommissioning and decommissioned: {gone}"
            f" corrupt: {counts.corrupt} in excess: {counts.excess}"
            f" maintenance mode: {counts.maintained}) {holders}"
        )

    def _holder(self, row: int, storage: Storage) -> str:
        state = ""
        if self._blocks.blocks.is_corrupt(row, storage):
            state = "(corrupt)"
        elif not storage.node.in_service:
            is_maintained = storage.node.admin_state in MAINTENANCE
            state = "(maintenance)" if is_maintained else "(decommissioned)"
        stale = " (block deletions maybe out of date)" if storage.contents_stale else ""
        return f"{storage.node.xfer_address}{state}{stale}"

    def _deletions(self, nodes: Sequence[DataNode]) -> Lines:
        """Lists the pending deletions as InvalidateBlocks.dump does."""
        busy = [node for node in nodes if len(node.invalidate)]
        total = sum(len(node.invalidate) for node in busy)
        self.lines.append(f"Metasave: Blocks {total} waiting deletion from {len(busy)} datanodes.")
        for node in busy:
            names = [self._name(block_id) for block_id in node.invalidate.ids()]
            self.lines += [node.xfer_address, ",".join(names)]
            yield

    def _corrupt(self) -> Lines:
        blocks = self._blocks.blocks
        for number, row in enumerate(list(blocks.corrupt), 1):
            for storage in blocks.holders(row):
                if (mark := blocks.corrupt_mark(row, storage)) is not None:
                    self.lines.append(
                        f"Block={blocks.block(row)}\tSize={blocks.length(row)}"
                        f"\tNode={storage.node.xfer_address}\tStorageID={storage.storage_id}"
                        f"\tStorageState={'FAILED' if storage.failed else 'NORMAL'}"
                        f"\tTotalReplicas={len(blocks.holders(row))}"
                        f"\tReason={mark.reason.value}"
                    )
            if number % blocks.sizes.metasave_lines_step == 0:
                yield


def _counts_of(census: Census) -> ReplicaCounts:
    """Returns the counts of a group, in which only different units are live."""
    units = census.units
    return ReplicaCounts(
        live=census.live,
        leaving=sum(len(unit.leaving) + len(unit.maintained) for unit in units),
        maintained=sum(len(unit.maintained) for unit in units),
        corrupt=sum(len(unit.corrupt) for unit in units),
        excess=sum(len(unit.surplus) for unit in units),
    )


def _node_line(node: DataNode) -> str:
    info = node_info(node)
    sizes = [
        f"{info.capacity}({bytes_text(info.capacity)})",
        f"{info.dfsUsed}({bytes_text(info.dfsUsed)})",
        share_text(info.dfsUsed, info.capacity, 100),
        f"{info.remaining}({bytes_text(info.remaining)})",
        f"{info.cacheCapacity}({bytes_text(info.cacheCapacity)})",
        f"{info.cacheUsed}({bytes_text(info.cacheUsed)})",
        share_text(info.cacheUsed, info.cacheCapacity, 100),
        f"{info.cacheCapacity - info.cacheUsed}({bytes_text(info.cacheCapacity - info.cacheUsed)})",
    ]
    rack = [] if node.location == DEFAULT_RACK else [node.location]
    words = [node.xfer_address, *rack, _SHORT_STATES[node.admin_state], *sizes]
    return " ".join([*words, date_text(info.lastUpdate)])
