"""Core. Limits how often the log is rolled for JournalNodes that return.

A journal that missed part of a segment can only take part in the next one. Until then, one more
failure may cost the quorum, so its first return triggers a log roll at once. A journal that returns
again and again, or that can never start a segment (its disk is full), would cause a log roll each
time, so the pause between these rolls grows. The pause is kept per journal, because two journals
that return in turn would reset a common one.
"""

from __future__ import annotations

from hdfsd.base.ids import NodeId

PAUSE_MS = 1_000
"""The pause after the first return of a journal; it doubles when the next return follows soon."""
PAUSE_MS_MAX = 120_000
"""The longest pause. It is the default of dfs.ha.log-roll.period, because a standby triggers a log
roll that often in any case."""


class RejoinBackoff:
    """The pauses between log rolls for the returned journals of one writer."""

    def __init__(self) -> None:
        self._last: dict[NodeId, tuple[int, int]] = {}
        """The time of the last log roll for each journal, and the pause after that roll."""

    def wait_ms(self, journal: NodeId, now_ms: int) -> int:
        """Returns the time until the log may be rolled for a journal that is back; 0 means at
        once."""
        last_ms, pause_ms = self._last.get(journal, (now_ms, 0))
        return max(last_ms + pause_ms - now_ms, 0)

    def record_roll(self, journal: NodeId, now_ms: int) -> None:
        last_ms, pause_ms = self._last.get(journal, (now_ms, 0))
        soon = now_ms - last_ms < 2 * pause_ms
        self._last[journal] = now_ms, min(2 * pause_ms, PAUSE_MS_MAX) if soon else PAUSE_MS
