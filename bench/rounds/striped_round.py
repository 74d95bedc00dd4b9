"""Adapter. One round of `make bench` with erasure coding: Java's client, and reconstruction."""

from __future__ import annotations

import tempfile
from contextlib import closing
from pathlib import Path

from bench.clients.java_client import JavaClient
from bench.report.figures import Figures
from bench.report.rows import RECONSTRUCTION_ROWS, STRIPED_ROWS, progress
from bench.rounds.cluster_round import Mode
from bench.rounds.turns import Side, measure_rates
from bench.servers.striped_cluster import JAVA_CODER, StripedCluster
from tests.interop import hadoop

SMALL_UNIT_BYTES, LARGE_UNIT_BYTES = 16 << 20, 128 << 20
LARGE_UNIT_MB = LARGE_UNIT_BYTES / 1e6
WARMUPS = 2
"""The reconstructions that do not count: one for each of the two DataNodes that take turns."""
RUNS = 3


def measure(side: str, figures: Figures, mode: Mode) -> None:
    """Measures the rows on a new cluster, and records those that fail."""
    lib = hadoop.jars()
    assert lib is not None
    with (
        tempfile.TemporaryDirectory(prefix="hdfsd-bench-") as directory,
        StripedCluster(side, lib, Path(directory)) as cluster,
    ):
        cluster.create()
        options = [cluster.library_option]
        with closing(JavaClient(cluster.conf, cluster.root, options=options)) as client:
            measure_rates([Side(side, client, cluster.pids(), figures, mode)], STRIPED_ROWS, mode)
        keys = [row.key for row in RECONSTRUCTION_ROWS if mode.has(row.key)]
        try:
            _measure_reconstructions(cluster, figures, mode)
        except (OSError, RuntimeError) as error:
            for key in keys:
                figures.fail(key, str(error))
            print(f"  {side:<7}a reconstruction failed: {error}", flush=True)
        else:
            for key in keys:
                print(progress(side, key, figures), flush=True)


def _measure_reconstructions(cluster: StripedCluster, figures: Figures, mode: Mode) -> None:
    def add_rates(key: str) -> None:
        runs = [cluster.reconstruct("/large") for _ in range(WARMUPS + RUNS)]
        for run in runs[WARMUPS:]:
            figures.add(
                key, LARGE_UNIT_MB / run.seconds, daemons_us=run.cpu_s / LARGE_UNIT_MB * 1e6
            )

    if mode.has("rebuild_small"):
        cluster.write_group("/small", SMALL_UNIT_BYTES)
        figures.add("rebuild_small", cluster.reconstruct("/small").peak_mib)
    if mode.has("rebuild_large", "rebuild_isal", "rebuild_java"):
        cluster.write_group("/large", LARGE_UNIT_BYTES)
    if mode.has("rebuild_large"):
        figures.add("rebuild_large", cluster.reconstruct("/large").peak_mib)
    if mode.has("rebuild_isal"):
        add_rates("rebuild_isal")
    if mode.has("rebuild_java"):
        cluster.use_coder("/large", JAVA_CODER)
        add_rates("rebuild_java")
