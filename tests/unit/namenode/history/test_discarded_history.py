from __future__ import annotations

from types import SimpleNamespace

from hdfsd.base.ids import Block
from hdfsd.namenode.history import ways_back
from hdfsd.namenode.history.discarded_history import accept_loss
from tests.support.fakes.small_namenode import FrameLog, new_state, settings


def test_force_exit_skips_ids_only_if_a_replica_is_from_the_future():
    state = new_state(settings())
    state.log = log = FrameLog()
    accept_loss(state, 1)
    assert not log.frames
    storage = SimpleNamespace(index=0, failed=True)
    state.blocks.reconciler.queued_messages.add(storage, Block(1, 1, 70_000), 0)
    accept_loss(state, 1)
    (gap,) = ways_back.gaps_of(state.namespace)
    assert (70_000 in gap, gap.is_accepted, gap.end) == (True, True, state.namespace.gen_stamp)
