"""Driver. Seeds of the world `names`: the journal world with three or five JournalNodes that share
one name and have no names of their own.

Each machine gets its own answers from the name service, and every writer starts without knowledge.
Besides some faults of simulator.worlds.journal_seeds, these occur:

- `short answer`: a machine's answers lack some or all JournalNodes, also at the format;
- `second address`: a JournalNode is listed under two addresses, often in a short answer. If the
  reader gets that answer, only the listed JournalNodes receive the next batches;
- `move`: a JournalNode restarts with a new address, while answers may still have the old one;
- `swap`: two JournalNodes restart with each other's address.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from itertools import count

from hdfsd.base.config.nameservices import JournalAddress
from hdfsd.base.errors import IOFault, QuorumLost
from hdfsd.base.ids import Address, TxId
from hdfsd.base.ports.journal import JournalWriter
from hdfsd.journal.node import layout
from simulator.journal_clients import JournalWorkload
from simulator.journals import (
    CURRENT_DIR,
    INFO,
    JOURNAL_ID,
    JOURNALS,
    READER,
    RPC_PORT,
    WRITERS,
    Journals,
)
from simulator.nemesis import Pace
from simulator.ports.disk import Platter
from simulator.ports.randomness import SimDice
from simulator.ports.world import Process, SimWorld
from simulator.seed_result import Scenario, SeedResult, Watch, run_scenario
from simulator.worlds import journal_seeds
from simulator.worlds.journal_seeds import JournalMix, JournalRun

NAME = "journal"
ASKERS = (*WRITERS, READER)
OTHER_FAULTS = ("kill writer", "kill journal", "pause journal", "power of a journal", "trap", "cut")
NAME_FAULTS = ("short answer", "short answer", "second address", "move", "swap")


class NamedJournals(Journals):
    """The journal world, in which writers and the reader know only the shared name."""

    def __init__(self, world: SimWorld, workload: JournalWorkload) -> None:
        super().__init__(world, workload, majority=len(self.names) // 2 + 1)
        size = world.dice.fork("size").pick((0, 0, len(self.names)))
        self.address = JournalAddress(JOURNAL_ID, (Address(NAME, RPC_PORT),), True, size)
        self._numbers = count(1)
        self.addresses = {name: self.new_address(name) for name in self.names}
        self.answers: dict[str, list[str]] = {}
        """The wrong answer that each machine gets at present."""
        world.fabric.shared_names[NAME] = self._answer

    def new_address(self, name: str) -> str:
        address = f"10.9.0.{next(self._numbers)}"
        self.world.fabric.add_address(address, self.machines[name].host)
        return address

    def _answer(self, asker: str) -> list[str]:
        return self.answers.get(asker, list(self.addresses.values()))

    def identity_of(self, name: str) -> str:
        return name

    async def take_over(self, journal: JournalWriter) -> TxId:
        """Checks that a majority of all JournalNodes has promised the writer's epoch."""
        txid = await super().take_over(journal)
        path = f"{CURRENT_DIR}/{layout.LAST_PROMISED_EPOCH}"
        promised = [int(platter.durable(path) or 0) for platter in self.checker.platters.values()]
        if sum(epoch >= journal.epoch for epoch in promised) < self._majority:
            self.checker.report_violation("P2", f"epoch {journal.epoch} is used after {promised}")
        return txid

    def note_shown(self, txid: int, frame: bytes) -> None:
        """Checks that a majority of all JournalNodes has each transaction that the reader gets."""
        if txid not in self.record.shown:
            copies = sum(_holds(platter, frame) for platter in self.checker.platters.values())
            if copies < self._majority:
                self.checker.report_violation("P6", f"txid {txid} is shown with {copies} copies")
        super().note_shown(txid, frame)

    async def format(self, process: Process) -> None:
        """Tries to format with a short answer first, which must fail.

        The real format needs every JournalNode to answer within the seed's time-out, which a
        single slow packet can exceed. The operator therefore repeats a format that was refused.
        """
        shown = process.dice.below(len(self.names) if self.address.size else len(JOURNALS))
        self.answers[process.machine.name] = list(self.addresses.values())[:shown]
        journal = self.connect(process)
        try:
            await journal.has_data()
            await journal.format(INFO)
        except QuorumLost, IOFault:
            pass
        else:
            self.checker.report_violation("N2", f"the format has succeeded on {shown} JournalNodes")
        finally:
            await journal.close()
        self.answers.clear()
        while True:
            with suppress(QuorumLost):
                return await super().format(process)


def _holds(platter: Platter, frame: bytes) -> bool:
    names = (name for name in platter.directory(CURRENT_DIR).entries if name.startswith("edits_"))
    return any(frame in platter.file(f"{CURRENT_DIR}/{name}").durable for name in names)


class FiveNamedJournals(NamedJournals):
    names = (*JOURNALS, "jn4", "jn5")


class NameRun(JournalRun):
    """The world of one seed, and its faults."""

    journals: NamedJournals
    world_of = NamedJournals

    def __init__(self, world: SimWorld, mix: JournalMix, dice: SimDice) -> None:
        super().__init__(world, mix, dice)
        self.injectors = {
            **self.injectors,
            "short answer": self._shorten,
            "second address": self._list_twice,
            "move": self._move,
            "swap": self._swap,
        }

    def _some_names(self, least: int, most: int) -> list[str]:
        names = [*self.journals.names]
        self._dice.shuffle(names)
        return names[: least + self._dice.below(most - least + 1)]

    def _answer_with(self, asker: str, addresses: list[str]) -> None:
        """Gives one machine this answer for a while, and often restarts its process."""
        answers = self.journals.answers
        answers[asker] = addresses
        self.world.loop.note(f"{asker} resolves {NAME} to {addresses}")

        def repair() -> None:
            if answers.get(asker) is addresses:
                del answers[asker]

        self._repair_later(repair)
        if self._dice.chance(0.7):
            self.journals.kill(asker)
            self.journals.restart_soon(asker)

    def _shorten(self) -> None:
        names = self._some_names(0, len(self.journals.names) - 1)
        self._answer_with(self._dice.pick(ASKERS), [self.journals.addresses[n] for n in names])

    def _list_twice(self) -> None:
        journals = self.journals
        names = self._some_names(
            1, self._dice.pick((len(journals.names) // 2, len(journals.names)))
        )
        second = [journals.new_address(name) for name in names]
        asker = self._dice.pick(ASKERS)
        self._answer_with(asker, second + [journals.addresses[name] for name in names])
        if asker == READER:
            self._trap("journal", 3 + self._dice.below(12), "ahead", lambda *_: self._favour(names))

    def _favour(self, names: list[str]) -> None:
        """Lets only these JournalNodes receive what writers send."""
        others = [name for name in self.journals.names if name not in names]
        self._repair_later(
            self.cut_paths([(writer, name) for writer in WRITERS for name in others])
        )

    def _move(self) -> None:
        journals, (name,) = self.journals, self._some_names(1, 1)
        if self._dice.chance(0.3):
            self._answer_with(self._dice.pick(ASKERS), list(journals.addresses.values()))
        self.world.fabric.add_address(journals.addresses[name], None)
        journals.addresses[name] = journals.new_address(name)
        journals.kill(name)

    def _swap(self) -> None:
        journals, (one, other) = self.journals, self._some_names(2, 2)
        addresses = journals.addresses
        addresses[one], addresses[other] = addresses[other], addresses[one]
        for name in (one, other):
            self.world.fabric.add_address(addresses[name], journals.machines[name].host)
            journals.kill(name)


class FiveNameRun(NameRun):
    world_of = FiveNamedJournals


def run_seed(seed: int, *, watch: Watch | None = None) -> SeedResult:
    """Runs one seed from start to verdict."""
    dice = SimDice(f"names seed {seed}")
    mix = journal_seeds.draw(dice.fork("mix"))
    faults = (*NAME_FAULTS, *(fault for fault in OTHER_FAULTS if dice.chance(0.4)))
    pace = Pace(faults, 600, gap_ms=dice.pick((30.0, 80.0)), fault_ms=dice.pick((60.0, 200.0)))
    workload = replace(mix.workload, read_ms=dice.pick((1.5, 6.0)), read_txns_max=20)
    mix = replace(
        mix,
        pace=pace,
        workload=workload,
        disk=replace(mix.disk, stall_chance=mix.disk.stall_chance / 10),
    )
    world = SimWorld(f"names world {seed}", disk_faults=mix.disk)
    if watch is not None:
        watch(world)
    run = dice.pick((NameRun, FiveNameRun))(world, mix, dice.fork("faults"))
    return run_scenario(
        seed, world, Scenario(mix.describe(), run.scenario, run.journals.checker, run.counts)
    )
