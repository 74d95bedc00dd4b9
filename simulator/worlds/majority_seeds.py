"""Driver. Seeds in which one JournalNode fails for good, while the other two fail and return.

The writer is that of an active NameNode, and its time-outs are as long as Hadoop's. Soon after the
two are healthy again it must write, the reader must follow, and a successor must write too, long
before any time-out (Q7).

The third JournalNode freezes, loses power, is cut off, or has a disk that hangs. That happens at
any time, often within a recovery. The other two are killed, lose power, pause, or have a full
disk. The writer is killed too, so that takeovers meet these faults.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import replace
from functools import partial

from hdfsd.base.errors import QuorumLost
from hdfsd.base.ids import TxId
from hdfsd.journal.quorum.reconnecting_writer import ReconnectingWriter
from simulator.checkers import Violation
from simulator.journal_clients import ended_in_time, write_after_repair
from simulator.journals import WRITERS, Journals
from simulator.nemesis import Pace
from simulator.ports.disk import DiskFaults
from simulator.ports.network import NetworkFaults
from simulator.ports.randomness import SimDice
from simulator.ports.world import Process, SimWorld
from simulator.seed_result import Scenario, SeedResult, Watch, run_scenario
from simulator.worlds import journal_seeds
from simulator.worlds.journal_seeds import JournalMix, JournalRun

TIMEOUT_MS = 60_000
PROGRESS_S = 15
"""The time in which a writer must make progress once a majority is healthy."""
FOR_GOOD_S = 3600
FAULTS = ("kill writer", "kill journal", "power of a journal", "pause journal", "full disk", "trap")
LASTING_FAULTS = ("freeze", "freeze", "power", "cut", "hanging disk")


class SteadyJournals(Journals):
    """The journal world with a writer that writes until it is killed or gives up."""

    async def writer(self, process: Process) -> None:
        journal = ReconnectingWriter(partial(self.connect, process), TIMEOUT_MS)
        dice = process.dice.fork("writer")
        try:
            txid = await self.take_over(journal)
            while True:
                await journal.start_segment(first := txid)
                for _ in range(1 + dice.below(self.workload.segment_batches_max)):
                    await self.write(journal, process.lane.name, txid, 1)
                    txid = TxId(txid + 1)
                    await asyncio.sleep(self.workload.pause_ms * 2 * dice.fraction() / 1000)
                if dice.chance(0.3):
                    await journal.confirm()
                await journal.finalize_segment(first, TxId(txid - 1))
        except QuorumLost:
            return
        finally:
            await journal.close()


class MajorityRun(JournalRun):
    """The world of one seed, and its faults."""

    world_of = SteadyJournals

    def __init__(self, world: SimWorld, mix: JournalMix, dice: SimDice) -> None:
        super().__init__(world, mix, dice)
        journals = self.journals
        self._lost = dice.pick(journals.names)
        self._is_lost = False
        other = partial(dice.pick, [name for name in journals.names if name != self._lost])
        self.injectors = {
            "kill writer": self._kill_writers,
            "kill journal": lambda: journals.kill(other()),
            "power of a journal": lambda: self._power((other(),)),
            "pause journal": lambda: self._stop(other()),
            "full disk": lambda: self._fill(journals.machines[other()].platter, 0),
            "trap": lambda: self._trap(
                dice.pick(self.trapped_methods), 0, "kill", lambda *_: journals.kill(other())
            ),
        }

    def _begin(self) -> None:
        dice = self._dice
        if dice.chance(0.6):
            method, at = dice.pick(self.trapped_methods), dice.pick((self._lost, ""))
            self._trap(method, dice.below(3), "lasting fault", self._fail_for_good, at=at)
        self._later(self.pace.duration_ms * dice.between(0.2, 1.0), self._fail_for_good)

    def _fail_for_good(self, *_: str) -> None:
        if self._is_lost:
            return
        self._is_lost = True
        name, journals, fault = self._lost, self.journals, self._dice.pick(LASTING_FAULTS)
        self.world.loop.note(f"fault: {fault} of {name}, for good")
        process = journals.running[name]
        assert process is not None, "nothing else ends this JournalNode"
        faults: dict[str, Callable[[], object]] = {
            "freeze": process.pause,
            "power": partial(journals.power_off, name),
            "cut": partial(self._isolate, name),
            "hanging disk": partial(journals.machines[name].platter.hang, FOR_GOOD_S),
        }
        faults[fault]()

    async def scenario(self) -> None:
        journals = self.journals
        machine = journals.machines[WRITERS[1]]
        tasks = journals.supervise()
        try:
            await asyncio.sleep(0.01)
            await ended_in_time(machine.start("tool", journals.format), "the format succeeds")
            tasks += journals.start_writers()
            await self.inject_faults(self.mix.network, lambda: bool(journals.checker.violations))
            self._traps.clear()
            self._fail_for_good()
            for repair in list(self._repairs):
                self.repair_now(repair)
            self.world.loop.note("a majority is healthy")
            await self._must_go_on()
            journals.stopping = True
            self._kill_writers()
            successor = machine.start("tool", partial(write_after_repair, journals))
            await ended_in_time(successor, "Q7: a successor writes", PROGRESS_S)
            if journals.checker.violations:
                raise Violation("see above")
            journals.check()
        finally:
            self.world.loop.note("end")
            for task in tasks:
                task.cancel()

    async def _must_go_on(self) -> None:
        """Waits until more is written and read than one segment can hold."""
        record, loop = self.journals.record, self.world.loop
        wanted = record.last_acked + self.mix.workload.segment_batches_max + 2
        end_s = loop.time() + PROGRESS_S
        while wanted not in record.shown:
            if loop.time() > end_s:
                who = "writer" if record.last_acked < wanted else "reader"
                raise Violation(f"liveness: Q7: the {who} goes on: not within {PROGRESS_S} s")
            await asyncio.sleep(0.1)


def run_seed(seed: int, *, watch: Watch | None = None) -> SeedResult:
    """Runs one seed from start to verdict."""
    dice = SimDice(f"majority seed {seed}")
    workload = replace(
        journal_seeds.draw(dice.fork("mix")).workload,
        writers=1,
        timeout_ms=TIMEOUT_MS,
        restart_ms=dice.pick((15, 150, 700)),
        pause_ms=dice.pick((20.0, 60.0)),
        read_ms=dice.pick((5.0, 40.0)),
        read_txns_max=20,
    )
    faults = tuple(dice.pick(FAULTS) for _ in range(4))
    pace = Pace(faults, dice.pick((300, 1200)), dice.pick((40.0, 150.0)), dice.pick((40.0, 400.0)))
    mix = JournalMix(pace, workload, NetworkFaults(), DiskFaults())
    world = SimWorld(f"majority world {seed}", disk_faults=mix.disk)
    if watch is not None:
        watch(world)
    run = MajorityRun(world, mix, dice.fork("faults"))
    return run_scenario(
        seed, world, Scenario(mix.describe(), run.scenario, run.journals.checker, run.counts)
    )
