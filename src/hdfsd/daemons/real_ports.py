"""Adapter. The ports of a real machine, in one bundle for every daemon."""

from __future__ import annotations

import os
from collections.abc import Sequence
from dataclasses import dataclass, field

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.http.http_authentication import HttpAuthentication
from hdfsd.base.config.http.http_limits import HttpLimits
from hdfsd.base.config.http.web_logins import works_without_kerberos
from hdfsd.base.config.protection.security import Role, SecuritySettings
from hdfsd.base.config.protection.znode_owners import ZnodeOwners
from hdfsd.base.config.site_hosts import takeover_hosts
from hdfsd.base.config.web_addresses import TlsAddress, WebServer
from hdfsd.base.ids import Address
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.http import HttpClient, HttpServer
from hdfsd.base.ports.network import Network
from hdfsd.base.ports.randomness import Dice
from hdfsd.base.ports.shared_files import SharedFiles
from hdfsd.base.ports.znodes import Znodes
from hdfsd.daemons.http_guard import http_guard, login_guard
from hdfsd.daemons.service_manager import readiness_now
from hdfsd.daemons.web.common.daemon_pages import DaemonPages, HttpServerWithDaemonPages
from hdfsd.daemons.web.server.access_rules import DATANODE_RULES, RULES
from hdfsd.daemons.web.server.guard import HttpGuard
from hdfsd.daemons.web.server.login_guard import LoginGuard
from hdfsd.io import resolver
from hdfsd.io.clock import RealClock
from hdfsd.io.files.disk import RealDisk
from hdfsd.io.files.shared_files import RealSharedFiles
from hdfsd.io.http.server_and_client import RealHttpClient, RealHttpServer
from hdfsd.io.network import TcpNetwork
from hdfsd.io.process.diagnostics import RealDiagnostics
from hdfsd.io.process.process_figures import this_process
from hdfsd.io.randomness import RealDice
from hdfsd.io.security.group_mapping import cached_groups
from hdfsd.io.security.login import RealLogin, client_login, keytab_login
from hdfsd.io.security.web_tls import ClientTls, server_tls
from hdfsd.io.site import current_user
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.security.signed_cookie import Secrets


@dataclass(frozen=True, slots=True)
class RealPorts:
    """The ports of one process."""

    clock: Clock = field(default_factory=RealClock)
    dice: Dice = field(default_factory=RealDice)
    disk: Disk = field(default_factory=RealDisk)
    network: Network = field(default_factory=TcpNetwork)
    http_server: HttpServer = field(default_factory=RealHttpServer)
    http_client: HttpClient = field(default_factory=RealHttpClient)
    mounts: dict[int, RealSharedFiles] = field(default_factory=dict)
    """The adapters for shared directories, by their time limit in milliseconds."""

    @property
    def user(self) -> str:
        """Returns the user name of this process, which is that of its principal with Kerberos."""
        login = self.network.login
        return current_user() if login is None else login.user

    @property
    def is_secure(self) -> bool:
        login = self.network.login
        return login is not None and login.settings.kerberos

    def znodes(
        self,
        quorum: str,
        *,
        session_ms: int,
        patience_ms: int,
        owned: tuple[str, ZnodeOwners] | None = None,
    ) -> Znodes:
        # The imports are local because few daemons need kazoo.
        from hdfsd.io.zookeeper.closing import OwnedZnodes
        from hdfsd.io.zookeeper.sasl import JOURNAL_OPTIONS, login_for
        from hdfsd.io.zookeeper.tls import context_for
        from hdfsd.io.zookeeper.znodes import ZooKeeperZnodes

        own = self.network.login
        login = login_for(os.environ, JOURNAL_OPTIONS, own.settings if own else SecuritySettings())
        return ZooKeeperZnodes(
            quorum,
            session_timeout_ms=session_ms,
            patience_ms=patience_ms,
            login=login,
            tls=context_for("namenode"),
            inherits_acl=owned is not None,
            update_acl=owned and OwnedZnodes.of_journal(*owned, login).update,
        )

    def shared_files(self, timeout_ms: int) -> SharedFiles:
        return self.mounts.setdefault(timeout_ms, RealSharedFiles(timeout_ms)).for_one_more()


def ports_of(conf: Configuration, login: RealLogin | None = None) -> RealPorts:
    """Returns the ports of a command. They use the user's ticket or token, unless a daemon's
    `login` is given. The HTTP client trusts the certificates that the configuration names."""
    login = login or client_login(conf)
    return RealPorts(network=TcpNetwork(login), http_client=RealHttpClient(ClientTls(conf), login))


def keep_addresses(conf: Configuration) -> None:
    """Makes this daemon know the addresses that a takeover needs, before the name service fails."""
    resolver.keep(
        takeover_hosts(conf), with_names=SecuritySettings.from_configuration(conf).kerberos
    )


def journal_reader_login(conf: Configuration) -> RealLogin | None:
    """Returns a login that secure JournalNodes accept, if this process can read its keytab."""
    return keytab_login(conf, Role.NAMENODE) or keytab_login(conf, Role.JOURNALNODE)


def ports_with_conf_page(
    conf: Configuration,
    addresses: Sequence[Address | None] = (),
    *,
    disk: Disk | None = None,
    server: WebServer = WebServer.OTHER,
    shutdown_ms: int = 0,
    login: RealLogin | None = None,
    impersonation: Impersonation | None = None,
    cookie_secrets: Secrets | None = None,
) -> RealPorts:
    """Returns the ports of a daemon whose web pages show its configuration, logs and stacks. Reads
    the certificates if one of the web `addresses` needs them. Running HTTP requests get
    `shutdown_ms` to finish when the daemon stops. With Kerberos, every request passes the
    guard, which takes its proxy users from `impersonation` if that is given. Raises ConfigError."""
    login = login or client_login(conf)
    trusted, own = ClientTls(conf), None
    if any(isinstance(address, TlsAddress) for address in addresses):
        own = server_tls(conf, server)
    this_process().certificate_end_ms = own.certificate_end_ms if own else lambda: None
    if own is not None and isinstance(addresses[0], TlsAddress):
        trusted.context("")  # The other daemons need TLS too, so a bad trust store must fail now.
    pages = DaemonPages(conf, RealDiagnostics(), cached_groups(conf).of, readiness_now)
    http = RealHttpServer(own, HttpLimits.from_configuration(conf), shutdown_ms)
    guard: HttpGuard | LoginGuard | None = None
    rules = DATANODE_RULES if server is WebServer.DATANODE else RULES
    if login.settings.kerberos:
        keytab = login.settings.keytab
        settings = HttpAuthentication.of_daemon(conf, server, keytab.path if keytab else None)
        guard = http_guard(conf, settings, login, rules, impersonation, cookie_secrets)
    elif works_without_kerberos(conf):
        settings = HttpAuthentication.of_daemon(conf, server, None)
        guard = login_guard(conf, settings, rules, cookie_secrets)
    return RealPorts(
        disk=disk or RealDisk(),
        network=TcpNetwork(login, renews_links=True),
        http_server=HttpServerWithDaemonPages(http, pages, guard),
        http_client=RealHttpClient(trusted, login, renews_links=True),
    )
