"""Core. Reports what changed between two states of a tree: getSnapshotDiffReport and its listing in
pages.

A state is a snapshot's id, or CURRENT. `snapshot_changes` finds the differences. (SnapshotDiffInfo,
SnapshotDiffListingInfo.)
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from heapq import merge
from typing import NamedTuple

from hdfsd.base import paths
from hdfsd.base.errors import FileNotFound, SnapshotFault
from hdfsd.namenode.namespace.checks import permission
from hdfsd.namenode.namespace.checks.permission import READ, Principal
from hdfsd.namenode.namespace.checks.resolve import Resolved, require_directory, resolve
from hdfsd.namenode.namespace.query.snapshot_changes import (
    LEVELS_PER_INODE,
    Child,
    Comparison,
    Names,
    Pair,
    Search,
    member_at,
    require_snapshots,
    step_of,
)
from hdfsd.namenode.namespace.state.tables.children import name_order
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, NO_ROW
from hdfsd.namenode.namespace.state.tables.snapshot import CURRENT, SnapshottableDirectory
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.messages import hdfs

_CREATE, _MODIFY, _DELETE, _RENAME = "+", "M", "-", "R"
"""The labels of the kinds of change (SnapshotDiffReport.DiffType.getLabel)."""


_joined = b"/".join


class Change(NamedTuple):
    """A file or directory that is in both states and differs; `path` is its earlier path."""

    row: int
    path: Names
    created: list[Child]
    deleted: list[Child]


class _Rename(NamedTuple):
    """A deleted child that is elsewhere in the later state."""

    directory: Names
    child: Child
    created: tuple[Names, bytes] | None
    """The directory and the name under which the inode is a created child."""

    def paths(self) -> tuple[Names, Names]:
        """Returns the earlier path and the later one."""
        source = (*self.directory, self.child.name)
        if self.child.target or self.created is None:
            return source, self.child.target or ()
        return source, (*self.created[0], self.created[1])


# ---- the request


def start_comparison(
    ns: Namespace, who: Principal | None, path: str, start: str, end: str
) -> Generator[None, None, Comparison | None]:
    """Checks a request and returns the comparison to make, or None when both states are the same.
    `start` and `end` are names of snapshots, or "" for the present.

    Raises FileNotFound, PathIsNotDirectory, SnapshotFault or AccessControl.
    """
    at = resolve(ns, who, path, reading=True)
    if who is not None and at.row >= 0:
        for name in (start, end):
            _check_snapshot_path(
                ns, who, f"{at.path.rstrip('/')}/{paths.SNAPSHOT_DIRECTORY}/{name}"
            )
    root = _root_of(ns, at)
    scope = require_directory(ns, at)
    record = ns.snapshots.directories[root]
    first, last = (_state(ns, root, record, name) for name in (start, end))
    asked = Comparison(scope, root, min(first, last), max(first, last), first < last)
    if who is not None and not who.is_unrestricted:
        scope_id = ns.ids[scope]
        for state in (first, last):
            for _ in _check_state(ns, who, asked.scope, state):
                yield
                require_snapshots(ns, asked)
                asked = asked._replace(scope=ns.newest_row(scope_id))
                if asked.scope == NO_ROW:
                    raise FileNotFound(f"Directory does not exist: {at.path}")
    return None if first == last else asked


def _check_snapshot_path(ns: Namespace, who: Principal, path: str) -> None:
    """Requires access to the path of a snapshot, even if there is no such snapshot
    (FSDirSnapshotOp.checkSubtreeReadPermission)."""
    if not who.is_unrestricted:
        at = resolve(ns, who, path, reading=True)
        if at.row >= 0:
            permission.check(ns, who, at.row, READ, at.path)


def _check_state(ns: Namespace, who: Principal, scope: int, state: int) -> Iterator[None]:
    """Requires READ on all directories, with the permissions that they have in this state."""
    top = member_at(ns, scope, state)
    if top == NO_ROW:
        return iter(())
    if state == CURRENT:
        return permission.check_subtree_in_steps(ns, who, top, READ, ignore_empty=False)
    return permission.check_snapshot_subtree(ns, who, top, state, READ)


def _root_of(ns: Namespace, at: Resolved) -> int:
    """Returns the snapshottable directory at or above the path
    (SnapshotManager.checkAndGetSnapshottableAncestorDir)."""
    row = at.row
    if not ns.limits.diff_of_descendants:
        if require_directory(ns, at) not in ns.snapshots.directories:
            raise SnapshotFault(f"Directory is not a snapshottable directory: {at.path}")
        return row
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


# ---- the report as a whole


def report(
    ns: Namespace, who: Principal | None, path: str, start: str, end: str
) -> Generator[None, None, hdfs.SnapshotDiffReportProto]:
    """Builds the reply to getSnapshotDiffReport in steps. Entries are ordered by the inodes'
    current depth, then by path."""
    asked = yield from start_comparison(ns, who, path, start, end)
    answer = hdfs.SnapshotDiffReportProto(snapshotRoot=path, fromSnapshot=start, toSnapshot=end)
    if asked is None:
        return answer
    answer.snapshotRoot = ns.path_of_row(asked.root)
    found = yield from _sorted_changes(ns, asked)
    renames = yield from _renames(found, step_of(ns))
    entries = (each for change in found for each in _entries(change, renames, asked.from_earlier))
    cost, step, add = 0, step_of(ns), answer.diffReportEntries.add
    for label, source, target in entries:
        entry = add()
        entry.fullpath, entry.modificationLabel = _joined(source), label
        if target is not None:
            entry.targetPath = _joined(target)
        cost += 1 + (len(source) + len(target or ())) // LEVELS_PER_INODE
        if cost >= step:
            cost = 0
            yield
    return answer


def changes(
    ns: Namespace, asked: Comparison, search: Search | None = None
) -> Iterator[Change | None]:
    """Yields all changes in the order of `Search.changed`, and None where the caller may pause."""
    search = search or Search(ns, asked)
    for pair in search.changed():
        if pair is None:
            yield None
            continue
        created: list[Child] = []
        deleted: list[Child] = []
        if ns.kinds[pair.row] == DIRECTORY:
            yield from _collect(search.created(pair), created)
            yield from _collect(search.deleted(pair), deleted)
        yield Change(ns.newest_row(pair.inode_id), pair.path, created, deleted)


def _collect(children: Iterator[Child | None], into: list[Child]) -> Iterator[None]:
    for child in children:
        if child is None:
            yield None
        else:
            into.append(child)


def _sorted_changes(ns: Namespace, asked: Comparison) -> Generator[None, None, list[Change]]:
    """Returns the changes in the order of the report. The list may be long, so it is sorted in
    parts, with pauses, and then merged."""
    parts: list[list[tuple[tuple[int, list[bytes]], Change]]] = [[]]
    for change in changes(ns, asked, search := Search(ns, asked)):
        if change is not None:
            place = _place(ns, change.row)
            parts[-1].append((place, change))
            search.count_path(place[0])
        else:
            parts[-1].sort(key=_first)
            parts.append([])
            yield
    parts[-1].sort(key=_first)
    found, cost = [], 0
    for (depth, _), change in merge(*parts, key=_first) if len(parts) > 1 else parts[0]:
        found.append(change)
        cost += 1 + depth // LEVELS_PER_INODE
        if cost >= step_of(ns):
            cost = 0
            yield
    return found


def _first(placed: tuple[tuple[int, list[bytes]], Change]) -> tuple[int, list[bytes]]:
    return placed[0]


def _place(ns: Namespace, row: int) -> tuple[int, list[bytes]]:
    """Returns an inode's sort key: its depth, then its path (SnapshotDiffInfo.INODE_COMPARATOR)."""
    row = ns.snapshots.all_rows(row)[0]
    names: list[bytes] = []
    while row != NO_ROW:
        names.append(name_order(ns.names[row]))
        row = ns.parents[row]
    names.reverse()
    return len(names), names


def _renames(found: list[Change], step: int) -> Generator[None, None, dict[int, _Rename]]:
    """Finds the inodes that were renamed within the directory, by id."""
    targets: dict[int, tuple[Names, bytes]] = {}
    created = ((change, child) for change in found for child in change.created)
    for count, (change, child) in enumerate(created, 1):
        if child.is_reference:
            targets.setdefault(child.inode_id, (change.path, child.name))
        if count % step == 0:
            yield
    renames = {}
    deleted = ((change, child) for change in found for child in change.deleted)
    for count, (change, child) in enumerate(deleted, 1):
        if child.is_reference and (child.target or child.inode_id in targets):
            renames[child.inode_id] = _Rename(change.path, child, targets.get(child.inode_id))
        if count % step == 0:
            yield
    return renames


def _entries(
    change: Change, renames: dict[int, _Rename], from_earlier: bool
) -> Iterator[tuple[str, Names, Names | None]]:
    """Yields (label, path, target of a rename) for the inode, then for its children."""
    yield _MODIFY, change.path, None
    came, went = (_CREATE, _DELETE) if from_earlier else (_DELETE, _CREATE)
    for child in change.created:
        if child.inode_id not in renames:
            yield came, (*change.path, child.name), None
    for child in change.deleted:
        if child.inode_id in renames:
            source, target = renames[child.inode_id].paths()
            yield (_RENAME, source, target) if from_earlier else (_RENAME, target, source)
        else:
            yield went, (*change.path, child.name), None


# ---- the report in pages


class Cursor(NamedTuple):
    """Start of the next page. `child` counts the created and then the deleted children of the
    directory at `path`; -1 is the directory itself. An empty path is the directory of the
    report."""

    path: bytes
    child: int


class Bookmark(NamedTuple):
    """A child in a directory's lists of created and deleted children."""

    number: int
    """The child's position, counted like `Cursor.child`."""
    is_deleted: bool
    name: bytes


_FIRST_CHILD = Bookmark(0, False, b"")


class Bookmarks:
    """Where recent pages have ended. Hadoop's cursor has only the number of a child: without its
    name, each page would count the changes of the directory from the first one."""

    SIZE_MAX = 256

    def __init__(self) -> None:
        self._known: dict[tuple[Comparison, Cursor], Bookmark] = {}

    def find(self, asked: Comparison, cursor: Cursor) -> Bookmark:
        """Returns the child at the cursor if it is known, and otherwise the first child."""
        return self._known.get((asked, cursor), _FIRST_CHILD)

    def add(self, asked: Comparison, cursor: Cursor, bookmark: Bookmark) -> None:
        self._known.pop((asked, cursor), None)
        self._known[asked, cursor] = bookmark
        if len(self._known) > self.SIZE_MAX:
            del self._known[next(iter(self._known))]


def listing(
    ns: Namespace,
    who: Principal | None,
    path: str,
    names: tuple[str, str],
    cursor: Cursor,
    bookmarks: Bookmarks | None = None,
) -> Generator[None, None, hdfs.SnapshotDiffReportListingProto]:
    """Builds one page of getSnapshotDiffReportListing in steps. `names` are those of the two
    snapshots."""
    asked = yield from start_comparison(ns, who, path, *names)
    answer = hdfs.SnapshotDiffReportListingProto(
        isFromEarlier=asked is not None and asked.from_earlier
    )
    following = None
    if asked is not None:
        following = yield from _Page(ns, asked, answer, bookmarks or Bookmarks()).fill(cursor)
    answer.cursor.startPath, answer.cursor.index = following or (b"", -1)
    return answer


class _Page:
    """One page of a report. The methods that add entries return the start of the next page when
    this one is full."""

    def __init__(
        self,
        ns: Namespace,
        asked: Comparison,
        answer: hdfs.SnapshotDiffReportListingProto,
        bookmarks: Bookmarks,
    ) -> None:
        self._ns = ns
        self._asked = asked
        self._search = Search(ns, asked)
        self._answer = answer
        self._bookmarks = bookmarks
        self._left = ns.limits.snapshot_diff_page_max

    def fill(self, cursor: Cursor) -> Generator[None, None, Cursor | None]:
        start = tuple(cursor.path.split(b"/")) if cursor.path else ()
        for pair in self._search.changed(start, is_start_changed=cursor.child >= 0):
            if pair is None:
                yield
            elif following := (
                yield from self._add(pair, cursor.child if pair.path == start else -1)
            ):
                return following
        return None

    def _add(self, pair: Pair, first: int) -> Generator[None, None, Cursor | None]:
        """Adds the entries of a change, starting with the child number `first`. If `first` is -1,
        the entry of the inode itself is added too."""
        path, inode_id = _joined(pair.path), pair.inode_id
        is_directory = self._ns.kinds[pair.row] == DIRECTORY
        if first < 0:
            if not self._left:
                return Cursor(path, -1)
            self._left -= 1
            self._answer.modifiedEntries.add(
                fullpath=path, dirId=inode_id, fileId=inode_id, isReference=is_directory
            )
        if not is_directory:
            return None
        begin = self._bookmarks.find(self._asked, Cursor(path, first))
        number = begin.number
        for is_deleted, child in self._children(pair, begin):
            if child is None:
                yield
                continue
            if number >= first:
                if not self._left:
                    following = Cursor(path, number)
                    self._bookmarks.add(
                        self._asked, following, Bookmark(number, is_deleted, child.name)
                    )
                    return following
                self._add_child(pair, child, is_deleted=is_deleted)
            number += 1
        return None

    def _children(self, pair: Pair, begin: Bookmark) -> Iterator[tuple[bool, Child | None]]:
        """Yields (is deleted, child) for the created children, then for the deleted ones."""
        if not begin.is_deleted:
            for child in self._search.created(pair, begin.name):
                yield False, child
        for child in self._search.deleted(pair, begin.name if begin.is_deleted else b""):
            yield True, child

    def _add_child(self, pair: Pair, child: Child, *, is_deleted: bool) -> None:
        self._left -= 1
        entries = self._answer.deletedEntries if is_deleted else self._answer.createdEntries
        entry = entries.add()
        entry.fullpath = _joined((*pair.path, child.name))
        entry.dirId, entry.fileId = pair.inode_id, child.inode_id
        entry.isReference = child.target is not None if is_deleted else child.is_reference
        if child.target is not None:
            entry.targetPath = _joined(child.target)
