"""Driver. A seed in which many blocks need copies at once, with Hadoop's default intervals.

The replication of a file is raised, or a DataNode is decommissioned. In some seeds a daemon is
killed meanwhile. The work must end in a fraction of the time that rounds alone would take, and no
DataNode may run more copies than the site allows (P18).
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping

from hdfsd.client.file_writer import FileWriter
from hdfsd.namenode.blocks.host_lists import HostEntry, HostLists
from hdfsd.protocol.wire.messages import client_namenode as pb
from simulator.blocks.checks import BlockChecker
from simulator.blocks.client import BlockClient
from simulator.blocks.cluster import BlockCluster
from simulator.checkers import Violation
from simulator.ports.network import NetworkFaults
from simulator.ports.randomness import SimDice
from simulator.ports.world import Process, SimWorld
from simulator.seed_result import Scenario

BACKLOG = "a backlog of repairs"
DATANODES, BLOCKS, BLOCK_BYTES = 3, 150, 512
LIMIT_S = 30
"""The time for the repairs. Rounds alone order two blocks a second, and would need 50 s or more."""
POLL_S = 0.02
PATH = "/backlog"
STREAMS_KEY = "dfs.namenode.replication.max-streams"
OPTIONS = {
    "dfs.heartbeat.interval": "3",
    "dfs.namenode.redundancy.interval.seconds": "3",
    "dfs.namenode.decommission.interval": "3",
    "dfs.namenode.stale.datanode.interval": "30000",
    "dfs.namenode.reconstruction.pending.timeout-sec": "5",
    "dfs.namenode.safemode.threshold-pct": "0",
}


class BacklogRun:
    def __init__(self, world: SimWorld, options: Mapping[str, str], dice: SimDice) -> None:
        self._world = world
        self._streams = dice.pick((0, 0, 1, 3))
        self._decommissions = dice.chance(0.5)
        self._victim = dice.pick(("", "", "dn2", "active"))
        limit = {STREAMS_KEY: str(self._streams)} if self._streams else {}
        self._cluster = BlockCluster(
            world, {**options, **OPTIONS, **limit}, datanodes=DATANODES, restart_ms=300
        )
        self._checker = BlockChecker(self._cluster)
        self._outside = world.add_machine("outside")
        self._running_max = 0

    def scenario(self) -> Scenario:
        cause = "a decommission" if self._decommissions else "a raised replication"
        mix = (
            f"{BACKLOG} after {cause}; max-streams {self._streams}; kills {self._victim or 'none'}"
        )
        return Scenario(
            mix, self._run, self._cluster.checker, lambda: {"copies at once": self._running_max}
        )

    async def _run(self) -> None:
        async with self._cluster.running():
            await self._until("the start", self._cluster.has_all_datanodes)
            client = self._outside.start("writer", self._write)
            await client.ended
            if isinstance(client.outcome, BaseException):
                raise client.outcome
            self._world.fabric.faults = NetworkFaults(slow_chance=0.2, slow_ms=(1.0, 20.0))
            if self._victim:
                await self._until("the first copies", lambda: self._running_max > 0)
                self._kill()
            await self._until("the repairs", self._is_repaired)

    async def _write(self, process: Process) -> None:
        client = BlockClient(self._cluster, process)
        await client.threads.start(lambda: self._write_file(client))
        if not self._decommissions:
            return
        leaving = HostEntry(self._cluster.machines["dn1"].host.ip)
        self._cluster.host_lists = HostLists(excluded=[leaving])
        for name in self._cluster.layout.namenodes:
            await self._cluster.call(process, name, "refreshNodes", pb.RefreshNodesRequestProto())

    def _write_file(self, client: BlockClient) -> None:
        file = client.create(PATH, replication=2, block_bytes=BLOCK_BYTES)
        writer = FileWriter(client.namenode, client.datanodes(), file)
        writer.write(client.dice.token(BLOCKS * BLOCK_BYTES))
        writer.complete()
        if not self._decommissions:
            client.insist("setReplication", pb.SetReplicationRequestProto(src=PATH, replication=3))

    def _kill(self) -> None:
        cluster, is_active = self._cluster, self._victim == "active"
        name = f"{cluster.actives()[0]}/namenode" if is_active else f"{self._victim}/datanode"
        if (process := cluster.nodes[name].process) is not None:
            process.kill()

    def _is_repaired(self) -> bool:
        state = self._cluster.active_state()
        if state is None or state.blocks.decommission.leaving:
            return False
        redundancy = state.blocks.redundancy
        is_busy = redundancy.needed.count or redundancy.pending.count
        return not is_busy and not self._checker.unfinished(state)

    async def _until(self, what: str, holds: Callable[[], bool]) -> None:
        end_s = self._world.loop.time() + LIMIT_S
        while not holds():
            for error in self._world.loop.errors:
                raise error if isinstance(error, BaseException) else Violation(error)
            if self._world.loop.time() > end_s:
                raise Violation(f"P18: {what} took more than {LIMIT_S} s")
            for name, server in self._cluster.datanodes.items():
                running = server.limits.repairs.running
                self._running_max = max(self._running_max, running)
                if 0 < self._streams < running:
                    raise Violation(f"P18: {name} runs {running} copies, more than {STREAMS_KEY}")
            await asyncio.sleep(POLL_S)
