"""Adapter. The requests that open, read, write and close files.

The NameNode checks all permissions, and the kernel none. Methods raise OSError or HdfsdError, and
`binding` turns them into error numbers.
"""

from __future__ import annotations

import errno
import logging
import os
from contextlib import suppress
from typing import NamedTuple

from hdfsd.base.errors import FileAlreadyExists, HdfsdError, RemoteFault
from hdfsd.client.fs.clusters import Clusters
from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.client.new_file import FLAGS, NewFile
from hdfsd.tools.mount import rules
from hdfsd.tools.mount.attributes import MODE_BITS, InodeAttributes, Shown
from hdfsd.tools.mount.cached_pages import CachedPages
from hdfsd.tools.mount.descriptors import DescriptorTable, FileDescriptor
from hdfsd.tools.mount.inodes import Inode
from hdfsd.tools.mount.names import Names
from hdfsd.tools.mount.options import MountOptions
from hdfsd.tools.mount.rewrite import require_rights
from hdfsd.tools.mount.tree import InodeTree
from hdfsd.tools.mount.users import Users

log = logging.getLogger(__name__)


class OpenReply(NamedTuple):
    """The answer to an `open`."""

    fh: int
    direct_io: bool


class FileOperations:
    def __init__(self, users: Users, tree: InodeTree, options: MountOptions) -> None:
        self._tree, self._options = tree, options
        self.descriptors = DescriptorTable(tree, options)
        self.attributes = InodeAttributes(users, tree, self.descriptors, options.timeout_s)
        self.names = Names(tree, self.descriptors, self.attributes)
        self._has_lost_bytes = False

    def create(
        self, user: Clusters, parent: Inode, name: str, mode: int, flags: int
    ) -> tuple[OpenReply, Shown]:
        try:
            info = self._create(user, parent, name, mode & MODE_BITS, flags)
        except FileAlreadyExists:
            if flags & os.O_EXCL:
                raise
            with self.names.named(user, parent, name) as (inode, status):
                rules.require_kind(status, is_directory=False)
                info = self.open(user, inode, flags)
        file = self.descriptors[info.fh].file
        with self._tree.table_lock:
            self._tree.inodes.hold(file.inode)
        return info, self.attributes.listed(file.inode, file.last_status)

    def _create(self, user: Clusters, parent: Inode, name: str, mode: int, flags: int) -> OpenReply:
        remote = self._tree.remote(self._tree.whole(parent, name), user)
        how = FLAGS["CREATE"] | FLAGS["SYNC_BLOCK"]
        with self._tree.changing():
            writer = remote.hdfs.create(remote.path, NewFile(how, mode, mode, create_parent=False))

        def add() -> FileDescriptor:
            with self.names.named(user, parent, name) as (inode, status):
                if status.file_id != writer.file_id:
                    raise OSError(errno.ESTALE, "another client has replaced the new file")
                added = self.descriptors.add(user, flags, inode, status)
                added.file.begin(remote, writer)
                added.file.observe(status, 0)
                return added

        try:
            return self._answer(self._tree.despite_moves(add), is_new=True)
        except OSError:
            with suppress(HdfsdError):
                writer.complete()
            raise

    def open(self, user: Clusters, inode: Inode, flags: int, thread: int = 0) -> OpenReply:
        with self._tree.lock_of(inode):
            status = self._tree.status_of(inode, user, fresh=True)
            descriptor = self.descriptors.add(user, flags, inode, status)
            try:
                self._start(descriptor, status)
                if inode.needs_lookup(descriptor.file.length, thread):
                    raise OSError(errno.ESTALE, "the kernel has an outdated length")
                return self._answer(descriptor)
            except BaseException:
                self.descriptors.remove(descriptor)
                raise

    def _start(self, descriptor: FileDescriptor, status: FileStatus) -> None:
        """Checks the rights, and brings the file's state up to date."""
        file, opening, flags = descriptor.file, descriptor.opening, descriptor.flags
        remote = self._tree.remote(status.path, opening.user)
        if descriptor.may_write or flags & os.O_TRUNC:
            if rules.is_in_snapshot(remote.path):
                raise OSError(errno.EROFS, "snapshots are read-only")
            remote.require("WRITE")
        if flags & os.O_ACCMODE == os.O_WRONLY:
            file.known_until_s = 0.0
            self.attributes.best_known(opening.user, file.inode, status)
        elif file.rewrite is None:
            descriptor.open_reader(self._options.timeout_s)
        else:
            remote.require("READ")
        opening.foreign_from = None
        if flags & os.O_TRUNC:
            self.truncate(opening.user, file.inode, 0, descriptor.number)

    def _answer(self, descriptor: FileDescriptor, *, is_new: bool = False) -> OpenReply:
        # The page cache is of no use to a pure writer, and can't know where an append lands.
        only_writes = descriptor.flags & (os.O_WRONLY | os.O_APPEND)
        uses_pages = not only_writes and (
            not descriptor.may_write or self._can_store_pages(descriptor, is_new)
        )
        descriptor.opening.uses_pages = uses_pages
        if uses_pages and descriptor.may_write:
            descriptor.opening.pages = CachedPages(self._options.rewrite_bytes_max)
        return OpenReply(descriptor.number, direct_io=not uses_pages)

    def _can_store_pages(self, descriptor: FileDescriptor, is_new: bool) -> bool:
        """Returns False if changes through a mapping would be lost, so that `mmap` must fail."""
        file, status = descriptor.file, descriptor.file.last_status
        is_busy = status.is_open and not file.is_being_written
        if is_busy or not rules.may_map(file.length, self._options.rewrite_bytes_max):
            return False
        try:
            if not is_new:
                require_rights(file.remote(descriptor.opening.user), status)
        except RemoteFault:
            return False
        return True

    def read(self, descriptor: FileDescriptor, offset: int, size: int) -> list[memoryview]:
        return descriptor.read(offset, size, self._options.timeout_s)

    def write(self, descriptor: FileDescriptor, offset: int, data: bytes) -> None:
        file, inode, opening = descriptor.file, descriptor.file.inode, descriptor.opening
        with file.lock:
            if appends := descriptor.flags & os.O_APPEND:
                rules.require_append(file.facts(opening), offset, inode.shown_length)
            file.write(opening, data, None if appends else offset)
            if descriptor.flags & os.O_DSYNC:
                self.fsync(descriptor)
            inode.shown_length = max(inode.shown_length, offset + len(data))

    def write_at_once(self, descriptor: FileDescriptor, offset: int, data: bytes) -> bool:
        """Works like `write`, but returns False instead of waiting."""
        file = descriptor.file
        if descriptor.flags & os.O_DSYNC or not file.lock.acquire(blocking=False):
            return False
        try:
            if is_quick := file.only_buffers(descriptor.opening, offset, len(data)):
                self.write(descriptor, offset, data)
            return is_quick
        finally:
            file.lock.release()

    def truncate(self, user: Clusters, inode: Inode, length: int, number: int | None) -> None:
        """Sets the length through the descriptor with this number, or else through a new one."""
        with self._tree.lock_of(inode), self._tree.changing():
            descriptor = self.descriptors[number or self.open(user, inode, os.O_WRONLY).fh]
            try:
                descriptor.file.truncate(descriptor.opening, length)
                if number is None:
                    self.flush(descriptor)
                inode.shown_length = length
            finally:
                if number is None:
                    self.descriptors.remove(descriptor)

    def fsync(self, descriptor: FileDescriptor) -> None:
        with descriptor.file.lock, self._tree.changing():
            descriptor.file.sync()

    def flush(self, descriptor: FileDescriptor) -> None:
        """Closes the file in HDFS. The kernel calls this for each `close` and reports its error."""
        if descriptor.may_write or descriptor.flags & os.O_CREAT:
            with descriptor.file.lock:
                descriptor.file.finish()

    def release(self, descriptor: FileDescriptor) -> None:
        """Stores what a mapping has written since `close`. No program gets an error from this."""
        file = descriptor.file
        with file.lock:
            try:
                if file.failure is None:
                    self._flush_unasked(descriptor)
                if len(self.descriptors.of(file.inode)) == 1:
                    self.names.delete_if_hidden(file.inode)
            finally:
                self.descriptors.remove(descriptor)

    def _flush_unasked(self, descriptor: FileDescriptor) -> None:
        try:
            self.flush(descriptor)
        except (OSError, HdfsdError) as error:
            log.error("%r has lost written bytes: %s", descriptor.file.inode.path, error)
            self._has_lost_bytes = True

    def finish_all(self) -> bool:
        """Closes the files that are open when the mount ends. Returns False if the mount has lost
        bytes that it could not report to a program."""
        for descriptor in self.descriptors.all():
            self._flush_unasked(descriptor)
            with suppress(OSError, HdfsdError):
                self.release(descriptor)
        return not self._has_lost_bytes
