"""Driver. The users that call a NameNode, with their groups: looked up in the background, cached.

A user database may take seconds, or never answer (LDAP). Only the calls of users that are not
cached wait for it. A cached user is used at once, and looked up again in the background if the
entry is old. Therefore handlers can be synchronous: the server calls `look_up` before it passes
on the calls of a connection.

Source: Hadoop's Groups (refreshAfterWrite, expireAfterWrite, negative cache). In
Hadoop, callers wait for the database without a limit, and have no groups if it fails;
here they get an error that they retry.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable
from dataclasses import dataclass, replace

from hdfsd.base.errors import IOFault, RetriableError
from hdfsd.namespace.checks.permission import Principal
from hdfsd.ports.clock import Clock
from hdfsd.ports.groups import EXPIRY_LIFETIMES, LOOKUP_TIMEOUT_S, USERS_MAX, Groups
from hdfsd.rpc.connection import Caller

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class Rights:
    """The rules that say which users may do everything."""

    superuser: str
    supergroup: str
    permissions_enabled: bool

    def principal(self, user: str, groups: tuple[str, ...]) -> Principal:
        return Principal(
            user,
            frozenset(groups),
            user == self.superuser or self.supergroup in groups,
            permissions_enabled=self.permissions_enabled,
        )


@dataclass(frozen=True, slots=True)
class Lifetimes:
    """How long an answer of the user database is fresh."""

    known_ms: int
    """hadoop.security.groups.cache.secs"""
    unknown_ms: int
    """hadoop.security.groups.negative-cache.secs, which applies to users without groups"""


@dataclass(frozen=True, slots=True)
class _CachedPrincipal:
    principal: Principal
    refresh_ms: int
    expires_ms: int


class Principals:
    """The principals of all users that call one NameNode."""

    def __init__(self, groups: Groups, clock: Clock, rights: Rights, lives: Lifetimes) -> None:
        self._groups = groups
        self._clock = clock
        self._rights = rights
        self._lives = lives
        self._cached: dict[str, _CachedPrincipal] = {}
        """The cached users, ordered by the time of the database's answer."""
        self._lookups: dict[str, asyncio.Task[None]] = {}
        """The lookups in progress. There are at most as many as there are connections and cached
        users."""
        # The superuser's rights do not depend on groups, so health checks need no lookup.
        self._superuser = rights.principal(rights.superuser, ())

    def of(self, user: str) -> Principal:
        """Returns a cached principal. Raises RetriableError for a user whose groups are still
        unknown."""
        cached = self._cached.get(user)
        if cached is not None:
            return cached.principal
        if user == self._rights.superuser:
            return self._superuser
        raise RetriableError(
            f"The groups of {user} are not known: the user database of the NameNode's machine has"
            f" not answered within {LOOKUP_TIMEOUT_S:g} s, or has failed (see its log)"
        )

    def look_up(self, caller: Caller) -> Awaitable[None] | None:
        """Returns the lookup that calls of a user must await, or None if the user is cached."""
        user = caller.user
        cached = self._cached.get(user)
        if cached is None:
            if user == self._rights.superuser:
                return None
            return self._wait_for(self._start_lookup(user))
        now_ms = self._clock.now_ms()
        if now_ms < cached.refresh_ms:
            return None
        lookup = self._start_lookup(user)
        if now_ms < cached.expires_ms:
            return None
        del self._cached[user]
        return self._wait_for(lookup)

    def expire_all(self) -> None:
        """Expires all entries: the next call of each user waits for a new lookup."""
        self._cached = {
            user: replace(cached, refresh_ms=0, expires_ms=0)
            for user, cached in self._cached.items()
        }

    async def known_groups(self, user: str) -> frozenset[str]:
        """Returns the groups of a user, cached if possible. Raises RetriableError as `of` does."""
        waiting = self.look_up(Caller(user, None, ""))
        if waiting is not None:
            await waiting
        return self.of(user).groups

    async def groups_of(self, user: str) -> tuple[str, ...]:
        """Returns the groups in the user database now, the primary one first. Raises IOFault."""
        try:
            async with asyncio.timeout(LOOKUP_TIMEOUT_S):
                return await self._groups.of(user)
        except OSError as error:  # This includes TimeoutError.
            raise IOFault(f"The groups of {user} can't be looked up: {error}") from error

    async def close(self) -> None:
        """Cancels the lookups in progress."""
        lookups = list(self._lookups.values())
        for lookup in lookups:
            lookup.cancel()
        await asyncio.gather(*lookups, return_exceptions=True)

    @staticmethod
    async def _wait_for(lookup: asyncio.Task[None]) -> None:
        # The lookup continues after the timeout: the next call may need it.
        await asyncio.wait({lookup}, timeout=LOOKUP_TIMEOUT_S)

    def _start_lookup(self, user: str) -> asyncio.Task[None]:
        """Returns the lookup of a user, and starts it unless it is in progress."""
        lookup = self._lookups.get(user)
        if lookup is None:
            lookup = self._lookups[user] = asyncio.ensure_future(self._load(user))
            lookup.add_done_callback(lambda _: self._lookups.pop(user, None))
        return lookup

    async def _load(self, user: str) -> None:
        try:
            groups = await self._groups.of(user)
        except OSError as error:
            log.warning("the groups of %s can't be looked up: %s", user, error)
            return
        life_ms = self._lives.known_ms if groups else self._lives.unknown_ms
        now_ms = self._clock.now_ms()
        self._cached.pop(user, None)
        while len(self._cached) >= USERS_MAX:
            del self._cached[next(iter(self._cached))]
        principal = self._rights.principal(user, groups)
        self._cached[user] = _CachedPrincipal(
            principal, now_ms + life_ms, now_ms + EXPIRY_LIFETIMES * life_ms
        )
