"""Core. Decides what an active NameNode logs after a rewind has discarded edits: it names a new
history, skips the ids that may be in use, and cuts replicas that have grown. Enforces P23."""

from __future__ import annotations

from collections.abc import Callable, Generator

from hdfsd.base.errors import RetriableError
from hdfsd.journal.editlog.ops import EditOp
from hdfsd.namenode.history import histories, ways_back
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.state.state import NameNodeState

KEY_BYTES = 8


def has_gone_back(state: NameNodeState, era: int) -> bool:
    """Returns whether a rewind has happened for which a new history must be begun: the namespace
    has not skipped ids yet, or the journal's `era` is not the one that the namespace has
    recorded."""
    return ways_back.is_pending(state.namespace) or era != _era(state)


def begin_branch(state: NameNodeState, era: int) -> list[EditOp]:
    """Applies the edits that begin a new history, and returns them. They must directly follow the
    start of the next segment (P24). The rewind is pending afterwards, until `skip_ids`."""
    edits = [_op_to_branch(state, state.applied_txid + 2, era)]
    if not ways_back.is_pending(state.namespace):
        edits.append(ways_back.WayBack().op)
    for op in edits:
        apply(state.namespace, op)
    return edits


def _op_to_branch(state: NameNodeState, txid: int, era: int) -> EditOp:
    fork = histories.Fork(txid, state.blocks.dice.token(histories.TOKEN_BYTES).hex(), era)
    return histories.op_to_branch(histories.history_of(state.namespace), fork)


def _era(state: NameNodeState) -> int:
    fork = histories.history_of(state.namespace).branch
    return 0 if fork is None else fork.era


def skip_ids(state: NameNodeState, wall_ms: int) -> None:
    secret, reported = state.blocks.dice.token(KEY_BYTES), _reported_stamp(state)
    state.commit(ways_back.ops_to_skip(state.namespace, wall_ms, secret, reported), 0)


def accept_loss(state: NameNodeState, wall_ms: int) -> None:
    """Records `-safemode forceExit`. Replicas with a higher generation stamp than the namespace has
    issued reveal a rewind that no command has announced, such as old directories that were copied
    into place."""
    if state.log is not None and _reported_stamp(state) > state.namespace.gen_stamp:
        state.commit([_op_to_branch(state, state.log.last_txid + 1, _era(state))], 0)
        skip_ids(state, wall_ms)
    state.commit(ways_back.ops_to_accept_loss(state.namespace), 0)


def _reported_stamp(state: NameNodeState) -> int:
    queued = state.blocks.reconciler.queued_messages
    reports = (one for block_id in queued.block_ids for one in queued.of_block(block_id))
    return max((one.block.gen_stamp for one in reports), default=0)


def cut_grown_replicas(
    state: NameNodeState, now_ms: int, on_cut: Callable[[str], None]
) -> Generator[None]:
    """Advances the recovery of each block whose replicas still contain appended bytes that a
    restore has discarded. `on_cut` gets the path of each file whose replicas have been cut to their
    length."""
    namespace, blocks, grown = state.namespace, state.blocks, state.blocks.reconciler.grown
    for block_id in list(grown.block_ids):
        yield
        block, inode_id = blocks.status.stored(block_id), blocks.status.inode_of(block_id)
        if not (state.is_serving and block and inode_id and block_id in grown.block_ids):
            continue
        if ways_back.can_restamp(namespace, row := namespace.row_of(inode_id), block):
            if cut := grown.advance(block, now_ms, blocks.settings.recovery_timeout_ms):
                state.commit(ways_back.ops_to_restamp(namespace, row, cut), now_ms)
                on_cut(namespace.path_of_row(row))


def require_cut(state: NameNodeState, path: str) -> None:
    """Raises RetriableError if an append to this file would continue after discarded bytes."""
    if grown := state.blocks.reconciler.grown.block_ids:
        last = state.namespace.blocks.last(state.namespace.lookup(path))
        if last is not None and last.block_id in grown:
            raise RetriableError(f"append: {last} of {path} is being cut to its restored length.")
