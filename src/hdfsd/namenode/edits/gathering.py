"""Core. Decides whether a flush of the edit log should wait for further writers (D3).

A flush costs the NameNode and every JournalNode more than several calls do. Writers that were
answered together come back one by one, and a flush for each first arrival would keep all batches
small. So while there are many writers, the next flush waits until most of them have returned.
"""

from __future__ import annotations

from collections import deque

WRITERS_MIN = 4
"""The number of concurrent writers from which flushes wait."""
EDITS_ENOUGH = 64
"""The number of edits that is worth a flush at once."""


class Gathering:
    """The numbers of writers that wait for each flush. A writer is a call, or one connection's
    part of a run, that has logged edits."""

    def __init__(self) -> None:
        self._flushing: deque[int] = deque()
        self._buffered = 0
        self._expected = 0
        self._is_overdue = False
        self._last_txid = 0

    def note_held(self, txid: int, callers: int = 1) -> None:
        """Counts the callers of a held reply as writers, but at most one for each edit that was
        logged since the previous reply."""
        if txid > self._last_txid:
            self._buffered += min(callers, txid - self._last_txid)
            self._last_txid = txid

    def note_flush_started(self) -> None:
        self._flushing.append(self._buffered)
        self._buffered = 0
        self._is_overdue = False

    def note_flush_ended(self) -> None:
        """Expects three quarters of the present writers in the next flush."""
        writers = sum(self._flushing) + self._buffered
        self._flushing.popleft()
        self._expected = writers * 3 // 4 if writers >= WRITERS_MIN else 0

    def give_up(self) -> None:
        """Lets one flush start without the missing writers. The flush after it waits again, or the
        first late writer would get a flush of its own."""
        self._is_overdue = True

    def is_complete(self, buffered_edits: int) -> bool:
        return (
            self._is_overdue or self._buffered >= self._expected or buffered_edits >= EDITS_ENOUGH
        )
