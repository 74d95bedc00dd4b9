"""What a BackupNode does with each segment and batch."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import IllegalState
from hdfsd.base.ids import TxId
from hdfsd.namenode.backupnode.stream_position import Ending, Phase, StreamPosition
from hdfsd.namenode.secondary.signature import Segment


def at(applied_txid: int) -> StreamPosition:
    return StreamPosition(TxId(applied_txid))


def test_edits_are_ignored_until_a_segment_starts() -> None:
    position = at(10)
    assert position.phase is Phase.WAITING
    assert not position.expects(TxId(11))


def test_the_next_segment_is_followed_at_once() -> None:
    position = at(10)
    assert position.start_segment(TxId(11), TxId(10)) is Ending.NOTHING_OPEN
    assert (position.phase, position.missing(TxId(10))) == (Phase.IN_SYNC, None)
    assert position.expects(TxId(11))
    position.wrote(TxId(15))
    assert position.start_segment(TxId(16), TxId(15)) is Ending.COMPLETE
    assert position.phase is Phase.IN_SYNC


def test_a_later_segment_is_collected_while_the_gap_is_filled() -> None:
    position = at(10)
    position.start_segment(TxId(21), TxId(10))
    assert position.phase is Phase.CATCHING_UP
    assert position.missing(TxId(10)) == Segment(TxId(11), TxId(20))
    assert position.expects(TxId(21))
    position.wrote(TxId(25))
    position.start_segment(TxId(26), TxId(18))
    position.wrote(TxId(30))
    assert position.missing(TxId(18)) == Segment(TxId(19), TxId(20))
    assert position.missing(TxId(20)) is None
    assert not position.has_caught_up(TxId(29))
    assert position.has_caught_up(TxId(30))
    assert position.phase is Phase.IN_SYNC


def test_after_a_gap_the_rest_of_the_segment_is_ignored() -> None:
    position = at(10)
    position.start_segment(TxId(11), TxId(10))
    position.wrote(TxId(12))
    with pytest.raises(IllegalState, match="starting at 15 but expected txn 13"):
        position.expects(TxId(15))
    assert not position.expects(TxId(16))
    assert position.start_segment(TxId(20), TxId(12)) is Ending.TORN
    assert position.missing(TxId(12)) == Segment(TxId(13), TxId(19))


def test_a_repeated_start_changes_nothing() -> None:
    position = at(10)
    position.start_segment(TxId(11), TxId(10))
    assert position.start_segment(TxId(11), TxId(10)) is Ending.REPEATED
    assert position.phase is Phase.IN_SYNC


def test_a_name_node_that_has_lost_edits_is_refused() -> None:
    with pytest.raises(IllegalState, match="this BackupNode has applied 10"):
        at(10).start_segment(TxId(8), TxId(10))
