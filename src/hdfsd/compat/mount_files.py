"""Adapter. The former open files of `hdfsd.mount`, whose callers pass a path with each call."""

from __future__ import annotations

import itertools
import os
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from typing import Any

from hdfsd.client.file_writer import FileWriter
from hdfsd.compat.members import _alias
from hdfsd.fs.clusters import Clusters
from hdfsd.fs.filesystem_types import FileStatus
from hdfsd.fs.mount_table import is_within
from hdfsd.mount.descriptors import FileDescriptor
from hdfsd.mount.inodes import Inode
from hdfsd.mount.open_file import Opening, SharedFile
from hdfsd.mount.options import MountOptions
from hdfsd.mount.reader import Reader
from hdfsd.mount.remote import Remote
from hdfsd.mount.rules import has_own_id
from hdfsd.mount.tree import InodeTree
from hdfsd.mount.write_back import WriteBack


class _OnePath(InodeTree):
    """A tree with a single file, in which a session stands for its user."""

    path: str
    on_close: Callable[[], None]

    def whole(self, inode: Inode, name: str = "") -> str:
        return self.path

    def remote(self, path: str, user: Any) -> Remote:
        return Remote(user, self.path)

    def forget(self) -> None:
        self.on_close()


class OpenFile:
    lock, cluster = _alias("present.lock"), _alias("present.cluster")
    file_id, length = _alias("present.inode.file_id"), _alias("present.length")
    version, failure = _alias("present.version"), _alias("present.failure")
    rewrite, is_being_written = _alias("present.rewrite"), _alias("present.is_being_written")

    def __init__(
        self,
        remote: Remote,
        status: FileStatus,
        options: MountOptions,
        write_back: WriteBack,
        on_close: Callable[[], None],
    ) -> None:
        self._tree = tree = _OnePath("/", options)
        tree.path, tree.on_close = remote.path, on_close
        user: Any = remote.session
        inode = Inode(0, None, status.name, status.file_id)
        self.present = SharedFile(tree, inode, user, status, options, write_back)
        self.present.openings.append(Opening(user))
        self.seen_length = status.length

    def opening_of(self, remote: Remote) -> Opening:
        user: Any = remote.session
        opening = self.present.openings[0]
        self._tree.path, opening.user = remote.path, user
        return opening

    def note_flushed(self, status: FileStatus, length: int) -> None:
        self.present.observe(status, length)

    def shown_length(self, present_status: Callable[[], FileStatus]) -> int:
        with self.present.lock:
            self.present.known_until_s = 0.0
            self.seen_length = self.present.shown_status().length
        return self.seen_length

    def begin(self, remote: Remote, writer: FileWriter) -> None:
        self.present.begin(remote, writer)

    def status(self, remote: Remote) -> FileStatus:
        return replace(self.present.status(self.opening_of(remote).user), path=remote.path)

    def write(self, remote: Remote, data: bytes, offset: int | None) -> None:
        self.present.write(self.opening_of(remote), data, offset)

    def truncate(self, remote: Remote, length: int) -> None:
        self.present.truncate(self.opening_of(remote), length)

    def sync(self, path: str) -> None:
        self._tree.path = path
        self.present.sync()

    def finish(self, path: str) -> None:
        self._tree.path = path
        self.present.finish()


@dataclass(slots=True)
class Descriptor:
    user: Clusters
    flags: int
    remote: Remote
    file: OpenFile
    reader: Reader | None = None
    version: int = 0
    may_be_cut_short: bool = False

    @property
    def may_write(self) -> bool:
        return self.flags & os.O_ACCMODE != os.O_RDONLY

    @contextmanager
    def _present(self) -> Iterator[FileDescriptor]:
        with self.file.lock:
            file, opening = self.file.present, self.file.opening_of(self.remote)
            yield (one := FileDescriptor(0, self.flags, file, opening, self.reader, self.version))
            self.reader, self.version = one.reader, one.version

    def read(self, offset: int, size: int, limit_s: float) -> list[memoryview]:
        with self._present() as present:
            return present.read(offset, size, limit_s)

    def open_reader(self, limit_s: float) -> Reader:
        with self._present() as present:
            return present.open_reader(limit_s)


class Descriptors:
    def __init__(
        self, options: MountOptions, write_back: WriteBack, on_close: Callable[[], None]
    ) -> None:
        self._shared = options, write_back, on_close
        self._open: dict[int, Descriptor] = {}
        self._numbers, self._adding = itertools.count(1), threading.Lock()

    def __getitem__(self, number: int) -> Descriptor:
        return self._open[number]

    def all(self) -> list[Descriptor]:
        return list(self._open.values())

    def add(self, user: Clusters, flags: int, remote: Remote, status: FileStatus) -> int:
        with self._adding:
            file = self.file_of(remote, status) or OpenFile(remote, status, *self._shared)
            self._open[number := next(self._numbers)] = Descriptor(user, flags, remote, file)
        return number

    def remove(self, number: int) -> None:
        del self._open[number]

    def file_of(self, remote: Remote, status: FileStatus) -> OpenFile | None:
        for one in self.all():
            if one.file.present.key == (remote.hdfs.uri, status.file_id) and not one.file.failure:
                if has_own_id(remote.path) and has_own_id(one.remote.path):
                    return one.file
        return None

    def _within(self, remote: Remote) -> list[Descriptor]:
        in_cluster = (one for one in self.all() if one.file.cluster == remote.hdfs.uri)
        return [one for one in in_cluster if is_within(one.remote.path, remote.path)]

    def follow(self, old: Remote, new: Remote) -> None:
        for one in self._within(old):
            one.remote = one.remote._replace(path=new.path + one.remote.path.removeprefix(old.path))

    def note_replacement(self, remote: Remote, status: FileStatus) -> None:
        for one in self._within(remote):
            if one.reader and not one.file.is_being_written and one.file.file_id != status.file_id:
                one.may_be_cut_short |= one.reader.length > status.length

    def has_replaced(self, new: Descriptor) -> bool:
        return any(one.file.file_id != new.file.file_id for one in self._within(new.remote))
