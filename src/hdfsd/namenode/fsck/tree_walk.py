"""Core. Visits a directory tree in steps, in the order in which a client would list it.

The tree may change between two steps. A position is therefore a path and the name after which its
listing continues, as in a client's getListing. After a pause, the directory that is being listed is
checked again, and its path is looked up again if any directory was moved or deleted. Memory grows
with the depth of the tree only.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from hdfsd.base import paths
from hdfsd.base.errors import AccessControl
from hdfsd.namenode.namespace.checks import permission
from hdfsd.namenode.namespace.checks.permission import EXECUTE, READ, Principal
from hdfsd.namenode.namespace.checks.resolve import resolve
from hdfsd.namenode.namespace.query.linked_path import LinkedPath
from hdfsd.namenode.namespace.query.status import check_readable
from hdfsd.namenode.namespace.state import attributes
from hdfsd.namenode.namespace.state.tables.children import name_order
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE
from hdfsd.namenode.namespace.state.tables.snapshot import CURRENT
from hdfsd.namenode.namespace.state.tree import Namespace

ENTERED = -1
"""The kind with which a directory is first reported, before its snapshots and the directory itself
are visited."""
_SNAPSHOTS = paths.SNAPSHOT_DIRECTORY.encode()


class Found(NamedTuple):
    """An inode at a path, or a `.snapshot`. A directory is found twice: as ENTERED first, and as
    DIRECTORY before its children."""

    start: str
    """The path at which the walk began."""
    directory: LinkedPath
    """The path from there to the parent; for a directory, to the directory itself."""
    name: bytes
    """The name; empty for directories and for the start of the walk."""
    row: int
    kind: int
    policy_id: int = 0
    """The effective storage policy of a file; 0 if none is set."""
    in_snapshot: bool = False

    @property
    def path(self) -> str:
        """Returns the whole path, which takes a time proportional to the depth."""
        names = self.directory.names() + ((self.name,) if self.name else ())
        if not names:
            return self.start
        return f"{self.start.removesuffix('/')}/{b'/'.join(names).decode(errors='replace')}"


class _Place(NamedTuple):
    """What a path leads to."""

    row: int
    snapshot_id: int
    policy_id: int
    """The effective storage policy."""
    is_snapshots: bool = False
    """Whether the path is the `.snapshot` of the directory in `row`."""


class _Directory:
    """A directory that is being visited."""

    __slots__ = ("after", "breaks", "is_listed", "path", "place", "snapshots")

    def __init__(self, path: LinkedPath, place: _Place, snapshots: list[bytes] | None) -> None:
        self.path = path
        self.place = place
        self.breaks = -1
        """The number of pauses that the walk had made when the directory was last checked."""
        self.is_listed = False
        self.after = b""
        """The last child that was visited."""
        self.snapshots = snapshots
        """The names of the snapshots that are not visited yet, in reverse order, if this is a
        `.snapshot`."""


class TreeWalk:
    """One walk. Call `took_break` after every pause in which the namespace may have changed."""

    def __init__(
        self, ns: Namespace, who: Principal, path: str, *, with_snapshots: bool = False
    ) -> None:
        """Prepares a walk. With `with_snapshots`, it also visits the snapshots of every
        snapshottable directory."""
        self._ns = ns
        self._who = who
        self._path = path
        self._with_snapshots = with_snapshots
        self._breaks = 0
        self._shape_changes = ns.shape.changes
        self._open: list[_Directory] = []

    def took_break(self) -> None:
        """Records a pause, after which the rows that the walk has seen may belong to other
        inodes."""
        self._breaks += 1

    def run(self) -> Iterator[Found]:
        """Yields everything at and below the path. Raises AccessControl for the first file or
        directory that the caller may not read."""
        self._shape_changes = self._ns.shape.changes
        place = self._start()
        if place is not None and self._ns.kinds[place.row] != DIRECTORY:
            yield self._found(LinkedPath(), b"", place.row, place)
            return
        yield from self._enter(LinkedPath(), place)
        while self._open:
            directory = self._open[-1]
            if self._shape_changes != self._ns.shape.changes:
                self._look_up_again()
            elif not directory.is_listed:
                directory.is_listed = True
                yield Found(self._path, directory.path, b"", directory.place.row, DIRECTORY)
            elif directory.snapshots is None:
                yield from self._continue(directory)
            elif directory.snapshots:
                yield from self._enter_child(directory, directory.snapshots.pop())
            else:
                self._open.pop()

    def _found(self, path: LinkedPath, name: bytes, row: int, above: _Place) -> Found:
        ns, kind, policy = self._ns, self._ns.kinds[row], above.policy_id
        if kind == FILE:
            check_readable(ns, self._who, row)
            if above.snapshot_id == CURRENT:
                policy = attributes.own_policy(ns, row) or policy
            else:
                policy = attributes.latest_own_policy(ns, ns.ids[row]) or policy
        return Found(self._path, path, name, row, kind, policy, above.snapshot_id != CURRENT)

    def _enter_child(self, directory: _Directory, name: bytes) -> Iterator[Found]:
        return self._enter(LinkedPath(directory.path, name), self._child(directory.place, name))

    def _enter(self, path: LinkedPath, place: _Place | None) -> Iterator[Found]:
        """Opens a directory, if it is still there."""
        if place is None:
            return
        record = self._ns.snapshots.directories.get(place.row)
        names = None
        if record is not None and place.is_snapshots:
            names = [snapshot.name.encode() for snapshot in record.snapshots]
            names.sort(key=name_order, reverse=True)
        self._open.append(_Directory(path, place, names))
        found = [Found(self._path, path, b"", place.row, ENTERED)]
        is_snapshottable = record is not None and record.quota and place.snapshot_id == CURRENT
        if self._with_snapshots and is_snapshottable and not place.is_snapshots:
            found += self._enter_child(self._open[-1], _SNAPSHOTS)
        yield from found

    def _continue(self, directory: _Directory) -> Iterator[Found]:
        """Visits children up to the next directory or the next pause."""
        ns, place, breaks = self._ns, directory.place, self._breaks
        state = ns.snapshots.version_at(place.row, place.snapshot_id)
        if directory.breaks != breaks:
            permission.check(ns, self._who, state, READ | EXECUTE)
            directory.breaks = breaks
        rows = ns.children.rows.get(state)
        first = ns.children.index_after(state, directory.after) if directory.after else 0
        chosen = rows[first : first + ns.sizes.fsck_children] if rows is not None else ()
        if not chosen:
            self._open.pop()
            return
        in_snapshot = place.snapshot_id != CURRENT
        for row in chosen:
            if in_snapshot:
                row = ns.snapshots.version_at(row, place.snapshot_id)
            name = directory.after = ns.names[row]
            if ns.kinds[row] == DIRECTORY:
                yield from self._enter_child(directory, name)
                return
            yield self._found(directory.path, name, row, place)
            if self._breaks != breaks:
                return

    def _look_up_again(self) -> None:
        """Follows the path of the open directories, and leaves those that are gone."""
        self._shape_changes = self._ns.shape.changes
        try:
            place = self._start()
        except AccessControl:
            if not self._who.is_unrestricted:
                raise
            place = None  # An ancestor is a file now.
        for depth, directory in enumerate(self._open):
            if depth and place is not None:
                place = self._child(place, directory.path.name)
            if place is None or self._ns.kinds[place.row] != DIRECTORY:
                del self._open[depth:]
                return
            directory.place = place

    def _start(self) -> _Place | None:
        """Resolves the path of the walk. Returns None if nothing is there."""
        ns = self._ns
        at = resolve(ns, self._who, self._path, reading=True)
        row = max(at.row, at.snapshots_of)
        if row < 0:
            return None
        policy = attributes.effective_policy(ns, row) if at.snapshot_id == CURRENT else at.policy_id
        return _Place(row, at.snapshot_id, policy, at.snapshots_of >= 0)

    def _child(self, above: _Place, name: bytes) -> _Place | None:
        """Returns the child directory with this name, or None."""
        ns, snapshot_id = self._ns, above.snapshot_id
        state = ns.snapshots.version_at(above.row, snapshot_id)
        permission.check(ns, self._who, state, EXECUTE)
        record = ns.snapshots.directories.get(above.row)
        if above.is_snapshots:
            snapshot = None if record is None else record.named(name.decode())
            if snapshot is None:
                return None
            row, snapshot_id = above.row, snapshot.snapshot_id
            policy = attributes.snapshot_root_policy(ns, row, snapshot_id)
        elif name == _SNAPSHOTS and record is not None:
            return above._replace(is_snapshots=True)
        else:
            row = ns.children.find(state, name)
            if row < 0 or ns.kinds[row] != DIRECTORY:
                return None
            if snapshot_id == CURRENT:
                policy = attributes.own_policy(ns, row) or above.policy_id
            else:
                policy = attributes.latest_policy(ns, ns.ids[row])
        return _Place(row, snapshot_id, policy)
