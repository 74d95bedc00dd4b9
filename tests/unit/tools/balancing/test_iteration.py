"""One iteration of the balancer, with moves that end at once."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from itertools import count

from hdfsd.base.config.configuration import Configuration
from hdfsd.tools.balancing.cluster_view import Group, LocatedBlock, Move
from hdfsd.tools.balancing.iteration import ATTEMPTS_MAX, Iteration
from hdfsd.tools.balancing.schedule import Outcome
from hdfsd.tools.balancing.settings import BalancerSettings
from hdfsd.tools.balancing.usage_plan import Transfer
from tests.support.fakes.uneven_nodes import block, group, schedule

SETTINGS = BalancerSettings.from_configuration(Configuration.defaults())


def play(
    source: Group,
    target: Group,
    blocks: Sequence[LocatedBlock],
    outcome_of: Callable[[Move], Outcome],
    settings: BalancerSettings = SETTINGS,
) -> tuple[list[int], bool]:
    """Returns the blocks that were tried for a transfer of 50 bytes, and whether none moved."""
    moves, tried = schedule(), []
    iteration = Iteration([Transfer(source, target, 50)], moves, settings, 0)
    for now_ms in count(0, 100):
        iteration.schedule_moves(now_ms)
        if iteration.is_over:
            break
        if pair := iteration.next_listing():
            iteration.listed(pair, blocks)
        for started in moves.start(now_ms):
            tried.append(started.move.block.block_id)
            moves.finish(started, outcome_of(started.move), now_ms)
            iteration.ended(started.move, outcome_of(started.move))
    return tried, bool(iteration.fruitless_pairs())


def test_blocks_that_the_target_has_and_pinned_ones_are_replaced_by_others() -> None:
    a, b = group("a", 900), group("b")
    blocks = [block(0, a, b), *(block(number, a) for number in range(1, 20))]

    def outcome(move: Move) -> Outcome:
        return Outcome.PINNED if move.block.block_id == 2 else Outcome.MOVED

    assert play(a, b, blocks, outcome) == ([1, 2, 3, 4, 5, 6], False)
    assert (a.used, b.used) == (850, 50)


def test_no_block_is_tried_twice_unless_its_move_has_failed() -> None:
    a, b = group("a", 900), group("b")
    assert play(a, b, [block(1, a)], lambda _: Outcome.MOVED) == ([1], False)
    assert play(a, b, [block(1, a)], lambda _: Outcome.PINNED) == ([1], True)
    assert play(a, b, [block(1, a)], lambda _: Outcome.FAILED) == ([1] * ATTEMPTS_MAX, True)


def test_a_late_iteration_starts_nothing() -> None:
    a, b, settings = group("a", 900), group("b"), replace(SETTINGS, iteration_ms_max=50)
    assert play(a, b, [block(1, a)], lambda _: Outcome.MOVED, settings) == ([], True)
