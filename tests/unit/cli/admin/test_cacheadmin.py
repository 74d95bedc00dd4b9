"""`hdfsd cacheadmin`: requests, output and exit codes of Hadoop's CacheAdmin."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest

from hdfsd.base.errors import IllegalArgument, InvalidRequest
from hdfsd.base.java.formats import iso_date_text
from hdfsd.cli.admin.cacheadmin import COMMANDS, main
from hdfsd.protocol.wire.messages import client_namenode
from tests.support.fakes.daemon_calls import ONE, DaemonCalls, daemon_calls

Capture = pytest.CaptureFixture[str]
c = client_namenode
NEVER = ((1 << 63) - 1) // 4


def directive(number: int, path: str, expires: int) -> client_namenode.CacheDirectiveEntryProto:
    return c.CacheDirectiveEntryProto(
        info=c.CacheDirectiveInfoProto(
            id=number,
            path=path,
            replication=2,
            pool="p",
            expiration=c.CacheDirectiveInfoExpirationProto(millis=expires, isRelative=False),
        ),
        stats=c.CacheDirectiveStatsProto(
            bytesNeeded=20, bytesCached=10, filesNeeded=1, filesCached=0, hasExpired=False
        ),
    )


@pytest.fixture
def calls(monkeypatch: pytest.MonkeyPatch) -> Iterator[DaemonCalls]:
    with daemon_calls(monkeypatch) as found:
        found.answers["addCacheDirective"] = c.AddCacheDirectiveResponseProto(id=7)
        for method in ("modifyCacheDirective", "removeCacheDirective"):
            found.answers[method] = object()
        for method in ("addCachePool", "modifyCachePool", "removeCachePool"):
            found.answers[method] = object()
        found.answers["listCacheDirectives"] = [
            c.ListCacheDirectivesResponseProto(elements=[directive(1, "/a", 0)], hasMore=True),
            c.ListCacheDirectivesResponseProto(
                elements=[directive(12, "/long/name", NEVER)], hasMore=False
            ),
        ]
        yield found


def run(words: str) -> int:
    return main([*ONE, *words.split()])


def last(calls: DaemonCalls) -> Any:
    return calls.asked[-1][2]


def test_a_directive_is_added(calls: DaemonCalls, capsys: Capture) -> None:
    assert run("-addDirective -path /d -pool p -force -replication 3 -ttl 2h") == 0
    info = c.CacheDirectiveInfoProto(
        path="/d",
        pool="p",
        replication=3,
        expiration=c.CacheDirectiveInfoExpirationProto(millis=7_200_000, isRelative=True),
    )
    assert last(calls) == c.AddCacheDirectiveRequestProto(info=info, cacheFlags=1)
    assert run("-addDirective -path d -pool p") == 0
    info = c.CacheDirectiveInfoProto(path="/user/root/d", pool="p")
    assert last(calls) == c.AddCacheDirectiveRequestProto(info=info, cacheFlags=0)
    assert capsys.readouterr().out == "Added cache directive 7\n" * 2


def test_a_directive_is_changed_and_removed(calls: DaemonCalls, capsys: Capture) -> None:
    assert run("-modifyDirective -id 7 -pool q -ttl never") == 0
    info = c.CacheDirectiveInfoProto(
        id=7,
        pool="q",
        expiration=c.CacheDirectiveInfoExpirationProto(millis=NEVER, isRelative=True),
    )
    assert last(calls) == c.ModifyCacheDirectiveRequestProto(info=info, cacheFlags=0)
    assert run("-removeDirective 7") == 0
    assert last(calls) == c.RemoveCacheDirectiveRequestProto(id=7)
    assert capsys.readouterr().out == "Modified cache directive 7\nRemoved cached directive 7\n"


def test_the_list_of_directives(calls: DaemonCalls, capsys: Capture) -> None:
    assert run("-listDirectives") == 0
    assert [request.prevId for _, _, request in calls.asked] == [0, 1]  # type: ignore[attr-defined]
    assert capsys.readouterr().out == (
        "Found 2 entries\n"
        " ID POOL   REPL EXPIRY                    PATH       \n"
        f"  1 p         2 {iso_date_text(0)}  /a         \n"
        " 12 p         2 never                     /long/name \n"
    )


def test_statistics_and_filters(calls: DaemonCalls, capsys: Capture) -> None:
    calls.answers["listCacheDirectives"] = calls.answers["listCacheDirectives"][1:]
    assert run("-listDirectives -stats -path /long/name -pool p -id 12") == 0
    assert last(calls).filter == c.CacheDirectiveInfoProto(id=12, path="/long/name", pool="p")
    title, row = capsys.readouterr().out.splitlines()[1:]
    assert title.split()[5:] == ["BYTES_NEEDED", "BYTES_CACHED", "FILES_NEEDED", "FILES_CACHED"]
    assert row.split()[5:] == ["20", "10", "1", "0"]


def test_all_directives_of_a_path_are_removed(calls: DaemonCalls, capsys: Capture) -> None:
    calls.answers["removeCacheDirective"] = [object(), InvalidRequest("No directive with ID 12")]
    assert run("-removeDirectives -path /a") == 2
    found = capsys.readouterr()
    assert found.out == "Removed cache directive 1\n"
    assert found.err == "InvalidRequestException: No directive with ID 12\n"


def test_a_pool_is_added(calls: DaemonCalls, capsys: Capture) -> None:
    assert run("-addPool p -owner o -group g -mode 0700 -limit 5 -maxTtl 1d") == 0
    info = c.CachePoolInfoProto(
        poolName="p",
        ownerName="o",
        groupName="g",
        mode=0o700,
        limit=5,
        maxRelativeExpiry=86_400_000,
    )
    assert last(calls) == c.AddCachePoolRequestProto(info=info)
    assert run("-addPool q") == 0
    assert last(calls) == c.AddCachePoolRequestProto(info=c.CachePoolInfoProto(poolName="q"))
    assert capsys.readouterr().out == (
        "Successfully added cache pool p.\nSuccessfully added cache pool q.\n"
    )


def test_the_changes_of_a_pool_are_listed_as_by_hadoop(calls: DaemonCalls, capsys: Capture) -> None:
    calls.answers["listCachePools"] = c.ListCachePoolsResponseProto(hasMore=False)
    assert run("-modifyPool p -owner o -mode 750 -limit unlimited -maxTtl 1m") == 0
    assert run("-modifyPool p -group g -defaultReplication 2 -maxTtl never") == 0
    assert run("-removePool p") == 0
    assert capsys.readouterr().out == (
        "Successfully modified cache pool p to have owner name o and mode rwxr-x---"
        f" and limit {(1 << 63) - 1} and max time-to-live 1m\n"
        "Successfully modified cache pool p to have group name g and replication 2\n"
        " replication max time-to-live never\n"
        "Successfully removed cache pool p.\n"
    )


def test_the_list_of_pools(calls: DaemonCalls, capsys: Capture) -> None:
    stats = c.CachePoolStatsProto(
        bytesNeeded=9, bytesCached=4, bytesOverlimit=2, filesNeeded=3, filesCached=1
    )
    known = c.CachePoolInfoProto(
        poolName="b",
        ownerName="o",
        groupName="g",
        mode=0o755,
        limit=7,
        maxRelativeExpiry=90_061_001,
        defaultReplication=1,
    )
    entries = [
        c.CachePoolEntryProto(info=c.CachePoolInfoProto(poolName="a"), stats=stats),
        c.CachePoolEntryProto(info=known, stats=stats),
    ]
    calls.answers["listCachePools"] = c.ListCachePoolsResponseProto(entries=entries, hasMore=False)
    assert run("-listPools") == 0
    assert run("-listPools -stats b") == 0
    assert run("-listPools c") == 0
    assert capsys.readouterr().out == (
        "Found 2 results.\n"
        "NAME  OWNER  GROUP  MODE        LIMIT            MAXTTL  DEFAULT_REPLICATION\n"
        "a                                null                                   null\n"
        "b     o      g      rwxr-xr-x       7  001:01:01:01.001                    1\n"
        "Found 1 result.\n"
        "NAME  OWNER  GROUP  MODE        LIMIT            MAXTTL  DEFAULT_REPLICATION"
        "  BYTES_NEEDED  BYTES_CACHED  BYTES_OVERLIMIT  FILES_NEEDED  FILES_CACHED\n"
        "b     o      g      rwxr-xr-x       7  001:01:01:01.001                    1"
        "             9             4                2             3             1\n"
        "Found 0 results.\n"
    )


@pytest.mark.parametrize(
    ("words", "code", "complaint"),
    [
        ("-addDirective -pool p", 1, "You must specify a path with -path."),
        ("-addDirective -path /d", 1, "You must specify a pool name with -pool."),
        ("-addDirective -path /d -pool p x", 1, "Can't understand argument: x"),
        (
            "-addDirective -path /d -pool p -ttl 5x",
            1,
            "Error while parsing ttl value: Unable to parse relative time value of 5x: unknown"
            " time unit x",
        ),
        (
            "-addDirective -path /d -pool p -replication x",
            255,
            'NumberFormatException: For input string: "x"',
        ),
        (
            "-addDirective -path /d -pool p -replication 40000",
            255,
            'NumberFormatException: Value out of range. Value:"40000" Radix:10',
        ),
        ("-addDirective -path", 255, "IllegalArgumentException: option -path requires 1 argument."),
        ("-modifyDirective -path /d", 1, "You must specify a directive ID with -id."),
        ("-modifyDirective -id 1", 1, "No modifications were specified."),
        ("-removeDirective", 1, "You must specify a directive ID to remove."),
        ("-removeDirective x", 1, "Invalid directive ID x: expected a numeric value."),
        ("-removeDirective 0", 1, "Invalid directive ID 0: ids must be greater than 0."),
        ("-addPool", 1, "You must specify a name when creating a cache pool."),
        ("-addPool p x y", 1, "Can't understand arguments: x y"),
        (
            "-addPool p -mode 9",
            255,
            'NumberFormatException: For input string: "9" under radix 8',
        ),
        (
            "-modifyPool p",
            1,
            "You must specify at least one attribute to change in the cache pool.",
        ),
        ("-removePool", 1, "You must specify a name when deleting a cache pool."),
        ("addPool", 1, "Can't understand command 'addPool'"),
    ],
)
def test_wrong_use(
    calls: DaemonCalls, capsys: Capture, words: str, code: int, complaint: str
) -> None:
    assert run(words) == code
    assert capsys.readouterr().err.splitlines()[0] == complaint
    assert not calls.asked


def test_refusals_have_hadoops_classes(calls: DaemonCalls, capsys: Capture) -> None:
    calls.answers["addCachePool"] = InvalidRequest("Cache pool p already exists.\n\tat x")
    assert run("-addPool p") == 2
    calls.answers["addCachePool"] = IllegalArgument("Out of range")
    assert run("-addPool p") == 2
    assert capsys.readouterr().err == (
        "InvalidRequestException: Cache pool p already exists.\nRemoteException: Out of range\n"
    )


def test_help_names_every_command(calls: DaemonCalls, capsys: Capture) -> None:
    assert main([*ONE]) == 1
    usage = capsys.readouterr().err
    assert all(f"[{name} " in usage for name in COMMANDS)
    assert run("-help addPool") == 0
    assert "-maxTtl" in capsys.readouterr().err


@pytest.mark.parametrize("name", COMMANDS)
def test_every_declared_option_is_parsed(name: str, calls: DaemonCalls, capsys: Capture) -> None:
    calls.answers["listCacheDirectives"] = c.ListCacheDirectivesResponseProto(hasMore=False)
    calls.answers["listCachePools"] = c.ListCachePoolsResponseProto(hasMore=False)
    syntax = COMMANDS[name].syntax
    words = ["1"] * len(syntax.arguments)
    for option in syntax.options.values():
        value = "1d" if "ttl" in option.name.lower() else "1"
        words += [option.name, *[value] * len(option.values)]
    assert (main([*ONE, name, *words]), capsys.readouterr().err) == (0, "")
