"""Data. Writes a large file from a frozen copy of memory while the process continues."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Protocol

from hdfsd.base.errors import HdfsdError


@dataclass(frozen=True, slots=True)
class WrittenFile:
    size: int
    md5_hex: str
    failed: tuple[tuple[str, str], ...] = ()
    """The paths that could not be written, each with the reason."""


class SnapshotFailed(HdfsdError):
    """The work on the copy of memory has failed. The message gives the cause."""

    def __init__(self, text: str, cause: str = "") -> None:
        """Stores the message and, as `cause`, the class name of the error that ended the work."""
        super().__init__(text)
        self.cause = cause


class SnapshotLost(SnapshotFailed):
    """The copy ran out of memory or its process was killed. This says nothing about the data."""


class SnapshotWriter(Protocol):
    async def write(
        self, paths: Sequence[str], chunks: Callable[[], Iterator[bytes]]
    ) -> WrittenFile:
        """Calls `chunks` on a copy of the present memory and writes the result to every path, with
        fsync.

        Raises HdfsdError with the cause when no path can be written or `chunks` fails. Incomplete
        files are removed then, and also when the caller is cancelled.
        """
        ...

    async def look(self, check: Callable[[], None]) -> None:
        """Runs `check` on a copy of the present memory, so it has no effect on this process.

        Raises SnapshotLost when that can't be done, and another HdfsdError when `check` fails.
        """
        ...
