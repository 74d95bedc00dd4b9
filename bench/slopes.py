"""Adapter. `make bench-slopes`: how costs grow with files, calls, connections and DataNodes.

    PYTHONPATH=. python bench/slopes.py [--parts files calls nnthroughput] [--files N …]
        [--only hdfsd|Hadoop]

Without options it writes docs/BENCHMARKS-slopes.md. All other runs only print.
"""

from __future__ import annotations

import argparse
import asyncio
import sys
import tempfile
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import load
import many_datanodes
import million
import nn_throughput
from machine_facts import facts
from many_files import DIRECTORIES, ManyFiles
from rows import Figures, number
from single_namenode import SIDES, Side

OUTPUT = Path(__file__).resolve().parents[1] / "docs/BENCHMARKS-slopes.md"
FILES = (10_000, 100_000, 1_000_000, 10_000_000)
REPORTED_FILES = 1_000_000
"""The size at which DataNodes report."""
DEPTHS = (1, 4, 16, 64, 256, 1024)
CONNECTIONS = (4, 16, 64, 256, 1000, 2000)
WARMUP_READS = 500_000
OPERATIONS = 5_000

FILE_COLUMNS = {
    "memory": "memory, MiB",
    "load": "image load, s",
    "save": "image save, s",
    "stall": "longest wait during the save, ms",
    "replay": "replay, s",
    "list": "listing of 1,000 entries, ms",
}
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
    """Figures by line and side."""

    def __init__(self, title: str, text: str, first: str, columns: Mapping[str, str]) -> None:
        self._head = ["", f"## {title}", "", text, "", _line([first, *columns.values()])]
        self._keys = list(columns)
        self.cells: dict[str, dict[str, Figures]] = defaultdict(lambda: defaultdict(Figures))

    def lines(self) -> Iterator[str]:
        """A section in Markdown; nothing if nothing was measured."""
        if self.cells:
            yield from (*self._head, "|---" * (1 + len(self._keys)) + "|")
        for label, sides in self.cells.items():
            pairs = ([sides[kind.name].median(key) for kind in SIDES] for key in self._keys)
            yield _line([label, *(" / ".join(map(_shown, pair)) for pair in pairs)])


def _line(cells: Iterable[str]) -> str:
    return f"| {' | '.join(cells)} |"


def _shown(value: float | None) -> str:
    """A difference of two measurements is negative if it is smaller than their noise."""
    return "–" if value is None else "≈ 0" if value <= 0 else number(value)


def against_files(kinds: Kinds, counts: Sequence[int]) -> list[Table]:
    text = "Each file has one block. The memory and start of an empty NameNode are subtracted."
    files = Table("Files", text, "files", FILE_COLUMNS)
    text = f"{many_datanodes.STORAGES} storages each; first reports of {REPORTED_FILES:,} blocks."
    nodes = Table("DataNodes", text, "DataNodes", DATANODE_COLUMNS)
    for many in map(ManyFiles, counts):
        with tempfile.TemporaryDirectory(prefix="hdfsd-bench-") as directory:
            edits = many.write_segment(Path(directory))
            for kind in kinds:
                print(f"{kind.name}: {many.count:,} files", flush=True)
                figures = files.cells[f"{many.count:,}"][kind.name]
                with million.measured(kind, many, edits, figures) as side:
                    figures.add("memory", figures.values["million_memory"][0] * many.count / 1e6)
                    figures.add("list", _listing_ms(side, many))
                    if many.count == REPORTED_FILES:
                        costs = nodes.cells[f"{many_datanodes.NODES:,}"][kind.name]
                        asyncio.run(many_datanodes.measure(side, many.count, costs))
    return [files, nodes]


def _listing_ms(side: Side, many: ManyFiles) -> float:
    listing = load.Load(str(side.address), "list", connections=1, depth=1, warmup=2, seconds=1)
    return load.run(replace(listing, files=DIRECTORIES, count=many.directories)).checked().p50_ms


def against_calls(kinds: Kinds) -> list[Table]:
    deep = Table("Calls in flight", "getFileInfo on one connection.", "in flight", CALL_COLUMNS)
    wide = Table("Connections", "getFileInfo, one in flight on each.", "connections", CALL_COLUMNS)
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
    return [deep, wide]


def hadoops_benchmark(kinds: Kinds) -> list[Table]:
    text = f"{OPERATIONS:,} operations by {nn_throughput.THREADS} threads."
    columns = {"rate": "operations a second", "cpu_s": "NameNode's CPU with the preparation, s"}
    table = Table("NNThroughputBenchmark", text, "`-op`", columns)
    for kind in kinds:
        with kind.formatted() as side, side.running():
            for operation in ("prepare", "stat", "mkdirs", "create", "delete"):
                load.run(load.Load(str(side.address), operation, calls=8 * OPERATIONS)).checked()
            for operation in nn_throughput.OPERATIONS:
                nn_throughput.measure(
                    side, operation, OPERATIONS, table.cells[operation][kind.name]
                )
    return [table]


def page(tables: Iterable[Table]) -> str:
    lines = [
        "# How costs grow",
        "",
        "`make bench-slopes` writes this page. Each cell is Hadoop / hdfsd, from one run of a",
        "NameNode without HA (`docs/BENCHMARKS-method.md`).",
        "",
        *(f"- {name}: {value}" for name, value in facts().items()),
        *(line for table in tables for line in table.lines()),
    ]
    return "\n".join(lines) + "\n"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--parts", nargs="+", choices=("files", "calls", "nnthroughput"))
    parser.add_argument("--files", nargs="+", type=int, default=FILES)
    parser.add_argument("--only", choices=[kind.name for kind in SIDES])
    options = parser.parse_args()
    kinds = [kind for kind in SIDES if options.only in (None, kind.name)]
    parts = {
        "files": lambda: against_files(kinds, options.files),
        "calls": lambda: against_calls(kinds),
        "nnthroughput": lambda: hadoops_benchmark(kinds),
    }
    tables = []
    for name in options.parts or parts:
        for table in parts[name]():
            print(*table.lines(), sep="\n", flush=True)
            tables.append(table)
    if not sys.argv[1:]:
        OUTPUT.write_text(page(tables))
        print(f"\nWritten: {OUTPUT}")


if __name__ == "__main__":
    main()
