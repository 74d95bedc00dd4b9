"""Adapter. The round of `make bench` for its main table, many connections and a failover."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Callable
from contextlib import closing
from dataclasses import replace
from functools import partial
from time import monotonic

from bench.clients import load
from bench.clients.java_client import JavaClient
from bench.clients.namenode_client import ha_state
from bench.report.figures import Figures
from bench.report.rows import CONNECTIONS, GAP_ROW, JAVA_ROWS, progress
from bench.rounds.cluster_round import Mode
from bench.servers.twin_cluster import TwinCluster, require_libhadoop


def measure(side: str, figures: Figures, mode: Mode) -> None:
    """Measures the rows on a new cluster. Records failed rows and continues with the others."""
    load.allow_many_connections()
    with closing(TwinCluster(side, is_audited=mode.is_audited)) as cluster:
        print(f"  {side:<7}started in {cluster.start():.0f} s", flush=True)
        client = JavaClient(cluster.conf, cluster.directory, options=[cluster.library_option])
        with closing(client):
            JavaRound(cluster, client, figures, mode).run()


class JavaRound:
    """One measurement of the rows. They share the client's JVM, which therefore stays warm."""

    def __init__(
        self, cluster: TwinCluster, client: JavaClient, figures: Figures, mode: Mode
    ) -> None:
        self._cluster = cluster
        self._client = client
        self._figures = figures
        self._mode = mode

    def run(self) -> None:
        """Raises RuntimeError if libhadoop.so or a requested audit log is missing."""
        self._client.measure("java_commit", [], 0, 0)  # A JVM loads the library on demand.
        require_libhadoop([self._client.pid])
        self._cluster.check_setup(self._cluster.active())
        for row in JAVA_ROWS:
            self._row(row.key, self._java_rate)
        for key in CONNECTIONS:
            self._row(key, self._many_connections)
        self._row(GAP_ROW.key, self._gaps)  # It comes last, because it ends a warm NameNode.

    def _row(self, key: str, measure_row: Callable[[str], None]) -> None:
        if not self._mode.has(key):
            return
        side, began = self._cluster.name, monotonic()
        os.sync()  # What the last row has written would otherwise reach the disk during this one.
        try:
            measure_row(key)
        except (OSError, RuntimeError) as error:
            self._figures.fail(key, str(error))
            print(f"  {side:<7}{key:<12} failed: {error}", flush=True)
        else:
            print(
                f"{progress(side, key, self._figures)} in {monotonic() - began:.0f} s", flush=True
            )

    def _java_rate(self, key: str) -> None:
        mode = self._mode
        rate = self._client.measure(key, self._cluster.pids(), mode.java_warmup_s, 2 * mode.seconds)
        self._figures.add(key, rate.per_second, **rate.details())

    def _many_connections(self, key: str) -> None:
        active, seconds = self._cluster.active(), self._mode.seconds
        files = load.Load(str(active), "prepare", files=f"{load.BASE}/{key}/f")
        load.run(files).checked()
        reads = replace(files, operation="stat", connections=CONNECTIONS[key], depth=1)
        pid = self._cluster.namenode_pid(active)
        found = load.run(replace(reads, warmup=seconds, seconds=seconds, server_pid=pid)).checked()
        latencies = {"p50_ms": found.p50_ms, "p99_ms": found.p99_ms}
        self._figures.add(key, found.per_second, daemons_us=found.server_cpu_us, **latencies)

    def _gaps(self, key: str) -> None:
        cluster, killed = self._cluster, None
        for _ in range(self._mode.failovers):
            if killed is not None:
                cluster.revive(killed)
            cluster.wait_for_standby()
            killed = cluster.active()
            self._figures.add(key, self._client.longest_gap_s(partial(cluster.kill, killed)))
            if asyncio.run(ha_state(cluster.other(killed))) != "active":
                raise RuntimeError("the other NameNode has not become active")
