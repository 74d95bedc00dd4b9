"""Driver. ClientProtocol, calls for cache pools and directives."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Generator
from typing import NamedTuple

from hdfsd.base.errors import IOFault
from hdfsd.namenode.calls.checks import serves
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.namespace.mutate import caching as mutate_caching
from hdfsd.namenode.namespace.mutate.caching import FORCE, Demand
from hdfsd.namenode.namespace.query import caching as query_caching
from hdfsd.namenode.state.background_work import Answer, in_steps
from hdfsd.namenode.state.caching import Caching
from hdfsd.protocol.rpc.policy import Work
from hdfsd.protocol.rpc.server import Call
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL

GroupsOf = Callable[[str], Awaitable[tuple[str, ...]]]
"""A function that returns the groups of a user in the user database, the primary group first. It
raises IOFault."""


class _Measured(NamedTuple):
    path: str
    length: int


def _measure(caching: Caching, path: str, wall_ms: int) -> Generator[None, None, _Measured]:
    return _Measured(path, (yield from caching.measure(path, wall_ms)))


@serves(CLIENT_PROTOCOL)
class ClientCaching:
    """The handlers of cache pools and directives."""

    def __init__(self, context: HandlerContext, groups_of: GroupsOf | None) -> None:
        self._context = context
        self._groups_of = groups_of

    @property
    def _caching(self) -> Caching:
        return self._context.state.caching

    # --- pools ---

    def add_cache_pool(
        self, request: client_namenode.AddCachePoolRequestProto, call: Call
    ) -> Answer[client_namenode.AddCachePoolResponseProto]:
        """Adds a pool. The lookup of its default group may wait, so the checks follow it."""
        if request.info.HasField("groupName") or not self._context.who(call.caller).is_superuser:
            return self._add_pool(request.info, request.info.groupName, call)
        return self._add_pool_of_caller(request.info, call)

    async def _add_pool_of_caller(
        self, info: client_namenode.CachePoolInfoProto, call: Call
    ) -> client_namenode.AddCachePoolResponseProto:
        return self._add_pool(info, await self._primary_group(call.caller.user), call)

    def _add_pool(
        self, info: client_namenode.CachePoolInfoProto, group: str, call: Call
    ) -> client_namenode.AddCachePoolResponseProto:
        return self._context.change_once(
            call,
            client_namenode.AddCachePoolResponseProto(),
            lambda ns, who: mutate_caching.add_pool(ns, who, info, group),
            in_safe_mode=f"Cannot add cache pool{info.poolName}",
            operation="addCachePool",
        )

    async def _primary_group(self, user: str) -> str:
        groups = await self._groups_of(user) if self._groups_of is not None else ()
        if not groups:
            raise IOFault(f"There is no primary group for UGI {user} (auth:SIMPLE)")
        return groups[0]

    def modify_cache_pool(
        self, request: client_namenode.ModifyCachePoolRequestProto, call: Call
    ) -> client_namenode.ModifyCachePoolResponseProto:
        self._context.change(call, mutate_caching.modify_pool, request.info)
        self._caching.changed()
        return client_namenode.ModifyCachePoolResponseProto()

    def remove_cache_pool(
        self, request: client_namenode.RemoveCachePoolRequestProto, call: Call
    ) -> client_namenode.RemoveCachePoolResponseProto:
        self._context.change(call, mutate_caching.remove_pool, request.poolName)
        self._caching.statistics.forget_pool(request.poolName)
        self._caching.changed()
        return client_namenode.RemoveCachePoolResponseProto()

    @in_steps
    def list_cache_pools(
        self, request: client_namenode.ListCachePoolsRequestProto, call: Call
    ) -> Generator[None, None, client_namenode.ListCachePoolsResponseProto]:
        yield from self._up_to_date()
        context = self._context
        return query_caching.pools(
            context.state.namespace,
            context.who(call.caller),
            request.prevPoolName,
            self._caching.statistics,
            page=self._caching.settings.pools_per_reply,
        )

    # --- directives ---

    def add_cache_directive(
        self, request: client_namenode.AddCacheDirectiveRequestProto, call: Call
    ) -> client_namenode.AddCacheDirectiveResponseProto | Work:
        context, info = self._context, request.info
        length = self._length_at(info.path, call)
        if not isinstance(length, int):
            return length
        statistics, retained = self._caching.statistics, context.state.namespace.retained
        number = retained.next_directive_id
        context.change(
            call,
            mutate_caching.add_directive,
            info,
            Demand(length, statistics.of_pool(info.pool).bytes_needed),
            force=bool(request.cacheFlags & FORCE),
        )
        statistics.replace(None, retained.cache_directives[number], length)
        self._caching.changed()
        return client_namenode.AddCacheDirectiveResponseProto(id=number)

    def modify_cache_directive(
        self, request: client_namenode.ModifyCacheDirectiveRequestProto, call: Call
    ) -> client_namenode.ModifyCacheDirectiveResponseProto | Work:
        context, info = self._context, request.info
        namespace = context.state.namespace
        before = mutate_caching.directive_of_request(namespace, info)
        length = self._length_at(info.path or before.path or "", call)
        if not isinstance(length, int):
            return length
        statistics = self._caching.statistics
        context.change(
            call,
            mutate_caching.modify_directive,
            info,
            Demand(length, statistics.of_pool(info.pool).bytes_needed),
            force=bool(request.cacheFlags & FORCE),
        )
        after = namespace.retained.cache_directives[before.directive_id]
        statistics.replace(before, after, length)
        self._caching.changed()
        return client_namenode.ModifyCacheDirectiveResponseProto()

    def remove_cache_directive(
        self, request: client_namenode.RemoveCacheDirectiveRequestProto, call: Call
    ) -> client_namenode.RemoveCacheDirectiveResponseProto:
        before = self._context.state.namespace.retained.cache_directives.get(request.id)
        self._context.change(call, mutate_caching.remove_directive, request.id)
        self._caching.statistics.replace(before, None)
        self._caching.changed()
        return client_namenode.RemoveCacheDirectiveResponseProto()

    @in_steps
    def list_cache_directives(
        self, request: client_namenode.ListCacheDirectivesRequestProto, call: Call
    ) -> Generator[None, None, client_namenode.ListCacheDirectivesResponseProto]:
        yield from self._up_to_date()
        context = self._context
        return query_caching.directives(
            context.state.namespace,
            context.who(call.caller),
            request,
            self._caching.statistics,
            now_ms=context.clock.wall_ms(),
            page=self._caching.settings.directives_per_reply,
        )

    # --- statistics ---

    def _up_to_date(self) -> Generator[None]:
        """Scans the directives if they have changed, so that a listing shows current statistics."""
        state = self._context.state
        if not self._caching.is_scanned:
            yield from self._caching.scan(self._context.clock.wall_ms(), assigns=state.is_active)

    def _length_at(self, path: str, call: Call) -> int | Work:
        """Returns the number of bytes that a directive for the path would cache. For a large tree,
        returns the work that counts them; the handler then runs again with the count in
        `call.found`."""
        if isinstance(call.found, _Measured) and call.found.path == path:
            return call.found.length
        work = _measure(self._caching, path, self._context.clock.wall_ms())
        try:
            next(work)
        except StopIteration as done:
            measured: _Measured = done.value
            return measured.length
        return work
