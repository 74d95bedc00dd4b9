"""Adapter. `make bench`: Hadoop and hdfsd in turns, the same client programs, ratios.

    PYTHONPATH=. python bench/run.py [--quick] [--rounds N] [--only hdfsd|Hadoop]
        [--rows KEY,...] [--check]

The full run writes docs/BENCHMARKS.md and bench/baseline.json. All other runs only print.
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

import baseline
import million
from cluster_round import FULL, QUICK, Mode, Round
from clusters import EQUAL_SETTINGS, HadoopCluster, HdfsdCluster
from machine_facts import facts
from many_files import ManyFiles
from rows import ALL_ROWS, MILLION_ROWS, ROWS, Figures, missed, page, progress, table
from single_namenode import SIDES

OUTPUT = Path(__file__).resolve().parents[1] / "docs/BENCHMARKS.md"
CLUSTERS_S = 700.0
"""Without `--rounds`, a third round begins only if it should end within this time."""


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
                    figures.fail(row.key, " ".join(str(error).split())[:200])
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
    parser.add_argument("--rows", type=row_keys, default=frozenset(), help="e.g. kill,failover")
    parser.add_argument("--check", action="store_true", help="fail if a ratio has become worse")
    parser.add_argument("--output", type=Path, help=f"default of a full run: {OUTPUT.name}")
    options = parser.parse_args()
    if options.check and (options.quick or options.only):
        parser.error("--check compares ratios of full rounds: leave out --quick and --only")
    return options


def main() -> int:
    """Returns 1 when a row failed or `--check` found a regression; missed goals are only shown."""
    options = parse_options()
    mode = QUICK if options.quick else FULL
    mode = replace(mode, rounds=options.rounds or mode.rounds, rows=options.rows)
    stored = baseline.read() if options.check else {}
    theirs, ours = Figures(), Figures()
    both = {"Hadoop": theirs, "hdfsd": ours}
    sides = {options.only: both[options.only]} if options.only else both
    began = monotonic()
    if mode.has(*(row.key for row in ROWS)):
        measure_clusters(mode, sides, inf if options.rounds else CLUSTERS_S)
    if mode.files and mode.has(*(row.key for row in MILLION_ROWS)):
        measure_many_files(mode, sides)
    print(f"\n{monotonic() - began:.0f} s\n")
    print("\n".join(table(theirs, ours, mode.rows)))
    not_reached = missed(theirs, ours)
    if not_reached and options.only is None and not mode.rows:
        print(f"\nNot reached: {'; '.join(not_reached)}.")
    is_full = not (options.quick or options.only or options.rows or options.check)
    output = options.output or (OUTPUT if is_full else None)
    if output is not None:
        clusters, large = (len(ours.values.get(key, ())) for key in ("start", "load"))
        rounds = {"rounds": f"{clusters} of the clusters, {large} with a million files"}
        output.write_text(page(facts() | rounds, theirs, ours))
        print(f"\nWritten: {output}")
    if output == OUTPUT:
        baseline.write(theirs, ours)
    worse = baseline.regressions({k: v for k, v in stored.items() if mode.has(k)}, theirs, ours)
    if options.check:
        print("", *worse or ["No ratio has become worse."], sep="\n")
    return 1 if theirs.failures or ours.failures or worse else 0


if __name__ == "__main__":
    sys.exit(main())
