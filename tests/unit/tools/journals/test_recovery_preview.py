"""Previews of a recovery: their texts, and that real journals answer as predicted."""

from __future__ import annotations

from array import array
from dataclasses import replace
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.base.ids import INVALID_TXID, Epoch, NodeId, StorageInfo, TxId
from hdfsd.journal.editlog.files import SegmentFile
from hdfsd.journal.editlog.segment_check import SegmentReport
from hdfsd.journal.node.acceptor import Acceptor
from hdfsd.journal.node.effects import Effect, Reply
from hdfsd.journal.node.requests import step
from hdfsd.journal.node.state import Accepted, JournalState, Segment
from hdfsd.protocol.wire.messages import hdfs_server, qjournal
from hdfsd.tools.journals.inspect import AcceptedRecovery, JournalContent
from hdfsd.tools.journals.recovery_preview import newest_with_transactions, prepare_answer, preview

STORAGE = StorageInfo(-67, 1, 2, "C")


def report(first: int, last: int | None, *, finalized: bool = False) -> SegmentReport:
    file = SegmentFile(
        TxId(first), TxId(last) if finalized and last is not None else None, f"edits_{first}"
    )
    sums = array("I", range(first, (last or first - 1) + 1))
    ends = (TxId(first), TxId(last)) if last is not None else (None, None)
    return SegmentReport(file, -67, *ends, sums, 1, None, None)


def journal(
    name: str,
    *segments: SegmentReport,
    writer: int = 1,
    promised: int = 1,
    committed: int | None = None,
    accepted: tuple[int, int, int] | None = None,
) -> JournalContent:
    """`accepted`: first txid, last txid and epoch of an accepted recovery."""
    recoveries = {}
    if accepted is not None:
        first, last, epoch = accepted
        recoveries = {TxId(first): AcceptedRecovery(TxId(last), True, Epoch(epoch))}
    return JournalContent(
        NodeId(name),
        formatted=True,
        storage=STORAGE,
        promised=Epoch(promised),
        writer_epoch=Epoch(writer),
        committed_txid=None if committed is None else TxId(committed),
        accepted=recoveries,
        segments=segments,
    )


def test_all_steps_are_explained() -> None:
    forecast = preview(
        [
            journal("a", report(1, 5, finalized=True), report(6, 9), promised=2, writer=2),
            journal("b", report(1, 5, finalized=True), report(6, 8), promised=2, writer=2),
            journal("c", report(1, 4)),
        ]
    )
    assert forecast.sentences == [
        "3 of 3 journals would answer; a majority is 2.",
        "The new epoch would be 3, one above the highest promise (2, by a); every older writer is"
        " fenced.",
        "The newest segment that holds transactions begins at txid 6: it is recovered.",
        "Answer to prepareRecovery: a has 6..9 in progress, writer epoch 2.",
        "Answer to prepareRecovery: b has 6..8 in progress, writer epoch 2.",
        "Answer to prepareRecovery: c does not have the segment.",
        "It would choose the copy of a with 6..9 in progress: the longest copy of epoch 2.",
        "The segment would end at txid 9; txid 10 is next.",
        "a would finalize its own copy, cut off after txid 9.",
        "b would complete its copy, which ends at 8: fetch 6..9 from a, and finalize it.",
        "c would fetch 6..9 from a, and finalize it.",
        "If only b and c answered in time, it would end it at txid 8: the difference was"
        " never acknowledged.",
    ]
    assert (forecast.possible, forecast.epoch, forecast.end_txid) == (True, 3, 9)
    assert forecast.source == "a"


def test_every_majority_agrees() -> None:
    forecast = preview([journal(name, report(1, 4)) for name in "abc"])
    assert forecast.sentences[-1] == "Every majority of them would decide on the same end."


def test_the_newer_epoch_beats_the_longer_copy() -> None:
    forecast = preview(
        [journal("a", report(1, 9)), *(journal(n, report(1, 7), writer=2) for n in "bc")]
    )
    assert forecast.end_txid == 7
    assert forecast.steps[NodeId("a")].startswith("drop its copy, which ends at 9: fetch 1..7")


def test_a_copy_of_the_same_length_but_another_epoch_is_replaced() -> None:
    forecast = preview([journal("a", report(1, 7)), journal("b", report(1, 7), writer=2)])
    assert forecast.steps[NodeId("a")].startswith("replace its copy")
    assert forecast.steps[NodeId("b")].startswith("finalize its own copy")


def test_finalized_copies_do_nothing() -> None:
    forecast = preview([journal("a", report(1, 7, finalized=True)), journal("b", report(1, 9))])
    assert forecast.steps[NodeId("a")] == "do nothing: it has finalized the segment"
    assert forecast.end_txid == 7


def test_an_empty_quorum() -> None:
    forecast = preview([journal(name) for name in "abc"])
    assert forecast.possible
    assert "there is nothing to recover" in forecast.sentences[-1]


def test_without_a_majority() -> None:
    gone = [JournalContent(NodeId(n), error="can't be read: cut") for n in "bc"]
    forecast = preview([journal("a", report(1, 5)), *gone])
    assert not forecast.possible
    assert forecast.sentences[0] == (
        "b would not take part: it can't be read (can't be read: cut)."
    )
    assert "could not become active" in forecast.sentences[-1]


def test_a_decision_that_breaks_an_invariant_is_reported() -> None:
    forecast = preview([journal("a", report(1, 5), committed=9), journal("b", report(1, 5))])
    assert not forecast.possible
    assert "The NameNode would stop without a decision: " in forecast.sentences[-1]
    assert "saw 9 committed" in forecast.sentences[-1]


def test_unknown_recoveries_of_live_journals_are_mentioned() -> None:
    live = JournalContent(
        NodeId("a"), formatted=True, promised=Epoch(1), accepted=None, segments=(report(1, 5),)
    )
    assert any("is only visible in its" in text for text in preview([live]).sentences)


def test_a_journal_whose_accepted_recovery_is_not_on_its_disk_refuses() -> None:
    odd = journal("a", report(1, 5), accepted=(1, 6, 1))
    forecast = preview([odd, *(journal(n, report(1, 5)) for n in "bc")])
    assert forecast.possible
    assert forecast.steps[NodeId("a")] == "nothing: it refuses"


# -- compared with the acceptor's answers ----------------------------------------------------


@st.composite
def states(draw: st.DrawFn) -> tuple[JournalContent, JournalState]:
    segments, at = [], 1
    for _ in range(draw(st.integers(0, 2))):
        last = at + draw(st.integers(0, 3))
        segments.append(report(at, last, finalized=True))
        at = last + 1
    if draw(st.booleans()):
        last_open = draw(st.one_of(st.none(), st.integers(at, at + 3)))
        segments.append(report(at, last_open))
    accepted = None
    newest = segments[-1] if segments else None
    if newest is not None and newest.end_txid is not None and draw(st.booleans()):
        accepted = (newest.file.first_txid, newest.end_txid, draw(st.integers(1, 3)))
    content = journal(
        "a",
        *segments,
        writer=draw(st.integers(1, 3)),
        promised=3,
        committed=draw(st.one_of(st.none(), st.integers(1, 9))),
        accepted=accepted,
    )
    return content, state_of(content)


def state_of(content: JournalContent) -> JournalState:
    assert content.accepted is not None
    return JournalState(
        storage=STORAGE,
        has_data=True,
        promised=content.promised or Epoch(0),
        writer_epoch=content.writer_epoch or Epoch(0),
        committed=content.committed_txid or INVALID_TXID,
        segments={
            r.file.first_txid: Segment(r.file.first_txid, r.end_txid, not r.file.in_progress)
            for r in content.segments
        },
        accepted={
            first: Accepted(first, a.last_txid, a.in_progress, a.epoch)
            for first, a in content.accepted.items()
        },
    )


@given(states())
def test_the_journal_answers_as_predicted(
    pair: tuple[JournalContent, JournalState],
) -> None:
    content, state = pair
    journal_id = qjournal.JournalIdProto(identifier="ns")
    real = Acceptor("ns", "/jn/ns", state)
    storage = hdfs_server.StorageInfoProto(
        layoutVersion=(1 << 32) - 67, namespceID=1, clusterID="C", cTime=2
    )
    namespace = hdfs_server.NamespaceInfoProto(
        buildVersion="", unused=0, blockPoolID="", softwareVersion="", storageInfo=storage
    )
    promise = qjournal.NewEpochRequestProto(jid=journal_id, nsInfo=namespace, epoch=4)
    newest = answer_of(step(real, "new_epoch", promise))
    told = TxId(newest.lastSegmentTxId) if newest.HasField("lastSegmentTxId") else None
    assert newest_with_transactions(content) == told
    if told is None:
        return
    ask = qjournal.PrepareRecoveryRequestProto(
        reqInfo=qjournal.RequestInfoProto(journalId=journal_id, epoch=4, ipcSerialNumber=1),
        segmentTxId=told,
    )
    answer = answer_of(step(real, "prepare_recovery", ask))
    previewed = prepare_answer(content, told)
    assert previewed.segment is not None
    assert previewed.segment.last_txid == answer.segmentState.endTxId
    assert previewed.segment.finalized == (not answer.segmentState.isInProgress)
    assert previewed.accepted_epoch == answer.acceptedInEpoch
    assert previewed.writer_epoch == answer.lastWriterEpoch
    assert previewed.committed_txid == answer.lastCommittedTxId


def answer_of(effects: list[Effect]) -> Any:
    reply = effects[-1]
    assert isinstance(reply, Reply), reply
    return reply.message


@pytest.mark.parametrize("count", [1, 3, 5])
def test_numbers_of_journals(count: int) -> None:
    forecast = preview([journal(str(n), report(1, 5)) for n in range(count)])
    assert f"a majority is {count // 2 + 1}" in forecast.sentences[0]


@pytest.mark.parametrize(
    "change",
    [
        {"learning_until": 9},
        {"formatted": False},
        {"damaged": {1: "bad"}},
        *({"accepted": {1: AcceptedRecovery(TxId(last), True, Epoch(1))}} for last in (4, 6)),
    ],
)
def test_a_recovery_needs_a_majority_of_sound_journals(change: dict[str, Any]) -> None:
    sound = [journal(name, report(1, 5)) for name in "abc"]
    for count in range(4):
        forecast = preview([replace(one, **change) for one in sound[:count]] + sound[count:])
        assert (forecast.possible, forecast.end_txid) == ((True, 5) if count < 2 else (False, None))


@pytest.mark.parametrize("names", ["abc", "cba"])
@pytest.mark.parametrize("last", [300, 301])
def test_each_copy_gets_the_step_that_makes_it_the_chosen_one(names: str, last: int) -> None:
    best = journal(names[0], report(295, last), writer=500)
    for more, options, step_text in [
        (0, {"writer": 500}, "finalize its own"),
        (0, {"writer": 499}, "replace"),
        (0, {"accepted": (295, last, 500)}, "finalize its own"),
        (-1, {}, "complete"),
        (1, {}, "drop"),
    ]:
        forecast = preview([best, journal(names[1], report(295, last + more), **options)])
        assert forecast.steps[NodeId(names[1])].startswith(step_text)
        assert (
            f"The segment would end at txid {last}; txid {last + 1} is next." in forecast.sentences
        )
    done = preview([journal(name, report(295, last, finalized=True)) for name in names])
    assert set(done.steps.values()) == {"do nothing: it has finalized the segment"}
    assert done.sentences[-1].startswith("Every majority")


def test_other_majorities_are_tried_if_there_are_some_but_not_too_many() -> None:
    for count in range(1, 11):
        forecast = preview([journal(str(n), report(1, 5)) for n in range(count)])
        assert forecast.sentences[-1].startswith("Every majority") == (3 <= count <= 9)


@pytest.mark.parametrize(
    ("last", "committed", "outcome"),
    [
        (None, None, "it would drop the segment"),
        (9, None, "it would end it at txid 9"),
        (5, 6, "the NameNode would stop"),
    ],
)
def test_a_majority_without_the_best_copy_is_explained(
    last: int | None, committed: int | None, outcome: str
) -> None:
    others = [journal(name, report(1, last), committed=committed) for name in "bc"]
    forecast = preview([journal("a", report(1, 7), writer=2), *others])
    assert forecast.sentences[-1].startswith(f"If only b and c answered in time, {outcome}")


def test_a_journal_that_reports_no_numbers_counts_as_new() -> None:
    bare = JournalContent(NodeId("a"), formatted=True, segments=[report(1, 5)])
    answer = prepare_answer(replace(bare, committed_txid=INVALID_TXID), TxId(1))
    assert (answer.writer_epoch, answer.accepted_epoch, answer.committed_txid) == (0, 0, 0)
    forecast = preview([bare, replace(bare, journal=NodeId("b"))])
    assert forecast.epoch == 1
    assert forecast.steps[NodeId("b")].startswith("finalize its own")
