"""Adapter. `hdfsd cacheadmin`: the directives that keep files in memory."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from functools import partial

from hdfsd.base.command_parser import Types, parse_by_name
from hdfsd.base.command_syntax import PATH, Argument, Option, Syntax
from hdfsd.base.java.formats import iso_date_text
from hdfsd.cli.admin.cacheadmin_command import (
    NEVER_MS,
    REPLICATION,
    STATS,
    Misuse,
    NotANumber,
    Refused,
    Words,
    change,
    command,
    end_of,
    java_number,
    needed,
    path_of,
    pop_name,
    replication_of,
    time_of,
)
from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.tools.console.admin_helper import REFUSED
from hdfsd.tools.console.daemon_calls import default_hdfs
from hdfsd.tools.console.paths_and_commands import absolute
from hdfsd.tools.console.table_listing import TableListing

USE = ("BYTES_NEEDED", "BYTES_CACHED", "FILES_NEEDED", "FILES_CACHED")
FORCE = Option("-force")
TTL = Option("-ttl", Argument("<time-to-live>"))
ID = Option("-id", Argument("<id>"))
CACHED = Option("-path", PATH)
POOL = Option("-pool", Argument("<pool-name>"))
ADD = Syntax(CACHED.as_required(), POOL.as_required(), FORCE, REPLICATION, TTL)
MODIFY = Syntax(ID.as_required(), CACHED, FORCE, REPLICATION, POOL, TTL)
LIST = Syntax(STATS, CACHED, Option(POOL.name, Argument("<pool>")), ID)
REMOVE, REMOVE_ALL = Syntax(*ID.values), Syntax(CACHED.as_required())
TYPES: Types = {REPLICATION.name: replication_of, TTL.name: partial(time_of, "ttl")}


def directives_of(
    filesystem: HdfsFileSystem, wanted: client_namenode.CacheDirectiveInfoProto
) -> Iterator[client_namenode.CacheDirectiveEntryProto]:
    last_id, has_more = 0, True
    while has_more:
        request = client_namenode.ListCacheDirectivesRequestProto(prevId=last_id, filter=wanted)
        answer = filesystem.call_active("listCacheDirectives", request)
        yield from answer.elements
        has_more = answer.hasMore and bool(answer.elements)
        last_id = answer.elements[-1].info.id if answer.elements else 0


def _set_expiration(info: client_namenode.CacheDirectiveInfoProto, ttl_ms: int | None) -> None:
    if ttl_ms is not None:
        info.expiration.millis, info.expiration.isRelative = ttl_ms, True


@command(
    ADD,
    "Keeps a file, or the files in a directory, in the memory of DataNodes.\n"
    "  -force  even if the pool's limit is exceeded\n"
    "  -ttl    for this time, such as 30m, 4h or 2d; by default as long as the pool allows",
)
def add_directive(filesystems: FileSystems, words: Words) -> None:
    line = parse_by_name(ADD, words, TYPES)
    text = needed(line, CACHED, "You must specify a path with -path.")
    pool = needed(line, POOL, "You must specify a pool name with -pool.")
    force = FORCE.name in line
    info = client_namenode.CacheDirectiveInfoProto(
        pool=pool, replication=line.get(REPLICATION.name)
    )
    _set_expiration(info, line.get(TTL.name))
    end_of(line.arguments)
    filesystem, info.path = path_of(filesystems, text)
    request = client_namenode.AddCacheDirectiveRequestProto(
        info=info, cacheFlags=client_namenode.FORCE * force
    )
    print(f"Added cache directive {change(filesystem, 'addCacheDirective', request).id}")


@command(MODIFY, "Changes what is given. The options are those of -addDirective.")
def modify_directive(filesystems: FileSystems, words: Words) -> None:
    line = parse_by_name(MODIFY, words, TYPES)
    number = needed(line, ID, "You must specify a directive ID with -id.")
    info = client_namenode.CacheDirectiveInfoProto(id=java_number(number, 64))
    text = line.get(CACHED.name)
    force = FORCE.name in line
    replication = line.get(REPLICATION.name)
    pool = line.get(POOL.name)
    ttl_ms = line.get(TTL.name)
    end_of(line.arguments, f"[-modifyDirective {MODIFY}]")
    if text is None and replication is None and pool is None and ttl_ms is None:
        raise Misuse("No modifications were specified.")
    filesystem = default_hdfs(filesystems)
    if text is not None:
        info.path = absolute(filesystem, text)
    if replication is not None:
        info.replication = replication
    if pool is not None:
        info.pool = pool
    _set_expiration(info, ttl_ms)
    request = client_namenode.ModifyCacheDirectiveRequestProto(
        info=info, cacheFlags=client_namenode.FORCE * force
    )
    change(filesystem, "modifyCacheDirective", request)
    print(f"Modified cache directive {number}")


@command(
    LIST,
    "Lists the directives of all pools that you may read.\n"
    "  -stats  with what they need, and how much of it is cached",
)
def list_directives(filesystems: FileSystems, words: Words) -> None:
    filesystem = default_hdfs(filesystems)
    line = parse_by_name(
        Syntax(CACHED, POOL, STATS, ID), words, {ID.name: partial(java_number, bits=64)}
    )
    path, pool = line.get(CACHED.name), line.get(POOL.name)
    with_use = STATS.name in line
    wanted = client_namenode.CacheDirectiveInfoProto(
        path=None if path is None else absolute(filesystem, path),
        pool=pool,
        id=line.get(ID.name),
    )
    end_of(line.arguments)
    titles = ("ID", "POOL", "REPL", "EXPIRY", "PATH", *(USE if with_use else ()))
    table = TableListing(*titles, right=("ID", "REPL", *USE))
    for entry in directives_of(filesystem, wanted):
        info, stats = entry.info, entry.stats
        # An expiry beyond half of NEVER_MS is so distant that it can only mean "never".
        expires = info.expiration.millis
        expiry = "never" if expires > NEVER_MS // 2 else iso_date_text(expires)
        use = (stats.bytesNeeded, stats.bytesCached, stats.filesNeeded, stats.filesCached)
        row = (info.id, info.pool, info.replication, expiry, info.path, *(use if with_use else ()))
        table.add(*map(str, row))
    print(f"Found {table.row_count} entr{'y' if table.row_count == 1 else 'ies'}")
    if table.row_count:
        print(table, end="")


@command(REMOVE, "Removes a directive. -listDirectives shows its id.")
def remove_directive(filesystems: FileSystems, words: Words) -> None:
    text = pop_name(words, "You must specify a directive ID to remove.")
    try:
        number = java_number(text, 64)
    except NotANumber:
        raise Misuse(f"Invalid directive ID {text}: expected a numeric value.") from None
    if number <= 0:
        raise Misuse(f"Invalid directive ID {number}: ids must be greater than 0.")
    end_of(words, f"[-removeDirective {REMOVE}]")
    request = client_namenode.RemoveCacheDirectiveRequestProto(id=number)
    change(default_hdfs(filesystems), "removeCacheDirective", request)
    print(f"Removed cached directive {number}")


@command(REMOVE_ALL, "Removes all directives for this path.")
def remove_directives(filesystems: FileSystems, words: Words) -> int | None:
    line = parse_by_name(REMOVE_ALL, words)
    text = needed(line, CACHED, "You must specify a path with -path.")
    end_of(line.arguments, f"[-removeDirectives {REMOVE_ALL}]")
    filesystem, path = path_of(filesystems, text)
    failed = False
    for entry in list(
        directives_of(filesystem, client_namenode.CacheDirectiveInfoProto(path=path))
    ):
        request = client_namenode.RemoveCacheDirectiveRequestProto(id=entry.info.id)
        try:
            change(filesystem, "removeCacheDirective", request)
        except Refused as error:
            print(error, file=sys.stderr)
            failed = True
        else:
            print(f"Removed cache directive {entry.info.id}")
    if failed:
        return REFUSED
    print(f"Removed every cache directive with path {text}")
    return None
