"""Core. Decides when to read a corrupt replica again, because the error of its disk may have been
temporary."""

from __future__ import annotations

from hdfsd.base.ids import BlockId

PAUSE_MS_MIN = 60_000
PAUSE_MS_MAX = 3_600_000


class RereadSchedule:
    """The corrupt replicas of a DataNode. The pause doubles after each attempt, so that replicas
    that stay corrupt cost little. `now_ms` is monotonic."""

    def __init__(self) -> None:
        self._due: dict[BlockId, tuple[int, int]] = {}
        """The time at which to read each replica again, and the pause before that time."""
        self._first_ms = 0
        """The time before which no replica is due. The block scanner asks before every block."""

    def __contains__(self, block_id: BlockId) -> bool:
        return block_id in self._due

    def add(self, block_id: BlockId, now_ms: int) -> None:
        """Schedules a replica. One that was added before keeps its time."""
        self._due.setdefault(block_id, (now_ms + PAUSE_MS_MIN, PAUSE_MS_MIN))
        self._first_ms = min(self._first_ms, now_ms + PAUSE_MS_MIN)

    def discard(self, block_id: BlockId) -> None:
        self._due.pop(block_id, None)

    def due(self, now_ms: int) -> list[BlockId]:
        if now_ms < self._first_ms:
            return []
        self._first_ms = min((at_ms for at_ms, _ in self._due.values()), default=0)
        return [block_id for block_id, (at_ms, _) in self._due.items() if at_ms <= now_ms]

    def begin(self, block_id: BlockId, now_ms: int) -> bool:
        """Returns whether the caller should read the replica now. Until the next pause is over, all
        other callers get False."""
        at_ms, pause_ms = self._due.get(block_id, (now_ms + 1, 0))
        if at_ms > now_ms:
            return False
        pause_ms = min(2 * pause_ms, PAUSE_MS_MAX)
        self._due[block_id] = (now_ms + pause_ms, pause_ms)
        return True
