"""Adapter. The mounted tree as the caller of the present request sees it."""

from __future__ import annotations

import errno
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from hdfsd.base.paths import SNAPSHOT_DIRECTORY
from hdfsd.fs.clusters import Clusters
from hdfsd.fs.filesystem_types import FileStatus, status_or_none
from hdfsd.fs.view_filesystem import ViewFileSystem
from hdfsd.mount.status_cache import StatusCache
from hdfsd.mount.users import Remote, Users


class Tree:
    """The paths and statuses of a mount. Paths are those of FUSE, where `/` is the mount point."""

    def __init__(self, users: Users, caller_uid: Callable[[], int], cache_s: float) -> None:
        self._users, self._caller_uid, self._cache_s = users, caller_uid, cache_s
        self._cache = StatusCache(cache_s)
        self.aliases: dict[str, str] = {}
        """The true path of each open file that libfuse wrongly takes for hidden."""

    @property
    def caller(self) -> Clusters:
        return self._users.of(self._caller_uid())

    def whole(self, path: str) -> str:
        """Returns the path in the cluster or the mount table."""
        try:
            path.encode()
        except UnicodeError:
            raise OSError(errno.EILSEQ, "HDFS has no names that are not UTF-8") from None
        return (self._users.top.rstrip("/") + self.aliases.get(path, path)).rstrip("/") or "/"

    def remote(self, path: str, user: Clusters | None = None) -> Remote:
        return Remote(*(user or self.caller).holding(self.whole(path), "change"))

    def is_stored(self, path: str) -> bool:
        """Returns False for the directories that only lead to mount points or snapshots."""
        files = self.caller.files
        if isinstance(files, ViewFileSystem) and not files.is_mounted(self.whole(path)):
            return False
        return not self.whole(path).endswith(f"/{SNAPSHOT_DIRECTORY}")

    def status(self, path: str, user: Clusters | None = None, *, fresh: bool = False) -> FileStatus:
        cache, now_s, user, whole = (
            self._cache,
            time.monotonic(),
            user or self.caller,
            self.whole(path),
        )
        status = None if fresh else cache.get(user, whole, now_s)
        if status is None:
            if (status := status_or_none(user.files, whole)) is None:
                raise OSError(errno.ENOENT, "no such file")
            cache.put(user, status, now_s)
        return status

    def children(self, path: str) -> list[FileStatus]:
        cache, now_s, user = self._cache, time.monotonic(), self.caller
        found = user.files.children(self.whole(path))
        for status in found:
            cache.put(user, status, now_s)
        return found

    @contextmanager
    def changing(self) -> Iterator[None]:
        """Forgets all statuses after a change, and also after a failed one."""
        try:
            yield
        finally:
            self.forget()

    def forget(self) -> None:
        self._cache = StatusCache(self._cache_s)
