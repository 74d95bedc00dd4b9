from __future__ import annotations

import random
from itertools import takewhile

import numpy as np
import pytest

from hdfsd.namenode.blocks.queues.packed_deletions import RECORD, PackedDeletions, pack

IDS = [first + n**5 for first in (-(2**63), -(2**40), 2**30) for n in range(15)]


@pytest.mark.parametrize("seed", range(5))
def test_the_queue_answers_as_a_dict_does(seed, set_sizes):
    set_sizes(deletion_page_records=1 + 3 * seed)
    dice, queue, model = random.Random(seed), PackedDeletions(), {}
    for now in range(300):
        ids = dice.sample(IDS, dice.randrange(12))
        added = {one: (one, dice.getrandbits(64), dice.getrandbits(64), 5, now, 2) for one in ids}
        match kind := dice.randrange(5):
            case 0:
                queue.add_all(np.array(list(added.values()), RECORD))
            case 1:
                for one in ids:
                    queue.add(one, added[one][1:4], now, 2)
            case 2:
                queue.discard_all(np.array(ids, np.int64))
            case 3:
                for one in ids:
                    queue.discard(one)
            case _:
                limit, before = len(ids), dice.choice([None, now - 5])
                end = now if before is None else before
                due = list(takewhile(lambda one, end=end: one[4] < end, model.values()))[:limit]
                assert queue.take(limit, before).tolist() == due
                ids = [one[0] for one in due]
        model = {one: model[one] for one in model if one not in ids} | (added if kind < 2 else {})
        assert (queue.ids(), len(queue)) == (list(model), len(model))
        assert queue.unit_count == len(model.keys() & IDS[:15])
        assert list(map(queue.get, IDS)) == [model.get(one, ())[1:4] or None for one in IDS]


def test_the_lowest_ids_count_as_units_in_each_way_of_adding():
    queue, first_other = PackedDeletions(), -0x7FFF_F000_0000_0000
    for block_id in (first_other - 1, first_other, first_other + 1):
        queue.add(block_id, (1, 2, 3), 0, 0)
        assert queue.unit_count == (block_id < first_other)
        queue.add_all(pack([(block_id, (1, 2, 3))]))
        assert queue.unit_count == (block_id < first_other)
        queue.discard(block_id)
        assert queue.unit_count == 0
