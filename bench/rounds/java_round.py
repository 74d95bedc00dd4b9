"""Adapter. The rounds of `make bench` for its main table, many connections, a failover and the
sweep.

All columns share one JVM as their client, and the site and the bare tree share their clusters, so
that one warm-up serves them all. With several lock modes of Hadoop, each row shows the better one.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass, replace
from functools import partial
from math import inf
from time import monotonic

from bench.clients import load
from bench.clients.java_client import JavaClient
from bench.clients.namenode_client import ha_state
from bench.report import raw_results
from bench.report.figures import Figures, best_of
from bench.report.machine_facts import facts
from bench.report.rows import (
    BARE,
    CONNECTIONS,
    FURTHER_JAVA_ROWS,
    GAP_ROW,
    JAVA_ROUND_ROWS,
    MEMORY_ROW,
    PYTHON,
    SITE,
    SITE_ONLY_ROWS,
    SWEEP_ROUND_ROWS,
)
from bench.rounds import site_round
from bench.rounds.cluster_round import Mode
from bench.rounds.site_round import Column
from bench.rounds.turns import Side, Turn, take_turns
from bench.servers.twin_cluster import GROUP, USERS, TwinCluster, require_libhadoop

LAST_ROW_S = 14.0
"""The usual time that one cluster needs for a row of many connections, or for the failovers."""
SITE_ONLY_SHARE = 0.3
"""The share of the time in which SITE_ONLY_ROWS are measured, if there are other rows too."""
STOP_S = 20.0
SWEEP_SETTINGS = {"dfs.namenode.delegation.token.always-use": "true"}
SWEEP_WARMUP_S = 4.0
"""The longest warm-up of the sweep, divided by its rows. They share most of their code."""


@dataclass(frozen=True)
class TwinSide(Side):
    """A side with an HA cluster, which also serves the light client and fails over."""

    cluster: TwinCluster

    def check_setup(self) -> None:
        """Raises RuntimeError if libhadoop.so, a rack or the audit log is missing."""
        self.client.measure("java_commit", [], 0, 0)  # A JVM loads the library on demand.
        require_libhadoop([self.client.pid])
        self.cluster.check_setup(self.cluster.active())

    @contextmanager
    def many_connections(self, key: str) -> Iterator[Turn]:
        active, seconds = self.cluster.active(), self.mode.seconds / 2
        files = load.Load(str(active), "prepare", files=f"{load.BASE}/{key}/f")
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


def description(mode: Mode) -> str:
    return (
        f"{facts()}\nThe run had at most {mode.minutes:g} minutes, and a turn took"
        f" {mode.turn_s:g} s. Hadoop's lock modes: {', '.join(mode.lock_modes)}."
    )


def measure(figures: Mapping[str, Figures], mode: Mode) -> None:
    """Measures all rounds in the time of the mode, and saves the raw results after each row.
    Records failed rows and continues with the others."""
    end_s, measured_with = monotonic() + 60 * mode.minutes - STOP_S, description(mode)
    load.allow_many_connections()
    by_lock_mode = {name: Figures() for name in mode.lock_modes if "Hadoop" in figures}

    def save() -> None:
        for row in (*JAVA_ROUND_ROWS, *FURTHER_JAVA_ROWS) if by_lock_mode else ():
            figures["Hadoop"].take_row(row.key, by_lock_mode[best_of(row, by_lock_mode)])
        raw_results.save(raw_results.LATEST, figures, measured_with)

    with ExitStack() as stack:
        sides: list[TwinSide] = []
        start = partial(_start, stack, sides, mode)
        for name, found in by_lock_mode.items():
            sides.append(start(name, TwinCluster("Hadoop", lock_mode=name), found))
        if "hdfsd" in figures:
            sides.append(start("hdfsd", TwinCluster("hdfsd"), figures["hdfsd"]))
        for side in sides if mode.has(MEMORY_ROW.key) else ():
            side.figures.add(MEMORY_ROW.key, side.cluster.pss_mib())
        columns = [_column(side, SITE) for side in sides if SITE in mode.workloads]
        if "hdfsd" in figures and PYTHON in mode.workloads:
            slow = start("hdfsd", TwinCluster("hdfsd", extension=False), figures["hdfsd"])
            columns.append(_column(slow, PYTHON))
        columns += [_column(side, BARE) for side in sides if BARE in mode.workloads]
        # The failovers come last, because they kill a warm NameNode.
        last_keys = [key for key in (*CONNECTIONS, GAP_ROW.key) if mode.has(key)]
        rates_end_s = end_s - len(last_keys) * len(sides) * LAST_ROW_S
        usual_s = (1 - SITE_ONLY_SHARE) * (rates_end_s - monotonic())
        has_later = mode.has(*(row.key for row in SITE_ONLY_ROWS))
        site_round.measure(columns, mode, monotonic() + usual_s if has_later else rates_end_s, save)
        at_site = [column for column in columns if column.workload == SITE]
        site_round.measure(at_site, mode, rates_end_s, save, SITE_ONLY_ROWS)
        for key in last_keys:
            if monotonic() > end_s:
                print(f"no time is left for {key}", flush=True)
            elif key in CONNECTIONS:
                take_turns(sides, key, TwinSide.many_connections, mode.rounds)
            else:
                take_turns(sides, key, TwinSide.gaps, mode.failovers)
            save()


def measure_sweep(figures: Mapping[str, Figures], mode: Mode) -> None:
    """Measures the sweep at the site, in turns of a quarter of the main table's."""
    warmup_s = min(mode.java_warmup_s, SWEEP_WARMUP_S)
    mode = replace(mode, turn_s=mode.turn_s / 4, java_warmup_s=warmup_s)
    with ExitStack() as stack:
        sides: list[TwinSide] = []
        for name, found in figures.items():
            cluster = TwinCluster(name, settings=SWEEP_SETTINGS)
            sides.append(_start(stack, sides, mode, name, cluster, found))
        columns = [_column(side, SITE) for side in sides]
        site_round.measure(columns, mode, inf, lambda: None, SWEEP_ROUND_ROWS)


def _start(
    stack: ExitStack,
    earlier: Sequence[Side],
    mode: Mode,
    label: str,
    cluster: TwinCluster,
    figures: Figures,
) -> TwinSide:
    stack.enter_context(closing(cluster))
    print(f"  {label:<7}started in {cluster.start():.0f} s", flush=True)
    if earlier:
        client = earlier[0].client.another(cluster.conf)
    else:
        client = JavaClient(cluster.conf, cluster.directory, options=[cluster.library_option])
        stack.enter_context(closing(client))
    side = TwinSide(label, client, cluster.pids(), figures, mode, cluster)
    side.check_setup()
    return side


def _column(side: TwinSide, workload: str) -> Column:
    if workload != BARE:
        side = replace(side, client=side.client.another(side.cluster.conf))
        side.client.build_site(GROUP, USERS)
    return Column(side, workload, is_hadoop=side.cluster.name == "Hadoop")
