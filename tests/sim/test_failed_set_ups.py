"""A writer that has two DataNodes goes on when one dies while their pipeline is set up (P16)."""

from __future__ import annotations

import asyncio

import pytest

from hdfsd.base.config.second_replica import SECOND_REPLICA_KEY
from hdfsd.client.file_writer import FileWriter
from hdfsd.protocol.wire.messages import client_namenode as pb
from simulator.blocks.client import BlockClient
from simulator.blocks.cluster import BlockCluster
from simulator.blocks.system import simulated_system
from simulator.ports.world import Process, SimWorld

pytestmark = pytest.mark.sim


def test_a_datanode_dies_after_it_took_the_stamp_of_an_append() -> None:
    world, options = SimWorld("failed set-up"), {SECOND_REPLICA_KEY: "true"}
    cluster = BlockCluster(world, options, datanodes=2, restart_ms=30, scan_period_ms=0)
    killed: list[str] = []

    def kill_when_reopened(name: str) -> None:
        def renamed(source: str, target: str) -> None:
            if "/finalized/" in source and not target.endswith(".meta") and not killed:
                killed.append(name)
                world.loop.call_soon(cluster.nodes[f"{name}/datanode"].process.kill)

        cluster.disks[name].on_rename = renamed

    def write(client: BlockClient) -> None:
        file = client.create("/f", replication=3, block_bytes=1 << 20)
        writer = FileWriter(client.namenode, client.datanodes(), file)
        writer.write(b"first")
        writer.complete()
        request = pb.AppendRequestProto(src="/f", clientName=client.name, flag=pb.APPEND)
        writer = FileWriter(client.namenode, client.datanodes(), file)
        writer.continue_after(client.insist("append", request).block, new_block=False)
        writer.write(b"second")
        writer.complete()

    async def work(process: Process) -> None:
        client = BlockClient(cluster, process)
        await client.threads.start(lambda: write(client))

    async def scenario() -> None:
        async with cluster.running():
            while not cluster.has_all_datanodes():  # noqa: ASYNC110 - there is no event for this
                await asyncio.sleep(0.1)
            for name in cluster.disks:
                kill_when_reopened(name)
            writer = world.add_machine("outside").start("writer", work)
            await writer.ended
            assert writer.outcome is None

    with simulated_system():
        world.run(scenario())
    assert killed
    for disk in cluster.disks.values():
        assert any(file.data == b"firstsecond" for _, file in disk.files())
