"""Adapter. The default cache of a reader, which requests more the longer it is read in order.

After a seek, a request covers little more than the caller wants. Later requests run on between the
calls, so the DataNode sends while the program computes, and TCP bounds the data in flight.

Threads and signal handlers may share a reader without a lock. Each call works with immutable pieces
and with a request that it alone holds, and leaves both to the next call only at its end.
"""

from __future__ import annotations

import io
from collections.abc import Callable, Iterator
from typing import NamedTuple

from fsspec.caching import BaseCache

from hdfsd.base.errors import HdfsdError
from hdfsd.client.file_reader import FileRanges
from hdfsd.client.fs.os_errors import os_error
from hdfsd.client.fs.paused_reads import PausedReads
from hdfsd.client.fs.session import Session

GROWTH = 8
"""The size of a request, as a multiple of the bytes that were read in order before it."""
SKIP_BYTES_MAX = 256 << 10
"""The longest seek forwards that still counts as reading in order."""
LONG_RUN_BYTES = 1 << 20
"""After so many bytes in order, the rest of the file is requested."""


class _Piece(NamedTuple):
    """Received bytes with their offsets in the file, and the request that has delivered them."""

    data: bytes = b""
    start: int = 0
    end: int = 0
    request_end: int = 0
    run_start: int = 0
    """The offset from which the file has been read in order."""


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
        self._last: tuple[_Piece, object] = _Piece(), None
        """The last piece, and the key under which the rest of its request is paused."""
        self._paused: PausedReads | None = None

    def _fetch(self, start: int, end: int) -> bytes:
        piece, end = self._last[0], min(end, self.size)
        if piece.start <= start <= end <= piece.end:
            self.hit_count += 1
            return piece.data[start - piece.start : end - piece.start]
        if end - start <= self.blocksize:
            return b"".join(self.views(start, end))
        # Unlike a join, the buffer never holds the data twice.
        data = io.BytesIO(bytes(end - start))
        data.writelines(self.views(start, end))
        return data.getvalue()

    def views(self, start: int, end: int) -> Iterator[bytes | memoryview]:
        """Yields a range in parts, without copying them."""
        for piece in self._pieces(start, min(end, self.size)):
            view = memoryview(piece.data)[start - piece.start : end - piece.start]
            yield view if len(view) < len(piece.data) else piece.data  # A join would copy the view.
            start = piece.end

    def line_part(self, start: int, end: int) -> bytes:
        """Returns a range up to the end of its first line or piece."""
        if start >= self.size:
            return b""
        piece = self._last[0]
        if not piece.start <= start < piece.end:
            [piece] = self._pieces(start, start + 1)
        first, last = start - piece.start, end - piece.start
        return piece.data[first : piece.data.find(b"\n", first, last) + 1 or last]

    def _pieces(self, start: int, end: int) -> Iterator[_Piece]:
        """Yields the pieces that cover a range of the file, which may overlap. Raises OSError."""
        piece, key = self._last
        if piece.start <= start < min(end, piece.end):
            yield piece
            start = piece.end
        if start >= end:
            return
        self.miss_count += 1
        try:
            session = self._session()
            self._paused = paused = session.paused_reads
            rest = paused.take(key)
            while start < end:
                if rest is None or start >= piece.request_end or not _follows(piece, start):
                    piece, rest = self._request(session, piece, start, end)
                data = next(rest)
                piece = _Piece(
                    data, piece.end, piece.end + len(data), piece.request_end, piece.run_start
                )
                if piece.end == piece.request_end:
                    any(rest)  # The connection can be reused only after the end of the reply.
                if start < piece.end:
                    yield piece
                    start = piece.end
        except HdfsdError as error:
            raise os_error(error, self._path) from error
        paused.take(self._last[1])  # Another thread may have left a request meanwhile.
        self._last = piece, (key := object())
        if rest is not None and piece.end < piece.request_end:
            paused.keep(key, rest)

    def _request(
        self, session: Session, last: _Piece, start: int, end: int
    ) -> tuple[_Piece, Iterator[bytes]]:
        """Requests at least this range. Returns an empty piece at the start of the request, and
        the bytes that follow it."""
        is_in_order = last.data and start >= last.request_end and _follows(last, start)
        run_start = last.run_start if is_in_order else start
        run_bytes = start - run_start
        # Two adjacent reads in the middle of a file, such as two columns, are no scan yet.
        is_scan = not run_start or run_bytes >= 2 * (end - start)
        ahead = 0
        if is_scan:
            ahead = GROWTH * run_bytes if run_bytes < LONG_RUN_BYTES else self.size
        if ahead > self.blocksize and not session.paused_reads.make_room():
            ahead = self.blocksize
        end = min(self.size, max(end, start + max(ahead, self._least_bytes)))
        if last.data and self.size <= self.blocksize:
            start, end = 0, self.size  # The second request fetches all of a small file.
        elif not run_bytes:
            # Formats with a footer are read from their end backwards.
            start = max(0, min(start, end - self._least_bytes))
        self.total_requested_bytes += end - start
        rest = session.hdfs.read_range(self._ranges, start, end)
        if end - start <= self.blocksize:
            rest = iter([b"".join(rest)])
        return _Piece(b"", start, start, end, run_start), rest

    def close(self) -> None:
        (_, key), self._last = self._last, (_Piece(), None)
        if self._paused is not None:
            self._paused.take(key)

    __del__ = close


def _follows(piece: _Piece, start: int) -> bool:
    return piece.end <= start < piece.end + SKIP_BYTES_MAX
