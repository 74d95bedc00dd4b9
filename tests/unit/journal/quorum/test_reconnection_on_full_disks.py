"""A writer outlasts full disks on a majority for as long as absent JournalNodes (Q7)."""

from __future__ import annotations

import asyncio

import pytest

from hdfsd.base.errors import QuorumLost
from hdfsd.base.ids import TxId
from hdfsd.journal.quorum.reconnecting_writer import ReconnectingWriter
from tests.support.edit_frames import frames
from tests.support.fakes.simulated_quorum import Quorum, pause, read_all, simulated

TIMEOUT_S = 20


async def writer_on_full_disks(quorum: Quorum, full_s: float) -> ReconnectingWriter:
    writer = ReconnectingWriter(quorum.journal, 1000 * TIMEOUT_S)
    await writer.recover()
    await writer.start_segment(TxId(1))
    for txid in (1, 2):
        await writer.write(TxId(txid), 1, frames(txid, txid))
    await pause()
    for platter in map(quorum.platter, "12"):
        size, platter.capacity_bytes = platter.capacity_bytes, platter.used_bytes
        asyncio.get_running_loop().call_later(full_s, setattr, platter, "capacity_bytes", size)
    return writer


@simulated
async def test_a_segment_is_finalized_on_full_disks(quorum: Quorum) -> None:
    writer = await writer_on_full_disks(quorum, 100)
    await writer.finalize_segment(TxId(1), TxId(2))
    await pause()
    assert (writer.epoch, [quorum.finalized(digit) for digit in "123"]) == (1, 3 * [frames(1, 2)])


@pytest.mark.parametrize("loses_one", [False, True])
@simulated
async def test_the_writer_goes_on_when_there_is_room(quorum: Quorum, loses_one: bool) -> None:
    writer = await writer_on_full_disks(quorum, TIMEOUT_S - 2)
    await quorum.start("12")
    written = writer.write(TxId(3), 1, frames(3, 3))
    await asyncio.sleep(5)
    assert not written.done()
    quorum.kill("1" if loses_one else "")
    await written
    await writer.write(TxId(4), 1, frames(4, 4))
    assert await read_all(quorum.journal()) == frames(1, 4)


@simulated
async def test_the_writer_gives_up_at_its_time_out(quorum: Quorum) -> None:
    writer = await writer_on_full_disks(quorum, 100)
    await quorum.start("12")
    began_s = quorum.world.loop.time()
    with pytest.raises(QuorumLost):
        await writer.write(TxId(3), 1, frames(3, 3))
    assert TIMEOUT_S - 1 < quorum.world.loop.time() - began_s < TIMEOUT_S + 2


@simulated
async def test_a_rival_that_came_meanwhile_is_not_overtaken(quorum: Quorum) -> None:
    writer = await writer_on_full_disks(quorum, 5.5)
    await quorum.start("12")
    written = writer.write(TxId(3), 1, frames(3, 3))
    await asyncio.sleep(5.5)
    rival = await quorum.writer(4)
    with pytest.raises(QuorumLost):
        await written
    await rival.confirm()
