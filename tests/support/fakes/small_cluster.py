"""A running simulated cluster, for tests of the code that observes or disturbs it."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

from simulator.cluster import PAIR, Cluster, Layout
from simulator.operators import Operators
from simulator.ports.randomness import SimDice
from simulator.ports.world import Machine, Process, SimWorld
from simulator.workload import first_write
from simulator.worlds.cluster_seeds import draw

RESTART_MS = 50


class SmallCluster:
    """A cluster with the limits of a seed, its operators, and a machine outside the cluster."""

    def __init__(self, layout: Layout = PAIR, **options: str) -> None:
        self.world = SimWorld("1")
        limits = {key.replace("_", "."): value for key, value in options.items()}
        drawn = draw(SimDice("1")).options
        self.cluster = Cluster(
            self.world,
            {**drawn, **limits},
            session_ms=300,
            restart_ms=RESTART_MS,
            layout=layout,
        )
        self.outside: Machine = self.world.add_machine("outside")
        self.operators = Operators(self.cluster)

    def play(self, scenario: Callable[[Process], Awaitable[None]]) -> None:
        """Runs the scenario on the outside machine once the cluster accepts writes."""

        async def main(process: Process) -> None:
            await first_write(self.cluster, process, "/before")
            await scenario(process)

        async def run() -> None:
            cluster, loop = self.cluster, self.world.loop
            tasks = [loop.create_task(cluster.locks.watch()), *cluster.supervise("journalnode")]
            await asyncio.sleep(0.05)
            await cluster.format()
            tasks += cluster.supervise("namenode", "zkfc")
            process = self.outside.start("test", main)
            await process.ended
            for task in tasks:
                task.cancel()
            if isinstance(process.outcome, BaseException):
                raise process.outcome

        self.world.run(run())

    @property
    def active(self) -> str:
        (name,) = self.cluster.actives()
        return name

    @property
    def standby(self) -> str:
        (name,) = (n for n in self.cluster.layout.voters if n != self.active)
        return name
