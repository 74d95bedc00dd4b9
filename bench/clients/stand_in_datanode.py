"""Adapter. DataNodes that report replicas without having any data.

    python -m bench.clients.stand_in_datanode COUNT NODES NAMENODE...

They use the actors of a real DataNode, with a list instead of disks. Each of NODES has one replica
of each of COUNT blocks, numbered as in bench/servers/many_files.py.
"""

from __future__ import annotations

import asyncio
import sys
import uuid
from collections.abc import Sequence

from bench.servers.many_files import BLOCK_FILE_BYTES, FIRST_BLOCK, FIRST_STAMP
from hdfsd.base.config.settings.datanode import ActorSettings
from hdfsd.base.ids import Address, Block, BlockId, GenStamp, NamespaceInfo, NodeId, TxId
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.daemons.run_daemon import run_daemon
from hdfsd.datanode.namenodes.actor import Actor
from hdfsd.datanode.namenodes.messages import DataNodeAddresses
from hdfsd.datanode.replicas.dataset import StorageUsage
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.datanode.replicas.replica_cache import NoCache
from hdfsd.datanode.replicas.volume_health import VolumeFailure
from hdfsd.io.process.logs import set_up_logging
from hdfsd.io.site import current_user
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.messages import datanode, hdfs_server
from hdfsd.protocol.wire.replica_state import ReplicaState
from hdfsd.protocol.wire.services import DATANODE_PROTOCOL

HOST = "127.0.0.1"
FIRST_PORT = 40_000
CAPACITY = 1 << 50
SETTINGS = ActorSettings(
    heartbeat_interval_ms=1000,
    block_report_interval_ms=6 * 3600 * 1000,
    block_report_delay_ms=0,
    incremental_report_interval_ms=0,
    split_threshold=1_000_000,
    rpc_timeout_ms=300_000,
)


class ReplicaList:
    """The part of datanode.replicas.dataset.Dataset that actors use."""

    def __init__(self, replicas: list[Replica]) -> None:
        self.datanode_uuid = str(uuid.uuid4())
        self.namespace: NamespaceInfo | None = None
        self._replicas = replicas
        self._storage_id = f"DS-{uuid.uuid4()}"

    async def attach(self, namespace: NamespaceInfo) -> None:
        self.namespace = namespace

    def usage(self) -> list[StorageUsage]:
        used = len(self._replicas) * BLOCK_FILE_BYTES
        return [
            StorageUsage(self._storage_id, "DISK", "/", CAPACITY, used, CAPACITY - used, 0),
        ]

    def storage_types(self) -> dict[str, str]:
        return {one.storage_id: one.storage_type for one in self.usage()}

    def failures(self) -> Sequence[VolumeFailure]:
        return ()

    def replicas(self, storage_id: str) -> list[Replica]:
        return self._replicas

    def replicas_by_storage(self) -> dict[str, list[Replica]]:
        return {self._storage_id: self._replicas}

    def find(self, block_id: BlockId) -> Replica | None:
        raise NotImplementedError("a stand-in serves no data")

    async def invalidate(self, blocks: Sequence[Block]) -> None:
        raise NotImplementedError("a stand-in deletes nothing")

    async def rolling_upgrade(self, *, in_progress: bool) -> None:
        """Does nothing."""

    async def start_recovery(self, block: Block, recovery_id: GenStamp) -> Replica | None:
        raise NotImplementedError("a stand-in recovers nothing")

    async def update_recovered(
        self, block: Block, recovery_id: GenStamp, new_length: int, new_block_id: BlockId
    ) -> Replica:
        raise NotImplementedError("a stand-in recovers nothing")


class IgnoringCallbacks:
    """An implementation of datanode.namenodes.actor.NameserviceCallbacks that ignores commands."""

    copies_running = transfers_running = 0
    cache = NoCache()

    def __init__(self, port: int) -> None:
        self.addresses = DataNodeAddresses(HOST, HOST, port, port + 1, port + 2)

    def registered(self, message: datanode.DatanodeRegistrationProto) -> None:
        """Does nothing."""

    def ha_state_received(self, node: NodeId, *, claims_active: bool, txid: TxId) -> None:
        """Does nothing."""

    async def rolling_upgrade(self, node: NodeId, *, in_progress: bool) -> None:
        """Does nothing."""

    async def execute(self, node: NodeId, command: datanode.DatanodeCommandProto) -> None:
        print(f"ignoring {command.cmdType} from {node}", flush=True)

    async def recover(self, node: NodeId, block: hdfs_server.RecoveringBlockProto) -> None:
        raise NotImplementedError("a stand-in recovers nothing")


def replicas(count: int) -> list[Replica]:
    """Returns replicas of the blocks of the first `count` files."""
    return [
        Replica(
            BlockId(FIRST_BLOCK + number),
            GenStamp(FIRST_STAMP + number),
            ReplicaState.FINALIZED,
            BLOCK_FILE_BYTES,
            BLOCK_FILE_BYTES,
            "",
        )
        for number in range(count)
    ]


async def serve(count: int, nodes: int, addresses: Sequence[Address]) -> None:
    """Runs until it is cancelled."""
    world, held = RealPorts(), replicas(count)
    async with asyncio.TaskGroup() as group:
        for number in range(nodes):
            dataset, nameservice = ReplicaList(held), IgnoringCallbacks(FIRST_PORT + 3 * number)
            for address in addresses:
                actor = Actor(
                    NodeId(str(address)),
                    RpcClient(
                        world.network,
                        address,
                        DATANODE_PROTOCOL,
                        user=current_user(),
                        dice=world.dice,
                    ),
                    dataset,
                    nameservice,
                    settings=SETTINGS,
                    clock=world.clock,
                    dice=world.dice,
                )
                group.create_task(actor.run())


def main() -> int:
    set_up_logging()
    count, nodes, *places = sys.argv[1:]
    addresses = [Address.parse(place) for place in places]
    return run_daemon(lambda: serve(int(count), int(nodes), addresses))


if __name__ == "__main__":
    sys.exit(main())
