"""Levels follow each user's share of the recent cost."""

from __future__ import annotations

from typing import Any

from hdfsd.protocol.rpc.scheduling.priorities import Cost, Priorities, Served
from hdfsd.protocol.rpc.scheduling.settings import DecaySettings

MS = 1_000_000


def priorities(**changes: Any) -> Priorities:
    return Priorities(DecaySettings(thresholds=(0.125, 0.25, 0.5), **changes), 0)


def test_a_larger_share_gets_a_later_level() -> None:
    found, calls = priorities(), {"a": 50, "b": 25, "c": 13, "d": 12}
    for user, count in calls.items():
        found.charge(user, Served(count))
    assert [found.level_of(user) for user in (*calls, "new")] == [3, 2, 1, 0, 0]


def test_costs_decay_and_idle_users_are_forgotten() -> None:
    found = priorities()
    found.charge("a", Served(800))
    found.advance(4_999)
    assert found.costs == {"a": Cost(800, 800)}
    found.advance(15_000)
    assert found.costs == {"a": Cost(100, 800)}
    found.charge("b", Served(900))
    assert (found.level_of("a"), found.level_of("b")) == (0, 3)
    found.advance(10**15)
    assert found.costs == {}


def test_service_users_have_level_0_and_do_not_dilute_the_shares() -> None:
    found = priorities(service_users=frozenset({"hbase"}))
    found.charge("hbase", Served(1000))
    found.charge("a", Served(2))
    for now_ms in (0, 5_000):
        found.advance(now_ms)
        assert (found.level_of("hbase"), found.level_of("a")) == (0, 3)


def test_time_is_weighted_by_the_kind_of_call() -> None:
    found = priorities(time_weights=(10, 100))
    found.charge("reader", Served(100, busy_ns=1000))
    found.charge("writer", Served(2, changes=1, busy_ns=2000))
    assert (found.costs["reader"].raw, found.costs["writer"].raw) == (10_000, 110_000)


def test_a_slow_level_holds_back_itself_and_later_ones_until_its_time_has_decayed() -> None:
    found = priorities(response_limits_ms=(10, 20, 30, 40))
    found.charge("a", Served(70))
    found.charge("b", Served(30))
    found.charge("b", Served(2, busy_ns=10 * MS, waited_ns=90 * MS))
    assert not found.is_too_slow(3)
    found.advance(5_000)
    assert [found.is_too_slow(level) for level in range(4)] == [False, False, True, True]
    assert [times.last_calls for times in found.levels] == [100, 0, 2, 0]
    found.advance(10_000)
    assert not found.is_too_slow(3)
