"""Adapter. Linux's calls for writing pages to a disk that Python lacks."""

from __future__ import annotations

import ctypes
import errno
import os

SYNC_FILE_RANGE_WRITE = 2
_syncfs = getattr(ctypes.CDLL(None, use_errno=True), "syncfs", None)
_sync_file_range = getattr(ctypes.CDLL(None), "sync_file_range", None)
if _sync_file_range is not None:
    _sync_file_range.argtypes = (ctypes.c_int, ctypes.c_int64, ctypes.c_int64, ctypes.c_uint)


def sync_file_system(path: str) -> None:
    """Makes all files durable that share a file system with `path`. Raises OSError."""
    descriptor = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
    try:
        if _syncfs is None or _syncfs(descriptor):
            number = errno.ENOSYS if _syncfs is None else ctypes.get_errno()
            raise OSError(number, os.strerror(number), path)
    finally:
        os.close(descriptor)


def start_writeback(descriptor: int, end: int = 0) -> None:
    """Starts writing the changed pages before the offset `end`, or all of them if it is 0. This
    makes nothing durable. It shortens the fsync that follows, which also reports any error."""
    if _sync_file_range is not None:
        _sync_file_range(descriptor, 0, end, SYNC_FILE_RANGE_WRITE)
