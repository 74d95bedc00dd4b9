"""Adapter. A file whose appends bypass the page cache while its syncs run inline.

An edit log grows within preallocated space. A part of that space, the buffer, is kept in memory,
and its changed blocks are written with O_DIRECT and O_DSYNC: one system call that is durable when
it returns, and costs the kernel half as much as a write to the page cache and fdatasync. All other
writes (preallocation itself, a large batch, a file system without O_DIRECT, a slow disk whose syncs
run in a thread) go through the page cache.
"""

from __future__ import annotations

import errno
import mmap
import os
from time import perf_counter

from hdfsd.base.ports.disk import BytesLike
from hdfsd.io.files.disk import RealDisk, RealFile, SyncPace
from hdfsd.io.files.worker import Worker

BLOCK_BYTES = 4096
"""The alignment for O_DIRECT. No common file system or device has larger blocks."""
PIECE_BYTES = 64 * BLOCK_BYTES


class DirectFile(RealFile):
    """A ports.disk.AppendFile that uses O_DIRECT.

    The file must not be read while it has writes that are not synced, because the changed blocks
    are only in this process. `close` writes them to the file.
    """

    def __init__(self, path: str, descriptor: int, worker: Worker, pace: SyncPace) -> None:
        super().__init__(path, descriptor, worker, pace)
        self._direct: int | None = None
        """A second descriptor, with O_DIRECT; None before its first use."""
        self._refused = False
        """Whether the file system has no O_DIRECT."""
        self._piece = mmap.mmap(-1, PIECE_BYTES)
        self._view = memoryview(self._piece)
        self._start = self._end = 0
        """The range of the file that the buffer covers; it is empty if the two offsets are
        equal."""
        self._length = os.fstat(descriptor).st_size
        self._low, self._high = PIECE_BYTES, 0
        """The changed range, as offsets in the buffer."""
        self._cached = False
        """Whether the page cache has changes that are not durable yet."""

    def write_at(self, offset: int, data: BytesLike) -> None:
        size = len(data)
        is_held = self._start <= offset and offset + size <= self._end
        if not (is_held or self._move_to(offset, size)):
            self._write_cached(offset, data)
            return
        low = offset - self._start
        self._view[low : low + size] = data
        self._low, self._high = min(self._low, low), max(self._high, low + size)

    def _move_to(self, offset: int, size: int) -> bool:
        """Moves the buffer over this range. Returns False if the range is not allocated yet, or if
        it has to go through the page cache."""
        if self._length < BLOCK_BYTES:
            return False
        start = offset - offset % BLOCK_BYTES
        end = min(start + PIECE_BYTES, self._length - self._length % BLOCK_BYTES)
        if offset + size > end or not self._pace.in_line or not self._may_be_direct():
            return False
        self._write_back()
        length = end - start
        if os.preadv(self._descriptor, [self._view[:length]], start) != length:
            raise OSError(errno.EIO, "the file is shorter than what was written", self.path)
        self._start, self._end = start, end
        return True

    def _may_be_direct(self) -> bool:
        if self._direct is None and not self._refused:
            try:
                self._direct = os.open(
                    self.path, os.O_WRONLY | os.O_DIRECT | os.O_DSYNC | os.O_CLOEXEC
                )
            except OSError as error:
                if error.errno != errno.EINVAL:
                    raise
                self._refused = True
        return not self._refused

    def _write_cached(self, offset: int, data: BytesLike) -> None:
        self._write_back()
        self._end = self._start
        super().write_at(offset, data)
        self._length = max(self._length, offset + len(data))
        self._cached = True

    def _write_back(self) -> None:
        """Writes the changes in the buffer to the page cache."""
        if self._low < self._high:
            changed = self._view[self._low : self._high]
            super().write_at(self._start + self._low, changed)
            self._cached = True
            self._low, self._high = PIECE_BYTES, 0

    def truncate(self, size: int) -> None:
        self._write_back()
        self._end = self._start
        super().truncate(size)
        self._length = size
        self._cached = True

    def _sync_in_line(self) -> float:
        begun_s = perf_counter()
        if self._cached:
            os.fdatasync(self._descriptor)
            self._cached = False
        if self._low < self._high:
            self._write_through()
            self._low, self._high = PIECE_BYTES, 0
        return perf_counter() - begun_s

    def _write_through(self) -> None:
        assert self._direct is not None
        low = self._low - self._low % BLOCK_BYTES
        high = self._high + -self._high % BLOCK_BYTES
        while low < high:
            low += os.pwrite(self._direct, self._view[low:high], self._start + low)

    async def sync(self) -> None:
        if self.sync_now():
            return
        # The thread must find the changes in the page cache: the buffer may be modified during the
        # sync, which a file system with checksums would take for corruption.
        self._write_back()
        self._cached = False
        await self._sync_in_thread()

    def close(self) -> None:
        if self._closed:
            return
        self._write_back()
        if self._direct is not None:
            os.close(self._direct)
        self._view.release()
        self._piece.close()
        super().close()


class DiskOfLogs(RealDisk):
    """A disk for a daemon that does little but append and sync. Fast syncs run inline, and appended
    data then bypasses the page cache."""

    _make_file = DirectFile

    def __init__(self) -> None:
        super().__init__(quick_syncs_in_line=True)
