"""The rule for stuck connections, on the course of a connection's state over time."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from hdfsd.protocol.transfer.stuck_links import LinkState, StuckLinkRule

REPEATS_MS = (200, 600, 1_400, 3_000, 6_200, 12_600, 25_400, 51_000)
END_MS = 50_000


def reset_ms(state_at: Callable[[int], LinkState], back_ms: int, awaits: bool = True) -> int | None:
    rule, now_ms = StuckLinkRule(), 0
    while now_ms < END_MS:
        answered = rule.wants_probe and now_ms >= back_ms
        now_ms += rule.pause_ms
        if rule.is_stuck(state_at(now_ms), now_ms, probe_answered=answered, awaits_reply=awaits):
            return now_ms
    return None


def lost_request(back_ms: int) -> Callable[[int], LinkState]:
    arrival_ms = min(ms for ms in REPEATS_MS if ms >= back_ms)
    return lambda now: (
        LinkState(sum(ms <= now for ms in REPEATS_MS), 0, now, now)
        if now < arrival_ms
        else LinkState()
    )


def no_reply(back_ms: int) -> Callable[[int], LinkState]:
    return lambda now: (
        LinkState(0, now // 1000, now, now) if now < back_ms else LinkState(0, 0, now % 1000, now)
    )


@pytest.mark.parametrize("course", [lost_request, no_reply])
@pytest.mark.parametrize("back_ms", [4_000, 7_000, 29_000])
def test_a_stuck_link_is_reset_soon_after_the_return(
    course: Callable[[int], Callable[[int], LinkState]], back_ms: int
) -> None:
    assert back_ms < (reset_ms(course(back_ms), back_ms) or 0) <= back_ms + 1_000


@pytest.mark.parametrize("back_ms", [100, 1_500, 3_000, 6_000, END_MS])
def test_a_link_stays_if_tcp_repeats_soon_or_the_peer_is_still_away(back_ms: int) -> None:
    assert reset_ms(lost_request(back_ms), back_ms) is None


def test_an_idle_link_survives_a_long_absence() -> None:
    assert reset_ms(no_reply(29_000), 29_000, awaits=False) is None


def test_a_slow_call_survives_a_short_pause() -> None:
    assert reset_ms(no_reply(3_000), 3_000) is None


def test_a_peer_that_does_not_read_keeps_its_link() -> None:
    assert reset_ms(lambda now: LinkState(0, 1, now, now), 0) is None
