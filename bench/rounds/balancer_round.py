"""Adapter. The round of `make bench` in which each side's balancer fills a new DataNode."""

from __future__ import annotations

import os
import subprocess
import tempfile
from pathlib import Path
from time import monotonic

from bench.report.figures import Figures
from bench.report.rows import progress
from bench.servers.clusters import Installed
from tests.interop import hadoop
from tests.interop.uneven_cluster import UnevenCluster
from tests.support.real.commands import HDFSD
from tests.support.real.small_volumes import BY_POOL

MIB = 1 << 20
BLOCK_BYTES = 32 * MIB
BLOCKS = 64
"""The number of blocks on the first DataNode. Half of them belong on the new one."""
SETTINGS = {"dfs.heartbeat.interval": "3", "dfs.namenode.redundancy.interval.seconds": "3"}
"""Hadoop's defaults, which the clusters of the tests shorten."""


def measure(side: str, figures: Figures) -> None:
    """Times the balancer on a cluster of its own kind, at the default limit of 100 MiB/s."""
    lib, kind = hadoop.jars(), side.lower()
    assert lib is not None
    with tempfile.TemporaryDirectory(prefix="hdfsd-bench-") as directory:
        programs = Installed(lib, Path(directory))
        with UnevenCluster(programs, kind, BLOCK_BYTES, BLOCKS, SETTINGS) as cluster:
            cluster.forks = False
            cluster.create_uneven()
            words = (*BY_POOL, "-threshold", "5")
            command = [*HDFSD, "--config", str(cluster.conf), "balancer", *words]
            if kind == hadoop.HADOOP:
                command = cluster.java_tool("balancer", *words)
            os.sync()
            began_s = monotonic()
            done = subprocess.run(command, capture_output=True, text=True, timeout=600, check=False)
            took_s = monotonic() - began_s
            moved_mib = cluster.replicas("dn1") * BLOCK_BYTES / MIB
    if done.returncode:
        figures.fail("balancer", f"exit code {done.returncode}: {done.stdout[-500:]}")
        print(f"  {side:<7}balancer failed: {done.stdout}{done.stderr[-2000:]}", flush=True)
        return
    figures.add("balancer", took_s, moved_mib=moved_mib)
    print(progress(side, "balancer", figures), flush=True)
