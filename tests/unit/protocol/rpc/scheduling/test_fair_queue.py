"""The queue in a simulated server whose clients always have further calls."""

from __future__ import annotations

import random
from collections import Counter
from dataclasses import replace

import pytest

from hdfsd.protocol.rpc.scheduling.fair_queue import TURN_CALLS, FairQueue
from hdfsd.protocol.rpc.scheduling.priorities import Served
from hdfsd.protocol.rpc.scheduling.settings import DecaySettings, QueueSettings

Line = tuple[str, int]
DECAY = DecaySettings(thresholds=(0.125, 0.25, 0.5))
FAIR = QueueSettings(weights=(8, 4, 2, 1), capacities=(10,) * 4, decay=DECAY, backs_off=True)
ROUND_CALLS = sum(FAIR.weights) * TURN_CALLS


class PerConnection(FairQueue[Line]):
    """A planted bug: connections take turns instead of users."""

    def enter(self, user: str, line: Line, waiting: int) -> None:
        super().enter(str(line), line, waiting)


def serve(queue: FairQueue[Line], depths: dict[Line, int], calls: int) -> list[Line]:
    """Returns the line of each served call. Each line always has `depths[line]` waiting calls."""
    for line, depth in depths.items():
        queue.enter(line[0], line, depth)
    served: list[Line] = []
    while len(served) < calls:
        queue.advance(len(served))
        line, calls_max = queue.next_turn()
        count = min(calls_max, depths[line])
        served += [line] * count
        queue.end_turn(str(line) if type(queue) is PerConnection else line[0], count, Served(count))
    assert sum(queue.sizes) == sum(depths.values())
    return served


def longest_wait(served: list[Line], user: str) -> int:
    turns = [-1, *(at for at, line in enumerate(served) if line[0] == user), len(served)]
    return max(turns[at + 1] - turns[at] for at in range(len(turns) - 1))


@pytest.mark.parametrize("seed", range(10))
def test_no_user_waits_for_more_than_a_round_for_each_other_user(seed: int) -> None:
    dice = random.Random(seed)
    users = [f"user{number}" for number in range(dice.randint(2, 4))]
    depths = {
        (user, number): dice.choice((1, 7, 1000))
        for user in users
        for number in range(dice.choice((1, 3, 500)))
    }
    served = serve(FairQueue(FAIR, 0), depths, 10_000)
    assert max(longest_wait(served, user) for user in users) <= len(users) * ROUND_CALLS


@pytest.mark.parametrize("kind", [FairQueue, PerConnection])
def test_connections_and_pipelines_do_not_increase_a_share(kind: type[FairQueue[Line]]) -> None:
    depths = {("light", 0): 1, **{("busy", number): 1000 for number in range(200)}}
    served = serve(kind(FAIR, 0), depths, 12_000)
    share = sum(user == "light" for user, _ in served) / len(served)
    assert share > 0.45 if kind is FairQueue else share < 0.01
    assert set(served) == set(depths)


def test_levels_are_served_by_their_weights() -> None:
    settings = replace(FAIR, decay=replace(DECAY, service_users=frozenset({"service"})))
    served = serve(FairQueue(settings, 0), {("service", 0): 99, ("busy", 0): 99}, 900 * TURN_CALLS)
    counts = Counter(user for user, _ in served)
    assert counts["service"] / counts["busy"] == pytest.approx(8, rel=0.02)


def test_a_busy_user_fills_only_the_last_level() -> None:
    queue: FairQueue[int] = FairQueue(FAIR, 0)
    assert queue.admit("busy", 100) == 40
    queue.enter("busy", 1, 40)
    assert queue.next_turn() == (1, TURN_CALLS)
    queue.enter("busy", 1, 39)
    queue.end_turn("busy", 1, Served(1))
    assert queue.sizes == [0, 0, 0, 39]
    assert (queue.admit("busy", 5), queue.admit("light", 100)) == (0, 30)
    assert queue.overflows == [180, 0, 0, 5]
    queue.leave("busy", 1)
    assert (bool(queue), queue.sizes, queue.admit("busy", 100)) == (False, [0] * 4, 10)


def test_a_full_queue_takes_one_call_of_each_user_and_all_without_back_off() -> None:
    for backs_off, admitted in ((True, (0, 1)), (False, (5, 5))):
        settings = QueueSettings(weights=(1,), capacities=(10,), backs_off=backs_off)
        queue: FairQueue[int] = FairQueue(settings, 0)
        queue.enter("busy", 1, 10)
        assert (queue.admit("busy", 5), queue.admit("light", 5)) == admitted


@pytest.mark.parametrize("backs_off", [True, False])
def test_slow_responses_make_only_the_busy_user_back_off(backs_off: bool) -> None:
    decay = replace(DECAY, response_limits_ms=(10,) * 4)
    queue: FairQueue[int] = FairQueue(replace(FAIR, decay=decay, backs_off=backs_off), 0)
    queue.end_turn("busy", 1, Served(1))
    queue.end_turn("busy", 9, Served(9, waited_ns=10**9))
    queue.advance(5_000)
    assert (queue.admit("busy", 1), queue.admit("light", 1)) == (0 if backs_off else 1, 1)
