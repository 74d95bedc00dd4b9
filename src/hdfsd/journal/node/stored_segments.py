"""Driver. Verifies a journal's segment files, and cuts off what follows their valid ops (R3)."""

from __future__ import annotations

import asyncio
import errno
import logging
from contextlib import suppress
from dataclasses import replace

from hdfsd.base.errors import CorruptData
from hdfsd.base.ports.disk import DAMAGE_ERRORS, Disk
from hdfsd.base.storage.small_files import check_header
from hdfsd.journal.editlog.segment import HEADER_BYTES
from hdfsd.journal.editlog.segment_end import EndFinder, SegmentEnd
from hdfsd.journal.node.state import Segment

log = logging.getLogger(__name__)

READ_BYTES = 1 << 20
PAGE_BYTES = 4096
SEEK_BYTES = 1 << 16
"""The least that a read counts against a limit of bandwidth, because it also costs a seek."""
UNREADABLE = DAMAGE_ERRORS | {errno.ENOENT}
"""The errors that are about the file itself, unlike a lack of descriptors or of permission."""


async def find_end(disk: Disk, path: str, segment: Segment, bytes_per_s: int = 0) -> SegmentEnd:
    """Verifies the file of a segment, which must reach the segment's last txid if it has one.

    The file is read from the device, because the page cache still shows the pages that a failed
    sync has dropped (R6).
    """
    finder, offset, limit = EndFinder(path, segment.first_txid), 0, READ_BYTES
    while True:
        try:
            data = await disk.read_uncached(path, offset=offset, limit=limit)
            if offset == 0:
                check_header(disk, path, data[:HEADER_BYTES])
        except CorruptData as error:
            return SegmentEnd(None, 0, damage=str(error))
        except OSError as error:
            if error.errno not in UNREADABLE:
                raise
            if limit == PAGE_BYTES:
                return replace(finder.finish(), torn=b"", damage=str(error))
            limit = PAGE_BYTES  # Smaller reads find the ops before the bad sector.
            continue
        finder.feed(data)
        offset += len(data)
        if bytes_per_s:
            await asyncio.sleep(max(len(data), SEEK_BYTES) / bytes_per_s)
        if len(data) < limit:
            return finder.finish(segment.last_txid)


async def cut_torn_end(disk: Disk, path: str, end: SegmentEnd) -> None:
    """Moves a torn end, if there is one, into a file of its own. Hadoop would count the valid ops
    behind its gap, and earlier releases refuse to fetch such a segment."""
    # The scan has read the device. A failed sync may have left more bytes in the page cache, and
    # those must be cut too, because peers would receive them.
    torn = end.torn or disk.read(path, offset=end.offset, limit=PAGE_BYTES).rstrip(b"\xff\0")
    if not torn:
        return
    log.warning("%s has a torn end after txid %s, which is cut off", path, end.last_txid)
    with suppress(OSError):  # The bytes serve only a diagnosis, and the disk may be full.
        await disk.write_atomic(f"{path}.torn", torn)
    file = disk.open(path)
    try:
        file.truncate(end.offset)
        await file.sync()
    finally:
        file.close()


async def keep_damaged(disk: Disk, path: str) -> None:
    """Gives a damaged file a second name before it is replaced (P9). It is not renamed, because a
    crash would then leave a journal that seems never to have had the segment (R4)."""
    if not disk.exists(path):
        return
    try:
        await disk.remove(f"{path}.corrupt")
        disk.link(path, f"{path}.corrupt")
    except OSError as error:
        log.warning("the damaged file %s can't be kept: %s", path, error)
