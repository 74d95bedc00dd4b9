"""Driver. Sends a file as the body of a response, no faster than a bandwidth allows."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from functools import partial

from hdfsd.base.errors import IOFault
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.http import FileBody, StreamBody

CHUNK_BYTES_MAX = 1 << 18
CHUNKS_PER_S_MIN = 4
"""The lowest rate of chunks, so that a low bandwidth does not make the reader time out."""


def paced(
    body: FileBody, bandwidth: int, clock: Clock, disk: Disk | None = None
) -> FileBody | StreamBody:
    """Limits the body to `bandwidth` bytes per second, where 0 is no limit. The response must have
    a `Content-Length`. With a `disk`, the file is read off the event loop (R8)."""
    return StreamBody(_PacedChunks(body, bandwidth, clock, disk)) if bandwidth > 0 else body


class _PacedChunks:
    def __init__(self, body: FileBody, bandwidth: int, clock: Clock, disk: Disk | None) -> None:
        self._disk = disk
        self._body = body
        self._bandwidth = bandwidth
        self._clock = clock

    async def __aiter__(self) -> AsyncIterator[bytes]:
        file, size = self._body.file, self._body.size
        step = min(CHUNK_BYTES_MAX, self._bandwidth // CHUNKS_PER_S_MIN + 1)
        began_ms, sent = self._clock.now_ms(), 0
        while sent < size:
            read = partial(file.read_at, sent, min(step, size - sent))
            chunk = await self._disk.in_thread(file.path, read) if self._disk else read()
            if not chunk:
                raise IOFault(f"{file.path} has ended after {sent} of {size} bytes")
            sent += len(chunk)
            due_ms = began_ms + sent * 1000 // self._bandwidth
            await asyncio.sleep(max(0, due_ms - self._clock.now_ms()) / 1000)
            yield chunk

    async def aclose(self) -> None:
        self._body.file.close()
