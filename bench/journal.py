"""Adapter. `make bench-journal`: compares the JournalNodes of Hadoop and hdfsd.

Three JournalNodes of each kind run all the time, and each figure is measured on one kind directly
after the other. Both kinds serve two writers: hdfsd's quorum journal and Hadoop's
QuorumJournalManager.
"""

from __future__ import annotations

import argparse
import mmap
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from itertools import product
from pathlib import Path
from statistics import median
from time import monotonic, sleep

from bench.clients.java_client import WARM_PERCENT, WARMUP_STEP_S
from bench.clients.programs import JAVA, Program, client_command
from bench.report import pages
from bench.report.figures import Figures, comparison
from bench.report.journal_rows import (
    BATCHES,
    DETAILS,
    DISTURBANCES,
    ROWS,
    WRITERS,
    rate_key,
)
from bench.report.machine_facts import facts
from bench.rounds import journal_kinds
from bench.servers.clusters import Installed
from bench.servers.cpu_time import compiler_times, cpu_s, cpu_times, spent_s
from hdfsd.io.files.direct_io import BLOCK_BYTES
from hdfsd.testing.minicluster.processes import pss_kib
from tests.interop import hadoop
from tests.interop.journals import HADOOP, HDFSD, JournalNodes

NAMES = ("jn1", "jn2", "jn3")
DISTURBED_NODE = "jn3"
SLOW_MS = 500
SEGMENT_BYTES = 512 << 20
JAVA_WRITER = JAVA / "JournalLoad.java"
MANY, ONE = BATCHES


@dataclass(frozen=True, slots=True)
class Mode:
    """The sizes and durations of the measurements."""

    rounds: int
    warmup_s: float
    """The longest warm-up for each combination of writer and batch size."""
    seconds: float
    """The duration of each rate measurement."""
    segment_bytes: int


FULL = Mode(rounds=3, warmup_s=120.0, seconds=1.5, segment_bytes=SEGMENT_BYTES)
QUICK = Mode(rounds=1, warmup_s=2.0, seconds=1.0, segment_bytes=SEGMENT_BYTES // 8)


class Side:
    """Three JournalNodes of one implementation, and their writers."""

    def __init__(self, kind: str, directory: Path, lib: Path) -> None:
        self.name = "Hadoop" if kind == HADOOP else "hdfsd"
        self._directory = directory / kind
        self._directory.mkdir()
        self.nodes = JournalNodes(self._directory, lib, dict.fromkeys(NAMES, kind))
        self.nodes.hadoop = Installed(lib, self._directory)
        self._link_port = hadoop.free_ports(1)[0]
        self._link: subprocess.Popen[bytes] | None = None
        self._programs: dict[str, Program] = {}

    def start(self) -> None:
        self.nodes.start(*NAMES)
        slowed = str(self.nodes.address(DISTURBED_NODE))
        link = [sys.executable, "-m", "bench.servers.slow_link", str(self._link_port), slowed]
        self._link = subprocess.Popen([*link, str(SLOW_MS)])
        hadoop.wait_for_port(self._link_port)

    def program(self, writer: str, journal_id: str, *, slow: bool = False) -> Program:
        """Returns the writer of a journal; the first call starts it and formats the journal."""
        known = self._programs.get(journal_id)
        if known is not None:
            return known
        hosts = [str(address) for address in self.nodes.addresses(NAMES)]
        if slow:
            hosts[NAMES.index(DISTURBED_NODE)] = f"{hadoop.HOST}:{self._link_port}"
        if writer == HADOOP:
            conf = hadoop.write_conf(self._directory / "conf/writer", {}, {})
            command = self.nodes.hadoop.command(conf, str(JAVA_WRITER), journal_id, *hosts)
        else:
            command = client_command("journal_writer", journal_id, *hosts)
        program = Program(command, self._directory / f"{journal_id}.log")
        self._programs[journal_id] = program
        program.ask("open")
        return program

    def warm_up(self, program: Program, count: int, limit_s: float) -> None:
        """Writes batches until the JVMs of the writer and the JournalNodes are warm."""
        pids = [program.pid, *(process.pid for process in self.nodes.processes.values())]
        end_s = monotonic() + limit_s
        while monotonic() < end_s:
            cpu, jit = cpu_times(pids), compiler_times(pids)
            program.ask("roll")
            program.ask("rate", count, WARMUP_STEP_S)
            share = spent_s(jit, compiler_times(pids)) / spent_s(cpu, cpu_times(pids))
            if share * 100 < WARM_PERCENT:
                return

    def syncs_per_second(self, seconds: float) -> float:
        """Returns the median sync rate of three concurrent writers, which limits a quorum."""
        paths = [self._directory / f"{name}.probe" for name in NAMES]
        with ThreadPoolExecutor(len(paths)) as writers:
            return median(writers.map(partial(_syncs_per_second, seconds=seconds), paths))

    def cpu_s(self) -> float:
        """Returns the CPU time of the three JournalNodes so far."""
        return sum(cpu_s(process.pid) for process in self.nodes.processes.values())

    def memory_mib(self) -> float:
        """Returns the PSS of the largest JournalNode."""
        pids = [process.pid for process in self.nodes.processes.values()]
        return max(pss_kib(pid) or 0 for pid in pids) / 1024

    @contextmanager
    def stopped(self) -> Iterator[None]:
        """Stops one JournalNode with SIGSTOP."""
        self.nodes.signal(DISTURBED_NODE, signal.SIGSTOP)
        try:
            yield
        finally:
            self.nodes.signal(DISTURBED_NODE, signal.SIGCONT)

    def unfinalize(self, journal_id: str) -> None:
        """Makes the segment that a recovery finalized unfinished again. All JournalNodes must
        be down."""
        for name in NAMES:
            current = self.nodes.current(name, journal_id)
            # A recovery needs only a majority: one JournalNode may not have finalized it.
            for finalized in current.glob("edits_0000000000000000001-*"):
                finalized.rename(current / "edits_inprogress_0000000000000000001")

    def close(self) -> None:
        for program in self._programs.values():
            program.close()
        if self._link is not None:
            self._link.kill()
            self._link.wait(30)
        self.nodes.close()


class Run:
    """The measurement of all rows. `figures` collects the results, by the name of the side."""

    def __init__(self, sides: Sequence[Side], figures: dict[str, Figures], mode: Mode) -> None:
        self._sides = sides
        self._figures = figures
        self._mode = mode

    def run(self, rounds: int) -> None:
        for side in self._sides:
            side.start()
            side.program(HDFSD, HDFSD).ask("rate", MANY, WARMUP_STEP_S)
            self._add(side, "memory", side.memory_mib())
            for writer in WRITERS:
                for slow, count in product((False, True), (ONE, MANY)):
                    program = side.program(writer, _journal(writer, slow=slow), slow=slow)
                    side.warm_up(program, count, self._mode.warmup_s)
        for number in range(rounds):
            print(f"round {number + 1}", flush=True)
            for side in self._sides:
                self._add(side, "disk", side.syncs_per_second(self._mode.seconds))
            for writer in WRITERS:
                for count in (MANY, ONE):
                    for disturbance in DISTURBANCES:
                        self._in_turns(number, writer, count, disturbance)
        for side in self._sides:
            self._add(side, "memory_many", side.memory_mib())
        for side in self._sides:
            self._recover(side)

    def _in_turns(self, number: int, writer: str, count: int, disturbance: str) -> None:
        # The order changes with each round, since the second side may find a busier disk.
        for side in self._sides if number % 2 == 0 else tuple(reversed(self._sides)):
            self._rate(side, writer, count, disturbance)

    def _rate(self, side: Side, writer: str, count: int, disturbance: str) -> None:
        slow = disturbance == "slowed"
        program = side.program(writer, _journal(writer, slow=slow))
        # With a new segment, a stopped or slowed JournalNode rejoins, and its queue is dropped.
        program.ask("roll")
        words = ("rate", count, self._mode.seconds)
        before = side.cpu_s()
        if disturbance == "stopped":
            with side.stopped():
                found = program.ask(*words)
            sleep(0.2)
        else:
            found = program.ask(*words)
        cpu_us = (side.cpu_s() - before) / (found["per_second"] * self._mode.seconds) * 1e6
        key = rate_key(writer, count, disturbance)
        self._add(side, key, found["per_second"], cpu_us)
        self._figures[side.name].add_details(key, p99_ms=found["p99_ms"])

    def _recover(self, side: Side) -> None:
        """Measures a recovery by a new writer, then one after a restart of the JournalNodes."""
        program = side.program(HDFSD, "big")
        program.ask("fill", self._mode.segment_bytes)
        self._add(side, "recovery", program.ask("recover")["seconds"])
        self._add(side, "memory_big", side.memory_mib())
        side.nodes.kill(*NAMES)
        side.unfinalize("big")
        began = monotonic()
        side.nodes.start(*NAMES)
        program.ask("recover")
        self._add(side, "restart", monotonic() - began)

    def _add(self, side: Side, key: str, value: float, cpu_us: float | None = None) -> None:
        self._figures[side.name].add(key, value, cpu_us=cpu_us)
        cpu = "" if cpu_us is None else f"   {cpu_us:8.1f} µs of the JournalNodes' CPU each"
        print(f"  {side.name:<7}{key:<19}{value:>12,.2f}{cpu}", flush=True)


def _syncs_per_second(path: Path, seconds: float) -> float:
    """Returns the rate of durable overwrites of one block, made as cheaply as Linux allows."""
    path.write_bytes(bytes(BLOCK_BYTES))
    descriptor = os.open(path, os.O_WRONLY | os.O_DIRECT | os.O_DSYNC)
    try:
        with mmap.mmap(-1, BLOCK_BYTES) as block:
            count, began_s = 0, monotonic()
            while (elapsed_s := monotonic() - began_s) < seconds:
                count += os.pwrite(descriptor, block, 0) // BLOCK_BYTES
            return count / elapsed_s
    finally:
        os.close(descriptor)


def _journal(writer: str, *, slow: bool) -> str:
    return f"{writer}-slow" if slow else writer


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--quick", action="store_true", help="one short round")
    parser.add_argument("--rounds", type=int)
    parser.add_argument("--output", type=Path, help="also write the table into this file")
    parser.add_argument("--kinds", action="store_true", help="compare hdfsd's kinds of journals")
    options = parser.parse_args()
    if options.kinds:
        if options.output:
            parser.error("--kinds only prints")
        journal_kinds.compare(options.rounds or (1 if options.quick else 5))
        return 0
    lib = hadoop.jars()
    if lib is None:
        raise SystemExit("Hadoop's jars or java are missing: make bench-journal gets the jars")
    mode = QUICK if options.quick else FULL
    theirs, ours = Figures(), Figures()
    began = monotonic()
    directory = Path(tempfile.mkdtemp(prefix="hdfsd-bench-"))
    sides = [Side(kind, directory, lib) for kind in (HADOOP, HDFSD)]
    try:
        Run(sides, {"Hadoop": theirs, "hdfsd": ours}, mode).run(options.rounds or mode.rounds)
    finally:
        for side in sides:
            side.close()
        shutil.rmtree(directory, ignore_errors=True)
    print(f"\n{monotonic() - began:.0f} s; the segment had {mode.segment_bytes >> 20} MiB\n")
    table = comparison(ROWS, theirs, ours, DETAILS)
    pages.show(table)
    if options.output is not None:
        options.output.write_text(f"{pages.paragraphs([table, facts()])}\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
