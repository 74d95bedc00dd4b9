"""A report names what was planted."""

from __future__ import annotations

from typing import Any

from hdfsd.journal.editlog import ops
from hdfsd.namenode.image.usage.report import report, tree_of
from hdfsd.namenode.namespace.state.tables.storage_policy import SSD
from tests.support.usage_images import Planted

KEEP = (1 << 63) - 1


def listed(planted: Planted, key: str, *fields: str, top: str = "/") -> list[tuple[Any, ...]]:
    usage = planted.usage()
    return [tuple(row[name] for name in fields) for row in report(usage, usage.find(top), 3)[key]]


def test_a_heap_of_small_files_is_named_even_if_it_is_spread_over_partitions() -> None:
    planted = Planted()
    for number in range(60):
        planted.write(f"/data/app/events/hour={number % 30}/f{number}", 99)
    planted.write("/data/other/small", 1)
    planted.write("/data/other/large", 100)
    assert listed(planted, "small_files", "path", "small_files")[0] == ("/data/app/events", 60)


def test_the_largest_directories_and_owners() -> None:
    planted = Planted()
    planted.write("/user/ann/deep/down/f", 600)
    planted.write("/user/bob/f", 300, 100, owner="bob")
    planted.write("/tmp/f", 10, owner="bob", days=400)
    largest = [("/user", 3000), ("/user/ann/deep/down", 1800), ("/user/bob", 1200)]
    assert listed(planted, "directories", "path", "disk_bytes") == largest
    assert listed(planted, "owners", "owner", "files", "bytes") == [
        ("ann", 1, 600),
        ("bob", 2, 410),
    ]
    assert listed(planted, "owners", "owner", "bytes", top="/tmp") == [("bob", 10)]
    assert listed(planted, "unused", "path") == [("/tmp",)]
    assert listed(planted, "ages", "from_days", "to_days", "bytes")[-1] == (365, None, 10)


def test_snapshots_are_charged_only_with_data_that_no_file_has() -> None:
    planted = Planted()
    for name, size in (("early", 1), ("late", 10), ("moved", 100)):
        planted.write(f"/d/{name}", size)
    planted.write("/d/cut", 5, 1000)
    planted.snapshot("/d", "first")
    planted.delete("/d/early")
    planted.snapshot("/d", "second")
    planted.delete("/d/late")
    planted.rename("/d/moved", "/user/ann/.Trash/Current/d/moved")
    planted.apply(ops.TruncateOp("/d/cut", "c", "m", 5, 1, None))
    assert listed(planted, "snapshots", "path", "files", "bytes", "disk_bytes") == [
        ("/d/.snapshot/second", 1, 1010, 3030),
        ("/d/.snapshot/first", 1, 1, 3),
    ]
    assert listed(planted, "snapshots", "path", top="/user") == []
    assert listed(planted, "trash", "path", "bytes") == [("/user/ann/.Trash", 100)]


def test_a_trash_within_the_trash_is_not_listed_again() -> None:
    planted = Planted()
    planted.write("/user/ann/.Trash/Current/zone/.Trash/f", 1)
    planted.mkdirs("/user/bob/.Trash")
    assert listed(planted, "trash", "path") == [("/user/ann/.Trash",)]


def test_quotas_from_four_fifths_on() -> None:
    planted = Planted()
    for name in ("names", "space", "ssd", "roomy"):
        planted.write(f"/{name}/f", 100)
    planted.apply(
        ops.SetQuotaOp("/names", 2, KEEP),
        ops.SetQuotaOp("/space", KEEP, 375),
        ops.SetQuotaOp("/roomy", 3, 376),
        ops.SetStoragePolicyOp("/ssd", 10),
        ops.SetQuotaByStorageTypeOp("/ssd", SSD, 110),
    )
    assert listed(planted, "quotas", "path", "kind", "used", "quota") == [
        ("/names", "names", 2, 2),
        ("/ssd", "SSD", 100, 110),
        ("/space", "space", 300, 375),
    ]


def test_the_tree_has_the_largest_and_the_fullest_directories() -> None:
    planted = Planted()
    planted.write("/large/inner/f", 1000)
    planted.write("/neither/f", 10)
    for number in range(3):
        planted.write(f"/full/f{number}", 1)
    rows = [(row["name"], row["parent"], row["files"]) for row in tree_of(planted.usage(), 3)]
    assert rows == [("", None, 5), ("large", 0, 1), ("full", 0, 3), ("inner", 1, 1)]
