"""The segments that a journal fetches from its peers, and when it may format itself from them."""

from __future__ import annotations

import itertools

import pytest

from hdfsd.base.ids import INVALID_TXID, Address, Epoch, StorageInfo, TxId
from hdfsd.journal.history.restore_point import RESTORED_EPOCH
from hdfsd.journal.node import catchup
from hdfsd.journal.node.catchup import PeerIdentity, PeerView, Wanted
from hdfsd.journal.node.maintenance import AdoptStorage
from hdfsd.journal.node.state import JournalState, Segment

A, B, C, D = (Address(f"jn{number}", 8485) for number in range(1, 5))
STORAGE = StorageInfo(-67, 4711, 1000, "CID-a")


def finalized(first: int, last: int) -> Segment:
    return Segment(TxId(first), TxId(last), True)


def unfinished(first: int, last: int | None) -> Segment:
    return Segment(TxId(first), None if last is None else TxId(last), False)


def ours(*segments: Segment) -> dict[TxId, Segment]:
    return {segment.first_txid: segment for segment in segments}


def view(*segments: Segment, highest: int = 0) -> PeerView:
    return PeerView(segments, TxId(highest), INVALID_TXID, "http://jn:8480")


def test_missing_segments_are_fetched_in_order() -> None:
    views = {
        A: view(finalized(1, 5), finalized(6, 9)),
        B: view(finalized(6, 9), finalized(10, 12)),
    }
    steps = catchup.plan(ours(finalized(1, 5)), None, views, 0)
    assert steps.wanted == (
        Wanted(finalized(6, 9), (A, B)),
        Wanted(finalized(10, 12), (B,)),
    )
    assert steps.divergent == ()
    # The next round asks the next peer first.
    assert catchup.plan({}, None, views, 1).wanted[1] == Wanted(finalized(6, 9), (B, A))
    assert catchup.plan({}, None, {}, 3) == catchup.SyncPlan((), ())


def test_an_unfinished_copy_gives_way_to_a_finalized_one_unless_it_is_being_written() -> None:
    views = {A: view(finalized(1, 5))}
    mine = ours(unfinished(1, 3))
    assert len(catchup.plan(mine, None, views, 0).wanted) == 1
    assert catchup.plan(mine, TxId(1), views, 0).wanted == ()
    assert catchup.plan({}, TxId(3), views, 0).wanted == ()
    assert len(catchup.plan({}, TxId(6), views, 0).wanted) == 1


def test_copies_that_differ_are_reported_and_not_changed() -> None:
    steps = catchup.plan({}, None, {A: view(finalized(1, 5)), B: view(finalized(1, 6))}, 0)
    assert steps.wanted == ()
    assert steps.divergent == (
        "finalized copies of segment 1 differ: 1..5 on jn1:8485, 1..6 on jn2:8485",
    )
    for mine in (finalized(1, 6), finalized(4, 9), finalized(3, 4)):
        steps = catchup.plan(ours(mine), None, {A: view(finalized(1, 5))}, 0)
        assert steps.wanted == ()
        assert steps.divergent == (
            "finalized segment 1..5 on jn1:8485 overlaps the local segment"
            f" {mine.first_txid}..{mine.last_txid}",
        )


def test_the_plan_agrees_with_a_simple_model() -> None:
    """All subsets of four consecutive segments, on this journal and on two peers."""
    chain = [finalized(first, first + 2) for first in (1, 4, 7, 10)]
    subsets = [
        [s for s, chosen in zip(chain, bits, strict=True) if chosen]
        for bits in itertools.product((False, True), repeat=4)
    ]
    for mine, a, b in itertools.product(subsets, repeat=3):
        steps = catchup.plan(ours(*mine), None, {A: view(*a), B: view(*b)}, 0)
        assert [w.segment for w in steps.wanted] == [
            s for s in chain if (s in a or s in b) and s not in mine
        ]


@pytest.mark.parametrize("count", range(2, 10))
def test_enough_answers_are_one_of_every_majority_that_we_were_part_of(count: int) -> None:
    others = range(count - 1)
    majority = count // 2 + 1
    needed = catchup.answers_needed(count)

    def always_meet(answers: int) -> bool:
        return all(
            set(answered) & set(rest)
            for answered in itertools.combinations(others, answers)
            for rest in itertools.combinations(others, majority - 1)
        )

    assert always_meet(needed)
    assert not always_meet(needed - 1)


def identity(promised: int, highest: int, storage: StorageInfo = STORAGE) -> PeerIdentity:
    return PeerIdentity(storage, Epoch(promised), TxId(highest))


def test_an_empty_journal_takes_over_the_highest_promise_and_learns_up_to_the_highest_txid() -> (
    None
):
    decision = catchup.adoption({A: identity(3, 20), B: identity(5, 17)}, 3)
    assert decision.adopt == AdoptStorage(STORAGE, Epoch(5), TxId(20))
    assert "jn1:8485, jn2:8485 agree on" in decision.reason
    # If nothing was ever written, there is nothing to catch up with.
    fresh = catchup.adoption({A: identity(0, 0), B: identity(0, 0)}, 3)
    assert fresh.adopt == AdoptStorage(STORAGE, Epoch(0), None)


def test_too_few_peers_do_not_format_a_journal() -> None:
    decision = catchup.adoption({A: identity(3, 20), B: "no connection"}, 3)
    assert decision.adopt is None
    assert decision.reason == ("2 formatted peers must answer, 1 did (jn2:8485: no connection)")
    three_of_five = {A: identity(3, 20), B: identity(1, 1), C: identity(2, 9)}
    assert catchup.adoption({**three_of_five, D: "no connection"}, 5).adopt is not None
    two_of_five = {A: identity(3, 20), B: identity(1, 1), C: "not formatted", D: "no connection"}
    assert catchup.adoption(two_of_five, 5).adopt is None


@pytest.mark.parametrize(
    "other",
    [
        StorageInfo(-67, 4712, 1000, "CID-a"),
        StorageInfo(-67, 4711, 1000, "CID-b"),
        StorageInfo(-67, 4711, 1001, "CID-a"),
    ],
)
def test_peers_of_different_namespaces_format_nothing(other: StorageInfo) -> None:
    decision = catchup.adoption({A: identity(1, 1), B: identity(1, 1, other)}, 3)
    assert decision.adopt is None
    assert "different namespaces" in decision.reason
    # Layout versions may differ: the writer determines them.
    same = StorageInfo(-66, 4711, 1000, "CID-a")
    assert catchup.adoption({A: identity(1, 1), B: identity(1, 1, same)}, 3).adopt is not None


def test_a_journal_formatted_from_peers_votes_when_it_has_caught_up() -> None:
    views = {A: view(finalized(1, 5), finalized(6, 9), highest=12), B: view(finalized(1, 5))}

    def missing(*mine: Segment, until: int = 9) -> str | None:
        return catchup.still_missing(ours(*mine), TxId(until), views, 3)

    assert missing(finalized(1, 5)) == "segment 6 is not here yet"
    assert missing(finalized(1, 5), unfinished(6, 9)) == "segment 6 is not here yet"
    assert missing(finalized(1, 5), finalized(6, 9)) is None
    assert missing(finalized(1, 5), finalized(6, 9), until=12) == (
        "transactions up to 12 are not finalized yet"
    )
    whole = (finalized(1, 5), finalized(6, 9), finalized(11, 14))
    assert missing(*whole, until=12) == "transactions 10..10 are not here yet"
    assert catchup.still_missing(ours(*whole), TxId(9), {A: views[A]}, 3) == (
        "2 peers must answer, 1 did"
    )


def test_the_next_round_is_sooner_when_something_was_left() -> None:
    assert catchup.pause_ms(120_000, complete=True) == 120_000
    assert catchup.pause_ms(120_000, complete=False) == 10_000
    assert catchup.pause_ms(500, complete=False) == 500


def segments_of(*ranges: tuple[int, int, bool]) -> dict[TxId, Segment]:
    return {TxId(a): Segment(TxId(a), TxId(b), finalized) for a, b, finalized in ranges}


def test_gaps_and_stale_segments_count_until_the_peers_have_settled_them() -> None:
    ours = segments_of((11, 20, True), (21, 22, False), (31, 40, True), (46, 47, False))
    assert [catchup.gap_txns(ours, TxId(settled)) for settled in (0, 30, 45)] == [15, 5, 0]
    assert catchup.gap_txns(segments_of((11, 20, True), (21, 22, False)), TxId(0)) == 0
    wanted = segments_of((1, 10, True), (11, 20, True), (21, 30, True)).values()
    assert catchup.lacking_txns(ours, wanted) == 20
    assert [catchup.continues(ours, TxId(first)) for first in (1, 21, 23)] == [True, True, False]


def test_every_overlap_is_found_even_among_overlapping_local_segments() -> None:
    ranges = list(itertools.combinations_with_replacement(range(1, 7), 2))
    for one, other, (first, last) in itertools.product(ranges, repeat=3):
        own = ours(finalized(*one), finalized(*other))
        wanted = any(
            mine != finalized(first, last) and mine.first_txid <= last and first <= mine.last_txid
            for mine in own.values()
        )
        steps = catchup.plan(own, None, {A: view(finalized(first, last))}, 0)
        assert bool(steps.divergent) == wanted


def test_a_round_reads_each_segment_only_a_few_times() -> None:
    reads = itertools.count()

    class Counted(Segment):
        def __getattribute__(self, name: str) -> object:
            next(reads)
            return super().__getattribute__(name)

    segments = [Counted(TxId(first), TxId(first + 1), True) for first in range(1, 1000, 2)]
    assert catchup.plan(ours(*segments), None, {A: view(*segments)}, 0) == catchup.SyncPlan((), ())
    assert next(reads) < 20 * len(segments)


def test_the_next_comparison_covers_the_slowest_peer_and_the_open_segment() -> None:
    views = [
        catchup.PeerView((Segment(TxId(1), last, True),), last, last, "")
        for last in (TxId(9), TxId(20))
    ]
    assert catchup.compared_txid(views, None) == 9
    assert catchup.compared_txid(views, TxId(5)) == 5


def test_a_restored_journal_fetches_nothing_before_its_first_writer() -> None:
    state = JournalState()
    assert not catchup.awaits_first_writer(state)
    state.promised = RESTORED_EPOCH
    assert catchup.awaits_first_writer(state)
    state.promised = Epoch(RESTORED_EPOCH + 1)
    assert not catchup.awaits_first_writer(state)
