"""Adapter. Compares the kinds of shared journals: `make bench-journal-kinds`.

The kinds are three JournalNodes, a shared directory and three bookies. For each, the program prints
the rate of mkdirs with 64 calls in flight and with one, the CPU time and memory of the NameNodes
and the journal, and the write outages of `kill -9` and `haadmin -failover`. It also prints the
rates of a NameNode without HA, alone and with a BackupNode. Everything runs on this machine and its
disk.
"""

from __future__ import annotations

import argparse
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from statistics import median

from bench.clients.programs import run_client
from bench.servers.cpu_time import cpu_s
from bench.servers.launched_cluster import Measured, options_of
from bench.servers.zookeeper import zookeeper
from hdfsd.io.site import configuration_of
from hdfsd.minicluster.processes import pss_kib
from hdfsd.minicluster.record import ClusterRecord
from tests.interop import hadoop
from tests.interop.bookkeeper import bookkeeper, jars
from tests.support.real.namenode_pair import NameNodePair, hdfsd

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


def processes(directory: Path, roles: tuple[str, ...]) -> list[int]:
    """Returns the process ids of the daemons with these roles, and of their children."""
    record = ClusterRecord.load(str(directory))
    assert record is not None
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


def measure(
    root: Path, kind: str, keys: dict[str, str], rounds: int, bookies: Sequence[int] = ()
) -> None:
    """Measures a cluster with HA; without `keys`, it has three JournalNodes."""
    directory = root / kind
    journals = () if keys else ("jn",)
    options = ["--journalnodes", "1", *options_of(keys)] if keys else []
    cluster = Measured(directory, *options)
    try:
        active = cluster.wait_until_healthy()["active"]["id"]
        conf, _ = configuration_of(["--config", str(directory / "conf")])
        address = str(conf.get(f"dfs.namenode.rpc-address.hdfsd.{active}"))
        pids = [*processes(directory, (*journals, "nn")), *bookies]
        measure_rates(kind, address, pids, rounds)
        for name, cause in (("kill -9", Measured.kill), ("haadmin -failover", Measured.ask)):
            outages = [cluster.outage_s(partial(cause, cluster)) for _ in range(rounds)]
            print(
                f"{kind:<14} {name}: {median(outages):.3f} s, worst {max(outages):.3f} s",
                flush=True,
            )
    finally:
        cluster.stop()


def measure_single(root: Path, rounds: int) -> None:
    """Measures a NameNode without HA, and then the same one with a BackupNode."""
    pair = NameNodePair(root / "single")
    conf = pair.conf(None)
    failure = pair.run(conf, "-format", "-nonInteractive")
    assert not failure, failure
    address = f"{hadoop.HOST}:{pair.rpc['nn1']}"
    rpc, http = hadoop.free_ports(2)
    values = {
        "dfs.namenode.rpc-address": address,
        "dfs.namenode.http-address": f"{hadoop.HOST}:{pair.http['nn1']}",
        "dfs.namenode.backup.address": f"{hadoop.HOST}:{rpc}",
        "dfs.namenode.backup.http-address": f"{hadoop.HOST}:{http}",
        "dfs.namenode.name.dir": f"file://{root}/single/copy",
    }
    core = {"fs.defaultFS": f"hdfs://{address}"}
    copy = hadoop.write_conf(root / "single/conf-copy", core, values)
    with ExitStack() as stack:
        log = stack.enter_context(open(root / "single/log", "wb"))
        pids = []
        for kind, command, port in (
            ("alone", hdfsd(conf, "namenode"), pair.rpc["nn1"]),
            ("BackupNode", hdfsd(copy, "namenode", "-backup"), rpc),
        ):
            process = stack.enter_context(subprocess.Popen(command, stdout=log, stderr=log))
            stack.callback(process.kill)
            hadoop.wait_for_port(port)
            pids.append(process.pid)
            measure_rates(kind, address, pids, rounds)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--rounds", type=int, default=5)
    rounds = parser.parse_args().rounds
    root = Path(tempfile.mkdtemp(prefix="hdfsd-kinds-"))
    try:
        measure(root, "JournalNodes", {}, rounds)
        measure(root, "directory", {KEY: f"file://{root}/nas"}, rounds)
        lib = jars()
        if lib is not None:
            with zookeeper(root) as quorum, bookkeeper(lib, root / "bookies", quorum, 3) as bookies:
                keys = BOOKIES | {KEY: f"bookkeeper://{quorum}/hdfs/edits"}
                measure(root, "BookKeeper", keys, rounds, bookies.pids)
        measure_single(root, rounds)
    finally:
        shutil.rmtree(root, ignore_errors=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
