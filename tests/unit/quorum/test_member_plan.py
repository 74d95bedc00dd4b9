"""The target set of a command, and the segments that it must get."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.base.ids import Address, StorageInfo, TxId
from hdfsd.quorum.member_plan import Surveyed, check_fit, history, target_of
from hdfsd.storage.journal_members import Membership, NodeStatus, namespace_of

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
