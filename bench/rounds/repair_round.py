"""Adapter. The round of `make bench` in which a cluster repairs blocks while a client reads."""

from __future__ import annotations

import os
import shutil
import tempfile
from collections.abc import Callable, Sequence
from contextlib import closing
from pathlib import Path
from statistics import median
from time import monotonic, sleep

from bench.clients.java_client import JavaClient
from bench.report.figures import NOT_SEEN, Figures
from bench.report.rows import progress
from bench.rounds.cluster_round import Mode
from bench.servers.clusters import Installed
from tests.interop import hadoop
from tests.interop.repair_cluster import RepairCluster

MIB = 1 << 20
DATANODES = tuple(f"dn{number}" for number in range(5))
TINY_BLOCKS, CLIENT_FILES = 1_500, 400
"""The blocks of the DataNode that leaves. They include the files of the client."""
LARGE_BLOCK_BYTES, LARGE_BYTES, COPY_LIMIT = 128 * MIB, 1024 * MIB, 64 * MIB
POLICY, UNIT_BYTES, GROUPS, READ_LIMIT = "RS-3-2-1024k", 4 * MIB, 80, 24 * MIB
SETTINGS = {
    # This is Hadoop's default, which the clusters of the tests shorten.
    "dfs.heartbeat.interval": "3",
    "dfs.replication": "3",
    # Hadoop would skip a busy one of the first three DataNodes. It would add the missing replicas
    # later, and these would look like the start of the decommission.
    "dfs.namenode.redundancy.considerLoad": "false",
    "dfs.datanode.data.transfer.bandwidthPerSec": str(COPY_LIMIT),
    "dfs.datanode.ec.reconstruct.read.bandwidthPerSec": str(READ_LIMIT),
}
WARMUP_S, BEFORE_S = 10.0, 6.0
WINDOW_S = 18.0
"""The time for which a repair is watched once it has begun, unless it will soon end."""
PATIENCE_S = 120.0
"""The longest wait for progress. Hadoop looks for leaving DataNodes only every 30 s."""
UNSEEN = f"{NOT_SEEN} within {PATIENCE_S:.0f} s"
RAMP_S = 4.0
"""The time after the first new byte, by which every DataNode has sent a heartbeat."""
POLL_S = 0.5


class Repairs:
    """One cluster with its client. Each method measures a row."""

    def __init__(self, cluster: RepairCluster, client: JavaClient, figures: Figures) -> None:
        self._cluster = cluster
        self._client = client
        self._figures = figures

    def large(self) -> None:
        """Raises the replication of a file that only dn0 has."""
        cluster, others = self._cluster, DATANODES[1:]
        before_ms, stored = self._usual_p99_ms(), cluster.stored_bytes(*others)
        cluster.ours.must("dfs", "-setrep", "2", "/large")
        self._wait(lambda: cluster.stored_bytes(*others) > stored)
        with self._client.paced() as during:
            rate = self._rate(lambda: cluster.stored_bytes(*others) - stored, LARGE_BYTES, WINDOW_S)
        self._add("repair_large", rate / 1e6, before_ms, during, share=100 * rate / COPY_LIMIT)

    def striped(self) -> None:
        """Replaces the disk of the last DataNode, which has a unit of every group."""
        cluster, lost = self._cluster, DATANODES[-1]
        cluster.ours.must("ec", "-enablePolicy", "-policy", POLICY)
        cluster.ours.must("dfs", "-mkdir", "/striped")
        cluster.ours.must("ec", "-setPolicy", "-path", "/striped", "-policy", POLICY)
        cluster.put("/striped/data", GROUPS * 3 * UNIT_BYTES, block_bytes=UNIT_BYTES)
        before_ms = self._usual_p99_ms()
        cluster.kill(lost)
        shutil.rmtree(cluster.directory(lost))
        cluster.start(lost)
        self._wait(lambda: cluster.stored_bytes(lost) > 0)
        sleep(RAMP_S)
        began_s, first = monotonic(), self._read_bytes()
        with self._client.paced() as during:
            # The end is left out, when there are fewer groups than DataNodes.
            most_bytes = (GROUPS - 2 * len(DATANODES)) * UNIT_BYTES
            rate = self._rate(lambda: cluster.stored_bytes(lost), most_bytes, WINDOW_S - RAMP_S)
        read = [now - then for now, then in zip(self._read_bytes(), first) if now > then]
        share = 100 * median(read) / (monotonic() - began_s) / READ_LIMIT
        self._add("repair_striped", rate / 1e6, before_ms, during, share=share)

    def tiny(self) -> None:
        """Decommissions dn0. A side that is far from done has its time computed from its rate."""
        cluster, targets = self._cluster, DATANODES[3:]
        before_ms, began_s = self._usual_p99_ms(), monotonic()
        earlier, total = len(cluster.block_files(*targets)), len(cluster.block_files("dn0"))

        def copied() -> int:
            return len(cluster.block_files(*targets)) - earlier

        cluster.decommission("dn0")
        self._wait(lambda: copied() > 0)
        with self._client.paced() as during:
            rate = self._rate(copied, total, WINDOW_S)
        left_s = max(0, total - copied()) / rate
        if left_s < 2 * WINDOW_S:
            self._wait(cluster.is_decommissioned)
            left_s = 0
        self._figures.add("repair_leave", monotonic() - began_s + left_s)
        self._add("repair_tiny", rate, before_ms, during)

    def _read_bytes(self) -> list[int]:
        return [self._cluster.counter(name, "EcReconstructionBytesRead") for name in DATANODES]

    def _usual_p99_ms(self) -> float:
        os.sync()
        with self._client.paced() as before:
            sleep(BEFORE_S)
        return before["p99_ms"]

    def _wait(self, condition: Callable[[], bool]) -> None:
        end_s = monotonic() + PATIENCE_S
        while not condition():
            if monotonic() > end_s:
                raise TimeoutError(UNSEEN)
            sleep(POLL_S / 2)

    def _rate(self, done: Callable[[], int], total: int, limit_s: float) -> float:
        """Returns the growth of `done` per second, until it reaches the total or time is up."""
        began_s, first = monotonic(), done()
        sleep(POLL_S)
        self._wait(lambda: done() > first)
        while (now := done()) < total and monotonic() - began_s < limit_s:
            sleep(POLL_S)
        return (now - first) / (monotonic() - began_s)

    def _add(
        self, key: str, value: float, before_ms: float, during: dict[str, float], **more: float
    ) -> None:
        self._figures.add(key, value, before_ms=before_ms, during_ms=during["p99_ms"], **more)


def measure(side: str, figures: Figures, mode: Mode) -> None:
    """Measures the rows, and records those that fail. The decommission gets a cluster of its own,
    because it counts block files, and the other rows leave some behind."""
    for group in (("repair_large", "repair_striped"), ("repair_leave", "repair_tiny")):
        if keys := [key for key in group if mode.has(key)]:
            _measure_on_a_new_cluster(side, figures, keys)


def _measure_on_a_new_cluster(side: str, figures: Figures, keys: Sequence[str]) -> None:
    lib = hadoop.jars()
    assert lib is not None
    kinds = dict.fromkeys(("nn", *DATANODES), side.lower())
    try:
        with (
            tempfile.TemporaryDirectory(prefix="hdfsd-bench-") as directory,
            RepairCluster(Installed(lib, Path(directory)), kinds, SETTINGS) as cluster,
        ):
            cluster.forks = False
            cluster.create()
            _measure(cluster, figures, keys)
    except (OSError, RuntimeError) as error:
        print(f"  {side:<7}a repair has no figure: {error}", flush=True)
        for key in keys:
            if not figures.has(key):
                figures.fail(key, str(error))
    for key in filter(figures.values.__contains__, keys):
        print(progress(side, key, figures), flush=True)


def _measure(cluster: RepairCluster, figures: Figures, keys: Sequence[str]) -> None:
    decommissions = "repair_leave" in keys or "repair_tiny" in keys
    if "repair_large" in keys:
        cluster.put("/large", LARGE_BYTES, block_bytes=LARGE_BLOCK_BYTES)
    cluster.join(*DATANODES[1:3])
    if decommissions:
        cluster.put_tiny("/tiny", TINY_BLOCKS - CLIENT_FILES, replication=3)
    with closing(JavaClient(cluster.conf, cluster.root, threads=1)) as client:
        with client.warmed_up("java_open", [], 0) as run:
            cluster.join(*DATANODES[3:])
            run(WARMUP_S)
            repairs = Repairs(cluster, client, figures)
            if "repair_large" in keys:
                repairs.large()
                cluster.ours.must("dfs", "-rm", "-skipTrash", "/large")
            if "repair_striped" in keys:
                repairs.striped()
            if decommissions:
                repairs.tiny()
