"""The delay within any interval is exact, also before a period has ended."""

from __future__ import annotations

from itertools import product

from hdfsd.base.delays import Delays


def test_every_interval_has_the_milliseconds_of_its_delays() -> None:
    delays, late = Delays(), set(range(25, 30))
    for due_ms, end_ms in ((2, 5), (5, 6), (12, 9), (14, 20)):
        delays.begin(due_ms)
        delays.end(end_ms)
        late.update(range(due_ms, end_ms))
    delays.begin(25)
    for since_ms, now_ms in product(range(30), repeat=2):
        assert delays.between(since_ms, now_ms) == len(late.intersection(range(since_ms, now_ms)))


def test_only_the_latest_periods_are_kept() -> None:
    delays = Delays(kept=2)
    for due_ms in range(0, 100, 10):
        delays.begin(due_ms)
        delays.end(due_ms + 3)
    assert delays.between(0, 100) == 6
