"""A writer that loses its quorum and gets it back, with three JournalNodes in this process."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Awaitable, Callable
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.errors import IOFault, QuorumLost
from hdfsd.base.ids import Epoch, TxId
from hdfsd.journal.quorum.reconnecting_writer import ReconnectingWriter
from hdfsd.journal.quorum.writer import QuorumWriter
from hdfsd.protocol.rpc.calling.client import Waiter
from tests.support.fakes.simulated_quorum import SILENT, Quorum, simulated
from tests.support.real.journal_rig import SETTINGS, Rig, frames, play, read_all
from tests.support.waiting import until

PATIENCE_MS = 20_000
IMPATIENT = replace(SETTINGS, write_ms=300)
"""Short timeouts for quorums that do not come back."""


async def lasting(rig: Rig, settings: Any = SETTINGS) -> ReconnectingWriter:
    """A writer with an open segment that has one transaction."""
    writer = ReconnectingWriter(lambda: rig.journal(settings), settings.write_ms)
    assert await writer.recover() == 0
    await writer.start_segment(TxId(1))
    await writer.write(TxId(1), 1, frames(1, 1))
    return writer


def with_writer(root: Path, story: Callable[[Rig, ReconnectingWriter], Awaitable[None]]) -> None:
    async def run(rig: Rig) -> None:
        writer = await lasting(rig)
        await story(rig, writer)
        await writer.close()

    play(root, run)


@pytest.mark.parametrize("away", [(0, 1), (0, 1, 2)], ids=["two", "all"])
def test_pending_writes_are_acknowledged_when_a_majority_is_back(
    tmp_path: Path, away: tuple[int, ...]
) -> None:
    async def story(rig: Rig, writer: ReconnectingWriter) -> None:
        await rig.stop(*away)
        waiting = [writer.write(TxId(t), 2, frames(t, t + 1)) for t in (2, 4)]
        await asyncio.sleep(0.05)
        assert not any(future.done() for future in waiting)
        waiting.append(writer.write(TxId(6), 1, frames(6, 6)))
        await rig.start(*away)
        await asyncio.gather(*waiting)
        assert (writer.epoch, writer.committed_txid) == (2, 6)
        await writer.finalize_segment(TxId(1), TxId(6))
        await writer.start_segment(TxId(7))
        await writer.write(TxId(7), 1, frames(7, 7))
        assert await read_all(rig.journal()) == frames(1, 7)

    with_writer(tmp_path, story)


@pytest.mark.parametrize("step", ["confirm", "finalize", "start"])
def test_each_step_outlasts_the_loss(tmp_path: Path, step: str) -> None:
    async def story(rig: Rig, writer: ReconnectingWriter) -> None:
        if step == "start":
            await writer.finalize_segment(TxId(1), TxId(1))
        await rig.stop(0, 1)
        work = {
            "confirm": writer.confirm,
            "finalize": lambda: writer.finalize_segment(TxId(1), TxId(1)),
            "start": lambda: writer.start_segment(TxId(2)),
        }[step]()
        task = asyncio.ensure_future(work)
        await asyncio.sleep(0.05)
        assert not task.done()
        await rig.start(0, 1)
        await task
        if step == "finalize":
            await writer.start_segment(TxId(2))
        await writer.write(TxId(2), 1, frames(2, 2))
        assert await read_all(rig.journal()) == frames(1, 2)

    with_writer(tmp_path, story)


def test_a_replaced_writer_does_not_continue(tmp_path: Path) -> None:
    """P2: this holds even if the new writer has not written anything yet."""

    async def story(rig: Rig, writer: ReconnectingWriter) -> None:
        other = rig.journal()
        assert await other.recover() == 1
        for _ in range(2):
            with pytest.raises(QuorumLost):
                await writer.write(TxId(2), 1, frames(2, 2))
            with pytest.raises(QuorumLost):
                await writer.confirm()
        await other.start_segment(TxId(2))
        await other.write(TxId(2), 1, frames(2, 2))

    with_writer(tmp_path, story)


def test_a_replaced_writer_does_not_wait_for_a_silent_journal(tmp_path: Path) -> None:
    """Q7: one journal has accepted the segment, and the other refuses it for a later epoch."""

    async def story(rig: Rig) -> None:
        endless = replace(SETTINGS, start_segment_ms=3_600_000, write_ms=3_600_000)
        writer = await lasting(rig, endless)
        await writer.finalize_segment(TxId(1), TxId(1))
        await rig.stop(2)
        with socket.create_server(("127.0.0.1", rig.addresses[2].port)):  # It never answers.
            for _ in range(2):  # The first request may still use the former connection.
                await writer.confirm()
            await rig.stop(1)
            start = asyncio.ensure_future(writer.start_segment(TxId(2)))
            await until(lambda: any(rig.current(0).glob("edits_inprogress_*2")))
            (rig.current(1) / "last-promised-epoch").write_text("120\n")
            await rig.start(1)
            with pytest.raises(QuorumLost):
                await start
        await writer.close()

    play(tmp_path, story)


def test_a_quorum_that_does_not_return_is_lost(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        writer = await lasting(rig, IMPATIENT)
        await rig.stop(0, 1)
        with pytest.raises(QuorumLost, match="write of txns up to 2") as caught:
            await writer.write(TxId(2), 1, frames(2, 2))
        assert set(caught.value.reasons) == {str(address) for address in rig.addresses}
        await writer.close()

    play(tmp_path, story)


class Torn:
    """A QuorumWriter whose successor finds the first half of a batch."""

    def __init__(self, written: list[tuple[int, int, bytes]], *, fails: bool) -> None:
        self.written = written
        self.fails = fails
        self.epoch = self.promised_epoch = Epoch(1)

    async def recover(self, **_: object) -> TxId:
        return TxId(0) if self.fails else TxId(2)

    async def start_segment(self, first_txid: TxId, layout_version: int = 0) -> None:
        pass

    def send(self, first_txid: TxId, count: int, data: bytes, waiter: Waiter) -> None:
        if self.fails:
            waiter.set_exception(QuorumLost("write", {}))
        else:
            self.written.append((first_txid, count, data))
            asyncio.get_running_loop().call_soon(waiter.set_result, None)

    committed_txid = TxId(2)
    has_stalled = False

    async def close(self) -> None:
        pass


def test_only_the_rest_of_a_torn_batch_is_sent_again() -> None:
    written: list[tuple[int, int, bytes]] = []
    journals: list[Any] = [Torn(written, fails=False), Torn(written, fails=True)]

    async def story() -> None:
        make: Callable[[], QuorumWriter] = journals.pop
        writer = ReconnectingWriter(make, PATIENCE_MS)
        await writer.recover()
        await writer.start_segment(TxId(1))
        await writer.write(TxId(1), 4, frames(1, 4))
        assert written == [(3, 2, frames(3, 4))]

    asyncio.run(story())


class Unwilling(Torn):
    """Its JournalNodes, on nearly full disks, promise and recover but can't start a segment."""

    async def start_segment(self, first_txid: TxId, layout_version: int = 0) -> None:
        await asyncio.sleep(0.01)
        raise QuorumLost("startLogSegment", {"jn1": "No space left on device"})

    async def recover(self, **_: object) -> TxId:
        return TxId(0)


def test_a_segment_that_can_not_be_started_loses_the_quorum() -> None:
    def unwilling() -> Any:
        return Unwilling([], fails=False)

    async def story() -> None:
        writer = ReconnectingWriter(unwilling, timeout_ms=100)
        await writer.recover()
        async with asyncio.timeout(20):
            with pytest.raises(QuorumLost, match="startLogSegment"):
                await writer.start_segment(TxId(1))

    asyncio.run(story())


@pytest.mark.parametrize("first", [Unwilling, Torn], ids=["at the start", "at the first write"])
def test_a_writer_gives_up_when_a_recovery_keeps_transactions_of_its_predecessor(
    first: type[Torn],
) -> None:
    written: list[tuple[int, int, bytes]] = []
    journals: list[Any] = [Torn(written, fails=False), first(written, fails=True)]

    async def story() -> None:
        writer = ReconnectingWriter(journals.pop, PATIENCE_MS)
        await writer.recover()
        with pytest.raises(QuorumLost):
            await writer.start_segment(TxId(1))
            await writer.write(TxId(1), 1, frames(1, 1))

    asyncio.run(story())
    assert written == journals == []


@simulated
async def test_the_first_segment_after_a_loss_waits_for_no_silent_journal(quorum: Quorum) -> None:
    writer = ReconnectingWriter(quorum.journal, PATIENCE_MS)
    await writer.recover()
    await writer.start_segment(TxId(1))
    await writer.write(TxId(1), 1, frames(1, 1))
    await quorum.start("123")
    quorum.disturb("1", "start_log_segment", SILENT)
    # The third journal can take part only in a further epoch.
    quorum.disturb("3", "start_log_segment", partial(refuse_epoch, quorum, 2))
    began_s = quorum.world.loop.time()
    await writer.write(TxId(2), 1, frames(2, 2))
    assert quorum.world.loop.time() - began_s < 10


def refuse_epoch(quorum: Quorum, epoch: int) -> None:
    if quorum.calls[-1][2].reqInfo.epoch == epoch:
        raise IOFault("the test refuses this epoch")
