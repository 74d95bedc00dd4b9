"""The cost of work on a namespace with many snapshots, counted in executed lines."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import pytest

from hdfsd.base.errors import SnapshotFault
from hdfsd.base.ids import Block, BlockId, GenStamp, TxId
from hdfsd.base.paths import ZONE_XATTR
from hdfsd.journal.editlog import ops
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.checks.permission import Principal
from hdfsd.namenode.namespace.checks.zones import XATTR_RAW, Zone, current_zones
from hdfsd.namenode.namespace.query.status import file_status, listing
from hdfsd.namenode.namespace.state.containing_snapshots import is_in_snapshot
from simulator.deletion_checks import tree_at
from tests.support.deep_trees import lines_of
from tests.support.random_snapshots import Walk
from tests.support.snapshot_tree import Tree

FEW, MANY = 10, 200
HEADER = ImageHeader(7, TxId(1))


def aged(count: int) -> Tree:
    """Returns a tree with so many snapshots of the zone /d, and as many snapshottable homes. Each
    snapshot has a file that was deleted after it, and another one that was renamed."""
    tree = Tree("/d", "/d/old", "/home")
    tree.ns.limits = replace(tree.ns.limits, list_limit=2)
    zone = Zone(suite=2, cryptoProtocolVersion=2, keyName="key").SerializeToString()
    apply(tree.ns, ops.SetXAttrOp("/d", (ops.XAttr(XATTR_RAW, ZONE_XATTR, zone),)))
    apply(tree.ns, ops.AllowSnapshotOp("/d"))
    for number in range(count):
        tree.mkdir(f"/home/{number}")
        apply(tree.ns, ops.AllowSnapshotOp(f"/home/{number}"))
        tree.create("/d/deleted")
        tree.create("/d/renamed")
        apply(tree.ns, ops.CreateSnapshotOp("/d", f"s{number}", 1))
        tree.delete("/d/deleted")
        tree.move("/d/renamed", f"/d/f{number}")
    tree.move("/d/old", "/d/moved")
    tree.create("/d/recent")
    apply(tree.ns, ops.CreateSnapshotOp("/d", "last", 1))
    return tree


WORKS: dict[str, Callable[[Tree], object]] = {
    "create in a renamed directory": lambda tree: tree.create("/d/moved/f", block(1)),
    "rename": lambda tree: tree.move("/d/recent", "/d/other"),
    "delete a directory": lambda tree: tree.delete("/d/moved"),
    "delete a snapshot": lambda tree: apply(tree.ns, ops.DeleteSnapshotOp("/d", "s0", 1)),
    "read a snapshot": lambda tree: file_status(tree.ns, None, "/d/.snapshot/last/recent"),
    "list snapshots": lambda tree: listing(tree.ns, Principal("alice"), "/d/.snapshot", b"s1"),
    "list zones": lambda tree: current_zones(tree.ns),
}


def block(length: int, number: int = 1) -> Block:
    return Block(BlockId(number), length, GenStamp(length))


@pytest.mark.parametrize("work", WORKS)
def test_a_call_costs_the_same_with_many_snapshots(work: str) -> None:
    assert lines_of(WORKS[work], aged(MANY)) < 1.5 * lines_of(WORKS[work], aged(FEW))


def test_a_small_tree_with_a_snapshot_is_protected_among_many_snapshottable_ones() -> None:
    tree = aged(FEW)
    tree.mkdir("/above")
    tree.mkdir("/above/kept")
    tree.snapshot("/above/kept")
    with pytest.raises(SnapshotFault, match="/above/kept is snapshottable"):
        mutate.delete(tree.ns, mutate.RequestInfo(Principal("alice"), 1), "/above", True)


def test_the_cost_of_loading_is_proportional_to_the_snapshots() -> None:
    def cost_of_each(count: int) -> float:
        image = b"".join(save(aged(count).ns, HEADER))
        return lines_of(load, image, Tree().ns, "image") / count

    assert cost_of_each(MANY) < 1.2 * cost_of_each(FEW)


def test_a_step_frees_fewer_files_if_they_have_many_versions() -> None:
    tree, files = Tree("/d"), 40
    tree.ns.limits = replace(tree.ns.limits, deletion_step=8 * (files + 5))
    for number in range(1, files + 1):
        tree.create(f"/d/{number}", block(1, number))
    apply(tree.ns, ops.AllowSnapshotOp("/d"))
    for length in range(2, 18):
        apply(tree.ns, ops.CreateSnapshotOp("/d", f"s{length}", 1))
        for number in range(1, files + 1):
            tree.append(f"/d/{number}", block(length, number))
    apply(tree.ns, ops.DeleteSnapshotOp("/d", "s2", 1))
    assert files / 2 < len(tree.ns.snapshots.rows_by_snapshot[0]) < files


@pytest.mark.parametrize("seed", range(3))
def test_a_row_is_in_exactly_the_snapshots_whose_trees_have_it(seed: int) -> None:
    walk = Walk(seed)
    for _ in range(400):
        walk.step()
    ns = walk.ns
    rows = {*ns.rows_by_id(), *ns.snapshots.versions}
    for root, record in ns.snapshots.snapshottable():
        for one in record.snapshots:
            found = {row for row in rows if is_in_snapshot(ns, row, one.snapshot_id)}
            assert found == {row for row, _ in tree_at(ns, root, one.snapshot_id)}
