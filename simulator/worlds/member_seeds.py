"""Driver. Seeds of the world `members`: the journal world with six JournalNodes, whose set changes.

Writers and the reader always start with the first site file. A writer mostly lives until its change
has ended; the next one resumes or undoes an interrupted change. All faults of
simulator.worlds.journal_seeds occur, and traps also wait for the storing of a record. In the end
only the members count.
"""

from __future__ import annotations

import asyncio
import json
from collections import Counter
from contextlib import suppress
from dataclasses import replace

from hdfsd.base.errors import IOFault, QuorumLost
from hdfsd.base.ids import Address, TxId
from hdfsd.journal.node import layout
from hdfsd.journal.quorum.member_change import MemberChanges, Roll
from hdfsd.journal.quorum.writer import QuorumWriter
from hdfsd.journal.rules.members import Membership, newest, record_in
from hdfsd.journal.rules.voters import majority
from hdfsd.protocol.wire.messages import Message, qjournal
from simulator.checkers import InvariantChecker, Violation, copies
from simulator.journal_clients import JournalWorkload, frames_of
from simulator.journals import CURRENT_DIR, JOURNALS, RPC_PORT, Journals
from simulator.ports.randomness import SimDice
from simulator.ports.world import Process, SimWorld
from simulator.seed_result import Scenario, SeedResult, Watch, run_scenario
from simulator.worlds import journal_seeds
from simulator.worlds.journal_seeds import JournalRun

NAMES = (*JOURNALS, "jn4", "jn5", "jn6")
FIRST = Membership(tuple(Address(name, RPC_PORT) for name in JOURNALS))
OUTCOMES = {"resume": "resumed", "undo": "undone"}


class RecordChecker:
    """The observer of the membership records that JournalNodes store. It checks M3 and M4."""

    def __init__(self, checker: InvariantChecker, outcomes: Counter[str]) -> None:
        self._checker = checker
        self._outcomes = outcomes
        self.used = FIRST
        """The newest record that any JournalNode has accepted."""

    def newest(self) -> Membership:
        """Returns the highest record that is durable on any JournalNode."""
        return newest(*map(self._stored, NAMES)) or FIRST

    def request_answered(self, journal: str, method: str, request: Message) -> None:
        used = self.used
        if isinstance(request, qjournal.StartLogSegmentRequestProto):
            if used.version > 1 and request.reqInfo.epoch > used.epoch:
                self._checker.report_violation("M3", f"{journal}: a segment without a record")
        elif method == "store_membership" and (record := record_in(request)) is not None:
            if record.rank <= used.rank:
                return
            self.used = record
            if record.epoch == used.epoch:
                self._check_quorum(f"version {record.version} is stored", used)
                if record.members != used.members and not used.is_joint:
                    self._checker.report_violation("M4", "the members change at once")
            elif record.is_joint:
                self._outcomes["found joint"] += 1

    def _stored(self, name: str) -> Membership | None:
        checker = self._checker
        data = checker.platters[name].durable(f"{checker.current_dir}/{layout.MEMBERS}")
        return Membership.from_json(json.loads(data)) if data else None

    def _check_quorum(self, what: str, record: Membership) -> None:
        """Checks that a quorum of `record` has stored it or a higher one."""
        for nodes in record.quorums:
            ranks = [(self._stored(node.host) or FIRST).rank for node in nodes]
            if sum(one >= record.rank for one in ranks) < majority(len(nodes)):
                problem = f"{what}, but {record.rank} is on no quorum: {ranks}"
                self._checker.report_violation("M3", problem)


class ChangingJournals(Journals):
    """The journal world, in which every writer also gets commands from an operator."""

    names = NAMES

    def __init__(self, world: SimWorld, workload: JournalWorkload) -> None:
        super().__init__(world, workload, majority=len(NAMES) + 1)
        self.outcomes: Counter[str] = Counter()
        self.records = RecordChecker(self.checker, self.outcomes)

    async def writer(self, process: Process) -> None:
        journal, dice = self.connect(process), process.dice.fork("writer")
        rolls: list[asyncio.Future[None]] = []
        operator = None

        async def roll() -> None:
            rolls.append(asyncio.get_running_loop().create_future())
            await rolls[-1]

        try:
            txid = await self.take_over(journal)
            operator = asyncio.ensure_future(self._operate(journal, roll, dice))
            while not operator.done():
                due, rolls[:] = rolls[:], []
                await journal.start_segment(txid)
                for waiter in due:
                    waiter.set_result(None)
                first = txid
                # A segment ends when the change asks for that, and now and then for other reasons.
                while txid == first or not (rolls or operator.done() or dice.chance(0.03)):
                    await self.write(journal, process.lane.name, txid, 1)
                    txid = TxId(txid + 1)
                    await asyncio.sleep(self.workload.pause_ms * 2 * dice.fraction() / 1000)
                await journal.finalize_segment(first, TxId(txid - 1))
            operator.result()
        except QuorumLost:
            return
        finally:
            if operator is not None:
                operator.cancel()
            await journal.close()

    async def _operate(self, writer: QuorumWriter, roll: Roll, dice: SimDice) -> None:
        changes = MemberChanges()
        for _ in range(1 + dice.below(2)):
            command, nodes = draw_command(writer.members.current, dice)
            self.world.loop.note(f"journal {command} {' '.join(map(str, nodes))}")
            with suppress(IOFault):
                await changes.run(writer, roll, command, nodes)
                self.outcomes[OUTCOMES.get(command, "changed")] += 1
            await asyncio.sleep(0.02 * dice.fraction())

    def check(self, *, without: str = "") -> None:
        """Checks that a majority of the final members has each transaction."""
        members = self.records.newest().members
        platters = {n.host: self.machines[n.host].platter for n in members if n.host != without}
        holders = Counter(
            frame
            for copy in copies(platters, CURRENT_DIR)
            for frame in frames_of(
                copy.first_txid, copy.last_txid - copy.first_txid + 1, copy.frames
            )
        )
        needed = majority(len(members)) - (len(members) - len(platters))
        held = dict(frame for frame, count in holders.items() if count >= needed)
        held |= {t: data for t, data in self.record.acked.items() if holders[t, data] >= needed}
        if wrong := self.record.first_difference(held):
            raise Violation(wrong)


def draw_command(record: Membership, dice: SimDice) -> tuple[str, list[Address]]:
    """Draws an operator's command that fits this record."""
    if record.target:
        return dice.pick(("resume", "resume", "undo")), []
    members = list(record.members)
    others = [node for name in NAMES if (node := Address(name, RPC_PORT)) not in members]
    dice.shuffle(members)
    dice.shuffle(others)
    if dice.chance(0.5):
        pairs = list(zip(members, others))[: dice.pick((1, 2, 3))]
        return "replace", [node for pair in pairs for node in pair]
    return ("add", others[:2]) if len(members) == len(JOURNALS) else ("remove", members[:2])


class MemberRun(JournalRun):
    """The world of one seed, and its faults."""

    journals: ChangingJournals
    world_of = ChangingJournals
    trapped_methods = (*journal_seeds.TRAPPED_METHODS, *["store_membership"] * 8)

    def _begin(self) -> None:
        super()._begin()
        self._trap("store_membership", self._dice.below(16), "interrupt", self._interrupt)

    def _interrupt(self, journal: str, caller: str) -> None:
        """Replaces the writers within a change, and hides one JournalNode from the next."""
        self._replace_writers()
        if self._dice.chance(0.5):
            self._cut_off(journal)
        self._trap("store_membership", 4 + self._dice.below(30), "interrupt", self._interrupt)

    def _before_answer(self, journal: str, method: str, request: Message, caller: str) -> None:
        super()._before_answer(journal, method, request, caller)
        self.journals.records.request_answered(journal, method, request)

    def counts(self) -> dict[str, int]:
        kinds = ("changed", "resumed", "undone", "found joint")
        return super().counts() | {kind: self.journals.outcomes[kind] for kind in kinds}


def run_seed(seed: int, *, watch: Watch | None = None) -> SeedResult:
    """Runs one seed from start to verdict."""
    dice = SimDice(f"members seed {seed}")
    mix = journal_seeds.draw(dice.fork("mix"))
    # A change takes several segments, so faults and takeovers are rarer than in the journal world.
    mix = replace(
        mix,
        pace=replace(mix.pace, duration_ms=1200, gap_ms=dice.pick((40.0, 150.0))),
        workload=replace(
            mix.workload,
            takeover_ms=dice.pick((100.0, 400.0)),
            timeout_ms=dice.pick((100, 300)),
            writers=dice.pick((1, 2)),
            pause_ms=12.0,
            read_ms=dice.pick((15.0, 60.0)),
        ),
        disk=replace(mix.disk, stall_chance=mix.disk.stall_chance / 10),
        network=replace(
            mix.network,
            slow_chance=mix.network.slow_chance / 5,
            reset_mean_ms=dice.pick((None, None, 2000.0)),
        ),
    )
    world = SimWorld(f"members world {seed}", disk_faults=mix.disk)
    if watch is not None:
        watch(world)
    run = MemberRun(world, mix, dice.fork("faults"))
    return run_scenario(
        seed, world, Scenario(mix.describe(), run.scenario, run.journals.checker, run.counts)
    )
