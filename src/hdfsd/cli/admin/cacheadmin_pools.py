"""Adapter. `hdfsd cacheadmin`: the pools of cache directives."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from functools import partial

from hdfsd.base.command_parser import CommandLine, Types, parse_by_name
from hdfsd.base.command_syntax import Argument, Option, Syntax
from hdfsd.base.java.formats import duration_text
from hdfsd.cli.admin.cacheadmin_command import (
    LIMIT,
    NEVER_MS,
    STATS,
    UNLIMITED,
    Misuse,
    Words,
    change,
    command,
    end_of,
    java_number,
    limit_of,
    pop_name,
    pop_optional_name,
    replication_of,
    time_of,
)
from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.client.fs.modes import permission_text
from hdfsd.protocol.wire.hadoop_versions import too_old
from hdfsd.protocol.wire.integers import int32
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.tools.console.daemon_calls import default_hdfs
from hdfsd.tools.console.table_listing import TableListing

POOL_USE = ("BYTES_NEEDED", "BYTES_CACHED", "BYTES_OVERLIMIT", "FILES_NEEDED", "FILES_CACHED")
OWNER, GROUP = Option("-owner", Argument("<owner>")), Option("-group", Argument("<group>"))
MODE = Option("-mode", Argument("<mode>"))
DEFAULT_REPLICATION = Option("-defaultReplication", Argument("<defaultReplication>"))
MAX_TTL = Option("-maxTtl", Argument("<maxTtl>"))
POOL_OPTIONS = Syntax(Argument("<name>"), OWNER, GROUP, MODE, LIMIT, DEFAULT_REPLICATION, MAX_TTL)
REMOVE, LIST = Syntax(Argument("<name>")), Syntax(STATS, Argument("<name>", optional=True))
NO_NAME = "You must specify a name when creating a cache pool."


def pools_of(filesystem: HdfsFileSystem) -> Iterator[client_namenode.CachePoolEntryProto]:
    last_name, has_more = "", True
    while has_more:
        request = client_namenode.ListCachePoolsRequestProto(prevPoolName=last_name)
        answer = filesystem.call_active("listCachePools", request)
        yield from answer.entries
        has_more = answer.hasMore and bool(answer.entries)
        last_name = answer.entries[-1].info.poolName if answer.entries else ""


@command(
    POOL_OPTIONS,
    "Adds a pool. Directives are added to pools, which say who may do that and how much.\n"
    "  -owner, -group       by default yourself and your primary group\n"
    "  -mode                permissions in octal, by default 0755: writing means to add and\n"
    "                       remove directives, reading to list them\n"
    "  -limit               bytes that all directives of the pool may cache, or `unlimited`\n"
    "  -defaultReplication  cached replicas for directives that name no number; by default 1\n"
    "  -maxTtl              the longest time for a directive, such as 30m, 4h or 2d, or `never`",
)
def add_pool(filesystems: FileSystems, words: Words) -> None:
    name = pop_name(words, NO_NAME)
    info, line = _attributes(words, mode_bits=16)
    info.poolName = name
    end_of(line.arguments, f"[-addPool {POOL_OPTIONS}]", all_words=True)
    request = client_namenode.AddCachePoolRequestProto(info=info)
    change(default_hdfs(filesystems), "addCachePool", request)
    _warn_of_ignored_replication(filesystems, info)
    print(f"Successfully added cache pool {info.poolName}.")


@command(POOL_OPTIONS, "Changes what is given. The options are those of -addPool.")
def modify_pool(filesystems: FileSystems, words: Words) -> None:
    info, line = _attributes(words, mode_bits=32)
    changes = _changes(info, next(iter(line.all(MAX_TTL.name)), None))
    info.poolName = pop_name(line.arguments, NO_NAME)
    end_of(line.arguments, f"[-modifyPool {POOL_OPTIONS}]", all_words=True)
    if not changes:
        raise Misuse("You must specify at least one attribute to change in the cache pool.")
    request = client_namenode.ModifyCachePoolRequestProto(info=info)
    change(default_hdfs(filesystems), "modifyCachePool", request)
    _warn_of_ignored_replication(filesystems, info)
    print(f"Successfully modified cache pool {info.poolName}{changes}")


def _warn_of_ignored_replication(
    filesystems: FileSystems, sent: client_namenode.CachePoolInfoProto
) -> None:
    for pool in pools_of(default_hdfs(filesystems)) if sent.HasField("defaultReplication") else ():
        if pool.info.poolName == sent.poolName and not pool.info.HasField("defaultReplication"):
            why = too_old(DEFAULT_REPLICATION.name, "CachePoolInfoProto.defaultReplication").message
            print(f"cacheadmin: {why}, so the option has no effect", file=sys.stderr)


def _attributes(
    words: Words, mode_bits: int
) -> tuple[client_namenode.CachePoolInfoProto, CommandLine]:
    """Returns the pool's attributes that the words give, and the parsed line."""
    types: Types = {
        MODE.name: partial(java_number, bits=mode_bits, radix=8),
        LIMIT.name: limit_of,
        DEFAULT_REPLICATION.name: replication_of,
        MAX_TTL.name: partial(time_of, "maxTtl"),
    }
    line = parse_by_name(POOL_OPTIONS, words, types)
    info = client_namenode.CachePoolInfoProto(
        ownerName=line.get(OWNER.name),
        groupName=line.get(GROUP.name),
        mode=line.get(MODE.name),
        limit=line.get(LIMIT.name),
        defaultReplication=line.get(DEFAULT_REPLICATION.name),
        maxRelativeExpiry=line.get(MAX_TTL.name),
    )
    return info, line


def _changes(info: client_namenode.CachePoolInfoProto, max_ttl: str | None) -> str:
    """Describes the changes as Hadoop does, including its line break after the replication."""
    parts = []
    if info.HasField("ownerName"):
        parts.append(f"owner name {info.ownerName}")
    if info.HasField("groupName"):
        parts.append(f"group name {info.groupName}")
    if info.HasField("mode"):
        parts.append(f"mode {permission_text(info.mode)}")
    if info.HasField("limit"):
        parts.append(f"limit {info.limit}")
    replicated = info.HasField("defaultReplication")
    if replicated:
        parts.append(f"replication {int32(info.defaultReplication)}\n")
    text = " and ".join(parts)
    if max_ttl is not None:
        text += " replication " if replicated else " and " if parts else ""
        text += f"max time-to-live {max_ttl}"
    return f" to have {text}" if text else ""


@command(REMOVE, "Removes a pool with its directives.")
def remove_pool(filesystems: FileSystems, words: Words) -> None:
    name = pop_name(words, "You must specify a name when deleting a cache pool.")
    end_of(words, f"[-removePool {REMOVE}]", all_words=True)
    request = client_namenode.RemoveCachePoolRequestProto(poolName=name)
    change(default_hdfs(filesystems), "removeCachePool", request)
    print(f"Successfully removed cache pool {name}.")


@command(
    LIST,
    "Lists all pools, or one of them. Of pools that you may not read, only the name is shown.\n"
    "  -stats  with what their directives need, and how much of it is cached",
)
def list_pools(filesystems: FileSystems, words: Words) -> None:
    name = pop_optional_name(words)
    line = parse_by_name(LIST, words)
    with_use = STATS.name in line
    end_of(line.arguments, f"[-listPools {LIST}]", all_words=True)
    titles = ("NAME", "OWNER", "GROUP", "MODE", "LIMIT", "MAXTTL", "DEFAULT_REPLICATION")
    right = ("LIMIT", "MAXTTL", "DEFAULT_REPLICATION", *POOL_USE)
    table = TableListing(*titles, *(POOL_USE if with_use else ()), right=right)
    for entry in pools_of(default_hdfs(filesystems)):
        if name is None or entry.info.poolName == name:
            table.add(*_pool_cells(entry.info), *(_use_cells(entry.stats) if with_use else ()))
            if name is not None:
                break
    print(f"Found {table.row_count} result{'' if table.row_count == 1 else 's'}.")
    if table.row_count:
        print(table, end="")


def _pool_cells(info: client_namenode.CachePoolInfoProto) -> list[str]:
    """Returns the cells of a pool's row. Unknown numbers are `null`, and other unknown values are
    empty."""
    limit = "unlimited" if info.limit == UNLIMITED else str(info.limit)
    ttl_ms = info.maxRelativeExpiry
    return [
        info.poolName,
        info.ownerName,
        info.groupName,
        permission_text(info.mode) if info.HasField("mode") else "",
        limit if info.HasField("limit") else "null",
        ("never" if ttl_ms == NEVER_MS else duration_text(ttl_ms))
        if info.HasField("maxRelativeExpiry")
        else "",
        str(info.defaultReplication) if info.HasField("defaultReplication") else "null",
    ]


def _use_cells(stats: client_namenode.CachePoolStatsProto) -> list[str]:
    return [
        str(value)
        for value in (
            stats.bytesNeeded,
            stats.bytesCached,
            stats.bytesOverlimit,
            stats.filesNeeded,
            stats.filesCached,
        )
    ]
