"""Driver. A simulated HA cluster with DataNodes: the production server, threads included."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace
from typing import Any

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.datanode import DataNodeSettings
from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import Address
from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.datanode.server import DataNodeServer
from hdfsd.namenode.blocks.host_lists import HostLists
from hdfsd.namenode.blocks.topology.sources import RackSource
from hdfsd.namenode.calls.operator_files import OperatorFiles
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.messages import Message
from hdfsd.protocol.wire.services import CLIENT_DATANODE_PROTOCOL, CLIENT_PROTOCOL
from simulator.blocks.hardware import Hardware
from simulator.blocks.system import System
from simulator.cluster import RPC_PORT, USER, Cluster, Layout
from simulator.ports.volume_disk import VolumeDisk
from simulator.ports.world import Process, SimWorld

IPC_PORT = 9867
VOLUMES = ("/data/a", "/data/b")
LAYOUT = Layout(journalnodes=("jn1",))
"""The cluster has one JournalNode, because other worlds test the quorum."""
CALL_MS = 2_000
SCAN_PERIOD_MS = 2_000
"""The period of the block scanner. It is set directly, because its key counts in hours."""


class BlockCluster(Cluster):
    """Two NameNodes with their controllers, a JournalNode, and DataNodes with two volumes."""

    def __init__(
        self,
        world: SimWorld,
        options: Mapping[str, str],
        *,
        datanodes: int | Sequence[str],
        restart_ms: int,
        hardware: Hardware | None = None,
        scan_period_ms: int = SCAN_PERIOD_MS,
        session_ms: int = 1_500,
        layout: Layout = LAYOUT,
    ) -> None:
        """`datanodes` is a number, or the names of machines, which may have other roles too."""
        if isinstance(datanodes, int):
            datanodes = [f"dn{number + 1}" for number in range(datanodes)]
        for name in datanodes:
            if name in (*layout.journalnodes, *layout.namenodes):
                world.add_machine(name, VolumeDisk)
        self.racks = hardware.racks if hardware else {}
        """The rack of each DataNode, which is empty in a cluster without a topology."""
        second_type = hardware.second_type if hardware else "DISK"
        own = {
            "dfs.datanode.data.dir": f"{VOLUMES[0]},[{second_type}]{VOLUMES[1]}",
            "dfs.datanode.failed.volumes.tolerated": "1",
        }
        super().__init__(
            world, {**own, **options}, session_ms=session_ms, restart_ms=restart_ms, layout=layout
        )
        self.conf = Configuration.parse([], self.options)
        self.host_lists = HostLists()
        """What the NameNodes find when they read their lists of DataNodes."""
        self.operator_files = OperatorFiles(
            lambda: self.host_lists, read_rack_source=lambda: RackSource(self.racks)
        )
        self.disks: dict[str, VolumeDisk] = {}
        """The disks of the DataNodes, by the names of their machines."""
        self.datanodes: dict[str, DataNodeServer] = {}
        """The latest server on each of these machines."""
        self._last_active: NameNodeState | None = None
        for name in datanodes:
            machine = self.machines.get(name) or world.add_machine(name, VolumeDisk)
            self.machines[name] = machine
            assert isinstance(machine.platter, VolumeDisk)
            self.disks[name] = machine.platter
            self._add(name, "datanode", self._datanode)
        settings = DataNodeSettings.from_configuration(self.conf)
        self._datanode_settings = replace(settings, scan_period_ms=scan_period_ms)

    async def _namenode(self, process: Process) -> None:
        System(process)  # A thread reads the lists of DataNodes.
        await super()._namenode(process)

    async def _datanode(self, process: Process) -> None:
        System(process)
        server = self.datanodes[process.machine.name] = DataNodeServer(
            replace(self._datanode_settings, sizes=self._sizes_of(process)),
            process,
            user=USER,
            host_name=process.machine.name,
            ip=process.machine.host.ip,
            make_handler=lambda *sources: _no_pages,
        )
        try:
            await server.startup()
            await server.run()
        finally:
            await server.shutdown()

    @asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        """Formats the cluster, and supervises all daemons until the context ends."""
        tasks = [self.world.loop.create_task(self.locks.watch()), *self.supervise("journalnode")]
        try:
            await asyncio.sleep(0.05)
            await self.format()
            tasks += self.supervise("namenode", "zkfc", "datanode")
            yield
        finally:
            for task in tasks:
                task.cancel()

    def has_all_datanodes(self) -> bool:
        """Returns whether every DataNode has reported to an active NameNode."""
        state = self.active_state()
        nodes = state.blocks.datanodes.live() if state is not None else []
        return sum(node.has_reported for node in nodes) == len(self.disks)

    def active_state(self) -> NameNodeState | None:
        """Returns the state of the active NameNode with the newest epoch, if there is one."""
        for name in self.actives():
            if self.machines[name].host.ip == self.checker.writer:
                self._last_active = self.state_of(name)
                return self._last_active
        return None

    def newest_state(self) -> NameNodeState:
        """Returns the state with the most transactions, even if its NameNode has ended."""
        known = [self._last_active, *(server.state for server in self.namenodes.values())]
        states = [state for state in known if state is not None]
        return self.active_state() or max(states, key=lambda state: state.applied_txid)

    async def call(self, process: Process, name: str, method: str, request: Message) -> Any:
        """Makes one call to a NameNode or DataNode as an administrator. Returns None if it
        fails."""
        is_datanode = name in self.disks
        client = RpcClient(
            process.network,
            Address(name, IPC_PORT if is_datanode else RPC_PORT),
            CLIENT_DATANODE_PROTOCOL if is_datanode else CLIENT_PROTOCOL,
            user=USER,
            dice=process.dice,
        )
        try:
            return await client.call(method, request, deadline_ms=CALL_MS)
        except HdfsdError:
            return None
        finally:
            await client.close()


async def _no_pages(request: HttpRequest) -> HttpResponse:
    raise AssertionError("nobody asks a simulated DataNode for pages")
