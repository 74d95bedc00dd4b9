"""Driver. ClientDatanodeProtocol and InterDatanodeProtocol, one handler per method, no logic."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

from hdfsd.base.errors import InvalidToken, IOFault, ReplicaNotFound, RetriableError
from hdfsd.base.ports.clock import Clock
from hdfsd.datanode.admin_commands import Orders
from hdfsd.datanode.administrators import Administrators
from hdfsd.datanode.disk_balancer.executor import DiskBalancer
from hdfsd.datanode.disk_balancer.plan_files import DiskBalancerError
from hdfsd.datanode.namenodes import messages
from hdfsd.datanode.namenodes.find_actor import actors_at
from hdfsd.datanode.namenodes.nameservice import Nameservice, Served
from hdfsd.datanode.namenodes.recoverer import init_replica_recovery, update_replica_under_recovery
from hdfsd.datanode.replicas.dataset import Dataset
from hdfsd.datanode.replicas.replica import NOT_LOADED, visible_length
from hdfsd.protocol.rpc.caller import Caller
from hdfsd.protocol.rpc.reconfiguration import Reconfiguration, ReconfigurationHandlers
from hdfsd.protocol.rpc.server import Call
from hdfsd.protocol.security.sasl import AuthMethod, TokenOwner
from hdfsd.protocol.security.tokens.block_keys import DataNodeKeys, check_rights
from hdfsd.protocol.security.tokens.block_tokens import AccessMode, BlockTokenIdentifier, excerpt
from hdfsd.protocol.wire.messages import client_datanode, hdfs, inter_datanode

RECENT_FAILURE_MS = 600_000
"""The time after the failure of a volume during which clients may still have locations on it."""


class InterDatanodeService:
    """Block recovery, requested by another DataNode."""

    def __init__(self, dataset: Dataset, all_pools: Sequence[Dataset] = ()) -> None:
        """Serves `dataset`, or whatever the list `all_pools` contains at the time of a call."""
        self._datasets = all_pools or [dataset]

    def _dataset_of(self, block: hdfs.ExtendedBlockProto) -> Dataset:
        """Returns the replicas of a block's pool. An unknown pool is an error, because the answer
        that there is no replica could make the primary delete the block."""
        for dataset in tuple(self._datasets):
            if dataset.namespace is not None and dataset.namespace.block_pool_id == block.poolId:
                return dataset
        raise IOFault(f"{NOT_LOADED} of {excerpt(block.poolId)}")

    async def init_replica_recovery(
        self, request: inter_datanode.InitReplicaRecoveryRequestProto, call: Call
    ) -> inter_datanode.InitReplicaRecoveryResponseProto:
        return await init_replica_recovery(self._dataset_of(request.block.block.b), request)

    async def update_replica_under_recovery(
        self, request: inter_datanode.UpdateReplicaUnderRecoveryRequestProto, call: Call
    ) -> inter_datanode.UpdateReplicaUnderRecoveryResponseProto:
        return await update_replica_under_recovery(self._dataset_of(request.block), request)


class ClientDatanodeService(ReconfigurationHandlers):
    """Requests of clients and administrators to one DataNode."""

    def __init__(
        self,
        dataset: Dataset,
        nameservice: Nameservice,
        clock: Clock,
        *,
        balance_bandwidth: int,
        administrators: Administrators,
        orders: Orders,
        reconfiguration: Reconfiguration,
        keys: DataNodeKeys | None = None,
        disk_balancer: DiskBalancer | None = None,
        pools: Sequence[Served] = (),
    ) -> None:
        """Serves one block pool, or whatever the list `pools` contains at the time of a call."""
        self._pools = pools or [Served(dataset, nameservice, keys or DataNodeKeys.without_tokens())]
        self._disk_balancer = disk_balancer
        self._reconfiguration = reconfiguration
        self._authorize = lambda caller, _: administrators.require(caller)
        self._administrators = administrators
        self._orders = orders
        self._clock = clock
        self._started_ms = clock.now_ms()
        self._balance_bandwidth = balance_bandwidth

    def get_replica_visible_length(
        self, request: client_datanode.GetReplicaVisibleLengthRequestProto, call: Call
    ) -> client_datanode.GetReplicaVisibleLengthResponseProto:
        pool = self._registered(request.block.poolId)
        if (pool or self._pools[0]).keys.required:
            self._require_reader(call.caller, request.block)
        block = messages.extended_block_of(request.block)
        if pool is None:
            raise ReplicaNotFound(f"Replica not found for {excerpt(request.block.poolId)}:{block}")
        recent_ms = self._clock.wall_ms() - RECENT_FAILURE_MS
        length = visible_length(
            pool.dataset.find(block.block_id),
            block,
            may_be_lost=any(failure.wall_ms > recent_ms for failure in pool.dataset.failures()),
        )
        return client_datanode.GetReplicaVisibleLengthResponseProto(length=length)

    def verify_token(self, identifier: bytes) -> TokenOwner:
        """Checks the block token with which a connection logs in (rpc.policy.Stages)."""
        pool = self._registered(BlockTokenIdentifier.decode(identifier).pool_id) or self._pools[0]
        content, password = pool.keys.verify(identifier, now_ms=self._clock.wall_ms())
        return TokenOwner(password, content.user or f"{content.pool_id}:{content.block_id}")

    def _registered(self, pool_id: str) -> Served | None:
        """Returns the block pool, or None if it is certainly not served. Raises RetriableError
        while it may be one whose NameNodes have not answered yet."""
        waiting = False
        for pool in self._pools:
            if not (pool.pool_id and pool.keys.is_ready):
                waiting = True
            elif pool.pool_id == pool_id:
                return pool
        if waiting:
            raise RetriableError("Datanode not registered. Try again later.")
        return None

    def _require_reader(self, caller: Caller, block: hdfs.ExtendedBlockProto) -> None:
        if caller.identity is None or caller.auth is not AuthMethod.TOKEN:
            raise InvalidToken(
                "Can't continue since none or more than one BlockTokenIdentifier is found."
            )
        content = BlockTokenIdentifier.decode(caller.identity.token)
        check_rights(content, block, AccessMode.READ, now_ms=self._clock.wall_ms())

    def get_datanode_info(
        self, request: client_datanode.GetDatanodeInfoRequestProto, call: Call
    ) -> client_datanode.GetDatanodeInfoResponseProto:
        uptime_ms = self._clock.now_ms() - self._started_ms
        return client_datanode.GetDatanodeInfoResponseProto(
            localInfo=hdfs.DatanodeLocalInfoProto(
                softwareVersion=messages.SOFTWARE_VERSION,
                configVersion="core-default.xml,hdfs-default.xml",
                uptime=uptime_ms // 1000,
            )
        )

    async def get_volume_report(
        self, request: client_datanode.GetVolumeReportRequestProto, call: Call
    ) -> client_datanode.GetVolumeReportResponseProto:
        await self._administrators.require(call.caller)
        response = client_datanode.GetVolumeReportResponseProto()
        for one in self._pools[0].dataset.usage():
            response.volumeInfo.add(
                path=one.path,
                storageType=hdfs.StorageTypeProto.Value(one.storage_type),
                usedSpace=one.used,
                freeSpace=one.remaining,
                reservedSpace=one.reserved,
                reservedSpaceForReplicas=one.reserved_for_replicas,
                numBlocks=one.replicas,
            )
        return response

    async def trigger_block_report(
        self, request: client_datanode.TriggerBlockReportRequestProto, call: Call
    ) -> client_datanode.TriggerBlockReportResponseProto:
        await self._administrators.require(call.caller)
        actors = [actor for pool in self._pools for actor in pool.nameservice.actors]
        for actor in await actors_at(actors, request.nnAddress):
            actor.report_now(incremental=request.incremental)
        return client_datanode.TriggerBlockReportResponseProto()

    async def shutdown_datanode(
        self, request: client_datanode.ShutdownDatanodeRequestProto, call: Call
    ) -> client_datanode.ShutdownDatanodeResponseProto:
        await self._administrators.require(call.caller)
        await self._orders.shut_down(request.forUpgrade)
        return client_datanode.ShutdownDatanodeResponseProto()

    async def evict_writers(
        self, request: client_datanode.EvictWritersRequestProto, call: Call
    ) -> client_datanode.EvictWritersResponseProto:
        await self._administrators.require(call.caller)
        for pool in tuple(self._pools):
            await pool.dataset.evict_writers()
        return client_datanode.EvictWritersResponseProto()

    async def refresh_namenodes(
        self, request: client_datanode.RefreshNamenodesRequestProto, call: Call
    ) -> client_datanode.RefreshNamenodesResponseProto:
        await self._administrators.require(call.caller)
        await self._orders.refresh_namenodes()
        return client_datanode.RefreshNamenodesResponseProto()

    async def delete_block_pool(
        self, request: client_datanode.DeleteBlockPoolRequestProto, call: Call
    ) -> client_datanode.DeleteBlockPoolResponseProto:
        await self._administrators.require(call.caller)
        await self._pools[0].dataset.delete_pool(request.blockPool, force=request.force)
        return client_datanode.DeleteBlockPoolResponseProto()

    async def _disk_balancer_for(self, call: Call) -> DiskBalancer:
        await self._administrators.require(call.caller)
        if self._disk_balancer is None or not any(pool.pool_id for pool in self._pools):
            raise DiskBalancerError("DiskBalancer is not initialized")
        return self._disk_balancer

    async def submit_disk_balancer_plan(
        self, request: client_datanode.SubmitDiskBalancerPlanRequestProto, call: Call
    ) -> client_datanode.SubmitDiskBalancerPlanResponseProto:
        await asyncio.to_thread((await self._disk_balancer_for(call)).submit, request)
        return client_datanode.SubmitDiskBalancerPlanResponseProto()

    async def cancel_disk_balancer_plan(
        self, request: client_datanode.CancelPlanRequestProto, call: Call
    ) -> client_datanode.CancelPlanResponseProto:
        await asyncio.to_thread((await self._disk_balancer_for(call)).cancel, request.planID)
        return client_datanode.CancelPlanResponseProto()

    async def query_disk_balancer_plan(
        self, request: client_datanode.QueryPlanStatusRequestProto, call: Call
    ) -> client_datanode.QueryPlanStatusResponseProto:
        status = (await self._disk_balancer_for(call)).status()
        return client_datanode.QueryPlanStatusResponseProto(
            result=status.result,
            planID=status.plan_id,
            planFile=status.plan_file,
            currentStatus=status.details(),
        )

    async def get_disk_balancer_setting(
        self, request: client_datanode.DiskBalancerSettingRequestProto, call: Call
    ) -> client_datanode.DiskBalancerSettingResponseProto:
        value = (await self._disk_balancer_for(call)).setting(request.key)
        return client_datanode.DiskBalancerSettingResponseProto(value=value)

    def get_balancer_bandwidth(
        self, request: client_datanode.GetBalancerBandwidthRequestProto, call: Call
    ) -> client_datanode.GetBalancerBandwidthResponseProto:
        bandwidth = self._pools[0].nameservice.balance_bandwidth or self._balance_bandwidth
        return client_datanode.GetBalancerBandwidthResponseProto(bandwidth=bandwidth)
