"""Each number in a request, just below, at and above what the journal accepts."""

from __future__ import annotations

import itertools
from dataclasses import replace
from typing import Any

import pytest

from hdfsd.base.errors import NewerTxnId
from hdfsd.base.ids import TxId
from hdfsd.journal.editlog.codec import LAYOUT_WITH_LENGTH
from hdfsd.journal.node.acceptor import Acceptor
from hdfsd.journal.node.effects import (
    Append,
    FetchSegment,
    InstallSynced,
    NoteCommitted,
    PersistSize,
    PersistWriterEpoch,
    Refuse,
)
from hdfsd.journal.node.maintenance import InstallSegment
from hdfsd.journal.node.requests import step
from hdfsd.journal.node.state import Accepted, JournalState, Place, Segment
from hdfsd.journal.rules.members import JournalSize, Membership, attach, with_size
from hdfsd.protocol.wire.messages import qjournal
from hdfsd.protocol.wire.storage_info import namespace_message
from simulator.journals import INFO
from tests.support.edit_frames import frame, frames
from tests.support.fakes.simulated_quorum import nodes

EPOCH, SERIAL = 500, 700
AROUND = (-1, 0, 1)


def info(epoch: int = EPOCH, serial: int = SERIAL + 1, **more: int) -> qjournal.RequestInfoProto:
    return qjournal.RequestInfoProto(epoch=epoch, ipcSerialNumber=serial, **more)


def accepts(acceptor: Acceptor, method: str, request: Any) -> bool:
    return not isinstance(step(acceptor, method, request)[-1], Refuse)


def batch(head: qjournal.RequestInfoProto, segment: int, first: int, last: int) -> Any:
    return qjournal.JournalRequestProto(
        reqInfo=head,
        segmentTxnId=segment,
        firstTxnId=first,
        numTxns=last - first + 1,
        records=frames(first, last),
    )


def writing() -> Acceptor:
    """Returns a journal with 301 to 303 finalized, and 307 to 310 open. 308 is committed."""
    state = JournalState(INFO.storage, segments={TxId(301): Segment(TxId(301), TxId(303), True)})
    acceptor = Acceptor("ns1", "/journal", state)
    start = qjournal.StartLogSegmentRequestProto(
        reqInfo=info(serial=0), txid=307, layoutVersion=-67
    )
    assert accepts(acceptor, "start_log_segment", start)
    assert accepts(
        acceptor, "journal", batch(info(serial=SERIAL, committedTxId=308), 307, 307, 310)
    )
    return acceptor


def test_both_paths_accept_only_the_next_batch_of_the_writer() -> None:
    for epoch, serial, committed, segment, first in itertools.product(AROUND, repeat=5):
        is_next = epoch == segment == first == 0 and serial > 0 and committed >= 0
        head = (EPOCH + epoch, SERIAL + serial, 308 + committed, 307 + segment)
        request = batch(info(*head[:2], committedTxId=head[2]), head[3], 311 + first, 313)
        slow, fast, append = writing(), writing(), Append(311 + first, 313, request.records)
        assert accepts(slow, "journal", request) == fast.continues(head, append) == is_next
        if is_next:
            fast.continued(head, append)
            assert vars(fast) == vars(slow)


def test_a_promise_fences_the_writer_on_both_paths() -> None:
    acceptor = writing()
    assert accepts(
        acceptor, "heartbeat", qjournal.HeartbeatRequestProto(reqInfo=info(EPOCH + 1, 0))
    )
    for epoch in (EPOCH, EPOCH + 1):
        assert not acceptor.continues((epoch, SERIAL + 1, 308, 307), Append(311, 311, frame(311)))
        assert not accepts(acceptor, "journal", batch(info(epoch), 307, 311, 311))


def test_a_new_epoch_is_higher_and_of_the_same_namespace() -> None:
    own = INFO.storage
    for more, other, cluster in itertools.product(AROUND, AROUND, ("A", own.cluster_id, "Z")):
        storage = replace(own, namespace_id=own.namespace_id + other, cluster_id=cluster)
        request = qjournal.NewEpochRequestProto(
            nsInfo=namespace_message(replace(INFO, storage=storage)), epoch=EPOCH + more
        )
        assert accepts(writing(), "new_epoch", request) == (more > 0 and storage == own)


def test_a_segment_is_finalized_only_at_its_end() -> None:
    for (first, last), more, is_open in itertools.product(
        [(301, 303), (307, 310)], AROUND, (True, False)
    ):
        acceptor = writing()
        if not is_open:
            acceptor.abort_segment([])
        request = qjournal.FinalizeLogSegmentRequestProto(
            reqInfo=info(), startTxId=first, endTxId=last + more
        )
        assert accepts(acceptor, "finalize_log_segment", request) == (more == 0)


def test_a_recovery_keeps_committed_edits_and_fetches_any_other_copy() -> None:
    for last, committed, seen, before in itertools.product(
        range(306, 312), range(306, 311), AROUND, (None, *AROUND)
    ):
        acceptor, epoch = writing(), EPOCH + 5
        acceptor.state.committed = TxId(committed)
        own = EPOCH if before is None else epoch + before
        if before is not None:
            acceptor.state.accepted[307] = Accepted(307, 310, True, own)
        request = qjournal.AcceptRecoveryRequestProto(
            reqInfo=info(epoch),
            stateToAccept={"startTxId": 307, "endTxId": last},
            fromURL=f"http://jn2/getJournal?jid=ns1&seenEpoch={own + seen}",
        )
        kinds = set(map(type, step(acceptor, "accept_recovery", request)))
        is_valid = last >= max(307, committed) and own <= epoch
        assert (Refuse not in kinds) == is_valid
        assert (FetchSegment in kinds) == (is_valid and (last, seen) != (310, 0))


def test_purges_and_discards_remove_only_whole_segments() -> None:
    for txid in range(300, 313):
        acceptor = writing()
        acceptor.state.accepted[307] = Accepted(307, 310, True, EPOCH)
        assert accepts(
            acceptor,
            "purge_logs",
            qjournal.PurgeLogsRequestProto(reqInfo=info(), minTxIdToKeep=txid),
        )
        assert list(acceptor.state.segments) == ([301, 307] if txid <= 303 else [307])
        assert bool(acceptor.state.accepted) == (txid <= 307)
        acceptor = writing()
        is_done = accepts(
            acceptor, "discard_segments", qjournal.DiscardSegmentsRequestProto(startTxId=txid)
        )
        assert is_done == (txid not in (302, 303, 308, 309, 310))
        kept = [first for first in (301, 307) if first < txid or not is_done]
        assert list(acceptor.state.segments) == kept
        assert acceptor.open_first == (307 if 307 in kept else None)
        assert acceptor.state.committed == (txid - 1 if is_done else 308)


def test_a_copied_segment_overlaps_neither_a_finalized_one_nor_the_open_start() -> None:
    for first, last in itertools.combinations_with_replacement(range(299, 310), 2):
        acceptor = writing()
        kinds = set(map(type, step(acceptor, "install_segment", InstallSegment(first, last))))
        is_free = {301, 302, 303, 307}.isdisjoint(range(first, last + 1))
        assert (InstallSynced in kinds) == is_free
        assert (Refuse in kinds) == (not is_free and (first, last) != (301, 303))
        assert acceptor.durable_txid == (max(303, last) if is_free else 303)


def test_a_manifest_shows_only_synced_edits() -> None:
    for since, synced in itertools.product(range(302, 312), range(306, 311)):
        acceptor = writing()
        acceptor.synced(TxId(synced))
        shown = [(one.first_txid, one.last_txid) for one in acceptor.manifest(TxId(since), True)]
        assert shown == [(a, b) for a, b in [(301, 303), (307, synced)] if b >= max(a, since)]


def test_a_record_of_members_is_replaced_only_by_a_later_one_for_this_node() -> None:
    own = Place(Membership(nodes("123"), version=5, epoch=EPOCH), "jn2:8485")
    for version, epoch, digit in itertools.product(AROUND, AROUND, "123"):
        acceptor = writing()
        acceptor.state.place = own
        new = Place(
            Membership(nodes("456"), version=5 + version, epoch=EPOCH + epoch), f"jn{digit}:8485"
        )
        request = attach(
            qjournal.HeartbeatRequestProto(reqInfo=info()), new.record, {"name": new.name}
        )
        is_valid = epoch == 0 and digit == "2"
        assert accepts(acceptor, "store_membership", request) == is_valid
        assert acceptor.state.place == (new if is_valid and version > 0 else own)


def test_a_long_journal_is_described_by_its_newest_segments() -> None:
    acceptor = writing()
    for first in range(1, 24):
        acceptor.state.put(Segment(first, first, True, "bad" * (first == 16)))
    parts = acceptor.describe().split("; ")
    assert parts[1:4] == [
        "15 older segments from txid 1",
        "16..16 finalized damaged",
        "17..17 finalized",
    ]
    assert parts[-1] == "307..310 in progress open"
    for first in range(1, 24):
        del acceptor.state.segments[first]
        assert ("older segments" in acceptor.describe()) == (first < 15)


def test_a_purge_needs_no_open_segment() -> None:
    acceptor = writing()
    acceptor.abort_segment([])
    assert accepts(
        acceptor, "purge_logs", qjournal.PurgeLogsRequestProto(reqInfo=info(), minTxIdToKeep=307)
    )
    assert list(acceptor.state.segments) == [307]


def test_refusals_name_the_exact_txids() -> None:
    for last in range(311, 316):
        acceptor, request = writing(), batch(info(), 307, 311, last)
        assert accepts(acceptor, "journal", request)
        torn = batch(info(serial=SERIAL + 2), 307, last + 1, 2 * last - 300)
        torn.records = torn.records[:-1]
        assert (
            f"txids {last + 1}-{2 * last - 300}:"
            in step(acceptor, "journal", torn)[-1].fault.message
        )
        end = qjournal.FinalizeLogSegmentRequestProto(
            reqInfo=info(serial=SERIAL + 3), startTxId=307, endTxId=last + (-1) ** last
        )
        assert (
            f"only written up to txid {last} ;"
            in step(acceptor, "finalize_log_segment", end)[-1].fault.message
        )


def test_a_reader_may_be_one_transaction_ahead() -> None:
    for synced in (308, 309):
        acceptor = writing()
        acceptor.synced(TxId(synced))
        assert [acceptor.nothing_newer(TxId(synced + more)) for more in AROUND] == [
            False,
            False,
            True,
        ]
        with pytest.raises(NewerTxnId):
            acceptor.nothing_newer(TxId(synced + 2))


def test_the_stored_number_of_journalnodes_only_grows() -> None:
    for more, field in itertools.product(AROUND, ("stored", "declared")):
        acceptor = writing()
        acceptor.state.size = 5
        start = qjournal.StartLogSegmentRequestProto(reqInfo=info(), txid=311)
        kinds = set(
            map(
                type,
                step(
                    acceptor,
                    "start_log_segment",
                    with_size(start, JournalSize(**{field: 5 + more})),
                ),
            )
        )
        assert (Refuse in kinds, PersistSize in kinds) == (more < 0, (more, field) == (1, "stored"))
        assert PersistWriterEpoch not in kinds


def test_a_writer_corrects_the_committed_txid_of_a_restarted_journal() -> None:
    for more in AROUND:
        acceptor = Acceptor("ns1", "/journal", writing().state)
        request = qjournal.HeartbeatRequestProto(reqInfo=info(serial=0, committedTxId=308 + more))
        assert step(acceptor, "heartbeat", request)[:-1] == [NoteCommitted(308 + more)] * abs(more)


def test_only_a_later_epoch_starts_a_written_segment_again() -> None:
    for last, more in itertools.product((None, 307, 308), (0, 1)):
        acceptor = writing()
        acceptor.state.put(Segment(307, last, False))
        start = qjournal.StartLogSegmentRequestProto(reqInfo=info(EPOCH + more), txid=307)
        assert accepts(acceptor, "start_log_segment", start) == (
            last is None or (last, more) == (307, 1)
        )


def test_a_recovery_sees_an_accepted_end_only_if_the_file_has_it() -> None:
    for more, committed in itertools.product(AROUND, repeat=2):
        acceptor = writing()
        acceptor.state.accepted[307] = Accepted(307, 310 + more, True, EPOCH)
        acceptor.state.committed = TxId(committed)
        request = qjournal.PrepareRecoveryRequestProto(reqInfo=info(), segmentTxId=307)
        answer = step(acceptor, "prepare_recovery", request)[-1]
        assert isinstance(answer, Refuse) == bool(more)
        assert more or answer.message.HasField("lastCommittedTxId") == (committed >= 0)


def test_frames_are_checked_in_every_layout_that_has_lengths() -> None:
    for more in AROUND:
        acceptor = writing()
        start = qjournal.StartLogSegmentRequestProto(
            reqInfo=info(), txid=311, layoutVersion=LAYOUT_WITH_LENGTH + more
        )
        step(acceptor, "start_log_segment", start)
        request = batch(info(serial=SERIAL + 2), 311, 311, 311)
        request.records = b"noise"
        assert accepts(acceptor, "journal", request) == (more > 0)


def test_a_copied_segment_is_compared_with_those_after_an_unfinished_or_damaged_one() -> None:
    for before in (Segment(295, 296, False), Segment(295, 301, True, "bad")):
        acceptor = writing()
        acceptor.state.put(before)
        assert not accepts(acceptor, "install_segment", InstallSegment(295, 301))


def test_a_recovery_may_end_at_the_first_transaction_but_not_before_it() -> None:
    for txid in (0, 1):
        request = qjournal.AcceptRecoveryRequestProto(
            reqInfo=info(), stateToAccept={"startTxId": txid, "endTxId": txid}
        )
        assert accepts(writing(), "accept_recovery", request) == bool(txid)
