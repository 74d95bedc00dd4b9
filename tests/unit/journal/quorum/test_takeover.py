"""Takeovers, judged by what the new writer returns and by what the JournalNodes have stored."""

from __future__ import annotations

import asyncio

import pytest

from hdfsd.base.errors import InvariantBroken, IOFault, QuorumLost
from hdfsd.base.ids import Epoch, TxId
from hdfsd.journal.editlog.files import inprogress_name
from hdfsd.journal.history.restore_point import RESTORED_EPOCH
from hdfsd.journal.node import layout
from hdfsd.journal.node.effects import NoteCommitted, PersistPromise
from hdfsd.journal.quorum import takeover
from hdfsd.journal.quorum.reconnecting_writer import ReconnectingWriter
from hdfsd.journal.rules.failures import UnusableSource
from simulator.journals import CURRENT_DIR
from tests.support.edit_frames import frames
from tests.support.fakes.simulated_quorum import (
    SILENT,
    Quorum,
    pause,
    roll,
    simulated,
    takes,
    write,
)

STEPS = [
    "get_journal_state",
    "new_epoch",
    "prepare_recovery",
    "accept_recovery",
    "finalize_log_segment",
]
OPEN_FILE = f"{CURRENT_DIR}/{inprogress_name(1)}"
BEFORE_ANY_TIME_OUT_S = 15


async def write_unevenly(quorum: Quorum) -> None:
    """Leaves the open segment with 9, 7 and 5 transactions on the three JournalNodes."""
    old = await quorum.writer(5)
    quorum.disturb("3", "journal")
    await write(old, 7)
    quorum.disturb("2", "journal")
    with pytest.raises(QuorumLost):
        await write(old, 9)
    await pause()
    quorum.faults.clear()


async def promise(quorum: Quorum, digits: str, epoch: int) -> None:
    for digit in digits:
        await quorum.hosted(digit).store.execute(PersistPromise(Epoch(epoch)))
    await quorum.start(digits)


@pytest.mark.parametrize(("away", "last"), [("1", 7), ("2", 9), ("3", 9)])
@simulated
async def test_every_majority_keeps_the_acknowledged_edits(
    quorum: Quorum, away: str, last: int
) -> None:
    await write_unevenly(quorum)
    quorum.kill(away)
    assert await quorum.journal().recover() == last
    assert [quorum.finalized(one) for one in "123" if one != away] == [frames(1, last)] * 2
    await quorum.start(away)
    quorum.kill("123".replace(away, "")[0])
    assert await quorum.journal().recover() == last
    assert quorum.finalized(away) == frames(1, last)


@pytest.mark.parametrize("step", STEPS)
@simulated
async def test_each_step_needs_a_majority_and_no_more(quorum: Quorum, step: str) -> None:
    await quorum.writer(5)
    quorum.disturb("23", step)
    with pytest.raises(QuorumLost, match="the test refuses"):
        await quorum.journal().recover()
    del quorum.faults["2", step]
    assert await quorum.journal().recover() == 5
    assert quorum.finalized("1") == quorum.finalized("2") == frames(1, 5)


@simulated
async def test_one_finalized_copy_does_not_end_the_recovery(quorum: Quorum) -> None:
    """The next recovery might not see that copy, and choose another end (Q2)."""
    await write_unevenly(quorum)
    quorum.kill("3")
    for step in ("finalize_log_segment", "accept_recovery"):
        quorum.disturb("2", step)
        with pytest.raises(QuorumLost):
            await quorum.journal().recover()
        await pause()
        assert (quorum.finalized("1"), quorum.finalized("2")) == (frames(1, 9), b"")


@pytest.mark.parametrize("step", STEPS)
@simulated
async def test_a_returned_journal_replaces_a_silent_one(quorum: Quorum, step: str) -> None:
    await quorum.writer(5)
    quorum.kill("3")
    quorum.disturb("2", step, SILENT)
    recovery = asyncio.ensure_future(quorum.journal().recover())
    await pause(3)
    assert not recovery.done()
    await quorum.start("3")
    assert await asyncio.wait_for(recovery, BEFORE_ANY_TIME_OUT_S) == 5
    assert quorum.finalized("1") == quorum.finalized("3") == frames(1, 5)


@pytest.mark.parametrize("step", STEPS)
@simulated
async def test_a_slow_journal_that_is_needed_costs_no_epoch(quorum: Quorum, step: str) -> None:
    await write_unevenly(quorum)
    quorum.kill("3")
    quorum.disturb("2", step, 5)
    new = quorum.journal()
    assert (await new.recover(), new.epoch) == (9, 2)


@simulated
async def test_a_writer_does_not_wait_behind_the_download_of_a_recovery(quorum: Quorum) -> None:
    """The recovery has ended without the third JournalNode, whose source then vanishes (Q7)."""
    await write_unevenly(quorum)
    fabric = quorum.world.fabric
    fabric.cut(fabric.resolve("jn1"), fabric.resolve("jn3"))
    quorum.disturb("3", "prepare_recovery")
    new = ReconnectingWriter(quorum.journal, 60_000)
    assert await new.recover() == 9
    await new.start_segment(TxId(10))
    quorum.faults.clear()
    quorum.power_off("1")
    await asyncio.wait_for(new.write(TxId(10), 1, frames(10, 10)), BEFORE_ANY_TIME_OUT_S)
    assert all(quorum.finalized(one).endswith(frames(10, 10)) for one in "23")
    await new.close()


@pytest.mark.parametrize("fault", ["vanishes", "is damaged"])
@simulated
async def test_another_copy_is_chosen_if_the_best_one(quorum: Quorum, fault: str) -> None:
    await write_unevenly(quorum)
    quorum.disturb("3", "prepare_recovery")
    quorum.disturb("2", "accept_recovery", lambda: quorum.disturb("3", "prepare_recovery", 0))
    if fault == "vanishes":
        quorum.disturb("1", "accept_recovery", lambda: quorum.power_off("1"))
    else:
        quorum.platter("1").corrupt(OPEN_FILE, 40)
    new = quorum.journal()
    assert await asyncio.wait_for(new.recover(), BEFORE_ANY_TIME_OUT_S) == 7
    await pause()
    assert quorum.finalized("2") == quorum.finalized("3") == frames(1, 7)
    assert new.epoch == 3  # One epoch may propose only one copy.
    assert new.channels.former_writer.is_connected


@pytest.mark.parametrize("is_noticed", [False, True])
@simulated
async def test_a_damaged_copy_and_a_short_one_are_no_majority(
    quorum: Quorum, is_noticed: bool
) -> None:
    await write_unevenly(quorum)
    quorum.kill("2")
    quorum.platter("1").corrupt(OPEN_FILE, 40)
    if is_noticed:
        await quorum.start("1")
    with pytest.raises(QuorumLost):
        await quorum.journal().recover()
    await quorum.start("2")
    assert await quorum.journal().recover() == 7
    await pause()
    assert quorum.finalized("1") == frames(1, 7)
    assert frames(3, 9) in quorum.platter("1").file(f"{OPEN_FILE}.corrupt").data
    assert [quorum.hosted(one).sync_status.segments_repaired for one in "123"] == [1, 0, 0]


@pytest.mark.parametrize(
    ("claiming", "away", "error"),
    [("1", "", None), ("1", "3", QuorumLost), ("12", "", InvariantBroken)],
)
@simulated
async def test_only_a_majority_refutes_that_more_was_committed(
    quorum: Quorum, claiming: str, away: str, error: type[Exception] | None
) -> None:
    await (await quorum.writer(5)).close()
    for digit in claiming:
        await quorum.hosted(digit).store.execute(NoteCommitted(TxId(6)))
    await quorum.start(claiming)
    quorum.kill(away)
    quorum.disturb("3", "prepare_recovery", 3)
    if error is None:
        assert await quorum.journal().recover() == 5
    else:
        with pytest.raises(error, match="committed"):
            await quorum.journal().recover()


@pytest.mark.parametrize("last", [5, 6])
@simulated
async def test_a_damaged_start_of_a_segment_on_one_journal_is_dropped(
    quorum: Quorum, last: int
) -> None:
    old = await quorum.writer(last)
    await roll(old, 1)
    await pause()
    quorum.platter("1").corrupt(f"{CURRENT_DIR}/{inprogress_name(last + 1)}", 2)
    await quorum.start("1")
    quorum.disturb("3", "new_epoch")
    assert await quorum.journal().recover() == last


@simulated
async def test_the_epoch_rises_above_a_promise_that_was_seen_too_late(quorum: Quorum) -> None:
    await quorum.writer(5)
    await promise(quorum, "3", 700)
    quorum.disturb("3", "get_journal_state", 0.1)
    quorum.disturb("2", "new_epoch", SILENT)
    new = quorum.journal()
    assert await asyncio.wait_for(new.recover(), BEFORE_ANY_TIME_OUT_S) == 5
    assert new.epoch == 701


@pytest.mark.parametrize("last", [8, 9])
@simulated
async def test_the_first_writer_after_a_restore_needs_all_journals_restored(
    quorum: Quorum, last: int
) -> None:
    old = await quorum.writer(last - 3, last)
    quorum.disturb("3", "finalize_log_segment")
    await old.finalize_segment(TxId(last - 2), TxId(last))
    await old.close()
    await promise(quorum, "12", RESTORED_EPOCH)
    quorum.disturb("3", "get_journal_state")
    with pytest.raises(QuorumLost, match=f"restored to transaction {last - 3}, but"):
        await quorum.journal().recover()
    quorum.kill("3")
    with pytest.raises(QuorumLost, match="needs every JournalNode"):
        await quorum.journal().recover()
    quorum.platter("3").lose(CURRENT_DIR)
    await quorum.start("3")
    assert await quorum.journal().recover() == last
    quorum.kill("3")
    assert await quorum.journal().recover() == last


@simulated
async def test_a_journal_that_has_missed_a_rewind_has_no_vote(quorum: Quorum) -> None:
    await quorum.writer(5, 9)
    rewinder = quorum.journal()
    await rewinder.recover()
    await pause()
    quorum.disturb("3", "new_epoch")
    await rewinder.discard_segments(TxId(6))
    quorum.faults.clear()
    writer = await quorum.writer(7)
    assert [row.in_sync for row in writer.health()] == [True, True, False]
    quorum.kill("1")
    for call in (writer.confirm, quorum.journal().recover, quorum.journal().newest_txid):
        with pytest.raises(QuorumLost):
            await call()


@pytest.mark.parametrize(("digits", "step"), [("3", "discard_segments"), ("23", "new_epoch")])
@simulated
async def test_an_incomplete_rewind_fails(quorum: Quorum, digits: str, step: str) -> None:
    writer = await quorum.writer(5, 9)
    quorum.disturb(digits, step)
    with pytest.raises((IOFault, QuorumLost), match="the test refuses"):
        await writer.discard_segments(TxId(6))


@simulated
async def test_a_copy_that_could_not_be_fetched_counts_again_if_it_is_needed(
    quorum: Quorum,
) -> None:
    await write_unevenly(quorum)
    quorum.disturb("3", "prepare_recovery", SILENT)
    quorum.disturb("3", "accept_recovery")
    bad_sectors = quorum.platter("1").file(OPEN_FILE).bad_sectors
    quorum.disturb("1", "new_epoch", lambda: bad_sectors.symmetric_difference_update({0}))
    new = quorum.journal()
    assert (await new.recover(), new.epoch) == (9, 3)


@pytest.mark.parametrize("last", [5, 6])
@simulated
async def test_the_start_of_a_segment_proves_the_end_of_a_purged_one(
    quorum: Quorum, last: int
) -> None:
    old = await quorum.writer(last)
    await old.purge(TxId(await roll(old, 1)))
    quorum.disturb("23", "journal")
    with pytest.raises(QuorumLost):
        await write(old, last + 1)
    quorum.disturb("3", "new_epoch")
    quorum.disturb("1", "prepare_recovery")
    assert await quorum.journal().recover() == last


@pytest.mark.parametrize(("members", "attempts"), [("123", 2), ("1234", 2), ("12345", 3)])
@simulated
async def test_other_sources_are_tried_while_they_are_a_majority(
    quorum: Quorum, members: str, attempts: int
) -> None:
    def fail_to_fetch() -> None:
        raise IOFault(quorum.calls[-1][2].fromURL)

    await quorum.resize(members)
    await quorum.writer(5)
    quorum.disturb(members, "accept_recovery", fail_to_fetch)
    with pytest.raises(UnusableSource, match="acceptRecovery"):
        await quorum.journal().recover()
    assert (
        len({one.fromURL for _, method, one in quorum.calls if method == "accept_recovery"})
        == attempts
    )


@pytest.mark.parametrize("unfinished", ["", "45"])
@simulated
async def test_a_segment_that_a_majority_has_finalized_is_sent_only_to_the_rest(
    quorum: Quorum, unfinished: str
) -> None:
    await quorum.resize("12345")
    quorum.disturb(unfinished, "finalize_log_segment")
    await roll(await quorum.writer(5), 1)
    await pause()
    quorum.faults.clear()
    quorum.disturb("45", "prepare_recovery")
    await quorum.writer()
    assert quorum.receivers("accept_recovery") == "45"
    assert quorum.finalized("5") == frames(1, 5)


@simulated
async def test_a_moved_journal_has_promised_the_last_epoch_that_java_can_read(
    quorum: Quorum,
) -> None:
    writer = await quorum.writer()
    assert not await writer.is_moved()
    quorum.disturb("3", "new_epoch")
    await writer.mark_moved("elsewhere")
    stored = quorum.platter("1").durable(f"{CURRENT_DIR}/{layout.LAST_PROMISED_EPOCH}")
    assert stored == b"9223372036854775807\n"
    quorum.kill("1")
    assert await quorum.journal().is_moved()


@simulated
async def test_a_restore_by_an_earlier_release_is_recognized(quorum: Quorum) -> None:
    await promise(quorum, "12", 1_099_511_627_776)
    quorum.kill("3")
    with pytest.raises(QuorumLost, match="after a restore needs every JournalNode"):
        await quorum.journal().recover()


@simulated
async def test_rewritten_journals_get_distinct_epochs_that_metrics_show_exactly(
    quorum: Quorum,
) -> None:
    journal, epochs = quorum.journal(), set()
    for _ in range(12):
        await journal.format(journal.channels.namespace, force=True)
        await journal.begin_era()
        epochs.add(quorum.hosted("1").acceptor.state.promised)
    assert len(epochs) == 12
    assert all(float(epoch) == epoch for epoch in epochs)


@pytest.mark.parametrize(("unserved", "refusing", "epoch"), [("3", "", 3), ("", "3", 2)])
@simulated
async def test_a_source_that_answers_is_given_up_only_if_a_download_has_failed(
    quorum: Quorum, unserved: str, refusing: str, epoch: int
) -> None:
    def fail_to_fetch() -> None:
        if "jn1" in (url := quorum.calls[-1][2].fromURL):
            raise IOFault(url)

    await quorum.writer(5)
    quorum.disturb("2", "accept_recovery", 1.9)
    quorum.disturb(unserved, "accept_recovery", fail_to_fetch)
    quorum.disturb(refusing, "accept_recovery")
    quorum.disturb("3", "prepare_recovery")
    quorum.world.loop.call_later(0.5, quorum.disturb, "3", "prepare_recovery", 0)
    new = quorum.journal()
    assert (await new.recover(), new.epoch) == (5, epoch)


@simulated
async def test_a_writer_reconnects_at_once_with_a_journal_that_has_missed_its_epoch(
    quorum: Quorum,
) -> None:
    quorum.kill("3")
    old = await quorum.writer()
    await quorum.start("3")
    quorum.power_off("1")
    with takes(0):
        assert await quorum.journal().recover(successor_of=old.epoch, timeout_ms=5000) == 0


@simulated
async def test_a_takeover_uses_no_further_epoch_once_its_wait_has_reached_the_time_out(
    quorum: Quorum,
) -> None:
    quorum.disturb("2", "new_epoch", SILENT)
    quorum.disturb("3", "new_epoch", IOFault("Proposed epoch 1 <= last promise 1"))
    for timeout_ms, text, epoch in [(1000, "in 1000 ms", 1), (2500, "in 2500 ms", 4)]:
        with pytest.raises(QuorumLost, match=text):
            await quorum.journal(new_epoch_ms=timeout_ms).recover()
        assert quorum.hosted("1").acceptor.state.promised == epoch


@simulated
async def test_a_stalled_takeover_asks_for_the_slowest_promise(quorum: Quorum) -> None:
    await (await quorum.writer(3)).close()
    quorum.hosted("3").acceptor.state.promised = Epoch(100)
    quorum.disturb("3", "get_journal_state", 0.2)
    quorum.disturb("1", "new_epoch", SILENT)
    new = quorum.journal()
    assert (await new.recover(), new.epoch) == (3, 101)


@simulated
async def test_a_new_era_begins_above_the_highest_promise(quorum: Quorum) -> None:
    await (await quorum.writer(3)).close()
    quorum.kill("3")
    quorum.hosted("1").acceptor.state.promised = Epoch(0)
    quorum.hosted("2").acceptor.state.promised = Epoch((5 << 32) + 7)
    await takeover.begin_era(quorum.journal().channels, is_rewritten=False)
    assert [quorum.hosted(one).acceptor.state.promised for one in "12"] == [(6 << 32) + 1] * 2


@simulated
async def test_a_further_attempt_does_not_wait_behind_a_download(quorum: Quorum) -> None:
    await write_unevenly(quorum)
    fabric = quorum.world.fabric
    fabric.cut(fabric.resolve("jn1"), fabric.resolve("jn3"))
    quorum.disturb("3", "prepare_recovery", 0.2)
    quorum.disturb("1", "finalize_log_segment", lambda: quorum.power_off("1"))
    assert await asyncio.wait_for(quorum.journal().recover(), BEFORE_ANY_TIME_OUT_S) == 9
    assert quorum.finalized("2") == quorum.finalized("3") == frames(1, 9)


@simulated
async def test_a_queued_proposal_is_not_sent_in_the_next_epoch(quorum: Quorum) -> None:
    """That epoch would propose two copies (Q2)."""
    await write_unevenly(quorum)
    quorum.disturb("3", "get_journal_state")
    quorum.disturb("3", "prepare_recovery", 3)
    quorum.disturb("1", "accept_recovery", lambda: quorum.power_off("1"))
    quorum.world.loop.call_later(0.8, quorum.faults.clear)
    assert await quorum.journal().recover() == 7
    accepts = [one for _, method, one in quorum.calls if method == "accept_recovery"]
    assert {(one.reqInfo.epoch, one.stateToAccept.endTxId) for one in accepts} == {(2, 9), (3, 7)}
