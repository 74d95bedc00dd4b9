"""Adapter. The former classes of `hdfsd.mount` that take paths where the mount now takes inodes."""

from __future__ import annotations

import errno
import os
import posixpath
import stat
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Protocol, TypeVar

from hdfsd.base.paths import SNAPSHOT_DIRECTORY
from hdfsd.fs.attributes import CREATE_OR_REPLACE
from hdfsd.fs.clusters import Clusters
from hdfsd.fs.filesystem_types import FileStatus
from hdfsd.mount.attributes import NAMESPACES, _attribute
from hdfsd.mount.inodes import ROOT, Inode
from hdfsd.mount.names import HIDDEN
from hdfsd.mount.operations import FileOperations
from hdfsd.mount.options import MountOptions
from hdfsd.mount.remote import Remote
from hdfsd.mount.tree import InodeTree
from hdfsd.mount.users import Users, gid_of
from hdfsd.wire.messages import acl

T = TypeVar("T")

IO_BYTES, UNIT_BYTES = 1 << 20, 4096  # Importing them from `binding` would require libfuse.
RENAME_NOREPLACE = 1
UTIME_NOW, UTIME_OMIT = (1 << 30) - 1, (1 << 30) - 2
CAP_AUTO_INVAL_DATA, CAP_READDIRPLUS = 1 << 12, 1 << 13


class FileInfo(Protocol):
    flags: int
    fh: int
    direct_io: int


class Tree:
    """The tree as the present caller sees it. The path `/` is the mount point."""

    def __init__(self, users: Users, caller_uid: Callable[[], int], cache_s: float) -> None:
        self._users, self._caller_uid = users, caller_uid
        self.present = InodeTree(users.top, MountOptions(cache_s=cache_s))
        self.aliases: dict[str, str] = {}

    @property
    def caller(self) -> Clusters:
        return self._users.of(self._caller_uid())

    def whole(self, path: str) -> str:
        return self.present.whole(self.present.inodes[ROOT], self.aliases.get(path, path)[1:])

    def remote(self, path: str, user: Clusters | None = None) -> Remote:
        return self.present.remote(self.whole(path), user or self.caller)

    def is_stored(self, path: str) -> bool:
        return self.present.is_stored(self.whole(path), self.caller)

    def status(self, path: str, user: Clusters | None = None, *, fresh: bool = False) -> FileStatus:
        if status := self.present.status(self.whole(path), user or self.caller, fresh=fresh):
            return status
        raise OSError(errno.ENOENT, "no such file")

    def children(self, path: str) -> list[FileStatus]:
        return self.present.children(self.whole(path), self.caller)

    @contextmanager
    def changing(self) -> Iterator[None]:
        with self.present.changing():
            yield

    def forget(self) -> None:
        self.present.forget()


class Operations:
    """The requests of libfuse's high-level interface. This class does the kernel's lookups."""

    use_ns = True

    def __init__(self, users: Users, tree: Tree, options: MountOptions) -> None:
        self._users, self._tree = users, tree
        self._files = files = FileOperations(users, tree.present, options)
        self._names, self._attributes, self._open = files.names, files.attributes, files.descriptors
        self._hidden_by: dict[str, Clusters] = {}

    def _place(self, path: str, user: Clusters | None = None) -> tuple[Inode, str]:
        """Returns a path's directory and name. The inodes of directories are never released,
        because open files may be below them."""
        *directories, name = path.strip("/").split("/")
        inode = self._tree.present.inodes[ROOT]
        for one in directories:
            inode = self._names.lookup(user or self._tree.caller, inode, one).inode
        return inode, name

    def _at(self, path: str, work: Callable[..., T], *rest: object, fresh: bool = True) -> T:
        user, (parent, name) = self._tree.caller, self._place(path)
        if not name:
            return work(user, parent, *rest)
        with self._names.named(user, parent, name, fresh=fresh) as (inode, _):
            return work(user, inode, *rest)

    def getattr(self, path: str, info: FileInfo | None = None) -> dict[str, int]:
        if info is not None and info.fh:
            held = self._open[info.fh]
            status = self._attributes.getattr(held.opening.user, held.file.inode).status
        else:
            status = self._at(path, self._attributes.getattr, fresh=False).status
        mode = 0o555 if status.name == SNAPSHOT_DIRECTORY else status.mode
        return {
            "st_mode": mode | _kind(status),
            "st_nlink": 1,
            "st_uid": self._users.uid_of(status.owner),
            "st_gid": gid_of(status.group),
            "st_size": status.length,
            "st_blksize": IO_BYTES,
            "st_blocks": (status.length + 511) // 512,
            "st_atime": (status.accessed_ms or status.modified_ms) * 1_000_000,
            "st_mtime": status.modified_ms * 1_000_000,
            "st_ctime": status.modified_ms * 1_000_000,
        }

    def access(self, path: str, wanted: int) -> None:
        if not self._at(path, self._attributes.access, wanted):
            if self._tree.is_stored(path):  # Callers expect the NameNode's own refusal.
                self._tree.remote(path).require(acl.AclEntryProto.FsActionProto.Name(wanted))
            raise OSError(errno.EACCES, "permission denied")

    def chmod(self, path: str, mode: int) -> None:
        self._at(path, self._attributes.chmod, mode)

    def chown(self, path: str, uid: int, gid: int) -> None:
        self._at(path, self._attributes.chown, uid, gid)

    def utimens(self, path: str, accessed_ms: int, modified_ms: int) -> None:
        self._at(path, self._attributes.utimens, accessed_ms, modified_ms)

    def statfs(self, path: str) -> dict[str, int]:
        clusters = self._at(path, self._attributes.capacities)
        return {
            "f_bsize": UNIT_BYTES,
            "f_frsize": UNIT_BYTES,
            "f_blocks": sum(one.total for one in clusters) // UNIT_BYTES,
            "f_bfree": sum(max(one.total - one.used, 0) for one in clusters) // UNIT_BYTES,
            "f_bavail": sum(one.remaining for one in clusters) // UNIT_BYTES,
            "f_namemax": 255,
        }

    def listxattr(self, path: str) -> list[str]:
        return list(self._at(path, self._attributes.xattrs))

    def getxattr(self, path: str, name: str) -> bytes:
        found = self._at(path, self._attributes.xattrs) if name.startswith(NAMESPACES) else {}
        if name not in found:
            raise OSError(errno.ENODATA, "no such attribute")
        return found[name]

    def setxattr(self, path: str, name: str, value: bytes, flags: int) -> None:
        remote, attribute = self._tree.remote(path), _attribute(name, value)
        remote.hdfs.attributes.set_xattr(remote.path, attribute, flags or CREATE_OR_REPLACE)

    def removexattr(self, path: str, name: str) -> None:
        self._at(path, self._attributes.removexattr, name)

    def readdir(self, path: str, number: int) -> Iterator[tuple[str, int, int]]:
        return ((name, _kind(status), 0) for name, status in self._at(path, self._names.listing))

    def mkdir(self, path: str, mode: int) -> None:
        self._names.mkdir(self._tree.caller, *self._place(path), mode)

    def unlink(self, path: str, *, is_after_close: bool = False) -> None:
        hider = self._hidden_by.pop(posixpath.basename(path), None) if is_after_close else None
        user = hider or self._tree.caller
        is_directory = self._tree.status(path, user, fresh=True).is_directory
        self._names.remove(user, *self._place(path, user), is_directory)

    rmdir = unlink

    def rename(self, old: str, new: str, *, overwrite: bool) -> None:
        self._names.rename(self._tree.caller, *self._place(old), self._place(new), overwrite)
        if (name := posixpath.basename(new)).startswith(HIDDEN):
            self._hidden_by[name] = self._tree.caller

    def link(self, *_: object) -> None:
        raise OSError(errno.EOPNOTSUPP, "HDFS has only files and directories")

    symlink = mknod = link

    def create(self, path: str, mode: int, info: FileInfo) -> None:
        reply, shown = self._files.create(self._tree.caller, *self._place(path), mode, info.flags)
        self._names.forget(shown.inode)
        info.fh, info.direct_io = reply

    def open(self, path: str, info: FileInfo) -> None:
        try:
            info.fh, info.direct_io = self._at(path, self._files.open, info.flags)
        except FileNotFoundError:
            self._tree.forget()
            raise OSError(errno.ESTALE, "another client has deleted the file") from None

    def read(self, path: str, size: int, offset: int, info: FileInfo) -> list[memoryview]:
        return self._files.read(self._open[info.fh], offset, size)

    def write(self, path: str, data: bytes, offset: int, info: FileInfo) -> int:
        held = self._open[info.fh]
        with held.file.lock:
            self._files.write(held, held.file.length if info.flags & os.O_APPEND else offset, data)
        return len(data)

    def truncate(self, path: str, length: int, info: FileInfo | None) -> None:
        if info is None:
            self._at(path, self._files.truncate, length, None)
        else:
            held = self._open[info.fh]
            self._files.truncate(held.opening.user, held.file.inode, length, info.fh)

    def fsync(self, path: str, only_data: int, info: FileInfo) -> None:
        self._files.fsync(self._open[info.fh])

    def flush(self, path: str | None, info: FileInfo) -> None:
        self._files.flush(self._open[info.fh])

    def release(self, path: str | None, info: FileInfo) -> None:
        try:
            self._files.flush(self._open[info.fh])
        finally:
            self._files.release(self._open[info.fh])

    def finish_all(self) -> bool:
        return self._files.finish_all()


def _kind(status: FileStatus) -> int:
    return stat.S_IFDIR if status.is_directory else stat.S_IFREG
