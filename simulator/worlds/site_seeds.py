"""Driver. Seeds of the world `machines` that run the unchanged settings of `hdfsd init`, or as
often the minimal ones of Hadoop's guide to high availability.

The servers' machines have DataNodes with blocks, so that a restarted NameNode is in safe mode, and
each of them has a client. A fault lasts just longer than one of the time-outs, and the next fault
may follow before the cluster has recovered. The lock service has a machine of its own.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from enum import Enum
from itertools import product

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.locks import SILENCE_KEY
from hdfsd.client.file_writer import FileWriter
from hdfsd.failover.takeover.cut_rule import REST_MS
from hdfsd.tools.deploy.site_plan import SitePlan, place, settings_of
from simulator.blocks.client import BlockClient
from simulator.blocks.cluster import BlockCluster
from simulator.blocks.system import simulated_system
from simulator.checkers import Violation
from simulator.cluster import NAMESERVICE, Cluster, Layout, base_options
from simulator.minimal_site import without_tuning
from simulator.nemesis import Pace
from simulator.ports.disk import DiskFaults
from simulator.ports.network import NetworkFaults
from simulator.ports.randomness import SimDice
from simulator.ports.world import Process, SimWorld
from simulator.seed_result import Scenario, SeedResult, Watch, run_scenario
from simulator.workload import Client
from simulator.worlds.cluster_seeds import KEPT, ClusterMix, ClusterRun

SERVERS = ("nn1", "nn2", "jn3")
TOGETHER, APART = Layout(journalnodes=SERVERS), Layout()
"""The default placement, and that of `--journalnodes`. The simulated network cuts whole machines
apart, so only the second can cut a NameNode from nothing but the JournalNodes."""
SESSION_KEY = "ha.zookeeper.session-timeout.ms"
TIMEOUT_KEYS = (
    SILENCE_KEY,
    SESSION_KEY,
    "ipc.client.connect.timeout",
    "ipc.client.rpc-timeout.ms",
    "hdfsd.ha.standby.hold.timeout",
    "dfs.heartbeat.interval",
    "ha.failover-controller.graceful-fence.rpc-timeout.ms",
    "dfs.qjournal.write-txns.timeout.ms",
)
RESTART_MS = 2_000
"""RestartSec of the systemd unit."""
CUT_OFF_S = 3.0
"""The promised time until writes go on if the active NameNode is cut from the JournalNodes."""
RECOVERY_S = 15.0
"""The time within which writes go on after a fault, even if both NameNodes have to restart."""
CALM_S = 12.0
"""The time after a successful write from which all daemons count as recovered."""
FILES, BLOCK_BYTES = 3, 1 << 20


class Fault(Enum):
    ACTIVE_AWAY = "the active's machine is off the network"
    STANDBY_AWAY = "the standby's machine is off the network"
    ACTIVE_STALLS = "the active's machine stalls"
    ACTIVE_KILLED = "the active NameNode is killed"
    STANDBY_KILLED = "the standby NameNode is killed"
    ACTIVE_CUT = "the active is cut from the JournalNodes"
    BOTH_CUT = "both NameNodes are cut from the JournalNodes"
    JOURNALS_STALL = "the disks of the JournalNodes stall"


NO_TAKEOVER = (Fault.STANDBY_AWAY, Fault.ACTIVE_STALLS, Fault.BOTH_CUT, Fault.JOURNALS_STALL)
"""The faults for which no lock may be seized."""


@dataclass(frozen=True, slots=True)
class Episode:
    fault: Fault
    seconds: float
    after_s: float = CALM_S
    """The time between the first write after the previous fault and this fault."""

    def __str__(self) -> str:
        return f"after {self.after_s:.1f} s {self.fault.value} for {self.seconds:.1f} s"


def site_options(layout: Layout, *, is_minimal: bool) -> dict[str, str]:
    """Returns the settings of `hdfsd init` or the minimal ones without their paths, and the
    defaults of the keys that the simulator's checks read."""
    placement = place(SERVERS, journalnodes=layout.journalnodes)
    written = settings_of(SitePlan(placement=placement, name=NAMESERVICE))
    written = without_tuning(written) if is_minimal else written
    conf = Configuration.parse([], written)
    keys = (*written, *KEPT, "dfs.namenode.checkpoint.txns")
    paths = ("dfs.namenode.name.dir", "dfs.journalnode.edits.dir", "dfs.datanode.data.dir")
    return {key: str(conf.get(key)) for key in keys if key not in (*paths, "dfs.hosts.exclude")}


def draws_minimal(dice: SimDice) -> bool:
    return dice.fork("site files").chance(0.5)


class SiteRun(ClusterRun):
    """A cluster with real site files that goes through a list of episodes."""

    cluster: BlockCluster

    def __init__(
        self, world: SimWorld, mix: ClusterMix, dice: SimDice, episodes: Sequence[Episode]
    ) -> None:
        super().__init__(world, mix, dice)
        self._episodes = episodes
        self._seizures = 0
        self._cut_takeovers_s: dict[str, float] = {}
        """The time at which each NameNode last replaced one that was cut from the JournalNodes."""
        self.cluster.locks.on_seizure = self._seizing

    def _new_cluster(self) -> Cluster:
        return InitCluster(
            self.world,
            self.mix.options,
            datanodes=SERVERS,
            restart_ms=self.mix.restart_ms,
            session_ms=self.mix.session_ms,
            layout=self.mix.layout,
            scan_period_ms=3_600_000,
        )

    def counted(self) -> dict[str, int]:
        return super().counted() | {"seized": self._seizures}

    def _seizing(self) -> None:
        self._seizures += 1
        self.world.loop.call_soon(self._check_new_holder)

    def _check_new_holder(self) -> None:
        name = self.cluster.locks.holding_machine or ""
        state = self.cluster.state_of(name)
        if state is not None and state.blocks.safe_mode.active:
            self.cluster.checker.report_violation("F7", f"{name} has seized the lock in safe mode")

    async def scenario(self) -> None:
        supervisors = self.cluster.supervise("datanode")
        try:
            await super().scenario()
        finally:
            for task in supervisors:
                task.cancel()

    async def _inject_and_repair(self) -> None:
        await asyncio.sleep(4)  # The DataNodes register.
        await self._finish(self._outside.start("files", self._write_files))
        clients = [Client(self.cluster, f"on-{n}", self.counts, pause_ms=1_000) for n in SERVERS]
        self._clients += clients
        machines = (self.cluster.machines[name] for name in SERVERS)
        processes = [m.start("client", c.run) for m, c in zip(machines, clients, strict=True)]
        for number, episode in enumerate(self._episodes):
            await asyncio.sleep(episode.after_s if number else 0)
            await self._go_through(episode)
        for client, process in zip(clients, processes, strict=True):
            client.stop()
            await self._finish(process)

    async def _finish(self, process: Process) -> None:
        await self._in_time(f"{process.name} ends", process.ended)
        if isinstance(process.outcome, BaseException):
            raise process.outcome

    async def _write_files(self, process: Process) -> None:
        client = BlockClient(self.cluster, process)
        for number in range(FILES):
            await asyncio.to_thread(_write_file, client, f"/file{number}")

    async def _go_through(self, episode: Episode) -> None:
        self.world.loop.note(f"fault: {episode}")
        self.faults.fault_count += 1
        active = self.world.name_of(self.cluster.checker.writer or "")
        (standby,) = set(self.mix.layout.voters) - {active}
        began_s, seizures = self.world.loop.time(), self._seizures
        is_calm, is_cut = episode.after_s >= CALM_S, episode.fault is Fault.ACTIVE_CUT
        is_cut_only = is_cut and self.mix.layout is APART
        rest_end_s = self._cut_takeovers_s.get(standby, -REST_MS) + REST_MS / 1000
        repair = self._inject(episode, active, standby)
        if is_cut and is_calm and episode.seconds > CUT_OFF_S and began_s > rest_end_s + CUT_OFF_S:
            await self._expect_write(f"while {episode.fault.value}", CUT_OFF_S)
            await asyncio.sleep(began_s + CUT_OFF_S - self.world.loop.time())
            self._check_clients_are_released(active)
        await asyncio.sleep(began_s + episode.seconds - self.world.loop.time())
        if is_cut_only and self._seizures > seizures:
            if self.world.loop.time() < rest_end_s:
                raise Violation(f"F7: the active role has returned to {standby} without a rest")
            self._cut_takeovers_s[standby] = self.cluster.locks.held_since_s
        repair()
        await self._expect_write(f"after {episode.fault.value}", RECOVERY_S)
        if is_calm and episode.fault in NO_TAKEOVER and self._seizures > seizures:
            raise Violation(f"F7: the lock was seized because {episode.fault.value}")

    def _check_clients_are_released(self, replaced: str) -> None:
        """Checks that the replaced NameNode holds no replies, if it can reach its successor."""
        if self.mix.layout is APART and self.cluster.state_of(replaced) is not None:
            if self.cluster.namenodes[replaced].lifecycle.committer is not None:
                raise Violation(f"P16: {replaced} was replaced, but keeps its clients waiting")

    async def _expect_write(self, when: str, limit_s: float) -> None:
        try:
            async with asyncio.timeout(limit_s):
                await self._must_serve(when, f"/at{self.world.loop.time():.3f}")
        except TimeoutError:
            raise Violation(f"P16: no write has succeeded in {limit_s} s {when}") from None

    def _inject(self, episode: Episode, active: str, standby: str) -> Callable[[], None]:
        """Starts a fault, and returns its repair."""
        journals, fault = self.mix.layout.journalnodes, episode.fault
        victim = standby if fault in (Fault.STANDBY_AWAY, Fault.STANDBY_KILLED) else active
        match fault:
            case Fault.ACTIVE_AWAY | Fault.STANDBY_AWAY:
                return self._cut(victim, (*self.cluster.machines, "zk", "outside"))
            case Fault.ACTIVE_CUT:
                return self._cut(active, journals)
            case Fault.BOTH_CUT:
                # The writer's paths return later, as after TCP's back-off.
                first, last = self._cut(standby, journals), self._cut(active, journals)
                delay_s = 2 if self.mix.layout is APART else 0
                return _all(first, lambda: self.world.loop.call_later(delay_s, last))
            case Fault.JOURNALS_STALL:
                millis = 1000 * episode.seconds
                self._set_disks(journals, DiskFaults(sync_ms=(millis, millis)))
                return lambda: self._set_disks(journals, self.mix.disk)
            case Fault.ACTIVE_STALLS:
                processes = [node.process for node in self.cluster.nodes_of(active) if node.process]
                for process in processes:
                    process.pause()
                return _all(*(process.resume for process in processes))
            case Fault.ACTIVE_KILLED | Fault.STANDBY_KILLED:
                node = self.cluster.nodes[f"{victim}/namenode"]
                node.may_run.clear()
                if node.process is not None:
                    node.process.kill()
                return node.may_run.set

    def _cut(self, name: str, peers: Sequence[str]) -> Callable[[], None]:
        paths = (*product([name], peers), *product(peers, [name]))
        return self.faults.cut_paths((near, far) for near, far in paths if near != far)

    def _set_disks(self, names: Iterable[str], faults: DiskFaults) -> None:
        for name in names:
            self.cluster.machines[name].platter.faults = faults


class InitCluster(BlockCluster):
    @staticmethod
    def _base_options(layout: Layout) -> dict[str, str]:
        """Keeps the simulator's directories, and none of its limits."""
        return {key: value for key, value in base_options(layout).items() if key.endswith(".dir")}


def _all(*actions: Callable[[], object]) -> Callable[[], None]:
    def run() -> None:
        for action in actions:
            action()

    return run


def _write_file(client: BlockClient, path: str) -> None:
    file = client.create(path, replication=len(SERVERS), block_bytes=BLOCK_BYTES)
    writer = FileWriter(client.namenode, client.datanodes(), file)
    writer.write(b"data")
    writer.complete()


def _draw(dice: SimDice, conf: Configuration) -> list[Episode]:
    """Draws three episodes. Half of the faults take the active's machine off the network."""
    return [
        Episode(
            Fault.ACTIVE_AWAY if dice.chance(0.4) else dice.pick(list(Fault)),
            conf.get_duration_ms(dice.pick(TIMEOUT_KEYS)) / 1000 + 0.1 + 0.5 * dice.fraction(),
            after_s,
        )
        for after_s in (CALM_S, 6 * dice.fraction(), dice.pick((6 * dice.fraction(), CALM_S)))
    ]


def run_seed(
    seed: int, *, watch: Watch | None = None, episodes: Sequence[Episode] = ()
) -> SeedResult:
    """Runs one seed from start to verdict. Given `episodes` run with separate JournalNodes."""
    dice = SimDice(f"site seed {seed}")
    layout = APART if episodes else dice.pick((TOGETHER, APART))
    is_minimal = not episodes and draws_minimal(dice)
    options = site_options(layout, is_minimal=is_minimal)
    conf = Configuration.parse([], site_options(layout, is_minimal=False))
    episodes = episodes or _draw(dice.fork("episodes"), conf)
    mix = ClusterMix(
        pace=Pace(faults=(), duration_ms=0, gap_ms=0, fault_ms=0),
        layout=layout,
        clients=0,
        pause_ms=0,
        session_ms=conf.get_duration_ms(SESSION_KEY),
        restart_ms=RESTART_MS,
        network=NetworkFaults(),
        disk=DiskFaults(stall_chance=0.0),
        options=options,
    )
    world = SimWorld(f"site world {seed}", disk_faults=mix.disk)
    world.fabric.backs_off = True
    if watch is not None:
        watch(world)
    run = SiteRun(world, mix, dice.fork("faults"), episodes)
    site = (
        f"{'minimal' if is_minimal else 'init'} with journals on {', '.join(layout.journalnodes)}"
    )
    text = "; ".join((site, *map(str, episodes)))
    with simulated_system():
        return run_scenario(
            seed, world, Scenario(text, run.scenario, run.cluster.checker, run.counted)
        )
