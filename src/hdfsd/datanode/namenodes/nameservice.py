"""Driver. A DataNode's side of one nameservice: it passes changes of replicas to the actors, one
for each NameNode, and executes the commands of the active NameNode.

Invariant P5: a block command is executed only if its sender has the newest claim to be active at
the moment of execution. Source: Hadoop's BPOfferService.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Sequence
from typing import NamedTuple

from hdfsd.base.errors import DisallowedDatanode
from hdfsd.base.ids import Block, BlockId, NodeId, TxId
from hdfsd.datanode.namenodes import messages
from hdfsd.datanode.namenodes.active_namenode import ActiveNameNode
from hdfsd.datanode.namenodes.actor import Actor
from hdfsd.datanode.namenodes.recoverer import Recoverer
from hdfsd.datanode.replicas.activity import Activity
from hdfsd.datanode.replicas.block_change import BlockChange
from hdfsd.datanode.replicas.dataset import Copier, Dataset, Reconstructor
from hdfsd.datanode.replicas.replica_cache import NoCache, ReplicaCache
from hdfsd.datanode.replicas.volume_health import VolumeFailure
from hdfsd.protocol.security.tokens.block_keys import DataNodeKeys
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import datanode, hdfs, hdfs_server
from hdfsd.protocol.wire.stop_notice import STOP_NOTICE

log = logging.getLogger(__name__)
Command = datanode.DatanodeCommandProto


class Nameservice:
    """Implements `actor.NameserviceCallbacks`, and `dataset.ReplicaListener` in the event loop."""

    def __init__(
        self,
        dataset: Dataset,
        copier: Copier,
        recoverer: Recoverer,
        addresses: messages.DataNodeAddresses,
        cache: ReplicaCache | None = None,
        activity: Activity | None = None,
        *,
        keys: DataNodeKeys | None = None,
        reconstructor: Reconstructor | None = None,
    ) -> None:
        self.keys = keys or DataNodeKeys.without_tokens()
        self.addresses = addresses
        self.cache: ReplicaCache = cache or NoCache()
        self.activity = activity or Activity()
        self.active_namenode = ActiveNameNode()
        self.balance_bandwidth = 0
        """The balancer bandwidth in bytes per second that an administrator set last; 0 means the
        configured value."""
        self.on_bandwidth: Callable[[int], None] = lambda bytes_per_s: None
        """A function that gets each new balancer bandwidth, and applies it to all block pools."""
        self.name = ""
        """The id of the nameservice in the site files; "" if they have none."""
        self.socket_failure = ""
        """The reason why the configured domain socket is not served."""
        self.failures: asyncio.Queue[VolumeFailure] = asyncio.Queue()
        """Volumes that failed and have not been handled yet."""
        self._dataset = dataset
        self._copier = copier
        self._reconstructor = reconstructor
        self._recoverer = recoverer
        self._actors: dict[NodeId, Actor] = {}
        self._has_announced_stop = False
        self._id = hdfs.DatanodeIDProto(
            ipAddr=addresses.ip,
            hostName=addresses.host_name,
            datanodeUuid=dataset.datanode_uuid,
            xferPort=addresses.data,
            infoPort=addresses.http,
            infoSecurePort=addresses.https,
            ipcPort=addresses.ipc,
        )

    def set_actors(self, actors: Sequence[Actor]) -> None:
        """Sets the actors, one for each NameNode."""
        self._actors = {actor.node: actor for actor in actors}

    async def run_actor(self, actor: Actor) -> None:
        """Runs one actor until it is cancelled or its NameNode refuses this DataNode.
        Raises DisallowedDatanode if no NameNode is left."""
        try:
            await actor.run()
        except DisallowedDatanode as error:
            log.error("%s at %s refuses this DataNode: %s", actor.node, actor.address, error)
            self._actors.pop(actor.node, None)
            if not self._actors:
                raise

    @property
    def actors(self) -> Sequence[Actor]:
        return list(self._actors.values())

    @property
    def datanode_id(self) -> hdfs.DatanodeIDProto:
        """Returns the id with which this DataNode is registered."""
        return self._id

    # -- ReplicaListener, in the event loop

    def replica_changed(self, change: BlockChange, age_ms: int = 0) -> None:
        self.cache.replica_changed(change)
        for actor in self._actors.values():
            actor.replica_changed(change, age_ms)

    def replica_corrupt(self, block: Block, storage_id: str, reason: str) -> None:
        log.error("corrupt replica %s on %s: %s", block, storage_id, reason)
        for actor in self._actors.values():
            actor.replica_corrupt(block, storage_id)

    def remote_replica_corrupt(self, block: Block, node: hdfs.DatanodeInfoProto) -> None:
        for actor in self._actors.values():
            actor.remote_replica_corrupt(block, node)

    def volume_failed(self, failure: VolumeFailure) -> None:
        self.cache.volume_failed(failure.storage_id)
        self.failures.put_nowait(failure)
        for actor in self._actors.values():
            actor.report_now(incremental=False)

    async def report_disk_error(self, message: str, *, fatal: bool) -> None:
        """Reports a disk error to every NameNode (DataNode.handleDiskError), without
        waiting for one that is down."""
        codes = datanode.ErrorReportRequestProto
        await self._report(codes.FATAL_DISK_ERROR if fatal else codes.DISK_ERROR, message)

    async def announce_stop(self) -> None:
        """Tells every NameNode that this DataNode stops. Only the first call has an effect."""
        if not self._has_announced_stop:
            self._has_announced_stop = True
            await self._report(datanode.ErrorReportRequestProto.NOTIFY, STOP_NOTICE)

    async def _report(self, code: int, message: str) -> None:
        await asyncio.gather(
            *(actor.report_error(code, message) for actor in self._actors.values())
        )

    # -- NameserviceCallbacks

    @property
    def copies_running(self) -> int:
        xmits = 0 if self._reconstructor is None else self._reconstructor.xmits
        return self._copier.copies_running + xmits

    @property
    def transfers_running(self) -> int:
        return self._copier.transfers_running

    @property
    def reaches_active(self) -> bool:
        node = self.active_namenode.node
        return node in self._actors and self._actors[node].is_connected

    def registered(self, message: datanode.DatanodeRegistrationProto) -> None:
        self._id = message.datanodeID

    def ha_state_received(self, node: NodeId, *, claims_active: bool, txid: TxId) -> None:
        self.active_namenode, reason = self.active_namenode.after_heartbeat(
            node, claims_active=claims_active, txid=txid
        )
        self.keys.active = self.active_namenode.node
        if reason:
            log.info("%s", reason)

    async def rolling_upgrade(self, node: NodeId, *, in_progress: bool | None) -> None:
        if self.active_namenode.node != node:
            return
        if in_progress is None:
            await self._dataset.no_rolling_upgrade()
        else:
            await self._dataset.rolling_upgrade(in_progress=in_progress)

    async def execute(self, node: NodeId, command: Command) -> None:
        kind = command.cmdType
        if kind == Command.NullDatanodeCommand:
            return
        if not self._accepts(node, Command.Type.Name(kind)):
            return
        if kind == Command.BlockCommand:
            await self._block_command(command.blkCmd)
        elif kind == Command.BlockIdCommand:
            self._cache_command(command.blkIdCmd)
        elif kind == Command.BlockECReconstructionCommand and self._reconstructor is not None:
            for one in command.blkECReconstructionCmd.blockECReconstructioninfo:
                self._reconstructor.submit(one)
        elif kind == Command.BalancerBandwidthCommand:
            self.balance_bandwidth = command.balancerCmd.bandwidth
            self.on_bandwidth(self.balance_bandwidth)
        elif kind == Command.FinalizeCommand:
            await self._dataset.finalize_upgrade()
        else:
            log.error("%s is not implemented in hdfsd", Command.Type.Name(kind))

    async def recover(self, node: NodeId, block: hdfs_server.RecoveringBlockProto) -> None:
        if self._accepts(node, "BlockRecoveryCommand"):
            await self._recoverer.recover(block, self._actors[node].commit_recovery)

    async def _block_command(self, command: datanode.BlockCommandProto) -> None:
        blocks = [messages.block_of(block) for block in command.blocks]
        if command.action == datanode.BlockCommandProto.INVALIDATE:
            await self._dataset.invalidate(blocks)
            self.activity.add(BlocksRemoved=len(blocks))
        elif command.action == datanode.BlockCommandProto.TRANSFER:
            for index, block in enumerate(blocks):
                self._copier.copy(
                    block,
                    command.targets[index].datanodes,
                    command.targetStorageTypes[index].storageTypes,
                    command.targetStorageUuids[index].storageUuids,
                )
        else:
            log.error("ignoring block command %d: hdfsd does not support it", command.action)

    def _cache_command(self, command: datanode.BlockIdCommandProto) -> None:
        block_ids = [BlockId(int64(block_id)) for block_id in command.blockIds]
        if command.action == datanode.BlockIdCommandProto.CACHE:
            self.cache.cache(block_ids)
        else:
            self.cache.uncache(block_ids)

    def _accepts(self, node: NodeId, command: str) -> bool:
        if self.active_namenode.node == node:
            return True
        log.warning(
            "ignoring %s from %s: the active NameNode is %s",
            command,
            node,
            self.active_namenode.node,
        )
        return False


class Served(NamedTuple):
    """One block pool, as the RPC services and the pages of a DataNode see it."""

    dataset: Dataset
    nameservice: Nameservice
    keys: DataNodeKeys

    @property
    def pool_id(self) -> str:
        """The id of the block pool, or "" until one of its NameNodes has been reached."""
        namespace = self.dataset.namespace
        return "" if namespace is None else namespace.block_pool_id

    def used_bytes(self) -> int:
        return sum(usage.used - usage.other_pools_used for usage in self.dataset.usage())
