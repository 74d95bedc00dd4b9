"""quota: requests that exceed a quota are refused with Hadoop's messages."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from hdfsd.journal.editlog.ops import SetQuotaOp
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.checks import quota
from hdfsd.namenode.namespace.checks.quota import binary_prefix
from hdfsd.namenode.namespace.mutate import snapshots
from hdfsd.namenode.namespace.state import usage
from hdfsd.namenode.namespace.state.tables.inode import QUOTA_DONT_SET, QUOTA_RESET
from hdfsd.namenode.namespace.state.tables.storage_policy import ARCHIVE, SSD


def used(world: Any, path: str) -> tuple[int, int]:
    """(number of inodes, bytes including replicas) of a tree."""
    use = usage.of_tree(world.ns, world.ns.lookup(path))
    return use.inodes, use.space


def used_by_type(world: Any, path: str) -> tuple[int, ...]:
    row = world.ns.lookup(path)
    return usage.types_at(world.ns, row, usage.below(world.ns, row))


@pytest.mark.parametrize(
    ("size", "text"),
    [
        (0, "0 B"),
        (1023, "1023 B"),
        (1024, "1 KB"),
        (1152, "1.13 KB"),
        (1536, "1.50 KB"),
        (1 << 20, "1 MB"),
        ((1 << 20) - 1, "1.00 MB"),
        (5 << 30, "5 GB"),
        (3 * (1 << 40) + (1 << 39), "3.50 TB"),
        (1 << 60, "1 EB"),
        (2**63 - 1, "8.00 EB"),
    ],
)
def test_binary_prefix(size: int, text: str) -> None:
    assert binary_prefix(size) == text


def test_a_block_being_written_counts_as_a_full_one(world: Any) -> None:
    world.mkdir("/q")
    world.do(mutate.set_quota, "/q", 10, 10_000)
    world.open("/q/f")
    assert used(world, "/q") == (2, 0)
    block = world.add_block("/q/f")
    assert used(world, "/q") == (2, 3 * 128)
    world.close("/q/f", replace(block, num_bytes=10))
    assert used(world, "/q") == (2, 3 * 10)
    world.do(mutate.append, "/q/f", ("c2", "h"), False, world.blocks)
    assert used(world, "/q") == (2, 3 * 128)
    world.do(mutate.delete, "/q/f", False)
    assert used(world, "/q") == (1, 0)
    world.check_counts()


def test_moving_between_quota_directories(world: Any) -> None:
    for path in ("/q1", "/q2"):
        world.mkdir(path)
        world.do(mutate.set_quota, path, 10, 10_000)
    world.write("/q1/d/f", 100)
    world.do(mutate.rename_old, "/q1/d", "/q2/d")
    assert used(world, "/q1") == (1, 0)
    assert used(world, "/q2") == (3, 300)
    world.check_counts()


def test_quota_inside_quota(world: Any) -> None:
    world.mkdir("/q/inner")
    world.do(mutate.set_quota, "/q", 4, QUOTA_DONT_SET)
    world.do(mutate.set_quota, "/q/inner", 2, QUOTA_DONT_SET)
    world.mkdir("/q/inner/a")
    kind, text = world.refusal(mutate.mkdirs, "/q/inner/b", 0o755, True)
    assert kind == "NSQuotaExceededException"
    assert "of directory /q/inner is exceeded: quota=2 file count=3" in text
    world.mkdir("/q/b")
    kind, text = world.refusal(mutate.mkdirs, "/q/c", 0o755, True)
    assert "of directory /q is exceeded: quota=4 file count=5" in text
    # A rename below a common ancestor does not change the ancestor's count.
    world.do(mutate.rename_old, "/q/b", "/q/c")
    assert "quota=2" in world.refusal(mutate.rename_old, "/q/c", "/q/inner/c")[1]
    world.check_counts()


def test_space_quota_refuses_a_block(world: Any) -> None:
    world.mkdir("/q")
    world.write("/q/f", 1)
    world.do(mutate.set_quota, "/q", QUOTA_DONT_SET, 3 * 128 - 1)
    world.open("/q/g")
    assert world.refusal(mutate.add_block, "/q/g", "c1", None, None, world.blocks) == (
        "DSQuotaExceededException",
        "The DiskSpace quota of /q is exceeded: quota = 383 B = 383 B"
        " but diskspace consumed = 387 B = 387 B",
    )
    refused = world.refusal(mutate.append, "/q/f", ("c2", "h"), False, world.blocks)
    assert refused[1].endswith("but diskspace consumed = 384 B = 384 B")
    world.check_counts()


def test_more_replicas_need_space(world: Any) -> None:
    world.mkdir("/q")
    world.write("/q/f", 100)
    world.do(mutate.set_quota, "/q", QUOTA_DONT_SET, 400)
    assert world.refusal(mutate.set_replication, "/q/f", 5)[0] == "DSQuotaExceededException"
    world.do(mutate.set_replication, "/q/f", 4)
    world.do(mutate.set_replication, "/q/f", 1)
    world.check_counts()


def test_type_quota_follows_the_policy(world: Any) -> None:
    world.mkdir("/q")
    world.write("/q/f", 100)
    world.do(mutate.set_storage_policy, "/q", "ONE_SSD")
    world.do(mutate.set_quota, "/q", QUOTA_DONT_SET, 240, SSD)
    assert used_by_type(world, "/q") == (0, 100, 200, 0, 0, 0)
    world.check_counts()
    world.write("/q/g", 20)
    world.open("/q/h")
    assert world.refusal(mutate.add_block, "/q/h", "c1", None, None, world.blocks) == (
        "QuotaByStorageTypeExceededException",
        "Quota by storage type : SSD on path : /q is exceeded."
        " quota = 240 B but space consumed = 248 B",
    )
    world.do(mutate.set_storage_policy, "/q", "COLD")
    assert used_by_type(world, "/q")[SSD] == 0
    world.check_counts()
    world.do(mutate.set_quota, "/q", QUOTA_DONT_SET, QUOTA_RESET, SSD)
    assert world.ns.lookup("/q") not in world.ns.quotas


def test_renaming_between_policies_recounts_by_type(world: Any) -> None:
    world.mkdir("/ssd")
    world.mkdir("/cold")
    world.do(mutate.set_storage_policy, "/ssd", "ALL_SSD")
    world.do(mutate.set_storage_policy, "/cold", "COLD")
    world.do(mutate.set_quota, "/", QUOTA_DONT_SET, 10_000, SSD)
    world.write("/ssd/d/f", 10)
    assert used_by_type(world, "/")[SSD] == 30
    world.do(mutate.rename_old, "/ssd/d", "/cold/d")
    by_type = used_by_type(world, "/")
    assert (by_type[SSD], by_type[ARCHIVE]) == (0, 30)
    world.check_counts()


def test_unlimited(world: Any) -> None:
    assert quota.is_unlimited(world.ns)
    world.do(mutate.set_quota, "/", 5, QUOTA_DONT_SET)
    assert not quota.is_unlimited(world.ns)
    world.do(mutate.set_quota, "/", QUOTA_RESET, QUOTA_DONT_SET)
    assert quota.is_unlimited(world.ns)


def test_concatenated_blocks_get_the_replication_that_a_snapshot_keeps(world: Any) -> None:
    world.write("/q/f", 100)
    world.do(snapshots.allow, "/q")
    world.do(snapshots.create, "/q", "s")
    world.do(mutate.set_replication, "/q/f", 1)
    world.write("/q/g", 50, replication=1)
    world.apply([SetQuotaOp("/q", QUOTA_DONT_SET, 449)])
    assert world.refusal(mutate.concat, "/q/f", ["/q/g"])[0] == "DSQuotaExceededException"
    world.apply([SetQuotaOp("/q", QUOTA_DONT_SET, 450)])
    world.do(mutate.concat, "/q/f", ["/q/g"])
    assert used(world, "/q") == (2, 450)


def test_a_renamed_file_counts_at_both_places_but_once_for_the_root(world: Any) -> None:
    world.write("/q/f", 100)
    world.mkdir("/r")
    world.do(snapshots.allow, "/q")
    world.do(snapshots.create, "/q", "s")
    world.do(mutate.rename, "/q/f", "/r/f", overwrite=False)
    assert used(world, "/q") == used(world, "/r") == (2, 300)
    world.apply([SetQuotaOp("/", QUOTA_DONT_SET, 400)])
    world.do(mutate.set_replication, "/r/f", 4)
    assert "consumed = 500 B" in world.refusal(mutate.set_replication, "/r/f", 5)[1]
    world.do(mutate.delete, "/r/f", False)
    assert (used(world, "/q"), used(world, "/r")) == ((2, 300), (1, 0))
