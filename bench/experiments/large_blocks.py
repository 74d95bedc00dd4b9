"""Adapter. Measures what large blocks cost a DataNode: `make bench-large-blocks`.

Hadoop's Java client writes files through three DataNodes, and reads them. The table has the CPU
time for each MB that one DataNode stores or sends, and the part of it with the GIL held, which
further cores can't share. gil_time.c measures that part, so this program needs a C compiler.
"Beyond idling" leaves out the work of idle DataNodes, which does not grow with the rate.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from time import sleep

from bench.clients.java_client import JavaClient
from bench.report import pages
from bench.report.figures import markdown
from bench.servers.cpu_time import own_cpu_s
from bench.servers.single_datanode import REPORTED, DataNode
from bench.servers.single_namenode import HdfsdSide
from tests.support.real.c_libraries import compiled

HEADER = (
    *("DataNode", "transfer", "MB/s", "CPU, µs per MB", "GIL held, µs per MB", "beyond idling"),
    "limit with many cores, GB/s, computed",
)
REPLICAS = 3


def counter_of(node: DataNode) -> Path:
    return node.log.with_name("gil_ns")


@contextmanager
def running(side: str, nodes: Sequence[DataNode], library: Path) -> Iterator[None]:
    """Runs the DataNodes, those of hdfsd with the library that times the GIL."""
    with ExitStack() as stack:
        for node in nodes:
            counter_of(node).write_bytes(bytes(8))
            timed = {"LD_PRELOAD": str(library), "GIL_TIME_FILE": str(counter_of(node))}
            stack.enter_context(node.running(side, environment=timed if side == "hdfsd" else None))
        yield


def spent_s(nodes: Sequence[DataNode]) -> tuple[float, float]:
    """Returns the CPU time of the DataNodes, and the part of it with the GIL."""
    gil_ns = sum(int.from_bytes(counter_of(node).read_bytes(), sys.byteorder) for node in nodes)
    return sum(own_cpu_s(node.pid) for node in nodes), gil_ns / 1e9


def measure(
    side: str, nodes: Sequence[DataNode], client: JavaClient, seconds: float
) -> Iterator[list[str]]:
    """Yields the lines of the table for writing and for reading."""
    sleep(seconds / 2)  # The DataNodes finish their start.
    _, gil_s = spent_s(nodes)
    sleep(seconds)
    idle_share = (spent_s(nodes)[1] - gil_s) / seconds
    for name, copies in (("write", REPLICAS), ("read", 1)):
        with client.warmed_up(f"java_{name}", [node.pid for node in nodes], 3 * seconds) as run:
            before, rate, after = spent_s(nodes), run(seconds), spent_s(nodes)
        cpu_us, share = rate.daemons_us / copies, (after[1] - before[1]) / (after[0] - before[0])
        gil_us, idle_us = share * cpu_us, idle_share * 1e6 / (rate.per_second * copies)
        gil = [f"{gil_us:.0f}", f"{gil_us - idle_us:.0f}", f"{1e3 / gil_us:.0f}"] if share else []
        yield [side, name, f"{rate.per_second:,.0f}", f"{cpu_us:,.0f}", *(gil or [""] * 3)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--seconds", type=float, default=8, help="the time for each row")
    parser.add_argument("--only", choices=REPORTED)
    options = parser.parse_args()
    lines: list[list[str]] = []
    with HdfsdSide.formatted() as namenode, namenode.running():
        directory = namenode.directory
        library = compiled(Path(__file__).with_name("gil_time.c"), directory)
        nodes = [DataNode(directory / f"dn{n}", namenode.address) for n in range(REPLICAS)]
        with closing(JavaClient(namenode.conf, directory)) as client:
            for side in [options.only] if options.only else REPORTED:
                with running(side, nodes, library):
                    lines += measure(side, nodes, client, options.seconds)
    pages.show(markdown(HEADER, lines))


if __name__ == "__main__":
    main()
