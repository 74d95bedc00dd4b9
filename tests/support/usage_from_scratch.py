"""Core. Checks the usage that directories store for their subtrees."""

from __future__ import annotations

from hdfsd.namenode.namespace.state import usage
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, NO_ROW, ROOT
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.namespace.state.usage import Use


def used_below(ns: Namespace) -> dict[int, Use]:
    """Row → stored usage, for all current directories that are reachable from the root."""
    past = {row for versions in ns.snapshots.versions.values() for _, row in versions}
    found = {}
    for row, kind in enumerate(ns.kinds):
        top = row
        while ns.parents[top] != NO_ROW:
            top = ns.parents[top]
        if kind == DIRECTORY and row not in past and top == ROOT:
            found[row] = usage.below(ns, row)
    return found


def check_usage(ns: Namespace) -> None:
    """Compares the incrementally updated usage with a full recount."""
    kept = used_below(ns), ns.totals.repeated_space
    usage.count_all(ns)
    assert (used_below(ns), ns.totals.repeated_space) == kept
