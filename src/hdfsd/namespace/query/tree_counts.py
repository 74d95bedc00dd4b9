"""Core. Counts the files, directories and bytes of a tree, in steps (P7).

Each inode is counted as it is when the walk reaches it. (ContentSummaryComputationContext.)
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Generator, Iterable, Iterator, Sequence
from functools import partial

from pyroaring import BitMap64

from hdfsd.namespace.checks import permission
from hdfsd.namespace.checks.permission import EXECUTE, READ, Principal
from hdfsd.namespace.checks.resolve import Resolved
from hdfsd.namespace.state import attributes, usage
from hdfsd.namespace.state import snapshot_history as history
from hdfsd.namespace.state.children import name_order
from hdfsd.namespace.state.containing_snapshots import newest_snapshot
from hdfsd.namespace.state.file_blocks import MANY_BLOCKS, Picker, picker_of
from hdfsd.namespace.state.inode import DIRECTORY, FILE, NO_ROW, SYMLINK
from hdfsd.namespace.state.snapshot import CURRENT, NO_SNAPSHOT
from hdfsd.namespace.state.storage_policy import STORAGE_TYPE_COUNT
from hdfsd.namespace.state.tree import Namespace
from hdfsd.namespace.state.usage_by_type import charged_types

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

    def add(self, other: Counts, sign: int = 1) -> None:
        if other.files or other.directories:
            self.length += sign * other.length
            self.files += sign * other.files
            self.directories += sign * other.directories
            self.space += sign * other.space
            self.types = [mine + sign * more for mine, more in zip(self.types, other.types)]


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
    if with_deleted:
        yield from _in_steps(ns, count_deleted(ns, at.row, with_deleted, deleted))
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
            at = ns.children.index_from(directory, first) if first else 0
            if at + size < len(children):
                stack.append((inode_id, ns.names[children[at + size]]))
            part = children[at : at + size].tolist()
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
    """Counts the closed, replicated files whose snapshots take no further space; returns the other
    rows. Their usage follows from their layouts and lengths alone, so it is computed once per
    layout.
    """
    others: set[int] = set()
    if versions := ns.snapshots.versions:
        others.update([row for row in versions.among(rows) if not _holds_no_more(ns, row)])
    if ns.snapshots.renamed_from:
        renamed = ns.snapshots.renamed_from.keys() & rows
        others.update([row for row in renamed if not _holds_no_more(ns, row)])
    if ns.open_files:
        others |= ns.open_files.keys() & rows
    pick = picker_of(rows)
    if pick(ns.kinds).count(FILE) < len(rows):
        others.update([row for row in rows if ns.kinds[row] != FILE])
    if len(others) == len(rows):
        return list(rows)
    if others:
        rows = [row for row in rows if row not in others]
        pick = picker_of(rows)
    elif _count_from_totals(ns, directory, len(rows), counts):
        return []
    for index, files, pick_files in _by_layout(ns, rows, pick):
        layout = ns.layouts[index]
        if layout.ec_policy_id:
            others.update(files)
            continue
        length = ns.blocks.total_length(files, pick_files)
        space = length * (layout.replication or 1)
        counts.files += len(files)
        counts.length += length
        counts.space += space
        policy_id = layout.storage_policy_id or attributes.effective_policy(ns, directory)
        _count_types(counts, policy_id, length, space)
    return sorted(others, key=lambda row: name_order(ns.names[row])) if others else []


def _holds_no_more(ns: Namespace, row: int) -> bool:
    """Returns whether the snapshots of a changed file have its layout and its only block, as they
    do after a change of its name, times or permissions."""
    block_ids, layout_of, snapshots = ns.blocks.ids, ns.layout_of, ns.snapshots
    place = row
    while place != NO_ROW:
        for _, copy in snapshots.versions.get(place, ()):
            if block_ids[copy] != block_ids[row] or layout_of[copy] != layout_of[row]:
                return False
        place = snapshots.renamed_from.get(place, NO_ROW)
    return block_ids[row] != MANY_BLOCKS


def _count_from_totals(ns: Namespace, directory: int, files: int, counts: Counts) -> bool:
    """Counts ordinary files from the totals of their directory (T1). Returns False
    if the directory holds anything else, or a file that is striped or has its own policy."""
    if directory in ns.snapshots.deleted_children:
        return False
    use = usage.below(ns, directory)
    if use.inodes != files or use.decided:
        return False
    counts.files += files
    counts.length += use.size
    counts.space += use.space
    _count_types(counts, attributes.effective_policy(ns, directory), use.size, use.space)
    return True


def _by_layout(
    ns: Namespace, files: Sequence[int], pick: Picker
) -> list[tuple[int, Sequence[int], Picker]]:
    """Returns the index of each layout, with the files that have it and their picker."""
    indexes = pick(ns.layout_of)
    if indexes.count(indexes[0]) == len(files):
        return [(indexes[0], files, pick)]
    groups = defaultdict(list)
    for index, row in zip(indexes, files, strict=True):
        groups[index].append(row)
    return [(index, rows, picker_of(rows)) for index, rows in groups.items()]


# ---- snapshots


def count_deleted(
    ns: Namespace, top: int, directory_ids: list[int], counts: Counts
) -> Iterator[int]:
    """Counts each inode that was in one of the directories and is no longer below `top`, once, as
    the newest snapshot contains it. A deleted file has the space of all its blocks. Yields the
    cost of each piece of work."""
    known, walked = BitMap64(), BitMap64()
    below_top, deleted = ns.search_for((top,)), ns.snapshots.deleted_inodes
    changing: dict[int, tuple[int, Counts]] = {}
    """The snapshot id and the counts of each file that a newer snapshot may show differently."""

    def count_once(row: int, copy: int, snapshot_id: int, policy_id: int) -> None:
        inode_id = ns.ids[row]
        if inode_id in known:
            return
        if ns.kinds[row] != FILE:
            known.add(inode_id)
            _count_one(ns, None, copy, counts)
        elif inode_id not in changing and not _has_several_states(ns, row):
            known.add(inode_id)
            is_whole = not _may_have_grown(ns, copy)
            _count_file(ns, copy, policy_id, counts, None if is_whole else deleted.get(inode_id))
        elif snapshot_id > (earlier := changing.get(inode_id, (NO_SNAPSHOT, Counts())))[0]:
            changing[inode_id] = snapshot_id, (newer := Counts())
            _count_file(ns, copy, policy_id, newer, deleted.get(inode_id))
            counts.add(earlier[1], -1)
            counts.add(newer)

    def is_new(snapshot_id: int, directory: int) -> bool:
        """Returns whether a directory is seen for the first time. Deleted directories contain one
        another, and each tree must be walked only once."""
        key = snapshot_id << 32 | directory
        found = key in walked
        walked.add(key)
        return not found

    for directory_id in directory_ids:
        for row in _deleted_below(ns, ns.row_of(directory_id)):
            yield _SINGLE_COST
            if (copy := _copy_of_deleted_file(ns, row, directory_id)) != NO_ROW:
                newest_id = ns.snapshots.versions[row][-1][0]
                count_once(row, copy, newest_id, attributes.effective_policy(ns, copy))
                continue
            newest_id = newest_snapshot(ns, row)
            if newest_id == NO_SNAPSHOT or ns.is_current(row):
                continue
            for member, copy in history.tree_at(ns, row, newest_id, partial(is_new, newest_id)):
                inode_id = ns.ids[member]
                if inode_id not in known and not below_top.covers(ns.row_of(inode_id)):
                    count_once(member, copy, newest_id, attributes.latest_policy(ns, inode_id))
                yield _SINGLE_COST


def _has_several_states(ns: Namespace, row: int) -> bool:
    """Returns whether two snapshots may show a file with different lengths or layouts."""
    snapshots = ns.snapshots
    is_renamed = row in snapshots.renamed_from or row in snapshots.renamed_to
    return is_renamed or len(snapshots.versions.get(row) or ()) + ns.is_current(row) > 1


def _may_have_grown(ns: Namespace, copy: int) -> bool:
    """Returns whether a block may take more space than a snapshot copy shows."""
    block_id = ns.blocks.ids[copy]
    grown, unfinished = ns.snapshots.grown_blocks, ns.snapshots.unfinished_blocks
    if block_id == MANY_BLOCKS:
        return bool(grown or unfinished)
    return block_id in grown or block_id in unfinished


def _copy_of_deleted_file(ns: Namespace, row: int, directory_id: int) -> int:
    """Returns the last copy of a file that was deleted from a directory that still exists, or
    NO_ROW. Unless a deletion is in progress, the newest snapshot of the file has that copy (S1)."""
    snapshots = ns.snapshots
    if ns.kinds[row] != FILE or ns.detached or not snapshots.is_clean:
        return NO_ROW
    versions = snapshots.versions.get(row)
    if not versions or snapshots.deleted_inodes.get(ns.ids[row]) != row:
        return NO_ROW
    copy = versions[-1][1]
    return copy if ns.parents[copy] == ns.index.find(directory_id) else NO_ROW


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
        _count_file(ns, row, attributes.latest_policy(ns, ns.ids[row]), counts)


def _count_file(
    ns: Namespace, row: int, policy_id: int, counts: Counts, charged: int | None = None
) -> None:
    """Counts a state of a file. The space is that of the row `charged`, if one is given."""
    layout, length = ns.layouts[ns.layout_of[row]], ns.blocks.length(row)
    is_open, replicas = row in ns.open_files, layout.replication or 1
    has_past = row in ns.snapshots.versions or row in ns.snapshots.renamed_from
    if charged is None and (is_open or layout.ec_policy_id or has_past):
        charged = row
    counts.files += 1
    counts.length += length
    counts.space += length * replicas if charged is None else usage.held(ns, charged)[1]
    # Hadoop counts only the current file by storage type, not what snapshots hold, and of a
    # striped file only its data.
    raw = usage.raw_bytes(ns, row) if is_open and not layout.ec_policy_id else length
    _count_types(counts, policy_id, raw, raw * replicas)


def _count_types(counts: Counts, policy_id: int, size: int, space: int) -> None:
    if policy_id and (charged := charged_types(policy_id)) is not None:
        first, other = charged
        counts.types[first] += size
        counts.types[other] += space - size
