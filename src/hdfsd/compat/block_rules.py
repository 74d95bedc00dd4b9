"""Adapter. Parts of the block layer in earlier releases, which hdfsd itself no longer uses."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass

from hdfsd.base.ids import BlockId
from hdfsd.blocks.datanodes import Storage
from hdfsd.blocks.striped.census import Census


@dataclass(slots=True)
class ReportRules:
    count_max: int
    may_add: bool
    stamp_max: int
    queued: Collection[BlockId]


def movable_units(census: Census, row: int, storage: Storage) -> list[tuple[int, Storage]]:
    own = [(u.index, storage) for u in census.units if u.row == row and storage in u.live]
    if not own:
        return []
    by_node = {s.node: (unit.index, s) for unit in census.units for s in unit.live}
    return list((by_node | {storage.node: own[0]}).values())
