"""Core. Where the bytes of a block group are.

A group's data is cut into cells, which go to its data units in turn. Each unit is an ordinary
replica whose id is the group's id plus its index; the parity units come last. Source: Hadoop's
StripedBlockUtil and SystemErasureCodingPolicies.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from types import MappingProxyType
from typing import TYPE_CHECKING, TypeVar

from hdfsd.base.errors import IllegalArgument
from hdfsd.base.ids import Block, BlockId
from hdfsd.base.twins import restated_in
from hdfsd.protocol.wire.messages import hdfs

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray

Amount = TypeVar("Amount", int, "NDArray[np.int64]")
"""A number or an array of numbers. A formula for both may use only operators."""
UNITS_MAX = 16
"""The number of block ids that each group takes."""
_NAME = re.compile(r"([a-z][a-z-]*)-([0-9]{1,9})-([0-9]{1,9})(?:-([0-9]{1,6})k)?")


def group_id(unit_id: int) -> BlockId:
    return BlockId(unit_id & -UNITS_MAX)


def unit_index(unit_id: int) -> int:
    return unit_id % UNITS_MAX


@dataclass(frozen=True, slots=True)
class Layout:
    """The part of an erasure coding policy that decides the bytes of its units."""

    codec: str
    data_units: int
    parity_units: int
    cell_bytes: int

    @property
    def name(self) -> str:
        """The name of the policy, such as `RS-6-3-1024k`."""
        units = f"{self.data_units}-{self.parity_units}"
        return f"{self.codec.upper()}-{units}-{self.cell_bytes // 1024}k"

    @property
    def units(self) -> int:
        return self.data_units + self.parity_units

    @property
    def stripe_bytes(self) -> int:
        return self.data_units * self.cell_bytes

    @restated_in("reports::judge")
    def unit_bytes(self, group_bytes: Amount, index: Amount | int) -> Amount:
        """Returns the length of a unit. A parity unit is as long as the first data unit."""
        cell, stripe = self.cell_bytes, self.stripe_bytes
        stripes, before = group_bytes // stripe, index * cell * (index < self.data_units)
        rest = group_bytes - stripes * stripe - before
        has_full_cell, has_partial_cell = rest >= cell, (rest > 0) & (rest < cell)
        length: Amount = (stripes + has_full_cell) * cell + rest * has_partial_cell
        return length

    def unit(self, group: Block, index: int) -> Block:
        length = self.unit_bytes(group.num_bytes, index)
        return Block(BlockId(group.block_id + index), length, group.gen_stamp)

    def used_data_units(self, group_bytes: Amount) -> Amount:
        """Returns the number of data units that are not empty. Any so many stored units are enough
        to read the group."""
        cells = -(-group_bytes // self.cell_bytes)
        return cells - (cells - self.data_units) * (cells > self.data_units)

    def stored_indices(self, group_bytes: int) -> list[int]:
        """Returns the indices of the units that have a replica: empty data units have none."""
        return [*range(self.used_data_units(group_bytes)), *range(self.data_units, self.units)]

    def stored_bytes(self, group_bytes: Amount) -> Amount:
        """Returns the bytes in all units of a group, including the parity."""
        return group_bytes + self.parity_units * self.unit_bytes(group_bytes, 0)


BUILT_IN: Mapping[int, Layout] = MappingProxyType(
    {
        1: Layout("rs", 6, 3, 1 << 20),
        2: Layout("rs", 3, 2, 1 << 20),
        3: Layout("rs-legacy", 6, 3, 1 << 20),
        4: Layout("xor", 2, 1, 1 << 20),
        5: Layout("rs", 10, 4, 1 << 20),
    }
)
"""The layouts of the built-in policies, by their ids."""


def layout_of(policy: hdfs.ErasureCodingPolicyProto) -> Layout:
    """Converts a policy from the wire, where a built-in one has only its id. Raises
    IllegalArgument."""
    if policy.id in BUILT_IN:
        return BUILT_IN[policy.id]
    schema = policy.schema
    layout = Layout(schema.codecName, schema.dataUnits, schema.parityUnits, policy.cellSize)
    if not (layout.stripe_bytes and layout.parity_units and layout.units <= UNITS_MAX):
        raise IllegalArgument(f"The erasure coding policy with id {policy.id} has no valid schema")
    return layout


def parse_layout(name: str) -> Layout | None:
    """Reads a name like `RS-6-3-1024k` in any letter case, or returns None. Without the last part,
    cells have the size of the built-in policies."""
    if (match := _NAME.fullmatch(name.strip().lower())) is None:
        return None
    return Layout(match[1], int(match[2]), int(match[3]), int(match[4] or 1024) * 1024)
