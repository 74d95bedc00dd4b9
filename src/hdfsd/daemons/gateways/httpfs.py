"""Adapter. `hdfsd httpfs`: runs the gateway of web.httpfs.gateway."""

from __future__ import annotations

import logging
import os
from collections.abc import Sequence

from hdfsd.base.config.checks.review import Daemon
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.http.httpfs import HttpFsSettings, check_namenode
from hdfsd.base.config.http.web import CrossOriginSettings
from hdfsd.base.config.http.web_logins import works_without_kerberos
from hdfsd.base.config.settings.shared_logins import OF_HTTPFS
from hdfsd.base.config.web_addresses import TlsAddress, WebServer, url_of
from hdfsd.client.gateway.user_connections import UserConnections
from hdfsd.daemons.command_lines import SITE
from hdfsd.daemons.gateways.httpfs_configuration import (
    SECRET_BYTES,
    HttpFsConfiguration,
    cookie_secret,
    httpfs_configuration,
    security_of,
)
from hdfsd.daemons.gateways.served_cluster import Cluster
from hdfsd.daemons.gateways.shared_logins import Logins
from hdfsd.daemons.ignored_words import ignore_words
from hdfsd.daemons.real_ports import RealPorts, ports_with_conf_page
from hdfsd.daemons.run_daemon import run_daemon
from hdfsd.daemons.settings_check import check_settings
from hdfsd.daemons.web.httpfs.callers import HttpFsCallers
from hdfsd.daemons.web.httpfs.contents import HttpFsContents
from hdfsd.daemons.web.httpfs.gateway import HttpFs
from hdfsd.daemons.web.httpfs.pages import HttpFsPages
from hdfsd.daemons.web.httpfs.statistics import HttpFsStatistics
from hdfsd.daemons.web.metrics.beans import VERSIONS
from hdfsd.daemons.web.metrics.common_beans import CommonBeans
from hdfsd.daemons.web.server.token_operations import TokenOperations
from hdfsd.daemons.web.webhdfs.execute import client_names
from hdfsd.daemons.web.webhdfs.parameters import ParameterRules
from hdfsd.io.process.process_figures import this_process
from hdfsd.io.security.group_mapping import cached_groups
from hdfsd.io.security.login import service_login
from hdfsd.io.site import impersonation_rules, look_up_hosts
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.security.proxy_users import HTTPFS_PREFIX
from hdfsd.protocol.security.signed_cookie import CookieSigner
from hdfsd.protocol.security.tokens.delegation import TokenLifetimes
from hdfsd.protocol.security.tokens.encoding import SWEBHDFS_KIND, WEBHDFS_KIND

log = logging.getLogger(__name__)

USAGE = f"""\
Usage: hdfsd httpfs {SITE}
Runs HttpFS: WebHDFS at one address, for clients that can't reach the DataNodes."""


def _impersonation(own: Configuration) -> Impersonation:
    return Impersonation(
        lambda: impersonation_rules(own, HTTPFS_PREFIX), cached_groups(own).of, look_up_hosts
    )


def _logins(own: Configuration, settings: HttpFsSettings) -> Logins:
    kind = SWEBHDFS_KIND if isinstance(settings.http, TlsAddress) else WEBHDFS_KIND
    lifetimes = TokenLifetimes(
        settings.token_key_update_ms, settings.token_lifetime_ms, settings.token_renewal_ms
    )
    return Logins(own, OF_HTTPFS, kind, lifetimes)


async def serve(
    settings: HttpFsSettings,
    found: HttpFsConfiguration,
    ports: RealPorts,
    logins: Logins | None = None,
) -> None:
    """Runs the gateway until it is cancelled; then running requests get time to end."""
    logins = logins or _logins(found.own, settings)
    async with logins.kept_current():
        await _serve(settings, found, ports, logins)


async def _serve(
    settings: HttpFsSettings, found: HttpFsConfiguration, ports: RealPorts, logins: Logins
) -> None:
    cluster = Cluster(found.cluster, ports, ports.user)
    groups = cached_groups(found.own)

    async def is_administrator(user: str) -> bool:
        return settings.admin_group in await groups.of(user)

    login = ports.network.login if ports.is_secure else None
    # A guard signs the cookies itself, and then this signer is not used.
    has_guard = login is not None or works_without_kerberos(found.own)
    secret = logins.cookie_secrets or (
        os.urandom(SECRET_BYTES) if has_guard else cookie_secret(found)
    )
    signer = CookieSigner(secret, validity_ms=settings.cookie_ms, domain=settings.cookie_domain)
    impersonation = _impersonation(found.own)
    statistics = HttpFsStatistics(ports.clock, os.environ)
    namenodes = UserConnections(cluster.connect)
    tokens = None
    if login is not None:
        tokens = TokenOperations(logins.issuer, login.short_name, impersonation, ports.clock)
    gateway = HttpFs(
        mode=settings.access_mode,
        callers=HttpFsCallers(signer, impersonation, ports.clock),
        namenodes=namenodes,
        contents=HttpFsContents(cluster.files, statistics, settings.transfers_max),
        statistics=statistics,
        is_administrator=is_administrator,
        rules=ParameterRules(),
        cross_origin=CrossOriginSettings.from_configuration(found.own),
        homes=cluster.settings.home_prefix,
        client_names=client_names(ports.dice),
        tokens=tokens,
    )
    about: dict[str, str | int] = {
        **VERSIONS,
        "StartTime": ports.clock.wall_ms(),
        "FileSystem": cluster.settings.default_fs,
        "AccessMode": settings.access_mode.value,
        "TransfersMax": settings.transfers_max,
    }
    common = CommonBeans("httpfs", this_process(), (), ports.clock)
    pages = HttpFsPages(gateway, statistics, about, common)
    listener = await ports.http_server.serve(settings.http, pages.handle)
    log.info(
        "HttpFS serves %s at %s/webhdfs/v1", cluster.settings.default_fs, url_of(listener.address)
    )
    logins.report_serving(url_of(listener.address))
    try:
        await namenodes.close_idle(period_ms=settings.idle_check_ms, idle_ms=settings.idle_ms)
    finally:
        log.info("stopping: waiting up to %d ms for running requests", settings.shutdown_ms)
        await listener.close()
        await namenodes.close()
        await ports.http_client.close()


def main(arguments: Sequence[str]) -> int:
    """Runs `hdfsd httpfs` and returns its exit code."""
    found = httpfs_configuration(arguments)
    ignore_words("httpfs", found.rest)
    check_settings(found.own, Daemon.HTTPFS)
    settings = HttpFsSettings.from_configuration(found.own)
    check_namenode(found.own, found.cluster.get("fs.defaultFS") or "")
    logins = _logins(found.own, settings)
    ports = ports_with_conf_page(
        found.own,
        (settings.http,),
        server=WebServer.GATEWAY,
        shutdown_ms=settings.shutdown_ms,
        login=service_login(security_of(found, settings.http.host)),
        impersonation=_impersonation(found.own),
        cookie_secrets=logins.cookie_secrets,
    )
    return run_daemon(lambda: serve(settings, found, ports, logins), "HttpFS")
