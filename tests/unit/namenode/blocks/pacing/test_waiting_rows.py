"""The search for a DataNode's waiting blocks."""

from __future__ import annotations

from itertools import islice

from hdfsd.namenode.blocks.datanodes import DataNode, Storage
from hdfsd.namenode.blocks.pacing.waiting_rows import WaitingRows
from hdfsd.protocol.wire.messages import hdfs


def arrange(rows, *stored):
    waiting, node = WaitingRows(), DataNode("a")
    for row in rows:
        waiting.rows.add(row)
    for index, own in enumerate(stored):
        storage = node.storages[str(index)] = Storage(index, node, hdfs.DatanodeStorageProto())
        for row in own:
            storage.rows.add(row)
    return waiting, node


def test_the_disks_take_turns_and_other_rows_are_left_out():
    waiting, node = arrange(range(1, 30), [0, 1, 2, 3], [20, 21, 40])
    assert list(waiting.on(node, 5)) == [1, 20, 2, 21, 3]
    node.storages["0"].failed = True
    assert list(waiting.on(node, 5)) == [20, 21]


def test_a_search_continues_behind_the_rows_that_were_taken_and_starts_again_at_the_end():
    rows = [5, 70_000, 70_001, 90_000_000]
    waiting, node = arrange([*rows, 6, 80_000_000], rows)
    assert [list(islice(waiting.on(node, 9), 3)) for _ in range(3)] == [
        rows[:3],
        rows[3:],
        rows[:3],
    ]


def test_a_row_that_leaves_the_queue_meanwhile_is_skipped():
    waiting, node = arrange([1, 2, 3], [1, 2, 3])
    found = waiting.on(node, 3)
    assert next(found) == 1
    waiting.rows.discard(2)
    assert list(found) == [3]
    waiting.clear()
    assert list(waiting.on(node, 3)) == []
