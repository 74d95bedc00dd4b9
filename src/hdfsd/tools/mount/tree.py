"""Adapter. The paths, statuses and inodes of a mount. Any thread may use them."""

from __future__ import annotations

import errno
import posixpath
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from itertools import islice
from weakref import WeakValueDictionary

from hdfsd.base.errors import HdfsdError
from hdfsd.base.paths import SNAPSHOT_DIRECTORY
from hdfsd.client.fs.clusters import Clusters
from hdfsd.client.fs.filesystem_types import FileStatus, status_or_none
from hdfsd.client.fs.view_filesystem import ViewFileSystem
from hdfsd.tools.mount.inodes import Inode, Inodes
from hdfsd.tools.mount.options import MountOptions
from hdfsd.tools.mount.remote import Remote
from hdfsd.tools.mount.status_cache import StatusCache

SCAN_ENTRIES = 1000


class InodeTree:
    """The mounted tree. Its paths are those of the cluster or the mount table."""

    def __init__(self, top: str, options: MountOptions) -> None:
        self._top, self._cache_s = top.rstrip("/"), options.cache_s
        self._cache = StatusCache(options.cache_s)
        self.inodes = Inodes(keeps_named="noforget" in options.flags)
        self.table_lock = threading.Lock()
        """The lock for changes of `inodes`. Its holder never waits for anything else."""
        self._locks: WeakValueDictionary[int, threading.RLock] = WeakValueDictionary()
        self._moving, self._moves = threading.Lock(), 0

    def lock_of(self, inode: Inode | None) -> threading.RLock:
        """Returns the lock that orders the requests for one file. Other requests share no lock."""
        if inode is None or inode.file_id is None:
            return threading.RLock()
        with self.table_lock:
            return self._locks.setdefault(inode.number, threading.RLock())

    def whole(self, inode: Inode, name: str = "") -> str:
        """Returns the last known path of an inode, or the path of a name in a directory."""
        try:
            name.encode()
        except UnicodeError:
            raise OSError(errno.EILSEQ, "HDFS has no names that are not UTF-8") from None
        if name and not inode.is_named:
            raise OSError(errno.ESTALE, "the directory has been deleted")
        with self.table_lock:
            return f"{self._top}{inode.path}/{name}".rstrip("/") or "/"

    def remote(self, path: str, user: Clusters) -> Remote:
        return Remote(*user.holding(path, "change"))

    def is_stored(self, path: str, user: Clusters) -> bool:
        """Returns False for the directories that only lead to mount points or snapshots."""
        if isinstance(files := user.files, ViewFileSystem) and not files.is_mounted(path):
            return False
        return not path.endswith(f"/{SNAPSHOT_DIRECTORY}")

    def cached(self, path: str, user: Clusters) -> FileStatus | None:
        return self._cache.get(user, path, time.monotonic())

    def status(self, path: str, user: Clusters, *, fresh: bool = False) -> FileStatus | None:
        cache, now_s = self._cache, time.monotonic()
        if not fresh and (status := cache.get(user, path, now_s)):
            return status
        if self.is_stored(path, user):
            status = self.remote(path, user).status()
        else:
            status = status_or_none(user.files, path)
        if status is not None:
            cache.put(user, status := replace(status, path=path), now_s)
            directory, name = posixpath.split(path)
            if not fresh and cache.note_miss(user, directory, name):
                # The listing of a large directory has expired before a scan reaches its end.
                with suppress(HdfsdError, OSError):
                    list(islice(self.children(directory, user, after=name), SCAN_ENTRIES))
        return status

    def status_of(self, inode: Inode, user: Clusters, *, fresh: bool = False) -> FileStatus:
        """Returns the status at an inode's path. Raises ESTALE if the inode is no longer there,
        after which the kernel looks the path up again and repeats the call."""
        status = self.status(self.whole(inode), user, fresh=fresh) if inode.is_named else None
        if status is None or not inode.stands_for(status):
            self.forget()
            raise OSError(errno.ESTALE, "the path has been deleted or replaced")
        return status

    def children(self, path: str, user: Clusters, *, after: str = "") -> Iterator[FileStatus]:
        if not self.is_stored(path, user):
            yield from user.files.children(path)
            return
        cache, now_s, remote = self._cache, time.monotonic(), self.remote(path, user)
        for status in remote.hdfs.entries(remote.path, located=True, after=after):
            if status.path == remote.path:
                raise OSError(errno.ENOTDIR, "another client has replaced the directory")
            cache.put(user, shown := replace(status, path=posixpath.join(path, status.name)), now_s)
            yield shown

    @contextmanager
    def changing(self) -> Iterator[None]:
        """Forgets all statuses after a change, and also after a failed one."""
        try:
            yield
        finally:
            self.forget()

    def forget(self) -> None:
        self._cache = StatusCache(self._cache_s)

    @contextmanager
    def moving_directory(self) -> Iterator[None]:
        with self._moving:
            yield
            self._moves += 1

    def despite_moves[T](self, request: Callable[[], T]) -> T:
        """Repeats a request that has missed its path while this mount renamed a directory."""
        while True:
            moves = self._moves
            try:
                return request()
            except OSError as error:
                if error.errno not in (errno.ENOENT, errno.ESTALE):
                    raise
                with self._moving:
                    if moves == self._moves:
                        raise
