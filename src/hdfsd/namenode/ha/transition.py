"""Core. The steps of each change of a NameNode's HA state, with reasons. Enforces P2, P4, P5.

The driver (namenode.ha.lifecycle) executes the steps in this order and times each of them. Only
this table defines what a transition consists of.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum
from typing import Any

from hdfsd.base.errors import ServiceFailed
from hdfsd.namenode.state.allowed_calls import HAState


class Step(Enum):
    """A step of a transition. Each value describes the step, followed by the reason for it or for
    its position."""

    STOP_TAILING = "stop tailing: only the catch-up may apply edits"
    CLAIM_EPOCH = "new epoch on a majority and recovery: no older writer can add a transaction"
    CATCH_UP = "replay to the last transaction: acknowledged writes must be visible (P4)"
    CLOSE_LOCAL = (
        "finalize segments that an earlier process left open in the local edits directories"
    )
    """This takes a while for a large segment, so a standby does it at its start already."""
    AWAIT_PREDECESSOR = "wait until no former active NameNode answers reads (P2)"
    OPEN_SEGMENT = "start a segment for the transactions of this NameNode"
    RENEW_LEASES = "renew all leases: no writer may lose its file because of a failover"
    CLAIM_BLOCKS = "process queued reports; storages are stale until their next full report (P5)"
    SERVE = "start the monitors of an active NameNode, then accept all calls"

    REFUSE = "refuse new calls: clients try the other NameNode"
    STOP_MONITORS = "stop the monitors: DataNodes get no more commands"
    DRAIN = "flush and end the segment: the journal has every acknowledged transaction"
    DROP_BLOCK_COMMANDS = (
        "drop pending replications and deletions: the next active decides about them"
    )
    TAIL = "follow the journal"

    END_CHECKPOINTS = "stop checkpoints: an observer spends its time on reads"
    FAIL_WAITING_READS = "fail reads that wait for a transaction: clients try another NameNode"
    CHECKPOINT = "start checkpoints again"


TO_ACTIVE = (
    Step.STOP_TAILING,
    Step.CLAIM_EPOCH,
    Step.CATCH_UP,
    Step.CLOSE_LOCAL,
    Step.AWAIT_PREDECESSOR,
    Step.OPEN_SEGMENT,
    Step.RENEW_LEASES,
    Step.CLAIM_BLOCKS,
    Step.SERVE,
)
TO_STANDBY = (
    Step.REFUSE,
    Step.STOP_MONITORS,
    Step.DRAIN,
    Step.DROP_BLOCK_COMMANDS,
    Step.TAIL,
)

TRANSITIONS: Mapping[tuple[HAState, HAState], tuple[Step, ...]] = {
    (HAState.STANDBY, HAState.ACTIVE): TO_ACTIVE,
    (HAState.ACTIVE, HAState.STANDBY): TO_STANDBY,
    (HAState.INITIALIZING, HAState.STANDBY): (Step.CLOSE_LOCAL, Step.TAIL),
    (HAState.INITIALIZING, HAState.ACTIVE): TO_ACTIVE,
    (HAState.STANDBY, HAState.OBSERVER): (Step.END_CHECKPOINTS,),
    (HAState.OBSERVER, HAState.STANDBY): (Step.FAIL_WAITING_READS, Step.CHECKPOINT),
    (HAState.ACTIVE, HAState.ACTIVE): (),
    (HAState.STANDBY, HAState.STANDBY): (),
    (HAState.OBSERVER, HAState.OBSERVER): (),
}
"""The steps from each state to another. Pairs that are missing are not allowed. INITIALIZING to
ACTIVE is for a NameNode without HA."""


def steps(current: HAState, wanted: HAState) -> tuple[Step, ...]:
    """Returns the steps between two states. Raises ServiceFailed for a pair that is not allowed."""
    try:
        return TRANSITIONS[current, wanted]
    except KeyError:
        raise ServiceFailed(
            f"Cannot transition from '{current.value}' to '{wanted.value}'"
        ) from None


@dataclass(frozen=True, slots=True)
class StepRecord:
    """One executed step, for the log, /jmx and the timeline."""

    step: Step
    millis: int


@dataclass(frozen=True, slots=True)
class TransitionRecord:
    """One executed transition."""

    source: HAState
    target: HAState
    wall_ms: int
    """The time at which the transition began, in milliseconds since 1970."""
    steps: tuple[StepRecord, ...]
    last_txid: int
    replayed_txns: int | None = None
    """The number of transactions that CATCH_UP had to apply after the request to become active;
    None without CATCH_UP."""

    @property
    def millis(self) -> int:
        return sum(record.millis for record in self.steps)

    def describe(self) -> str:
        """Returns a line such as `standby → active in 12 ms at txid 4711, 3 replayed: stop tailing
        0, …`."""
        parts = ", ".join(f"{r.step.name.lower()} {r.millis}" for r in self.steps)
        replayed = "" if self.replayed_txns is None else f", {self.replayed_txns} replayed"
        return (
            f"{self.source.value} → {self.target.value} in {self.millis} ms"
            f" at txid {self.last_txid}{replayed}: {parts}"
        )

    def as_json(self) -> dict[str, Any]:
        return {
            "from": self.source.value,
            "to": self.target.value,
            "began_wall_ms": self.wall_ms,
            "millis": self.millis,
            "last_txid": self.last_txid,
            "replayed_txns": self.replayed_txns,
            "steps": [
                {"step": r.step.name.lower(), "millis": r.millis, "why": r.step.value}
                for r in self.steps
            ],
        }
