"""Driver. Seeds of the world `machines`: takeovers from a lost machine, before its session ends.

Half of the seeds have the default time-outs, and JournalNodes on the machines of the NameNodes.
They run one fault after another, each with the number of failovers that it must cause (F7, F8).
A third are seeds of simulator.worlds.cluster_seeds in which the silence is far shorter than the
session, so that locks are seized in the middle of all other faults. The rest are in
simulator.worlds.site_seeds.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Sequence
from dataclasses import replace
from functools import partial
from itertools import permutations

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.locks import SILENCE_KEY
from hdfsd.failover.takeover.loss_rule import HANDOVER_MS
from simulator.checkers import Violation
from simulator.cluster import Layout
from simulator.nemesis import Pace
from simulator.ports.disk import DiskFaults
from simulator.ports.network import NetworkFaults
from simulator.ports.randomness import SimDice
from simulator.ports.world import SimWorld
from simulator.seed_result import Scenario, SeedResult, Watch, run_scenario
from simulator.worlds import cluster_seeds, site_seeds
from simulator.worlds.cluster_seeds import KEPT, ClusterMix, ClusterRun

TAKEOVER_S = 1.5
"""The promised time from the loss of a machine until another NameNode is active."""
HANDOVER_S = 15.0
"""The longest time until another NameNode is active if a machine loses HEAVY_LOSS of its packets.
It allows for an unlucky series of losses."""
HEAVY_LOSS, LOSS_S = 0.3, 6.0
HANG_S = 8.0
FAULTS_PER_SEED = 3
ROLL_KEY = "hdfsd.namenode.edits.local-roll.timeout"
LAYOUTS = (
    Layout(journalnodes=("nn1", "nn2", "jn3")),
    Layout(voters=("nn1", "nn2", "nn3"), journalnodes=("nn1", "nn2", "nn3")),
    Layout(),
)
ANY_LOSS = ("power of a namenode", "cut off")
"""The faults that every mixed seed has."""

Path = tuple[str, str]


class SeizingRun(ClusterRun):
    """A cluster whose seized locks are counted."""

    def __init__(self, world: SimWorld, mix: ClusterMix, dice: SimDice) -> None:
        super().__init__(world, mix, dice)
        self.seizures = 0
        self.cluster.locks.on_seizure = self._seized

    def _seized(self) -> None:
        self.seizures += 1

    def counted(self) -> dict[str, int]:
        return super().counted() | {"seized": self.seizures}


class OneFaultAtATime(SeizingRun):
    """A cluster that recovers completely between its faults."""

    def __init__(self, world: SimWorld, mix: ClusterMix, dice: SimDice) -> None:
        super().__init__(world, mix, dice)
        self._dice = dice.fork("order")
        self._names = [*self.cluster.machines, "zk", "outside"]

    async def _inject_and_repair(self) -> None:
        faults: dict[Callable[[str], Awaitable[None]], tuple[int, ...]] = {
            self._lose_power: (1,),
            self._lose_link: (1,),
            self._kill_both_daemons: (1,),
            self._kill_the_controller: (0,),
            self._flap: (0, 1),
            self._lose_another_machine: (0,),
            self._stall: (0,),
            self._slow_down_disk: (0,),
            self._hang_disk: (0,),
            self._cut_namenodes_apart: (0,),
            self._lose_all_links: (0,),
            self._lose_link_briefly: (0,),
        }
        for _ in range(FAULTS_PER_SEED):
            await self._settle()
            fault, before = self._dice.pick(list(faults)), self.seizures
            name = fault.__name__.strip("_").replace("_", " ")
            self.world.loop.note(f"fault: {name}")
            self.faults.fault_count += 1
            await fault(self._active_writer())
            await self._settle()
            if self.seizures - before not in faults[fault]:
                raise Violation(f"F7: {name}: the lock was seized {self.seizures - before} times")

    async def _settle(self) -> None:
        await asyncio.sleep(1 + self._dice.fraction())
        agreed = self._outside.start("observer", self._wait_for_agreement).ended
        await self._in_time("all agree between two faults", agreed)
        await asyncio.sleep(1 + self._dice.fraction())

    async def _expect_takeover(self, old: str, limit_s: float = TAKEOVER_S) -> None:
        """Waits for the new active NameNode. The old one must not answer reads by then (P2)."""
        cluster, end_s = self.cluster, self.world.loop.time() + limit_s
        while self._writer_and_active() in ("", old):
            if self.world.loop.time() > end_s:
                raise Violation(f"P16: no NameNode has replaced {old} in {limit_s} s")
            await asyncio.sleep(0.01)
        committer = cluster.namenodes[old].lifecycle.committer
        if old in cluster.actives() and committer is not None and committer.is_confirmed():
            raise Violation(f"P2: {old} still answers reads after it was replaced")

    def _writer_and_active(self) -> str:
        name = self.world.name_of(self.cluster.checker.writer or "")
        return name if name in self.cluster.actives() else ""

    async def _while_cut(self, paths: Iterable[Path], work: Awaitable[None]) -> None:
        repair = self.faults.cut_paths(paths)
        await work
        repair()

    async def _while_dead(self, machine: str, roles: Sequence[str], work: Awaitable[None]) -> None:
        nodes = [self.cluster.nodes[f"{machine}/{role}"] for role in roles]
        for node in nodes:
            node.may_run.clear()
            if node.process is not None:
                node.process.kill()
        await work
        for node in nodes:
            node.may_run.set()

    def _links_of(self, name: str) -> list[Path]:
        return [path for path in permutations(self._names, 2) if name in path]

    def _others(self, names: Sequence[str], active: str) -> list[str]:
        return [name for name in names if name != active]

    # Each fault gets the name of the active NameNode.

    async def _lose_power(self, active: str) -> None:
        self.cluster.power_off(active)
        await self._expect_takeover(active)
        await asyncio.sleep(2 * self._dice.fraction())
        self.cluster.power_on(active)

    async def _lose_link(self, active: str) -> None:
        links = self._links_of(active)
        leaving = [link for link in links if link[0] == active]
        entering = [link for link in links if link[1] == active]
        paths = self._dice.pick((links, leaving, entering))
        await self._while_cut(paths, self._expect_takeover(active))

    async def _kill_both_daemons(self, active: str) -> None:
        await self._while_dead(active, ("namenode", "zkfc"), self._expect_takeover(active))

    async def _kill_the_controller(self, active: str) -> None:
        """The NameNode stalls meanwhile, but keeps its port open, so the session must end first."""
        await self._while_dead(active, ("zkfc",), self._stall(active))
        await asyncio.sleep(self.mix.session_ms / 1000)

    async def _flap(self, active: str) -> None:
        for _ in range(5):
            away = asyncio.sleep(2 * self._dice.fraction())
            await self._while_cut(self._links_of(active), away)
            await asyncio.sleep(0.1 + self._dice.fraction())

    async def _lose_another_machine(self, active: str) -> None:
        name = self._dice.pick(self._others(list(self.cluster.machines), active))
        await self._while_cut(self._links_of(name), asyncio.sleep(2.5))

    async def _stall(self, active: str) -> None:
        """Stops every process of the machine, as a hanging disk or a lack of memory would."""
        processes = [node.process for node in self.cluster.nodes_of(active) if node.process]
        for process in processes:
            process.pause()
        await asyncio.sleep(2.5)
        for process in processes:
            process.resume()

    async def _slow_down_disk(self, active: str) -> None:
        """Makes each sync take 10 s. Writes must go on, also while the edit log is rolled."""
        loop, platter = self.world.loop, self.cluster.machines[active].platter
        healthy, platter.faults = platter.faults, DiskFaults(sync_ms=(10_000, 10_000))
        for number in range(10):
            await asyncio.sleep(0.5)
            began_s = loop.time()
            await self._must_serve("with a slow disk", f"/slow{self.faults.fault_count}-{number}")
            if loop.time() - began_s > TAKEOVER_S:
                raise Violation(f"P16: a write took {loop.time() - began_s:.1f} s on a slow disk")
        platter.faults = healthy
        await asyncio.sleep(10)

    async def _hang_disk(self, active: str) -> None:
        """Stops the disk for longer than its time-out. The same NameNode must go on (R8)."""
        loop, platter = self.world.loop, self.cluster.machines[active].platter
        platter.stops_callers = True
        platter.hang(HANG_S)
        while platter.hangs:
            began_s = loop.time()
            await self._must_serve("with a hanging disk", f"/hang{began_s:.3f}")
            if loop.time() - began_s > TAKEOVER_S or self._writer_and_active() != active:
                raise Violation(f"R8: the hanging disk of {active} has held up a write")
            await asyncio.sleep(0.5)

    async def _cut_namenodes_apart(self, active: str) -> None:
        other = self._dice.pick(self._others(self.mix.layout.voters, active))
        await self._while_cut([(active, other), (other, active)], asyncio.sleep(2.5))

    async def _lose_all_links(self, active: str) -> None:
        """Restarts a switch. The port of the active NameNode's machine returns a little later."""
        repair_last = self.faults.cut_paths(self._links_of(active))
        others = permutations(self._others(self._names, active), 2)
        await self._while_cut(others, asyncio.sleep(2.5))
        await asyncio.sleep(0.3 * self._dice.fraction())
        repair_last()

    async def _lose_link_briefly(self, active: str) -> None:
        await self._while_cut(self._links_of(active), asyncio.sleep(0.6 * self._dice.fraction()))


class PacketLossRun(OneFaultAtATime):
    """A cluster in which some paths lose packets. Only one kind of loss may move the lock (F8)."""

    async def _inject_and_repair(self) -> None:
        await self._settle()
        active = self._active_writer()
        standbys = self._others(self.mix.layout.voters, active)
        everywhere = list(permutations(self._names, 2))
        between = [(active, standbys[0]), (standbys[0], active)]
        faults = (
            partial(self._hand_over_once, active),
            partial(self._hand_over_once, active),
            partial(self._lose_without_standby, active, standbys),
            partial(self._expect_no_failover, "on all paths", everywhere),
            partial(self._expect_no_failover, "of 1 %", everywhere, 0.01),
            partial(self._expect_no_failover, "between the NameNodes", between),
            partial(self._expect_no_failover, "at a standby", self._links_of(standbys[0])),
        )
        self.faults.fault_count += 1
        await self._dice.pick(faults)()
        self.world.fabric.losses = {}

    async def _expect_no_failover(
        self, where: str, paths: Iterable[Path], share: float = HEAVY_LOSS
    ) -> None:
        self.world.loop.note(f"fault: packet loss {where}")
        holder = self.cluster.locks.holder
        self.world.fabric.losses = dict.fromkeys(paths, share)
        await asyncio.sleep(LOSS_S)
        if self.cluster.locks.holder is not holder:
            raise Violation(f"F8: packet loss {where} has moved the lock")

    async def _hand_over_once(self, active: str) -> None:
        """The simulated lock service loses no packets, so a cut stands for a holder that can't
        release its lock. With two NameNodes, the loss then follows the active role."""
        self.world.loop.note("fault: packet loss at the active NameNode")
        self.world.fabric.losses = dict.fromkeys(self._links_of(active), HEAVY_LOSS)
        cut = [(active, "zk")] if self._dice.chance(0.5) else []
        await self._while_cut(cut, self._expect_takeover(active, HANDOVER_S))
        self.world.fabric.losses = {}
        if not self.mix.layout.voters[2:]:
            await asyncio.sleep(HANDOVER_MS / 1000)
            await self._settle()
            links = self._links_of(self._active_writer())
            await self._expect_no_failover("that follows the active role", links)

    async def _lose_without_standby(self, active: str, standbys: Sequence[str]) -> None:
        """The standbys see the loss, but can't reach the lock service."""
        work = self._expect_no_failover("without a usable standby", self._links_of(active))
        await self._while_cut([(name, "zk") for name in standbys], work)


def _with_default_limits(dice: SimDice) -> ClusterMix:
    return ClusterMix(
        pace=Pace(faults=(), duration_ms=0, gap_ms=0, fault_ms=0),
        layout=dice.pick(LAYOUTS),
        clients=1,
        pause_ms=dice.pick((100.0, 3_000.0)),
        session_ms=10_000,
        restart_ms=150,
        network=NetworkFaults(),
        disk=DiskFaults(stall_chance=0.0),
        options={
            **{key: str(Configuration.defaults().get(key)) for key in (SILENCE_KEY, ROLL_KEY)},
            "dfs.ha.log-roll.period": "3s",
            cluster_seeds.FENCING: "shell(true)",
            "hdfsd.ha.standby.hold.timeout": dice.pick(("0", "2s")),
            "dfs.ha.tail-edits.period": "500ms",
            "dfs.namenode.checkpoint.txns": "1000000",
            **KEPT,
        },
    )


def _with_all_faults(dice: SimDice) -> ClusterMix:
    mix = cluster_seeds.draw(dice.fork("mix"))
    if dice.chance(cluster_seeds.WAITS_CHANCE):
        mix = cluster_seeds.with_waits(mix, dice.fork("waits"))
    faults = tuple(dict.fromkeys((*mix.pace.faults, *ANY_LOSS)))
    pace = replace(mix.pace, faults=faults, duration_ms=3_000, gap_ms=300.0, fault_ms=600.0)
    options = mix.options | {SILENCE_KEY: "200ms", ROLL_KEY: dice.pick(("1ms", "50ms"))}
    return replace(mix, pace=pace, session_ms=2_000, options=options)


def run_seed(seed: int, *, watch: Watch | None = None) -> SeedResult:
    """Runs one seed from start to verdict. Even seeds have one fault at a time; in every third of
    them, that fault is packet loss. Every third odd seed has real site files
    (simulator.worlds.site_seeds)."""
    if seed % 6 == 5:
        return site_seeds.run_seed(seed, watch=watch)
    dice = SimDice(f"machines seed {seed}")
    mix = (_with_all_faults if seed % 2 else _with_default_limits)(dice)
    world = SimWorld(f"machines world {seed}", disk_faults=mix.disk)
    if watch is not None:
        watch(world)
    kind = SeizingRun if seed % 2 else PacketLossRun if seed % 6 == 4 else OneFaultAtATime
    run = kind(world, mix, dice.fork("faults"))
    return run_scenario(
        seed, world, Scenario(mix.describe(), run.scenario, run.cluster.checker, run.counted)
    )
