"""Blocks that were synced after their end survive a power failure of all DataNodes.

The DataNodes, the NameNodes and the client are the production code.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from dataclasses import replace

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.client import block_writer
from hdfsd.client.file_reader import ALL, WHOLE, BlockReader
from hdfsd.client.file_writer import FileWriter
from hdfsd.client.late_sync import UnsyncedBlock
from hdfsd.config.second_replica import SECOND_REPLICA_KEY
from hdfsd.datanode.volumes.open_replicas import OpenReplicas
from hdfsd.datanode.writes import block_write
from hdfsd.sim.blocks.client import BlockClient
from hdfsd.sim.blocks.cluster import BlockCluster
from hdfsd.sim.blocks.system import simulated_system
from hdfsd.sim.ports.world import Process, SimWorld
from hdfsd.wire.messages import client_namenode as pb

pytestmark = pytest.mark.sim

BLOCK = bytes(range(256)) * 8
BLOCKS, SEEDS, START_S = 12, 6, 8
OPTIONS = {"dfs.namenode.fs-limits.min-block-size": "512", "dfs.client-write-packet-size": "600"}


class Story:
    """A writer finishes blocks and syncs them. With an odd seed, the power also fails before the
    sync, which must then refuse the blocks that it has damaged."""

    options, datanodes, replication = OPTIONS, 2, 2

    def __init__(self, seed: int) -> None:
        self.world, self._fails_early = SimWorld(f"late sync {seed}"), seed % 2
        self.cluster = BlockCluster(
            self.world, self.options, datanodes=self.datanodes, restart_ms=30, scan_period_ms=0
        )
        self.unsynced: list[UnsyncedBlock] = []
        self.promised = set(range(BLOCKS))
        self.readable: set[int] = set()
        with simulated_system():
            self.world.run(self._run())

    async def _run(self) -> None:
        async with self.cluster.running():
            await asyncio.sleep(START_S)
            writer = self.world.add_machine("outside").start("writer", self._work)
            await writer.ended
            assert writer.outcome is None

    async def _work(self, process: Process) -> None:
        client = BlockClient(self.cluster, process)
        await client.threads.start(lambda: self._write(client))
        if self._fails_early:
            await self._fail_power()
        await client.threads.start(self._sync)
        await self._fail_power()
        await client.threads.start(lambda: self._read(client))

    async def _fail_power(self) -> None:
        for step in (self.cluster.power_off, self.cluster.power_on):
            for name in self.cluster.disks:
                step(name)
            await asyncio.sleep(START_S)

    def _write(self, client: BlockClient) -> None:
        file = client.create("/f", replication=self.replication, block_bytes=len(BLOCK))
        writer = FileWriter(client.namenode, client.datanodes(), replace(file, syncs_blocks=True))
        writer.defer_syncs(self.unsynced.append)
        writer.write(BLOCK * BLOCKS)
        writer.complete()

    def _sync(self) -> None:
        for block in self.unsynced:
            try:
                block.sync("/f")
            except IOFault:
                assert self._fails_early
                self.promised.remove(block.located.offset // len(BLOCK))

    def _read(self, client: BlockClient) -> None:
        request = pb.GetBlockLocationsRequestProto(src="/f", offset=0, length=ALL)
        blocks = client.insist("getBlockLocations", request).locations.blocks
        for number in sorted(self.promised):
            reader = BlockReader(client.namenode, client.datanodes(), "/f", blocks[number], WHOLE)
            with suppress(IOFault):
                if b"".join(reader.read()) == BLOCK:
                    self.readable.add(number)


@pytest.fixture(autouse=True)
def short_blocks_qualify(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(block_writer, "LATE_SYNC_BYTES_MIN", 1)


@pytest.mark.parametrize("seed", range(SEEDS))
def test_a_confirmed_block_survives(seed: int) -> None:
    story = Story(seed)
    assert (len(story.unsynced), story.readable) == (BLOCKS, story.promised)


def test_blocks_are_synced_at_once_without_the_offer(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(block_write, "SYNC_OFFER", "")
    story = Story(1)
    assert (story.unsynced, len(story.readable)) == ([], BLOCKS)


def sync_no_names(self, block, replica, files) -> None:
    files.sync()


def sync_a_torn_replica(self, block, replica, files) -> None:
    self._replicas.volume_of(replica).sync(replica)


@pytest.mark.parametrize(("bug", "first_seed"), [(sync_no_names, 0), (sync_a_torn_replica, 1)])
@pytest.mark.planted
def test_a_planted_bug_loses_a_block(monkeypatch: pytest.MonkeyPatch, bug, first_seed: int) -> None:
    monkeypatch.setattr(OpenReplicas, "sync_finished", bug)
    stories = map(Story, range(first_seed, 10 * SEEDS, 2))
    assert any(story.readable != story.promised for story in stories)


class LosingStory(Story):
    """A second replica is required, and DataNodes are lost between the blocks and their sync."""

    options, replication = OPTIONS | {SECOND_REPLICA_KEY: "true"}, 3

    def __init__(self, datanodes: int, lost: int) -> None:
        self.datanodes, self._lost = datanodes, lost
        super().__init__(seed=1)

    async def _work(self, process: Process) -> None:
        client = BlockClient(self.cluster, process)
        await client.threads.start(lambda: self._write(client))
        for name in list(self.cluster.disks)[: self._lost]:
            self.cluster.power_off(name)
        await client.threads.start(self._sync)


@pytest.mark.parametrize(
    ("datanodes", "lost", "deferred", "promised"),
    [(3, 1, BLOCKS, BLOCKS), (3, 2, BLOCKS, 0), (2, 1, 0, BLOCKS)],
)
def test_a_sync_needs_two_disks(datanodes: int, lost: int, deferred: int, promised: int) -> None:
    story = LosingStory(datanodes, lost)
    assert (len(story.unsynced), len(story.promised)) == (deferred, promised)
