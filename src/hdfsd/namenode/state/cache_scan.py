"""Core. Scans all cache directives for the bytes that each needs and the cached replicas of its
blocks.

Behaviour: Hadoop's CacheReplicationMonitor.rescanCacheDirectives, CacheManager.computeNeeded. A
directive for a directory is about the files in it, not about those further below.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from dataclasses import dataclass, field

from hdfsd.base.errors import RemoteFault
from hdfsd.base.ids import BlockId
from hdfsd.namenode.blocks.blockmap import NO_ROW, BlockMap
from hdfsd.namenode.blocks.cached_blocks import CachedBlocks
from hdfsd.namenode.namespace.checks import cache_pools
from hdfsd.namenode.namespace.checks.resolve import resolve
from hdfsd.namenode.namespace.query.cache_statistics import CacheUse
from hdfsd.namenode.namespace.state.former_paths import cost_of
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE
from hdfsd.namenode.namespace.state.tree import Namespace


@dataclass(frozen=True, slots=True)
class ScanResult:
    use: dict[int, CacheUse] = field(default_factory=dict)
    """The use of the cache, by directive id."""
    wanted: dict[BlockId, int] = field(default_factory=dict)
    """The number of cached replicas that each block should have."""


def scan(
    ns: Namespace, blocks: BlockMap, cached: CachedBlocks, now_ms: int
) -> Generator[None, None, ScanResult]:
    """Scans the directives at the wall-clock time `now_ms`. Directives that are added meanwhile are
    left out."""
    result, pool_bytes = ScanResult(), dict[str, int]()
    cost = 0
    for number, directive in sorted(ns.retained.cache_directives.items()):
        cost += cost_of(directive.path or "/")
        if cost >= ns.sizes.cache_directives_step:
            cost = 0
            yield
        use = result.use[number] = CacheUse()
        pool = ns.retained.cache_pools.get(directive.pool or "")
        if pool is None or 0 < (directive.expiration or 0) <= now_ms:
            continue
        limit, replication = cache_pools.limit_of(pool), directive.replication or 0
        for row in _files(ns, directive.path or "/"):
            if row is None:
                cost = 0
                yield
                continue
            needed = replication * _complete_length(ns, blocks, row)
            cost += 1
            use.files_needed += 1
            use.bytes_needed += needed
            pool_bytes[pool.name] = pool_bytes.get(pool.name, 0) + needed
            if pool_bytes[pool.name] <= limit:
                cached_bytes = _count_blocks(ns, blocks, cached, row, replication, result.wanted)
                use.bytes_cached += cached_bytes
                use.files_cached += cached_bytes == needed
    return result


def length_at(ns: Namespace, path: str) -> Generator[None, None, int]:
    """Returns the bytes of the file at a path, or of the files in the directory there. A missing
    path has 0 bytes."""
    length = 0
    for row in _files(ns, path):
        if row is None:
            yield
        else:
            length += ns.blocks.length(row)
    return length


def _files(ns: Namespace, path: str) -> Iterator[int | None]:
    """Yields the rows of the files that a directive for the path covers. At times it yields None,
    so that the caller can pause."""
    try:
        at = resolve(ns, None, path, reading=True)
    except RemoteFault:
        return  # For example, the path leads through a symlink.
    row = at.row
    if row < 0:
        return
    if ns.kinds[row] == FILE:
        yield row
        return
    if ns.kinds[row] != DIRECTORY:
        return
    directory_id, last_name = ns.ids[row], b""
    while (row := ns.row_of(directory_id)) >= 0:
        children = ns.children.rows.get(row, ())
        start = ns.children.index_after(row, last_name) if last_name else 0
        part = list(children[start : start + ns.sizes.cached_files_step])
        last_name = ns.names[part[-1]] if part else b""
        yield from [child for child in part if ns.kinds[child] == FILE]
        if len(part) < ns.sizes.cached_files_step:
            return
        yield None


def _complete_length(ns: Namespace, blocks: BlockMap, row: int) -> int:
    """Returns the length of a file without a last block that is being written."""
    length, last = ns.blocks.length(row), ns.blocks.last(row)
    if last is not None and row in ns.open_files:
        at = blocks.row(last.block_id)
        if at != NO_ROW and not blocks.is_complete(at):
            length -= last.num_bytes
    return length


def _count_blocks(
    ns: Namespace,
    blocks: BlockMap,
    cached: CachedBlocks,
    row: int,
    replication: int,
    wanted: dict[BlockId, int],
) -> int:
    """Adds the blocks of a file to `wanted`; returns how many bytes of them are cached. Block
    groups are never cached."""
    if ns.layouts[ns.layout_of[row]].ec_policy_id:
        return 0
    cached_bytes = 0
    for block in ns.blocks.of(row):
        at = blocks.row(block.block_id)
        if at != NO_ROW and blocks.is_complete(at):
            holders = len(cached.holders(block.block_id))
            cached_bytes += min(holders, replication) * block.num_bytes
            wanted[block.block_id] = max(wanted.get(block.block_id, 0), replication)
    return cached_bytes
