"""Driver. Runs one seed of a cluster at whose addresses strangers turn up (Q11).

The cluster, its clients and its checks are those of simulator.worlds.cluster_seeds. Beside it run
another cluster with the same nameservice, and the JournalNodes from which its own edits were moved
away. Again and again, one machine is switched off, and its name leads to a machine of those two.
While that lasts, daemons are restarted. The cluster must go on writing, and neither cluster may
notice the other's epochs or requests.
"""

from __future__ import annotations

import asyncio
from dataclasses import replace
from functools import partial

from hdfsd.base.ids import Epoch, NamespaceInfo
from hdfsd.journal.node import layout
from hdfsd.journal.quorum.journal import QuorumJournal
from hdfsd.namenode.edits.shared_journal import open_journal
from simulator.checkers import Violation
from simulator.cluster import INFO, JOURNAL_DIR, PAIR, USER, Cluster, Layout
from simulator.nemesis import Pace
from simulator.ports.disk import DiskFaults
from simulator.ports.network import NetworkFaults
from simulator.ports.randomness import SimDice
from simulator.ports.world import Process, SimWorld
from simulator.seed_result import Scenario, SeedResult, Watch, run_scenario
from simulator.workload import first_write
from simulator.worlds import cluster_seeds
from simulator.worlds.cluster_seeds import KEPT, ClusterMix, ClusterRun
from simulator.worlds.dns_seeds import PATIENT

OTHER = Layout(voters=("xn1", "xn2"), journalnodes=("xj1", "xj2", "xj3"))
FORMER = Layout(voters=("fn1", "fn2"), journalnodes=("fj1", "fj2", "fj3"))
VISITS = 3
SYNC = {"dfs.journalnode.enable.sync": "true", "dfs.journalnode.sync.interval": "400"}
HIGH_EPOCH = Epoch(1000)
"""An epoch that the cluster never reaches by itself. The strangers may have had it."""


class _OtherCluster(Cluster):
    lock_machine = "xzk"
    info = NamespaceInfo(
        replace(INFO.storage, namespace_id=8, ctime_ms=INFO.storage.ctime_ms - 1), "BP-other"
    )


class _FormerJournal(Cluster):
    lock_machine = "fzk"


class StrangerRun(ClusterRun):
    """A cluster with two neighbours."""

    def __init__(self, world: SimWorld, mix: ClusterMix, dice: SimDice) -> None:
        super().__init__(world, mix, dice)
        self._dice = dice.fork("strangers")
        options = SYNC | {"dfs.ha.log-roll.period": "-1"}
        self._other, self._former = (
            kind(world, options, session_ms=10_000, restart_ms=mix.restart_ms, layout=its_layout)
            for kind, its_layout in ((_OtherCluster, OTHER), (_FormerJournal, FORMER))
        )
        self._tasks: list[asyncio.Task[None]] = []

    async def _inject_and_repair(self) -> None:
        try:
            await self._start_neighbours()
            untouched = self._state_of_other()
            for number in range(VISITS):
                await self._visit(number)
                if (found := self._state_of_other()) != untouched:
                    raise Violation(f"Q11: the other cluster went from {untouched} to {found}")
                if _highest_promise(self.cluster) > HIGH_EPOCH:
                    raise Violation("Q11: the cluster has adopted the epoch of a stranger")
        finally:
            for task in self._tasks:
                task.cancel()

    async def _start_neighbours(self) -> None:
        other = self._other
        self._tasks.append(self.world.loop.create_task(other.locks.watch()))
        for cluster in (other, self._former):
            self._tasks += cluster.supervise("journalnode")
            await asyncio.sleep(0.05)
            await cluster.format()
            machine = cluster.machines[cluster.layout.voters[0]]
            await self._run(machine.start("past", partial(self._use_epochs, cluster)))
        self._tasks += other.supervise("namenode", "zkfc")
        await self._run(self._outside.start("other", lambda p: first_write(other, p, "/other")))

    async def _run(self, process: Process) -> None:
        await self._in_time(f"{process.lane.name} ends", process.ended)
        if isinstance(process.outcome, BaseException):
            raise process.outcome

    async def _use_epochs(self, cluster: Cluster, process: Process) -> None:
        journal = open_journal(cluster.settings_of(process), cluster.info, process, USER)
        assert isinstance(journal, QuorumJournal)
        if self._dice.chance(0.7):
            await journal.continue_epochs(HIGH_EPOCH)
        await journal.recover()
        if cluster is self._former:
            await journal.mark_moved("")
            await asyncio.sleep(0.05)  # The mark reaches the slowest JournalNode too.
        await journal.close()

    def _state_of_other(self) -> tuple[list[str], int]:
        return self._other.actives(), _highest_promise(self._other)

    async def _visit(self, number: int) -> None:
        """Lets a stranger have the name of one machine for a while."""
        dice, cluster, own = self._dice, self.cluster, self.mix.layout
        name = dice.pick(dice.pick((own.journalnodes, own.journalnodes, own.voters)))
        journalnodes = OTHER.journalnodes + FORMER.journalnodes
        stranger = dice.pick(OTHER.voters if name in own.voters else journalnodes)
        cluster.power_off(name)
        repairs = [
            self.world.fabric.keep_old_address(machine, name, stranger, is_confirmed=True)
            for machine in cluster.machines
        ]
        await self._must_serve(f"while {stranger} is {name}", f"/visit{number}")
        for again in range(2):
            node = dice.pick([node for node in cluster.nodes.values() if node.running])
            assert node.process is not None
            node.process.kill()
            await asyncio.sleep(dice.between(0.1, 1.0))
            await self._must_serve(f"while {stranger} is {name}", f"/visit{number}-{again}")
        self.faults.fault_count += 1
        for repair in repairs:
            repair()
        cluster.power_on(name)
        await asyncio.sleep(1)


def _highest_promise(cluster: Cluster) -> int:
    path = f"{JOURNAL_DIR}/{layout.LAST_PROMISED_EPOCH}"
    return max(int(one.durable(path) or 0) for one in cluster.checker.platters.values())


def run_seed(seed: int, *, watch: Watch | None = None) -> SeedResult:
    """Runs one seed from start to verdict."""
    dice = SimDice(f"stranger seed {seed}")
    mix = cluster_seeds.draw(dice.fork("mix"))
    mix = replace(
        mix,
        pace=Pace((), duration_ms=0, gap_ms=0.0, fault_ms=0.0),
        layout=PAIR,
        network=NetworkFaults(),
        disk=DiskFaults(),
        options=mix.options | KEPT | PATIENT | SYNC,
        clients=1,
        frozen="",
        tokens=False,
        zones=False,
    )
    world = SimWorld(f"stranger world {seed}", disk_faults=mix.disk)
    if watch is not None:
        watch(world)
    run = StrangerRun(world, mix, dice.fork("faults"))
    return run_scenario(
        seed, world, Scenario(mix.describe(), run.scenario, run.cluster.checker, run.counted)
    )
