"""Core. Decides when the active NameNode counts as cut off from the JournalNodes (F7).

Both ends of the path must agree several times in a row: the NameNode reports that the JournalNodes
do not confirm it, and right afterwards a majority of them reports that no writer calls. A stalled
NameNode reports nothing, and a JournalNode with a stalled disk reports no silence.

The NameNode gives up nothing by reporting, so it carries on if no standby takes the lock.
"""

from __future__ import annotations

REPORTS = 3
"""The number of reports by the NameNode that the JournalNodes must confirm. Collecting them lasts
until TCP has sent a lost packet for the third time, so a cut that is shorter than the limit of
silence causes no takeover."""
DOUBT_MS = 3_000
"""How long reports do not count after the standby has had trouble with the network itself. After a
fault of all paths, the writer may need this long to use its connections again."""
REST_MS = 20_000
"""The least time between two such takeovers by one controller. A fault that hits whichever NameNode
is active thus can't move the active role back and forth every few seconds."""


class CutSuspicion:
    """The evidence that one standby has gathered about the writer's path to the JournalNodes."""

    def __init__(self, limit_ms: int) -> None:
        self._limit_ms = limit_ms
        self._reports = 0
        self._counts_from_ms = 0
        self.is_writer_missed = False
        """Whether the JournalNodes miss the writer, so that it should be asked for a report."""
        self.due_ms = 0
        """The time of the next question to the JournalNodes."""

    @property
    def is_cut_off(self) -> bool:
        return self._reports >= REPORTS

    def doubt(self, now_ms: int) -> None:
        """Records that the holder's machine or the JournalNodes have not answered in time."""
        self._counts_from_ms = max(self._counts_from_ms, now_ms + DOUBT_MS)

    def testified(self, silent_ms: int | None, now_ms: int, *, has_reported: bool) -> None:
        """Records the silence that a quorum confirms, or None if no quorum has answered.
        `has_reported` says whether the NameNode has just reported that no quorum confirms it."""
        if silent_ms is None:
            self.doubt(now_ms)
        left_ms = self._limit_ms - (silent_ms or 0)
        was_missed, self.is_writer_missed = self.is_writer_missed, left_ms <= 0
        if not self.is_writer_missed:
            self._reports = 0
        elif has_reported and now_ms >= self._counts_from_ms:
            self._reports += 1
        # Hadoop's NameNode is silent whenever it is idle, which is no reason to ask more often.
        is_idle, period_ms = was_missed and not has_reported, self._limit_ms // 2
        self.due_ms = now_ms + (period_ms if is_idle else min(left_ms, period_ms))

    def holder_changed(self, now_ms: int) -> None:
        if self.is_cut_off:
            self._counts_from_ms = now_ms + REST_MS
        self._reports, self.is_writer_missed = 0, False
