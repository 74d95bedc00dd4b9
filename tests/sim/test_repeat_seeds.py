"""The world of repeated calls, and the planted bugs that it finds."""

from __future__ import annotations

from functools import partial

import pytest

from hdfsd.protocol.wire.methods import CLIENT, Category, Memory
from simulator.repeats.seeds import run_seed
from simulator.repeats.stories import STORIES
from tests.sim import planted_repeats as planted
from tests.sim.bug_search import FindBug
from tests.sim.planted import Plant
from tests.soak.seeds import soak_after

pytestmark = pytest.mark.sim

WITHOUT_A_CHANGE = {"msync", "renewLease", "getAdditionalDatanode", "updateBlockForPipeline"}
"""The calls that only the active NameNode serves, although they change no file."""
SHORT_EDITS = ("setPermission", "setOwner", "mkdirs")
"""The stories that take the least time, of calls whose edits have no ids."""


def test_every_change_is_remembered_and_has_a_story() -> None:
    writes = {name for name, facts in CLIENT.items() if facts.category is Category.WRITE}
    assert {name for name in writes if CLIENT[name].memory is Memory.NONE} == WITHOUT_A_CHANGE
    journaled = (Memory.JOURNAL, Memory.LEASE)
    assert STORIES.keys() == {name for name, facts in CLIENT.items() if facts.memory in journaled}


@pytest.mark.parametrize("seed", soak_after(range(20), 1))
def test_a_seed_passes(seed: int) -> None:
    assert not run_seed(seed).failure


@pytest.mark.soak
@pytest.mark.parametrize("method", STORIES)
def test_each_story_is_told_to_its_end(method: str) -> None:
    result = run_seed(0, only=(method,))
    assert (result.failure, method in result.counts) == ("", True)


@pytest.mark.parametrize(
    ("plant", "only", "found"),
    [
        (planted.log_only_the_ids_that_hadoop_logs, ("truncate",), "has taken effect twice"),
        (planted.log_no_call_without_a_change, SHORT_EDITS, "has taken effect twice"),
        (planted.log_no_refusal, ("createSnapshot", "setXAttr"), "has taken effect twice"),
        (planted.recall_no_receipt_before_the_image, SHORT_EDITS, "has taken effect twice"),
    ],
    ids=lambda value: getattr(value, "__name__", ""),
)
def test_a_planted_bug_is_found(
    find_bug: FindBug, plant: Plant, only: tuple[str, ...], found: str
) -> None:
    find_bug(plant, partial(run_seed, only=only), range(100), found)


@pytest.mark.parametrize(
    ("plant", "found"),
    [
        (planted.count_a_receipt_without_its_edit, "has no effect"),
        (planted.log_the_receipt_after_the_change, "has taken effect twice"),
    ],
    ids=lambda value: getattr(value, "__name__", ""),
)
def test_a_planted_bug_in_torn_edits_is_found(find_bug: FindBug, plant: Plant, found: str) -> None:
    find_bug(plant, partial(run_seed, only=SHORT_EDITS, tears=True), range(200), found)
