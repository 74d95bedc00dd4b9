"""Core. Cache pools with their defaults, and who may use them (CachePool, FSPermissionChecker)."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from hdfsd.base.errors import AccessControl
from hdfsd.base.java.formats import LONG_MAX
from hdfsd.journal.editlog.ops import CachePool
from hdfsd.namenode.namespace.checks.permission import ACTION_NAMES, Principal

UNLIMITED = LONG_MAX
"""The value that means "no limit" (CachePoolInfo.LIMIT_UNLIMITED)."""
EXPIRY_MS_MAX = LONG_MAX // 4
"""The longest expiry, which means that a directive never expires
(CacheDirectiveInfo.Expiration.MAX_RELATIVE_EXPIRY_MS)."""
DEFAULT_MODE = 0o755
DEFAULT_REPLICATION = 1


def complete(pool: CachePool) -> CachePool:
    """Returns the pool with defaults for attributes that its record lacks. Owner and group have no
    default and stay empty."""
    return replace(
        pool,
        owner=pool.owner or "",
        group=pool.group or "",
        mode=DEFAULT_MODE if pool.mode is None else pool.mode,
        limit=limit_of(pool),
        max_relative_expiry=max_expiry_ms(pool),
        default_replication=default_replication(pool),
    )


def name_order(name: str) -> bytes:
    """Returns the sort key of a pool's name, which gives the order of Java's strings."""
    return name.encode("utf-16-be", "surrogatepass")


def sorted_names(names: Iterable[str]) -> list[str]:
    return sorted(names, key=name_order)


def limit_of(pool: CachePool) -> int:
    """Returns the number of bytes that all directives of the pool may need together."""
    return UNLIMITED if pool.limit is None else pool.limit


def max_expiry_ms(pool: CachePool) -> int:
    """Returns the longest time for which a directive of the pool may be valid."""
    return EXPIRY_MS_MAX if pool.max_relative_expiry is None else pool.max_relative_expiry


def default_replication(pool: CachePool) -> int:
    """Returns the replication for directives that do not specify one."""
    return DEFAULT_REPLICATION if pool.default_replication is None else pool.default_replication


def allows(who: Principal, pool: CachePool, bits: int) -> bool:
    """Returns whether the caller may read (4) or write (2) the directives of a pool."""
    if who.is_unrestricted:
        return True
    mode = DEFAULT_MODE if pool.mode is None else pool.mode
    roles = [
        shift for shift, has in ((6, who.user == pool.owner), (3, pool.group in who.groups)) if has
    ]
    return any(mode >> shift & bits == bits for shift in roles or [0])


def check(who: Principal, pool: CachePool, bits: int) -> None:
    """Raises AccessControl unless the caller has the access `bits` to the pool."""
    if not allows(who, pool, bits):
        raise AccessControl(
            f"Permission denied while accessing pool {pool.name}: user {who.user} does not have"
            f" {ACTION_NAMES[bits]} permissions."
        )
