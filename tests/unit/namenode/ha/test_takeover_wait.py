"""Which calls a standby holds, and when their wait ends."""

from __future__ import annotations

import pytest

from hdfsd.namenode.ha.takeover_wait import HELD_MAX, REST_MS, PeerState, TakeoverWait, Verdict
from hdfsd.namenode.state.allowed_calls import HAState

P = PeerState


def admits(
    wait: TakeoverWait,
    retry_count: int = 1,
    *,
    held: int = 0,
    chosen: bool = False,
    txid: int = 7,
    now_ms: int = 0,
) -> bool:
    return wait.admit(retry_count, held=held, is_becoming_active=chosen, txid=txid, now_ms=now_ms)


def verdict_at(wait: TakeoverWait, now_ms: int, own: HAState = HAState.STANDBY) -> Verdict:
    return wait.decide(own, [P.GONE], is_becoming_active=False, txid=7, now_ms=now_ms)


def test_only_a_bounded_number_of_retries_is_held() -> None:
    wait = TakeoverWait(2_000, has_elections=True)
    assert [admits(wait, count) for count in (-1, 0, 1, 5)] == [False, False, True, True]
    assert admits(wait, held=HELD_MAX - 1)
    assert not admits(wait, held=HELD_MAX, chosen=True)
    assert not admits(TakeoverWait(0, has_elections=True), chosen=True)


def test_without_elections_only_the_own_transition_holds_calls() -> None:
    wait = TakeoverWait(2_000, has_elections=False)
    assert not admits(wait)
    assert admits(wait, chosen=True)


@pytest.mark.parametrize(
    ("own", "peers", "chosen", "verdict"),
    [
        (HAState.STANDBY, [P.GONE], False, Verdict.WAIT),
        (HAState.STANDBY, [P.GONE, P.NOT_ACTIVE], False, Verdict.WAIT),
        (HAState.STANDBY, [], True, Verdict.WAIT),
        (HAState.STANDBY, [P.UNKNOWN], True, Verdict.WAIT),
        (HAState.STANDBY, [P.GONE, P.ACTIVE], False, Verdict.OTHER_ACTIVE),
        (HAState.STANDBY, [P.GONE, P.UNKNOWN], False, Verdict.NO_TAKEOVER),
        (HAState.STANDBY, [], False, Verdict.NO_TAKEOVER),
        (HAState.OBSERVER, [P.GONE], False, Verdict.NO_TAKEOVER),
        (HAState.ACTIVE, [], False, Verdict.SERVE),
        (HAState.ACTIVE, [P.ACTIVE], False, Verdict.OTHER_ACTIVE),
    ],
)
def test_verdicts(own: HAState, peers: list[PeerState], chosen: bool, verdict: Verdict) -> None:
    wait = TakeoverWait(2_000, has_elections=True)
    assert admits(wait)
    assert wait.decide(own, peers, is_becoming_active=chosen, txid=7, now_ms=1_999) is verdict


def test_later_calls_do_not_prolong_the_wait_and_an_overdue_call_is_never_served() -> None:
    wait = TakeoverWait(2_000, has_elections=True)
    assert admits(wait)
    assert admits(wait, held=1, now_ms=1_500)
    assert verdict_at(wait, 2_000, HAState.ACTIVE) is Verdict.EXPIRED


def test_a_wait_in_vain_is_not_repeated_until_something_has_changed() -> None:
    wait = TakeoverWait(2_000, has_elections=True)
    assert admits(wait)
    assert verdict_at(wait, 2_000) is Verdict.EXPIRED
    assert not admits(wait, now_ms=1_999 + REST_MS)
    assert admits(wait, now_ms=2_000 + REST_MS)
    assert admits(wait, now_ms=2_001, txid=8)
    assert admits(wait, now_ms=2_001, chosen=True)
