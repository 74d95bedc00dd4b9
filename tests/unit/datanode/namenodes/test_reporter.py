from __future__ import annotations

from unittest.mock import patch

from hypothesis import given
from hypothesis import strategies as st

from hdfsd.base import native
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.datanode.namenodes.reporter import (
    BUFFER_BYTES,
    PendingChanges,
    ReportSchedule,
    encode_report,
)
from hdfsd.datanode.replicas.block_change import BlockChange, BlockStatus
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.protocol.wire.replica_state import ReplicaState


def change(block_id: int, status: BlockStatus, storage: str = "DS-1") -> BlockChange:
    return BlockChange(storage, status, Block(BlockId(block_id), 5, GenStamp(1001)))


def test_the_newest_change_of_a_block_is_reported_in_order() -> None:
    pending = PendingChanges()
    pending.add(change(1, BlockStatus.RECEIVING))
    pending.add(change(2, BlockStatus.DELETED))
    pending.add(change(1, BlockStatus.RECEIVED))
    pending.add(change(1, BlockStatus.RECEIVED, "DS-2"))
    assert pending.take() == [
        change(2, BlockStatus.DELETED),
        change(1, BlockStatus.RECEIVED),
        change(1, BlockStatus.RECEIVED, "DS-2"),
    ]
    assert pending.take() == []


def test_a_replica_that_a_newer_one_has_replaced_is_not_reported() -> None:
    newer = BlockChange("DS-2", BlockStatus.RECEIVED, Block(BlockId(1), 5, GenStamp(1002)))
    for status, wanted in ((BlockStatus.RECEIVED, 0), (BlockStatus.DELETED, 1)):
        pending = PendingChanges()
        pending.add(change(1, status))
        pending.add(newer)
        assert pending.take() == [*[change(1, status)] * wanted, newer]


def test_changes_of_a_failed_report_do_not_replace_newer_ones() -> None:
    pending = PendingChanges()
    pending.add(change(1, BlockStatus.RECEIVED))
    pending.add(change(2, BlockStatus.RECEIVED))
    taken = pending.take()
    pending.add(change(1, BlockStatus.DELETED))
    pending.put_back(taken)
    assert pending.take() == [change(2, BlockStatus.RECEIVED), change(1, BlockStatus.DELETED)]


def test_schedule() -> None:
    schedule = ReportSchedule(heartbeat_interval_ms=3000, block_report_interval_ms=60_000)
    schedule.registered(1_000, first_report_delay_ms=500)
    assert schedule.next_heartbeat == 1_000
    assert [schedule.full_report_due(at) for at in (1_000, 1_499, 1_500)] == [False, False, True]
    schedule.heartbeat_sent(1_000)
    schedule.full_report_sent(1_500)
    assert schedule.next_heartbeat == 4_000
    assert not schedule.full_report_due(61_499)
    schedule.full_report_wanted(2_000)
    assert schedule.full_report_due(2_000)
    assert schedule.next_heartbeat == 2_000


def decode(buffers: list[bytes]) -> list[tuple[int, int, int, int]]:
    values = []
    for buffer in buffers:
        value = shift = 0
        for byte in buffer:
            value |= (byte & 0x7F) << shift
            shift += 7
            if byte < 0x80:
                values.append(value)
                value = shift = 0
        assert shift == 0, "an entry crosses two buffers"
    rows = list(zip(*[iter(values)] * 4, strict=True))
    return [((i >> 1) ^ -(i & 1), length, stamp, state) for i, length, stamp, state in rows]


ROW = st.tuples(
    st.integers(-(1 << 63), (1 << 63) - 1),
    st.integers(0, 1 << 47),
    st.integers(0, 1 << 40),
    st.integers(0, 4),
)


@given(st.lists(ROW, max_size=40))
def test_report_round_trip(rows: list[tuple[int, int, int, int]]) -> None:
    count, buffers = encode_report(rows)
    with patch.object(native, "AVAILABLE", False):
        assert encode_report(rows) == (count, buffers)
    assert count == len(rows)
    assert decode(buffers) == rows


def test_long_reports_have_several_buffers() -> None:
    rows = [(1073741825 + i, 134217728, 1001 + i, 0) for i in range(30_000)]
    count, buffers = encode_report(rows)
    with patch.object(native, "AVAILABLE", False):
        assert encode_report(rows) == (count, buffers)
    assert count == 30_000
    assert len(buffers) > 4
    assert all(len(buffer) < BUFFER_BYTES + 64 for buffer in buffers)
    assert decode(buffers) == rows


def test_after_an_expired_lease_the_report_waits_for_the_next_heartbeat() -> None:
    schedule = ReportSchedule(heartbeat_interval_ms=3_000, block_report_interval_ms=60_000)
    schedule.heartbeat_sent(1_000)
    schedule.full_report_sent(1_500)
    schedule.full_report_refused(2_000)
    assert schedule.full_report_due(2_000)
    assert schedule.next_heartbeat == 4_000


def test_a_move_between_volumes_replaces_the_report_of_the_old_volume() -> None:
    pending, block = PendingChanges(), Block(BlockId(1), 5, GenStamp(7))
    pending.add(BlockChange("a", BlockStatus.RECEIVED, block, "hint"))
    pending.add(BlockChange("b", BlockStatus.RECEIVED, block, moved_from="a"))
    assert [(one.storage_id, one.delete_hint) for one in pending.take()] == [("b", "hint")]


def test_a_deletion_after_unreported_moves_names_the_first_volume_too() -> None:
    pending, block = PendingChanges(), Block(BlockId(1), 5, GenStamp(7))
    pending.add(BlockChange("b", BlockStatus.RECEIVED, block, moved_from="a"))
    pending.add(BlockChange("c", BlockStatus.RECEIVED, block, moved_from="b"))
    pending.add(BlockChange("c", BlockStatus.DELETED, block))
    found = [(one.storage_id, one.status) for one in pending.take()]
    assert found == [("a", BlockStatus.DELETED), ("c", BlockStatus.DELETED)]


def test_a_full_report_lists_an_unreported_move_on_both_volumes() -> None:
    moved, other = (
        Replica(BlockId(n), GenStamp(7), ReplicaState.FINALIZED, 5, 5, "b") for n in (1, 2)
    )
    pending, listed = PendingChanges(), {"a": [], "b": [moved, other]}
    pending.add(BlockChange("b", BlockStatus.RECEIVED, moved.block, moved_from="a"))
    pending.keep_moved(listed)
    assert listed == {"a": [moved], "b": [moved, other]}


def test_a_replica_that_replaces_an_unreported_deletion_reports_it_too() -> None:
    pending = PendingChanges()
    for status in BlockStatus.DELETED, BlockStatus.RECEIVED:
        pending.add(change(1, status))
    pending.add(change(2, BlockStatus.RECEIVED))
    assert [one.was_corrupt for one in pending.take()] == [True, False]


def test_the_first_report_comes_at_a_random_moment_within_the_delay() -> None:
    schedule = ReportSchedule(heartbeat_interval_ms=3000, block_report_interval_ms=60_000)
    limits_ms = (0, 50_000, 60_000)
    delays_ms = [schedule.first_report_delay_ms(one, lambda end: end // 4) for one in limits_ms]
    assert delays_ms == [0, 12_500, 0]
