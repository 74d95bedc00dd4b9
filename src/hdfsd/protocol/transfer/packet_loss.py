"""Core. Recognises a bad link by the segments that TCP has had to send again.

Unlike late messages, these are no sign of a busy machine or a slow disk.
"""

from __future__ import annotations

from collections import deque

SAMPLE_S = 1
SAMPLES = 10
SHARE_MIN = 0.2
"""The share of repeated segments on a bad link. It is reached when about 10 % of the packets are
lost in each direction."""


class PacketLoss:
    """The recent losses of a connection, and of the connections that it has replaced."""

    def __init__(self, repeats_min: int) -> None:
        """Fewer than `repeats_min` repeated segments count as bad luck."""
        self._repeats_min = repeats_min
        self._totals = (0, 0)
        self._newest_first: deque[tuple[int, int]] = deque(maxlen=SAMPLES)

    def record(self, totals: tuple[int, int]) -> None:
        """Takes the numbers of all segments and of repeated ones. Call it every SAMPLE_S."""
        sent, repeated = (now - before for now, before in zip(totals, self._totals, strict=True))
        is_same_connection = sent >= 0 and repeated >= 0
        self._newest_first.appendleft((sent, repeated) if is_same_connection else (0, 0))
        self._totals = totals

    @property
    def is_heavy(self) -> bool:
        """Whether the losses since any of the samples are heavy. Good seconds before a fault thus
        do not hide it."""
        sent = repeated = 0
        for more_sent, more_repeated in self._newest_first:
            sent, repeated = sent + more_sent, repeated + more_repeated
            if repeated >= max(self._repeats_min, SHARE_MIN * sent):
                return True
        return False
