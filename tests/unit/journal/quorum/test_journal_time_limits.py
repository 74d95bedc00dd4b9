"""These tests measure how long a writer or a reader waits, in virtual time (Q7)."""

from __future__ import annotations

import asyncio
from itertools import pairwise, product
from unittest.mock import AsyncMock, Mock

import pytest

from hdfsd.base.errors import JournalNotFormatted, QuorumLost
from hdfsd.base.ids import Epoch, TxId
from hdfsd.journal.quorum.reconnecting_writer import ReconnectingWriter
from hdfsd.journal.quorum.usable import unusable_journals
from tests.support.fakes.simulated_quorum import (
    REFUSE,
    SILENT,
    Quorum,
    pause,
    simulated,
    takes,
    write,
)


def pauses(times_s: list[float]) -> list[float]:
    return [round(after - before, 1) for before, after in pairwise(times_s)]


async def reconnecting(quorum: Quorum, timeout_ms: int) -> ReconnectingWriter:
    writer = ReconnectingWriter(quorum.journal, timeout_ms)
    await writer.start_segment(TxId(await writer.recover() + 1))
    await write(writer, 5)
    await pause(7.3)
    return writer


@simulated
async def test_a_queued_batch_fails_at_its_time_out(quorum: Quorum) -> None:
    writer = await quorum.writer(write_ms=2345)
    quorum.disturb("23", "purge_logs", SILENT)
    for _ in range(2):
        await writer.purge(TxId(1))
    with takes(2.345, 0.002), pytest.raises(QuorumLost, match="1-3: timed out after 2345 ms"):
        await write(writer, 3)


@pytest.mark.parametrize("fault", [REFUSE, SILENT], ids=["refused", "silent"])
@simulated
async def test_a_writer_waits_for_its_majority_until_the_time_out(
    quorum: Quorum, fault: Exception | float
) -> None:
    writer = await reconnecting(quorum, 1750)
    quorum.disturb("23", "journal")
    quorum.disturb("23", "get_journal_state", fault)
    with takes(1.8, 0.06), pytest.raises(QuorumLost):
        await write(writer, 6)


@simulated
async def test_a_later_attempt_gets_only_the_rest_of_the_time(quorum: Quorum) -> None:
    await pause(7.3)
    quorum.disturb("23", "get_journal_state")
    quorum.world.loop.call_later(0.45, quorum.disturb, "23", "get_journal_state", SILENT)
    with takes(1.75), pytest.raises(QuorumLost):
        await quorum.journal().recover(successor_of=Epoch(1), timeout_ms=1750)


@simulated
async def test_a_writer_waits_twice_as_long_after_each_stall_until_a_calm_time(
    quorum: Quorum,
) -> None:
    writer = await reconnecting(quorum, 13_001)
    for calm_s, wait_s in [(0, 1), (0, 2), (0, 4), (100, 6.5), (100, 6.5), (121, 1)]:
        await pause(calm_s)
        quorum.disturb("2", "heartbeat", SILENT)
        quorum.disturb("3", "heartbeat")
        quorum.disturb("2", "new_epoch", quorum.faults.clear)
        with takes(wait_s):
            await writer.confirm()


@simulated
async def test_a_takeover_doubles_its_wait_in_each_epoch_until_the_time_out(quorum: Quorum) -> None:
    await quorum.writer(5)
    quorum.disturb("2", "finalize_log_segment", 3.5)
    quorum.disturb("3", "finalize_log_segment")
    quorum.disturb("2", "accept_recovery")
    quorum.disturb("2", "prepare_recovery")
    with pytest.raises(QuorumLost, match="no answer in 1500 ms"):
        await quorum.journal(finalize_segment_ms=1500).recover()
    assert quorum.hosted("1").acceptor.state.promised == 3


@pytest.mark.parametrize("delay_s", [0, SILENT])
@simulated
async def test_a_slow_recovery_keeps_checking_its_source(quorum: Quorum, delay_s: float) -> None:
    await quorum.writer(5)
    quorum.disturb("3", "prepare_recovery")
    quorum.disturb("23", "accept_recovery", 2.8)
    quorum.disturb("3", "get_journal_state", delay_s)
    checks_s = quorum.arrivals("1", "get_journal_state")
    await quorum.journal().recover()
    assert pauses(checks_s[1:4]) == [0.5] * 2


@pytest.mark.parametrize(
    "error", [REFUSE, JournalNotFormatted("empty"), None], ids=["refusing", "empty", "fenced"]
)
@simulated
async def test_a_journal_that_can_not_join_is_asked_rarely(
    quorum: Quorum, error: Exception | None
) -> None:
    writer = await quorum.writer(5)
    await quorum.start("3")
    quorum.hosted("3").acceptor.state.promised += error is None
    asked_s = quorum.arrivals("3", "get_journal_state", error)
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(writer.journal_returned(), 5)
    assert pauses(asked_s) == [2, 2]
    assert writer.health()[2].acked_txid == (0 if isinstance(error, JournalNotFormatted) else 5)


@simulated
async def test_a_second_return_is_reported_late_unless_the_journal_is_needed(
    quorum: Quorum,
) -> None:
    quorum.kill("3")
    writer = await quorum.writer(5)
    await quorum.start("3")
    for away, wait_s in [("", 0), ("", 0.95), ("2", 0), ("1", 0)]:
        quorum.kill(away)
        await pause()
        quorum.calls.clear()
        with takes(wait_s, 0.015):
            await writer.journal_returned()
        assert len(quorum.calls) < 20


@simulated
async def test_a_reader_waits_longer_only_for_an_answer_that_may_show_more(quorum: Quorum) -> None:
    writer, reader = await quorum.writer(3, 5), quorum.journal()
    for method in ("get_edit_log_manifest", "get_journaled_edits"):
        quorum.disturb("1", method, SILENT)
    with takes(0.1):
        assert await reader.newest_txid() == 5
    with takes(0):
        assert (await reader.edits(TxId(1))).count == 5
    quorum.disturb("3", "journal")
    await write(writer, 7)
    with takes(0.5):
        assert await reader.newest_txid() == 5
    for since, last, wait_s in [(4, 5, 0.5), (6, 5, 0.1 + 0.5 + 0.5)]:
        with takes(wait_s):
            assert (await reader.edits(TxId(since))).last_txid == last
    quorum.disturb("3", "get_journaled_edits")
    for since, last, wait_s in [(1, 3, 0.1 + 0.1), (4, 5, 0.1 + 0.5)]:
        with takes(wait_s):
            assert (await quorum.journal().edits(TxId(since))).last_txid == last


@simulated
async def test_a_reader_turns_to_the_files_once_a_majority_has_replied(quorum: Quorum) -> None:
    await quorum.resize("12345")
    await quorum.writer(5)
    reader = quorum.journal(select_streams_ms=700)
    for answering, failing in product(range(3), repeat=2):
        faults = [0] * answering + [REFUSE] * failing + [SILENT] * 5
        for digit, fault in zip("12345", faults):
            quorum.disturb(digit, "get_journaled_edits", fault)
        with takes(0.1) if answering + failing >= 3 else takes(0.75, 0.08):
            assert (await reader.edits(TxId(6))).count == 0


@simulated
async def test_a_journal_is_unusable_after_two_seconds_of_lag(quorum: Quorum) -> None:
    writer = await quorum.writer()
    quorum.disturb("3", "journal", SILENT)
    await pause(7.3)
    await write(writer, 1)
    for pause_s, reason in [(1.95, ""), (0.1, "it lags behind"), (6, "it lags behind")]:
        await pause(pause_s)
        assert (await unusable_journals(writer.channels, writes=True))["jn3:8485"] == reason


@simulated
async def test_each_attempt_to_reconnect_gets_the_exact_rest_of_the_time(quorum: Quorum) -> None:
    async def recover(successor_of: Epoch, timeout_ms: int) -> None:
        given_ms.append(timeout_ms)
        await pause(7.4)
        inner.promised_epoch = successor_of + 1
        raise lost

    given_ms: list[int] = []
    lost = QuorumLost("heartbeat", {})
    inner = Mock(epoch=1, recover=recover, confirm=AsyncMock(side_effect=lost), close=AsyncMock())
    await pause(7.3)
    with pytest.raises(QuorumLost):
        await ReconnectingWriter(lambda: inner, 20_500).confirm()
    assert given_ms == pytest.approx([20_500, 13_000, 5_400], abs=1)
