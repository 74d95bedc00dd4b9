"""The world of blocks holds with erasure-coded files, and finds each bug that is planted there.

As in test_block_seeds.py, each search begins at a seed that has found its bug.
"""

from __future__ import annotations

from functools import partial

import pytest

from simulator.blocks.faults import SPOIL_UNIT
from simulator.blocks.group_checks import GroupChecker
from simulator.blocks.seeds import run_seed
from tests.sim import planted_groups as bugs
from tests.sim.bug_search import FindBug, must_reach
from tests.sim.planted import Plant
from tests.sim.planted_blocks import wrap

pytestmark = pytest.mark.sim

WRONG = r"P8 at .*: unit \d of .* has wrong bytes"
SPOILED = {"only": (SPOIL_UNIT,)}
MOVED = {"only": ("full report",), "racks": True}
LEAVING = {"only": ("decommission", SPOIL_UNIT)}
PLANTED: list[tuple[Plant, dict[str, object], int, str]] = [
    (bugs.rebuild_parity_as_zeros, SPOILED, 0, WRONG),
    (bugs.rebuild_another_index, SPOILED, 0, WRONG),
    (bugs.delete_any_unit_of_a_group_with_a_second_copy, MOVED, 0, "P5 at .* the last good copy"),
    (bugs.blame_the_first_unit_for_a_bad_one, SPOILED, 0, "P8 at .* is marked corrupt"),
    (bugs.count_copies_instead_of_indices, LEAVING, 9, r"P12: .* has copies on \[\]"),
    (
        bugs.shift_the_indices_of_a_recovery,
        {"only": ("full report",)},
        0,
        "P11 at .* a recovery kept",
    ),
    (
        bugs.keep_a_partial_stripe_in_a_recovery,
        {"only": ("kill all datanodes", "kill the active")},
        10,
        r"P11 at .* (closed with \d+ bytes instead of|differ from the \d+ written)",
    ),
    (bugs.end_a_decommission_once_the_group_is_readable, LEAVING, 0, "P5 at .* has left, but"),
    (
        bugs.begin_every_maintenance_at_once,
        {"only": ("maintenance",)},
        7,
        "P5 at .* readers need its unit",
    ),
    (bugs.overlook_two_units_on_one_datanode, MOVED, 1, "P12: .* two units on one DataNode"),
    (bugs.give_a_writer_one_datanode_twice, SPOILED, 0, "P5 at .* two units on one DataNode"),
]
"""The bugs that show only after a long wait for the repairs."""


@pytest.mark.parametrize(
    ("plant", "options", "first_seed", "found"),
    [pytest.param(*row, id=row[0].__name__) for row in PLANTED],
)
def test_a_planted_bug_is_found(find_bug: FindBug, plant, options, first_seed, found):
    run = partial(run_seed, striped=True, **options)
    find_bug(plant, run, range(first_seed, first_seed + 200), found)


def test_units_survive_failovers_decommission_and_moves_during_their_reconstruction():
    faults = (SPOIL_UNIT, "fail over", "kill the active", "decommission")
    run = partial(run_seed, only=faults, racks=True, striped=True)
    must_reach(run, range(100), "rebuilt units", "copied units", "moves", "reads")


@pytest.mark.soak
def test_a_leftover_copy_is_not_spoiled_in_place_of_the_unit_beside_it(monkeypatch):
    """The fault reports the DataNode, so the NameNode would give up the good copy there."""
    met, offered = [], []

    def spare_units(original, checker, blocks):
        spare, good = original(checker, blocks), checker._good_nodes(blocks)
        leftovers = [
            copy
            for unit_id, nodes in good.items()
            for node in nodes
            for copy in checker.replicas_on(node)
            if copy.block_id == unit_id and copy.data in checker.spoiled
        ]
        met.extend(leftovers)
        offered.extend(copy.path for copy in leftovers if copy in spare)
        return spare

    wrap(monkeypatch, GroupChecker, "spare_units", spare_units)
    for seed in range(50):
        result = run_seed(seed, only=(SPOIL_UNIT, "half a copy"), striped=True)
        assert (offered, result.failure) == ([], "")
        if met:
            return
    pytest.fail("no seed spoiled a unit while a leftover copy existed")


@pytest.mark.soak
def test_some_ordinary_seeds_have_striped_files_and_repeat_exactly():
    def run_twice(seed):
        first = run_seed(seed)
        assert "rebuilt units" not in first.counts or run_seed(seed).digest == first.digest
        return first

    must_reach(run_twice, range(100), "rebuilt units")
