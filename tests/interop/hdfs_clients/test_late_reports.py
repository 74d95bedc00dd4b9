"""Java's close() with a short time-out, when the new active NameNode lacks the block's reports."""

from __future__ import annotations

import pytest

from hdfsd.base.config.client_timeouts import RECOMMENDED
from hdfsd.testing import Cluster
from tests.interop.hadoop import Hadoop
from tests.support.real.mini_cluster import PATIENT
from tests.support.waiting import PATIENCE_S, wait_for

pytestmark = [pytest.mark.interop, pytest.mark.soak]


def test_a_file_is_closed_after_a_failover(hadoop: Hadoop) -> None:
    rare_reports = {"dfs.blockreport.incremental.intervalMsec": 20_000}
    settings = {**PATIENT, **RECOMMENDED, **rare_reports}
    with Cluster(journalnodes=1, datanodes=1, settings=settings, timeout=PATIENCE_S) as cluster:
        words = ("org.apache.hadoop.fs.FsShell", "-put", "-d", "-", "/f")
        writer = hadoop.start("writer", cluster.conf_dir, *words, stdin=True)
        writer.stdin.write(bytes(200_000))
        wait_for("a replica", lambda: any(cluster.directory.glob("**/rbw/blk_*")))
        cluster.failover()
        writer.stdin.close()
        assert writer.wait(PATIENCE_S) == 0, writer.end_of_log()
        assert cluster.fs.cat_file("/f") == bytes(200_000)
