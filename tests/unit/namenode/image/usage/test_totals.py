"""The totals of every directory equal the NameNode's content summaries."""

from __future__ import annotations

import json
import random
from contextlib import suppress
from pathlib import Path

import numpy as np
import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.errors import CorruptData, FileNotFound, NotBuilt, PathIsNotDirectory
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.journal.editlog import ops
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.usage.report import report, tree_of
from hdfsd.namenode.namespace.state import usage as quota_usage
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from tests.soak.seeds import soak_after
from tests.support.random_features import FeatureWalk
from tests.support.random_snapshots import Walk
from tests.support.steps import finished
from tests.support.usage_images import Planted, check_totals, image_of, usage_of

GOLDEN = Path(__file__).resolve().parents[4] / "golden/data"
IMAGES = sorted(path for path in GOLDEN.glob("fsimage_*") if not path.suffix)


def check(data: bytes, ns: Namespace) -> None:
    check_totals(usage_of(data), ns)


@pytest.mark.parametrize("seed", [*range(20), 346])
def test_random_trees_with_snapshots(seed: int) -> None:
    walk = Walk(seed)
    for _ in range(4):
        for _ in range(55):
            walk.step()
        check(image_of(walk.ns), walk.ns)


@pytest.mark.parametrize("seed", soak_after(range(10), 4))
def test_random_trees_with_striped_and_open_files(seed: int) -> None:
    walk = FeatureWalk(seed)
    state = walk.rig.state
    for _ in range(4):
        for _ in range(100):
            walk.step()
        finished(state.free_snapshot_states())
        check(image_of(state.namespace), state.namespace)


@pytest.mark.parametrize("seed", soak_after(range(10), 4))
def test_bytes_by_storage_type_are_those_that_quotas_count(seed: int) -> None:
    walk = FeatureWalk(seed, dfs__namenode__snapshot__max__limit="0")
    for _ in range(300):
        walk.step()
    ns = walk.rig.state.namespace
    usage = usage_of(image_of(ns))
    by_type = usage.by_storage_type()
    for directory in np.flatnonzero(usage.tree.is_current):
        row = ns.lookup(usage.path(directory))
        counted = quota_usage.types_at(ns, row, quota_usage.of_tree(ns, row))
        assert tuple(column[directory] for column in by_type) == counted


@pytest.mark.parametrize("path", IMAGES, ids=[path.name for path in IMAGES])
def test_hadoops_images(path: Path) -> None:
    ns = Namespace(Limits(), Permission("", "", 0), 0)
    load(path.read_bytes(), ns, path.name)
    check(path.read_bytes(), ns)


@pytest.mark.parametrize(
    "name", soak_after(["fsimage_snapshots", "fsimage_striped", "fsimage_plain"], 1)
)
def test_damage_never_raises_a_foreign_error(name: str) -> None:
    whole, dice = (GOLDEN / name).read_bytes(), random.Random(name)
    refused = 0
    for _ in range(300):
        data = bytearray(whole)
        data[dice.randrange(len(data))] = dice.randrange(256)
        refused += 1
        with suppress(CorruptData, NotBuilt):
            usage = usage_of(bytes(data))
            json.dumps([report(usage, usage.tree.root, 10), tree_of(usage, 10)])
            refused -= 1
    assert refused > 50


def test_only_a_present_directory_is_found() -> None:
    planted = Planted()
    planted.write("/d/gone/f", 1)
    planted.write("/d/file", 1)
    planted.snapshot("/d", "s")
    planted.delete("/d/gone")
    for path, error, cause in (
        ("/d/gone", FileNotFound, "the image has no directory /d/gone$"),
        ("/d/*", FileNotFound, "patterns are not expanded"),
        ("/d/file", PathIsNotDirectory, "is a file"),
        ("/d/.snapshot/s", PathIsNotDirectory, "is in a snapshot"),
    ):
        with pytest.raises(error, match=cause):
            planted.usage().find(path)


def test_an_open_group_counts_full_units_if_the_block_size_ends_within_a_cell() -> None:
    planted, block_size = Planted(), 3 << 19
    group, owner = Block(BlockId(-1 << 62), 0, GenStamp(1001)), ops.PermissionStatus("a", "b", 0)
    file = planted.ns.last_inode_id + 1, "/f", 1, 0, 0, block_size, (group,), owner
    planted.apply(ops.AddOp(*file, (), (), "c", "m", False, 0, 1))
    usage = planted.usage()
    assert usage.columns["disk_bytes"][usage.tree.root] == 9 * block_size
    check_totals(usage, planted.ns)
