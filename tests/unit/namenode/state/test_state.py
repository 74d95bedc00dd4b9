"""A transaction has the same effect on the active, on a standby and when edits are loaded."""

from __future__ import annotations

from itertools import pairwise

import pytest

from hdfsd.base.config.sizes import ORDINARY
from hdfsd.base.errors import IllegalArgument, InvariantBroken, StandbyError
from hdfsd.base.ids import Block, BlockId, GenStamp, TxId
from hdfsd.journal.editlog import ops
from hdfsd.journal.editlog.ops import EditOp
from hdfsd.namenode.blocks.blockmap import BlockState
from hdfsd.namenode.namespace.state import inode_records
from hdfsd.namenode.namespace.state.tables.inode import FileLayout, Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.namenode.state.state import NameNodeState, new_namespace
from hdfsd.namenode.state.write_replies import Created
from tests.support.fakes.small_namenode import CLIENT, FrameLog, HandlerRig, new_state, settings
from tests.support.sample_ops import OWNER, add_op

FIRST, SECOND = (Block(BlockId(1073741825 + n), 0, GenStamp(1001 + n)) for n in range(2))
LENGTH = 100


def create(path: str, inode_id: int = 16386) -> ops.AddOp:
    """Returns the edit of a create whose client may repeat the call."""
    return add_op(path, inode_id, replication=2, client_id=CLIENT, call_id=3)


def full(block: Block, stamp: int | None = None) -> Block:
    return Block(block.block_id, LENGTH, GenStamp(stamp or block.gen_stamp))


def close_op(path: str, *blocks: Block) -> ops.CloseOp:
    return ops.CloseOp(0, path, 2, 5, 5, 128, blocks, OWNER)


def write_ops(path: str, block: Block, inode_id: int = 16386) -> list[EditOp]:
    return [
        create(path, inode_id),
        ops.AllocateBlockIdOp(block.block_id),
        ops.SetGenstampV2Op(block.gen_stamp),
        ops.AddBlockOp(path, (block,), b"", -2),
        close_op(path, full(block)),
    ]


def fresh(*, active: bool = False) -> NameNodeState:
    state = new_state(settings())
    state.blocks.lifecycle.finish_loading(0)
    if active:
        state.log = FrameLog()
        state.ha_state = HAState.ACTIVE
        for _ in state.blocks.lifecycle.become_active(0):
            pass
    return state


def replay(state: NameNodeState, made: list[EditOp]) -> None:
    for op in made:
        state.replay(op, TxId(state.applied_txid + 1), 1_000)


def block_states(state: NameNodeState, *blocks: Block) -> list[tuple[Block | None, BlockState]]:
    return [
        (state.blocks.status.stored(b.block_id), state.blocks.status.state(b.block_id))
        for b in blocks
    ]


# --- commit ---


def test_an_op_that_the_journal_can_not_store_changes_nothing() -> None:
    state = fresh(active=True)
    assert isinstance(state.log, FrameLog)
    state.log.op_bytes_max = 1000
    made = [*write_ops("/f", FIRST), *write_ops(f"/{'g' * 1000}", SECOND)]
    with pytest.raises(IllegalArgument, match=r"OP_ADD takes 1\d+ bytes in the edit log.* 1000"):
        state.commit(made, 1_000)
    assert state.applied_txid == 0
    assert state.log.ops() == []
    assert state.namespace.inode_count == 1


def test_commit_applies_logs_and_counts() -> None:
    state = fresh(active=True)
    state.commit(write_ops("/f", FIRST), 1_000)
    assert state.applied_txid == 5
    assert isinstance(state.log, FrameLog)
    assert state.log.ops() == write_ops("/f", FIRST)
    assert state.namespace.inode_count == 2
    # The active waits for reports of DataNodes; a standby trusts the edit log.
    assert block_states(state, FIRST) == [(full(FIRST), BlockState.COMMITTED)]


def test_only_an_open_log_takes_transactions() -> None:
    state = fresh()
    with pytest.raises(StandbyError, match="its edit log is closed"):
        state.commit([create("/f")], 1_000)
    assert (state.applied_txid, state.namespace.inode_count) == (0, 1)


def test_what_cannot_be_written_changes_nothing() -> None:
    state = fresh(active=True)
    with pytest.raises(IllegalArgument):
        state.commit([create("/" + "x" * 70_000)], 1_000)
    assert (state.applied_txid, state.namespace.inode_count) == (0, 1)
    assert isinstance(state.log, FrameLog)
    assert state.log.frames == []


# --- replay ---


def test_replay_gives_the_same_namespace_and_complete_blocks() -> None:
    state = fresh()
    replay(state, write_ops("/f", FIRST))
    assert block_states(state, FIRST) == [(full(FIRST), BlockState.COMPLETE)]
    assert state.applied_txid == 5
    assert state.namespace.gen_stamp == FIRST.gen_stamp


@pytest.mark.parametrize("txid", [0, 1, 3, 100])
def test_a_transaction_out_of_order_stops_the_process(txid: int) -> None:
    state = fresh()
    replay(state, [create("/f")])
    with pytest.raises(InvariantBroken, match=f"P4: txid {txid} after 1"):
        state.replay(ops.DeleteOp("/f", 5, b"", -2), TxId(txid), 1_000)
    assert state.applied_txid == 1


def test_replayed_calls_are_in_the_retry_cache_with_what_their_edits_say() -> None:
    """A deletion has no answer but success; a creation's answer describes the file."""
    state = fresh()
    layout = FileLayout(2, 128, 0, 0)
    made = Created(16386, 5, 5, Permission("hdfs", "supergroup", 0o644), layout, 0, False)
    replay(state, [create("/f"), ops.DeleteOp("/f", 5, CLIENT, 4), ops.SetGenstampV2Op(1001)])
    for call_id, answer in ((3, made), (4, None)):
        entry = state.retry.find(CLIENT, call_id, 1_000)
        assert entry is not None
        assert entry.answer == answer
    assert len(state.retry) == 2


@pytest.mark.usefixtures("both_ways_to_load")
def test_a_loaded_image_tells_the_block_map_all_its_blocks() -> None:
    state = fresh()
    replay(state, write_ops("/closed", FIRST))
    replay(state, write_ops("/open", SECOND, 16387)[:-1])
    loaded = NameNodeState(
        info=state.info,
        namespace=state.namespace,
        blocks=new_state(settings()).blocks,
        applied_txid=state.applied_txid,
        retry_life_ms=1,
    )
    assert list(loaded.load_blocks_in_steps()) == [0]
    assert block_states(loaded, FIRST, SECOND) == [
        (full(FIRST), BlockState.COMPLETE),
        (SECOND, BlockState.UNDER_CONSTRUCTION),
    ]
    assert loaded.blocks.status.inode_of(SECOND.block_id) == 16387


@pytest.mark.usefixtures("both_ways_to_load")
def test_a_loaded_image_tells_the_block_map_of_blocks_that_only_snapshots_have() -> None:
    state = fresh()
    replay(
        state,
        [
            ops.AllowSnapshotOp("/"),
            *write_ops("/kept", FIRST),
            *write_ops("/deleted", SECOND, 16387),
            ops.CreateSnapshotOp("/", "s1", 5, b"", -2),
            ops.DeleteOp("/deleted", 6, b"", -2),
        ],
    )
    loaded = NameNodeState(
        info=state.info,
        namespace=state.namespace,
        blocks=new_state(settings()).blocks,
        applied_txid=state.applied_txid,
        retry_life_ms=1,
    )
    assert list(loaded.load_blocks_in_steps()) == [0]
    assert block_states(loaded, FIRST, SECOND) == [
        (full(FIRST), BlockState.COMPLETE),
        (full(SECOND), BlockState.COMPLETE),
    ]
    assert loaded.blocks.status.inode_of(SECOND.block_id) == 16387


# --- effects on blocks ---


def test_deleted_files_lose_their_blocks() -> None:
    state = fresh()
    replay(state, [*write_ops("/f", FIRST), ops.DeleteOp("/f", 5, b"", -2)])
    assert state.blocks.status.stored(FIRST.block_id) is None


def test_a_file_that_is_appended_to_has_an_open_block() -> None:
    state = fresh()
    replay(state, [*write_ops("/f", FIRST), ops.AppendOp("/f", "c1", "h1", False, b"", -2)])
    assert block_states(state, FIRST) == [(full(FIRST), BlockState.UNDER_CONSTRUCTION)]


def test_a_new_stamp_reaches_the_block() -> None:
    state = fresh()
    renewed = full(FIRST, 1005)
    made = [*write_ops("/f", FIRST)[:-1], ops.SetGenstampV2Op(1005)]
    replay(state, [*made, ops.UpdateBlocksOp("/f", (renewed,), b"", -2)])
    assert block_states(state, FIRST) == [(renewed, BlockState.UNDER_CONSTRUCTION)]


def test_replication_is_the_blocks_too() -> None:
    state = fresh()
    replay(state, [*write_ops("/f", FIRST), ops.SetReplicationOp("/f", 7)])
    row = state.blocks.blocks.row(FIRST.block_id)
    assert state.blocks.blocks.replication(row) == 7


def test_concat_moves_blocks_to_the_other_file() -> None:
    state = fresh()
    replay(state, [*write_ops("/a", FIRST), *write_ops("/b", SECOND, 16387)])
    replay(state, [ops.ConcatDeleteOp("/a", ("/b",), 5, b"", -2)])
    assert state.blocks.status.inode_of(SECOND.block_id) == 16386
    assert state.namespace.inode_count == 2


def test_active_says_whether_it_is() -> None:
    rig = HandlerRig()
    assert rig.state.is_active
    rig.state.ha_state = HAState.STANDBY
    assert not rig.state.is_active


def test_an_empty_namespace_belongs_to_the_superuser() -> None:
    made = new_namespace(settings(dfs__permissions__superusergroup="ops"), "hadoop", 1234)
    assert isinstance(made, Namespace)
    (root,) = inode_records.all_records(made)
    assert made.permissions[root.permission] == ("hadoop", "ops", 0o755)
    assert made.inode_count == 1


@pytest.mark.parametrize(
    ("files", "last"),
    [
        (1, ops.DeleteOp("/d/0", 5)),
        (1, ops.TruncateOp("/d/0", "client", "machine", 0, 5, None)),
        (1, add_op("/d/0", 20000, overwrite=True)),
        (50, ops.DeleteOp("/d", 5)),
        (50, ops.DeleteSnapshotOp("/", "s", 5)),
    ],
)
def test_a_step_of_a_deletion_is_bounded_by_its_blocks(files: int, last: EditOp) -> None:
    state, each = fresh(), 3 * ORDINARY.removed_blocks_step // files
    replay(state, [ops.MkdirOp(16386, "/d", 5, 5, OWNER)])
    for n in range(files):
        ids = range(FIRST.block_id + n * each, FIRST.block_id + (n + 1) * each)
        blocks = [Block(BlockId(one), LENGTH, FIRST.gen_stamp) for one in ids]
        replay(state, [add_op(f"/d/{n}", 16387 + n), close_op(f"/d/{n}", *blocks)])
    if isinstance(last, ops.DeleteSnapshotOp):
        taken = [ops.AllowSnapshotOp("/"), ops.CreateSnapshotOp("/", "s", 5)]
        replay(state, [*taken, ops.DeleteOp("/d", 5)])
        list(state.free_waiting())
    counts = [len(state.blocks.blocks)]
    state.on_waiting = lambda: counts.append(len(state.blocks.blocks))
    replay(state, [last])
    assert len(counts) > 1, "the background work is told"
    counts += [len(state.blocks.blocks) for _ in state.free_waiting()]
    assert (counts[0], counts[-1]) == (3 * ORDINARY.removed_blocks_step, 0)
    assert all(before - after <= ORDINARY.removed_blocks_step for before, after in pairwise(counts))


def test_a_caller_with_no_snapshot_cleanup_to_await_removes_no_blocks() -> None:
    """Each `getQuotaUsage` is such a caller, and many of them may run without a pause."""
    state = fresh()
    ids = range(FIRST.block_id, FIRST.block_id + ORDINARY.removed_blocks_step + 10)
    blocks = [Block(BlockId(one), LENGTH, FIRST.gen_stamp) for one in ids]
    replay(state, [add_op("/f", 16386), close_op("/f", *blocks), ops.DeleteOp("/f", 5)])
    assert list(state.free_snapshot_states()) == []
    assert len(state.blocks.blocks) == 10


def test_a_bug_in_the_middle_of_a_change_stops_the_namenode(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def fail(*_: object, **__: object) -> None:
        raise KeyError(7)

    rig = HandlerRig()
    rig.state.commit([create("/f")], 0)
    monkeypatch.setattr(rig.state.blocks.edits, "add_block", fail)
    with pytest.raises(InvariantBroken, match=r"failed half-way: KeyError\(7\)"):
        rig.state.commit([ops.AddBlockOp("/f", (FIRST,))], 0)
