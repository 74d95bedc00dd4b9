"""Driver. Runs one seed of the world of blocks: DataNodes, writers and readers under faults.

The faults are in simulator.blocks.faults, the clients in simulator.blocks.workload, and the checks
in simulator.blocks.file_model and simulator.blocks.checks. After all faults are repaired, every
recovery and decommission must end without a further request, every block must have its replicas,
nothing may be left of deleted files, and every file is read.

Each seed draws the following features, and the constants named `..._CHANCE` give their shares:

- block tokens whose keys last seconds, and readers that also try forged tokens;
- racks, storage types and a mover (simulator.blocks.hardware, simulator.blocks.mover), with which
  every block
  must also return to its racks and types;
- erasure coding of all files (simulator.blocks.striped_writer, simulator.blocks.group_checks);
- disks that hang or fail in one place;
- no sync on close and no second replica; with the defaults, every closed file must survive all
  power failures;
- writers that delete open files, and a client that deletes whole trees
  (simulator.blocks.tree_deleter);
- NameNodes that suspect silent DataNodes (simulator.blocks.suspicion_checks);
- clients that leave silent servers before their time-outs.

A few seeds have a backlog of repairs instead (simulator.blocks.backlog). Hard links are not
simulated, and therefore neither are upgrades.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, replace

from hdfsd.base.config.second_replica import SECOND_REPLICA_KEY
from hdfsd.base.config.site_defaults import SYNC_ON_CLOSE_KEY
from hdfsd.namenode.blocks.manager_parts.lifecycle import DROPPED_DELETIONS_MS
from hdfsd.namenode.blocks.repair.removals import WRITER_GRACE_MS
from hdfsd.protocol.erasure.layout import Layout
from simulator.blocks import suspicion_checks
from simulator.blocks.backlog import BACKLOG, BacklogRun
from simulator.blocks.checks import BlockChecker
from simulator.blocks.client import BlockClient
from simulator.blocks.cluster import BlockCluster
from simulator.blocks.faults import (
    DESTRUCTIVE,
    DISK_FAULTS,
    FAULTS,
    KILL_RACK,
    ROLLING_RESTART,
    ROLLING_STOP,
    SPOIL_UNIT,
    BlockFaults,
)
from simulator.blocks.group_checks import GroupChecker
from simulator.blocks.hardware import DATANODES, Hardware, draw_hardware
from simulator.blocks.mover import Mover
from simulator.blocks.striped_writer import CELL_BYTES, StripedWriter
from simulator.blocks.system import simulated_system
from simulator.blocks.tree_deleter import delete_trees
from simulator.blocks.workload import Workload, Writer, keep_reading
from simulator.checkers import Violation
from simulator.nemesis import Pace
from simulator.ports.network import NetworkFaults
from simulator.ports.randomness import SimDice
from simulator.ports.world import Process, SimWorld
from simulator.seed_result import Scenario, SeedResult, Watch, run_scenario
from simulator.unusual_numbers import unusual_numbers

LIVENESS_S = (DROPPED_DELETIONS_MS + WRITER_GRACE_MS) // 1000 + 30
"""Virtual time within which a repaired cluster must have finished its work. After a failover, an
unfinished replica of a deleted block may go through both of these waits, one after the other."""
CHECK_S = 0.1
PROBES_CHANCE = 0.3
"""The share of seeds whose clients leave silent DataNodes and NameNodes before their time-outs."""
TOKENS_CHANCE = 0.3
RACKS_CHANCE = 0.4
GROUP_RACKS_CHANCE = 0.7
OPEN_DELETIONS_CHANCE = 0.4
TREES_CHANCE = 0.25
BAD_DISKS_CHANCE = 0.3
UNPROTECTED_CHANCE = 0.5
UNPROTECTED = {SYNC_ON_CLOSE_KEY: "false", SECOND_REPLICA_KEY: "false"}
"""The settings of a site that prefers Hadoop's behaviour to hdfsd's defaults."""
SAFE_MODE_THRESHOLD = "dfs.namenode.safemode.threshold-pct"
CALM_CHANCE = 0.08
CALM = ((ROLLING_RESTART,), (ROLLING_STOP,))
"""If one of these is the only fault, writers must not fail either."""
STRIPED_CHANCE = 0.2
SUSPICION_CHANCE = 0.4
BACKLOG_CHANCE = 0.02
RARE_SCANS = {"dfs.datanode.directoryscan.interval": "21600"}
REPEATED_DELETIONS = {"dfs.namenode.excess.redundancy.timeout-sec": "1"}
LAYOUTS = (
    Layout("xor", 2, 1, CELL_BYTES),
    Layout("rs", 2, 2, CELL_BYTES),
    Layout("rs", 3, 2, CELL_BYTES),
    Layout("rs-legacy", 2, 2, CELL_BYTES),
)
DURING_RECONSTRUCTION = ("fail over", "kill the active", "decommission", "maintenance")
"""The faults that are more frequent in seeds with erasure-coded files."""
OPTIONS = {
    "dfs.heartbeat.interval": "400ms",
    "dfs.namenode.heartbeat.recheck-interval": "500",
    "dfs.namenode.stale.datanode.interval": "1500",
    "dfs.namenode.redundancy.interval.seconds": "200ms",
    "dfs.namenode.redundancy.considerLoad": "false",
    "dfs.namenode.reconstruction.pending.timeout-sec": "2",
    "dfs.namenode.decommission.interval": "300ms",
    "dfs.namenode.lease-recheck-interval-ms": "300",
    "dfs.namenode.fs-limits.min-block-size": "512",
    "dfs.namenode.accesstime.precision": "0",
    "dfs.client-write-packet-size": "1100",
    "dfs.client.socket-timeout": "3000",
    "dfs.client.datanode-restart.timeout": "5",
    "dfs.client.retry.window.base": "100",
    "dfs.client.retry.interval-ms.get-last-block-length": "100",
    "dfs.client.block.write.locateFollowingBlock.initial.delay.ms": "50",
    "dfs.datanode.directoryscan.interval": "5",
    "dfs.datanode.ec.reconstruction.stripedread.buffer.size": "512",
    "dfs.datanode.ec.reconstruction.stripedread.timeout.millis": "500",
    **dict.fromkeys(suspicion_checks.OPTIONS, "0"),
    "hdfsd.client.silence.timeout": "0",
    "ipc.client.connect.timeout": "2000",
    "ipc.client.rpc-timeout.ms": "3000",
    "ha.health-monitor.connect-retry-interval.ms": "100",
    "ha.health-monitor.sleep-after-disconnect.ms": "100",
    "ha.health-monitor.rpc-timeout.ms": "1000",
    "ha.failover-controller.graceful-fence.rpc-timeout.ms": "300",
    "dfs.ha.tail-edits.period": "500ms",
    "dfs.namenode.checkpoint.check.period": "1s",
}


@dataclass(frozen=True, slots=True)
class BlockMix:
    """The random parameters of one seed."""

    pace: Pace
    datanodes: int
    writers: int
    replications: tuple[int, ...]
    pause_s: float
    network: NetworkFaults
    options: dict[str, str]
    hardware: Hardware | None = None
    layout: Layout | None = None
    """The layout of all files, or None if they are replicated."""
    deletes_open_files: bool = False
    finds_leftovers: bool = False
    deletes_trees: bool = False

    def has_only(self, fault: str) -> bool:
        is_alone = self.pace.faults == (fault,) and self.layout is None
        return is_alone and self.network.reset_mean_ms is None

    def describe(self) -> str:
        limits = ", ".join(f"{key.rpartition('dfs.')[2]}={v}" for key, v in self.options.items())
        kind = self.layout.name if self.layout else f"replication {self.replications}"
        return (
            f"{self.pace.describe()}; {self.datanodes} DataNodes, {self.writers} writers,"
            f" {kind}{', deletions of open files' * self.deletes_open_files}"
            f"{', deletions of trees' * self.deletes_trees};"
            f" resets {self.network.reset_mean_ms}; {limits}"
        ) + (f"; {self.hardware.describe()}" if self.hardware else "")


def draw(dice: SimDice, only: tuple[str, ...] = ()) -> BlockMix:
    """Draws the parameters of a seed. `only`: the faults, if they are not to be drawn too."""
    chance, datanodes = dice.pick((0.08, 0.15, 0.3)), dice.pick((2, 3, 3, 4, 4))
    faults = tuple(fault for fault in FAULTS if dice.chance(chance)) or (dice.pick(FAULTS),)
    faults = only or (dice.pick(CALM) if dice.chance(CALM_CHANCE) else faults)
    # A DataNode can leave only if the others can hold all replicas.
    replication_max = min(3, datanodes - ("decommission" in faults))
    return BlockMix(
        pace=Pace(
            faults=faults,
            duration_ms=dice.pick((2_000, 3_000, 5_000)),
            gap_ms=dice.pick((150.0, 300.0, 600.0)),
            fault_ms=dice.pick((100.0, 100.0, 500.0, 500.0, 1_500.0, 5_000.0)),
        ),
        datanodes=datanodes,
        writers=dice.pick((1, 2)),
        replications=dice.pick(((replication_max,), tuple(range(1, replication_max + 1)))),
        pause_s=dice.pick((0.02, 0.06, 0.15)),
        network=NetworkFaults(
            slow_chance=dice.pick((0.0, 0.01, 0.05)),
            slow_ms=(1.0, dice.pick((20.0, 200.0))),
            reset_mean_ms=None if faults in CALM else dice.pick((None, None, None, 3_000.0)),
            give_up_ms=dice.pick((500, 2_000)),
        ),
        options={
            "dfs.blockreport.intervalMsec": dice.pick(("1500", "21600000", "21600000")),
            "dfs.blockreport.incremental.intervalMsec": dice.pick(("0", "0", "100")),
            "dfs.namenode.checkpoint.txns": dice.pick(("10", "1000000")),
            "dfs.client.block.write.replace-datanode-on-failure.policy": dice.pick(
                ("DEFAULT", "ALWAYS", "NEVER")
            ),
            # With destroyed blocks, safe mode would wait for an administrator.
            SAFE_MODE_THRESHOLD: (
                "0" if set(faults) & {*DESTRUCTIVE, *DISK_FAULTS} else dice.pick(("0", "0.999"))
            ),
            **dice.pick(({}, {}, REPEATED_DELETIONS)),
        },
    )


def token_options(dice: SimDice) -> dict[str, str]:
    """Draws settings with which keys change and tokens expire during a run. The lifetimes exceed
    the greatest difference between two clocks."""
    return {
        "dfs.block.access.token.enable": "true",
        "dfs.block.access.token.protobuf.enable": dice.pick(("false", "true")),
        "dfs.block.access.key.update.interval": dice.pick(("1s", "2500ms")),
        "dfs.block.access.token.lifetime": dice.pick(("5s", "8s")),
    }


def with_racks(mix: BlockMix, dice: SimDice, *, may_kill_racks: bool) -> BlockMix:
    """Returns the parameters for a cluster with racks, storage types and a mover."""
    faults = mix.pace.faults + ((KILL_RACK,) if may_kill_racks and dice.chance(0.5) else ())
    return replace(
        mix,
        pace=replace(mix.pace, faults=faults),
        datanodes=DATANODES,
        replications=dice.pick(((2,), (3,), (2, 3), (1, 2, 3))),
        hardware=draw_hardware(dice),
    )


def with_groups(mix: BlockMix, dice: SimDice, *, adds_faults: bool, has_mover: bool) -> BlockMix:
    """Returns the parameters for a cluster with erasure-coded files, and one or two DataNodes more
    than they need."""
    layout, faults = dice.pick(LAYOUTS), mix.pace.faults
    datanodes = layout.units + dice.pick((1, 1, 2))
    if adds_faults:
        added = [*DURING_RECONSTRUCTION, *([KILL_RACK] if has_mover else [])]
        faults += tuple(fault for fault in added if dice.chance(0.3) and fault not in faults)
        faults += (SPOIL_UNIT,) * (1 + len(faults) // 3)
    return replace(
        mix,
        pace=replace(mix.pace, faults=faults),
        datanodes=datanodes,
        replications=(1,),
        hardware=draw_hardware(dice, datanodes) if has_mover else None,
        layout=layout,
    )


def with_bad_disks(mix: BlockMix, dice: SimDice) -> BlockMix:
    added = [fault for fault in DISK_FAULTS if dice.chance(0.3)] or [dice.pick(DISK_FAULTS)]
    pace = replace(mix.pace, faults=(*mix.pace.faults, *added))
    return replace(mix, pace=pace, options=mix.options | {SAFE_MODE_THRESHOLD: "0"})


def run_seed(
    seed: int,
    *,
    watch: Watch | None = None,
    only: tuple[str, ...] = (),
    tokens: bool = False,
    racks: bool = False,
    striped: bool = False,
    suspicion: bool = False,
    open_deletions: bool = False,
    leftovers: bool = False,
    sync_on_close: bool = False,
    trees: bool = False,
) -> SeedResult:
    """Runs one seed from start to verdict, with the faults in `only` if there are any. It has block
    tokens with `tokens`, racks with `racks`, erasure-coded files with `striped`, the suspicion of
    silent DataNodes with `suspicion`, deletions of open files with `open_deletions`, deletions of
    trees with `trees`, and durable closes with `sync_on_close`. If the faults are drawn, it also
    has each of these by chance, whatever others it has. With `leftovers`, the disks must in the end
    hold only counted replicas, without directory scans."""
    dice = SimDice(f"blocks {seed}")
    mix, token_dice = draw(dice.fork("mix"), only), dice.fork("block tokens")
    if tokens := tokens or (not only and token_dice.chance(TOKENS_CHANCE)):
        mix = replace(mix, options=mix.options | token_options(token_dice))
    if not only and dice.fork("probes").chance(PROBES_CHANCE):
        mix = replace(mix, options=mix.options | {"hdfsd.client.silence.timeout": "400"})
    rack_dice, group_dice = dice.fork("racks"), dice.fork("striped files")
    may_have_racks = not only and mix.pace.faults not in CALM
    if (group_dice.chance(STRIPED_CHANCE) and not only) or striped:
        has_mover = racks or (not only and dice.fork("racks of groups").chance(GROUP_RACKS_CHANCE))
        mix = with_groups(mix, group_dice, adds_faults=not only, has_mover=has_mover)
    elif racks or (may_have_racks and rack_dice.chance(RACKS_CHANCE)):
        mix = with_racks(mix, rack_dice, may_kill_racks=not only)
    if suspicion or (not only and dice.fork("suspicion").chance(SUSPICION_CHANCE)):
        mix = replace(mix, options=mix.options | suspicion_checks.OPTIONS)
    if open_deletions or (not only and dice.fork("open files").chance(OPEN_DELETIONS_CHANCE)):
        mix = replace(mix, deletes_open_files=True)
    if trees or (not (only or mix.layout) and dice.fork("trees").chance(TREES_CHANCE)):
        mix = replace(mix, deletes_trees=True)
    disk_dice = dice.fork("disks")
    if not sync_on_close and (only or disk_dice.chance(UNPROTECTED_CHANCE)):
        mix = replace(mix, options=mix.options | UNPROTECTED)
    if not only and mix.pace.faults not in CALM and disk_dice.chance(BAD_DISKS_CHANCE):
        mix = with_bad_disks(mix, disk_dice)
    if leftovers:
        mix = replace(mix, options=mix.options | RARE_SCANS, finds_leftovers=True)
    numbers = unusual_numbers(OPTIONS | mix.options, seed, dice.fork("numbers"))
    mix = replace(mix, options=mix.options | numbers)
    world = SimWorld(f"world of blocks {seed}")
    if watch is not None:
        watch(world)
    backlog_dice = dice.fork("backlog")
    is_drawn = not (only or tokens or racks or striped or suspicion or open_deletions)
    if only == (BACKLOG,) or (is_drawn and backlog_dice.chance(BACKLOG_CHANCE)):
        scenario = BacklogRun(world, OPTIONS, backlog_dice).scenario()
    else:
        run = BlockRun(world, mix, dice.fork("faults"))
        scenario = Scenario(mix.describe(), run.scenario, run.cluster.checker, run.counted)
    with simulated_system():
        return run_scenario(seed, world, scenario)


class BlockRun:
    """One cluster with its clients and its faults."""

    def __init__(self, world: SimWorld, mix: BlockMix, dice: SimDice) -> None:
        self._world = world
        self._mix = mix
        self.cluster = BlockCluster(
            world,
            OPTIONS | mix.options,
            datanodes=mix.datanodes,
            restart_ms=dice.pick((30, 300)),
            hardware=mix.hardware,
        )
        self._groups = GroupChecker(self.cluster, mix.layout) if mix.layout else None
        self._checker = self._groups or BlockChecker(self.cluster, min(mix.replications))
        self._suspicion: suspicion_checks.SuspicionChecker | None = None
        self._outside = world.add_machine("outside")
        self._faults = BlockFaults(
            self.cluster,
            self._checker,
            mix.pace,
            dice,
            self._outside,
            leaving_max=mix.datanodes - mix.layout.units if mix.layout else 1,
        )
        self._work = Workload(
            mix.replications,
            mix.pause_s,
            self._checker.damage,
            is_calm=mix.has_only(ROLLING_RESTART),
            always_replaces=mix.has_only(ROLLING_STOP),
            deletes_open_files=mix.deletes_open_files,
            sync_on_close=SYNC_ON_CLOSE_KEY not in mix.options,
            on_first_flush=self._faults.note_first_flush,
        )
        self._obstacles: dict[str, str] = {}
        """What each client that has not ended is waiting for."""

    def counted(self) -> dict[str, int]:
        units = self._groups.counts if self._groups else {}
        suspects = self._suspicion.counts if self._suspicion else {}
        return {"faults": self._faults.fault_count, **self._work.counts, **units, **suspects}

    async def scenario(self) -> None:
        """Raises Violation if an invariant did not hold."""
        loop, cluster = self._world.loop, self.cluster
        tasks = [loop.create_task(cluster.locks.watch()), *cluster.supervise("journalnode")]
        try:
            await asyncio.sleep(0.05)
            await cluster.format()
            tasks += cluster.supervise("namenode", "zkfc", "datanode")
            await self._in_time(cluster.has_all_datanodes)
            tasks.append(loop.create_task(self._keep_checking()))
            # With this prefix, the first DataNode makes the names of a new replica durable.
            name = "DFSClient_writer" if self._work.sync_on_close else "writer"
            clients = [self._start(f"{name}{n}", self._write) for n in range(self._mix.writers)]
            clients.append(self._start("reader", lambda client: keep_reading(client, self._work)))
            if self._mix.deletes_trees:
                clients.append(self._start(f"{name}-trees", lambda c: delete_trees(c, self._work)))
            if (hardware := self._mix.hardware) is not None:
                clients.append(self._start("mover", lambda c: Mover(c, self._work, hardware).run()))
            await self._faults.inject_faults(
                self._mix.network, lambda: bool(cluster.checker.violations)
            )
            self._faults.repair_all()
            self._work.is_over = True
            await self._in_time(lambda: not any(client.running for client in clients))
            for client in clients:
                if isinstance(client.outcome, BaseException):
                    raise client.outcome
        finally:
            for task in tasks:
                task.cancel()

    async def _keep_checking(self) -> None:
        if self._mix.options.keys() >= suspicion_checks.OPTIONS.keys():
            self._suspicion = suspicion_checks.SuspicionChecker(self.cluster)
        while True:
            self._checker.check()
            if self._suspicion is not None:
                self._suspicion.check()
            await asyncio.sleep(CHECK_S)

    async def _in_time(self, holds: Callable[[], bool]) -> None:
        end_s = self._world.loop.time() + LIVENESS_S
        while not holds():
            for error in self._world.loop.errors:
                raise error if isinstance(error, BaseException) else Violation(error)
            if self.cluster.checker.violations:
                raise Violation("see above")
            if self._world.loop.time() > end_s:
                raise Violation(f"P12: {LIVENESS_S} s after the last fault: {self._obstacles}")
            await asyncio.sleep(CHECK_S)

    def _start(self, name: str, work: Callable[[BlockClient], None]) -> Process:
        async def main(process: Process) -> None:
            client = BlockClient(self.cluster, process)
            self._obstacles[name] = "its operation has not ended"
            await client.threads.start(lambda: work(client))
            del self._obstacles[name]

        return self._outside.start(name, main)

    def _write(self, client: BlockClient) -> None:
        writer = Writer(client, self._work)
        if self._groups is not None:
            writer = StripedWriter(client, self._work, self._groups)
        writer.run()
        while obstacle := self._unfinished(client, writer):
            self._obstacles[client.name] = obstacle
            client.threads.sleep(3 * CHECK_S)

    def _unfinished(self, client: BlockClient, writer: Writer) -> str:
        still_open = writer.poll_recoveries()
        self._obstacles[client.name] = "synced bytes can't be read after a power failure"
        writer.remove_lost_files()
        if still_open:
            return f"{still_open[0].path} is still open"
        if (state := self.cluster.active_state()) is None:
            return "no NameNode is active"
        if obstacle := self._checker.unfinished(state) or self._checker.undeleted(state):
            return obstacle
        if self._mix.finds_leftovers and (obstacle := self._checker.leftover(state)):
            return obstacle
        for file in [*writer.files, *(f for files in writer.snapshots.values() for f in files)]:
            file.stop_growing()
            if failure := client.read(file)[1]:
                return f"{file.path} can't be read: {failure}"
        if (hardware := self._mix.hardware) is not None:
            mover = Mover(client, self._work, hardware)
            obstacles = [mover.satisfy(file.path) for file in writer.files]
            return next(filter(None, obstacles), "")
        return ""
