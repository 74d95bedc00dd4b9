"""Damaged segments: what is read, and what the administrator is asked."""

from __future__ import annotations

from collections.abc import Sequence

import pytest

from hdfsd.base.errors import NotBuilt
from hdfsd.base.ids import TxId
from hdfsd.journal.editlog import codec
from hdfsd.journal.editlog.ops import SetGenstampV2Op
from hdfsd.journal.editlog.segment import header
from hdfsd.namenode.edits.edit_recovery import Edit, Question, not_applied, read_segment

LAST = 8
BAD = "We failed to read txId {}"
GAP = "There appears to be a gap in the edit log.  We expected txid {}, but got txid {}."
PADDING = b"\xff" * 5000


def frame(txid: int) -> bytes:
    return codec.encode(SetGenstampV2Op(1000 + txid), txid)


def whole(first: int = 1, last: int = LAST) -> bytes:
    return header() + b"".join(frame(txid) for txid in range(first, last + 1))


def flipped(data: bytes, txid: int) -> bytes:
    """The data with one wrong bit in this transaction."""
    at = data.index(frame(txid)) + 15
    return data[:at] + bytes([data[at] ^ 4]) + data[at + 1 :]


def read(*copies: bytes, next_txid: int = 1, last_txid: int | None = LAST) -> list[int | str]:
    named = [(f"copy {number}", data) for number, data in enumerate(copies)]
    last = None if last_txid is None else TxId(last_txid)
    found = read_segment(named, next_txid=TxId(next_txid), last_txid=last)
    return [item.txid if isinstance(item, Edit) else item.problem for item in found]


@pytest.mark.parametrize("rest", [b"", PADDING, b"\xff" + b"\0" * 9])
def test_nothing_is_asked_about_a_good_segment(rest: bytes) -> None:
    assert read(whole() + rest) == [1, 2, 3, 4, 5, 6, 7, 8]
    assert read(whole() + rest, next_txid=6) == [6, 7, 8]
    assert read(whole() + rest, next_txid=9) == []


@pytest.mark.parametrize(
    ("data", "found"),
    [
        (flipped(whole(), 4), [1, 2, 3, BAD.format(4), GAP.format(4, 5), 5, 6, 7, 8]),
        (flipped(flipped(whole(), 4), 5), [1, 2, 3, BAD.format(4), GAP.format(4, 6), 6, 7, 8]),
        (flipped(whole(), 8), [1, 2, 3, 4, 5, 6, 7, BAD.format(8)]),
        (whole()[:-3], [1, 2, 3, 4, 5, 6, 7, BAD.format(8)]),
        (whole(last=5) + PADDING, [1, 2, 3, 4, 5, BAD.format(6)]),
        (whole()[3:], [1, 2, 3, 4, 5, 6, 7, 8]),
        (b"", [BAD.format(1)]),
        (PADDING, [BAD.format(1)]),
        (header() + b"".join(map(frame, (1, 2, 5, 6, 7, 8))), [1, 2, GAP.format(3, 5), 5, 6, 7, 8]),
        (header() + b"".join(map(frame, (1, 2, 2, 3, 4, 5, 6, 7, 8))), [1, 2, 3, 4, 5, 6, 7, 8]),
    ],
    ids=[
        "one bit",
        "two transactions",
        "the last one",
        "cut short",
        "padding instead of the end",
        "no header",
        "empty",
        "only padding",
        "a gap",
        "a transaction twice",
    ],
)
def test_a_question_stands_where_something_is_missing(
    data: bytes, found: Sequence[int | str]
) -> None:
    assert read(data) == found


def test_damage_before_the_first_wanted_transaction_does_not_matter() -> None:
    assert read(flipped(whole(), 2), next_txid=4) == [4, 5, 6, 7, 8]


def test_copies_complete_each_other() -> None:
    assert read(flipped(whole(), 3), flipped(whole(), 6)) == [1, 2, 3, 4, 5, 6, 7, 8]
    assert read(whole(last=4), flipped(whole(), 2)) == [1, 2, 3, 4, 5, 6, 7, 8]
    both = read(flipped(whole(), 3), flipped(whole(), 3))
    assert both == [1, 2, BAD.format(3), GAP.format(3, 4), 4, 5, 6, 7, 8]


def test_the_torn_end_of_an_unfinished_segment_is_normal() -> None:
    assert read(whole()[:-3], last_txid=None) == [1, 2, 3, 4, 5, 6, 7]
    assert read(flipped(whole(), 8) + PADDING, last_txid=None) == [1, 2, 3, 4, 5, 6, 7]


def test_nothing_is_read_behind_the_end_that_the_name_gives() -> None:
    assert read(whole(), last_txid=5) == [1, 2, 3, 4, 5]


def test_a_newer_layout_is_refused() -> None:
    with pytest.raises(NotBuilt, match="newer Hadoop"):
        read(header(-68) + frame(1))


def test_the_choices_are_hadoops() -> None:
    question = Question("a problem", "doing this")
    assert question.prompt == (
        "\nEnter 'c' to continue, doing this\n"
        "Enter 's' to stop reading the edit log here, abandoning any later edits\n"
        "Enter 'q' to quit without saving\n"
        "Enter 'a' to always select the first choice in the future without prompting. (c/s/q/a)\n"
    )
    failed = not_applied(Edit(SetGenstampV2Op(1), TxId(7)), ValueError("no"))
    assert failed.problem.startswith("Failed to apply edit log operation OP_SET_GENSTAMP_V2")
