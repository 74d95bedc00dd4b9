"""A test with the fixtures of hdfsd."""

from pathlib import PurePosixPath

from reports import publish

from hdfsd.testing import Cluster


def test_reports_survive_a_failover(hdfs_cluster: Cluster, hdfs_tmp_path: PurePosixPath) -> None:
    fs = hdfs_cluster.fs
    publish(fs, f"{hdfs_tmp_path}/before", "before")
    old = hdfs_cluster.active
    old.kill()
    publish(fs, f"{hdfs_tmp_path}/after", "after")

    assert hdfs_cluster.active.id != old.id
    for name in ("before", "after"):
        assert fs.read_text(f"{hdfs_tmp_path}/{name}") == name
