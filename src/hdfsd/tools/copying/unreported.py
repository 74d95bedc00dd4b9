"""Adapter. Finds the changed files that a NameNode's report of differences leaves out.

An open file grows within its snapshot until it is closed, so it has the same length in the next
one. A report knows nothing of bytes that are only flushed. Hadoop also overlooks a file that was
truncated and then grew to its old length. Only listings show these changes.
"""

from __future__ import annotations

import posixpath
from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import zip_longest
from typing import Any, NamedTuple

from hdfsd.base.errors import AccessControl, FileNotFound
from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.protocol.wire.messages import hdfs
from hdfsd.tools.copying.changes import Changes
from hdfsd.tools.copying.places import Place


class Listed(NamedTuple):
    """The part of a status that a comparison needs. A whole status takes much longer to build."""

    name: str
    is_directory: bool
    length: int
    modified_ms: int
    file_id: int


Differ = Callable[[Listed, Listed], bool]
"""A function that compares the earlier and the later status of a file."""


def have_other_lengths(old: Listed, new: Listed) -> bool:
    return old.length != new.length


def have_other_times(old: Listed, new: Listed) -> bool:
    return old.modified_ms != new.modified_ms


class Comparison:
    """A walk through two states of a tree in HDFS. It may pause, and go on with newer states."""

    def __init__(self, changes: Changes) -> None:
        self._waiting = ["", *changes.moves]
        """The earlier paths of the directories that have yet to be listed."""

    @property
    def is_finished(self) -> bool:
        return not self._waiting

    def differing(
        self,
        changes: Changes,
        before: Place,
        after: Place,
        differ: Differ,
        pauses: Callable[[], bool] = lambda: False,
    ) -> Iterator[str]:
        """Yields the later paths of the files that differ, although the changes have neither
        deleted nor renamed them."""
        departures = changes.departures
        while self._waiting and not pauses():
            directory = self._waiting.pop()
            later = changes.later(directory)
            for old, new in _pairs(_children(before / directory), _children(after / later)):
                if (path := posixpath.join(directory, old.name)) in departures:
                    continue
                if old.is_directory and new.is_directory:
                    self._waiting.append(path)
                elif not (old.is_directory or new.is_directory) and differ(old, new):
                    yield posixpath.join(later, new.name)


def differing_files(changes: Changes, before: Place, after: Place, differ: Differ) -> set[str]:
    return set(Comparison(changes).differing(changes, before, after, differ))


def open_files_below(top: Place) -> Iterator[str]:
    """Yields the files that are being written. Unlike listOpenFiles, this needs no superuser."""

    def located(directory: Place) -> Iterator[FileStatus]:
        with suppress(FileNotFound, AccessControl):
            yield from directory.hdfs.entries(directory.path, located=True)

    return (path for path, status in top.walk(list_entries=located) if status.is_open)


def _children(directory: Place) -> Iterator[Listed]:
    """Lists a directory. It yields nothing for a file, or for a missing or unreadable path."""
    with suppress(FileNotFound, AccessControl):
        yield from (one for one in directory.hdfs.described(directory.path, _listed) if one.name)


def _listed(row: Any, path: str) -> Listed:
    is_directory = row.fileType == hdfs.HdfsFileStatusProto.IS_DIR
    name = row.path.decode(errors="surrogateescape")
    return Listed(name, is_directory, row.length, row.modification_time, row.fileId)


def _pairs(olds: Iterator[Listed], news: Iterator[Listed]) -> Iterator[tuple[Listed, Listed]]:
    """Yields the entries with equal names. Both listings are sorted, so few must be remembered."""
    earlier: dict[str, Listed] = {}
    later: dict[str, Listed] = {}
    for old, new in zip_longest(olds, news):
        for entry, own in ((old, earlier), (new, later)):
            if entry is not None:
                own[name := entry.name] = entry
                if name in earlier and name in later:
                    yield earlier.pop(name), later.pop(name)
