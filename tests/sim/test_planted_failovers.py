"""Planted bugs in failovers: each is found within 1,000 seeds; the ranges here are shorter.

As in test_planted_bugs: when a range finds nothing any more, first widen it, then suspect the
simulator.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial

import pytest

from simulator.cluster_faults import FORCED
from simulator.ports.randomness import SimDice
from simulator.worlds.cluster_seeds import FENCING, draw, run_seed
from tests.sim import planted
from tests.sim.bug_search import FindBug

pytestmark = pytest.mark.sim

LIVENESS = r"liveness: "


def checks_a_lost_election(seed: int) -> bool:
    """Whether the lock service forgets the election in a seed that checks F2."""
    mix = draw(SimDice(f"seed {seed}").fork("mix"))
    faults = set(mix.pace.faults)
    is_checked = "kill" in mix.options[FENCING] and faults.isdisjoint(FORCED)
    return is_checked and "lock service forgets" in faults


@pytest.mark.parametrize(
    ("plant", "seeds", "found"),
    [
        (planted.become_active_without_fencing, range(120), r"F2 at .* while nn\d is active"),
        (
            planted.take_a_lost_breadcrumb_for_none,
            filter(checks_a_lost_election, range(1000)),
            r"F2 at .* while nn\d is active",
        ),
        (planted.leave_a_lost_election_lost, range(60), LIVENESS),
        (planted.write_no_breadcrumb, range(20), r"F3 at .* the breadcrumb names nobody"),
        (planted.mistake_the_lock_of_an_old_session_for_the_own, range(60), r"F1 at"),
        (planted.ignore_changes_of_the_lock, range(10, 80), LIVENESS),
        (
            planted.close_the_gate_after_draining,
            range(80, 400),
            r"P[14] at|P4: OP_\w+ does not fit",
        ),
        (planted.leave_the_election_with_the_lock, range(60), LIVENESS),
        (planted.ignore_the_reported_state, range(120, 300), LIVENESS),
        (planted.follow_only_before_the_first_lead, range(40), LIVENESS),
        (planted.checkpoint_again_and_again, range(140, 350), r"F4 at .* wrote \d+ images"),
        (planted.observe_from_the_past, range(60), r"F5 at .* nn3 lacks /"),
    ],
    ids=lambda value: getattr(value, "__name__", ""),
)
def test_a_planted_bug_is_found(
    find_bug: FindBug, plant: planted.Plant, seeds: Iterable[int], found: str
) -> None:
    find_bug(plant, partial(run_seed, waits=False), seeds, found)
