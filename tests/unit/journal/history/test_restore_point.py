from __future__ import annotations

import itertools
from contextlib import nullcontext

import pytest

from hdfsd.base.errors import QuorumLost
from hdfsd.journal.history.restore_point import not_restored, restore_segment
from hdfsd.journal.rules.durable_edits import RemoteSegment

RESTORED = [RemoteSegment(1, 10, True), restore_segment(10)]
BEGUN, CONTINUED = ([*RESTORED, RemoteSegment(14, last, False)] for last in (14, 30))


@pytest.mark.parametrize(
    ("second", "third", "found"),
    [
        (RESTORED, RESTORED, {}),
        (RESTORED, [], {}),
        (RESTORED, BEGUN, {}),
        (BEGUN, CONTINUED, {}),
        (RESTORED, CONTINUED, {"c": 30}),
        (RESTORED, [RemoteSegment(1, 13, True)], {"c": 13}),
        (RESTORED, [RemoteSegment(1, 9, True), restore_segment(9)], {"c": 12}),
    ],
)
def test_a_journal_with_another_history_is_named(second, third, found):
    assert not_restored(10, {"a": RESTORED, "b": second, "c": third}, {}) == found


def test_a_silent_journal_is_awaited_until_a_namenode_has_written():
    with pytest.raises(QuorumLost, match=r"needs every JournalNode.*c: refused"):
        not_restored(10, {"a": RESTORED, "b": RESTORED}, {"c": "refused"})
    assert not_restored(10, {"a": CONTINUED, "b": CONTINUED}, {"c": "refused"}) == {}


def test_a_copy_of_the_right_segment_does_not_hide_an_earlier_restore():
    early = [RemoteSegment(1, 4, True), restore_segment(4), restore_segment(10)]
    assert not_restored(10, {"a": RESTORED, "b": RESTORED, "c": early}, {}) == {"c": 13}


@pytest.mark.parametrize(("txid", "named"), [(13, "c"), (20, "abc")])
def test_copies_from_a_later_restore_do_not_pass_for_new_edits(txid, named):
    late = [RemoteSegment(1, txid, True), restore_segment(txid)]
    copied = [*RESTORED, restore_segment(txid)]
    assert set(not_restored(10, {"a": copied, "b": copied, "c": late}, {})) == set(named)


@pytest.mark.parametrize("txid", [300, 301, 302, 303])
def test_later_edits_count_only_if_a_majority_has_begun_their_segment(txid: int) -> None:
    restored = [RemoteSegment(1, txid, True), RemoteSegment(txid + 1, txid + 3, True)]
    for counts in itertools.product(range(4), repeat=3):
        manifests = {
            name: restored + [RemoteSegment(txid + 4, txid + 3 + count, False)][:count]
            for name, count in zip("abc", counts)
        }
        continued = {name: txid + 3 + count for name, count in zip("abc", counts) if count > 1}
        assert not_restored(txid, manifests, {}) == (continued if counts.count(0) > 1 else {})
        with nullcontext() if len(continued) == 3 else pytest.raises(QuorumLost):
            assert not_restored(txid, manifests, {"d": "silent", "e": "silent"}) == {}


@pytest.mark.parametrize("txid", [300, 301])
def test_each_segment_of_another_history_is_noticed_beside_the_right_one(txid: int) -> None:
    restored = [
        RemoteSegment(txid - 6, txid - 4, True),
        RemoteSegment(txid - 3, txid, True),
        restore_segment(txid),
    ]
    for first, last in itertools.combinations_with_replacement(range(txid - 3, txid + 7), 2):
        extra = RemoteSegment(first, last, True)
        is_foreign = (
            extra not in restored and first != txid + 4 and (last > txid or last == first + 2)
        )
        copied = [*restored, extra]
        assert set(not_restored(txid, {"a": restored, "b": copied, "c": copied}, {})) == set(
            "bc" * is_foreign
        )


def test_more_than_a_majority_of_continued_journals_need_no_silent_one() -> None:
    assert not_restored(10, dict.fromkeys("abcd", CONTINUED), {"e": "refused"}) == {}
