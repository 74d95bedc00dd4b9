"""What a BackupNode has yet to receive."""

from __future__ import annotations

import pytest

from hdfsd.base.ids import TxId
from hdfsd.journal.editlog.frames import Run
from hdfsd.namenode.edits import backup_queue
from hdfsd.namenode.edits.backup_queue import BackupQueue, SegmentStart


def run(first: int, count: int = 1, size: int = 10) -> Run:
    return Run(TxId(first), count, bytes([first % 256]) * size)


def following(first: int = 1) -> BackupQueue:
    queue = BackupQueue()
    queue.start_segment(TxId(first))
    assert queue.take() == SegmentStart(TxId(first))
    return queue


def test_nothing_is_sent_before_a_segment_starts() -> None:
    queue = BackupQueue()
    queue.write(run(5))
    assert queue.take() is None
    assert (queue.is_following, queue.reason) == (False, "waits for the next segment")
    queue.start_segment(TxId(6))
    queue.write(run(6))
    assert [queue.take(), queue.take(), queue.take()] == [SegmentStart(TxId(6)), run(6), None]


def test_waiting_batches_of_a_segment_are_sent_together() -> None:
    queue = following()
    queue.write(run(1, 2))
    queue.write(run(3, 4))
    queue.start_segment(TxId(7))
    queue.write(run(7))
    assert queue.byte_count == 30
    both = queue.take()
    assert both == Run(TxId(1), 6, run(1).data + run(3).data)
    assert [queue.take(), queue.take()] == [SegmentStart(TxId(7)), run(7)]
    assert queue.byte_count == 0


def test_a_call_has_a_limited_size(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(backup_queue, "CALL_BYTES_MAX", 25)
    queue = following()
    for txid in (1, 2, 3):
        queue.write(run(txid))
    queue.write(run(4, size=99))
    sizes = []
    while (item := queue.take()) is not None:
        assert isinstance(item, Run)
        sizes.append((item.first_txid, item.count, len(item.data)))
    assert sizes == [(1, 2, 20), (3, 1, 10), (4, 1, 99)]


def test_one_that_is_too_far_behind_is_dropped_until_the_next_segment(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(backup_queue, "QUEUE_BYTES_MAX", 25)
    queue = following()
    for txid in (1, 2, 3, 4):
        queue.write(run(txid))
    assert (queue.is_following, queue.byte_count, queue.take()) == (False, 0, None)
    assert "edits are waiting for it" in queue.reason
    queue.start_segment(TxId(5))
    queue.write(run(5))
    assert queue.reason == ""
    assert [queue.take(), queue.take()] == [SegmentStart(TxId(5)), run(5)]
