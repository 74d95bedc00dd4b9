"""Adapter. A cluster for each application, and the downloads of `make apps`."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from tests.apps.harness import Application
from tests.conftest import ROOT, missing

HADOOP_TIMES = {
    "dfs.heartbeat.interval": "3s",
    "dfs.namenode.heartbeat.recheck-interval": "300000",
    "dfs.namenode.stale.datanode.interval": "30000",
    "ha.health-monitor.rpc-timeout.ms": "45000",
}
"""Hadoop's defaults in place of the short times of a local cluster. As in production, the NameNode
goes on offering a killed DataNode to clients."""


@pytest.fixture(scope="session")
def downloads() -> Path:
    """The directory with the jars of each application."""
    found = Path(os.environ.get("HDFSD_APPS") or ROOT / ".hadoop/apps")
    if not found.is_dir():
        missing("no applications: make apps downloads them")
    return found


@pytest.fixture(scope="module")
def cluster(start_cluster: Callable[..., Any]) -> Any:
    """A cluster with a fourth DataNode, because Hadoop's client replaces one that fails."""
    return start_cluster("--datanodes", "4", *(f"-D{k}={v}" for k, v in HADOOP_TIMES.items()))


@pytest.fixture
def application(
    cluster: Any, tmp_path: Path, request: pytest.FixtureRequest, capsys: pytest.CaptureFixture[str]
) -> Iterator[Application]:
    """The programs of a test. The table of their calls is printed even if the test passes."""
    with closing(Application(cluster, tmp_path)) as started:
        yield started
        with capsys.disabled():
            sys.stdout.write(f"\nCalls of {request.node.nodeid}\n{started.call_table()}\n")
