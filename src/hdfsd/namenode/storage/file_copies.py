"""Driver. Reads and writes whole files in pieces, off the event loop (P7, R8)."""

from __future__ import annotations

from collections.abc import AsyncIterable, AsyncIterator
from contextlib import closing, suppress
from functools import partial
from hashlib import md5

from hdfsd.base.errors import CorruptData
from hdfsd.base.ports.disk import Disk

PIECE_BYTES = 1 << 20
SYNC_BYTES = 8 << 20
"""The most bytes between two syncs of a large file. One long sync would delay the edits, and look
like a disk that hangs."""


async def read_pieces(disk: Disk, path: str) -> AsyncIterator[bytes]:
    offset = 0
    while piece := await disk.in_thread(
        path, partial(disk.read, path, offset=offset, limit=PIECE_BYTES)
    ):
        offset += len(piece)
        yield piece


async def with_digest(
    pieces: AsyncIterable[bytes], md5_hex: str, where: str
) -> AsyncIterator[bytes]:
    """Yields the pieces, and then raises CorruptData unless they have this digest."""
    digest = md5(usedforsecurity=False)
    async for piece in pieces:
        digest.update(piece)
        yield piece
    if digest.hexdigest() != md5_hex:
        raise CorruptData(where, None, f"its MD5 is not {md5_hex}")


async def write_pieces(disk: Disk, path: str, pieces: AsyncIterable[bytes]) -> None:
    """Writes and syncs `path`, and removes it after an error. The caller renames it afterwards."""
    await disk.remove(path)
    try:
        with closing(await disk.create_queued(path)) as file:
            async for piece in pieces:
                file.write_at(file.size(), piece)
                if file.size() % SYNC_BYTES < len(piece):
                    await file.sync()
            await file.sync()
    except Exception:
        with suppress(OSError):
            await disk.remove(path)
        raise
