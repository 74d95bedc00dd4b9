"""Adapter. The requests that read and change the attributes of an inode."""

from __future__ import annotations

import errno
import os
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import NamedTuple

from hdfsd.base.errors import AccessControl, HdfsdError
from hdfsd.client.fs.clusters import Clusters
from hdfsd.client.fs.filesystem_types import Capacity, FileStatus
from hdfsd.client.fs.view_filesystem import ViewFileSystem
from hdfsd.client.xattr_texts import parse_xattr_name, xattr_name
from hdfsd.protocol.wire.messages import acl, xattr
from hdfsd.tools.mount.descriptors import DescriptorTable
from hdfsd.tools.mount.inodes import Inode
from hdfsd.tools.mount.remote import Remote
from hdfsd.tools.mount.tree import InodeTree
from hdfsd.tools.mount.users import Users, gid_of, group_of

MODE_BITS = 0o1777
NAMESPACES = ("user.", "trusted.")


class Shown(NamedTuple):
    """The attributes of an inode for the kernel."""

    inode: Inode
    status: FileStatus
    valid_s: float = 0.0
    """How long the kernel may cache the attributes. With 0, it asks for them before each read."""


class InodeAttributes:
    def __init__(
        self, users: Users, tree: InodeTree, descriptors: DescriptorTable, limit_s: float
    ) -> None:
        self._users, self._tree, self._descriptors = users, tree, descriptors
        self._limit_s = limit_s

    def getattr(self, user: Clusters, inode: Inode, status: FileStatus | None = None) -> Shown:
        """Returns the attributes, whose length includes all flushed bytes."""
        with self._tree.lock_of(inode):
            if file := self._descriptors.file_of(inode):
                status = file.shown_status()
                valid_s = 0 if file.is_being_written else file.known_until_s - time.monotonic()
                return Shown(inode, status, max(valid_s, 0))
            status = status or self._tree.status_of(inode, user)
            if status.is_open:
                length = self._tree.remote(status.path, user).flushed_length(status, self._limit_s)
                status = replace(status, length=length)
            return Shown(inode, status)

    def getattr_at_once(self, user: Clusters, inode: Inode) -> Shown | None:
        """Works like `getattr` for a closed file whose status is cached. Returns None otherwise."""
        if not (lock := self._tree.lock_of(inode)).acquire(blocking=False):
            return None
        try:
            status = self._tree.cached(self._tree.whole(inode), user) if inode.is_named else None
            if status is None or status.is_open or not inode.stands_for(status):
                return None
            # A file may be open under its former name, if another client has renamed it.
            open_ids = (one.file.inode.file_id for one in self._descriptors.all())
            return None if inode.file_id in open_ids else Shown(inode, status)
        finally:
            lock.release()

    def best_known(self, user: Clusters, inode: Inode, status: FileStatus) -> Shown:
        """Works like `getattr`, but tolerates an unknown length. A file whose DataNodes are lost
        can then still be renamed and deleted, while `stat` and reads report the error."""
        try:
            return self.getattr(user, inode, status)
        except HdfsdError, OSError:
            return self.listed(inode, status)

    def listed(self, inode: Inode, status: FileStatus) -> Shown:
        """Returns attributes without waiting. They must not shorten an open file in the kernel."""
        file = self._descriptors.file_of(inode)
        return Shown(inode, replace(status, length=file.length) if file else status)

    @contextmanager
    def _finding(
        self, user: Clusters, inode: Inode, *, fresh: bool = False
    ) -> Iterator[tuple[Remote, FileStatus]]:
        """Yields the inode's address and status. It holds the inode's lock meanwhile, so that no
        rewrite through this mount replaces the file."""
        with self._tree.lock_of(inode):
            if file := self._descriptors.file_of(inode):
                if fresh:
                    file.known_until_s = 0.0
                yield file.remote(user), file.status(user)
            else:
                status = self._tree.status_of(inode, user, fresh=fresh)
                yield self._tree.remote(status.path, user), status

    @contextmanager
    def _changing(self, user: Clusters, inode: Inode) -> Iterator[tuple[Remote, FileStatus]]:
        with self._finding(user, inode, fresh=True) as found, self._tree.changing():
            yield found

    def _is_stored(self, user: Clusters, inode: Inode) -> bool:
        return self._tree.is_stored(self._tree.whole(inode), user)

    def access(self, user: Clusters, inode: Inode, wanted: int) -> bool:
        if not self._is_stored(user, inode):
            return not wanted & os.W_OK
        try:
            with self._finding(user, inode) as (remote, status):
                if wanted:
                    remote.require(acl.AclEntryProto.FsActionProto.Name(wanted))
        except AccessControl:
            return False
        # HDFS would allow its superuser to execute every file.
        return bool(not wanted & os.X_OK or status.is_directory or status.mode & 0o111)

    def chmod(self, user: Clusters, inode: Inode, mode: int) -> None:
        with _only_for_owners(), self._changing(user, inode) as (remote, _):
            remote.hdfs.set_mode(remote.path, mode & MODE_BITS)

    def chown(self, user: Clusters, inode: Inode, uid: int, gid: int) -> None:
        """Sets the ids that are not -1."""
        users = self._users
        with _only_for_owners(), self._changing(user, inode) as (remote, status):
            # All unknown names appear as nobody, so an id that stays the same keeps its name.
            owner = None if uid in (-1, users.uid_of(status.owner)) else users.owner_of(uid)
            group = None if gid in (-1, gid_of(status.group)) else group_of(gid)
            if owner or group:
                remote.hdfs.set_owner(remote.path, owner, group)

    def utimens(self, user: Clusters, inode: Inode, accessed_ms: int, modified_ms: int) -> None:
        """Sets the times that are not -1."""
        with self._changing(user, inode) as (found, status):
            file = self._descriptors.file_of(inode)
            if file and file.is_being_written:
                if status.owner != found.hdfs.user:
                    found.require("WRITE")
                file.finish()  # Closing it later would set a new time.
            remote = file.remote(user) if file else found
            remote.as_writer(lambda: remote.hdfs.set_times(remote.path, modified_ms, accessed_ms))

    def capacities(self, user: Clusters, inode: Inode) -> list[Capacity]:
        path = self._tree.whole(inode)
        if isinstance(files := user.files, ViewFileSystem):
            return list({mount.filesystem: one for mount, one in files.capacities(path)}.values())
        return [self._tree.remote(path, user).hdfs.capacity()]

    def xattrs(self, user: Clusters, inode: Inode) -> dict[str, bytes]:
        if not self._is_stored(user, inode):
            return {}
        with self._finding(user, inode) as (remote, _):
            found = {xattr_name(one): one for one in remote.hdfs.attributes.xattrs(remote.path)}
        return {name: one.value for name, one in found.items() if name.startswith(NAMESPACES)}

    def setxattr(self, user: Clusters, inode: Inode, name: str, value: bytes) -> None:
        attribute = _attribute(name, value)
        with self._finding(user, inode, fresh=True) as (remote, _):
            remote.hdfs.attributes.set_xattr(remote.path, attribute)

    def removexattr(self, user: Clusters, inode: Inode, name: str) -> None:
        attribute = _attribute(name, None)
        with self._finding(user, inode, fresh=True) as (remote, _):
            remote.hdfs.attributes.remove_xattr(remote.path, attribute)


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
