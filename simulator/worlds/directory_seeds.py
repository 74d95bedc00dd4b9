"""Driver. Seeds of the directory world: writers compete for a shared directory while faults occur.

The file server and its mounts are those of simulator.ports.shared_storage. There are two kinds of
seeds:

- each machine sees what another one has synced when it opens a file, as NFS ensures. Then no writer
  is ever fenced: the directory alone must keep them apart;
- a machine may see names, ends and contents late. Then a writer kills the other one before it takes
  over, as controllers do.
"""

from __future__ import annotations

import asyncio
from dataclasses import dataclass
from itertools import pairwise

from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, NamespaceInfo, StorageInfo
from hdfsd.base.ports.journal import Journal
from hdfsd.journal.editlog.frames import FrameScanner, offset_of
from hdfsd.journal.shared_dir.segments import segments_of
from hdfsd.journal.shared_dir.writer import DirectoryJournal
from simulator.checkers import Violation
from simulator.journal_clients import (
    JournalClients,
    JournalWorkload,
    ended_in_time,
    frames_of,
    write_after_repair,
)
from simulator.nemesis import Nemesis, Pace
from simulator.ports.clock import EPOCH_MS
from simulator.ports.network import NetworkFaults
from simulator.ports.randomness import SimDice
from simulator.ports.shared_storage import StorageFaults
from simulator.ports.world import Process, SimWorld
from simulator.seed_result import Scenario, SeedResult, Watch, run_scenario

WRITERS = ("nn1", "nn2")
READER = "nn3"
DIRECTORY = "/shared"
FAULT_CHANCES = (0.1, 0.3, 0.6)
"""The probabilities with which each kind of fault occurs in a seed. A seed draws one of these
values."""
FAULTS = (
    "kill writer",
    "pause writer",
    "power of a writer",
    "server away",
    "power of the server",
)
INFO = NamespaceInfo(
    StorageInfo(NAMENODE_LAYOUT_VERSION, 7, EPOCH_MS, "CID-simulated"), "BP-1-10.0.0.1-1"
)


@dataclass(frozen=True, slots=True)
class DirectoryMix:
    """The random parameters of one seed."""

    pace: Pace
    workload: JournalWorkload
    storage: StorageFaults

    def describe(self) -> str:
        workload, storage = self.workload, self.storage
        return (
            f"{self.pace.describe()}; time limit {workload.timeout_ms} ms, batch every"
            f" {workload.pause_ms:.0f} ms, takeover after {workload.takeover_ms:.0f} ms; changes"
            f" are seen up to {storage.late_ms:.0f} ms late, slow {storage.slow_chance:.2f}"
        )


def draw(dice: SimDice) -> DirectoryMix:
    """Draws the parameters of a seed."""
    chance = dice.pick(FAULT_CHANCES)
    return DirectoryMix(
        pace=Pace(
            faults=tuple(fault for fault in FAULTS if dice.chance(chance)),
            duration_ms=dice.pick((150, 300, 600)),
            gap_ms=dice.pick((8.0, 20.0, 60.0)),
            fault_ms=dice.pick((10.0, 60.0, 200.0)),
        ),
        workload=JournalWorkload(
            timeout_ms=dice.pick((20, 60, 300)),
            segment_batches_max=dice.pick((1, 4, 7)),
            batch_txns_max=dice.pick((1, 3)),
            pause_ms=dice.pick((0.5, 4.0)),
            takeover_ms=dice.pick((10.0, 40.0, 120.0)),
            read_ms=dice.pick((1.5, 6.0, 40.0)),
            read_txns_max=dice.pick((1, 20)),
            preallocation_bytes=dice.pick((64, 300, 4096)),
        ),
        storage=StorageFaults(
            late_ms=dice.pick((0.0, 0.0, 20.0, 300.0)),
            slow_chance=dice.pick((0.0, 0.02, 0.1)),
            slow_ms=dice.pick((30.0, 400.0)),
            write_back_ms=dice.pick((1.0, 50.0)),
        ),
    )


def run_seed(seed: int, *, watch: Watch | None = None) -> SeedResult:
    """Runs one seed from start to verdict."""
    dice = SimDice(f"directory seed {seed}")
    mix = draw(dice.fork("mix"))
    world = SimWorld(f"directory world {seed}")
    if watch is not None:
        watch(world)
    run = DirectoryRun(world, mix, dice.fork("faults"))
    return run_scenario(
        seed, world, Scenario(mix.describe(), run.scenario, run.clients.checker, run.counts)
    )


class DirectoryClients(JournalClients):
    """Writers and a reader, each on a machine of its own."""

    def __init__(self, world: SimWorld, mix: DirectoryMix) -> None:
        super().__init__(world, mix.workload, 1)
        self.machines = {name: world.add_machine(name) for name in (*WRITERS, READER)}
        self.running: dict[str, Process | None] = dict.fromkeys(self.machines)
        self._late_ms = int(mix.storage.late_ms)
        self._dice = world.dice.fork("supervisors")

    def connect(self, process: Process) -> Journal:
        return DirectoryJournal(
            DIRECTORY,
            INFO,
            files=process.shared_files(self.workload.timeout_ms),
            clock=process.clock,
            dice=process.dice,
            late_ms=10 * self._late_ms + 10_000,
            settle_ms=2 * self._late_ms + 100,
            block_bytes=self.workload.preallocation_bytes,
            sizes=process.machine.sizes_of("client"),
        )

    def start(self) -> list[asyncio.Task[None]]:
        return [self.world.loop.create_task(self._supervise(name)) for name in self.machines]

    async def _supervise(self, name: str) -> None:
        """Starts a writer or the reader whenever it has ended."""
        while not self.stopping:
            machine = self.machines[name]
            if machine.host.down_since_s is None:
                if name != READER and self._late_ms:
                    self._fence_others(name)
                main = self.reader if name == READER else self.writer
                process = machine.start("reader" if name == READER else "writer", main)
                self.running[name] = process
                await process.ended
                self.checker.process_ended(process.lane.name, process.outcome)
            await asyncio.sleep(self.workload.takeover_ms * 2 * self._dice.fraction() / 1000)

    def _fence_others(self, name: str) -> None:
        for other in WRITERS:
            if other != name:
                self.kill(other)

    def kill(self, name: str) -> None:
        process = self.running[name]
        if process is not None and process.running:
            process.kill()

    def check(self) -> None:
        """Compares the directory with the record, when every segment is finalized."""
        files = self.world.storage.files
        by_name = {path.rpartition("/")[2]: inode for path, inode in files.items()}
        segments = segments_of(by_name)
        held: dict[int, bytes] = {}
        for segment in segments:
            scanner = FrameScanner(segment.name)
            run = scanner.feed(bytes(by_name[segment.name].data))
            last = segment.last_txid
            if last is None:
                raise Violation(f"P3: {segment.name} was not recovered")
            if run is None or run.last_txid < last:
                raise Violation(f"P1: {segment.name} ends at {scanner.last_txid}: {scanner.damage}")
            data = run.data[: offset_of(run.data, run.first_txid, last + 1)]
            held.update(frames_of(run.first_txid, last - run.first_txid + 1, data))
        for before, after in pairwise(segments):
            if before.last_txid is None or after.first_txid != before.last_txid + 1:
                raise Violation(f"P1: a gap between {before.name} and {after.name}")
        wrong = self.record.first_difference(held)
        if wrong:
            raise Violation(wrong)


class DirectoryRun(Nemesis):
    """The world of one seed, and its faults."""

    def __init__(self, world: SimWorld, mix: DirectoryMix, dice: SimDice) -> None:
        super().__init__(world, mix.pace, dice)
        self.mix = mix
        self.clients = DirectoryClients(world, mix)
        self.injectors = {
            "kill writer": lambda: self.clients.kill(dice.pick(WRITERS)),
            "pause writer": lambda: self._pause(self.clients.running[dice.pick(WRITERS)]),
            "power of a writer": lambda: self._power(dice.pick(WRITERS)),
            "server away": self._server_away,
            "power of the server": world.storage.lose_power,
        }

    def counts(self) -> dict[str, int]:
        record = self.clients.record
        return {
            "faults": self.fault_count,
            "recoveries": record.recoveries,
            "transactions": len(record.acked),
            "transactions read": len(record.shown),
        }

    async def scenario(self) -> None:
        """Runs the writers under faults and checks the directory. Raises Violation if an invariant
        did not hold."""
        clients, storage = self.clients, self.world.storage
        machine = clients.machines[WRITERS[0]]
        tasks: list[asyncio.Task[None]] = []
        try:
            formatting = machine.start("tool", self._format)
            await ended_in_time(formatting, "the directory is formatted")
            storage.faults = self.mix.storage
            tasks = clients.start()
            await self.inject_faults(NetworkFaults(), lambda: bool(clients.checker.violations))
            self.repair_all()
            clients.stopping = True
            for name in WRITERS:
                clients.kill(name)
            writer = machine.start("tool", lambda process: write_after_repair(clients, process))
            await ended_in_time(writer, "a writer succeeds")
            if clients.checker.violations:
                raise Violation("see above")
            clients.check()
        finally:
            for task in tasks:
                task.cancel()

    async def _format(self, process: Process) -> None:
        await self.clients.connect(process).format(INFO)

    def _power(self, name: str) -> None:
        machine = self.clients.machines[name]
        if machine.host.down_since_s is None:
            machine.power_off()
            self._repair_later(machine.power_on)

    def _server_away(self) -> None:
        self.world.storage.leave()
        self._repair_later(self.world.storage.return_)
