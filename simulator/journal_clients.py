"""Driver. Writers and a reader of a shared journal of any kind, and a record of their transactions.

A writer takes over the journal and writes small segments until it loses it. Each transaction is
identified by its bytes. Transactions that were acknowledged to a writer or shown to a reader must
be in the journal at the end (P1, P3, P6).
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from dataclasses import dataclass, field

from hdfsd.base.config.settings.namenode import QuorumSettings
from hdfsd.base.errors import CorruptData, HdfsdError, LinkError, QuorumLost, RemoteFault
from hdfsd.base.ids import TxId
from hdfsd.base.ports.journal import Journal, JournalWriter
from hdfsd.journal.editlog import codec, ops
from hdfsd.journal.editlog.frames import offset_of
from simulator.checkers import InvariantChecker, Violation
from simulator.drawn_sizes import some_kinds
from simulator.ports.randomness import SimDice
from simulator.ports.world import Process, SimWorld

LIVENESS_S = 60
_PAUSE, _ABANDON = "pause between two batches", "leave a segment open"


@dataclass(frozen=True, slots=True)
class JournalWorkload:
    """The parameters of the writers and the reader. The values are small and unusual on purpose."""

    timeout_ms: int = 300
    segment_batches_max: int = 4
    batch_txns_max: int = 3
    pause_ms: float = 5.0
    """The mean time between two batches of a writer."""
    takeover_ms: float = 60.0
    """The mean time until a writer that has ended is started again."""
    restart_ms: int = 20
    """How long a JournalNode that has ended stays down."""
    read_ms: float = 15.0
    read_txns_max: int = 3
    cache_bytes: int = 300
    preallocation_bytes: int = 512
    writers: int = 2
    path_bytes_max: int = 0
    """How much longer an op may be. Only a batch that spans several sectors can be torn."""

    def quorum_settings(self) -> QuorumSettings:
        ms = self.timeout_ms
        return QuorumSettings(
            start_segment_ms=ms,
            prepare_recovery_ms=ms,
            accept_recovery_ms=ms,
            finalize_segment_ms=ms,
            select_streams_ms=ms,
            journal_state_ms=ms,
            new_epoch_ms=ms,
            write_ms=ms,
            operations_ms=60_000,
            queue_bytes_max=1_000 + 10 * self.path_bytes_max,
            http_connect_ms=ms,
            http_read_ms=ms,
        )


@dataclass(slots=True)
class TransactionRecord:
    """The transactions that were acknowledged to writers or shown to readers."""

    acked: dict[int, bytes] = field(default_factory=dict)
    shown: dict[int, bytes] = field(default_factory=dict)
    recoveries: int = 0
    last_acked: int = 0

    def first_difference(self, held: dict[int, bytes]) -> str:
        """Returns the first difference between this record and a journal; "" if there is none."""
        for invariant, transactions in (("P1", self.acked), ("P6", self.shown)):
            for txid in sorted(transactions):
                if txid not in held:
                    return f"{invariant}: txid {txid} is lost: {transactions[txid]!r}"
                if held[txid] != transactions[txid]:
                    return (
                        f"{invariant}: txid {txid} was {transactions[txid]!r}, it is {held[txid]!r}"
                    )
        return ""


class JournalClients:
    """The writers, reader and checker that the worlds of all kinds of journals share."""

    def __init__(self, world: SimWorld, workload: JournalWorkload, majority: int) -> None:
        self.world = world
        self.workload = workload
        self.checker = InvariantChecker(world.loop, majority)
        self.checker.name_of = world.name_of
        self.record = TransactionRecord()
        self._chances = some_kinds({_PAUSE: 70, _ABANDON: 15}, world.dice.fork("kinds"))
        """The percentage with which a writer takes each action that the seed has not left out."""
        self.stopping = False
        """Whether writers and readers that end are no longer restarted."""

    def connect(self, process: Process) -> Journal:
        raise NotImplementedError

    async def writer(self, process: Process) -> None:
        """Runs one writer until it loses the quorum or decides to stop."""
        journal = self.connect(process)
        dice = process.dice.fork("writer")
        try:
            txid = await self.take_over(journal)
            for _ in range(1 + dice.below(6)):
                txid = await self._segment(journal, process.lane.name, txid, dice)
        except QuorumLost:
            return
        finally:
            await journal.close()

    async def take_over(self, journal: JournalWriter) -> TxId:
        """Recovers the journal and returns the next txid."""
        before = self.record.last_acked
        last = await journal.recover()
        self.record.recoveries += 1
        self.world.loop.note(f"recovered up to {last} in epoch {journal.epoch}")
        if last < before:
            self.checker.report_violation(
                "P1", f"recovery ends at {last}, {before} was acknowledged"
            )
        return TxId(last + 1)

    async def _segment(self, journal: Journal, who: str, first: TxId, dice: SimDice) -> TxId:
        workload = self.workload
        await journal.start_segment(first)
        txid, waiting = first, []
        for _ in range(1 + dice.below(workload.segment_batches_max)):
            count = 1 + dice.below(workload.batch_txns_max)
            waiting.append(self.write(journal, who, txid, count))
            txid = TxId(txid + count)
            if dice.below(100) < self._chances.get(_PAUSE, 0):
                await asyncio.sleep(workload.pause_ms * 2 * dice.fraction() / 1000)
        await asyncio.gather(*waiting)
        if dice.below(100) < self._chances.get(_ABANDON, 0):
            raise QuorumLost("the writer leaves its segment open", {})
        await journal.finalize_segment(first, TxId(txid - 1))
        return txid

    def write(
        self, journal: JournalWriter, who: str, first: TxId, count: int
    ) -> asyncio.Future[None]:
        """Writes a batch; its content is recorded when it is acknowledged."""
        path, lengths = f"/{who}/{journal.epoch}", self.workload.path_bytes_max + 1
        frames = [
            codec.encode(ops.DeleteOp(path + "x" * (txid * 397 % lengths), txid), txid)
            for txid in range(first, first + count)
        ]
        future = journal.write(first, count, b"".join(frames))
        future.add_done_callback(lambda done: self._acknowledged(done, first, frames))
        return future

    def _acknowledged(self, done: asyncio.Future[None], first: TxId, frames: list[bytes]) -> None:
        if done.cancelled() or done.exception() is not None:
            return
        for txid, frame in enumerate(frames, first):
            known = self.record.acked.setdefault(txid, frame)
            if known != frame:
                self.checker.report_violation(
                    "P1", f"txid {txid} acknowledged as {known!r} and {frame!r}"
                )
        self.record.last_acked = max(self.record.last_acked, first + len(frames) - 1)

    async def reader(self, process: Process) -> None:
        """Tails the journal like a standby."""
        journal = self.connect(process)
        dice = process.dice.fork("reader")
        next_txid = TxId(1)
        try:
            while not self.stopping:
                try:
                    chunk = await journal.edits(
                        next_txid, 1 + dice.below(self.workload.read_txns_max)
                    )
                except QuorumLost, LinkError, RemoteFault, CorruptData:
                    await asyncio.sleep(self.workload.read_ms / 1000)
                    continue
                for txid, frame in frames_of(chunk.first_txid, chunk.count, chunk.data):
                    self.note_shown(txid, frame)
                next_txid = TxId(next_txid + chunk.count)
                await asyncio.sleep(self.workload.read_ms * 2 * dice.fraction() / 1000)
        finally:
            await journal.close()

    def note_shown(self, txid: int, frame: bytes) -> None:
        known = self.record.shown.setdefault(txid, frame)
        if known != frame:
            self.checker.report_violation("P6", f"txid {txid} shown as {known!r} and {frame!r}")


def frames_of(first_txid: int, count: int, data: bytes) -> Iterator[tuple[int, bytes]]:
    """Yields the txid and the bytes of each transaction in a run."""
    start = 0
    for txid in range(first_txid, first_txid + count):
        end = start + offset_of(data[start:], txid, txid + 1)
        yield txid, data[start:end]
        start = end


async def write_after_repair(journals: JournalClients, process: Process) -> None:
    """Runs a writer in the repaired world: it takes over, writes one transaction and closes its
    segment."""
    journal = journals.connect(process)
    while True:
        try:
            first = await journals.take_over(journal)
            await journal.start_segment(first)
            await journals.write(journal, process.lane.name, first, 1)
            await journal.finalize_segment(first, first)
        except HdfsdError as error:
            if not isinstance(error, QuorumLost):
                raise
            await journal.close()
            await asyncio.sleep(0.1)
            journal = journals.connect(process)
        else:
            await journal.close()
            return


async def ended_in_time(process: Process, what: str, limit_s: float = LIVENESS_S) -> None:
    """Waits for a process to end. Raises the error that ended it, or Violation if it still runs
    after `limit_s`."""
    await asyncio.wait([process.ended], timeout=limit_s)
    if not process.ended.done():
        raise Violation(f"liveness: {what}: not within {limit_s} s")
    if isinstance(process.outcome, BaseException):
        raise process.outcome
