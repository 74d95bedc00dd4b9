"""snapshot_changes: searches that begin at a name, and directories that change in a pause."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.errors import SnapshotFault
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.mutate import snapshots as mutate_snapshots
from hdfsd.namenode.namespace.query.snapshot_changes import Child, Pair, Search
from hdfsd.namenode.namespace.query.snapshot_diff import start_comparison
from tests.support.steps import finished


@pytest.fixture
def world(new_world: Any) -> Any:
    """/d has the directories 10 to 39, and so has its snapshot."""
    made = new_world(Limits(summary_step=4, block_size_min=1))
    for number in range(10, 40):
        made.mkdir(f"/d/{number}")
    made.do(mutate_snapshots.allow, "/d")
    made.do(mutate_snapshots.create, "/d", "s")
    return made


def search_of(world: Any) -> Search:
    asked = finished(start_comparison(world.ns, None, "/d", "s", ""))
    assert asked is not None
    return Search(world.ns, asked)


def top_of(search: Search) -> Pair:
    return next(filter(None, search.changed()))


def names(children: Iterable[Child | None]) -> list[str]:
    return [child.name.decode() for child in children if child is not None]


def test_created_and_deleted_children_from_a_name_on(world: Any) -> None:
    for name in ("12", "20", "39"):
        world.do(mutate.delete, f"/d/{name}", True)
    for name in ("é", "0", "20", "200", "201", "202", "203", "204", "z"):
        world.mkdir(f"/d/{name}")
    search = search_of(world)
    top = top_of(search)
    assert names(search.created(top)) == ["é", "0", "20", "200", "201", "202", "203", "204", "z"]
    assert names(search.created(top, b"204")) == ["204", "z"]
    assert names(search.deleted(top)) == ["12", "20", "39"]
    assert names(search.deleted(top, b"13")) == ["20", "39"]


def test_changed_inodes_from_a_path_on(world: Any) -> None:
    for name in ("11", "25", "38"):
        world.do(mutate.set_permission, f"/d/{name}", 0o700)
    found = search_of(world).changed((b"25",))
    assert [pair.path for pair in found if pair is not None] == [(b"25",), (b"38",)]


def test_a_child_that_is_added_in_a_pause_makes_no_other_one_look_new(world: Any) -> None:
    world.mkdir("/d/z")
    search = search_of(world)
    created = search.created(top_of(search))
    assert next(created) is None
    world.mkdir("/d/0")
    assert names(created) == ["z"]


def test_the_snapshot_is_deleted_in_a_pause(world: Any) -> None:
    found = search_of(world).changed()
    assert next(found) is None
    world.do(mutate_snapshots.delete, "/d", "s")
    with pytest.raises(SnapshotFault, match="it was deleted while it was compared"):
        list(found)


def test_a_search_between_snapshots_skips_unchanged_trees(world: Any) -> None:
    def steps_with(name: str) -> list[tuple[bytes, ...] | None]:
        world.do(mutate_snapshots.create, "/d", f"{name}-before")
        world.mkdir(f"/d/11/{name}")
        world.do(mutate_snapshots.create, "/d", name)
        asked = finished(start_comparison(world.ns, None, "/d", f"{name}-before", name))
        return [pair and pair.path for pair in Search(world.ns, asked).changed()]

    few = steps_with("a")
    for number in range(100):
        world.mkdir(f"/d/25/{number}")
    assert steps_with("b") == few
    assert list(filter(None, few)) == [(b"11",)]
