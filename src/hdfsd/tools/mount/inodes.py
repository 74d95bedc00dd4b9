"""Core. The inodes that the kernel knows, with their names.

The inode of a file stands for one file of HDFS. If another file takes the name, it gets another
inode, so the kernel never mixes the pages or the lengths of the two. The inode of a directory
stands for a path, because the directories of routers and mount tables have no lasting ids.
"""

from __future__ import annotations

import errno
import itertools
from dataclasses import dataclass

from hdfsd.client.fs.filesystem_types import FileStatus

ROOT = 1


@dataclass(slots=True, eq=False)
class Inode:
    number: int
    parent: Inode | None
    name: str
    file_id: int | None
    """The id in HDFS, or None for a directory. A rewrite through this mount changes it."""
    references: int = 0
    is_named: bool = True
    """False once the name is known to be deleted, or to belong to another inode."""
    shown_length: int = 0
    """The file's length in the kernel's cache."""
    _retrying: frozenset[int] = frozenset()

    @property
    def path(self) -> str:
        """Returns the last known path below the mount point, which is "" for the root."""
        names, inode = [], self
        while inode.parent is not None:
            names.append(f"/{inode.name}")
            inode = inode.parent
        return "".join(reversed(names))

    def stands_for(self, status: FileStatus) -> bool:
        return self.file_id == _id_of(status)

    def needs_lookup(self, length: int, thread: int) -> bool:
        """Returns whether an `open` must fail with ESTALE, so that the kernel fetches the length
        and tries again. `sendfile` would stop at an outdated length without an error. The kernel
        retries only once, and gives the number 0 to all threads of foreign pid namespaces."""
        needs = length != self.shown_length and thread != 0 and thread not in self._retrying
        self._retrying = self._retrying | {thread} if needs else self._retrying - {thread}
        return needs


class Inodes:
    """The table of a mount. Numbers are never reused. Callers make one change at a time."""

    def __init__(self, *, keeps_named: bool = False) -> None:
        """Creates the table. If `keeps_named` is true, it keeps named inodes that the kernel has
        forgotten, because NFS clients may still have handles for them."""
        self._keeps_named = keeps_named
        self._by_number = {ROOT: Inode(ROOT, None, "", None)}
        self._by_name: dict[tuple[Inode | None, str], Inode] = {}
        self._numbers = itertools.count(ROOT + 1)

    def __getitem__(self, number: int) -> Inode:
        if (inode := self._by_number.get(number)) is None:
            raise OSError(errno.ESTALE, "the mount has forgotten this inode")
        return inode

    def child(self, parent: Inode, name: str) -> Inode | None:
        return self._by_name.get((parent, name))

    def found(self, parent: Inode, status: FileStatus) -> Inode:
        """Returns the inode for the result of a lookup, and adds a reference to it."""
        inode = self.child(parent, status.name)
        if inode is None or not inode.stands_for(status):
            inode = Inode(next(self._numbers), parent, status.name, _id_of(status), is_named=False)
            self.move(inode, parent, status.name)
        return self.hold(inode)

    def listed(self, parent: Inode, status: FileStatus) -> Inode:
        """Works like `found`. A listing may be old, so it does not replace one file by another."""
        inode = self.child(parent, status.name)
        if inode is not None and inode.file_id is not None and not status.is_directory:
            return self.hold(inode)
        return self.found(parent, status)

    def hold(self, inode: Inode) -> Inode:
        inode.references += 1
        self._by_number[inode.number] = inode
        return inode

    def release(self, inode: Inode, count: int = 1) -> None:
        inode.references -= count
        is_kept = inode.number == ROOT or (self._keeps_named and inode.is_named)
        if inode.references <= 0 and not is_kept:
            self._unname(inode)
            self._by_number.pop(inode.number, None)

    def move(self, inode: Inode, parent: Inode, name: str) -> None:
        self._unname(inode)
        self.remove(parent, name)
        inode.parent, inode.name, inode.is_named = parent, name, True
        self._by_name[parent, name] = inode

    def remove(self, parent: Inode, name: str) -> None:
        if (inode := self.child(parent, name)) is not None:
            self._unname(inode)
            self.release(inode, 0)

    def _unname(self, inode: Inode) -> None:
        if inode.is_named:
            del self._by_name[inode.parent, inode.name]
            inode.is_named = False


def _id_of(status: FileStatus) -> int | None:
    return None if status.is_directory else status.file_id
