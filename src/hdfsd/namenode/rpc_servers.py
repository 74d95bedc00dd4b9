"""Driver. The RPC servers of a NameNode or BackupNode, and what their handlers share."""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.ids import Address
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.groups import Groups
from hdfsd.base.ports.process import ProcessPorts
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.calls.principals import Lifetimes, Principals, Rights
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.protocol.rpc.direct_calls import DirectCalls
from hdfsd.protocol.rpc.policy import CallPolicy
from hdfsd.protocol.rpc.scheduling.settings import ServerSettings, configured_ports, queue_settings
from hdfsd.protocol.rpc.server import RpcServer, ServerLimits
from hdfsd.protocol.wire.services import (
    CLIENT_PROTOCOL,
    DATANODE_LIFELINE_PROTOCOL,
    HA_SERVICE_PROTOCOL,
)

log = logging.getLogger(__name__)
CLIENT_HANDLERS_KEY = "dfs.namenode.handler.count"
SERVICE_HANDLERS_KEY = "dfs.namenode.service.handler.count"
LIFELINE_PROTOCOLS = (DATANODE_LIFELINE_PROTOCOL, HA_SERVICE_PROTOCOL)


def find_callers(
    settings: NameNodeSettings, groups: Groups, clock: Clock, user: str, policy: CallPolicy
) -> Principals:
    """Creates the cache of the callers' groups, which the policy then uses to authorise
    connections. `user` is the superuser."""
    principals = Principals(
        groups,
        clock,
        Rights(user, settings.limits.supergroup, settings.permissions_enabled),
        Lifetimes(settings.group_cache_ms, settings.group_negative_cache_ms),
    )
    policy.impersonation.groups_of = principals.known_groups
    return principals


def handler_context(
    settings: NameNodeSettings,
    state: NameNodeState,
    clock: Clock,
    principals: Principals,
) -> HandlerContext:
    """Creates what the handlers share."""
    return HandlerContext(
        state=state,
        clock=clock,
        principal_of=principals.of,
        hostname=settings.addresses.rpc.host,
        ha=settings.ha,
        has_short_client_timeout=settings.has_short_client_timeout,
    )


def check_call_queues(settings: NameNodeSettings, conf: Configuration) -> None:
    """Raises ConfigError for bad `ipc.*` keys, before the image is loaded. Warns of keys whose port
    has no call queue on any NameNode."""
    ServerSettings.from_configuration(conf)
    queue_settings(conf, settings.rpc_bind.port, CLIENT_HANDLERS_KEY)
    if settings.service_rpc_bind is not None:
        queue_settings(conf, settings.service_rpc_bind.port, SERVICE_HANDLERS_KEY)
    nodes = settings.addresses, *settings.peers
    ports = {address.port for node in nodes for address in (node.rpc, node.for_servers)}
    for port in sorted(configured_ports(conf) - ports):
        log.warning(
            "the keys ipc.%d.* have no effect on this NameNode: its clients call port %d",
            port,
            settings.rpc_bind.port,
        )


async def start_servers(
    services: Mapping[str, object],
    settings: NameNodeSettings,
    ports: ProcessPorts,
    policy: CallPolicy,
    *,
    state_id: Callable[[], int] | None = None,
) -> list[RpcServer]:
    """Starts one server for clients, one for other daemons and one for lifelines and health
    checks, each if it has an address. Raises ConfigError if a server can't listen."""
    planned: list[tuple[Address | None, Mapping[str, object], str]] = [
        (settings.rpc_bind, services, CLIENT_HANDLERS_KEY),
        (settings.service_rpc_bind, services, SERVICE_HANDLERS_KEY),
    ]
    if DATANODE_LIFELINE_PROTOCOL in services:
        lifeline = {protocol: services[protocol] for protocol in LIFELINE_PROTOCOLS}
        planned.append((settings.lifeline_rpc_bind, lifeline, SERVICE_HANDLERS_KEY))
    servers: list[RpcServer] = []
    for address, served, handlers_key in planned:
        if address is not None:
            server = RpcServer(
                served,
                clock=ports.clock,
                policy=policy,
                limits=ServerLimits(
                    frame_bytes_max=settings.rpc_frame_bytes_max, handlers_key=handlers_key
                ),
                state_id=state_id,
            )
            servers.append(server)
            try:
                await server.start(ports.network, address)
            except BaseException:
                for started in servers:
                    await started.stop()
                raise
    if CLIENT_PROTOCOL in services:
        policy.direct = DirectCalls(servers[0], CLIENT_PROTOCOL)
        policy.wait_for_turn = servers[0].wait_for_turn
    return servers
