"""Adapter. One round of `make bench` on one cluster."""

from __future__ import annotations

import asyncio
import json
import os
import subprocess
import sys
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from time import monotonic
from typing import Any

from hdfs_native import Client

import load
import shell
from clusters import Cluster
from cpu_time import cpu_s, on_one_core
from load import BASE
from outage import outage_s
from rows import Figures, progress
from tests.interop.webhdfs_address import active_http_address

ROOT = Path(__file__).resolve().parents[1]
COMMANDS = 2
CORE_PAIRS = 3
"""Single pairs of small reads on one core and on all vary more than the gain that they measure."""
LISTED = 20
"""Entries of the directory that WebHDFS lists."""
BIG_BYTES = 512 << 20
WARMUP_BYTES = 128 << 20
NEEDED_BY = {"create": "delete", "write": "read", "web_write": "web_read"}
"""Rows whose files another row uses."""
WRITES = ("mkdirs", "create", "delete")
READ_DIRECTORIES = f"{BASE}/prepared"
READ_FILES = f"{READ_DIRECTORIES}0/f"


@dataclass(frozen=True, slots=True)
class Mode:
    """The duration of the measurements."""

    rounds: int
    warmup_s: float
    """Of WebHDFS."""
    warmup_calls: int
    """Number of each kind of write in the warm-up; reads get three times as many."""
    seconds: float
    """Duration of each measurement that is limited by time."""
    calls: int
    """Number of each kind of write that is measured: both clusters get the same namespace."""
    read_files: int
    """Number of files with a block that reads ask for."""
    copied: int
    """Number of files that the shell copies."""
    failovers: int
    """Failovers of each kind per round, in alternating directions."""
    files: int
    """Number of files for the NameNode with a large namespace; 0: skip it."""
    rows: frozenset[str] = frozenset()
    """The rows to measure in addition to the start; empty: all."""

    def has(self, *keys: str) -> bool:
        """Whether one of these rows is to be measured."""
        return not self.rows or not self.rows.isdisjoint(keys)


FULL = Mode(
    rounds=3,
    warmup_s=8.0,
    warmup_calls=120_000,
    seconds=2.0,
    calls=80_000,
    read_files=500,
    copied=500,
    failovers=2,
    files=1_000_000,
)
QUICK = Mode(
    rounds=1,
    warmup_s=1.0,
    warmup_calls=10_000,
    seconds=1.0,
    calls=20_000,
    read_files=50,
    copied=100,
    failovers=1,
    files=0,
)


class Round:
    """Measures all rows once, on a new cluster."""

    def __init__(self, cluster: Cluster, figures: Figures, mode: Mode) -> None:
        self._cluster = cluster
        self._figures = figures
        self._mode = mode

    def run(self) -> None:
        """Records failed rows and continues with the others."""
        if not self._attempt("start", self._start) or not self._attempt("memory", self._warm_up):
            return
        for key in ("stat", "locations", *WRITES):
            self._row(key, partial(self._rate, key))
        self._row("stat_one", lambda: self._latency("stat"))
        self._row("create_one", lambda: self._latency("create"))
        self._row("cores", lambda: self._more_cores("cores", "locations", CORE_PAIRS, depth=128))
        listed = {"files": READ_DIRECTORIES, "count": 1, "depth": 16}
        self._row("cores_list", lambda: self._more_cores("cores_list", "list", 1, **listed))
        self._row("web_list", self._list_by_http)
        self._row("small", self._small_files)
        for work in ("write", "read"):
            self._row(work, partial(self._big_file, work))
        for work in ("write", "read"):
            self._row(f"web_{work}", partial(self._big_web_file, work))
        self._row("put", self._copy_small_files)
        self._row("command", self._run_commands)
        self._row("kill", self._kill)
        self._row("failover", self._fail_over)

    def _row(self, key: str, measure: Callable[[], None]) -> None:
        if self._mode.has(key, NEEDED_BY.get(key, key)):
            self._attempt(key, measure)

    def _attempt(self, key: str, measure: Callable[[], None]) -> bool:
        os.sync()  # What the last row has written would otherwise reach the disk during this one.
        began = monotonic()
        before = {} if key == "start" else self._cluster.cpu_times()
        try:
            measure()
        except (OSError, RuntimeError, TimeoutError, AssertionError) as error:
            self._figures.fail(key, " ".join(str(error).split())[:200])
            print(f"  {self._cluster.name:<7}{key:<12} failed: {error}", flush=True)
            return False
        spent = sum(now - before.get(pid, 0) for pid, now in self._cluster.cpu_times().items())
        self._figures.add_cost(key, spent, self._cluster.pss_mib())
        print(
            f"{progress(self._cluster.name, key, self._figures)} in {monotonic() - began:.0f} s",
            flush=True,
        )
        return True

    def _start(self) -> None:
        self._figures.add("start", self._cluster.start())
        self._cluster.active()
        self._figures.add("memory_idle", self._cluster.pss_mib())

    def _program(self, name: str, *arguments: str) -> dict[str, Any]:
        """The figures that a client program prints. Raises RuntimeError with its last output."""
        command = [sys.executable, str(ROOT / "bench" / name), *arguments]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        if done.returncode:
            raise RuntimeError(f"{name} {' '.join(arguments[:2])}: {done.stderr.strip()[-500:]}")
        found: dict[str, Any] = json.loads(done.stdout)
        return found

    def _files(self, *arguments: object) -> dict[str, Any]:
        return self._program("files.py", str(self._cluster.conf), *map(str, arguments))

    def _load(self, operation: str, **options: Any) -> load.Result:
        active, mode = self._cluster.active(), self._mode
        usual = load.Load(
            str(active),
            operation,
            warmup=mode.seconds / 4,
            seconds=mode.seconds,
            files=READ_FILES,
            count=mode.read_files,
            server_pid=self._cluster.namenode_pid(active),
        )
        return load.run(replace(usual, **options)).checked()

    def _warm_up(self) -> None:
        """Lets the JVMs compile what the rows use. Memory is compared after this equal work."""
        mode = self._mode
        self._files("many", READ_FILES, "--count", mode.read_files)
        if mode.has("memory", "write", "read"):
            for work in ("write", "read"):
                self._files(work, f"{BASE}/warm-up", "--bytes", WARMUP_BYTES)
        if mode.has("memory", "create_one", *WRITES):
            for operation in WRITES:
                self._load(operation, calls=mode.warmup_calls, label="warm-up")
        if mode.has("memory", "stat", "stat_one", "locations", "cores"):
            for operation in ("stat", "locations"):
                self._load(operation, calls=3 * mode.warmup_calls)
        self._figures.add("memory", self._cluster.pss_mib())

    def _rate(self, key: str) -> None:
        found = self._load(key, calls=self._mode.calls if key in WRITES else 0)
        self._figures.add(key, found.per_second, found.server_cpu_us, found.client_cpu_us)

    def _latency(self, operation: str) -> None:
        found = self._load(operation, connections=1, depth=1, label="one")
        self._figures.add(
            f"{operation}_one", found.p50_ms, found.server_cpu_us, found.client_cpu_us
        )

    def _more_cores(self, key: str, operation: str, pairs: int, **options: Any) -> None:
        """Many calls in flight make the client cheap: it shares the cores with the NameNode."""
        reads = partial(self._load, operation, connections=8, **options)
        reads()  # Starts the NameNode's threads, and warms the JVM up.
        for _ in range(pairs):
            with on_one_core(self._cluster.namenode_pid(self._cluster.active())):
                one = reads()
            every = reads()
            gain = every.per_second / one.per_second
            self._figures.add(key, gain, every.server_cpu_us, every.client_cpu_us)

    def _list_by_http(self) -> None:
        active = self._cluster.active()
        pid = self._cluster.namenode_pid(active)
        client = Client(config_dir=str(self._cluster.conf))
        for number in range(LISTED):
            client.mkdirs(f"{BASE}/listed/{number}", create_parent=True)
        target = f"/webhdfs/v1{BASE}/listed?op=LISTSTATUS&user.name=root"
        mode = ("--warmup", str(self._mode.warmup_s), "--seconds", str(self._mode.seconds))
        before = cpu_s(pid)
        http = active_http_address(self._cluster.conf)
        found = self._program("web_load.py", http, target, *mode)
        if found["errors"]:
            raise RuntimeError(f"LISTSTATUS: wrong answers: {found}")
        cpu_us = (cpu_s(pid) - before) / found["answered"] * 1e6
        self._figures.add("web_list", found["per_second"], cpu_us, found["client_cpu_us"])

    def _small_files(self) -> None:
        found = self._files("small", f"{BASE}/small", "--seconds", 2 * self._mode.seconds)
        self._figures.add("small", found["per_second"])

    def _copy_small_files(self) -> None:
        seconds = shell.copy_small_files(self._cluster, f"{BASE}/copied", self._mode.copied)
        self._figures.add("put", self._mode.copied / seconds)

    def _run_commands(self) -> None:
        for _ in range(COMMANDS):
            self._figures.add("command", shell.run(self._cluster, "-ls", "/"))

    def _big_file(self, work: str) -> None:
        found = self._files(work, f"{BASE}/big", "--bytes", BIG_BYTES)
        self._figures.add(work, found["mb_per_second"])

    def _big_web_file(self, work: str) -> None:
        arguments = (work, f"{BASE}/web", "--bytes", str(BIG_BYTES))
        found = self._program("web_files.py", str(self._cluster.conf), *arguments)
        self._figures.add(f"web_{work}", found["mb_per_second"])

    def _kill(self) -> None:
        for _ in range(self._mode.failovers):
            active = self._cluster.active()
            self._figures.add("kill", self._outage(partial(self._cluster.kill, active)))
            self._cluster.revive(active)
            self._cluster.wait_for_standby()

    def _fail_over(self) -> None:
        for _ in range(self._mode.failovers):
            active = self._cluster.active()
            other = self._cluster.other(active)
            seconds = self._outage(partial(self._cluster.fail_over, active, other))
            self._figures.add("failover", seconds)

    def _outage(self, disturb: Callable[[], None]) -> float:
        cluster = self._cluster
        return asyncio.run(outage_s(cluster.namenodes, cluster.active(), disturb))
