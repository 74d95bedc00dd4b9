"""The totals of a large namespace, counted from columns, are those of its single inodes."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.config.sizes import OFF
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.checks.resolve import resolve
from hdfsd.namenode.namespace.query import tree_counts
from hdfsd.namenode.namespace.state import usage
from hdfsd.namenode.namespace.state.settled_files import SettledFiles
from tests.support.random_snapshots import Walk
from tests.support.sizes import SetSizes
from tests.support.steps import finished
from tests.support.usage_from_scratch import check_usage
from tests.support.varied_files import VariedWalk


def test_sums_by_directory(world: Any) -> None:
    for name, length in (("/a/1", 5), ("/a/2", 7), ("/b/1", 1), ("/b/empty", 0)):
        world.write(name, length)
    files, rows = SettledFiles(world.ns), [world.ns.lookup(name) for name in ("/a", "/b")]
    world.ns.totals.update()
    assert files.reset_totals() == ([0, *rows], [])
    assert not list(files.add_bytes())
    assert [usage.below(world.ns, row)[:3] for row in rows] == [(2, 12, 36), (2, 1, 3)]


def test_policies_have_their_share(world: Any, set_sizes: SetSizes) -> None:
    for number, name in enumerate(("/x/y/1", "/x/y/2", "/x/3", "/z/4")):
        world.write(name, number + 1)
    world.do(mutate.set_storage_policy, "/x", "COLD")
    world.do(mutate.set_storage_policy, "/x/y/2", "ONE_SSD")
    set_sizes(columns_from=0)
    world.check_counts()


@pytest.mark.parametrize("seed", range(5))
def test_snapshots_have_their_share(seed: int, set_sizes: SetSizes) -> None:
    walk = Walk(seed)
    for _ in range(60):
        walk.step()
    set_sizes(columns_from=0)
    check_usage(walk.ns)


@pytest.mark.parametrize("seed", range(12))
def test_batches_count_like_single_files(seed: int, set_sizes: SetSizes) -> None:
    walk = VariedWalk(seed)

    def summary(path: str, batch_from: int) -> list[object]:
        set_sizes(counting_batch_from=batch_from)
        at = resolve(walk.ns, None, path, reading=True)
        parts = finished(tree_counts.count(walk.ns, None, at))
        return [getattr(counts, name) for counts in parts for name in counts.__slots__]

    for _ in range(5):
        for _ in range(30):
            walk.step()
        for path in ("/", *(f"{root}/.snapshot/{name}" for root, name in walk.snapshots)):
            assert summary(path, 1) == summary(path, OFF)
