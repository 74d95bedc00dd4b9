"""Adapter. Applies the changes between two snapshots to a tree that equals the earlier one.

`detach` deletes entries, and parks the renamed ones in a private directory, so that renames may
form any cycle. `attach` moves them to their new places, and `fill` copies data and attributes. Each
step can be repeated after a crash, but `detach` must not run again once `attach` has begun.
"""

from __future__ import annotations

import hashlib
import posixpath
from collections.abc import Callable, Container, Iterable, Iterator
from dataclasses import dataclass, replace
from itertools import islice, takewhile

from hdfsd.base.errors import IOFault
from hdfsd.base.paths import RESERVED_RAW
from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.client.fs.mount_table import is_within
from hdfsd.client.fs.zones import all_zones, zone_of
from hdfsd.tools.copying.attributes import Attributes
from hdfsd.tools.copying.change_filter import ChangeFilter
from hdfsd.tools.copying.changes import Changes, upwards
from hdfsd.tools.copying.places import Place, readable_entries, status_at
from hdfsd.tools.copying.rules import Kept, Rules
from hdfsd.tools.copying.tally import COPY, DELETE, RENAME
from hdfsd.tools.copying.tree_copy import TreeCopy

SEARCHED_MAX = 500_000
"""The most deleted files that are searched for renames. Any others would be copied again."""


def changes_between(directory: Place, earlier: str, later: str) -> Changes:
    """Returns the changes between two snapshots, where "" is the present state."""
    path = directory.path.removeprefix(RESERVED_RAW) or "/"
    return Changes.of(directory.hdfs.snapshots.difference(path, earlier, later))


def with_hidden_moves(changes: Changes, before: Place, after: Place) -> Changes:
    """Adds the files that were moved out of a directory before it was deleted, as in the commit of
    a job. A NameNode reports them as new, but they still have their ids."""
    if not changes.created or not changes.deleted:
        return changes
    gone = dict(islice(_files(before, changes.deleted, changes.moves), SEARCHED_MAX))
    new = _files(after, changes.created, changes.destinations) if gone else ()
    found = {gone[file_id]: path for file_id, path in new if file_id in gone}
    # No report says whether these files have also changed, so they must be compared.
    modified = changes.modified.union(found.values())
    return replace(changes, moves={**changes.moves, **found}, modified=modified)


def _files(top: Place, trees: Iterable[str], skipped: Container[str]) -> Iterator[tuple[int, str]]:
    for tree in sorted(trees):
        for path, status in top.walk(tree, skipped.__contains__, readable_entries):
            if not status.is_directory:
                yield status.file_id, path


def _looks_alike(one: FileStatus, other: FileStatus) -> bool:
    return replace(one, path=other.path, accessed_ms=other.accessed_ms) == other


def parking_name(job: str) -> str:
    return f".distcp.diff.tmp.{job}"


def parked_name(job: str, earlier_path: str) -> str:
    return f"{parking_name(job)}.{hashlib.sha256(earlier_path.encode()).hexdigest()[:32]}"


def change_filter(rules: Rules, source: Place, target: Place) -> ChangeFilter:
    """Returns the filter for the changes that lead from the snapshot `target` to `source`."""
    trees = _Tree(source, readable_entries), _Tree(target, lambda one: one.handle.entries())
    return ChangeFilter(lambda path: rules.excludes(str(source / path)), *trees)


@dataclass(frozen=True)
class _Tree:
    top: Place
    list_entries: Callable[[Place], Iterator[FileStatus]]

    def is_directory(self, path: str) -> bool | None:
        return status.is_directory if (status := status_at(self.top / path)) else None

    def children(self, path: str) -> Iterator[tuple[str, bool]]:
        return ((one.name, one.is_directory) for one in self.list_entries(self.top / path))


class Replay:
    """The steps that give `target` the state of `source`. They raise HdfsdError, except that the
    failures of single files go to the copy's tally. If the copy has filters, the changes must be
    the plan of a `change_filter`."""

    def __init__(
        self,
        copy: TreeCopy,
        changes: Changes,
        source: Place,
        target: Place,
        *,
        with_top: bool = True,
    ) -> None:
        """`with_top` says whether the top directory gets the attributes of its source."""
        self._copy, self._tally, self._changes = copy, copy.tally, changes
        self._source, self._target, self._with_top = source, target, with_top

    def describe(self) -> None:
        """Reports the steps to the tally, without changing anything."""
        created = set(self._changes.created)
        for old, new in sorted(self._changes.departures.items()):
            if new is None:
                self._tally.add(DELETE, self._target / old)
            elif status_at(self._target / old) is None:
                created.add(new)
            else:
                self._tally.add(RENAME, self._target / old, str(self._target / new))
        for path, status in self._wanted(created | self._changes.modified):
            is_new = path in created and not self._is_excluded(path)
            if is_new or not status.is_directory:
                self._tally.add(COPY, self._source / path, str(self._target / path))

    def detach(self) -> None:
        parkings: set[Place] = set()
        # Children come before their parents, while their earlier paths are still valid.
        for old, new in sorted(self._changes.departures.items(), reverse=True):
            self._tally.check()
            place = self._target / old
            if new is None:
                place.handle.delete()
                self._tally.add(DELETE, place)
            elif place.status() is not None:
                if (parking := self._parking(place)) not in parkings:
                    parking.handle.make_directory(0o700)
                    parkings.add(parking)
                place.handle.move((parking / parked_name(self._copy.job, old)).handle)

    def attach(self) -> None:
        parkings: set[Place] = set()
        provided: set[str] = set()
        modified = self._modified_by_destination()
        for new, old in sorted((new, old) for old, new in self._changes.moves.items()):
            self._tally.check()
            for above in reversed([*upwards(posixpath.dirname(new)), ""]):
                if above not in provided:
                    self._provide(above)
                    provided.add(above)
            place, name = self._target / new, parked_name(self._copy.job, old)
            parkings.add(parking := self._parking(place))
            # An interrupted run of release 0.7 has parked its entries beside that directory.
            if parked := next(filter(Place.status, (parking / name, parking.parent / name)), None):
                for path in modified.get(new, ()):
                    self._restrict(path, parked / path.removeprefix(new).lstrip("/"))
                parked.handle.move(place.handle)
                self._tally.add(RENAME, self._target / old, str(place))
            elif place.status() is None:
                parkings.update(self._give_up_move(old, new))
        for parking in parkings:
            parking.hdfs.delete(parking.path, False)

    def _modified_by_destination(self) -> dict[str, list[str]]:
        """Returns the modified entries that each rename takes along."""
        found: dict[str, list[str]] = {}
        for path in self._changes.modified:
            moved = next(filter(self._changes.destinations.__contains__, upwards(path)), None)
            if moved and not self._is_excluded(path):
                found.setdefault(moved, []).append(path)
        return found

    def _provide(self, path: str) -> None:
        """Prepares a directory for renamed entries. It must be no more readable than its source."""
        target = self._target / path
        if path and target.status() is None:
            attributes = self._attributes(path, target)
            target.handle.make_directory(attributes.first_mode() if attributes else 0o777)
        elif path in self._changes.modified and (path or self._with_top):
            self._restrict(path, target)

    def _restrict(self, path: str, place: Place) -> None:
        if Kept.MODE in self._copy.rules.kept:
            if (present := status_at(place)) and (attributes := self._attributes(path, place)):
                attributes.restrict(present)

    def _attributes(self, path: str, place: Place) -> Attributes | None:
        status = status_at(source := self._source / path)
        return Attributes(self._copy.rules, source, status, place) if status else None

    def _give_up_move(self, old: str, new: str) -> list[Place]:
        """Handles an entry that was parked in another zone than that of its destination. A file is
        deleted, so that `fill` copies it. Returns the directories in which it may be parked."""
        top, status, job = self._target, status_at(self._source / new), self._copy.job
        if status is not None and status.is_directory:
            raise IOFault(f"{top / old} can't be moved to {top / new}, which is in another zone")
        zones = (top.at(zone.path) for zone in all_zones(top.hdfs.call_active))
        tops = (top, *(zone for zone in zones if is_within(zone.path, top.path)))
        parkings = [directory / parking_name(job) for directory in tops]
        for directory in (*tops, *parkings):
            (directory / parked_name(job, old)).handle.delete()
        return parkings

    def _parking(self, place: Place) -> Place:
        """Returns the directory where an entry waits on its way from or to `place`. It is at the
        top of the tree or of the entry's encryption zone, which a rename can't leave."""
        top = self._target
        if top.is_raw or ((parent := place.parent.status()) and parent.is_encrypted):
            prefix = RESERVED_RAW if top.is_raw else ""
            zone = zone_of(top.hdfs.call_active, place.parent.path.removeprefix(prefix))
            if zone is not None and is_within(prefix + zone, top.path):
                top = top.at(prefix + zone)
        return top / parking_name(self._copy.job)

    def tidy(self) -> None:
        """Deletes the temporary files that an interrupted `fill` has left in older directories.
        The next `fill` finds those in new trees by itself."""
        for path in {posixpath.dirname(path) for path in self._changes.touched}:
            if (status := status_at(self._target / path)) and status.is_directory:
                self._copy.tidy(self._target / path)

    def fill(self) -> None:
        copy, touched = self._copy, set(map(self._top_of_excluded, self._changes.touched))
        separate = {self._source / path for path in touched}
        differing = self._changes.created | self._changes.modified
        directories: dict[str, Attributes] = {}
        for path, status in self._wanted(touched):
            source, target = self._source / path, self._target / path
            present = None if path in self._changes.created else target.status()
            if path and status.is_directory and self._is_excluded(path):
                # Only a walk can tell whether it has entries that are not excluded.
                copy.add(source, status, target, skipped=separate)
            elif present is not None and status.is_directory:
                directories[path] = Attributes(copy.rules, source, status, target)
                if path or self._with_top:
                    copy.restrict(directories[path], target, present)
                directories[path].prepare_directory(present)
            elif path in differing or present is None or not _looks_alike(status, present):
                copy.add(source, status, target, skipped=separate)
        copy.wait()
        # A replaced file has changed the time of its directory.
        for path, status in self._wanted(set(map(posixpath.dirname, touched)) - directories.keys()):
            directories[path] = Attributes(
                copy.rules, self._source / path, status, self._target / path
            )
        for path, attributes in directories.items():
            self._tally.check()
            if (path or self._with_top) and not self._is_excluded(path):
                copy.apply(attributes, self._target / path)

    def _top_of_excluded(self, path: str) -> str:
        """Returns the highest directory in the unbroken chain of excluded directories above `path`,
        because the target may lack those too. A file's path is returned unchanged."""
        top = [path, *takewhile(self._is_excluded, upwards(path))][-1]
        is_directory = (
            top != path and (status := status_at(self._source / path)) and status.is_directory
        )
        return top if is_directory else path

    def _wanted(self, paths: Iterable[str]) -> Iterator[tuple[str, FileStatus]]:
        """Yields the paths that the source has, without excluded files, and parents first."""
        for path in sorted(paths):
            self._tally.check()
            status = status_at(self._source / path)
            if status and (status.is_directory or not self._is_excluded(path)):
                yield path, status

    def _is_excluded(self, path: str) -> bool:
        return self._copy.rules.excludes(str(self._source / path))
