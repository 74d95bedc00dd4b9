"""The world `pipelines` holds with our code, and fails when any part of P21 is taken out."""

from __future__ import annotations

from functools import partial

import pytest

from hdfsd.datanode.transfer.witnesses import Witnesses
from hdfsd.datanode.volumes import open_replicas
from hdfsd.namenode.blocks.manager_parts.second_replica import SecondReplica
from simulator.worlds.pipeline_seeds import CUT, KILL, PAUSE, run_seed
from tests.sim.bug_search import FindBug
from tests.sim.planted import Plant

pytestmark = pytest.mark.sim

UNSAFE, FAILED = "P21 at", "P16 at .* has failed"


def accept_a_pipeline_of_one(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(SecondReplica, "check_pipeline", lambda *_: None)


def give_a_new_block_one_datanode(patch: pytest.MonkeyPatch) -> None:
    choose = SecondReplica.for_new_block
    patch.setattr(SecondReplica, "for_new_block", lambda *arguments: choose(*arguments)[:1])


def offer_no_returned_datanode(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(SecondReplica, "for_pipeline", lambda *_: [])


def wait_for_no_datanode(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(SecondReplica, "_may_return", lambda *_: False)


def always_blame_the_next_node(patch: pytest.MonkeyPatch) -> None:
    async def never(*_: object) -> bool:
        return False

    patch.setattr(Witnesses, "is_cut_off", never)


def delete_a_replica_before_its_copy(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(open_replicas, "is_left_behind", lambda *_: False)


@pytest.mark.parametrize(
    ("plant", "fault", "degraded", "found"),
    [
        (accept_a_pipeline_of_one, PAUSE, False, UNSAFE),
        (give_a_new_block_one_datanode, KILL, False, UNSAFE),
        (offer_no_returned_datanode, PAUSE, False, FAILED),
        (wait_for_no_datanode, PAUSE, True, FAILED),
        (always_blame_the_next_node, CUT, False, "P16"),
        (delete_a_replica_before_its_copy, KILL, True, UNSAFE),
    ],
)
def test_a_planted_bug_is_found(
    find_bug: FindBug, plant: Plant, fault: str, degraded: bool, found: str
) -> None:
    find_bug(plant, partial(run_seed, only=(fault,), degraded=degraded), range(60), found)


@pytest.mark.parametrize(("fault", "degraded"), [(PAUSE, False), (CUT, False), (KILL, True)])
@pytest.mark.soak
def test_writers_go_on_with_two_machines(fault: str, degraded: bool) -> None:
    result = run_seed(0, only=(fault,), degraded=degraded)
    assert not result.failure
    assert result.counts["acknowledgements"] > 30
