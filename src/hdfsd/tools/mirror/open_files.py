"""Adapter. Finds the files that are being written below a directory. Their paths are relative."""

from __future__ import annotations

import posixpath
from collections.abc import Iterator
from contextlib import suppress

from hdfsd.base.errors import FileNotFound, NoSuchMethod
from hdfsd.base.paths import RESERVED_INODES
from hdfsd.tools.copying.places import Place


def open_files_in(directory: Place) -> frozenset[str]:
    try:
        return frozenset(_reported(directory))
    except NoSuchMethod:
        return frozenset(dict(_listed(directory)))


def take_snapshot(directory: Place, name: str) -> dict[str, int]:
    """Creates a snapshot. Returns the files that may be open in it, each with its inode's id."""
    try:
        # This list has the files that are closed or renamed just after the snapshot.
        before = _reported(directory)
    except NoSuchMethod:
        before = None
    directory.hdfs.snapshots.create(directory.path, name)
    return dict(_listed(directory, name)) if before is None else before | _reported(directory)


def _reported(directory: Place) -> dict[str, int]:
    prefix, files = directory.path.rstrip("/") + "/", directory.hdfs.open_files(directory.path)
    return {one.path.removeprefix(prefix): one.id for one in files if one.path.startswith(prefix)}


def _listed(top: Place, snapshot: str = "") -> Iterator[tuple[str, int]]:
    """Finds the open files by listing the whole tree, for a NameNode without listOpenFiles.

    The walk follows the snapshot, where no rename can hide a file from it. A snapshot may show an
    open file as closed, so the current directory of the same name says which ones really are."""
    waiting = [""]
    while waiting:
        directory = waiting.pop()
        closed = _ids_of_closed(top / directory)
        with suppress(FileNotFound):  # The directory was removed during the walk.
            for entry in top.hdfs.entries((top.in_snapshot(snapshot) / directory).path):
                path = posixpath.join(directory, entry.name)
                if entry.is_directory:
                    waiting.append(path)
                elif entry.file_id not in closed and _is_open(top, entry.file_id):
                    yield path, entry.file_id


def _ids_of_closed(directory: Place) -> set[int]:
    try:
        entries = directory.hdfs.entries(directory.path, located=True)
        return {entry.file_id for entry in entries if not entry.is_open}
    except FileNotFound:
        return set()


def _is_open(top: Place, file_id: int) -> bool:
    try:
        return not top.hdfs.is_closed(f"{RESERVED_INODES}/{file_id}")
    except FileNotFound:
        return False
