"""Driver. The users that call a NameNode, with their groups: looked up in the background, cached.

Handlers are synchronous, because the server calls `look_up` before it passes on the calls of a
connection. `rpc.access.group_cache` decides which users have to wait.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable
from dataclasses import dataclass

from hdfsd.base.errors import IOFault, RetriableError
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.groups import LOOKUP_TIMEOUT_S, UNKNOWN_GROUPS, Groups, LookupTooLong
from hdfsd.namenode.namespace.checks.permission import Principal
from hdfsd.protocol.rpc.access.group_cache import GroupCache
from hdfsd.protocol.rpc.connection import Caller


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


class Principals:
    """The principals of all users that call one NameNode."""

    def __init__(self, groups: Groups, clock: Clock, rights: Rights, lives: Lifetimes) -> None:
        self._groups = groups
        self._cache = GroupCache(
            groups, clock, rights.principal, known_ms=lives.known_ms, unknown_ms=lives.unknown_ms
        )
        self._answers = self._cache.answers
        # The superuser's rights do not depend on groups, so health checks need no lookup.
        self._superuser = rights.principal(rights.superuser, ())

    def of(self, user: str) -> Principal:
        """Returns a cached principal. For a user whose groups are unknown, raises RetriableError,
        or IOFault if a retry would not help."""
        found = self._answers.get(user)
        if type(found) is Principal:
            return found
        if user == self._superuser.user:
            return self._superuser
        fault = IOFault if isinstance(found, LookupTooLong) else RetriableError
        raise fault(f"The groups of {user} are not known: {found or 'they have left the cache'}")

    def look_up(self, caller: Caller) -> Awaitable[None] | None:
        """Returns the lookup that calls of a user must await, or None if the user is cached."""
        user = caller.user
        return None if user == self._superuser.user else self._cache.look_up(user)

    def expire_all(self) -> None:
        """Expires all entries: the next call of each user waits for a new lookup."""
        self._cache.expire_all()

    async def known_groups(self, user: str) -> frozenset[str]:
        """Returns the groups of a user, cached if possible. Raises the errors of `of`."""
        waiting = self.look_up(Caller(user, None, ""))
        if waiting is not None:
            await waiting
        return self.of(user).groups

    async def groups_of(self, user: str) -> tuple[str, ...]:
        """Returns the groups in the user database now, the primary one first. Raises IOFault."""
        try:
            async with asyncio.timeout(LOOKUP_TIMEOUT_S):
                return tuple(one for one in await self._groups.of(user) if one != UNKNOWN_GROUPS)
        except OSError as error:  # This includes TimeoutError.
            reason = str(error) or f"no answer within {LOOKUP_TIMEOUT_S:g} s"
            raise IOFault(f"The groups of {user} can't be looked up: {reason}") from error

    async def close(self) -> None:
        """Cancels the lookups in progress."""
        await self._cache.close()
