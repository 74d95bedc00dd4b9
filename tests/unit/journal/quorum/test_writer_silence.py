"""The JournalNodes report the state of their writer, on which early takeovers rely."""

from __future__ import annotations

import asyncio

import pytest

from hdfsd.base.ids import TxId
from hdfsd.journal.quorum.writer_silence import ask_last_txid, ask_silence
from tests.support.fakes.simulated_quorum import Quorum, pause, simulated, write


@pytest.mark.parametrize(
    ("members", "away", "silent_s"),
    [
        ("123", "", 20),
        ("123", "1", 10),
        ("123", "3", 20),
        ("123", "12", None),
        ("12345", "", 30),
        ("123456", "", 30),
        ("12345", "12", 10),
    ],
)
@simulated
async def test_a_majority_must_confirm_the_silence(
    quorum: Quorum, members: str, away: str, silent_s: int | None
) -> None:
    await quorum.resize(members)
    for digit in members:
        await quorum.start(digit)
        await pause(10)
    quorum.kill(away)
    quorum.disturb("1", "is_formatted", 0.1)
    _, confirmed_ms = await ask_silence(quorum.journal().channels, None, 1000)
    assert (confirmed_ms and confirmed_ms // 1000) == silent_s


@pytest.mark.parametrize(("needed_ms", "answers"), [(1, 2), (5000, 3)])
@simulated
async def test_a_late_answer_is_awaited_only_if_it_matters(
    quorum: Quorum, needed_ms: int, answers: int
) -> None:
    await pause(10)
    await quorum.start("1")
    quorum.disturb("3", "is_formatted", 0.01)
    reported, confirmed_ms = await ask_silence(quorum.journal().channels, needed_ms, 1000)
    assert len(reported) == answers
    assert confirmed_ms >= needed_ms


@simulated
async def test_a_writer_that_waits_for_disks_is_not_silent(quorum: Quorum) -> None:
    writer = await quorum.writer(5)
    for digit in "12":
        quorum.platter(digit).hang(10)
    written = asyncio.ensure_future(write(writer, 6))
    await pause(5)
    assert (await ask_silence(quorum.journal().channels, None, 1000))[1] == 0
    await written


@pytest.mark.parametrize("end", ["freezes", "finalizes", "closes"])
@simulated
async def test_a_successor_learns_of_a_writer_that(quorum: Quorum, end: str) -> None:
    old = await quorum.writer(5)
    await old.confirm()
    heard_ms = quorum.client.clock.now_ms()
    if end != "freezes":
        await (old.close() if end == "closes" else old.finalize_segment(TxId(1), TxId(5)))
    await pause(5)
    former = (await quorum.writer()).channels.former_writer
    assert former.is_connected == (end == "freezes")
    assert former.heard_ms == pytest.approx(heard_ms, abs=50)


@simulated
async def test_the_last_txid_is_the_highest_of_a_majority(quorum: Quorum) -> None:
    writer = await quorum.writer(5)
    quorum.disturb("3", "journal")
    await write(writer, 7)
    for away, last in [("1", 7), ("2", None), ("3", None)]:
        quorum.kill(away)
        assert await ask_last_txid(quorum.journal().channels, 1000) == last
