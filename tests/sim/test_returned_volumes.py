"""A volume returns with its old replicas, while only the standby hears of it (P22)."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from hdfsd.datanode.volumes.duplicates import DuplicateCleaner
from hdfsd.namenode.blocks.repair.removals import Removals
from hdfsd.protocol.wire.messages import client_namenode as pb
from simulator.blocks.checks import BlockChecker
from simulator.blocks.cluster import VOLUMES
from simulator.blocks.seeds import RARE_SCANS, run_seed
from tests.sim.scripted_cluster import DATA, Stage, play

pytestmark = pytest.mark.sim


def return_a_volume(stage: Stage) -> None:
    cluster, sleep = stage.cluster, stage.client.threads.sleep
    checker, failed = BlockChecker(cluster), cluster.disks["dn1"].failed_volumes

    def kill(name: str) -> None:
        process = cluster.nodes[name].process
        assert process is not None
        stage.world.loop.call_soon(process.kill, context=stage.world.loop.world.context)

    for path in ("/kept0", "/kept1", "/deleted0", "/deleted1"):
        stage.write(path)
    failed.append(VOLUMES[0])
    kill("dn1/datanode")
    sleep(3)
    for path in ("/deleted0", "/deleted1"):
        stage.client.insist("delete", pb.DeleteRequestProto(src=path, recursive=False))
    sleep(2)
    assert len(list(checker.replicas_on("dn1"))) == 2

    (active,) = cluster.actives()
    stage.world.fabric.partition([cluster.machines["dn1"].host], [cluster.machines[active].host])
    failed.clear()
    assert len(list(checker.replicas_on("dn1"))) == 4
    kill("dn1/datanode")
    sleep(1)
    cluster.nodes[f"{active}/namenode"].may_run.clear()
    kill(f"{active}/namenode")
    sleep(5)

    state = cluster.active_state()
    assert state is not None
    assert not (obstacle := checker.unfinished(state) or checker.leftover(state)), obstacle
    assert not cluster.checker.violations
    assert [stage.read(stage.located(f"/kept{n}")) for n in range(2)] == [DATA, DATA]


def leave_duplicates_to_the_directory_scan(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(DuplicateCleaner, "start", lambda cleaner: None)


def forget_deletions_as_a_standby(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Removals, "delete", lambda self, at, block: self.invalidate(at.node, block))


def test_only_needed_replicas_stay() -> None:
    play("returned volume", RARE_SCANS, return_a_volume)


@pytest.mark.parametrize(
    "plant", [leave_duplicates_to_the_directory_scan, forget_deletions_as_a_standby]
)
@pytest.mark.planted
def test_a_planted_bug_is_found(
    plant: Callable[[pytest.MonkeyPatch], None], monkeypatch: pytest.MonkeyPatch
) -> None:
    plant(monkeypatch)
    with pytest.raises(AssertionError, match="P22: dn1 keeps"):
        play("returned volume", RARE_SCANS, return_a_volume)


@pytest.mark.soak
@pytest.mark.parametrize("seed", range(12))
def test_random_faults_leave_no_replicas_behind(seed: int) -> None:
    faults = ("failed volume", "fail over", "kill datanode", "kill the active")
    result = run_seed(seed, only=faults, striped=seed % 4 == 3, open_deletions=True, leftovers=True)
    assert result.failure == ""
