from __future__ import annotations

import pytest

from hdfsd.failover.health import HealthState
from hdfsd.failover.policy import (
    ELECTABILITY,
    HOLD_AFTER_MISMATCH_MS,
    Policy,
    PolicyAction,
    PolicyDecision,
    ServiceState,
)

HEALTHY = HealthState.SERVICE_HEALTHY


def policy(expected: ServiceState = ServiceState.INITIALIZING) -> Policy:
    made = Policy()
    made.health_changed(HEALTHY, 0)
    made.became(expected)
    return made


@pytest.mark.parametrize(
    ("health", "action", "reason"),
    [
        (HealthState.INITIALIZING, PolicyAction.QUIT, "its health is not known yet"),
        (HealthState.SERVICE_HEALTHY, PolicyAction.JOIN, "it is healthy"),
        (HealthState.SERVICE_UNHEALTHY, PolicyAction.QUIT_FENCED, "it is unhealthy"),
        (HealthState.SERVICE_NOT_RESPONDING, PolicyAction.QUIT_FENCED, "it does not respond"),
    ],
)
@pytest.mark.parametrize("expected", list(ServiceState), ids=lambda s: s.name)
def test_health_decides(
    health: HealthState, action: PolicyAction, reason: str, expected: ServiceState
) -> None:
    made = policy(expected)
    decision = made.health_changed(health, 5)
    if (action, expected) == (PolicyAction.JOIN, ServiceState.OBSERVER):
        assert decision.action is PolicyAction.NOTHING
        assert "observer" in decision.reason
    else:
        assert decision == PolicyDecision(action, reason)
    if action is not PolicyAction.JOIN:
        assert made.expected is ServiceState.INITIALIZING


def test_every_health_is_decided() -> None:
    assert set(ELECTABILITY) == set(HealthState)


@pytest.mark.parametrize("health", list(HealthState), ids=lambda h: h.name)
def test_a_hold_outweighs_health(health: HealthState) -> None:
    made = policy()
    made.ceded(10_000, 100)
    decision = made.health_changed(health, 4_100)
    assert decision == PolicyDecision(PolicyAction.WAIT, "it has ceded, with 6000 ms left", 6_000)
    assert made.describe(4_100) == f"health {health.value}, expected INITIALIZING, hold 6000 ms"
    assert made.recheck(10_100).action is ELECTABILITY[health][0]


def test_a_hold_ends_on_request() -> None:
    made = policy()
    made.ceded(10_000, 100)
    assert made.hold_ended(200).action is PolicyAction.JOIN


@pytest.mark.parametrize("expected", [ServiceState.ACTIVE, ServiceState.STANDBY])
def test_the_expected_state_changes_nothing(expected: ServiceState) -> None:
    decision = policy(expected).state_reported(expected, 0)
    assert decision == PolicyDecision(PolicyAction.NOTHING, f"it is {expected.name} as expected")


def test_an_unexpected_state_twice_in_a_row_was_set_by_an_operator() -> None:
    made = policy(ServiceState.ACTIVE)
    once = made.state_reported(ServiceState.STANDBY, 0)
    assert once == PolicyDecision(
        PolicyAction.NOTHING, "it reports STANDBY: a transition may be running"
    )
    assert made.state_reported(ServiceState.ACTIVE, 1).action is PolicyAction.NOTHING
    assert made.state_reported(ServiceState.STANDBY, 2).action is PolicyAction.NOTHING
    twice = made.state_reported(ServiceState.STANDBY, 3)
    assert twice == PolicyDecision(
        PolicyAction.QUIT_FENCED, "it is STANDBY where ACTIVE was expected"
    )
    waiting = made.state_reported(ServiceState.STANDBY, 4)
    assert (waiting.action, waiting.wait_ms) == (PolicyAction.WAIT, HOLD_AFTER_MISMATCH_MS - 1)
    back = made.state_reported(ServiceState.STANDBY, 3 + HOLD_AFTER_MISMATCH_MS)
    assert back.action is PolicyAction.JOIN
    assert made.state_reported(ServiceState.STANDBY, 2000).action is PolicyAction.NOTHING


def test_a_new_election_result_forgets_a_mismatch() -> None:
    made = policy(ServiceState.ACTIVE)
    made.state_reported(ServiceState.STANDBY, 0)
    made.became(ServiceState.ACTIVE)
    assert made.state_reported(ServiceState.STANDBY, 1).action is PolicyAction.NOTHING


def test_nothing_is_expected_outside_the_election() -> None:
    for state in set(ServiceState) - {ServiceState.OBSERVER}:
        assert policy().state_reported(state, 0).action is PolicyAction.NOTHING


def test_an_observer_leaves_and_comes_back_as_standby() -> None:
    made = policy(ServiceState.STANDBY)
    left = made.state_reported(ServiceState.OBSERVER, 0)
    assert left.action is PolicyAction.QUIT_FENCED
    assert "observer" in left.reason
    assert made.state_reported(ServiceState.OBSERVER, 1).action is PolicyAction.NOTHING
    assert made.recheck(2).action is PolicyAction.NOTHING
    made.state_reported(ServiceState.STANDBY, 3)
    assert made.state_reported(ServiceState.STANDBY, 4).action is PolicyAction.QUIT_FENCED
    assert made.recheck(4 + HOLD_AFTER_MISMATCH_MS).action is PolicyAction.JOIN


def test_a_namenode_that_is_an_observer_from_the_start_does_not_join() -> None:
    """Hadoop would elect it: its controller ignores states reported before the first election."""
    made = policy()
    made.state_reported(ServiceState.OBSERVER, 0)
    joined = made.health_changed(HealthState.SERVICE_HEALTHY, 0)
    assert joined == PolicyDecision(
        PolicyAction.NOTHING, "it is an observer, which is never elected"
    )
    made.health_changed(HealthState.SERVICE_NOT_RESPONDING, 1)
    made.state_reported(ServiceState.OBSERVER, 2)
    assert made.health_changed(HealthState.SERVICE_HEALTHY, 2).action is PolicyAction.NOTHING


@pytest.mark.parametrize("reported", list(ServiceState))
def test_an_ineligible_namenode_never_joins(reported: ServiceState) -> None:
    made = Policy(eligible=False)
    for now_ms in range(3):
        assert made.state_reported(reported, now_ms).action is not PolicyAction.JOIN
        decision = made.health_changed(HealthState.SERVICE_HEALTHY, now_ms)
        assert decision.action is PolicyAction.NOTHING
    assert Policy(eligible=False).health_changed(HealthState.SERVICE_HEALTHY, 0) == PolicyDecision(
        PolicyAction.NOTHING, "hdfsd.ha.election.eligible=false: it is never elected"
    )
    made.ceded(1000, 10)
    assert made.recheck(11).action is PolicyAction.WAIT
    assert made.recheck(1010).action is PolicyAction.NOTHING


def test_a_hold_lasts_to_its_last_millisecond() -> None:
    made = Policy()
    assert made.health_changed(HEALTHY, 0).wait_ms == 0
    made.ceded(7, 3)
    for now_ms, left_ms in ((3, 7), (9, 1), (10, 0), (11, 0)):
        assert made.hold_ms(now_ms) == made.recheck(now_ms).wait_ms == left_ms
