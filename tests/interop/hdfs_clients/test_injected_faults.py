"""The faults of hdfsd.testing, as Hadoop's Java client meets them."""

from __future__ import annotations

from contextlib import closing
from pathlib import Path

import pytest

from hdfsd.testing import Cluster
from tests.interop.hadoop import Hadoop
from tests.interop.java_shell import JavaShell

pytestmark = [pytest.mark.interop, pytest.mark.soak]


def test_the_client_reports_errors_and_survives_what_it_can(
    hadoop: Hadoop, hdfs_cluster: Cluster, tmp_path: Path
) -> None:
    cluster = hdfs_cluster
    with closing(JavaShell(hadoop, cluster.conf_dir, tmp_path)) as shell:
        cluster.active.fail_calls("mkdirs", "NSQuotaExceededException", message="too many names")
        code, _, errors = shell.ask("dfs", "-mkdir", "/d")
        assert (code, errors) == (1, b"mkdir: too many names\n")

        dropped = [cluster.active.drop_replies(name) for name in ("create", "complete", "rename")]
        with cluster["dn1"].partition(), cluster.datanodes[1].fill_volume():
            shell.must("dfs", "-put", "-", "/a", stdin=b"hello")
            assert cluster.holders("/a") == [cluster["dn3"]]
            assert [fault.hits for fault in dropped] == [1, 1, 1]

        cluster.fs.pipe_file("/b", b"hello", replication=1)
        with cluster.holders("/b")[0].corrupt_replica("/b"):
            quickly = "-Ddfs.client.retry.window.base=1"
            assert b"not matched for file /b" in shell.ask("dfs", quickly, "-cat", "/b")[2]
        with cluster.active.partition():
            assert shell.must("dfs", "-cat", "/a") == "hello"
