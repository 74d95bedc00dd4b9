"""JournalNodes return to old copies of their disks, and no command announces that (Q9, Q10)."""

from __future__ import annotations

from copy import deepcopy

import pytest

from hdfsd.base.errors import QuorumLost, StorageError
from hdfsd.base.ids import TxId
from hdfsd.journal.history.lineage import LINEAGE_FILE, Lineage
from hdfsd.journal.quorum.reconnecting_writer import ReconnectingWriter
from hdfsd.namenode.ha.active_log import recover_journal
from simulator.journals import CURRENT_DIR
from simulator.ports.disk import Directory
from tests.support.edit_frames import frames
from tests.support.fakes.simulated_quorum import (
    Quorum,
    pause,
    read_all,
    roll,
    simulated,
    takes,
    write,
)

SYNCING = {"sync_enabled": True, "sync_interval_ms": 1000}
Copies = dict[str, Directory]


def copy_disks(quorum: Quorum, digits: str) -> Copies:
    return {digit: deepcopy(quorum.platter(digit).root) for digit in digits}


def put_back(quorum: Quorum, copies: Copies) -> None:
    quorum.kill("123")
    for digit, old in copies.items():
        root = quorum.platter(digit).root
        root.entries, root.durable = old.entries, old.durable


def lineage_of(quorum: Quorum, digit: str) -> Lineage:
    return quorum.hosted(digit).acceptor.state.lineage


async def diverge(quorum: Quorum, *writers: tuple[int, ...]) -> None:
    """Leaves the edits of `writers` on the stopped third journal, and txids up to 6 on the others.
    With no such writer, the first one goes on."""
    journal = await quorum.writer(3)
    first, copies = await roll(journal, 1), copy_disks(quorum, "12")
    for end in () if writers else (6, 9, 12):
        await write(journal, end)
        first = await roll(journal, first)
    for ends in writers:
        await (await quorum.writer(*ends)).close()
    await pause()
    await journal.close()
    put_back(quorum, copies)
    await quorum.start("12")
    await (await quorum.writer(6)).close()


@pytest.mark.parametrize("writers", [(), ((9,),), ((6,), (9, 12), (15,))])
@simulated
async def test_a_diverged_journal_gives_nothing(
    quorum: Quorum, writers: tuple[tuple[int, ...], ...]
) -> None:
    await diverge(quorum, *writers)
    kept = quorum.finalized("3")
    await quorum.start("123", **SYNCING)
    await pause(3)
    assert [lineage_of(quorum, digit).has_diverged for digit in "123"] == [False, False, True]
    assert await read_all(quorum.journal()) == frames(1, 6)
    quorum.kill("2")
    for use in quorum.journal().recover, quorum.journal().newest_txid:
        with pytest.raises(QuorumLost, match="jn3:8485: it has another history"):
            await use()
    await quorum.start("2")
    journal = quorum.journal()
    assert await journal.recover() == 6
    await journal.purge(TxId(100))
    await pause()
    assert quorum.finalized("3") == kept


@simulated
async def test_a_journal_that_a_writer_contradicts_also_refuses_hadoops(quorum: Quorum) -> None:
    await diverge(quorum)
    for keeps_lineage in True, False:
        await quorum.start("3")
        journal = quorum.journal()
        journal.channels.keeps_lineage = keeps_lineage
        await journal.start_segment(TxId(await journal.recover() + 1))
        await pause()
        assert "another history" in journal.health()[2].reason


@simulated
async def test_a_rollback_readmits_no_diverged_journal(quorum: Quorum) -> None:
    await diverge(quorum)
    await quorum.start("3")
    journal = await quorum.writer(12, 15)
    await journal.discard_segments(TxId(13))
    journal = await quorum.writer(14)
    assert [one.in_sync for one in journal.health()] == [True, True, False]


async def outdate(quorum: Quorum) -> None:
    """Stops all journals, of which only the first has the acknowledged txids 4 to 9."""
    journal = await quorum.writer(3)
    copies = copy_disks(quorum, "2")
    quorum.kill("3")
    await write(journal, 9)
    await journal.confirm()
    await journal.close()
    put_back(quorum, copies)


@simulated
async def test_a_slow_witness_is_heard(quorum: Quorum) -> None:
    await outdate(quorum)
    await quorum.start("123")
    for method in "get_journal_state", "new_epoch", "prepare_recovery":
        quorum.disturb("1", method, 0.4)
    assert await quorum.journal().recover() == 9


@pytest.mark.parametrize("method", ["new_epoch", "prepare_recovery"])
@pytest.mark.parametrize(("delay_s", "last"), [(1.9, 9), (2.1, 3)])
@simulated
async def test_a_witness_that_has_answered_gets_more_time_for_its_disk(
    quorum: Quorum, method: str, delay_s: float, last: int
) -> None:
    await outdate(quorum)
    await quorum.start("123")
    quorum.disturb("1", method, delay_s)
    assert await quorum.journal().recover() == last


@simulated
async def test_a_witness_is_heard_if_the_outdated_journal_answers_only_later(
    quorum: Quorum,
) -> None:
    journal = await quorum.writer(3)
    old = copy_disks(quorum, "2")["2"]
    quorum.disturb("3", "journal")
    await write(journal, 9)
    await journal.close()
    quorum.kill("2")
    quorum.platter("2").root.entries = old.entries
    await quorum.start("2")
    quorum.disturb("2", "get_journal_state", 0.4)
    for method in "new_epoch", "prepare_recovery":
        quorum.disturb("1", method, 0.4)
    assert await quorum.journal().recover() == 9


@pytest.mark.parametrize(("restarted", "wait_s"), [("", 0), ("2", 0.5)])
@simulated
async def test_a_silent_witness_costs_one_wait(
    quorum: Quorum, restarted: str, wait_s: float
) -> None:
    await (await quorum.writer(3)).close()
    quorum.power_off("1")
    await quorum.start(restarted)
    with takes(wait_s, 0.1):
        assert await quorum.journal().recover() == 3


@simulated
async def test_a_writer_waits_for_the_only_copy_of_what_it_has_seen(quorum: Quorum) -> None:
    await outdate(quorum)
    await quorum.start("23")
    (journal := quorum.journal()).reached_txid = 4
    with pytest.raises(QuorumLost, match=r"end at transaction 3, .*jn1:8485: it takes no part"):
        await journal.recover()
    await quorum.start("1")
    (journal := quorum.journal()).reached_txid = 10
    assert await journal.recover() == 9


@simulated
async def test_a_restarted_journal_remembers_what_its_peer_knew(quorum: Quorum) -> None:
    await (await quorum.writer(3)).close()
    quorum.kill("3")
    journal = await quorum.writer(9)
    await journal.confirm()
    await journal.close()
    await quorum.start("3", **SYNCING)
    await pause(1)
    state = quorum.hosted("3").acceptor.state
    assert (state.promised, state.committed, state.lineage) == (2, 9, lineage_of(quorum, "1"))


@simulated
async def test_a_namenode_names_the_cure_if_all_copies_of_committed_edits_are_gone(
    quorum: Quorum,
) -> None:
    await (await quorum.writer(3)).close()
    for digit in "23":
        # The journal has learned this from a peer, which was put back afterwards.
        quorum.hosted(digit).acceptor.state.committed = TxId(9)
    with pytest.raises(StorageError, match=r"would end at 3 but .* saw 9 .*journal salvage"):
        await recover_journal(quorum.journal(), TxId(0))


@pytest.mark.parametrize("is_file_kept", [False, True], ids=["Hadoop's writer", "Hadoop's node"])
@simulated
async def test_a_foreign_timeline_ends_the_lineage(quorum: Quorum, is_file_kept: bool) -> None:
    await (await quorum.writer(3)).close()
    entries = quorum.platter("1").directory(CURRENT_DIR).entries
    file = entries[LINEAGE_FILE]
    quorum.kill("3")
    (journal := quorum.journal()).channels.keeps_lineage = False
    await journal.start_segment(TxId(await journal.recover() + 1))
    await write(journal, 6)
    if is_file_kept:
        entries[LINEAGE_FILE] = file
    quorum.kill("2")
    await quorum.start("13")
    journal = await quorum.writer(9)
    await journal.edits(TxId(7))
    assert (journal.lineage.timeline_at(5), journal.lineage.complete_from) == (None, 3)


@simulated
async def test_a_copy_without_the_paxos_directory_takes_part(quorum: Quorum) -> None:
    journal = await quorum.writer(3, 6)
    del quorum.platter("3").directory(CURRENT_DIR).entries["paxos"]
    await journal.purge(TxId(4))
    quorum.kill("1")
    await write(journal, 9)
    assert await quorum.journal().recover() == 9


@simulated
async def test_a_refused_writer_does_not_use_up_the_lineage(quorum: Quorum) -> None:
    await (await quorum.writer(3)).close()
    journal = ReconnectingWriter(quorum.journal, 20_000)
    await journal.start_segment(TxId(await journal.recover() + 1))
    quorum.disturb("123", "journal")
    with pytest.raises(QuorumLost), takes(20, 0.2):
        await write(journal, 4)
    assert 20 < lineage_of(quorum, "1").epoch < 30


@simulated
async def test_an_open_segment_is_not_read_into_a_later_timeline(quorum: Quorum) -> None:
    journal = await quorum.writer(3)
    await pause()
    earlier = copy_disks(quorum, "123")
    await write(journal, 9)
    await pause()
    discarded = copy_disks(quorum, "23")
    await journal.close()
    put_back(quorum, earlier)
    await quorum.start("123")
    await (await quorum.writer(12)).close()
    await pause()
    put_back(quorum, discarded)
    await quorum.start("123")
    assert (await quorum.journal().edits(TxId(4))).count == 0
