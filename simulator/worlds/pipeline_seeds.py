"""Driver. The world `pipelines`: open files on three machines, with minimal site files or those of
`hdfsd init`.

Writers flush, sync, close and append, on the servers' machines and outside. Each fault hits one
DataNode for just longer than one of the time-outs, and the next fault follows soon. In some seeds,
the third DataNode is down all the time, so that writers have to wait.

At each acknowledgement, and whenever a DataNode removes a file, two machines must have the
acknowledged bytes (P21). No writer may fail, except for one that never replaces a DataNode (P16).
"""

from __future__ import annotations

import asyncio
import posixpath
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from itertools import count

from hdfsd.base.config.second_replica import SECOND_REPLICA_KEY
from hdfsd.base.config.silence import CLIENT_KEY, PIPELINE_KEY, SUSPECT_KEY
from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import BlockId
from hdfsd.client.block_writer import WritableFile
from hdfsd.client.file_writer import FileWriter
from hdfsd.datanode.replicas import layout
from hdfsd.namenode.blocks.manager_parts.suspicion import PROBATION_MS
from hdfsd.protocol.wire.messages import Message
from hdfsd.protocol.wire.messages import client_namenode as pb
from simulator.blocks.client import BlockClient
from simulator.blocks.system import simulated_system
from simulator.checkers import Violation
from simulator.drawn_sizes import some_choices
from simulator.nemesis import Nemesis, Pace
from simulator.ports.disk import DiskFaults
from simulator.ports.randomness import SimDice
from simulator.ports.world import Process, SimWorld
from simulator.seed_result import Scenario, SeedResult, Watch, run_scenario
from simulator.worlds.site_seeds import (
    RESTART_MS,
    SERVERS,
    TOGETHER,
    InitCluster,
    draws_minimal,
    site_options,
)

PAUSE, KILL, CUT, AWAY = "a pause", "a kill", "a cut from the other servers", "a cut from everyone"
FAULTS = (PAUSE, KILL, CUT, AWAY)
EPISODES = 4
LIVENESS_S = 60
POLL_S = 0.1
LIKE_JAVA = {SECOND_REPLICA_KEY: "false", CLIENT_KEY: "0"}
"""The settings of a client that relies on the servers for its safety."""
CARELESS = LIKE_JAVA | {"dfs.client.block.write.replace-datanode-on-failure.policy": "NEVER"}


@dataclass(slots=True)
class _Log:
    """One writer, and the file that it is writing."""

    machine: str
    options: Mapping[str, str]
    block_bytes: int = 1 << 20
    close_chance: float = 0.0
    syncs: Sequence[bool] = (False, True)
    """The kinds of flushes: without and with a sync."""
    acknowledged: bytes = b""
    acknowledged_s: float = 0.0
    """The time at which the latest acknowledged write began."""
    blocks: dict[int, BlockId] = field(default_factory=dict)
    """The blocks of the file, by offset."""


class PipelineRun(Nemesis):
    def __init__(
        self,
        world: SimWorld,
        dice: SimDice,
        faults: Sequence[str],
        *,
        is_degraded: bool,
        is_minimal: bool,
    ) -> None:
        super().__init__(world, Pace(tuple(faults), 0, 0, 0), dice)
        self.cluster = InitCluster(
            world,
            site_options(TOGETHER, is_minimal=is_minimal),
            datanodes=SERVERS,
            restart_ms=RESTART_MS,
            session_ms=10_000,
            layout=TOGETHER,
            scan_period_ms=0,
        )
        world.add_machine("outside")
        self.counts: Counter[str] = Counter()
        self._is_degraded, self._is_over = is_degraded, False
        self._logs = [
            *(_Log("outside", options) for options in (LIKE_JAVA, {}, CARELESS)),
            _Log("outside", LIKE_JAVA, block_bytes=1_024),
            _Log("outside", dice.pick((LIKE_JAVA, {})), close_chance=0.5),
            _Log(dice.pick(SERVERS), dice.pick((LIKE_JAVA, {}))),
        ]
        for number, log in enumerate(self._logs):
            log.syncs = some_choices(log.syncs, dice.fork(f"kinds {number}"))
        for disk in self.cluster.disks.values():
            disk.on_unlink = self._deleted

    async def scenario(self) -> None:
        cluster = self.cluster
        async with cluster.running():
            await self._until("all DataNodes report", cluster.has_all_datanodes)
            await asyncio.sleep(4)  # The DataNodes find their witnesses.
            writers = [
                self.world.machines[log.machine].start(f"log{number}", partial(self._run, log))
                for number, log in enumerate(self._logs)
            ]
            await self._until_all_write()
            await self._cause_faults()
            self._is_over = True
            await self._until("the writers end", lambda: not any(one.running for one in writers))
            for writer in writers:
                if isinstance(writer.outcome, BaseException):
                    raise writer.outcome

    async def _until(self, what: str, holds: Callable[[], bool]) -> None:
        end_s = self.world.loop.time() + LIVENESS_S
        while not holds():
            if self.cluster.checker.violations:
                raise Violation("see above")
            if self.world.loop.time() > end_s:
                raise Violation(f"P16: it takes more than {LIVENESS_S} s until {what}")
            await asyncio.sleep(POLL_S)

    async def _until_all_write(self, without: str = "") -> None:
        """Waits for a new write of each writer that is not on the machine `without`."""
        now_s, logs = self.world.loop.time(), [log for log in self._logs if log.machine != without]
        await self._until("all write", lambda: all(log.acknowledged_s > now_s for log in logs))

    # --- faults ---

    async def _cause_faults(self) -> None:
        dice, names = self._dice, list(SERVERS)
        keys = (SUSPECT_KEY, PIPELINE_KEY, "dfs.heartbeat.interval")
        limits_ms = [*map(self.cluster.conf.get_duration_ms, keys), PROBATION_MS]
        if self._is_degraded:
            self._inject(KILL, names.pop(dice.below(len(names))))
            await self._until_all_write()
        for _ in range(EPISODES):
            fault, name = dice.pick(self.pace.faults), dice.pick(names)
            repair = self._inject(fault, name)
            await asyncio.sleep(dice.pick(limits_ms) / 1000 + 0.1 + dice.fraction())
            if not self._is_degraded and fault == CUT and dice.chance(0.5):
                await self._until_all_write(without=name)
            repair()
            await self._until_all_write()
            await asyncio.sleep(3 * dice.fraction())

    def _inject(self, fault: str, name: str) -> Callable[[], None]:
        """Starts a fault, and returns its repair."""
        self.world.loop.note(f"fault: {fault} of {name}")
        self.counts["faults"] += 1
        node = self.cluster.nodes[f"{name}/datanode"]
        assert node.process is not None
        if fault == PAUSE:
            node.process.pause()
            return node.process.resume
        if fault == KILL:
            node.may_run.clear()
            node.process.kill()
            return node.may_run.set
        peers = [one for one in (*SERVERS, "zk", *["outside"] * (fault == AWAY)) if one != name]
        return self.cut_paths(path for peer in peers for path in ((name, peer), (peer, name)))

    # --- writers ---

    async def _run(self, log: _Log, process: Process) -> None:
        client = BlockClient(self.cluster, process, log.options)
        for number in count():
            path = f"/{client.name}-{number}"
            try:
                await client.threads.start(partial(self._write, client, log, path))
                return
            except HdfsdError as error:
                self.counts["refused writers"] += 1
                self._check(log)
                if log.options is not CARELESS:
                    client.report("P16", f"the writer of {path} has failed: {error}")
                    return

    def _write(self, client: BlockClient, log: _Log, path: str) -> None:
        def namenode(method: str, request: Message) -> object:
            answer = client.namenode(method, request)
            if method == "addBlock":
                log.blocks[answer.block.offset] = answer.block.b.blockId
            return answer

        log.acknowledged, log.blocks, dice = b"", {}, client.dice
        # A writer may end its blocks before they are full, as Java's does for END_BLOCK.
        file_id = client.create(path, replication=3, block_bytes=1 << 20).file_id
        file, datanodes = WritableFile(path, file_id, log.block_bytes, 3), client.datanodes()
        writer = FileWriter(namenode, datanodes, file)
        while not self._is_over:
            began_s, data = self.world.loop.time(), dice.token(1 + dice.below(300))
            writer.write(data)
            if closes := dice.chance(log.close_chance):
                writer.complete()
            else:
                writer.flush(sync=dice.pick(log.syncs))
            log.acknowledged, log.acknowledged_s = log.acknowledged + data, began_s
            self.counts["acknowledgements"] += 1
            self._check(log)
            client.threads.sleep(dice.fraction())
            if closes:
                request = pb.AppendRequestProto(src=path, clientName=client.name, flag=pb.APPEND)
                writer = FileWriter(namenode, datanodes, file)
                writer.continue_after(client.insist("append", request).block, new_block=False)
        writer.complete()
        self._check(log)

    # --- checks ---

    def _deleted(self, path: str, file: object) -> None:
        if "/blk_" in path and "/tmp/" not in path:
            for log in self._logs:
                self._check(log)

    def _check(self, log: _Log) -> None:
        """Checks the last two blocks, because one write may cross the end of a block."""
        status = self.cluster.newest_state().blocks.status
        for offset in sorted(log.blocks)[-2:]:
            data, block_id = log.acknowledged[offset:][: log.block_bytes], log.blocks[offset]
            stamp = block.gen_stamp if (block := status.stored(block_id)) else 0
            holders = [name for name in SERVERS if self._holds(name, block_id, stamp, data)]
            if data and len(holders) < 2:
                self.cluster.checker.report_violation(
                    "P21", f"{len(data)} acknowledged bytes of blk_{block_id} are only on {holders}"
                )

    def _holds(self, machine: str, block_id: BlockId, stamp: int, data: bytes) -> bool:
        """Returns whether a disk has the bytes with a generation stamp that a recovery accepts."""
        has_data = has_stamp = False
        wanted = layout.block_name(block_id)
        for path, file in self.cluster.disks[machine].files():
            if wanted in path:
                name = posixpath.basename(path)
                has_data |= name == wanted and file.data.startswith(data)
                has_stamp |= (meta := layout.parse_meta_name(name)) is not None and meta[1] >= stamp
        return has_data and has_stamp


def run_seed(
    seed: int,
    *,
    watch: Watch | None = None,
    only: Sequence[str] = FAULTS,
    degraded: bool | None = None,
) -> SeedResult:
    """Runs one seed with the faults in `only`. `degraded` says whether one DataNode stays down; by
    default, the seed decides that."""
    dice = SimDice(f"pipelines {seed}")
    is_degraded = dice.chance(0.3) if degraded is None else degraded
    world = SimWorld(f"world of pipelines {seed}", disk_faults=DiskFaults(stall_chance=0.0))
    if watch is not None:
        watch(world)
    is_minimal = draws_minimal(dice)
    run = PipelineRun(
        world, dice.fork("faults"), only, is_degraded=is_degraded, is_minimal=is_minimal
    )
    site = "minimal site" if is_minimal else "site of init"
    text = f"{site}; faults: {', '.join(only)}; {len(SERVERS) - is_degraded} DataNodes"
    with simulated_system():
        scenario = Scenario(text, run.scenario, run.cluster.checker, lambda: dict(run.counts))
        return run_scenario(seed, world, scenario)
