"""Core. Decides when a writer that has lost its quorum takes over again, and whether it may then
continue the log. Enforces Q6 and Q7. Each attempt is a run of `quorum.takeover_machine`."""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.base.errors import QuorumLost
from hdfsd.base.ids import Epoch
from hdfsd.journal.history.lineage import Lineage, foreign_timeline

FIRST_PAUSE_S, PAUSE_S_MAX = 0.1, 1.0
"""The first and the longest pause between two epochs in which the same step fails."""


class Reconnection:
    """The attempts of one writer, each of whose steps may take `timeout_ms`."""

    def __init__(self, timeout_ms: int) -> None:
        self._timeout_ms = timeout_ms
        self.epoch = Epoch(0)
        """The last epoch that a quorum has promised to this writer."""
        self._end_s = self._pause_s = 0.0

    def on_loss(self, epoch: Epoch, begun_s: float) -> None:
        """Records that a step which began at `begun_s` has lost the quorum of this epoch."""
        end_s = begun_s + self._timeout_ms / 1000
        if end_s != self._end_s:
            self._pause_s = 0
        self.epoch, self._end_s = epoch, end_s

    def take_pause_s(self, now_s: float) -> float:
        """Returns the pause before the next attempt, which grows while the same step fails. Each
        epoch costs the journals several syncs and a place in their lineage."""
        pause_s = self._pause_s
        self._pause_s = min(max(2 * pause_s, FIRST_PAUSE_S), PAUSE_S_MAX)
        return max(min(pause_s, self._end_s - now_s), 0)

    def left_ms(self, now_s: float) -> int:
        return int((self._end_s - now_s) * 1000)

    def on_failure(self, error: BaseException, promised: Epoch) -> None:
        """Raises `error` unless a quorum has promised a later epoch to the failed attempt. No other
        writer can have used that epoch, so the next attempt continues from it."""
        if not isinstance(error, QuorumLost) or promised <= self.epoch:
            raise error
        self.epoch = promised

    def stall_ms_after(self, stall_ms: int) -> int:
        """Returns how long the next writer waits for silent JournalNodes after this one has
        stalled. The wait doubles, because the JournalNode that seemed to be back may answer probes
        and still be unable to write. Further epochs would then only add work for the slow
        JournalNode."""
        return min(2 * stall_ms, self._timeout_ms // 2)


@dataclass(frozen=True, slots=True)
class WrittenLog:
    """The transactions that a writer had handled when it lost its quorum: its first one, the last
    that was acknowledged, and the last that it was given. The recovered log must fit them."""

    first_txid: int
    durable_txid: int
    sent_txid: int
    lineage: Lineage

    def objection_to(self, last_txid: int, recovered: Lineage) -> str:
        """Returns why the writer can't continue the log that it has recovered, or "" (Q6).

        Until a majority has the writer's first transaction, a recovery may keep unacknowledged ones
        of an earlier writer, which this NameNode has not applied. The first batch can't be mistaken
        for them: it holds only the start of the segment, as theirs does.
        """
        if self.durable_txid < self.first_txid and last_txid > self.sent_txid:
            return f"the recovery kept transactions of an earlier writer, up to txid {last_txid}"
        own = self.lineage.with_decided(self.durable_txid)
        is_foreign = foreign_timeline(own, recovered, is_continued=True)
        if is_foreign or not self.durable_txid <= last_txid <= self.sent_txid:
            return (
                f"the JournalNodes have acknowledged transaction {self.durable_txid}, but now hold"
                f" another log that ends at {last_txid}: their directories were put back to copies"
            )
        return ""
