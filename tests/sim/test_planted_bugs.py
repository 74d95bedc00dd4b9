"""The simulator must find each planted bug within few seeds, by the invariant that it breaks.

Changes to the simulator's mix of faults change the meaning of seeds: when a range finds nothing any
more, first widen it, then suspect the simulator.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial

import pytest

from simulator.ports.randomness import SimDice
from simulator.worlds.cluster_seeds import draw, run_seed
from tests.sim import planted
from tests.sim.bug_search import FindBug

pytestmark = pytest.mark.sim


def has_new_images(seed: int) -> bool:
    """Whether images are saved every 3 transactions while connections are lost for 3 s."""
    mix = draw(SimDice(f"seed {seed}").fork("mix"))
    return (
        mix.options["dfs.namenode.checkpoint.txns"] == "3"
        and mix.options["dfs.namenode.checkpoint.check.period"] != "60s"
        and mix.pace.duration_ms == 3_000
        and mix.network.reset_mean_ms == 400
        and not mix.zones
    )


def has_tokens(seed: int) -> bool:
    return draw(SimDice(f"seed {seed}").fork("mix")).tokens


def has_zones(seed: int) -> bool:
    return draw(SimDice(f"seed {seed}").fork("mix")).zones


@pytest.mark.parametrize(
    ("plant", "seeds", "found"),
    [
        (planted.acknowledge_before_fsync, range(300), "P1 at"),
        (planted.forget_the_promise_after_restart, range(300), "P2 at"),
        (planted.promise_an_epoch_twice, range(300), "P2 at"),
        (planted.refuse_no_old_epoch, range(300), "P2 at"),
        (planted.finalize_whatever_is_there, range(3, 300), "P1"),
        # Either the client or the checker notices first.
        (planted.answer_before_the_quorum, range(300), "P"),
        (planted.forget_retries_of_the_former_active, range(300), r"P4 at|P4: call \d+ is in"),
        (planted.serve_before_catching_up, range(300), "P"),
        (planted.keep_no_old_state, range(300), "P1 at"),
        (planted.keep_old_keys_for_new_files, filter(has_zones, range(300)), "after the re-enc"),
        # One in twenty of these seeds finds it.
        (
            planted.forget_calls_before_the_image,
            filter(has_new_images, range(4_000, 14_000)),
            "P4 at",
        ),
        (planted.refuse_tokens_while_behind, filter(has_tokens, range(1_000)), "nn3 refuses token"),
        (
            planted.load_images_without_tokens,
            filter(has_tokens, filter(has_new_images, range(10_000))),
            r"^S5 at \S+ s: in nn\d, the list of tokens is .*, but \({}, {}\) after a restart",
        ),
    ],
    ids=lambda value: getattr(value, "__name__", ""),
)
def test_a_planted_bug_is_found(
    find_bug: FindBug, plant: planted.Plant, seeds: Iterable[int], found: str
) -> None:
    find_bug(plant, partial(run_seed, waits=False), seeds, found)


@pytest.mark.parametrize(
    ("plant", "seeds", "found"),
    [
        (planted.wait_for_writers_forever, range(2, 100), "liveness: a write succeeds .* a burst"),
        (planted.answer_while_gathering, range(87, 400), "P[14] at"),
        # This needs long seeds with connection resets and kills.
        (planted.hold_retries_until_active, range(1_840, 4_000), "has come back|a wrong answer"),
    ],
    ids=lambda value: getattr(value, "__name__", ""),
)
def test_a_planted_bug_in_a_wait_is_found(
    find_bug: FindBug, plant: planted.Plant, seeds: Iterable[int], found: str
) -> None:
    find_bug(plant, partial(run_seed, waits=True), seeds, found)
