"""Core. Builds the edit ops that change cache pools and directives (CacheManager, FSNDNCacheOp).

Requests are the wire's messages, in which every attribute may be absent. Directives expire at a
fixed time: relative times are converted here, so that each NameNode that replays an edit gets the
same time.
"""

from __future__ import annotations

import re
from dataclasses import replace
from typing import NamedTuple

from hdfsd.base import paths
from hdfsd.base.errors import IllegalArgument, InvalidRequest, IOFault
from hdfsd.base.java.formats import LONG_MAX, duration_text, iso_date_text
from hdfsd.journal.editlog import ops
from hdfsd.journal.editlog.ops import CacheDirective, CachePool, EditOp
from hdfsd.namenode.namespace.checks import cache_pools
from hdfsd.namenode.namespace.checks.cache_pools import EXPIRY_MS_MAX, UNLIMITED
from hdfsd.namenode.namespace.checks.permission import WRITE
from hdfsd.namenode.namespace.mutate.requests import RequestInfo
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.integers import int32
from hdfsd.protocol.wire.messages import client_namenode

FORCE = client_namenode.FORCE
"""The request flag that skips the check of the pool's limit."""
_SHORT_MAX = (1 << 15) - 1


class Demand(NamedTuple):
    """The sizes that are compared with the limit of a pool."""

    length: int
    """Bytes of the file at the path, or of the files in the directory there."""
    pool_bytes: int
    """Bytes that the directives of the pool need already."""


# --- pools ---


def add_pool(
    ns: Namespace,
    request: RequestInfo,
    info: client_namenode.CachePoolInfoProto,
    primary_group: str,
) -> list[EditOp]:
    """Returns the op that adds a pool. A pool without a group gets `primary_group`, which is the
    caller's."""
    _validate_pool(info)
    if info.poolName in ns.retained.cache_pools:
        raise InvalidRequest(f"Cache pool {info.poolName} already exists.")
    pool = _pool(info)
    owned = replace(
        pool,
        owner=request.who.user if pool.owner is None else pool.owner,
        group=primary_group if pool.group is None else pool.group,
    )
    complete = cache_pools.complete(owned)
    return [ops.AddCachePoolOp(complete, request.client_id, request.call_id)]


def modify_pool(
    ns: Namespace, request: RequestInfo, info: client_namenode.CachePoolInfoProto
) -> list[EditOp]:
    _validate_pool(info)
    if info.poolName not in ns.retained.cache_pools:
        raise InvalidRequest(f"Cache pool {info.poolName} does not exist.")
    return [ops.ModifyCachePoolOp(_pool(info), request.client_id, request.call_id)]


def remove_pool(ns: Namespace, request: RequestInfo, name: str) -> list[EditOp]:
    """Returns the op that removes a pool together with its directives."""
    _validate_name(name)
    if name not in ns.retained.cache_pools:
        raise InvalidRequest(f"Cannot remove non-existent cache pool {name}")
    return [ops.RemoveCachePoolOp(name, request.client_id, request.call_id)]


def _validate_pool(info: client_namenode.CachePoolInfoProto) -> None:
    """Checks the attributes of a pool (CachePoolInfo.validate)."""
    if info.limit < 0:
        raise InvalidRequest("Limit is negative.")
    if _short(info.defaultReplication) < 0:
        raise InvalidRequest("Default Replication is negative")
    if info.maxRelativeExpiry < 0:
        raise InvalidRequest("Max relative expiry is negative.")
    if info.maxRelativeExpiry > EXPIRY_MS_MAX:
        raise InvalidRequest("Max relative expiry is too big.")
    _validate_name(info.poolName)


def _validate_name(name: str) -> None:
    if not name:
        raise IOFault("invalid empty cache pool name")


def _pool(info: client_namenode.CachePoolInfoProto) -> CachePool:
    return CachePool(
        info.poolName,
        info.ownerName if info.HasField("ownerName") else None,
        info.groupName if info.HasField("groupName") else None,
        info.mode & 0xFFFF if info.HasField("mode") else None,
        info.limit if info.HasField("limit") else None,
        info.maxRelativeExpiry if info.HasField("maxRelativeExpiry") else None,
        _short(info.defaultReplication) if info.HasField("defaultReplication") else None,
    )


def _short(value: int) -> int:
    """Casts an int to a short as Java does."""
    return (value + (1 << 15)) % (1 << 16) - (1 << 15)


# --- directives ---


def add_directive(
    ns: Namespace,
    request: RequestInfo,
    info: client_namenode.CacheDirectiveInfoProto,
    demand: Demand,
    *,
    force: bool,
) -> list[EditOp]:
    if info.HasField("id"):
        raise IOFault("addDirective: you cannot specify an ID for this operation.")
    pool = pool_of_request(ns, info)
    cache_pools.check(request.who, pool, WRITE)
    path = path_of_request(info)
    given = _replication(info)
    replication = cache_pools.default_replication(pool) if given is None else given
    _validate_replication(replication)
    longest_ms = cache_pools.max_expiry_ms(pool)
    expiration = _expiration(info, request.now_ms, longest_ms)
    if not force:
        _check_limit(pool, path, demand, replication)
    if ns.retained.next_directive_id >= LONG_MAX - 1:
        raise IOFault("No more available IDs.")
    directive = CacheDirective(
        ns.retained.next_directive_id,
        path,
        replication,
        pool.name,
        request.now_ms + longest_ms if expiration is None else expiration,
    )
    return [ops.AddCacheDirectiveInfoOp(directive, request.client_id, request.call_id)]


def modify_directive(
    ns: Namespace,
    request: RequestInfo,
    info: client_namenode.CacheDirectiveInfoProto,
    demand: Demand,
    *,
    force: bool,
) -> list[EditOp]:
    """Returns the op that modifies a directive. Only a directive that moves to another pool is
    checked against the limit."""
    before = directive_of_request(ns, info)
    source = ns.retained.cache_pools[before.pool or ""]
    cache_pools.check(request.who, source, WRITE)
    path = path_of_request(info) if info.HasField("path") else None
    given = _replication(info)
    replication = given if given is not None else before.replication or 0
    _validate_replication(replication)
    target = pool_of_request(ns, info) if info.HasField("pool") else source
    if target.name != source.name:
        cache_pools.check(request.who, target, WRITE)
        if not force:
            _check_limit(target, path or before.path or "", demand, replication)
    longest_ms = cache_pools.max_expiry_ms(target)
    expiration = _expiration(info, request.now_ms, longest_ms)
    # A directive that never expires would be "too far" ahead of a clock that is behind its own.
    if expiration is None and before.expiration is not None and longest_ms < EXPIRY_MS_MAX:
        _check_expiration(before.expiration, False, request.now_ms, longest_ms)
    changed = CacheDirective(
        before.directive_id,
        path,
        given,
        target.name if info.HasField("pool") else None,
        expiration,
    )
    return [ops.ModifyCacheDirectiveInfoOp(changed, request.client_id, request.call_id)]


def remove_directive(ns: Namespace, request: RequestInfo, directive_id: int) -> list[EditOp]:
    directive = _directive(ns, directive_id)
    cache_pools.check(request.who, ns.retained.cache_pools[directive.pool or ""], WRITE)
    return [ops.RemoveCacheDirectiveInfoOp(directive_id, request.client_id, request.call_id)]


def directive_of_request(
    ns: Namespace, info: client_namenode.CacheDirectiveInfoProto
) -> CacheDirective:
    """Returns the directive that a request changes. Raises InvalidRequest."""
    if not info.HasField("id"):
        raise InvalidRequest("Must supply an ID.")
    return _directive(ns, info.id)


def _directive(ns: Namespace, directive_id: int) -> CacheDirective:
    if directive_id <= 0:
        raise InvalidRequest("Invalid negative ID.")
    directive = ns.retained.cache_directives.get(directive_id)
    if directive is None:
        raise InvalidRequest(f"No directive with ID {directive_id} found.")
    return directive


def pool_of_request(ns: Namespace, info: client_namenode.CacheDirectiveInfoProto) -> CachePool:
    """Returns the pool that a request names. Raises InvalidRequest."""
    if not info.HasField("pool"):
        raise InvalidRequest("No pool specified.")
    if not info.pool:
        raise InvalidRequest("Invalid empty pool name.")
    pool = ns.retained.cache_pools.get(info.pool)
    if pool is None:
        raise InvalidRequest(f"Unknown pool {info.pool}")
    return pool


def path_of_request(info: client_namenode.CacheDirectiveInfoProto) -> str:
    """Returns the path that a request names, without `//` and trailing `/` (fs.Path). Raises
    InvalidRequest."""
    if not info.HasField("path"):
        raise InvalidRequest("No path specified.")
    if not info.path:
        raise IllegalArgument("Can not create a Path from an empty string")
    path = re.sub("/+", "/", info.path)
    path = path.rstrip("/") or "/"
    if not paths.is_valid_name(path):
        raise InvalidRequest(f"Invalid path '{path}'.")
    return path


def _replication(info: client_namenode.CacheDirectiveInfoProto) -> int | None:
    if not info.HasField("replication"):
        return None
    replication = int32(info.replication)
    if not -_SHORT_MAX - 1 <= replication <= _SHORT_MAX:
        raise IllegalArgument(f"Out of range: {replication}")
    return replication


def _validate_replication(replication: int) -> None:
    if replication <= 0:
        raise InvalidRequest(f"Invalid replication factor {replication} <= 0")


def _expiration(
    info: client_namenode.CacheDirectiveInfoProto, now_ms: int, longest_ms: int
) -> int | None:
    """Returns the time at which the directive expires, in milliseconds since 1970."""
    if not info.HasField("expiration"):
        return None
    return _check_expiration(info.expiration.millis, info.expiration.isRelative, now_ms, longest_ms)


def _check_expiration(millis: int, is_relative: bool, now_ms: int, longest_ms: int) -> int:
    """Checks an expiry and returns it as an absolute time (CacheManager.validateExpiryTime)."""
    if millis < 0:
        raise InvalidRequest(f"Cannot set a negative expiration: {millis}")
    left_ms = millis if is_relative else millis - now_ms
    text = duration_text if is_relative else iso_date_text
    if left_ms > EXPIRY_MS_MAX:
        raise InvalidRequest(f"Expiration {text(millis)} is too far in the future!")
    if left_ms > longest_ms:
        raise InvalidRequest(
            f"Expiration {text(millis)} exceeds the max relative expiration time of"
            f" {longest_ms} ms."
        )
    return now_ms + left_ms


def _check_limit(pool: CachePool, path: str, demand: Demand, replication: int) -> None:
    limit = cache_pools.limit_of(pool)
    if limit != UNLIMITED and demand.pool_bytes + demand.length * replication > limit:
        raise InvalidRequest(
            f"Caching path {path} of size {demand.length} bytes at replication"
            f" {replication} would exceed pool {pool.name}'s remaining capacity of"
            f" {limit - demand.pool_bytes} bytes."
        )
