"""Adapter. The address of a file in one cluster, and the calls that a mount makes with it."""

from __future__ import annotations

import posixpath
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from hdfsd.base.errors import AccessControl, FileNotFound, HdfsdError, RemoteFault
from hdfsd.base.paths import RESERVED_INODES
from hdfsd.client.fs.filesystem_types import FileStatus, NotFound, status_or_none
from hdfsd.client.fs.filesystems import HdfsFileSystem
from hdfsd.client.fs.session import Session
from hdfsd.tools.mount.rules import has_own_id, lies_between
from hdfsd.tools.mount.time_limit import within


class Remote(NamedTuple):
    """A path in one cluster, and the session of the user who works on it."""

    session: Session
    path: str

    @property
    def hdfs(self) -> HdfsFileSystem:
        return self.session.hdfs

    def by_id(self, file_id: int) -> Remote:
        """Returns the address that follows an inode through renames."""
        return Remote(self.session, f"{RESERVED_INODES}/{file_id}")

    def is_found_by_id(self, status: FileStatus) -> bool:
        """Returns whether `by_id` leads to the file at this path, which has this status. A router
        refuses such an address, or passes it to a nameservice where it may mean another file."""
        with suppress(RemoteFault):
            if has_own_id(self.path) and (found := self.by_id(status.file_id).status()):
                if replace(found, path=status.path) == status:
                    return True
                # A writer may have changed the file between the two calls.
                return lies_between(status, found, self.status() or status)
        return False

    def directory(self) -> Remote:
        """Returns the directory that contains the file now."""
        if posixpath.dirname(self.path) == RESERVED_INODES:
            return self.by_id(self.hdfs.status(f"{self.path}/..").file_id)
        return Remote(self.session, posixpath.dirname(self.path))

    def status(self) -> FileStatus | None:
        with suppress(NotFound, FileNotFound):
            return self.hdfs.status(self.path, located=True)
        return None

    def flushed_length(self, status: FileStatus, limit_s: float) -> int:
        """Returns the length with the bytes that a writer has only flushed, which a status lacks.
        DataNodes tell it only to users who may read the file."""
        if status.is_open:
            with suppress(AccessControl):
                return within(limit_s, partial(self.hdfs.length, self.path))
        return status.length

    def require(self, action: str) -> None:
        self.hdfs.check_access(self.path, action)

    def release_lease(self, file_id: int) -> bool:
        """Starts a file's recovery if a failure has left its lease with this session, and returns
        whether it did. The file would otherwise stay open for as long as this user writes any other
        file, because all of them share one lease."""
        with suppress(HdfsdError):
            self.hdfs.require_lease(self.path, self.hdfs.client_name)
            if self.hdfs.status(self.path).file_id == file_id:
                self.hdfs.recover_lease(self.path)
                return True
        return False

    def as_writer[T](self, work: Callable[[], T]) -> T:
        """Does work that POSIX allows on a read-only file, but HDFS does not: to write through an
        open descriptor, or to set the times of one's own file. git, tar and rsync rely on that. If
        the user owns the file, it becomes writable for a moment."""
        try:
            return work()
        except AccessControl:
            status = status_or_none(self.hdfs, self.path)
            if status is None or status.owner != self.hdfs.user or status.mode & 0o200:
                raise
        self.hdfs.set_mode(self.path, status.mode | 0o200)
        try:
            return work()
        finally:
            self.hdfs.set_mode(self.path, status.mode)
