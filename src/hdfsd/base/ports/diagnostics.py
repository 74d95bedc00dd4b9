"""Data. A process's own diagnostics: its log files, its stacks and its last errors."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Protocol

from hdfsd.base.ports.disk import ReadFile


@dataclass(frozen=True, slots=True)
class LogEntry:
    """A file or directory among the logs."""

    name: str
    is_directory: bool
    size: int
    mtime_ms: int


@dataclass(frozen=True, slots=True)
class LoggedError:
    """A message of level WARNING or above, and how often it occurred."""

    first_ms: int
    last_ms: int
    """Both times are in milliseconds since 1970."""
    count: int
    level: str
    logger: str
    message: str


class LogDirectory(Protocol):
    """The log files of a daemon. Paths are relative and never lead outside the directory. Slow
    disks do not block the event loop."""

    @property
    def exists(self) -> bool:
        """Returns whether this process writes log files."""
        ...

    async def list(self, path: str) -> Sequence[LogEntry] | None:
        """Lists a directory, sorted by name; "" is the top directory. Returns None if `path` is a
        file. Raises OSError."""
        ...

    async def open(self, path: str) -> tuple[ReadFile, int]:
        """Opens a file and returns it with its modification time in ms. Raises OSError, also if the
        path is neither a file nor a directory."""
        ...


class Diagnostics(Protocol):
    @property
    def logs(self) -> LogDirectory: ...

    async def stacks(self) -> str:
        """Returns the stack of every thread and every asyncio task."""
        ...

    def errors(self) -> Sequence[LoggedError]:
        """Returns the most recent warnings and errors, the newest first."""
        ...
