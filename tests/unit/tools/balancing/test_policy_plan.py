"""The mover's choice of a replica and a target."""

from __future__ import annotations

from dataclasses import replace

from hdfsd.protocol.wire.storage_policies import ARCHIVE, DISK, POLICY_BY_NAME, RAM_DISK
from hdfsd.tools.balancing.cluster_view import Group, LocatedBlock
from hdfsd.tools.balancing.policy_plan import PolicyPlanner, misplaced, wanted_types
from hdfsd.tools.balancing.schedule import Outcome
from tests.support.fakes.uneven_nodes import block, group, schedule

COLD, WARM = POLICY_BY_NAME["COLD"], POLICY_BY_NAME["WARM"]


def target_of(moved: LocatedBlock, *targets: Group, left: tuple[str, ...] = ()) -> str | None:
    wanted = wanted_types(COLD, len(moved.replicas), moved)
    move = PolicyPlanner(targets, schedule()).next_move(moved, wanted, left)
    return None if move is None else move.target.uuid


def test_the_same_datanode_comes_first_and_then_the_same_rack() -> None:
    moved = block(1, group("a"))
    far, near = group("far", rack="/r2", kind=ARCHIVE), group("near", 500, kind=ARCHIVE)
    assert target_of(moved, far, near, group("a", 900, kind=ARCHIVE)) == "a"
    assert target_of(moved, far, near, group("a", 995, kind=ARCHIVE)) == "near"
    assert target_of(moved, far, near, left=("near",)) == "far"
    assert target_of(moved, group("b")) is None


def test_no_rack_is_lost_for_a_policy() -> None:
    moved = block(1, group("a", kind=ARCHIVE), group("b", rack="/r2"))
    assert target_of(moved, group("c", kind=ARCHIVE)) is None


def test_a_pinned_replica_is_replaced_by_another_one() -> None:
    moves, moved = schedule(), block(1, group("a"), group("b"))
    planner, sources = PolicyPlanner([group("c", kind=ARCHIVE)], moves), []
    while move := planner.next_move(moved, wanted_types(WARM, 2, moved)):
        sources.append(move.source.uuid)
        moves.add(move)
        moves.finish(moves.start(0)[0], Outcome.PINNED, 0)
    assert sources == ["a", "b"]


def test_missing_replicas_and_those_in_memory_are_no_work_for_the_mover() -> None:
    assert misplaced(block(1, group("a")), [DISK, ARCHIVE]) == ([], [])
    assert misplaced(block(1, group("a", kind=RAM_DISK)), [DISK]) == ([], [])


def test_striped_blocks_follow_only_policies_of_one_type() -> None:
    striped = replace(block(1, group("a"), group("b"), group("c")), is_striped=True)
    assert list(wanted_types(COLD, 1, striped)) == [ARCHIVE] * 3
    assert list(wanted_types(WARM, 1, striped)) == [DISK] * 3


def test_a_unit_is_not_moved_again_while_its_old_copy_exists() -> None:
    old, new, other = group("a"), group("b", kind=ARCHIVE), group("c")
    units = (*block(1, old, new).replicas, *block(2, other).replicas)
    striped = LocatedBlock(0, 1001, units, is_striped=True)
    assert misplaced(striped, wanted_types(COLD, 1, striped)) == ([units[2]], [ARCHIVE])
    assert not misplaced(striped, wanted_types(POLICY_BY_NAME["ALL_NVDIMM"], 1, striped))[0]
