"""Adapter. Builds the guard of an HTTP server from its keytab and the secret of its cookies."""

from __future__ import annotations

import logging
import os
from collections.abc import Callable
from functools import partial

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.http.http_authentication import HttpAuthentication
from hdfsd.base.config.http.web_logins import SingleSignOn, WebLogins
from hdfsd.base.config.protection.security import Keytab, SecuritySettings
from hdfsd.base.errors import ConfigError, KerberosFailed
from hdfsd.base.ports.login import KerberosContext
from hdfsd.daemons.web.server.access_rules import RULES, Access, Rules, listed_rule
from hdfsd.daemons.web.server.guard import HttpGuard
from hdfsd.daemons.web.server.login_guard import LoginGuard
from hdfsd.daemons.web.server.logins import Logins, PasswordLogins, ShortName, SignOnLogins
from hdfsd.daemons.web.server.page_access import PageAccess
from hdfsd.io.clock import RealClock
from hdfsd.io.security.group_mapping import cached_groups
from hdfsd.io.security.login import RealLogin, require_readable
from hdfsd.io.site import impersonation_rules, look_up_hosts
from hdfsd.io.small_files import read_small
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.security.kerberos.names import NameRules
from hdfsd.protocol.security.signed_cookie import CookieSigner, Secrets
from hdfsd.protocol.security.spnego import SERVICE

log = logging.getLogger(__name__)

ANY_HOST = f"{SERVICE}/*"
SECRET_BYTES = 32
PUBLISHED_SECRETS = (b"hadoop httpfs secret", b"hadoop")
"""The secrets that Hadoop's releases have shipped, with which anybody could sign a cookie."""


def http_guard(
    conf: Configuration,
    settings: HttpAuthentication,
    login: RealLogin,
    rules: Rules = RULES,
    impersonation: Impersonation | None = None,
    secrets: Secrets | None = None,
) -> HttpGuard:
    """Returns the guard of a server. `conf` names the administrators, and also the proxy users
    unless `impersonation` is given. `secrets` replace the secret file. Raises ConfigError."""
    groups_of = cached_groups(conf).of
    for path in sorted(settings.open_paths):
        if listed_rule(rules, path) not in (None, Access.OPEN, Access.INSTRUMENTATION):
            log.warning("%s stays protected: the endpoint whitelist opens only status pages", path)
    return HttpGuard(
        settings,
        rules,
        login=login,
        accept=_acceptor(settings, login),
        secret=secrets or _secret(settings.secret_file) or login.random(SECRET_BYTES),
        clock=RealClock(),
        is_administrator=PageAccess(conf, groups_of).lists,
        impersonation=impersonation
        or Impersonation(lambda: impersonation_rules(conf), groups_of, look_up_hosts),
        logins=_logins(conf, settings.logins, login.short_name) if settings.logins else None,
    )


def login_guard(
    conf: Configuration, settings: HttpAuthentication, rules: Rules, secrets: Secrets | None = None
) -> LoginGuard:
    """Returns the guard of a server that has logins, but no Kerberos. Raises ConfigError."""
    assert settings.logins is not None
    log.warning(
        "web logins are checked, but without Kerberos, RPC and the DataNodes' WebHDFS still believe"
        " every user name: let only trusted machines reach their ports"
    )
    signer = CookieSigner(
        secrets or _secret(settings.secret_file) or os.urandom(SECRET_BYTES),
        validity_ms=settings.cookie_ms,
        domain=settings.cookie_domain,
    )
    logins = _logins(conf, settings.logins, None)
    return LoginGuard(settings, rules, logins=logins, signer=signer, clock=RealClock())


def _logins(conf: Configuration, settings: WebLogins, short_name: ShortName | None) -> Logins:
    if isinstance(settings, SingleSignOn):
        return SignOnLogins(settings, short_name)
    from hdfsd.io.security.ldap_users import LdapPasswords

    rules = None
    if settings.domain and short_name is None:
        # Only the site's own rules apply: the default ones map bob@A and bob@B to the same user.
        names = SecuritySettings(name_rules="").with_name_rules(conf)
        rules = NameRules(names.name_rules, keeps_realms=names.keeps_realms)
    accepts = LdapPasswords(settings.connection, conf).accepts
    return PasswordLogins(settings, accepts, short_name, rules)


def _acceptor(settings: HttpAuthentication, login: RealLogin) -> Callable[[], KerberosContext]:
    """Finds the keytab. Without one, a server whose status pages are open still starts, as Hadoop's
    does, and refuses every ticket."""
    problem = "no keytab is set"
    for path in settings.keytabs:
        try:
            require_readable(path, f"can't use the keytab {path}")
            login.accept_with(path, ANY_HOST)
        except KerberosFailed as error:
            problem = f"{path}: {error.message}"
        else:
            _check_principals(settings, login, path)
            return partial(login.accept_with, path, ANY_HOST)
    problem = (
        f"the HTTP server has no key for {SERVICE}/HOST: set"
        f" hadoop.http.authentication.kerberos.keytab ({problem})"
    )
    if settings.protects_pages:
        raise ConfigError(problem)
    log.warning("only status pages are served, because %s", problem)

    def refuse() -> KerberosContext:
        raise KerberosFailed(problem)

    return refuse


def _check_principals(settings: HttpAuthentication, login: RealLogin, path: str) -> None:
    """Logs the configured principals that the keytab lacks."""
    host = "" if login.settings.keytab is None else login.settings.keytab.host
    for principal in settings.principals:
        try:
            login.accept_with(path, login.full_principal(Keytab(path, principal, host)))
        except KerberosFailed as error:
            log.warning("%s: %s", path, error.message)


def _secret(path: str | None) -> bytes:
    """Returns the content of the file that signs cookies; b"" if it can't be used."""
    if path is None:
        return b""
    try:
        content = read_small(path)
    except OSError as error:
        level = logging.INFO if isinstance(error, FileNotFoundError) else logging.WARNING
        log.log(level, "cookies are signed with a random secret: %s: %s", path, error.strerror)
        return b""
    if content.strip() in (b"", *PUBLISHED_SECRETS):
        log.warning("cookies are signed with a random secret: %s is empty or publicly known", path)
        return b""
    return content
