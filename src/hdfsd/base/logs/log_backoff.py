"""Core. Decides when to log that another daemon is unavailable: at once, then at growing
intervals."""

from __future__ import annotations

from hdfsd.base.errors import HdfsdError, LinkError, RemoteFault

REPEAT_MS_MIN = 60_000
REPEAT_MS_MAX = 3_600_000
LINK = "link"
"""The single cause under which all failed connections are counted, because their details do not
matter."""


class Absence:
    """The failures of one daemon since its last answer, and which of them to log."""

    def __init__(self) -> None:
        self._causes: set[str] = set()
        """The causes that have been logged. A new cause is logged at once."""
        self._next_ms = 0
        self._interval_ms = REPEAT_MS_MIN

    def failed(self, error: HdfsdError, now_ms: int) -> bool:
        """Records a failure; returns whether to log it."""
        cause = _cause_of(error)
        if cause in self._causes:
            if now_ms < self._next_ms:
                return False
            self._interval_ms = min(2 * self._interval_ms, REPEAT_MS_MAX)
        self._causes.add(cause)
        self._next_ms = now_ms + self._interval_ms
        return True

    def over(self) -> bool:
        """Records an answer; returns whether the connection had failed before. Errors that a
        daemon returns repeatedly, between other answers, are still logged at growing
        intervals."""
        if LINK not in self._causes:
            return False
        self._causes.remove(LINK)
        self._interval_ms = REPEAT_MS_MIN
        return True


def _cause_of(error: HdfsdError) -> str:
    if isinstance(error, LinkError):
        return LINK
    return error.wire_class if isinstance(error, RemoteFault) else type(error).__name__
