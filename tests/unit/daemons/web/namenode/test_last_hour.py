from __future__ import annotations

from hdfsd.daemons.web.namenode.last_hour import INTERVAL_MS, SAMPLES_MAX, Calls, LastHour, Sample


def test_counters_become_rates_and_means() -> None:
    hour = LastHour()
    hour.add(Sample(1000, clients=Calls(5, 1_000_000), sent_bytes=100))
    hour.add(Sample(11_000, clients=Calls(25, 61_000_000), sent_bytes=600, missing_blocks=2))
    hour.add(Sample(31_000, clients=Calls(25, 61_000_000), sent_bytes=1000))
    series = hour.as_json(now_ms=32_000, wall_ms=1_000_000)["series"]
    assert series["wall_ms"] == [979_000, 999_000]
    assert series["client_calls_per_second"] == [2, 0]
    assert series["client_latency_ms"] == [3, None]
    assert series["sent_bytes_per_second"] == [50, 20]
    assert series["missing_blocks"] == [2, None]


def test_a_single_sample_gives_empty_series() -> None:
    hour = LastHour()
    hour.add(Sample(0))
    assert hour.as_json(0, 0)["series"]["used_bytes"] == []


def test_only_the_last_hour_is_kept() -> None:
    hour = LastHour()
    for number in range(3 * SAMPLES_MAX):
        hour.add(Sample(number * INTERVAL_MS, used_bytes=number))
    now_ms = number * INTERVAL_MS
    assert hour.as_json(0, 0)["series"]["used_bytes"] == list(range(number - 359, number + 1))
    assert hour.as_json(now_ms + 3_600_000, 0)["series"]["used_bytes"] == [number]
