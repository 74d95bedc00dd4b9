"""Adapter. The files that programs have opened through the mount."""

from __future__ import annotations

import itertools
import os
import threading
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from hdfsd.base.paths import SNAPSHOT_DIRECTORY
from hdfsd.fs.clusters import Clusters
from hdfsd.fs.filesystem_types import FileStatus
from hdfsd.fs.mount_table import is_within
from hdfsd.mount.open_file import OpenFile
from hdfsd.mount.options import MountOptions
from hdfsd.mount.reader import Reader
from hdfsd.mount.users import Remote
from hdfsd.mount.write_back import WriteBack


@dataclass(slots=True)
class Descriptor:
    user: Clusters
    """The client of the user who has opened the file. It serves whoever holds the descriptor."""
    flags: int
    remote: Remote
    """The file's path when it was last used."""
    file: OpenFile
    reader: Reader | None = None
    version: int = 0
    """The version of the file that `reader` shows."""
    may_be_cut_short: bool = False
    """Whether the kernel has got the length of a shorter file at this path. `sendfile` stops there
    without an error, so `close` must report it."""

    @property
    def may_write(self) -> bool:
        return self.flags & os.O_ACCMODE != os.O_RDONLY

    def read(self, offset: int, size: int, limit_s: float) -> list[memoryview]:
        """Works like `Reader.read`, and includes what has been written on this machine."""
        file, remote = self.file, self.remote
        with file.lock:
            if file.rewrite is not None:
                return [memoryview(file.rewrite.read(offset, size))]
            reader = self.reader
            is_outdated = reader is None or (self.version, reader.remote) != (file.version, remote)
            if (
                reader is None
                or is_outdated
                or reader.length < min(offset + size, file.seen_length)
            ):
                reader = self.open_reader(limit_s)
        return reader.read(offset, size)

    def open_reader(self, limit_s: float) -> Reader:
        """Fetches the file's blocks, for which the NameNode checks the user's permission."""
        file = self.file
        if file.is_being_written and file.rewrite is None:
            self.remote.hdfs.check_access(self.remote.path, "READ")
            file.sync(self.remote.path)
        reader = Reader(self.remote, limit_s)
        file.note_flushed(file.status(self.remote), reader.length)
        self.reader, self.version = reader, file.version
        return reader


class Descriptors:
    """The descriptors by their numbers. Any thread may use them."""

    def __init__(
        self, options: MountOptions, write_back: WriteBack, on_close: Callable[[], None]
    ) -> None:
        self._new_file = partial(
            OpenFile, options=options, write_back=write_back, on_close=on_close
        )
        self._open: dict[int, Descriptor] = {}
        self._numbers = itertools.count(1)
        self._adding = threading.Lock()

    def __getitem__(self, number: int) -> Descriptor:
        return self._open[number]

    def all(self) -> list[Descriptor]:
        return list(self._open.values())

    def add(self, user: Clusters, flags: int, remote: Remote, status: FileStatus) -> int:
        with self._adding:
            file = self.file_of(remote, status) or self._new_file(remote, status)
            number = next(self._numbers)
            self._open[number] = Descriptor(user, flags, remote, file)
        return number

    def remove(self, number: int) -> None:
        del self._open[number]

    def file_of(self, remote: Remote, status: FileStatus) -> OpenFile | None:
        """Returns the state that the descriptors of a file share, if it is open. A file has the
        same id in its snapshots, which must not share that state."""
        for one in self.all():
            file = one.file
            if file.file_id == status.file_id and file.cluster == remote.hdfs.uri:
                if file.failure is None and not (_is_frozen(remote) or _is_frozen(one.remote)):
                    return file
        return None

    def follow(self, old: Remote, new: Remote) -> None:
        """Updates the paths of open files after a rename."""
        for one in self.all():
            session, path = one.remote
            if one.file.cluster == old.hdfs.uri and is_within(path, old.path):
                one.remote = Remote(session, new.path + path.removeprefix(old.path))

    def note_replacement(self, remote: Remote, status: FileStatus) -> None:
        """Marks the readers of a longer file that had this path before."""
        for one in self.all():
            file = one.file
            if one.remote.path == remote.path and file.cluster == remote.hdfs.uri:
                is_other = not file.is_being_written and file.file_id != status.file_id
                if is_other and one.reader is not None and one.reader.length > status.length:
                    one.may_be_cut_short = True

    def has_replaced(self, new: Descriptor) -> bool:
        """Returns whether an earlier file of the same path is still open."""
        same_path = (one for one in self.all() if one.remote.path == new.remote.path)
        return any(one.file.file_id != new.file.file_id for one in same_path)


def _is_frozen(remote: Remote) -> bool:
    return f"/{SNAPSHOT_DIRECTORY}/" in remote.path
