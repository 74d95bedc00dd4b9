"""Core. Works out what stopping some DataNodes would do to readers and writers."""

from __future__ import annotations

from collections.abc import Collection, Generator
from dataclasses import dataclass
from itertools import chain

from hdfsd.base.config.second_replica import pipeline_min
from hdfsd.base.ids import BlockId
from hdfsd.namenode.blocks.datanodes import DataNode
from hdfsd.namenode.blocks.manager import BlockManager


@dataclass(slots=True)
class StopImpact:
    remaining: int = 0
    """The number of other DataNodes that are heard and have reported their blocks."""
    writable: int = 0
    """How many of the remaining DataNodes can take new blocks."""
    needed: int = 0
    """The number of writable DataNodes that writers need."""
    unreported: int = 0
    """The number of stopping DataNodes whose blocks are not all known."""
    unreadable: int = 0
    """The number of blocks and groups that could not be read without the stopped DataNodes."""
    example: str = ""
    """The name of one unreadable block."""


def stop_impact(
    manager: BlockManager, stopping: Collection[str], doubted: Collection[str] = ()
) -> Generator[None, None, StopImpact]:
    """Checks every block of the `stopping` DataNodes, in steps. Replicas on the `doubted` ones do
    not count either. Both are named by their data transfer addresses."""
    blocks, datanodes = manager.blocks, manager.datanodes
    leaving = {node for node in datanodes.live() if node.xfer_address in stopping}
    staying = {
        node
        for node in datanodes.live()
        if node not in leaving
        and node.xfer_address not in doubted
        and node.has_reported
        and datanodes.is_heard(node)
        and not node.in_maintenance
    }
    impact = StopImpact(len(staying), sum(map(_takes_blocks, staying)))
    impact.unreported = sum(not node.has_reported for node in leaving)
    if any(node.in_service for node in leaving):
        impact.needed = _pipeline_min(manager.settings.default_replication)
    lost: set[BlockId] = set()
    # Both kinds of rows are taken at once: during a pause, an open block may become complete.
    rows = [storage.rows.copy() for node in leaving for storage in node.storages.values()]
    for number, part in enumerate(chain(list(blocks.open) if leaving else (), *rows)):
        if number % blocks.sizes.surveyed_blocks_step == 0:
            yield
        row, layout = blocks.owner(part), blocks.layout(blocks.owner(part))
        is_written = part in blocks.open and any(s.node in leaving for s in blocks.expected(part))
        if is_written:
            needed = layout.data_units if layout else _pipeline_min(blocks.replication(row))
            impact.needed = max(impact.needed, needed)
        if is_written or any(one.node in leaving for one in blocks.good_holders(part)):
            if not _is_readable(manager, row, staying):
                lost.add(blocks.block_id(row))
                impact.example = f"blk_{blocks.block_id(row)}"
    impact.unreadable = len(lost)
    return impact


def _pipeline_min(replication: int) -> int:
    """Asks for a second replica also where the site does not require one."""
    return pipeline_min(replication, is_required=True)


def _takes_blocks(node: DataNode) -> bool:
    return node.in_service and any(storage.remaining for storage in node.writable())


def _is_readable(manager: BlockManager, row: int, staying: Collection[DataNode]) -> bool:
    blocks = manager.blocks

    def stays(part: int) -> bool:
        surplus = manager.redundancy.excess.storages(blocks.block_id(part))
        return any(one.node in staying and one.index not in surplus for one in blocks.present(part))

    if (layout := blocks.layout(row)) is None:
        return stays(row)
    # The empty units of a complete group are known to hold only zeros.
    is_complete = blocks.is_complete(row)
    known = (stays(unit) or (is_complete and not blocks.length(unit)) for unit in blocks.parts(row))
    return sum(known) >= layout.data_units
