"""The choice of the next NameNode to ask, from every state."""

from __future__ import annotations

import itertools

import pytest

from hdfsd.client.namenodes.route import FailoverRoute, HedgedRoute


def test_failover_route_calls_one_until_it_fails() -> None:
    route = FailoverRoute(3)
    assert route.targets() == (0,)
    route.answered(0)
    assert route.targets() == (0,)
    for expected in (1, 2, 0):
        route.failed(route.targets())
        assert (route.targets(), route.first) == ((expected,), expected)


def test_failover_route_ignores_a_late_failure_of_another_namenode() -> None:
    route = FailoverRoute(2)
    route.failed((0,))
    route.failed((0,))
    assert route.targets() == (1,)


def test_hedged_route_calls_all_until_one_answers_and_that_one_until_it_fails() -> None:
    route = HedgedRoute(3)
    assert list(route.targets()) == [0, 1, 2]
    route.answered(1)
    assert (list(route.targets()), route.first) == ([1], 1)
    route.failed((1,))
    assert list(route.targets()) == [0, 2], "the one that failed is skipped once"
    route.failed((0, 2))
    assert list(route.targets()) == [0, 1, 2]


def test_hedged_route_of_one_namenode() -> None:
    route = HedgedRoute(1)
    route.answered(0)
    route.failed((0,))
    assert list(route.targets()) == [0], "there is no other"


def test_hedged_route_ignores_a_late_failure_of_other_namenodes() -> None:
    route = HedgedRoute(2)
    route.answered(1)
    route.failed((0,))
    assert list(route.targets()) == [1]


@pytest.mark.parametrize("count", [1, 2, 3])
@pytest.mark.parametrize("kind", [FailoverRoute, HedgedRoute])
def test_every_namenode_is_called_within_two_rounds(
    kind: type[FailoverRoute] | type[HedgedRoute], count: int
) -> None:
    """From every state reachable in three events, repeated failures lead to each NameNode."""
    possible = [("answered", index) for index in range(count)] + [("failed", None)]
    for events in itertools.product(possible, repeat=3):
        route = kind(count)
        for what, index in events:
            if what == "failed":
                route.failed(route.targets())
            elif index in route.targets():
                assert index is not None
                route.answered(index)
        targets: set[int] = set()
        for _ in range(2 * count):
            targets |= set(route.targets())
            route.failed(route.targets())
        assert targets == set(range(count)), events
