"""Entries of directories as JSON: equal to those that are made of a reply by RPC."""

from __future__ import annotations

import json

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.errors import AccessControl
from hdfsd.daemons.web.webhdfs.json_status import file_status
from hdfsd.daemons.web.webhdfs.listing_rows import ListingRows
from hdfsd.journal.editlog.ops import XATTR_USER, XAttr
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.checks.permission import Principal
from hdfsd.namenode.namespace.mutate import snapshots as mutate_snapshots
from hdfsd.namenode.namespace.query import status as query
from tests.unit.namenode.namespace.conftest import World

SUPERUSER = Principal("hdfs", frozenset({"supergroup"}), True)


def check(world: World, rows: ListingRows, path: str, after: bytes = b"") -> list[str]:
    """Compares a page; returns its names."""
    page = rows.page(SUPERUSER, path, after)
    expected = query.listing(world.ns, SUPERUSER, path, after)
    assert page is not None
    assert expected is not None
    found = [json.loads(row) for row in page.rows]
    assert found == [file_status(status) for status in expected.statuses]
    assert page.remaining == expected.remaining
    assert page.last == (expected.statuses[-1].path if found else b"")
    return [row["pathSuffix"] for row in found]


def test_the_same_as_by_rpc() -> None:
    world = World()
    rows = ListingRows(world.ns)
    world.mkdir("/d/full/x")
    world.mkdir('/d/%d "ö" 😀')
    world.write("/d/file", 7, 8)
    world.write("/d/small", 1, replication=1)
    world.open("/d/open")
    world.mkdir("/d/cold")
    world.do(mutate.set_storage_policy, "/d/cold", "COLD")
    world.mkdir("/d/shown")
    world.do(mutate_snapshots.allow, "/d/shown")
    world.do(mutate.set_owner, "/d/small", "100%s", 'a"b')
    world.do(mutate.set_xattr, "/d/file", XAttr(XATTR_USER, "k", b"v"), 1)
    assert len(check(world, rows, "/d")) == 7
    assert check(world, rows, "/") == ["d"]
    assert check(world, rows, "/d/cold") == []
    world.do(mutate.set_storage_policy, "/d", "WARM")
    world.do(mutate.set_permission, "/d/file", 0o1600)
    check(world, rows, "/d")


def test_pages() -> None:
    world = World(Limits(block_size_min=1, list_limit=2))
    for name in "abcde":
        world.mkdir(f"/d/{name}")
    rows = ListingRows(world.ns)
    assert check(world, rows, "/d") == ["a", "b"]
    assert check(world, rows, "/d", b"b") == ["c", "d"]
    assert check(world, rows, "/d", b"d") == ["e"]


def test_what_only_an_rpc_lists() -> None:
    world = World()
    world.write("/f", 1)
    rows = ListingRows(world.ns)
    for path in ("/f", "/none", "/.reserved"):
        assert rows.page(SUPERUSER, path, b"") is None
    assert rows.page(SUPERUSER, "/", b"/.reserved/.inodes/1") is None


def test_a_directory_that_the_caller_may_not_read() -> None:
    world = World()
    world.mkdir("/secret", 0o700)
    with pytest.raises(AccessControl, match="access=READ_EXECUTE"):
        ListingRows(world.ns).page(world.alice, "/secret", b"")
