"""A NameNode recognises the retry of a call that is already in the image from which it started,
even if the call's transaction could not be read from the journal at that start (P4)."""

from __future__ import annotations

import asyncio
from functools import partial

import pytest

from hdfsd.client.namenodes.proxy import NameNodeProxy
from hdfsd.namenode.background import retry_cache_loader
from hdfsd.protocol.wire.messages import client_namenode as pb
from simulator.cluster import Cluster
from simulator.ports.world import SimWorld
from tests.sim.one_client import QUICK, creation, run, settled

pytestmark = pytest.mark.sim

EAGER_CHECKPOINTS = {
    "dfs.namenode.checkpoint.txns": "1",
    "dfs.namenode.checkpoint.check.period": "100ms",
}


def stop(cluster: Cluster, name: str) -> None:
    node = cluster.nodes[name]
    assert node.process is not None
    node.may_run.clear()
    node.process.kill()


async def rename_across_restarts(cluster: Cluster, jump_ms: int, proxy: NameNodeProxy) -> None:
    await proxy.call("create", creation("/f"))
    active = await settled(cluster)
    standby, fabric = "nn2" if active == "nn1" else "nn1", cluster.world.fabric
    stop(cluster, "jn1/journalnode")
    fabric.cut(fabric.resolve(active), fabric.resolve("client"))
    rename = asyncio.ensure_future(proxy.call("rename", pb.RenameRequestProto(src="/f", dst="/g")))
    await asyncio.sleep(3)
    rename_txid = cluster.state_of(active).applied_txid
    assert not rename.done()

    # Of the two JournalNodes that run from now on, only jn3 has the rename.
    for name in (f"{active}/namenode", f"{standby}/namenode", f"{standby}/zkfc", "jn2/journalnode"):
        stop(cluster, name)
    cluster.machines[standby].clock.wall_skew_ms += jump_ms
    for name in ("jn1/journalnode", f"{standby}/namenode"):
        cluster.nodes[name].may_run.set()
    await asyncio.sleep(10)  # The NameNode tries to read the calls before it is elected.
    cluster.nodes[f"{standby}/zkfc"].may_run.set()
    answer = await rename
    assert cluster.loaded_txid(standby) == rename_txid
    assert answer.result, "the rename was executed twice"


def play(jump_ms: int = 0) -> None:
    world = SimWorld("calls before the image")
    cluster = Cluster(world, QUICK | EAGER_CHECKPOINTS, session_ms=300, restart_ms=30)
    run(cluster, partial(rename_across_restarts, cluster, jump_ms))


def test_the_call_is_read_after_the_recovery_of_the_journal() -> None:
    play()


def test_the_call_is_read_even_if_a_jump_of_the_clock_makes_the_image_look_old() -> None:
    play(jump_ms=3_600_000)


@pytest.mark.planted
def test_a_namenode_that_reads_only_at_its_start_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    restore = retry_cache_loader.RecentCalls.restore
    monkeypatch.setattr(
        retry_cache_loader.RecentCalls,
        "restore",
        lambda *arguments, is_recovered: restore(*arguments, is_recovered=False),
    )
    with pytest.raises(AssertionError, match="executed twice"):
        play()
