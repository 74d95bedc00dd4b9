"""The units that a client reads for a part of a stripe."""

from __future__ import annotations

from hdfsd.client.striped.read_plan import (
    FAILED,
    Reads,
    patience_ms,
    reads_for,
    request_end,
    wanted_ranges,
)
from hdfsd.protocol.erasure.layout import Layout

LAYOUT = Layout("rs", 3, 2, 10)
ALL = dict.fromkeys(range(5), 0)


def plan(start: int, end: int, doubts: dict[int, int], group_bytes: int = 75) -> Reads:
    reads = reads_for(LAYOUT, group_bytes, wanted_ranges(LAYOUT, start, end), doubts)
    assert reads is not None
    return reads


def test_healthy_units_are_asked_for_exactly_the_wanted_bytes() -> None:
    reads = plan(37, 44, ALL)
    assert reads == Reads({0: range(17, 20), 1: range(10, 14)}, None, (), has_spare=True)
    assert [request_end(LAYOUT, 75, 73, reads, index) for index in (0, 1)] == [30, 23]


def test_a_missing_or_doubted_unit_is_decoded_from_the_same_range_of_others() -> None:
    for doubts in ({0: 0, 2: 0, 3: 0, 4: 0}, ALL | {1: 1}):
        reads = plan(42, 44, doubts)
        assert reads == Reads(dict.fromkeys((0, 2, 3), range(12, 14)), range(12, 14), (), True)
        assert request_end(LAYOUT, 75, 44, reads, 0) == 14
    reads = plan(42, 60, ALL | {1: 1})
    assert [request_end(LAYOUT, 75, 75, reads, index) for index in (0, 2, 3)] == [30, 20, 30]


def test_a_doubted_unit_is_read_if_nothing_else_helps() -> None:
    assert plan(42, 44, {1: FAILED, 3: 0}) == Reads({1: range(12, 14)}, None, (), False)
    assert plan(42, 44, {0: 0, 1: 1, 2: 0, 3: FAILED}).column is None


def test_units_that_have_ended_count_as_zeros() -> None:
    reads = plan(60, 75, {1: 0, 4: 0})
    assert reads == Reads({1: range(20, 25), 4: range(20, 30)}, range(20, 30), (2,), False)
    assert plan(66, 68, {4: 0}).empty == (1, 2)


def test_one_unit_too_few() -> None:
    assert reads_for(LAYOUT, 75, wanted_ranges(LAYOUT, 0, 30), {0: 0, 4: 0}) is None
    assert reads_for(LAYOUT, 75, wanted_ranges(LAYOUT, 60, 70), {4: 0}) is None


def test_patience_grows_until_only_the_time_out_is_left() -> None:
    found = [patience_ms(doubt, 2000, 65_000) for doubt in (0, 1, 2, 3, 99 * FAILED)]
    assert found == [2000, 8000, 32_000, None, None]
    assert patience_ms(0, 0, 65_000) is None
