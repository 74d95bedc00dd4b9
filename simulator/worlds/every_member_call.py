"""Driver. Runs a change of JournalNodes with a fault at every call, then at every pair.

A writer replaces jn1 by jn4, and writes a transaction in each segment. Further writers start with
the first site file, and repeat or resume the change until it has ended. The faults are those of
simulator.worlds.every_call on all four JournalNodes, and the death of the writer before an answer
reaches it.

After each run the change must have ended, the records must have obeyed M3 and M4, and a majority of
the new members must have every acknowledged transaction.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import partial
from itertools import combinations

from hdfsd.base.errors import IOFault, QuorumLost
from hdfsd.base.ids import Address, TxId
from hdfsd.journal.quorum.member_change import MemberChanges
from simulator.checkers import Violation
from simulator.journal_clients import write_after_repair
from simulator.journals import JOURNALS, RPC_PORT, WRITERS
from simulator.ports.world import Process
from simulator.worlds import every_call
from simulator.worlds.every_call import FaultPoint, FaultyRun, Result
from simulator.worlds.member_seeds import ChangingJournals

OLD, NEW = Address("jn1", RPC_PORT), Address("jn4", RPC_PORT)
WRITERS_MAX = 4
"""Each of two faults may end one writer, and its successor may start before a restart has ended."""
PAUSE_S = 0.05


class MemberChangeRun(FaultyRun):
    """One change of the set with the given faults."""

    journals: ChangingJournals
    world_of = ChangingJournals
    watched = (*JOURNALS, NEW.host)
    faults = every_call.CALLS | {"kill writer": "answer"}
    liveness_s = 150
    """A request to join waits 60 s for a machine without power, and this may happen twice."""

    async def _story(self) -> None:
        journals = self.journals
        journals.checker.on_answer = lambda journal, method, request, _: (
            journals.records.request_answered(journal, method, request)
        )
        self._has_ended = False
        for number in range(WRITERS_MAX):
            await self._in_time("the change", WRITERS[number % 2], self._change)
            if self._has_ended:
                break
            await asyncio.sleep(PAUSE_S)
        else:
            raise Violation(f"liveness: {WRITERS_MAX} writers did not end the change")
        self._wanted.clear()
        await self._in_time("the last writer", WRITERS[0], partial(write_after_repair, journals))
        record = journals.records.newest()
        if record.target or {node.host for node in record.members} != {*self.watched} - {OLD.host}:
            raise Violation(f"the change has ended, but the members are {record.describe()}")

    async def _change(self, process: Process) -> None:
        journals, journal = self.journals, self.journals.connect(process)

        async def begin_segment(first: TxId) -> None:
            await journal.start_segment(first)
            await journals.write(journal, process.lane.name, first, 1)

        async def roll() -> None:
            last = journal.committed_txid
            await journal.finalize_segment(last, last)
            await begin_segment(TxId(last + 1))

        try:
            await begin_segment(await journals.take_over(journal))
            while (record := journal.members.current).target or NEW not in record.members:
                command = ("resume", ()) if record.target else ("replace", (OLD, NEW))
                with suppress(IOFault):
                    await MemberChanges().run(journal, roll, *command)
                    break
                await asyncio.sleep(PAUSE_S)
                await journal.confirm()
            self._has_ended = True
        except QuorumLost:
            pass  # The next writer takes over.
        finally:
            await journal.close()


def run(points: Sequence[FaultPoint] = ()) -> Result:
    return every_call.run(points, MemberChangeRun)


def singles() -> list[FaultPoint]:
    return every_call.singles(MemberChangeRun)


def pairs() -> Iterator[tuple[FaultPoint, FaultPoint]]:
    return combinations(singles(), 2)


def kinds_of_pairs() -> Iterator[tuple[FaultPoint, FaultPoint]]:
    """Leaves out the pairs that hit jn3 but not jn2, because both have the same part."""
    for near, far in pairs():
        hit = (near.journal, far.journal)
        if "jn2" in hit or "jn3" not in hit:
            yield near, far
