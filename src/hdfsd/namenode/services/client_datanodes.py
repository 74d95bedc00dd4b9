"""Driver. ClientProtocol, calls of administrators about DataNodes and the work on blocks."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Generator

from hdfsd.base.errors import ConfigError, IllegalArgument, IOFault, ObserverRetryOnActive
from hdfsd.namenode.blocks import located
from hdfsd.namenode.blocks.summaries.metasave import MetaSave
from hdfsd.namenode.calls.checks import serves
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.calls.operator_files import OperatorFiles
from hdfsd.namenode.fsck.corrupt_files import list_corrupt_blocks
from hdfsd.namenode.namespace.state.former_paths import last_path
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.namenode.state.background_work import in_steps, run_in_steps
from hdfsd.protocol.rpc.server import Call
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.protocol.wire.methods import Category
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL

log = logging.getLogger(__name__)

BANDWIDTH_MAX = 1 << 40
"""The largest bandwidth that Hadoop accepts, from NameNodeRpcServer.setBalancerBandwidth."""


@serves(CLIENT_PROTOCOL)
class ClientDataNodes:
    """The handlers of calls about DataNodes."""

    def __init__(self, context: HandlerContext, files: OperatorFiles) -> None:
        self._context = context
        self._files = files

    async def refresh_nodes(
        self, request: client_namenode.RefreshNodesRequestProto, call: Call
    ) -> client_namenode.RefreshNodesResponseProto:
        files, racks = self._files, self._context.racks
        try:
            lists, source = await asyncio.to_thread(
                lambda: (files.read_host_lists(), files.read_rack_source())
            )
            listed = await racks.racks_from(source)
        except ConfigError as error:
            raise IOFault(f"the former lists of DataNodes still apply: {error}") from error
        blocks = self._context.state.blocks
        live = ((node.ip, node.xfer_port) for node in blocks.datanodes.nodes() if node.alive)
        if objection := blocks.decommission.lists.objection_to(lists, live):
            raise IOFault(f"the former lists of DataNodes still apply: {objection}")
        log.info("applying the lists of DataNodes, as %s requested", call.caller.user)
        blocks.decommission.set_lists(lists)
        racks.use(source, listed)
        return client_namenode.RefreshNodesResponseProto()

    def set_balancer_bandwidth(
        self, request: client_namenode.SetBalancerBandwidthRequestProto, call: Call
    ) -> client_namenode.SetBalancerBandwidthResponseProto:
        """Sets the bandwidth, which DataNodes get with the replies to their next heartbeats."""
        if request.bandwidth > BANDWIDTH_MAX:
            raise IllegalArgument(
                f"Bandwidth should not exceed maximum limit {BANDWIDTH_MAX} bytes per second"
            )
        self._context.require_category(Category.WRITE)
        self._context.require_administrator(call.caller, "setBalancerBandwidth")
        for node in self._context.state.blocks.datanodes.nodes():
            node.balancer_bandwidth = request.bandwidth
        return client_namenode.SetBalancerBandwidthResponseProto()

    def get_slow_datanode_report(
        self, request: client_namenode.GetSlowDatanodeReportRequestProto, call: Call
    ) -> client_namenode.GetSlowDatanodeReportResponseProto:
        slow = self._context.state.blocks.slow.nodes(self._context.clock.now_ms())
        return client_namenode.GetSlowDatanodeReportResponseProto(
            datanodeInfoProto=map(located.node_info, slow)
        )

    @in_steps
    def list_corrupt_file_blocks(
        self, request: client_namenode.ListCorruptFileBlocksRequestProto, call: Call
    ) -> Generator[None, None, client_namenode.ListCorruptFileBlocksResponseProto]:
        """Lists one path for each missing block."""
        context = self._context
        if context.state.ha_state is HAState.OBSERVER:
            raise ObserverRetryOnActive("Only the active NameNode looks for missing blocks")
        page = yield from list_corrupt_blocks(
            context.state.namespace,
            context.state.blocks,
            request.path,
            request.cookie if request.HasField("cookie") else None,
        )
        answer = client_namenode.ListCorruptFileBlocksResponseProto()
        answer.corrupt.files.extend(block.path for block in page.blocks)
        answer.corrupt.cookie = page.cookie
        return answer

    async def meta_save(
        self, request: client_namenode.MetaSaveRequestProto, call: Call
    ) -> client_namenode.MetaSaveResponseProto:
        context = self._context
        context.require_category(Category.READ)
        if "/" in request.filename or request.filename in ("", ".", ".."):
            raise IllegalArgument(
                f"{request.filename!r}: write the name of a file, which is put in the log directory"
            )
        namespace = context.state.namespace

        def path_of(inode_id: int) -> str:
            return last_path(namespace, inode_id) or "[orphaned]"

        report = MetaSave(context.state.blocks, namespace.inode_count, path_of)
        await run_in_steps(
            report.run(context.clock.now_ms(), context.clock.wall_ms()), context.state
        )
        try:
            await asyncio.to_thread(self._files.write_report, request.filename, report.lines)
        except OSError as error:
            raise IOFault(f"{error.filename}: {error.strerror}") from error
        return client_namenode.MetaSaveResponseProto()
