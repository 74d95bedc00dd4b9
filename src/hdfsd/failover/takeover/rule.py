"""Core. Decides when the machine of the lock's holder counts as lost (F7).

Two independent facts must agree. The machine's kernel has answered none of several attempts to
connect, which a busy process or a slow disk can't cause. And a majority of the JournalNodes has not
heard the writer for the whole limit, which a cut between the two controllers can't cause.

An attempt counts only if this controller reaches a majority of the JournalNodes right after it.
Otherwise the fault may be in its own network, and the holder would look lost when that returns.

Any of three other facts can replace the silence of the machine: the machine refuses the ports of
both the controller and the NameNode, the holder has agreed to hand over (see `loss_rule`), or its
NameNode reports that it misses the JournalNodes (see `cut_rule`). The silence that the JournalNodes
report is always required.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Mapping
from dataclasses import dataclass

from hdfsd.failover.takeover.loss_rule import gaps_in

ATTEMPTS = 5
"""The number of attempts that must fail in a row."""
RETRY_CONNECTIONS = 5
"""The number of connections in an attempt that follows a failed one. One answer is enough, so a
network that loses a third of its packets does not make a machine look lost."""
RECENT_ATTEMPTS, ERRATIC_GAPS = 15, 2
"""If the last RECENT_ATTEMPTS attempts contain ERRATIC_GAPS separate runs of failures, the
controller measures the packet loss to the machine (see `loss_rule`)."""
SUSPICIOUS = 2
"""The number of failed attempts after which a takeover is likely enough to prepare for it."""


@dataclass(frozen=True, slots=True)
class Testimony:
    """The answers of the JournalNodes to the question when they last heard their writer."""

    silent_ms: Mapping[str, int]
    """The time since then, for each JournalNode that has answered."""
    quorum_silent_ms: int | None
    """The time for which a whole quorum has not heard the writer; None if no quorum has said so."""

    def describe(self) -> str:
        return ", ".join(f"{journal} {millis} ms ago" for journal, millis in self.silent_ms.items())


class Suspicion:
    """The evidence against the machine of one holder."""

    def __init__(self, limit_ms: int, yield_ms: int = 0) -> None:
        """A controller that leaves a free lock to others for `yield_ms` also waits that much
        longer for a lost machine."""
        self.attempt_ms = limit_ms // ATTEMPTS
        """The time limit of one attempt to connect, and the time between two attempts."""
        self.limit_ms = limit_ms + yield_ms
        self.has_answered = False
        """Whether the machine has ever answered. If not, a firewall may drop the attempts."""
        self.failures = 0
        """The number of counted attempts since the last answer."""
        self.is_lost = False
        self._needed = self.limit_ms // self.attempt_ms
        self.handover_until_ms = 0
        """The time until which the holder has promised to stay out of the election."""
        self._recent: deque[bool] = deque(maxlen=RECENT_ATTEMPTS)

    @property
    def connections(self) -> int:
        """The number of connections of the next attempt."""
        return RETRY_CONNECTIONS if self._recent and not self._recent[-1] else 1

    @property
    def is_erratic(self) -> bool:
        return gaps_in(self._recent) >= ERRATIC_GAPS

    @property
    def needed_silence_ms(self) -> int:
        """Returns how long the JournalNodes must have missed the writer for the next failed attempt
        to count. Only the attempt that would complete the evidence needs any silence."""
        return self.limit_ms if self.failures + 1 >= self._needed else 0

    def answered(self) -> None:
        """Records that the machine has answered, and may still run a NameNode."""
        self.has_answered, self.failures, self.is_lost = True, 0, False
        self._recent.append(True)

    def handing_over(self, testimony: Testimony) -> None:
        """Records what the JournalNodes say after the holder has agreed to hand over."""
        self.is_lost = (testimony.quorum_silent_ms or 0) >= self.limit_ms

    def failed(self, testimony: Testimony) -> None:
        """Records an attempt without an answer. The JournalNodes were asked after it."""
        silent_ms = testimony.quorum_silent_ms
        counts = self.has_answered and silent_ms is not None and silent_ms >= self.needed_silence_ms
        self._recent.append(False)
        self.failures += counts
        self.is_lost = counts and self.failures >= self._needed
