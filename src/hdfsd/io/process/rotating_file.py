"""Adapter. A log file that is rotated by size, like log4j's RollingFileAppender.

The standard library's handler takes one record at a time, which is too slow for the audit log.
"""

from __future__ import annotations

import fcntl
import os
from collections.abc import Sequence

from hdfsd.io.process.logs import open_log, rotate

CHUNKS_MAX = 1024
"""The most buffers that one writev accepts (IOV_MAX)."""


class RotatingFile:
    """The file at a path. If another program renames or deletes it, a new one is created."""

    def __init__(self, path: str, bytes_max: int, backups_max: int) -> None:
        """Opens the file. Raises OSError."""
        self._path = path
        self._bytes_max = bytes_max
        self._backups_max = backups_max
        self._descriptor = open_log(path)
        self._identity = os.fstat(self._descriptor)
        self._ends_within_line = False

    def append(self, chunks: Sequence[bytes]) -> None:
        """Appends chunks of complete lines. Raises OSError."""
        size = self._size()
        if size is None or size >= self._bytes_max:
            self._replace()
        if self._ends_within_line:
            os.write(self._descriptor, b"\n")
            self._ends_within_line = False
        if len(chunks) > CHUNKS_MAX:
            chunks = [b"".join(chunks)]
        while (written := os.writev(self._descriptor, chunks)) < sum(map(len, chunks)):
            lines = b"".join(chunks)
            self._ends_within_line = lines[written - 1 : written] != b"\n"
            chunks = [lines[written:]]
        self._ends_within_line = False

    def close(self) -> None:
        os.close(self._descriptor)

    def _size(self) -> int | None:
        """Returns the size of the open file, or None if it is no longer at the path."""
        try:
            found = os.stat(self._path)
        except FileNotFoundError:
            return None
        return found.st_size if os.path.samestat(found, self._identity) else None

    def _replace(self) -> None:
        # The NameNodes of a local cluster share the file, and only one of them may rotate it.
        fcntl.flock(self._descriptor, fcntl.LOCK_EX)
        try:
            if self._size() is not None:
                rotate(self._path, self._backups_max)
        finally:
            fcntl.flock(self._descriptor, fcntl.LOCK_UN)
        former, self._descriptor = self._descriptor, open_log(self._path)
        self._identity, self._ends_within_line = os.fstat(self._descriptor), False
        os.close(former)
