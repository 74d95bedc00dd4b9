"""Adapter. Finds the snapshottable directories of a NameNode, or of Hadoop's router.

A router lists those of all its nameservices, with the paths that they have there. It does not apply
its mount table (RouterSnapshot.getSnapshottableDirListing), and only its administrators can read
that table. So each listed directory is searched below each mount point, and recognised by its inode
id. A NameNode is the case with the single mount point `/`.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Set
from contextlib import contextmanager, suppress
from typing import NamedTuple

from hdfsd.base.errors import FileNotFound, RemoteFault
from hdfsd.client.fs.mount_table import is_within
from hdfsd.tools.copying.places import Place, status_at

_UNMOUNTED = (".NoLocationException", ".RouterResolveException")

Mounts = Mapping[Place, Set[str]]
"""Mount points, parents first, each with the names of its subdirectories."""


class Snapshottable(NamedTuple):
    place: Place
    snapshots: int
    """The number of its snapshots."""


@contextmanager
def unless_unmounted() -> Iterator[None]:
    """Suppresses a router's error for a path that belongs to no nameservice."""
    try:
        yield
    except RemoteFault as error:
        if not error.wire_class.endswith(_UNMOUNTED):
            raise


def mount_points(top: Place) -> Mounts:
    """Returns the root, and the directories of a router's mount table that lie above, at or below
    `top`. A router's listings give those the inode id 0."""
    found: dict[Place, set[str]] = {}
    pending = [top.at("/")]
    while pending:
        names = found[mount := pending.pop()] = set()
        with suppress(FileNotFound):  # A mount's target need not exist.
            for one in mount.handle.entries():
                if one.is_directory and one.file_id:
                    names.add(one.name)
                elif one.is_directory and _are_in_line(one.path, top.path):
                    pending.append(top.at(one.path))
    return found


def _are_in_line(one: str, other: str) -> bool:
    return is_within(one, other) or is_within(other, one)


def snapshottable_within(top: Place, mounts: Mounts) -> list[Snapshottable]:
    """Returns the snapshottable directories at or below `top` that these mount points show."""
    found: dict[str, Snapshottable] = {}
    for listed in top.hdfs.snapshots.directories():
        for place in _possible_places(listed.path, mounts):
            with unless_unmounted():
                status = status_at(place) if is_within(place.path, top.path) else None
                if status and status.file_id == listed.file_id:
                    found[place.path] = Snapshottable(place, int(listed.details[0]))
    return [found[path] for path in sorted(found)]


def snapshottable_beside(directory: Place) -> list[Snapshottable]:
    """Returns the snapshottable directories that are known to be in the same nameservice as this
    one. Behind a router, those are the directories of the same mount."""
    above = [
        one for one in mount_points(directory).items() if is_within(directory.path, one[0].path)
    ]
    return snapshottable_within(above[-1][0], dict(above[-1:]))


def _possible_places(path: str, mounts: Mounts) -> Iterator[Place]:
    """Yields where a directory appears if a mount leads to it or to one of its ancestors."""
    while path:
        path = path.partition("/")[2]
        for mount, names in mounts.items():
            if not path or path.partition("/")[0] in names:
                yield mount / path
