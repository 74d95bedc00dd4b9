"""Adapter. One round of `make bench` on one cluster."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from time import monotonic
from typing import Any

from hdfs_native import Client

from bench.clients import load, shell
from bench.clients.load import BASE
from bench.clients.outage import outage_s
from bench.clients.programs import run_client
from bench.report.figures import Figures
from bench.report.rows import BARE, PYTHON, SITE, progress
from bench.servers.clusters import Cluster
from bench.servers.cpu_time import cpu_s, cpu_times, on_one_core, spent_s
from tests.interop.webhdfs_address import active_http_address

COMMANDS = 2
CORE_PAIRS = 3
"""The number of comparisons of one core with all: a single one varies more than the gain."""
LISTED = 20
"""The number of entries in the directory that WebHDFS lists."""
BIG_BYTES = 512 << 20
WARMUP_BYTES = 128 << 20
NEEDED_BY = {"create": "delete", "write": "read", "web_write": "web_read"}
"""The rows whose files another row uses, each with that other row."""
WRITES = ("mkdirs", "create", "delete")
READ_DIRECTORIES = f"{BASE}/prepared"
READ_FILES = f"{READ_DIRECTORIES}0/f"


@dataclass(frozen=True, slots=True)
class Mode:
    """The sizes and durations of the measurements."""

    rounds: int
    java_warmup_s: float
    """The longest warm-up of each row of the Java client."""
    web_warmup_s: float
    warmup_calls: int
    """The number of each kind of write in the warm-up; reads get three times as many."""
    seconds: float
    """The duration of a timed row. Small files and the Java client get at least twice as long."""
    calls: int
    """The number of each kind of write that is measured: both clusters get the same namespace."""
    read_files: int
    """The number of files with a block that reads ask for."""
    copied: int
    """The number of files that the shell copies."""
    failovers: int
    """The number of failovers of each kind per round, in alternating directions."""
    files: int
    """The number of files in the large namespace; 0 skips its rows."""
    minutes: float = 35.0
    """The time for the main table, from the start of its clusters to their end."""
    turn_s: float = 1.5
    """The duration of one measurement for the main table."""
    lock_modes: tuple[str, ...] = ("global",)
    """The lock modes in which Hadoop runs a cluster for the main table."""
    workloads: tuple[str, ...] = (SITE, BARE, PYTHON)
    """The columns of the main table."""
    rows: frozenset[str] = frozenset()
    """The rows to measure in addition to the start. An empty set selects all."""

    def has(self, *keys: str) -> bool:
        """Returns whether one of these rows is to be measured."""
        return not self.rows or not self.rows.isdisjoint(keys)


FULL = Mode(
    rounds=3,
    java_warmup_s=300.0,
    web_warmup_s=8.0,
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
    java_warmup_s=2.0,
    web_warmup_s=1.0,
    warmup_calls=10_000,
    seconds=1.0,
    calls=20_000,
    read_files=50,
    copied=100,
    failovers=1,
    files=0,
    turn_s=0.5,
)


class Round:
    """One measurement of all rows, on a new cluster."""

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
        before = {} if key == "start" else cpu_times(self._cluster.pids())
        try:
            measure()
        except (OSError, RuntimeError, TimeoutError, AssertionError) as error:
            self._figures.fail(key, str(error))
            print(f"  {self._cluster.name:<7}{key:<12} failed: {error}", flush=True)
            return False
        spent = spent_s(before, cpu_times(self._cluster.pids()))
        self._figures.add_details(key, cpu_s=spent, pss_mib=self._cluster.pss_mib())
        print(
            f"{progress(self._cluster.name, key, self._figures)} in {monotonic() - began:.0f} s",
            flush=True,
        )
        return True

    def _start(self) -> None:
        self._figures.add("start", self._cluster.start())
        self._cluster.active()
        self._figures.add("memory_idle", self._cluster.pss_mib())

    def _files(self, *arguments: object) -> dict[str, Any]:
        return run_client("files", self._cluster.conf, *arguments)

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

    def _add(self, key: str, value: float, calls: load.Result) -> None:
        self._figures.add(
            key, value, namenode_us=calls.server_cpu_us, client_us=calls.client_cpu_us
        )

    def _rate(self, key: str) -> None:
        found = self._load(key, calls=self._mode.calls if key in WRITES else 0)
        self._add(key, found.per_second, found)

    def _latency(self, operation: str) -> None:
        found = self._load(operation, connections=1, depth=1, label="one")
        self._add(f"{operation}_one", found.p50_ms, found)

    def _more_cores(self, key: str, operation: str, pairs: int, **options: Any) -> None:
        """Compares all cores with one. Many calls in flight keep the client's own CPU time low."""
        reads = partial(self._load, operation, connections=8, **options)
        reads()  # Starts the NameNode's threads, and warms the JVM up.
        for _ in range(pairs):
            with on_one_core(self._cluster.namenode_pid(self._cluster.active())):
                one = reads()
            every = reads()
            self._add(key, every.per_second / one.per_second, every)

    def _list_by_http(self) -> None:
        active = self._cluster.active()
        pid = self._cluster.namenode_pid(active)
        client = Client(config_dir=str(self._cluster.conf))
        for number in range(LISTED):
            client.mkdirs(f"{BASE}/listed/{number}", create_parent=True)
        target = f"/webhdfs/v1{BASE}/listed?op=LISTSTATUS&user.name=root"
        mode = ("--warmup", str(self._mode.web_warmup_s), "--seconds", str(self._mode.seconds))
        before = cpu_s(pid)
        http = active_http_address(self._cluster.conf)
        found = run_client("web_load", http, target, *mode)
        if found["errors"]:
            raise RuntimeError(f"LISTSTATUS: wrong answers: {found}")
        cpu_us = (cpu_s(pid) - before) / found["answered"] * 1e6
        self._figures.add(
            "web_list", found["per_second"], namenode_us=cpu_us, client_us=found["client_cpu_us"]
        )

    def _small_files(self) -> None:
        found = self._files("small", f"{BASE}/small", "--seconds", 2 * self._mode.seconds)
        self._figures.add("small", found["per_second"])

    def _copy_small_files(self) -> None:
        seconds = shell.copy_small_files(self._cluster, f"{BASE}/copied", self._mode.copied)
        self._figures.add("put", self._mode.copied / seconds)

    def _run_commands(self) -> None:
        for _ in range(COMMANDS):
            self._figures.add("command", shell.duration_s(self._cluster.shell("-ls", "/")))

    def _big_file(self, work: str) -> None:
        found = self._files(work, f"{BASE}/big", "--bytes", BIG_BYTES)
        self._figures.add(work, found["mb_per_second"])

    def _big_web_file(self, work: str) -> None:
        arguments = (work, f"{BASE}/web", "--bytes", str(BIG_BYTES))
        found = run_client("web_files", str(self._cluster.conf), *arguments)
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
