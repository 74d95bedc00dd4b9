"""Adapter. DataNodes without disks, each with a loopback address of its own.

They confirm orders to delete, and only count orders to copy. Like Hadoop's, they send no heartbeat
while they wait for the answer to a full report.
"""

from __future__ import annotations

import asyncio
import time
import uuid
from collections.abc import Sequence
from typing import Any

import numpy as np

from bench.clients.namenode_client import Connection
from bench.clients.stand_in_datanode import FIRST_PORT
from bench.servers.single_namenode import PATIENCE_S
from bench.warehouse.history import RACK_NODES
from hdfsd.base.ids import Address
from hdfsd.datanode.namenodes import messages
from hdfsd.datanode.namenodes.reporter import encode_report
from hdfsd.datanode.replicas.dataset import StorageUsage
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import datanode
from hdfsd.protocol.wire.services import DATANODE_PROTOCOL, PROTOCOLS

DISKS, HEARTBEAT_S = 12, 3
SPREAD = 9973
"""A prime that spreads the ids of block groups, which are multiples of 16, over all disks."""
UNCONFIRMED = (1 << 63) - 1
"""The length of a block whose deletion the NameNode does not want confirmed."""
METHODS = PROTOCOLS[DATANODE_PROTOCOL].methods


def ip_of(number: int) -> str:
    return f"127.24.{number // RACK_NODES}.{number % RACK_NODES + 1}"


class DataNode:
    def __init__(self, number: int, replicas: Sequence[int], namenode: Address) -> None:
        self.number, self._namenode = number, namenode
        self.copies = self.deletions = 0
        self._turn = asyncio.Lock()
        self._connection: Connection | None = None
        self._disks = [
            StorageUsage(f"DS-{number}-{disk}", "DISK", "/", 32 << 40, 8 << 40, 24 << 40, 0)
            for disk in range(DISKS)
        ]
        self._parts, rows = [], np.asarray(replicas).reshape(-1, 3)
        for index, disk in enumerate(self._disks):
            held = rows[rows[:, 0] % SPREAD % DISKS == index].tolist()
            count, buffers = encode_report((block, size, stamp, 0) for block, size, stamp in held)
            storage = messages.storage_message(disk.storage_id, disk.storage_type)
            self._parts.append(
                {"storage": storage, "numberOfBlocks": count, "blocksBuffers": buffers}
            )

    async def _call(self, name: str, request: Any = None, **fields: Any) -> Any:
        assert self._connection is not None
        method = METHODS[name]
        return await self._connection.call(method, request or method.request(**fields), PATIENCE_S)

    async def join(self) -> None:
        async with self._turn:
            ip = ip_of(self.number)
            self._connection = await Connection.open(self._namenode, DATANODE_PROTOCOL, source=ip)
            info = messages.namespace_of((await self._call("versionRequest")).info)
            ports = messages.DataNodeAddresses(ip, ip, FIRST_PORT, FIRST_PORT + 1, FIRST_PORT + 2)
            self.registration = messages.registration(ports, str(uuid.UUID(int=self.number)), info)
            self._sender = {"registration": self.registration, "blockPoolId": info.block_pool_id}
            self._heartbeat = messages.heartbeat(
                self.registration, self._disks, copies=0, transfers=0, wants_lease=False
            )
            await self._call("registerDatanode", registration=self.registration)
        await self.beat()

    async def report(self) -> None:
        """Sends a full report, and first registers if the DataNode is down."""
        if self._connection is None:
            await self.join()
        async with self._turn:
            await self._report()

    async def _report(self) -> None:
        context = {"totalRpcs": 1, "curRpc": 0, "id": time.time_ns(), "leaseId": 0}
        await self._call("blockReport", **self._sender, reports=self._parts, context=context)

    async def die(self) -> None:
        """Reports that all disks have failed, after which a NameNode counts it as dead at once."""
        async with self._turn:
            await self._call("errorReport", registartion=self.registration, errorCode=3, msg="all")
            self._close()

    def _close(self) -> None:
        if self._connection is not None:
            self._connection.close()
        self._connection = None

    async def beat(self) -> None:
        async with self._turn:
            if self._connection is None:
                return
            for command in (await self._call("sendHeartbeat", self._heartbeat)).cmds:
                self.copies += len(command.blkECReconstructionCmd.blockECReconstructioninfo)
                if command.cmdType == command.RegisterCommand:
                    await self._call("registerDatanode", registration=self.registration)
                    await self._report()
                elif command.blkCmd.action == command.blkCmd.INVALIDATE:
                    await self._confirm(command.blkCmd.blocks)
                else:
                    self.copies += len(command.blkCmd.blocks)

    async def _confirm(self, blocks: Sequence[Any]) -> None:
        self.deletions += len(blocks)
        request: Any = METHODS["blockReceivedAndDeleted"].request(**self._sender)
        lists = [
            request.blocks.add(storageUuid=disk.storage_id, storage=part["storage"]).blocks
            for disk, part in zip(self._disks, self._parts, strict=True)
        ]
        deleted = datanode.ReceivedDeletedBlockInfoProto.DELETED
        for block in blocks:
            if block.numBytes != UNCONFIRMED:
                lists[int64(block.blockId) % SPREAD % DISKS].add(status=deleted, block=block)
        if any(lists):
            await self._call("blockReceivedAndDeleted", request)

    async def run(self) -> None:
        """Sends heartbeats until it is cancelled."""
        try:
            await asyncio.sleep(self.number * 0.37 % HEARTBEAT_S)
            while True:
                await self.beat()
                await asyncio.sleep(HEARTBEAT_S)
        finally:
            self._close()
