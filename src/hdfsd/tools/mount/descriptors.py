"""Adapter. The files that programs have opened through the mount."""

from __future__ import annotations

import errno
import itertools
import os
from dataclasses import dataclass

from hdfsd.client.fs.clusters import Clusters
from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.tools.mount.inodes import Inode
from hdfsd.tools.mount.open_file import Opening, SharedFile
from hdfsd.tools.mount.options import MountOptions
from hdfsd.tools.mount.reader import Reader
from hdfsd.tools.mount.remote import Remote
from hdfsd.tools.mount.tree import InodeTree


@dataclass(slots=True, eq=False)
class FileDescriptor:
    number: int
    flags: int
    file: SharedFile
    opening: Opening
    reader: Reader | None = None
    version: int = 0
    """The version of the file that `reader` shows."""
    is_closed: bool = False
    """Whether the kernel has sent `release`. The program's `close` does not wait for that request,
    so its next requests may still find this descriptor."""

    @property
    def may_write(self) -> bool:
        return self.flags & os.O_ACCMODE != os.O_RDONLY

    def read(self, offset: int, size: int, limit_s: float) -> list[memoryview]:
        """Works like `Reader.read`, and includes what has been written on this machine."""
        file = self.file
        with file.lock:
            if file.rewrite is not None:
                return [memoryview(file.rewrite.read(offset, size))]
            if not self.opening.uses_pages:
                # Without the page cache, the kernel does not ask for the attributes before a read.
                # This call notices the changes of other clients instead.
                file.shown_status()
            reader, remote = self.reader, file.remote(self.opening.user)
            if reader is None or (self.version, reader.remote) != (file.version, remote):
                reader = self.open_reader(limit_s)
        try:
            return reader.read(offset, size)
        except FileNotFoundError:
            raise OSError(errno.ESTALE, "another client has deleted the file") from None

    def read_at_once(self, offset: int, size: int) -> list[memoryview] | None:
        """Works like `read`, but returns None instead of waiting."""
        if self.reader is None or self.version != self.file.version or not self.opening.uses_pages:
            return None
        return self.reader.read_at_once(offset, size)

    def open_reader(self, limit_s: float) -> Reader:
        """Fetches the file's blocks, for which the NameNode checks the user's permission."""
        file, user = self.file, self.opening.user
        if file.is_being_written:
            file.remote(user).require("READ")
            file.sync()
        try:
            reader = Reader(file.remote(user), limit_s)
        finally:
            status = file.status(user)  # This fails if the blocks may be those of another file.
        file.observe(status, reader.length)
        self.reader, self.version = reader, file.version
        return reader


class DescriptorTable:
    """The descriptors by their numbers. To add or remove one, a caller holds its file's lock."""

    def __init__(self, tree: InodeTree, options: MountOptions) -> None:
        self._tree, self._options = tree, options
        self._open: dict[int, FileDescriptor] = {}
        self._by_inode: dict[Inode, tuple[FileDescriptor, ...]] = {}
        self._numbers = itertools.count(1)

    def __getitem__(self, number: int) -> FileDescriptor:
        return self._open[number]

    def all(self) -> list[FileDescriptor]:
        return list(self._open.values())

    def of(self, inode: Inode) -> tuple[FileDescriptor, ...]:
        return self._by_inode.get(inode, ())

    def file_of(self, inode: Inode) -> SharedFile | None:
        """Returns the state that the descriptors of a file share, if it is open."""
        return found[-1].file if (found := self.of(inode)) else None

    def add(self, user: Clusters, flags: int, inode: Inode, status: FileStatus) -> FileDescriptor:
        file = self.file_of(inode)
        if file is None or file.failure is not None:
            file = SharedFile(self._tree, inode, user, status, self._options)
        added = FileDescriptor(next(self._numbers), flags, file, Opening(user))
        file.openings.append(added.opening)
        self._open[added.number], self._by_inode[inode] = added, (*self.of(inode), added)
        with self._tree.table_lock:
            self._tree.inodes.hold(inode)
        return added

    def remove(self, descriptor: FileDescriptor) -> None:
        inode = descriptor.file.inode
        del self._open[descriptor.number]
        descriptor.file.openings.remove(descriptor.opening)
        self._by_inode[inode] = tuple(one for one in self.of(inode) if one is not descriptor)
        if not self._by_inode[inode]:
            del self._by_inode[inode]
        with self._tree.table_lock:
            self._tree.inodes.release(inode)

    def moved_to(self, remote: Remote, status: FileStatus) -> Inode | None:
        """Returns the inode of the open file that another client has renamed to this path."""
        for file in (one.file for one in self.all()):
            if file.is_found_by_id and file.key == (remote.hdfs.uri, status.file_id):
                return file.inode if remote.is_found_by_id(status) else None
        return None
