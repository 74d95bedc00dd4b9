"""The refusals of a copy, with their exit codes."""

from __future__ import annotations

from collections.abc import Callable

from hdfsd.tools.copying import refusals
from hdfsd.tools.copying.overlap import APART, IDENTICAL, Overlap
from hdfsd.tools.copying.rules import Kept

OVERLAPS = APART, IDENTICAL, Overlap(holds_target=True), Overlap(source_at="a")


def code(check: Callable[..., None], *values: object, **named: object) -> int:
    try:
        check(*values, **named)
    except refusals.Refused as refusal:
        return refusal.code
    return 0


def codes(check: Callable[..., None], **named: bool) -> list[int]:
    return [code(check, "source", "target", overlap, **named) for overlap in OVERLAPS]


def test_a_source_in_the_target_must_be_left_alone() -> None:
    assert codes(refusals.check_overlap, deletes=False, is_written=False) == [0, 255, 255, 0]
    assert codes(refusals.check_overlap, deletes=True, is_written=False) == [0, 255, 255, 255]
    assert codes(refusals.check_overlap, deletes=False, is_written=True)[-1] == 255


def test_only_a_reverse_diff_may_name_one_directory_twice() -> None:
    assert codes(refusals.check_diff_overlap, is_reverse=False) == [0, 25, 25, 25]
    assert codes(refusals.check_diff_overlap, is_reverse=True) == [0, 0, 25, 25]


def test_missing_attributes() -> None:
    kinds = Kept.ACL, Kept.XATTRS, Kept.MODE
    assert [code(refusals.check_attributes, "uri", {one}) for one in kinds] == [253, 252, 0]


def test_duplicates() -> None:
    assert code(refusals.check_duplicates, [("a", "1/a"), ("b", "2/b")]) == 0
    assert code(refusals.check_duplicates, [("a", "1/a"), ("a", "2/a")]) == 254


def test_the_order_of_snapshots() -> None:
    pairs = ("a", "b", 1, 2), ("a", "", 2, 1), ("a", "b", 2, 1), ("", "b", 1, 2)
    assert [code(refusals.check_snapshot_order, *pair) for pair in pairs] == [0, 0, 25, 25]
