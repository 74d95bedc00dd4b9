"""Adapter. Compares a cluster of ten years with a new one: `make bench-age`."""

from __future__ import annotations

import argparse
from collections.abc import Iterable, Iterator
from itertools import chain

from bench.age import (
    clusters,
    growth,
    images,
    jobs_datanode,
    jobs_edits,
    jobs_namenode,
    jobs_others,
)
from bench.age.comparison import COLUMNS
from bench.report import pages
from bench.report.figures import markdown
from bench.servers.single_namenode import HadoopSide, HdfsdSide
from tests.support.aged.history import History

JOB_COLUMNS = ("job", "size", "one round, ms", "longest hold of the loop, ms")


def job_rows(scale: float) -> Iterator[list[str]]:
    for module in (jobs_edits, jobs_namenode, jobs_datanode, jobs_others):
        for cost in module.measure(scale):
            times = (f"{seconds * 1000:,.1f}" for seconds in (cost.round_time, cost.longest_hold))
            yield [cost.job, cost.size, *times]


def _printed(rows: Iterable[list[str]]) -> list[list[str]]:
    """Collects the rows, and shows each as soon as it has been measured."""
    found = []
    for row in rows:
        print(*row, sep=" | ", flush=True)
        found.append(row)
    return found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", choices=("age", "jobs", "growth"), help="measure only this")
    parser.add_argument("--minutes", type=int, default=20, help="the time for --only growth")
    parser.add_argument("--scale", type=float, default=1, help="a factor for sizes and times")
    options = parser.parse_args()
    if options.only == "growth":
        if options.minutes <= growth.SETTLED_MINUTES:
            parser.error(f"--minutes must be more than {growth.SETTLED_MINUTES}")
        raise SystemExit(int(growth.has_grown(options.minutes)))
    scale = options.scale
    if options.only != "jobs":
        compared = chain(
            images.compare(History(round(1_000_000 * scale)), (HdfsdSide, HadoopSide), rounds=3),
            clusters.compare(History(round(100_000 * scale)), seconds=600 * scale, rounds=5),
        )
        pages.show(markdown(COLUMNS, _printed(row.cells() for row in compared)))
    if options.only != "age":
        pages.show(markdown(JOB_COLUMNS, _printed(job_rows(scale))))


if __name__ == "__main__":
    main()
