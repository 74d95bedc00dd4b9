"""Adapter. `make bench-slopes`: how costs grow with DataNodes, calls, connections and observers."""

from __future__ import annotations

import argparse
import asyncio
import tempfile
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from bench.clients import load, many_datanodes, nn_throughput
from bench.report import pages
from bench.report.figures import Figures, markdown, number
from bench.report.machine_facts import facts
from bench.rounds import million, observer_round
from bench.servers.many_files import ManyFiles
from bench.servers.single_namenode import SIDES, Side

FILES = (1_000_000,)
"""The sizes of the namespaces whose blocks the DataNodes report."""
DEPTHS = (1, 4, 16, 64, 256, 1024)
CONNECTIONS = (4, 16, 64, 256, 1000, 2000)
WARMUP_READS = 500_000
OPERATIONS = 5_000

CALL_COLUMNS = {
    "per_second": "calls a second",
    "p50_ms": "p50, ms",
    "p99_ms": "p99, ms",
    "server_cpu_us": "NameNode, µs a call",
    "client_cpu_us": "client, µs a call",
}
DATANODE_COLUMNS = {
    "heartbeat_us": "CPU per heartbeat, µs",
    "heartbeat_bytes": "bytes per heartbeat",
    "replica_us": "CPU per reported replica, µs",
    "replica_bytes": "bytes per replica",
    "replica_memory": "more memory per million blocks, MiB",
}
Kinds = Sequence[type[Side]]


class Table:
    """A table whose cells each compare both sides."""

    def __init__(self, first: str, columns: Mapping[str, str]) -> None:
        self._titles = [first, *columns.values()]
        self._keys = list(columns)
        self.cells: dict[str, dict[str, Figures]] = defaultdict(lambda: defaultdict(Figures))
        """The figures, by the label of the line and the name of the side."""

    def text(self) -> str:
        return markdown(self._titles, map(self._line, self.cells))

    def _line(self, label: str) -> list[str]:
        sides = self.cells[label]
        pairs = ([sides[kind.name].median(key) for kind in SIDES] for key in self._keys)
        return [label, *(" / ".join(map(_shown, pair)) for pair in pairs)]


def _shown(value: float | None) -> str:
    """Formats a figure. A difference of two measurements is negative if noise outweighs it."""
    return "–" if value is None else "≈ 0" if value <= 0 else number(value)


def against_files(kinds: Kinds, counts: Sequence[int]) -> str:
    table = Table("blocks", DATANODE_COLUMNS)
    for many in map(ManyFiles, counts):
        with tempfile.TemporaryDirectory(prefix="hdfsd-bench-") as directory:
            edits = many.write_segment(Path(directory))
            for kind in kinds:
                print(f"{kind.name}: {many.count:,} files", flush=True)
                with million.measured(kind, many, edits, Figures()) as side:
                    costs = table.cells[f"{many.count:,}"][kind.name]
                    asyncio.run(many_datanodes.measure(side, many.count, costs))
    return table.text()


def against_calls(kinds: Kinds) -> str:
    deep = Table("getFileInfo calls in flight on one connection", CALL_COLUMNS)
    wide = Table("connections", CALL_COLUMNS)
    points = [(deep, 1, depth) for depth in DEPTHS] + [(wide, count, 1) for count in CONNECTIONS]
    for kind in kinds:
        with kind.formatted() as side, side.running():
            reads = load.Load(str(side.address), "stat", warmup=0.5, seconds=1, server_pid=side.pid)
            load.run(replace(reads, operation="prepare")).checked()
            load.run(replace(reads, calls=WARMUP_READS)).checked()
            for table, connections, depth in points:
                found = load.run(replace(reads, connections=connections, depth=depth)).checked()
                for key in CALL_COLUMNS:
                    table.cells[f"{connections * depth:,}"][kind.name].add(key, getattr(found, key))
    return pages.paragraphs([deep.text(), wide.text()])


def hadoops_benchmark(kinds: Kinds) -> str:
    title = f"NNThroughputBenchmark, {OPERATIONS:,} operations by {nn_throughput.THREADS} threads"
    columns = {"rate": "operations a second", "cpu_s": "NameNode's CPU with the preparation, s"}
    table = Table(title, columns)
    for kind in kinds:
        with kind.formatted() as side, side.running():
            for operation in ("prepare", "stat", "mkdirs", "create", "delete"):
                load.run(load.Load(str(side.address), operation, calls=8 * OPERATIONS)).checked()
            for operation in nn_throughput.OPERATIONS:
                nn_throughput.measure(
                    side, operation, OPERATIONS, table.cells[operation][kind.name]
                )
    return table.text()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    usual = ["files", "calls", "nnthroughput"]
    parser.add_argument("--parts", nargs="+", choices=[*usual, "observers"], default=usual)
    parser.add_argument("--files", nargs="+", type=int, default=FILES)
    parser.add_argument("--only", choices=[kind.name for kind in SIDES])
    add = parser.add_argument_group("the part observers, which runs only hdfsd").add_argument
    add("--rounds", type=int, default=6)
    add("--seconds", type=float, default=4.0)
    add("--core", type=float, default=0.1, help="each observer's share of a core")
    options = parser.parse_args()
    kinds = [kind for kind in SIDES if options.only in (None, kind.name)]
    if "files" in options.parts:
        pages.show(against_files(kinds, options.files))
    if "calls" in options.parts:
        print(f"\n{against_calls(kinds)}", flush=True)
    if "nnthroughput" in options.parts:
        print(f"\n{hadoops_benchmark(kinds)}", flush=True)
    if "observers" in options.parts:
        observer_round.measure(options)
    print(f"\nEach cell is Hadoop / hdfsd.\n{facts()}")


if __name__ == "__main__":
    main()
