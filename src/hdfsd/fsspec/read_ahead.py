"""Adapter. The default cache of a reader, which requests more the longer it is read in order.

After a seek, a request covers little more than the caller wants. Later requests run on between the
calls, so the DataNode sends while the program computes, and TCP bounds the data in flight.
"""

from __future__ import annotations

import io
from collections.abc import Callable, Iterator

from fsspec.caching import BaseCache

from hdfsd.base.errors import HdfsdError
from hdfsd.client.file_reader import FileRanges
from hdfsd.fs.os_errors import os_error
from hdfsd.fs.paused_reads import PausedReads
from hdfsd.fs.session import Session

GROWTH = 8
"""The size of a request, as a multiple of the bytes that were read in order before it."""
SKIP_BYTES_MAX = 256 << 10
"""The longest seek for which a running request is continued."""
LONG_RUN_BYTES = 1 << 20
"""After so many bytes in order, the rest of the file is requested."""


class ReadAhead(BaseCache):  # type: ignore[misc]
    """The last piece of a file that was received, and the request that delivers the next."""

    name = "readahead"

    def __init__(
        self,
        path: str,
        ranges: FileRanges,
        session: Callable[[], Session],
        least_bytes: int,
        buffer_bytes: int,
    ) -> None:
        """`session` returns the session of this process. A request has at least `least_bytes`, and
        one of up to `buffer_bytes` is received at once, which frees its connection."""
        super().__init__(buffer_bytes, None, ranges.length)
        self._path, self._ranges, self._session = path, ranges, session
        self._least_bytes = least_bytes
        self._piece = b""
        self._start = self._end = 0
        """The offsets of the piece."""
        self._run_start = self._request_end = 0
        self._paused: PausedReads | None = None
        self._key = object()

    def _fetch(self, start: int, end: int) -> bytes:
        if (end := min(end, self.size)) <= start:
            return b""
        self._move_to(start, end)
        if end <= self._end:
            return self._piece[start - self._start : end - self._start]
        # Unlike a join, the buffer never holds the data twice.
        data = io.BytesIO(bytes(end - start))
        data.writelines(self.views(start, end))
        return data.getvalue()

    def views(self, start: int, end: int) -> Iterator[memoryview]:
        """Yields a range in parts, without copying them."""
        while start < min(end, self.size):
            self._move_to(start, end)
            yield memoryview(self._piece)[start - self._start : end - self._start]
            start = self._end

    def line_part(self, start: int, end: int) -> bytes:
        """Returns a range up to the end of its first line or piece."""
        if start >= self.size:
            return b""
        self._move_to(start, start + 1)
        first, last = start - self._start, end - self._start
        return self._piece[first : self._piece.find(b"\n", first, last) + 1 or last]

    def _move_to(self, start: int, end: int) -> None:
        """Receives the piece with the first byte of a range. Raises OSError."""
        if self._start <= start < self._end:
            return
        try:
            session = self._session()
            self._paused = session.paused_reads
            pieces = self._paused.take(self._key)
            skip_end = min(self._request_end, self._end + SKIP_BYTES_MAX)
            if pieces is None or not self._end <= start < skip_end:
                pieces = self._request(session, start, end)
            while self._end <= start:
                piece = next(pieces)
                self._piece, self._start, self._end = piece, self._end, self._end + len(piece)
            if self._end < self._request_end:
                self._paused.keep(self._key, pieces)
            else:
                any(pieces)  # The connection can be reused only after the end of the reply.
        except HdfsdError as error:
            raise os_error(error, self._path) from error

    def _request(self, session: Session, start: int, end: int) -> Iterator[bytes]:
        if not start == self._end == self._request_end:
            self._run_start = start
        run_bytes = start - self._run_start
        # Two adjacent reads in the middle of a file, such as two columns, are no scan yet.
        is_scan = not self._run_start or run_bytes >= 2 * (end - start)
        ahead = 0
        if is_scan:
            ahead = GROWTH * run_bytes if run_bytes < LONG_RUN_BYTES else self.size
        if ahead > self.blocksize and not session.paused_reads.make_room():
            ahead = self.blocksize
        end = min(self.size, max(end, start + max(ahead, self._least_bytes)))
        # Formats with a footer are read from their end backwards.
        if not run_bytes:
            start = max(0, min(start, end - self._least_bytes))
        self._piece, self._start, self._end, self._request_end = b"", start, start, end
        pieces = session.hdfs.read_range(self._ranges, start, end)
        return iter([b"".join(pieces)]) if end - start <= self.blocksize else pieces

    def close(self) -> None:
        self._piece, self._end = b"", self._start
        if self._paused is not None:
            self._paused.take(self._key)
