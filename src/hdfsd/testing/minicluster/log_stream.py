"""Adapter. Follows the log files of a cluster, for `cluster up --foreground`."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

READ_BYTES_MAX = 1 << 20
"""The most that is read from one file at a time. A longer line is divided."""


class LogStream:
    """The lines that are added to the logs of a directory after this object was created."""

    def __init__(self, directory: str) -> None:
        self._directory = Path(directory)
        self._positions: dict[Path, tuple[int, int]] = {}
        """The inode of each file, and the offset up to which it has been read."""
        for path in self._paths():
            with suppress(OSError):
                status = path.stat()
                self._positions[path] = (status.st_ino, status.st_size)

    def new_lines(self) -> Iterator[str]:
        """Yields the complete lines that are new since the last call, each after its log's name."""
        for path in self._paths():
            with suppress(OSError):  # The file may have been deleted or rotated.
                for line in self._read(path).splitlines():
                    yield f"{path.stem:<8} | {line.decode('utf-8', 'backslashreplace')}"

    def _paths(self) -> list[Path]:
        try:
            return sorted(self._directory.glob("*.log"))
        except OSError:
            return []

    def _read(self, path: Path) -> bytes:
        with open(path, "rb") as file:
            status = os.fstat(file.fileno())
            inode, offset = self._positions.get(path, (status.st_ino, 0))
            if inode != status.st_ino or offset > status.st_size:
                offset = 0
            data = os.pread(file.fileno(), min(READ_BYTES_MAX, status.st_size - offset), offset)
        if b"\n" in data or len(data) < READ_BYTES_MAX:
            data = data[: data.rfind(b"\n") + 1]
        self._positions[path] = (status.st_ino, offset + len(data))
        return data
