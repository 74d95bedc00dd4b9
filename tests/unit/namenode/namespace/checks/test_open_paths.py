"""open_paths: an open file always has a path that its edits can hold."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.errors import IOFault
from hdfsd.base.ids import InodeId
from hdfsd.journal.editlog import codec, ops
from hdfsd.namenode.namespace import mutate

LIMIT = 65_535
PART = "/" + "x" * 7_000


def nested(new_world: Any, name: str = "f", others: int = 0) -> tuple[Any, InodeId]:
    """An open file whose path has 63,009 bytes between `/t` and its name, and other open files."""
    world = new_world(Limits(block_size_min=1, component_length_max=0))
    for number in range(others):
        world.open(f"/other{number}")
    inode_id = world.open(f"/t/{name}")
    for _ in range(9):
        world.mkdir("/new")
        world.do(mutate.rename_old, "/t", f"/new{PART}")
        world.do(mutate.rename_old, "/new", "/t")
    return world, inode_id


def close(world: Any, inode_id: InodeId) -> None:
    file = mutate.check_lease(world.ns, "/t", "c1", inode_id)
    world.do(mutate.close, file, None)
    codec.encode(world.applied[-1], 1)


@pytest.mark.parametrize("others", [0, 20])
@pytest.mark.parametrize(("name", "size"), [("f", 1), ("é", 2), ("\0", 2), ("😀", 6)])
def test_a_rename_may_lengthen_the_path_up_to_the_limit(
    new_world: Any, name: str, size: int, others: int
) -> None:
    world, inode_id = nested(new_world, name, others)
    longest = "/" + "t" * (LIMIT - 63_009 - 2 - size)
    for rename, options in (mutate.rename_old, {}), (mutate.rename, {"overwrite": False}):
        assert world.refusal(rename, "/t", f"{longest}t", **options) == (
            "IOException",
            "rename: Pathname too long.  A file below /t is open for writing, and its path would"
            " have 65536 bytes. Limit 65535 bytes until the file is closed.",
        )
    world.do(mutate.rename_old, "/t", longest)
    close(world, inode_id)
    world.do(mutate.rename_old, longest, f"{longest}t")
    assert mutate.touch(world.ns, 5, inode_id) == [], "reading the file must not fail"


def test_other_directories_are_renamed_freely(new_world: Any) -> None:
    world, _ = nested(new_world)
    for number in range(3):
        world.mkdir(f"/u/{number}")
    world.do(mutate.rename_old, "/u", PART)
    assert world.ns.lookup(f"{PART}/0") > 0


def test_a_file_from_older_edits_is_closed_after_a_rename_to_a_shorter_path(new_world: Any) -> None:
    world, inode_id = nested(new_world)
    world.apply([ops.RenameOldOp("/t", PART, 1)])
    with pytest.raises(IOFault, match="Rename one of its directories to a shorter path"):
        close(world, inode_id)
    with pytest.raises(IOFault, match="Rename one of its directories to a shorter path"):
        mutate.release_lease(world.ns, 1, inode_id, world.blocks)
    world.do(mutate.rename_old, PART, PART[:-1])
    world.do(mutate.rename_old, PART[:-1], "/t")
    close(world, inode_id)
