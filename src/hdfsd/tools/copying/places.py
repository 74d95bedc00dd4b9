"""Adapter. Paths of any file system that threads can pass to each other."""

from __future__ import annotations

import posixpath
import threading
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field

from hdfsd.base import paths, uris
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import AccessControl, ConfigError
from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.client.fs.mount_table import is_within
from hdfsd.tools.copying.handles import (
    Handle,
    HdfsHandle,
    ShellHandle,
    handle_of,
)
from hdfsd.tools.copying.stores.fsspec_handles import FsspecHandle
from hdfsd.tools.copying.stores.s3_handles import S3_ROOTS, S3Handle

OWN_SCHEMES = ("", "file", "hdfs", "viewfs", "webhdfs", "swebhdfs")


def is_foreign(uri: str) -> bool:
    """Returns whether fsspec serves a URI."""
    return uris.parse(uri).scheme.lower() not in OWN_SCHEMES


class Clients(threading.local):
    """The clients of all file systems. Each thread sees its own, and must close them."""

    def __init__(self, conf: Configuration) -> None:
        self.filesystems = FileSystems(conf)

    def place(self, text: str) -> Place:
        """Returns the place of a path as typed. Raises ConfigError."""
        scheme, authority, path = uris.parse(text)
        if not text:
            raise ConfigError("Can not create a Path from an empty string")
        if is_foreign(text):
            return Place(self, f"{scheme}://{authority}", uris.normalized(path))
        if scheme.lower() == uris.FILE and authority:
            raise ConfigError(f"Wrong FS: {text}, expected: file:///")
        filesystem = self.filesystems.of(text)
        whole = uris.normalized(posixpath.join(filesystem.home, path))
        return Place(self, filesystem.uri.rstrip("/"), whole)

    def close(self) -> None:
        self.filesystems.close()


@dataclass(frozen=True, slots=True)
class Place:
    clients: Clients = field(compare=False, repr=False)
    root: str
    """The URI of the file system, without a slash at its end."""
    path: str

    def __str__(self) -> str:
        return self.root + self.path

    def __truediv__(self, relative: str) -> Place:
        return self.at(posixpath.join(self.path, relative)) if relative else self

    def at(self, path: str) -> Place:
        """Returns another path of the same file system."""
        return Place(self.clients, self.root, path)

    @property
    def parent(self) -> Place:
        return self.at(posixpath.dirname(self.path))

    @property
    def name(self) -> str:
        return posixpath.basename(self.path)

    @property
    def is_raw(self) -> bool:
        return is_within(self.path, paths.RESERVED_RAW)

    def in_snapshot(self, name: str) -> Place:
        """Returns this directory in one of its snapshots, or itself for the name ""."""
        return self / paths.SNAPSHOT_DIRECTORY / name if name else self

    @property
    def handle(self) -> Handle:
        """Returns the calling thread's access to this path."""
        if is_foreign(f"{self.root}/"):
            kind = S3Handle if self.root.startswith(S3_ROOTS) else FsspecHandle
            return kind(self.root, self.path)
        return handle_of(self.clients.filesystems.of(f"{self.root}/"), self.path)

    @property
    def hdfs(self) -> HdfsFileSystem:
        """Returns the calling thread's client. Raises ConfigError for another file system."""
        handle = self.handle
        if not isinstance(handle, HdfsHandle):
            raise ConfigError(f"{self}: snapshots can be compared only through hdfs://")
        return handle.filesystem

    def resolved(self) -> Place:
        """Returns the place that a mount table leads to. Other places stay as they are."""
        handle = self.handle
        if not isinstance(handle, ShellHandle):
            return self
        return Place(self.clients, handle.filesystem.uri.rstrip("/"), handle.path)

    def status(self) -> FileStatus | None:
        return self.handle.status()

    def walk(
        self,
        start: str = "",
        skips: Callable[[str], bool] = lambda path: False,
        list_entries: Callable[[Place], Iterator[FileStatus]] = lambda one: one.handle.entries(),
    ) -> Iterator[tuple[str, FileStatus]]:
        """Yields the entry `start` and everything below it, with paths relative to this place.
        `skips` names the files and trees below `start` that are left out. `list_entries` lists a
        directory."""
        if (top := (self / start).status()) is None:
            return
        yield start, top
        levels = [(start, list_entries(self / start))] if top.is_directory else []
        while levels:
            directory, entries = levels[-1]
            if (entry := next(entries, None)) is None:
                levels.pop()
            elif not skips(path := posixpath.join(directory, entry.name)):
                yield path, entry
                if entry.is_directory:
                    levels.append((path, list_entries(self / path)))


def status_at(place: Place) -> FileStatus | None:
    """Returns the status of a path in HDFS, or None, also if one of its ancestors is a file."""
    try:
        return place.status()
    except AccessControl as error:
        if " (is not a directory)" not in error.message:
            raise
        return None


def readable_entries(directory: Place) -> Iterator[FileStatus]:
    """Lists a directory, or yields nothing if the user may not do that."""
    with suppress(AccessControl, PermissionError):
        yield from directory.handle.entries()


def snapshots_of(directory: Place) -> list[str]:
    """Returns the names of a directory's snapshots."""
    return [entry.name for entry in (directory / paths.SNAPSHOT_DIRECTORY).handle.entries()]
