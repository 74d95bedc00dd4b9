"""Adapter. `hdfsd datanode`: runs datanode.server with the settings and ports of this machine."""

from __future__ import annotations

import socket
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace

from hdfsd.base.config.checks.review import Daemon
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.http.web import WebHdfsSettings
from hdfsd.base.config.nameservices import WILDCARDS
from hdfsd.base.config.protection.security import Role
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.config.settings.datanode import DataNodeSettings
from hdfsd.base.config.web_addresses import WebServer, web_addresses
from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address
from hdfsd.base.ports.http import Handler, HttpRequest, HttpResponse
from hdfsd.client.gateway.known_namenodes import KnownNameNodes
from hdfsd.client.gateway.user_sessions import UserSessions
from hdfsd.daemons.command_lines import DATANODE, DATANODE_REGULAR, DATANODE_ROLLBACK
from hdfsd.daemons.impersonation import impersonation_of
from hdfsd.daemons.readiness import Readiness, datanode_readiness
from hdfsd.daemons.real_ports import RealPorts, ports_with_conf_page
from hdfsd.daemons.run_daemon import MANY_THREADS_SWITCH_S, run_daemon
from hdfsd.daemons.service_manager import service_manager
from hdfsd.daemons.service_user import require_service_user
from hdfsd.daemons.settings_check import check_settings
from hdfsd.daemons.web.daemons.datanode_pages import DataNodePages
from hdfsd.daemons.web.metrics.common_beans import CommonBeans
from hdfsd.daemons.web.server.upload_origins import UploadOrigins
from hdfsd.daemons.web.webhdfs.datanode import DataNodeWebHdfs
from hdfsd.datanode.data_port.local_blocks import LocalBlocks
from hdfsd.datanode.namenodes.nameservice import Nameservice
from hdfsd.datanode.replicas.dataset import ScanCounts
from hdfsd.datanode.replicas.latency_watch import LatencyWatch
from hdfsd.datanode.server import DataNodeServer
from hdfsd.datanode.transfer.limits import Limits
from hdfsd.datanode.transfer.peers import Peers
from hdfsd.datanode.volumes.store import Store
from hdfsd.io.default_directories import refuse_two_defaults
from hdfsd.io.http.spare_port import reclaimed
from hdfsd.io.interface_names import host_of_interface
from hdfsd.io.network import TcpNetwork
from hdfsd.io.process.process_figures import this_process
from hdfsd.io.security.login import daemon_login
from hdfsd.io.site import addresses_of, configuration_of, is_local_host, look_up_hosts
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.rpc.policy import Counted
from hdfsd.protocol.rpc.scheduling.settings import check_server_keys
from hdfsd.protocol.transfer.hosts import family_of

USAGE = f"""\
Usage: hdfsd datanode {DATANODE}
Runs a DataNode; its blocks go to dfs.datanode.data.dir.
{DATANODE.help_table()}"""


async def serve(
    settings: DataNodeSettings,
    ports: RealPorts,
    webhdfs: MakeWebHdfs,
    *,
    rollback: bool = False,
    impersonation: Impersonation | None = None,
    read_configuration: Callable[[], Configuration] = Configuration.defaults,
    conf: Configuration | None = None,
) -> None:
    """Runs a DataNode until it is cancelled or shut down."""
    host_name = settings.hostname or socket.gethostname()
    host = settings.data.host if settings.data.host not in WILDCARDS else host_name

    def make_handler(
        store: Store,
        nameservice: Nameservice,
        counts: Callable[[], ScanCounts],
        latencies: LatencyWatch,
        servers: Sequence[Counted],
    ) -> Handler:
        common = CommonBeans(
            "DataNode", this_process(), servers, ports.clock, is_secure=ports.is_secure
        )
        files = webhdfs(store, nameservice, latencies, server.limits, server)
        clock = ports.clock
        assert server.disk_balancer is not None
        return DataNodePages(
            store,
            nameservice,
            counts,
            latencies,
            clock=clock,
            common=common,
            webhdfs=files,
            disk_balancer_status=server.disk_balancer.bean_text,
            pools=server.served,
        ).handle

    server = DataNodeServer(
        settings,
        ports,
        user=ports.user,
        host_name=host_name,
        # The NameNode replaces this address with the one from which it receives the calls.
        ip=(*_own_ips(host), "127.0.0.1")[0],
        make_handler=make_handler,
        rollback=rollback,
        impersonation=impersonation,
        read_configuration=read_configuration,
        conf=conf,
    )

    async def readiness() -> Readiness:
        services = [pool.nameservice for pool in server.served]
        return datanode_readiness(
            {
                f"{service.name}.{actor.node}" if services[1:] else actor.node: actor.contact
                for service in services
                for actor in service.actors
            }
        )

    try:
        with reclaimed(settings.data.port):
            await server.startup()
        service_manager().probe = readiness
        await server.run()
    finally:
        await server.shutdown()
        await ports.http_client.close()


def _own_ips(host: str) -> list[str]:
    """Returns those addresses of a name that are local. If none is, it returns all of them."""
    ips = sorted(addresses_of(host), key=lambda ip: (":" in ip, ip))
    return [*filter(is_local_host, ips)] or ips


def _only_family(settings: DataNodeSettings) -> int | None:
    """Returns the address family of the data port, or None if the port has both families or
    `use_hostname` is set. A NameNode announces a DataNode under the address from which that
    DataNode calls, so the calls must use this family."""
    families = set(map(family_of, _own_ips(settings.data.host)))
    return families.pop() if len(families) == 1 and not settings.transfer.use_hostname else None


def _read_settings(conf: Configuration) -> DataNodeSettings:
    settings = DataNodeSettings.from_configuration(conf)
    if settings.hostname is not None:
        return settings
    return replace(settings, hostname=host_of_interface(conf, "dfs.datanode.dns.interface"))


def main(arguments: Sequence[str]) -> int:
    """Runs `hdfsd datanode` and returns its exit code."""
    conf, rest = configuration_of(arguments, anywhere=True)
    refuse_two_defaults(conf)
    option = rest[0].lower() if rest else DATANODE_REGULAR.name
    if option not in (DATANODE_REGULAR.name, DATANODE_ROLLBACK.name):
        raise ConfigError(f"datanode takes no argument {rest[0]!r}")
    if rest[1:]:
        raise ConfigError(f"datanode {rest[0]} takes nothing more, not {' '.join(rest[1:])!r}")
    check_settings(conf, Daemon.DATANODE)
    check_server_keys(conf)
    ClientSettings.from_configuration(conf)  # Its WebHDFS is a client, and needs valid values.
    settings = _read_settings(conf)
    require_service_user(conf, (directory.path for directory in settings.directories))
    rollback = option == DATANODE_ROLLBACK.name
    impersonation = impersonation_of(conf, arguments)
    login = daemon_login(conf, Role.DATANODE, settings.hostname or "")
    addresses = settings.http, settings.https
    ports = ports_with_conf_page(conf, addresses, server=WebServer.DATANODE, login=login)
    network = TcpNetwork(login, renews_links=True, family=_only_family(settings))
    ports = replace(ports, network=network)
    webhdfs = webhdfs_of(conf, settings, ports)
    return run_daemon(
        lambda: serve(
            settings,
            ports,
            webhdfs,
            rollback=rollback,
            impersonation=impersonation,
            read_configuration=lambda: configuration_of(arguments, anywhere=True)[0],
            conf=conf,
        ),
        "DataNode",
        switch_s=MANY_THREADS_SWITCH_S,
    )


# --- the WebHDFS handler ---

PAGE_KEYS = ("dfs.namenode.http-address", "dfs.namenode.https-address")

MakeWebHdfs = Callable[[Store, Nameservice, LatencyWatch, Limits, DataNodeServer], Handler | None]
"""A function that makes the handler, or returns None if dfs.webhdfs.enabled is false."""


def webhdfs_of(conf: Configuration, settings: DataNodeSettings, ports: RealPorts) -> MakeWebHdfs:
    """Reads the settings and returns the function that makes the handler. Raises ConfigError."""
    rules, files = WebHdfsSettings.from_configuration(conf), ClientSettings.from_configuration(conf)

    def make(
        store: Store,
        nameservice: Nameservice,
        watch: LatencyWatch,
        limits: Limits | None = None,
        server: DataNodeServer | None = None,
    ) -> Handler | None:
        """Serves the block pool of `store`, or all pools of `server` as they come and go."""
        if not rules.enabled:
            return None
        peers = Peers(
            settings.transfer,
            lambda: nameservice.datanode_id,
            watch,
            nameservice.activity,
            keys=nameservice.keys,
            limits=limits or Limits(),
        )
        sessions = UserSessions(
            files,
            network=ports.network,
            dice=ports.dice,
            local=LocalBlocks(store, peers, None if server is None else server.port_pools),
            sessions_max=settings.transfer.transfers_max,
            http=ports.http_client,
        )

        def handler_for(read: Configuration) -> Handler:
            current = settings if read is conf else DataNodeSettings.from_configuration(read)
            namenodes = KnownNameNodes(current.nameservices, look_up_hosts, files.nameservices)
            origins = UploadOrigins(rules, list(_pages(read, current)), look_up_hosts)
            return DataNodeWebHdfs(sessions, namenodes, rules, origins).handle

        if server is None:
            return handler_for(conf)
        followed, handler = server.conf, handler_for(conf)

        async def handle(request: HttpRequest) -> HttpResponse:
            nonlocal followed, handler
            if server.conf is not followed:  # -refreshNamenodes has read the site files again.
                followed, handler = server.conf, handler_for(server.conf or conf)
            return await handler(request)

        return handle

    return make


def _pages(conf: Configuration, settings: DataNodeSettings) -> Iterator[Address]:
    """Yields the addresses of the NameNodes' web pages, with and without TLS."""
    for nodes in settings.nameservices.values():
        for node in nodes:
            yield node.http
            scoped = conf.scoped(node.nameservice, node.node_id)
            _, second = web_addresses(scoped, *PAGE_KEYS)
            if second is not None:
                yield replace(second, host=node.http.host)
