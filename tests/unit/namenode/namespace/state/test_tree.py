"""tree: lookup by id and path, the directory cache; test_apply compares it with a model."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.errors import InvariantBroken
from hdfsd.base.ids import ROOT_INODE_ID, InodeId
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, NO_ROW, ROOT
from tests.support.sizes import SetSizes


def test_reads_by_id(world: Any) -> None:
    inode_id = world.write("/d/f", 10)
    ns = world.ns
    assert ns.has(inode_id)
    assert ns.path_of(inode_id) == "/d/f"
    assert [b.num_bytes for b in ns.blocks_of(inode_id)] == [10]
    assert ns.path_of(ROOT_INODE_ID) == "/"
    for gone in (InodeId(1), InodeId(16384), InodeId(10**15), InodeId(-5)):
        assert not ns.has(gone)
        with pytest.raises(KeyError):
            ns.path_of(gone)


def test_rows_and_pages_of_ids_are_given_back(world: Any) -> None:
    world.mkdir("/d")
    ns = world.ns
    rows = len(ns.ids)
    for round_number in range(3):
        for number in range(20):
            world.write(f"/d/{number}", *([5] * (number % 3)))
        world.do(mutate.delete, "/d", True)
        world.mkdir("/d")
        assert ns.inode_count == 2, round_number
    assert len(ns.ids) <= rows + 21
    ns.last_inode_id = InodeId(ns.last_inode_id + 100_000)
    world.mkdir("/far")
    assert (len(ns.index.pages), len(list(ns.index.runs()))) == (1, 2)
    world.do(mutate.delete, "/far", True)
    assert len(list(ns.index.runs())) == 1


def test_the_directory_cache_forgets_renamed_and_deleted_trees(world: Any) -> None:
    world.mkdir("/a/b/c")
    ns = world.ns
    c = ns.directory_row("/a/b/c")
    assert c != NO_ROW
    world.do(mutate.rename_old, "/a/b", "/a/x")
    assert ns.directory_row("/a/b/c") == ns.directory_row("/a/b") == NO_ROW
    assert ns.directory_row("/a/x/c") == c
    world.do(mutate.delete, "/a/x/c", False)
    assert ns.directory_row("/a/x/c") == NO_ROW
    world.mkdir("/a/x/c")
    assert ns.directory_row("/a/x/c") != NO_ROW


def test_the_directory_cache_is_bounded(world: Any, set_sizes: SetSizes) -> None:
    set_sizes(cached_directories=10)
    for number in range(50):
        world.mkdir(f"/d/{number}/e")
        assert world.ns.directory_row(f"/d/{number}/e") != NO_ROW
        assert len(world.ns._directories) <= 14
    assert world.ns.directory_row("/d/0/e") != NO_ROW


def test_a_deep_path_is_found_without_recursion(world: Any) -> None:
    path = "/d" * 1000
    world.mkdir(path)
    world.ns.forget_directories()
    row = world.ns.lookup(path)
    assert world.ns.path_of_row(row) == path


def test_two_children_of_one_name_stop_the_process(world: Any) -> None:
    world.mkdir("/a")
    world.mkdir("/b")
    with pytest.raises(InvariantBroken, match="two children"):
        world.ns.add_inode(ROOT, 30000, b"a", DIRECTORY, 0, (1, 1))
