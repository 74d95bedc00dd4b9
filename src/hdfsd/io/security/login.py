"""Adapter. The identity of this process (ports.login): a keytab, a ticket cache or a user name.

The tickets themselves are in `io.security.tickets`.
"""

from __future__ import annotations

import hashlib
import logging
import math
import os
import secrets
import threading
import time
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import cache, cached_property, partial

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import WILDCARDS
from hdfsd.base.config.protection.security import Keytab, Role, SecuritySettings
from hdfsd.base.errors import (
    ConfigError,
    ConnectFailed,
    InvalidToken,
    KerberosFailed,
    RefusedKeytab,
)
from hdfsd.base.ids import Address
from hdfsd.base.ip_literals import is_ip
from hdfsd.base.ports.login import KerberosContext
from hdfsd.base.storage.memory_files import create_memory_file
from hdfsd.base.tokens import Token
from hdfsd.io import resolver
from hdfsd.io.daemon_threads import in_daemon_thread
from hdfsd.io.java_properties import java_properties
from hdfsd.io.security import attempts, gssapi
from hdfsd.io.security.held_tokens import HeldTokens, token_services
from hdfsd.io.security.kept_tickets import keep_for_takeovers
from hdfsd.io.security.tickets import CachedTickets, KeytabTickets, OwnersLogin
from hdfsd.io.site import addresses_of, current_user, is_local_host
from hdfsd.protocol.security.kerberos.causes import Cause, cause_of
from hdfsd.protocol.security.kerberos.keytabs import keytab_of, lack_in, principals_in
from hdfsd.protocol.security.kerberos.names import (
    ANY_HOST,
    NameRules,
    NoMatchingRule,
    PrincipalName,
)
from hdfsd.protocol.security.tokens.encoding import HDFS_KIND, parse_identifier

log = logging.getLogger(__name__)

PROXY_USER = "HADOOP_PROXY_USER"
KEYTAB_BYTES_MAX = 1 << 24
REPLACEMENT_PAUSE_S = 2
"""A new ticket that is refused too is kept for this long, which limits the load on the KDC."""


class RealLogin:
    """The login of one configuration. Nothing of Kerberos is loaded until it is needed."""

    def __init__(self, settings: SecuritySettings) -> None:
        """Raises ConfigError for invalid rules in hadoop.security.auth_to_local."""
        self.settings = settings
        self._properties = properties = java_properties(os.environ)
        self.krb5_conf = settings.krb5_conf or properties.get("java.security.krb5.conf")
        self._held = None if settings.tokens is None else HeldTokens(settings.tokens, properties)
        self._rules = NameRules(settings.name_rules, keeps_realms=settings.keeps_realms)
        self._keytab = settings.keytab or (
            None if settings.ticket_cache else _keytab_of_environment()
        )
        self._principal = ""
        self._tickets = (
            CachedTickets(_client_keytab_login, settings.ticket_cache, self.krb5_conf)
            if self._keytab is None
            else KeytabTickets(self._log_in, self.krb5_conf)
        )
        self._replacing: dict[str, threading.Lock] = {}
        self._refused: set[str] = set()
        """The services whose cached tickets must be replaced before their next use."""
        self._replaced_s: dict[str, float] = {}
        """The time at which the ticket of each service was last replaced."""
        self._source: str | None = None

    @cached_property
    def default_realm(self) -> str:
        with gssapi.configured(self.krb5_conf):
            return gssapi.default_realm()

    @property
    def principal(self) -> str:
        if not self._principal and self.settings.kerberos:
            if self._keytab is not None:
                self._principal = self.full_principal(self._keytab)
            else:
                # The first connection reports a missing ticket, unless a token makes it needless.
                with suppress(KerberosFailed, ConnectFailed):
                    self._principal = self._tickets.principal()
        return self._principal

    @property
    def user(self) -> str:
        """Raises ConfigError for a token file that can't be used."""
        owner = self._token_owner()
        try:
            name = self.principal or owner
        except ConfigError:  # The holder of a token needs no Kerberos library.
            if not owner:
                raise
            name = owner
        return self._proxied_user() or self.user_of(name) or current_user()

    @property
    def real_user(self) -> str | None:
        return (self.user_of(self.principal) or current_user()) if self._proxied_user() else None

    def _proxied_user(self) -> str | None:
        if self.settings.tokens is None:
            return None
        return os.environ.get(PROXY_USER) or self._properties.get(PROXY_USER)

    def _token_owner(self) -> str:
        """Returns the owner of the token for the default file system, or else "". With Kerberos, a
        process without a ticket has no other name, so any token of HDFS serves."""
        if self._held is None:
            return ""
        token = self._held.for_default_filesystem()
        if token is None and self.settings.kerberos:
            token = next((one for one in self._held.all() if one.kind == HDFS_KIND), None)
        try:
            return "" if token is None else parse_identifier(token.identifier).owner
        except InvalidToken:  # The NameNode reports this.
            return ""

    def user_of(self, principal: str) -> str:
        """Returns the user name that a server most likely gives a principal."""
        try:
            return self.short_name(principal) if principal else ""
        except NoMatchingRule, ConfigError:  # The server's rules decide, and they may differ.
            return principal.partition("@")[0].partition("/")[0]

    def short_name(self, principal: str) -> str:
        return self._rules.short_name(principal, self.default_realm if "@" in principal else "")

    def full_principal(self, keytab: Keytab) -> str:
        """Returns the principal of a keytab with its host and realm. This may ask the resolver."""
        name = PrincipalName.parse(keytab.principal)
        if name.host == ANY_HOST:
            name = name.on_host(own_host_name(keytab.host))
        return str(name._replace(realm=name.realm or self.default_realm))

    def random(self, count: int) -> bytes:
        return secrets.token_bytes(count)

    def token_for(self, address: Address) -> Token | None:
        return None if self._held is None else self._held.for_namenode(address)

    @property
    def holds_tokens(self) -> bool:
        return self._held is not None and bool(self._held.all())

    def find_token(self, kind: str, *services: str) -> Token | None:
        """Returns this process's token of a kind for the first of the services that has one."""
        return None if self._held is None else self._held.find(kind, *services)

    token_services = staticmethod(token_services)

    async def names_of(self, host: str) -> Collection[str]:
        return await resolver.all_names_async(host)

    def log_in(self) -> None:
        """Gets a ticket now, so that a daemon with a bad keytab does not start. Raises
        ConfigError."""
        if self.krb5_conf is not None:
            gssapi.configure_for_good(self.krb5_conf)
        try:
            self.check()
        except (KerberosFailed, NoMatchingRule) as error:
            if cause_of(error.message) is Cause.OUTDATED_KEY:
                raise RefusedKeytab(error.message, self.check) from None
            raise ConfigError(error.message) from None
        if self._keytab is not None:
            log.info(
                "Login successful for user %s using keytab file %s",
                self.principal,
                self._keytab.path,
            )

    def check(self) -> None:
        """Gets a ticket unless there is one. Raises KerberosFailed, NoMatchingRule or
        ConnectFailed."""
        self.short_name(self._tickets.principal())

    async def initiate(self, service: str, *, spnego: bool = False) -> tuple[gssapi.Context, bytes]:
        return await in_daemon_thread(partial(self.initiate_now, service, spnego=spnego))

    def initiate_now(self, service: str, *, spnego: bool = False) -> tuple[gssapi.Context, bytes]:
        """Works like `initiate`, but waits for the KDC in the caller's thread."""
        name = PrincipalName.parse(service.removesuffix("@"))
        if not name.realm and name.host and (realm := self.realm_of(name.host)):
            try:
                return self._initiate(f"{name}@{realm}", spnego)
            except (KerberosFailed, ConnectFailed) as error:
                # The user's own KDC may still know the service, or refer to its realm.
                with suppress(KerberosFailed, ConnectFailed):
                    return self._initiate(service, spnego)
                raise error from None
        return self._initiate(service, spnego)

    def _initiate(self, service: str, spnego: bool) -> tuple[gssapi.Context, bytes]:
        with self._replacing.setdefault(service, threading.Lock()):
            if service in self._refused:
                self._tickets.replace(service)
                self._replaced_s[service] = time.monotonic()
                self._refused.discard(service)
        return self._tickets.initiate(service, spnego)

    def replaces_ticket(self, refused: KerberosContext) -> bool:
        assert isinstance(refused, gssapi.Context)
        replaced_s = self._replaced_s.get(refused.service, -math.inf)
        if refused.made_s < replaced_s:
            return True  # Another connection has already fetched a new ticket.
        if time.monotonic() - replaced_s < REPLACEMENT_PAUSE_S:
            return False
        self._refused.add(refused.service)
        return True

    def realm_of(self, host: str) -> str:
        with gssapi.configured(self.krb5_conf):
            return gssapi.realm_of(host)

    async def source_address(self) -> str:
        if self._keytab is None or not self.settings.kerberos or self.settings.binds_wildcard:
            return ""
        if self._source is None:
            self._source = await in_daemon_thread(
                lambda: _own_address(PrincipalName.parse(self.principal).host)
            )
        return self._source or ""

    def accept(self) -> gssapi.Context:
        assert self._keytab is not None, "only a daemon accepts Kerberos"
        return self.accept_with(self._keytab.path, self.principal)

    def accept_with(self, keytab_path: str, principal: str | None) -> gssapi.Context:
        """Returns the server's end of a context for a principal, or for all keys of the keytab."""
        action = f"{principal or 'the server'} can't accept the ticket"
        with gssapi.configured(self.krb5_conf):
            store = {"keytab": f"FILE:{keytab_path}"}
            keys = gssapi.Credentials(gssapi.ACCEPT, principal, store, action)
        # The library insists on the ticket's key version only for a principal without a wildcard.
        is_exact = principal is not None and not principal.endswith("/*")
        others = partial(self._only_keys_of, keytab_path, str(principal)) if is_exact else None
        return gssapi.Context(keys, action, krb5_conf=self.krb5_conf, of_any_number=others)

    @contextmanager
    def _only_keys_of(self, keytab_path: str, principal: str) -> Iterator[gssapi.Credentials]:
        """Yields a principal's keys, whatever their numbers. Keytabs for Active Directory often
        have the right key under another number than the KDC's."""
        with open(keytab_path, "rb") as file:
            content = keytab_of(file.read(KEYTAB_BYTES_MAX), PrincipalName.parse(principal))
        with open(create_memory_file("keytab"), "wb", buffering=0) as copy:
            copy.write(content)
            store = {"keytab": f"FILE:/proc/self/fd/{copy.fileno()}"}
            with gssapi.configured(self.krb5_conf):
                yield gssapi.Credentials(gssapi.ACCEPT, None, store, "can't accept the ticket")

    def _log_in(self, cache_name: str, valid_ms: Callable[[], float]) -> gssapi.Credentials:
        assert self._keytab is not None
        return _log_in(self._keytab.path, self.principal, cache_name, valid_ms)


def _log_in(
    path: str, principal: str | None, cache: str, valid_ms: Callable[[], float]
) -> gssapi.Credentials:
    """Fills an empty cache from a keytab, by the rule of `base.refusals`. All logins with a key
    pass through here. Without a principal, the keytab's first one logs in. `valid_ms` returns the
    time for which the former ticket still serves."""
    action = f"can't log in{f' as {principal}' if principal else ''} with the keytab {path}"
    store = {"client_keytab": f"FILE:{path}", "ccache": cache}
    content = _content_of_keytab(path, action)
    account = principal or str(next(iter(principals_in(content)), ""))
    keys = hashlib.sha256(content).digest()
    with attempts.turn(account):
        attempts.check(account, keys, KerberosFailed)
        try:
            credentials = gssapi.Credentials(
                gssapi.INITIATE, account or None, store, action, with_spnego=False
            )
            credentials.lifetime_s()
        except KerberosFailed as error:
            if cause_of(error.message) is Cause.OUTDATED_KEY:
                attempts.record(account, keys, error.message, valid_ms())
            wanted = PrincipalName.parse(principal) if principal else None
            _require_principal(path, wanted if wanted and wanted.realm else None, action)
            raise
        attempts.record(account, keys)
    return credentials


@cache
def login_of(settings: SecuritySettings) -> RealLogin:
    """Returns the login for these settings, which all connections of this process share."""
    return RealLogin(settings)


def client_login(conf: Configuration) -> RealLogin:
    """Returns the login of a command. Raises ConfigError."""
    return login_of(SecuritySettings.from_configuration(conf))


def daemon_login(conf: Configuration, role: Role, host: str) -> RealLogin:
    """Logs in a daemon whose address has this host. While it runs, it holds the tickets that a
    takeover needs. Raises ConfigError."""
    settings = SecuritySettings.of_service(conf, role.principal_key, role.keytab_key, host)
    login = service_login(settings)
    if settings.kerberos:
        keep_for_takeovers(login, conf, role)
    return login


def keytab_login(conf: Configuration, role: Role) -> RealLogin | None:
    """Returns a login as a daemon for an administrator's command, if this process can read that
    daemon's keytab. It is not logged in yet. Raises ConfigError."""
    settings = SecuritySettings.from_configuration(conf)
    if not settings.kerberos:
        return None
    keys = (key for key, _ in conf.set_keys() if key.startswith(role.keytab_key))
    for path in filter(None, map(conf.get, keys)):
        with suppress(KerberosFailed, NoMatchingRule):
            wanted = [PrincipalName.parse(text) for text in settings.principals_of(role)]
            listed = _principals_of_keytab(path, "")
            if found := [
                name for name in listed if any(w.includes(name, name.realm) for w in wanted)
            ]:
                # Some sites copy one keytab with the principals of all hosts to each of them.
                own = resolver.full_name().lower() if len(found) > 1 else ""
                name = next((name for name in found if name.host == own), found[0])
                return login_of(replace(settings, keytab=Keytab(path, str(name)), tokens=None))
    return None


def service_login(settings: SecuritySettings) -> RealLogin:
    """Returns the login of a service, which has its ticket already. Raises ConfigError."""
    login = login_of(settings)
    if settings.kerberos:
        login.log_in()
    return login


def require_readable(keytab_path: str, action: str) -> None:
    """Raises KerberosFailed for a keytab that can't be read; the library hides that cause."""
    _require_principal(keytab_path, None, action)


def _require_principal(keytab_path: str, wanted: PrincipalName | None, action: str) -> None:
    if lack := lack_in(_principals_of_keytab(keytab_path, action), wanted):
        raise KerberosFailed(lack[0].told(action, lack[1])) from None


def _principals_of_keytab(path: str, action: str) -> list[PrincipalName]:
    return principals_in(_content_of_keytab(path, action))


def _content_of_keytab(path: str, action: str) -> bytes:
    try:
        with open(path, "rb") as file:
            return file.read(KEYTAB_BYTES_MAX)
    except OSError as error:
        raise KerberosFailed(Cause.UNREADABLE_KEYTAB.told(action, str(error.strerror))) from None


def _client_keytab_login() -> OwnersLogin | None:
    path = _client_keytab_file()
    return None if path is None else partial(_log_in, path)


def _client_keytab_file() -> str | None:
    """Returns the file that MIT's variable names, unless it names another kind of keytab."""
    name = os.environ.get("KRB5_CLIENT_KTNAME", "").removeprefix("FILE:")
    return name if name and ":" not in name else None


def own_host_name(host: str) -> str:
    """Returns the name that `_HOST` stands for in a daemon whose address has this host."""
    if not host or host in WILDCARDS:
        return resolver.full_name()
    return resolver.full_name(host) if is_ip(host) else host


def _own_address(host: str | None) -> str | None:
    """Returns an address of this machine that has the name, or "" if there is none. Returns None
    while the name is unknown."""
    if not host:
        return ""
    if not (addresses := addresses_of(host)):
        return None
    # IPv4 comes first, as in Java.
    own = sorted(filter(is_local_host, addresses), key=lambda address: (":" in address, address))
    return own[0] if own else ""


def _keytab_of_environment() -> Keytab | None:
    """Returns the login that Hadoop's variables name. MIT's KRB5_CLIENT_KTNAME works by itself."""
    path, principal = os.environ.get("KRB5KEYTAB"), os.environ.get("KRB5PRINCIPAL")
    return Keytab(path, principal) if path and principal else None
