"""The block that a truncation copies keeps the replication of its file, as after a restart (S5)."""

from __future__ import annotations

import pytest

from hdfsd.base.ids import Block, BlockId, GenStamp, TxId
from hdfsd.journal.editlog import ops
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from simulator.ports.randomness import SimDice
from simulator.restart_checks import restarted, state_differences
from tests.support.fakes.small_namenode import HandlerRig
from tests.support.random_snapshots import OWNER

SOURCE = Block(BlockId(1 << 30), 50, GenStamp(1001))
COPY = Block(BlockId(SOURCE.block_id + 1), 20, GenStamp(1002))
CREATE = [
    ops.MkdirOp(16386, "/d", 1, 1, OWNER),
    ops.AllowSnapshotOp("/d"),
    ops.AddOp(16387, "/d/f", 3, 1, 1, 100, (), OWNER, (), (), "c", "m", False, 0, 0),
    ops.CloseOp(0, "/d/f", 3, 1, 1, 100, (SOURCE,), OWNER),
]
TRUNCATE = ops.TruncateOp("/d/f", "c", "m", COPY.num_bytes, 3, COPY)
SNAPSHOT, DROP_SNAPSHOT = ops.CreateSnapshotOp("/d", "s", 2), ops.DeleteSnapshotOp("/d", "s", 4)
LOWER, RAISE = ops.SetReplicationOp("/d/f", 2), ops.SetReplicationOp("/d/f", 4)
DELETE = ops.DeleteOp("/d/f", 5)


@pytest.mark.parametrize(
    ("edits", "expected"),
    [
        pytest.param([SNAPSHOT, LOWER, TRUNCATE, DROP_SNAPSHOT], 2, id="snapshot deleted"),
        pytest.param([SNAPSHOT, TRUNCATE, DROP_SNAPSHOT, RAISE], 4, id="raised afterwards"),
        pytest.param([TRUNCATE, LOWER], 2, id="copied for an upgrade"),
        pytest.param([RAISE, TRUNCATE, LOWER, SNAPSHOT, RAISE, DELETE], 2, id="file deleted"),
    ],
)
def test_a_source_in_no_snapshot_follows_its_file(edits: list[ops.EditOp], expected: int) -> None:
    state = HandlerRig(active=False).state
    for op in [*CREATE, *edits]:
        state.replay(op, TxId(state.applied_txid + 1), 0)
    blocks = state.blocks.blocks
    assert blocks.replication(blocks.require_row(SOURCE.block_id)) == expected
    image = b"".join(save(state.namespace, ImageHeader(7, state.applied_txid)))
    assert state_differences(state, restarted(state, image, SimDice("restart"))) == ""
