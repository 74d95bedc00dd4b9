"""Core. Decides when a connection is stuck in TCP's back-off although its peer is back.

TCP repeats lost data after 0.2, 0.6, 1.4, 3.0, 6.2, 12.6 s and so on, and a program can't make it
try sooner. So a connection may stay useless for as long again as its peer was away. The same holds
for a reply that the peer has to repeat. Such a connection is reset, and its user opens a new one.

Only the silence of the peer's kernel counts, which answers keep-alives however slow its processes
are. Nothing is reset while the peer is away, so the time limits of calls keep their meaning.
"""

from __future__ import annotations

from dataclasses import dataclass

CHECK_MS = 250
"""The interval between checks while packets are missing, and the time limit of a probe."""
RETRANSMITS_MIN = 4
"""After this many repetitions, the next one is more than 2 s away."""
SILENT_MS_MIN = 3_250
"""The silence after which the peer may have repeated a reply RETRANSMITS_MIN times."""
GRACE_MS = 500
"""The time that a connection gets to recover by itself after its peer's return."""


@dataclass(frozen=True, slots=True)
class LinkState:
    """The kernel's view of a connection that sends a keep-alive after each idle second."""

    retransmits: int = 0
    """How often the oldest unacknowledged data has been repeated."""
    keepalives: int = 0
    """The number of unanswered keep-alives."""
    silent_ms: int = 0
    """The time since the last data or acknowledgement arrived."""
    no_data_ms: int = 0
    """The time since the last data arrived."""

    @property
    def is_interrupted(self) -> bool:
        # A peer that does not read is probed rarely, so silence alone proves nothing.
        is_silent = self.silent_ms >= SILENT_MS_MIN and (self.retransmits or self.keepalives > 1)
        return bool(is_silent) or self.retransmits >= RETRANSMITS_MIN


class StuckLinkRule:
    """The rule for one connection. Call `is_stuck` again after `pause_ms`."""

    def __init__(self) -> None:
        self.pause_ms = SILENT_MS_MIN
        self._interrupted_ms: int | None = None
        self._returned_ms: int | None = None

    @property
    def wants_probe(self) -> bool:
        """Whether a new connection should test for the peer's return until the next check."""
        return self._interrupted_ms is not None and self._returned_ms is None

    def is_stuck(
        self, state: LinkState, now_ms: int, *, probe_answered: bool, awaits_reply: bool
    ) -> bool:
        self.pause_ms = CHECK_MS
        if self._interrupted_ms is None:
            if state.is_interrupted:
                self._interrupted_ms = now_ms
            elif not state.retransmits:
                self.pause_ms = max(SILENT_MS_MIN - state.silent_ms, CHECK_MS)
            return False
        if self._returned_ms is None:
            if probe_answered or not state.is_interrupted:
                self._returned_ms = now_ms
            return False
        if 0 < state.retransmits < RETRANSMITS_MIN:
            self._returned_ms = now_ms  # TCP tries again soon, and the reply then needs time.
        if now_ms - self._returned_ms < GRACE_MS:
            return False
        lacks_reply = awaits_reply and state.no_data_ms >= now_ms - self._interrupted_ms
        self._interrupted_ms = self._returned_ms = None
        return lacks_reply or state.retransmits >= RETRANSMITS_MIN
