"""New seeds for the journal world, and planted bugs that they must find.

Each planted bug must be found within its range of seeds, with a matching violation. When a range
finds nothing any more, first widen it, then suspect the simulator.
"""

from __future__ import annotations

import pytest

from simulator.ports.randomness import SimDice
from simulator.ports.world import SimWorld
from simulator.worlds.journal_seeds import DISK_SEEDS, FAULTS, JournalRun, draw, run_seed
from tests.sim import planted, planted_disks
from tests.sim.bug_search import FindBug

pytestmark = pytest.mark.sim

DISKS = DISK_SEEDS[:1000]
OTHER_END = (
    r"P1: \w+:edits_\d+-\d+ ends at|P1 at .* presents .*, not durable"
    r"|P3: finalized copies of segment \d+ differ"
)
OTHER_CONTENT = r"P3 at .* finalized segment|P3: finalized copies|P[16]: txid|P1 at .* acknowledged"
"""A segment is decided twice, or an acknowledged transaction is missing or different at the end."""
LOST_EDITS = rf"{OTHER_CONTENT}|P1: a gap|Q[12]"


def test_same_seed_same_digest() -> None:
    assert run_seed(5).digest == run_seed(5).digest
    assert run_seed(5).digest != run_seed(6).digest


def test_every_fault_has_its_act() -> None:
    assert set(JournalRun(SimWorld("1"), draw(SimDice("1")), SimDice("1")).injectors) == set(FAULTS)


@pytest.mark.soak
def test_seeds_write_and_recover() -> None:
    results = [run_seed(seed) for seed in range(30)]
    assert sum(result.counts["transactions"] for result in results) > 100
    assert sum(result.counts["recoveries"] for result in results) > 60


@pytest.mark.parametrize(
    ("plant", "seeds", "found"),
    [
        (planted.acknowledge_before_fsync, range(40), r"P1 at .* acknowledged .*, not durable"),
        (planted.promise_an_epoch_twice, range(50), r"P2 at .* promised epoch (\d+) after \1"),
        (planted.recovery_prefers_length, range(1000), OTHER_CONTENT),
        (planted.forget_accepted_recoveries_after_restart, range(400), r"P3 at .* forgot that it"),
        (planted.finalize_whatever_is_there, range(400), f"{OTHER_END}|another copy of the final"),
        (planted.serve_unsynced_edits, range(100), r"P6 at .* shows .*, not durable"),
        (planted.present_what_may_be_lost, range(4000), r"P1 at .* presents .*, not durable"),
        (planted.start_anew_what_was_written, range(1000), r"P1 at .* starts segment \d+ again"),
        (planted.forget_the_promise_after_restart, range(100), r"P2 at .* promised epoch"),
        (planted.refuse_no_old_epoch, range(100), r"P2 at .* accepted .* of epoch"),
        (planted_disks.refuse_to_fetch_torn_ends, DISKS, r"liveness: a writer succeeds"),
        (planted_disks.take_torn_for_damaged, DISKS, r"liveness: a writer succeeds"),
        (planted_disks.vote_with_a_damaged_segment, DISKS, LOST_EDITS),
        (planted_disks.take_shortened_for_torn, DISKS, LOST_EDITS),
        (planted_disks.take_missing_for_never_written, DISKS, LOST_EDITS),
        (planted_disks.forget_with_a_small_file, DISKS, rf"{LOST_EDITS}|P[23] at"),
        (planted_disks.believe_every_committed_txid, DISKS, r"Q1"),
        (planted_disks.trust_the_cache_after_a_failed_sync, DISKS, r"P[16] .* not durable"),
    ],
    ids=lambda value: getattr(value, "__name__", ""),
)
def test_a_planted_bug_is_found(
    find_bug: FindBug, plant: planted.Plant, seeds: range, found: str
) -> None:
    find_bug(plant, run_seed, seeds, found)
