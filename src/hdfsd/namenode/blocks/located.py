"""Core. Blocks, nodes and storages as clients see them: protobuf messages of the registry."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from operator import is_
from typing import NamedTuple

from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.namenode.blocks.datanodes import DataNode, Storage
from hdfsd.protocol.wire.integers import saturated
from hdfsd.protocol.wire.messages import client_namenode, datanode, hdfs, hdfs_server

_NO_BLOCK = Block(BlockId(0), 0, GenStamp(0))


def extended_block(block: Block, pool: str) -> hdfs.ExtendedBlockProto:
    return hdfs.ExtendedBlockProto(
        poolId=pool,
        blockId=block.block_id & (1 << 64) - 1,
        generationStamp=block.gen_stamp,
        numBytes=block.num_bytes,
    )


def block_proto(block: Block) -> hdfs.BlockProto:
    return hdfs.BlockProto(
        blockId=block.block_id & (1 << 64) - 1,
        genStamp=block.gen_stamp,
        numBytes=block.num_bytes,
    )


def node_info(node: DataNode) -> hdfs.DatanodeInfoProto:
    """Returns the description of a node for clients. It is created once per heartbeat, and the
    caller must not change it."""
    if node.info is None:
        node.info, node.info_bytes = _make_info(node), b""
    return node.info


def serialised_node_info(node: DataNode) -> bytes:
    if node.info is None or not node.info_bytes:
        node.info_bytes = node_info(node).SerializeToString()
    return node.info_bytes


def _make_info(node: DataNode) -> hdfs.DatanodeInfoProto:
    storages = list(node.storages.values())
    return hdfs.DatanodeInfoProto(
        id=hdfs.DatanodeIDProto(
            ipAddr=node.ip,
            hostName=node.host,
            datanodeUuid=node.uuid,
            xferPort=node.xfer_port,
            infoPort=node.info_port,
            ipcPort=node.ipc_port,
            infoSecurePort=node.info_secure_port,
        ),
        capacity=saturated(sum(s.capacity for s in storages)),
        dfsUsed=saturated(sum(s.dfs_used for s in storages)),
        nonDfsUsed=saturated(sum(s.non_dfs_used for s in storages)),
        remaining=saturated(sum(s.remaining for s in storages)),
        blockPoolUsed=saturated(sum(s.block_pool_used for s in storages)),
        lastUpdate=node.last_update_wall_ms,
        lastUpdateMonotonic=node.last_update_ms,
        xceiverCount=node.xceivers,
        location=node.location,
        cacheCapacity=node.cache_capacity,
        cacheUsed=node.cache_used,
        lastBlockReportTime=node.last_report_wall_ms,
        lastBlockReportMonotonic=node.last_report_ms,
        numBlocks=node.num_blocks,
        adminState=None if node.in_service else node.admin_state,
        upgradeDomain=node.upgrade_domain or None,
    )


def located_block(
    block: Block, pool: str, offset: int, storages: Sequence[Storage], *, corrupt: bool = False
) -> hdfs.LocatedBlockProto:
    """Builds a located block with the storages in the given order, and an empty token, which
    namenode.calls.block_access may fill."""
    located = hdfs.LocatedBlockProto(
        b=extended_block(block, pool),
        offset=offset,
        locs=[node_info(storage.node) for storage in storages],
        corrupt=corrupt,
        isCached=[False] * len(storages),
        storageTypes=[storage.storage_type for storage in storages],
        storageIDs=[storage.storage_id for storage in storages],
    )
    token = located.blockToken
    token.identifier = token.password = b""
    token.kind = token.service = ""
    return located


class LocatedBlocks:
    """The builder of one pool's located blocks. Blocks on the same storages share a template:
    copying it takes a fraction of the time of a new message. A template is replaced after a
    heartbeat of its nodes."""

    def __init__(self, pool: str, sizes: Sizes = ORDINARY) -> None:
        self._sizes = sizes
        self._pool = pool
        self._templates: dict[tuple[Storage, ...], _Template] = {}

    def fill(
        self,
        into: hdfs.LocatedBlockProto,
        block: Block,
        offset: int,
        storages: Sequence[Storage],
        *,
        corrupt: bool,
    ) -> None:
        """Fills `into` as `located_block` would."""
        into.CopyFrom(self._template(tuple(storages)))
        if corrupt or offset:
            into.corrupt, into.offset = corrupt, offset
        extended = into.b
        extended.blockId = block.block_id & (1 << 64) - 1
        extended.generationStamp = block.gen_stamp
        extended.numBytes = block.num_bytes

    def _template(self, storages: tuple[Storage, ...]) -> hdfs.LocatedBlockProto:
        infos = [storage.node.info or node_info(storage.node) for storage in storages]
        known = self._templates.get(storages)
        if known is not None and all(map(is_, infos, known.infos)):
            return known.message
        if len(self._templates) >= self._sizes.located_templates:
            self._templates.clear()
        message = located_block(_NO_BLOCK, self._pool, 0, storages)
        self._templates[storages] = _Template(infos, message)
        return message


class _Template(NamedTuple):
    infos: Sequence[hdfs.DatanodeInfoProto]
    """The node descriptions that the message contains. A node has changed when its info is another
    object now."""
    message: hdfs.LocatedBlockProto


def storage_report(node: DataNode) -> client_namenode.DatanodeStorageReportProto:
    return client_namenode.DatanodeStorageReportProto(
        datanodeInfo=node_info(node),
        storageReports=[
            hdfs.StorageReportProto(
                storageUuid=storage.storage_id,
                failed=storage.failed,
                capacity=storage.capacity,
                dfsUsed=storage.dfs_used,
                remaining=storage.remaining,
                blockPoolUsed=storage.block_pool_used,
                nonDfsUsed=storage.non_dfs_used,
                mount=storage.mount,
                storage=hdfs.DatanodeStorageProto(
                    storageUuid=storage.storage_id,
                    storageType=storage.storage_type,
                    state=(
                        hdfs.DatanodeStorageProto.READ_ONLY_SHARED
                        if storage.read_only
                        else hdfs.DatanodeStorageProto.NORMAL
                    ),
                ),
            )
            for storage in node.storages.values()
        ],
    )


# --- commands -----------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class BlockRecovery:
    """One block in the recovery command for its primary DataNode."""

    block: Block
    recovery_id: GenStamp
    storages: Sequence[Storage]
    truncate_to: int | None
    result_id: BlockId
    """The id of the resulting block, which is another one when a truncation copies the block."""
    indices: bytes = b""
    """The index of the unit on each storage, for a block group."""
    policy: hdfs.ErasureCodingPolicyProto | None = None


_Command = datanode.DatanodeCommandProto


def register_command() -> datanode.DatanodeCommandProto:
    return _Command(cmdType=_Command.RegisterCommand, registerCmd=datanode.RegisterCommandProto())


def finalize_command(pool: str) -> datanode.DatanodeCommandProto:
    return _Command(
        cmdType=_Command.FinalizeCommand,
        finalizeCmd=datanode.FinalizeCommandProto(blockPoolId=pool),
    )


def bandwidth_command(bandwidth: int) -> datanode.DatanodeCommandProto:
    return _Command(
        cmdType=_Command.BalancerBandwidthCommand,
        balancerCmd=datanode.BalancerBandwidthCommandProto(bandwidth=bandwidth),
    )


def transfer_command(
    work: Sequence[tuple[Block, Sequence[Storage]]], pool: str
) -> datanode.DatanodeCommandProto:
    return _Command(
        cmdType=_Command.BlockCommand,
        blkCmd=datanode.BlockCommandProto(
            action=datanode.BlockCommandProto.TRANSFER,
            blockPoolId=pool,
            blocks=[block_proto(block) for block, _ in work],
            targets=[
                hdfs.DatanodeInfosProto(datanodes=[node_info(t.node) for t in targets])
                for _, targets in work
            ],
            targetStorageUuids=[
                hdfs.StorageUuidsProto(storageUuids=[t.storage_id for t in targets])
                for _, targets in work
            ],
            targetStorageTypes=[
                hdfs.StorageTypesProto(storageTypes=[t.storage_type for t in targets])
                for _, targets in work
            ],
        ),
    )


def recovery_command(work: Sequence[BlockRecovery], pool: str) -> datanode.DatanodeCommandProto:
    blocks = []
    for task in work:
        recovering = hdfs_server.RecoveringBlockProto(
            newGenStamp=task.recovery_id,
            block=located_block(task.block, pool, 0, task.storages),
            blockIndices=task.indices or None,
            ecPolicy=task.policy,
        )
        if task.truncate_to is not None:
            cut = Block(task.result_id, task.truncate_to, task.recovery_id)
            recovering.truncateBlock.CopyFrom(block_proto(cut))
        blocks.append(recovering)
    return _Command(
        cmdType=_Command.BlockRecoveryCommand,
        recoveryCmd=datanode.BlockRecoveryCommandProto(blocks=blocks),
    )
