"""Quorums of one group of JournalNodes, and of two."""

from itertools import combinations, product

import pytest

from hdfsd.journal.rules.voters import Voters


def quorums(*groups: str) -> list[set[str]]:
    sets = (set(one) for size in range(7) for one in combinations("abcdef", size))
    return list(filter(Voters(groups).is_quorum, sets))


@pytest.mark.parametrize(("old", "new"), [("abc", "abc"), ("abc", "cde"), ("abcd", "abcde")])
def test_a_joint_quorum_meets_every_quorum_of_both_groups(old: str, new: str) -> None:
    assert quorums(old, new) == [one for one in quorums(old) if one in quorums(new)]
    for joint, plain in product(quorums(old, new), quorums(old) + quorums(new)):
        assert joint & plain


def test_a_quorum_reaches_the_value_of_its_slowest_member() -> None:
    values = {"a": 9, "b": 7, "c": 5, "d": 3}
    found = [Voters(groups).reached(values) for groups in (["abc"], ["abc", "cde"], ["aef"])]
    assert found == [7, 3, None]
