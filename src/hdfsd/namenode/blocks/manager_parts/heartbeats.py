"""Core. Registers DataNodes, and answers their heartbeats with commands.

Only an active NameNode sends commands (P5). Behaviour: Hadoop's DatanodeManager.
"""

from __future__ import annotations

from hdfsd.base.config.sizes import OFF
from hdfsd.namenode.blocks import located
from hdfsd.namenode.blocks.blockmap import BlockMap
from hdfsd.namenode.blocks.columns.commands import deletion_command
from hdfsd.namenode.blocks.datanodes import DataNode, DataNodeRegistry
from hdfsd.namenode.blocks.decommission import Decommission, refusal
from hdfsd.namenode.blocks.leases import NO_LEASE, ReportLeases
from hdfsd.namenode.blocks.manager_parts.lifecycle import BlockLifecycle
from hdfsd.namenode.blocks.manager_parts.losses import Losses
from hdfsd.namenode.blocks.manager_parts.recoveries import BlockRecoveries
from hdfsd.namenode.blocks.repair.redundancy import Redundancy
from hdfsd.namenode.blocks.slow_datanodes import SlowDataNodes
from hdfsd.namenode.blocks.striped.messages import reconstruction_command
from hdfsd.protocol.wire.messages import datanode
from hdfsd.protocol.wire.repair_room import RepairRoom, offered_room


class Heartbeats:
    """The messages with which DataNodes join, stay in and leave the cluster."""

    def __init__(
        self,
        *,
        pool: str,
        blocks: BlockMap,
        datanodes: DataNodeRegistry,
        redundancy: Redundancy,
        decommission: Decommission,
        leases: ReportLeases,
        slow: SlowDataNodes,
        lifecycle: BlockLifecycle,
        recoveries: BlockRecoveries,
        losses: Losses,
        column_rows_min: int = OFF,
    ) -> None:
        self._column_rows_min = column_rows_min
        self._pool = pool
        self._blocks = blocks
        self._datanodes = datanodes
        self._redundancy = redundancy
        self._decommission = decommission
        self._leases = leases
        self._slow = slow
        self._lifecycle = lifecycle
        self._recoveries = recoveries
        self._losses = losses

    def register(
        self, registration: datanode.DatanodeRegistrationProto, ip: str, now_ms: int
    ) -> datanode.DatanodeRegistrationProto:
        """Returns the accepted registration, with the address from which the request came. Raises
        DisallowedDatanode for a DataNode that may not join."""
        self._datanodes.now_ms = now_ms
        self._decommission.check_registration(registration, ip)
        known = self._datanodes.get(registration.datanodeID.datanodeUuid)
        has_restarted = known is not None and self._datanodes.is_silent(known)
        if known is not None and has_restarted:
            self._redundancy.node_restarted(known)
        node, replaced = self._datanodes.register(registration, ip, now_ms)
        for old in replaced:
            self._losses.remove_node(old, f"the DataNode {node.uuid} has taken its address")
            self._decommission.replaced(old)
        copies = node.transfers.copy(), node.reconstructions.copy()
        self._redundancy.removals.cancel_work(node)
        if not has_restarted:
            # These copies are still awaited, so nothing would order them again for minutes.
            node.transfers, node.reconstructions = copies
        self._decommission.registered(node)
        self._lifecycle.check_safe_mode(now_ms)
        accepted = datanode.DatanodeRegistrationProto()
        accepted.CopyFrom(registration)
        accepted.datanodeID.ipAddr = ip
        return accepted

    def heartbeat(
        self,
        request: datanode.HeartbeatRequestProto,
        now_ms: int,
        wall_ms: int,
        *,
        with_deletions: bool = True,
    ) -> tuple[list[datanode.DatanodeCommandProto], int]:
        """Returns commands (only RegisterCommand for an unknown node) and the report lease id.
        Raises UnregisteredNode for a DataNode of another namespace, and DisallowedDatanode for one
        that was taken off the list."""
        self._datanodes.now_ms = now_ms
        node = self._datanodes.find_registered(request.registration)
        if node is None:
            return [located.register_command()], NO_LEASE
        if node.disallowed:
            self._losses.remove_node(node, "it is no longer in dfs.hosts")
            raise refusal(request.registration)
        self._losses.storages.extend(self._datanodes.heartbeat(node, request, now_ms, wall_ms))
        self._slow.heartbeat(request, now_ms)
        self._lifecycle.check_safe_mode(now_ms)
        lease = NO_LEASE
        if request.requestFullBlockReportLease:
            lease = self._leases.request(node.uuid, now_ms)
        if not self._lifecycle.sends_commands:
            return [], lease
        if node.report_wanted and not node.recoveries:
            # Registering again is the only command that makes a DataNode send a full report.
            # The command is repeated until the DataNode obeys, because a reply may be lost.
            # Copies go first, because the next heartbeat may have to wait for that report.
            return [
                *self._copy_commands(node, offered_room(request)),
                located.register_command(),
            ], lease
        return self._commands(node, offered_room(request), with_deletions), lease

    def invite(self, uuid: str) -> int | None:
        """Returns the pause after which a DataNode may send its next heartbeat early, to get more
        repairs, or None if there are none for it."""
        node = self._datanodes.get(uuid)
        if node is None or not self._lifecycle.sends_commands:
            return None
        return self._redundancy.grants.invite(node)

    def _commands(
        self, node: DataNode, room: RepairRoom | None, with_deletions: bool
    ) -> list[datanode.DatanodeCommandProto]:
        """Returns the commands for a node in Hadoop's order. If there are recoveries, they are the
        only commands (DatanodeManager.handleHeartbeat)."""
        recoveries = self._recoveries.take_recoveries(node)
        if recoveries:
            return [located.recovery_command(recoveries, self._pool)]
        commands = self._copy_commands(node, room)
        if with_deletions:
            commands += self.take_deletions(node)
        if node.balancer_bandwidth:
            commands.append(located.bandwidth_command(node.balancer_bandwidth))
            node.balancer_bandwidth = 0
        return commands

    def has_many_deletions(self, node: DataNode) -> bool:
        """Returns whether so many deletions are due that checking them may take milliseconds."""
        return len(node.invalidate) >= self._column_rows_min and self._may_delete(node)

    def take_deletions(self, node: DataNode) -> list[datanode.DatanodeCommandProto]:
        """Returns the command to delete replicas, if one is due and safe now (P5)."""
        if self._may_delete(node) and len(taken := self._redundancy.removals.take_deletions(node)):
            return [deletion_command(taken, self._pool)]
        return []

    def _may_delete(self, node: DataNode) -> bool:
        return (
            self._lifecycle.sends_commands
            and self._datanodes.now_ms >= self._lifecycle.deletes_from_ms
            and not (node.report_wanted or node.recoveries)
        )

    def _copy_commands(
        self, node: DataNode, room: RepairRoom | None
    ) -> list[datanode.DatanodeCommandProto]:
        commands = []
        granted, groups = self._redundancy.copies.grant(node, room), self._redundancy.groups
        tasks = groups.take_reconstructions(node, granted) if node.reconstructions else []
        transfers = self._redundancy.copies.take_transfers(node, len(tasks), granted)
        if transfers:
            commands.append(located.transfer_command(transfers, self._pool))
        if tasks:
            commands.append(reconstruction_command(tasks, self._blocks, self._pool))
        return commands

    def lifeline(self, request: datanode.HeartbeatRequestProto, now_ms: int, wall_ms: int) -> None:
        """Processes a heartbeat that gets no commands. A lifeline of an unknown node is ignored."""
        node = self._datanodes.find_registered(request.registration)
        if node is not None:
            failed = self._datanodes.heartbeat(node, request, now_ms, wall_ms, is_lifeline=True)
            self._losses.storages.extend(failed)

    def connected(self, uuid: str, link: object) -> None:
        """Records that a registered DataNode uses this connection."""
        node = self._datanodes.get(uuid)
        if node is not None:
            node.link = link

    def disconnected(self, uuid: str, link: object, now_ms: int) -> bool:
        """Call this when the connection has ended. Until its next heartbeat, the DataNode gets new
        blocks only when no other node can take them. Returns True if the node may have died just
        now."""
        node = self._datanodes.get(uuid)
        return node is not None and self._datanodes.disconnected(node, link, now_ms)

    def stop_announced(self, registration: datanode.DatanodeRegistrationProto, now_ms: int) -> None:
        """Call this when a DataNode reports that it stops: it gets no new replicas from now on."""
        node = self._datanodes.find_registered(registration)
        if node is not None:
            node.stopping, node.stopped_ms = True, now_ms

    def error_report(
        self, registration: datanode.DatanodeRegistrationProto, error_code: int
    ) -> None:
        """Declares a node dead at once if all of its disks have failed
        (NameNodeRpcServer.errorReport)."""
        node = self._datanodes.find_registered(registration)
        if node is not None and error_code == datanode.ErrorReportRequestProto.FATAL_DISK_ERROR:
            self._losses.remove_node(node, "too many of its disks have failed")
