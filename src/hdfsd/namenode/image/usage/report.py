"""Core. Chooses what a report shows. The values are those of `hdfsd usage --json`, from which the
text, the page and the metrics are made (docs/operators/usage.md)."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

import numpy as np
from numpy.typing import NDArray

from hdfsd.namenode.image.usage.directory_tree import DirectoryTree, Values
from hdfsd.namenode.image.usage.inode_table import AGE_DAYS
from hdfsd.namenode.image.usage.totals import SIZES, Usage
from hdfsd.namenode.namespace import trash
from hdfsd.namenode.namespace.state.tables.storage_policy import STORAGE_TYPE_NAMES

NEARLY_FULL = 0.8
DOMINANT = 0.9
"""If one subdirectory has this share of a directory's value, a list names only the subdirectory."""
Row = dict[str, Any]


def report(usage: Usage, top: int, limit: int) -> Row:
    """Describes the directory `top`. Each list has at most `limit` rows."""
    below, columns = usage.tree.below(top), usage.columns

    def directories(values: Values) -> list[Row]:
        return [_directory(usage, one) for one in leaders(usage.tree, top, values, limit)]

    snapshots = [
        {"path": path, **dict(zip(SIZES, sizes, strict=True))}
        for path, sizes in usage.by_snapshot(top).items()
    ]
    ages = usage.by_age(top)
    quotas = sorted(_full_quotas(usage, below), key=lambda row: (-row["share"], row["path"]))
    return {
        "total": _directory(usage, top),
        "small_bytes": usage.small_bytes,
        "directories": directories(columns["disk_bytes"]),
        "owners": largest(owners_of(usage, top), limit),
        "small_files": directories(columns["small_files"]),
        "ages": [
            {"from_days": start, "to_days": end, **values_at(ages, at)}
            for at, (start, end) in enumerate(zip((0, *AGE_DAYS), (*AGE_DAYS, None), strict=True))
        ],
        "unused": directories(usage.ages[-1]),
        "snapshots": largest(snapshots, limit),
        "trash": [_directory(usage, one) for one in _trash(usage, below, limit)],
        "quotas": quotas[:limit],
    }


def values_at(columns: Mapping[str, Values], index: int) -> Row:
    return {name: int(column[index]) for name, column in columns.items()}


def _figures(usage: Usage, directory: int) -> Row:
    ages = [int(column[directory]) for column in usage.ages]
    return {**values_at(usage.columns, directory), "disk_bytes_by_age": ages}


def _directory(usage: Usage, directory: int) -> Row:
    return {"path": usage.path(directory), **_figures(usage, directory)}


def owners_of(usage: Usage, top: int) -> list[Row]:
    sizes = usage.by_owner(top)
    owners = sorted(usage.table.owner_names.items())
    rows = ({"owner": name, **values_at(sizes, at)} for name, at in owners)
    return [row for row in rows if row["files"]]


def largest(rows: list[Row], limit: int) -> list[Row]:
    return sorted(rows, key=lambda row: (-row["disk_bytes"], -row["files"]))[:limit]


def leaders(tree: DirectoryTree, top: int, values: Values, limit: int) -> list[int]:
    """Returns the directories below `top` with the highest positive values, without those that owe
    nearly all of their value to one subdirectory."""
    largest_child = np.zeros_like(values)
    np.maximum.at(largest_child, tree.parents, values)
    chosen = tree.below(top) & (values > 0) & (largest_child < DOMINANT * values)
    chosen[top] = False
    return _highest(tree, chosen, values, limit)


def _highest(
    tree: DirectoryTree, chosen: NDArray[np.bool_], values: Values, limit: int
) -> list[int]:
    found = np.flatnonzero(chosen)
    order = np.lexsort((tree.depths[found], -values[found]))
    highest: list[int] = found[order[:limit]].tolist()
    return highest


def _trash(usage: Usage, below: NDArray[np.bool_], limit: int) -> list[int]:
    """Returns the fullest directories named `.Trash`, without those that lie within another."""
    tree, columns, wanted = usage.tree, usage.columns, trash.DIRECTORY.encode()
    is_trash = np.array([*(name == wanted for name in usage.table.names), False])
    chosen = is_trash & below & ~tree.inherited(is_trash)[tree.parents]
    chosen &= columns["files"] > columns["snapshot_files"]
    return _highest(tree, chosen, columns["disk_bytes"] - columns["snapshot_disk_bytes"], limit)


def _full_quotas(usage: Usage, below: NDArray[np.bool_]) -> Iterator[Row]:
    columns, quotas = usage.columns, usage.table.quotas
    used = {"names": columns["files"] + columns["directories"], "space": columns["disk_bytes"]}
    if any(one.is_by_type for one in quotas.values()):
        used |= zip(STORAGE_TYPE_NAMES, usage.by_storage_type(), strict=True)
    for directory, own in zip(usage.table.indexes_of(list(quotas)), quotas.values(), strict=True):
        for (kind, column), quota in zip(used.items(), (own.namespace, own.space, *own.types)):
            taken = int(column[directory])
            if below[directory] and quota >= 0 and taken and taken >= NEARLY_FULL * quota:
                share = taken / max(quota, 1)
                path = usage.path(directory)
                yield {"path": path, "kind": kind, "used": taken, "quota": quota, "share": share}


def tree_of(usage: Usage, limit: int) -> list[Row]:
    """Lists the `limit` largest directories, and as many with the most files. Each comes after its
    parent, whose place in the list is its `parent`. The root is the first."""
    tree = usage.tree
    chosen = np.zeros(len(tree.parents), np.bool_)
    for name in ("disk_bytes", "files"):
        chosen[_highest(tree, tree.is_current, usage.columns[name], limit)] = True
    places: dict[int, int] = {tree.root: 0}
    rows = [{"name": "", "parent": None, **_figures(usage, tree.root)}]
    for directory in tree.by_depth(chosen):
        if (parent := places.get(int(tree.parents[directory]))) is not None:
            places[directory] = len(rows)
            rows.append(
                {"name": usage.name(directory), "parent": parent, **_figures(usage, directory)}
            )
    return rows
