"""Adapter. `hdfsd kms`: runs the key management server of web.kms.api."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Sequence
from dataclasses import replace

from hdfsd.base.config.checks.review import Daemon
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import uses_kerberos
from hdfsd.base.config.http.http_authentication import HttpAuthentication
from hdfsd.base.config.http.http_limits import HttpLimits
from hdfsd.base.config.protection.security import KRB5_CONF_KEY, SecuritySettings
from hdfsd.base.config.settings.shared_logins import OF_KMS
from hdfsd.base.config.web_addresses import TlsAddress, WebServer, url_of
from hdfsd.base.ports.http import Handler, HttpRequest, HttpResponse
from hdfsd.daemons.command_lines import SITE
from hdfsd.daemons.gateways.kms_configuration import AclFile, kms_configuration, store_password
from hdfsd.daemons.gateways.shared_logins import Logins
from hdfsd.daemons.http_guard import http_guard
from hdfsd.daemons.run_daemon import run_daemon
from hdfsd.daemons.service_manager import readiness_now
from hdfsd.daemons.settings_check import check_settings
from hdfsd.daemons.web.common.daemon_pages import DaemonPages
from hdfsd.daemons.web.kms.acls import ACLS_FILE
from hdfsd.daemons.web.kms.api import ROOT, KmsApi, with_token_to_cancel
from hdfsd.daemons.web.metrics.beans import Attributes
from hdfsd.daemons.web.metrics.common_beans import CommonBeans
from hdfsd.daemons.web.metrics.monitoring import monitoring_routes
from hdfsd.daemons.web.server.access_rules import RULES, Access
from hdfsd.daemons.web.server.router import Route, Router
from hdfsd.daemons.web.server.text_responses import text
from hdfsd.daemons.web.server.token_operations import TokenOperations
from hdfsd.io.clock import RealClock
from hdfsd.io.http.server_and_client import RealHttpServer
from hdfsd.io.process.diagnostics import RealDiagnostics
from hdfsd.io.process.process_figures import this_process
from hdfsd.io.security.group_mapping import cached_groups
from hdfsd.io.security.key_file import KeyFile
from hdfsd.io.security.login import RealLogin
from hdfsd.io.security.web_tls import server_tls
from hdfsd.io.site import impersonation_rules, look_up_hosts
from hdfsd.protocol.kms.keyring import Keyring
from hdfsd.protocol.kms.settings import PREFIX, TYPE_KEY, KmsSettings
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.security.tokens.delegation import TokenLifetimes
from hdfsd.protocol.security.tokens.encoding import KMS_KIND

log = logging.getLogger(__name__)

USAGE = f"""\
Usage: hdfsd kms {SITE}
Runs a key management server for encryption zones, configured by kms-site.xml and kms-acls.xml."""
PROXY_PREFIX = "hadoop.kms.proxyuser."
KMS_RULES = {**RULES, f"{ROOT}/*": Access.USER_OR_TOKEN}
SHUTDOWN_MS = 10_000


def handler_of(conf: Configuration, settings: KmsSettings, logins: Logins | None = None) -> Handler:
    """Opens the files of the KMS, and returns the handler of its address. Raises ConfigError or
    StorageError."""
    logins = logins or _logins(conf, settings)
    clock, login = RealClock(), _login(conf, settings)
    groups_of = cached_groups(conf, is_needed=True).of
    impersonation = Impersonation(
        lambda: impersonation_rules(conf, PROXY_PREFIX), groups_of, look_up_hosts
    )
    guard = None
    if settings.kerberos:
        authentication = HttpAuthentication.with_prefix(conf, PREFIX)
        guard = http_guard(
            conf, authentication, login, KMS_RULES, impersonation, logins.cookie_secrets
        )
    acls = AclFile(conf)
    if settings.checks_keys and not acls.current().opens_keys:
        log.warning("nobody may use any key: set default.key.acl.* or key.acl.* in %s", ACLS_FILE)
    store = KeyFile(settings.store_path, Keyring(settings.store_uri, store_password(conf)))
    api = KmsApi(
        settings,
        store=store,
        acls=acls.current,
        tokens=TokenOperations(logins.issuer, login.short_name, impersonation, clock),
        groups_of=groups_of,
        random=login.random,
        clock=clock,
    )
    common = CommonBeans("KMS", this_process(), (), clock)
    store_beans: list[Attributes] = []
    monitoring = monitoring_routes(api.beans, store_beans.copy, collectors=[api], common=common)

    async def jmx(request: HttpRequest) -> HttpResponse:
        """Reads the state of the key store, and then serves /jmx. The page collects its beans
        synchronously, so it could not wait for the disk itself."""
        store_beans[:] = [(await store.status()).bean()]
        return await monitoring["/jmx"].handler(request)

    routes = {
        ROOT: Route(api.handle, read_only=False, with_subpaths=True),
        "/": Route(_index),
        **monitoring,
        "/jmx": Route(jmx),
    }
    daemon_pages = DaemonPages(conf, RealDiagnostics(), groups_of, readiness_now)
    routes["/metrics"] = Route(api.after_reading_store(routes["/metrics"].handler))
    pages = daemon_pages.around(Router(routes).handle)
    guarded = pages if guard is None else guard.around(pages)

    async def handle(request: HttpRequest) -> HttpResponse:
        """Serves the daemon's pages below /kms too, as Hadoop does."""
        if request.path.startswith("/kms/") and not request.path.startswith(ROOT):
            request = replace(request, path=request.path.removeprefix("/kms"))
        return await guarded(with_token_to_cancel(request))

    return handle


def _logins(conf: Configuration, settings: KmsSettings) -> Logins:
    lifetimes = TokenLifetimes(
        settings.token_key_update_ms,
        settings.token_max_lifetime_ms,
        settings.token_renew_interval_ms,
    )
    return Logins(conf, OF_KMS, KMS_KIND, lifetimes)


def _login(conf: Configuration, settings: KmsSettings) -> RealLogin:
    """Returns a login that only accepts tickets. The KMS has its own switch for Kerberos."""
    if not settings.kerberos:
        if uses_kerberos(conf):
            log.warning("whoever reaches the KMS can claim to be any user: remove %s", TYPE_KEY)
        return RealLogin(SecuritySettings())
    return RealLogin(
        SecuritySettings(
            kerberos=True,
            name_rules=settings.name_rules,
            keeps_realms=settings.keeps_realms,
            krb5_conf=conf.value(KRB5_CONF_KEY),
        )
    )


async def _index(request: HttpRequest) -> HttpResponse:
    pages = "/jmx /metrics /conf /logs/ /logLevel /stacks /isReady"
    return text(200, f"The REST API of this KMS is below {ROOT}/.\nIts pages are: {pages}\n")


async def serve(conf: Configuration, settings: KmsSettings) -> None:
    """Runs the KMS until it is cancelled; then running requests get time to end."""
    tls = server_tls(conf, WebServer.GATEWAY) if isinstance(settings.http, TlsAddress) else None
    server = RealHttpServer(tls, HttpLimits.from_configuration(conf), SHUTDOWN_MS)
    logins = _logins(conf, settings)
    handler = handler_of(conf, settings, logins)
    async with logins.kept_current():
        listener = await server.serve(settings.http, handler)
        try:
            url = f"{url_of(listener.address)}/kms"
            log.info("the KMS serves the keys in %s at %s", settings.store_path, url)
            logins.report_serving(url)
            await asyncio.Event().wait()
        finally:
            await listener.close()


def main(arguments: Sequence[str]) -> int:
    """Runs `hdfsd kms` and returns its exit code."""
    conf = kms_configuration(arguments)
    check_settings(conf, Daemon.KMS)
    settings = KmsSettings.from_configuration(conf)
    return run_daemon(lambda: serve(conf, settings), "KMS")
