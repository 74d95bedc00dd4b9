"""Adapter. Measures the part of a read during which a NameNode can serve no other read.

    python -m bench.experiments.serial_reads [--seconds 1] [--rounds 5]

The light client keeps one getFileInfo in flight on each connection. The machine must be idle.

For the serial part, all threads share one core, and the event loop runs only when the client and
the helper threads have nothing to do. The NameNode is then saturated, and the helpers take all work
that they are offered. The CPU time of the loop's thread is what further cores can't shorten.

For the rates, the NameNode gets one core or two. The client has a further core if there is one, so
on two cores it competes with the helper.
"""

from __future__ import annotations

import argparse
import os
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from statistics import median

from bench.clients import load
from bench.report import pages
from bench.report.figures import markdown
from bench.servers.single_namenode import HdfsdSide, Side

CONNECTIONS = (64, 256, 2000)
WARMUP_S = 0.2
HEADER = (
    "connections",
    "serial part, µs",
    "limit with many cores, computed",
    "one core",
    "two cores",
    "gain",
    "CPU on one / two cores, µs",
)


def measure(seconds: float, rounds: int) -> str:
    """Returns the table."""
    cores = sorted(os.sched_getaffinity(0))
    if len(cores) < 2:
        raise SystemExit("this measurement needs two cores")
    load.allow_many_connections()
    results: defaultdict[tuple[int, Side], list[load.Result]] = defaultdict(list)
    with _namenode(cores[:1]) as one, _namenode(cores[:2]) as two:
        os.sched_setaffinity(0, cores[2:] or cores)
        for connections in CONNECTIONS * rounds:
            for side in (one, two):
                results[connections, side].append(_read(side, connections, seconds))
        _put_loop_last(two, cores[0])
        lines = []
        for connections in CONNECTIONS:
            serial_us = median(_loop_us(two, connections, seconds) for _ in range(rounds))
            both = results[connections, one], results[connections, two]
            lines.append([f"{connections:,}", *_cells(serial_us, both)])
    return markdown(HEADER, lines)


@contextmanager
def _namenode(cores: Sequence[int]) -> Iterator[Side]:
    os.sched_setaffinity(0, cores)
    with HdfsdSide.formatted() as side, side.running():
        load.run(load.Load(str(side.address), "prepare")).checked()
        yield side


def _put_loop_last(side: Side, core: int) -> None:
    for thread in (0, *map(int, os.listdir(f"/proc/{side.pid}/task"))):
        os.sched_setaffinity(thread, {core})
    # A client of this class does not interrupt a helper after each reply.
    os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))
    os.sched_setscheduler(side.pid, os.SCHED_IDLE, os.sched_param(0))


def _read(side: Side, connections: int, seconds: float) -> load.Result:
    asked = load.Load(
        str(side.address),
        "stat",
        connections=connections,
        depth=1,
        warmup=WARMUP_S + connections * load.CONNECT_S,
        seconds=seconds,
        server_pid=side.pid,
    )
    return load.run(asked).checked()


def _loop_us(side: Side, connections: int, seconds: float) -> float:
    return _read(side, connections, seconds).loop_cpu_us or 0.0


def _cells(serial_us: float, both: Sequence[Sequence[load.Result]]) -> list[str]:
    rates = [median(result.per_second for result in some) for some in both]
    costs = [median(result.server_cpu_us or 0.0 for result in some) for some in both]
    return [
        f"{serial_us:.1f}",
        *(f"{rate:,.0f} /s" for rate in (1e6 / serial_us, *rates)),
        f"{rates[1] / rates[0]:.2f}×",
        " / ".join(f"{cost:.1f}" for cost in costs),
    ]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--seconds", type=float, default=1.0)
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    table = measure(options.seconds, options.rounds)
    pages.show(table)


if __name__ == "__main__":
    main()
