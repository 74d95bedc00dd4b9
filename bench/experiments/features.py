"""Adapter. Measures a NameNode's CPU time for a call with each feature alone.

    python -m bench.experiments.features [--features acls quotas] [--hadoop tokens]

Each feature gets a new cluster, whose NameNode takes turns with that of a bare cluster.

A light client sends one call on each of 24 connections and waits for all replies. It shares a core
with the NameNode's event loop, so that the number of wake-ups stays the same. Reads ask for a
directory of 100 files with one block each, and changes work on new, empty files.
"""

from __future__ import annotations

import argparse
from collections.abc import Mapping, Sequence

from bench.report import pages
from bench.report.feature_table import FACTOR_TARGET, FEATURES, Costs, feature_table
from bench.rounds.call_costs import Meter, compare
from tests.interop.hadoop import HADOOP, HDFSD


def measure(kind: str, calls_by_feature: Mapping[str, Sequence[str]], turns: int) -> Costs:
    found = {}
    with Meter.started((), kind) as bare:
        for name, calls in calls_by_feature.items():
            with Meter.started([name], kind) as meter:
                found[name] = compare(bare, meter, calls, turns)
            costs = (f"{call} {c.us:.0f} µs ({c.factor:.2f}×)" for call, c in found[name].items())
            print(f"{kind}, {name}: {', '.join(costs)}", flush=True)
    return found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    add = parser.add_argument
    add("--features", nargs="+", choices=FEATURES, default=list(FEATURES))
    add(
        "--hadoop",
        nargs="+",
        choices=FEATURES,
        default=[],
        metavar="FEATURE",
        help=f"measure Hadoop's factor where ours is above {FACTOR_TARGET}, in 90 s for each",
    )
    add("--turns", type=int, default=11)
    options = parser.parse_args()
    ours = measure(HDFSD, {name: FEATURES[name].calls for name in options.features}, options.turns)
    above = {
        name: calls
        for name, costs in ours.items()
        if name in options.hadoop
        and (calls := [call for call, cost in costs.items() if cost.factor > FACTOR_TARGET])
    }
    table = feature_table(ours, measure(HADOOP, above, options.turns) if above else {})
    pages.show(table)


if __name__ == "__main__":
    main()
