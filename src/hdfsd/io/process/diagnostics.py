"""Adapter. The logs, stacks and recent errors of this process (ports.diagnostics)."""

from __future__ import annotations

import errno
import os
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from stat import S_ISDIR, S_ISREG

from hdfsd.base.ports.diagnostics import LogEntry, LoggedError
from hdfsd.base.ports.disk import ReadFile
from hdfsd.io.files.disk import RealReadFile
from hdfsd.io.files.worker import Worker
from hdfsd.io.process.logs import log_files
from hdfsd.io.process.recent_errors import RECENT_ERRORS
from hdfsd.io.process.stacks import dump_stacks


class RealDiagnostics:
    def __init__(self) -> None:
        self.logs = RealLogDirectory()

    async def stacks(self) -> str:
        return await dump_stacks()

    def errors(self) -> Sequence[LoggedError]:
        return RECENT_ERRORS.newest()


# --- the log files, for the web pages (ports.diagnostics.LogDirectory) ---
#
# With $HADOOP_LOG_DIR, that is the whole directory. Without it, the output may go to a file in any
# directory, so only this file and those that logrotate made of it are shown.

ENTRIES_MAX = 10_000
"""The maximum number of entries of one directory that are shown."""


@dataclass(frozen=True, slots=True)
class Place:
    """The location of this process's logs."""

    directory: str
    names: frozenset[str] | None = None
    """The names of the log files in the directory, whose rotated copies count too. None means all
    files."""

    def contains(self, path: str) -> bool:
        """Returns whether a path belongs to the logs. The path must not contain symbolic links."""
        top = f"{self.directory.rstrip('/')}/"
        if path == self.directory:
            return True
        return path.startswith(top) and self.includes(path.removeprefix(top).partition("/")[0])

    def includes(self, name: str) -> bool:
        """Returns whether an entry of the directory is one of the logs."""
        if self.names is None:
            return True
        return any(name == own or name.startswith((f"{own}.", f"{own}-")) for own in self.names)


def place_of_logs() -> Place | None:
    """Returns where this process's logs are, or None if it writes no log file."""
    directory = os.environ.get("HADOOP_LOG_DIR")
    if directory and os.path.isdir(directory):
        return Place(os.path.realpath(directory))
    files = log_files()
    if not files:
        return None
    # The last file is standard error, where the log goes.
    directory = os.path.dirname(files[-1])
    own = (os.path.basename(path) for path in files if os.path.dirname(path) == directory)
    return Place(os.path.realpath(directory), frozenset(own))


class RealLogDirectory:
    def __init__(self, place: Callable[[], Place | None] = place_of_logs) -> None:
        self._place = place
        self._worker = Worker("logs")

    @property
    def exists(self) -> bool:
        return self._place() is not None

    async def list(self, path: str) -> Sequence[LogEntry] | None:
        return await self._worker.run(lambda: self._list(path))

    async def open(self, path: str) -> tuple[ReadFile, int]:
        return await self._worker.run(lambda: self._open(path))

    def _list(self, path: str) -> Sequence[LogEntry] | None:
        found = self._find(path)
        if not os.path.isdir(found):
            return None
        place, entries = self._place(), []
        with os.scandir(found) as scan:
            for entry in scan:
                if path or (place is not None and place.includes(entry.name)):
                    entries.append(_described(f"{path}/{entry.name}", entry.name, self._find))
                if len(entries) >= ENTRIES_MAX:
                    break
        return sorted(filter(None, entries), key=lambda entry: entry.name)

    def _open(self, path: str) -> tuple[ReadFile, int]:
        found = self._find(path)
        status = os.stat(found)
        # Opening a pipe would wait for a writer.
        if not S_ISREG(status.st_mode):
            raise FileNotFoundError(errno.ENOENT, "not a file", path)
        return RealReadFile(found), status.st_mtime_ns // 1_000_000

    def _find(self, path: str) -> str:
        """Resolves a path below the log directory. Raises FileNotFoundError if it leads outside,
        perhaps through a link."""
        place, parts = self._place(), [part for part in path.split("/") if part]
        if place is not None and ".." not in parts and "\0" not in path:
            found = os.path.realpath(os.path.join(place.directory, *parts))
            if place.contains(found) and os.path.exists(found):
                return found
        raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), path)


def _described(path: str, name: str, find: Callable[[str], str]) -> LogEntry | None:
    """Describes a directory entry. Returns None if it can't be opened here, like a link to another
    directory."""
    try:
        status = os.stat(find(path))
    except OSError:
        return None
    if not (S_ISREG(status.st_mode) or S_ISDIR(status.st_mode)):
        return None
    is_directory = S_ISDIR(status.st_mode)
    size = 0 if is_directory else status.st_size
    return LogEntry(name, is_directory, size, status.st_mtime_ns // 1_000_000)
