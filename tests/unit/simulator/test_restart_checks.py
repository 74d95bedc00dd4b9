"""An image and the edits after it give the running NameNode's state, with all that is derived."""

from __future__ import annotations

from collections import Counter

import pytest

from hdfsd.base.ids import Block, BlockId, GenStamp, TxId
from hdfsd.journal.editlog import ops
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.state.state import NameNodeState
from simulator.ports.randomness import SimDice
from simulator.restart_checks import restarted, state_differences
from tests.support.fakes.small_namenode import HandlerRig
from tests.support.random_features import WEIGHTS, FeatureWalk
from tests.support.random_snapshots import OWNER
from tests.support.sizes import SetSizes

CHECKPOINTS, STEPS = 12, 25
KEYS = (
    {},
    {"dfs__namenode__snapshot__capture__openfiles": "true"},
    {"dfs__namenode__snapshot__capture__openfiles": "false"},
    {"dfs__namenode__block__deletion__increment": "1"},
)


def from_image(state: NameNodeState) -> NameNodeState:
    list(state.free_snapshot_states())
    image = b"".join(save(state.namespace, ImageHeader(7, state.applied_txid)))
    return restarted(state, image, SimDice("restart"))


def walk_and_compare(seed: int) -> Counter[str]:
    """Compares at each checkpoint with its image, and with every earlier one plus the edits."""
    walk = FeatureWalk(seed, **KEYS[seed % len(KEYS)])
    running, followers = walk.rig.state, [from_image(walk.rig.state)]
    for _ in range(CHECKPOINTS):
        walk.rig.log.frames.clear()
        for _ in range(STEPS):
            walk.step()
        edits = walk.rig.log.ops()
        for follower in followers:
            for op in edits:
                follower.replay(op, TxId(follower.applied_txid + 1), 0)
            list(follower.free_snapshot_states())
        followers = [followers[0], *followers[1:][-1:], from_image(running)]
        for follower in reversed(followers):
            assert not (found := state_differences(running, follower)), found
    return walk.accepted


@pytest.mark.slow
def test_a_restart_gives_the_running_state_after_random_calls_of_every_feature() -> None:
    accepted = sum(map(walk_and_compare, range(12)), Counter[str]())
    assert accepted.keys() >= {*WEIGHTS, "recoveries of deleted files"}


@pytest.mark.soak
@pytest.mark.parametrize("seed", range(12, 200))
def test_the_same_holds_for_many_more_seeds(seed: int) -> None:
    walk_and_compare(seed)


def test_a_difference_in_derived_state_is_described() -> None:
    walk = FeatureWalk(0)
    running = walk.rig.state
    while not any(running.blocks.blocks.block_id(row) > 0 for row in running.blocks.blocks.rows()):
        walk.step()
    loaded = from_image(running)
    block_id = max(map(loaded.blocks.blocks.block_id, loaded.blocks.blocks.rows()))
    loaded.blocks.edits.set_replication([block_id], 9)
    found = state_differences(running, loaded)
    assert found.startswith(f"the replication of blk_{block_id} is ")
    assert found.endswith("but 9 after a restart")


def test_only_blocks_that_a_file_has_lost_may_wait_to_be_freed(set_sizes: SetSizes) -> None:
    set_sizes(removed_blocks_step=1)
    running = HandlerRig(active=False).state
    blocks = tuple(Block(BlockId((1 << 30) + n), 100, GenStamp(1001)) for n in range(4))
    for op in (
        ops.AddOp(16386, "/f", 3, 1, 1, 100, (), OWNER, (), (), "c", "m", False, 0, 0),
        ops.CloseOp(0, "/f", 3, 1, 1, 100, blocks, OWNER),
        ops.TruncateOp("/f", "c", "m", 100, 2, None),
    ):
        running.replay(op, TxId(running.applied_txid + 1), 0)
    loaded = from_image(running)
    assert running.blocks.edits.unowned
    assert state_differences(running, loaded) == ""

    kept = blocks[0].block_id
    running.blocks.edits.disown([kept])
    assert state_differences(running, loaded).startswith(f"the owner of blk_{kept} is None")
