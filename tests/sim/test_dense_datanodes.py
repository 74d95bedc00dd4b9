"""Slow deletions delay no repair (P25), and a saved list of replicas is never outdated (P5)."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any

import pytest

from hdfsd.base.config.sizes import Sizes
from hdfsd.client.file_writer import FileWriter
from hdfsd.datanode.namenodes.actor import Actor
from hdfsd.datanode.replicas import layout
from hdfsd.datanode.replicas.columns import ReplicaListing
from hdfsd.protocol.wire.messages import client_datanode
from hdfsd.protocol.wire.messages import client_namenode as pb
from simulator.blocks.client import BlockClient
from simulator.blocks.cluster import BlockCluster
from simulator.blocks.system import simulated_system
from simulator.ports.file_calls import FileCalls
from simulator.ports.world import Process, SimWorld

pytestmark = pytest.mark.sim

OPTIONS = {
    "dfs.namenode.fs-limits.min-block-size": "512",
    "dfs.datanode.synconclose": "false",
    "dfs.heartbeat.interval": "1",
}
SETTLE_S, UNLINK_S = 8, 5


class Story:
    """A cluster with two DataNodes, in which the method `plot` runs."""

    def __init__(self, plot: str, seed: int, patch: pytest.MonkeyPatch) -> None:
        self.world, self._patch = SimWorld(f"{plot} {seed}"), patch
        self.cluster = BlockCluster(
            self.world, OPTIONS, datanodes=2, restart_ms=30, scan_period_ms=0
        )
        patch.setattr(self.cluster, "_sizes_of", lambda _: Sizes(saved_replicas_from=1))
        self._outside = self.world.add_machine("outside")
        self.faults: set[str] = set()
        with simulated_system():
            self.world.run(self._run(plot))

    async def _run(self, plot: str) -> None:
        async with self.cluster.running():
            await asyncio.sleep(SETTLE_S)
            await self._write("/old", blocks=12, replication=2)
            await getattr(self, plot)()

    async def _as_client(self, work: Callable[[BlockClient], object]) -> None:
        async def main(process: Process) -> None:
            client = BlockClient(self.cluster, process, {})
            await client.threads.start(lambda: work(client))

        process = self._outside.start("client", main)
        await process.ended
        assert process.outcome is None

    async def _write(self, path: str, *, blocks: int, replication: int) -> None:
        def write(client: BlockClient) -> None:
            file = client.create(path, replication=replication, block_bytes=512)
            writer = FileWriter(client.namenode, client.datanodes(), file)
            writer.write(b"x" * 512 * blocks)
            writer.complete()

        await self._as_client(write)

    def _store(self, name: str) -> Any:
        return self.cluster.datanodes[name].served[0].dataset

    def _reported(self, name: str) -> dict[int, int]:
        listings = self._store(name).replicas_by_storage().values()
        return {one.block_id: one.on_disk for listing in listings for one in listing}

    async def slow_deletions(self) -> None:
        unlink, old = FileCalls.unlink, self._reported("dn1").keys()

        def slow(calls: FileCalls, path: str) -> None:
            calls._threads.sleep(UNLINK_S * ("/blk_" in path))
            unlink(calls, path)

        await self._write("/precious", blocks=1, replication=1)
        with self._patch.context() as patch:
            patch.setattr(FileCalls, "unlink", slow)
            deletion = pb.DeleteRequestProto(src="/old", recursive=False)
            await self._as_client(lambda client: client.insist("delete", deletion))
            await asyncio.sleep(SETTLE_S)
            more = pb.SetReplicationRequestProto(src="/precious", replication=2)
            await self._as_client(lambda client: client.insist("setReplication", more))
            await asyncio.sleep(SETTLE_S)
        for name in self.cluster.disks:
            assert any(map(self._store(name).find, old))
            if not self._reported(name).keys() - old:
                self.faults.add("the repair waits")
            if self._reported(name).keys() & old:
                self.faults.add("doomed replicas are reported")

    async def restarts(self) -> None:
        node, call = self.cluster.nodes["dn1/datanode"], self.cluster.call
        node.may_run.clear()
        stop = client_datanode.ShutdownDatanodeRequestProto(forUpgrade=False)
        self._outside.start("operator", lambda one: call(one, "dn1", "shutdownDatanode", stop))
        assert node.process is not None
        await node.process.ended
        disk = self.cluster.disks["dn1"]
        for path, file in list(disk.files()):
            if path.endswith(layout.SAVED_LIST):  # In the worst case, only the lists are written.
                file.sync(file.change_count)
                disk.sync_directory(disk.place_of(path)[0])
        disk.lose_power()
        await self._start_and_compare()
        if not any(volume.has_used_saved_list for volume in self._store("dn1").volumes):
            self.faults.add("no list is used")
        await asyncio.sleep(SETTLE_S)
        await self._write("/new", blocks=2, replication=2)
        node.process.kill()
        await self._start_and_compare()

    async def _start_and_compare(self) -> None:
        self.cluster.nodes["dn1/datanode"].may_run.set()
        old = self._store("dn1")
        while (new := self._store("dn1")) is old or not new.namespace:  # noqa: ASYNC110 - no event
            await asyncio.sleep(0.01)
        stored: dict[int, int] = {
            block_id: len(file.data)
            for path, file in self.cluster.disks["dn1"].files()
            if (block_id := layout.parse_block_name(path.rpartition("/")[2]))
        }
        if self._reported("dn1") != stored:
            self.faults.add("the list is outdated")


@pytest.mark.parametrize("plot", ["slow_deletions", "restarts"])
def test_nothing_goes_wrong(plot: str, monkeypatch: pytest.MonkeyPatch) -> None:
    assert Story(plot, 0, monkeypatch).faults == set()


async def one_by_one(actor: Actor, group: object) -> None:
    while True:
        await actor._nameservice.execute(actor.node, await actor._commands.get())
        actor._commands.task_done()


def keep_lists(calls: FileCalls, path: str, unlink: Any = FileCalls.unlink) -> None:
    if not path.endswith(layout.SAVED_LIST):
        unlink(calls, path)


BUGS = {
    "await commands": ((Actor, "_execute_commands", one_by_one), "slow_deletions", "waits"),
    "report all": ((ReplicaListing, "without", lambda self, _: self), "slow_deletions", "doomed"),
    "sync nothing": ((FileCalls, "sync_file_system", lambda *_: None), "restarts", "outdated"),
    "keep the lists": ((FileCalls, "unlink", keep_lists), "restarts", "outdated"),
}


@pytest.mark.parametrize("bug", BUGS)
@pytest.mark.planted
def test_a_planted_bug_is_noticed(bug: str, monkeypatch: pytest.MonkeyPatch) -> None:
    change, plot, fault = BUGS[bug]
    monkeypatch.setattr(*change)
    assert any(fault in str(Story(plot, seed, monkeypatch).faults) for seed in range(3))
