"""Adapter. Serves the kernel's small reads of one file from few, large requests to DataNodes."""

from __future__ import annotations

import threading
import time
from bisect import bisect_right
from collections.abc import Iterator
from concurrent.futures import Future
from functools import partial
from operator import itemgetter

from hdfsd.client.fs.os_errors import os_errors
from hdfsd.tools.mount.remote import Remote
from hdfsd.tools.mount.time_limit import result_within, started, within

NEAR_BYTES = 1 << 19
"""How far a read may be from the previous one and still count as sequential. The kernel's requests
for read-ahead can overtake each other."""
AHEAD_BYTES = 4 << 20
"""The most that a thread fetches while the kernel takes the bytes before it."""
REPEAT_S = 1.0
"""How long a failure is repeated without a new attempt. The kernel asks several times for the same
page, and each attempt could take the whole time limit."""
Pieces = list[tuple[int, bytes]]
"""Consecutive pieces of a file, with their offsets."""


class Reader:
    """A file with the length that it had when this reader was made. Methods raise OSError."""

    def __init__(self, remote: Remote, limit_s: float) -> None:
        self.remote, self._limit_s = remote, limit_s
        self._file = within(limit_s, partial(remote.hdfs.open_ranges, remote.path))
        self.length = self._file.length
        self._lock = threading.Lock()
        self._pieces: Pieces = []
        """The data up to `_end` that was fetched last."""
        self._start = self._end = 0
        """The range that has been read sequentially."""
        self._stream: Iterator[bytes] | None = None
        self._coming: Future[Pieces] | None = None
        """The data from `_end` on, which a thread is taking from the stream."""
        self._failure: tuple[float, OSError] | None = None

    def read(self, start: int, size: int) -> list[memoryview]:
        """Returns the bytes in pieces, so that the caller copies them only once."""
        end = min(start + size, self.length)
        if start >= end:
            return []
        with self._lock:
            while not self._has(start, end):
                self._fetch(start, end)
            return self._slices(start, end)

    def read_at_once(self, start: int, size: int) -> list[memoryview] | None:
        """Works like `read`, but returns None instead of waiting."""
        end = min(start + size, self.length)
        if start >= end or not self._lock.acquire(blocking=False):
            return None
        try:
            return self._slices(start, end) if self._has(start, end) else None
        finally:
            self._lock.release()

    def _has(self, start: int, end: int) -> bool:
        return bool(self._pieces) and self._pieces[0][0] <= start and end <= self._end

    def _slices(self, start: int, end: int) -> list[memoryview]:
        first, last = (bisect_right(self._pieces, at, key=itemgetter(0)) for at in (start, end - 1))
        pieces = self._pieces[first - 1 : last]
        return [memoryview(data)[max(start - at, 0) : end - at] for at, data in pieces]

    def _fetch(self, start: int, end: int) -> None:
        if self._failure is not None and time.monotonic() < self._failure[0]:
            raise OSError(*self._failure[1].args)
        read = partial(self.remote.hdfs.read_range, self._file)
        is_sequential = self._pieces and self._pieces[0][0] <= start <= self._end + NEAR_BYTES
        if is_sequential:
            stream, coming = self._stream or read(self._end, self.length), self._coming
            kept = [(at, data) for at, data in self._pieces if at + len(data) > start - NEAR_BYTES]
        else:
            stream, coming, kept = read(start, end), None, []
            self._start = self._end = start
        self._pieces, self._stream, self._coming = [], None, None
        try:
            with os_errors(self.remote.path):
                coming = coming or started(partial(_take, stream, self._end, end))
                taken = result_within(self._limit_s, coming)
        except OSError as error:
            self._failure = time.monotonic() + REPEAT_S, error
            raise
        self._pieces, self._end = kept + taken, taken[-1][0] + len(taken[-1][1])
        if is_sequential:
            until = self._end + min(self._end - self._start, AHEAD_BYTES)
            self._stream, self._coming = stream, started(partial(_take, stream, self._end, until))


def _take(stream: Iterator[bytes], at: int, end: int) -> Pieces:
    """Takes pieces until they go beyond `end`, or until the stream has ended in an orderly way."""
    pieces = []
    for data in stream:
        pieces.append((at, data))
        if (at := at + len(data)) > end:
            break
    return pieces
