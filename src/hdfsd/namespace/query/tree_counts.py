"""Core. Counts the files, directories and bytes of a tree, in steps (P7).

Each inode is counted as it is when the walk reaches it. (ContentSummaryComputationContext.)
"""

from __future__ import annotations

from collections.abc import Generator, Iterable, Iterator, Sequence
from functools import partial

from pyroaring import BitMap64

from hdfsd.namespace.checks import permission
from hdfsd.namespace.checks.permission import EXECUTE, READ, Principal
from hdfsd.namespace.checks.resolve import Resolved
from hdfsd.namespace.state import attributes, usage
from hdfsd.namespace.state import snapshot_history as history
from hdfsd.namespace.state.containing_snapshots import newest_snapshot
from hdfsd.namespace.state.inode import DIRECTORY, FILE, NO_ROW, SYMLINK
from hdfsd.namespace.state.snapshot import CURRENT, NO_SNAPSHOT
from hdfsd.namespace.state.storage_policy import STORAGE_TYPE_COUNT
from hdfsd.namespace.state.tree import Namespace
from hdfsd.namespace.state.usage_by_type import by_type

_PART_MAX = 1000
"""The number of children of a directory that are counted at once."""
_SINGLE_COST = 5
"""The cost of an inode that is counted by itself, where an ordinary file costs 1."""


class Counts:
    """Totals of a tree. `types` holds the bytes by storage type, where a policy is set."""

    __slots__ = ("directories", "files", "length", "space", "types")

    def __init__(self) -> None:
        self.length = self.files = self.directories = self.space = 0
        self.types = [0] * STORAGE_TYPE_COUNT


def count(
    ns: Namespace, who: Principal | None, at: Resolved
) -> Generator[None, None, tuple[Counts, Counts]]:
    """Returns the counts of the tree, and those of the part that only snapshots contain. Raises
    AccessControl unless the caller may list all its directories."""
    counts, deleted = Counts(), Counts()
    if at.snapshot_id != CURRENT:
        rows = (copy for _, copy in history.tree_at(ns, at.row, at.snapshot_id))
        yield from _in_steps(ns, _count_each(ns, who, rows, counts))
        return counts, deleted
    with_deleted: list[int] = []
    yield from _in_steps(ns, _count_current(ns, who, at.row, counts, with_deleted))
    rows_in_snapshots = _only_in_snapshots(ns, at.row, with_deleted)
    yield from _in_steps(ns, _count_each(ns, None, rows_in_snapshots, deleted))
    return counts, deleted


def _in_steps(ns: Namespace, costs: Iterator[int]) -> Generator[None, None, None]:
    """Pauses whenever the work has cost as much as a step may."""
    spent = 0
    for cost in costs:
        spent += cost
        if spent >= ns.limits.summary_step > 0:
            spent = 0
            yield


# ---- the present tree


def _count_current(
    ns: Namespace, who: Principal | None, top: int, counts: Counts, with_deleted: list[int]
) -> Iterator[int]:
    """Counts the present tree and yields the cost of each piece of work. Adds the directories that
    have deleted children to `with_deleted`."""
    if ns.kinds[top] != DIRECTORY:
        _count_one(ns, who, top, counts)
        return
    size = min(_PART_MAX, ns.limits.summary_step or _PART_MAX)
    # Rows are reused and children move during a pause, so the walk remembers ids, each with
    # the name of the next child, or None when all that is below the directory has been counted.
    stack: list[tuple[int, bytes | None]] = [(ns.ids[top], b"")]
    while stack:
        inode_id, first = stack.pop()
        directory = ns.row_of(inode_id)
        if first is None:
            with_deleted.append(inode_id)
        if first is None or directory == NO_ROW:
            yield 1
            continue
        if not first:
            _count_one(ns, who, directory, counts)
            if directory in ns.snapshots.deleted_children:
                stack.append((inode_id, None))
        cost = _SINGLE_COST
        children = ns.children.rows.get(directory)
        if children is not None:
            at = ns.children.index_from(directory, first)
            if at + size < len(children):
                stack.append((inode_id, ns.names[children[at + size]]))
            part = children[at : at + size]
            cost += len(part)
            for row in reversed(_count_ordinary(ns, directory, part, counts)):
                if ns.kinds[row] == DIRECTORY:
                    stack.append((ns.ids[row], b""))
                else:
                    _count_one(ns, who, row, counts)
                    cost += _SINGLE_COST
        yield cost


def _count_ordinary(
    ns: Namespace, directory: int, rows: Sequence[int], counts: Counts
) -> list[int]:
    """Counts the closed, replicated files that have not changed since a snapshot; returns the other
    rows. Their usage follows from their layouts and lengths alone, so it is computed once per
    layout.
    """
    kinds, layout_of, open_files, blocks = ns.kinds, ns.layout_of, ns.open_files, ns.blocks
    versions, has_versions = ns.snapshots.versions, bool(ns.snapshots.versions)
    others: list[int] = []
    lengths: dict[int, int] = {}
    for row in rows:
        if kinds[row] != FILE or row in open_files or (has_versions and row in versions):
            others.append(row)
        else:
            index = layout_of[row]
            lengths[index] = lengths.get(index, 0) + blocks.length(row)
    if striped := {index for index in lengths if ns.layouts[index].ec_policy_id}:
        known = set(others)
        others = [row for row in rows if row in known or layout_of[row] in striped]
        lengths = {index: length for index, length in lengths.items() if index not in striped}
    counts.files += len(rows) - len(others)
    for index, length in lengths.items():
        layout = ns.layouts[index]
        space = length * (layout.replication or 1)
        counts.length += length
        counts.space += space
        policy_id = layout.storage_policy_id or attributes.effective_policy(ns, directory)
        _count_types(counts, policy_id, length, space)
    return others


# ---- snapshots


def _only_in_snapshots(ns: Namespace, top: int, directory_ids: list[int]) -> Iterator[int]:
    """Yields each inode that was in one of the directories and is no longer below `top`, once, as
    the newest snapshot contains it. Yields NO_ROW for each row that adds nothing."""
    known, walked = BitMap64(), BitMap64()
    below_top = ns.search_for((top,))

    def is_new(snapshot_id: int, directory: int) -> bool:
        """Returns whether a directory is seen for the first time. Deleted directories contain one
        another, and each tree must be walked only once."""
        key = snapshot_id << 32 | directory
        found = key in walked
        walked.add(key)
        return not found

    for directory_id in directory_ids:
        for row in _deleted_below(ns, ns.row_of(directory_id)):
            yield NO_ROW
            newest_id = newest_snapshot(ns, row)
            if newest_id == NO_SNAPSHOT or ns.is_current(row):
                continue
            for member, copy in history.tree_at(ns, row, newest_id, partial(is_new, newest_id)):
                inode_id = ns.ids[member]
                if inode_id in known or below_top.covers(ns.row_of(inode_id)):
                    yield NO_ROW
                else:
                    known.add(inode_id)
                    yield copy


def _deleted_below(ns: Namespace, directory: int) -> Iterator[int]:
    """Yields the former children of a directory and everything below them, parents first. The tree
    may change between two items."""
    stack = [_deleted_children(ns, directory)]
    while stack:
        row = next(stack[-1], NO_ROW)
        if row == NO_ROW:
            stack.pop()
            continue
        yield row
        if row in ns.snapshots.deleted_children:
            stack.append(_deleted_children(ns, row))
        if row in ns.children.rows:
            stack.append(iter(ns.children.rows[row][:]))


def _deleted_children(ns: Namespace, directory: int) -> Iterator[int]:
    rows = ns.snapshots.deleted_children.get(directory)
    return iter(()) if rows is None else rows.keys_while_changing()


# ---- single inodes


def _count_each(
    ns: Namespace, who: Principal | None, rows: Iterable[int], counts: Counts
) -> Iterator[int]:
    """Counts the rows one by one and yields the cost of each."""
    for row in rows:
        if row != NO_ROW:
            _count_one(ns, who, row, counts)
        yield _SINGLE_COST


def _count_one(ns: Namespace, who: Principal | None, row: int, counts: Counts) -> None:
    kind = ns.kinds[row]
    if kind == DIRECTORY:
        if who is not None:
            permission.check(ns, who, row, READ | EXECUTE)
        counts.directories += 1
    elif kind == SYMLINK:
        counts.files += 1
    elif kind == FILE:
        _count_file(ns, row, counts)


def _count_file(ns: Namespace, row: int, counts: Counts) -> None:
    counts.files += 1
    counts.length += ns.blocks.length(row)
    counts.space += usage.held(ns, row)[1]
    policy_id = attributes.latest_policy(ns, ns.ids[row])
    if policy_id:
        # Hadoop counts only the current file by storage type, not what snapshots hold, and
        # of a striped file only its data.
        layout = ns.layouts[ns.layout_of[row]]
        raw = ns.blocks.length(row) if layout.ec_policy_id else usage.raw_bytes(ns, row)
        _count_types(counts, policy_id, raw, raw * (layout.replication or 1))


def _count_types(counts: Counts, policy_id: int, size: int, space: int) -> None:
    if policy_id:
        for ordinal, consumed in enumerate(by_type(policy_id, size, space)):
            counts.types[ordinal] += consumed
