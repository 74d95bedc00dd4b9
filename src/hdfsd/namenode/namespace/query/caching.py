"""Core. Lists of cache pools and directives, page by page (CacheManager)."""

from __future__ import annotations

from bisect import bisect_right

from hdfsd.base.errors import InvalidRequest
from hdfsd.journal.editlog.ops import CacheDirective, CachePool
from hdfsd.namenode.namespace.checks import cache_pools
from hdfsd.namenode.namespace.checks.cache_pools import name_order
from hdfsd.namenode.namespace.checks.permission import READ, Principal
from hdfsd.namenode.namespace.mutate.caching import path_of_request
from hdfsd.namenode.namespace.query.cache_statistics import CacheStatistics, CacheUse
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.integers import saturated
from hdfsd.protocol.wire.messages import client_namenode


def directives(
    ns: Namespace,
    who: Principal,
    request: client_namenode.ListCacheDirectivesRequestProto,
    statistics: CacheStatistics,
    *,
    now_ms: int,
    page: int,
) -> client_namenode.ListCacheDirectivesResponseProto:
    """Lists the directives after an id that match the filter and whose pools the caller may read.
    Raises InvalidRequest for an unknown id in the filter."""
    wanted = request.filter
    path = path_of_request(wanted) if wanted.HasField("path") else None
    if wanted.HasField("replication"):
        raise InvalidRequest("Filtering by replication is unsupported.")
    known = ns.retained.cache_directives
    if wanted.HasField("id"):
        if wanted.id not in known:
            raise InvalidRequest(f"Did not find requested id {wanted.id}")
        numbers = [wanted.id]
    else:
        numbers = sorted(number for number in known if number > request.prevId)
    answer = client_namenode.ListCacheDirectivesResponseProto(hasMore=False)
    for number in numbers:
        if len(answer.elements) >= page:
            answer.hasMore = True
            break
        directive = known[number]
        if wanted.HasField("pool") and directive.pool != wanted.pool:
            continue
        if path is not None and directive.path != path:
            continue
        if cache_pools.allows(who, ns.retained.cache_pools[directive.pool or ""], READ):
            entry = answer.elements.add()
            _describe_directive(directive, entry.info)
            use = statistics.of_directive(number)
            _describe_use(use, entry.stats)
            entry.stats.hasExpired = now_ms > (directive.expiration or 0)
    return answer


def _describe_directive(
    directive: CacheDirective, into: client_namenode.CacheDirectiveInfoProto
) -> None:
    into.id = directive.directive_id
    into.path, into.pool = directive.path or "", directive.pool or ""
    into.replication = directive.replication or 0
    into.expiration.millis = directive.expiration or 0
    into.expiration.isRelative = False


def pools(
    ns: Namespace, who: Principal, after: str, statistics: CacheStatistics, *, page: int
) -> client_namenode.ListCachePoolsResponseProto:
    """Lists the pools after a name. Callers who may not read a pool get its name only."""
    known = ns.retained.cache_pools
    names = cache_pools.sorted_names(known)
    first = bisect_right(names, name_order(after), key=name_order)
    answer = client_namenode.ListCachePoolsResponseProto(hasMore=len(names) > first + page)
    for name in names[first : first + page]:
        entry = answer.entries.add()
        entry.info.poolName = name
        use, stats = CacheUse(), entry.stats
        if cache_pools.allows(who, known[name], READ):
            use = statistics.of_pool(name)
            _describe_pool(cache_pools.complete(known[name]), entry.info)
        _describe_use(use, stats)
        stats.bytesOverlimit = max(0, stats.bytesNeeded - cache_pools.limit_of(known[name]))
    return answer


def _describe_use(
    use: CacheUse,
    into: client_namenode.CacheDirectiveStatsProto | client_namenode.CachePoolStatsProto,
) -> None:
    into.bytesNeeded, into.bytesCached = saturated(use.bytes_needed), saturated(use.bytes_cached)
    into.filesNeeded, into.filesCached = use.files_needed, use.files_cached


def _describe_pool(pool: CachePool, into: client_namenode.CachePoolInfoProto) -> None:
    into.ownerName, into.groupName = pool.owner or "", pool.group or ""
    into.mode, into.limit = pool.mode or 0, pool.limit or 0
    into.maxRelativeExpiry = pool.max_relative_expiry or 0
    into.defaultReplication = pool.default_replication or 0
