"""Adapter. Starts writing a file's pages to its disk, without waiting (Linux's sync_file_range).

This makes nothing durable. It shortens the fsync that follows, which also reports any error.
"""

from __future__ import annotations

import ctypes

SYNC_FILE_RANGE_WRITE = 2
_sync_file_range = getattr(ctypes.CDLL(None), "sync_file_range", None)
if _sync_file_range is not None:
    _sync_file_range.argtypes = (ctypes.c_int, ctypes.c_int64, ctypes.c_int64, ctypes.c_uint)


def start_writeback(descriptor: int, end: int = 0) -> None:
    """Starts writing the changed pages before the offset `end`, or all of them if it is 0."""
    if _sync_file_range is not None:
        _sync_file_range(descriptor, 0, end, SYNC_FILE_RANGE_WRITE)
