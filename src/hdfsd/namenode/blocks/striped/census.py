"""Core. Counts the units of a block group, and says which of them need work and how urgently.

Only different indices count: a second copy of one unit does not make up for a missing unit.
Behaviour: Hadoop's BlockManager.countNodes and LowRedundancyBlocks.getPriorityStriped.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from enum import IntEnum
from typing import Protocol

from hdfsd.base.ids import BlockId
from hdfsd.base.twins import restated_in
from hdfsd.namenode.blocks.blockmap import BlockMap
from hdfsd.namenode.blocks.datanodes import MAINTENANCE, DataNode, Storage


class Urgency(IntEnum):
    """The queues of groups, in the order in which they are served. Lost groups can only wait."""

    HIGHEST = 0
    VERY_LOW = 1
    LOW = 2
    MISPLACED = 3
    LOST = 4


class Orders(Protocol):
    """The deletions and copies of replicas that were ordered and are not reported yet."""

    def excess_storages(self, block_id: BlockId) -> Collection[int]: ...

    def awaited(self, block_id: BlockId) -> Sequence[Storage]: ...


@dataclass(slots=True)
class Unit:
    """The copies of one unit, by their states."""

    index: int
    row: int
    coming: Sequence[Storage] = ()
    """The storages that are about to report a copy."""
    live: list[Storage] = field(default_factory=list)
    leaving: list[Storage] = field(default_factory=list)
    """The good copies on DataNodes that are being decommissioned, or have been."""
    maintained: list[Storage] = field(default_factory=list)
    """The good copies on DataNodes that are in maintenance, or enter it."""
    corrupt: list[Storage] = field(default_factory=list)
    surplus: list[Storage] = field(default_factory=list)

    @property
    def good(self) -> list[Storage]:
        """The copies that are neither corrupt nor chosen for deletion, live ones first."""
        return [*self.live, *self.leaving, *self.maintained]

    @property
    def staying(self) -> list[Storage]:
        return self.live or self.maintained


@dataclass(frozen=True, slots=True)
class Census:
    """The units of a complete group, without the empty ones."""

    units: Sequence[Unit]
    needed: int
    """The number of different units from which all others can be computed."""
    parity_units: int

    @property
    def live(self) -> int:
        return sum(1 for unit in self.units if unit.live)

    @property
    def readable(self) -> int:
        """The number of units with a good copy, also on a DataNode that is not in service."""
        return sum(1 for unit in self.units if unit.good)

    @property
    def is_lost(self) -> bool:
        return self.readable < self.needed

    def places(self) -> list[DataNode]:
        """Returns one DataNode for each unit that has a copy which stays."""
        return [unit.staying[0].node for unit in self.units if unit.staying]

    @restated_in("namenode.blocks.repair.verdicts.Judge._judge_groups")
    def lacking(self) -> list[Unit]:
        """Returns the units that need a new copy. Those in maintenance need one only as far as the
        group could not be read without them."""
        absent = [unit for unit in self.units if not (unit.live or unit.coming)]
        resting = [unit for unit in absent if unit.maintained and not unit.leaving]
        count = spared_units(len(resting), len(self.units) - len(absent) - self.needed)
        resting.sort(key=lambda unit: not unit.maintained[0].node.alive)
        spared = {unit.index for unit in resting[len(resting) - count :]}
        return [unit for unit in absent if unit.index not in spared]

    @restated_in("namenode.blocks.repair.verdicts.Judge._judge_groups")
    def urgency(self) -> Urgency | None:
        """Returns the queue of a group that lacks units, and None for any other."""
        if not self.lacking():
            return None
        return urgency_of(self.live - self.needed, self.readable - self.needed, self.parity_units)


def spared_units(resting: int, spare: int) -> int:
    """Returns how many of the `resting` units, which exist only on DataNodes in maintenance, need
    no copy. `spare` is the number of live or awaited units minus those needed to read the group."""
    return max(0, resting + min(0, spare))


def unit_holds_back(live_copies: int, is_readable: bool, *, returns: bool) -> bool:
    """Returns whether a unit that is not empty keeps its DataNode from leaving service. A DataNode
    that `returns` may go as soon as the group is readable from the DataNodes in service."""
    return not live_copies and not (returns and is_readable)


def urgency_of(spare_live: int, spare_readable: int, parity_units: int) -> Urgency:
    """Returns the queue of a group that lacks units. The counts say how many live units, and how
    many readable ones, it has beyond those from which all others can be computed."""
    if spare_readable < 0:
        return Urgency.LOST
    if spare_live <= 0:
        return Urgency.HIGHEST
    return Urgency.VERY_LOW if spare_live * 3 <= parity_units else Urgency.LOW


@restated_in("namenode.blocks.repair.verdicts.Judge._count")
def take_census(blocks: BlockMap, row: int, orders: Orders) -> Census:
    """Counts the units of the group in this row."""
    layout, units = blocks.layouts[row], []
    for index, unit_row in enumerate(blocks.unit_rows(row)):
        if not blocks.length(unit_row):
            continue
        unit_id = blocks.block_id(unit_row)
        unit, excess = (
            Unit(index, unit_row, orders.awaited(unit_id)),
            orders.excess_storages(unit_id),
        )
        for storage in blocks.holders(unit_row):
            if blocks.is_corrupt(unit_row, storage):
                unit.corrupt.append(storage)
            elif storage.index in excess:
                unit.surplus.append(storage)
            elif storage.node.in_service:
                unit.live.append(storage)
            elif storage.node.admin_state in MAINTENANCE:
                unit.maintained.append(storage)
            else:
                unit.leaving.append(storage)
        units.append(unit)
    return Census(units, layout.used_data_units(blocks.length(row)), layout.parity_units)
