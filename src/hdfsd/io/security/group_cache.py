"""Driver. Caches the groups from a directory, in daemons other than the NameNode.

The rules are those of the NameNode's cache in namenode.calls.principals: only users that are not
cached wait for the directory, and an old entry is used while it is renewed.
"""

from __future__ import annotations

import asyncio
import logging
from typing import NamedTuple

from hdfsd.ports.clock import Clock
from hdfsd.ports.groups import EXPIRY_LIFETIMES, LOOKUP_TIMEOUT_S, USERS_MAX, Groups

log = logging.getLogger(__name__)


class _Cached(NamedTuple):
    groups: tuple[str, ...]
    refresh_ms: int
    expires_ms: int


class CachedGroups:
    """The implementation of ports.groups.Groups that remembers the answers of another one."""

    def __init__(self, source: Groups, clock: Clock, *, known_ms: int, unknown_ms: int) -> None:
        """An answer is fresh for `known_ms`, or for `unknown_ms` if it has no groups."""
        self._source = source
        self._clock = clock
        self._known_ms = known_ms
        self._unknown_ms = unknown_ms
        self._cached: dict[str, _Cached] = {}
        self._lookups: dict[str, asyncio.Task[tuple[str, ...] | OSError]] = {}

    async def of(self, user: str) -> tuple[str, ...]:
        cached, now_ms = self._cached.get(user), self._clock.now_ms()
        if cached is not None and now_ms < cached.refresh_ms:
            return cached.groups
        lookup = self._lookups.get(user)
        if lookup is None:
            lookup = self._lookups[user] = asyncio.ensure_future(self._load(user))
        if cached is not None and now_ms < cached.expires_ms:
            return cached.groups
        # The lookup continues after the timeout, because the next request may need it.
        await asyncio.wait({lookup}, timeout=LOOKUP_TIMEOUT_S)
        if not lookup.done():
            raise TimeoutError(f"the directory has not answered within {LOOKUP_TIMEOUT_S:g} s")
        if isinstance(found := lookup.result(), OSError):
            raise found
        return found

    async def _load(self, user: str) -> tuple[str, ...] | OSError:
        try:
            groups = await self._source.of(user)
        except OSError as error:
            log.warning("the groups of %s can't be looked up: %s", user, error)
            return error
        finally:
            del self._lookups[user]
        life_ms, now_ms = self._known_ms if groups else self._unknown_ms, self._clock.now_ms()
        self._cached.pop(user, None)
        if len(self._cached) >= USERS_MAX:
            del self._cached[next(iter(self._cached))]
        self._cached[user] = _Cached(groups, now_ms + life_ms, now_ms + EXPIRY_LIFETIMES * life_ms)
        return groups
