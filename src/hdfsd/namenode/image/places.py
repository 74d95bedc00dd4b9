"""Core. Turns the lists of children and the directory diffs of an image into places of inodes.

A place is a name in a directory, for a range of snapshot ids. The ranges give the answers of
Hadoop's lookup by name (DirectoryDiff.getChild), which needs no agreement between the records. An
inode may therefore have any number of places, also in one snapshot.

The places of the present tree are the links of the namespace, so only the others take memory here.
"""

from __future__ import annotations

from array import array
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from hdfsd.namenode.image.repairs import Repairs, corrupt
from hdfsd.namenode.namespace.state import inode_records
from hdfsd.namenode.namespace.state.tables.children import name_order
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW, ROOT, SYMLINK
from hdfsd.namenode.namespace.state.tables.snapshot import CURRENT, NO_SNAPSHOT
from hdfsd.namenode.namespace.state.tree import Namespace


@dataclass(slots=True, eq=False)
class Place:
    """An entry of a directory, for the snapshots with `after < id <= until`. Inodes are given by
    the rows into which they were loaded."""

    inode: int
    directory: int
    name: bytes
    after: int = NO_SNAPSHOT
    until: int = CURRENT
    row: int = NO_ROW
    """The row that represents the inode at this place, once it has one."""


class ChildChanges(NamedTuple):
    """The part of a directory's diff that concerns its children."""

    snapshot_id: int
    children_count: int
    created: Sequence[bytes]
    deleted: Sequence[Place]


class Places:
    """The places of all inodes. Add the lists of children, call `settle`, and add the diffs."""

    def __init__(self, namespace: Namespace, repairs: Repairs) -> None:
        self._namespace = namespace
        self._repairs = repairs
        self.referred: set[int] = set()
        """The inodes that have references."""
        self.absent: dict[int, None] = {}
        """The inodes that are not in the present tree."""
        self.former: defaultdict[int, list[Place]] = defaultdict(list)
        """The places outside the present tree, by inode."""
        self.former_children: defaultdict[int, list[Place]] = defaultdict(list)
        """The places outside the present tree, by directory."""
        self.changes: defaultdict[int, set[int]] = defaultdict(set)
        """The snapshot ids after which a repair changes the children of each directory."""
        self._unlinked: defaultdict[int, dict[bytes, Place]] = defaultdict(dict)
        """The listed children of each directory that could not be linked, until `settle`."""
        self._namesakes: list[Place] = []
        self._linked_after = array("i")
        """`Place.after` of each inode's present place."""

    # ---- lists of children

    def add_child(self, place: Place, *, is_reference: bool) -> None:
        """Adds a child to the last state of a directory."""
        ns, row, directory = self._namespace, place.inode, place.directory
        taken = self._unlinked.get(directory, ())
        if place.name in taken or ns.children.find(directory, place.name) != NO_ROW:
            problem = f"inode {ns.ids[directory]} has two children {place.name!r}"
            self._repairs.tolerate(problem, f"the entry of inode {ns.ids[row]} is dropped")
            if not is_reference:
                self._namesakes.append(place)
        elif row != ROOT and ns.parents[row] == NO_ROW and place.name == ns.names[row]:
            ns.link(directory, row)
        else:
            self._unlinked[directory][place.name] = place

    def settle(self) -> None:
        """Leaves only the present tree linked, and makes former places of all other entries."""
        if self._linked_after:
            return
        ns = self._namespace
        self.absent = dict.fromkeys(inode_records.unreachable_rows(ns))
        for directory in self.absent:
            for row in ns.children.rows.get(directory, ()):
                self._unlinked[directory][ns.names[row]] = Place(row, directory, ns.names[row])
                ns.parents[row] = NO_ROW
            ns.children.clear(directory)
        self._link_reachable()
        while self._unlinked:
            for place in self._unlinked.popitem()[1].values():
                self._add(place)
        for place in self._namesakes:
            # Hadoop lists both children, so dropping one would lose a file of the present tree.
            if place.inode in self.absent and place.directory not in self.absent:
                raise corrupt(f"{self.path(place.directory)} has two children {place.name!r}")
        self._linked_after = array("i", (NO_SNAPSHOT,)) * len(ns.ids)

    def _link_reachable(self) -> None:
        ns = self._namespace
        waiting = [directory for directory in self._unlinked if directory not in self.absent]
        for directory in waiting:
            for place in self._unlinked.pop(directory, {}).values():
                row = place.inode
                if row in self.absent:
                    del self.absent[row]
                    ns.names[row] = place.name
                    ns.link(directory, row)
                    waiting.append(row)
                    continue
                problem = f"inode {ns.ids[row]} is also listed as {place.name!r}"
                self.tolerate(directory, problem, f"it stays only at {self.path(row)}")
                place.until = CURRENT - 1
                self.changes[directory].add(place.until)
                self._add(place)

    def _add(self, place: Place) -> None:
        self.former[place.inode].append(place)
        self.former_children[place.directory].append(place)

    # ---- diffs

    def add_diffs(self, directory: int, diffs: Iterable[ChildChanges]) -> None:
        """Takes the diffs of a directory, newest first."""
        ns = self._namespace
        inode_id = ns.ids[directory]
        changed: dict[bytes, Place | None] = {
            place.name: place for place in self.former_children.get(directory, ())
        }
        count = len(changed) + len(ns.children.rows.get(directory, ()))
        for diff in diffs:
            deleted = self._by_name(directory, diff.deleted)
            for name in diff.created:
                if name in deleted and self._is_changed_symlink(deleted[name], changed):
                    del deleted[name]
                elif self._end(directory, name, diff.snapshot_id, changed):
                    count -= 1
                else:
                    problem = f"the created list of inode {inode_id} has {name!r}"
                    if name not in changed:
                        raise corrupt(f"{problem}, which is not a child")
                    self.tolerate(directory, f"{problem} twice", "the older entry is ignored")
            for name, place in deleted.items():
                self._check_deleted(place)
                if self._end(directory, name, diff.snapshot_id, changed):
                    problem = f"inode {inode_id} has {name!r} twice in snapshot {diff.snapshot_id}"
                    self.tolerate(directory, problem, "the deleted one is shown")
                else:
                    count += 1
                place.until = diff.snapshot_id
                changed[name] = place
                self._add(place)
            if count != diff.children_count:
                problem = (
                    f"inode {inode_id} has {count} children in snapshot {diff.snapshot_id},"
                    f" not {diff.children_count}"
                )
                self.tolerate(directory, problem, "the count is corrected")

    def _by_name(self, directory: int, deleted: Sequence[Place]) -> dict[bytes, Place]:
        found = {place.name: place for place in deleted}
        if len(found) == len(deleted):
            return found
        problem = f"a deleted list of inode {self._namespace.ids[directory]} repeats a name"
        self.tolerate(directory, problem, "the entry that Hadoop finds is kept")
        deleted = sorted(deleted, key=lambda place: name_order(place.name))
        keys = [name_order(place.name) for place in deleted]
        return {name: deleted[_search(keys, name_order(name))] for name in found}

    def _is_changed_symlink(self, place: Place, changed: dict[bytes, Place | None]) -> bool:
        """Hadoop lists a changed symlink as deleted and created, and saves only its last state."""
        ns, row = self._namespace, place.inode
        if ns.kinds[row] != SYMLINK or row in self.referred:
            return False
        if place.name not in changed:
            return ns.parents[row] == place.directory
        newer = changed[place.name]
        return newer is not None and newer.inode == row

    def _check_deleted(self, place: Place) -> None:
        row = place.inode
        if row not in self.referred and (row not in self.absent or row in self.former):
            problem = f"inode {self._namespace.ids[row]} is in a deleted list, but not deleted"
            self.tolerate(row, problem, "it counts as renamed")

    def _end(
        self, directory: int, name: bytes, snapshot_id: int, changed: dict[bytes, Place | None]
    ) -> bool:
        """Removes a name from this snapshot and the older ones. Returns whether it was in use."""
        if name in changed:
            if (place := changed[name]) is None:
                return False
            place.after = snapshot_id
        elif (row := self._namespace.children.find(directory, name)) != NO_ROW:
            self._linked_after[row] = snapshot_id
        else:
            return False
        changed[name] = None
        return True

    def hide(self, place: Place, snapshot_id: int) -> None:
        """Removes a place from one snapshot by splitting its range. `place` keeps the newer
        snapshots, and a copy gets the older ones."""
        if place.after < snapshot_id - 1:
            self._add(replace(place, until=snapshot_id - 1, row=NO_ROW))
        place.after = snapshot_id
        if place.row == place.inode:
            self._linked_after[place.inode] = snapshot_id
        self.changes[place.directory].update((snapshot_id - 1, snapshot_id))

    # ---- results

    def present(self, row: int) -> Place | None:
        """Returns an inode's place in the present tree. The root has none."""
        ns = self._namespace
        if row == ROOT or row in self.absent:
            return None
        return Place(row, ns.parents[row], ns.names[row], self._linked_after[row], CURRENT, row)

    def only_link(self, row: int) -> tuple[int, int] | None:
        """Returns the directory and `Place.after` of an inode that has only a present place."""
        if row in self.absent or row in self.former:
            return None
        return self._namespace.parents[row], self._linked_after[row]

    def of(self, row: int) -> list[Place]:
        """Returns all places of an inode."""
        present, former = self.present(row), self.former.get(row, [])
        return former if present is None else [*former, present]

    def going_back(self, directory: int, snapshot_ids: Iterable[int]) -> Iterator[dict[bytes, int]]:
        """Yields for each snapshot, newest first, how a directory's children differ from those in
        the next newer one: the row of each changed name, or NO_ROW. The first is compared with
        the present tree. Places that have no row are left out."""
        ns, after = self._namespace, self._linked_after
        events = [
            (after[row], True, ns.names[row], NO_ROW)
            for row in ns.children.rows.get(directory, ())
            if after[row] != NO_SNAPSHOT
        ]
        for place in self.former_children.get(directory, ()):
            if place.row != NO_ROW:
                events.append((place.until, False, place.name, place.row))
                if place.after != NO_SNAPSHOT:
                    events.append((place.after, True, place.name, NO_ROW))
        events.sort()  # At the same id, a name is removed before it gets its older row.
        for snapshot_id in snapshot_ids:
            changes = {}
            while events and events[-1][0] >= snapshot_id:
                _, _, name, row = events.pop()
                changes[name] = row
            yield changes

    def path(self, row: int) -> str:
        """Returns the path of an inode for a report, or its name if it has no path."""
        ns = self._namespace
        if row in self.absent:
            return f"{ns.names[row].decode(errors='replace')} (deleted)"
        names = []
        while row != ROOT:
            names.append(ns.names[row])
            row = ns.parents[row]
        return "/" + b"/".join(reversed(names)).decode(errors="replace")

    def tolerate(self, row: int, problem: str, remedy: str) -> None:
        self._repairs.tolerate(problem, remedy, self.path(row))


def effective_ids(ids: Sequence[int]) -> list[int]:
    """Takes the ids of diffs that are out of order, newest first. Returns for each diff the highest
    snapshot id for which Hadoop applies it (AbstractINodeDiffList.getDiffById)."""
    keys = ids[::-1]
    return [
        bisect_right(range(CURRENT), index, key=lambda one: _search(keys, one)) - 1
        for index in reversed(range(len(keys)))
    ]


def _search[Key: (int, bytes)](keys: Sequence[Key], wanted: Key) -> int:
    """Returns the index at which Java's binary search ends. Unlike `bisect`, it takes the first
    match that it meets, which matters if keys are repeated or out of order."""
    low, high = 0, len(keys) - 1
    while low <= high:
        middle = (low + high) // 2
        if keys[middle] == wanted:
            return middle
        low, high = (middle + 1, high) if keys[middle] < wanted else (low, middle - 1)
    return low
