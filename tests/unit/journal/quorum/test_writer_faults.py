"""A writer whose JournalNodes fail, fall silent and return, in virtual time."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from copy import deepcopy
from dataclasses import replace

import pytest

from hdfsd.base.errors import InvariantBroken, IOFault, QuorumLost
from hdfsd.base.ids import TxId
from hdfsd.journal.node.effects import Append
from hdfsd.journal.quorum.reconnecting_writer import ReconnectingWriter
from hdfsd.journal.quorum.usable import unusable_journals
from simulator.journals import CURRENT_DIR, INFO
from tests.support.edit_frames import frames
from tests.support.fakes.simulated_quorum import (
    SETTINGS,
    SILENT,
    Quorum,
    pause,
    read_all,
    roll,
    simulated,
    takes,
    write,
)


async def lasting(quorum: Quorum) -> ReconnectingWriter:
    """Returns the writer of a NameNode. Its open segment has the txids 301 to 305."""
    await quorum.writer(300)
    writer = ReconnectingWriter(quorum.journal, SETTINGS.write_ms)
    await writer.start_segment(TxId(await writer.recover() + 1))
    await write(writer, 305)
    await pause()
    return writer


@pytest.mark.parametrize("step", ["journal", "finalize_log_segment", "start_log_segment"])
@simulated
async def test_a_returned_journal_replaces_a_silent_one(quorum: Quorum, step: str) -> None:
    async def work() -> None:
        await write(writer, 307)
        await pause()
        await roll(writer, 301)
        await write(writer, 310)

    writer = await lasting(quorum)
    quorum.kill("3")
    quorum.disturb("2", step, lambda: quorum.power_off("2"))
    working = asyncio.ensure_future(work())
    await pause(5)
    assert not working.done()
    await quorum.start("3")
    await working
    assert await read_all(quorum.journal()) == frames(1, 310)
    await writer.close()


@pytest.mark.parametrize("away", ["", "3"])
@simulated
async def test_slow_journals_cost_no_epoch(quorum: Quorum, away: str) -> None:
    writer = await lasting(quorum)
    quorum.kill(away)
    for step in ("journal", "finalize_log_segment"):
        quorum.disturb("23", step, 15)
    await write(writer, 306)
    await write(writer, 307)
    await roll(writer, 301)
    assert writer.epoch == 2


@simulated
async def test_a_slow_journal_gets_through_beside_one_that_never_writes(quorum: Quorum) -> None:
    writer = await lasting(quorum)
    quorum.disturb("2", "heartbeat", 7)
    quorum.disturb("3", "heartbeat")
    await writer.confirm()
    assert writer.epoch <= 5


@pytest.mark.parametrize("share", [0.9, 1.1])
@simulated
async def test_a_majority_must_return_within_the_time_out(quorum: Quorum, share: float) -> None:
    writer = await lasting(quorum)
    await pause(100)
    quorum.kill("23")
    written = asyncio.gather(write(writer, 306), return_exceptions=True)
    await pause(share * SETTINGS.write_ms / 1000)
    await quorum.start("23")
    (outcome,) = await written
    assert outcome is None if share < 1 else isinstance(outcome, QuorumLost)


@pytest.mark.parametrize("kept", range(305, 313))
@simulated
async def test_batches_continue_where_the_recovery_ends(quorum: Quorum, kept: int) -> None:
    writer = await lasting(quorum)
    quorum.disturb("123", "journal", SILENT)
    batches = [(306, 308), (309, 309), (310, 312)]
    written = [writer.write(TxId(a), b - a + 1, frames(a, b)) for a, b in batches]
    await pause()
    for digit in "123":
        await quorum.hosted(digit).store.execute(Append(TxId(306), TxId(kept), frames(306, kept)))
    quorum.faults.clear()
    await quorum.start("123")
    await asyncio.gather(*written)
    await pause()
    assert writer.committed_txid == 312
    await roll(writer, 301)
    await pause()
    assert quorum.finalized("1") == frames(1, 312)


@simulated
async def test_a_writer_stops_if_a_recovery_lacks_an_acknowledged_edit(quorum: Quorum) -> None:
    writer = await lasting(quorum)
    before = {digit: deepcopy(quorum.platter(digit).root) for digit in "123"}
    await write(writer, 306)
    quorum.kill("123")
    for digit, root in before.items():
        quorum.platter(digit).root = root
    await quorum.start("123")
    with pytest.raises(InvariantBroken, match="306"):
        await write(writer, 307)


@pytest.mark.parametrize("last", [5, 6])
@simulated
async def test_a_writer_does_not_adopt_edits_that_it_has_not_applied(
    quorum: Quorum, last: int
) -> None:
    old = await quorum.writer(last)
    await roll(old, 1)
    quorum.disturb("12", "journal")
    with pytest.raises(QuorumLost):
        await write(old, last + 3)
    await pause()
    quorum.kill("3")
    writer = ReconnectingWriter(quorum.journal, SETTINGS.write_ms)
    assert await writer.recover() == last
    await quorum.start("3")
    quorum.kill("2")
    with pytest.raises(QuorumLost):
        await writer.start_segment(TxId(last + 1))


@simulated
async def test_a_failed_attempt_to_reconnect_is_repeated(quorum: Quorum) -> None:
    writer = await lasting(quorum)
    quorum.disturb("23", "prepare_recovery")
    await quorum.start("23")
    written = asyncio.ensure_future(write(writer, 306))
    await pause(0.5)
    quorum.faults.clear()
    await written


@pytest.mark.parametrize("silent", ["", "2"])
@simulated
async def test_a_returned_journal_is_reported_and_joins_the_next_segment(
    quorum: Quorum, silent: str
) -> None:
    writer = await lasting(quorum)
    returned = asyncio.ensure_future(writer.journal_returned())
    await quorum.start("123")
    await returned
    await write(writer, 306)
    await pause()
    returned = asyncio.ensure_future(writer.journal_returned())
    quorum.kill("3")
    await write(writer, 307)
    quorum.power_off(silent)
    await pause(1)
    assert not returned.done()
    await quorum.start("3")
    await returned
    assert not writer.health()[2].in_sync
    with takes(1 if silent else 0, 0.1):
        await roll(writer, 301)
    await write(writer, 308)
    await pause()
    assert writer.health()[2].acked_txid == 308


@simulated
async def test_a_journal_that_never_joins_causes_few_rolls(quorum: Quorum) -> None:
    quorum.disturb("3", "start_log_segment")
    writer, first = await quorum.writer(1), 1
    with suppress(TimeoutError):
        async with asyncio.timeout(6):
            while first < 10:
                await writer.journal_returned()
                first = await roll(writer, first)
                await write(writer, first)
    assert first == 4


@simulated
async def test_an_idle_writer_reports_the_committed_txid_once(quorum: Quorum) -> None:
    writer = await quorum.writer()
    for last in (300, 301):
        quorum.calls.clear()
        await write(writer, last)
        await pause(5)
        assert quorum.receivers("heartbeat") == "123"
        assert quorum.hosted("3").acceptor.state.committed == last


@simulated
async def test_health_and_usability_name_each_problem(quorum: Quorum) -> None:
    async def problems(*, writes: bool = True) -> list[str]:
        return list((await unusable_journals(writer.channels, writes=writes)).values())

    writer = await quorum.writer(3, 5)
    quorum.disturb("3", "journal", SILENT)
    await write(writer, 12)
    assert await problems() == ["", "", ""]
    await pause(3)
    lags = [(row.lag_txns, row.lag_ms) for row in writer.health()]
    assert lags == [(0, 0), (0, 0), (7, pytest.approx(3000, abs=50))]
    quorum.kill("1")
    await quorum.start("2")
    assert await problems() == [
        "it does not answer",
        "it takes no part in the open segment",
        "it lags behind",
    ]
    quorum.platter("1").lose(CURRENT_DIR)
    await quorum.start("1")
    assert (await problems(writes=False))[:2] == ["it is not formatted", ""]
    assert await writer.has_data()


@pytest.mark.parametrize("less", [0, 1])
@simulated
async def test_waiting_batches_are_joined_up_to_a_limit(quorum: Quorum, less: int) -> None:
    sizes = replace(SETTINGS.sizes, joined_batch_bytes=len(frames(1, 3)) - less)
    writer = await quorum.writer(sizes=sizes)
    await asyncio.gather(*(writer.write(TxId(t), 1, frames(t, t)) for t in range(1, 12)))
    assert max(one.numTxns for _, method, one in quorum.calls if method == "journal") == 3


@pytest.mark.parametrize(("members", "spare"), [("1", 0), ("1234", 1), ("12345", 2)])
@simulated
async def test_a_write_fails_at_once_when_no_majority_is_left(
    quorum: Quorum, members: str, spare: int
) -> None:
    await quorum.resize(members)
    writer = await quorum.writer(300)
    for digit in members[:spare]:
        quorum.disturb(digit, "journal")
        await write(writer, writer.committed_txid + 1)
    quorum.disturb(members[spare], "journal")
    with takes(0), pytest.raises(QuorumLost):
        await write(writer, 310)


@pytest.mark.parametrize(
    ("returned", "silent", "is_left"),
    [("1", "5", False), ("1", "45", True), ("1", "345", False), ("1", "2345", False)],
)
@pytest.mark.parametrize("stall_ms", [1000, None])
@simulated
async def test_silent_journals_are_left_only_if_a_returned_one_completes_a_majority(
    quorum: Quorum, returned: str, silent: str, is_left: bool, stall_ms: int | None
) -> None:
    await quorum.resize("12345")
    writer = await quorum.writer()
    quorum.power_off(silent)
    await quorum.start(returned)
    writer.stall_ms = stall_ms
    await writer.journal_returned()
    with takes(1 if is_left or len(silent) == 1 else 20, 1.1), suppress(QuorumLost):
        await write(writer, 1)
    assert (writer.has_stalled, writer.committed_txid) == (is_left, len(silent) == 1)


@pytest.mark.parametrize("size", [6, 7, 8])
@simulated
async def test_a_journal_may_lag_by_the_size_of_its_queue(quorum: Quorum, size: int) -> None:
    writer = await quorum.writer(queue_bytes_max=len(frames(1, size)))
    quorum.disturb("3", "journal", SILENT)
    for last in (1, 2, 5, 7):
        await write(writer, last)
    row = writer.health()[2]
    assert (row.in_sync, row.queued_bytes) == (size >= 7, len(frames(1, 7 if size >= 7 else 2)))
    assert row.lag_txns == 7


@simulated
async def test_a_stalled_write_names_the_silent_and_the_returned_journals(quorum: Quorum) -> None:
    await quorum.resize("12345")
    writer = await quorum.writer(300)
    writer.stall_ms = 700
    quorum.disturb("3", "journal", SILENT)
    quorum.disturb("45", "journal")
    with takes(1.5, 0.8), pytest.raises(QuorumLost, match="301-301") as caught:
        await asyncio.gather(*(writer.write(TxId(t), 1, frames(t, t)) for t in (301, 302)))
    assert list(caught.value.reasons.values()) == ["no answer", "it is back", "it is back"]


@simulated
async def test_a_failed_purge_is_only_logged(
    quorum: Quorum, caplog: pytest.LogCaptureFixture
) -> None:
    writer = await quorum.writer(3, 5)
    quorum.disturb("3", "purge_logs")
    await writer.purge(TxId(4))
    await pause()
    failed = [text.partition(" failed")[0] for text in caplog.messages if "the purge" in text]
    assert failed == ["the purge below txid 4 on jn3:8485"]


@simulated
async def test_a_format_without_force_keeps_the_edits(quorum: Quorum) -> None:
    await (await quorum.writer(3)).close()
    with pytest.raises(IOFault, match="Could not format"):
        await ReconnectingWriter(quorum.journal, SETTINGS.write_ms).format(INFO)
    assert await read_all(quorum.journal()) == frames(1, 3)


@simulated
async def test_a_writer_reconnects_between_its_recovery_and_its_first_segment(
    quorum: Quorum,
) -> None:
    await (await quorum.writer(3)).close()
    writer = ReconnectingWriter(quorum.journal, SETTINGS.write_ms)
    assert await writer.recover() == 3
    quorum.kill("12")
    started = asyncio.ensure_future(writer.start_segment(TxId(4)))
    await pause(1)
    await quorum.start("12")
    await started
    await write(writer, 5)
    assert await read_all(quorum.journal()) == frames(1, 5)
