"""Driver. Runs one failover controller at its RPC and HTTP addresses."""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable, Sequence
from functools import partial

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.failover import FailoverSettings
from hdfsd.base.config.settings.namenode import QuorumSettings
from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import NamespaceInfo, StorageInfo
from hdfsd.base.ports.coordination import Coordination, SeizableLock
from hdfsd.base.ports.heartbeat import Heartbeats
from hdfsd.base.ports.http import Handler
from hdfsd.base.ports.network import Listener
from hdfsd.base.ports.process import ProcessPorts
from hdfsd.base.ports.shell import Shell
from hdfsd.base.ports.ssh import Ssh
from hdfsd.failover.calls import RpcClients
from hdfsd.failover.controller import FailoverController
from hdfsd.failover.fence.fencing import AddressesOf, AddressText, no_addresses, unresolved
from hdfsd.failover.service import (
    ExplanationService,
    ZkfcProtocolService,
    parse_administrators,
)
from hdfsd.failover.takeover.questions import NameNodeQuestions
from hdfsd.failover.takeover.watch import HolderWatch
from hdfsd.failover.target import describe
from hdfsd.journal.quorum.channels import JournalChannels
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.rpc.policy import CallPolicy
from hdfsd.protocol.rpc.server import RpcServer
from hdfsd.protocol.wire.services import GENERIC_REFRESH_PROTOCOL, ZKFC_PROTOCOL

log = logging.getLogger(__name__)

MakeHandler = Callable[[FailoverController], Handler]
"""A function that makes the handler of the HTTP address. This package can't import
daemons.web.daemons.controller_pages."""


async def serve(
    settings: FailoverSettings,
    ports: ProcessPorts,
    *,
    coordination: Coordination,
    shell: Shell,
    user: str,
    hostname: str,
    administrators: str = "",
    ssh: Ssh | None = None,
    address_text: AddressText = unresolved,
    transitions: Callable[[], Awaitable[Sequence[str]]] | None = None,
    heartbeats: Heartbeats | None = None,
    impersonation: Impersonation | None = None,
    make_handler: MakeHandler | None = None,
    on_started: Callable[[FailoverController], None] = lambda _: None,
    conf: Configuration | None = None,
    addresses_of: AddressesOf = no_addresses,
    outside_services: Callable[[], object] = dict,
) -> None:
    """Runs a failover controller until cancelled.

    - `hostname` is the local NameNode's host name in the lock (see target.encode).
    - `administrators` (dfs.cluster.administrators) may ask the controller to cede or take over.
    - `ssh` is used by sshfence, and `address_text` formats an address for fencing scripts.
    - `addresses_of` resolves the host in a breadcrumb.
    - `transitions` returns the NameNode's record of its last transitions.
    - `heartbeats` is the source of the NameNode's heartbeats.
    - `impersonation` says who may act for other users; with None, no one may.
    - `make_handler` is None if there are no web pages.
    - `conf` has the `ipc.*` keys of the RPC server.
    - `outside_services` returns the state of DNS and the KDC as JSON, for `hdfsd doctor`.
    """
    local = settings.namenode.for_servers, settings.namenode.lifeline_rpc
    clients = RpcClients(ports.network, ports.dice, user, local)
    controller = FailoverController(
        settings,
        coordination,
        clients,
        shell,
        ports.clock,
        hostname=hostname,
        ssh=ssh,
        address_text=address_text,
        addresses_of=addresses_of,
        transitions=transitions,
        heartbeats=heartbeats,
        holder_watch=_holder_watch(settings, ports, coordination, user, clients),
    )
    allowed = parse_administrators(administrators) | {user}
    hosts = settings.namenode.hosts
    rpc = RpcServer(
        {
            ZKFC_PROTOCOL: ZkfcProtocolService(controller, allowed, hosts, clients.namespace),
            GENERIC_REFRESH_PROTOCOL: ExplanationService(
                controller, allowed, outside_services, hosts, clients.namespace
            ),
        },
        clock=ports.clock,
        policy=CallPolicy(impersonation, conf=conf),
    )
    pages = None
    try:
        await rpc.start(ports.network, settings.bind)
        pages = await _serve_pages(settings, ports, make_handler and make_handler(controller))
        log.info(
            "failover controller of %s up: RPC at %s%s",
            describe(settings.namenode),
            rpc.address,
            f", HTTP at {pages.address}" if pages is not None else "",
        )
        on_started(controller)
        await controller.run()
    finally:
        await rpc.stop()
        if pages is not None:
            await pages.close()
        await ports.http_client.close()


def _holder_watch(
    settings: FailoverSettings,
    ports: ProcessPorts,
    coordination: Coordination,
    user: str,
    clients: RpcClients,
) -> HolderWatch | None:
    witnesses = settings.witnesses
    if witnesses is None or not isinstance(coordination, SeizableLock):
        return None
    open_journals = partial(
        JournalChannels,
        witnesses.nodes,
        witnesses.journal_id,
        network=ports.network,
        clock=ports.clock,
        dice=ports.dice,
        user=user,
        settings=QuorumSettings.from_configuration(Configuration.defaults()),
        nameservice_id=settings.nameservice,
        names=witnesses,
    )
    return HolderWatch(
        open_journals,
        lambda: NamespaceInfo(clients.storage or StorageInfo(0, 0, 0, ""), ""),
        coordination,
        ports.network,
        ports.clock,
        limit_ms=settings.takeover_silence_ms,
        yield_ms=settings.election_yield_ms,
        namenodes=NameNodeQuestions(clients, settings.namenode),
    )


async def _serve_pages(
    settings: FailoverSettings, ports: ProcessPorts, handler: Handler | None
) -> Listener | None:
    """Starts the web pages, or returns None if their address is unavailable: a failover must not
    depend on them."""
    if handler is None:
        return None
    try:
        return await ports.http_server.serve(settings.http, handler)
    except ConfigError as error:
        log.warning(
            "this controller has no web pages: %s. If another controller on this machine uses the"
            " address, give each its own hdfsd.ha.zkfc.http-address",
            error,
        )
        return None
