"""Driver. Runs one seed of the world `repeats`: trials of repeated calls, under faults.

The cluster and its checks are those of simulator.worlds.cluster_seeds, with two DataNodes, tokens
and a KMS. One client runs trials (simulator.repeats.trial) with stories in a drawn order
(simulator.repeats.stories). Besides the random faults, a trial has its own: one that interrupts the
first attempt, and a failover or a restart from a new image before the repetition. In some seeds the
clients hedge, and in some the standbys hold retries.

Calls that concern only one NameNode (wire.methods.Memory.LOCAL) cross no failover, and are left
out.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import replace
from itertools import cycle

from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.messages import client_namenode as pb
from simulator import zone_client
from simulator.blocks.client import BlockClient
from simulator.blocks.cluster import BlockCluster
from simulator.blocks.system import simulated_system
from simulator.cluster import Layout
from simulator.nemesis import Pace
from simulator.ports.disk import DiskFaults
from simulator.ports.key_provider import SimKeyProvider
from simulator.ports.randomness import SimDice
from simulator.ports.world import Process, SimWorld
from simulator.repeats.caller import Caller
from simulator.repeats.stories import MAY_FAIL, STORIES, WITH_BLOCKS
from simulator.repeats.trial import NoData, Trial
from simulator.seed_result import Scenario, SeedResult, Watch, run_scenario
from simulator.token_workload import TOKEN_OPTIONS
from simulator.workload import MODE
from simulator.worlds import cluster_seeds
from simulator.worlds.cluster_seeds import KEPT, ClusterMix, ClusterRun

DURATION_MS = 10_000
FAULTS = (
    *("kill namenode", "kill journalnode", "kill controller", "pause namenode", "cut off"),
    *("power of a namenode", "power of all journalnodes", "expire session", "ask for a failover"),
)
OPTIONS = {
    **KEPT,
    **TOKEN_OPTIONS,
    **zone_client.OPTIONS,
    "dfs.namenode.delegation.key.update-interval": "60000",
    "dfs.heartbeat.interval": "400ms",
    "dfs.namenode.lease-recheck-interval-ms": "300",
    "dfs.namenode.fs-limits.min-block-size": "512",
    "dfs.namenode.redundancy.considerLoad": "false",
    "dfs.namenode.redundancy.interval.seconds": "1s",
    "dfs.namenode.safemode.threshold-pct": "0",
    "dfs.namenode.accesstime.precision": "0",
    "dfs.storage.policy.satisfier.mode": "external",
}
ONE_JOURNAL = Layout(journalnodes=("jn1",))
SLOW_SYNCS = DiskFaults(sync_ms=(4.0, 6.0), stall_chance=0.0)
TEARS_CHANCE = 0.3
"""The share of seeds that aim at power cuts which keep only a part of a call's edits. They have one
JournalNode with slow syncs, and no other faults."""
UPGRADE, UPGRADE_CHANCE = "rollingUpgrade", 0.15
NAME_CHARS = (1, 250)
"""The lengths of a trial's name. A long edit is more often torn from its receipt."""


class RepeatRun(ClusterRun):
    """A cluster whose only client runs trials."""

    cluster: BlockCluster

    def __init__(
        self, world: SimWorld, mix: ClusterMix, dice: SimDice, methods: Sequence[str]
    ) -> None:
        self._methods = list(methods)
        super().__init__(world, mix, dice)
        self.cluster.kms = SimKeyProvider(zone_client.KEY)
        self.cluster.on_image = None  # The check of F4 would count the images that trials request.
        self._dice = dice.fork("trials")
        self._dice.shuffle(self._methods)
        self._trials: Counter[str] = Counter()
        self._tears = mix.layout is ONE_JOURNAL
        self._is_over = False
        self._process: Process
        self._clients = [self]

    def _new_cluster(self) -> BlockCluster:
        mix = self.mix
        return BlockCluster(
            self.world,
            mix.options,
            datanodes=0 if UPGRADE in self._methods else 2,
            restart_ms=mix.restart_ms,
            session_ms=mix.session_ms,
            layout=mix.layout,
        )

    def counted(self) -> dict[str, int]:
        return {"faults": self.faults.fault_count, **self._trials}

    async def scenario(self) -> None:
        tasks = self.cluster.supervise("datanode")
        try:
            await super().scenario()
        finally:
            for task in tasks:
                task.cancel()

    # --- the client ---

    async def run(self, process: Process) -> None:
        self._process, dice, cluster = process, self._dice, self.cluster
        caller = Caller(cluster, process, hedges=dice.chance(0.5))
        rival, writer = Caller(cluster, process, hedges=False), BlockClient(cluster, process)
        for number, method in enumerate(cycle(self._methods)):
            if self._is_over:
                break
            name = "x" * dice.pick(NAME_CHARS)
            trial = Trial(number, method, f"/{number}/{name}", caller, rival, writer, self, dice)
            self.world.loop.note(f"trial {number}: {method}")
            try:
                await trial.ask("mkdirs", src=trial.directory, masked=MODE, createParent=True)
                await STORIES[method](trial)
                await trial.repeat(may_fail=method in MAY_FAIL)
            except NoData:
                method = "trials without data"
            self._trials[method] += 1
        await caller.close()

    def stop(self) -> None:
        self._is_over = True

    def missing(self, namespace: Namespace) -> list[str]:
        """Returns nothing, because each trial has checked its own changes."""
        return []

    # --- the faults of trials ---

    def interrupt(self) -> None:
        def cut_power() -> None:
            self.faults.injectors["power of all journalnodes"]()
            self._kill(self.cluster.actives())

        def lose_active() -> None:
            for name in self.cluster.actives():
                self.faults.interrupt(name)

        fault = cut_power if self._tears else self._dice.pick((cut_power, lose_active))
        self._later(self._dice.between(0.0005, 0.004), fault)

    async def disturb(self) -> None:
        if self._tears:
            return
        cluster = self.cluster
        kind = self._dice.pick(("nothing", "failover", "failover", "restart"))
        self.world.loop.note(f"before the repetition: {kind}")
        if kind == "restart":
            for name in cluster.layout.namenodes:
                await cluster.call(
                    self._process, name, "saveNamespace", pb.SaveNamespaceRequestProto()
                )
            self._later(0.0, lambda: self._kill(cluster.layout.namenodes))
        elif kind == "failover":
            for name in cluster.actives():
                self.faults.interrupt(name)
        await asyncio.sleep(self._dice.pick((0.001, 0.001, 1.0)))

    def _later(self, delay_s: float, fault: Callable[[], None]) -> None:
        loop = self.world.loop
        loop.call_later(delay_s, fault, context=loop.world.context)

    def _kill(self, names: Sequence[str]) -> None:
        for name in names:
            if (process := self.cluster.nodes[f"{name}/namenode"].process) is not None:
                process.kill()


def _methods(dice: SimDice) -> list[str]:
    """Draws the stories of a seed. A DataNode's part in a rolling upgrade is not simulated, so the
    seeds with that story have no DataNodes."""
    if dice.chance(UPGRADE_CHANCE):
        return [method for method in STORIES if method not in WITH_BLOCKS] + [UPGRADE] * 10
    return [method for method in STORIES if method != UPGRADE]


def run_seed(
    seed: int, *, watch: Watch | None = None, only: Sequence[str] = (), tears: bool = False
) -> SeedResult:
    """Runs one seed from start to verdict, with the stories of the methods in `only` if there are
    any. `tears` chooses the seeds of TEARS_CHANCE."""
    dice = SimDice(f"repeats seed {seed}")
    mix = cluster_seeds.draw(dice.fork("mix"))
    faults = tuple(fault for fault in FAULTS if dice.chance(0.2))
    hold = {"hdfsd.ha.standby.hold.timeout": dice.pick(("0", "1500", "1500"))}
    mix = replace(
        mix,
        pace=Pace(faults, DURATION_MS, gap_ms=1_500.0, fault_ms=250.0),
        clients=0,
        tokens=False,
        zones=False,
        options=mix.options | OPTIONS | hold,
    )
    if dice.chance(TEARS_CHANCE) or tears:
        mix = replace(mix, pace=replace(mix.pace, faults=()), layout=ONE_JOURNAL, disk=SLOW_SYNCS)
    world = SimWorld(f"repeats world {seed}", disk_faults=mix.disk)
    if watch is not None:
        watch(world)
    run = RepeatRun(world, mix, dice.fork("faults"), only or _methods(dice))
    with simulated_system():
        return run_scenario(
            seed, world, Scenario(mix.describe(), run.scenario, run.cluster.checker, run.counted)
        )
