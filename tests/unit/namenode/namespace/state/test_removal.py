"""Freeing deleted trees in steps, compared with a namespace that frees them at once: requests give
the same answers between the steps, and nothing is left in the end."""

from __future__ import annotations

from collections import Counter
from collections.abc import Generator, Iterator
from contextlib import contextmanager
from dataclasses import replace

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.config.sizes import OFF
from hdfsd.base.errors import FileNotFound, IOFault, NSQuotaExceeded
from hdfsd.base.ids import InodeId, TxId
from hdfsd.journal.editlog import ops
from hdfsd.namenode.image.save import ImageHeader, save
from hdfsd.namenode.namespace.apply import apply, free_next
from hdfsd.namenode.namespace.checks import quota
from hdfsd.namenode.namespace.mutate.names import check_object_limit
from hdfsd.namenode.namespace.query import status as query
from hdfsd.namenode.namespace.state import removal, usage
from hdfsd.namenode.namespace.state.snapshot_history import Freed
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW, ROOT, Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.namespace.state.usage import Use
from simulator.checkers import differences
from tests.soak.seeds import soak_after
from tests.support.random_snapshots import OWNER, Walk, apply_effects
from tests.support.sizes import draw_default_sizes
from tests.support.usage_from_scratch import check_usage, used_below

SSD, ALL_SSD = 1, 12
SEEDS = 25


class Twins(Walk):
    """The walk's namespace, and one that frees deleted trees in small steps at random times."""

    def __init__(self, seed: int) -> None:
        step = 1 + seed % 3
        owner = Permission("alice", "staff", 0o755)
        self.slow = Namespace(Limits(deletion_step=step), owner, 0)
        self.slow_held: dict[int, int] = {}
        super().__init__(seed)
        self.ns.limits = replace(self.ns.limits, deletion_step=OFF)
        self.pace = self.dice.choice((0.03, 0.3))
        self.snapshots_wanted = self.dice.choice((0.0, 0.2, 1.0))
        self.waited: Counter[str] = Counter()

    def apply(self, op: ops.EditOp) -> None:
        super().apply(op)
        apply_effects(apply(self.slow, op), self.slow_held)

    def step(self) -> None:
        if self.dice.random() < self.pace:
            apply_effects(free_next(self.slow), self.slow_held)
        if self.dice.random() < 0.1:
            self.step_quota()
        super().step()
        self.waited["trees"] += len(self.slow.detached)
        self.waited["trees that a snapshot shows"] += any(
            self.slow.parents[row] != NO_ROW for row in self.slow.detached
        )
        self.waited["deleted snapshots"] += len(self.slow.snapshots.deleted_snapshots)

    def step_snapshot(self) -> None:
        if self.dice.random() < self.snapshots_wanted:
            super().step_snapshot()

    def step_quota(self) -> None:
        path = self.draw(files=False, directories=True)
        if path is None:
            return
        self.apply(
            self.dice.choice(
                (
                    ops.SetQuotaOp(path, 1 << 40, 1 << 50),
                    ops.SetQuotaOp(path, -1, -1),
                    ops.SetQuotaByStorageTypeOp(path, SSD, 1 << 50),
                    ops.SetStoragePolicyOp(path, ALL_SSD),
                )
            )
        )

    @contextmanager
    def looking_at_the_slow_one(self) -> Iterator[None]:
        mine = self.ns, self.held
        self.ns, self.held = self.slow, self.slow_held
        try:
            yield
        finally:
            self.ns, self.held = mine

    def check_alike(self) -> None:
        assert not differences(self.ns, self.slow, "at once / in steps")
        with self.looking_at_the_slow_one():
            self.check_snapshots()
        current = {node.inode_id for _, node in self.model.walk()}
        for inode_id in range(ROOT + 1, self.ids + 1):
            assert self.slow.has(InodeId(inode_id)) == (inode_id in current)

    def check_nothing_is_left(self) -> None:
        ns, slow = self.ns, self.slow
        while removal.is_waiting(slow):
            apply_effects(free_next(slow), self.slow_held)
        assert not slow.removal_path
        with self.looking_at_the_slow_one():
            self.check()
        assert image(slow) == image(ns)
        assert used(slow) == used(ns)
        assert len(slow.leases) == len(ns.leases)
        assert len(slow.children.rows) == len(ns.children.rows)
        assert slow.blocks.used_capacity == ns.blocks.used_capacity
        for side in ("open_files", "directory_policies", "xattrs"):
            assert len(getattr(slow, side)) == len(getattr(ns, side)), side


def finish(ns: Namespace, freed: Freed) -> None:
    """Does all waiting work at once."""
    while removal.is_waiting(ns):
        removal.step(ns, freed)


def used(ns: Namespace) -> Counter[tuple[object, ...]]:
    """The usage below each present and past directory, by its place in the tree."""
    found: Counter[tuple[object, ...]] = Counter()
    for row, use in used_below(ns).items():
        place = []
        while row != NO_ROW:
            place.append((ns.ids[row], ns.names[row]))
            row = ns.parents[row]
        found[*place, use] += 1
    return found


def image(ns: Namespace) -> bytes:
    return b"".join(save(ns, ImageHeader(1, TxId(0))))


@pytest.mark.slow
@pytest.mark.parametrize("seed", soak_after(range(SEEDS), 2))
def test_freeing_in_steps_and_at_once_agree(seed: int) -> None:
    twins = Twins(seed)
    with twins.operations_in_failures():
        for _ in range(120):
            twins.step()
            twins.check_alike()
        twins.check_nothing_is_left()


@pytest.mark.soak
def test_something_waited_in_these_walks() -> None:
    waited: Counter[str] = Counter()
    for seed in range(SEEDS):
        draw_default_sizes(seed)
        twins = Twins(seed)
        for _ in range(120):
            twins.step()
        waited += twins.waited
    assert len(waited) == 3
    assert min(waited.values()) > 20, waited


# -- one big tree ----------------------------------------------------------------------------


def big_tree(files: int) -> Namespace:
    """`/q` has a quota and contains `/q/big`, which has open files."""
    ns = Namespace(Limits(deletion_step=2), Permission("alice", "staff", 0o755), 0)
    apply(ns, ops.MkdirOp(20_000, "/q", 1, 1, OWNER))
    apply(ns, ops.MkdirOp(20_001, "/q/big", 1, 1, OWNER))
    apply(ns, ops.SetQuotaOp("/q", files + 2, -1))
    for number in range(files):
        name = f"/q/big/f{number}"
        file = (20_002 + number, name, 1, 1, 1, 100, (), OWNER, (), (), "c", "m", False, 0, 0)
        apply(ns, ops.AddOp(*file))
    return ns


def test_deleted_trees_disappear_at_once_and_are_freed_later() -> None:
    ns = big_tree(10)
    apply(ns, ops.DeleteOp("/q/big", 2))
    assert ns.inode_count == 2 + 1 + 8
    assert ns.lookup("/q/big") == NO_ROW
    assert not any(ns.has(InodeId(20_001 + number)) for number in range(11))
    with pytest.raises(KeyError):
        ns.path_of(InodeId(20_002))
    assert [ns.ids[row] for row in ns.rows_by_id()] == [16_385, 20_000]
    for left in range(10, 1, -1):
        assert ns.inode_count == left + 1
        removal.step(ns, Freed(), 1)
    assert not ns.detached
    assert len(ns.leases) == 0


def test_a_quota_is_free_at_once() -> None:
    ns = big_tree(10)
    directory = ns.lookup("/q")
    with pytest.raises(NSQuotaExceeded):
        quota.verify(ns, directory, Use(1))
    apply(ns, ops.DeleteOp("/q/big", 2))
    quota.verify(ns, directory, Use(11))
    with pytest.raises(NSQuotaExceeded, match="file count=13"):
        quota.verify(ns, directory, Use(12))
    usage = value_of(query.quota_usage(ns, None, "/q"))
    assert usage.fileAndDirectoryCount == 1


def value_of[T](work: Generator[None, None, T]) -> T:
    while True:
        try:
            next(work)
        except StopIteration as done:
            value: T = done.value
            return value


def test_the_limit_of_objects_waits_for_what_is_not_free_yet() -> None:
    ns = big_tree(10)
    ns.limits = replace(ns.limits, inodes_max=10)
    with pytest.raises(IOFault) as final:
        check_object_limit(ns)
    assert not final.value.awaits_removal
    apply(ns, ops.DeleteOp("/q/big", 2))
    with pytest.raises(IOFault) as early:
        check_object_limit(ns)
    assert early.value.awaits_removal
    finish(ns, Freed())
    check_object_limit(ns)


def test_the_directory_above_may_go_too() -> None:
    ns = big_tree(10)
    apply(ns, ops.DeleteOp("/q/big", 2))
    apply(ns, ops.DeleteOp("/q", 3))
    assert list(ns.rows_by_id()) == [ROOT]
    finish(ns, Freed())
    assert ns.inode_count == 1
    assert usage.below(ns, ROOT) == Use(0)


@pytest.mark.parametrize("shown", [True, False])
def test_a_directory_may_be_moved_to_where_another_quota_counts(shown: bool) -> None:
    """Deleted inodes count for the old directory's quota, never for the new one's."""
    ns = big_tree(10)
    apply(ns, ops.MkdirOp(30_000, "/p", 1, 1, OWNER))
    apply(ns, ops.SetQuotaOp("/p", 100, -1))
    apply(ns, ops.MkdirOp(30_001, "/q/moved", 1, 1, OWNER))
    if shown:
        apply(ns, ops.AllowSnapshotOp("/q"))
        apply(ns, ops.CreateSnapshotOp("/q", "s", 1))
    apply(ns, ops.MkdirOp(30_002, "/q/moved/new", 1, 1, OWNER))
    for number in range(10):
        apply(ns, ops.MkdirOp(30_003 + number, f"/q/moved/new/{number}", 1, 1, OWNER))
    apply(ns, ops.DeleteOp("/q/moved/new", 2))
    assert ns.detached
    apply(ns, ops.RenameOp("/q/moved", "/p/moved", 3, bytes([ops.RENAME_NONE])))
    finish(ns, Freed())
    check_usage(ns)


# -- trees in a snapshot ---------------------------------------------------------------------


def tree_in_snapshot(files: int) -> Namespace:
    """`big_tree` with a snapshot of `/q`."""
    ns = big_tree(files)
    apply(ns, ops.AllowSnapshotOp("/q"))
    apply(ns, ops.CreateSnapshotOp("/q", "s", 1))
    return ns


def names_in(ns: Namespace, path: str) -> list[str]:
    listing = query.listing(ns, None, path, b"")
    assert listing is not None
    return [status.path.decode() for status in listing.statuses]


def test_a_snapshot_contains_a_tree_that_is_half_freed() -> None:
    ns = tree_in_snapshot(10)
    names = names_in(ns, "/q/big")
    apply(ns, ops.DeleteOp("/q/big", 2))
    steps = 0
    while removal.is_waiting(ns):
        assert names_in(ns, "/q") == []
        assert names_in(ns, "/q/.snapshot/s/big") == names
        summary = value_of(query.content_summary(ns, None, "/q"))
        assert (summary.snapshotFileCount, summary.snapshotDirectoryCount) == (10, 1)
        free_next(ns)
        steps += 1
    assert steps > 5
    assert names_in(ns, "/q/.snapshot/s/big") == names
    check_usage(ns)


def test_what_was_deleted_in_a_directory_stays_behind_when_that_is_moved() -> None:
    ns = tree_in_snapshot(10)
    apply(ns, ops.MkdirOp(30_000, "/p", 1, 1, OWNER))
    for number in range(10):
        apply(ns, ops.DeleteOp(f"/q/big/f{number}", 2))
    apply(ns, ops.RenameOp("/q/big", "/p/big", 3, bytes([ops.RENAME_NONE])))
    there = ns.lookup("/p")
    assert usage.below(ns, there).inodes > 1, "it came with the directory"
    while ns.snapshots.misplaced_rows:
        assert len(names_in(ns, "/q/.snapshot/s/big")) == 10
        free_next(ns)
    assert usage.below(ns, there) == Use(1)
    check_usage(ns)


def test_deleted_snapshots_disappear_at_once_and_are_freed_later() -> None:
    ns = tree_in_snapshot(10)
    apply(ns, ops.DeleteOp("/q/big", 2))
    finish(ns, Freed())
    apply(ns, ops.DeleteSnapshotOp("/q", "s", 3))
    with pytest.raises(FileNotFound):
        value_of(query.content_summary(ns, None, "/q/.snapshot/s"))
    assert ns.inode_count > 2
    apply(ns, ops.DisallowSnapshotOp("/q"))
    apply(ns, ops.DeleteOp("/q", 4))
    finish(ns, Freed())
    assert ns.inode_count == 1
    assert not ns.snapshots.versions


def test_a_quota_waits_for_what_may_be_free() -> None:
    """Files in the snapshot still count. For the others this is only known once they are freed."""
    ns = tree_in_snapshot(10)
    for number in range(10):
        apply(ns, ops.MkdirOp(30_000 + number, f"/q/big/new{number}", 1, 1, OWNER))
    apply(ns, ops.SetQuotaOp("/q", 22, -1))
    apply(ns, ops.DeleteOp("/q/big", 2))
    directory = ns.lookup("/q")
    with pytest.raises(NSQuotaExceeded) as early:
        quota.verify(ns, directory, Use(10))
    assert early.value.awaits_removal
    finish(ns, Freed())
    quota.verify(ns, directory, Use(10))
    with pytest.raises(NSQuotaExceeded, match="file count=23") as final:
        quota.verify(ns, directory, Use(11))
    assert not final.value.awaits_removal
