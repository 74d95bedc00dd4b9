"""Driver. DatanodeProtocol and DatanodeLifelineProtocol of a NameNode.

Long block reports and long lists of deletions are processed in steps, between which the event loop
is free (P7). All other calls are answered at once.
"""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Generator
from functools import partial

from hdfsd.base.errors import IOFault, StandbyError
from hdfsd.base.ids import Block, GenStamp
from hdfsd.base.priorities import Priority
from hdfsd.journal.editlog.limits import check_block_length
from hdfsd.namenode.blocks.call_order import Origin, is_late
from hdfsd.namenode.blocks.datanodes import DataNode
from hdfsd.namenode.blocks.events import RECOVERY_DONE
from hdfsd.namenode.blocks.located import register_command
from hdfsd.namenode.calls.admission import Admission
from hdfsd.namenode.calls.checks import serves
from hdfsd.namenode.calls.event_log import log_events
from hdfsd.namenode.calls.handler_context import HandlerContext, block_of
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.unfinished_blocks import ops_to_finish
from hdfsd.namenode.services.namenode import HEARTBEAT_STATES, namespace_info
from hdfsd.namenode.state.background_work import Answer, run_in_steps
from hdfsd.protocol.rpc.peer import Peer
from hdfsd.protocol.rpc.served_connection import ServedConnection
from hdfsd.protocol.rpc.server import Call
from hdfsd.protocol.security.tokens.block_keys import no_keys
from hdfsd.protocol.wire.messages import datanode, datanode_lifeline, hdfs, hdfs_server
from hdfsd.protocol.wire.repair_room import invite
from hdfsd.protocol.wire.services import DATANODE_PROTOCOL
from hdfsd.protocol.wire.stop_notice import STOP_NOTICE

log = logging.getLogger(__name__)
_LATE = "A newer call of this DataNode has overtaken this one"


@serves(DATANODE_PROTOCOL)
class DatanodeService:
    """The handlers of DatanodeProtocol."""

    def __init__(self, context: HandlerContext, admission: Admission | None = None) -> None:
        self._admission = admission or Admission()
        self._context = context
        self._state = context.state
        self._clock = context.clock

    def version_request(
        self, request: hdfs_server.VersionRequestProto, call: Call
    ) -> hdfs_server.VersionResponseProto:
        info = namespace_info(self._state.info, self._state.ha_state)
        return hdfs_server.VersionResponseProto(info=info)

    def register_datanode(
        self, request: datanode.RegisterDatanodeRequestProto, call: Call
    ) -> datanode.RegisterDatanodeResponseProto | Awaitable[datanode.RegisterDatanodeResponseProto]:
        self._admission.check_version(request.registration)
        if self._admission.has_name or self._context.racks.needs_script(call.caller.address):
            self._state.blocks.decommission.check_registration(
                request.registration, call.caller.address
            )
            return self._register_after_lookups(request, call)
        return self._register(request, call)

    async def _register_after_lookups(
        self, request: datanode.RegisterDatanodeRequestProto, call: Call
    ) -> datanode.RegisterDatanodeResponseProto:
        await self._admission.check_name(request.registration, call.caller.address)
        if self._context.racks.needs_script(call.caller.address):
            await self._context.racks.find_datanode(call.caller.address)
        return self._register(request, call)

    def _register(
        self, request: datanode.RegisterDatanodeRequestProto, call: Call
    ) -> datanode.RegisterDatanodeResponseProto:
        self._context.racks.require_fit(request.registration.datanodeID, call.caller.address)
        datanodes, origin = self._state.blocks.datanodes, _origin_of(call)
        uuid = request.registration.datanodeID.datanodeUuid
        if (known := datanodes.get(uuid)) and is_late(origin, known.last_call, registers=True):
            raise IOFault(_LATE)
        accepted = self._state.blocks.heartbeats.register(
            request.registration, call.caller.address, self._clock.now_ms()
        )
        if node := datanodes.get(uuid):
            node.last_call = origin
        self._listen(accepted, call)
        identity, access = accepted.datanodeID, self._context.block_access
        accepted.keys.CopyFrom(access.keys_for(identity.datanodeUuid) if access else no_keys())
        log.info(
            "registered DataNode %s:%d (%s)",
            identity.ipAddr,
            identity.xferPort,
            identity.datanodeUuid,
        )
        log_events(self._state, self._clock.now_ms())
        return datanode.RegisterDatanodeResponseProto(registration=accepted)

    def _is_in_order(self, registration: datanode.DatanodeRegistrationProto, call: Call) -> bool:
        """Records a DataNode's call, or returns False if it is late (blocks.call_order)."""
        if node := self._state.blocks.datanodes.get(registration.datanodeID.datanodeUuid):
            if is_late(origin := _origin_of(call), node.last_call):
                log.info("a late %s of DataNode %s has no effect", call.method.name, node)
                return False
            node.last_call = origin
        return True

    def _require_order(self, registration: datanode.DatanodeRegistrationProto, call: Call) -> None:
        if not self._is_in_order(registration, call):
            raise IOFault(_LATE)

    def send_heartbeat(
        self, request: datanode.HeartbeatRequestProto, call: Call
    ) -> Answer[datanode.HeartbeatResponseProto]:
        if not self._is_in_order(request.registration, call):
            return datanode.HeartbeatResponseProto(
                cmds=[register_command()], haStatus=self._ha_status()
            )
        datanodes, uuid = self._state.blocks.datanodes, request.registration.datanodeID.datanodeUuid
        heartbeats, node = self._state.blocks.heartbeats, datanodes.get(uuid)
        is_long = node is not None and heartbeats.has_many_deletions(node)
        commands, lease = heartbeats.heartbeat(
            request, self._clock.now_ms(), self._clock.wall_ms(), with_deletions=not is_long
        )
        if self._state.is_serving:
            commands.extend(self._state.caching.commands(uuid, self._clock.now_ms()))
        if (access := self._context.block_access) is not None:
            # The commands with block keys come first, because the other commands need those keys.
            commands[:0] = access.commands(request.registration)
        upgrade = self._rolling_upgrade()
        self._listen(request.registration, call)
        reply = datanode.HeartbeatResponseProto(
            cmds=commands,
            haStatus=self._ha_status(),
            # Old DataNodes read only `rollingUpgradeStatus`, and expect it to be absent once the
            # upgrade is finalized.
            rollingUpgradeStatus=None if upgrade is None or upgrade.finalized else upgrade,
            rollingUpgradeStatusV2=upgrade,
            fullBlockReportLeaseId=lease,
            isSlownode=node in datanodes.slow_nodes or None,
        )
        if (pause_ms := heartbeats.invite(uuid)) is not None:
            invite(reply, pause_ms)
        return self._add_deletions(reply, request, node) if node and is_long else reply

    def _ha_status(self) -> hdfs_server.NNHAStatusHeartbeatProto:
        return hdfs_server.NNHAStatusHeartbeatProto(
            state=HEARTBEAT_STATES[self._state.ha_state],
            # DataNodes obey the active NameNode with the highest txid (P5).
            txid=max(0, self._state.applied_txid),
        )

    async def _add_deletions(
        self,
        reply: datanode.HeartbeatResponseProto,
        request: datanode.HeartbeatRequestProto,
        node: DataNode,
    ) -> datanode.HeartbeatResponseProto:
        """Completes a reply in a turn of its own, because all DataNodes may call at once (P7)."""

        def steps() -> Generator[None]:
            yield
            if self._state.blocks.datanodes.find_registered(request.registration) is node:
                reply.cmds.extend(self._state.blocks.heartbeats.take_deletions(node))

        # The other commands may include the copy of a last replica, which must not wait (P25).
        await self._work_for_caller(steps(), node, Priority.URGENT if reply.cmds else None)
        return reply

    def _rolling_upgrade(self) -> hdfs.RollingUpgradeStatusProto | None:
        """Returns the status of a rolling upgrade, if there was one. While an upgrade is in
        progress, DataNodes keep deleted replicas for a rollback."""
        retained = self._state.namespace.retained
        in_progress = retained.rolling_upgrade_start_ms is not None
        if not in_progress and retained.rolling_upgrade_finalize_ms is None:
            return None
        return hdfs.RollingUpgradeStatusProto(
            blockPoolId=self._state.info.block_pool_id, finalized=not in_progress
        )

    def _listen(self, registration: datanode.DatanodeRegistrationProto, call: Call) -> None:
        """Watches the connection of a DataNode. If it closes, the DataNode has stopped. If it falls
        silent, the DataNode's machine may be lost."""
        uuid, link = registration.datanodeID.datanodeUuid, call.connection
        if isinstance(link, Peer) and link.connection is not None:
            link = link.connection  # The half that reads knows when the DataNode was last heard.
        self._state.blocks.heartbeats.connected(uuid, link)
        if isinstance(link, ServedConnection):
            self._state.blocks.suspicion.listen(uuid, link)
        call.on_disconnect(uuid, lambda: self._on_disconnect(uuid, link))

    def _on_disconnect(self, uuid: str, link: object) -> None:
        if self._state.blocks.heartbeats.disconnected(uuid, link, self._clock.now_ms()):
            log.info("the connection of DataNode %s ended: no new blocks until it is back", uuid)

    async def block_report(
        self, request: datanode.BlockReportRequestProto, call: Call
    ) -> datanode.BlockReportResponseProto:
        self._require_order(request.registration, call)
        steps = self._state.blocks.reports.process_report(
            request, self._clock.now_ms(), self._clock.wall_ms()
        )
        command = await self._work_for_caller(steps, self._count_report(request.registration))
        rolling = self._state.namespace.retained.rolling_upgrade_start_ms is not None
        if rolling or not self._state.upgrade_finalized:
            command = _without_finalization(command)
        return datanode.BlockReportResponseProto(cmd=command)

    def _count_report(self, registration: datanode.DatanodeRegistrationProto) -> DataNode | None:
        """Counts a report that has arrived, and returns its sender."""
        node = self._state.blocks.datanodes.get(registration.datanodeID.datanodeUuid)
        if node is not None:
            node.reports_begun += 1
        return node

    async def _work_for_caller[T](
        self,
        steps: Generator[None, None, T],
        node: DataNode | None,
        priority: Priority | None = None,
        *,
        at_once: bool = True,
    ) -> T:
        """Runs the steps of a call, and records how long its DataNode waits (P26)."""
        if node is None:
            return await run_in_steps(steps, self._state, at_once=at_once)
        node.report_began(self._clock.now_ms())
        try:
            chosen = partial(_report_priority, node) if priority is None else priority
            return await run_in_steps(steps, self._state, chosen, at_once=at_once)
        finally:
            node.report_ended(self._clock.now_ms())

    def cache_report(
        self, request: datanode.CacheReportRequestProto, call: Call
    ) -> datanode.CacheReportResponseProto:
        self._require_order(request.registration, call)
        self._state.caching.report(request)
        return datanode.CacheReportResponseProto()

    def block_received_and_deleted(
        self, request: datanode.BlockReceivedAndDeletedRequestProto, call: Call
    ) -> Answer[datanode.BlockReceivedAndDeletedResponseProto]:
        self._require_order(request.registration, call)
        node = self._count_report(request.registration)
        steps = self._state.blocks.reports.process_changes(request, self._clock.now_ms())
        for _ in steps:  # The report must begin before a later one can, and most never pause.
            return self._finish_changes(steps, node)
        return datanode.BlockReceivedAndDeletedResponseProto()

    async def _finish_changes(
        self, steps: Generator[None], node: DataNode | None
    ) -> datanode.BlockReceivedAndDeletedResponseProto:
        await self._work_for_caller(steps, node, at_once=False)
        return datanode.BlockReceivedAndDeletedResponseProto()

    def error_report(
        self, request: datanode.ErrorReportRequestProto, call: Call
    ) -> datanode.ErrorReportResponseProto:
        registration = request.registartion
        self._require_order(registration, call)
        if request.errorCode == request.NOTIFY and request.msg == STOP_NOTICE:
            log.info("DataNode %s is stopping", registration.datanodeID.datanodeUuid)
            self._state.blocks.heartbeats.stop_announced(registration, self._clock.now_ms())
            return datanode.ErrorReportResponseProto()
        log.warning(
            "DataNode %s reports error %d: %s",
            registration.datanodeID.datanodeUuid,
            request.errorCode,
            request.msg,
        )
        self._state.blocks.heartbeats.error_report(registration, request.errorCode)
        return datanode.ErrorReportResponseProto()

    def report_bad_blocks(
        self, request: datanode.ReportBadBlocksRequestProto, call: Call
    ) -> datanode.ReportBadBlocksResponseProto:
        if (
            not self._state.blocks.reports.report_bad_blocks(request.blocks)
            and not self._state.is_active
        ):
            # A standby may not know the block yet. The error makes the DataNode keep the report and
            # send it again.
            raise StandbyError("The edits of the reported block have not been applied yet")
        return datanode.ReportBadBlocksResponseProto()

    def commit_block_synchronization(
        self, request: datanode.CommitBlockSynchronizationRequestProto, call: Call
    ) -> datanode.CommitBlockSynchronizationResponseProto:
        """Applies the result of a block recovery, as its primary DataNode reports it
        (FSNamesystem.commitBlockSynchronization)."""
        context, blocks = self._context, self._state.blocks
        namespace = self._state.namespace
        answer = datanode.CommitBlockSynchronizationResponseProto()
        reported = block_of(request.block)
        stored = blocks.status.stored(reported.block_id)
        if stored is None:
            if request.deleteBlock:
                return answer
            raise IOFault(f"Block (={reported}) not found")
        inode_id = blocks.status.inode_of(reported.block_id)
        unfinished = namespace.snapshots.unfinished_blocks
        is_open = inode_id is not None and namespace.has(inode_id) and namespace.writer_of(inode_id)
        if inode_id is not None and is_open:
            written = namespace.blocks_of(inode_id)[-1:]
        else:
            written = tuple(one.block for one in unfinished.values() if one.inode_id == inode_id)
        if inode_id is None or not (is_open or written):
            # The file is closed already, for example because another DataNode has led the same
            # recovery and reported first.
            return answer
        if written and blocks.status.is_truncate_copy(reported.block_id, written[0].block_id):
            # After a truncation by copy, the DataNode reports the original block, but the recovery
            # belongs to the copy.
            stored = written[0]
        recovery_id = blocks.status.recovery_id(stored.block_id)
        if recovery_id != request.newGenStamp:
            raise IOFault(
                f"The recovery id {request.newGenStamp} does not match current recovery id "
                f"{recovery_id} for block {reported}"
            )
        if not request.deleteBlock:
            check_block_length(request.newLength)
        agreed = Block(stored.block_id, request.newLength, GenStamp(request.newGenStamp))
        if not is_open:
            ops = ops_to_finish(stored.block_id, None if request.deleteBlock else agreed)
        else:
            ops = mutate.commit_block_synchronization(
                namespace,
                context.clock.wall_ms(),
                inode_id,
                stored,
                agreed,
                close_file=request.closeFile,
                delete_block=request.deleteBlock,
            )
        context.commit(ops)
        # A deleted file loses a block that has turned out to be empty.
        if not request.deleteBlock and blocks.status.stored(agreed.block_id) is not None:
            targets = blocks.datanodes.select_with_gaps(
                [node.datanodeUuid for node in request.newTaragets],
                list(request.newTargetStorages),
            )
            blocks.recoveries.finish_recovery(agreed, targets)
        outcome = (
            "the block is removed" if request.deleteBlock else f"{agreed.num_bytes} byte(s) remain"
        )
        if request.closeFile and is_open:
            outcome += ", and the file is closed"
        blocks.events.add(RECOVERY_DONE, recovery_id, agreed.block_id, outcome, inode_id=inode_id)
        log_events(self._state, context.clock.now_ms())
        return answer


def _origin_of(call: Call) -> Origin:
    return Origin(call.client_id, call.call_id, call.connection)


def _report_priority(node: DataNode) -> Priority:
    """A DataNode may not fetch the order to copy a last replica until its report is answered."""
    return Priority.URGENT if node.urgent_count else Priority.REPAIR


def _without_finalization(
    command: datanode.DatanodeCommandProto | None,
) -> datanode.DatanodeCommandProto | None:
    """Returns the command, or None if it would finalize an upgrade. A DataNode that has finalized
    can't be rolled back with the NameNode."""
    finalizes = (
        command is not None and command.cmdType == datanode.DatanodeCommandProto.FinalizeCommand
    )
    return None if finalizes else command


class DatanodeLifelineService:
    """The handler of DatanodeLifelineProtocol."""

    def __init__(self, context: HandlerContext) -> None:
        self._state = context.state
        self._clock = context.clock

    def send_lifeline(
        self, request: datanode.HeartbeatRequestProto, call: Call
    ) -> datanode_lifeline.LifelineResponseProto:
        self._state.blocks.heartbeats.lifeline(request, self._clock.now_ms(), self._clock.wall_ms())
        return datanode_lifeline.LifelineResponseProto()
