"""Adapter. The round of `make bench` for its main table, many connections and a failover.

Hadoop has a cluster for each of its lock modes, and each row shows the better one.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass, replace
from functools import partial

from bench.clients import load
from bench.clients.java_client import JavaClient
from bench.clients.namenode_client import ha_state
from bench.report.figures import Figures, best_of
from bench.report.rows import CONNECTIONS, GAP_ROW, JAVA_ROUND_ROWS, JAVA_ROWS
from bench.rounds.cluster_round import Mode
from bench.rounds.turns import Side, Turn, measure_rates, take_turns
from bench.servers.twin_cluster import LOCK_MODES, TwinCluster, require_libhadoop


@dataclass(frozen=True)
class TwinSide(Side):
    """A side with an HA cluster, which also serves the light client and fails over."""

    cluster: TwinCluster

    def check_setup(self) -> None:
        """Raises RuntimeError if libhadoop.so or a requested audit log is missing."""
        self.client.measure("java_commit", [], 0, 0)  # A JVM loads the library on demand.
        require_libhadoop([self.client.pid])
        self.cluster.check_setup(self.cluster.active())

    @contextmanager
    def many_connections(self, key: str) -> Iterator[Turn]:
        active, seconds = self.cluster.active(), self.mode.seconds / 2
        earlier = len(self.figures.values.get(key, ()))  # Each round creates its own files.
        files = load.Load(str(active), "prepare", files=f"{load.BASE}/{key}-{earlier}/f")
        load.run(files).checked()
        reads = replace(files, operation="stat", connections=CONNECTIONS[key], depth=1)
        pid = self.cluster.namenode_pid(active)

        def turn() -> None:
            warmup_s = seconds + reads.connections * load.CONNECT_S
            timed = replace(reads, warmup=warmup_s, seconds=seconds, server_pid=pid)
            found = load.run(timed).checked()
            latencies = {"p50_ms": found.p50_ms, "p99_ms": found.p99_ms}
            self.figures.add(key, found.per_second, daemons_us=found.server_cpu_us, **latencies)

        yield turn

    @contextmanager
    def gaps(self, key: str) -> Iterator[Turn]:
        cluster, killed = self.cluster, None

        def turn() -> None:
            nonlocal killed
            if killed is not None:
                cluster.revive(killed)
            cluster.wait_for_standby()
            killed = cluster.active()
            self.figures.add(key, self.client.longest_gap_s(partial(cluster.kill, killed)))
            if asyncio.run(ha_state(cluster.other(killed))) != "active":
                raise RuntimeError("the other NameNode has not become active")

        yield turn


def measure(figures: Mapping[str, Figures], mode: Mode) -> None:
    """Measures all rounds. Records failed rows and continues with the others."""
    load.allow_many_connections()
    by_lock_mode = {name: Figures() for name in LOCK_MODES} if "Hadoop" in figures else {}
    with ExitStack() as stack:
        sides = []
        for name, found in by_lock_mode.items():
            cluster = TwinCluster("Hadoop", is_audited=mode.is_audited, lock_mode=name)
            sides.append(stack.enter_context(_started(name, cluster, found, mode)))
        if "hdfsd" in figures:
            cluster = TwinCluster("hdfsd", is_audited=mode.is_audited)
            sides.append(stack.enter_context(_started("hdfsd", cluster, figures["hdfsd"], mode)))
        measure_rates(sides, JAVA_ROWS, mode)
        for key in [key for key in CONNECTIONS if mode.has(key)] * mode.rounds:
            take_turns(sides, key, TwinSide.many_connections)
        if mode.has(GAP_ROW.key):  # This row comes last, because it kills a warm NameNode.
            take_turns(sides, GAP_ROW.key, TwinSide.gaps, mode.failovers)
    if by_lock_mode:
        for row in JAVA_ROUND_ROWS:
            figures["Hadoop"].take_row(row.key, by_lock_mode[best_of(row, by_lock_mode)])


@contextmanager
def _started(label: str, cluster: TwinCluster, figures: Figures, mode: Mode) -> Iterator[TwinSide]:
    with closing(cluster):
        print(f"  {label:<7}started in {cluster.start():.0f} s", flush=True)
        options = [cluster.library_option]
        with closing(JavaClient(cluster.conf, cluster.directory, options=options)) as client:
            side = TwinSide(label, client, cluster.pids(), figures, mode, cluster)
            side.check_setup()
            yield side
