"""Core. Records a controller's last failovers step by step, and its recent events.

Durations come from the monotonic clock. The wall clock is used only for start times, so a jump of
the wall clock affects only those.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field
from typing import Any

from hdfsd.failover.elector import ElectionState, ElectionStep, EventKind

FAILOVERS_MAX = 20
NEWS_MAX = 100
HEALTH_CHANGES_MAX = 50
STEPS_MAX = 50
TEXT_CHARS_MAX = 1000

TAKING_OVER = frozenset(
    {
        ElectionState.READING,
        ElectionState.FENCING,
        ElectionState.CLAIMING,
        ElectionState.PROMOTING,
        ElectionState.PROMOTING_BLIND,
    }
)
"""The states after the election is won and before the NameNode is active."""
KEEPING_LOCK = TAKING_OVER - {ElectionState.FENCING} | {
    ElectionState.ACTIVE,
    ElectionState.NEUTRAL,
    ElectionState.LOOKING,
}
"""The states that the holder passes when its connection to the lock service is lost and returns."""
LOCK_FREED = "the lock was freed: its holder gave it up, or its session ended"
LOCK_FOUND_FREE = "the lock was free when this controller checked it"
LOCK_FOUND_OURS = "this controller held the lock already"
LOCK_SEIZED = "the lock was taken from its holder"


def with_reason(cause: str, reason: str) -> str:
    """Replaces the state of the lock in a failover's cause with the reason for that state. The
    cause of a requested failover stays as it is."""
    for lock in (LOCK_FREED, LOCK_FOUND_FREE, LOCK_FOUND_OURS, LOCK_SEIZED):
        if cause.startswith(lock):
            return reason + cause.removeprefix(lock)
    return cause


@dataclass(frozen=True, slots=True)
class Moment:
    """The current time on both clocks."""

    now_ms: int
    wall_ms: int


@dataclass(frozen=True, slots=True)
class TimelineStep:
    name: str
    millis: int
    """The time since the previous step."""
    detail: str

    def describe(self) -> str:
        return f"{self.name} {self.millis} ms" + (f" ({self.detail})" if self.detail else "")


@dataclass(slots=True)
class Failover:
    """One attempt to make the local NameNode active."""

    cause: str
    began: Moment
    steps: list[TimelineStep] = field(default_factory=list)
    millis: int = 0
    """The total time of the steps so far."""
    outcome: str = ""
    succeeded: bool | None = None
    """Whether the NameNode became active; None while the failover is running."""
    namenode: str = ""
    """The NameNode's own record: its steps and the last transaction."""
    former: str = ""
    """The id of the NameNode that was fenced; "" if none was."""
    former_ended_by: str = ""
    """The cause of that NameNode's end; "" if it is unknown."""

    def describe(self) -> str:
        """Describes the failover in one line, for the log."""
        how = {True: "became active", False: "did not become active", None: "has not finished"}
        parts = "; ".join(step.describe() for step in self.steps)
        outcome = f": {self.outcome}" if self.outcome else ""
        verdict = how[self.succeeded]
        return f"{verdict} in {self.millis} ms{outcome}. Cause: {self.cause}. Steps: {parts}"

    def as_json(self) -> dict[str, Any]:
        return {
            "cause": self.cause,
            "began_wall_ms": self.began.wall_ms,
            "millis": self.millis,
            "succeeded": self.succeeded,
            "outcome": self.outcome,
            "namenode_record": self.namenode,
            "former": self.former,
            "former_ended_by": self.former_ended_by,
            "steps": [
                {"step": step.name, "millis": step.millis, "detail": step.detail}
                for step in self.steps
            ],
        }


class Timeline:
    """A bounded record of one controller's last failovers and events."""

    def __init__(self) -> None:
        self.failovers: deque[Failover] = deque(maxlen=FAILOVERS_MAX)
        self._news: deque[tuple[int, str]] = deque(maxlen=NEWS_MAX)
        self._health: deque[tuple[int, str, str]] = deque(maxlen=HEALTH_CHANGES_MAX)
        self._current: Failover | None = None
        self._lock_free_since: tuple[Moment, str] | None = None
        """When and why the lock became free; None while it is held."""
        self._has_kept_lock = False
        """Whether the local NameNode was made active, and its session has held the lock since."""
        self.request = ""
        """Who requested the next failover; "" if it was not requested."""

    @property
    def current(self) -> Failover | None:
        """The failover that is running."""
        return self._current

    def begin(self, cause: str, now: Moment) -> None:
        """Starts a failover. A failover that is still running counts as failed."""
        self.end("another failover began", now, succeeded=False)
        self._current = Failover(_clipped(cause), now)
        self.failovers.append(self._current)

    def add_cause(self, cause: str) -> None:
        """Adds details to the cause of the current failover."""
        if self._current is not None:
            self._current.cause = _clipped(f"{self._current.cause}; {cause}")

    def add_former(self, namenode: str, ended_by: str) -> None:
        """Records which NameNode the current failover replaces, and what happened to it."""
        current = self._current
        if current is not None:
            current.former, current.former_ended_by = namenode, _clipped(ended_by)
            if ended_by:
                current.cause = _clipped(with_reason(current.cause, ended_by))

    def step(self, name: str, now: Moment, detail: str = "") -> None:
        """Adds a step that took the time since the previous one."""
        current = self._current
        if current is None or len(current.steps) >= STEPS_MAX:
            return
        total_ms = now.now_ms - current.began.now_ms
        current.steps.append(TimelineStep(name, total_ms - current.millis, _clipped(detail)))
        current.millis = total_ms

    def end(self, outcome: str, now: Moment, *, succeeded: bool) -> Failover | None:
        """Ends the current failover and returns it, or returns None if no failover is running."""
        ended, self._current = self._current, None
        if ended is not None:
            ended.outcome, ended.succeeded = _clipped(outcome), succeeded
            ended.millis = now.now_ms - ended.began.now_ms
        return ended

    def add_election_step(self, turn: ElectionStep, now: Moment) -> Failover | None:
        """Records a step of the election; returns the failover that ended with it, if any."""
        self.note(f"election: {turn.reason}", now)
        if self._has_kept_lock and turn.after in KEEPING_LOCK:
            return None  # A claim that is repeated after a lost connection is no failover.
        self._has_kept_lock = turn.kind is EventKind.PROMOTED
        if turn.kind is EventKind.LOCK_CHANGED:
            self._lock_free_since = (now, LOCK_FREED)
        elif turn.kind is EventKind.HOLDER_LOST:
            self._lock_free_since = (now, f"{LOCK_SEIZED}; {turn.detail}")
        elif turn.after is ElectionState.CONTENDING and self._lock_free_since is None:
            self._lock_free_since = (now, LOCK_FOUND_FREE)
        elif turn.after in (ElectionState.STANDBY, ElectionState.ACTIVE):
            self._lock_free_since = None
        if turn.after is ElectionState.READING:
            began, cause = self._lock_free_since or (now, LOCK_FOUND_OURS)
            self.begin(self.request or cause, began)
            self.request = ""
        self.step(turn.kind.value, now, turn.detail)
        if self._current is None or turn.after in TAKING_OVER:
            return None
        succeeded = turn.kind is EventKind.PROMOTED
        return self.end(turn.detail or turn.kind.value, now, succeeded=succeeded)

    def note(self, text: str, now: Moment) -> None:
        """Records an event that may matter later, such as a change of health."""
        self._news.append((now.wall_ms, _clipped(text)))

    def health_changed(self, state: str, reason: str, now: Moment) -> None:
        """Records the state that the local NameNode seems to have now."""
        self._health.append((now.wall_ms, state, _clipped(reason)))

    def as_json(self) -> dict[str, Any]:
        return {
            "failovers": [failover.as_json() for failover in self.failovers],
            "news": [{"wall_ms": wall_ms, "what": text} for wall_ms, text in self._news],
            "health_changes": [
                {"wall_ms": wall_ms, "state": state, "reason": reason}
                for wall_ms, state, reason in self._health
            ],
        }


def _clipped(text: str) -> str:
    return text if len(text) <= TEXT_CHARS_MAX else f"{text[: TEXT_CHARS_MAX - 1]}…"
