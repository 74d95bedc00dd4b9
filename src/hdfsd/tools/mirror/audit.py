"""Adapter. Finds the changes of a target that its mirror has not made.

A busy mirror is always within a round, so a check between rounds is not enough. An audit compares
what has happened to the target with the round's plan, and reads only the paths in these two.

HDFS has no conditional changes, so an audit misses a write between a round's start and its deletion
of that path, or in the milliseconds before a replacement. A truncation or a new attribute of a file
that the running round copies is undone without a message.
"""

from __future__ import annotations

import posixpath
from collections.abc import Container, Iterator
from dataclasses import dataclass
from functools import partial

from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.tools.copying.attributes import xattrs_of
from hdfsd.tools.copying.changes import Changes
from hdfsd.tools.copying.places import Place, status_at
from hdfsd.tools.copying.replay import parked_name, parking_name
from hdfsd.tools.copying.tree_copy import temporary_prefix
from hdfsd.tools.mirror.comparison import have_same_rights, have_same_status, unplanned_removals
from hdfsd.tools.mirror.growing import GrowingFiles, Version, have_same_beginning


@dataclass(frozen=True)
class Audit:
    job: str
    plan: Changes
    growing: GrowingFiles
    """The open files of the snapshot that the plan leads to."""
    found: Changes
    target: Place
    """The snapshot of the target that `found` leads to."""

    @property
    def source(self) -> Place:
        return self.growing.snapshot

    def differences(self) -> Iterator[str]:
        """Yields the paths at which a finished round has not made the target equal the source."""
        yield from self._unplanned_removals()
        for path, status in touched_entries(self.target, self.found):
            if not self._is_equal(path, status):
                yield path
        for path, wanted in touched_entries(self.source, self.plan, known=self.found.touched):
            if not self._has_same_status(path, wanted, status_at(self.target / path)):
                yield path

    def foreign(self) -> Iterator[str]:
        """Yields the paths that someone else has changed since an unfinished round began."""
        yield from self._unplanned_removals()
        parked = {parked_name(self.job, old) for old in self.plan.moves}
        for path, status in touched_entries(self.target, self.found):
            is_temporary = status.name.startswith(temporary_prefix(self.job))
            is_parked = status.name in parked or parking_name(self.job) in path.split("/")
            is_moved = is_parked or path in self.plan.destinations
            is_modified = path in self.found.modified
            if is_temporary or (status.is_directory if is_modified else is_moved):
                continue
            if not self._is_beginning(path, status):
                yield path

    def _unplanned_removals(self) -> Iterator[str]:
        return unplanned_removals(self.plan, self.found, partial(parked_name, self.job))

    def _is_equal(self, path: str, status: FileStatus) -> bool:
        source, target = self.source / path, self.target / path
        if not self._has_same_status(path, status_at(source), status):
            return False
        # The ACL and xattrs of a new entry are not compared, because the round has just set them.
        return path not in self.found.modified or _extras(source, status) == _extras(target, status)

    def _has_same_status(self, path: str, one: FileStatus | None, other: FileStatus | None) -> bool:
        may_grow = one is not None and self.growing.has(self.source / path, one)
        if one and other and not (may_grow or one.is_directory) and one.length < other.length:
            # A file that was open when it left the tree is longer than its snapshot lists it.
            may_grow = other.length <= (self.source / path).handle.readable_length(one)
        return have_same_status(one, other, may_grow=may_grow)

    def _is_beginning(self, path: str, status: FileStatus) -> bool:
        """Returns whether an entry holds nothing that its source lacks."""
        source, target = self.source / path, self.target / path
        wanted = status_at(source)
        if wanted is None or wanted.is_directory != status.is_directory:
            return False
        if status.is_directory or self._has_same_status(path, wanted, status):
            return True
        return _is_part_of(self.growing, source, target, status)


class ReplacementGuard:
    """Checks a file of the target just before a round replaces it. An audit would come too late
    for a change that someone has made during the round."""

    def __init__(self, plan: Changes, growing: GrowingFiles, target: Place, last: str) -> None:
        """`growing` belongs to the snapshot that the plan leads to. `last` names the one before."""
        self._growing, self._target, self._last = growing, target, last
        self._earlier = plan.reversed().later

    def may_replace(self, file: Place) -> bool:
        """Returns whether the file is missing, or holds only the first bytes of its version in one
        of the two snapshots. Nothing is lost with such a file."""
        if (now := file.status()) is None:
            return True
        path = posixpath.relpath(file.path, self._target.path)
        earlier = self._target.in_snapshot(self._last) / self._earlier(path)
        if self._last and (old := status_at(earlier)):
            if _version(old) == _version(now) or _begins_with(earlier, file, now):
                return True
        return _is_part_of(self._growing, self._growing.snapshot / path, file, now)


def _is_part_of(growing: GrowingFiles, source: Place, file: Place, status: FileStatus) -> bool:
    """Returns whether a file has only bytes that a round may have copied from this source."""
    if _begins_with(source, file, status):
        return True
    wanted = None if status.is_directory else status_at(source)
    return wanted is not None and growing.may_have_made(source, wanted, Version(file, status))


def _version(status: FileStatus) -> tuple[int, ...]:
    return status.file_id, status.length, status.modified_ms


def _begins_with(whole: Place, file: Place, status: FileStatus) -> bool:
    if (found := status_at(whole)) is None or found.is_directory or status.is_directory:
        return False
    return status.length <= found.length and have_same_beginning(whole, file, status.length)


def touched_entries(
    top: Place, changes: Changes, known: Container[str] = ()
) -> Iterator[tuple[str, FileStatus]]:
    """Yields each entry that the changes have touched, and the contents of their new trees.
    Entries that are `known` and not new are left out."""
    for path in sorted(changes.touched):
        if path in changes.created:
            yield from top.walk(path, changes.touched.__contains__)
        elif path not in known and (status := status_at(top / path)):
            yield path, status


def have_same_attributes(one: Place, status: FileStatus, other: Place, its: FileStatus) -> bool:
    is_alike = have_same_rights(status, its) and status.replication == its.replication
    return is_alike and _extras(one, status) == _extras(other, its)


def _extras(place: Place, status: FileStatus) -> tuple[object, ...]:
    acl = place.hdfs.attributes.acl(place.path, status.mode) if status.has_acl else []
    return acl, xattrs_of(place.handle)
