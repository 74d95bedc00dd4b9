"""A call is slow only in comparison with enough others."""

from __future__ import annotations

from hdfsd.protocol.rpc.scheduling.slow_calls import SAMPLES_MAX, SAMPLES_MIN, SlowCalls

MS = 1_000_000


def after_usual_calls(threshold_ms: int, count: int) -> SlowCalls:
    """Returns statistics with a mean of 2 ms and a deviation of 1 ms."""
    calls = SlowCalls(threshold_ms)
    assert not any(calls.is_slow((1 + number % 2 * 2) * MS) for number in range(count))
    return calls


def test_a_call_is_slow_beyond_three_deviations_and_the_threshold() -> None:
    assert not after_usual_calls(0, SAMPLES_MIN - 1).is_slow(1000 * MS)
    assert not after_usual_calls(0, SAMPLES_MIN).is_slow(5 * MS)
    assert after_usual_calls(0, SAMPLES_MIN).is_slow(5 * MS + 1)
    assert not after_usual_calls(10, SAMPLES_MIN).is_slow(10 * MS)
    assert after_usual_calls(0, SAMPLES_MAX + 10).is_slow(6 * MS)
