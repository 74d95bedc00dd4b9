"""Adapter. Takes both NameNodes through a bad day at a data warehouse: `make bench-warehouse`.

Hadoop replays the warehouse's history and saves the image from which both start.
"""

from __future__ import annotations

import argparse
import asyncio
import shutil
from contextlib import closing
from pathlib import Path

from bench.report import pages
from bench.warehouse.bad_day import BadDay
from bench.warehouse.history import DAYS, SHAPES, TOP, History
from bench.warehouse.meter import Meter
from bench.warehouse.namenode import HadoopStandby, HdfsdStandby, Standby
from bench.warehouse.table import FULL, LOADED, START, Results, table, targets

PART = "warehouse"
SIDES: dict[str, type[Standby]] = {"Hadoop": HadoopStandby, "hdfsd": HdfsdStandby}


def measure(kind: type[Standby], history: History, saved: Path, edits: Path) -> Results:
    """Starts a NameNode empty, and then on the newest image in the directory `saved`."""
    results = Results()
    with kind.formatted() as namenode:
        namenode.heap_gib = _heap_gib(history)
        with namenode.running():
            pass  # hdfsd's first start copies its code, which must not be subtracted.
        with namenode.running(), closing(Meter(namenode, results)) as meter:
            asyncio.run(meter.settle())
            empty_s, empty_mib = namenode.cpu_s(), namenode.needed_mib()
        for path in namenode.current.glob("fsimage_*"):
            path.unlink()
        for path in saved / "VERSION", *sorted(saved.glob("fsimage_*"))[-2:]:
            shutil.copy(path, namenode.current)
        shutil.copy(saved / "VERSION", namenode.shared)
        with namenode.running(TOP), closing(Meter(namenode, results)) as meter:
            asyncio.run(meter.settle())
            results.costs[START] = max(0.01, namenode.cpu_s() - empty_s)
            results.costs[LOADED] = namenode.needed_mib()
            asyncio.run(BadDay(namenode, history, meter).run(edits, results))
    for title in LOADED, FULL:
        results.costs[title] -= empty_mib
    return results


def _heap_gib(history: History) -> int:
    return 2 + history.blocks // 1_000_000


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--files", type=int, default=400_000)
    parser.add_argument("--shape", choices=SHAPES, default="mixed")
    parser.add_argument("--only", choices=SIDES)
    options = parser.parse_args()
    history = History(options.files, SHAPES[options.shape])
    with HadoopStandby.formatted() as maker:
        history.write(maker.shared, history.past())
        maker.heap_gib = _heap_gib(history)
        with maker.running(f"{TOP}/.snapshot/day{DAYS - 1}"):
            asyncio.run(maker.call("saveNamespace"))
        edits = history.write(maker.directory, history.today())
        names = [options.only] if options.only else SIDES
        sides = {name: measure(SIDES[name], history, maker.current, edits) for name in names}
    if len(left := {side.blocks_left for side in sides.values()}) > 1:
        raise SystemExit(f"the NameNodes ended with different numbers of blocks: {left}")
    is_full = options == parser.parse_args([])
    pages.publish(pages.SCALE, PART, table(options.files, sides), is_full=is_full)
    if not options.only:
        print(f"\n{targets(*sides.values())}")


if __name__ == "__main__":
    main()
