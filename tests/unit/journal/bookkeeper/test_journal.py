"""A journal in BookKeeper with a fault at any call: acknowledged edits survive (P1), there is one
writer (P2), and every recovery finds the same end (P3)."""

from __future__ import annotations

import asyncio
import gc
import logging
import warnings
from collections.abc import Callable, Coroutine, Iterator
from itertools import product
from typing import Any

import pytest

from hdfsd.base.errors import HdfsdError, InvariantBroken, QuorumLost
from hdfsd.base.ids import TxId
from hdfsd.journal.bookkeeper.journal import BookKeeperJournal
from simulator.ports.randomness import SimDice
from simulator.ports.world import Process, SimWorld
from tests.support.edit_frames import deletions
from tests.support.fakes.memory_bookkeeper import INFO, Fault, World

QUORUMS = [(3, 3, 2), (3, 2, 2), (2, 2, 2)]
BOOKIES = 4


class Story:
    """A writer that fails or is replaced, then a second and a third one."""

    def __init__(self, quorums: tuple[int, ...], faults: dict[int, Fault], seed: int = 0) -> None:
        self.shared = World(BOOKIES)
        self.quorums = quorums
        self.faults = faults
        self.world = SimWorld(f"bookkeeper {seed}")
        self.acked: list[int] = []
        """The last transactions of the batches that the first writer acknowledged."""
        self.replaced = asyncio.Event()
        self.last = 0

    def journal(self, process: Process) -> BookKeeperJournal:
        name = process.machine.name
        return self.shared.journal(name, process.clock, process.dice, *self.quorums)

    def play(self) -> None:
        self.world.run(self._play())

    async def _play(self) -> None:
        await self._run("admin", self._format)
        self.shared.calls.clear()
        writer = self.world.add_machine("nn1").start("namenode", self._write)
        self.shared.faults, self.shared.kill = self.faults, writer.kill
        await asyncio.wait((writer.ended,), timeout=200)
        self.shared.faults, self.shared.kill = {}, lambda: None
        await self._run("nn2", self._take_over)
        self.replaced.set()
        if writer.running:
            await writer.ended
        if isinstance(writer.outcome, BaseException):
            raise writer.outcome
        await self._run("nn3", self._check_again)

    async def _run(self, name: str, main: Callable[[Process], Coroutine[Any, Any, None]]) -> None:
        process = self.world.add_machine(name).start("namenode", main)
        await process.ended
        if isinstance(process.outcome, BaseException):
            raise process.outcome

    async def _format(self, process: Process) -> None:
        await self.journal(process).format(INFO)

    async def _write(self, process: Process) -> None:
        """One whole segment, and one that stays open. Two batches are on their way together."""
        journal, is_open = self.journal(process), False
        try:
            txid = await journal.recover() + 1
            for rounds in (1, 2):
                first = txid
                await journal.start_segment(TxId(first))
                is_open = True
                for _ in range(rounds):
                    batches = []
                    for size in (1, 2):
                        done = journal.write(TxId(txid), size, deletions(txid, txid + size - 1))
                        txid += size
                        done.add_done_callback(self._acknowledge(txid - 1))
                        batches.append(done)
                    await asyncio.gather(*batches)
                if rounds == 1:
                    is_open = False
                    await journal.finalize_segment(TxId(first), TxId(txid - 1))
        except InvariantBroken:
            raise
        except HdfsdError:
            pass
        # Like a process that was paused, it goes on after it was replaced.
        await self.replaced.wait()
        acked = list(self.acked)
        with pytest.raises(HdfsdError):
            await (journal.confirm() if is_open else journal.start_segment(TxId(txid)))
        assert self.acked == acked
        await journal.close()

    def _acknowledge(self, txid: int) -> Callable[[asyncio.Future[None]], None]:
        def done(batch: asyncio.Future[None]) -> None:
            if not batch.cancelled() and batch.exception() is None:
                self.acked.append(txid)

        return done

    async def _take_over(self, process: Process) -> None:
        journal = self.journal(process)
        try:
            last = await journal.recover()
        except QuorumLost:
            # Without enough bookies there is no writer. They still have everything.
            for bookie in self.shared.bookies.values():
                bookie.alive = True
            journal = self.journal(process)
            last = await journal.recover()
        assert last >= max(self.acked, default=0)
        self.shared.deliver()
        await journal.start_segment(TxId(last + 1))
        await journal.write(TxId(last + 1), 1, deletions(last + 1, last + 1))
        await journal.finalize_segment(TxId(last + 1), TxId(last + 1))
        self.last = last + 1

    async def _check_again(self, process: Process) -> None:
        journal = self.journal(process)
        assert await journal.newest_txid() == self.last
        assert await journal.recover() == self.last
        data, txid = b"", 1
        while (chunk := await journal.edits(TxId(txid), 4)).count:
            assert chunk.first_txid == txid
            data, txid = data + chunk.data, txid + chunk.count
        assert data == deletions(1, self.last)
        (*_, newest) = await journal.manifest(TxId(1))
        assert newest.last_txid == self.last


@pytest.fixture(autouse=True)
def _quiet() -> Iterator[None]:
    """Thousands of warnings about dead bookies would only take time. Killed processes leave
    coroutines that never began."""
    logging.disable()
    yield
    logging.disable(logging.NOTSET)
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        gc.collect()


def calls_of(quorums: tuple[int, ...]) -> int:
    story = Story(quorums, {})
    story.play()
    assert story.acked == [1, 3, 4, 6, 7, 9]
    return len(story.shared.calls)


@pytest.mark.sim
@pytest.mark.parametrize("quorums", QUORUMS)
def test_every_fault_at_every_call(quorums: tuple[int, ...]) -> None:
    for number, fault in product(range(1, calls_of(quorums) + 1), Fault):
        story = Story(quorums, {number: fault})
        try:
            story.play()
        except BaseException as error:
            call = story.shared.calls[number - 1]
            error.add_note(f"{fault} at call {number}: {call}")
            raise


def test_two_faults() -> None:
    dice = SimDice("pairs")
    for seed in range(60):
        faults = {1 + dice.below(50): dice.pick(list(Fault)) for _ in range(2)}
        try:
            Story(dice.pick(QUORUMS), faults, seed).play()
        except BaseException as error:
            error.add_note(f"{faults}, seed {seed}")
            raise
