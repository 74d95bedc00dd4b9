"""Driver. Logs and records what happens to one failover controller, for operators."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass

from hdfsd.base.errors import HdfsdError
from hdfsd.base.ports.clock import Clock
from hdfsd.failover.elector import ElectionStep
from hdfsd.failover.fence.fencing import FenceAttempt
from hdfsd.failover.timeline import Failover, Moment, Timeline

log = logging.getLogger(__name__)

CLIENTS_FIRST_S = 0.02
"""How long the controller waits before it asks a newly active NameNode for its record, so that
waiting clients are served first."""


@dataclass(frozen=True, slots=True)
class Attempt:
    """The last attempt of this controller to make its NameNode active."""

    number: int
    succeeded: bool
    status: str


@dataclass(frozen=True, slots=True)
class StateChange:
    """When and why the current state was entered."""

    wall_ms: int
    reason: str


class History:
    """The last attempt, the last changes of health and election state, and the timeline."""

    def __init__(self, name: str, clock: Clock, election_reason: str) -> None:
        """Creates an empty history. `name` is that of the local NameNode."""
        self._name = name
        self._clock = clock
        self.timeline = Timeline()
        self.attempt = Attempt(0, False, "")
        self.health = StateChange(clock.wall_ms(), "the controller has just started")
        self.election = StateChange(clock.wall_ms(), election_reason or self.health.reason)
        self._changed = asyncio.Event()
        """An event that is set and replaced after every attempt and every change of health or
        election state."""

    def note(self, text: str) -> None:
        """Logs and records an event."""
        log.info("%s: %s", self._name, text)
        self.timeline.note(text, self._moment())

    def health_changed(self, state: str, reason: str) -> None:
        self.health = StateChange(self._clock.wall_ms(), reason)
        self.timeline.health_changed(state, reason, self._moment())
        self.note(f"the NameNode's health is now {state}: {reason}")

    def election_changed(self, turn: ElectionStep) -> Failover | None:
        """Returns the failover that ended with this step of the election, if any."""
        now = self._moment()
        if turn.before is not turn.after:
            self.election = StateChange(now.wall_ms, turn.reason)
            self.announce()
        ended = self.timeline.add_election_step(turn, now)
        if ended is not None:
            log.info("failover: %s %s", self._name, ended.describe())
        return ended

    async def add_namenode_record(
        self, failover: Failover, transitions: Callable[[], Awaitable[Sequence[str]]]
    ) -> None:
        """Adds the NameNode's own record of its last transition."""
        await asyncio.sleep(CLIENTS_FIRST_S)
        try:
            found = await transitions()
        except HdfsdError as error:
            log.info("%s: its own record of the failover can't be read: %s", self._name, error)
            return
        if found:
            failover.namenode = found[-1]
            log.info("failover: %s reports: %s", self._name, failover.namenode)

    def fencing_tried(self, attempt: FenceAttempt) -> None:
        outcome = "done" if attempt.succeeded else "failed"
        detail = f"{outcome}: {attempt.detail}" if attempt.detail else outcome
        self.timeline.step(f"fencing of {attempt.node}: {attempt.method}", self._moment(), detail)

    def attempt_ended(self, *, succeeded: bool, status: str) -> None:
        self.attempt = Attempt(self.attempt.number + 1, succeeded, status)
        self.announce()

    def announce(self) -> None:
        """Wakes the callers of `next_change`."""
        self._changed.set()
        self._changed = asyncio.Event()

    async def next_change(self) -> None:
        """Waits for the next attempt, or the next change of health or election state."""
        await self._changed.wait()

    def _moment(self) -> Moment:
        return Moment(self._clock.now_ms(), self._clock.wall_ms())
