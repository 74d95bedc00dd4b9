"""Adapter. Builds the mapping from users to groups that hadoop.security.group.mapping names."""

from __future__ import annotations

import logging
from collections.abc import Mapping, Sequence

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.groups import GroupMapping, Kind, asks_only_machine
from hdfsd.base.errors import ConfigError
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.groups import UNKNOWN_GROUPS, Groups
from hdfsd.io.clock import RealClock
from hdfsd.io.security.groups import LOOKUPS_MAX, UnixGroups, groups_for, parse_overrides
from hdfsd.protocol.rpc.access.group_cache import GroupCache

log = logging.getLogger(__name__)


class CompositeGroups:
    """The implementation of ports.groups.Groups that asks several others in turn."""

    def __init__(
        self, static: Mapping[str, tuple[str, ...]], sources: Sequence[Groups], *, is_combined: bool
    ) -> None:
        self._static = static
        self._sources = sources
        self._is_combined = is_combined

    async def of(self, user: str) -> tuple[str, ...]:
        """As in Hadoop, a source that fails is skipped, so that local users outlast an outage of
        the directory. Raises its OSError if no other source knows the user."""
        if user in self._static:
            return self._static[user]
        found: dict[str, None] = {}
        failure = None
        for source in self._sources:
            try:
                found |= dict.fromkeys(await source.of(user))
            except OSError as error:
                failure = error
            if found and not self._is_combined:
                break
        if failure is not None:
            if not found:
                raise failure
            log.warning("the groups of %s may be incomplete: %s", user, failure)
            found[UNKNOWN_GROUPS] = None
        return tuple(found)


def uncached_groups(conf: Configuration, threads_max: int = LOOKUPS_MAX) -> Groups:
    """Returns the mapping of a daemon that has a cache of its own. Raises ConfigError."""
    mapping: GroupMapping = GroupMapping.from_configuration(conf)
    sources: list[Groups] = []
    for source in mapping.sources:
        if isinstance(source, Kind):
            sources.append(UnixGroups("", threads_max))
        else:
            from hdfsd.io.security.ldap_users import LdapGroups

            sources.append(LdapGroups(source, conf, threads_max))
    static = parse_overrides(conf.get("hadoop.user.group.static.mapping.overrides") or "")
    return CompositeGroups(static, sources, is_combined=mapping.is_combined)


def cached_groups(conf: Configuration, *, is_needed: bool = False) -> Groups:
    """Returns the mapping of any other daemon. Only the groups of this machine are not cached.

    Raises ConfigError only if the mapping `is_needed`. The other daemons rarely look groups up,
    and their machines may lack the directory's password, so they report that at each lookup.
    """
    if asks_only_machine(conf):
        return groups_for(conf)
    try:
        return CachedGroups(
            uncached_groups(conf),
            RealClock(),
            known_ms=conf.value("hadoop.security.groups.cache.secs"),
            unknown_ms=conf.value("hadoop.security.groups.negative-cache.secs"),
        )
    except ConfigError as error:
        if is_needed:
            raise
        return _Unusable(str(error))


class _Unusable:
    def __init__(self, reason: str) -> None:
        self._reason = reason

    async def of(self, user: str) -> tuple[str, ...]:
        raise OSError(self._reason)


# --- the cache of daemons other than the NameNode ---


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
