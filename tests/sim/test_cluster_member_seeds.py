"""Seeds in which a whole cluster changes its JournalNodes, and planted bugs that they must find."""

from __future__ import annotations

from collections import Counter
from typing import Any

import pytest

from hdfsd.journal.quorum.reader import QuorumReader
from simulator.worlds.cluster_member_seeds import KINDS, run_seed
from tests.sim import planted
from tests.sim.bug_search import FindBug
from tests.sim.test_member_seeds import skip_the_joint_state, switch_without_the_last_segment

pytestmark = pytest.mark.sim


@pytest.mark.soak
def test_changes_are_finished_and_interrupted_by_failovers() -> None:
    """The first three seeds have every outcome, unless a change of the code has shifted them."""
    counts: Counter[str] = Counter()
    for seed in (0, 5, *range(10, 60)):
        result = run_seed(seed)
        assert not result.failure, seed
        counts.update(result.counts)
        if all(counts[kind] for kind in (*KINDS, "operations")):
            return
    pytest.fail(f"an outcome is missing: {counts}")


def read_under_the_first_record(patch: pytest.MonkeyPatch) -> None:
    """A reader keeps what it has read although an answer has a higher record (M6)."""
    honest = QuorumReader.__init__

    def create(self: QuorumReader, channels: Any, http: Any) -> None:
        honest(self, channels, http)
        channels.following = lambda read: read()

    patch.setattr(QuorumReader, "__init__", create)


@pytest.mark.parametrize(
    ("plant", "found"),
    [
        (skip_the_joint_state, r"M4 at"),
        (switch_without_the_last_segment, r"P1|the journals hold txids up to \d+, but not"),
        (read_under_the_first_record, r"P4: applied \d+ of|liveness: all agree"),
    ],
    ids=lambda value: getattr(value, "__name__", ""),
)
def test_a_planted_bug_is_found(find_bug: FindBug, plant: planted.Plant, found: str) -> None:
    find_bug(plant, run_seed, range(20), found)
