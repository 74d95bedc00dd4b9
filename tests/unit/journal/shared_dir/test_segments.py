"""What the files of a shared directory mean."""

from __future__ import annotations

import pytest

from hdfsd.base.ids import TxId
from hdfsd.journal.editlog.files import finalized_name, inprogress_name
from hdfsd.journal.shared_dir.segments import (
    DurableEnd,
    claim,
    claimed_epoch,
    left_over,
    missing_end,
    moved_aside,
    readable,
    segments_of,
)

CLOSED, OPEN = finalized_name(1, 5), inprogress_name(6)


def end(last: int, first: int | None) -> DurableEnd:
    return DurableEnd(TxId(last), None if first is None else TxId(first))


def ranges(names: list[str], recorded: DurableEnd) -> list[tuple[int, int, bool]]:
    found = readable(segments_of(names), recorded)
    return [(info.first_txid, info.last_txid, info.in_progress) for info in found]


@pytest.mark.parametrize(
    ("names", "recorded", "found"),
    [
        ([CLOSED, OPEN], end(8, 6), [(1, 5, False), (6, 8, True)]),
        ([CLOSED, OPEN], end(5, 0), [(1, 5, False)]),
        ([CLOSED, OPEN], end(8, None), [(1, 5, False), (6, 8, True)]),
        ([inprogress_name(1)], end(8, 6), []),  # the new name and segment are seen late
        ([inprogress_name(1), OPEN], end(8, 6), [(6, 8, True)]),
        ([CLOSED, inprogress_name(1)], end(5, 0), [(1, 5, False)]),
        ([CLOSED, f"{OPEN}.empty", "VERSION"], end(5, 0), [(1, 5, False)]),
    ],
)
def test_readable(
    names: list[str], recorded: DurableEnd, found: list[tuple[int, int, bool]]
) -> None:
    assert ranges(names, recorded) == found


def test_the_recorded_end() -> None:
    assert DurableEnd.parse(end(8, 6).pack()) == end(8, 6)
    assert DurableEnd.parse((8).to_bytes(8, "big")) == end(8, None), "as hdfsd 0.1 wrote it"
    assert DurableEnd.parse(None) == DurableEnd.parse(b"half") == end(0, None)


def test_claims() -> None:
    assert claim(3, b"\x01\xff") == b"3 01ff\n"
    assert claimed_epoch(claim(3, b"x")) == 3
    assert claimed_epoch(None) == claimed_epoch(b"") == claimed_epoch(b"what") == 0


@pytest.mark.parametrize(
    ("last", "recorded", "seen", "missing"),
    [
        (8, end(8, 6), b"6\n", None),
        (8, end(7, 6), b"9\n", None),
        (8, end(9, 6), b"6\n", "txid 9 was acknowledged, but the segments end at 8"),
        (8, end(7, 6), b"10\n", "a segment was begun at txid 10, but the segments end at 8"),
        (0, end(0, None), None, None),
        (0, end(0, None), b"", None),
    ],
)
def test_what_is_missing(
    last: int, recorded: DurableEnd, seen: bytes | None, missing: str | None
) -> None:
    assert missing_end(last, recorded, seen) == missing


def test_names_that_a_crash_or_a_late_recovery_left() -> None:
    assert left_over([CLOSED, inprogress_name(1), OPEN]) == [inprogress_name(1)]
    names = [CLOSED, f"{inprogress_name(1)}.empty", f"{OPEN}.empty", OPEN]
    assert [(s.first_txid, s.name) for s in moved_aside(names, 5)] == [(6, f"{OPEN}.empty")]
