"""The differences between a target and its source that stop a mirror."""

from __future__ import annotations

from itertools import product

from hdfsd.tools.copying.changes import Changes
from hdfsd.tools.mirror.comparison import NoKey, loses_access, unplanned_removals


def test_only_a_missing_or_different_key_of_a_readable_file_is_a_loss() -> None:
    answers = product([b"key", *NoKey], [b"key", b"other", *NoKey])
    assert {pair for pair in answers if loses_access(*pair)} == {
        (b"key", b"other"),
        (b"key", NoKey.LACKING),
        (NoKey.UNTOLD, NoKey.LACKING),
    }


def test_parked_and_replaced_entries_are_part_of_the_plan() -> None:
    plan = Changes({"a": "b", "c": "d", "e": "f"}, frozenset({"gone"}), modified=frozenset("xy"))
    moves = {"a": "b", "c": "zone/parked-c", "e": "elsewhere"}
    found = Changes(moves, frozenset({"gone", "x", "y", "other"}), created=frozenset("x"))
    assert sorted(unplanned_removals(plan, found, "parked-{}".format)) == ["e", "other", "y"]
