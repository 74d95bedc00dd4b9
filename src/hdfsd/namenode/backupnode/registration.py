"""Driver. The calls by which a CheckpointNode or BackupNode registers with its NameNode, and
announces its checkpoints. Source: Hadoop's BackupNode and Checkpointer."""

from __future__ import annotations

import logging
from typing import Any

from hdfsd.base.errors import ConnectFailed, HdfsdError, LinkError, RemoteFault
from hdfsd.base.ids import Address, NamespaceInfo
from hdfsd.namenode.backupnode.roles import ROLE_NUMBERS, Role
from hdfsd.namenode.secondary.signature import Signature
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.messages import Message, hdfs_server, namenode
from hdfsd.protocol.wire.services import ACT_CHECKPOINT, FATAL_ERROR
from hdfsd.protocol.wire.storage_info import storage_message

log = logging.getLogger(__name__)

CALL_MS = 60_000
"""The deadline of a call. It is long because `startCheckpoint` waits until the NameNode has begun a
new segment everywhere."""
GOODBYE_MS = 2_000


class Rejected(HdfsdError):
    """The NameNode has rejected this node, which must therefore stop."""


class Registration:
    def __init__(self, rpc: RpcClient, role: Role, own_rpc: Address, own_http: Address) -> None:
        """Prepares a registration. `rpc` is a client of NamenodeProtocol, and the NameNode reaches
        this node at the two addresses."""
        self._rpc = rpc
        self._role = role
        self._own_rpc = own_rpc
        self._own_http = own_http
        self._message: hdfs_server.NamenodeRegistrationProto | None = None
        self._signature: hdfs_server.CheckpointSignatureProto | None = None

    async def register(self, namespace: NamespaceInfo) -> None:
        """Registers this node. Raises Rejected, or LinkError if the NameNode does not answer."""
        message = hdfs_server.NamenodeRegistrationProto(
            rpcAddress=str(self._own_rpc),
            httpAddress=str(self._own_http),
            storageInfo=storage_message(namespace.storage),
            role=ROLE_NUMBERS[self._role],
        )
        where = self._rpc.address
        try:
            reply = await self._call(
                "registerSubordinateNamenode", namenode.RegisterRequestProto(registration=message)
            )
        except RemoteFault as error:
            raise Rejected(f"Registration rejected by {where}: {error}") from error
        if reply.registration.role != hdfs_server.NamenodeRegistrationProto.NAMENODE:
            raise Rejected(f"Name-node {where} is not active")
        self._message = message
        log.info("%s registered with the NameNode at %s", self._role.value, where)

    async def start_checkpoint(self) -> Signature:
        """Makes the NameNode begin a new segment. Raises Rejected, LinkError or RemoteFault."""
        if self._message is None:
            raise ConnectFailed(f"not registered with the NameNode at {self._rpc.address} yet")
        request = namenode.StartCheckpointRequestProto(registration=self._message)
        command = (await self._call("startCheckpoint", request)).command
        if command.action != ACT_CHECKPOINT:
            raise Rejected(f"Name-node {self._rpc.address} requested shutdown.")
        self._signature = command.checkpointCmd.signature
        return Signature.from_message(self._signature)

    async def end_checkpoint(self) -> None:
        """Tells the NameNode that the checkpoint is complete, which it only records."""
        request = namenode.EndCheckpointRequestProto(
            registration=self._message, signature=self._signature
        )
        try:
            await self._call("endCheckpoint", request)
        except (LinkError, RemoteFault) as error:
            log.warning("can't report the end of the checkpoint to the NameNode: %s", error)

    async def leave(self) -> None:
        """Tells the NameNode that this node shuts down, so that it sends nothing more."""
        if self._message is None:
            return
        request = namenode.ErrorReportRequestProto(
            registration=self._message, errorCode=FATAL_ERROR, msg="Shutting down."
        )
        try:
            await self._rpc.call("errorReport", request, deadline_ms=GOODBYE_MS)
        except (LinkError, RemoteFault) as error:
            log.warning("can't report this node's shutdown to the NameNode: %s", error)

    async def _call(self, method: str, request: Message) -> Any:
        return await self._rpc.call(method, request, deadline_ms=CALL_MS)
