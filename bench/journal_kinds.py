"""Adapter. What each kind of shared journal costs: `python bench/journal_kinds.py`.

    PYTHONPATH=.:bench python bench/journal_kinds.py --rounds 5

For three JournalNodes, a shared directory and three bookies: directories created per second, with
64 calls in flight and with one; processor time and memory of the NameNodes and the journal; and how
long writes stop when the active NameNode is killed, and when an operator asks for a failover. The
rates also for a NameNode without HA, alone and with a BackupNode.
Everything runs on this machine and its disk. What is printed goes into docs/DEPLOYMENT.md.
"""

from __future__ import annotations

import argparse
import json
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from statistics import median

from cpu_time import cpu_s
from failover import Measured, options_of, zookeeper
from hdfsd.io.site import configuration_of
from hdfsd.minicluster.processes import pss_kib
from hdfsd.minicluster.record import ClusterRecord
from tests.interop import hadoop
from tests.interop.bookkeeper import bookkeeper, jars
from tests.support.namenode_pair import NameNodePair, hdfsd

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
    """The daemons of these roles, and the processes that they have started."""
    record = ClusterRecord.load(str(directory))
    assert record is not None
    pids = [r.process.pid for name, r in record.running.items() if name.startswith(roles)]
    found = [Path(f"/proc/{pid}/task/{pid}/children").read_text().split() for pid in pids]
    return [*pids, *(int(pid) for children in found for pid in children)]


def rate(address: str, depth: int, label: str) -> dict[str, float]:
    words = ["--connections", "1", "--depth", str(depth), "--seconds", str(SECONDS)]
    command = [sys.executable, "bench/load.py", address, "mkdirs", *words, "--label", label]
    done = subprocess.run(command, capture_output=True, text=True, check=True)
    found: dict[str, float] = json.loads(done.stdout)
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
    """A cluster with HA; without `keys`, it has three JournalNodes."""
    directory = root / kind
    journals = () if keys else ("jn",)
    options = ["--journalnodes", "1", *options_of(keys)] if keys else []
    cluster = Measured(directory, *options)
    try:
        active = cluster.whole()["active"]["id"]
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
    """A NameNode without HA, then the same one with a BackupNode."""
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
