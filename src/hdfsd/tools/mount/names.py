"""Adapter. The requests that find, list, rename and delete names."""

from __future__ import annotations

import errno
import secrets
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext, suppress

from hdfsd.base.errors import HdfsdError
from hdfsd.client.fs.clusters import Clusters
from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.tools.mount import rules
from hdfsd.tools.mount.attributes import MODE_BITS, InodeAttributes, Shown
from hdfsd.tools.mount.descriptors import DescriptorTable
from hdfsd.tools.mount.inodes import Inode
from hdfsd.tools.mount.tree import InodeTree

HIDDEN = ".fuse_hidden"
"""The prefix of the name that a deleted file has until it is closed."""


class Names:
    """The directories of a mount. Each `Shown` that a method returns holds a reference."""

    def __init__(
        self, tree: InodeTree, descriptors: DescriptorTable, attributes: InodeAttributes
    ) -> None:
        self._tree, self._descriptors, self._attributes = tree, descriptors, attributes
        self._hidden_by: dict[Inode, Clusters] = {}
        """The user who has deleted each hidden file."""

    def lookup(self, user: Clusters, parent: Inode, name: str) -> Shown:
        if name in (".", ".."):  # The kernel asks for these on behalf of NFS servers.
            inode = parent if name == "." else parent.parent or parent
            shown = self._attributes.getattr(user, inode)
            with self._tree.table_lock:
                self._tree.inodes.hold(inode)
            return shown
        with self.named(user, parent, name, fresh=False) as (inode, status):
            with self._tree.table_lock:
                self._tree.inodes.hold(inode)
            return self._attributes.best_known(user, inode, status)

    def lookup_at_once(self, user: Clusters, parent: Inode, name: str) -> Shown | None:
        """Works like `lookup`, but returns None instead of waiting."""
        inode = self._tree.inodes.child(parent, name)
        if inode and parent.is_named and (shown := self._attributes.getattr_at_once(user, inode)):
            with self._tree.table_lock:
                if self._tree.inodes.child(parent, name) is inode:
                    self._tree.inodes.hold(inode)
                    return shown
        return None

    @contextmanager
    def named(
        self, user: Clusters, parent: Inode, name: str, *, fresh: bool = True
    ) -> Iterator[tuple[Inode, FileStatus]]:
        """Yields the inode that has a name now, and holds its lock meanwhile."""
        tree, moved = self._tree, None
        path, known = tree.whole(parent, name), tree.inodes.child(parent, name)
        with tree.lock_of(known):
            status = tree.status(path, user, fresh=fresh)
            if not fresh and status and known and not known.stands_for(status):
                status = tree.status(path, user, fresh=True)
            if status is None:
                raise OSError(errno.ENOENT, "no such file")
            if not status.is_directory and not (
                known and known.stands_for(status) and self._descriptors.of(known)
            ):
                moved = self._descriptors.moved_to(tree.remote(path, user), status)
            with tree.table_lock:
                if moved is not None:
                    tree.inodes.move(moved, parent, name)
                inode = tree.inodes.found(parent, status)
        try:
            with tree.lock_of(inode):
                yield inode, status
        finally:
            self.forget(inode)

    def forget(self, inode: Inode, count: int = 1) -> None:
        with self._tree.table_lock:
            self._tree.inodes.release(inode, count)

    def listing(self, user: Clusters, inode: Inode) -> list[tuple[str, FileStatus]]:
        own = self._tree.status_of(inode, user)
        children = self._tree.children(own.path, user)
        return [(".", own), ("..", own), *((status.name, status) for status in children)]

    def listed(self, parent: Inode, name: str, status: FileStatus) -> Shown:
        """Returns an entry of a listing without waiting."""
        inodes, dots = self._tree.inodes, {".": parent, "..": parent.parent or parent}
        with self._tree.table_lock:
            inode = inodes.hold(dots[name]) if name in dots else inodes.listed(parent, status)
        return self._attributes.listed(inode, status)

    def mkdir(self, user: Clusters, parent: Inode, name: str, mode: int) -> Shown:
        with self._tree.changing():
            user.files.make_directory(self._tree.whole(parent, name), mode & MODE_BITS, False)
        return self.lookup(user, parent, name)

    def remove(self, user: Clusters, parent: Inode, name: str, is_directory: bool) -> None:
        with self._tree.changing(), self.named(user, parent, name) as (inode, status):
            rules.require_kind(status, is_directory=is_directory)
            if not self._hide_if_open(user, inode):
                self._delete(user, inode)

    def _delete(self, user: Clusters, inode: Inode) -> None:
        assert inode.parent is not None
        with self._tree.changing():
            if not user.files.delete(self._tree.whole(inode), False):
                raise OSError(errno.ENOENT, "no such file")
        with self._tree.table_lock:
            self._tree.inodes.remove(inode.parent, inode.name)

    def rename(
        self, user: Clusters, parent: Inode, name: str, to: tuple[Inode, str], overwrite: bool
    ) -> None:
        with self.named(user, parent, name) as (inode, _):
            self._refuse_hidden(inode)
            target = self._tree.inodes.child(*to) if overwrite else None
            with self._tree.lock_of(target), self._setting_aside(user, target, inode):
                self._move(user, inode, to, overwrite=overwrite)

    @contextmanager
    def _setting_aside(self, user: Clusters, target: Inode | None, source: Inode) -> Iterator[None]:
        """Hides the target of a rename if it is open, and brings it back if the rename fails."""
        if target is None or target is source or not self._is_open_at_its_path(user, target):
            yield
            return
        assert target.parent is not None
        place, is_hidden = (target.parent, target.name), self._hide_if_open(user, target)
        try:
            yield
        except HdfsdError, OSError:
            if is_hidden:
                del self._hidden_by[target]
                self._move(user, target, place)
            raise

    def _is_open_at_its_path(self, user: Clusters, inode: Inode) -> bool:
        if not self._descriptors.of(inode):
            return False
        status = self._tree.status(self._tree.whole(inode), user, fresh=True)
        return status is not None and inode.stands_for(status)

    def _move(
        self, user: Clusters, inode: Inode, to: tuple[Inode, str], *, overwrite: bool = False
    ) -> None:
        tree = self._tree
        with tree.moving_directory() if inode.file_id is None else nullcontext(), tree.changing():
            user.files.move(tree.whole(inode), tree.whole(*to), overwrite=overwrite)
            with tree.table_lock:
                tree.inodes.move(inode, *to)

    def _hide_if_open(self, user: Clusters, inode: Inode) -> bool:
        """Renames a file that programs still use, since HDFS would delete its blocks."""
        self._refuse_hidden(inode)
        descriptors = self._descriptors.of(inode)
        if all(one.is_closed and not one.file.is_being_written for one in descriptors):
            return False
        assert inode.parent is not None
        self._move(user, inode, (inode.parent, HIDDEN + secrets.token_hex(8)))
        self._hidden_by[inode] = user
        return True

    def _refuse_hidden(self, inode: Inode) -> None:
        if inode in self._hidden_by and inode.name.startswith(HIDDEN):
            raise OSError(errno.EBUSY, "the file is deleted when it is closed")

    def delete_if_hidden(self, inode: Inode) -> None:
        """Deletes a file at its last close, unless another client has given it a name again."""
        if (user := self._hidden_by.pop(inode, None)) and inode.name.startswith(HIDDEN):
            with suppress(FileNotFoundError):
                self._tree.despite_moves(lambda: self._delete(user, inode))
