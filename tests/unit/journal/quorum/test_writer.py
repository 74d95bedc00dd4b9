"""The writer of a quorum journal, with real JournalNodes in this process."""

from __future__ import annotations

import asyncio
import shutil
from dataclasses import replace
from pathlib import Path
from unittest.mock import patch

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.namenode import QuorumSettings
from hdfsd.base.errors import InvariantBroken, IOFault, QuorumLost
from hdfsd.base.ids import TxId
from hdfsd.base.ports.journal import EditsChunk
from tests.support.edit_frames import frame, frames
from tests.support.real.journal_rig import (
    NAMESPACE,
    SETTINGS,
    Rig,
    play,
    read_all,
    settled,
    write,
)
from tests.support.waiting import until


def test_format_and_has_data(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        journal = rig.journal()
        assert not await journal.has_data()
        with pytest.raises(QuorumLost, match="not formatted"):
            await journal.recover()
        fresh = rig.journal()
        await fresh.format(NAMESPACE)
        assert await fresh.has_data()
        with pytest.raises(IOFault, match="Could not format one or more JournalNodes"):
            await fresh.format(NAMESPACE)
        await fresh.format(NAMESPACE, force=True)
        assert await fresh.newest_txid() == 0
        assert await fresh.manifest(TxId(1), True) == []
        assert await fresh.edits(TxId(1)) == EditsChunk(TxId(1), 0, b"", -67)
        await rig.stop(2)
        with pytest.raises(QuorumLost, match="Unable to check"):
            await fresh.has_data()

    play(tmp_path, story, formatted=False)


def test_a_takeover_recovers_the_open_segment_and_fences(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        old = await rig.writer()
        await write(old, 1, 5)
        new = rig.journal()
        assert await new.recover() == 5
        assert (new.epoch, new.committed_txid) == (2, 5)
        with pytest.raises(QuorumLost, match="epoch 1 is less than the last promised epoch 2"):
            await write(old, 6, 6)
        with pytest.raises(QuorumLost):
            await write(old, 7, 7)
        with pytest.raises(QuorumLost):
            await old.finalize_segment(TxId(1), TxId(5))
        await new.start_segment(TxId(6))
        await write(new, 6, 9)
        assert await read_all(rig.journal()) == frames(1, 9)
        name = "edits_0000000000000000001-0000000000000000005"
        assert sum((rig.current(index) / name).exists() for index in range(3)) >= 2

    play(tmp_path, story)


def test_a_journal_that_was_down_is_given_the_segment(tmp_path: Path) -> None:
    """acceptRecovery fetches what is missing over HTTP from the best copy."""

    async def story(rig: Rig) -> None:
        old = await rig.writer()
        await write(old, 1, 5)
        await rig.stop(2)
        await write(old, 6, 9)
        assert [row.in_sync for row in old.health()] == [True, True, False]
        await rig.stop(0)
        await rig.start(2)
        # jn1 and jn2 are a quorum; jn2 has five transactions, jn1 has nine.
        new = rig.journal()
        assert await new.recover() == 9
        finished = "edits_0000000000000000001-0000000000000000009"
        data = (rig.current(2) / finished).read_bytes()
        assert data.startswith(b"\xff\xff\xff\xbd\0\0\0\0" + frames(1, 9))
        assert list((rig.current(2) / "paxos").iterdir()) == []

    play(tmp_path, story)


def test_a_segment_that_a_majority_has_finalized_is_recovered_only_on_the_rest(
    tmp_path: Path,
) -> None:
    async def story(rig: Rig) -> None:
        old = await rig.writer()
        await write(old, 1, 5)
        await rig.stop(2)
        await write(old, 6, 9)
        await old.finalize_segment(TxId(1), TxId(9))
        await rig.start(2)
        first, _, lagging = (rig.nodes[index].node.journal("ns1") for index in range(3))
        with (
            patch.object(first, "submit", wraps=first.submit) as asked,
            patch.object(lagging, "submit") as delayed,
        ):
            assert await rig.journal().recover() == 9
        assert asked.mock_calls[-1].args[0] == "prepare_recovery"
        for call in delayed.mock_calls:
            lagging.submit(*call.args)
        finished = rig.current(2) / "edits_0000000000000000001-0000000000000000009"
        await until(finished.exists)
        assert frames(1, 9) in finished.read_bytes()

    play(tmp_path, story)


def test_a_slow_journal_gets_the_whole_recovery_before_a_discard(tmp_path: Path) -> None:
    """A request that came later would restore the discarded segment, or its committed txid."""

    async def story(rig: Rig) -> None:
        await write(await rig.writer(), 1, 5)
        first, _, slow = (rig.nodes[index].node.journal("ns1") for index in range(3))
        journal = rig.journal()
        with patch.object(slow, "submit") as delayed:
            assert await journal.recover() == 5
            with patch.object(first, "submit", wraps=first.submit) as asked:
                discarding = asyncio.ensure_future(journal.discard_segments(TxId(1)))
                await until(lambda: asked.called)
        with patch.object(slow, "submit", wraps=slow.submit) as arrived:
            for call in delayed.mock_calls:
                slow.submit(*call.args)
            await discarding
        methods = [call.args[0] for call in arrived.mock_calls]
        assert "finalize_log_segment" in methods[: methods.index("discard_segments")]
        assert (slow.acceptor.state.segments, slow.acceptor.state.committed) == ({}, 0)

    play(tmp_path, story)


def test_a_journal_that_is_new_and_empty_lacks_everything(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        old = await rig.writer()
        await write(old, 1, 5)
        await old.finalize_segment(TxId(1), TxId(5))
        await rig.stop(2)
        shutil.rmtree(tmp_path / "jn2")
        await rig.start(2)
        journal = await rig.writer()
        await until(lambda: [row.lag_txns for row in journal.health()[:2]] == [0, 0])
        row = journal.health()[2]
        assert (row.acked_txid, row.lag_txns) == (0, 5)

    play(tmp_path, story)


def test_a_journal_out_of_sync_rejoins_with_the_next_segment(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        await write(journal, 1, 2)
        await settled(journal)  # A writer waits for a majority only.
        await rig.stop(1)
        await write(journal, 3, 4)
        await rig.start(1)
        await write(journal, 5, 6)
        row = journal.health()[1]
        assert (row.in_sync, row.lag_txns > 0) == (False, True)
        assert "write of txns 3-4 failed" in row.reason
        await journal.finalize_segment(TxId(1), TxId(6))
        await journal.start_segment(TxId(7))
        await rig.stop(0)
        await write(journal, 7, 8)
        row = journal.health()[1]
        assert (row.in_sync, row.acked_txid, row.reason) == (True, 8, "")

    play(tmp_path, story)


@pytest.mark.parametrize("writes", [True, False], ids=["under load", "idle"])
def test_rolling_restart_of_the_journals(tmp_path: Path, writes: bool) -> None:
    """An idle writer notices it too: a restarted journal has no open segment."""

    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        await write(journal, 1, 1)
        first = last = 1
        for index in (0, 1, 2, 0):
            returned = asyncio.ensure_future(journal.journal_returned())
            await settled(journal)
            await rig.stop(index)
            if writes:
                last += 1
                await write(journal, last, last)
            assert not returned.done()
            await rig.start(index)
            async with asyncio.timeout(20):
                await returned
            await journal.finalize_segment(TxId(first), TxId(last))
            first = last = last + 1
            await journal.start_segment(TxId(first))
            await write(journal, first, last)
        await settled(journal)
        assert await read_all(journal) == frames(1, last)

    play(tmp_path, story)


def test_a_journal_that_promised_a_later_epoch_does_not_rejoin(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        await write(journal, 1, 1)
        await settled(journal)
        returned = asyncio.ensure_future(journal.journal_returned())
        everybody, rig.addresses = rig.addresses, rig.addresses[:1]
        await rig.journal().recover()
        rig.addresses = everybody
        await write(journal, 2, 2)
        done, _ = await asyncio.wait([returned], timeout=0.3)
        assert not done
        assert not journal.health()[0].in_sync
        returned.cancel()

    play(tmp_path, story)


def test_a_lost_quorum_names_every_reason(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        await write(journal, 1, 1)
        await rig.stop(0, 1)
        waiting = [journal.write(TxId(t), 1, frame(t)) for t in (2, 3)]
        for future in waiting:
            with pytest.raises(QuorumLost) as caught:
                await future
            assert set(caught.value.reasons) == {str(address) for address in rig.addresses}
        with pytest.raises(QuorumLost, match="after the loss"):
            await journal.finalize_segment(TxId(1), TxId(1))

    play(tmp_path, story)


def test_silent_journals_time_out(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        journal = rig.journal(replace(SETTINGS, write_ms=50))
        await journal.recover()
        await journal.start_segment(TxId(1))
        for index in (0, 1):
            # These journals accept the batch but never answer.
            rig.nodes[index].node.journal("ns1").submit = lambda *_: None  # type: ignore[method-assign]
        with pytest.raises(QuorumLost) as caught:
            await write(journal, 1, 1)
        assert "no a" in str(caught.value)

    play(tmp_path, story)


@pytest.mark.parametrize(
    ("key", "method"),
    [
        ("new-epoch", "new_epoch"),
        ("prepare-recovery", "prepare_recovery"),
        ("accept-recovery", "accept_recovery"),
        ("start-segment", "start_log_segment"),
        ("write-txns", "journal"),
        ("finalize-segment", "finalize_log_segment"),
    ],
)
def test_every_phase_has_its_own_time_out(tmp_path: Path, key: str, method: str) -> None:
    name = f"dfs.qjournal.{key}.timeout.ms"
    settings = QuorumSettings.from_configuration(Configuration.parse([], {name: "50"}))

    async def go_silent(rig: Rig) -> None:
        for index in (0, 1):
            node = rig.nodes[index].node.journal("ns1")
            submit = node.submit
            node.submit = lambda name, *rest, submit=submit: (  # type: ignore[method-assign, misc]
                None if name == method else submit(name, *rest)
            )

    async def story(rig: Rig) -> None:
        await write(await rig.writer(), 1, 5)
        await go_silent(rig)
        journal = rig.journal(settings)
        with pytest.raises(QuorumLost, match=r"(in|after) 50 ms"):
            last = await journal.recover()
            await journal.start_segment(TxId(last + 1))
            await write(journal, last + 1, last + 1)
            await journal.finalize_segment(TxId(last + 1), TxId(last + 1))

    play(tmp_path, story)


def test_one_silent_journal_does_not_delay_writes(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        rig.nodes[1].node.journal("ns1").submit = lambda *_: None  # type: ignore[method-assign]
        await write(journal, 1, 5)
        assert journal.committed_txid == 5
        assert journal.health()[1].lag_txns == 5
        assert journal.health()[1].queued_bytes == 5 * 17

    play(tmp_path, story)


def test_calls_in_the_wrong_order(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        journal = rig.journal()
        with pytest.raises(InvariantBroken):
            await journal.start_segment(TxId(1))
        journal = await rig.writer()
        with pytest.raises(InvariantBroken):
            journal.write(TxId(5), 1, frame(5))

    play(tmp_path, story)


def test_recovery_of_a_segment_that_no_quorum_holds(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        journal = await rig.writer()
        await write(journal, 1, 5)
        await journal.finalize_segment(TxId(1), TxId(5))
        await journal.start_segment(TxId(6))
        new = rig.journal()
        assert await new.recover() == 5
        await new.start_segment(TxId(6))
        await write(new, 6, 6)

    play(tmp_path, story)


def test_after_a_move_nobody_becomes_the_writer_until_it_is_formatted(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        old = await rig.writer()
        await write(old, 1, 5)
        mover = rig.journal()
        assert not await mover.is_moved()
        await mover.recover()
        await mover.mark_moved("elsewhere")
        # Their requests to a slow JournalNode must not arrive after the format below.
        await old.close()
        await mover.close()
        await rig.stop(0)
        late = rig.journal()
        with pytest.raises(QuorumLost, match="its edits were moved to another place"):
            await late.recover()
        assert await late.is_moved()
        assert await read_all(rig.journal()) == frames(1, 5)
        await rig.start(0)
        await late.format(NAMESPACE, force=True)
        assert await rig.journal().recover() == 0

    play(tmp_path, story)
