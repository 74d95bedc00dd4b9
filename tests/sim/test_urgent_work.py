"""A busy NameNode copies last replicas first (P25), and blames no peer for its delays (P26)."""

from __future__ import annotations

from collections.abc import Callable, Generator
from itertools import chain
from typing import Any

import pytest

from hdfsd.base import priorities
from hdfsd.base.delays import Delays
from hdfsd.base.priorities import Job, Priority, Scheduler
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.state.background_work import run_in_steps
from hdfsd.protocol.wire.messages import client_namenode as pb
from tests.sim.scripted_cluster import Stage, play

pytestmark = pytest.mark.sim

ROUNDS = {"dfs.namenode.redundancy.interval.seconds": "3"}
STEP_S, ENDLESS = 0.01, 100_000


def steps(stage: Stage, count: int) -> Generator[None]:
    """Stands for the work on a large namespace: each step takes simulated time."""
    for _ in range(count):
        stage.world.loop._now_s += STEP_S
        yield


def start(stage: Stage, count: int, priority: Priority) -> Any:
    cluster = stage.cluster
    lane = cluster.nodes[f"{cluster.actives()[0]}/namenode"].process.lane
    work = run_in_steps(steps(stage, count), cluster.active_state(), priority)
    return stage.world.loop.spawn(lane, work)


def wait(stage: Stage, holds: Callable[[], object], complaint: str, limit_s: float = 10) -> None:
    end_s = stage.world.loop.time() + limit_s
    while not holds():
        assert stage.world.loop.time() < end_s, complaint
        stage.client.threads.sleep(0.1)


def lose_a_replica(stage: Stage, *, fails_over: bool = False) -> None:
    cluster = stage.cluster
    stage.write("/f")
    stage.client.insist("setReplication", pb.SetReplicationRequestProto(src="/f", replication=2))
    stage.client.threads.sleep(5)
    located, first = stage.located("/f"), cluster.active_state()
    lost, _ = (one.id.datanodeUuid for one in located.lastBlock.locs)
    stage.silence(located, 0, "cut")
    if fails_over:
        cluster.nodes[f"{cluster.actives()[0]}/namenode"].process.kill()
        wait(stage, lambda: cluster.active_state() not in (None, first), "no failover", 30)
    blocks = cluster.active_state().blocks
    remove = blocks.losses.remove_lost_replicas
    blocks.losses.remove_lost_replicas = lambda: chain(
        steps(stage, 100 * bool(blocks.losses.storages)), remove()
    )
    blocks.decommission.check = lambda now_ms: steps(stage, ENDLESS)
    for priority in [Priority.REPAIR, Priority.REQUEST, Priority.HOUSEKEEPING] * 10:
        start(stage, ENDLESS, priority)
    wait(stage, lambda: not blocks.datanodes.get(lost).alive, "urgent work waits")
    wait(stage, lambda: blocks.redundancy.pending.arrived_count, "urgent work waits")


def tidy_beside_urgent_work(stage: Stage) -> None:
    start(stage, ENDLESS, Priority.URGENT)
    wait(stage, start(stage, 10, Priority.HOUSEKEEPING).done, "housekeeping starves")


def freeze_the_standby(stage: Stage) -> None:
    cluster = stage.cluster
    (name,) = set(cluster.layout.namenodes) - set(cluster.actives())
    process, blocks = cluster.nodes[f"{name}/namenode"].process, cluster.state_of(name).blocks
    for _ in range(3):
        stage.client.threads.sleep(2)
        process.pause()
        stage.client.threads.sleep(2 * blocks.settings.dead_after_ms / 1000)
        process.resume()
    stage.client.threads.sleep(2)
    assert not blocks.datanodes.expired_count, "healthy DataNodes are dead"


@pytest.mark.parametrize("fails_over", [False, True])
def test_a_last_replica_is_copied_whatever_else_goes_on(fails_over: bool) -> None:
    play("urgent", ROUNDS, lambda stage: lose_a_replica(stage, fails_over=fails_over))


def test_housekeeping_does_not_starve() -> None:
    play("urgent", {}, tidy_beside_urgent_work)


def test_a_frozen_namenode_declares_nobody_dead() -> None:
    play("urgent", {}, freeze_the_standby)


@pytest.mark.planted
def test_a_round_that_runs_its_jobs_in_turn_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    jobs = BlockManager.jobs

    def one_job(self: BlockManager) -> list[Job]:
        return [Job(Priority.URGENT, lambda now: (_ for j in jobs(self) for _ in j.steps(now)))]

    monkeypatch.setattr(BlockManager, "jobs", one_job)
    with pytest.raises(AssertionError, match="urgent work waits"):
        play("urgent", ROUNDS, lose_a_replica)


@pytest.mark.planted
def test_a_scheduler_without_priorities_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    add = Scheduler.add
    monkeypatch.setattr(Scheduler, "add", lambda self, w, _, s: add(self, w, Priority.REPAIR, s))
    with pytest.raises(AssertionError, match="urgent work waits"):
        play("urgent", ROUNDS, lose_a_replica)


@pytest.mark.planted
def test_starved_housekeeping_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(priorities, "SHARES", (1e9, 1e6, 1e3, 1))
    with pytest.raises(AssertionError, match="housekeeping starves"):
        play("urgent", {}, tidy_beside_urgent_work)


@pytest.mark.planted
def test_a_stall_that_counts_as_silence_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Delays, "between", lambda self, since_ms, now_ms: 0)
    with pytest.raises(AssertionError, match="healthy DataNodes are dead"):
        play("urgent", {}, freeze_the_standby)
