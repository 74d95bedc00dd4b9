"""Driver. Caches the groups from a directory, in daemons other than the NameNode."""

from __future__ import annotations

from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.groups import Groups
from hdfsd.protocol.rpc.access.group_cache import GroupCache


class CachedGroups:
    """The implementation of ports.groups.Groups that remembers the answers of another one."""

    def __init__(self, source: Groups, clock: Clock, *, known_ms: int, unknown_ms: int) -> None:
        """An answer is fresh for `known_ms`, or for `unknown_ms` if it has no groups."""
        self._cache = GroupCache[tuple[str, ...]](
            source, clock, lambda _, groups: groups, known_ms=known_ms, unknown_ms=unknown_ms
        )

    async def of(self, user: str) -> tuple[str, ...]:
        while True:
            if (waiting := self._cache.look_up(user)) is not None:
                await waiting
            found = self._cache.answers.get(user)
            if isinstance(found, OSError):
                raise type(found)(str(found))
            if found is not None:  # Otherwise a flood of other users has displaced the answer.
                return found
