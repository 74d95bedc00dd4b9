"""The cache as the drivers of a DataNode use it: commands, changed replicas, reports."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from typing import Any, cast

from hdfsd.base.errors import ConnectFailed
from hdfsd.base.ids import Block, BlockId, GenStamp, NodeId, TxId
from hdfsd.datanode.namenodes.cache_reporter import CacheReporter
from hdfsd.datanode.namenodes.messages import DataNodeAddresses
from hdfsd.datanode.namenodes.nameservice import Nameservice
from hdfsd.datanode.replicas.block_change import BlockChange, BlockStatus
from hdfsd.datanode.replicas.replica_cache import CacheUsage, NoCache, ReplicaCache
from hdfsd.datanode.replicas.volume_health import VolumeFailure
from hdfsd.datanode.upkeep.locked_replicas import LockedReplicas
from hdfsd.protocol.wire.messages import datanode
from simulator.ports.world import SimWorld
from tests.support.datanodes import registration
from tests.unit.datanode.replicas.test_dataset import names

NN1 = NodeId("nn1")
Action = datanode.BlockIdCommandProto


class Cache(NoCache):
    """Records what it is asked to do."""

    def __init__(self, capacity: int = 10) -> None:
        self.capacity = capacity
        self.calls: list[Any] = []

    def usage(self) -> CacheUsage:
        return CacheUsage(self.capacity)

    def cached_blocks(self) -> Sequence[BlockId]:
        return [BlockId(5), BlockId(-16)]

    def cache(self, block_ids: Sequence[BlockId]) -> None:
        self.calls.append(("cache", list(block_ids)))

    def uncache(self, block_ids: Sequence[BlockId]) -> None:
        self.calls.append(("uncache", list(block_ids)))

    def replica_changed(self, change: BlockChange) -> None:
        self.calls.append(change)

    def volume_failed(self, storage_id: str) -> None:
        self.calls.append(storage_id)


def test_the_interface_is_implemented_completely() -> None:
    assert names(ReplicaCache) <= names(LockedReplicas)
    assert names(ReplicaCache) <= names(NoCache)


def test_commands_and_changes_reach_the_cache() -> None:
    cache = Cache()

    async def story() -> None:
        dataset: Any = type("Dataset", (), {"datanode_uuid": "uuid"})()
        addresses = DataNodeAddresses("10.0.0.1", "host", 9866, 9864, 9867)
        nameservice = Nameservice(dataset, cast(Any, None), cast(Any, None), addresses, cache)
        for action in (Action.CACHE, Action.UNCACHE):
            command = datanode.DatanodeCommandProto(
                cmdType=datanode.DatanodeCommandProto.BlockIdCommand,
                blkIdCmd=Action(action=action, blockPoolId="BP", blockIds=[5, (1 << 64) - 16]),
            )
            await nameservice.execute(NodeId("nn2"), command)  # It is not active.
            nameservice.ha_state_received(NN1, claims_active=True, txid=TxId(1))
            await nameservice.execute(NN1, command)
        change = BlockChange("s", BlockStatus.DELETED, Block(BlockId(5), 1, GenStamp(1)))
        nameservice.replica_changed(change)
        nameservice.volume_failed(VolumeFailure("/v", "broken", 0, "s", 0))
        assert cache.calls == [("cache", [5, -16]), ("uncache", [5, -16]), change, "s"]

    asyncio.run(story())


def test_reports_are_sent_regularly_even_after_a_failure() -> None:
    sent: list[datanode.CacheReportRequestProto] = []
    registered: list[datanode.DatanodeRegistrationProto] = []

    async def send(request: datanode.CacheReportRequestProto) -> None:
        sent.append(request)
        if len(sent) == 1:
            raise ConnectFailed("no")

    async def story() -> None:
        reporter = CacheReporter(Cache(), 10_000, send)
        work = reporter.run(lambda: registered[0] if registered else None, lambda: "BP")
        task = asyncio.ensure_future(work)
        await asyncio.sleep(5)
        assert not sent, "the NameNode does not know this DataNode yet"
        registered.append(registration("d", 1))
        await asyncio.sleep(30)
        assert [list(request.blocks) for request in sent] == [[5, (1 << 64) - 16]] * 3
        task.cancel()
        await CacheReporter(Cache(capacity=0), 10_000, send).run(lambda: registered[0], lambda: "")

    SimWorld("reports").run(story())
