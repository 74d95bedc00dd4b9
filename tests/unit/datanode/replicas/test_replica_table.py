"""The table of replicas behaves like a dictionary, although it keeps most of them in columns."""

from __future__ import annotations

import random
import tracemalloc
from collections import Counter

import pytest

from hdfsd.base.ids import BlockId, GenStamp
from hdfsd.datanode.replicas.columns import ReplicaColumns
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.datanode.replicas.replica_table import ReplicaTable
from hdfsd.protocol.wire.replica_state import ReplicaState
from tests.support.sizes import SetSizes

IDS = [BlockId(first + n) for first in (-(1 << 63), 0, 256, 1 << 30, 1 << 63) for n in range(4)]


def finalized(block_id: int, storage_id: str = "a") -> Replica:
    return Replica(BlockId(block_id), GenStamp(7), ReplicaState.FINALIZED, 9, 9, storage_id)


@pytest.mark.parametrize("objects_max", [0, 8])
def test_random_changes_match_a_dictionary_and_leave_snapshots_alone(
    set_sizes: SetSizes, objects_max: int
) -> None:
    set_sizes(replica_objects=objects_max)
    dice, table, model = random.Random(1), ReplicaTable(), dict[BlockId, Replica]()
    for _ in range(600):
        block_id, storage_id, step = dice.choice(IDS), dice.choice("ab"), dice.random()
        listing = table.listings()[storage_id]
        listed = Counter(r for r in model.values() if r.storage_id == storage_id)
        if step < 0.7:
            state = dice.choice([*[ReplicaState.FINALIZED] * 4, ReplicaState.RBW])
            stamp, size, corrupt = GenStamp(dice.randrange(3)), dice.randrange(3), step < 0.1
            model[block_id] = Replica(
                block_id, stamp, state, size, size, storage_id, "bad" * corrupt
            )
            table.put(model[block_id])
        elif step < 0.98:
            model.pop(block_id, None)
            table.discard(block_id)
        else:
            model = {key: r for key, r in model.items() if r.storage_id != storage_id}
            assert Counter(table.remove_storage(storage_id)) == listed
        assert len(table) == len(model)
        assert all(table.get(one) is model.get(one) for one in IDS)
        assert Counter(listing) == Counter(listing.select(set(IDS))) == listed
        entries = [(r.block_id, r.on_disk, r.gen_stamp, r.state) for r in listed]
        assert sorted(listing.entries()) == sorted(entries)


def test_a_directory_is_adopted_only_if_it_and_its_blocks_are_new(
    set_sizes: SetSizes,
) -> None:
    set_sizes(replica_objects=1)
    table = ReplicaTable()
    table.put(finalized(1))
    offers = [(2, "a"), (3, "a"), (1, "b"), (2, "b"), (3, "b")]
    adopted = [table.adopt(ReplicaColumns.of(on, [finalized(n, on)])) for n, on in offers]
    assert adopted == [True, False, False, False, True]
    found = table.get(BlockId(3))
    assert found == finalized(3, "b")
    assert table.get(BlockId(3)) is found


def test_a_finalized_replica_takes_little_memory(set_sizes: SetSizes) -> None:
    set_sizes(replica_objects=10)
    table, count = ReplicaTable(), 3000
    tracemalloc.start()
    try:
        for block_id in range(count):
            table.put(finalized(block_id))
        used_bytes, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert used_bytes < 50 * count
