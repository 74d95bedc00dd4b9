"""The names that a local path has behind its mount."""

from __future__ import annotations

import pytest

from hdfsd.tools.copying.mounts import mounts_in, origin_of, points_below

MOUNTS = mounts_in(r"""
1 0 8:1 / / rw shared:1 - ext4 /dev/sda1 rw
2 1 8:1 /old /mnt/a\040b rw - ext4 /dev/sda1 rw
3 2 8:1 /data/sub /mnt/a\040b rw shared:1 master:2 - ext4 /dev/sda1 rw
4 1 0:5 / /mnt/nfs rw - nfs4 [::1]:/export/home rw
5 1 0:6 /in /mnt/hdfs rw - fuse.hdfsd hdfs://east:8020/%C3%BC rw
6 1 0:7 / /mnt/hdfs/tmp rw - tmpfs  rw
""")


@pytest.mark.parametrize(
    ("path", "origin"),
    [
        ("/mnt", None),
        ("/mnt/a b", "/data/sub"),
        ("/mnt/a bc", None),
        ("/mnt/nfs/ann", "/export/home/ann"),
        ("/mnt/hdfs/x", "/ü/in/x"),
        ("/mnt/hdfs/tmp/x", None),
    ],
)
def test_the_origin_of_a_path(path: str, origin: str | None) -> None:
    assert origin_of(path, MOUNTS) == origin


def test_only_mounts_that_may_be_aliases_count_as_further_trees() -> None:
    assert points_below("/mnt", MOUNTS) == ["a b", "hdfs", "nfs"]
    assert points_below("/mnt/hdfs", MOUNTS) == []
