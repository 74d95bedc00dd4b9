"""Core. The retry policy for failed calls to the NameNodes of a nameservice, as a table.

Source: Hadoop's RetryPolicies.FailoverOnNetworkExceptionRetry and RetryUtils.

A client of an HA nameservice tries another NameNode after a StandbyException, or if no connection
was made. If the call may have been executed, it does so only for an idempotent or at-most-once
method, or after an EOFException. Without HA, a client retries only the connection, and gives up at
once if the host is unknown.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from enum import Enum

from hdfsd.base.errors import (
    AccessControl,
    ConnectFailed,
    HdfsdError,
    HostUnknown,
    InvalidToken,
    ObserverRetryOnActive,
    OutcomeUnknown,
    RemoteFault,
    RetriableError,
    StandbyError,
    WrongPort,
)
from hdfsd.base.ports.randomness import Dice
from hdfsd.protocol.wire.services import RetryClass


class Action(Enum):
    FAIL = "fail"
    RETRY_HERE = "retry here"
    """Ask the same server again after a delay."""
    FAIL_OVER = "fail over"
    """Ask the next server, with the same call id if the call may have happened."""


@dataclass(frozen=True, slots=True)
class Decision:
    action: Action
    reason: str


RULES: Mapping[type[Exception], tuple[Action, str]] = {
    StandbyError: (Action.FAIL_OVER, "the server is not active"),
    ObserverRetryOnActive: (Action.FAIL_OVER, "the observer sends this call to the active"),
    ConnectFailed: (Action.FAIL_OVER, "nothing was sent"),
    HostUnknown: (Action.FAIL_OVER, "the host of another server may be known"),
    WrongPort: (Action.FAIL_OVER, "the port of another server may be right"),
    RetriableError: (Action.RETRY_HERE, "the server requests a retry"),
    AccessControl: (Action.FAIL, "permission is denied everywhere"),
    InvalidToken: (Action.FAIL, "the token is refused everywhere"),
}
"""The action and its reason for each error class. These rules apply to every method."""


def decide(error: Exception, retry: RetryClass) -> Decision:
    """Decides what to do with a call of this retry class that ended in `error`."""
    rule = RULES.get(type(error))
    if rule is not None:
        return Decision(*rule)
    if isinstance(error, OutcomeUnknown):
        if retry is RetryClass.NONE:
            return Decision(Action.FAIL, "it may have happened, and must not happen twice")
        return Decision(Action.FAIL_OVER, f"it may have happened, and is {retry.value}")
    if isinstance(error, RemoteFault):
        return Decision(Action.FAIL, "the server has answered")
    return Decision(Action.FAIL, "not an error of the network")


def is_answer(error: Exception, retry: RetryClass) -> bool:
    """Returns whether the server accepts such calls and failed this one: another server would not
    help."""
    return isinstance(error, RemoteFault) and decide(error, retry).action is Action.FAIL


def decisive_error(errors: Sequence[HdfsdError], retry: RetryClass) -> HdfsdError:
    """Returns the error that decides what to do after several servers were asked at once: one that
    ends the call, otherwise one that asks for a retry on the same server, otherwise any error."""
    return min(errors, key=lambda error: _WEIGHTS.index(decide(error, retry).action))


_WEIGHTS = (Action.FAIL, Action.RETRY_HERE, Action.FAIL_OVER)


@dataclass(frozen=True, slots=True)
class Backoff:
    """The values of dfs.client.failover.sleep.base.millis and .max.millis, and of max.attempts."""

    base_ms: int = 500
    max_ms: int = 15_000
    attempts_max: int = 15


def delay_ms(backoff: Backoff, failovers: int, dice: Dice) -> int:
    """Returns how long to wait before the next failover; the first one happens at once.

    The delay grows exponentially, with a random factor from 0.5 to 1.5, so that clients do not
    return all at once.
    """
    if failovers == 0:
        return 0
    exponential = min(backoff.base_ms << min(failovers, 32), backoff.max_ms)
    return int(exponential * (0.5 + dice.fraction()))
