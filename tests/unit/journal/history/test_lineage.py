"""Lineages contradict each other only if no single history explains both."""

from __future__ import annotations

import zlib
from dataclasses import replace

import pytest

from hdfsd.base.errors import CorruptData
from hdfsd.journal.history import lineage
from hdfsd.journal.history.lineage import UNKNOWN, Decided, Lineage, Proposal, Timeline

A, B, C = Timeline(1, 11, 1), Timeline(2, 22, 7), Timeline(3, 33, 9)
OTHER_B, NEXT_ERA = B._replace(token=23), Timeline((1 << 32) + 1, 44, 3)


def of(*timelines: Timeline, txid: int = 0, complete_from: int = 1) -> Lineage:
    return Lineage(timelines, complete_from).with_decided(txid)


def marked(one: Lineage) -> Lineage:
    return replace(one, has_diverged=True)


@pytest.mark.parametrize(
    ("one", "other", "why"),
    [
        (of(A, txid=6), of(A, B, C, txid=20), ""),
        (of(A, txid=7), of(A, B), "epoch 2 began at txid 7, although epoch 1 had reached txid 7"),
        (of(A, txid=7), of(A, Timeline(2, 22)), ""),
        (of(A, txid=7), of(A, txid=2), ""),
        (of(A, B), of(A, OTHER_B), "epoch 2 had two writers"),
        (of(A, B), of(A, C), "epoch 3 did not know of epoch 2"),
        (of(A, Timeline(2, 22)), of(A, C), ""),
        (of(A, B, txid=6), of(A, Timeline(2, 22), C), ""),
        (of(A, B, txid=7), of(A, Timeline(2, 22)), ""),
        (
            of(A, B, txid=7),
            of(A, Timeline(2, 22), C),
            "epoch 3 did not know that epoch 2 had written",
        ),
        (of(A, B, complete_from=2), of(A, C), ""),
        (of(A, B), of(A, C, complete_from=3), ""),
        (marked(of(A, B)), of(C, complete_from=3), "the histories have diverged before epoch 3"),
        (marked(of(A, B)), of(B, C, complete_from=2), ""),
        (of(A, txid=7), of(NEXT_ERA), ""),
        (marked(of(A, txid=7)), UNKNOWN, ""),
    ],
)
def test_contradictions(one: Lineage, other: Lineage, why: str) -> None:
    assert lineage.contradiction(one, other) == lineage.contradiction(other, one) == why


@pytest.mark.parametrize(
    ("copies", "left_out"),
    [
        ([of(A, B), of(A), UNKNOWN], []),
        ([of(A, B), of(A, C), of(A, B)], [1]),
        ([of(A, C), of(A, B), of(A)], [1]),
        ([marked(of(A, C)), of(A, B)], [0]),
        ([of(A, B), of(A, OTHER_B), of(A, C)], [0, 1]),
    ],
)
def test_the_remaining_copies_agree(copies: list[Lineage], left_out: list[int]) -> None:
    assert lineage.diverged(dict(enumerate(copies))) == left_out


@pytest.mark.parametrize(
    ("proposal", "at_an_end", "elsewhere"),
    [
        (Proposal(3, 7, 8, 2), False, False),
        (Proposal(3, 7, 8, 1), True, True),
        (Proposal(3, 7, 8, 0), False, False),
        (Proposal(3, 7, 9, 2), True, False),
        (Proposal(3, 8, 9, 2), True, False),
        (Proposal(3, 6, 7, 2), True, True),
        (Proposal(3, 9, 9, 1), False, False),
        (Proposal(2, 7, 9, 1), False, False),
    ],
)
def test_a_later_recovery_must_choose_the_final_copy(
    proposal: Proposal, at_an_end: bool, elsewhere: bool
) -> None:
    later = of(A, B, Timeline(3, 33)).with_proposals([proposal])
    final = of(A, B).with_decided(8, ends_segment=True)
    clipped = of(A, B).with_decided(20, ends_segment=True).up_to(8)
    for own, differs in (final.up_to(8), at_an_end), (clipped, elsewhere):
        assert bool(lineage.contradiction(own, later)) == differs
        assert bool(lineage.contradiction(later, own)) == differs
    assert clipped.merged(final) == final


def test_a_shorter_copy_contradicts_once_it_is_final() -> None:
    short = of(A, Timeline(2, 22)).with_proposals([Proposal(2, 1, 6, 1)])
    final = short.with_decided(6, ends_segment=True)
    assert not lineage.contradiction(of(A, txid=7), short)
    assert not lineage.contradiction(of(A, txid=6), final)
    assert "another copy" in lineage.contradiction(of(A, txid=7), final)


def test_proposals_last_as_long_as_their_era() -> None:
    own = of(A, B).with_proposals([Proposal(2, 1, 6, 1)])
    assert own.merged(of(A, B, C)).proposals == of(A, B, C).merged(own).proposals == own.proposals
    assert own.merged(of(NEXT_ERA)) == of(NEXT_ERA)
    rewound = of(NEXT_ERA).with_proposals([Proposal(NEXT_ERA.epoch, 1, 9, 1)])
    assert not lineage.contradiction(own.with_decided(6, ends_segment=True), rewound)


def test_a_new_timeline_gets_its_first_txid_once() -> None:
    new = marked(of(A, txid=5)).followed_by(Timeline(2, 22), is_complete=True)
    assert (new.epoch, new.begun_epoch, new.timeline_at(9)) == (2, 1, A)
    assert new.begun_at(7).begun_at(9) == of(A, B)
    assert [of(A, B).timeline_at(txid) for txid in (0, 1, 6, 7)] == [None, A, A, B]
    partial = of(A).followed_by(B, is_complete=False)
    assert [partial.timeline_at(txid) for txid in (6, 7)] == [None, B]
    assert of(A).followed_by(NEXT_ERA, is_complete=True).timelines == (NEXT_ERA,)


def test_a_merge_keeps_the_newest_timelines_and_the_strongest_fact() -> None:
    old, new = marked(of(A, txid=6)), of(A, B, txid=6)
    assert old.merged(new) == new.merged(old) == Lineage((A, B), 1, Decided(1, 6))
    assert old.merged(of(A, B, txid=8)).decided == Decided(2, 8)
    assert of(A, Timeline(2, 22)).merged(of(A, B)) == of(A, B)
    assert old.merged(of(NEXT_ERA)) == of(NEXT_ERA)
    assert [new.up_to(txid).decided.txid for txid in (5, 9)] == [5, 6]


def test_the_longest_lineage_is_read_back() -> None:
    found, large = UNKNOWN, 1 << 62
    for epoch in range(large, large + 200):
        found = found.followed_by(Timeline(epoch, lineage.TOKEN_LIMIT, large), is_complete=True)
        found = found.with_proposals([Proposal(epoch, large, large, large)])
    assert len(found.proposals) == 128
    assert (len(found.timelines), found.complete_from) == (128, large + 72)
    assert lineage.parse_lineage(marked(found).encoded, "file") == marked(found)


@pytest.mark.parametrize(
    "body", [b"{", b"[]", b"[[[1]],1,[0,0,0],0,[]]", b"[[],1e999,[0,0,0],0,[]]"]
)
def test_damage_is_noticed(body: bytes) -> None:
    for checksum, cause in (zlib.crc32(body), "not a lineage"), (1, "wrong checksum"):
        with pytest.raises(CorruptData, match=cause):
            lineage.parse_lineage(b"%08x %s" % (checksum, body), "file")


@pytest.mark.parametrize(
    ("own", "journal", "if_idle", "if_continued"),
    [
        (of(A, B, txid=6), of(A, OTHER_B, txid=9), None, None),
        (of(A, B, txid=7), of(A, OTHER_B, txid=7), OTHER_B, OTHER_B),
        (of(A, B, txid=8), of(A, B, C).with_proposals([Proposal(3, 1, 8, 1)]), B, B),
        (of(A, B, txid=8), of(A, B, C).with_proposals([Proposal(3, 7, 8, 1)]), None, None),
        (of(A, B, C, txid=8), of(A, B, C).with_proposals([Proposal(3, 1, 8, 1)]), None, None),
        (of(A, B, txid=8), of(A, C, txid=8), A, A),
        (of(A, txid=80), of(A, B, txid=6), None, B),
        (of(A, txid=80), of(A, B, txid=8), B, B),
        (of(B, txid=80, complete_from=2), of(A, txid=3), None, A),
        (of(A, txid=8), of(A, B, C, txid=20, complete_from=3), None, None),
        (of(A, txid=80), of(NEXT_ERA, txid=90), None, None),
    ],
)
def test_a_namespace_needs_the_timeline_of_its_last_edit(
    own: Lineage, journal: Lineage, if_idle: Timeline | None, if_continued: Timeline | None
) -> None:
    assert lineage.foreign_timeline(own, journal, is_continued=False) == if_idle
    assert lineage.foreign_timeline(own, journal, is_continued=True) == if_continued
