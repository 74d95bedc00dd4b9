"""Core. When a volume hangs, and which writes its DataNode leaves."""

from __future__ import annotations

import pytest

from hdfsd.datanode.replicas.hang_rules import HangState, WriteRole, role_in_pipeline


def test_a_volume_hangs_from_an_overdue_check_until_a_timely_one() -> None:
    state = HangState(2.5)
    state.check_began(10)
    assert (state.hung_s(12), state.hung_s(13)) == (0, 3)
    state.check_ended(10)
    state.check_began(20)
    assert state.hung_s(21) == 11
    state.check_ended(2)
    assert state.hung_s(99) == 0


def test_no_volume_hangs_without_a_time_out() -> None:
    assert HangState(0, since_s=0).hung_s(999) == 0


@pytest.mark.parametrize(
    ("role", "has_sound_volume", "after_s"),
    [
        (WriteRole.SPARE, False, 2),
        (WriteRole.CANDIDATE, True, 2),
        (WriteRole.CANDIDATE, False, 10),
        (WriteRole.UNIT, True, 10),
        (WriteRole.NEEDED, True, None),
    ],
)
def test_a_write_is_left_later_if_its_writer_may_have_no_other_disk(
    role: WriteRole, has_sound_volume: bool, after_s: int | None
) -> None:
    state = HangState(2, since_s=0)
    ends = (s for s in range(99) if state.ends_write(role, s, has_sound_volume=has_sound_volume))
    assert next(ends, None) == after_s


@pytest.mark.parametrize(
    ("nodes", "later_nodes", "is_new", "role"),
    [
        (3, 2, True, WriteRole.CANDIDATE),
        (3, 2, False, WriteRole.SPARE),
        (3, 1, True, WriteRole.SPARE),
        (3, 0, False, WriteRole.SPARE),
        (2, 2, False, WriteRole.SPARE),  # Some clients do not count the first DataNode.
        (2, 1, False, WriteRole.NEEDED),
        (1, 0, True, WriteRole.NEEDED),
    ],
)
def test_the_role_follows_from_the_place_in_the_pipeline(
    nodes: int, later_nodes: int, is_new: bool, role: WriteRole
) -> None:
    found = role_in_pipeline(nodes=nodes, later_nodes=later_nodes, is_new=is_new, is_unit=False)
    assert found is role


def test_a_unit_is_not_taken_for_the_only_replica() -> None:
    assert role_in_pipeline(nodes=1, later_nodes=0, is_new=True, is_unit=True) is WriteRole.UNIT


def test_delays_of_the_datanode_do_not_count_against_the_disk() -> None:
    state = HangState(2.5)
    state.watch(0)
    state.check_began(0)
    for now_s in range(10, 110, 10):
        assert state.hung_s(now_s) == 0
        state.watch(now_s)
    for step in range(300):
        state.watch(100 + step / 100)
    assert state.hung_s(103) == pytest.approx(3.5)
    assert 3.5 < state.hung_s(999) < 3.6
