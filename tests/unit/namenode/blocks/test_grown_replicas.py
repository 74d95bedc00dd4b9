from __future__ import annotations

from hdfsd.namenode.blocks.grown_replicas import GrownReplicas
from hdfsd.protocol.wire.replica_state import ReplicaState


def test_a_lost_cut_is_repeated_and_a_replica_that_fails_is_left_behind(world):
    a, b = (world.add_node(name).storages[f"{name}-s0"] for name in "ab")
    grown, block = GrownReplicas(), world.block(1, length=5, stamp=1001)
    grown.add(a, world.block(1, length=9, stamp=1002), ReplicaState.FINALIZED)
    grown.add(b, world.block(1, length=5, stamp=1004), ReplicaState.RWR)
    for now_ms, stamp in ((0, 1005), (99, 1005), (100, 1006)):
        assert grown.advance(block, now_ms, 100) is None
        (cut,) = grown.commands(a.node, block)
        assert (cut.recovery_id, cut.truncate_to, cut.storages) == (stamp, 5, [a])
    grown.add(a, result := world.block(1, length=5, stamp=1006), ReplicaState.FINALIZED)
    assert grown.advance(block, 199, 100) is None
    assert grown.advance(block, 200, 100) == result
    assert grown.commands(b.node, block) == []
