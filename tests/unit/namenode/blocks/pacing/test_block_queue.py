from __future__ import annotations

from hdfsd.namenode.blocks.pacing.block_queue import BlockQueue
from hdfsd.namenode.blocks.rowset import RowSet


def test_all_rows_get_turns_except_those_that_have_left(world):
    ids = [world.add_block(number).block_id for number in range(6)]
    queue = BlockQueue(world.manager.blocks, RowSet(), int)
    assert list(queue.turns(3)) == []
    for row in range(5):
        queue.rows.add(row)
    assert (dict(queue), ids[5] in queue, 7 in queue) == (dict(zip(ids, range(5))), False, False)
    assert [list(queue.turns(3)) for _ in range(2)] == [[0, 1, 2], [3, 4, 0]]
    turns = queue.turns(9)
    assert next(turns) == 1
    queue.rows.discard(3)
    assert list(turns) == [2, 4, 0]
