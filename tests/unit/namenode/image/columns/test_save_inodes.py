"""Inodes that are encoded from columns have the same bytes as single ones."""

from __future__ import annotations

from pathlib import Path
from random import Random

import numpy as np
import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.ids import TxId
from hdfsd.journal.editlog.ops import ACL_GROUP, ACL_USER, AclEntry
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.state.inode_columns import block_counts
from hdfsd.namenode.namespace.state.tables.file_blocks import MANY_BLOCKS
from hdfsd.namenode.namespace.state.tables.inode import ROOT, Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from tests.support.random_snapshots import Walk
from tests.support.sizes import SetSizes

IMAGES = Path(__file__).parents[4] / "golden/data"


def both(set_sizes: SetSizes, namespace: Namespace) -> tuple[bytes, bytes]:
    images = []
    for limit in (0, 1 << 60):
        set_sizes(columns_from=limit)
        images.append(b"".join(save(namespace, ImageHeader(7, TxId(55)))))
    return images[0], images[1]


@pytest.mark.parametrize("seed", range(8))
def test_random_trees_with_snapshots(seed: int, set_sizes: SetSizes) -> None:
    walk = Walk(seed)
    for _ in range(80):
        walk.step()
    columns, single = both(set_sizes, walk.ns)
    assert columns == single


@pytest.mark.parametrize("size", [-(1 << 40), -2048, 1 << 40])
def test_the_totals_of_a_directory_are_not_taken_for_blocks(size: int, set_sizes: SetSizes) -> None:
    """The extension subtracts a deletion from the columns at once, while an earlier addition may
    still be pending. The number of inodes can then equal the marker of a file with many blocks."""
    walk = Walk(0)
    for _ in range(20):
        walk.step()
    totals = walk.ns.totals
    totals.update()
    inodes, size = totals.inodes[ROOT] - MANY_BLOCKS, totals.size[ROOT] - size
    totals.add(ROOT, inodes, size)
    totals.add_alone(ROOT, -inodes, -size, 0, ())
    assert block_counts(walk.ns, np.array([ROOT])).tolist() == [0]
    columns, single = both(set_sizes, walk.ns)
    assert columns == single


def random_acl(chance: Random) -> tuple[AclEntry, ...]:
    return tuple(
        AclEntry(chance.choice((ACL_USER, ACL_GROUP)), 0, 5, f"name{chance.randrange(200)}")
        for _ in range(chance.choice((1, 2, 3, 31, 64)))
    )


@pytest.mark.parametrize("seed", range(8))
def test_random_acls_are_saved_and_loaded(seed: int, set_sizes: SetSizes) -> None:
    walk, chance = Walk(seed), Random(seed)
    for _ in range(80):
        walk.step()
    shared = [random_acl(chance) for _ in range(3)]
    for row in walk.ns.rows_by_id():
        if entries := chance.choice([(), random_acl(chance), *shared]):
            walk.ns.acls[row] = entries
    columns, single = both(set_sizes, walk.ns)
    assert columns == single
    loaded = []
    for limit in (0, 1 << 60):
        set_sizes(columns_from=limit)
        ns = Namespace(Limits(), Permission("nobody", "nogroup", 0), 0)
        load(single, ns, "image")
        loaded.append({ns.ids[row]: ns.acls.get(row) for row in ns.rows_by_id()})
    assert any(loaded[0].values())
    assert loaded[0] == loaded[1]


@pytest.mark.parametrize("name", ["fsimage_plain", "fsimage_compressed"])
def test_owners_and_attributes_of_a_real_image(name: str, set_sizes: SetSizes) -> None:
    namespace = Namespace(Limits(), Permission("nobody", "nogroup", 0), 0)
    load((IMAGES / name).read_bytes(), namespace, name)
    columns, single = both(set_sizes, namespace)
    assert columns == single
