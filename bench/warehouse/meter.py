"""Adapter. Measures a NameNode's CPU time for a piece of work, and a client's wait meanwhile."""

from __future__ import annotations

import asyncio
import multiprocessing
import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing
from time import monotonic

from bench.clients.namenode_client import CLIENT_METHODS, Connection
from bench.servers.cpu_time import own_cpu_s
from bench.servers.single_namenode import PATIENCE_S
from bench.warehouse.namenode import Standby
from bench.warehouse.table import Results

ROUND_S = 3.2
"""The time after which a NameNode has begun its next round of background work."""
QUIET_CPU_S = 0.25
PROBE_S = 0.05


class Meter:
    """Create it outside of an event loop, because it forks the probing client."""

    def __init__(self, namenode: Standby, results: Results) -> None:
        self._namenode, self._results = namenode, results
        self._idle_share, self._quiet_s = 1.0, QUIET_CPU_S
        self._rows: dict[str, tuple[float, float]] = {}
        context = multiprocessing.get_context("fork")
        self._longest_s = context.Value("d", 0.0)
        self._probe = context.Process(target=lambda: asyncio.run(self._ask()), daemon=True)
        self._probe.start()

    def close(self) -> None:
        self._probe.kill()
        self._probe.join()

    async def _ask(self) -> None:
        """Records the longest wait. It counts at most the CPU time that the NameNode has used
        meanwhile, so that other load on the machine matters little."""
        method, pid = CLIENT_METHODS["getFileInfo"], self._namenode.pid
        with closing(await Connection.open(self._namenode.address)) as connection:
            while True:
                began_s, before_s = monotonic(), own_cpu_s(pid)
                await connection.call(method, method.request(src="/"), PATIENCE_S)
                wait_s = min(monotonic() - began_s, own_cpu_s(pid) - before_s)
                self._longest_s.value = max(self._longest_s.value, wait_s)
                await asyncio.sleep(PROBE_S)

    async def calibrate(self) -> None:
        """Measures the NameNode while it only answers heartbeats. Up to twice that is quiet."""
        self._quiet_s = max(QUIET_CPU_S, 2 * min(await self._round(), await self._round()))

    async def settle(self) -> None:
        """Waits for a round in which the NameNode has had little to do."""
        async with asyncio.timeout(PATIENCE_S):
            while await self._round() >= self._quiet_s or self._namenode.is_checking():
                pass

    async def _round(self) -> float:
        before_s = self._namenode.cpu_s()
        await asyncio.sleep(ROUND_S)
        used_s = max(0, self._namenode.cpu_s() - before_s)
        self._idle_share = min(self._idle_share, used_s / ROUND_S)
        return used_s

    @asynccontextmanager
    async def row(self, title: str) -> AsyncIterator[None]:
        began_s, before_s, self._longest_s.value = monotonic(), self._namenode.cpu_s(), 0.0
        yield
        await self.settle()
        if not self._probe.is_alive():
            raise RuntimeError("the probing client has failed")
        self.add(title, self._namenode.cpu_s() - before_s, monotonic() - began_s)
        self._results.waits_ms[title] = 1000 * self._longest_s.value

    def add(self, title: str, cpu_s: float, wall_s: float) -> None:
        self._rows[title] = cpu_s, wall_s
        print(f"{self._namenode.name}: {title}: {cpu_s:.2f} s", file=sys.stderr, flush=True)

    def subtract_idling(self) -> None:
        """Stores the rows so far, without the heartbeats and probes of the quietest round."""
        for title, (cpu_s, wall_s) in self._rows.items():
            self._results.costs[title] = max(0.01, cpu_s - self._idle_share * wall_s)
        self._rows, self._idle_share = {}, 1.0
