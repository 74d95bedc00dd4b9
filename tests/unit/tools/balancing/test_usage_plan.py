"""Which groups the balancer pairs, and for how many bytes."""

from __future__ import annotations

from hdfsd.protocol.wire.messages import hdfs
from hdfsd.tools.balancing.usage_plan import Goal, Plan, RecentMoves, evens_out, forecast, plan
from tests.support.fakes.uneven_nodes import group, move


def pairs(planned: Plan) -> list[tuple[str, str, int]]:
    return [(one.source.uuid, one.target.uuid, one.size_bytes) for one in planned.transfers]


def test_the_fullest_and_the_emptiest_are_served_first() -> None:
    groups = [group("a", 700), group("b", 300), group("c", 900), group("d", 100), group("e", 500)]
    planned = plan(groups, Goal(), 1000)
    assert (planned.bytes_left, pairs(planned)) == (400, [("c", "d", 400), ("a", "b", 200)])
    assert pairs(plan(groups, Goal(), 50)) == [("c", "d", 50), ("a", "b", 50)]
    assert plan(groups, Goal(threshold_percent=40), 1000) == Plan(0, [])


def test_a_new_datanode_is_filled_by_those_above_the_average() -> None:
    groups = [*(group(name, 400) for name in "abc"), group("new")]
    assert pairs(plan(groups, Goal(), 1000)) == [(name, "new", 100) for name in "abc"]


def test_a_target_in_the_same_rack_is_preferred_and_avoided_pairs_are_left_out() -> None:
    a, b = group("a", 900), group("b", 800, rack="/r2")
    c, d = group("c", 100, rack="/r2"), group("d", 200)
    assert pairs(plan([a, b, c, d], Goal(), 100)) == [("a", "d", 100), ("b", "c", 100)]
    avoided = {(a.id, d.id), (b.id, c.id)}
    assert pairs(plan([a, b, c, d], Goal(), 100, avoided)) == [("a", "c", 100), ("b", "d", 100)]


def test_each_storage_type_has_its_own_average_and_memory_is_left_alone() -> None:
    groups = [group("a", 900), group("b", 0, kind=hdfs.SSD)]
    groups += [group("a", 900, kind=hdfs.RAM_DISK), group("b", 0, kind=hdfs.RAM_DISK)]
    assert plan(groups, Goal(), 1000) == Plan(0, [])


def test_lists_of_hosts() -> None:
    groups = [group("a", 900), group("b", 900), group("c", 0)]
    for goal in (Goal(excluded=frozenset({"a:1"})), Goal(included=frozenset({"b.example", "c"}))):
        assert pairs(plan(groups, goal, 1000)) == [("b", "c", 450)]
    assert pairs(plan(groups, Goal(sources=frozenset({"b"})), 1000)) == [("b", "c", 300)]


def test_lists_of_sources_and_targets_leave_the_average_alone() -> None:
    groups = [group("a", 900), group("b", 800), group("c", 200), group("d", 100)]
    a, c, d = map(frozenset, "acd")
    assert pairs(plan(groups, Goal(excluded_sources=a), 1000)) == [("b", "d", 300)]
    for goal in (Goal(targets=c), Goal(excluded_targets=d)):
        assert pairs(plan(groups, goal, 1000)) == [("a", "c", 300)]


def test_only_the_fullest_give_if_their_number_is_limited() -> None:
    groups = [group("a", 800), group("b", 900), group("c", 200), group("d", 100)]
    planned = plan(groups, Goal(over_utilized_max=1), 1000)
    assert (planned.bytes_left, pairs(planned)) == (500, [("b", "d", 400)])
    assert (planned.over_utilized, planned.under_utilized) == (1, 2)
    assert pairs(plan(groups, Goal(over_utilized_max=0), 1000)) == []


def test_a_block_that_would_swap_the_roles_stays() -> None:
    assert evens_out(move(1, group("a", 300), group("b"), size=299))
    assert not evens_out(move(1, group("a", 300), group("b"), size=300))


def test_a_forecast_ends_within_the_threshold_and_changes_no_group() -> None:
    groups = [group("a", 800), group("b", 800), group("c"), group("d")]
    expected = forecast(groups, Goal(), 100)
    assert (expected.size_bytes, expected.serial_bytes) == (600, 300)
    assert list(expected.percent_after.values()) == [50, 50, 30, 30]
    assert [one.used for one in groups] == [800, 800, 0, 0]


def test_recent_moves_count_once_whether_or_not_they_are_reported() -> None:
    recent, a, b = RecentMoves(1000), group("a", 800), group("b")
    recent.correct([a, b], 0)
    a.add(-300)
    b.add(300)
    recent.add(move(1, a, b, size=300), 0)

    def corrected(used_a: int, used_b: int, now_ms: int) -> list[int]:
        reported = [group("a", used_a), group("b", used_b)]
        recent.correct(reported, now_ms)
        return [one.used for one in reported]

    assert corrected(800, 0, 10) == [500, 300]
    assert corrected(700, 300, 20) == [500, 300]
    assert corrected(700, 350, 30) == [500, 350], "a client has written to b"
    assert corrected(700, 350, 2000) == [700, 350], "in the end the reports count"
