"""Driver. Runs one seed: draws faults and limits, injects them into a cluster, repairs, and checks.

The faults are in simulator.cluster_faults. Further faults occur at random: slow delivery, with no
order between connections; split reads; connection resets; stalling syncs. Fencing either does
nothing (then the journal alone must keep the old active out) or kills. Limits are small and
unusual: those of segments, checkpoints, the batches of a tailer, the JournalNodes' edits cache, and
time-outs. Some seeds have three NameNodes, some an observer, and some a client of delegation
tokens. Some have an encryption zone, with a KMS that is slow and sometimes does not answer. Some
have six clients, flushes that wait for further writers, and standbys that hold retries. In some,
the journal's time-outs are long, and one JournalNode stays frozen until the cluster serves again
(Q7).

Corrupted bytes, and two disks that lose synced data, are not simulated. Nor is a correct answer
required if a call is retried at a NameNode that has restarted from an image that includes the call:
as in Hadoop, images do not contain answers.

Safety is checked during the run (simulator.checkers, simulator.election_checks, simulator.workload)
and at the end. Liveness means that after all repairs one NameNode becomes active, a new write
succeeds, the other NameNodes catch up, all free what was deleted, and only the controller of the
active one reports that it is active.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from hdfsd.failover.elector import ElectionState
from hdfsd.namenode.state.allowed_calls import HAState
from simulator import zone_client
from simulator.checkers import Violation, copies, differences, history, replayed
from simulator.cluster import INFO, JOURNAL_DIR, PAIR, Cluster, Layout
from simulator.cluster_faults import FAULTS, FORCED, LATER_FAULTS, ClusterFaults
from simulator.deletion_checks import unfinished_deletion
from simulator.election_checks import ElectionChecker
from simulator.nemesis import Pace
from simulator.operators import Operators
from simulator.ports.disk import DiskFaults
from simulator.ports.network import NetworkFaults
from simulator.ports.randomness import SimDice
from simulator.ports.world import Process, SimWorld
from simulator.seed_result import Scenario, SeedResult, Watch, run_scenario
from simulator.token_workload import TOKEN_OPTIONS, TokenClient
from simulator.unusual_numbers import unusual_numbers
from simulator.workload import AnyClient, Client, OperationCounts, first_write

LIVENESS_S = 30
"""The virtual time within which a repaired cluster must serve. The longest of a thousand seeds took
12 s in total."""
CHECK_S = 0.1
EXTRA_SEGMENTS = "dfs.namenode.max.extra.edits.segments.retained"
EXTRA_EDITS = "dfs.namenode.num.extra.edits.retained"
KEPT = {EXTRA_SEGMENTS: "10000", EXTRA_EDITS: "1000000"}
"""The settings that keep all edits in clusters of three NameNodes. Otherwise one NameNode may need
edits that were purged because the other two have them, and would have to be bootstrapped again, as
in Hadoop. With two NameNodes, the one that is behind has made no newer image."""
FENCING = "dfs.ha.fencing.methods"
FAULT_CHANCES = (0.08, 0.2, 0.4)
"""The probabilities with which each kind of fault occurs in a seed. A seed draws one of these
values: with few kinds of faults, the consequences of each can fully develop."""
WAITS_CHANCE = 0.15
FROZEN_CHANCE = 0.1
QUORUM_CALLS = (
    "start-segment",
    "prepare-recovery",
    "accept-recovery",
    "finalize-segment",
    "select-input-streams",
    "get-journal-state",
    "new-epoch",
    "write-txns",
)
LAYOUTS = (
    PAIR,
    PAIR,
    PAIR,
    Layout(voters=("nn1", "nn2", "nn3")),
    Layout(observers=("nn3",)),
)


@dataclass(frozen=True, slots=True)
class ClusterMix:
    """The random parameters of one seed."""

    pace: Pace
    layout: Layout
    clients: int
    pause_ms: float
    """The mean time between two operations of a client."""
    session_ms: int
    restart_ms: int
    network: NetworkFaults
    disk: DiskFaults
    options: dict[str, str] = field(default_factory=dict)
    snapshots: bool = False
    """Whether clients create snapshots of their directories."""
    tokens: bool = False
    """Whether a further client works with delegation tokens."""
    zones: bool = False
    """Whether one more client works in an encryption zone."""
    bursts: bool = False
    """Whether the clients begin their operations at the same moments."""
    frozen: str = ""
    """The JournalNode that freezes, and is not repaired with the other faults."""

    def describe(self) -> str:
        limits = ", ".join(f"{key.rpartition('dfs.')[2]}={v}" for key, v in self.options.items())
        return (
            f"{self.pace.describe()}; {', '.join(self.layout.voters)}"
            f"{' observed by ' if self.layout.observers else ''}{', '.join(self.layout.observers)};"
            f" {self.clients} clients{' with snapshots' if self.snapshots else ''};"
            f"{' bursts;' if self.bursts else ''}"
            f"{f' {self.frozen} freezes;' if self.frozen else ''}"
            f"{' tokens;' if self.tokens else ''}"
            f"{' an encryption zone;' if self.zones else ''}"
            f" resets {self.network.reset_mean_ms}, slow {self.network.slow_chance:.2f},"
            f" stalls {self.disk.stall_chance:.2f}; {limits}"
        )


def draw(dice: SimDice) -> ClusterMix:
    """Draws the parameters of a seed."""
    layout = dice.pick(LAYOUTS)
    return ClusterMix(
        pace=Pace(
            faults=_faults(dice),
            duration_ms=dice.pick((800, 1_500, 3_000)),
            gap_ms=dice.pick((60.0, 120.0, 250.0)),
            fault_ms=dice.pick((60.0, 250.0, 800.0)),
        ),
        layout=layout,
        clients=dice.pick((1, 1, 2)),
        pause_ms=dice.pick((20.0, 60.0, 200.0)),
        session_ms=dice.pick((300, 800)),
        restart_ms=dice.pick((30, 150, 500)),
        network=NetworkFaults(
            slow_chance=dice.pick((0.0, 0.01, 0.1)),
            slow_ms=(1.0, dice.pick((20.0, 300.0))),
            reset_mean_ms=dice.pick((None, None, 400.0, 2_000.0)),
            give_up_ms=dice.pick((300, 2_000)),
        ),
        disk=DiskFaults(stall_chance=dice.pick((0.0, 0.01, 0.05))),
        options=_limits(dice) | ({} if layout is PAIR else KEPT),
        snapshots=dice.pick((False, False, True)),
        tokens=dice.fork("tokens").chance(0.2),
        zones=dice.fork("zones").chance(0.2),
    )


def with_waits(mix: ClusterMix, dice: SimDice) -> ClusterMix:
    """Makes flushes wait for further writers, of which it adds enough, and standbys hold
    retries."""
    options = {
        "hdfsd.namenode.edits.gather.delay": dice.pick(("2", "2", "30")),
        "hdfsd.ha.standby.hold.timeout": dice.pick(("150", "2000", "2000")),
    }
    pause_ms = max(mix.pause_ms, 100.0)
    return replace(mix, clients=6, bursts=True, pause_ms=pause_ms, options=mix.options | options)


def with_frozen_journalnode(mix: ClusterMix, dice: SimDice) -> ClusterMix:
    """Freezes a JournalNode, and makes a time-out for it longer than the check of liveness."""
    options = {f"dfs.qjournal.{call}.timeout.ms": str(2000 * LIVENESS_S) for call in QUORUM_CALLS}
    return replace(mix, frozen=dice.pick(mix.layout.journalnodes), options=mix.options | options)


def _faults(dice: SimDice) -> tuple[str, ...]:
    chance, later = dice.pick(FAULT_CHANCES), dice.fork("later faults")
    return tuple(f for f in FAULTS if (later if f in LATER_FAULTS else dice).chance(chance))


def _limits(dice: SimDice) -> dict[str, str]:
    deadline = dice.pick((300, 800, 2_000))
    options = {
        f"dfs.qjournal.{call}.timeout.ms": str(deadline)
        for call in (*QUORUM_CALLS, "http.open", "http.read")
    }
    options |= {
        "dfs.edit.log.transfer.timeout": str(deadline),
        "dfs.image.transfer.timeout": str(deadline),
        "dfs.ha.tail-edits.period": dice.pick(("150ms", "400ms", "1s")),
        "dfs.ha.tail-edits.qjm.rpc.max-txns": dice.pick(("1", "3", "5000")),
        "dfs.ha.tail-edits.rolledits.timeout": "2s",
        "dfs.ha.log-roll.period": dice.pick(("250ms", "700ms", "-1")),
        "dfs.journalnode.edit-cache-size.bytes": dice.pick(("300", "2000", "1000000")),
        "dfs.namenode.checkpoint.check.period": dice.pick(("300ms", "900ms", "60s")),
        "dfs.namenode.checkpoint.txns": dice.pick(("3", "17", "1000")),
        EXTRA_SEGMENTS: dice.pick(("0", "10000", "10000")),
        EXTRA_EDITS: dice.pick(("0", "1000000", "1000000")),
        FENCING: dice.pick(("shell(true)", "shell(true)", "shell(kill)")),
        "ha.health-monitor.check-interval.ms": dice.pick(("150", "500")),
        "ha.health-monitor.connect-retry-interval.ms": "100",
        "ha.health-monitor.sleep-after-disconnect.ms": "100",
        "ha.health-monitor.rpc-timeout.ms": dice.pick(("400", "1500")),
        "ha.failover-controller.new-active.rpc-timeout.ms": dice.pick(("500", "8000")),
        "ha.failover-controller.graceful-fence.rpc-timeout.ms": dice.pick(("150", "600")),
        "dfs.namenode.redundancy.interval.seconds": "60s",
        "dfs.namenode.resource.check.interval": dice.pick(("150ms", "600ms")),
    }
    return options


def run_seed(seed: int, *, watch: Watch | None = None, waits: bool | None = None) -> SeedResult:
    """Runs one seed from start to verdict. `waits` says whether `with_waits` applies; by default
    the seed decides."""
    dice = SimDice(f"seed {seed}")
    mix, wait_dice = draw(dice.fork("mix")), dice.fork("waits")
    has_drawn_waits = wait_dice.chance(WAITS_CHANCE)
    if has_drawn_waits if waits is None else waits:
        mix = with_waits(mix, wait_dice)
    if (frozen_dice := dice.fork("frozen")).chance(FROZEN_CHANCE):
        mix = with_frozen_journalnode(mix, frozen_dice)
    numbers = unusual_numbers(mix.options, seed, dice.fork("numbers"))
    mix = replace(mix, options=mix.options | numbers)
    world = SimWorld(f"world {seed}", disk_faults=mix.disk)
    if watch is not None:
        watch(world)
    run = ClusterRun(world, mix, dice.fork("faults"))
    return run_scenario(
        seed, world, Scenario(mix.describe(), run.scenario, run.cluster.checker, run.counted)
    )


class ClusterRun:
    """One cluster with its clients, its operators and its faults."""

    def __init__(self, world: SimWorld, mix: ClusterMix, dice: SimDice) -> None:
        self.world = world
        self.mix = mix
        self.counts = OperationCounts()
        self.cluster = self._new_cluster()
        self.election_checker = ElectionChecker(
            self.cluster,
            forced=any(fault in FORCED for fault in mix.pace.faults),
            fencing_kills="kill" in mix.options[FENCING],
        )
        self._outside = world.add_machine("outside")
        self._obstacle = ""
        """Why the nodes do not agree yet."""
        self._operators = Operators(self.cluster)
        self.faults = ClusterFaults(
            self.cluster, mix.pace, dice, outside=self._outside, operators=self._operators
        )
        self._clients: list[AnyClient] = [
            Client(
                self.cluster,
                f"client{number}",
                self.counts,
                pause_ms=mix.pause_ms,
                snapshots=mix.snapshots,
                in_bursts=mix.bursts,
            )
            for number in range(mix.clients)
        ]
        if mix.tokens:
            self._clients.append(TokenClient(self.cluster, self.counts, pause_ms=mix.pause_ms))
        if mix.zones:
            kms = self.cluster.kms = zone_client.unreliable_kms(dice.fork("kms"))
            self._clients.append(zone_client.ZoneClient(self.cluster, kms, self.counts))

    def _new_cluster(self) -> Cluster:
        world, mix = self.world, self.mix
        return Cluster(
            world,
            mix.options | zone_client.OPTIONS | (TOKEN_OPTIONS if mix.tokens else {}),
            session_ms=mix.session_ms,
            restart_ms=mix.restart_ms,
            layout=mix.layout,
        )

    def counted(self) -> dict[str, int]:
        return {"faults": self.faults.fault_count, "operations": self.counts.known}

    async def scenario(self) -> None:
        """Runs the cluster under faults, repairs it and checks it. Raises Violation if an invariant
        did not hold."""
        loop, cluster = self.world.loop, self.cluster
        tasks = [loop.create_task(cluster.locks.watch())]
        try:
            tasks += cluster.supervise("journalnode")
            await asyncio.sleep(0.05)
            await cluster.format()
            tasks += cluster.supervise("namenode", "zkfc")
            self._outside.start("operators", self._operators.keep_roles)
            await self._must_serve("before any fault", "/before")
            processes = [self._outside.start(f"client{n}", c.run) for n, c in self._numbered()]
            freezing = loop.create_task(self._keep_frozen())
            tasks.append(freezing)
            await self._inject_and_repair()
            await self._must_serve("after healing", "/after")
            freezing.cancel()
            for client in self._clients:
                client.stop()
            for process in processes:
                await self._in_time("a client gets its answers", process.ended)
                if isinstance(process.outcome, BaseException):
                    raise process.outcome
            if self.mix.bursts:
                await self._must_serve_a_lone_writer()
            await self._in_time(
                "all agree", self._outside.start("observer", self._wait_for_agreement).ended
            )
            self._check_final_state()
        finally:
            for task in tasks:
                task.cancel()

    async def _inject_and_repair(self) -> None:
        checker = self.cluster.checker
        await self.faults.inject_faults(self.mix.network, lambda: bool(checker.violations))
        self.faults.repair_all()

    async def _keep_frozen(self) -> None:
        """Freezes the mix's JournalNode from the middle of the faults on, until it is cancelled."""
        if not self.mix.frozen:
            return
        await asyncio.sleep(self.mix.pace.duration_ms / 2000)
        node = self.cluster.nodes[f"{self.mix.frozen}/journalnode"]
        try:
            while True:  # Other faults restart or resume the process.
                if node.process is not None and node.process.running:
                    if not node.process.lane.paused:
                        node.process.pause()
                await asyncio.sleep(CHECK_S)
        finally:
            if node.process is not None:
                node.process.resume()

    def _members(self) -> Sequence[str]:
        """Returns the JournalNodes that must have the edits."""
        return self.mix.layout.journalnodes

    def _numbered(self) -> list[tuple[int, AnyClient]]:
        return list(enumerate(self._clients))

    # --- liveness ---

    async def _must_serve(self, when: str, path: str) -> None:
        process = self._outside.start(
            f"writer {path}", lambda process: first_write(self.cluster, process, path)
        )
        await self._in_time(f"a write succeeds {when}", process.ended)

    async def _must_serve_a_lone_writer(self) -> None:
        """Checks that a write does not wait forever for the writers of the burst before it."""
        await asyncio.gather(*(self._must_serve("in a burst", f"/burst{n}") for n in range(8)))
        await self._must_serve("after a burst", "/alone")

    async def _in_time(self, what: str, ended: asyncio.Future[None]) -> None:
        end_s = self.world.loop.time() + LIVENESS_S
        while not ended.done():
            await asyncio.wait([ended], timeout=0.5)
            if self.cluster.checker.violations:
                raise Violation("see above")
            if self.world.loop.time() > end_s:
                raise Violation(
                    f"liveness: {what}: not within {LIVENESS_S} s {self._obstacle}".rstrip()
                )

    async def _wait_for_agreement(self, process: Process) -> None:
        """Waits until all nodes have their intended state and the same transactions."""
        target: int | None = None
        while True:
            target = self._target() if target is None else target
            obstacle = self._disagreement(target)
            if not obstacle:
                obstacle = await self._rival_controllers(process) or self._disagreement(target)
            self._obstacle = f"({obstacle})"
            if not obstacle:
                return
            await asyncio.sleep(CHECK_S)

    def _target(self) -> int | None:
        """Returns the last durable txid of the active writer, or None if there is no such
        writer."""
        active = self._active_writer()
        committer = self.cluster.namenodes[active].lifecycle.committer if active else None
        return committer.durable_txid if committer is not None else None

    def _active_writer(self) -> str:
        """Returns the only active NameNode if it has the newest epoch, and otherwise ""."""
        actives = self.cluster.actives()
        addresses = [self.cluster.machines[name].host.ip for name in actives]
        return actives[0] if addresses == [self.cluster.checker.writer] else ""

    def _disagreement(self, target: int | None) -> str:
        """Describes the first node that is not in its intended state; "" if all are."""
        active = self._active_writer()
        if not active or target is None:
            return f"the active NameNodes are {self.cluster.actives()}"
        for name in self.mix.layout.namenodes:
            state = self.cluster.state_of(name)
            if state is None:
                return f"{name} is down"
            if name != active and state.applied_txid < target:
                return f"{name} is at {state.applied_txid}, not at {target}"
            if name in self.mix.layout.observers and state.ha_state is not HAState.OBSERVER:
                return f"{name} is {state.ha_state.value}"
            if obstacle := unfinished_deletion(state):
                return f"in {name}, {obstacle}"
        return ""

    async def _rival_controllers(self, process: Process) -> str:
        """Describes the states of all controllers, or returns "" if only the active writer's
        controller is active."""
        states = {
            name: await self._operators.election_of(process, name)
            for name in self.mix.layout.voters
        }
        active = [name for name, state in states.items() if state == ElectionState.ACTIVE.name]
        return "" if active == [self._active_writer()] else f"the controllers' states are {states}"

    def _check_final_state(self) -> None:
        """Checks the content of platters and namespaces at the end."""
        checker, cluster = self.cluster.checker, self.cluster
        if checker.violations:
            raise Violation("see above")
        platters = {name: checker.platters[name] for name in self._members()}
        found = history(
            copies(platters, JOURNAL_DIR),
            len(platters) // 2 + 1,
            purged="0" in (self.mix.options[EXTRA_SEGMENTS], self.mix.options[EXTRA_EDITS]),
        )
        namespaces = {}
        names: Sequence[str] = self.mix.layout.namenodes
        for name in names:
            state = cluster.state_of(name)
            assert state is not None
            namespaces[name] = state.namespace
        if found and found[0].first_txid == 1:
            layout_version = INFO.storage.layout_version
            namespaces["the journal"] = replayed(
                cluster.formatted_namespace(), found, layout_version
            )
        for name, namespace in namespaces.items():
            for client in self._clients:
                for lost in client.missing(namespace):
                    checker.report_violation("P1", f"in {name}: {lost}")
            difference = differences(namespaces[names[0]], namespace, f"{names[0]} / {name}")
            if difference:
                checker.report_violation("P4", difference)
        if checker.violations:
            raise Violation("see above")
