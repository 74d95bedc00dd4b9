"""The table of a mount's inodes."""

from __future__ import annotations

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.tools.mount.inodes import ROOT, Inode, Inodes


def file(name: str, file_id: int) -> FileStatus:
    return FileStatus(
        f"/{name}", False, 0, 0o644, "u", "g", 0, 0, 3, 512, False, "", file_id=file_id
    )


NAMES = st.sampled_from("abc")
VERBS = st.sampled_from(["found", "listed", "move", "remove"])


@given(st.lists(st.tuples(VERBS, NAMES, st.integers(1, 3)), min_size=10))
def test_an_inode_stays_with_one_file_until_it_is_forgotten(
    steps: list[tuple[str, str, int]],
) -> None:
    table = Inodes()
    root, named, held = table[ROOT], {}, []
    for verb, name, number in steps:
        if verb == "remove":
            table.remove(root, name)
            named.pop(name, None)
        elif verb == "move" and name in named:
            table.move(named[name], root, target := "abc"[number - 1])
            named[target] = named.pop(name)
        elif verb != "move":
            inode = getattr(table, verb)(root, file(name, number))
            if name in named and (verb == "listed" or named[name].file_id == number):
                assert inode is named[name]
            else:
                assert inode.file_id == number
                assert inode.number not in [one.number for one in held]
            named[name] = inode
            held.append(inode)
        assert {one.name: one for one in held if one.is_named} == named
    for inode in held:
        assert table[inode.number] is inode
        table.release(inode)
    for inode in held:
        assert table.child(root, inode.name) is None
        with pytest.raises(OSError, match="forgotten"):
            table[inode.number]


def test_a_path_follows_its_directory() -> None:
    table = Inodes()
    directory = table.found(table[ROOT], replace(file("d", 1), is_directory=True))
    inode = table.found(directory, file("f", 2))
    table.move(directory, table[ROOT], "e")
    assert (table[ROOT].path, inode.path) == ("", "/e/f")


def test_noforget_keeps_an_inode_until_it_is_deleted() -> None:
    table = Inodes(keeps_named=True)
    table.release(inode := table.found(table[ROOT], file("f", 2)))
    assert table[inode.number] is inode
    table.remove(table[ROOT], "f")
    with pytest.raises(OSError, match="forgotten"):
        table[inode.number]


def test_each_thread_retries_an_open_at_most_once() -> None:
    inode = Inode(2, None, "f", 7, shown_length=10)
    assert not inode.needs_lookup(10, 1)
    assert not inode.needs_lookup(20, 0)
    answers = [inode.needs_lookup(20, thread) for thread in (1, 2, 1, 2, 1)]
    assert answers == [True, True, False, False, True]
