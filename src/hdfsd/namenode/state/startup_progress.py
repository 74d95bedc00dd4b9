"""Core. How far the start of a NameNode is: the phases of Hadoop's StartupProgress."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import Enum
from typing import Any

from hdfsd.namenode.blocks.safemode import SafeMode


class Phase(Enum):
    """A phase of the start, with its name and description as in Hadoop."""

    LOADING_FSIMAGE = ("LoadingFsImage", "Loading fsimage")
    LOADING_EDITS = ("LoadingEdits", "Loading edits")
    SAVING_CHECKPOINT = ("SavingCheckpoint", "Saving checkpoint")
    SAFEMODE = ("SafeMode", "Safe mode")


class Step(Enum):
    INODES = ("Inodes", "inodes")
    BLOCKS = ("Blocks", "files whose blocks are registered")
    TRANSACTIONS = ("Transactions", "transactions")
    AWAITING_REPORTED_BLOCKS = ("AwaitingReportedBlocks", "awaiting reported blocks")


@dataclass(slots=True)
class _Tracked:
    began_ms: int | None = None
    ended_ms: int | None = None
    file: str | None = None
    size: int | None = None
    steps: dict[Step, tuple[int, int]] = field(default_factory=dict)
    """The count and the total of each step. A total of 0 is unknown."""

    def elapsed_ms(self, now_ms: int) -> int:
        if self.began_ms is None:
            return 0
        return (now_ms if self.ended_ms is None else self.ended_ms) - self.began_ms

    @property
    def status(self) -> str:
        if self.began_ms is None:
            return "PENDING"
        return "RUNNING" if self.ended_ms is None else "COMPLETE"

    def share(self, count: int, total: int) -> float:
        if self.ended_ms is not None:
            return 1.0
        return min(1.0, count / total) if total > 0 else 0.0

    @property
    def complete(self) -> float:
        """The completed share of the phase, between 0 and 1."""
        counts, totals = zip(*self.steps.values(), strict=True) if self.steps else ((), ())
        return self.share(sum(counts), sum(totals))


class StartupProgress:
    def __init__(self) -> None:
        self._phases = {phase: _Tracked() for phase in Phase}
        self._image_txid = 0
        self.known_txid = 0
        """The last transaction that is known to follow; 0 if that is unknown."""

    def begin(
        self, phase: Phase, now_ms: int, *, file: str | None = None, size: int | None = None
    ) -> None:
        """Starts a phase, or starts it again after a failed attempt with another file."""
        self._phases[phase] = _Tracked(now_ms, None, file, size)

    def count(self, phase: Phase, step: Step, count: int, total: int = 0) -> None:
        self._phases[phase].steps[step] = (count, total)

    def end(self, phase: Phase, now_ms: int) -> None:
        self._phases[phase].ended_ms = now_ms

    def image_loaded(self, txid: int, now_ms: int) -> None:
        self._image_txid = txid
        steps = self._phases[Phase.LOADING_FSIMAGE].steps
        steps.update({step: (total, total) for step, (_, total) in steps.items()})
        self.end(Phase.LOADING_FSIMAGE, now_ms)
        self.begin(Phase.LOADING_EDITS, now_ms)

    def edits_loaded(self, txid: int, now_ms: int) -> None:
        """Records that all known edits up to `txid` are applied. hdfsd saves no image at this
        point."""
        count = txid - self._image_txid
        self.count(Phase.LOADING_EDITS, Step.TRANSACTIONS, count, count)
        self.end(Phase.LOADING_EDITS, now_ms)
        self.begin(Phase.SAVING_CHECKPOINT, now_ms)
        self.end(Phase.SAVING_CHECKPOINT, now_ms)

    def follow(self, safe_mode: SafeMode, txid: int) -> None:
        """Copies the progress of the edits, of which `txid` is the last applied one, and of safe
        mode."""
        if self._phases[Phase.LOADING_EDITS].status == "RUNNING":
            total = max(0, self.known_txid - self._image_txid)
            self.count(Phase.LOADING_EDITS, Step.TRANSACTIONS, txid - self._image_txid, total)
        tracked = self._phases[Phase.SAFEMODE]
        tracked.began_ms, tracked.ended_ms = safe_mode.began_ms, safe_mode.ended_ms
        needed = safe_mode.block_threshold
        found = min(needed, safe_mode.safe_blocks)
        tracked.steps[Step.AWAITING_REPORTED_BLOCKS] = (found, needed)

    def as_json(self, now_ms: int) -> dict[str, Any]:
        """Returns the reply of Hadoop's StartupProgressServlet."""
        first, last = self._phases[Phase.LOADING_FSIMAGE], self._phases[Phase.SAFEMODE]
        shares = [tracked.complete for tracked in self._phases.values()]
        whole = _Tracked(first.began_ms, last.ended_ms)
        return {
            "elapsedTime": whole.elapsed_ms(now_ms),
            "percentComplete": 1.0 if last.ended_ms is not None else sum(shares) / len(shares),
            "phases": [_phase(phase, self._phases[phase], now_ms) for phase in Phase],
        }


def _phase(phase: Phase, tracked: _Tracked, now_ms: int) -> dict[str, Any]:
    name, description = phase.value
    shown: dict[str, Any] = {
        "name": name,
        "desc": description,
        "status": tracked.status,
        "percentComplete": tracked.complete,
        "elapsedTime": tracked.elapsed_ms(now_ms),
    }
    if tracked.file is not None:
        shown["file"] = tracked.file
    if tracked.size is not None:
        shown["size"] = tracked.size
    shown["steps"] = [
        {
            "name": step.value[0],
            "desc": step.value[1],
            "count": count,
            "total": total,
            "percentComplete": tracked.share(count, total),
            "elapsedTime": tracked.elapsed_ms(now_ms),
        }
        for step, (count, total) in tracked.steps.items()
    ]
    return shown
