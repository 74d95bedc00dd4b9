"""The arithmetic of catching up, compared with sets of txids."""

from __future__ import annotations

import itertools
from typing import Any

from hdfsd.base.ids import Address, TxId
from hdfsd.journal import catchup
from hdfsd.journal.catchup import PeerView
from hdfsd.journal.state import Segment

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
