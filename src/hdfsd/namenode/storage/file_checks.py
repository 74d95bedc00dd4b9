"""Driver. Verifies one file of a name directory, as its device has it (R7)."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterable, AsyncIterator

from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION
from hdfsd.base.ports.disk import Disk
from hdfsd.base.storage.small_files import check_header
from hdfsd.journal.editlog import files
from hdfsd.journal.editlog.segment import HEADER_BYTES
from hdfsd.journal.editlog.segment_end import EndFinder
from hdfsd.namenode.storage.file_copies import PIECE_BYTES, with_digest
from hdfsd.namenode.storage.name_directories import MD5_BYTES_MAX, parse_digest

READ_COST_BYTES = 16 << 10
"""The least that one read counts against the rate, because a small file costs a seek too."""


async def verify(disk: Disk, path: str, bytes_per_s: int) -> None:
    """Reads an image or a finalized segment at this rate. Raises CorruptData or OSError."""
    pieces = _paced(disk, path, bytes_per_s)
    if (segment := files.parse_segment(path.rpartition("/")[2])) is not None:
        header = await disk.read_uncached(path, offset=0, limit=HEADER_BYTES)
        await disk.in_thread(path, lambda: check_header(disk, path, header))
        pieces = whole_segment(pieces, segment, path)
    else:
        pieces = with_digest(pieces, await digest_of(disk, path), path)
    async for _ in pieces:
        pass


async def digest_of(disk: Disk, image: str) -> str:
    """Returns the digest in an image's .md5 file. Raises CorruptData or OSError."""
    side = files.md5_name(image)
    try:
        return parse_digest(await disk.read_uncached(side, offset=0, limit=MD5_BYTES_MAX), image)
    except FileNotFoundError:
        raise CorruptData(side, None, "the digest of the image is missing") from None


async def whole_segment(
    pieces: AsyncIterable[bytes], segment: files.SegmentFile, where: str
) -> AsyncIterator[bytes]:
    """Yields the pieces, and then raises CorruptData unless they hold the segment's ops."""
    finder = EndFinder(where, segment.first_txid)
    async for piece in pieces:
        finder.feed(piece)
        yield piece
    if damage := finder.finish(segment.last_txid).damage:
        raise CorruptData(where, None, damage.removeprefix(where).lstrip(",: "))
    if (layout := finder.scanner.layout_version or 0) < NAMENODE_LAYOUT_VERSION:
        raise CorruptData(where, 0, f"unknown layout version {layout}")


async def _paced(disk: Disk, path: str, bytes_per_s: int) -> AsyncIterator[bytes]:
    offset = 0
    while piece := await disk.read_uncached(path, offset=offset, limit=PIECE_BYTES):
        offset += len(piece)
        yield piece
        await asyncio.sleep(max(len(piece), READ_COST_BYTES) / bytes_per_s)
