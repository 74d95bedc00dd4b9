"""A simulated cluster with DataNodes, whose only client and faults follow a test's script."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from hdfsd.client.block_writer import WritableFile
from hdfsd.client.file_reader import ALL, read_file
from hdfsd.client.file_writer import FileWriter
from hdfsd.protocol.wire.messages import acl
from hdfsd.protocol.wire.messages import client_namenode as pb
from simulator.blocks.client import BlockClient
from simulator.blocks.cluster import BlockCluster
from simulator.blocks.seeds import OPTIONS
from simulator.blocks.system import simulated_system
from simulator.ports.world import Process, SimWorld

DATA = bytes(range(250)) * 8


class Stage:
    """A cluster with three DataNodes and one client, whose methods run in its simulated thread."""

    def __init__(self, world: SimWorld, cluster: BlockCluster, process: Process) -> None:
        self.world, self.cluster, self.machine = world, cluster, process.machine
        self.client = BlockClient(cluster, process)
        self.datanodes = self.client.datanodes()

    def open(self, path: str) -> FileWriter:
        request = pb.CreateRequestProto(
            src=path,
            masked=acl.FsPermissionProto(perm=0o644),
            clientName=self.client.name,
            createFlag=pb.CREATE,
            createParent=False,
            replication=3,
            blockSize=1 << 20,
        )
        file = WritableFile.of(path, self.client.insist("create", request).fs)
        return FileWriter(self.client.namenode, self.datanodes, file)

    @contextmanager
    def create(self, path: str) -> Iterator[FileWriter]:
        # As a context manager, the writer would start a thread that outlives the simulation.
        writer = self.open(path)
        yield writer
        writer.complete()

    def write(self, path: str) -> None:
        with self.create(path) as writer:
            writer.write(DATA)

    def located(self, path: str) -> Any:
        request = pb.GetBlockLocationsRequestProto(src=path, offset=0, length=ALL)
        return self.client.namenode("getBlockLocations", request).locations

    def read(self, located: Any) -> bytes:
        ask = self.client._datanode
        return b"".join(read_file(self.client.namenode, ask, self.datanodes, "/f", located))

    def silence(self, located: Any, position: int, how: str) -> Process:
        name = located.lastBlock.locs[position].id.hostName
        process = self.cluster.nodes[f"{name}/datanode"].process
        assert process is not None
        if how == "frozen":
            process.pause()
        else:
            self.cut(process.machine.name)
        return process

    def cut(self, name: str) -> None:
        machines = {**self.cluster.machines, self.machine.name: self.machine}
        others = [machine.host for other, machine in machines.items() if other != name]
        self.world.fabric.partition([machines[name].host], others)

    @contextmanager
    def within(self, limit_s: float) -> Iterator[None]:
        began_s = self.world.loop.time()
        yield
        assert self.world.loop.time() - began_s < limit_s, "the client has paused"


def play(seed: str, settings: dict[str, str], work: Callable[[Stage], None]) -> None:
    world = SimWorld(seed)
    cluster = BlockCluster(world, OPTIONS | settings, datanodes=3, restart_ms=30)

    async def client(process: Process) -> None:
        stage = Stage(world, cluster, process)
        await stage.client.threads.start(lambda: work(stage))

    def is_ready() -> bool:
        state = cluster.active_state()
        return state is not None and sum(n.has_reported for n in state.blocks.datanodes.live()) == 3

    async def scenario() -> None:
        tasks = [asyncio.create_task(cluster.locks.watch()), *cluster.supervise("journalnode")]
        try:
            await asyncio.sleep(0.05)
            await cluster.format()
            tasks += cluster.supervise("namenode", "zkfc", "datanode")
            while not is_ready():  # noqa: ASYNC110
                await asyncio.sleep(0.1)
            process = world.add_machine("outside").start("client", client)
            await process.ended
            if isinstance(process.outcome, BaseException):
                raise process.outcome
        finally:
            for task in tasks:
                task.cancel()

    with simulated_system():
        world.run(scenario())
