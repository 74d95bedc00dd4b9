"""The faults and limits that a seed selects, and a run without faults."""

from __future__ import annotations

import logging
from collections.abc import Iterator
from dataclasses import replace

import pytest

from simulator.cluster import Layout
from simulator.cluster_faults import FAULTS
from simulator.nemesis import Pace
from simulator.ports.network import NetworkFaults
from simulator.ports.randomness import SimDice
from simulator.ports.world import SimWorld
from simulator.worlds import cluster_seeds
from simulator.worlds.cluster_seeds import LAYOUTS, ClusterMix, ClusterRun, draw, run_seed

OBSERVED = Layout(observers=("nn3",))


@pytest.fixture(autouse=True)
def _quiet() -> Iterator[None]:
    logging.disable(logging.CRITICAL)
    yield
    logging.disable(logging.NOTSET)


def mix(seed: str = "1") -> ClusterMix:
    return draw(SimDice(seed))


def test_a_seed_draws_its_own_mix() -> None:
    assert mix("1") == mix("1")
    mixes = [mix(str(seed)) for seed in range(60)]
    assert {fault for drawn in mixes for fault in drawn.pace.faults} == set(FAULTS)
    assert {drawn.layout for drawn in mixes} == set(LAYOUTS)
    assert len({drawn.describe() for drawn in mixes}) == len(mixes)


def calm(drawn: ClusterMix) -> ClusterMix:
    return replace(
        drawn, pace=replace(drawn.pace, faults=()), network=NetworkFaults(), layout=OBSERVED
    )


def test_a_description_names_faults_and_limits() -> None:
    drawn = replace(mix(), pace=Pace(("cut", "kill namenode"), 1, 1, 1), layout=OBSERVED)
    assert drawn.describe().startswith("faults: cut, kill namenode; every ")
    assert "; nn1, nn2 observed by nn3; " in drawn.describe()
    assert "ha.fencing.methods=shell(" in drawn.describe()


def test_without_faults_everything_is_known() -> None:
    world = SimWorld("1")
    made = ClusterRun(world, calm(mix()), SimDice("1"))
    world.run(made.scenario())
    assert made.cluster.checker.violations == []
    assert made.counts.known > 10
    assert made.counts.observed > 0
    assert (made.counts.stale, made.faults.fault_count) == (0, 0)
    assert made.cluster.checker.writer in [
        made.cluster.machines[name].host.ip for name in OBSERVED.voters
    ]


def test_a_result_tells_what_failed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cluster_seeds, "LIVENESS_S", 0)
    result = run_seed(1)
    assert "liveness: a write succeeds before any fault: not within 0 s" in result.failure
    assert result.trace
    assert result.mix == draw(SimDice("seed 1").fork("mix")).describe()
