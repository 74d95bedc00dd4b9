"""Adapter. Connections to an LDAP directory, through ldap3. They block, so threads use them."""

from __future__ import annotations

import logging
import math
import ssl
from collections.abc import Hashable, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from typing import Any

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.ldap import LdapConnection, LdapServer, Store
from hdfsd.base.config.protection.tls import RELOAD_MS, ClientTlsSettings, KeyFile
from hdfsd.base.ports.groups import LookupTooLong
from hdfsd.io import resolver
from hdfsd.io.security import attempts
from hdfsd.io.security.credentials import password_of
from hdfsd.io.security.renewed_stores import RenewedStores
from hdfsd.io.security.tls_stores import client_context
from hdfsd.protocol.security.directory.group_search import Entry

log = logging.getLogger(__name__)

SERVICE = "LDAP"
SUCCESS, TIME_LIMIT_EXCEEDED, SIZE_LIMIT_EXCEEDED = 0, 3, 4
REFUSALS = frozenset({19, 32, 34, 48, 49, 50, 53})
"""The results with which directories refuse an account: a wrong password, or a name that is
unknown, malformed or locked (RFC 4511, appendix A)."""
INVALID_CREDENTIALS = 49
PAGED_RESULTS = "1.2.840.113556.1.4.319"
PAGE_ENTRIES = 500
"""The size of a page. Active Directory returns at most 1,000 entries for one request."""
PAGE_SIZES = (PAGE_ENTRIES, None, 100, 10)
"""The sizes that are tried until a search is complete. None asks without pages, as Hadoop does."""
PAGING_REFUSALS = frozenset({2, 11, 12, 50, 53})
"""The results with which a directory may refuse pages, or their size."""


class LdapFailed(OSError):
    """The directory has not answered, or has answered with an error."""


class AccountRefused(LdapFailed):
    """The directory has refused a name and password."""


class SearchTooLong(LdapFailed, LookupTooLong):
    """The directory has ended a search at its own time limit, or at that of the request."""


class Session:
    """A connection after its login."""

    def __init__(self, connection: Any, server: LdapServer, search_ms: int) -> None:
        self._connection = connection
        self._server = server
        self._search_s = math.ceil(search_ms / 1000)
        self.was_cut = False
        """Whether the server's size limit has cut an answer."""

    def search(self, base: str, wanted: str, attributes: Sequence[str]) -> list[Entry]:
        """Returns the matching entries below `base`. Referrals are not followed."""
        base = ",".join(filter(None, (base, self._server.root)))
        parts = []
        for page_size in PAGE_SIZES:
            entries, result = self._pages(base, wanted, attributes, page_size)
            if result["result"] == SUCCESS:
                return entries
            if result["result"] == TIME_LIMIT_EXCEEDED:
                raise SearchTooLong(
                    f"the search in {base!r} has exceeded its time limit: index the attributes of"
                    " the filters, lower search.group.hierarchy.levels, or raise"
                    " directory.search.timeout and the server's own limit"
                )
            if result["result"] == SIZE_LIMIT_EXCEEDED:
                parts.append(entries)
            elif page_size is None or result["result"] not in PAGING_REFUSALS:
                raise LdapFailed(f"the search in {base!r} failed: {_described(result)}")
            if len(parts) == 2:
                break  # The limit holds with and without pages.
        log.warning("%s has returned only a part of the entries in %r", self._server, base)
        self.was_cut = True
        return max(parts, key=len)

    def _pages(
        self, base: str, wanted: str, attributes: Sequence[str], page_size: int | None
    ) -> tuple[list[Entry], Any]:
        """Returns the entries of all pages, and the result of the last page."""
        connection, cookie = self._connection, None
        entries: list[Entry] = []
        while True:
            connection.search(
                base,
                wanted,
                attributes=list(attributes),
                time_limit=self._search_s,
                paged_size=page_size,
                paged_cookie=cookie,
            )
            result = connection.result
            entries += (_entry(one) for one in connection.response if "raw_attributes" in one)
            cookie = (
                result.get("controls", {}).get(PAGED_RESULTS, {}).get("value", {}).get("cookie")
            )
            if not cookie or result["result"] != SUCCESS:
                return entries, result

    def stored_name(self, name: str) -> str | None:
        """Returns a distinguished name as the directory spells it, or None if this session may not
        read that entry."""
        self._connection.search(name, "(objectClass=*)", search_scope="BASE")
        return next((one["dn"] for one in self._connection.response or () if "dn" in one), None)


def _entry(found: Any) -> Entry:
    attributes = {
        name.lower(): [value.decode("utf-8", "replace") for value in values or ()]
        for name, values in found["raw_attributes"].items()
    }
    return Entry(found["dn"], attributes)


def _described(result: Any) -> str:
    return f"{result['description']} {result['message']}".strip("\0 \n")


class LdapClient:
    def __init__(self, settings: LdapConnection, conf: Configuration) -> None:
        """Reads the key stores, whose passwords may be in the credential stores of `conf`. Raises
        ConfigError."""
        self._settings = settings
        resolver.keep(server.host for server in settings.servers)
        self._stores = None
        if settings.starts_tls or any(server.uses_tls for server in settings.servers):
            stores = filter(None, (settings.truststore, settings.keystore))
            files = [KeyFile(store.key, store.path, "") for store in stores]
            self._stores = RenewedStores(partial(_context_of, settings, conf), files, RELOAD_MS)

    @contextmanager
    def session(
        self,
        server: LdapServer,
        name: str,
        password: str,
        search_ms: int = 0,
        *,
        is_own: bool = False,
    ) -> Iterator[Session]:
        """Connects and logs in; without a name or password, the session is anonymous. The
        daemon's own accounts (`is_own`) follow the rule of `base.refusals`. Raises AccountRefused
        or LdapFailed, also for the searches."""
        import ldap3

        settings = self._settings
        account = (settings.servers, name) if is_own and name and password else None
        connection = None
        try:
            attempts.check(account, password, AccountRefused)
            connection = self._connect(server, name, password)
            if settings.starts_tls and not connection.start_tls(read_server_info=False):
                raise LdapFailed("the server does not offer StartTLS")
            if account is None:
                _bind(connection, name)
            else:
                _bind_own(connection, name, account, password)
            yield Session(connection, server, search_ms)
        except (AccountRefused, SearchTooLong) as error:
            raise type(error)(f"{server}: {error}") from None
        except (OSError, ldap3.core.exceptions.LDAPException) as error:
            raise LdapFailed(f"{server}: {error}") from error
        finally:
            if connection is not None:
                _close(connection)

    def _connect(self, server: LdapServer, name: str, password: str) -> Any:
        """Connects to the first address of a server that accepts. Raises OSError."""
        import ldap3

        settings, is_named = self._settings, bool(name and password)
        reasons: dict[str, None] = {}
        for ip in resolver.addresses(server.host):
            connection = ldap3.Connection(
                ldap3.Server(
                    ip,
                    server.port,
                    use_ssl=server.uses_tls,
                    tls=self._stores and _tls_with(self._stores.newest(), server.host),
                    get_info=ldap3.NONE,
                    connect_timeout=settings.connect_ms / 1000,
                ),
                user=name if is_named else None,
                # ldap3 would normalise a password that is text. Java sends it unchanged.
                password=password.encode() if is_named else None,
                receive_timeout=math.ceil(settings.read_ms / 1000),
                auto_referrals=False,
                auto_escape=False,
                check_names=False,
                read_only=True,
            )
            try:
                connection.open(read_server_info=False)
            except (OSError, ldap3.core.exceptions.LDAPException) as error:
                reasons[str(error)] = None
                _close(connection)
            else:
                return connection
        resolver.refuse(server.host)
        raise LdapFailed("; ".join(reasons))


def _bind(connection: Any, name: str) -> None:
    if not connection.bind(read_server_info=False):
        failure = AccountRefused if connection.result["result"] in REFUSALS else LdapFailed
        raise failure(f"the login of {name!r} failed: {_described(connection.result)}")


def _bind_own(connection: Any, name: str, account: Hashable, password: str) -> None:
    with attempts.turn(account):
        attempts.check(account, password, AccountRefused)
        try:
            _bind(connection, name)
        except AccountRefused as error:
            if connection.result["result"] == INVALID_CREDENTIALS:
                attempts.record(account, password, str(error))
            raise
        attempts.record(account, password)


def _close(connection: Any) -> None:
    import ldap3

    if (socket := connection.socket) is not None:
        with suppress(OSError, ldap3.core.exceptions.LDAPException):
            connection.unbind()
        socket.close()  # ldap3 leaves the socket of a failed connection open.


def _context_of(settings: LdapConnection, conf: Configuration) -> ssl.SSLContext:
    return client_context(
        ClientTlsSettings(
            truststore=_opened(settings.truststore, conf),
            keystore=_opened(settings.keystore, conf),
            verifier="DEFAULT" if settings.checks_host_name else "ALLOW_ALL",
            versions=settings.versions,
            reload_ms=0,
        )
    )


def _opened(store: Store | None, conf: Configuration) -> KeyFile | None:
    if store is None:
        return None
    password = password_of(store.password, conf)
    return KeyFile(store.key, store.path, password, may_be_missing=store.may_be_missing)


def _tls_with(context: ssl.SSLContext, host: str) -> Any:
    """Returns ldap3's settings of TLS, changed to use a context. By itself, ldap3 reads only PEM
    files and verifies nothing."""
    import ldap3

    def wrap_socket(connection: Any, do_handshake: bool = True) -> None:
        connection.socket = context.wrap_socket(connection.socket, server_hostname=host)

    tls = ldap3.Tls(validate=ssl.CERT_REQUIRED)
    tls.wrap_socket = wrap_socket
    return tls
