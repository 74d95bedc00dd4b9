"""Driver. NamenodeProtocol: calls of a standby, a bootstrap, a balancer, a CheckpointNode or a
BackupNode."""

from __future__ import annotations

import logging
from collections.abc import Generator

from hdfsd.base.errors import IllegalArgument, IOFault, StandbyError
from hdfsd.base.ids import InodeId, NamespaceInfo, TxId
from hdfsd.base.ports.disk import Disk
from hdfsd.namenode.background.image_saver import Images
from hdfsd.namenode.calls.checks import serves
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.edits.backup_nodes import Subordinates, describe
from hdfsd.namenode.namespace.mutate.satisfier import take_request
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.namenode.state.background_work import in_steps
from hdfsd.namenode.storage.name_directories import IMAGE, UNFINISHED, NameStorage
from hdfsd.namenode.upgrade.rollback_images import ROLLBACK
from hdfsd.protocol.rpc.server import Call
from hdfsd.protocol.security.tokens.block_keys import no_keys
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import hdfs_server, namenode
from hdfsd.protocol.wire.services import (
    ACT_CHECKPOINT,
    ACT_SHUTDOWN,
    FATAL_ERROR,
    NAMENODE_PROTOCOL,
)
from hdfsd.protocol.wire.storage_info import BUILD_VERSION, SOFTWARE_VERSION, storage_message

log = logging.getLogger(__name__)

BLOCK_REPORT_BUFFERS = 1
"""The capability bit of NamespaceInfo which says that this NameNode reads block reports in
buffers."""
IMAGE_FILES = {"IMAGE": IMAGE, "IMAGE_NEW": UNFINISHED, "IMAGE_ROLLBACK": ROLLBACK}
"""The prefixes of the names of images, by NNStorage.NameNodeFile."""
FILES_WITHOUT_TXID = ("TIME", "SEEN_TXID", "EDITS", "EDITS_NEW", "EDITS_TMP", "IMAGE_LEGACY_OIV")
"""The kinds of files whose names do not end with one transaction id, or that hdfsd lacks."""
NO_TXID = TxId(-12345 % 2**64)
"""HdfsServerConstants.INVALID_TXID in an unsigned field."""
HEARTBEAT_STATES = {
    HAState.ACTIVE: hdfs_server.NNHAStatusHeartbeatProto.ACTIVE,
    HAState.STANDBY: hdfs_server.NNHAStatusHeartbeatProto.STANDBY,
    HAState.INITIALIZING: hdfs_server.NNHAStatusHeartbeatProto.STANDBY,
    HAState.OBSERVER: hdfs_server.NNHAStatusHeartbeatProto.OBSERVER,
}


def namespace_info(info: NamespaceInfo, state: HAState) -> hdfs_server.NamespaceInfoProto:
    return hdfs_server.NamespaceInfoProto(
        buildVersion=BUILD_VERSION,
        unused=0,
        blockPoolID=info.block_pool_id,
        storageInfo=storage_message(info.storage),
        softwareVersion=SOFTWARE_VERSION,
        capabilities=BLOCK_REPORT_BUFFERS,
        state=HEARTBEAT_STATES[state],
    )


@serves(NAMENODE_PROTOCOL)
class PeerService:
    """The handlers of org.apache.hadoop.hdfs.server.protocol.NamenodeProtocol."""

    def __init__(
        self,
        context: HandlerContext,
        images: Images,
        storage: NameStorage,
        disk: Disk,
        subordinates: Subordinates,
    ) -> None:
        self._context = context
        self._images = images
        self._storage = storage
        self._disk = disk
        self._subordinates = subordinates

    def version_request(
        self, request: hdfs_server.VersionRequestProto, call: Call
    ) -> hdfs_server.VersionResponseProto:
        state = self._context.state
        return hdfs_server.VersionResponseProto(info=namespace_info(state.info, state.ha_state))

    def get_transaction_id(
        self, request: namenode.GetTransactionIdRequestProto, call: Call
    ) -> namenode.GetTransactionIdResponseProto:
        state = self._context.state
        # During a roll, the edit log is ahead by the ops that end and start segments.
        written_txid = state.log.last_txid if state.log is not None else 0
        txid = max(state.applied_txid, written_txid)
        return namenode.GetTransactionIdResponseProto(txId=txid)

    def get_most_recent_checkpoint_tx_id(
        self, request: namenode.GetMostRecentCheckpointTxIdRequestProto, call: Call
    ) -> namenode.GetMostRecentCheckpointTxIdResponseProto:
        if self._context.state.has_other_history:
            raise IOFault(str(self._context.state.unfit))
        txid = self._storage.newest_image_txid() or TxId(0)
        return namenode.GetMostRecentCheckpointTxIdResponseProto(txId=txid)

    def get_most_recent_name_node_file_tx_id(
        self, request: namenode.GetMostRecentNameNodeFileTxIdRequestProto, call: Call
    ) -> namenode.GetMostRecentNameNodeFileTxIdResponseProto:
        """Returns the newest txid in the names of one kind of file. Hadoop 3.5 asks for the
        rollback image when it bootstraps a standby in an upgrade."""
        kind = request.nameNodeFile
        if kind in IMAGE_FILES:
            txids = [image.txid for image in self._storage.images(IMAGE_FILES[kind])]
        elif kind == "EDITS_INPROGRESS":
            segments = self._storage.segments()
            txids = [segment.first_txid for segment, _ in segments if segment.last_txid is None]
        elif kind in FILES_WITHOUT_TXID:
            txids = []
        else:
            raise IllegalArgument(
                "No enum constant"
                f" org.apache.hadoop.hdfs.server.namenode.NNStorage.NameNodeFile.{kind}"
            )
        return namenode.GetMostRecentNameNodeFileTxIdResponseProto(txId=max(txids, default=NO_TXID))

    async def roll_edit_log(
        self, request: namenode.RollEditLogRequestProto, call: Call
    ) -> namenode.RollEditLogResponseProto:
        return namenode.RollEditLogResponseProto(signature=await self._roll())

    async def _roll(self) -> hdfs_server.CheckpointSignatureProto:
        first_txid = await self._images.roll_edits()
        info = self._context.state.info
        return hdfs_server.CheckpointSignatureProto(
            blockPoolId=info.block_pool_id,
            mostRecentCheckpointTxId=self._storage.newest_image_txid() or TxId(0),
            curSegmentTxId=first_txid,
            storageInfo=storage_message(info.storage),
        )

    async def get_edit_log_manifest(
        self, request: namenode.GetEditLogManifestRequestProto, call: Call
    ) -> namenode.GetEditLogManifestResponseProto:
        """Returns the finalized segments in the local directories."""
        if not self._storage.edits_dirs:
            raise StandbyError("this NameNode has no local edits: every edits directory has failed")
        logs = []
        for segment, _ in await self._storage.segments_in_steps(request.sinceTxId):
            if segment.last_txid is not None and segment.last_txid >= request.sinceTxId:
                logs.append(
                    hdfs_server.RemoteEditLogProto(
                        startTxId=segment.first_txid,
                        endTxId=segment.last_txid,
                        isInProgress=False,
                    )
                )
        return namenode.GetEditLogManifestResponseProto(
            manifest=hdfs_server.RemoteEditLogManifestProto(logs=logs)
        )

    def is_upgrade_finalized(
        self, request: namenode.IsUpgradeFinalizedRequestProto, call: Call
    ) -> namenode.IsUpgradeFinalizedResponseProto:
        return namenode.IsUpgradeFinalizedResponseProto(
            isUpgradeFinalized=self._context.state.upgrade_finalized
        )

    def is_rolling_upgrade(
        self, request: namenode.IsRollingUpgradeRequestProto, call: Call
    ) -> namenode.IsRollingUpgradeResponseProto:
        retained = self._context.state.namespace.retained
        return namenode.IsRollingUpgradeResponseProto(
            isRollingUpgrade=retained.rolling_upgrade_start_ms is not None
        )

    @in_steps
    def get_blocks(
        self, request: namenode.GetBlocksRequestProto, call: Call
    ) -> Generator[None, None, namenode.GetBlocksResponseProto]:
        """Lists blocks of a DataNode for a balancer."""
        context = self._context
        ns, interval_ms = context.state.namespace, int64(request.timeInterval)
        since_ms = context.clock.wall_ms() - interval_ms

        def is_hot(inode_id: InodeId) -> bool:
            row = ns.row_of(inode_id) if interval_ms > 0 else NO_ROW
            return row != NO_ROW and max(ns.mtimes[row], ns.atimes[row]) >= since_ms

        return (yield from context.state.blocks.movable.listing(request, is_hot))

    def get_block_keys(
        self, request: namenode.GetBlockKeysRequestProto, call: Call
    ) -> namenode.GetBlockKeysResponseProto:
        """Returns the keys with which a balancer signs its tokens. Hadoop's tools need the
        field without block tokens too."""
        access = self._context.block_access
        return namenode.GetBlockKeysResponseProto(keys=access.exported() if access else no_keys())

    def get_next_sps_path(
        self, request: namenode.GetNextSPSPathRequestProto, call: Call
    ) -> namenode.GetNextSPSPathResponseProto:
        """Returns the id of the next inode whose storage policy is to be satisfied, if any."""
        context = self._context
        earlier: namenode.GetNextSPSPathResponseProto | None = context.earlier(call)
        if earlier is not None:
            return earlier
        inode_id = take_request(context.state.namespace, call.client_id)
        answer = namenode.GetNextSPSPathResponseProto(spsPath=inode_id)
        return answer if inode_id is None else context.remember(call, answer)

    async def error_report(
        self, request: namenode.ErrorReportRequestProto, call: Call
    ) -> namenode.ErrorReportResponseProto:
        self._subordinates.verify(request.registration)
        log.info("Error report from %s: %s", describe(request.registration), request.msg)
        if request.errorCode == FATAL_ERROR:
            await self._subordinates.release(request.registration)
        return namenode.ErrorReportResponseProto()

    # --- checkpoints of a CheckpointNode or BackupNode ---

    def register_subordinate_namenode(
        self, request: namenode.RegisterRequestProto, call: Call
    ) -> namenode.RegisterResponseProto:
        own = self._subordinates.register(request.registration)
        return namenode.RegisterResponseProto(registration=own)

    async def start_checkpoint(
        self, request: namenode.StartCheckpointRequestProto, call: Call
    ) -> namenode.StartCheckpointResponseProto:
        self._subordinates.verify(request.registration)
        answer: namenode.StartCheckpointResponseProto | None = self._context.earlier(call)
        if answer is not None:
            return answer
        if self._subordinates.may_checkpoint(request.registration):
            command = hdfs_server.NamenodeCommandProto(
                action=ACT_CHECKPOINT,
                type=hdfs_server.NamenodeCommandProto.CheckPointCommand,
                checkpointCmd=hdfs_server.CheckpointCommandProto(
                    signature=await self._roll(), needToReturnImage=True
                ),
            )
            await self._subordinates.segment_answered(request.registration)
        else:
            command = hdfs_server.NamenodeCommandProto(
                action=ACT_SHUTDOWN, type=hdfs_server.NamenodeCommandProto.NamenodeCommand
            )
        return self._context.remember(call, namenode.StartCheckpointResponseProto(command=command))

    def end_checkpoint(
        self, request: namenode.EndCheckpointRequestProto, call: Call
    ) -> namenode.EndCheckpointResponseProto:
        self._subordinates.end_checkpoint(request.registration, request.signature)
        return namenode.EndCheckpointResponseProto()
