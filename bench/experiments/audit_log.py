"""Adapter. Measures what the audit log adds to a NameNode's CPU time for each call.

    python -m bench.experiments.audit_log [--rounds 24]

Two NameNodes, one with the log and one without, take short turns, so that other load on the machine
affects both alike. `HDFSD_NATIVE=0` measures the calls in Python.
"""

from __future__ import annotations

import argparse
import os
from collections.abc import Sequence
from contextlib import ExitStack
from statistics import median

from bench.clients import load
from bench.servers.single_namenode import HdfsdSide, Side

CASES = (("stat", 32, 40_000), ("stat", 1, 2_000), ("locations", 32, 4_000), ("create", 32, 4_000))
"""The operations, each with the calls in flight on a connection and the calls of one turn."""


class AuditedSide(HdfsdSide):
    """A NameNode that writes hdfs-audit.log."""

    def command(self, *arguments: str) -> list[str]:
        variables = "HDFS_AUDIT_LOGGER=INFO,RFAAUDIT", f"HADOOP_LOG_DIR={self.directory}/logs"
        return ["env", *variables, *super().command(*arguments)]


def compare(kinds: Sequence[type[Side]], rounds: int) -> None:
    """Prints the CPU time per call of the first kind, and the throughput of the others beside
    it."""
    with ExitStack() as stack:
        sides = [stack.enter_context(kind.formatted()) for kind in kinds]
        for side in sides:
            stack.enter_context(side.running())
            load.run(load.Load(str(side.address), "prepare")).checked()
        # The cost of a call depends on whether its client has the same core.
        cores = sorted(os.sched_getaffinity(0))
        for thread in (name for side in sides for name in os.listdir(f"/proc/{side.pid}/task")):
            os.sched_setaffinity(int(thread), cores[:1])
        os.sched_setaffinity(0, cores[-1:])
        for operation, depth, calls in CASES:
            costs: dict[Side, list[float]] = {side: [] for side in sides}
            for turn in range(rounds):
                for side in sides[:: -1 if turn % 2 else 1]:
                    costs[side].append(_cpu_us(side, operation, depth, calls, turn))
            first, *others = costs.values()
            ratios = (median(a / b for a, b in zip(first, one, strict=True)) for one in others)
            shown = ", ".join(f"{ratio - 1:+.1%}" for ratio in ratios)
            print(f"{operation}, {depth} in flight: {median(first):.2f} µs; throughput {shown}")


def _cpu_us(side: Side, operation: str, depth: int, calls: int, turn: int) -> float:
    asked = load.Load(
        str(side.address),
        operation,
        depth=depth,
        calls=calls,
        label=str(turn),
        server_pid=side.pid,
    )
    return load.run(asked).checked().server_cpu_us or 0.0


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rounds", type=int, default=24)
    options = parser.parse_args()
    compare((HdfsdSide, AuditedSide), options.rounds)
