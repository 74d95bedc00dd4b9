"""Core. Remembers statuses for a short time, separately for each user.

The kernel caches only the attributes of open files. It would show one user's answers to all others.

Until `cache` has passed, `tar` may store a file as empty if it was empty before, and `chmod` of a
path may reach an open file that another client has renamed. `cache=0` prevents both.
"""

from __future__ import annotations

from collections.abc import Hashable

from hdfsd.client.fs.filesystem_types import FileStatus

ENTRIES_MAX = 50_000
SCAN_MISSES = 16
"""The number of misses in the order of a directory's listing that reveal a scan, such as `du`."""


class StatusCache:
    """A cache for several threads. Its owner replaces the whole cache after a change, so an answer
    that was requested before the change is stored only in the discarded cache."""

    def __init__(self, lifetime_s: float) -> None:
        self._lifetime_s = lifetime_s
        self._entries: dict[tuple[Hashable, str], tuple[float, FileStatus]] = {}
        self._scans: dict[tuple[Hashable, str], tuple[str, int]] = {}

    def get(self, user: Hashable, path: str, now_s: float) -> FileStatus | None:
        end_s, status = self._entries.get((user, path), (now_s, None))
        return status if now_s < end_s else None

    def put(self, user: Hashable, status: FileStatus, asked_s: float) -> None:
        if len(self._entries) >= ENTRIES_MAX:
            self._entries.clear()
            self._scans.clear()
        self._entries[user, status.path] = asked_s + self._lifetime_s, status

    def note_miss(self, user: Hashable, directory: str, name: str) -> bool:
        """Returns whether it pays to list the entries that follow this name."""
        last, count = self._scans.get((user, directory), ("", 0))
        count = count + 1 if name > last else 1
        self._scans[user, directory] = name, count % SCAN_MISSES
        return count == SCAN_MISSES and self._lifetime_s > 0
