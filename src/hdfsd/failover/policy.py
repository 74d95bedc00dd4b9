"""Core. Decides whether the local NameNode should take part in the election, and why.

The NameNode must be healthy, and in the HA state that the election gave it. After it has ceded,
which means that it gave way to another NameNode on request, it stays out for a time (the hold).
Source: Hadoop's ZKFailoverController.recheckElectability and verifyChangedServiceState.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum

from hdfsd.failover.health import HealthState

HOLD_AFTER_MISMATCH_MS = 1000
"""How long a node stays out of the election after an unexpected change of its state (as in
verifyChangedServiceState)."""
INELIGIBLE = "hdfsd.ha.election.eligible=false"


class ServiceState(Enum):
    """The HA state of a NameNode (HAServiceProtocol.HAServiceState); the values are the numbers on
    the wire."""

    INITIALIZING = 0
    ACTIVE = 1
    STANDBY = 2
    OBSERVER = 3


class PolicyAction(Enum):
    JOIN = "join the election"
    QUIT = "quit the election"
    QUIT_FENCED = "quit the election and be fenced by the next active node"
    WAIT = "stay out of the election for now"
    NOTHING = "change nothing"


@dataclass(frozen=True, slots=True)
class PolicyDecision:
    action: PolicyAction
    reason: str
    wait_ms: int = 0
    """The time until the next check, if the action is WAIT."""


_H, _A = HealthState, PolicyAction

ELECTABILITY: Mapping[HealthState, tuple[PolicyAction, str]] = {
    _H.INITIALIZING: (_A.QUIT, "its health is not known yet"),
    _H.SERVICE_HEALTHY: (_A.JOIN, "it is healthy"),
    _H.SERVICE_UNHEALTHY: (_A.QUIT_FENCED, "it is unhealthy"),
    _H.SERVICE_NOT_RESPONDING: (_A.QUIT_FENCED, "it does not respond"),
}
"""The consequence of each health state, if no other rule applies."""


class Policy:
    """The controller's information about its NameNode, and the decisions that follow."""

    def __init__(self, *, eligible: bool = True) -> None:
        """Creates a policy. `eligible` is False if the configuration excludes the NameNode from
        every election."""
        self.eligible = eligible
        self.health = HealthState.INITIALIZING
        self.expected = ServiceState.INITIALIZING
        """The HA state that the election last gave the NameNode; INITIALIZING if it gave none."""
        self._hold_until_ms = 0
        self._mismatches = 0
        self._left_for_mismatch = False

    def health_changed(self, health: HealthState, now_ms: int) -> PolicyDecision:
        self.health = health
        return self.recheck(now_ms)

    def became(self, state: ServiceState) -> None:
        """Records that the election has put the NameNode into this state, or tried to."""
        self.expected = state
        self._mismatches = 0

    def ceded(self, hold_ms: int, now_ms: int) -> None:
        """Records that the NameNode leaves the election for `hold_ms`, so that another node can win
        it."""
        self._hold_until_ms = now_ms + hold_ms
        self.expected = ServiceState.INITIALIZING

    def hold_ended(self, now_ms: int) -> PolicyDecision:
        """Ends the hold because another controller allows it (cedeActive with a time of 0 or
        less)."""
        self._hold_until_ms = now_ms
        return self.recheck(now_ms)

    def recheck(self, now_ms: int) -> PolicyDecision:
        """Decides whether the NameNode should be in the election."""
        remaining_ms = self._hold_until_ms - now_ms
        if remaining_ms > 0:
            return PolicyDecision(
                _A.WAIT, f"it has ceded, with {remaining_ms} ms left", remaining_ms
            )
        action, reason = ELECTABILITY[self.health]
        if action is _A.JOIN:
            self._left_for_mismatch = False
            if not self.eligible:
                return PolicyDecision(_A.NOTHING, f"{INELIGIBLE}: it is never elected")
            if self.expected is ServiceState.OBSERVER:
                return PolicyDecision(_A.NOTHING, "it is an observer, which is never elected")
        else:
            self.expected = ServiceState.INITIALIZING
        return PolicyDecision(action, reason)

    def state_reported(self, reported: ServiceState, now_ms: int) -> PolicyDecision:
        """Handles the state that the NameNode reports. Two unexpected reports in a row mean that an
        operator or a restart has changed it, so it leaves the election for a while."""
        if reported is ServiceState.OBSERVER and self.expected is not ServiceState.OBSERVER:
            # An observer is never elected. Hadoop would elect one that became an observer before
            # its controller started.
            self.expected = reported
            return PolicyDecision(_A.QUIT_FENCED, "it is an observer, which is never elected")
        if self.expected is ServiceState.INITIALIZING:
            if self._left_for_mismatch:
                return self.recheck(now_ms)
            return PolicyDecision(_A.NOTHING, "the election has not given it a state")
        if reported is self.expected:
            self._mismatches = 0
            return PolicyDecision(_A.NOTHING, f"it is {reported.name} as expected")
        if self._mismatches == 0:
            self._mismatches = 1
            return PolicyDecision(
                _A.NOTHING, f"it reports {reported.name}: a transition may be running"
            )
        reason = f"it is {reported.name} where {self.expected.name} was expected"
        self.ceded(HOLD_AFTER_MISMATCH_MS, now_ms)
        self._mismatches = 0
        self._left_for_mismatch = True
        return PolicyDecision(_A.QUIT_FENCED, reason)

    def hold_ms(self, now_ms: int) -> int:
        """Returns how much longer the NameNode stays out of the election after ceding."""
        return max(0, self._hold_until_ms - now_ms)

    def describe(self, now_ms: int) -> str:
        """Describes the policy's state in one line, for scenarios and status pages."""
        hold_ms = self.hold_ms(now_ms)
        return f"health {self.health.value}, expected {self.expected.name}, hold {hold_ms} ms"
