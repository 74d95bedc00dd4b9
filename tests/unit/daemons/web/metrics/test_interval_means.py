"""Averages of what happened since the last reading."""

from __future__ import annotations

from hdfsd.daemons.web.metrics.interval_means import INTERVAL_MS, IntervalMeans


def test_only_new_events_count() -> None:
    means, now_ms = IntervalMeans(), 0
    assert means.mean("a", 10, 100.0, now_ms) == 10.0
    now_ms += INTERVAL_MS
    assert means.mean("a", 12, 104.0, now_ms) == 2.0


def test_an_average_stays_while_nothing_happens() -> None:
    means = IntervalMeans()
    means.mean("a", 10, 100.0, 0)
    assert means.mean("a", 10, 100.0, 5 * INTERVAL_MS) == 10.0
    assert means.mean("b", 0, 0.0, 0) == 0.0


def test_two_readers_get_the_same() -> None:
    means = IntervalMeans()
    assert means.mean("a", 10, 100.0, 0) == means.mean("a", 99, 100.0, INTERVAL_MS - 1)


def test_rates() -> None:
    means = IntervalMeans()
    assert means.per_second("a", 500, 0) == 0.0
    assert means.per_second("a", 700, 2 * INTERVAL_MS) == 10.0
