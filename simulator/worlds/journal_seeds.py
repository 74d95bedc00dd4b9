"""Driver. Seeds of the journal world: writers compete for the JournalNodes while faults occur.

In addition to the faults of simulator.worlds.cluster_seeds for machines and network, these target
the quorum journal:

- traps: when a JournalNode is about to accept a request (a new epoch, a batch, a recovery, the end
  of a segment) for the n-th time, its writer is killed, or the journal, or the other journals, or
  the journal's machine loses power or is cut off;
- power failures before or after the n-th durable operation of a disk;
- `one journal ahead`: only one journal gets the end of a segment, then the others continue without
  it. It comes back when one of the two is cut off: its copy is longer, but older. In half of the
  cases, the writer in between dies when only one journal has finalized the recovered segment;
- one journal after the other is cut off for a long time while writers come and go, so that copies
  of one segment survive from several epochs;
- `torn batch`: all journals lose power while they sync a batch;
- `damage`: any one file of one journal gets a flipped bit, zeros or an unreadable sector. Often one
  of the other journals has been lagging, and the third is away for the next recovery;
- `lost bytes`: the same, but the machine loses power, and the repair of its file system shortens
  or removes the file;
- a sync fails and drops its pages, or a disk hangs;
- the disk of one JournalNode is full for a while; a bit flips in a finalized segment that other
  journals also have; wall clocks jump; connections are reset with pending requests, whose answers
  come late or never; and answered requests arrive again.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, replace

from hdfsd.journal.editlog import files
from hdfsd.journal.node import layout
from hdfsd.protocol.wire.messages import Message
from simulator.checkers import Violation, copies
from simulator.journal_clients import JournalWorkload, ended_in_time, write_after_repair
from simulator.journals import (
    CURRENT_DIR,
    JOURNALS,
    WRITERS,
    Journals,
)
from simulator.nemesis import Nemesis, Pace
from simulator.ports.disk import DiskFaults, Platter
from simulator.ports.network import NetworkFaults
from simulator.ports.randomness import SimDice
from simulator.ports.world import SimWorld
from simulator.seed_result import Scenario, SeedResult, Watch, run_scenario
from simulator.stored_damage import damage_file, lose_synced_bytes

TAKEOVER_S = 0.06
"""The time in which a writer that was restarted at once has recovered, unless another fault hits
it."""
REPEATABLE_MAX = 6
"""The number of recently answered requests per journal that may arrive again."""
FAULT_CHANCES = (0.05, 0.2, 0.4)
"""The probabilities with which each kind of fault occurs in a seed. A seed draws one of these
values: with few faults, the longer scenarios can finish."""
ONE_AHEAD_CHANCE = 0.5
DISK_SEEDS = range(4, 1 << 62, 5)
"""The seeds that have only faults of disks. Among all other faults, few batches are ever torn."""
DISK_FAULTS = ("torn batch", "damage", "lost bytes", "failed sync", "hanging disk")
FAULTS = (
    "kill writer",
    "kill journal",
    "pause writer",
    "pause journal",
    "power of a journal",
    "power of all journals",
    "power at an effect",
    "trap",
    "rotate",
    "one journal ahead",
    "cut one way",
    "cut",
    "full disk",
    "flip a bit",
    "clock jump",
    "repeat",
    *DISK_FAULTS,
)
LAST_STEPS = ("accept_recovery", "finalize_log_segment", "start_log_segment")
"""The requests other than batches after which a file is damaged."""
TRAPPED_METHODS = (
    "new_epoch",
    "prepare_recovery",
    "accept_recovery",
    "accept_recovery",
    "finalize_log_segment",
    "finalize_log_segment",
    "start_log_segment",
    "journal",
)


@dataclass(frozen=True, slots=True)
class JournalMix:
    """The random parameters of one seed."""

    pace: Pace
    workload: JournalWorkload
    network: NetworkFaults
    disk: DiskFaults

    def describe(self) -> str:
        workload = self.workload
        return (
            f"{self.pace.describe()}; {workload.writers} writers,"
            f" deadline {workload.timeout_ms} ms, batch every {workload.pause_ms:.0f} ms,"
            f" takeover after {workload.takeover_ms:.0f} ms, cache {workload.cache_bytes} bytes;"
            f" resets {self.network.reset_mean_ms}, slow {self.network.slow_chance:.2f},"
            f" stalls {self.disk.stall_chance:.2f}"
        )


def draw(dice: SimDice) -> JournalMix:
    """Draws the parameters of a seed."""
    return JournalMix(
        pace=Pace(
            faults=_faults(dice),
            duration_ms=dice.pick((80, 150, 300)),
            gap_ms=dice.pick((8.0, 20.0, 40.0)),
            fault_ms=dice.pick((10.0, 40.0, 150.0)),
        ),
        workload=JournalWorkload(
            timeout_ms=dice.pick((40, 100, 300)),
            segment_batches_max=dice.pick((1, 4, 7)),
            batch_txns_max=dice.pick((1, 3)),
            pause_ms=dice.pick((1.0, 6.0)),
            takeover_ms=dice.pick((10.0, 40.0, 120.0)),
            restart_ms=dice.pick((3, 15, 50)),
            read_ms=dice.pick((1.5, 6.0, 40.0)),
            read_txns_max=dice.pick((1, 20)),
            cache_bytes=dice.pick((150, 1_000, 100_000)),
            preallocation_bytes=dice.pick((64, 300, 4096)),
            writers=dice.pick((1, 2, 2)),
            path_bytes_max=dice.pick((0, 0, 1200)),
        ),
        network=NetworkFaults(
            slow_chance=dice.pick((0.0, 0.05, 0.2)),
            slow_ms=(1.0, dice.pick((10.0, 60.0))),
            reset_mean_ms=dice.pick((None, None, 60.0, 400.0)),
            give_up_ms=dice.pick((50, 400)),
        ),
        disk=DiskFaults(
            stall_chance=dice.pick((0.0, 0.02, 0.1)),
            stall_ms=(5.0, dice.pick((30.0, 200.0))),
            quick_chance=dice.pick((0.0, 0.5, 0.95)),
        ),
    )


def _faults(dice: SimDice) -> tuple[str, ...]:
    chance = dice.pick(FAULT_CHANCES)
    return tuple(
        fault
        for fault in FAULTS
        if dice.chance(ONE_AHEAD_CHANCE if fault == "one journal ahead" else chance)
    )


def _only_disks(mix: JournalMix, dice: SimDice) -> JournalMix:
    """Returns a mix in which one undisturbed writer sends long batches between faults of disks."""
    faults = (dice.pick(DISK_FAULTS[:3]), dice.pick(DISK_FAULTS))
    workload = replace(
        mix.workload,
        writers=1,
        timeout_ms=40,
        takeover_ms=5.0,
        restart_ms=3,
        read_ms=40.0,
        segment_batches_max=12,
        batch_txns_max=6,
        path_bytes_max=dice.pick((300, 1200)),
        preallocation_bytes=dice.pick((4096, 32768)),
    )
    pace = Pace(faults, duration_ms=300, gap_ms=40.0, fault_ms=dice.pick((10.0, 40.0)))
    return JournalMix(pace, workload, NetworkFaults(give_up_ms=50), DiskFaults(stall_chance=0.0))


def run_seed(seed: int, *, watch: Watch | None = None) -> SeedResult:
    """Runs one seed from start to verdict."""
    dice = SimDice(f"journal seed {seed}")
    mix = draw(dice.fork("mix"))
    if seed in DISK_SEEDS:
        mix = _only_disks(mix, dice.fork("disks"))
    world = SimWorld(f"journal world {seed}", disk_faults=mix.disk)
    if watch is not None:
        watch(world)
    run = JournalRun(world, mix, dice.fork("faults"))
    return run_scenario(
        seed, world, Scenario(mix.describe(), run.scenario, run.journals.checker, run.counts)
    )


TrapAction = Callable[[str, str], None]
"""A function that is called with the journal that accepted the request, and the writer's IP
address."""


@dataclass(slots=True)
class _Trap:
    """A fault to inject when a journal accepts this method for the n-th time from now on."""

    method: str
    left: int
    fault: str
    action: TrapAction
    journal: str
    """The journal to watch; "" for any."""


class JournalRun(Nemesis):
    """The world of one seed, and its faults."""

    world_of: type[Journals] = Journals
    trapped_methods: tuple[str, ...] = TRAPPED_METHODS

    def __init__(self, world: SimWorld, mix: JournalMix, dice: SimDice) -> None:
        super().__init__(world, mix.pace, dice)
        self.mix = mix
        self.journals = self.world_of(world, mix.workload)
        self.journals.checker.on_answer = self._before_answer
        self._traps: list[_Trap] = []
        self._answered_requests: dict[str, deque[tuple[str, Message, str]]] = {
            name: deque(maxlen=REPEATABLE_MAX) for name in self.journals.names
        }
        self._one_is_ahead = False
        self._reconnect_last: Callable[[], None] | None = None
        """The function that reconnects the journal that was cut off last."""
        self.injectors = {
            "kill writer": lambda: self.journals.kill(dice.pick(WRITERS)),
            "kill journal": lambda: self.journals.kill(dice.pick(self.journals.names)),
            "pause writer": lambda: self._stop(dice.pick(WRITERS)),
            "pause journal": lambda: self._stop(dice.pick(self.journals.names)),
            "power of a journal": lambda: self._power((dice.pick(self.journals.names),)),
            "power of all journals": lambda: self._power(self.journals.names),
            "power at an effect": self._power_at_an_effect,
            "trap": self._set_trap,
            "rotate": self._rotate,
            "one journal ahead": self._let_one_get_ahead,
            "cut one way": lambda: self._cut_path(both=False),
            "cut": lambda: self._cut_path(both=True),
            "full disk": self._fill_disk,
            "flip a bit": self._flip_a_bit,
            "clock jump": self._shift_clock,
            "repeat": self._repeat,
            "torn batch": self._tear_a_batch,
            "damage": lambda: self._damage_behind_a_laggard(is_repair=False),
            "lost bytes": lambda: self._damage_behind_a_laggard(is_repair=True),
            "failed sync": self._fail_a_sync,
            "hanging disk": lambda: self._any_platter().hang(mix.pace.fault_ms / 1000),
        }

    async def scenario(self) -> None:
        """Runs the writers under faults and checks the journals. Raises Violation if an invariant
        did not hold."""
        loop, journals = self.world.loop, self.journals
        machine = journals.machines[WRITERS[0]]
        tasks = journals.supervise()
        try:
            await asyncio.sleep(0.01)
            formatting = machine.start("tool", journals.format)
            await ended_in_time(formatting, "the journals are formatted")
            tasks += journals.start_writers()
            await self.inject_faults(self.mix.network, lambda: bool(journals.checker.violations))
            self.repair_all()
            writer = machine.start("tool", lambda process: write_after_repair(journals, process))
            await ended_in_time(writer, "a writer succeeds")
            if journals.checker.violations:
                raise Violation("see above")
            journals.check(without=self.journals.checker.corrupted_journal)
        finally:
            loop.note("end")
            for task in tasks:
                task.cancel()

    # --- faults ---

    def _begin(self) -> None:
        if "one journal ahead" in self.pace.faults:
            self._let_one_get_ahead()

    def repair_all(self) -> None:
        self._traps.clear()
        self.journals.stopping = True
        for name in self.journals.names:
            platter = self.journals.machines[name].platter
            platter.on_operation, platter.failing_syncs = None, 0
        super().repair_all()
        self._kill_writers()

    def counts(self) -> dict[str, int]:
        record = self.journals.record
        return {
            "faults": self.fault_count,
            "recoveries": record.recoveries,
            "transactions": len(record.acked),
        }

    def _stop(self, name: str) -> None:
        self._pause(self.journals.running[name])

    def _power(self, names: tuple[str, ...]) -> None:
        off = [name for name in names if self.journals.power_off(name)]

        def restore() -> None:
            for name in off:
                self.journals.power_on(name)

        if off:
            self._repair_later(restore)

    def _power_at_an_effect(self) -> None:
        """Cuts the power before or after the n-th durable operation from now on."""
        name = self._dice.pick(self.journals.names)
        platter = self.journals.machines[name].platter
        wanted, left = self._dice.pick(("before", "after")), self._dice.below(6)

        def watch(moment: str, what: str) -> None:
            nonlocal left
            if moment != wanted:
                return
            left -= 1
            if left < 0:
                platter.on_operation = None
                self.world.loop.note(f"power goes {moment} {name} {what}")
                # Cut the power as soon as the caller waits, not while it is running.
                context = self.world.loop.world.context
                self.world.loop.call_soon(self._power, (name,), context=context)

        platter.on_operation = watch

    def _set_trap(self) -> None:
        dice = self._dice
        actions: dict[str, TrapAction] = {
            "kill writer": lambda _, writer: self._kill_writer_at(writer),
            "kill journal": lambda journal, _: self.journals.kill(journal),
            "power of a journal": lambda journal, _: self._power((journal,)),
            "kill others": lambda journal, _: self._kill_others(journal),
            "cut off": lambda journal, _: self._cut_off(journal),
        }
        fault = dice.pick(list(actions))
        self._trap(dice.pick(self.trapped_methods), dice.below(4), fault, actions[fault])

    def _trap(
        self, method: str, left: int, fault: str, action: TrapAction, *, at: str = ""
    ) -> None:
        where = f" at {at}" if at else ""
        self.world.loop.note(f"trap: {fault} after {left + 1} answers to {method}{where}")
        self._traps.append(_Trap(method, left, fault, action, at))

    def _before_answer(self, journal: str, method: str, request: Message, caller: str) -> None:
        """Triggers the traps that are due when a journal is about to accept a request."""
        self._answered_requests[journal].append((method, request, caller))
        for trap in list(self._traps):
            if trap.method != method or trap.journal not in ("", journal):
                continue
            trap.left -= 1
            if trap.left < 0:
                self._traps.remove(trap)
                self.world.loop.note(f"trap at {journal}: {trap.fault}")
                context = self.world.loop.world.context
                self.world.loop.call_soon(trap.action, journal, caller, context=context)

    def _kill_writer_at(self, ip: str) -> None:
        for name in WRITERS:
            if self.journals.machines[name].host.ip == ip:
                self.journals.kill(name)

    def _kill_writers(self) -> None:
        for name in WRITERS:
            self.journals.kill(name)

    def _replace_writers(self) -> None:
        """Replaces the writers by new ones without their state; undelivered requests are lost."""
        for name in WRITERS:
            if self.journals.power_off(name):
                self.journals.power_on(name)
            self.journals.restart_soon(name)

    def _kill_others(self, journal: str) -> None:
        for name in self.journals.names:
            if name != journal:
                self.journals.kill(name)

    def _rotate(self) -> None:
        """Cuts off another journal and reconnects the previous one; may also kill the writers."""
        if self._reconnect_last is not None:
            self.repair_now(self._reconnect_last)
        self._cut_off(self._dice.pick(self.journals.names))
        if self._dice.chance(0.5):
            self._kill_writers()

    def _cut_off(self, name: str) -> None:
        self._reconnect_last = self._isolate(name)
        self._repair_later(self._reconnect_last)

    def _isolate(self, name: str) -> Callable[[], None]:
        others = [other for other in self.journals.machines if other != name]
        return self.cut_paths([p for o in others for p in ((name, o), (o, name))])

    def _let_one_get_ahead(self) -> None:
        """Sets up the fault `one journal ahead`, which begins when all journals have started a
        segment or hold some batches of it."""
        if self._one_is_ahead:
            return
        self._one_is_ahead = True
        names = [*self.journals.names]
        self._dice.shuffle(names)
        fresh = self._dice.chance(0.5)
        # The next writer recovers the segment if the other two hold a part of it; if they hold
        # nothing, it starts the segment again.
        method = "start_log_segment" if fresh else "journal"
        left = 1 + 3 * self._dice.below(2) if fresh else self._dice.below(4)
        self._trap(
            method, left, "one journal ahead", lambda *_: self._write_to_one(fresh, *names[:3])
        )

    def _write_to_one(self, fresh: bool, ahead: str, second: str, third: str) -> None:
        """Lets only `ahead` receive what writers send."""
        repair = self.cut_paths([(w, jn) for w in WRITERS for jn in (second, third)])
        gone = False

        def go(*_: str) -> None:
            nonlocal gone
            if not gone:
                gone = True
                self._continue_without(repair, fresh, ahead, second, third)

        self._trap("journal", self._dice.below(3), "leave", go, at=ahead)
        self._later(self.mix.workload.timeout_ms / 2, go)

    def _continue_without(
        self, before: Callable[[], None], fresh: bool, ahead: str, second: str, third: str
    ) -> None:
        """Cuts off `ahead`; a writer takes over with the content of the other two."""
        self._replace_writers()
        before()
        repair = [self._isolate(ahead)]

        def back(*_: str) -> None:
            if self._one_is_ahead:
                self._reconnect(repair, second)

        def half(*_: str) -> None:
            repair.append(self.cut_paths([(writer, third) for writer in WRITERS]))

        def orphan(*_: str) -> None:
            self.journals.kill(third)
            back()

        if fresh:
            self._trap("journal", 1 + self._dice.below(3), "return", back)
        else:
            # The segment recovered in between is accepted by two journals and finalized by one.
            self._trap("accept_recovery", 1, "cut", half)
            self._trap("finalize_log_segment", 0, "orphan", orphan)
        self._later(60 + 2 * self.mix.workload.takeover_ms, back)

    def _reconnect(self, before: list[Callable[[], None]], away: str) -> None:
        """Reconnects the journal that was ahead, and cuts off another one."""
        self._one_is_ahead = False
        self._replace_writers()
        repair = self._isolate(away)
        for undo in before:
            undo()
        # If repairs came too early, the writers would recover from the journal that is cut off now.
        end_s = self.world.loop.time() + TAKEOVER_S
        self.faults_until_s = max(self.faults_until_s, end_s)
        self._later(100 + 2 * self.mix.workload.takeover_ms, repair)

    def _later(self, delay_ms: float, then: Callable[..., None], *arguments: object) -> None:
        """Continues a scenario later, unless everything was repaired in the meantime."""
        self.world.loop.call_later(delay_ms / 1000, self._continue_scenario, then, *arguments)

    def _continue_scenario(self, then: Callable[..., None], *arguments: object) -> None:
        if not self.journals.stopping:
            then(*arguments)

    def _cut_path(self, *, both: bool) -> None:
        one, other = self._dice.pick(WRITERS), self._dice.pick(self.journals.names)
        if self._dice.chance(0.5):
            one, other = other, one
        paths = [(one, other), (other, one)] if both else [(one, other)]
        self._repair_later(self.cut_paths(paths))

    def _repeat(self) -> None:
        """Repeats an answered request, as if from a lost connection, sometimes after a restart.

        hdfsd's writer never sends a request twice, but the library of another writer may.
        """
        name = self._dice.pick(self.journals.names)
        if self._dice.chance(0.3):
            self._trap("start_log_segment", 0, "repeat the start", self._repeat_start, at=name)
        elif self._answered_requests[name]:
            again = self._dice.pick(self._answered_requests[name])
            self._send_again(name, again, restarts=self._dice.chance(0.5))

    def _repeat_start(self, name: str, _: str) -> None:
        """Repeats the start of a segment after its first batch and a restart (J7)."""
        start = self._answered_requests[name][-1]
        self._trap(
            "journal", 0, "repeat", lambda *_: self._send_again(name, start, restarts=True), at=name
        )

    def _send_again(self, name: str, again: tuple[str, Message, str], *, restarts: bool) -> None:
        delay_ms = 0.0
        if restarts:
            self.journals.kill(name)
            delay_ms = self.mix.workload.restart_ms + 10
        self._later(delay_ms, self.journals.repeat, name, *again)

    def _fill_disk(self) -> None:
        self._fill(self.journals.machines[self.journals.names[0]].platter, self._dice.below(2_000))

    def _flip_a_bit(self) -> None:
        """Corrupts one copy of a segment that every journal has finalized, so good ones remain."""
        checker = self.journals.checker
        found = copies(checker.platters, CURRENT_DIR) if not checker.corrupted_journal else []
        name = self._dice.pick(self.journals.names)
        for first in sorted({copy.first_txid for copy in found}):
            held = [copy for copy in found if copy.first_txid == first and copy.finalized]
            if len(held) >= len(JOURNALS) and any(copy.journal == name for copy in held):
                path = (
                    f"{CURRENT_DIR}/{files.finalized_name(held[0].first_txid, held[0].last_txid)}"
                )
                platter = self.journals.machines[name].platter
                checker.corrupted_journal = name
                offset = self._dice.below(len(platter.file(path).data))
                self.world.loop.note(f"a bit flips on {name}: {path} at {offset}")
                platter.corrupt(path, offset)
                return

    def _any_platter(self) -> Platter:
        return self.journals.machines[self._dice.pick(self.journals.names)].platter

    def _fail_a_sync(self) -> None:
        self._any_platter().failing_syncs = 1

    def _tear_a_batch(self) -> None:
        platters = list(self.journals.checker.platters.values())

        def cut_power() -> None:
            for platter in platters:
                platter.half_done = 0.0
            self._power(self.journals.names)
            for platter in platters:
                platter.half_done = 0.5

        def watch(moment: str, what: str) -> None:
            if moment == "before" and what.startswith(f"syncs {CURRENT_DIR}/edits"):
                for platter in platters:
                    platter.on_operation = None
                    platter.hang(0.005)
                loop = self.world.loop
                loop.call_soon(self._later, 3, cut_power, context=loop.world.context)

        for platter in platters:
            platter.on_operation = watch

    def _damage_behind_a_laggard(self, *, is_repair: bool) -> None:
        names = [*self.journals.names]
        self._dice.shuffle(names)
        victim, laggard, intact = names[:3]
        if self.journals.checker.corrupted_journal or self._dice.chance(0.3):
            self._damage(victim, is_repair=is_repair)
            return
        reconnect = self._isolate(laggard)
        self._repair_later(reconnect)

        def strike(*_: str) -> None:
            self._replace_writers()
            self._damage(victim, is_repair=is_repair)
            self.repair_now(reconnect)
            self._later(1000 * TAKEOVER_S, self._isolate(intact))
            self.faults_until_s = max(self.faults_until_s, self.world.loop.time() + TAKEOVER_S)

        method = self._dice.pick(("journal", "journal", "journal", *LAST_STEPS))
        left = 1 + self._dice.below(3) if method == "journal" else 0
        self._trap(method, left, "damage", strike, at=victim)

    def _damage(self, name: str, *, is_repair: bool) -> None:
        """Damages one file, unless this seed has done so before."""
        checker, dice = self.journals.checker, self._dice
        platter = checker.platters[name]
        if checker.corrupted_journal or platter.find(f"{CURRENT_DIR}/{layout.VERSION}") is None:
            return
        was_on = is_repair and self.journals.power_off(name)
        present = sorted(platter.directory(CURRENT_DIR).entries)
        small = [layout.COMMITTED_TXID, layout.LAST_PROMISED_EPOCH, layout.LAST_WRITER_EPOCH]
        paxos = platter.find(f"{CURRENT_DIR}/{layout.PAXOS}")
        choices = [one for one in (*small, layout.INVENTORY) if one in present]
        choices += [f"{layout.PAXOS}/{one}" for one in getattr(paxos, "entries", ())]
        segments = [segment.name for segment in files.segments_in(present)]
        choices += 3 * segments[-1:] + segments[-2:]
        if layout.COMMITTED_TXID in present and not is_repair:
            choices.append(layout.COMMITTED_TXID)  # Only some of its flipped bits matter.
        checker.corrupted_journal = name
        harm = lose_synced_bytes if is_repair else damage_file
        harm(platter, f"{CURRENT_DIR}/{dice.pick(choices)}", dice)
        if was_on or (not is_repair and dice.chance(0.7) and self.journals.power_off(name)):
            self.journals.power_on(name)

    def _shift_clock(self) -> None:
        self._jump([self.journals.machines[name] for name in (*self.journals.names, *WRITERS)])
