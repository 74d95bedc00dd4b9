"""Adapter. Logs in on every connection to ZooKeeper, with Kerberos or a password.

kazoo's own SASL needs a compiled module, so hdfsd's mechanisms run in kazoo's thread instead.
ZooKeeper only authenticates; protecting the connection is the job of TLS.
"""

from __future__ import annotations

import logging
import secrets
from collections.abc import Callable, Mapping
from concurrent.futures import Future
from contextlib import suppress
from functools import partial
from typing import Any

from kazoo import exceptions as zk
from kazoo.client import KazooClient
from kazoo.protocol.serialization import SASL

from hdfsd.base.config.protection.security import Protection, SecuritySettings
from hdfsd.base.errors import ConfigError, ConnectFailed, HdfsdError, SaslFailed, StorageError
from hdfsd.base.java.java_options import origin, properties_of, variables_of
from hdfsd.base.ports.login import KerberosContext
from hdfsd.io import resolver
from hdfsd.io.daemon_threads import begin_in_daemon_thread
from hdfsd.io.java_properties import java_properties, with_option_files
from hdfsd.io.security import attempts
from hdfsd.io.security.login import login_of
from hdfsd.io.small_files import read_small
from hdfsd.io.zookeeper.connection import ResolvingConnection
from hdfsd.protocol.security import zookeeper_login
from hdfsd.protocol.security.kerberos.causes import Cause, cause_of
from hdfsd.protocol.security.mechanisms.digest_md5 import DigestClient, Service, new_nonce
from hdfsd.protocol.security.mechanisms.gssapi import GssapiClient
from hdfsd.protocol.security.mechanisms.levels import Mechanism
from hdfsd.protocol.security.zookeeper_login import Password

log = logging.getLogger(__name__)

CONTROLLER_OPTIONS = variables_of("zkfc")
"""The variables with Java properties. A later one overrides an earlier one."""
JOURNAL_OPTIONS = (
    *("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "HADOOP_OPTS", "HADOOP_NAMENODE_OPTS"),
    *("HDFS_ZKFC_OPTS", "HDFS_NAMENODE_OPTS", "_JAVA_OPTIONS"),
)
"""A journal may share the controller's login, but not through HADOOP_ZKFC_OPTS. Ambari names a
section there that the NameNode's own JAAS file lacks."""
LEVELS = (Protection.AUTHENTICATION,)
DIGEST = Service(b"zk-sasl-md5", b"zookeeper/zk-sasl-md5", "the SASL protection of ZooKeeper")
RECONNECTION_WAIT_S = 1.0
"""How long a session that has lost its server waits for a ticket for the next one."""
Begun = tuple[Mechanism, bytes]
_REFUSALS = (zk.AuthFailedError.code, zk.SessionClosedRequireSaslError.code)


class _NoSasl(HdfsdError):
    """The server answers a login without taking part in it."""


class _WithTicket(GssapiClient):
    def __init__(self, context: KerberosContext) -> None:
        super().__init__(context, LEVELS)
        self.ticket = context


class ZooKeeperLogin:
    """The credentials for ZooKeeper. A login that is not required gives way to a server that does
    not accept it."""

    def __init__(
        self,
        credentials: SecuritySettings | Password,
        properties: Mapping[str, str],
        *,
        is_required: bool,
        read_again: Callable[[], object] = lambda: None,
    ) -> None:
        """`read_again` returns the present login of the JAAS file, or raises ConfigError."""
        self._read_again = read_again
        self.is_required = is_required
        self.servers_without_sasl: set[tuple[str, int]] = set()
        """The servers that are not asked again, so that reaching them never needs the KDC."""
        self.has_worked = False
        """Whether a server has accepted the login. A refusal is then no mistake of the settings."""
        self._prepared: set[tuple[str, str]] = set()
        self._late: dict[tuple[str, str], Future[Begun]] = {}
        """The calls of `begin` that no connection waits for, by host and address. The next
        connection joins a call that is still running, instead of asking the KDC again."""
        self._credentials = credentials
        self._properties = properties
        self._is_canonical = zookeeper_login.uses_canonical_host(properties)

    @property
    def name(self) -> str:
        if isinstance(self._credentials, Password):
            return self._credentials.user
        return login_of(self._credentials).principal

    def require(self) -> None:
        """Makes the login required, because a session without it could not use the znodes."""
        self.is_required = True
        self.servers_without_sasl.clear()

    def check_password(self, server: tuple[str, int]) -> None:
        """Raises ConnectFailed if a server must not get the password again (`base.refusals`), and
        the JAAS file has no other one."""
        try:
            attempts.check(server, self._credentials, ConnectFailed)
        except ConnectFailed:
            with suppress(ConfigError):
                if isinstance(found := self._read_again(), Password):
                    self._credentials = found
            attempts.check(server, self._credentials, ConnectFailed)

    def record_answer(self, server: tuple[str, int], refusal: str = "") -> None:
        """Records the answer to a password. A first refusal ends the process anyway, and logins
        with a keytab are refused by the KDC instead."""
        if isinstance(self._credentials, Password) and self.has_worked:
            attempts.record(server, self._credentials, refusal)

    def begin(self, host: str, ip: str) -> tuple[Mechanism, bytes]:
        """Returns a mechanism and its first token. This may wait for the KDC, and raises
        KerberosFailed or ConnectFailed."""
        if isinstance(own := self._credentials, Password):
            nonce = new_nonce(secrets.token_bytes)
            return DigestClient(
                DIGEST, LEVELS, nonce, own.user.encode(), own.password.encode()
            ), b""
        if self._is_canonical and (canonical := resolver.full_name(ip)) != ip:
            host = canonical
        service = zookeeper_login.server_principal(self._properties, host)
        context, token = login_of(own).initiate_now(service)
        return _WithTicket(context), token

    def begin_within(self, host: str, ip: str, limit_s: float) -> Begun:
        """Works like `begin`, but raises ConnectFailed when the time is up."""
        begun = self._late.pop((host, ip), None)
        if begun is None or begun.done():
            begun = begin_in_daemon_thread(partial(self.begin, host, ip))
        try:
            return begun.result(limit_s)
        except TimeoutError:
            self._late[host, ip] = begun
            raise ConnectFailed(f"the KDC has given no ticket in {limit_s:.1f} s") from None

    def prepare(self, host: str, ip: str, port: int) -> None:
        """Gets the ticket for a server in the background, because the KDC may be lost by the time
        when the session moves there."""
        if (host, ip) not in self._prepared and not isinstance(self._credentials, Password):
            self._prepared.add((host, ip))
            begun = self._late[host, ip] = begin_in_daemon_thread(partial(self.begin, host, ip))
            begun.add_done_callback(partial(self._note_answer, host, ip, port))

    def _note_answer(self, host: str, ip: str, port: int, begun: Future[Begun]) -> None:
        if isinstance(error := begun.exception(), ConnectFailed):
            self._prepared.discard((host, ip))
        elif error and not self.is_required and cause_of(str(error)) is Cause.UNKNOWN_PRINCIPAL:
            self.servers_without_sasl.add((host, port))

    def replaces_ticket(self, refused: Mechanism) -> bool:
        """Returns whether the next login will have another ticket, as a server's new key needs."""
        own = self._credentials
        if isinstance(own, Password) or not isinstance(refused, _WithTicket):
            return False
        return not refused.ticket.is_complete and login_of(own).replaces_ticket(refused.ticket)


def login_for(
    environment: Mapping[str, str],
    variables: tuple[str, ...],
    own: SecuritySettings,
    *,
    is_needed: bool = False,
) -> ZooKeeperLogin | None:
    """Returns the login of the JAAS file that the variables name, or else the process's `own`.
    The latter is required only if it `is_needed`. Raises ConfigError."""
    given = properties_of(with_option_files(environment), variables)
    own_properties = java_properties(environment).items()
    # The properties of the running command, such as `doctor`, are not those of the daemon.
    properties = {key: text for key, text in own_properties if not origin(text)} | given
    if not zookeeper_login.uses_sasl(properties):
        return None
    if zookeeper_login.jaas_path(properties):
        read = partial(_in_jaas_file, properties, own)
        if (found := read()) is not None:
            return ZooKeeperLogin(found, properties, is_required=True, read_again=read)
    return ZooKeeperLogin(own, properties, is_required=is_needed) if own.kerberos else None


def _in_jaas_file(
    properties: Mapping[str, str], own: SecuritySettings
) -> SecuritySettings | Password | None:
    """Returns the login of the JAAS file, if it has one. Raises ConfigError."""
    path, name = zookeeper_login.jaas_path(properties), zookeeper_login.JAAS_PROPERTY
    krb5_conf = own.krb5_conf or properties.get("java.security.krb5.conf")
    place = f"the JAAS file {path} (-D{name}{origin(properties[name])})"
    try:
        text = read_small(path).decode().replace("\r\n", "\n").replace("\r", "\n")
        found = zookeeper_login.login_in(text, properties, krb5_conf)
    except OSError as error:
        raise ConfigError(f"can't read {place}: {error.strerror}") from None
    except UnicodeDecodeError:
        raise ConfigError(f"{place} is not UTF-8") from None
    except ConfigError as error:
        raise ConfigError(f"{place}: {error}") from None
    for section in zookeeper_login.misspelt_sections(text) if found is None else ():
        log.warning("%s: the section %s has no effect: name it Client", place, section)
    return found


class SaslConnection(ResolvingConnection):
    """kazoo's connection, which logs in before it sends the first request to a server."""

    def __init__(
        self,
        client: KazooClient,
        login: ZooKeeperLogin,
        on_ready: Callable[[], None],
        on_refusal: Callable[[HdfsdError], None],
    ) -> None:
        """Replaces the client's connection. Both functions are called in kazoo's thread."""
        super().__init__(client)
        self._login = login
        self._on_ready = on_ready
        self._on_refusal = on_refusal
        self._has_refused: set[tuple[str, int]] = set()
        """The servers whose next connection goes without the login that they have refused."""

    def _expand_client_hosts(self) -> list[tuple[str, str, int]]:
        found = super()._expand_client_hosts()
        for host, ip, port in found if len(found) > 1 else ():
            self._login.prepare(host, ip, port)
        return found

    def _connect(self, host: str, hostip: str, port: int) -> Any:
        server, begun = (host, port), None
        if server in self._has_refused:
            self._has_refused.remove(server)
        elif server not in self._login.servers_without_sasl:
            # The ticket comes first: a client without one must not keep its session alive.
            limit_s = self.client._session_timeout / 1000 / 2
            if self.client._session_id:
                limit_s = min(limit_s / 2, RECONNECTION_WAIT_S)
            try:
                self._login.check_password(server)
                begun = self._login.begin_within(host, hostip, limit_s)
            except HdfsdError as error:
                self._failed(server, error)
        read_ms, connect_ms = super()._connect(host, hostip, port)
        if begun is not None:
            try:
                self._exchange(*begun, connect_ms / 1000)
                log.info("logged in to ZooKeeper at %s:%d as %s", host, port, self._login.name)
                self._login.has_worked = True
                self._login.record_answer(server)
            except (SaslFailed, _NoSasl) as error:
                self._login.record_answer(server, str(error))
                is_expected = self._login.is_required or self._login.has_worked
                if is_expected and self._login.replaces_ticket(begun[0]):
                    raise zk.ConnectionDropped("the server has refused the ticket") from error
                self._failed(server, error)
                if not isinstance(error, _NoSasl):
                    self._has_refused.add(server)
                    raise zk.ConnectionDropped("the login has failed") from error
        self._on_ready()
        return read_ms, connect_ms

    def _exchange(self, mechanism: Mechanism, token: bytes, timeout_s: float) -> None:
        while True:
            is_last = mechanism.protection is not None
            self._xid += 1
            self._submit(SASL(token), timeout_s, self._xid)
            header, reply, offset = self._read_header(timeout_s)
            if header.xid == self._xid and header.err in _REFUSALS:
                raise SaslFailed("the server refuses the credentials; its log has the reason")
            if header.xid != self._xid or header.err:
                raise zk.ConnectionDropped(f"unexpected reply to a login: {header}")
            if is_last:
                return
            challenge = SASL.deserialize(reply, offset)[0]
            if challenge is None:
                raise _NoSasl("the server has no SASL, or does not accept the credentials")
            token = mechanism.step(challenge)
            if mechanism.protection is not None and not token:
                return

    def _failed(self, server: tuple[str, int], error: HdfsdError) -> None:
        """Returns if the session may go on without a login."""
        message = f"can't log in to ZooKeeper at {server[0]}:{server[1]}: {error}"
        login = self._login
        if isinstance(error, ConnectFailed) and (login.is_required or login.has_worked):
            self.handler.complaint = message
            raise zk.ConnectionDropped(message) from error
        if login.is_required:
            # If the login has worked before, the server may just be waiting for its new keytab.
            # ConnectFailed makes the daemon try again later, whereas StorageError ends it.
            self._on_refusal((ConnectFailed if login.has_worked else StorageError)(message))
            raise zk.AuthFailedError(message) from error
        has_none = isinstance(error, _NoSasl) or cause_of(str(error)) is Cause.UNKNOWN_PRINCIPAL
        if has_none and not login.has_worked:
            login.servers_without_sasl.add(server)
        self.logger.info("%s; continuing without SASL", message)
