"""Adapter. Asks file systems whether a source and a target are the same place, or nested.

The `-tmp` of `-atomic` counts as a target too. A snapshot may be copied over its own directory, and
`-rdiff` may name one directory twice.
"""

from __future__ import annotations

import hashlib
import os
import posixpath
from contextlib import suppress
from functools import cache, lru_cache
from pathlib import Path

from hdfsd.base.errors import AccessControl, HdfsdError, IOFault, ParentNotDirectory, RemoteFault
from hdfsd.base.paths import RESERVED_INODES, RESERVED_RAW, SNAPSHOT_DIRECTORY
from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.tools.copying.handles import (
    ClusterHandle,
    HdfsHandle,
    LocalHandle,
    ShellHandle,
    plain_file,
)
from hdfsd.tools.copying.mounts import Mount, mounts_in, origin_of
from hdfsd.tools.copying.overlap import (
    APART,
    IDENTICAL,
    Likeness,
    Overlap,
    Sighting,
    compare,
    splits,
)
from hdfsd.tools.copying.places import Place, is_foreign
from hdfsd.tools.copying.tally import reason_of

LOCAL = "file:"


def overlap_of(source: Place, target: Place) -> Overlap:
    """Returns whether and how one source and a target overlap. Raises HdfsdError or OSError."""
    name = hashlib.sha256(ascii([str(source), str(target)]).encode()).hexdigest()[:12]
    return Aliases(target, name).overlap(source)


class Aliases:
    """Recognises one target under other URIs. If reading can't tell two directories apart, an empty
    file is created in the target's, and looked for in the other. Methods raise HdfsdError or
    OSError."""

    def __init__(self, target: Place, job: str, *, dry_run: bool = False) -> None:
        self._target, self._job, self._is_dry = real_place(target), job, dry_run
        above = (self._target.at(path) for path, _ in splits(self._target.path))
        self._directory = next(filter(_is_directory, above), self._target)
        """The target, or the nearest existing directory above it."""
        self._probe = self._directory / f".distcp.probe.{job}"
        if not dry_run and visible_status(self._probe):
            self._probe.handle.delete()  # A killed run has left it.
        self._is_alias, self._sample = cache(self._ask), cache(_sample)

    def overlap(self, source: Place, status: FileStatus | None = None) -> Overlap:
        """Returns how a source overlaps the target. `status` is that of the source, if known."""
        real, target = real_place(source), self._target
        if real == target:
            return IDENTICAL
        if _is_in_snapshot(real):
            return APART
        is_directory = status.is_directory if status else _is_directory(real)
        if target == self._directory:
            # A source also depends on the directories that hold the links in its path.
            for place in dict.fromkeys([real, stored(source)]):
                for above, way in splits(place.path):
                    if (way or is_directory) and self._is_alias(place.at(above)):
                        return Overlap(holds_target=not way, source_at=way)
            if way := self._way_behind_mount(real if is_directory else real.parent):
                return Overlap(source_at=way if is_directory else f"{way}/{real.name}")
        if is_directory:
            paths = filter(None, (self._directory.path, _origin(self._directory)))
            ways = (way for path in paths for _, way in splits(path))
            return Overlap(holds_target=any(self._is_alias(real / way) for way in ways))
        return IDENTICAL if target.parent == self._directory and self._is_target(real) else APART

    def _way_behind_mount(self, directory: Place) -> str:
        """Returns the path within the target of a directory that a mount shows elsewhere, or ""."""
        for _, way in splits(_origin(directory) or "/"):
            if way and _is_directory(inside := self._target / way):
                if Aliases(inside, self._job, dry_run=self._is_dry)._is_alias(directory):
                    return way
        return ""

    def _is_target(self, file: Place) -> bool:
        likeness = _likeness(self._target, file)
        if likeness is Likeness.ALIKE:
            return file.name == self._target.name and self._is_alias(file.parent)
        return likeness is Likeness.SAME

    def _ask(self, other: Place) -> bool:
        """Returns whether `other` is the target's directory."""
        ours = self._directory
        if not _is_directory(other):
            return False
        likeness = Likeness.SAME if ours == other else _likeness(ours, other)
        if likeness is not Likeness.ALIKE:
            return likeness is Likeness.SAME
        # An object store lists a directory in one piece, so the other side is sampled first.
        for one, two in sorted([(ours, other), (other, ours)], key=lambda p: is_foreign(str(p[0]))):
            path = self._sample(one)
            if path and _likeness(one / path, two / path) is Likeness.DIFFERENT:
                return False
        if self._is_dry:
            return ours.handle.path == other.handle.path and _sighting(ours) == _sighting(other)
        try:
            return self._shows_probe(other)
        except (RemoteFault, OSError) as error:
            raise IOFault(
                f"{other} may be the same directory as {ours}, and the file that would show it"
                f" can't be written: {reason_of(error)}"
            ) from error

    def _shows_probe(self, other: Place) -> bool:
        probe, directory = self._probe.handle, self._directory.handle
        before = directory.status()
        try:
            probe.write(iter(()), plain_file(0o022))
            _catch_up(other)
            # A second run of the same command may have deleted the probe too early.
            return visible_status(other / self._probe.name) is not None or probe.status() is None
        finally:
            probe.delete()
            if before is not None and isinstance(directory, ShellHandle):
                with suppress(RemoteFault, OSError):
                    directory.filesystem.set_times(directory.path, before.modified_ms, -1)


def stored(place: Place) -> Place:
    """Returns a place without its mount table, and with one scheme for all local files."""
    is_local = place.root.lower() == "local://"
    return Place(place.clients, LOCAL, place.path) if is_local else place.resolved()


def visible_status(place: Place) -> FileStatus | None:
    """Returns the status of a path. Returns None if the path is missing, lies below a file, or lies
    in a directory that the user may not enter."""
    try:
        return place.status()
    except (HdfsdError, OSError) as error:
        closed = AccessControl, ParentNotDirectory, PermissionError, NotADirectoryError
        if isinstance(error, closed) or isinstance(error.__cause__, closed):
            return None
        raise


def is_linked(file: Place) -> bool:
    """Returns whether an existing file is local, and has another path too."""
    file = stored(file)
    return file.root == LOCAL and (os.path.islink(file.path) or os.stat(file.path).st_nlink > 1)


def real_place(place: Place) -> Place:
    """Returns the ordinary path of a place, so that its parents are the directories above it."""
    if (place := stored(place)).root == LOCAL:
        return place.at(os.path.realpath(place.path))
    if not isinstance(place.handle, ClusterHandle):
        return place
    if place.is_raw:
        return place.at(place.path.removeprefix(RESERVED_RAW) or "/")
    number, *names = place.path.removeprefix(f"{RESERVED_INODES}/").split("/")
    if not number.isdecimal():
        return place
    inode, by_id = int(number), place.at(RESERVED_INODES)
    while (parent := (by_id / f"{inode}/..").status()) and parent.file_id != inode:
        entries = (by_id / str(parent.file_id)).handle.entries()
        names[:0] = [one.name for one in entries if one.file_id == inode]
        inode = parent.file_id
    return place.at(posixpath.join("/", *names)) if parent else place


def local_mounts() -> list[Mount]:
    with suppress(OSError):  # Only Linux has this table.
        return _parsed_mounts(Path("/proc/self/mountinfo").read_bytes())
    return []


@lru_cache(1)
def _parsed_mounts(table: bytes) -> list[Mount]:
    return mounts_in(os.fsdecode(table))


def _origin(place: Place) -> str | None:
    return origin_of(place.path, local_mounts()) if place.root == LOCAL else None


def _is_in_snapshot(place: Place) -> bool:
    """Returns whether a place is in a snapshot, where no copy can change it. A `.snapshot` that
    appears in its parent's listing is only an ordinary directory."""
    above, found, _ = f"{place.path}/".partition(f"/{SNAPSHOT_DIRECTORY}/")
    if not found or isinstance(place.handle, ClusterHandle):
        return bool(found)
    return all(one.name != SNAPSHOT_DIRECTORY for one in place.at(above or "/").handle.entries())


def _is_directory(place: Place) -> bool:
    return (status := visible_status(place)) is not None and status.is_directory


def _sample(directory: Place) -> str:
    """Returns the path of the first entry below a directory that is a file or has a time, or ""."""
    with suppress(RemoteFault, OSError):
        for path, status in directory.walk():
            if path and (status.modified_ms or not status.is_directory):
                return path
    return ""


def _likeness(one: Place, other: Place) -> Likeness:
    return compare(_sighting(one), _sighting(other), _sighting(one))


def _sighting(place: Place) -> Sighting | None:
    _catch_up(place)
    if (status := visible_status(place)) is None:
        return None
    shown = status.is_directory, status.modified_ms
    if not isinstance(place.handle, LocalHandle):
        return Sighting(*shown, status.file_id)
    found = os.stat(place.path)
    return Sighting(*shown, found.st_ino, found.st_dev)


def _catch_up(place: Place) -> None:
    """Keeps an observer from answering with a state that another client has already left."""
    if isinstance(handle := place.handle, HdfsHandle):
        with suppress(RemoteFault):  # A NameNode without this call has no observers.
            handle.filesystem.call_active("msync", client_namenode.MsyncRequestProto())
