"""Which bookies get an entry, and what their answers prove."""

from __future__ import annotations

from itertools import chain, combinations, product

from hdfsd.journal.bookkeeper.quorums import Quorums, is_fenced, is_unconfirmed, replaced, write_set


def all_quorums() -> list[Quorums]:
    sizes = range(1, 6)
    return [Quorums(e, w, a) for e, w, a in product(sizes, sizes, sizes) if a <= w <= e]


def subsets(size: int) -> list[tuple[int, ...]]:
    return list(chain.from_iterable(combinations(range(size), n) for n in range(size + 1)))


def test_entries_go_round() -> None:
    assert [write_set(n, Quorums(3, 2, 2)) for n in range(4)] == [(0, 1), (1, 2), (2, 0), (0, 1)]


def test_after_fencing_no_ack_quorum_is_left_and_not_before() -> None:
    for quorums in all_quorums():
        for fenced in subsets(quorums.ensemble):
            could_confirm = any(
                len(set(write_set(entry, quorums)) - set(fenced)) >= quorums.ack
                for entry in range(quorums.ensemble)
            )
            assert is_fenced(fenced, quorums) == (not could_confirm), (quorums, fenced)


def test_what_an_ack_quorum_has_is_never_called_unconfirmed() -> None:
    for quorums in all_quorums():
        for missing in range(quorums.write + 1):
            could_be_confirmed = quorums.write - missing >= quorums.ack
            assert is_unconfirmed(missing, quorums) == (not could_be_confirmed)


def test_a_smaller_ensemble_keeps_the_ack_quorum() -> None:
    assert Quorums(3, 3, 2).fitted(2) == Quorums(2, 2, 2)
    assert Quorums(5, 3, 2).fitted(4) == Quorums(4, 3, 2)
    assert Quorums(3, 2, 2).fitted(9) == Quorums(3, 2, 2)


def test_failed_bookies_are_replaced_as_far_as_possible() -> None:
    assert replaced("abc", {"b"}, ["d"]) == ("a", "d", "c")
    assert replaced("abc", {"a", "c"}, ["b", "d"]) == ("d", "b", "c"), "b is a member already"
    assert replaced("abc", {"c"}, []) == ("a", "b", "c")
