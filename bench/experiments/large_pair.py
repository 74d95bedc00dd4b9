"""Adapter. Runs an HA pair with 30 M files: `make bench-large-pair`.

The NameNodes start from an image and receive the reports of 1,000 DataNodes. Then one client writes
through a checkpoint and both kinds of failover, and 16 others read during the checkpoint. The
program needs about 0.7 GiB of memory for each million files.
"""

from __future__ import annotations

import argparse
import asyncio
import subprocess
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from time import monotonic, sleep

from bench.clients import load
from bench.clients.many_datanodes import NODES, REPLICAS
from bench.clients.outage import outage_s
from bench.clients.programs import client_command
from bench.experiments.full_namespace import POLL_S, READY_S, LargeCluster, in_safe_mode
from bench.report import pages
from bench.report.figures import markdown
from bench.servers.cpu_time import cpu_s
from bench.servers.many_files import DIRECTORIES, ManyFiles
from hdfsd.base.ids import Address
from hdfsd.testing.minicluster.processes import pss_kib

FILES = 30_000_000
CHECKPOINT_EDITS = 200_000
OPTIONS = (
    *("-D", f"dfs.namenode.checkpoint.txns={CHECKPOINT_EDITS}"),
    *("-D", "dfs.namenode.checkpoint.check.period=1s"),
    # The DataNodes send no heartbeats until all of them have reported.
    *("-D", "dfs.namenode.heartbeat.recheck-interval=3600000"),
)
Row = tuple[str, str]


class LargePair(LargeCluster):
    """The steps of the run, each of which yields its rows of the table."""

    def run(self, files: int) -> Iterator[Row]:
        self.fill(ManyFiles(files))
        yield "start of both NameNodes from the image", f"{_seconds_until(self._has_active):.0f} s"
        active = self.cluster.active()
        pid = self.cluster.namenode_pid(active)
        before_s = cpu_s(pid)
        with self._datanodes(files):
            _seconds_until(self._has_left_safe_mode)
            reports = f"first reports of {NODES:,} DataNodes with {files * REPLICAS:,} replicas"
            yield f"{reports}: CPU time of one NameNode", f"{cpu_s(pid) - before_s:.0f} s"
            _read(active)  # The first read of a file also records its access time.
            yield "`getBlockLocations` on 16 connections", f"{_read(active).per_second:,.0f} /s"
            yield from self._checkpoint(active)
            yield "write outage of `haadmin -failover`", f"{self.fail_over():.2f} s"
            self.cluster.wait_for_standby()
            survivor = self.cluster.other(self.cluster.active())
            yield "write outage after `kill -9`", f"{self.kill():.2f} s"
            _read(survivor)
            counts = self.bean(survivor, "FSNamesystem")
            if (counts["BlocksTotal"], counts["MissingBlocks"]) != (files, 0):
                raise RuntimeError(f"the last NameNode lacks blocks: {counts}")

    def _checkpoint(self, active: Address) -> Iterator[Row]:
        standby = self.cluster.other(active)
        load.run(load.Load(str(active), "mkdirs", calls=CHECKPOINT_EDITS)).checked()
        yield "memory of the active NameNode", f"{self._memory_mib(active):,.0f} MiB"
        began, peaks_mib = monotonic(), {active: 0.0, standby: 0.0}

        def read_until_received() -> None:
            is_received = False
            while not is_received and monotonic() < began + READY_S:
                is_received = self.bean(active, "Checkpoints")["LastReceived"] is not None
                _read(active)
                for node, peak_mib in peaks_mib.items():
                    peaks_mib[node] = max(peak_mib, self._memory_mib(node))

        longest_s = asyncio.run(
            outage_s([active], active, read_until_received, disturbs=False, patience_s=READY_S)
        )
        yield "a checkpoint under load, with its check and upload", f"{monotonic() - began:.0f} s"
        yield "… longest time between two writes", f"{longest_s:.2f} s"
        yield "… peak memory of the active NameNode", f"{peaks_mib[active]:,.0f} MiB"
        yield "… peak memory of the standby and its child", f"{peaks_mib[standby]:,.0f} MiB"

    @contextmanager
    def _datanodes(self, blocks: int) -> Iterator[None]:
        """Waits for the DataNodes' reports, and lets them send heartbeats within the block."""
        command = client_command("many_datanodes", blocks, *map(str, self.cluster.namenodes))
        with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
            try:
                if not (process.stdout and process.stdout.readline()):
                    raise RuntimeError("the DataNodes could not report their blocks")
                yield
            finally:
                process.kill()

    def _has_active(self) -> bool:
        with suppress(TimeoutError):
            return bool(self.cluster.active())
        return False

    def _has_left_safe_mode(self) -> bool:
        return not any(asyncio.run(in_safe_mode(node)) for node in self.cluster.namenodes)

    def _memory_mib(self, namenode: Address) -> float:
        pid = self.cluster.namenode_pid(namenode)
        children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
        return sum(pss_kib(one) or 0 for one in (pid, *map(int, children))) / 1024


def _read(namenode: Address) -> load.Result:
    files = f"{DIRECTORIES}0/file-"
    reads = load.Load(str(namenode), "locations", connections=16, depth=1, seconds=2, files=files)
    return load.run(reads).checked()


def _seconds_until(is_reached: Callable[[], bool]) -> float:
    began = monotonic()
    while not is_reached():
        if monotonic() > began + READY_S:
            raise TimeoutError(f"{is_reached.__name__} is still false after {READY_S:.0f} s")
        sleep(POLL_S)
    return monotonic() - began


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--files", type=int, default=FILES)
    files = parser.parse_args().files
    lines, pair = [], LargePair(*OPTIONS, early=False)
    with closing(pair.cluster):
        for line in pair.run(files):
            lines.append(line)
            print(*line, sep=": ", flush=True)
    table = markdown([f"{files:,} files", "measured"], lines)
    pages.show(table)


if __name__ == "__main__":
    main()
