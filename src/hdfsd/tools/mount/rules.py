"""Core. Decides how a mount carries out a change, or refuses it with an OSError.

Changes through a mapping may pass `rewrite_limit`. The mount can't tell them from other writes of
whole pages through a descriptor with `O_RDWR`, so those pass the limit too. A limit of 0 forbids
both.
"""

from __future__ import annotations

import errno
from dataclasses import replace
from enum import Enum, auto
from typing import NamedTuple

from hdfsd.base.paths import RESERVED, SNAPSHOT_DIRECTORY
from hdfsd.client.fs.filesystem_types import FileStatus

GAP_BYTES_MAX = 1 << 30
"""The longest hole that is filled with zeros, because HDFS has no sparse files."""
MAPPED_BYTES_MAX = 1 << 30
"""The largest file that can be opened for a writable mapping, unless rewrite_limit is higher."""
PAGE_BYTES = 4096
"""A divisor of the page size of every platform."""


class Way(Enum):
    APPEND = auto()
    """The file is filled with zeros up to the offset, and new bytes stream to the DataNodes."""
    REWRITE = auto()
    """A local copy is changed, which later replaces the file."""
    TRUNCATE = auto()
    """The NameNode shortens the file."""


class Facts(NamedTuple):
    """A file, as one of its descriptors finds it."""

    length: int
    rewrite_bytes_max: int
    has_copy: bool = False
    foreign_from: int | None = None
    """The offset from which another client has changed the file since the descriptor was opened."""
    may_be_mapped: bool = False


def way_to_write(file: Facts, start: int, size: int) -> Way:
    end = start + size
    if start >= file.length:
        _refuse_gap(file, start)
        return Way.REWRITE if file.has_copy and end <= file.rewrite_bytes_max else Way.APPEND
    if file.foreign_from is not None and file.foreign_from < min(end, file.length):
        raise OSError(errno.ESTALE, "the write would erase what another client has appended")
    # The kernel writes the pages of a mapping when no call is left that could report a refusal.
    # Only their shape tells them from other writes.
    is_pages = start % PAGE_BYTES == 0 and (size % PAGE_BYTES == 0 or end == file.length)
    if not (file.has_copy or (file.may_be_mapped and is_pages)):
        _refuse_large_copy(file, file.length)
    return Way.REWRITE


def way_to_truncate(file: Facts, status: FileStatus, length: int) -> Way:
    if length > file.length:
        _refuse_gap(file, length)
        return Way.APPEND
    # A program that truncates at or after the end that it knows does not mean to remove any bytes.
    if length and file.foreign_from is not None and file.foreign_from <= length < file.length:
        raise OSError(errno.ESTALE, "the truncation would erase what another client has appended")
    if file.has_copy:
        return Way.REWRITE
    # HDFS can't truncate a striped file. In an encrypted file, new bytes at old offsets would reuse
    # the key stream.
    if status.erasure_coding or status.is_encrypted:
        _refuse_large_copy(file, length)
        return Way.REWRITE
    return Way.TRUNCATE


def _refuse_gap(file: Facts, offset: int) -> None:
    if offset - file.length > GAP_BYTES_MAX:
        raise OSError(errno.EFBIG, "HDFS has no sparse files, and this hole exceeds 1 GiB")


def _refuse_large_copy(file: Facts, length: int) -> None:
    if length > file.rewrite_bytes_max:
        raise OSError(errno.EOPNOTSUPP, "only files up to rewrite_limit can be overwritten")


def require_append(file: Facts, offset: int, shown_length: int) -> None:
    """Checks a write through a descriptor that was opened with O_APPEND. The kernel passes the
    length that it has as the offset, so another offset means that `fcntl` has removed the flag."""
    if file.foreign_from is None and offset not in (file.length, shown_length):
        raise OSError(errno.EOPNOTSUPP, "a file that was opened with O_APPEND can only grow")


def may_map(length: int, rewrite_bytes_max: int) -> bool:
    """Returns whether a file is small enough to be changed through a mapping."""
    return rewrite_bytes_max > 0 and length <= max(rewrite_bytes_max, MAPPED_BYTES_MAX)


def require_unchanged(old: FileStatus, now: FileStatus) -> None:
    """Refuses to replace a file by a copy of an earlier state."""
    if (old.file_id, old.length, old.modified_ms) != (now.file_id, now.length, now.modified_ms):
        raise OSError(errno.ESTALE, "another client has changed the file")


def lies_between(first: FileStatus, middle: FileStatus, last: FileStatus) -> bool:
    """Returns whether three statuses, in the order of their calls, fit one file that grows."""
    rest = [replace(one, path="", length=0, modified_ms=0) for one in (first, middle, last)]
    return (
        first.file_id == last.file_id
        and first.length <= middle.length <= last.length
        and first.modified_ms <= middle.modified_ms <= last.modified_ms
        and rest[1] in (rest[0], rest[2])
    )


def require_kind(status: FileStatus, *, is_directory: bool) -> None:
    """Raises OSError if a file has replaced a directory, or the reverse. The kernel checks only its
    cache, and HDFS deletes both kinds with the same call."""
    if status.is_directory != is_directory:
        number = errno.ENOTDIR if is_directory else errno.EISDIR
        raise OSError(number, "another client has replaced the path")


def is_in_snapshot(path: str) -> bool:
    return SNAPSHOT_DIRECTORY in path.split("/")


def has_own_id(path: str) -> bool:
    """Returns False for a snapshot or the raw bytes of a file, whose id leads to other content."""
    return not (is_in_snapshot(path) or path.startswith(f"{RESERVED}/"))
