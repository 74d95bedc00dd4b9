"""Adapter. Measures rates with Hadoop's Java client (bench/java/ClientLoad.java)."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from copy import copy
from dataclasses import asdict, dataclass
from itertools import count
from pathlib import Path
from time import monotonic, sleep
from typing import Any

from bench.clients.namenode_client import USER
from bench.clients.programs import JAVA, Program
from bench.servers.cpu_time import compiler_times, cpu_times, spent_s
from bench.servers.single_namenode import java
from tests.interop import hadoop

SOURCES = ("ClientLoad.java", "Jobs.java", "Sweep.java")
THREADS = 16
LARGE_CASES = ("java_write", "java_read", "local_read", "striped_write", "striped_read")
"""The cases in which few threads move large files. Their rates and CPU times count MB."""
LARGE_THREADS = 2
SYNC_THREADS = 4
LARGE_MB = (64 << 20) / 1e6
GAP_STEP_S = 2.0
WARMUP_STEP_S = 2.0
WARM_PERCENT = 5.0
"""The JVMs count as warm when their JIT compilers take less than this share of the CPU time."""


@dataclass(frozen=True, slots=True)
class Rate:
    """The result of repeating one operation for some time."""

    per_second: float
    p50_ms: float
    p99_ms: float
    daemons_us: float
    """The CPU time of all daemons for each operation, without that of their JIT compilers."""
    client_us: float
    """The client's CPU time for each operation, without that of its JIT compilers. This time limits
    the rate that any cluster can reach."""
    jit_percent: float
    """The share of the JIT compilers in the CPU time of the client and the daemons."""

    def details(self) -> dict[str, float]:
        """Returns all figures but the rate, by the names of their columns."""
        return {name: value for name, value in asdict(self).items() if name != "per_second"}


class JavaClient:
    """One JVM whose threads each have their own connection to the NameNode."""

    def __init__(
        self,
        conf: Path,
        directory: Path,
        threads: int = THREADS,
        user: str = USER,
        *,
        options: Sequence[str] = (),
    ) -> None:
        """Passes the options to the JVM."""
        # Without a configuration, log4j builds every debug message, which would slow one side.
        logging = directory / "java-client-log4j.properties"
        logging.write_text(hadoop.LOG4J)
        options = (*options, "-Xmx1g", f"-Dlog4j.configuration=file:{logging}")
        lib = hadoop.jars()
        assert lib is not None
        classes = hadoop.compiled_programs(lib, tuple(JAVA / name for name in SOURCES))
        command = java(f"{conf}:{classes}", *options, "ClientLoad")
        self._program = Program(command, directory / "java-client.log")
        self.pid = self._program.pid
        self._threads = threads
        self._user = user
        self._numbers = count()
        try:
            self._connect(conf)
        except BaseException:
            self.close()
            raise

    def another(self, conf: Path) -> JavaClient:
        """Returns a client of any cluster in the same JVM, which is therefore equally warm."""
        other = copy(self)
        other._connect(conf)
        return other

    def build_site(self, group: str, users: Sequence[str]) -> None:
        """Builds a tree with ACLs, quotas and snapshots, in which these users run all rows."""
        self._ask("site", group, *users)

    def _connect(self, conf: Path) -> None:
        self._name = f"load{next(self._numbers)}"
        self._ask("connect", self._threads, self._user, conf)

    def _ask(self, *words: object) -> dict[str, Any]:
        return self._program.ask(self._name, *words)

    def measure(self, row: str, daemons: Sequence[int], warmup_s: float, seconds: float) -> Rate:
        """Repeats the row's operation until the JVMs are warm or `warmup_s` has passed, and then
        measures it. Raises RuntimeError if an operation fails or has a wrong result."""
        with self.warmed_up(row, daemons, warmup_s) as run:
            return run(seconds)

    @contextmanager
    def warmed_up(
        self, row: str, daemons: Sequence[int], warmup_s: float
    ) -> Iterator[Callable[[float], Rate]]:
        """Warms the row up, and yields a function that measures it for some seconds."""
        threads, unit = (LARGE_THREADS, LARGE_MB) if row in LARGE_CASES else (self._threads, 1.0)
        self._ask("open", row, min(threads, SYNC_THREADS) if row == "java_hsync" else threads)
        end = monotonic() + warmup_s
        while monotonic() < end:
            if self._run(daemons, min(warmup_s, WARMUP_STEP_S), unit).jit_percent < WARM_PERCENT:
                break
        yield lambda seconds: self._run(daemons, seconds, unit)
        self._ask("close")

    @contextmanager
    def paced(self) -> Iterator[dict[str, float]]:
        """Repeats the open row's operation with short pauses. Afterwards the yielded dict has its
        figures, such as `p99_ms`."""
        figures: dict[str, float] = {}
        self._ask("pace")
        yield figures
        figures.update(self._ask("stop"))

    def longest_gap_s(self, disturb: Callable[[], None], step_s: float = GAP_STEP_S) -> float:
        """Returns the longest time between two whole files of one writer around a disturbance."""
        self._ask("open", "java_small", 1)
        with ThreadPoolExecutor(1) as writer:
            # The file that is being written prolongs this run until the cluster has recovered.
            during = writer.submit(self._ask, "run", step_s)
            sleep(step_s / 2)
            disturb()
        runs = during.result(), self._ask("run", step_s)
        self._ask("close")
        return float(max(run["longest_ms"] for run in runs) / 1000)

    def _run(self, daemons: Sequence[int], seconds: float, unit: float) -> Rate:
        groups = [self.pid], daemons
        before = [(cpu_times(pids), compiler_times(pids)) for pids in groups]
        found = self._ask("run", seconds)
        (client_s, client_jit_s), (daemons_s, daemons_jit_s) = (
            (spent_s(cpu, cpu_times(pids)), spent_s(jit, compiler_times(pids)))
            for pids, (cpu, jit) in zip(groups, before, strict=True)
        )
        done = found["count"] * unit
        return Rate(
            per_second=done / found["seconds"],
            p50_ms=found["p50_ms"],
            p99_ms=found["p99_ms"],
            daemons_us=(daemons_s - daemons_jit_s) / done * 1e6,
            client_us=(client_s - client_jit_s) / done * 1e6,
            jit_percent=(client_jit_s + daemons_jit_s) / (client_s + daemons_s) * 100,
        )

    def close(self) -> None:
        self._program.close()
