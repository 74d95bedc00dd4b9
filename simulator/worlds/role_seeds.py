"""Driver. Runs one seed in which the active role moves while the cluster is almost idle.

A busy NameNode learns at its next write that it is deposed, so the other worlds hardly ever have
one that still answers. Here a single writer rarely raises a number, and a reader stays with each
NameNode. No read may return less than what was acknowledged before it began (P2, P4).

Each seed has these faults in a random order, and the cluster recovers between them:

- the active NameNode is replaced without its knowledge, after an expired session, a deleted lock, a
  stopped controller, a forced transition, or a cut from all other servers;
- the writer is cut from the active NameNode with a call under way, and the cut is repaired only
  after a failover and back;
- a step-down fails while further requests wait for it, and the process is slow to exit.

Afterwards the active NameNode ends while some standbys are in safe mode, which must not win beside
one that is not (F9). An observer must answer a read without a state id with the last change (F5).
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from functools import partial

from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import Address
from hdfsd.failover.policy import ServiceState
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.extension_ids import CATCH_UP
from hdfsd.protocol.wire.messages import client_namenode as pb
from hdfsd.protocol.wire.messages import generic_refresh
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, GENERIC_REFRESH_PROTOCOL
from simulator.cluster import RPC_PORT, USER, Main
from simulator.cluster_faults import FORCED
from simulator.nemesis import Pace
from simulator.ports.disk import DiskFaults
from simulator.ports.network import NetworkFaults
from simulator.ports.randomness import SimDice
from simulator.ports.world import Process, SimWorld
from simulator.seed_result import Scenario, SeedResult, Watch, run_scenario
from simulator.worlds.cluster_seeds import FENCING, KEPT, LAYOUTS, ClusterMix, ClusterRun

PATH = "/before"
"""The directory whose time of modification is the number."""
CALL_MS = 25_000
READ_S = 0.04
EXIT_MS = 300
OPTIONS = {
    FENCING: "shell(true)",
    "dfs.ha.tail-edits.period": "400ms",
    "ha.failover-controller.graceful-fence.rpc-timeout.ms": "150",
}


def run_seed(seed: int, *, watch: Watch | None = None) -> SeedResult:
    """Runs one seed from start to verdict."""
    dice = SimDice(f"roles {seed}")
    mix = ClusterMix(
        pace=Pace(faults=FORCED, duration_ms=0, gap_ms=0, fault_ms=0),
        layout=dice.pick(LAYOUTS),
        clients=0,
        pause_ms=0,
        session_ms=dice.pick((800, 3_000)),
        restart_ms=150,
        network=NetworkFaults(),
        disk=DiskFaults(),
        options=OPTIONS | KEPT | {"hdfsd.ha.takeover.silence": dice.pick(("0", "900"))},
    )
    world = SimWorld(f"roles world {seed}", disk_faults=mix.disk)
    if watch is not None:
        watch(world)
    run = RoleRun(world, mix, dice.fork("faults"))
    return run_scenario(
        seed, world, Scenario(mix.describe(), run.scenario, run.cluster.checker, run.counted)
    )


class RoleRun(ClusterRun):
    """One cluster with its writer and its readers."""

    def __init__(self, world: SimWorld, mix: ClusterMix, dice: SimDice) -> None:
        super().__init__(world, mix, dice)
        self.cluster.exit_ms = EXIT_MS
        self._dice = dice.fork("order")
        self._writer = world.add_machine("writer")
        self._acknowledged = 0

    async def _inject_and_repair(self) -> None:
        voters = self.mix.layout.voters
        readers = [self._outside.start("reader", partial(self._read, name)) for name in voters]
        faults: list[Callable[[str, str], Awaitable[None]]]
        faults = [self._depose, self._delay_a_call, self._fail_a_step_down]
        self._dice.shuffle(faults)
        for fault in faults:
            await self._finish("all agree between two faults", self._wait_for_agreement)
            old = self._active_writer()
            await self._finish("a write succeeds", self._write)
            await asyncio.sleep(self._dice.fraction())
            self.world.loop.note(f"fault: {fault.__name__.strip('_').replace('_', ' ')}")
            self.faults.fault_count += 1
            await fault(old, self._dice.pick([name for name in voters if name != old]))
            self.faults.repair_all()
            await asyncio.sleep(1.5)
        for reader in readers:
            reader.kill()
        for story in (self._end_beside_safe_mode, self._read_at_observers):
            await self._finish("all agree between two faults", self._wait_for_agreement)
            await self._finish(story.__name__.strip("_").replace("_", " "), story)

    async def _finish(self, what: str, work: Main) -> None:
        process = self._outside.start(what, work)
        await self._in_time(what, process.ended)
        if isinstance(process.outcome, BaseException):
            raise process.outcome

    def _cut(self, name: str, others: Sequence[str]) -> None:
        self.faults.cut_paths(p for o in others if o != name for p in ((name, o), (o, name)))

    # --- clients ---

    async def _read(self, name: str, process: Process) -> None:
        client, checker = _client(process, name), self.cluster.checker
        request = pb.GetFileInfoRequestProto(src=PATH)
        while True:
            await asyncio.sleep(READ_S)
            least = self._acknowledged
            with suppress(HdfsdError):
                answer = await client.call("getFileInfo", request, deadline_ms=CALL_MS)
                self.counts.known += 1
                if (found := answer.fs.modification_time) < least:
                    is_deposed = self.cluster.machines[name].host.ip != checker.writer
                    what = f"{name} returns {found} after {least} was acknowledged"
                    checker.report_violation("P2" if is_deposed else "P4", what)

    def _send_next(self, client: RpcClient) -> asyncio.Future[object]:
        request = pb.SetTimesRequestProto(src=PATH, mtime=self._acknowledged + 1, atime=0)
        return client.send("setTimes", request, deadline_ms=CALL_MS)

    async def _write(self, process: Process, but: str = "") -> None:
        """Raises the number as soon as any NameNode except `but` is active."""
        while True:
            await asyncio.sleep(0.005)
            for name in self.cluster.actives():
                if name != but:
                    with suppress(HdfsdError):
                        await self._send_next(_client(process, name))
                        self._acknowledged += 1
                        return

    async def _move_to(self, name: str, process: Process) -> None:
        while self._active_writer() != name:
            await self._operators.fail_over(process, name)
            await asyncio.sleep(0.2)
        await self._write(process)

    def _force(self, name: str, state: ServiceState) -> None:
        self._outside.start("operator", lambda process: self._operators.order(process, name, state))

    # Each fault gets the names of the active NameNode and of a standby.

    async def _depose(self, old: str, new: str) -> None:
        controller = self.cluster.nodes[f"{old}/zkfc"]
        way = self._dice.pick(("session", "lock", "controller", "force", "cut"))
        self.world.loop.note(f"fault: {way}")
        if way == "force":
            self._force(new, ServiceState.ACTIVE)
        elif way == "cut":
            self._cut(old, [*self.cluster.machines, "zk"])
        else:
            self._cut(old, self.mix.layout.voters)
            if way == "controller" and controller.process is not None:
                controller.may_run.clear()
                controller.process.kill()
            else:
                self._cut(old, ["zk"])
            if way == "lock":
                self.cluster.locks.delete_lock()
        await self._finish("a successor accepts a write", partial(self._write, but=old))
        await asyncio.sleep(0.5)
        controller.may_run.set()

    async def _delay_a_call(self, old: str, new: str) -> None:
        async def send_and_give_up(process: Process) -> None:
            client = _client(process, old)
            await client.call("msync", pb.MsyncRequestProto(), deadline_ms=CALL_MS)
            self._cut(old, ["writer"])
            call = self._send_next(client)
            await asyncio.sleep(0.1)
            call.cancel()

        await self._writer.start("writer", send_and_give_up).ended
        for name in (new, old):
            await self._finish(f"{name} takes over", partial(self._move_to, name))

    async def _fail_a_step_down(self, old: str, new: str) -> None:
        async def queue_requests(process: Process) -> None:
            change = self._send_next(_client(process, old))
            await asyncio.sleep(0.05)
            self._force(old, ServiceState.STANDBY)
            await asyncio.sleep(0.05)
            request = generic_refresh.GenericRefreshRequestProto(identifier=CATCH_UP)
            client = _client(process, old, GENERIC_REFRESH_PROTOCOL)
            catch_up = client.send("refresh", request, deadline_ms=CALL_MS)
            self._force(old, self._dice.pick((ServiceState.ACTIVE, ServiceState.OBSERVER)))
            await asyncio.gather(change, catch_up, return_exceptions=True)

        self._cut(old, [*self.mix.layout.journalnodes, "zk"])
        self._writer.start("writer", queue_requests)
        for _ in range(3):
            await self._finish("a successor accepts a write", partial(self._write, but=old))

    # These stories run once, in a cluster without other faults.

    async def _end_beside_safe_mode(self, process: Process) -> None:
        cluster, old = self.cluster, self._active_writer()
        standbys = [name for name in self.mix.layout.voters if name != old]
        self._dice.shuffle(standbys)
        count = self._dice.pick((1, 1, len(standbys)))
        unfit, fit = standbys[:count], standbys[count:]
        self.world.loop.note(f"fault: {old} ends while {', '.join(unfit)} is in safe mode")
        self.faults.fault_count += 1
        await self._set_safe_mode(process, unfit, "SAFEMODE_ENTER")
        if self._dice.chance(0.5):
            await self._operators.fail_over(process, unfit[0])
            if cluster.actives() != [old]:
                cluster.checker.report_violation("F9", f"{old} has ceded to {unfit[0]}")
        await asyncio.sleep(self._dice.pick((0.0, 2.0)))
        node = cluster.nodes[f"{old}/namenode"]
        node.may_run.clear()
        if node.process is not None:
            node.process.kill()
        while not (new := self._active_writer()):  # noqa: ASYNC110 - there is no event for this
            await asyncio.sleep(READ_S)
        if fit and new in unfit:
            cluster.checker.report_violation("F9", f"{new} wins in safe mode beside {fit[0]}")
        await self._set_safe_mode(process, unfit, "SAFEMODE_LEAVE")
        node.may_run.set()

    async def _set_safe_mode(self, process: Process, names: Sequence[str], action: str) -> None:
        request = pb.SetSafeModeRequestProto(action=action, checked=False)
        for name in names:
            await _client(process, name).call("setSafeMode", request, deadline_ms=CALL_MS)

    async def _read_at_observers(self, process: Process) -> None:
        active = _client(process, self._active_writer())
        read = pb.GetQuotaUsageRequestProto(path=PATH)
        for name in self.mix.layout.observers:
            observer = _client(process, name)
            for quota in range(1000, 1003):
                change = pb.SetQuotaRequestProto(
                    path=PATH, namespaceQuota=quota, storagespaceQuota=1
                )
                await active.call("setQuota", change, deadline_ms=CALL_MS)
                answer = await observer.call("getQuotaUsage", read, deadline_ms=CALL_MS)
                if (found := answer.usage.quota) != quota:
                    what = f"{name} returns {found} after {quota} was acknowledged"
                    self.cluster.checker.report_violation("F5", what)


def _client(process: Process, name: str, protocol: str = CLIENT_PROTOCOL) -> RpcClient:
    address = Address(name, RPC_PORT)
    return RpcClient(
        process.network, address, protocol, user=USER, dice=process.dice, aligned=False
    )
