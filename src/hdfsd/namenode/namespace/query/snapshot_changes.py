"""Core. Finds the inodes that differ between two states of a tree, for `snapshot_diff`.

A state is a snapshot's id, or CURRENT. Each search can begin at a name, so a page of a report costs
only what it covers. Searches yield None where the caller may pause, and raise SnapshotFault if one
of the snapshots was deleted during a pause. Changes of the tree move the states of snapshots to
other rows, so a search looks its inodes up again after a pause.
(DirectorySnapshottableFeature.computeDiff.)
"""

from __future__ import annotations

import sys
from collections.abc import Generator, Iterable, Iterator, Sequence
from typing import NamedTuple

from hdfsd.base.errors import SnapshotFault
from hdfsd.namenode.namespace.query.linked_path import LinkedPath
from hdfsd.namenode.namespace.state import attributes
from hdfsd.namenode.namespace.state.containing_snapshots import has_child, is_in_snapshot
from hdfsd.namenode.namespace.state.growing_copies import visible_xattrs
from hdfsd.namenode.namespace.state.tables.children import name_order
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, NO_ROW
from hdfsd.namenode.namespace.state.tables.snapshot import CURRENT
from hdfsd.namenode.namespace.state.tree import Namespace

Names = tuple[bytes, ...]
"""A path, relative to the directory of the report."""
_PART_COST = 5
"""The minimum cost of a part, counted in inodes, even in an empty directory."""
LEVELS_PER_INODE = 8
"""The number of path components that cost as much to write as one inode costs to compare."""


class Child(NamedTuple):
    """A child that was added or removed. `target` is the path of a removed child in the later
    state."""

    inode_id: int
    name: bytes
    is_reference: bool
    """Whether the child was renamed while snapshots contained it."""
    target: Names | None = None


class Comparison(NamedTuple):
    """The directory and the two states to compare."""

    scope: int
    root: int
    """The snapshottable directory, which is the scope or one of its ancestors."""
    earlier: int
    later: int
    from_earlier: bool
    """Whether the report goes forward in time."""


class Pair(NamedTuple):
    """An inode that is in both states."""

    row: int
    before: int
    """The row with the inode's earlier state."""
    after: int
    place: LinkedPath
    """The path in the earlier state."""
    inode_id: int = 0
    pauses: int = 0
    """How often the search had paused when it made this pair. The pair's rows are valid only until
    the next pause."""

    @property
    def path(self) -> Names:
        return self.place.names()


def step_of(ns: Namespace) -> int:
    """Returns the number of inodes between two pauses."""
    return ns.limits.summary_step or sys.maxsize


class Search:
    """The searches of one call. They share the count of inodes since the last pause."""

    def __init__(self, ns: Namespace, asked: Comparison) -> None:
        self._ns = ns
        self._asked = asked
        self._scope_id = ns.ids[asked.scope]
        self._looked = self._pauses = 0
        self._step = step_of(ns)
        self._later_paths: dict[int, LinkedPath | None] = {}
        """Results of `_later_path` for directories."""
        self._repeated: dict[tuple[int, int], bool] = {}
        """Results of `_has_several_paths`, by inode id and snapshot id."""
        self._shape_changes = -1
        self._leading = _leading_to_changes(ns, asked)

    def changed(
        self, start: Names = (), *, is_start_changed: bool = False
    ) -> Iterator[Pair | None]:
        """Yields the inodes that differ, in the order of the earlier tree, directories before their
        contents. It yields nothing when the directory of the report isn't in both states.

        Everything before the path `start` is skipped. `is_start_changed` means that an earlier page
        has already found that the inode at `start` differs.
        """
        ns, top = self._ns, self._find(self._scope_id, LinkedPath())
        stack: list[Iterator[Pair | None]] = [] if top is None else [iter((top,))]
        on_the_way: LinkedPath | None = None  # The deepest directory so far that leads to `start`.
        while stack:
            for pair in stack[-1]:
                if pair is None:
                    yield None
                elif ns.kinds[pair.row] == DIRECTORY:
                    place, depth = pair.place, pair.place.depth
                    leads = place.parent is on_the_way and depth <= len(start)
                    if leads and (not depth or place.name == start[depth - 1]):
                        on_the_way = place
                    is_above = place is on_the_way and depth < len(start)
                    is_known = place is on_the_way and is_start_changed
                    if not is_above and (is_known or (yield from self._directory_differs(pair))):
                        yield from self._report(pair)
                    stack.append(self._candidates(pair, start[depth] if is_above else b""))
                    break
                elif ns.kinds[pair.row] == FILE and _file_differs(ns, pair.before, pair.after):
                    yield from self._report(pair)
            else:
                stack.pop()

    def _report(self, pair: Pair) -> Iterator[Pair | None]:
        """Yields a change, whose path the caller will need."""
        if (valid := self._valid(pair)) is not None:
            self.count_path(pair.place.depth)
            yield valid
        yield from self._pause()

    def count_path(self, depth: int) -> None:
        """Adds the cost of handling a path to the work since the last pause."""
        self._looked += depth // LEVELS_PER_INODE

    def created(self, pair: Pair, first: bytes = b"") -> Iterator[Child | None]:
        """Yields the children that only the later state of a directory has, from this name on."""
        for old, new in self._parts(pair, first):
            for child in [self._child(row) for row in _without(new, old)]:
                self.count_path(pair.place.depth)
                yield child
                yield from self._pause()
            yield from self._pause()

    def deleted(self, pair: Pair, first: bytes = b"") -> Iterator[Child | None]:
        """Yields the children that only the earlier state has, from this name on."""
        for old, new in self._parts(pair, first):
            for child in [self._child(row) for row in _without(old, new)]:
                if child.is_reference and (target := self._later_path(child.inode_id)):
                    self.count_path(target.depth)
                    child = child._replace(target=target.names())
                self.count_path(pair.place.depth)
                yield child
                yield from self._pause()
            yield from self._pause()

    def _candidates(self, pair: Pair, first: bytes) -> Iterator[Pair | None]:
        """Yields the children that are in both states, possibly under another name, and that may
        have changed."""
        yield from self._pause()
        for old, new in self._parts(pair, first):
            for child, was_renamed in [*self._in_both(pair.place, old, new)]:
                if was_renamed and self._later_path(child.inode_id) is None:
                    continue
                if (valid := self._valid(child)) is not None:
                    yield valid
            yield from self._pause()

    def _in_both(
        self, directory: LinkedPath, old: Sequence[int], new: Sequence[int]
    ) -> Iterator[tuple[Pair, bool]]:
        """Yields the candidates among some children, and whether each was renamed."""
        ns, gone = self._ns, set(_without(old, new))
        kinds, versions, leading = ns.kinds, ns.snapshots.versions, self._leading
        for row in old:
            if row in gone:
                place = LinkedPath(directory, ns.names[row])
                if self._is_renamed(row) and (pair := self._find(ns.ids[row], place)):
                    yield pair, True
            elif (kinds[row] == DIRECTORY or row in versions) and (
                leading is None or ns.ids[row] in leading
            ):
                yield self._pair(row, row, LinkedPath(directory, ns.names[row])), False

    def _child(self, row: int) -> Child:
        return Child(self._ns.ids[row], self._ns.names[row], self._is_renamed(row))

    def _is_renamed(self, row: int) -> bool:
        """Returns whether a rename can describe an inode's change of place. A snapshot from
        Hadoop's image may have an inode at several paths; it is reported as deleted and created."""
        snapshots, asked = self._ns.snapshots, self._asked
        if row not in snapshots.renamed_from and row not in snapshots.renamed_to:
            return False
        states = {asked.earlier, asked.later} - {CURRENT}
        return not any(self._has_several_paths(row, state) for state in states)

    def _has_several_paths(self, row: int, snapshot_id: int) -> bool:
        ns, known, unknown = self._ns, self._repeated, []
        while (key := (ns.ids[row], snapshot_id)) not in known:
            unknown.append(key)
            rows = [r for r in ns.snapshots.all_rows(row) if is_in_snapshot(ns, r, snapshot_id)]
            if len(rows) == 1 and ns.parents[rows[0]] != NO_ROW and rows[0] != self._asked.root:
                row = ns.parents[rows[0]]
            else:
                known[key] = len(rows) > 1
        self._looked += len(unknown)
        known.update(dict.fromkeys(unknown, known[key]))
        return known[key]

    def _pair(self, row: int, later_row: int, place: LinkedPath) -> Pair:
        version_at, asked = self._ns.snapshots.version_at, self._asked
        before, after = version_at(row, asked.earlier), version_at(later_row, asked.later)
        return Pair(row, before, after, place, self._ns.ids[row], self._pauses)

    def _find(self, inode_id: int, place: LinkedPath) -> Pair | None:
        """Looks an inode up, and returns None unless it is in both states."""
        ns, asked = self._ns, self._asked
        row = ns.newest_row(inode_id)
        there = member_at(ns, row, asked.earlier), member_at(ns, row, asked.later)
        return None if NO_ROW in there else self._pair(*there, place)

    def _valid(self, pair: Pair) -> Pair | None:
        """Returns a pair with rows that are valid now, or None if its inode has been deleted from
        the present state."""
        return pair if pair.pauses == self._pauses else self._find(pair.inode_id, pair.place)

    def _later_path(self, inode_id: int) -> LinkedPath | None:
        """Returns the relative path in the later state, or None for an inode that is not in the
        compared directory there."""
        ns, asked = self._ns, self._asked
        if self._shape_changes != ns.shape.changes:
            self._shape_changes = ns.shape.changes
            scope = member_at(ns, ns.newest_row(self._scope_id), asked.later)
            self._later_paths = {scope: LinkedPath(), NO_ROW: None}
        row = member_at(ns, ns.newest_row(inode_id), asked.later)
        unknown: list[int] = []
        while row not in self._later_paths:
            unknown.append(row)
            row = _holder_at(ns, row, asked.later)
        self._looked += len(unknown)
        path = self._later_paths[row]
        for row in reversed(unknown):
            if path is not None:
                path = LinkedPath(path, ns.names[row])
            if ns.kinds[row] == DIRECTORY:
                self._later_paths[row] = path
        return path

    def _directory_differs(self, pair: Pair) -> Generator[None, None, bool]:
        children = self._ns.children.rows
        if len(children.get(pair.before, ())) != len(children.get(pair.after, ())):
            return True
        if _attributes_changed(self._ns, pair.row, self._asked, pair.after):
            return True
        if pair.before != pair.after:
            for old, new in self._parts(pair, b""):
                if old != new:
                    return True
                yield from self._pause()
        return False

    def _parts(self, pair: Pair, name: bytes) -> Iterator[tuple[Sequence[int], Sequence[int]]]:
        """Yields the children of both states, for one range of names after another. Each range is
        looked up anew, and its rows are valid until the next pause."""
        ns, children = self._ns, self._ns.children
        size = min(ns.sizes.compared_children, self._step)
        while (valid := self._valid(pair)) is not None:
            pair = valid
            old: Sequence[int] = children.rows.get(pair.before, ())
            new: Sequence[int] = children.rows.get(pair.after, ())
            if not name and (count := max(len(old), len(new))) <= size:
                self._looked += max(count, _PART_COST)
                yield old, new
                return
            sides = [
                (state, children.rows.get(state, ()), children.index_from(state, name))
                for state in (pair.before, pair.after)
            ]
            following = [
                ns.names[rows[at + size]] for _, rows, at in sides if at + size < len(rows)
            ]
            name = min(following, key=name_order, default=b"")
            old, new = (
                rows[at : children.index_from(state, name) if name else None]
                for state, rows, at in sides
            )
            self._looked += max(len(old), len(new), _PART_COST)
            yield old, new
            if not name:
                return

    def _pause(self) -> Iterable[None]:
        return self._paused() if self._looked >= self._step else ()

    def _paused(self) -> Iterator[None]:
        self._looked = 0
        self._pauses += 1
        yield None
        require_snapshots(self._ns, self._asked)


def _leading_to_changes(ns: Namespace, asked: Comparison) -> set[int] | None:
    """Returns the ids of the inodes that may differ and of their ancestors, so that a search can
    skip all other trees. Returns None if they are too many to find without a pause, or if the later
    state is the present, which may change in a pause."""
    if asked.later == CURRENT:
        return None
    # An inode's states differ only if it has a copy for one of these snapshots.
    copied = [
        rows
        for snapshot_id, rows in ns.snapshots.rows_by_snapshot.items()
        if asked.earlier <= snapshot_id < asked.later
    ]
    if sum(map(len, copied)) > step_of(ns):
        return None
    found: set[int] = set()
    waiting = [row for rows in copied for row in rows]
    while waiting and len(found) <= step_of(ns):
        row = waiting.pop()
        if row != NO_ROW and ns.ids[row] not in found:
            found.add(ns.ids[row])
            waiting += [ns.parents[member] for member in ns.snapshots.all_rows(row)]
    return None if waiting else found


def _without(rows: Sequence[int], others: Sequence[int]) -> list[int]:
    if rows == others:
        return []
    excluded = set(others)
    return [row for row in rows if row not in excluded]


def require_snapshots(ns: Namespace, asked: Comparison) -> None:
    """Raises SnapshotFault when a snapshot was deleted in a pause: its data may be gone."""
    record = ns.snapshots.directories.get(asked.root)
    known = [] if record is None else record.snapshots
    ids = {CURRENT, *(snapshot.snapshot_id for snapshot in known)}
    if not {asked.earlier, asked.later} <= ids:
        raise SnapshotFault("Cannot find the snapshot: it was deleted while it was compared")


def member_at(ns: Namespace, row: int, state: int) -> int:
    """Returns the row that represents an inode in a state, or NO_ROW when the inode isn't in it."""
    if row == NO_ROW:
        return NO_ROW
    members = ns.snapshots.all_rows(row)
    if state == CURRENT:
        return members[0] if ns.is_current(members[0]) else NO_ROW
    for member in members:
        if is_in_snapshot(ns, member, state):
            return member
    return NO_ROW


def _holder_at(ns: Namespace, row: int, state: int) -> int:
    parent = ns.parents[row]
    if state == CURRENT or parent == NO_ROW:
        return parent
    for holder in ns.snapshots.all_rows(parent):
        if has_child(ns, holder, state, row) and is_in_snapshot(ns, holder, state):
            return holder
    return NO_ROW


def _same_attributes(ns: Namespace, first: int, second: int) -> bool:
    return (
        ns.perms[first] == ns.perms[second]
        and ns.acls.get(first) == ns.acls.get(second)
        and visible_xattrs(ns, first) == visible_xattrs(ns, second)
    )


def _file_differs(ns: Namespace, first: int, second: int) -> bool:
    length = ns.blocks.length(first)
    # A file that was truncated and then grew to its old length has other blocks. Hadoop misses it.
    is_rewritten = ns.blocks.common(first, second) < min(map(ns.blocks.count, (first, second)))
    return (
        length != ns.blocks.length(second)
        or (length > 0 and is_rewritten)
        or ns.layout_of[first] != ns.layout_of[second]
        or not _same_attributes(ns, first, second)
    )


def _attributes_changed(ns: Namespace, row: int, asked: Comparison, after: int) -> bool:
    """Returns whether a directory's attributes changed between the states, even if they were
    changed back (DirectoryWithSnapshotFeature)."""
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
