"""When moves start, and who sends their data."""

from __future__ import annotations

from hdfsd.tools.balancing.schedule import FIRST_LIMIT, PAUSE_MS, Outcome
from tests.support.fakes.uneven_nodes import group, move, schedule


def test_a_datanodes_moves_grow_with_success_up_to_the_limit() -> None:
    moves, a, b = schedule(node_moves_max=5), group("a", 900), group("b")
    for number in range(30):
        moves.add(move(number, a, b))
    counts = []
    for _ in range(3):
        counts.append(len(started := moves.start(0)))
        for one in started:
            moves.finish(one, Outcome.MOVED, 0)
    assert counts == [FIRST_LIMIT, 5, 5]


def test_a_failure_restores_the_usage_and_pauses_an_idle_datanode() -> None:
    moves, a, b = schedule(), group("a", 900), group("b")
    moves.add(move(1, a, b))
    assert (a.used, b.used, b.remaining) == (890, 10, 990)
    moves.finish(moves.start(0)[0], Outcome.FAILED, 0)
    assert (a.used, b.used) == (900, 0)
    moves.add(move(1, a, b))
    assert not moves.has_room(b)
    assert moves.start(PAUSE_MS - 1) == []
    assert len(moves.start(PAUSE_MS)) == 1


def test_the_nearest_idle_holder_sends_unless_replicas_may_be_pinned() -> None:
    def senders(*, pins: bool) -> list[str]:
        moves, far = schedule(pins_replicas=pins), group("far", 900, rack="/r2")
        for number in range(2):
            moves.add(move(number, far, group("target"), group("x"), group("y")))
        return [one.sender.uuid for one in moves.start(0)]

    assert (senders(pins=False), senders(pins=True)) == (["x", "y"], ["far", "far"])


def test_pinned_replicas_and_recent_moves_are_remembered() -> None:
    moves, a, b = schedule(moved_window_ms=100), group("a", 900), group("b")
    pinned, moved = move(1, a, b), move(2, a, b)
    moves.add(pinned)
    moves.add(moved)
    for one, outcome in zip(moves.start(0), (Outcome.PINNED, Outcome.MOVED)):
        moves.finish(one, outcome, 0)
    assert moves.is_pinned(pinned.replica)
    assert (moves.was_moved(pinned.block), moves.was_moved(moved.block)) == (False, True)
    moves.start(101)
    assert not moves.was_moved(moved.block)


def test_a_full_target_takes_no_move() -> None:
    assert not schedule().allows(move(1, group("a", 999), group("b", 995)))
