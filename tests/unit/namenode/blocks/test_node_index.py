"""The index of DataNodes, compared with a plain dict."""

from __future__ import annotations

import random

from hdfsd.namenode.blocks.node_index import Entry, NodeIndex

RACKS = ["/a", "/b", "/c", "/d"]


def test_candidates_and_totals_follow_every_change():
    dice, index, model = random.Random(0), NodeIndex(), {}
    for _ in range(400):
        node = dice.randrange(12)
        types = frozenset(dice.sample([1, 2], dice.randrange(3)))
        model[node] = Entry(dice.choice(RACKS), types, types - {2}, dice.randrange(9), 2)
        if dice.random() < 0.3:
            del model[node]
        index.update(node, model.get(node))
        assert index.rack_count == len({entry.rack for entry in model.values()})
        assert index.load == sum(entry.load for entry in model.values())
        assert (index.node_count, index.volumes) == (len(model), 2 * len(model))
        assert len(index.roomy_pools[2]) == 0
        racks = {node: entry.rack for node, entry in model.items() if 1 in entry.types}
        inside, outside = dice.choice(RACKS), sorted(dice.sample(RACKS, dice.randrange(4)))
        for pool in (index.pools[1], index.roomy_pools[1]):
            found = set(pool.candidates(dice.random, inside))
            assert found == {node for node, rack in racks.items() if rack == inside}
            found = set(pool.candidates(dice.random, None, outside))
            assert found == {node for node, rack in racks.items() if rack not in outside}


def test_the_load_of_peers_is_that_of_nodes_with_the_same_storage_types():
    index = NodeIndex()
    for node, storage_type, load in (("a", 1, 2), ("b", 1, 4), ("c", 2, 90)):
        index.update(node, Entry("/a", frozenset([storage_type]), frozenset(), load, 1))
    assert [index.average_load_of_peers(node) for node in "acx"] == [3, 90, 0]
