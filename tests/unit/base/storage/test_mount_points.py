"""A directory lacks its disk only if a nearer mount point is expected than the one that it has."""

from __future__ import annotations

import pytest

from hdfsd.base.storage import mount_points
from hdfsd.base.storage.mount_points import (
    is_stopped_by_errors,
    listed_in,
    missing_for,
    named_by_unit,
)


def test_tables_and_units_are_read() -> None:
    table = "#old /old ext4\n\n UUID=1\t/my\\040disk xfs nofail 0 2\n/dev/sdb none swap\nword\n"
    assert listed_in(table) == {"/my disk"}
    assert named_by_unit("[Mount]\n#Where=/old\nWhat=/dev/sdb\nWhere = /data/1 \n") == {"/data/1"}


@pytest.mark.parametrize(
    ("path", "mounted", "missing"),
    [
        ("/data/1/hdfs", "/", "/data/1"),
        ("/data/1", "/ /data", "/data/1"),
        ("/data/1/hdfs", "/ /data/1", ""),
        ("/data/1/hdfs", "/ /data/1/hdfs", ""),
        ("/data/10", "/ /data", ""),
        ("/data/10", "/", "/data"),
        ("/srv", "/proc", ""),
    ],
)
def test_the_missing_mount_point(path: str, mounted: str, missing: str) -> None:
    expected = ("/", "/data", "/data/1")
    assert missing_for(path, expected=expected, mounted=mounted.split()) == missing


def test_bind_mounts_lead_to_their_sources() -> None:
    fstab = "/disk/a /data none bind 0 0\n/data/b/ /other none ro,rbind\nLABEL=x /disk ext4 rw\n"
    assert mount_points.through_binds("/other/c", fstab) == ["/other/c", "/data/b/c", "/disk/a/b/c"]
    assert mount_points.through_binds("/database", fstab) == ["/database"]
    assert mount_points.through_binds("/a/b", "/a /a none bind") == ["/a/b", "/a/b"]


def test_a_file_system_that_an_error_has_stopped() -> None:
    mounts = "/dev/a / ext4 rw 0 0\n/dev/b /d ext4 rw,emergency_ro 0 0\n/dev/c /d/e xfs rw 0 0\n"
    stopped = [p for p in ("/", "/d", "/d/x", "/d/e/x", "/dx") if is_stopped_by_errors(p, mounts)]
    assert stopped == ["/d", "/d/x"]
    assert not is_stopped_by_errors("/d", f"{mounts}/dev/n /d ext4 rw 0 0\n")
