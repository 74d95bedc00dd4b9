"""Driver. JournalProtocol: the calls by which a NameNode streams its edits to a BackupNode."""

from __future__ import annotations

import logging

from hdfsd.base.errors import IncorrectVersion, UnregisteredNode, Unsupported
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, TxId
from hdfsd.journal.editlog.frames import Run
from hdfsd.namenode.backupnode.follower import Follower
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.protocol.rpc.server import Call
from hdfsd.protocol.wire.integers import int32
from hdfsd.protocol.wire.messages import journal as messages

log = logging.getLogger(__name__)


class JournalService:
    """The handlers of org.apache.hadoop.hdfs.server.protocol.JournalProtocol."""

    def __init__(self, context: HandlerContext, follower: Follower) -> None:
        self._context = context
        self._follower = follower

    async def start_log_segment(
        self, request: messages.StartLogSegmentRequestProto, call: Call
    ) -> messages.StartLogSegmentResponseProto:
        self._verify(request.journalInfo, call)
        await self._follower.start_segment(TxId(request.txid))
        return messages.StartLogSegmentResponseProto()

    async def journal(
        self, request: messages.JournalRequestProto, call: Call
    ) -> messages.JournalResponseProto:
        self._verify(request.journalInfo, call)
        run = Run(TxId(request.firstTxnId), request.numTxns, request.records)
        await self._follower.write(run)
        return messages.JournalResponseProto()

    def fence(self, request: messages.FenceRequestProto, call: Call) -> messages.FenceResponseProto:
        log.info("Fenced by %s with epoch %d", request.fencerInfo, request.epoch)
        raise Unsupported("BackupNode does not support fence")

    def _verify(self, info: messages.JournalInfoProto, call: Call) -> None:
        """Checks that the call comes from our NameNode. Hadoop's BackupNode accepts any caller."""
        self._context.require_superuser(call.caller, "journal")
        layout, ours = int32(info.layoutVersion), self._context.state.info.storage
        if layout != NAMENODE_LAYOUT_VERSION:
            raise IncorrectVersion(
                f"Unexpected version of data node. Reported: {layout}. "
                f"Expecting = {NAMENODE_LAYOUT_VERSION}."
            )
        if (int32(info.namespaceID), info.clusterID) != (ours.namespace_id, ours.cluster_id):
            raise UnregisteredNode(
                f"Unregistered server: the journal belongs to namespace {int32(info.namespaceID)}"
                f" in cluster {info.clusterID}, but this BackupNode to {ours.namespace_id} in"
                f" {ours.cluster_id}"
            )
