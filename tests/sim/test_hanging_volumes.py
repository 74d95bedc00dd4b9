"""A disk that hangs costs clients seconds, and fails none of their calls (R8).

The cluster has the client settings of `hdfsd init`. The seed chooses the disks and the moment.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import nullcontext
from typing import Any

import pytest
from greenlet import getcurrent

from hdfsd.base.config.client_timeouts import RECOMMENDED
from hdfsd.base.errors import HdfsdError
from hdfsd.client import file_reader
from hdfsd.client.block_writer import BlockWriter
from hdfsd.client.file_reader import ALL, WHOLE, BlockReader
from hdfsd.client.file_writer import FileWriter
from hdfsd.client.pipeline import PipelineFailed
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.replicas import hang_rules
from hdfsd.datanode.transfer.waiting_writers import DueReply
from hdfsd.datanode.volumes.replica_map import ReplicaMap
from hdfsd.datanode.writes.block_write import BlockWrite
from hdfsd.protocol.wire.messages import client_namenode as pb
from simulator.blocks.client import BlockClient
from simulator.blocks.cluster import VOLUMES, BlockCluster
from simulator.blocks.system import simulated_system
from simulator.ports.file_calls import FileCalls
from simulator.ports.world import Process, SimWorld
from tests.soak.seeds import soak_after

pytestmark = pytest.mark.sim

RECORD = bytes(range(256))
RECORDS, CLIENTS, SEEDS, START_S = 6, 4, 2, 8
OPTIONS = {
    **RECOMMENDED,
    "dfs.datanode.synconclose": "true",
    "dfs.namenode.fs-limits.min-block-size": "512",
}
HANGS = {"busy": (2, 2.5), "volume": (20, 5), "machine": (25, 17), "all": (25, 27)}
"""The duration of each kind of hang, and the longest pause that it may cause, in seconds."""


class Story:
    """Clients write, sync, close and read files while disks hang."""

    def __init__(self, kind: str, seed: int, patch: pytest.MonkeyPatch) -> None:
        self.world = SimWorld(f"hanging {kind} {seed}")
        self.cluster = BlockCluster(
            self.world, OPTIONS, datanodes=3, restart_ms=30, scan_period_ms=0
        )
        self.faults: set[str] = set()
        self._kind, self._seed, self._is_over = kind, seed, False
        self._victims = list(self.cluster.disks) if kind == "all" else [f"dn{seed % 3 + 1}"]
        with simulated_system(), patch.context() as during:
            self.world.run(self._run(during))

    async def _run(self, patch: pytest.MonkeyPatch) -> None:
        async with self.cluster.running():
            await asyncio.sleep(START_S)
            self._watch_disk_calls(patch)
            self._watch_blame(patch)
            outside, hang_s = self.world.add_machine("outside"), HANGS[self._kind][0]
            clients = [outside.start(f"client{n}", self._work) for n in range(CLIENTS)]
            await asyncio.sleep(3 + self._seed % 7 / 3)
            for name in self._victims:
                for volume in VOLUMES[:1] if self._kind == "volume" else VOLUMES:
                    disk = self.cluster.disks[name]
                    disk.hanging_until_s[volume] = self.world.loop.time() + hang_s
            await asyncio.sleep(hang_s + 2)
            self._is_over = True
            for client in clients:
                await client.ended
                assert client.outcome is None
            for store in self._stores():
                if [usage.hung_ms for usage in store.usage()] != [0, 0]:
                    self.faults.add("a volume is out of use")
            patch.undo()

    def _stores(self) -> list[Any]:
        return [server.served[0].dataset for server in self.cluster.datanodes.values()]

    def _watch_disk_calls(self, patch: pytest.MonkeyPatch) -> None:
        check, stores = FileCalls._check, self._stores()
        locks = [lock for one in stores for lock in (one._replicas.lock, one._volumes.choosing)]

        def watched(calls: FileCalls, path: str) -> None:
            if not calls._threads.in_thread:
                self.faults.add("the event loop calls a disk")
            if any(lock._holder is getcurrent() for lock in locks):
                self.faults.add("a disk call holds a shared lock")
            check(calls, path)

        patch.setattr(FileCalls, "_check", watched)

    def _watch_blame(self, patch: pytest.MonkeyPatch) -> None:
        """Notes the failures that hdfsd's client survives, but Java's may not."""
        exclude = BlockWriter._exclude

        def watched(writer: BlockWriter, failure: PipelineFailed) -> None:
            nodes = writer._targets.nodes
            if failure.index is None:
                self.faults.add("the client gives up first")
            elif self._kind == "busy" or nodes[failure.index].id.hostName not in self._victims:
                self.faults.add("a sound DataNode is excluded")
            elif len(nodes) < 3:
                self.faults.add("one DataNode remains")
            exclude(writer, failure)

        patch.setattr(BlockWriter, "_exclude", watched)

    async def _work(self, process: Process) -> None:
        # Every other client has the short time-outs of Java's.
        ignores = str(process.name[-1] in "02").lower()
        client = BlockClient(self.cluster, process, {"hdfsd.short-timeouts.ignored": ignores})
        try:
            await client.threads.start(lambda: self._use_files(client))
        except HdfsdError as error:
            self.faults.add(f"a call fails: {error}")

    def _use_files(self, client: BlockClient) -> None:
        client.name = f"DFSClient_{client.name[-1]}"
        paths: list[str] = []
        while not self._is_over:
            paths.append(f"/{client.name}-{len(paths)}")
            file = client.create(paths[-1], replication=3, block_bytes=4 * len(RECORD))
            writer = FileWriter(client.namenode, client.datanodes(), file)
            for _ in range(RECORDS):
                self._timed(writer.write, RECORD)
                self._timed(writer.flush, sync=client.dice.chance(0.5))
                client.threads.sleep(client.dice.fraction())
            self._timed(writer.complete)
            if self._kind != "all":  # A reader with Java's time-outs gives up then.
                self._timed(self._read, client, paths[0])
        for path in paths:
            self._read(client, path)

    def _read(self, client: BlockClient, path: str) -> None:
        request = pb.GetBlockLocationsRequestProto(src=path, offset=0, length=ALL)
        data, datanodes = b"", client.datanodes()
        for block in client.insist("getBlockLocations", request).locations.blocks:
            data += b"".join(BlockReader(client.namenode, datanodes, path, block, WHOLE).read())
        assert data == RECORD * RECORDS

    def _timed(self, call: Callable[..., object], *arguments: object, **options: object) -> None:
        began_s = self.world.loop.time()
        call(*arguments, **options)
        if self.world.loop.time() - began_s > HANGS[self._kind][1]:
            self.faults.add(f"{call.__name__} pauses for too long")


@pytest.mark.parametrize("seed", soak_after(range(SEEDS), 1))
@pytest.mark.parametrize("kind", HANGS)
def test_clients_go_on(kind: str, seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    assert Story(kind, seed, monkeypatch).faults == set()


BUGS = {
    "keep the lock": ((ReplicaMap, "at_disk", lambda *_: nullcontext()), "busy", "shared lock"),
    "measure in heartbeats": ((Volume, "measure", lambda _: None), "busy", "event loop"),
    "stay in pipelines": ((BlockWrite, "review", lambda _: None), "volume", "too long"),
    "stay with a replica": ((file_reader, "HANG_FACTOR", 0), "volume", "read pauses"),
    "leave every pipeline": ((hang_rules, "NODES_KEPT", 0), "all", "one DataNode"),
    "let set-ups time out": ((DueReply, "hold", lambda *_: False), "all", "gives up first"),
}


@pytest.mark.parametrize("bug", BUGS)
@pytest.mark.planted
def test_a_planted_bug_is_noticed(bug: str, monkeypatch: pytest.MonkeyPatch) -> None:
    change, kind, fault = BUGS[bug]
    monkeypatch.setattr(*change)
    assert any(fault in str(Story(kind, seed, monkeypatch).faults) for seed in range(12))
