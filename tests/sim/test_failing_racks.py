"""Racks of simulated DataNodes fail one after another, and then return.

The DataNodes, the NameNodes and the client are the production code. The replicas are counted on the
simulated disks, not in the NameNode.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Callable
from itertools import pairwise

import pytest

from hdfsd.client.block_writer import WritableFile
from hdfsd.client.file_writer import FileWriter
from hdfsd.namenode.blocks.repair.copy_orders import CopyOrders
from hdfsd.protocol.wire.messages import client_namenode as pb
from simulator.blocks.checks import BlockChecker
from simulator.blocks.client import BlockClient
from simulator.blocks.cluster import VOLUMES, BlockCluster
from simulator.blocks.hardware import Hardware
from simulator.blocks.system import simulated_system
from simulator.ports.world import Process, SimWorld
from simulator.workload import MODE

pytestmark = pytest.mark.sim

RACKS = ("/a", "/b", "/c", "/d", "/e")
BLOCK_BYTES = 512
LIMIT_S = 300
CHECKED_DATANODES_MAX = 50
"""The largest cluster in which each single deletion is checked, because that reads all disks."""
OPTIONS = {
    "dfs.heartbeat.interval": "2s",
    "dfs.namenode.heartbeat.recheck-interval": "1000",
    "dfs.namenode.reconstruction.pending.timeout-sec": "10",
    "dfs.namenode.fs-limits.min-block-size": str(BLOCK_BYTES),
    "dfs.storage.default.policy": "ONE_SSD",
}
POLICIES = "org.apache.hadoop.hdfs.server.blockmanagement.BlockPlacementPolicy"


class FailingRacks:
    """A cluster with one file under ONE_SSD, whose blocks belong in `spread` racks."""

    def __init__(self, datanodes: int, blocks: int, policy: str, spread: int) -> None:
        self.world = SimWorld("failing racks")
        self.racks = {f"dn{n + 1}": RACKS[n % len(RACKS)] for n in range(datanodes)}
        self.cluster = BlockCluster(
            self.world,
            {**OPTIONS, "dfs.block.replicator.classname": POLICIES + policy},
            datanodes=datanodes,
            restart_ms=30,
            hardware=Hardware(self.racks, "SSD", "ONE_SSD"),
            scan_period_ms=0,
        )
        self.checker = BlockChecker(self.cluster, replication_min=3)
        if datanodes > CHECKED_DATANODES_MAX:
            for disk in self.cluster.disks.values():
                disk.on_rename = disk.on_unlink = None
        self.running = set(self.racks)
        self.blocks, self.spread = blocks, spread
        self.checks_types = True

    async def run(self) -> None:
        cluster = self.cluster
        tasks = [asyncio.create_task(cluster.locks.watch()), *cluster.supervise("journalnode")]
        try:
            await asyncio.sleep(0.05)
            await cluster.format()
            tasks += cluster.supervise("namenode", "zkfc", "datanode")
            await self.wait_until(self.unnoticed)
            writer = self.world.add_machine("outside").start("writer", self.write)
            await writer.ended
            assert writer.outcome is None
            await self.settle()
            for rack in RACKS[:-1]:
                for name in [name for name in self.racks if self.racks[name] == rack]:
                    cluster.power_off(name)
                    self.running.remove(name)
                await self.settle()
            for name in [name for name in self.racks if name not in self.running]:
                cluster.power_on(name)
                self.running.add(name)
            # The removal of surplus replicas keeps racks even at the cost of storage types.
            self.checks_types = False
            await self.settle()
        finally:
            for task in tasks:
                task.cancel()

    async def write(self, process: Process) -> None:
        client = BlockClient(self.cluster, process)
        request = pb.CreateRequestProto(
            src="/f",
            masked=MODE,
            clientName=client.name,
            createFlag=pb.CREATE,
            createParent=False,
            replication=3,
            blockSize=BLOCK_BYTES,
        )

        def work() -> None:
            file_id = client.insist("create", request).fs.fileId
            file = WritableFile("/f", file_id, BLOCK_BYTES, 3, syncs_blocks=True)
            writer = FileWriter(client.namenode, client.datanodes(), file)
            writer.write(bytes(self.blocks * BLOCK_BYTES))
            writer.complete()

        await client.threads.start(work)

    async def settle(self) -> None:
        await self.wait_until(self.unnoticed)
        await self.wait_until(self.off_policy)

    async def wait_until(self, obstacle: Callable[[], str]) -> None:
        end_s = self.world.loop.time() + LIMIT_S
        while found := obstacle():
            assert self.world.loop.time() < end_s, found
            await asyncio.sleep(2)

    def unnoticed(self) -> str:
        """Describes the DataNodes of whose start or failure the active NameNode knows nothing."""
        state = self.cluster.active_state()
        live = state.blocks.datanodes.live() if state is not None else []
        return " ".join(sorted(self.running ^ {node.host for node in live if node.has_reported}))

    def off_policy(self) -> str:
        """Describes a block that lacks a replica, a rack or a storage type, or has too many."""
        places = defaultdict(list)
        for name in sorted(self.running):
            for replica in self.checker.replicas_on(name):
                if "/finalized/" in replica.path and replica.data.data == bytes(BLOCK_BYTES):
                    kind = "SSD" if replica.path.startswith(VOLUMES[1]) else "DISK"
                    places[replica.block_id].append((kind, self.racks[name]))
        assert len(places) == self.blocks, "a block is lost"
        spread = min(self.spread, len({self.racks[name] for name in self.running}))
        for block_id, found in places.items():
            kinds, racks = zip(*sorted(found), strict=True)
            has_types = kinds == ("DISK", "DISK", "SSD") or not self.checks_types
            if len(found) != 3 or len(set(racks)) < spread or not has_types:
                return f"blk_{block_id} is on {found}"
        return ""


@pytest.mark.parametrize(
    ("datanodes", "blocks", "policy", "spread"),
    [
        (15, 20, "Default", 2),
        pytest.param(500, 500, "Default", 2, marks=pytest.mark.soak),
        pytest.param(500, 500, "RackFaultTolerant", 3, marks=pytest.mark.soak),
    ],
)
def test_every_block_returns_to_its_policy_the_rarest_first(
    monkeypatch: pytest.MonkeyPatch, datanodes: int, blocks: int, policy: str, spread: int
) -> None:
    rounds: dict[int, list[int]] = defaultdict(list)
    order_copies = CopyOrders._order_copies

    def recorded(self, row, source, count, now_ms, **more):
        if "grant" not in more:  # A grant has only the rarest blocks of one DataNode.
            rounds[now_ms].append(self._ledger.counts(row).live)
        return order_copies(self, row, source, count, now_ms, **more)

    monkeypatch.setattr(CopyOrders, "_order_copies", recorded)
    story = FailingRacks(datanodes, blocks, policy, spread)
    with simulated_system():
        story.world.run(story.run())
    assert not story.cluster.checker.violations
    # Misplaced blocks come last, however many surplus replicas they have.
    disorders = [pair for live in rounds.values() for pair in pairwise(live) if pair[0] > pair[1]]
    assert [pair for pair in disorders if pair[1] < 3] == []
    assert any({1, 2} <= set(live) for live in rounds.values())
