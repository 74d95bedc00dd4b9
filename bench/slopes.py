"""Adapter. `make bench-slopes`: how costs grow with files, calls, connections and DataNodes.

A run of both sides with the default numbers of files writes the tables of its parts into
docs/reference/scale.md. The tables about calls, connections and NNThroughputBenchmark are only
printed.
"""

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
from bench.rounds import million
from bench.servers.many_files import DIRECTORIES, ManyFiles
from bench.servers.single_namenode import SIDES, HdfsdSide, Side

FILES = (10_000, 100_000, 1_000_000, 10_000_000)
REPORTED_FILES = 1_000_000
"""The size of the namespace whose blocks the DataNodes report."""
PROJECTED_FILES = 100_000_000
NAMESERVICES = 10
NAMENODES = 2 * NAMESERVICES
"""The NameNodes of the computed federation, in which each nameservice has PROJECTED_FILES."""
HEARTBEAT_S = 3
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
PAGE_TABLES = {
    "files": ("files", "datanodes", "federation"),
    "calls": (),
    "nnthroughput": (),
}
"""The tables that each part writes into the page."""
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


def federation(files: Figures, count: int, nodes: Figures) -> str:
    """Extends the figures of `count` files, and the costs of DataNodes, to several nameservices on
    shared DataNodes. The table shows the arithmetic."""
    found = {key: values[0] for key, values in (files.values | nodes.values).items()}
    shown = {key: _shown(value) for key, value in found.items()}
    factor, millions = PROJECTED_FILES // count, PROJECTED_FILES // 1_000_000
    datanodes, copies = many_datanodes.NODES, many_datanodes.REPLICAS
    memory_gib = (found["memory"] * factor + found["replica_memory"] * millions) / 1024
    replicas = PROJECTED_FILES * copies // datanodes
    lines = (
        (
            "memory of one NameNode",
            f"{shown['memory']} MiB × {factor} + {shown['replica_memory']} MiB × {millions}",
            f"{_shown(memory_gib)} GiB",
        ),
        (
            "memory of all NameNodes",
            f"{_shown(memory_gib)} GiB × {NAMENODES}",
            f"{_shown(memory_gib * NAMENODES)} GiB",
        ),
        (
            "image load of one NameNode",
            f"{shown['load']} s × {factor}",
            f"{_shown(found['load'] * factor / 60)} minutes",
        ),
        (
            "first reports to one NameNode",
            f"{shown['replica_us']} µs × {millions} M × {copies}",
            f"{_shown(found['replica_us'] * millions * copies / 60)} minutes of CPU",
        ),
        (
            "heartbeats at all NameNodes",
            f"{shown['heartbeat_us']} µs × {datanodes:,} × {NAMENODES} / {HEARTBEAT_S} s",
            f"{_shown(found['heartbeat_us'] * datanodes * NAMENODES / HEARTBEAT_S / 1e6)} cores",
        ),
        (
            "replicas on one DataNode",
            f"{millions} M × {NAMESERVICES} × {copies} / {datanodes:,}",
            f"{replicas * NAMESERVICES:,}",
        ),
        (
            "full reports of one DataNode",
            f"{shown['replica_bytes']} bytes × {replicas:,} × {NAMENODES}",
            f"{_shown(found['replica_bytes'] * replicas * NAMENODES / 1e6)} MB",
        ),
    )
    return markdown(["hdfsd", "arithmetic", "computed"], map(list, lines))


def against_files(kinds: Kinds, counts: Sequence[int]) -> dict[str, str]:
    files, nodes = Table("files", FILE_COLUMNS), Table("DataNodes", DATANODE_COLUMNS)
    reporting = f"{many_datanodes.NODES:,}"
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
                        costs = nodes.cells[reporting][kind.name]
                        asyncio.run(many_datanodes.measure(side, many.count, costs))
    tables = {"files": files.text(), "datanodes": nodes.text()}
    if HdfsdSide in kinds and REPORTED_FILES in counts:
        largest, ours = max(counts), HdfsdSide.name
        measured = files.cells[f"{largest:,}"][ours]
        tables["federation"] = federation(measured, largest, nodes.cells[reporting][ours])
    return tables


def _listing_ms(side: Side, many: ManyFiles) -> float:
    listing = load.Load(str(side.address), "list", connections=1, depth=1, warmup=2, seconds=1)
    return load.run(replace(listing, files=DIRECTORIES, count=many.directories)).checked().p50_ms


def against_calls(kinds: Kinds) -> dict[str, str]:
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
    return {"depths": deep.text(), "connections": wide.text()}


def hadoops_benchmark(kinds: Kinds) -> dict[str, str]:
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
    return {"nnthroughput": table.text()}


def page_parts(part: str, tables: Mapping[str, str], measured_with: str) -> dict[str, str]:
    """Selects the tables of one part that the page shows, and adds the facts to the first one."""
    shown = {name: tables[name] for name in PAGE_TABLES[part]}
    if shown:
        first = next(iter(shown))
        shown[first] = pages.paragraphs([shown[first], measured_with])
    return shown


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--parts", nargs="+", choices=PAGE_TABLES, default=list(PAGE_TABLES))
    parser.add_argument("--files", nargs="+", type=int, default=FILES)
    parser.add_argument("--only", choices=[kind.name for kind in SIDES])
    options = parser.parse_args()
    is_full = options.only is None and tuple(options.files) == FILES
    if is_full:
        pages.require_plain_installation(pages.SCALE)
    kinds = [kind for kind in SIDES if options.only in (None, kind.name)]
    parts = {
        "files": lambda: against_files(kinds, options.files),
        "calls": lambda: against_calls(kinds),
        "nnthroughput": lambda: hadoops_benchmark(kinds),
    }
    for part in options.parts:
        tables = parts[part]()
        print(f"\n{pages.paragraphs(tables.values())}\n", flush=True)
        if is_full and (shown := page_parts(part, tables, facts())):
            pages.update(pages.SCALE, shown)
    print(f"\nEach cell is Hadoop / hdfsd.\n{facts()}")


if __name__ == "__main__":
    main()
