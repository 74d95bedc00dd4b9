from __future__ import annotations

import pytest

from hdfsd.base.errors import IllegalArgument
from hdfsd.protocol.erasure.layout import Layout
from hdfsd.protocol.erasure.reconstruction import Plan, plan, xmits

LAYOUT = Layout("rs", 3, 2, 4096)
FULL = 30000


def test_targets_get_the_missing_indices_in_rising_order() -> None:
    assert plan(LAYOUT, FULL, [4, 0, 2], [], 2) == Plan(((0, 4), (1, 0), (2, 2)), (1, 3))
    assert plan(LAYOUT, FULL, [4, 0, 2], [], 1).targets == (1,)


def test_a_unit_on_a_busy_node_is_not_rebuilt_and_a_further_target_gets_nothing() -> None:
    assert plan(LAYOUT, FULL, [4, 0, 2], [1], 2).targets == (3,)


def test_empty_units_are_neither_read_nor_rebuilt() -> None:
    assert plan(LAYOUT, 100, [1, 4], [], 3) == Plan(((1, 4),), (0, 3))


def test_second_copies_come_last() -> None:
    assert plan(LAYOUT, FULL, [0, 0, 1, 2], [], 1).sources == ((0, 0), (2, 1), (3, 2), (1, 0))


@pytest.mark.parametrize(
    ("live", "targets", "message"),
    [
        ([0, 0, 1], 1, "fewer than 3 different"),
        ([0, 1, 5], 1, "does not have"),
        ([0, 1, 2, 3, 4], 1, "no missing unit"),
        ([0, 1, 2], 0, "no missing unit"),
    ],
)
def test_impossible_commands_are_refused(live: list[int], targets: int, message: str) -> None:
    with pytest.raises(IllegalArgument, match=message):
        plan(LAYOUT, FULL, live, [], targets)


def test_xmits_follow_the_sources_or_the_targets() -> None:
    assert [xmits(LAYOUT, FULL, 1, weight) for weight in (0, 0.5, 1, 2)] == [1, 1, 3, 6]
    assert xmits(LAYOUT, 100, 2, 1) == 2
