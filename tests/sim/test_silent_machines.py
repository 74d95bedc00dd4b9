"""hdfsd's client with Hadoop's long time-outs, when a machine falls silent. Times are simulated."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from typing import Any

import pytest

from hdfsd.client.block_writer import WritableFile
from hdfsd.client.datanodes import DataNodes
from hdfsd.client.file_reader import ALL, read_file
from hdfsd.client.file_writer import FileWriter
from hdfsd.client.silence.lost_datanodes import LostDataNodes
from hdfsd.sim.blocks.client import BlockClient
from hdfsd.sim.blocks.cluster import BlockCluster
from hdfsd.sim.blocks.seeds import OPTIONS
from hdfsd.sim.blocks.system import simulated_system
from hdfsd.sim.ports.world import Process, SimWorld
from hdfsd.wire.messages import acl, erasure_coding
from hdfsd.wire.messages import client_namenode as pb

pytestmark = pytest.mark.sim

ONLY_THE_CLIENT_NOTICES = {
    "hdfsd.client.silence.timeout": "1200",
    "dfs.client.socket-timeout": "120000",
    "dfs.namenode.stale.datanode.interval": "600000",
    "dfs.namenode.heartbeat.recheck-interval": "600000",
    "dfs.namenode.ec.system.default.policy": "XOR-2-1-1024k",
}
DATA = bytes(range(250)) * 8
PAUSE_S, NO_PAUSE_S = 2, 0.25


class Stage:
    """A cluster with three DataNodes and one client, whose methods run in its simulated thread."""

    def __init__(self, world: SimWorld, cluster: BlockCluster, process: Process) -> None:
        self.world, self.cluster, self.machine = world, cluster, process.machine
        self.client = BlockClient(cluster, process)
        self.datanodes = self.client.datanodes()

    @contextmanager
    def create(self, path: str) -> Iterator[FileWriter]:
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
        # As a context manager, the writer would start a thread that outlives the simulation.
        writer = FileWriter(self.client.namenode, self.datanodes, file)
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


def play(work: Callable[[Stage], None]) -> None:
    world = SimWorld("silent machines")
    cluster = BlockCluster(world, OPTIONS | ONLY_THE_CLIENT_NOTICES, datanodes=3, restart_ms=30)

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


@pytest.mark.parametrize("how", ["cut", "frozen"])
@pytest.mark.parametrize("position", range(3))
def test_a_stream_goes_on_with_two_replicas_and_pauses_once(position: int, how: str) -> None:
    def work(stage: Stage) -> None:
        with stage.create("/f") as writer:
            writer.write(DATA)
            writer.flush(sync=False)
            stage.silence(stage.located("/f"), position, how)
            with stage.within(PAUSE_S):
                writer.write(DATA)
                writer.flush(sync=False)
        assert len(stage.located("/f").lastBlock.locs) == 2
        with stage.within(NO_PAUSE_S):
            stage.write("/next")
            assert stage.read(stage.located("/f")) == 2 * DATA

    play(work)


def test_a_client_that_forgets_lost_datanodes_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(DataNodes, "excluded", [])
    with pytest.raises(AssertionError, match="the client has paused"):
        test_reads_pause_once("closed", "cut")


@pytest.mark.parametrize("how", ["cut", "frozen"])
@pytest.mark.parametrize("kind", ["closed", "open", "striped"])
def test_reads_pause_once(kind: str, how: str) -> None:
    def work(stage: Stage) -> None:
        if kind == "striped":
            policy = erasure_coding.SetErasureCodingPolicyRequestProto(src="/")
            stage.client.insist("setErasureCodingPolicy", policy)
        with ExitStack() as writing:
            writer = writing.enter_context(stage.create("/f"))
            writer.write(DATA)
            if kind == "open":
                writer.flush(sync=False)
            else:
                writing.close()
            located = stage.located("/f")
            stage.silence(located, 0, how)
            with stage.within(PAUSE_S):
                assert stage.read(located) == DATA
            with stage.within(NO_PAUSE_S):
                assert stage.read(located) == DATA

    play(work)


def test_a_striped_file_is_written_without_its_lost_unit() -> None:
    def work(stage: Stage) -> None:
        policy = erasure_coding.SetErasureCodingPolicyRequestProto(src="/")
        stage.client.insist("setErasureCodingPolicy", policy)
        stage.cut("dn1")
        for number in range(3):
            with stage.within(PAUSE_S), stage.create(f"/{number}") as writer:
                writer.write(DATA * 600)
        assert stage.read(stage.located("/0")) == DATA * 600

    play(work)


def test_a_datanode_that_returns_gets_blocks_again() -> None:
    def work(stage: Stage) -> None:
        stage.write("/f")
        process = stage.silence(stage.located("/f"), 1, "frozen")
        stage.write("/without")
        process.resume()
        stage.client.threads.sleep(11)
        stage.write("/with")
        assert len(stage.located("/with").lastBlock.locs) == 3

    play(work)


def lose_the_own_network(stage: Stage) -> None:
    with stage.create("/f") as writer:
        writer.write(DATA)
        writer.flush(sync=False)
        stage.cut(stage.machine.name)
        stage.world.loop.call_later(3, stage.world.fabric.repair_all)
        writer.write(DATA)
        writer.flush(sync=False)
        assert len(stage.located("/f").lastBlock.locs) == 3, "a DataNode was blamed"


def test_a_client_that_is_cut_off_blames_no_datanode() -> None:
    play(lose_the_own_network)


def test_a_judgement_without_a_witness_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    are_alive = LostDataNodes._are_alive
    monkeypatch.setattr(
        LostDataNodes, "_are_alive", lambda self, nodes: [*are_alive(self, nodes), True]
    )
    with pytest.raises(AssertionError, match="a DataNode was blamed"):
        play(lose_the_own_network)
