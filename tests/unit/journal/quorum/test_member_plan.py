"""The target set of a command, and the segments that it must get."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.base.ids import Address, StorageInfo, TxId
from hdfsd.journal.quorum.member_plan import Surveyed, check_fit, history, target_of
from hdfsd.journal.rules.members import Membership, NodeStatus, namespace_of

A, B, C, D, E = (Address(name, 1) for name in "abcde")
THREE, STORAGE = Membership((A, B, C)), StorageInfo(-67, 7, 0, "c")


def holding(*spans: tuple[int, int], is_learning: bool = False) -> Surveyed:
    status = NodeStatus("one process", namespace=namespace_of(STORAGE), is_learning=is_learning)
    return Surveyed(status, frozenset((TxId(first), TxId(last)) for first, last in spans))


def test_targets() -> None:
    assert target_of(THREE, "add", [D, E]) == (A, B, C, D, E)
    assert target_of(THREE, "replace", [B, D]) == (A, D, C)
    assert target_of(Membership((A, B, C, D, E)), "remove", [A, D]) == (B, C, E)


@pytest.mark.parametrize(
    ("record", "command", "nodes", "reason"),
    [
        (THREE, "add", [A], "member already"),
        (THREE, "add", [D, D], "once"),
        (THREE, "add", [Address("localhost", 1)], "on each machine"),
        (THREE, "remove", [D], "not a member"),
        (THREE, "remove", [A], "would have 2"),
        (THREE.begun((A, B, D)), "add", [E], "unfinished"),
    ],
)
def test_refusals(record: Membership, command: str, nodes: list[Address], reason: str) -> None:
    with pytest.raises(IOFault, match=reason):
        target_of(record, command, nodes)


def test_two_addresses_of_one_process_are_refused() -> None:
    with pytest.raises(IOFault, match="same JournalNode"):
        check_fit(THREE.begun((A, B, D)), {A: holding(), D: holding()}, STORAGE)


def test_the_history_needs_a_majority_that_has_lost_nothing() -> None:
    found = {A: holding((1, 2)), B: holding(is_learning=True)}
    assert history(THREE, found, STORAGE) is None
    found[C] = holding((1, 2), (3, 4))
    assert history(THREE, found, STORAGE) == {(1, 2): [A, C], (3, 4): [C]}


def test_a_member_of_another_history_is_no_source_and_may_not_stay() -> None:
    def member(node: Address, era: int, *spans: tuple[int, int]) -> Surveyed:
        one = holding(*spans)
        return replace(one, status=replace(one.status, process=node.host, journal_era=era))

    found = {A: member(A, 0, (1, 2), (3, 9)), B: member(B, 1, (1, 2), (3, 4))}
    assert history(THREE, found, STORAGE) is None
    found[C] = member(C, 1, (1, 2))
    assert history(THREE, found, STORAGE) == {(1, 2): [B, C], (3, 4): [B]}
    check_fit(THREE.begun((D, B, C)), found, STORAGE)
    with pytest.raises(IOFault, match="a:1: it has another history"):
        check_fit(THREE.begun((A, B, C, D, E)), found, STORAGE)
