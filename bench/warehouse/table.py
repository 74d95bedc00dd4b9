"""Core. The table of `make bench-warehouse`, and the target of each row."""

from __future__ import annotations

from dataclasses import dataclass, field

from bench.report.figures import markdown, number

START, LOADED, FULL = "start", "memory after the start, MiB", "memory with replicas, MiB"
REPORTS = "first reports", "periodic reports"
RACK = "a rack dies", "the rack returns", "a rack is decommissioned"
SAVE, CHECKPOINT = "checkpoint", "checkpoint with hdfsd's check"
RATIOS = dict.fromkeys((START, *REPORTS, *RACK), 0.7) | dict.fromkeys((LOADED, FULL), 0.8)
OTHER_RATIO, OTHER_MORE_S = 1.5, 0.5


@dataclass(slots=True)
class Results:
    costs: dict[str, float] = field(default_factory=dict)
    waits_ms: dict[str, float] = field(default_factory=dict)
    blocks_left: int = 0


def verdict(title: str, theirs: float, ours: float) -> str:
    if title == CHECKPOINT:
        return ""
    if title in RATIOS:
        target, limit = str(RATIOS[title]), RATIOS[title] * theirs
    else:
        target = f"{OTHER_RATIO} or +{OTHER_MORE_S} s"
        limit = max(OTHER_RATIO * theirs, theirs + OTHER_MORE_S)
    return f"{target}: {'met' if ours <= limit else '**missed**'}"


def targets(theirs: Results, ours: Results) -> str:
    rows = ([row, verdict(row, cost, ours.costs[row])] for row, cost in theirs.costs.items())
    return markdown(["row", "target"], rows)


def table(files: int, sides: dict[str, Results]) -> str:
    """Formats the results of one side, or of Hadoop and then hdfsd."""
    rows = []
    for title in next(iter(sides.values())).costs:
        costs = [side.costs[title] for side in sides.values()]
        waits = (
            f"{side.waits_ms[title]:,.0f}" for side in sides.values() if title in side.waits_ms
        )
        share = f"{costs[1] / costs[0]:.2f}" if costs[1:] else ""
        rows.append([title, *map(number, costs), share, " / ".join(waits)])
    titles = [f"{files:,} files: CPU time, s", *sides, "hdfsd ÷ Hadoop", "longest wait, ms"]
    return markdown(titles, rows)
