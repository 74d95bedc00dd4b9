"""A deletion that arrives while the cleanup of an earlier one still waits."""

from __future__ import annotations

from collections.abc import Callable
from itertools import count
from typing import Any

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.config.sizes import OFF, Sizes
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.apply import free_next
from hdfsd.namenode.namespace.mutate import snapshots
from hdfsd.namenode.namespace.state import removal


def wide(world: Any) -> None:
    for number in range(12):
        world.mkdir(f"/project/data/{number}")


def deep(world: Any) -> None:
    world.mkdir("/project/data" + "/d" * 12)


def grown_at_the_top(world: Any) -> None:
    """Makes a chain in which each directory has a higher row than its child."""
    world.mkdir("/project/data")
    for _ in range(12):
        world.mkdir("/project/new")
        world.do(mutate.rename, "/project/data", "/project/new/d", overwrite=False)
        world.do(mutate.rename, "/project/new", "/project/data", overwrite=False)


@pytest.mark.parametrize("batch_from", [1, OFF])
@pytest.mark.parametrize("make_data", [wide, deep, grown_at_the_top])
def test_a_directory_is_deleted_at_any_point_of_its_snapshots_cleanup(
    new_world: Any, batch_from: int, make_data: Callable[[Any], None]
) -> None:
    sizes = Sizes(freeing_batch_from=batch_from, unused_directories_step=2)
    for steps in count():
        world = new_world(Limits(deletion_step=3, sizes=sizes))
        ns = world.ns
        make_data(world)
        world.do(snapshots.allow, "/project")
        world.do(snapshots.create, "/project", "daily")
        world.do(mutate.delete, "/project/data", True)
        while removal.is_waiting(ns):
            free_next(ns)
        for number in range(5):  # The table's last row is then a directory.
            world.mkdir(f"/elsewhere/{number}")
        world.do(snapshots.delete, "/project", "daily")
        for _ in range(steps):
            free_next(ns)
        was_waiting = removal.is_waiting(ns)
        world.do(mutate.delete, "/project", True)
        while removal.is_waiting(ns):
            free_next(ns)
        assert (ns.inode_count, ns.snapshots.deleted_children) == (7, {})
        world.check_counts()
        if not was_waiting:
            break
    assert steps > 2
