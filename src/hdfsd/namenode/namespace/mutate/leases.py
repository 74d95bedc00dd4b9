"""Core. Builds the edit ops that take a file over from its writer
(FSNamesystem.recoverLeaseInternal, internalReleaseLease, commitBlockSynchronization)."""

from __future__ import annotations

from datetime import UTC, datetime

from hdfsd.base.errors import AlreadyBeingCreated, IOFault, RecoveryInProgress
from hdfsd.base.ids import Block, BlockId, GenStamp, InodeId
from hdfsd.base.twins import restated_in
from hdfsd.journal.editlog import ops
from hdfsd.journal.editlog.ops import EditOp, PermissionStatus
from hdfsd.namenode.namespace import unfinished_blocks
from hdfsd.namenode.namespace.checks import permission
from hdfsd.namenode.namespace.checks.open_paths import path_for_edit
from hdfsd.namenode.namespace.checks.permission import WRITE
from hdfsd.namenode.namespace.checks.resolve import require_file, resolve
from hdfsd.namenode.namespace.mutate.requests import BlockStates, EditPlan, Recovery, RequestInfo
from hdfsd.namenode.namespace.state.tables.inode import FILE, NO_ROW
from hdfsd.namenode.namespace.state.tree import Namespace

CREATE_FILE, APPEND_FILE, TRUNCATE_FILE, RECOVER_LEASE = (
    "CREATE_FILE",
    "APPEND_FILE",
    "TRUNCATE_FILE",
    "RECOVER_LEASE",
)
"""The operations that may need a file which is open for writing (FSNamesystem.RecoverLeaseOp)."""
Client = tuple[str, str]
"""A client's name and its machine."""


@restated_in("writes::complete")
def close_op(ns: Namespace, row: int, blocks: tuple[Block, ...], now_ms: int) -> EditOp:
    """Returns the OP_CLOSE of a file with these final blocks. The inode id in it is 0, as in
    Hadoop's logs."""
    layout = ns.layouts[ns.layout_of[row]]
    return ops.CloseOp(
        0,
        path_for_edit(ns, row),
        layout.replication,
        now_ms,
        ns.atimes[row],
        layout.block_size,
        blocks,
        PermissionStatus(*ns.permissions[ns.perms[row]]),
    )


def take_over(
    ns: Namespace, request: RequestInfo, row: int, client: Client, why: str, blocks: BlockStates
) -> EditPlan:
    """Plans what has to happen to the file `row` before the caller may write it. Only an expired
    lease is taken over.

    An empty plan means that the file is closed. Raises AlreadyBeingCreated and RecoveryInProgress.
    """
    record = ns.open_files.get(row)
    if record is None:
        return EditPlan()
    inode_id = InodeId(ns.ids[row])
    path = ns.path_of_row(row)
    text = f"Failed to {why} {path} for {client[0]} on {client[1]} because "
    holder = ns.leases.holder_of(inode_id)
    if holder == client[0]:
        raise AlreadyBeingCreated(f"{text}{holder} is already the current lease holder.")
    if holder is None:
        raise AlreadyBeingCreated(f"{text}the file is under construction but no leases found.")
    owner = f"{record.client_name} on {record.client_machine}"
    if ns.leases.soft_expired(holder, request.lease_ms):
        plan = release(ns, request.now_ms, row, holder, blocks)
        if plan.result:
            return plan._replace(again=True)
        waiting = RecoveryInProgress(f"{text}lease recovery is in progress. Try again later.")
        return plan._replace(failure=waiting)
    last = ns.blocks.last(row)
    if last is not None and blocks.is_under_recovery(last.block_id):
        raise RecoveryInProgress(f"{text}another recovery is in progress by {owner}")
    raise AlreadyBeingCreated(f"{text}this file lease is currently owned by {owner}")


def refuse_to(why: str, path: str, client: Client, because: str) -> AlreadyBeingCreated:
    """Returns the error for a file that can't be taken over
    (RecoverLeaseOp.getExceptionMessage)."""
    return AlreadyBeingCreated(
        f"Failed to {why} {path} for {client[0]} on {client[1]} because {because}"
    )


def release(ns: Namespace, now_ms: int, row: int, new_holder: str, blocks: BlockStates) -> EditPlan:
    """Plans the end of a writer's lease (internalReleaseLease). If the blocks allow it, the file is
    closed and `result` is true. Otherwise the lease goes to `new_holder`, and the last block is
    recovered."""
    found = ns.blocks.of(row)
    path = path_for_edit(ns, row)
    # The block map may know a newer length of the last block than the namespace: a `complete` that
    # can't close the file yet stores the length there, and logs nothing.
    found = (*found[:-1], *(blocks.stored(last.block_id) or last for last in found[-1:]))
    incomplete = [b for b in found if not blocks.is_complete(b.block_id)]
    if not incomplete:
        return EditPlan([close_op(ns, row, found, now_ms)])
    complete = found.index(incomplete[0])
    if complete < len(found) - 2 or (
        complete == len(found) - 2 and not blocks.is_committed(incomplete[0].block_id)
    ):
        raise IOFault(
            "DIR* NameSystem.internalReleaseLease: attempt to release a create lock on"
            f" {path} but file is already closed."
        )
    last = found[-1]
    if blocks.is_committed(last.block_id) or blocks.is_complete(last.block_id):
        if all(blocks.has_minimum_replicas(b.block_id) for b in found[-2:]):
            return EditPlan([close_op(ns, row, found, now_ms)])
        others_are_there = all(blocks.has_minimum_replicas(b.block_id) for b in found[-2:-1])
        if not others_are_there or blocks.is_complete(last.block_id):
            raise AlreadyBeingCreated(
                f"DIR* NameSystem.internalReleaseLease: Failed to release lease for file {path}."
                " Committed blocks are waiting to be minimally replicated."
            )
    if not last.num_bytes and blocks.is_unwritten(last.block_id):
        # The block was never written: the client died before its pipeline was set up.
        return EditPlan([close_op(ns, row, found[:-1], now_ms)])
    reassigned = ops.ReassignLeaseOp(ns.open_files[row].client_name, path, new_holder)
    if not blocks.can_recover(last.block_id):
        return EditPlan([reassigned], result=False)
    recovery_id = GenStamp(ns.gen_stamp + 1)
    recovery = Recovery(InodeId(ns.ids[row]), last, recovery_id)
    return EditPlan([ops.SetGenstampV2Op(recovery_id), reassigned], recovery, result=False)


def release_lease(ns: Namespace, now_ms: int, inode_id: InodeId, blocks: BlockStates) -> EditPlan:
    """Releases a lease that is past the hard limit (internalReleaseLease). `result` is true if the
    file is closed."""
    row = ns.row_of(inode_id)
    if row == NO_ROW or row not in ns.open_files:
        return EditPlan()
    now = datetime.fromtimestamp(now_ms / 1000, UTC)
    return release(ns, now_ms, row, f"HDFS_NameNode-{now:%Y-%m-%d %H:%M:%S}", blocks)


def files_in_recovery(ns: Namespace) -> list[InodeId]:
    """Returns the open files whose recovery this NameNode or another one has started."""
    return sorted(InodeId(ns.ids[row]) for row in ns.recovering)


def repeat_recovery(ns: Namespace, now_ms: int, inode_id: InodeId, blocks: BlockStates) -> EditPlan:
    """Starts the recovery of a file again, or closes the file. The plan is empty while an attempt
    is running and while no DataNode can lead a recovery."""
    row = ns.row_of(inode_id)
    if row == NO_ROW or (record := ns.open_files.get(row)) is None or record.recovery is None:
        return EditPlan()
    plan = release(ns, now_ms, row, record.client_name, blocks)
    return plan._replace(ops=[op for op in plan.ops if not isinstance(op, ops.ReassignLeaseOp)])


def recover_unfinished(
    ns: Namespace, block_id: BlockId, blocks: BlockStates, reported_stamp: int = 0
) -> EditPlan:
    """Plans the recovery of a block whose file was deleted while it was written, and which a
    snapshot keeps. A complete block needs only an edit with its length. The plan is empty while a
    recovery is running, and while no DataNode can lead one. `reported_stamp` is the highest
    generation stamp of its replicas."""
    unfinished = ns.snapshots.unfinished_blocks.get(block_id)
    if unfinished is None:
        return EditPlan()
    if blocks.is_complete(block_id):
        return EditPlan(unfinished_blocks.ops_to_finish(block_id, blocks.stored(block_id)))
    if not blocks.can_recover(block_id):
        return EditPlan()
    recovery_id = GenStamp(max(ns.gen_stamp, reported_stamp) + 1)
    recovery = Recovery(unfinished.inode_id, unfinished.block, recovery_id)
    return EditPlan([ops.SetGenstampV2Op(recovery_id)], recovery, result=False)


def recover_lease(
    ns: Namespace, request: RequestInfo, path: str, client: Client, blocks: BlockStates
) -> EditPlan:
    """Plans a recoverLease call. `result` is the reply: whether the file is closed."""
    at = resolve(ns, request.who, path)
    row = require_file(ns, at)
    if row not in ns.open_files:
        return EditPlan()
    permission.check(ns, request.who, row, WRITE)
    if ns.leases.holder_of(InodeId(ns.ids[row])) is None:
        raise AlreadyBeingCreated(
            f"Failed to {RECOVER_LEASE} {at.path} for {client[0]} on {client[1]} because"
            " the file is under construction but no leases found."
        )
    return release(ns, request.now_ms, row, client[0], blocks)


def commit_block_synchronization(
    ns: Namespace,
    now_ms: int,
    inode_id: InodeId,
    old: Block,
    new: Block,
    *,
    close_file: bool,
    delete_block: bool,
) -> list[EditOp]:
    """Returns the op for a last block that a DataNode has recovered: `new` replaces `old`, or the
    block is removed. Returns no op when the file is already closed. The caller has checked the
    recovery id."""
    row = ns.row_of(inode_id)
    if row == NO_ROW or ns.kinds[row] != FILE:
        raise IOFault(f"The file of block {old} does not exist")
    if row not in ns.open_files:
        return []
    found = ns.blocks.of(row)
    if not found or found[-1].block_id != old.block_id:
        raise IOFault(f"Block {old} is not the last block of {ns.path_of_row(row)}")
    found = found[:-1] if delete_block else (*found[:-1], new)
    if close_file:
        return [close_op(ns, row, found, now_ms)]
    return [ops.UpdateBlocksOp(path_for_edit(ns, row), found)]
