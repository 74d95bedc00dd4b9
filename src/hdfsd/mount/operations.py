"""Adapter. The operations of FUSE, with the names and arguments that mfusepy calls.

The NameNode checks all permissions, and the kernel none. Methods raise OSError or HdfsdError, and
`binding` turns them into error numbers.
"""

from __future__ import annotations

import errno
import logging
import os
import posixpath
import stat
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Protocol

from hdfsd.base.errors import AccessControl, FileAlreadyExists, HdfsdError
from hdfsd.base.paths import SNAPSHOT_DIRECTORY
from hdfsd.client.new_file import FLAGS, NewFile
from hdfsd.client.xattr_texts import parse_xattr_name, xattr_name
from hdfsd.fs.attributes import CREATE_OR_REPLACE
from hdfsd.fs.clusters import Clusters
from hdfsd.fs.filesystems import HdfsFileSystem
from hdfsd.fs.view_filesystem import ViewFileSystem
from hdfsd.mount.descriptors import Descriptor, Descriptors
from hdfsd.mount.options import MountOptions
from hdfsd.mount.tree import Tree
from hdfsd.mount.users import Users, gid_of, group_of
from hdfsd.mount.write_back import WriteBack
from hdfsd.wire.messages import acl, xattr

log = logging.getLogger(__name__)

MODE_BITS = 0o1777
IO_BYTES = 1 << 20
"""The size of reads and writes that the mount recommends to programs."""
UNIT_BYTES = 4096
NAMESPACES = ("user.", "trusted.")
HIDDEN = ".fuse_hidden"
"""The prefix of the name that libfuse gives an open file instead of deleting it."""


class FileInfo(Protocol):
    """The fields of libfuse's fuse_file_info."""

    flags: int
    fh: int
    direct_io: int


class Operations:
    use_ns = True

    def __init__(self, users: Users, tree: Tree, options: MountOptions) -> None:
        self._users, self._tree, self._options = users, tree, options
        self._write_back = WriteBack(options.timeout_s)
        self._descriptors = Descriptors(options, self._write_back, tree.forget)
        self._hidden_by: dict[str, Clusters] = {}
        """The user who has deleted each hidden file. The keys are the hidden names."""
        self._just_hidden: dict[str, str] = {}
        """The hidden path for each former path that the kernel has not looked up again. A rename
        onto such a path is the request for which libfuse has hidden the file."""

    # -- attributes

    def getattr(self, path: str, info: FileInfo | None = None) -> dict[str, int]:
        self._just_hidden.pop(path, None)
        descriptor = self._descriptor(path, info) if info is not None and info.fh else None
        user = descriptor.user if descriptor else None
        status = self._tree.status(path, user)
        length, mode = status.length, status.mode
        if descriptor is not None and descriptor.file.file_id != status.file_id:
            with descriptor.file.lock:
                status = descriptor.file.status(descriptor.remote)
        if status.is_directory:
            mode = 0o555 if status.name == SNAPSHOT_DIRECTORY else mode
        else:
            remote = self._tree.remote(path, user)
            self._descriptors.note_replacement(remote, status)
            if file := self._descriptors.file_of(remote, status):
                length = file.shown_length(lambda: self._tree.status(path, user))
        return {
            "st_mode": mode | (stat.S_IFDIR if status.is_directory else stat.S_IFREG),
            "st_nlink": 1,  # For a directory, this tells `find` that the number is unknown.
            "st_uid": self._users.uid_of(status.owner),
            "st_gid": gid_of(status.group),
            "st_size": length,
            "st_blksize": IO_BYTES,
            "st_blocks": (length + 511) // 512,
            "st_atime": (status.accessed_ms or status.modified_ms) * 1_000_000,
            "st_mtime": status.modified_ms * 1_000_000,
            "st_ctime": status.modified_ms * 1_000_000,
        }

    def access(self, path: str, wanted: int) -> None:
        status, is_stored = self._tree.status(path), self._tree.is_stored(path)
        # HDFS would allow its superuser to execute every file.
        is_executable = status.is_directory or status.mode & 0o111
        if (wanted & os.X_OK and not is_executable) or (wanted & os.W_OK and not is_stored):
            raise OSError(errno.EACCES, "permission denied")
        if wanted and is_stored:
            remote = self._tree.remote(path)
            remote.hdfs.check_access(remote.path, acl.AclEntryProto.FsActionProto.Name(wanted))

    def chmod(self, path: str, mode: int) -> None:
        with self._tree.changing(), _only_for_owners():
            self._tree.caller.files.set_mode(self._tree.whole(path), mode & MODE_BITS)

    def chown(self, path: str, uid: int, gid: int) -> None:
        users, status = self._users, self._tree.status(path, fresh=True)
        # All unknown names appear as nobody, so an id that stays the same keeps its name.
        owner = None if uid in (-1, users.uid_of(status.owner)) else users.owner_of(uid)
        group = None if gid in (-1, gid_of(status.group)) else group_of(gid)
        if owner or group:
            with self._tree.changing(), _only_for_owners():
                self._tree.caller.files.set_owner(status.path, owner, group)

    def utimens(self, path: str, accessed_ms: int, modified_ms: int) -> None:
        """Sets the times that are not -1."""
        remote, status = self._tree.remote(path), self._tree.status(path, fresh=True)
        with self._tree.changing():
            if file := self._descriptors.file_of(remote, status):
                if status.owner != remote.hdfs.user:
                    remote.hdfs.check_access(remote.path, "WRITE")
                with file.lock:
                    file.finish(remote.path)  # Closing it later would set a new time.
            remote.as_writer(lambda: remote.hdfs.set_times(remote.path, modified_ms, accessed_ms))

    def statfs(self, path: str) -> dict[str, int]:
        files = self._tree.caller.files
        if isinstance(files, ViewFileSystem):
            found = files.capacities(self._tree.whole(path))
            clusters = list({mount.filesystem: capacity for mount, capacity in found}.values())
        else:
            clusters = [self._tree.remote(path).hdfs.capacity()]
        return {
            "f_bsize": UNIT_BYTES,
            "f_frsize": UNIT_BYTES,
            "f_blocks": sum(one.total for one in clusters) // UNIT_BYTES,
            "f_bfree": sum(one.total - one.used for one in clusters) // UNIT_BYTES,
            "f_bavail": sum(one.remaining for one in clusters) // UNIT_BYTES,
            "f_namemax": 255,
        }

    # -- extended attributes

    def listxattr(self, path: str) -> list[str]:
        return [name for name in self._xattrs(path) if name.startswith(NAMESPACES)]

    def getxattr(self, path: str, name: str) -> bytes:
        # The kernel asks for security.capability before each write, which must cost no call.
        value = self._xattrs(path).get(name) if name.startswith(NAMESPACES) else None
        if value is None:
            raise OSError(errno.ENODATA, "no such attribute")
        return value

    def _xattrs(self, path: str) -> dict[str, bytes]:
        if not self._tree.is_stored(path):
            return {}
        remote = self._tree.remote(path)
        return {xattr_name(one): one.value for one in remote.hdfs.attributes.xattrs(remote.path)}

    def setxattr(self, path: str, name: str, value: bytes, flags: int) -> None:
        """Sets an attribute. The flags of Linux have the same values as those of HDFS."""
        remote, attribute = self._tree.remote(path), _attribute(name, value)
        remote.hdfs.attributes.set_xattr(remote.path, attribute, flags or CREATE_OR_REPLACE)

    def removexattr(self, path: str, name: str) -> None:
        remote = self._tree.remote(path)
        remote.hdfs.attributes.remove_xattr(remote.path, _attribute(name, None))

    # -- names

    def readdir(self, path: str, number: int) -> Iterator[tuple[str, int, int]]:
        yield from ((name, stat.S_IFDIR, 0) for name in (".", ".."))
        for status in self._tree.children(path):
            yield status.name, stat.S_IFDIR if status.is_directory else stat.S_IFREG, 0

    def mkdir(self, path: str, mode: int) -> None:
        with self._tree.changing():
            self._tree.caller.files.make_directory(self._tree.whole(path), mode & MODE_BITS, False)

    def unlink(self, path: str, *, is_after_close: bool = False) -> None:
        """Deletes a file. The deletion of a hidden file after its last close has no caller, so it
        is done for the user who asked for it."""
        if self._tree.aliases.pop(path, None):
            return
        hider = self._hidden_by.pop(posixpath.basename(path), None) if is_after_close else None
        for former, hidden in self._just_hidden.copy().items():
            if hidden == path:
                self._just_hidden.pop(former, None)
        with self._tree.changing():
            if not (hider or self._tree.caller).files.delete(self._tree.whole(path), False):
                raise OSError(errno.ENOENT, "no such file")

    rmdir = unlink

    def rename(self, old: str, new: str, *, overwrite: bool) -> None:
        if posixpath.basename(old) in self._hidden_by:
            raise OSError(errno.EBUSY, "the file is deleted when it is closed")
        hidden = self._just_hidden.pop(new, None)
        try:
            self._move(old, new, overwrite=overwrite)
        except (HdfsdError, OSError):
            if hidden is not None:
                # libfuse has hidden the open target, and would delete it despite the failure.
                del self._hidden_by[posixpath.basename(hidden)]
                try:
                    self._move(hidden, new, overwrite=False)
                finally:
                    self._tree.aliases[hidden] = new
            raise
        if (name := posixpath.basename(new)).startswith(HIDDEN):
            self._hidden_by[name], self._just_hidden[old] = self._tree.caller, new

    def _move(self, old: str, new: str, *, overwrite: bool) -> None:
        tree = self._tree
        with tree.changing():
            tree.caller.files.move(tree.whole(old), tree.whole(new), overwrite=overwrite)
        self._descriptors.follow(tree.remote(old), tree.remote(new))

    def link(self, *_: object) -> None:
        raise OSError(errno.EOPNOTSUPP, "HDFS has only files and directories")

    symlink = mknod = link

    # -- open files

    def create(self, path: str, mode: int, info: FileInfo) -> None:
        remote, mode = self._tree.remote(path), mode & MODE_BITS
        flags = FLAGS["CREATE"] | (FLAGS["SYNC_BLOCK"] if self._options.syncs_blocks else 0)
        new = NewFile(flags, mode, mode, create_parent=False)
        try:
            with self._tree.changing():
                writer = remote.hdfs.create(remote.path, new)
        except FileAlreadyExists:
            if info.flags & os.O_EXCL:
                raise
            self.open(path, info)
        else:
            self._add(path, info).file.begin(remote, writer)

    def open(self, path: str, info: FileInfo) -> None:
        try:
            descriptor = self._add(path, info)
        except FileNotFoundError:
            # This makes the kernel drop its cached name and try again, with `create` if need be.
            self._tree.forget()
            raise OSError(errno.ESTALE, "another client has deleted the file") from None
        file, remote = descriptor.file, descriptor.remote
        try:
            with file.lock:
                if descriptor.may_write or info.flags & os.O_TRUNC:
                    _require_writable(remote.hdfs, remote.path)
                if info.flags & os.O_ACCMODE != os.O_WRONLY:
                    descriptor.open_reader(self._options.timeout_s)
                if info.flags & os.O_TRUNC:
                    with self._tree.changing():
                        file.truncate(remote, 0)
        except BaseException:
            self._descriptors.remove(info.fh)
            raise

    def _add(self, path: str, info: FileInfo) -> Descriptor:
        tree = self._tree
        status = tree.status(path, fresh=True)
        info.fh = self._descriptors.add(tree.caller, info.flags, tree.remote(path), status)
        added = self._descriptors[info.fh]
        # The page cache is of no use to a writer, and can't know where an append lands. It would
        # also mix the pages of two files with the same path.
        only_writes = info.flags & (os.O_WRONLY | os.O_APPEND)
        info.direct_io = bool(only_writes) or self._descriptors.has_replaced(added)
        return added

    def _descriptor(self, path: str | None, info: FileInfo) -> Descriptor:
        descriptor = self._descriptors[info.fh]
        if path is not None:
            descriptor.remote = self._tree.remote(path, descriptor.user)
        return descriptor

    def read(self, path: str, size: int, offset: int, info: FileInfo) -> list[memoryview]:
        return self._descriptor(path, info).read(offset, size, self._options.timeout_s)

    def write(self, path: str, data: bytes, offset: int, info: FileInfo) -> int:
        descriptor = self._descriptor(path, info)
        file, remote = descriptor.file, descriptor.remote
        with file.lock:
            file.write(remote, data, None if info.flags & os.O_APPEND else offset)
            if descriptor.flags & os.O_DSYNC:
                self.fsync(path, 0, info)
        return len(data)

    def truncate(self, path: str, length: int, info: FileInfo | None) -> None:
        if info is None:
            self.open(path, own := _OwnInfo())
            try:
                self.truncate(path, length, own)
            finally:
                self.release(path, own)
            return
        descriptor = self._descriptor(path, info)
        with descriptor.file.lock, self._tree.changing():
            descriptor.file.truncate(descriptor.remote, length)

    def fsync(self, path: str, only_data: int, info: FileInfo) -> None:
        descriptor = self._descriptor(path, info)
        with descriptor.file.lock, self._tree.changing():
            descriptor.file.sync(descriptor.remote.path)

    def flush(self, path: str | None, info: FileInfo) -> None:
        """Closes the file in HDFS. The kernel calls this for each `close` and reports its error,
        but it does not wait for `release`."""
        descriptor = self._descriptor(path, info)
        self._finish(descriptor)
        if descriptor.may_be_cut_short:
            raise OSError(errno.ESTALE, "another client has replaced the file by a shorter one")

    def release(self, path: str | None, info: FileInfo) -> None:
        try:
            self._finish(self._descriptor(path, info))
        finally:
            self._descriptors.remove(info.fh)

    def _finish(self, descriptor: Descriptor) -> None:
        file = descriptor.file
        if descriptor.may_write or descriptor.flags & os.O_CREAT:
            with file.lock:
                file.finish(descriptor.remote.path)

    def finish_all(self) -> bool:
        """Closes the files that are open when the mount ends. Returns False if data was lost."""
        is_whole = True
        for descriptor in self._descriptors.all():
            try:
                self._finish(descriptor)
            except (OSError, HdfsdError) as error:
                log.error("%r could not be closed: %s", descriptor.remote.path, error)
                is_whole = False
        self._write_back.close()
        return is_whole


class _OwnInfo:
    """The FileInfo of a file that the mount opens for itself."""

    flags, fh, direct_io = os.O_WRONLY, 0, 0


def _require_writable(hdfs: HdfsFileSystem, path: str) -> None:
    if SNAPSHOT_DIRECTORY in path.split("/"):
        raise OSError(errno.EROFS, "snapshots are read-only")
    hdfs.check_access(path, "WRITE")


def _attribute(name: str, value: bytes | None) -> xattr.XAttrProto:
    if not name.startswith(NAMESPACES):
        raise OSError(errno.EOPNOTSUPP, "only user and trusted attributes are mapped")
    namespace, rest = parse_xattr_name(name)
    return xattr.XAttrProto(namespace=namespace, name=rest, value=value)  # type: ignore[arg-type]


@contextmanager
def _only_for_owners() -> Iterator[None]:
    """Reports a refusal as EPERM, which `cp -a` and `mv` expect of chown and chmod."""
    try:
        yield
    except AccessControl as error:
        raise OSError(errno.EPERM, error.message) from error
