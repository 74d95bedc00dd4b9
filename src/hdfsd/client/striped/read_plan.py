"""Core. Which units a client reads for a part of one stripe, and how long it waits for each.

A unit's doubt is 0 at first, and grows whenever its DataNode is slow or fails. The units with the
least doubt are read. Ranges are offsets within units.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from hdfsd.protocol.erasure.layout import Layout

FAILED = 16
"""The doubt that a failure adds. Slowness adds 1, so a slow unit comes before a failed one."""


@dataclass(frozen=True, slots=True)
class Reads:
    ranges: Mapping[int, range]
    """The range to read from each unit, by index."""
    column: range | None
    """The range of all units that is decoded, or None if the wanted units themselves are read."""
    empty: tuple[int, ...]
    """The data units that end before the wanted bytes, and count as zeros."""
    has_spare: bool
    """Whether another unit could replace one of those that are read."""


def wanted_ranges(layout: Layout, start: int, end: int) -> dict[int, range]:
    """Returns where a part of one stripe is stored, in the order of the file."""
    ranges = (
        range(layout.unit_bytes(start, index), layout.unit_bytes(end, index))
        for index in range(layout.data_units)
    )
    return {index: part for index, part in enumerate(ranges) if part}


def reads_for(
    layout: Layout, group_bytes: int, wanted: Mapping[int, range], doubts: Mapping[int, int]
) -> Reads | None:
    """Chooses among the available units, which are the keys of `doubts`. Returns None if they are
    too few."""
    first, last = min(r.start for r in wanted.values()), max(r.stop for r in wanted.values())
    lengths = [layout.unit_bytes(group_bytes, index) for index in range(layout.units)]
    empty = tuple(index for index in range(layout.data_units) if lengths[index] <= first)
    needed = layout.data_units - len(empty)
    useful = sorted(doubts.keys() - empty, key=lambda i: (doubts[i], i not in wanted, i))
    chosen, has_spare = useful[:needed], len(useful) > needed
    if wanted.keys() <= set(chosen):
        return Reads(wanted, None, empty, has_spare)
    if len(chosen) < needed:
        return None
    ranges = {index: range(first, min(last, lengths[index])) for index in chosen}
    return Reads(ranges, range(first, last), empty, has_spare)


def request_end(layout: Layout, group_bytes: int, end: int, reads: Reads, index: int) -> int:
    """Returns up to where a DataNode is asked for a unit, if the read goes on to the group's
    offset `end`. One request then serves all further stripes."""
    part = reads.ranges[index]
    if reads.column is None:
        return layout.unit_bytes(end, index)
    if part.start // layout.cell_bytes == (end - 1) // layout.stripe_bytes:
        return part.stop
    return min(layout.unit_bytes(end, 0), layout.unit_bytes(group_bytes, index))


def patience_ms(doubt: int, slow_ms: int, timeout_ms: int) -> int | None:
    """Returns how long one cell may take before another unit is tried, or None if only the time-out
    of the connection applies. The limit grows with the doubt, so a read ends even if all units are
    slow."""
    limit_ms = slow_ms << 2 * min(doubt, FAILED)
    return limit_ms if 0 < limit_ms < timeout_ms else None
