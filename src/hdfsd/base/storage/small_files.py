"""Driver. Reads small files that have no checksum, and repairs them from their spare copy (R7).

Such a file must keep Hadoop's format, so `Disk.write_atomic` stores the copy in its inode. Hadoop
replaces these files by a rename, which leaves no outdated copy behind. An administrator may edit
one in place. That changes its time of modification, which damage does not.

A longer file, such as VERSION, may have a seal instead of the copy. A seal is a digest, which is
enough to undo a flipped bit.
"""

from __future__ import annotations

import errno
import logging
from hashlib import sha1

from hdfsd.base.errors import CorruptData
from hdfsd.base.ports.disk import Disk

log = logging.getLogger(__name__)

SEAL_PREFIX = b"sha1:"
SEALED_BYTES_MAX = 1024


async def read_healed(disk: Disk, path: str, limit: int) -> bytes:
    """Reads a file, and rewrites it from its spare copy if it is damaged. Only the first
    SPARE_BYTES can be restored. Raises OSError if the file can't be read and has no such copy."""
    spare = disk.read_spare(path)
    try:
        data = disk.read(path, limit=limit)
    except OSError as error:
        if error.errno != errno.EIO or not spare:
            raise
        data = bytes(len(spare))
    # No administrator writes zeros, so they are damage whatever the file's time is.
    if any(data) and was_edited(disk, path):
        # The edited content becomes the new spare copy. This also covers a file that was copied
        # here, whose time of modification has changed although its content has not.
        disk.keep_spare(path, data)
    elif is_damaged(data, spare):
        log.warning("%s is damaged, and is restored from the copy in its inode", path)
        data = spare + data[len(spare) :].rstrip(b"\0")
        await disk.write_atomic(path, data)
    elif spare and data.startswith(spare) and disk.spare_mtime_ms(path) is None:
        disk.keep_spare(path, data)  # Earlier releases kept the copy without the time.
    return data


def was_edited(disk: Disk, path: str) -> bool:
    """Returns whether a program is known to have written the file since its copy was kept."""
    return disk.spare_mtime_ms(path) not in (None, disk.mtime_ms(path))


def unflipped_unless_edited(disk: Disk, path: str, data: bytes) -> bytes:
    """Returns `data`, which was read from `path`, with a flipped bit undone. Writes nothing."""
    return data if was_edited(disk, path) else unflipped(data, disk.read_spare(path))


def check_header(disk: Disk, path: str, header: bytes) -> None:
    """Raises CorruptData if the spare copy shows that the header of a larger file is damaged."""
    if is_damaged(header, disk.read_spare(path)[: len(header)]):
        raise CorruptData(path, 0, "the header is damaged")


def is_damaged(data: bytes, spare: bytes) -> bool:
    """Returns whether the start of a file differs from its spare copy by one bit, or has become
    zeros. Other differences are left alone, because an administrator may have edited the file."""
    start = data[: len(spare)]
    if start == spare or len(start) < len(spare):
        return False
    return not any(start) or unflipped(data, spare) != data


def seal_of(data: bytes) -> bytes:
    """Returns a digest for `Disk.keep_spare`, for a file that is too long to be kept there."""
    return SEAL_PREFIX + sha1(data, usedforsecurity=False).digest()


def unflipped(data: bytes, seal: bytes) -> bytes:
    """Returns the former content if `data` differs from it by one bit. `seal` is the result of
    `seal_of`, or a spare copy of the file's start. Any other change may be an administrator's or
    Hadoop's, so `data` is returned as it is."""
    if not seal.startswith(SEAL_PREFIX):
        difference = int.from_bytes(data[: len(seal)]) ^ int.from_bytes(seal)
        if len(data) >= len(seal) and difference.bit_count() == 1:
            return seal + data[len(seal) :]
    elif seal != seal_of(data) and len(data) <= SEALED_BYTES_MAX:
        for bit in range(8 * len(data)):
            if seal_of(content := (int.from_bytes(data) ^ 1 << bit).to_bytes(len(data))) == seal:
                return content
    return data
