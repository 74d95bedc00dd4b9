"""Core. Which units a reconstruction command reads, and which it rebuilds.

The command does not name the indices of its targets, so the NameNode and the DataNode must derive
the same ones. Source: Hadoop's StripedWriter.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from hdfsd.base.errors import IllegalArgument
from hdfsd.protocol.erasure.layout import Layout


@dataclass(frozen=True, slots=True)
class Plan:
    sources: tuple[tuple[int, int], ...]
    """Each usable source as its position in the command and the index of its unit. Second copies
    of an index come last."""
    targets: tuple[int, ...]
    """The index that each target gets. Further targets of the command get nothing."""


def source_order(layout: Layout, group_bytes: int, live: Sequence[int]) -> list[tuple[int, int]]:
    """Returns the positions and indices of the units that have bytes, with second copies last.
    Raises IllegalArgument for an index that the policy does not have."""
    if not all(0 <= index < layout.units for index in live):
        raise IllegalArgument(f"{layout.name} does not have all of the indices {list(live)}")
    stored = [each for each in enumerate(live) if layout.unit_bytes(group_bytes, each[1])]
    return sorted(stored, key=lambda each: live.index(each[1]) != each[0])


def plan(
    layout: Layout, group_bytes: int, live: Sequence[int], excluded: Collection[int], targets: int
) -> Plan:
    """Interprets the `liveBlockIndices`, `excludeReconstructedIndices` and number of targets of a
    command. Raises IllegalArgument if it has too few sources or nothing to rebuild."""
    sources = source_order(layout, group_bytes, live)
    needed = layout.used_data_units(group_bytes)
    if len({index for _, index in sources}) < needed:
        raise IllegalArgument(f"The sources {list(live)} are fewer than {needed} different units")
    missing = [
        index
        for index in range(layout.units)
        if layout.unit_bytes(group_bytes, index) and index not in live and index not in excluded
    ]
    if not missing[:targets]:
        raise IllegalArgument("The command has no missing unit with a target")
    return Plan(tuple(sources), tuple(missing[:targets]))


def xmits(layout: Layout, group_bytes: int, targets: int, weight: float) -> int:
    """Returns the number of copies that a reconstruction counts as in its DataNode's load."""
    return max(1, int(max(layout.used_data_units(group_bytes), targets) * weight))
