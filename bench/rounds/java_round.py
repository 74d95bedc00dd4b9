"""Adapter. The round of `make bench` for its main table, many connections and a failover.

The speed of a shared machine changes by a third within minutes. The clusters of both sides
therefore run together, and each row is measured in short turns while the other cluster is idle.
"""

from __future__ import annotations

import asyncio
import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, closing, contextmanager
from dataclasses import dataclass, replace
from functools import partial

from bench.clients import load
from bench.clients.java_client import JavaClient
from bench.clients.namenode_client import ha_state
from bench.report.figures import Figures
from bench.report.rows import CONNECTIONS, GAP_ROW, JAVA_ROWS, progress
from bench.rounds.cluster_round import Mode
from bench.servers.twin_cluster import TwinCluster, require_libhadoop

TURNS = 5
Turn = Callable[[], None]


@dataclass(frozen=True, slots=True)
class Side:
    """A cluster and its client. All rows share the client's JVM, which therefore stays warm."""

    cluster: TwinCluster
    client: JavaClient
    figures: Figures
    mode: Mode

    def check_setup(self) -> None:
        """Raises RuntimeError if libhadoop.so or a requested audit log is missing."""
        self.client.measure("java_commit", [], 0, 0)  # A JVM loads the library on demand.
        require_libhadoop([self.client.pid])
        self.cluster.check_setup(self.cluster.active())

    @contextmanager
    def recording_failure(self, key: str) -> Iterator[None]:
        try:
            yield
        except (OSError, RuntimeError) as error:
            self.figures.fail(key, str(error))
            print(f"  {self.cluster.name:<7}{key:<12} failed: {error}", flush=True)

    @contextmanager
    def java_rate(self, key: str) -> Iterator[Turn]:
        with self.client.warmed_up(key, self.cluster.pids(), self.mode.java_warmup_s) as run:

            def turn() -> None:
                rate = run(self.mode.seconds / 2)
                self.figures.add(key, rate.per_second, **rate.details())

            yield turn

    @contextmanager
    def many_connections(self, key: str) -> Iterator[Turn]:
        active, seconds = self.cluster.active(), self.mode.seconds / 2
        files = load.Load(str(active), "prepare", files=f"{load.BASE}/{key}/f")
        load.run(files).checked()
        reads = replace(files, operation="stat", connections=CONNECTIONS[key], depth=1)
        pid = self.cluster.namenode_pid(active)

        def turn() -> None:
            timed = replace(reads, warmup=seconds, seconds=seconds, server_pid=pid)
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
    """Measures the rows on new clusters. Records failed rows and continues with the others."""
    load.allow_many_connections()
    with ExitStack() as stack:
        sides = []
        for name in figures:
            cluster = stack.enter_context(closing(TwinCluster(name, is_audited=mode.is_audited)))
            print(f"  {name:<7}started in {cluster.start():.0f} s", flush=True)
            client = JavaClient(cluster.conf, cluster.directory, options=[cluster.library_option])
            sides.append(Side(cluster, stack.enter_context(closing(client)), figures[name], mode))
            sides[-1].check_setup()
        rows = [
            *((row.key, Side.java_rate, TURNS) for row in JAVA_ROWS),
            *((key, Side.many_connections, TURNS) for key in CONNECTIONS),
            # This row comes last, because it ends a warm NameNode.
            (GAP_ROW.key, Side.gaps, mode.failovers),
        ]
        for key, prepare, turns in rows:
            if mode.has(key):
                _take_turns(sides, key, prepare, turns)


def _take_turns(
    sides: Sequence[Side],
    key: str,
    prepare: Callable[[Side, str], AbstractContextManager[Turn]],
    turns: int,
) -> None:
    with ExitStack() as stack:
        prepared = []
        for side in sides:
            stack.enter_context(side.recording_failure(key))  # This covers the row's end.
            with side.recording_failure(key):
                prepared.append((side, stack.enter_context(prepare(side, key))))
        for side, turn in prepared * turns:
            if key not in side.figures.failures:
                os.sync()  # Earlier writes would otherwise reach the disk during this turn.
                with side.recording_failure(key):
                    turn()
    for side in sides:
        if key not in side.figures.failures:
            print(progress(side.cluster.name, key, side.figures), flush=True)
