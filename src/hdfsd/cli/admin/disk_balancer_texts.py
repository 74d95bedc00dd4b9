"""Core. The reports of `hdfsd diskbalancer`, in the formats of Hadoop's tool."""

from __future__ import annotations

from collections.abc import Sequence
from decimal import ROUND_HALF_UP, Decimal

from hdfsd.base.errors import UsageError
from hdfsd.base.units import human_size
from hdfsd.datanode.disk_balancer.planner import Disk, Move, Node
from hdfsd.tools.console.valued_options import integer

RULE = "=" * 80


def plan_table(moves: Sequence[Move]) -> str:
    head = f"{'Source Disk':^30}{'Dest.Disk':^30}{'Size':^10}{'Type':^10}"
    rows = [
        f"{move.source.path!s:^30} {move.target.path!s:^30}"
        f" {human_size(move.size_bytes, 1):^10} {move.target.storage_type:^10}"
        for move in moves
    ]
    return "\n".join(["\nPlan :\n", RULE, head, *rows, RULE])


def top_report(nodes: Sequence[Node], top: str, default: int) -> list[str]:
    """Lists the DataNodes with the highest densities. `top` is their number as it was typed. Raises
    UsageError if that is not positive."""
    lines = []
    try:
        count = integer(top)
    except UsageError:
        reason = "Top limit input is not numeric" if top.strip() else "No top limit specified"
        lines.append(f"{reason}, using default top value {default}.")
        count = default
    if count <= 0:
        raise UsageError("Top limit input should be a positive numeric value")
    worst = sorted(nodes, key=lambda node: -node.density)[:count]
    return [
        *lines,
        f"Reporting top {len(worst)} DataNode(s) benefiting from running DiskBalancer.",
        *(f"{rank}/{len(worst)} {_node_line(node)}" for rank, node in enumerate(worst, 1)),
    ]


def node_report(node: Node) -> list[str]:
    return [_node_line(node), *sorted(map(_disk_line, node.disks)), ""]


def _node_line(node: Node) -> str:
    return (
        f"{node.host_name}[{node.ip}:{node.ipc_port}] - <{node.uuid}>: {len(node.disks)} volumes"
        f" with node data density {_rounded(node.density)}."
    )


def _disk_line(disk: Disk) -> str:
    used, free = (
        f"{_rounded(size / disk.capacity if disk.capacity else 0)} {name}: {size}/{disk.capacity}"
        for name, size in (("used", disk.used), ("free", disk.capacity - disk.used))
    )
    return (
        f"[{disk.storage_type}: volume-{disk.path}] - {used}, {free}, isFailed: {disk.failed},"
        f" isReadOnly: {disk.read_only}, isSkip: {disk.is_skipped},"
        f" isTransient: {disk.is_transient}."
    )


def _rounded(share: float) -> Decimal:
    """Rounds like Java's `%.2f`."""
    return Decimal(repr(share)).quantize(Decimal("0.01"), ROUND_HALF_UP)
