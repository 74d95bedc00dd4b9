"""The unconfirmed end of a ledger."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import InvariantBroken
from hdfsd.journal.bookkeeper.quorums import Quorums
from hdfsd.journal.bookkeeper.tail import PendingEntry, Tail


def tail_of(*quorums: int, entries: int = 3) -> tuple[Tail[str], list[PendingEntry[str]]]:
    tail: Tail[str] = Tail(Quorums(*quorums), tuple("abcdef"[: quorums[0]]), -1)
    return tail, [tail.add(b"", f"owner {n}") for n in range(entries)]


def ids(entries: list[PendingEntry[str]]) -> list[int]:
    return [entry.entry_id for entry in entries]


def test_entries_are_confirmed_in_order() -> None:
    tail, (zero, one, _) = tail_of(3, 2, 2)
    assert tail.members(1) == ("b", "c")
    assert tail.acknowledge(one, "b") == []
    assert tail.acknowledge(one, "c") == [], "the one before is not confirmed"
    assert tail.acknowledge(zero, "a") == []
    assert ids(tail.acknowledge(zero, "b")) == [0, 1]
    assert (tail.last_confirmed, tail.next_entry) == (1, 3)
    assert tail.oldest is not None
    assert tail.oldest.entry_id == 2


def test_a_late_answer_changes_nothing() -> None:
    tail, (zero, _, _) = tail_of(3, 3, 2)
    tail.acknowledge(zero, "a")
    assert ids(tail.acknowledge(zero, "b")) == [0]
    assert tail.acknowledge(zero, "c") == []


def test_nothing_is_confirmed_while_the_ensemble_changes() -> None:
    tail, (zero, one, two) = tail_of(3, 3, 2)
    tail.acknowledge(zero, "a")
    tail.acknowledge(zero, "b")
    tail.acknowledge(one, "c")
    assert tail.hold() == 1, "the new ensemble is responsible from the first unconfirmed one on"
    assert tail.acknowledge(one, "a") == []
    confirmed, missing = tail.change(("a", "b", "d"))
    assert confirmed == [], "c no longer counts"
    assert [(entry.entry_id, bookie) for entry, bookie in missing] == [(1, "d"), (2, "d")]
    assert ids(tail.acknowledge(one, "d")) == [1]
    tail.acknowledge(two, "c")
    assert tail.acknowledge(two, "a") == []


def test_a_change_confirms_what_was_held_back() -> None:
    tail, (zero, _, _) = tail_of(3, 3, 2)
    tail.hold()
    tail.acknowledge(zero, "a")
    tail.acknowledge(zero, "b")
    assert ids(tail.change(("a", "b", "d"))[0]) == [0]


def test_one_change_at_a_time() -> None:
    tail, _ = tail_of(3, 3, 2)
    with pytest.raises(InvariantBroken):
        tail.change(("a", "b", "d"))
    tail.hold()
    with pytest.raises(InvariantBroken):
        tail.hold()


def test_giving_up() -> None:
    tail, entries = tail_of(2, 2, 2)
    assert tail.drain() == entries
    assert tail.oldest is None
