"""Adapter. `make bench`: measures Hadoop and hdfsd in turns, with the same client programs.

A full run writes its tables into docs/reference/benchmarks.md and its ratios into
bench/baseline.json. `--java` does that for the main table alone, and `--repairs` for that of
repairs. All other runs only print.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
from contextlib import closing
from dataclasses import replace
from math import inf
from pathlib import Path
from time import monotonic

from bench.report import baseline, pages
from bench.report.figures import Figures, comparison, mean_line
from bench.report.machine_facts import facts
from bench.report.rows import (
    ALL_ROWS,
    BALANCER_DETAILS,
    BALANCER_ROWS,
    BRIEF_DETAILS,
    CLUSTER_ROWS,
    CONNECTION_ROWS,
    COSTS,
    ERASURE_ROWS,
    GAP_ROW,
    JAVA_DETAILS,
    JAVA_ROUND_ROWS,
    JAVA_ROWS,
    MILLION_ROWS,
    OPERATION_COSTS,
    REPAIR_DETAILS,
    REPAIR_ROWS,
    SECURE_ROWS,
    SHORT_CIRCUIT_ROWS,
    progress,
)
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

CLUSTERS_S = 700.0
"""Without `--rounds`, a third round begins only if it should end within this time."""
SECURE_ROUNDS_MAX = 2
JAVA_ROUND_KEYS = frozenset(row.key for row in JAVA_ROUND_ROWS)
REPAIR_KEYS = frozenset(row.key for row in REPAIR_ROWS)


def measure_clusters(mode: Mode, sides: dict[str, Figures], limit_s: float) -> None:
    """Measures the rows of a whole cluster, on a new one in each round."""
    began = monotonic()
    for number in range(mode.rounds):
        if number >= 2 and (monotonic() - began) / number * (number + 1) > limit_s:
            return
        print(f"round {number + 1}", flush=True)
        for kind in (HadoopCluster, HdfsdCluster):
            if kind.name in sides:
                with closing(kind(settings=EQUAL_SETTINGS)) as cluster:
                    Round(cluster, sides[kind.name], mode).run()


def measure_many_files(mode: Mode, sides: dict[str, Figures]) -> None:
    """Measures the rows of one NameNode with a large namespace, and records which side failed."""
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


def row_keys(text: str) -> frozenset[str]:
    keys, known = frozenset(text.split(",")), [row.key for row in ALL_ROWS]
    if not keys.issubset(known):
        raise argparse.ArgumentTypeError(f"the rows are {', '.join(known)}")
    return keys


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--quick", action="store_true", help="one short round")
    parser.add_argument("--rounds", type=int)
    parser.add_argument("--only", choices=("Hadoop", "hdfsd"))
    rows = parser.add_mutually_exclusive_group()
    rows.add_argument("--rows", type=row_keys, default=frozenset(), help="e.g. kill,failover")
    rows.add_argument("--java", action="store_true", help="only the round of the main table")
    rows.add_argument("--repairs", action="store_true", help="only the round of repairs")
    parser.add_argument("--audited", action="store_true", help="add block tokens and the audit log")
    parser.add_argument("--warmup", type=float, help="the most seconds for a row of Java's client")
    parser.add_argument("--check", action="store_true", help="fail if a ratio has become worse")
    parser.add_argument(
        "--output", type=Path, help="write the tables here instead of into the page"
    )
    options = parser.parse_args()
    if options.check and (options.quick or options.only):
        parser.error("--check compares ratios of full rounds: leave out --quick and --only")
    if options.audited and not (options.java or set() < options.rows <= JAVA_ROUND_KEYS):
        parser.error("--audited applies to the round of the main table: add --java")
    return options


def mode_of(options: argparse.Namespace) -> Mode:
    mode = QUICK if options.quick else FULL
    return replace(
        mode,
        rounds=options.rounds or mode.rounds,
        java_warmup_s=mode.java_warmup_s if options.warmup is None else options.warmup,
        is_audited=options.audited,
        rows=JAVA_ROUND_KEYS if options.java else REPAIR_KEYS if options.repairs else options.rows,
    )


def java_parts(mode: Mode, theirs: Figures, ours: Figures, measured_with: str) -> dict[str, str]:
    """Returns the parts of the page that come from the round of the main table."""
    mean = mean_line(JAVA_ROWS, theirs, ours, JAVA_DETAILS, OPERATION_COSTS)
    return {
        "java-client": comparison(JAVA_ROWS, theirs, ours, JAVA_DETAILS) + mean,
        "java-cluster": comparison((*CONNECTION_ROWS, GAP_ROW), theirs, ours, OPERATION_COSTS),
        "java-facts": (
            f"{measured_with}\nRounds: {mode.rounds}. Each row warmed up for at most"
            f" {mode.java_warmup_s:g} s and was measured in {java_round.TURNS} turns of"
            f" {mode.seconds / 2:g} s,"
            f" {'with' if mode.is_audited else 'without'} block tokens and the audit log."
        ),
    }


def printed_tables(mode: Mode, theirs: Figures, ours: Figures) -> list[str]:
    tables = (
        (SECURE_ROWS, JAVA_DETAILS),
        (SHORT_CIRCUIT_ROWS, JAVA_DETAILS),
        (ERASURE_ROWS, JAVA_DETAILS),
        (BALANCER_ROWS, BALANCER_DETAILS),
        (REPAIR_ROWS, REPAIR_DETAILS),
        (CLUSTER_ROWS, COSTS),
        (MILLION_ROWS, COSTS),
    )
    return [
        comparison((row for row in rows if mode.has(row.key)), theirs, ours, details)
        for rows, details in tables
    ]


def page_parts(theirs: Figures, ours: Figures, measured_with: str) -> dict[str, str]:
    rounds = len(ours.values.get("start", ()))
    return {
        "bench-facts": f"{measured_with}\nRounds: {rounds}.",
        "secure": comparison(SECURE_ROWS, theirs, ours, BRIEF_DETAILS),
        "short-circuit": comparison(SHORT_CIRCUIT_ROWS, theirs, ours, BRIEF_DETAILS),
        "erasure-coding": comparison(ERASURE_ROWS, theirs, ours, BRIEF_DETAILS),
        "cluster": comparison((*CLUSTER_ROWS, *BALANCER_ROWS), theirs, ours, {}),
    }


def main() -> int:
    """Returns 1 if a row failed or `--check` found a regression."""
    options = parse_options()
    mode = mode_of(options)
    is_full = not (
        options.quick or options.only or options.rows or options.check or options.audited
    )
    output = options.output or (pages.BENCHMARKS if is_full else None)
    if pages.is_page(output):
        pages.require_plain_installation(output)
    stored = baseline.read() if options.check else {}
    theirs, ours = Figures(), Figures()
    both = {"Hadoop": theirs, "hdfsd": ours}
    sides = {options.only: both[options.only]} if options.only else both
    began = monotonic()
    if mode.has(*JAVA_ROUND_KEYS):
        java_round.measure(sides, mode)
    if mode.has(*(row.key for row in CLUSTER_ROWS)):
        measure_clusters(mode, sides, inf if options.rounds else CLUSTERS_S)
    if mode.has(*(row.key for row in SECURE_ROWS)):
        for side in [*sides] * min(mode.rounds, SECURE_ROUNDS_MAX):
            secure_round.measure(side, sides[side], mode)
    if mode.has(*(row.key for row in SHORT_CIRCUIT_ROWS)):
        for side in [*sides] * min(mode.rounds, SECURE_ROUNDS_MAX):
            short_circuit_round.measure(side, sides[side], mode)
    if mode.has(*(row.key for row in ERASURE_ROWS)):
        for side, figures in sides.items():
            striped_round.measure(side, figures, mode)
    if mode.has("balancer"):
        for side, figures in sides.items():
            balancer_round.measure(side, figures)
    if mode.has(*REPAIR_KEYS):
        for side, figures in sides.items():
            repair_round.measure(side, figures, mode)
    if mode.files and mode.has(*(row.key for row in MILLION_ROWS)):
        measure_many_files(mode, sides)
    parts = java_parts(mode, theirs, ours, facts())
    tables = [parts["java-client"], parts["java-cluster"], *printed_tables(mode, theirs, ours)]
    footer = parts["java-facts"] if mode.has(*JAVA_ROUND_KEYS) else facts()
    report = pages.paragraphs([*tables, footer])
    print(f"\n{monotonic() - began:.0f} s\n\n{report}")
    if pages.is_page(output):
        repairs = [comparison(REPAIR_ROWS, theirs, ours, REPAIR_DETAILS), facts()]
        if options.repairs:
            parts = {}
        elif not options.java:
            parts |= page_parts(theirs, ours, facts())
        if not options.java:
            parts[repair_round.PART] = pages.paragraphs(repairs)
        pages.update(output, parts)
        baseline.write(theirs, ours)
    elif output is not None:
        output.write_text(f"{report}\n")
    worse = baseline.regressions({k: v for k, v in stored.items() if mode.has(k)}, theirs, ours)
    if options.check:
        print("", *worse or ["No ratio has become worse."], sep="\n")
    return 1 if theirs.failures or ours.failures or worse else 0


if __name__ == "__main__":
    sys.exit(main())
