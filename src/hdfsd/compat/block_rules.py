"""Adapter. Parts of the block layer in earlier releases, which hdfsd itself no longer uses."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass

from hdfsd.base.ids import Block, BlockId
from hdfsd.blocks.columns.commands import deletion_command
from hdfsd.blocks.datanodes import DataNode, Storage
from hdfsd.blocks.deletions import Deletions
from hdfsd.blocks.packed_deletions import Deletion, pack, unpack
from hdfsd.blocks.reconcile import Reconciler
from hdfsd.blocks.repair.removals import Removals
from hdfsd.blocks.striped.census import Census
from hdfsd.wire.integers import int64
from hdfsd.wire.messages import datanode


@dataclass(slots=True)
class ReportRules:
    count_max: int
    may_add: bool
    stamp_max: int
    queued: Collection[BlockId]


def take_invalidations(self: Removals, node: DataNode) -> list[Block]:
    return [Block(block_id, *one[:2]) for block_id, one in unpack(self.take_deletions(node))]


def invalidate_command(blocks: Sequence[Block], pool: str) -> datanode.DatanodeCommandProto:
    deletions = [(int64(one.block_id), (one.num_bytes, one.gen_stamp, 0)) for one in blocks]
    return deletion_command(pack(deletions), pool)


def movable_units(census: Census, row: int, storage: Storage) -> list[tuple[int, Storage]]:
    own = [(u.index, storage) for u in census.units if u.row == row and storage in u.live]
    if not own:
        return []
    by_node = {s.node: (unit.index, s) for unit in census.units for s in unit.live}
    return list((by_node | {storage.node: own[0]}).values())


def take(self: Deletions, limit: int) -> Iterator[tuple[BlockId, Deletion]]:
    return iter(unpack(self.take_records(limit)))


def full_report(
    self: Reconciler, storage: Storage, report: datanode.StorageBlockReportProto
) -> Iterator[None]:
    return self.full_reports({storage: report})
