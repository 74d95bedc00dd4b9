"""Adapter. Checksum files beside local files: `.NAME.crc` for NAME (fs.ChecksumFileSystem).

Hadoop's programs refuse a local file that does not match its checksum file. So whoever changes a
file must write the checksum file again, or delete it.
"""

from __future__ import annotations

import errno
import os
import posixpath
import struct
from collections.abc import Iterator
from functools import partial
from itertools import zip_longest

from hdfsd.base.errors import HdfsdError
from hdfsd.protocol.wire.checksum import CRC_BYTES, ChecksumType, ChunkChecksum

MAGIC = b"crc\0"
_HEADER = struct.Struct(">4si")
_READ_BYTES = 1 << 18
_ABSENT = errno.ENOENT, errno.ENAMETOOLONG
"""The errors that mean that a file has no checksum file."""


def checksum_path(path: str) -> str:
    """Returns the name of the checksum file of a file."""
    directory, name = posixpath.split(path)
    return posixpath.join(directory, f".{name}.crc")


def is_checksum_file(name: str) -> bool:
    """Returns whether a name is that of a checksum file, which listings omit."""
    return name.startswith(".") and name.endswith(".crc")


def forget(path: str) -> None:
    """Deletes the checksum file of a file that has changed."""
    try:
        os.unlink(checksum_path(path))
    except OSError as error:
        if error.errno not in _ABSENT:
            raise


def follow(source: str, target: str) -> None:
    """Renames the checksum file of a file that has been renamed."""
    try:
        os.replace(checksum_path(source), checksum_path(target))
    except OSError as error:
        if error.errno not in _ABSENT:
            raise
        forget(source)
        forget(target)


def read(path: str, start: int) -> Iterator[bytes]:
    """Yields the data of a file from `start` on. Raises HdfsdError if a part of it does not match
    the checksum file."""
    with open(path, "rb") as source, open(checksum_path(path), "rb") as sums:
        magic, step = _HEADER.unpack(sums.read(_HEADER.size).ljust(_HEADER.size, b"\0"))
        if magic != MAGIC or step <= 0:
            raise HdfsdError(f"Not a checksum file: {checksum_path(path)}")
        checksum = ChunkChecksum(ChecksumType.CRC32, step)
        at = checksum.chunk_start(start)
        source.seek(at)
        sums.seek(_HEADER.size + checksum.crcs_bytes(at))
        while data := source.read(step * max(1, _READ_BYTES // step)):
            found = checksum.crcs(data)
            stored = sums.read(len(found))
            if found != stored:
                raise _mismatch(path, at, step, found, stored)
            yield data[max(0, start - at) :]
            at += len(data)


def _mismatch(path: str, at: int, step: int, found: bytes, stored: bytes) -> HdfsdError:
    """Returns the error for the first checksum that differs or is missing."""
    whole = stored[: len(stored) // CRC_BYTES * CRC_BYTES]
    # Hadoop prints both as signed numbers.
    pairs = zip_longest(struct.iter_unpack(">i", found), struct.iter_unpack(">i", whole))
    index, got, expected = next((i, a, b) for i, (a, b) in enumerate(pairs) if a != b)
    where = f"Checksum error: file:{path} at {at + index * step}"
    return HdfsdError(where if expected is None else f"{where} exp: {expected[0]} got: {got[0]}")


def write(path: str, mode: int = 0o666) -> None:
    """Writes the checksum file of a file."""
    checksum = ChunkChecksum(ChecksumType.CRC32)
    forget(path)
    opener = partial(os.open, mode=mode)
    with open(path, "rb") as source, open(checksum_path(path), "xb", opener=opener) as target:
        target.write(_HEADER.pack(MAGIC, checksum.bytes_per_checksum))
        while data := source.read(_READ_BYTES):
            target.write(checksum.crcs(data))
