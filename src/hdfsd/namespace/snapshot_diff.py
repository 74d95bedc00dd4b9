"""Core. What changed between two states of a tree: getSnapshotDiffReport and its listing in pages.

A state is a snapshot's id, or CURRENT. (DirectorySnapshottableFeature.computeDiff,
SnapshotDiffInfo, SnapshotDiffListingInfo.)
"""

from __future__ import annotations

import sys
from array import array
from collections.abc import Generator, Iterable, Iterator
from heapq import merge
from typing import NamedTuple

from hdfsd.base.errors import SnapshotFault
from hdfsd.namespace import attributes, history, permission
from hdfsd.namespace.children import comes_before, name_order
from hdfsd.namespace.inode import DIRECTORY, FILE, NO_ROW
from hdfsd.namespace.permission import READ, Principal
from hdfsd.namespace.resolve import Resolved, require_directory, resolve
from hdfsd.namespace.snapshot import CURRENT, SnapshottableDirectory
from hdfsd.namespace.tree import Namespace
from hdfsd.wire.messages import hdfs

Names = tuple[bytes, ...]
"""A path, relative to the directory of the report."""
_CREATE, _MODIFY, _DELETE, _RENAME = "+", "M", "-", "R"
"""SnapshotDiffReport.DiffType.getLabel."""


class Child(NamedTuple):
    """A child that was added or removed. `target`: path of a removed child in the later state."""

    inode_id: int
    name: bytes
    is_reference: bool
    """It was renamed while snapshots contained it."""
    target: Names | None = None


class Change(NamedTuple):
    """A file or directory that is in both states and differs; `path` is the earlier one."""

    row: int
    path: Names
    created: list[Child]
    deleted: list[Child]


class Comparison(NamedTuple):
    """The directory and the two states to compare."""

    scope: int
    root: int
    """The snapshottable directory: the scope or one above it."""
    earlier: int
    later: int
    from_earlier: bool
    """Whether the report goes forward in time."""


# ---- the request


def start_comparison(
    ns: Namespace, who: Principal | None, path: str, start: str, end: str
) -> Generator[None, None, Comparison | None]:
    """`start` and `end`: names of snapshots, "" for the present. None when both are the same.

    Raises FileNotFound, PathIsNotDirectory, SnapshotFault, AccessControl."""
    at = resolve(ns, who, path, reading=True)
    root = _root_of(ns, at)
    scope = require_directory(ns, at)
    record = ns.snapshots.directories[root]
    first, last = (_state(ns, root, record, name) for name in (start, end))
    if who is not None and not who.is_unrestricted:
        for state in (first, last):
            there = _member_at(ns, scope, state)
            if there != NO_ROW:
                yield from permission.check_subtree_in_steps(
                    ns, who, there, READ, ignore_empty=False
                )
    if first == last:
        return None
    return Comparison(scope, root, min(first, last), max(first, last), first < last)


def _root_of(ns: Namespace, at: Resolved) -> int:
    """SnapshotManager.checkAndGetSnapshottableAncestorDir."""
    row = at.row
    while row != NO_ROW and row not in ns.snapshots.directories:
        row = ns.parents[row]
    if row == NO_ROW or not ns.snapshots.directories[row].quota:
        require_directory(ns, at)
        raise SnapshotFault(
            f"The path {at.path} is neither snapshottable nor under a snapshot root!"
        )
    return row


def _state(ns: Namespace, root: int, record: SnapshottableDirectory, name: str) -> int:
    if not name:
        return CURRENT
    snapshot = record.named(name)
    if snapshot is None:
        raise SnapshotFault(
            f"Cannot find the snapshot of directory {ns.path_of_row(root)} with name {name}"
        )
    return snapshot.snapshot_id


# ---- the changes


def changes(ns: Namespace, asked: Comparison, start: Names = ()) -> Iterator[Change | None]:
    """Yields changes in the order of the earlier tree, directories before their contents; nothing
    when the directory isn't in both states.

    `start`: skips what comes before this path. Yields None now and then, where the caller may
    pause. Raises SnapshotFault when one of the snapshots was deleted during a pause."""
    earlier, later = asked.earlier, asked.later
    there = (_member_at(ns, asked.scope, earlier), _member_at(ns, asked.scope, later))
    stack: list[Iterator[_Pair]] = [] if NO_ROW in there else [iter((_Pair(*there, ()),))]
    looked, step = 0, _step(ns)
    while stack:
        pair = next(stack[-1], None)
        if pair is None:
            stack.pop()
            continue
        looked += 1
        if looked == step:
            looked = 0
            yield None
            _require(ns, asked)
        row, later_row, path = pair
        if start and _is_before(path, start):
            continue
        before = ns.snapshots.version_at(row, earlier)
        after = ns.snapshots.version_at(later_row, later)
        if ns.kinds[row] != DIRECTORY:
            if ns.kinds[row] == FILE and _file_differs(ns, before, after):
                yield Change(row, path, [], [])
            continue
        created: list[Child] = []
        deleted: list[Child] = []
        below: Iterable[_Pair] = _unchanged(ns, before, path)
        if before != after:
            below = yield from _compared(ns, asked, (before, after), path, created, deleted)
        is_above = len(path) < len(start) and start[: len(path)] == path
        if not is_above and (created or deleted or _directory_differs(ns, row, asked, after)):
            yield Change(row, path, created, deleted)
        stack.append(iter(below))


def _step(ns: Namespace) -> int:
    """The number of inodes between two pauses."""
    return ns.limits.summary_step or sys.maxsize


def _is_before(path: Names, start: Names) -> bool:
    """Whether the path is an earlier sibling of `start` or of one of its ancestors."""
    depth = len(path) - 1
    is_sibling = 0 <= depth < len(start) and path[:depth] == start[:depth]
    return is_sibling and comes_before(path[depth], start[depth])


class _Pair(NamedTuple):
    """An inode that is in both states, with its path in the earlier one."""

    row: int
    later_row: int
    path: Names


def _unchanged(ns: Namespace, directory: int, path: Names) -> Iterator[_Pair]:
    """The children of a directory that has the same ones in both states."""
    for child in ns.children.rows.get(directory, ()):
        yield _Pair(child, child, (*path, ns.names[child]))


def _compared(
    ns: Namespace,
    asked: Comparison,
    states: tuple[int, int],
    path: Names,
    created: list[Child],
    deleted: list[Child],
) -> Generator[None, None, Iterator[_Pair]]:
    """Adds to `created` and `deleted`; returns the children that exist in both states."""
    # Columns, because freeing a million pairs at once would delay other calls.
    rows, later_rows, names = array("i"), array("i"), []
    step = _step(ns)
    for count, (old, new) in enumerate(_side_by_side(ns, *states), 1):
        stays = new if old == new else NO_ROW
        if old == NO_ROW:
            created.append(_child(ns, new))
        elif new == NO_ROW:
            renamed = _renamed_to(ns, asked, old)
            target = _path_at(ns, renamed, asked)
            deleted.append(_child(ns, old, target))
            stays = NO_ROW if target is None else renamed
        if stays != NO_ROW:
            rows.append(old)
            later_rows.append(stays)
            names.append(ns.names[old])
        if count % step == 0:
            yield
            _require(ns, asked)
    return map(_Pair, rows, later_rows, ((*path, name) for name in names))


def _side_by_side(ns: Namespace, first: int, second: int) -> Iterator[tuple[int, int]]:
    """Children of two states of a directory, in the order of their names: (row, row) for those in
    both, (row, NO_ROW) and (NO_ROW, row) for the others."""
    old, new = iter(ns.children.rows.get(first, ())), iter(ns.children.rows.get(second, ()))
    left, right = next(old, NO_ROW), next(new, NO_ROW)
    while left != NO_ROW or right != NO_ROW:
        if left == right:
            yield left, right
            left, right = next(old, NO_ROW), next(new, NO_ROW)
        elif left == NO_ROW or (right != NO_ROW and comes_before(ns.names[right], ns.names[left])):
            yield NO_ROW, right
            right = next(new, NO_ROW)
        else:
            yield left, NO_ROW
            left = next(old, NO_ROW)


def _require(ns: Namespace, asked: Comparison) -> None:
    """Raises SnapshotFault when a snapshot was deleted in a pause: its data may be gone."""
    record = ns.snapshots.directories.get(asked.root)
    known = [] if record is None else record.snapshots
    ids = {CURRENT, *(snapshot.snapshot_id for snapshot in known)}
    if not {asked.earlier, asked.later} <= ids:
        raise SnapshotFault("Cannot find the snapshot: it was deleted while it was compared")


def _child(ns: Namespace, row: int, target: Names | None = None) -> Child:
    snapshots = ns.snapshots
    moved = row in snapshots.renamed_from or row in snapshots.renamed_to
    return Child(ns.ids[row], ns.names[row], moved, target)


def _member_at(ns: Namespace, row: int, state: int) -> int:
    """The row that represents an inode in a state; NO_ROW when the inode isn't in it."""
    members = ns.snapshots.all_rows(row)
    if state == CURRENT:
        return members[0] if ns.is_current(members[0]) else NO_ROW
    for member in members:
        if history.is_in_snapshot(ns, member, state):
            return member
    return NO_ROW


def _renamed_to(ns: Namespace, asked: Comparison, row: int) -> int:
    """Row in the later state of a child that left its directory; NO_ROW when it was deleted."""
    if row not in ns.snapshots.renamed_to:
        return NO_ROW
    return _member_at(ns, row, asked.later)


def _path_at(ns: Namespace, row: int, asked: Comparison) -> Names | None:
    """Relative path in the later state; None for rows outside of the compared directory."""
    names: list[bytes] = []
    scope = _member_at(ns, asked.scope, asked.later)
    while row != NO_ROW:
        if row == scope:
            return tuple(reversed(names))
        names.append(ns.names[row])
        row = _holder_at(ns, row, asked.later)
    return None


def _holder_at(ns: Namespace, row: int, state: int) -> int:
    parent = ns.parents[row]
    if state == CURRENT or parent == NO_ROW:
        return parent
    for holder in ns.snapshots.earlier_rows(parent):
        if history.has_child(ns, holder, state, row) and history.is_in_snapshot(ns, holder, state):
            return holder
    return NO_ROW


def _same_attributes(ns: Namespace, first: int, second: int) -> bool:
    return (
        ns.perms[first] == ns.perms[second]
        and ns.acls.get(first) == ns.acls.get(second)
        and ns.xattrs.get(first) == ns.xattrs.get(second)
    )


def _file_differs(ns: Namespace, first: int, second: int) -> bool:
    return (
        ns.blocks.length(first) != ns.blocks.length(second)
        or ns.layout_of[first] != ns.layout_of[second]
        or not _same_attributes(ns, first, second)
    )


def _directory_differs(ns: Namespace, row: int, asked: Comparison, after: int) -> bool:
    """Also true when the directory was changed and changed back (DirectoryWithSnapshotFeature)."""
    states = [
        copy
        for member in ns.snapshots.all_rows(row)
        for snapshot_id, copy in ns.snapshots.versions.get(member, ())
        if asked.earlier <= snapshot_id < asked.later
    ]
    first = ns.snapshots.version_at(row, asked.earlier)
    return any(_attributes_differ(ns, first, other) for other in (*states, after))


def _attributes_differ(ns: Namespace, first: int, second: int) -> bool:
    same_quotas = attributes.quotas_of(ns, first) == attributes.quotas_of(ns, second)
    return not same_quotas or not _same_attributes(ns, first, second)


# ---- the report as a whole


def report(
    ns: Namespace, who: Principal | None, path: str, start: str, end: str
) -> Generator[None, None, hdfs.SnapshotDiffReportProto]:
    """getSnapshotDiffReport, in steps; ordered by the inodes' current depth, then path."""
    asked = yield from start_comparison(ns, who, path, start, end)
    answer = hdfs.SnapshotDiffReportProto(snapshotRoot=path, fromSnapshot=start, toSnapshot=end)
    if asked is None:
        return answer
    answer.snapshotRoot = ns.path_of_row(asked.root)
    found = yield from _sorted_changes(ns, asked)
    renames = _renames(found)
    entries = (each for change in found for each in _entries(change, renames, asked.from_earlier))
    for count, (label, source, target) in enumerate(entries, 1):
        entry = answer.diffReportEntries.add(fullpath=_joined(source), modificationLabel=label)
        if target is not None:
            entry.targetPath = _joined(target)
        if count % _step(ns) == 0:
            yield
    return answer


def _sorted_changes(ns: Namespace, asked: Comparison) -> Generator[None, None, list[Change]]:
    """The list may be long, so it is sorted in parts, with pauses, and then merged."""
    parts: list[list[tuple[tuple[int, list[bytes]], Change]]] = [[]]
    for change in changes(ns, asked):
        if change is None or len(parts[-1]) == _step(ns):
            parts[-1].sort(key=_first)
            parts.append([])
            yield
        if change is not None:
            parts[-1].append((_place(ns, change.row), change))
    parts[-1].sort(key=_first)
    found = []
    for _, change in merge(*parts, key=_first):
        found.append(change)
        if len(found) % _step(ns) == 0:
            yield
    return found


def _first(placed: tuple[tuple[int, list[bytes]], Change]) -> tuple[int, list[bytes]]:
    return placed[0]


def _place(ns: Namespace, row: int) -> tuple[int, list[bytes]]:
    """SnapshotDiffInfo.INODE_COMPARATOR."""
    row = ns.snapshots.all_rows(row)[0]
    names: list[bytes] = []
    while row != NO_ROW:
        names.append(name_order(ns.names[row]))
        row = ns.parents[row]
    names.reverse()
    return len(names), names


def _renames(found: list[Change]) -> dict[int, tuple[Names, Names]]:
    """Inode id → (path before, path after) of inodes that were renamed within the directory."""
    targets: dict[int, Names] = {}
    for change in found:
        for child in change.created:
            if child.is_reference:
                targets.setdefault(child.inode_id, (*change.path, child.name))
    renames = {}
    for change in found:
        for child in change.deleted:
            target = child.target or targets.get(child.inode_id)
            if child.is_reference and target is not None:
                renames[child.inode_id] = ((*change.path, child.name), target)
    return renames


def _entries(
    change: Change, renames: dict[int, tuple[Names, Names]], from_earlier: bool
) -> Iterator[tuple[str, Names, Names | None]]:
    """The label, the path and the target of a rename: for the inode, then for its children."""
    yield _MODIFY, change.path, None
    came, went = (_CREATE, _DELETE) if from_earlier else (_DELETE, _CREATE)
    for child in change.created:
        if child.inode_id not in renames:
            yield came, (*change.path, child.name), None
    for child in change.deleted:
        if child.inode_id in renames:
            source, target = renames[child.inode_id]
            yield (_RENAME, source, target) if from_earlier else (_RENAME, target, source)
        else:
            yield went, (*change.path, child.name), None


def _joined(names: Names) -> bytes:
    return b"/".join(names)


# ---- the report in pages


class Cursor(NamedTuple):
    """Start of the next page. `child` counts the created and then the deleted children of the
    directory at `path`; -1 is the directory itself. An empty path is the directory of the
    report."""

    path: bytes
    child: int


def listing(
    ns: Namespace, who: Principal | None, path: str, names: tuple[str, str], cursor: Cursor
) -> Generator[None, None, hdfs.SnapshotDiffReportListingProto]:
    """getSnapshotDiffReportListing, in steps. `names`: the two snapshots."""
    asked = yield from start_comparison(ns, who, path, *names)
    answer = hdfs.SnapshotDiffReportListingProto(
        isFromEarlier=asked is not None and asked.from_earlier
    )
    page = _Page(answer, ns.limits.snapshot_diff_page_max)
    start = tuple(cursor.path.split(b"/")) if cursor.path else ()
    for change in changes(ns, asked, start) if asked is not None else ():
        if change is None:
            yield
        elif not page.add(ns, change, cursor.child if change.path == start else -1):
            return answer
    answer.cursor.startPath, answer.cursor.index = b"", -1
    return answer


class _Page:
    def __init__(self, answer: hdfs.SnapshotDiffReportListingProto, limit: int) -> None:
        self._answer = answer
        self._left = limit

    def add(self, ns: Namespace, change: Change, first: int) -> bool:
        """Adds a change from the child `first` on; -1 includes the directory itself. Returns False
        when the page is full; the cursor is then the start of the next page."""
        answer = self._answer
        is_directory = ns.kinds[change.row] == DIRECTORY
        directory_id = ns.ids[change.row]
        if first < 0:
            if not self._left:
                return self._stop(change, -1)
            self._left -= 1
            answer.modifiedEntries.add(
                fullpath=_joined(change.path),
                dirId=directory_id,
                fileId=directory_id,
                isReference=is_directory,
            )
        count = len(change.created)
        for index in range(max(first, 0), count + len(change.deleted)):
            child = change.created[index] if index < count else change.deleted[index - count]
            if not self._left:
                return self._stop(change, index)
            self._left -= 1
            entries = answer.createdEntries if index < count else answer.deletedEntries
            entry = entries.add(
                fullpath=_joined((*change.path, child.name)),
                dirId=directory_id,
                fileId=child.inode_id,
                isReference=child.is_reference if index < count else child.target is not None,
            )
            if child.target is not None:
                entry.targetPath = _joined(child.target)
        return True

    def _stop(self, change: Change, index: int) -> bool:
        self._answer.cursor.startPath = _joined(change.path)
        self._answer.cursor.index = index
        return False
