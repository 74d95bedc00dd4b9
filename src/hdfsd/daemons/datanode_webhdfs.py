"""Adapter. Builds the WebHDFS handler of a DataNode from its configuration."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.http.web import WebHdfsSettings
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.config.settings.datanode import DataNodeSettings
from hdfsd.base.config.web_addresses import web_addresses
from hdfsd.base.ids import Address
from hdfsd.base.ports.http import Handler, HttpRequest, HttpResponse
from hdfsd.client.gateway.known_namenodes import KnownNameNodes
from hdfsd.client.gateway.user_sessions import UserSessions
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.daemons.web.server.upload_origins import UploadOrigins
from hdfsd.daemons.web.webhdfs.datanode import DataNodeWebHdfs
from hdfsd.datanode.data_port.local_blocks import LocalBlocks
from hdfsd.datanode.namenodes.nameservice import Nameservice
from hdfsd.datanode.replicas.latency_watch import LatencyWatch
from hdfsd.datanode.server import DataNodeServer
from hdfsd.datanode.transfer.limits import Limits
from hdfsd.datanode.transfer.peers import Peers
from hdfsd.datanode.volumes.store import Store
from hdfsd.io.site import look_up_hosts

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
