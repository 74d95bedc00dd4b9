"""Adapter. Gives both DataNodes many replicas, many streams and a long link: `make bench-dense`.

It needs root, 20,000 descriptors, and 5 GiB each of memory and disk space.
"""

from __future__ import annotations

import argparse
import os
import tempfile
from pathlib import Path

from bench.dense.parts import PARTS, figures_of
from bench.dense.streams import CONNECTIONS
from bench.dense.table import Comparison, all_rows, page_table
from bench.report import pages

PART = "dense"
REPLICAS, WRITERS = [50_000, 500_000], 1000
REPLICAS_MIN, REPLICAS_MAX = 100, 1_000_000


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", nargs="+", choices=PARTS, default=list(PARTS))
    parser.add_argument("--replicas", type=int, nargs="+", default=REPLICAS)
    parser.add_argument("--writers", type=int, default=WRITERS, help="twice as many readers stall")
    parser.add_argument(
        "--keep",
        type=Path,
        metavar="DIR",
        help="keep and reuse images and results; delete DIR/hdfsd-*.json to measure only hdfsd",
    )
    options = parser.parse_args()
    if options.writers < CONNECTIONS:
        parser.error(f"--writers must be at least {CONNECTIONS}")
    if not all(REPLICAS_MIN <= count <= REPLICAS_MAX for count in options.replicas):
        parser.error(f"--replicas must be from {REPLICAS_MIN} to {REPLICAS_MAX}")
    if os.geteuid():
        parser.error("only root can create the namespaces and mount the disks")
    return options


def main() -> None:
    options = parse_options()
    sizes = {"replicas": options.replicas, "streams": [options.writers], "delay": [0]}
    results = []
    with tempfile.TemporaryDirectory(prefix="hdfsd-bench-") as temporary:
        kept = Path(options.keep or temporary).resolve()
        kept.mkdir(parents=True, exist_ok=True)
        for part in options.only:
            for size in sizes[part]:
                ours, theirs = (figures_of(side, part, size, kept) for side in ("hdfsd", "Hadoop"))
                results.append(Comparison(part, size, theirs, ours))
    print(f"\n{all_rows(results)}")
    shown = options.only, options.replicas[-1], options.writers
    is_full = shown == (list(PARTS), REPLICAS[-1], WRITERS)
    pages.publish(pages.SCALE, PART, page_table(results), is_full=is_full)


if __name__ == "__main__":
    main()
