"""Adapter. Measures what `dfs.datanode.synconclose` costs: `make bench-durable-close`.

Hadoop's Java client writes small and large files to the clusters of `make bench`, which take turns.
Their data is in the temporary directory, so TMPDIR chooses the disk.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import tempfile
from collections.abc import Mapping
from contextlib import ExitStack, closing
from dataclasses import replace

from bench.clients.java_client import JavaClient
from bench.report import pages
from bench.report.figures import Figures, Row, comparison
from bench.servers.twin_cluster import TwinCluster

SIDES, VALUES = ("Hadoop", "hdfsd"), ("true", "false")
SMALL = Row("java_small", "writing 4 KiB files", "files/s", more_is_better=True)
LARGE = Row("java_write", "writing 64 MiB files, two threads", "MB/s", more_is_better=True)
WARMUP_TURNS = {("Hadoop", SMALL): 48, ("Hadoop", LARGE): 10}
"""The longest warm-ups, in turns. hdfsd gets one, because it follows with the same, warm client."""
TURNS = 3
DETAILS = {"daemons_us": "daemons' CPU, µs per file or MB", "jit_percent": "JIT, % of CPU"}


def with_setting(row: Row, value: str) -> Row:
    return replace(row, key=f"{row.key}-{value}", title=f"{row.title}, `synconclose={value}`")


def measure(value: str, figures: Mapping[str, Figures], turn_s: float) -> None:
    with ExitStack() as stack:
        sides: list[tuple[TwinCluster, JavaClient]] = []
        for name in figures:
            cluster = TwinCluster(name, settings={"dfs.datanode.synconclose": value})
            stack.enter_context(closing(cluster)).start()
            if sides:
                client = sides[0][1].another(cluster.conf)
            else:
                options = [cluster.library_option]
                client = JavaClient(cluster.conf, cluster.directory, options=options)
                stack.enter_context(closing(client))
            sides.append((cluster, client))
        for row in (SMALL, LARGE):
            with ExitStack() as opened:
                runs = []
                for cluster, client in sides:
                    warmup_s = turn_s * WARMUP_TURNS.get((cluster.name, row), 1)
                    warm = client.warmed_up(row.key, cluster.pids(), warmup_s)
                    runs.append((figures[cluster.name], opened.enter_context(warm)))
                for found, run in runs * TURNS:
                    os.sync()  # Earlier writes would otherwise reach the disk during this turn.
                    rate = run(turn_s)
                    found.add(with_setting(row, value).key, rate.per_second, **rate.details())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--seconds", type=float, default=2.5, help="the time for each turn")
    parser.add_argument("--only", choices=SIDES)
    parser.add_argument("--synconclose", choices=VALUES, help="measure only with this value")
    options = parser.parse_args()
    kind = subprocess.check_output(["stat", "-f", "-c%T", tempfile.gettempdir()], text=True)
    if kind.strip() in ("tmpfs", "ramfs"):
        parser.error("a sync costs nothing in memory: set TMPDIR to a directory on a disk")
    figures = {name: Figures() for name in SIDES if options.only in (None, name)}
    for value in [options.synconclose] if options.synconclose else VALUES:
        measure(value, figures, options.seconds)
    rows = [with_setting(row, value) for row in (SMALL, LARGE) for value in VALUES]
    theirs, ours = (figures.get(name, Figures()) for name in SIDES)
    table = comparison(rows, theirs, ours, DETAILS)
    pages.show(table)


if __name__ == "__main__":
    main()
