"""Adapter. Measures a new and an old cluster that have the same files.

Starts and failovers take turns. Both clusters idle and take light writes at the same time, so that
a change in the machine's speed affects them alike.
"""

from __future__ import annotations

import asyncio
import tempfile
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from statistics import median, quantiles
from time import monotonic, sleep

from bench.age.comparison import Comparison
from bench.clients.outage import outage_s
from bench.servers.cpu_time import cpu_times, spent_s
from hdfsd.base.ids import Address
from hdfsd.testing import Cluster
from tests.support.aged.history import CONTENT, History
from tests.support.aged.storage import settings_for, write_history

SETTINGS = {
    # With this period, ten minutes contain checkpoints and their purges.
    "dfs.namenode.checkpoint.period": "240s",
    # A local cluster shortens these periods. Its polling would hide the cost of rarer jobs.
    "dfs.heartbeat.interval": "3s",
    "dfs.namenode.heartbeat.recheck-interval": 300_000,
    "dfs.namenode.stale.datanode.interval": 30_000,
    "dfs.namenode.redundancy.interval.seconds": "3s",
    "ha.health-monitor.check-interval.ms": 1000,
    "ha.health-monitor.rpc-timeout.ms": 45_000,
    # The first scan of all blocks would fill the idle time of both clusters.
    "dfs.datanode.scan.period.hours": -1,
}
WRITE_PAUSE_S = 0.1
TARGET = 1.5


@contextmanager
def stopped_cluster(history: History) -> Iterator[Cluster]:
    with tempfile.TemporaryDirectory(prefix="hdfsd-bench-") as directory:
        settings = SETTINGS | settings_for(history, Path(directory))
        with Cluster(directory=f"{directory}/cluster", kms=True, settings=settings) as cluster:
            cluster.stop()
            write_history(history, cluster.directory)
            yield cluster


def compare(old: History, seconds: float, rounds: int) -> Iterator[Comparison]:
    """Writes for `seconds`, idles for a fifth of that, and repeats starts and failovers."""
    with stopped_cluster(History.of_new_cluster(old.files)) as young, stopped_cluster(old) as aged:
        both = young, aged

        def in_turns(what: str, measure: Callable[[Cluster], float]) -> Comparison:
            found = [[measure(cluster) for cluster in both] for _ in range(rounds)]
            return Comparison(what, *map(median, zip(*found, strict=True)), TARGET)

        yield in_turns(
            f"cluster with {old.files:,} files: start until it takes writes, s", _start_s
        )
        for cluster in both:
            cluster.start().wait_until_healthy()
        yield from _writes(both, seconds)
        yield Comparison("… CPU time of idle daemons, ms/s", *_idle(both, seconds / 5), TARGET)
        yield in_turns("… write outage of a planned failover, ms", _planned_failover_ms)
        yield in_turns("… write outage after `kill -9`, ms", _kill_ms)


def _start_s(cluster: Cluster) -> float:
    began = monotonic()
    with cluster:
        return monotonic() - began


def _writes(clusters: Sequence[Cluster], seconds: float) -> Iterator[Comparison]:
    """Writes small files into a directory that has snapshots in the old cluster."""

    def times_ms(cluster: Cluster) -> list[float]:
        cluster.fs.pipe("/tmp/warm-up", CONTENT)
        found: list[float] = []
        end = monotonic() + seconds
        while (began := monotonic()) < end or len(found) < 2:
            cluster.fs.pipe(f"/data/d0/new-{len(found)}", CONTENT)
            found.append((monotonic() - began) * 1000)
            sleep(WRITE_PAUSE_S)
        return found

    with ThreadPoolExecutor(len(clusters)) as pool:
        times = list(pool.map(times_ms, clusters))
    what = f"… writing a small file, 99th percentile of {seconds / 60:g} minutes, ms"
    yield Comparison(
        what, *(quantiles(one, n=100, method="inclusive")[-1] for one in times), TARGET
    )
    yield Comparison("… the slowest of those writes, ms", *map(max, times))


def _idle(clusters: Sequence[Cluster], seconds: float) -> list[float]:
    before = [cpu_times(daemon.pid for daemon in cluster.daemons) for cluster in clusters]
    sleep(seconds)
    return [spent_s(times, cpu_times(times)) / seconds * 1000 for times in before]


def _planned_failover_ms(cluster: Cluster) -> float:
    return _outage_ms(cluster, cluster.failover)


def _kill_ms(cluster: Cluster) -> float:
    return _outage_ms(cluster, cluster.active.kill)


def _outage_ms(cluster: Cluster, disturb: Callable[[], object]) -> float:
    addresses = [Address.parse(node.address) for node in cluster.namenodes]
    seconds = asyncio.run(outage_s(addresses, Address.parse(cluster.active.address), disturb))
    cluster.heal()
    return seconds * 1000
