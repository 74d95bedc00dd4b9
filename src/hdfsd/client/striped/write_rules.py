"""Core. The size of the groups that a client writes, and the losses that it accepts.

Source: Hadoop's DFSStripedOutputStream.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from hdfsd.base.errors import IllegalArgument, IOFault
from hdfsd.protocol.erasure.layout import Layout

TOLERATED_KEY = "dfs.client.ec.write.failed.blocks.tolerated"


def group_bytes_max(layout: Layout, block_size: int) -> int:
    """Returns the size of a full group: whole stripes, with no unit longer than a block."""
    return max(1, block_size // layout.cell_bytes) * layout.stripe_bytes


def check_chunks(layout: Layout, bytes_per_checksum: int) -> None:
    """Raises IllegalArgument if a checksum would span two cells. DataNodes could not compute the
    file's composite CRC then."""
    if layout.cell_bytes % bytes_per_checksum:
        raise IllegalArgument(
            f"dfs.bytes-per-checksum ({bytes_per_checksum}) must divide the cell size of"
            f" {layout.name} ({layout.cell_bytes})"
        )


def acknowledged_bytes(layout: Layout, sent_bytes: int, unit_lengths: Iterable[int]) -> int:
    """Returns the length of the whole stripes that all remaining units have acknowledged."""
    stripes = min(sent_bytes // layout.stripe_bytes, min(unit_lengths) // layout.cell_bytes)
    return stripes * layout.stripe_bytes


def refusal(layout: Layout, tolerated: int, lost: Mapping[int, str]) -> IOFault | None:
    """Returns the error for a group that has lost too many units. `lost` has the reason for each
    index. A negative `tolerated` stands for the number of parity units."""
    is_limited = 0 <= tolerated < layout.parity_units
    if len(lost) <= (tolerated if is_limited else layout.parity_units):
        return None
    limit = f"the number of parity blocks = {layout.parity_units}"
    if is_limited:
        limit = f"{TOLERATED_KEY} = {tolerated}"
    return IOFault(f"Failed: the number of failed blocks = {len(lost)} > {limit} {reasons(lost)}")


def warning(layout: Layout, lost: Mapping[int, str]) -> str:
    """Describes a group that was written without some of its units."""
    text = f"failed to write {len(lost)} blocks {reasons(lost)}."
    if len(lost) < layout.parity_units:
        return text
    return (
        f"{text} It's at high risk of losing data: one more loss before the cluster has rebuilt"
        f" them destroys it. A lower {TOLERATED_KEY} makes such a write fail."
    )


def reasons(lost: Mapping[int, str]) -> str:
    return "(" + "; ".join(f"unit {index}: {lost[index]}" for index in sorted(lost)) + ")"
