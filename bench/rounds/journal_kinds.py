"""Adapter. Compares the kinds of shared journals, for `bench.journal --kinds`.

The kinds are three JournalNodes, a shared directory and three bookies. For each, the round prints
the rate of mkdirs with 64 calls in flight and with one, the CPU time and memory of the NameNodes
and the journal, and the write outages of `kill -9` and `haadmin -failover`. It also prints the
rates of a NameNode without HA, alone and with a BackupNode. Everything runs on this machine and its
disk.
"""

from __future__ import annotations

import asyncio
import json
import shutil
import tempfile
from collections.abc import Sequence
from contextlib import closing
from functools import partial
from pathlib import Path
from statistics import median

from bench.clients.outage import outage_s
from bench.clients.programs import run_client
from bench.servers.clusters import HdfsdCluster
from bench.servers.cpu_time import cpu_s
from bench.servers.zookeeper import zookeeper
from hdfsd.base.ids import Address
from hdfsd.testing.minicluster.processes import pss_kib
from hdfsd.testing.minicluster.record import ClusterRecord
from tests.interop import hadoop
from tests.interop.bookkeeper import bookkeeper, jars
from tests.interop.clusters import SingleCluster
from tests.support.waiting import wait_for

KEY = "dfs.namenode.shared.edits.dir"
BOOKKEEPER = "dfs.namenode.bookkeeperjournal"
BOOKIES = {
    f"{BOOKKEEPER}.ensemble-size": "3",
    f"{BOOKKEEPER}.quorum-size": "3",
    f"{BOOKKEEPER}.ack.quorum-size": "2",
}
"""Each edit goes to all three, and is acknowledged when two have it, as with JournalNodes."""
DEPTHS = (64, 1)
SECONDS = 4.0
CALL_S = 1.0
"""The time-out of the client that measures an outage."""


def processes(record: ClusterRecord, roles: tuple[str, ...]) -> list[int]:
    """Returns the process ids of the daemons with these roles, and of their children."""
    pids = [r.process.pid for name, r in record.running.items() if name.startswith(roles)]
    found = [Path(f"/proc/{pid}/task/{pid}/children").read_text().split() for pid in pids]
    return [*pids, *(int(pid) for children in found for pid in children)]


def rate(address: str, depth: int, label: str) -> dict[str, float]:
    words = ["--connections", "1", "--depth", str(depth), "--seconds", str(SECONDS)]
    found = run_client("load", address, "mkdirs", *words, "--label", label)
    assert not found["errors"], found
    return found


def measure_rates(kind: str, address: str, pids: list[int], rounds: int) -> None:
    for depth in DEPTHS:
        before = sum(map(cpu_s, pids))
        runs = [rate(address, depth, f"{kind}-{depth}-{n}") for n in range(rounds)]
        cpu_us = (sum(map(cpu_s, pids)) - before) / sum(r["answered"] for r in runs) * 1e6
        rates = median(r["per_second"] for r in runs)
        print(
            f"{kind:<14} {depth:>2} in flight: {rates:8,.0f} /s,"
            f" p99 {median(r['p99_ms'] for r in runs):6.2f} ms, CPU {cpu_us:6.0f} µs each",
            flush=True,
        )
    memory = sum(pss_kib(pid) or 0 for pid in pids) / 1024
    print(f"{kind:<14} {len(pids)} processes, {memory:.0f} MiB", flush=True)


def active_with_successor(cluster: HdfsdCluster) -> Address:
    """Waits until one NameNode is active and another could take over, and returns the former."""

    def has_successor() -> bool:
        report = json.loads(cluster.haadmin("-explain", "--json"))
        return report["active"] is not None and "becomes active" in report["forecast"][0]["then"]

    wait_for("a NameNode with a successor", has_successor)
    return cluster.active()


def measure(kind: str, keys: dict[str, str], rounds: int, bookies: Sequence[int] = ()) -> None:
    """Measures a cluster with HA; without `keys`, it has three JournalNodes."""
    with closing(HdfsdCluster(f"--journalnodes={1 if keys else 3}", settings=keys)) as cluster:
        cluster.launch()
        active = active_with_successor(cluster)
        pids = [*processes(cluster.record, ("nn",) if keys else ("jn", "nn")), *bookies]
        measure_rates(kind, str(active), pids, rounds)

        def ask(old: Address) -> None:
            cluster.fail_over(old, cluster.other(old))

        for name, cause in (("kill -9", cluster.kill), ("haadmin -failover", ask)):
            outages = []
            for _ in range(rounds):
                active = active_with_successor(cluster)
                disturb = partial(cause, active)
                outages.append(asyncio.run(outage_s(cluster.namenodes, active, disturb, CALL_S)))
            print(
                f"{kind:<14} {name}: {median(outages):.3f} s, worst {max(outages):.3f} s",
                flush=True,
            )


def measure_single(root: Path, rounds: int) -> None:
    """Measures a NameNode without HA, and then the same one with a BackupNode."""
    kinds = dict.fromkeys(("nn", "backup"), hadoop.HDFSD)
    with SingleCluster(hadoop.without_jars(root), kinds) as cluster:
        cluster.forks = False
        cluster.prepare("nn", "-format", "-nonInteractive")
        for kind, name in (("alone", "nn"), ("BackupNode", "backup")):
            cluster.start(name)
            pids = [process.pid for process in cluster.processes.values()]
            measure_rates(kind, cluster.at("nn"), pids, rounds)


def compare(rounds: int) -> None:
    root = Path(tempfile.mkdtemp(prefix="hdfsd-kinds-"))
    try:
        measure("JournalNodes", {}, rounds)
        measure("directory", {KEY: f"file://{root}/nas"}, rounds)
        lib = jars()
        if lib is not None:
            with zookeeper(root) as quorum, bookkeeper(lib, root / "bookies", quorum, 3) as bookies:
                keys = BOOKIES | {KEY: f"bookkeeper://{quorum}/hdfs/edits"}
                measure("BookKeeper", keys, rounds, bookies.pids)
        measure_single(root, rounds)
    finally:
        shutil.rmtree(root, ignore_errors=True)
