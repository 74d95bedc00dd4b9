"""The site files of Hadoop's distributions start a cluster that stores a file in their rack."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from tests.support.distributions import NAMES, RACK, site_of
from tests.support.real.deployments import defined
from tests.support.real.mini_cluster import SMALL, StartCluster
from tests.support.real.socket_directory import socket_directory

pytestmark = pytest.mark.system


@pytest.mark.parametrize(
    "name", [NAMES[0], *(pytest.param(name, marks=pytest.mark.soak) for name in NAMES[1:])]
)
def test_a_cluster_runs(start_own_cluster: StartCluster, tmp_path: Path, name: str) -> None:
    with socket_directory() as sockets:
        keys = site_of(name, tmp_path, sockets)
        cluster = start_own_cluster(*SMALL, *defined(keys))
        text = os.urandom(5_000).hex()
        cluster.must("dfs", "-put", "-", "/f", stdin=text.encode())
        assert cluster.must("dfs", "-cat", "/f") == text
        rack = RACK if "net.topology.script.file.name" in keys else "/default-rack"
        domain = "ud1" if "dfs.hosts" in keys else "undefined"
        report = cluster.must("fsck", "/f", "-files", "-blocks", "-racks", "-upgradedomains")
        assert f"[{rack}/{cluster.address('dn1', 'data')}(ud={domain})]" in report
        for daemon in cluster.api.daemons:
            assert "hdfsd does not support" not in cluster.log(daemon.id)
        cluster.down()
