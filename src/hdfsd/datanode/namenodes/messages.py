"""Core. Messages between a DataNode and its NameNodes: registration, heartbeats, block reports.

Source: Hadoop's DatanodeProtocol.proto and BPServiceActor.

In `StorageInfoProto`, the layout version is unsigned: -57 is sent as 4294967239. Required fields
without a meaning still have to be there, such as the empty token of each located block.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from hdfsd import HADOOP_VERSION
from hdfsd.base.config.web_addresses import TlsAddress
from hdfsd.base.errors import StorageError
from hdfsd.base.ids import (
    DATANODE_LAYOUT_VERSION,
    Address,
    Block,
    BlockId,
    GenStamp,
    NamespaceInfo,
)
from hdfsd.datanode.namenodes.reporter import encode_report
from hdfsd.datanode.replicas.block_change import BlockChange, BlockStatus
from hdfsd.datanode.replicas.columns import ReplicaListing
from hdfsd.datanode.replicas.dataset import StorageUsage
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.datanode.replicas.replica_cache import CacheUsage
from hdfsd.datanode.replicas.volume_health import FailureSummary, VolumeFailure
from hdfsd.protocol.security.tokens.block_keys import no_keys
from hdfsd.protocol.wire.integers import int64, uint32, uint64
from hdfsd.protocol.wire.messages import datanode, hdfs, hdfs_server
from hdfsd.protocol.wire.storage_info import from_namespace_message

SOFTWARE_VERSION = HADOOP_VERSION
"""A NameNode compares this with dfs.namenode.min.supported.datanode.version."""
CAPABILITY_REPORT_BUFFERS = 1


@dataclass(frozen=True, slots=True)
class DataNodeAddresses:
    """The addresses that this DataNode registers with its NameNodes."""

    ip: str
    host_name: str
    data: int
    http: int
    """The HTTP port; 0 if the DataNode serves pages only with TLS."""
    ipc: int
    https: int = 0

    def with_pages(self, *addresses: Address | None) -> DataNodeAddresses:
        """Returns a copy with the ports of the DataNode's web pages."""
        ports = {isinstance(address, TlsAddress): address.port for address in addresses if address}
        return replace(self, http=ports.get(False, 0), https=ports.get(True, 0))


def block_of(message: hdfs.BlockProto) -> Block:
    return Block(BlockId(int64(message.blockId)), message.numBytes, GenStamp(message.genStamp))


def extended_block_of(message: hdfs.ExtendedBlockProto) -> Block:
    return Block(
        BlockId(int64(message.blockId)), message.numBytes, GenStamp(message.generationStamp)
    )


def block_message(block: Block) -> hdfs.BlockProto:
    return hdfs.BlockProto(
        blockId=uint64(block.block_id), genStamp=block.gen_stamp, numBytes=block.num_bytes
    )


def extended_block_message(block: Block, pool_id: str) -> hdfs.ExtendedBlockProto:
    return hdfs.ExtendedBlockProto(
        poolId=pool_id,
        blockId=uint64(block.block_id),
        generationStamp=block.gen_stamp,
        numBytes=block.num_bytes,
    )


def namespace_of(message: hdfs_server.NamespaceInfoProto) -> NamespaceInfo:
    """Returns the namespace in a reply to versionRequest. Raises StorageError if the NameNode does
    not read block report buffers."""
    if not message.capabilities & CAPABILITY_REPORT_BUFFERS:
        raise StorageError(
            f"the NameNode ({message.softwareVersion}) does not support block report buffers: "
            "it is older than Hadoop 2.7"
        )
    return from_namespace_message(message)


def registration(
    addresses: DataNodeAddresses, uuid: str, namespace: NamespaceInfo
) -> datanode.DatanodeRegistrationProto:
    message = datanode.DatanodeRegistrationProto(softwareVersion=SOFTWARE_VERSION)
    node = message.datanodeID
    node.ipAddr, node.hostName, node.datanodeUuid = addresses.ip, addresses.host_name, uuid
    node.xferPort, node.infoPort, node.ipcPort = addresses.data, addresses.http, addresses.ipc
    node.infoSecurePort = addresses.https
    storage = message.storageInfo
    storage.layoutVersion = uint32(DATANODE_LAYOUT_VERSION)
    storage.namespceID = namespace.storage.namespace_id
    storage.clusterID = namespace.storage.cluster_id
    storage.cTime = namespace.storage.ctime_ms
    message.keys.CopyFrom(no_keys())
    return message


def storage_message(storage_id: str, storage_type: str) -> hdfs.DatanodeStorageProto:
    return hdfs.DatanodeStorageProto(storageUuid=storage_id, storageType=storage_type)


def heartbeat(
    registered: datanode.DatanodeRegistrationProto,
    usage: Iterable[StorageUsage],
    failures: Sequence[VolumeFailure] = (),
    *,
    copies: int,
    transfers: int,
    wants_lease: bool,
    cache: CacheUsage = CacheUsage(),  # noqa: B008 (it is frozen)
) -> datanode.HeartbeatRequestProto:
    request = datanode.HeartbeatRequestProto(
        registration=registered,
        xmitsInProgress=copies,
        xceiverCount=transfers,
        requestFullBlockReportLease=wants_lease,
        failedVolumes=len(failures),
        cacheCapacity=cache.capacity,
        cacheUsed=cache.used,
    )
    if failures:
        summary = FailureSummary.of(failures)
        request.volumeFailureSummary.failedStorageLocations.extend(summary.locations)
        request.volumeFailureSummary.lastVolumeFailureDate = summary.last_wall_ms
        request.volumeFailureSummary.estimatedCapacityLostTotal = summary.capacity_lost
    for one in usage:
        request.reports.add(
            storageUuid=one.storage_id,
            failed=False,
            capacity=one.capacity,
            dfsUsed=one.used,
            remaining=one.remaining,
            blockPoolUsed=one.used - one.other_pools_used,
            nonDfsUsed=one.non_dfs_used,
            storage=storage_message(one.storage_id, one.storage_type),
        )
    return request


def rolling_upgrade_of(answer: datanode.HeartbeatResponseProto, pool_id: str) -> bool | None:
    """Returns whether a rolling upgrade of the pool is in progress; None if the reply does not say.

    NameNodes before Hadoop 2.8 send only `rollingUpgradeStatus`, and omit it when the upgrade is
    finalized. Source: Hadoop's DatanodeProtocolClientSideTranslatorPB.sendHeartbeat.
    """
    for name in ("rollingUpgradeStatusV2", "rollingUpgradeStatus"):
        if answer.HasField(name):
            status: hdfs.RollingUpgradeStatusProto = getattr(answer, name)
            return not status.finalized if status.blockPoolId == pool_id else None
    return None


def incremental_report(
    registered: datanode.DatanodeRegistrationProto,
    pool_id: str,
    changes: Sequence[BlockChange],
    types: dict[str, str],
) -> datanode.BlockReceivedAndDeletedRequestProto:
    """Builds an incremental report. `types` holds the storage type of each storage id. Changes on
    storages that have failed since are omitted: the NameNode has dropped their replicas."""
    request = datanode.BlockReceivedAndDeletedRequestProto(
        registration=registered, blockPoolId=pool_id
    )
    parts: dict[str, datanode.StorageReceivedDeletedBlocksProto] = {}
    for change in changes:
        if change.storage_id not in types:
            continue
        part = parts.get(change.storage_id)
        if part is None:
            storage = storage_message(change.storage_id, types[change.storage_id])
            part = request.blocks.add(storageUuid=change.storage_id, storage=storage)
            parts[change.storage_id] = part
        if change.was_corrupt:
            if change.moved_from:  # The NameNode must first move its record to this storage.
                part.blocks.add(block=block_message(change.block), status=int(change.status))
            # A NameNode drops its mark of a corrupt replica only together with the replica
            # (BlockManager.removeStoredBlock).
            part.blocks.add(block=block_message(change.block), status=int(BlockStatus.DELETED))
        line = part.blocks.add(
            block=block_message(change.block),
            status=int(change.status),
        )
        if change.delete_hint:
            line.deleteHint = change.delete_hint
    return request


def storage_report(
    storage: StorageUsage, replicas: Iterable[Replica]
) -> datanode.StorageBlockReportProto:
    """Returns the full report of one storage. It includes corrupt replicas: without them, the
    NameNode would assume that they were deleted. A replica under recovery appears in its former
    state, because a NameNode takes the state RUR for corruption."""
    count, buffers = encode_report(ReplicaListing.of(replicas).entries())
    return datanode.StorageBlockReportProto(
        storage=storage_message(storage.storage_id, storage.storage_type),
        numberOfBlocks=count,
        blocksBuffers=buffers,
    )


def corrupt_replica_report(
    registered: datanode.DatanodeRegistrationProto,
    pool_id: str,
    block: Block,
    storage: StorageUsage,
) -> datanode.ReportBadBlocksRequestProto:
    request = bad_block_report(pool_id, block, hdfs.DatanodeInfoProto(id=registered.datanodeID))
    located = request.blocks[0]
    located.storageIDs.append(storage.storage_id)
    kind = hdfs.StorageTypeProto.Value(storage.storage_type)
    located.storageTypes.append(kind)  # type: ignore[arg-type]
    return request


def bad_block_report(
    pool_id: str, block: Block, node: hdfs.DatanodeInfoProto
) -> datanode.ReportBadBlocksRequestProto:
    request = datanode.ReportBadBlocksRequestProto()
    located = request.blocks.add(
        b=extended_block_message(block, pool_id), offset=0, corrupt=False, locs=[node]
    )
    located.blockToken.identifier = located.blockToken.password = b""
    located.blockToken.kind = located.blockToken.service = ""
    return request
