"""Driver. Seeds of the world `machines`: takeovers from a lost machine, before its session ends.

Half of the seeds have the default time-outs, and JournalNodes on the machines of the NameNodes.
They run one fault after another, each with the number of failovers that it must cause (F7). The
other half are seeds of sim.cluster_seeds in which the silence is far shorter than the session, so
that locks are seized in the middle of all other faults.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Sequence
from dataclasses import replace
from itertools import permutations

from hdfsd.config.configuration import Configuration
from hdfsd.config.settings.locks import SILENCE_KEY
from hdfsd.sim import cluster_seeds
from hdfsd.sim.checkers import Violation
from hdfsd.sim.cluster import Layout
from hdfsd.sim.cluster_seeds import KEPT, ClusterMix, ClusterRun
from hdfsd.sim.nemesis import Pace
from hdfsd.sim.ports.disk import DiskFaults
from hdfsd.sim.ports.network import NetworkFaults
from hdfsd.sim.ports.randomness import SimDice
from hdfsd.sim.ports.world import SimWorld
from hdfsd.sim.seed_result import Scenario, SeedResult, Watch, run_scenario

TAKEOVER_S = 1.5
"""The promised time from the loss of a machine until another NameNode is active."""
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
            self._flap: (0, 1),
            self._lose_another_machine: (0,),
            self._stall: (0,),
            self._slow_down_disk: (0,),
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

    async def _expect_takeover(self, old: str) -> None:
        """Waits for the new active NameNode. The old one must not answer reads by then (P2)."""
        cluster, end_s = self.cluster, self.world.loop.time() + TAKEOVER_S
        while self._writer_and_active() in ("", old):
            if self.world.loop.time() > end_s:
                raise Violation(f"P16: no NameNode has replaced {old} in {TAKEOVER_S} s")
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
    """Runs one seed from start to verdict. Even seeds have one fault at a time."""
    dice = SimDice(f"machines seed {seed}")
    mix = (_with_all_faults if seed % 2 else _with_default_limits)(dice)
    world = SimWorld(f"machines world {seed}", disk_faults=mix.disk)
    if watch is not None:
        watch(world)
    run = (SeizingRun if seed % 2 else OneFaultAtATime)(world, mix, dice.fork("faults"))
    return run_scenario(
        seed, world, Scenario(mix.describe(), run.scenario, run.cluster.checker, run.counted)
    )
