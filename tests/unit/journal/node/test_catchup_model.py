"""The arithmetic of catching up, compared with sets of txids."""

from __future__ import annotations

import itertools
from dataclasses import replace
from typing import Any

import pytest

from hdfsd.base.ids import Address, Epoch, TxId
from hdfsd.journal.node import catchup
from hdfsd.journal.node.catchup import PeerView
from hdfsd.journal.node.state import Segment
from hdfsd.journal.rules.members import Membership
from simulator.journals import INFO
from tests.support.fakes.simulated_quorum import nodes

SPANS = [(301, 303), (304, 304), (305, 310), (311, 313), (314, 315)]
WHOLE = tuple(Segment(first, last, True) for first, last in SPANS)


def txids(segments: Any) -> set[int]:
    return {
        t for one in segments if one.finalized for t in range(one.first_txid, one.last_txid + 1)
    }


def views(*segments: Segment) -> dict[Address, PeerView]:
    return {Address(host, 1): PeerView(segments, TxId(0), TxId(0), "") for host in "ab"}


def test_every_mix_of_missing_unfinished_and_finalized_segments() -> None:
    for kinds in itertools.product((None, False, True), repeat=len(SPANS)):
        ours = {a: Segment(a, b, kind) for (a, b), kind in zip(SPANS, kinds) if kind is not None}
        held = txids(ours.values())
        gaps = set(range(min(ours, default=0), max(ours, default=0))) - held
        assert catchup.lacking_txns(ours, WHOLE) == len(txids(WHOLE) - held)
        rest = [one.first_txid for one in catchup.from_first_gap(list(ours.values()))]
        assert rest[:1] == [first for first in ours if first <= min(gaps, default=999)][-1:]
        for first, last in SPANS:
            assert catchup.gap_txns(ours, last - 3) == sum(txid > last - 3 for txid in gaps)
            assert catchup.continues(ours, first) == (first - 1 in held)
            is_complete = bool(held) and held >= set(range(min(held), first + 1))
            assert (catchup.still_missing(ours, first, views(), 3) is None) == is_complete
        wanted = catchup.plan(ours, TxId(304), views(*WHOLE), 0).wanted
        assert txids(one.segment for one in wanted) == txids(WHOLE) - held - {304}


def test_every_overlap_is_a_divergence() -> None:
    ours = {one.first_txid: one for one in (WHOLE[0], WHOLE[3])}
    for first, last in itertools.combinations_with_replacement(range(299, 316), 2):
        offered = Segment(first, last, True)
        plan = catchup.plan(ours, TxId(307), views(offered), 0)
        overlaps = bool(txids([offered]) & txids(ours.values()))
        assert bool(plan.divergent) == (overlaps and offered not in WHOLE)
        assert bool(plan.wanted) == (not overlaps and 307 not in txids([offered]))


def test_the_answering_peers_meet_every_majority() -> None:
    assert [catchup.answers_needed(count) for count in range(2, 10)] == [1, 2, 2, 3, 3, 4, 4, 5]


@pytest.mark.parametrize(
    ("members", "target", "is_adopted"),
    [
        ("123", "", True),
        ("123", "124", False),
        ("124", "", False),
        ("1234", "", False),
        ("12", "", False),
    ],
)
def test_only_a_member_of_a_stable_set_formats_itself(
    members: str, target: str, is_adopted: bool
) -> None:
    record = Membership(nodes(members), nodes(target), version=3, epoch=9)
    peer = catchup.PeerIdentity(INFO.storage, Epoch(8), TxId(1), record)
    adopt = catchup.adoption(dict.fromkeys(nodes("12"), peer), 3, nodes("123")).adopt
    assert (adopt is not None) == is_adopted
    if adopt is not None:
        assert (adopt.promised, adopt.learn_until, adopt.place.name) == (9, 1, "jn3:8485")


def test_the_peers_take_turns_as_the_first_source() -> None:
    offers = dict.fromkeys(nodes("123"), PeerView(WHOLE, TxId(0), TxId(0), ""))
    for turn, order in enumerate(["123", "231", "312"] * 3):
        assert catchup.plan({}, None, offers, turn).wanted[0].sources == nodes(order)


def test_more_peers_than_needed_may_answer() -> None:
    peer = catchup.PeerIdentity(INFO.storage, Epoch(8), TxId(0))
    ours, view = {one.first_txid: one for one in WHOLE}, PeerView(WHOLE, TxId(0), TxId(0), "")
    for digits in ("12", "123", "1234"):
        adopt = catchup.adoption(dict.fromkeys(nodes(digits), peer), 5).adopt
        missing = catchup.still_missing(ours, TxId(315), dict.fromkeys(nodes(digits), view), 5)
        assert (adopt is not None) == (missing is None) == (digits != "12")


def test_peers_that_differ_format_nothing_in_any_order() -> None:
    peers = [
        catchup.PeerIdentity(replace(INFO.storage, ctime_ms=ms), Epoch(8), TxId(1)) for ms in (1, 2)
    ]
    for order in (peers, peers[::-1]):
        assert catchup.adoption(dict(zip(nodes("12"), order)), 3).adopt is None


@pytest.mark.parametrize("asked", ["12", "1234"])
def test_a_journal_that_can_not_tell_which_member_it_is_stays_empty(asked: str) -> None:
    peer = catchup.PeerIdentity(
        INFO.storage, Epoch(8), TxId(1), Membership(nodes("1234"), version=3)
    )
    assert catchup.adoption(dict.fromkeys(nodes(asked), peer), 4, nodes("1234")).adopt is None


def test_the_first_missing_transactions_are_named() -> None:
    for end, first in itertools.product((302, 303), (306, 307)):
        ours = {301: Segment(301, end, True), first: Segment(first, 310, True)}
        assert (
            catchup.still_missing(ours, TxId(310), views(), 3)
            == f"transactions {end + 1}..{first - 1} are not here yet"
        )
    assert catchup.still_missing({}, TxId(310), views(*WHOLE), 3) == "segment 301 is not here yet"


def test_overlapping_segments_do_not_follow_each_other() -> None:
    ours = {301: Segment(301, 305, True), 304: Segment(304, 310, True)}
    assert len(catchup.from_first_gap(list(ours.values()))) == 2
    assert catchup.still_missing(ours, TxId(310), views(), 3) is not None
    assert [catchup.continues(ours, TxId(first)) for first in (1, 2, 304)] == [True, False, False]


def test_the_next_comparison_begins_at_the_last_finalized_txid() -> None:
    for found, txid in [({}, 0), (views(), 0), (views(*WHOLE), 315)]:
        assert catchup.compared_txid(found.values(), None) == txid
