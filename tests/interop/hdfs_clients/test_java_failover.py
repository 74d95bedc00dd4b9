"""Java clients see no error while the active NameNode is killed again and again."""

from __future__ import annotations

import signal
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from hdfsd.testing.minicluster.layout import NAMESERVICE
from tests.interop.hadoop import Hadoop
from tests.interop.java_shell import JavaShell
from tests.interop.java_writer import JavaWriter
from tests.support.waiting import wait_for
from tests.system.witnesses import full_reports

pytestmark = [pytest.mark.soak, pytest.mark.interop, pytest.mark.timeout(300)]

KILLS = 3
FILES_BETWEEN = 60


def kill_active(cluster: Any) -> None:
    """Returns when the killed NameNode is a standby again and knows all replicas: the next failover
    may come at once, and a client needs them for what it appends."""
    active = cluster.wait_for_active()["id"]
    before = full_reports(cluster, active)
    cluster.signal(active, signal.SIGKILL)
    wait_for(
        f"a full report of each DataNode to the restarted {active}",
        lambda: all(now > then for now, then in zip(full_reports(cluster, active), before)),
        details=cluster.last_logs,
    )
    wait_for(
        "an active and a standby NameNode",
        lambda: cluster.in_state("standby") and cluster.in_state("active"),
        details=cluster.last_logs,
    )


def test_three_kills_without_an_error(hadoop: Hadoop, cluster: Any) -> None:
    writer = JavaWriter(hadoop, cluster.conf_dir)
    for _ in range(KILLS):
        writer.wait_for_files(FILES_BETWEEN)
        kill_active(cluster)
    writer.wait_for_files(FILES_BETWEEN)
    writer.check()


def test_metadata_through_webhdfs(hadoop: Hadoop, cluster: Any, tmp_path: Path) -> None:
    """Hadoop's webhdfs:// file system, with a kill between any two changes."""
    with closing(JavaShell(hadoop, cluster.conf_dir, tmp_path)) as shell:

        def web(*words: str) -> str:
            return shell.must("dfs", "-fs", f"webhdfs://{NAMESERVICE}", *words)

        web("-mkdir", "-p", "/w/a b%/ö")
        kill_active(cluster)
        web("-setfacl", "-m", "user:bob:r-x", "/w/a b%")
        web("-setfattr", "-n", "user.k", "-v", "v w", "/w/a b%")
        shell.must("dfsadmin", "-allowSnapshot", "/w")
        web("-createSnapshot", "/w", "s1")
        kill_active(cluster)
        web("-mv", "/w/a b%", "/w/c+d")
        assert "user:bob:r-x" in web("-getfacl", "/w/c+d")
        assert 'user.k="v w"' in web("-getfattr", "-d", "/w/c+d")
        assert "/w/c+d/ö" in web("-ls", "-R", "/w")
        assert "/w/.snapshot/s1/a b%/ö" in web("-ls", "-R", "/w/.snapshot/s1")
        web("-rm", "-r", "-skipTrash", "/w/c+d")
        assert web("-ls", "/w") == ""
