"""Adapter. `make bench`: measures Hadoop and hdfsd in turns, with the same client programs.

It prints each table, and stores its ratios in bench/baseline.json. The main table also goes into
docs/reference/benchmarks.md, the chart and the README. With --quick, --only, --rows, --columns or
--check, it only prints.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager, closing, nullcontext
from dataclasses import dataclass, replace
from pathlib import Path
from time import monotonic

from bench.report import baseline, pages, raw_results
from bench.report.figures import Figures, Row, comparison
from bench.report.machine_facts import ROOT, brief_facts
from bench.report.main_table import MainTable
from bench.report.rows import (
    ALL_ROWS,
    BALANCER_DETAILS,
    BALANCER_ROWS,
    CLUSTER_ROWS,
    COSTS,
    ERASURE_ROWS,
    JAVA_DETAILS,
    JAVA_ROUND_ROWS,
    MILLION_ROWS,
    REPAIR_DETAILS,
    REPAIR_ROWS,
    SECURE_ROWS,
    SHORT_CIRCUIT_ROWS,
    SWEEP_ROUND_ROWS,
    progress,
)
from bench.report.sweep_table import SweepTable
from bench.rounds import (
    balancer_round,
    java_round,
    million,
    repair_round,
    secure_round,
    short_circuit_round,
    striped_round,
)
from bench.rounds.cluster_round import FULL, QUICK, Mode, Round
from bench.servers.clusters import EQUAL_SETTINGS, HadoopCluster, HdfsdCluster
from bench.servers.many_files import ManyFiles
from bench.servers.single_namenode import SIDES
from bench.servers.twin_cluster import LOCK_MODES

Sides = Mapping[str, Figures]


def measure_clusters(sides: Sides, mode: Mode) -> None:
    """Measures the rows of a whole cluster, on a new one in each round."""
    for number in range(mode.rounds if mode.has(*(row.key for row in CLUSTER_ROWS)) else 0):
        print(f"round {number + 1}", flush=True)
        for kind in (HadoopCluster, HdfsdCluster):
            if kind.name in sides:
                with closing(kind(settings=EQUAL_SETTINGS)) as cluster:
                    Round(cluster, sides[kind.name], mode).run()
    if mode.has("balancer"):
        for side, figures in sides.items():
            balancer_round.measure(side, figures)


def one_by_one(measure: Callable[[str, Figures, Mode], None]) -> Callable[[Sides, Mode], None]:
    def measure_all(sides: Sides, mode: Mode) -> None:
        for side, figures in sides.items():
            measure(side, figures, mode)

    return measure_all


def measure_many_files(sides: Sides, mode: Mode) -> None:
    """Measures the rows of one NameNode with a large namespace, and records which side failed."""
    if not mode.files:
        return
    many = ManyFiles(mode.files)
    print(f"{many.count:,} files", flush=True)
    with tempfile.TemporaryDirectory(prefix="hdfsd-bench-") as directory:
        edits = many.write_segment(Path(directory))
        for kind in [kind for kind in SIDES if kind.name in sides] * mode.rounds:
            figures = sides[kind.name]
            try:
                with million.measured(kind, many, edits, figures):
                    for row in MILLION_ROWS:
                        print(progress(kind.name, row.key, figures), flush=True)
            except (RuntimeError, OSError) as error:
                for row in MILLION_ROWS:
                    figures.fail(row.key, str(error))
                print(f"  {kind.name:<7}failed: {error}", flush=True)


@dataclass(frozen=True, slots=True)
class Table:
    """Rows that are measured together."""

    rows: Sequence[Row]
    measure: Callable[[Sides, Mode], None]
    details: Mapping[str, str]
    """The extra columns."""
    jars: Callable[[], AbstractContextManager[None]] = nullcontext
    """A context that chooses another release of Hadoop."""


TABLES = {
    "java": Table(JAVA_ROUND_ROWS, java_round.measure, JAVA_DETAILS),
    "sweep": Table(SWEEP_ROUND_ROWS, java_round.measure_sweep, JAVA_DETAILS),
    "secure": Table(SECURE_ROWS, secure_round.measure, JAVA_DETAILS),
    "short-circuit": Table(
        SHORT_CIRCUIT_ROWS,
        short_circuit_round.measure,
        JAVA_DETAILS,
        short_circuit_round.older_jars,
    ),
    "erasure-coding": Table(ERASURE_ROWS, one_by_one(striped_round.measure), JAVA_DETAILS),
    "cluster": Table((*CLUSTER_ROWS, *BALANCER_ROWS), measure_clusters, COSTS | BALANCER_DETAILS),
    "repairs": Table(REPAIR_ROWS, one_by_one(repair_round.measure), REPAIR_DETAILS),
    "million": Table(MILLION_ROWS, measure_many_files, COSTS),
}


def row_keys(text: str) -> frozenset[str]:
    keys, known = frozenset(text.split(",")), [row.key for row in ALL_ROWS]
    if not keys.issubset(known):
        raise argparse.ArgumentTypeError(f"the rows are {', '.join(known)}")
    return keys


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__.removeprefix("Adapter. "))
    add = parser.add_argument
    add("--quick", action="store_true", help="run one short round")
    add("--rounds", type=int, help=f"the number of rounds (default: {FULL.rounds})")
    add("--only", choices=("Hadoop", "hdfsd"), help="measure only this side")
    choose = parser.add_mutually_exclusive_group().add_argument
    keys = ", ".join(row.key for row in ALL_ROWS)
    choose("--rows", type=row_keys, default=frozenset(), help=f"some of {keys}, with commas")
    choose(
        "--tables",
        nargs="+",
        choices=TABLES,
        default=list(TABLES),
        metavar="TABLE",
        help=f"some of {', '.join(TABLES)}. java is the main table, cluster has the other clients,"
        " and million only serves --check",
    )
    for name in ("java", "repairs"):
        alias = f"the same as --tables {name}"
        choose(f"--{name}", dest="tables", action="store_const", const=[name], help=alias)
    add("--audited", action="store_true", help=argparse.SUPPRESS)  # The main table always is.
    add("--minutes", type=float, default=FULL.minutes, help="the time for the main table")
    add("--turn", type=float, help="the seconds of one measurement for the main table")
    add("--columns", nargs="+", choices=FULL.workloads, help="only these of the main table")
    add("--lock-modes", nargs="+", choices=LOCK_MODES, help="Hadoop's, for the main table")
    raw = raw_results.LATEST.relative_to(ROOT)
    add("--from-raw", type=Path, help=f"measure nothing, and take the main table from a {raw}")
    add("--files", type=int, help="the number of files that the row put copies")
    add("--warmup", type=float, help="the longest warm-up of each Java row, in seconds")
    add("--check", action="store_true", help="fail if a ratio is a quarter below the baseline")
    add("--output", type=Path, help="write the tables into this file, not into the page")
    options = parser.parse_args()
    if options.check and (options.quick or options.only):
        parser.error("--check compares ratios of full rounds: leave out --quick and --only")
    if options.from_raw:
        options.tables = ["java"]
    return options


def mode_of(options: argparse.Namespace) -> Mode:
    mode = QUICK if options.quick else FULL
    return replace(
        mode,
        rounds=options.rounds or mode.rounds,
        java_warmup_s=mode.java_warmup_s if options.warmup is None else options.warmup,
        minutes=options.minutes,
        copied=options.files or mode.copied,
        turn_s=options.turn or mode.turn_s,
        lock_modes=tuple(options.lock_modes or mode.lock_modes),
        workloads=tuple(options.columns or mode.workloads),
        rows=options.rows
        or frozenset(row.key for name in options.tables for row in TABLES[name].rows),
    )


def report_of(
    name: str, theirs: Figures, ours: Figures, main_facts: str = "", mode: Mode = FULL
) -> str:
    """Returns what is printed for one of TABLES."""
    if name == "java":
        main_table = MainTable(theirs, ours)
        return pages.paragraphs([*main_table.printed(), *main_table.parts(main_facts).values()])
    chosen = [row for row in TABLES[name].rows if mode.has(row.key)]
    rows = comparison(chosen, theirs, ours, TABLES[name].details)
    summary = SweepTable(theirs, ours).tables() if name == "sweep" else []
    return pages.paragraphs([rows, *summary, brief_facts()])


def publish(table: MainTable, facts: str) -> None:
    pages.update(pages.BENCHMARKS, table.parts(facts))
    pages.CHART.write_text(table.chart())
    if headline := table.headline():
        pages.update(pages.README, {"headline": headline})


def main() -> int:
    """Returns 1 if a row failed or `--check` found a regression."""
    options = parse_options()
    mode = mode_of(options)
    is_full = not (
        options.quick or options.only or options.rows or options.check or options.columns
    )
    output = options.output or (pages.BENCHMARKS if is_full else None)
    if pages.is_page(output):
        pages.require_plain_installation(output)
    stored = baseline.read() if options.check else {}
    both, main_facts = {"Hadoop": Figures(), "hdfsd": Figures()}, java_round.description(mode)
    if options.from_raw:
        saved, main_facts = raw_results.load(options.from_raw)
        both |= saved
    theirs, ours = both.values()
    sides = {options.only: both[options.only]} if options.only else both
    report = []
    for name, table in TABLES.items():
        if not mode.has(*(row.key for row in table.rows)):
            continue
        began = monotonic()
        with table.jars():
            if not options.from_raw:
                table.measure(sides, mode)
            report.append(report_of(name, theirs, ours, main_facts, mode))
        print(f"\n{name}: {monotonic() - began:.0f} s\n\n{report[-1]}", flush=True)
        if pages.is_page(output):
            if name == "java":
                publish(MainTable(theirs, ours), main_facts)
            baseline.write(theirs, ours)
        elif output is not None:
            output.write_text(f"{pages.paragraphs(report)}\n")
    worse = baseline.regressions({k: v for k, v in stored.items() if mode.has(k)}, theirs, ours)
    if options.check:
        print("", *worse or ["No ratio has become worse."], sep="\n")
    return 1 if theirs.failures or ours.failures or worse else 0


if __name__ == "__main__":
    sys.exit(main())
