"""A mirror's stored state, and the names and retention of its snapshots."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hdfsd.tools.mirror.state import DAY_MS, HOUR_MS, Keep, NeedsOperator, State, Step, time_of

STATE = State(source="hdfs://east/d", job="ab", is_raw=True, current_ms=5)
VERSION_1 = (
    b'{"version": 1, "source": "hdfs://east/d", "job": "ab", "is_raw": true, "last": "",'
    b' "pending": "", "step": "fill", "current_ms": 5, "promotions": 0, "is_promoted": false,'
    b' "keep": [24, 7], "problem": ""}'
)


def test_a_state_of_version_1_is_read() -> None:
    assert State.decoded(VERSION_1) == replace(STATE, step=Step.FILL)
    assert State.decoded(STATE.encoded()) == STATE


@pytest.mark.parametrize("data", [b"", b"5", b"{}", VERSION_1.replace(b": 1,", b": 2,")])
def test_another_state_is_refused(data: bytes) -> None:
    with pytest.raises(NeedsOperator, match="can't be read"):
        State.decoded(data)


def test_names_keep_their_order_when_the_clock_goes_back() -> None:
    first = STATE.next_name(DAY_MS + 7)
    assert first == "mirror-ab-19700102T000000.007Z"
    assert time_of(replace(STATE, last=first).next_name(0)) == DAY_MS + 8
    assert STATE.own(["monday", first, f"{first}-kept", first.replace("ab", "cd")]) == [first]


def kept_after(times_ms: list[int], keep: Keep) -> list[int]:
    names: list[str] = []
    for time_ms in times_ms:
        names.append(STATE.next_name(time_ms))
        names = sorted(set(names) - set(keep.expired(names)))
    return list(map(time_of, names))


def test_the_last_snapshots_of_hours_and_days_stay() -> None:
    half_hours = list(range(0, 3 * DAY_MS + 6 * HOUR_MS, HOUR_MS // 2))
    hours = [time_ms / HOUR_MS for time_ms in kept_after(half_hours, Keep(hourly=2, daily=2))]
    assert hours == [47.5, 71.5, 72, 75.5, 76.5, 77, 77.5]
    assert kept_after(half_hours, Keep(0, 0)) == half_hours[-1:]


def test_the_state_before_a_long_pause_stays() -> None:
    assert 2000 in kept_after([0, 1000, 2000, 90 * DAY_MS, 90 * DAY_MS + 1000], Keep())
