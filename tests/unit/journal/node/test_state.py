"""The state of a journal on disk."""

from __future__ import annotations

from hdfsd.base.ids import TxId
from hdfsd.journal.node.state import JournalState, Segment


def test_an_empty_segment_does_not_count() -> None:
    state = JournalState()
    assert state.highest_txid == 0
    state.segments = {
        TxId(1): Segment(TxId(1), TxId(5), True),
        TxId(6): Segment(TxId(6), None, False),
    }
    assert state.highest_txid == 5
    state.put(Segment(TxId(6), TxId(8), False))
    assert state.highest_txid == 8


def test_segments_stay_in_order_and_old_ones_are_skipped() -> None:
    state = JournalState()
    for first in (7, 1, 9, 3, 5, 3):
        state.put(Segment(TxId(first), TxId(first + 1), first != 5))
    assert list(state.segments) == [1, 3, 5, 7, 9]
    assert [one.first_txid for one in state.since(8)] == [3, 5, 7, 9]
    assert [one.first_txid for one in state.since(99)] == [9]
