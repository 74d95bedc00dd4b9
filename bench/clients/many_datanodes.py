"""Adapter. Measures what the heartbeats and block reports of a large cluster cost its NameNode.

The DataNodes are only messages on one connection. Together they report three replicas of each block
of a ManyFiles namespace, spread evenly over their storages. As a program, it serves a running
cluster: BLOCKS NAMENODE...
"""

from __future__ import annotations

import asyncio
import sys
import uuid
from collections.abc import Sequence
from contextlib import closing, suppress
from itertools import cycle, product
from typing import Any

from bench.clients.namenode_client import Connection
from bench.clients.stand_in_datanode import CAPACITY, FIRST_PORT, HOST
from bench.report.figures import Figures
from bench.servers.cpu_time import cpu_s
from bench.servers.many_files import BLOCK_FILE_BYTES, FIRST_BLOCK, FIRST_STAMP
from bench.servers.single_namenode import PATIENCE_S, Side
from hdfsd.base.ids import Address, NamespaceInfo
from hdfsd.datanode.namenodes import messages
from hdfsd.datanode.namenodes.reporter import encode_report
from hdfsd.datanode.replicas.dataset import StorageUsage
from hdfsd.protocol.wire.messages import Message, datanode, hdfs_server
from hdfsd.protocol.wire.replica_state import ReplicaState
from hdfsd.protocol.wire.services import DATANODE_PROTOCOL, PROTOCOLS

NODES, STORAGES, REPLICAS = 1000, 12, 3
WARMUP_HEARTBEATS = 4
HEARTBEAT_S = 3


class _Node:
    def __init__(self, number: int, namespace: NamespaceInfo) -> None:
        self._number = number
        self._pool_id = namespace.block_pool_id
        port = FIRST_PORT + 3 * number
        addresses = messages.DataNodeAddresses(HOST, HOST, port, port + 1, port + 2)
        self.registration = messages.registration(addresses, str(uuid.uuid4()), namespace)
        size = CAPACITY // NODES
        self._storages = [
            StorageUsage(f"DS-{uuid.uuid4()}", "DISK", "/", size, 0, size, 0)
            for _ in range(STORAGES)
        ]
        self.heartbeat = messages.heartbeat(
            self.registration, self._storages, copies=0, transfers=0, wants_lease=False
        )

    def report(self, blocks: int) -> Message:
        request = datanode.BlockReportRequestProto(
            registration=self.registration, blockPoolId=self._pool_id
        )
        for index, storage in enumerate(self._storages):
            firsts = (index * NODES + (self._number + copy) % NODES for copy in range(REPLICAS))
            held = sorted(n for first in firsts for n in range(first, blocks, NODES * STORAGES))
            count, buffers = encode_report(
                (FIRST_BLOCK + n, BLOCK_FILE_BYTES, FIRST_STAMP + n, ReplicaState.FINALIZED)
                for n in held
            )
            named = messages.storage_message(storage.storage_id, storage.storage_type)
            request.reports.add(storage=named, numberOfBlocks=count, blocksBuffers=buffers)
        return request


async def _call(connection: Connection, method: str, request: Message) -> Any:
    return await connection.call(PROTOCOLS[DATANODE_PROTOCOL].methods[method], request, PATIENCE_S)


async def _registered(*connections: Connection) -> list[_Node]:
    version = await _call(connections[0], "versionRequest", hdfs_server.VersionRequestProto())
    nodes = [_Node(number, messages.namespace_of(version.info)) for number in range(NODES)]
    for node, connection in product(nodes, connections):
        request = datanode.RegisterDatanodeRequestProto(registration=node.registration)
        await _call(connection, "registerDatanode", request)
        await _call(connection, "sendHeartbeat", node.heartbeat)
    return nodes


async def measure(side: Side, blocks: int, figures: Figures) -> None:
    """Adds the costs of a NameNode that has just started. Raises Refused, OSError."""
    with closing(await Connection.open(side.address, DATANODE_PROTOCOL)) as connection:

        async def add(key: str, method: str, requests: list[Message], count: int) -> None:
            before_s = cpu_s(side.pid)
            for request in requests:
                await _call(connection, method, request)
            figures.add(f"{key}_us", (cpu_s(side.pid) - before_s) / count * 1e6)
            figures.add(f"{key}_bytes", sum(request.ByteSize() for request in requests) / count)

        nodes = await _registered(connection)
        for node in nodes * WARMUP_HEARTBEATS:
            await _call(connection, "sendHeartbeat", node.heartbeat)
        await add("heartbeat", "sendHeartbeat", [node.heartbeat for node in nodes], NODES)
        before_mib = side.needed_mib()
        await add(
            "replica", "blockReport", [node.report(blocks) for node in nodes], REPLICAS * blocks
        )
        figures.add("replica_memory", (side.needed_mib() - before_mib) * 1e6 / blocks)


async def serve(blocks: int, addresses: Sequence[Address]) -> None:
    """Reports to all NameNodes, prints a line, and sends heartbeats until the NameNodes end."""
    connections = [await Connection.open(address, DATANODE_PROTOCOL) for address in addresses]
    nodes = await _registered(*connections)
    for node in nodes:
        report = node.report(blocks)
        await asyncio.gather(*(_call(one, "blockReport", report) for one in connections))
    print("reported", flush=True)

    async def send_heartbeats(connection: Connection) -> None:
        with closing(connection), suppress(OSError):
            for node in cycle(nodes):
                pause = asyncio.sleep(HEARTBEAT_S / NODES)
                await asyncio.gather(_call(connection, "sendHeartbeat", node.heartbeat), pause)

    await asyncio.gather(*map(send_heartbeats, connections))


if __name__ == "__main__":
    asyncio.run(serve(int(sys.argv[1]), [Address.parse(word) for word in sys.argv[2:]]))
