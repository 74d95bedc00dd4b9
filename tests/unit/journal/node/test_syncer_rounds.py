"""When a JournalNode copies from its peers, and from which, in virtual time."""

from __future__ import annotations

from copy import deepcopy
from dataclasses import replace
from typing import Any

import pytest

from hdfsd.base.errors import QuorumLost
from hdfsd.base.ids import Epoch, TxId
from hdfsd.journal.contact.seat_search import SeatSearch
from hdfsd.journal.editlog.files import finalized_name
from hdfsd.journal.history import eras
from hdfsd.journal.history.restore_point import RESTORED_EPOCH
from hdfsd.journal.node.effects import NoteCommitted, PersistPlace, PersistPromise
from hdfsd.journal.node.maintenance import VerifySegment
from hdfsd.journal.node.peers import Peer
from hdfsd.journal.node.state import Place
from hdfsd.journal.quorum.journal import QuorumJournal
from hdfsd.journal.rules.members import Membership
from hdfsd.journal.rules.seats import Seating
from simulator.journals import CURRENT_DIR
from tests.support.edit_frames import frames
from tests.support.fakes.simulated_quorum import SETTINGS, Quorum, nodes, pause, roll, simulated


async def miss_segments(quorum: Quorum) -> QuorumJournal:
    """Writes the segments 1 to 3 and 4 to 8 without the third JournalNode, and leaves 9 open."""
    quorum.disturb("3", "start_log_segment")
    writer = await quorum.writer(3, 8, 9)
    quorum.faults.clear()
    return writer


@simulated
async def test_a_round_follows_a_returned_peer_a_failure_and_the_interval(quorum: Quorum) -> None:
    await miss_segments(quorum)
    quorum.kill("12")
    await quorum.start("3", sync_enabled=True, sync_interval_ms=60_000)
    status = quorum.hosted("3").sync_status
    for returning, pause_s, rounds in [
        ("", 2, 1),
        ("1", 1, 2),
        ("", 10, 3),
        ("2", 1, 4),
        ("", 55, 4),
        ("", 10, 5),
    ]:
        await quorum.start(returning)
        await pause(pause_s)
        assert (status.rounds, status.is_first_round) == (rounds, False)
        assert quorum.finalized("3") == (frames(1, 8) if rounds > 1 else b"")
    asked = [one.sinceTxId for _, method, one in quorum.calls if method.endswith("from_journal")]
    assert asked == [0, 0, 0, 0, 8, 8]


@simulated
async def test_a_segment_that_could_not_be_copied_is_lag_and_is_tried_again(quorum: Quorum) -> None:
    await miss_segments(quorum)
    copies = [quorum.platter(one).file(f"{CURRENT_DIR}/{finalized_name(1, 3)}") for one in "12"]
    for copy in copies:
        copy.bad_sectors.add(0)
    await quorum.start("3", sync_enabled=True)
    await pause(5)
    journal = quorum.hosted("3")
    assert (quorum.finalized("3"), journal.lag_txns, journal.lag_ms // 1000) == (frames(4, 8), 3, 5)
    copies[0].bad_sectors.clear()
    await pause(10)
    assert (quorum.finalized("3"), journal.sync_status.segments_synced) == (frames(1, 8), 2)


@pytest.mark.parametrize(
    ("effect", "copies"),
    [
        (PersistPromise(RESTORED_EPOCH), False),
        (PersistPromise(eras.first_epoch(Epoch(1))), False),
        (PersistPlace(Place(Membership(nodes("124"), version=3, epoch=1), "jn3:8485")), False),
        (PersistPlace(Place(Membership(nodes("235"), version=3, epoch=1), "jn3:8485")), True),
        (PersistPlace(Place(Membership(nodes("345"), version=3, epoch=1), "jn3:8485")), False),
    ],
    ids=["restored", "rewound", "retired", "member", "member of another set"],
)
@simulated
async def test_only_members_with_the_same_history_copy_from_each_other(
    quorum: Quorum, effect: Any, copies: bool
) -> None:
    await miss_segments(quorum)
    await quorum.hosted("3").store.execute(effect)
    await quorum.start("3", sync_enabled=True)
    await pause(1)
    assert quorum.finalized("3") == (frames(1, 8) if copies else b"")


@pytest.mark.parametrize("second", ["is away", "is the first", "has diverged"])
@simulated
async def test_an_empty_journal_needs_two_peers_that_agree(quorum: Quorum, second: str) -> None:
    await miss_segments(quorum)
    quorum.kill("23" if second == "is away" else "3")
    if second == "is the first":
        quorum.hosted("2").identity = quorum.hosted("1").identity
    elif second == "has diverged":
        quorum.hosted("2").acceptor.state.promised = eras.first_epoch(Epoch(1))
    quorum.platter("3").lose(CURRENT_DIR)
    await quorum.start("3", sync_enabled=True, sync_may_format=True)
    assert quorum.platter("3").find(CURRENT_DIR) is None
    await quorum.start("2")
    await pause(11)
    assert quorum.finalized("3") == frames(1, 8)
    await quorum.writer()
    quorum.kill("1")
    await pause(11)
    assert await quorum.journal().recover() == 9


@simulated
async def test_a_new_journal_does_not_vote_on_the_word_of_one_peer(quorum: Quorum) -> None:
    await miss_segments(quorum)
    quorum.kill("3")
    quorum.platter("3").lose(CURRENT_DIR)
    await quorum.start("3", sync_enabled=True, sync_may_format=True)
    quorum.disturb("1", "get_edit_log_manifest_from_journal")
    await quorum.writer()
    await pause(11)
    assert quorum.finalized("3") == frames(1, 9)
    quorum.kill("1")
    with pytest.raises(QuorumLost, match="takes no part in recoveries"):
        await quorum.journal().recover()


@simulated
async def test_a_peer_offers_the_old_segments_that_differ_and_the_newest(quorum: Quorum) -> None:
    await quorum.writer(*range(300, 320, 2))
    client = quorum.client
    peer = Peer(
        nodes("1")[0],
        "ns1",
        network=client.network,
        http=client.http_client,
        dice=client.dice,
        user="hdfs",
        timeout_ms=1000,
        sizes=replace(SETTINGS.sizes, compared_segments=3),
    )
    known = dict(quorum.hosted("1").acceptor.state.segments)
    del known[1]
    for first, change in {
        301: {"damage": "bad"},
        303: {"finalized": False},
        305: {"last_txid": 305},
        307: {"last_txid": 309},
    }.items():
        known[first] = replace(known[first], **change)
    view = await peer.read_segments(0, known)
    assert [one.first_txid for one in view.finalized] == [1, 301, 303, 305, 307, 313, 315]
    assert (view.highest_txid, view.committed) == (318, 316)
    assert await peer.writer_silent_ms() > 0
    quorum.kill("1")
    assert await peer.writer_silent_ms() is None


@simulated
async def test_old_segments_are_compared_again_from_time_to_time(
    quorum: Quorum, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hdfsd.journal.node.syncer.FULL_ROUND_EVERY", 3)
    await miss_segments(quorum)
    await quorum.start("3", sync_enabled=True, sync_interval_ms=1000)
    await pause(4.5)
    asked = [one.sinceTxId for _, method, one in quorum.calls if method.endswith("from_journal")]
    assert asked[::2] == [0, 8, 8, 0, 8]


ASK = "get_edit_log_manifest_from_journal"


@pytest.mark.parametrize(("members", "needed"), [("12", 1), ("1234", 2), ("12345", 3)])
@simulated
async def test_an_empty_journal_needs_a_peer_from_every_majority(
    quorum: Quorum, members: str, needed: int
) -> None:
    await quorum.resize(members)
    await roll(await quorum.writer(3), 1)
    await pause()
    quorum.kill("1")
    quorum.platter("1").lose(CURRENT_DIR)
    quorum.disturb(members[needed:], ASK)
    await quorum.start("1", sync_enabled=True, sync_may_format=True, sync_interval_ms=1000)
    assert quorum.platter("1").find(CURRENT_DIR) is None
    del quorum.faults[members[needed], ASK]
    await pause(1.5)
    assert (quorum.finalized("1"), quorum.hosted("1").acceptor.state.learn_until) == (
        frames(1, 3),
        None,
    )


@pytest.mark.parametrize(("members", "needed"), [("123", 2), ("1234", 3), ("12345", 3)])
@simulated
async def test_only_a_majority_corrects_a_committed_txid(
    quorum: Quorum, members: str, needed: int
) -> None:
    await quorum.resize(members)
    quorum.disturb("1", "journal")
    await (await quorum.writer(3, 5)).close()
    await quorum.hosted("1").store.execute(NoteCommitted(TxId(99)))
    quorum.disturb(members[needed:], ASK)
    await quorum.start("1", sync_enabled=True, sync_interval_ms=1500)
    del quorum.faults[members[needed], ASK]
    journal = quorum.hosted("1")
    for pause_s, committed in [(1.3, 99), (0.3, 3)]:
        await pause(pause_s)
        assert (journal.acceptor.state.committed, journal.sync_status.peers_committed) == (
            committed,
            3,
        )


@simulated
async def test_an_absent_peer_is_logged_once_and_tried_twice_a_second(
    quorum: Quorum, caplog: pytest.LogCaptureFixture
) -> None:
    quorum.kill("1")
    await quorum.start("3", sync_enabled=True, sync_interval_ms=2000)
    await pause(2)
    await quorum.start("1")
    asked_s = quorum.arrivals("1", ASK)
    await pause(1)
    assert asked_s == [pytest.approx(0.42, abs=0.04)]
    assert caplog.text.count("no manifest from jn1") == 1


@simulated
async def test_a_long_interval_is_kept_exactly(quorum: Quorum) -> None:
    asked_s = quorum.arrivals("1", ASK)
    await quorum.start("3", sync_enabled=True, sync_interval_ms=90_500)
    await pause(100)
    assert asked_s == pytest.approx([0, 90.5], abs=0.03)


@simulated
async def test_a_single_journalnode_does_not_miss_its_peers(
    quorum: Quorum, caplog: pytest.LogCaptureFixture
) -> None:
    await quorum.resize("1")
    await quorum.start("1", sync_enabled=True)
    assert "can't be fetched" not in caplog.text


@simulated
async def test_an_old_segment_that_turns_out_damaged_is_copied_again(quorum: Quorum) -> None:
    await quorum.writer(3, 5, 8, 9)
    await quorum.start("3", sync_enabled=True)
    quorum.platter("3").corrupt(f"{CURRENT_DIR}/{finalized_name(1, 3)}", 20)
    await quorum.hosted("3").perform("verify_segment", VerifySegment(TxId(1)))
    await pause(20)
    status = quorum.hosted("3").sync_status
    assert (quorum.finalized("3"), status.segments_synced, status.rounds) == (frames(1, 8), 1, 2)


@simulated
async def test_a_new_peer_is_asked_for_the_old_segments_too(quorum: Quorum) -> None:
    await quorum.writer(3, 5)
    await quorum.start("24", sync_enabled=True, sync_interval_ms=1000)
    quorum.hosted("2").acceptor.state.place = Place(Membership(nodes("124"), version=3), "jn2:8485")
    quorum.calls.clear()
    await pause(1)
    assert {(at, one.sinceTxId) for at, method, one in quorum.calls if method == ASK} == {
        ("1", 0),
        ("4", 0),
    }


@pytest.mark.parametrize("doubt", ["", "the size is unknown"])
@simulated
async def test_peers_behind_a_name_count_only_if_their_number_is_certain(
    quorum: Quorum, monkeypatch: pytest.MonkeyPatch, doubt: str
) -> None:
    async def search(*_: object) -> Seating:
        return Seating(nodes("123"), nodes("123"), doubt)

    await miss_segments(quorum)
    monkeypatch.setattr(SeatSearch, "run", search)
    quorum.address = replace(quorum.address, is_resolved=True)
    await quorum.start("3", sync_enabled=True)
    await pause(1)
    assert quorum.finalized("3") == (b"" if doubt else frames(1, 8))


@simulated
async def test_a_peer_without_a_lineage_gives_nothing_after_an_overlap(quorum: Quorum) -> None:
    await (await quorum.writer(3, 6, 9, 10)).close()
    older = deepcopy(quorum.platter("3").root)
    await quorum.resize("123")
    await (await quorum.writer(4, 5)).close()
    quorum.kill("3")
    quorum.platter("3").root.entries = older.entries
    del quorum.platter("3").directory(CURRENT_DIR).entries["hdfsd-lineage"]
    await quorum.start("13", sync_enabled=True)
    await pause(2)
    assert quorum.hosted("1").sync_status.divergent
    assert quorum.finalized("1") == frames(1, 4)
