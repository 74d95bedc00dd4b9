"""Adapter. The round of `make bench` for its main table, many connections and a failover.

The speed of a shared machine changes by a third within minutes. The clusters of both sides
therefore run together, and each row is measured in short turns while the other clusters are idle.
Hadoop has a cluster for each of its lock modes, and each row shows the better one. All rounds use
the same clusters, so that the JVMs stay warm.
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
from bench.report.figures import Figures, best_of
from bench.report.rows import CONNECTIONS, GAP_ROW, JAVA_ROUND_ROWS, JAVA_ROWS, progress
from bench.rounds.cluster_round import Mode
from bench.servers.twin_cluster import LOCK_MODES, TwinCluster, require_libhadoop

TURNS = 3
Turn = Callable[[], None]


@dataclass(frozen=True, slots=True)
class Side:
    """A cluster and its client. All rows share the client's JVM, which therefore stays warm."""

    label: str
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
            print(f"  {self.label:<7}{key:<12} failed: {error}", flush=True)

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
        rates = [
            *((row.key, Side.java_rate, TURNS) for row in JAVA_ROWS),
            *((key, Side.many_connections, TURNS) for key in CONNECTIONS),
        ]
        # The gap comes last, because its measurement kills a warm NameNode.
        for key, prepare, turns in [*rates * mode.rounds, (GAP_ROW.key, Side.gaps, mode.failovers)]:
            if mode.has(key):
                _take_turns(sides, key, prepare, turns)
    if by_lock_mode:
        for row in JAVA_ROUND_ROWS:
            figures["Hadoop"].take_row(row.key, by_lock_mode[best_of(row, by_lock_mode)])


@contextmanager
def _started(label: str, cluster: TwinCluster, figures: Figures, mode: Mode) -> Iterator[Side]:
    with closing(cluster):
        print(f"  {label:<7}started in {cluster.start():.0f} s", flush=True)
        options = [cluster.library_option]
        with closing(JavaClient(cluster.conf, cluster.directory, options=options)) as client:
            side = Side(label, cluster, client, figures, mode)
            side.check_setup()
            yield side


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
            print(progress(side.label, key, side.figures), flush=True)
