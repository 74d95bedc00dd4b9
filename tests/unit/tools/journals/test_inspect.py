"""Comparing journals: coverage, divergence, and which findings are problems."""

from __future__ import annotations

import random
import re
from array import array
from collections.abc import Mapping
from dataclasses import replace
from itertools import product

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.base.ids import Epoch, NodeId, StorageInfo, TxId
from hdfsd.journal.editlog.files import SegmentFile
from hdfsd.journal.editlog.segment_check import SegmentReport
from hdfsd.tools.journals.inspect import AcceptedRecovery, JournalContent, QuorumReport, verify

STORAGE = StorageInfo(-67, 1, 2, "C")


def report(first: int, last: int, *, finalized: bool = True, content: int = 0) -> SegmentReport:
    """A valid segment; a `content` other than 0 means another writer's data."""
    sums = array("I", [txid * 10 + content for txid in range(first, last + 1)])
    file = SegmentFile(TxId(first), TxId(last) if finalized else None, f"edits_{first}")
    good = last >= first
    return SegmentReport(
        file, -67, TxId(first) if good else None, TxId(last) if good else None, sums, 1, None, None
    )


def journal(
    name: str,
    *segments: SegmentReport,
    storage: StorageInfo = STORAGE,
    promised: int = 1,
    committed: int | None = None,
    accepted: Mapping[TxId, AcceptedRecovery] | None = None,
) -> JournalContent:
    return JournalContent(
        NodeId(name),
        formatted=True,
        storage=storage,
        promised=Epoch(promised),
        writer_epoch=Epoch(1),
        committed_txid=None if committed is None else TxId(committed),
        accepted=accepted or {},
        segments=segments,
    )


def texts(verdict: QuorumReport) -> list[str]:
    return [
        f"{f.severity.value}: {f.journal + ' ' if f.journal else ''}{f.text}"
        for f in verdict.findings
    ]


def test_three_alike_are_clean() -> None:
    verdict = verify([journal(n, report(1, 5), report(6, 9, finalized=False)) for n in "abc"])
    assert list(verdict.durable) == [(1, 9)]
    assert texts(verdict) == []


def test_one_that_was_down_misses_what_a_majority_has() -> None:
    whole = [report(1, 5), report(6, 9), report(10, 12)]
    verdict = verify([journal("a", *whole), journal("b", *whole), journal("c", whole[0], whole[2])])
    assert texts(verdict) == ["note: c lacks txids 6 to 9, which a majority holds"]
    assert not verdict.problems


def test_a_longer_open_copy_is_not_on_a_majority() -> None:
    verdict = verify(
        [
            journal("a", report(1, 9, finalized=False), committed=7),
            journal("b", report(1, 7, finalized=False)),
            journal("c", report(1, 7, finalized=False)),
        ]
    )
    assert list(verdict.durable) == [(1, 7)]
    assert texts(verdict) == [
        "note: txids 8 to 9 are on a only: not acknowledged to a writer; a recovery keeps or drops"
        " them"
    ]


def test_other_bytes_under_the_same_txids() -> None:
    verdict = verify(
        [
            journal("a", report(1, 9)),
            journal("b", report(1, 4, finalized=False), report(5, 9, finalized=False, content=1)),
            journal("c", report(1, 9)),
        ]
    )
    assert [f.text for f in verdict.problems] == ["txids 5 to 9 differ between a, c and b"]
    assert list(verdict.durable) == [(1, 9)]


def test_divergence_begins_where_the_bytes_begin_to_differ() -> None:
    other = report(1, 9)
    other.checksums[6] += 1
    verdict = verify([journal("a", report(1, 9)), journal("b", other), journal("c", report(1, 5))])
    assert [(s.first_txid, s.last_txid, s.others) for s in verdict.spans] == [
        (1, 5, ()),
        (6, 6, ()),
        (7, 9, (("b",),)),
    ]
    assert "txids 7 to 9 differ between a and b" in texts(verdict)[0]
    assert list(verdict.durable) == [(1, 6)]


PROBLEMS = [
    (
        [journal("a", report(1, 5)), journal("b"), journal("c")],
        "problem: txids 1 to 5 are on a only: less than a majority of 2",
    ),
    (
        [journal(n, report(1, 5), report(8, 9)) for n in "abc"],
        "problem: no journal holds txids 6 to 7",
    ),
    (
        [journal("a", report(1, 5), committed=6), *(journal(n, report(1, 5)) for n in "bc")],
        "problem: a knows txid 6 as committed, but a majority holds only up to 5",
    ),
    (
        [
            journal("a", report(1, 5)),
            journal("b", report(1, 5), storage=StorageInfo(-67, 9, 2, "C")),
        ],
        "problem: the journals belong to different namespaces: a: namespace 1, cluster C, cTime 2;"
        " b: namespace 9, cluster C, cTime 2",
    ),
    ([journal("a", promised=0)], "problem: a has promised epoch 0, below its last writer's 1"),
    ([journal("a", report(1, 5), report(7, 9))], "problem: a has no transactions 6 to 6"),
    ([journal("a", report(1, 5), report(4, 9))], "problem: a edits_4 begins within edits_1"),
    ([JournalContent(NodeId("a"), error="can't be read: x")], "problem: a can't be read: x"),
    ([JournalContent(NodeId("a"))], "problem: a is not formatted"),
    (
        [
            journal(
                "a",
                report(1, 5, finalized=False),
                accepted={TxId(1): AcceptedRecovery(TxId(6), True, Epoch(2))},
            )
        ],
        "problem: a accepted a recovery of the segment at 1 up to 6 in epoch 2, but holds it",
    ),
]


@pytest.mark.parametrize(("contents", "text"), PROBLEMS)
def test_problems(contents: list[JournalContent], text: str) -> None:
    assert any(found.startswith(text) for found in texts(verify(contents))), texts(verify(contents))


def test_operations_behind_the_end_are_a_problem_of_a_journalnode_only() -> None:
    """In a directory shared by NameNodes, a replaced writer leaves them behind."""
    longer = replace(report(1, 9), file=report(1, 5).file)
    node = journal("a", longer)
    text = "a edits_1 holds txids up to 9, after its end 5"
    assert texts(verify([node])) == [f"problem: {text}"]
    shared = replace(node, promised=None, writer_epoch=None)
    assert texts(verify([shared])) == [f"note: {text}"]


def test_transactions_purged_elsewhere_are_a_note() -> None:
    verdict = verify(
        [journal("a", report(1, 5), report(6, 9)), *(journal(n, report(6, 9)) for n in "bc")]
    )
    assert texts(verdict) == [
        "note: txids 1 to 5 are on a only: older than the transactions that a majority keeps"
    ]


# -- compared with a simple implementation ---------------------------------------------------


@st.composite
def quorums(draw: st.DrawFn) -> list[JournalContent]:
    found = []
    for name in "abc":
        at, segments = 1, []
        for _ in range(draw(st.integers(0, 3))):
            at += draw(st.integers(0, 2))
            last = at + draw(st.integers(0, 3))
            finalized, content = draw(st.booleans()), draw(st.integers(0, 1))
            segments.append(report(at, last, finalized=finalized, content=content))
            at = last + 1
        found.append(journal(name, *segments))
    return found


def held(content: JournalContent, txid: int) -> int | None:
    for segment in content.segments:
        if segment.first_txid is not None and segment.last_txid is not None:
            if segment.first_txid <= txid <= segment.last_txid:
                return segment.checksums[txid - segment.first_txid]
    return None


@given(quorums())
def test_the_majority_agrees_with_counting(contents: list[JournalContent]) -> None:
    verdict = verify(contents)
    for txid in range(1, 20):
        copies = [held(content, txid) for content in contents]
        holders = [copy for copy in copies if copy is not None]
        most = max((holders.count(copy) for copy in holders), default=0)
        durable = any(first <= txid <= last for first, last in verdict.durable)
        diverges = any(s.others for s in verdict.spans if s.first_txid <= txid <= s.last_txid)
        if len(set(holders)) > 1:
            assert diverges
        if not diverges:
            assert durable == (most >= 2)
        if durable:
            assert len(holders) >= 2


def runs(txids: set[int]) -> list[tuple[int, int]]:
    return list(
        zip(
            sorted(t for t in txids if t - 1 not in txids),
            sorted(t for t in txids if t + 1 not in txids),
        )
    )


def test_the_findings_agree_with_sets_of_txids() -> None:
    dice = random.Random(0)
    for _ in range(200):
        names = dice.choice(["a", "abc", "abcde"])
        held = {name: {t for t in range(300, 312) if dice.random() < 0.6} for name in names}
        is_final, claim = dice.random() < 0.3, dice.randrange(308, 313)
        verdict = verify(
            [
                journal(
                    name, *(report(*run, finalized=is_final) for run in runs(own)), committed=claim
                )
                for name, own in held.items()
            ]
        )
        found, anywhere = "\n".join(texts(verdict)) + "\n", set().union(*held.values())
        durable = {t for t in anywhere if sum(t in own for own in held.values()) > len(names) / 2}
        assert verdict.durable == runs(durable)
        gaps = [f"{a} to {b}" for a, b in runs(set(range(min(anywhere), max(anywhere))) - anywhere)]
        assert re.findall("no journal holds txids (.*)", found) == gaps
        assert re.findall("has no transactions (.*)", found) == (gaps if names == "a" else [])
        assert ("as committed" in found) == (claim > max(durable, default=0))
        for name, own in held.items():
            lacking = ", ".join(f"{a} to {b}" for a, b in runs(durable - own))
            assert "".join(re.findall(f"{name} lacks txids (.*), which", found)) == lacking
        rare = re.findall(r"(\w+): txids (\d+) to (\d+) are on", found)
        oldest, newest = min(durable, default=0), max(durable, default=0)
        assert {t: kind for kind, a, b in rare for t in range(int(a), int(b) + 1)} == {
            t: "note" if t < oldest or (t > newest and not is_final) else "problem"
            for t in anywhere - durable
        }


@pytest.mark.parametrize("common", range(6))
@pytest.mark.parametrize("first", [1, 2, 3, 301])
def test_copies_diverge_at_their_first_difference(first: int, common: int) -> None:
    own, other = report(first, first + 5), report(first, first + 5)
    other.checksums[common] += 1
    spans = verify([journal("a", other), journal("b", own), journal("c", own)]).spans
    expected = [
        (first, first + common - 1, "abc", ()),
        (first + common, first + 5, "bc", (("a",),)),
    ]
    assert [(s.first_txid, s.last_txid, "".join(s.holders), s.others) for s in spans] == expected[
        not common :
    ]


@pytest.mark.parametrize(
    ("unreadable", "may_be_acknowledged"), [(0, False), (1, False), (2, True), (3, True)]
)
def test_unreadable_journals_may_complete_a_majority(
    unreadable: int, may_be_acknowledged: bool
) -> None:
    others = [replace(journal(str(n)), error="down" if n < unreadable else None) for n in range(4)]
    found = texts(verify([journal("a", report(1, 5, finalized=False)), *others]))
    assert any("may have acknowledged" in text for text in found) == may_be_acknowledged


def test_the_numbers_of_one_journal_are_compared_exactly() -> None:
    for more in (-1, 0, 1):
        accepted = {TxId(295): AcceptedRecovery(TxId(300 + more), True, Epoch(1))}
        for content, text, is_found in [
            (replace(journal("a", promised=300 + more), writer_epoch=300), "fenced", more < 0),
            (journal("a", report(295, 300), report(300 + more, 305)), "begins within", more <= 0),
            (
                journal("a", report(295, 300, finalized=False), accepted=accepted),
                "holds it up to 300",
                more != 0,
            ),
            (journal("a", report(295, 300), accepted=accepted), "accepted", False),
            (journal("a", accepted=accepted), "holds none of it", True),
            (journal("a", committed=more), "a majority holds none", more > 0),
            (journal("a", report(1, 1), committed=1 + more), "only up to 1", more > 0),
            (replace(journal("a", promised=0), writer_epoch=None), "fenced", False),
        ]:
            assert (text in str(texts(verify([content])))) == is_found, (text, more)


def test_adjacent_segments_form_one_span_if_they_are_alike() -> None:
    for end, gap, one, other in product((300, 301), (0, 1), (True, False), (True, False)):
        ranges = [(280, 281), (283, 284), (295, end), (end + gap + 1, 310)]
        segments = [
            report(*ends, finalized=final) for ends, final in zip(ranges, (True, True, one, other))
        ]
        found = [(s.first_txid, s.last_txid) for s in verify([journal("a", *segments)]).spans]
        assert found == (ranges if gap or one != other else [*ranges[:2], (295, 310)])


def test_a_difference_is_found_in_any_piece_of_a_segment() -> None:
    for end, differing in product(range(3, 10), repeat=2):
        odd = report(3, 9)
        odd.checksums[differing - 3] -= 1
        short = report(3, end, finalized=False)
        spans = verify([journal("a", report(3, 9)), journal("b", odd), journal("c", short)]).spans
        found = [(s.first_txid, s.last_txid, s.finalized) for s in spans if s.others]
        assert found == [(differing, end if differing <= end else 9, True)]
        assert all(s.first_txid <= s.last_txid for s in spans)


def test_damaged_copies_may_complete_a_majority_of_any_size() -> None:
    whole = report(1, 5, finalized=False)
    damaged = replace(report(1, 0, finalized=False), damage="at offset 8")
    for holders, hurt in product(range(1, 4), range(4)):
        copies = [[whole]] * holders + [[damaged]] * hurt + [[]] * 7
        found = str(texts(verify([journal(name, *own) for name, own in zip("abcdefg", copies)])))
        assert found.count("edits_1 is damaged at offset 8") == hurt
        assert ("may have acknowledged" in found) == (holders + hurt >= 4)


def test_a_hole_in_the_majority_is_a_problem_however_short_its_neighbours_are() -> None:
    ends = [report(txid, txid, finalized=False) for txid in (1, 3, 5)]
    verdict = verify([journal("a", report(1, 5, finalized=False)), journal("b", *ends)])
    assert [one.text[:12] for one in verdict.problems] == ["txids 2 to 2", "txids 4 to 4"]
