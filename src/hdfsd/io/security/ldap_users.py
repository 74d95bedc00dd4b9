"""Adapter. Asks the servers of an LDAP directory for a user's groups, or to check a password."""

from __future__ import annotations

import logging
import threading

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.groups import BindUser, LdapGroupSettings
from hdfsd.base.config.protection.ldap import LdapConnection
from hdfsd.base.errors import AccessControl, ConfigError
from hdfsd.base.last_good import Fetched
from hdfsd.base.ports.groups import UNKNOWN_GROUPS
from hdfsd.io.renewals import Renewed
from hdfsd.io.security.credentials import password_of
from hdfsd.io.security.ldap import (
    SERVICE,
    AccountRefused,
    LdapClient,
    LdapFailed,
    SearchTooLong,
    Session,
)
from hdfsd.io.security.lookups import Lookups
from hdfsd.protocol.security.directory.group_search import groups_of
from hdfsd.protocol.security.directory.ldap_text import first_part

log = logging.getLogger(__name__)

REREAD_MS = 300_000
"""The age at which the accounts' passwords are read again, although no server has refused them."""
CHECKS_MAX = 16
"""The number of passwords that are checked at the same time."""


class LdapGroups:
    """The implementation of ports.groups.Groups with a directory. All lookups use one server and
    one account until these fail."""

    def __init__(self, settings: LdapGroupSettings, conf: Configuration, threads_max: int) -> None:
        """Reads the passwords and key stores, but does not connect yet. Raises ConfigError."""
        self._settings = settings
        self._client = LdapClient(settings.connection, conf)
        self._accounts = _Accounts(settings, conf)
        for name, password in self._accounts.first:
            if name and not password:
                log.warning("the LDAP account %s has no password, so searches are anonymous", name)
        self._lookups = Lookups(SERVICE, self._look_up, threads_max)
        self._lock = threading.Lock()
        # These indexes only grow, so lookups that fail together advance them by only one step.
        self._server = self._account = 0
        self._failures = 0
        """The failures in a row of the present server."""

    async def of(self, user: str) -> tuple[str, ...]:
        return await self._lookups.get(user)

    def _look_up(self, user: str) -> tuple[str, ...]:
        settings, servers = self._settings, self._settings.connection.servers
        reasons: dict[str, None] = {}
        too_slow: set[int] = set()  # These servers have ended the search at their time limit.
        for _ in range(settings.attempts):
            server, account = self._server, self._account
            while server % len(servers) in too_slow:
                server += 1
            accounts = self._accounts.current()
            name, password = accounts[account % len(accounts)]
            try:
                with self._client.session(
                    servers[server % len(servers)], name, password, settings.search_ms, is_own=True
                ) as session:
                    groups = groups_of(user, settings.search, session.search)
                    groups += (UNKNOWN_GROUPS,) * session.was_cut
            except LdapFailed as error:
                reasons[str(error)] = None
                self._note_failure(error, server, account)
                if isinstance(error, SearchTooLong):
                    too_slow.add(server % len(servers))
                    if len(too_slow) == len(servers):
                        break
                if isinstance(error, AccountRefused):
                    self._accounts.refuse()
            else:
                self._failures = 0
                if reasons:
                    log.warning("a lookup of groups had to be repeated: %s", "; ".join(reasons))
                return groups
        raise (SearchTooLong if too_slow else LdapFailed)("; ".join(reasons))

    def _note_failure(self, error: LdapFailed, server: int, account: int) -> None:
        with self._lock:
            if isinstance(error, AccountRefused):
                self._account = max(self._account, account + 1)
            elif server == self._server:
                self._failures += 1
                if self._failures >= self._settings.attempts_per_server:
                    self._server, self._failures = server + 1, 0


def _account_of(user: BindUser, conf: Configuration) -> tuple[str, str]:
    return user.name, password_of(user.password, conf)


class _Accounts:
    """The names and passwords with which groups are searched. The passwords follow their files and
    credential stores, and the last good ones stay in use while those can't be read."""

    def __init__(self, settings: LdapGroupSettings, conf: Configuration) -> None:
        """Raises ConfigError."""
        self._users, self._conf = settings.bind_users, conf
        self.first = self._read()
        self._renewed = Renewed[None, list[tuple[str, str]]](SERVICE, self._fetch)

    def current(self) -> list[tuple[str, str]]:
        self._renewed.renew(None)
        return self._renewed.last(None) or self.first

    def refuse(self) -> None:
        """Reads the passwords again, because a server has refused one. Blocks."""
        if (reading := self._renewed.refuse(None)) is not None:
            reading.exception()

    def _read(self) -> list[tuple[str, str]]:
        return [_account_of(user, self._conf) for user in self._users]

    def _fetch(self, _: None) -> Fetched[list[tuple[str, str]]]:
        former = self._renewed.last(None) or self.first
        try:
            found = self._read()
            for (name, password), (_name, old) in zip(found, former, strict=True):
                if old and not password:  # Without it, the searches would become anonymous.
                    raise ConfigError(f"the password of {name} has left its file or store")
        except ConfigError as error:
            log.warning("LDAP keeps its former passwords: %s", error)
            found = former
        return Fetched(found, REREAD_MS)


class LdapPasswords:
    """The check of users' passwords. It begins with the server that answered last."""

    def __init__(self, settings: LdapConnection, conf: Configuration) -> None:
        """Reads the trust store, but does not connect yet. Raises ConfigError."""
        self._client = LdapClient(settings, conf)
        self._servers = settings.servers
        self._checks = Lookups(SERVICE, self._check, CHECKS_MAX)

    async def accepts(self, name: str, password: str) -> bool:
        """Returns whether the directory accepts an account. Raises OSError if no server answers,
        and AccessControl if the directory spells the user's name differently."""
        if not name or not password:
            return False  # The session would be anonymous, and succeed.
        if isinstance(found := await self._checks.get((name, password)), AccessControl):
            raise found
        return found

    def _check(self, account: tuple[str, str]) -> bool | AccessControl:
        """Returns a refusal instead of raising it, because an error counts as an outage."""
        try:
            return self._accepts(*account)
        except AccessControl as refusal:
            return refusal

    def _accepts(self, name: str, password: str) -> bool:
        reasons, servers = [], self._servers
        for index, server in enumerate(servers):
            try:
                with self._client.session(server, name, password) as session:
                    _check_spelling(session, name)
                    return True
            except AccountRefused as error:
                log.info("%s", error)
                return False
            except LdapFailed as error:
                reasons.append(str(error))
                self._servers = servers[index + 1 :] + servers[: index + 1]
        raise LdapFailed("; ".join(reasons))


def _check_spelling(session: Session, name: str) -> None:
    """Refuses `uid=BOB` for the entry `uid=bob`. A directory accepts both names, but HDFS would see
    another user, to whom no blacklist or ACL entry for bob applies."""
    attribute, typed = first_part(name)
    if attribute and (stored := session.stored_name(name)):
        stored_attribute, spelling = first_part(stored)
        if stored_attribute.lower() == attribute.lower() and spelling != typed:
            raise AccessControl(f"Log in as {spelling!a}, as the directory spells that name")
