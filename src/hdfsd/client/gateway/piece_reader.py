"""Adapter. Passes data from a blocking iterator to an event loop, one piece ahead of its reader."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Generator, Iterator
from concurrent.futures import Executor

from hdfsd.base.futures import shielded

PIECE_BYTES = 1 << 20
"""The approximate size of one read. Switching threads costs as much as copying some 100 KiB."""


async def pieces_from(threads: Executor, source: Iterator[bytes]) -> AsyncGenerator[bytes]:
    """Yields the bytes of `source`, which runs in `threads` and is closed at the end. While a
    reader pauses, no thread is used and two pieces are in memory."""
    loop = asyncio.get_running_loop()
    pieces = _joined(source)
    coming = loop.run_in_executor(threads, next, pieces, None)
    try:
        # Without the shield, `coming` would look done when its reader is cancelled.
        while (piece := await shielded(coming)) is not None:
            coming = loop.run_in_executor(threads, next, pieces, None)
            yield piece
    finally:
        # A generator can be closed only when it is not running.
        await asyncio.wait((coming,))
        await loop.run_in_executor(threads, pieces.close)


def _joined(source: Iterator[bytes]) -> Generator[bytes]:
    """Joins small pieces into larger ones, which are never empty."""
    parts: list[bytes] = []
    size = 0
    try:
        for part in source:
            parts.append(part)
            size += len(part)
            if size >= PIECE_BYTES // 2:
                yield parts[0] if len(parts) == 1 else b"".join(parts)
                parts, size = [], 0
        if size:
            yield b"".join(parts)
    finally:
        close = getattr(source, "close", None)
        if close is not None:
            close()
