"""Adapter. Serves the kernel's small reads of one file from few, large requests to DataNodes."""

from __future__ import annotations

import threading
import time
from bisect import bisect_right
from collections.abc import Iterator
from functools import partial

from hdfsd.fs.os_errors import os_errors
from hdfsd.mount.time_limit import within
from hdfsd.mount.users import Remote

NEAR_BYTES = 1 << 19
"""How far a read may be from the previous one and still count as sequential. The kernel's requests
for read-ahead can overtake each other."""
AHEAD_BYTES = 2 << 20
REPEAT_S = 1.0
"""How long a failure is repeated without a new attempt. The kernel asks several times for the same
page, and each attempt could take the whole time limit."""


class Reader:
    """A file with the length that it had when this reader was made. Methods raise OSError."""

    def __init__(self, remote: Remote, limit_s: float) -> None:
        self.remote, self._limit_s = remote, limit_s
        self._file = within(limit_s, partial(remote.hdfs.open_ranges, remote.path))
        self.length = self._file.length
        self._lock = threading.Lock()
        self._pieces: list[tuple[int, bytes]] = []
        """The data up to `_end` that was fetched last, as consecutive pieces with their offsets."""
        self._end = 0
        self._stream: Iterator[bytes] | None = None
        """The data from `_end` on, while the file is read sequentially."""
        self._failure: tuple[float, OSError] | None = None

    def read(self, start: int, size: int) -> list[memoryview]:
        """Returns the bytes in pieces, so that the caller copies them only once."""
        end = min(start + size, self.length)
        if start >= end:
            return []
        with self._lock:
            if not self._pieces or start < self._pieces[0][0] or end > self._end:
                self._fetch(start, end)
            first = bisect_right(self._pieces, start, key=lambda piece: piece[0]) - 1
            return [
                memoryview(data)[max(start - at, 0) : end - at]
                for at, data in self._pieces[first:]
                if at < end
            ]

    def _fetch(self, start: int, end: int) -> None:
        if self._failure is not None and time.monotonic() < self._failure[0]:
            raise OSError(*self._failure[1].args)
        read = partial(self.remote.hdfs.read_range, self._file)
        is_sequential = self._pieces and self._pieces[0][0] <= start <= self._end + NEAR_BYTES
        if is_sequential:
            stream, end = self._stream or read(self._end, self.length), end + AHEAD_BYTES
            kept = [(at, data) for at, data in self._pieces if at + len(data) > start - NEAR_BYTES]
        else:
            stream, kept, self._end = read(start, end), [], start
        self._pieces, self._stream = [], None
        try:
            with os_errors(self.remote.path):
                self._pieces = kept + within(self._limit_s, partial(_take, stream, self._end, end))
        except OSError as error:
            self._failure = time.monotonic() + REPEAT_S, error
            raise
        self._end = self._pieces[-1][0] + len(self._pieces[-1][1])
        self._stream = stream if is_sequential else None


def _take(stream: Iterator[bytes], at: int, end: int) -> list[tuple[int, bytes]]:
    """Takes pieces until they go beyond `end`, or until the stream has ended in an orderly way."""
    pieces = []
    for data in stream:
        pieces.append((at, data))
        if (at := at + len(data)) > end:
            break
    return pieces
