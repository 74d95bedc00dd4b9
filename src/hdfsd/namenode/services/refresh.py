"""Driver. Calls that refresh a part of a NameNode, and extension calls of hdfsd's own daemons."""

from __future__ import annotations

import asyncio
import json
import logging
from collections.abc import Callable, Sequence

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import AuthorizationFailed, ConfigError, IOFault
from hdfsd.base.ids import Address
from hdfsd.journal.quorum.member_change import COMMANDS, MemberChanges
from hdfsd.journal.quorum.reconnecting_writer import ReconnectingWriter
from hdfsd.namenode.calls.checks import serves
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.calls.refresh_access import Require, everybody
from hdfsd.namenode.ha.lifecycle import Lifecycle
from hdfsd.namenode.history import ways_back
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.rpc.coverage import partial
from hdfsd.protocol.rpc.reconfiguration import answer_extension_call
from hdfsd.protocol.rpc.server import Call, RpcServer
from hdfsd.protocol.wire.extension_ids import (
    CATCH_UP,
    COPY_ON_TRUNCATE,
    COVERAGE,
    FITNESS,
    JOURNAL_MEMBERS,
)
from hdfsd.protocol.wire.messages import (
    generic_refresh,
    refresh_authorization_policy,
    refresh_call_queue,
)
from hdfsd.protocol.wire.services import GENERIC_REFRESH_PROTOCOL

log = logging.getLogger(__name__)


@serves(GENERIC_REFRESH_PROTOCOL)
class RefreshService:
    """The handler of org.apache.hadoop.ipc.GenericRefreshProtocol, for superusers only."""

    def __init__(self, context: HandlerContext, lifecycle: Lifecycle) -> None:
        self._context = context
        self._lifecycle = lifecycle
        self._changes = MemberChanges()

    @partial(COVERAGE)
    async def refresh(
        self, request: generic_refresh.GenericRefreshRequestProto, call: Call
    ) -> generic_refresh.GenericRefreshResponseCollectionProto:
        if request.identifier == JOURNAL_MEMBERS:
            return await answer_extension_call(
                request, JOURNAL_MEMBERS, lambda: self._change_journal(list(request.args))
            )
        if request.identifier == COPY_ON_TRUNCATE:
            return await answer_extension_call(
                request, COPY_ON_TRUNCATE, lambda: self._copy_on_truncate(list(request.args))
            )
        if request.identifier == FITNESS:
            return await answer_extension_call(request, FITNESS, self._lifecycle.takeover_obstacle)
        return await answer_extension_call(request, CATCH_UP, self._catch_up)

    async def _change_journal(self, words: Sequence[str]) -> str:
        state, writer = self._context.state, self._lifecycle.writer
        if words == ["state"]:
            return str(state.ha_state.value)
        if not words or words[0] not in COMMANDS:
            raise IOFault(f"the first argument must be one of {', '.join(COMMANDS)}")
        if not isinstance(writer, ReconnectingWriter) or state.log is None:
            raise IOFault("this NameNode is not the active writer of JournalNodes")
        try:
            nodes = [Address.parse(word) for word in words[1:]]
        except ValueError as error:
            raise IOFault(str(error)) from None
        roll = self._lifecycle.images.roll_edits
        record = await self._changes.run(writer.current, roll, words[0], nodes)
        return json.dumps(record.as_json())

    async def _copy_on_truncate(self, words: Sequence[str]) -> str:
        state, clock = self._context.state, self._context.clock
        if state.is_active and words == ["begin"]:
            state.commit(ways_back.ops_to_copy_on_truncate(state.namespace), clock.now_ms())
        is_promised = state.is_active and ways_back.copies_on_truncate(state.namespace)
        return str(ways_back.clock_id(clock.wall_ms()) if is_promised else 0)

    async def _catch_up(self) -> str:
        return str(await self._lifecycle.catch_up())


class AuthorizationPolicyService:
    """The handler of org.apache.hadoop.security.authorize.RefreshAuthorizationPolicyProtocol."""

    def __init__(self, impersonation: Impersonation, require: Require = everybody) -> None:
        self._require = require
        self._impersonation = impersonation

    async def refresh_service_acl(
        self, request: refresh_authorization_policy.RefreshServiceAclRequestProto, call: Call
    ) -> refresh_authorization_policy.RefreshServiceAclResponseProto:
        """Reloads hadoop-policy.xml."""
        self._require(call)
        services = self._impersonation.services
        if services is None:
            raise AuthorizationFailed("Service Level Authorization not enabled!")
        log.info("reloading the rules of hadoop-policy.xml, as %s requested", call.caller.user)
        try:
            await asyncio.to_thread(services.reload)
        except ConfigError as error:
            raise IOFault(f"the former rules of hadoop-policy.xml still apply: {error}") from error
        return refresh_authorization_policy.RefreshServiceAclResponseProto()


class CallQueueService:
    """The handler of org.apache.hadoop.ipc.RefreshCallQueueProtocol."""

    def __init__(
        self,
        require: Require = everybody,
        servers: Callable[[], Sequence[RpcServer]] = tuple,
        read_configuration: Callable[[], Configuration] = Configuration.defaults,
    ) -> None:
        self._require = require
        self._servers = servers
        self._read_configuration = read_configuration

    async def refresh_call_queue(
        self, request: refresh_call_queue.RefreshCallQueueRequestProto, call: Call
    ) -> refresh_call_queue.RefreshCallQueueResponseProto:
        """Reloads the call queues of all ports from the site files."""
        self._require(call)
        log.info("reloading the call queues, as %s requested", call.caller.user)
        try:
            conf = await asyncio.to_thread(self._read_configuration)
            queues = {server: server.read_call_queue(conf) for server in self._servers()}
        except ConfigError as error:
            raise IOFault(f"the former call queues still apply: {error}") from error
        for server, settings in queues.items():
            server.set_call_queue(settings)
        return refresh_call_queue.RefreshCallQueueResponseProto()
