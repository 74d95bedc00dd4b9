"""Core. The table of a NameNode's CPU time with each feature."""

from __future__ import annotations

from collections.abc import Mapping
from statistics import median
from typing import NamedTuple

from bench.report.figures import markdown, number
from bench.report.main_table import verdict

FACTOR_TARGET = 1.5
LOCATED = "located listing"
LISTINGS = ("getListing", LOCATED, "getContentSummary")
READS = ("getFileInfo", "getBlockLocations", *LISTINGS)
CHANGES = ("create", "complete", "setPermission", "rename2", "delete", "mkdirs")
CALLS = (*READS, *CHANGES)


class Feature(NamedTuple):
    """A row of the table, with the calls that the feature concerns."""

    title: str
    calls: tuple[str, ...] = CALLS


FEATURES = {
    "users": Feature("eight users"),
    "acls": Feature("default ACLs"),
    "quotas": Feature("quotas"),
    "snapshots": Feature("a snapshot, with changes since"),
    "policy": Feature("a storage policy"),
    "racks": Feature("racks", ("getBlockLocations", LOCATED)),
    "tokens": Feature("block tokens", ("getBlockLocations", LOCATED)),
    "audit": Feature("the audit log"),
    "zone": Feature("an encryption zone"),
    "striped": Feature("striped files"),
    "open": Feature("10 of the files are open", READS),
    "snapshot-paths": Feature("paths in `.snapshot`", READS),
    "trash": Feature("the trash", ("rename2", "delete")),
    "fair-queue": Feature("the fair call queue"),
}


class Cost(NamedTuple):
    """The CPU time of one call on two NameNodes."""

    base_us: float
    us: float
    factor: float
    declined: float = 0
    """The share of the second NameNode's calls that its extension has left to Python."""


Costs = Mapping[str, Mapping[str, Cost]]
"""Costs by row and by call."""


def feature_table(ours: Costs, theirs: Costs) -> str:
    """Returns the factors against the bare tree. Hadoop's factor raises a cell's target."""
    bare = ([costs[call].base_us for costs in ours.values() if call in costs] for call in CALLS)
    lines = [["the bare tree, µs", *(number(median(us)) if us else "" for us in bare), ""]]
    for name, costs in ours.items():
        peers = theirs.get(name, {})
        cells = (_cell(costs[call], peers.get(call)) if call in costs else "" for call in CALLS)
        is_met = all(_is_met(cost, peers.get(call)) for call, cost in costs.items())
        lines.append([FEATURES[name].title, *cells, verdict(is_met)])
    target = f"at most {FACTOR_TARGET}×, or Hadoop's factor"
    return markdown(("feature", *map(_title, CALLS), target), lines)


def _title(call: str) -> str:
    return call if call == LOCATED else f"`{call}`"


def _is_met(cost: Cost, peer: Cost | None) -> bool:
    return cost.factor <= max(FACTOR_TARGET, peer.factor if peer else 0)


def _cell(cost: Cost, peer: Cost | None) -> str:
    factor = f"{cost.factor:.2f}×" if _is_met(cost, peer) else f"**{cost.factor:.2f}×**"
    declined = f" ({100 * cost.declined:.0f} %)" if cost.declined else ""
    return factor + declined + (f"; Hadoop {peer.factor:.2f}×" if peer else "")
