"""Driver. The faults of a cluster with DataNodes, and what its operators do to them.

- DataNodes are killed, frozen and lose power, at a random time or at one of their next steps on the
  disk; all of them may lose power at once;
- all DataNodes of a rack are killed;
- they are cut off from each other, from the clients or from a NameNode, or their reports arrive
  after newer ones;
- a volume fails, and later comes back as it was or empty; a bit of a replica flips;
- a volume hangs; a sync fails; a sector or an inode can't be read; a bit of a meta header flips;
- a unit that its group can spare is spoiled and reported at once, so that other faults meet its
  reconstruction;
- the active NameNode is killed, frozen or asked to fail over; both NameNodes are killed;
- operators restart DataNodes in turn, ask for full reports, decommission a DataNode, put one into
  maintenance and switch it off, leave half a copy of a replica on another volume, or run Hadoop's
  DataNode in between.
"""

from __future__ import annotations

import asyncio
import posixpath
from collections.abc import Callable
from functools import partial

from hdfsd.datanode.replicas import layout
from hdfsd.namenode.blocks.host_lists import FOR_EVER_MS, HostEntry, HostLists
from hdfsd.namenode.blocks.located import located_block
from hdfsd.protocol.wire.checksum import META_HEADER_BYTES, ChunkChecksum
from hdfsd.protocol.wire.messages import client_datanode, client_namenode
from simulator.blocks.checks import BlockChecker, StoredReplica
from simulator.blocks.cluster import VOLUMES, BlockCluster
from simulator.blocks.group_checks import GroupChecker
from simulator.cluster import INFO, Main, Node
from simulator.nemesis import Nemesis, Pace
from simulator.operators import Operators
from simulator.ports.disk import Directory
from simulator.ports.file_pages import SECTOR_BYTES, File
from simulator.ports.randomness import SimDice
from simulator.ports.world import Machine, Process

ROLLING_RESTART = "restart datanodes in turn"
ROLLING_STOP = "stop and start datanodes in turn"
"""The DataNodes tell the NameNodes that they stop, but not their writers."""
DESTRUCTIVE = (
    "power of a datanode",
    "power of a datanode at a step",
    "power of all datanodes",
    "failed volume",
    "flipped bit",
)
FAULTS = (
    *DESTRUCTIVE,
    "kill datanode",
    "kill datanode at a step",
    "kill all datanodes",
    "freeze datanode",
    "cut",
    "cut off a datanode",
    "late report",
    "kill the active",
    "kill all namenodes",
    "freeze the active",
    "fail over",
    ROLLING_RESTART,
    ROLLING_STOP,
    "full report",
    "decommission",
    "maintenance",
    "half a copy",
    "hadoop in between",
)
BLACKOUT = "blackout"
"""All DataNodes lose power, and the NameNodes forget where the blocks were."""
DISK_FAULTS = (
    BLACKOUT,
    "flipped header",
    "bad sector",
    "bad inode",
    "failed sync",
    "hanging volume",
)
"""The faults that only the seeds with bad disks have."""
SPOIL_OPEN_REPLICAS = "spoil open replicas"
"""A DataNode restarts with a flipped bit in each unfinished replica. Only tests choose this fault,
because "flipped bit" and a restart seldom meet."""
BLACKOUT_AFTER_FLUSH = "blackout after a flush"
"""A blackout follows the next flush that begins a later block of a synced file. Only tests choose
this fault, because a sync soon ends that state."""
KILL_RACK = "kill a rack"
"""The fault that only a cluster with racks has."""
SPOIL_UNIT = "spoil a unit"
"""The fault that only a cluster with erasure-coded files has."""
TYPE_BIT = 2, 1
"""The byte and the bit of a meta header that turn CRC32C into NULL."""
POLL_S = 0.05
STEPS_MAX = 12


class BlockFaults(Nemesis):
    """Injects the faults of one cluster."""

    def __init__(
        self,
        cluster: BlockCluster,
        checker: BlockChecker,
        pace: Pace,
        dice: SimDice,
        outside: Machine,
        *,
        leaving_max: int = 1,
    ) -> None:
        """`leaving_max` is the number of DataNodes that may be out of service at the same time."""
        super().__init__(cluster.world, pace, dice)
        self._cluster = cluster
        self._checker = checker
        self._outside = outside
        self._names = list(cluster.disks)
        self._is_rolling = False
        self._leaving_left = leaving_max
        self._excluded: list[str] = []
        self._maintained: list[str] = []
        self._holds: dict[str, int] = dict.fromkeys(self._names, 0)
        """How many faults keep each DataNode from starting."""
        self._awaits_flush = False
        self.injectors = {
            "power of a datanode": lambda: self._power(self._some()),
            "power of a datanode at a step": lambda: self._at_a_step(self._power),
            "power of all datanodes": lambda: self._power(*self._names),
            "failed volume": self._fail_volume,
            "flipped bit": self._flip_bit,
            BLACKOUT: self._black_out,
            BLACKOUT_AFTER_FLUSH: self._await_flush,
            SPOIL_OPEN_REPLICAS: lambda: self._while_stopped(self._spoil_open_replicas),
            "flipped header": lambda: self._damage(self._flip_header),
            "bad sector": lambda: self._damage(self._spoil_sector),
            "bad inode": lambda: self._damage(self._spoil_inode),
            "failed sync": self._fail_sync,
            "hanging volume": self._hang_volume,
            SPOIL_UNIT: self._spoil_unit,
            "kill datanode": lambda: self._kill(self._some()),
            "kill datanode at a step": lambda: self._at_a_step(self._kill),
            "kill all datanodes": lambda: self._kill(*self._names),
            KILL_RACK: self._kill_rack,
            "freeze datanode": lambda: self._pause(self._node(self._some()).process),
            "cut": self._cut_two,
            "cut off a datanode": self._cut_off,
            "late report": self._hold_report,
            "kill the active": lambda: self._kill_namenodes(*cluster.actives()),
            "kill all namenodes": lambda: self._kill_namenodes(*cluster.layout.namenodes),
            "freeze the active": self._freeze_active,
            "fail over": self._fail_over,
            ROLLING_RESTART: lambda: self._operate(partial(self._restart_in_turn, upgrade=True)),
            ROLLING_STOP: lambda: self._operate(partial(self._restart_in_turn, upgrade=False)),
            "full report": lambda: self._operate(self._request_report),
            "decommission": lambda: self._operate(self._decommission),
            "maintenance": lambda: self._operate(self._maintain),
            "half a copy": lambda: self._while_stopped(self._leave_half_a_copy),
            "hadoop in between": lambda: self._while_stopped(self._leave_hadoop_list),
        }

    def _some(self) -> str:
        return self._dice.pick(self._names)

    def _node(self, name: str) -> Node:
        return self._cluster.nodes[f"{name}/datanode"]

    # --- processes and machines ---

    def _stop(self, name: str) -> Callable[[], None]:
        """Kills a DataNode. It stays down until the returned function is called."""
        node = self._node(name)
        self._holds[name] += 1
        node.may_run.clear()
        if node.process is not None:
            node.process.kill()

        def release() -> None:
            self._holds[name] -= 1
            if not self._holds[name]:
                if node.machine.host.down_since_s is not None:
                    node.machine.power_on()
                node.may_run.set()

        return release

    def _kill(self, *names: str) -> None:
        for name in names:
            self._repair_later(self._stop(name))

    def _kill_rack(self) -> None:
        racks = self._cluster.racks
        rack = racks.get(self._some())
        self._kill(*(name for name in self._names if racks.get(name) == rack))

    def _power(self, *names: str) -> None:
        for name in names:
            machine = self._cluster.machines[name]
            if self._dice.chance(0.3):
                self._cluster.disks[name].write_back()
            self._checker.while_damaging(name, machine.power_off, by_power=True)
            self._kill(name)

    def _black_out(self) -> None:
        self._power(*self._names)
        self._kill_namenodes(*self._cluster.layout.namenodes)

    def _await_flush(self) -> None:
        def disarm() -> None:
            self._awaits_flush = False

        self._awaits_flush = True
        self._repairs[disarm] = None

    def note_first_flush(self) -> None:
        """Starts the blackout that waits for a flush, if there is one."""
        if self._awaits_flush:
            self._awaits_flush, loop = False, self.world.loop
            loop.call_soon(self._black_out, context=loop.world.context)

    def _at_a_step(self, fault: Callable[[str], None]) -> None:
        name, loop = self._some(), self.world.loop
        disk, steps = self._cluster.disks[name], iter(range(self._dice.below(STEPS_MAX)))

        def disarm() -> None:
            disk.on_step = None

        def on_step() -> bool:
            if next(steps, None) is not None:
                return False
            disarm()
            loop.call_soon(fault, name, context=loop.world.context)
            return True

        disk.on_step = on_step
        self._repairs[disarm] = None

    def _kill_namenodes(self, *names: str) -> None:
        for name in names:
            if (process := self._cluster.nodes[f"{name}/namenode"].process) is not None:
                process.kill()

    def _freeze_active(self) -> None:
        for name in self._cluster.actives():
            self._pause(self._cluster.nodes[f"{name}/namenode"].process)

    # --- network ---

    def _cut_two(self) -> None:
        one = self._some()
        other = self._dice.pick(self._others(one))
        paths = [(one, other), (other, one)]
        self._repair_later(self.cut_paths(self._dice.pick((paths, paths[:1], paths[1:]))))

    def _cut_off(self) -> None:
        one = self._some()
        paths = [path for other in self._others(one) for path in ((one, other), (other, one))]
        self._repair_later(self.cut_paths(paths))

    def _hold_report(self) -> None:
        """Holds back a DataNode's next report until all faults end. The DataNode gives up on that
        connection, or is restarted."""
        name = self._some()
        host = self._cluster.machines[name].host
        self._repairs[self.world.fabric.hold(host, b"blockReceivedAndDeleted")] = None
        if self._dice.chance(0.7):
            self.world.loop.call_later(self._dice.fraction() / 2, self._kill, name)

    def _others(self, name: str) -> list[str]:
        names = (*self._names, *self._cluster.layout.namenodes, self._outside.name)
        return [other for other in names if other != name]

    # --- disks ---

    def _fail_volume(self) -> None:
        name, volume = self._some(), self._dice.pick(VOLUMES)
        disk = self._cluster.disks[name]
        # With its only formatted volume gone, a DataNode would rightly start as a new one.
        versions = (f"{one}/{layout.CURRENT}/{layout.VERSION}" for one in VOLUMES)
        if disk.failed_volumes or not all(map(disk.find, versions)):
            return
        self.world.loop.note(f"{volume} of {name} fails")
        self._checker.while_damaging(
            name, lambda: disk.failed_volumes.append(volume), by_power=False
        )

        def repair() -> None:
            release = self._stop(name)
            disk.failed_volumes.clear()
            if self._dice.chance(0.5):
                self.world.loop.note(f"{volume} of {name} is replaced")
                disk.write_back()
                disk.directory(posixpath.dirname(volume)).entries.pop(
                    posixpath.basename(volume), None
                )
            release()

        self._repair_later(repair)

    def _flip_bit(self) -> None:
        name = self._some()
        if replicas := [r for r in self._checker.replicas_on(name) if r.data.data]:
            self._flip_bit_of(self._dice.pick(replicas))

    def _flip_bit_of(self, replica: StoredReplica) -> None:
        name, path = replica.node, self._dice.pick((replica.path, replica.meta_path))
        disk, first = self._cluster.disks[name], 0 if path == replica.path else META_HEADER_BYTES
        offset = first + self._dice.below(max(1, len(disk.file(path).data) - first))
        self.world.loop.note(f"a bit flips at {offset} of {path} on {name}")
        self._checker.while_damaging(name, lambda: disk.corrupt(path, offset), by_power=False)

    def _spoil_open_replicas(self, name: str) -> None:
        for replica in list(self._checker.replicas_on(name)):
            if f"/{layout.RBW}/" in replica.path and replica.data.data:
                self._flip_bit_of(replica)

    def _damage(self, change: Callable[[StoredReplica], None]) -> None:
        name = self._some()
        stored = self._checker.replicas_on(name)
        if replicas := [r for r in stored if r.data.data and r.meta.data[META_HEADER_BYTES:]]:
            replica = self._dice.pick(replicas)
            self.world.loop.note(f"the disk of {name} damages {replica.path}")
            self._checker.while_damaging(name, lambda: change(replica), by_power=False)

    def _flip_header(self, replica: StoredReplica) -> None:
        # A replica of one chunk is just as good with a larger chunk size.
        has_chunks = min(len(replica.data.durable) // 512, len(replica.meta.durable) // 8) > 1
        anywhere = self._dice.below(META_HEADER_BYTES if has_chunks else 3), self._dice.below(8)
        offset, bit = self._dice.pick((anywhere, TYPE_BIT))
        replica.meta.overwrite(offset, bytes([replica.meta.data[offset] ^ 1 << bit]))

    def _spoil_sector(self, replica: StoredReplica) -> None:
        file = self._dice.pick((replica.data, replica.meta))
        file.bad_sectors.add(self._dice.below(len(file.data)) // SECTOR_BYTES)

    def _spoil_inode(self, replica: StoredReplica) -> None:
        file = self._dice.pick((replica.data, replica.meta))
        self._cluster.disks[replica.node].bad_inodes.add(file)

    def _fail_sync(self) -> None:
        disk = self._cluster.disks[self._some()]
        disk.failing_syncs = 1
        self._repair_later(lambda: setattr(disk, "failing_syncs", 0))

    def _hang_volume(self) -> None:
        name, volume = self._some(), self._dice.pick(VOLUMES)
        hang_s = 2 * self.pace.fault_ms * self._dice.fraction() / 1000
        self.world.loop.note(f"{volume} of {name} hangs for {hang_s:.1f} s")
        self._cluster.disks[name].hanging_until_s[volume] = self.world.loop.time() + hang_s

    def _spoil_unit(self) -> None:
        assert isinstance(self._checker, GroupChecker)
        blocks = self._cluster.newest_state().blocks.blocks
        if not (spare := self._checker.spare_units(blocks)):
            return
        self._flip_bit_of(unit := self._dice.pick(spare))
        row = blocks.replica_row(unit.block_id)
        holders = [storage for storage in blocks.holders(row) if storage.node.host == unit.node]
        bad = located_block(blocks.block(row), INFO.block_pool_id, 0, holders)
        request = client_namenode.ReportBadBlocksRequestProto(blocks=[bad])
        for name in self._cluster.actives():
            call = partial(self._cluster.call, name=name, method="reportBadBlocks", request=request)
            self._operate(call)

    def _while_stopped(self, change: Callable[[str], None]) -> None:
        self._kill(name := self._some())
        change(name)
        self._cluster.disks[name].write_back()

    def _leave_half_a_copy(self, name: str) -> None:
        """Does what an operator does who begins to move a replica to the other volume."""
        disk, checksum = self._cluster.disks[name], ChunkChecksum()
        replicas = list(self._checker.replicas_on(name))
        finalized = [r for r in replicas if layout.FINALIZED in r.path and len(r.data.data) > 512]
        if not finalized or disk.failed_volumes:
            return
        replica = self._dice.pick(finalized)
        if sum(other.block_id == replica.block_id for other in replicas) > 1:
            return
        ours, theirs = VOLUMES if replica.path.startswith(VOLUMES[0]) else VOLUMES[::-1]
        if disk.find(f"{theirs}/{layout.CURRENT}/{INFO.block_pool_id}") is not None:
            self.world.loop.note(f"{name} gets half a copy of {replica.path}")
            self._put(name, replica.path.replace(ours, theirs), replica.data.data[:512])
            meta = replica.meta.data[: checksum.meta_bytes(512)]
            self._put(name, replica.meta_path.replace(ours, theirs), meta)

    def _leave_hadoop_list(self, name: str) -> None:
        """Does what Hadoop's DataNode does at its shutdown."""
        current = f"{VOLUMES[0]}/{layout.CURRENT}/{INFO.block_pool_id}/{layout.CURRENT}"
        if self._cluster.disks[name].find(current) is not None:
            self._put(name, f"{current}/replicas", bytearray())

    def _put(self, name: str, path: str, content: bytearray) -> None:
        directory = self._cluster.disks[name].root
        *parents, file_name = path.strip("/").split("/")
        for parent in parents:
            below = directory.entries.setdefault(parent, Directory())
            assert isinstance(below, Directory)
            directory = below
        self._cluster.disks[name].write_back()
        directory.entries[file_name] = file = File(content, bytearray(content))
        self._checker.spoiled[file] = None

    # --- operators ---

    def _operate(self, work: Main) -> None:
        self._outside.start("operator", work)

    def _fail_over(self) -> None:
        name = self._dice.pick(self._cluster.layout.voters)
        self._operate(lambda process: Operators(self._cluster).fail_over(process, name))

    async def _request_report(self, process: Process) -> None:
        request = client_datanode.TriggerBlockReportRequestProto(incremental=False)
        for name in self._names:
            await self._cluster.call(process, name, "triggerBlockReport", request)

    @property
    def _is_over(self) -> bool:
        return self.world.loop.time() >= self.faults_until_s

    async def _wait_until(self, holds: Callable[[], object]) -> bool:
        """Waits until a condition holds. Returns False if the time of faults ends first."""
        while not holds() and not self._is_over:  # noqa: ASYNC110 - there is no event for this
            await asyncio.sleep(POLL_S)
        return not self._is_over

    async def _restart_in_turn(self, process: Process, *, upgrade: bool) -> None:
        if self._is_rolling:
            return
        self._is_rolling = True
        request = client_datanode.ShutdownDatanodeRequestProto(forUpgrade=upgrade)
        for name in self._names:
            node = self._node(name)
            old = node.process
            if await self._cluster.call(process, name, "shutdownDatanode", request) is None:
                continue
            if not await self._wait_until(lambda: node.process is not old):  # noqa: B023
                return
            await asyncio.sleep(1 + self._dice.fraction())
        self._is_rolling = False

    async def _set_lists(self, process: Process) -> None:
        """Writes the lists, and repeats `refreshNodes` until every NameNode has them."""
        entries = {name: HostEntry(self._cluster.machines[name].host.ip) for name in self._names}
        self._cluster.host_lists = HostLists(
            excluded=[entries[name] for name in self._excluded],
            maintained=[(entries[name], FOR_EVER_MS) for name in self._maintained],
        )
        request = client_namenode.RefreshNodesRequestProto()
        for name in self._cluster.layout.namenodes:
            while await self._cluster.call(process, name, "refreshNodes", request) is None:  # noqa: ASYNC110
                await asyncio.sleep(4 * POLL_S)

    def _next_to_leave(self) -> str:
        self._leaving_left -= 1
        listed = self._excluded + self._maintained
        return self._dice.pick([name for name in self._names if name not in listed])

    async def _decommission(self, process: Process) -> None:
        """Excludes one DataNode for good."""
        if self._leaving_left:
            self.world.loop.note(f"{(name := self._next_to_leave())} is excluded")
            self._excluded.append(name)
            await self._set_lists(process)

    async def _maintain(self, process: Process) -> None:
        """Puts a DataNode into maintenance, switches it off when that is allowed, and back on."""
        if not self._leaving_left:
            return
        self.world.loop.note(f"{(name := self._next_to_leave())} goes into maintenance")
        self._maintained.append(name)
        await self._set_lists(process)
        if await self._wait_until(lambda: self._is_in_maintenance(name)):
            self._kill(name)
            await self._wait_until(lambda: not self._holds[name])
            self._maintained.remove(name)
            await self._set_lists(process)
            self._leaving_left += 1

    def _is_in_maintenance(self, name: str) -> bool:
        state = self._cluster.active_state()
        nodes = state.blocks.datanodes.live() if state is not None else []
        return any(node.host == name and node.in_maintenance for node in nodes)
