"""Adapter. Compares reads through one observer and through two, for `bench.slopes`.

Each observer gets 64 getFileInfo calls in flight, all with the state id of the last write. Each is
limited to the same small share of a core, as if the machine had enough cores. The round prints
the reads per second, and the CPU time per read of the observers and of the active NameNode.
"""

from __future__ import annotations

import argparse
import asyncio
import json
import subprocess
from collections.abc import Sequence
from statistics import median
from typing import Any, cast

from bench.clients.namenode_client import ask, ha_state
from bench.clients.programs import client_command, run_client
from bench.servers.clusters import HdfsdCluster
from bench.servers.cpu_time import cpu_s
from bench.servers.quota import cores
from hdfsd.base.ids import Address

OBSERVERS = ("nn3", "nn4")
OPTIONS = ("--namenodes", "4", "--datanodes", "1")
KEYS = ("dfs.namenode.state.context.enabled=true",)


class Readers:
    """A cluster with an active, a standby and two observers."""

    def __init__(self) -> None:
        self.cluster = HdfsdCluster(*OPTIONS, *(f"-D{key}" for key in KEYS))
        self.cluster.launch()

    def make_observers(self) -> list[Address]:
        """Makes the observers with haadmin. Raises RuntimeError."""
        for name in OBSERVERS:
            self.cluster.haadmin("-transitionToObserver", "-forcemanual", name, typed="y\n")
        return [
            node for node in self.cluster.namenodes if asyncio.run(ha_state(node)) == "observer"
        ]

    def active(self) -> Address:
        """Returns the active NameNode. Raises StopIteration when there is none."""
        nodes = self.cluster.namenodes
        return next(node for node in nodes if asyncio.run(ha_state(node)) == "active")

    def state_id(self) -> int:
        """Returns the active NameNode's newest transaction."""
        rolled: Any = asyncio.run(ask(self.active(), "rollEdits"))
        return cast(int, rolled.newSegmentTxId)

    def rate(self, observers: Sequence[Address], seconds: float) -> tuple[float, float, float]:
        """Returns the reads per second, and the CPU µs per read of the observers and the active."""
        state_id = str(self.state_id())
        pids = [self.cluster.namenode_pid(node) for node in (*observers, self.active())]
        before = [cpu_s(pid) for pid in pids]
        options = ("stat", "--state-id", state_id, "--seconds", str(seconds))
        running = [
            subprocess.Popen(client_command("load", node, *options), stdout=subprocess.PIPE)
            for node in observers
        ]
        found = [json.loads(process.communicate()[0]) for process in running]
        if any(one["errors"] or one["empty"] for one in found):
            raise RuntimeError(f"wrong answers: {found}")
        *observing, active = (cpu_s(pid) - spent for pid, spent in zip(pids, before, strict=True))
        answered = sum(one["answered"] for one in found)
        per_second = sum(one["per_second"] for one in found)
        return per_second, sum(observing) / answered * 1e6, active / answered * 1e6


def _compare(readers: Readers, observers: Sequence[Address], options: argparse.Namespace) -> None:
    """Alternates between one and two observers, so that other load on the machine affects both."""
    found: dict[int, list[tuple[float, float, float]]] = {1: [], 2: []}
    for number in range(options.rounds):
        one = observers[number % 2]
        found[1].append(readers.rate([one], options.seconds))
        found[2].append(readers.rate(observers, options.seconds))
    for count, runs in found.items():
        rate, observing, active = (median(column) for column in zip(*runs, strict=True))
        print(
            f"{count} observer(s): {rate:9,.0f} reads/s, CPU per read {observing:5.1f} µs at the"
            f" observer, {active:6.3f} µs at the active"
        )
    ratios = [two[0] / one[0] for one, two in zip(found[1], found[2], strict=True)]
    print(f"two are {median(ratios):.2f} times one ({min(ratios):.2f}–{max(ratios):.2f})")


def measure(options: argparse.Namespace) -> None:
    readers = Readers()
    try:
        observers = readers.make_observers()
        run_client("load", readers.active(), "prepare")
        with cores([readers.cluster.namenode_pid(node) for node in observers], options.core):
            _compare(readers, observers, options)
    finally:
        readers.cluster.close()
