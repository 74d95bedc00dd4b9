"""A DataNode whose domain socket has a directory that it can't accept."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.testing import Cluster
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.socket_directory import short_circuit_settings
from tests.support.waiting import PATIENCE_S

pytestmark = [pytest.mark.system, pytest.mark.soak]


def test_the_datanode_runs_without_the_socket() -> None:
    sockets = Path("/no-such-directory")
    with Cluster(
        journalnodes=1,
        datanodes=1,
        settings=short_circuit_settings(sockets),
        timeout=PATIENCE_S,
    ) as cluster:
        assert f"make {sockets} a directory that only root" in cluster.last_warnings()
        cluster.fs.pipe_file("/f", b"over TCP")
        assert output_of(run_hdfsd("dfs", "-cat", "/f", env=cluster.env)) == "over TCP"
        findings = " ".join(run_hdfsd("doctor", env=cluster.env).stdout.decode().split())
        assert "it serves no short-circuit reads" in findings
        assert f"failed to stat a path component: '{sockets}'" in findings
