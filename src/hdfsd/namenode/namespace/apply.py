"""Core. Applies edit ops to the tree. The tree changes in no other way.

The active NameNode, standbys and the replay at startup all call `apply`, which finds the function
for an op in `_APPLIERS`. Changes that the block map needs are returned as effects. Permissions and
limits are not checked here, only that the op fits the tree
(FSEditLogLoader.applyEditLogOpInternal).

A row is the index of an inode in the columns of the namespace. Before an inode changes,
`history.record_modification` saves its state for the snapshots that contain it.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any

from hdfsd.base.ids import Block, BlockId, GenStamp, InodeId
from hdfsd.base.twins import restated_in
from hdfsd.journal.editlog import ops
from hdfsd.journal.editlog.ops import EditOp
from hdfsd.namenode.namespace import snapshot_losses, unfinished_blocks
from hdfsd.namenode.namespace.edit_paths import (
    directory_at,
    file_at,
    mismatch,
    place_of,
    plain,
    row_at,
)
from hdfsd.namenode.namespace.state import acl, attributes, removal, usage
from hdfsd.namenode.namespace.state import snapshot_history as history
from hdfsd.namenode.namespace.state.containing_snapshots import newest_of_all
from hdfsd.namenode.namespace.state.effects import (
    BlockCopied,
    BlockGivenUp,
    BlockReopened,
    BlocksAdded,
    BlocksMoved,
    BlocksRemoved,
    BlockUpdated,
    EditSkipped,
    Effect,
    SnapshotsChanged,
)
from hdfsd.namenode.namespace.state.growing_copies import complete_block
from hdfsd.namenode.namespace.state.snapshot_history import Freed
from hdfsd.namenode.namespace.state.snapshot_sharing import (
    ACCESS_TIMES,
    WRITES,
    begins_sharing_writes,
    captures_open_files,
    is_shared,
)
from hdfsd.namenode.namespace.state.stored_names import names_in_acl
from hdfsd.namenode.namespace.state.tables.inode import (
    DIRECTORY,
    FILE,
    QUOTA_DONT_SET,
    QUOTA_RESET,
    ROOT,
    SYMLINK,
    FileLayout,
    Quotas,
)
from hdfsd.namenode.namespace.state.tables.pending_recovery import PendingRecovery
from hdfsd.namenode.namespace.state.tables.snapshot import QUOTA_MAX, SnapshottableDirectory
from hdfsd.namenode.namespace.state.tables.storage_policy import policy_of_xattrs, with_policy
from hdfsd.namenode.namespace.state.tree import Namespace

_NOTHING: tuple[Effect, ...] = ()


def apply(namespace: Namespace, op: EditOp, now_ms: int = 0) -> Sequence[Effect]:
    """Applies one op and returns its effects on blocks. `now_ms` is used only for leases: a replay
    passes 0 and calls `leases.renew_all` afterwards.

    Raises InvariantBroken when the op doesn't fit the tree, except where Hadoop's replay skips
    the op. The effect is EditSkipped then.
    """
    return _APPLIERS[type(op)](namespace, op, now_ms)


def free_next(namespace: Namespace) -> Sequence[Effect]:
    """Frees the next batch of deleted inodes. Large trees are freed in batches, so the caller
    repeats this while `removal.is_waiting` is true."""
    freed = Freed()
    removal.step(namespace, freed)
    return freed.effects(namespace)


def is_settled(namespace: Namespace) -> bool:
    """Returns whether no walk of the tree is paused and no deleted inodes wait to be freed. Edits
    need no bookkeeping for either then."""
    return not namespace.watches and not removal.is_waiting(namespace)


def _skipped(op: EditOp, why: str) -> Sequence[Effect]:
    return (EditSkipped(op.NAME, why),)


def _id(ns: Namespace, row: int) -> InodeId:
    return InodeId(ns.ids[row])


@restated_in("editor::add_inode")
def _inode_id(ns: Namespace, wanted: int) -> int:
    """Returns the id for a new inode. Old logs have 0 instead of an id, and their inodes get the
    next free one."""
    return wanted or ns.last_inode_id + 1


# ---- names


@restated_in("editor::add_file")
def _add(ns: Namespace, op: ops.AddOp, now_ms: int) -> Sequence[Effect]:
    directory, name = place_of(ns, op, op.path)
    if op.erasure_coding_policy_id:
        try:
            ns.retained.ec_policy(op.erasure_coding_policy_id)
        except KeyError:
            raise mismatch(op, "its erasure coding policy is unknown") from None
    old = ns.children.find(directory, name)
    effects: Sequence[Effect] = _NOTHING
    if old >= 0:
        if ns.kinds[old] != FILE:
            raise mismatch(op, f"{op.path} exists and is not a file")
        if not op.overwrite:
            return _reopen_by_add(ns, op, old, now_ms)
        effects = _remove(ns, op, old, plain(ns, op.path), op.mtime)
    history.record_modification(ns, directory)
    status = op.permissions
    mode = status.mode
    stored: tuple[ops.AclEntry, ...] = ()
    if op.acl_entries:
        stored, mode = acl.split(op.acl_entries, mode)
    row = ns.add_inode(
        directory,
        _inode_id(ns, op.inode_id),
        name,
        FILE,
        ns.intern_permission(status.user, status.group, mode),
        (op.mtime, op.atime),
    )
    ns.layout_of[row] = ns.intern_layout(
        FileLayout(op.replication, op.block_size, op.storage_policy_id, op.erasure_coding_policy_id)
    )
    if stored:
        ns.acls[row] = stored
    if op.xattrs:
        ns.xattrs[row] = op.xattrs
    if op.blocks:
        ns.blocks.set(row, op.blocks)
        effects = (*effects, _added(ns, row, op.blocks, True))
    ns.open_file(row, op.client_name, op.client_machine, bool(op.blocks), now_ms)
    ns.totals.add(directory, inodes=1)
    if op.blocks:
        usage.change(ns, row, (0, 0))
    return effects


def _reopen_by_add(ns: Namespace, op: ops.AddOp, row: int, now_ms: int) -> Sequence[Effect]:
    """Reopens a file for an append. Before OP_APPEND existed, Hadoop logged an append as a second
    OP_ADD with the file's blocks."""
    history.record_modification(ns, row)
    if row not in ns.open_files:
        ns.open_file(row, op.client_name, op.client_machine, False, now_ms)
    ns.mtimes[row], ns.atimes[row] = op.mtime, op.atime
    return _update_blocks(ns, op, row, op.blocks, closing=False)


@restated_in("editor::add_directories")
def _mkdir(ns: Namespace, op: ops.MkdirOp, now_ms: int) -> Sequence[Effect]:
    directory, name = place_of(ns, op, op.path)
    if ns.children.find(directory, name) >= 0:
        ns.last_inode_id = InodeId(max(ns.last_inode_id, op.inode_id))
        return _skipped(op, f"{op.path} exists")
    history.record_modification(ns, directory)
    status = op.permissions
    mode = status.mode
    stored: tuple[ops.AclEntry, ...] = ()
    if op.acl_entries:
        stored, mode = acl.split(op.acl_entries, mode)
    row = ns.add_inode(
        directory,
        _inode_id(ns, op.inode_id),
        name,
        DIRECTORY,
        ns.intern_permission(status.user, status.group, mode),
        (op.mtime, 0),
    )
    if stored:
        ns.acls[row] = stored
    if op.xattrs:
        attributes.set_xattrs(ns, row, op.xattrs)
    ns.totals.add(directory, inodes=1)
    return _NOTHING


def _symlink(ns: Namespace, op: ops.SymlinkOp, now_ms: int) -> Sequence[Effect]:
    directory, name = place_of(ns, op, op.path)
    if ns.children.find(directory, name) >= 0:
        raise mismatch(op, f"{op.path} exists")
    history.record_modification(ns, directory)
    status = op.permissions
    row = ns.add_inode(
        directory,
        _inode_id(ns, op.inode_id),
        name,
        SYMLINK,
        ns.intern_permission(status.user, status.group, status.mode),
        (op.mtime, op.atime),
    )
    ns.symlinks[row] = op.value.encode()
    ns.totals.add(directory, inodes=1)
    return _NOTHING


@restated_in("editor::delete")
def _remove(ns: Namespace, op: EditOp, row: int, path: str, mtime_ms: int) -> Sequence[Effect]:
    """Removes the inode and everything below it."""
    directory, freed = ns.parents[row], Freed()
    is_directory = ns.kinds[row] == DIRECTORY
    if is_directory:
        if any(record.snapshots for _, record in history.snapshottable_below(ns, row)):
            raise mismatch(op, f"a directory at or below {path} has snapshots")
        ns.forget_directory(path, row)
    history.record_modification(ns, directory)
    removal.remove(ns, row, freed)
    if is_directory:
        removal.step(ns, freed)
    _touch_directory(ns, directory, mtime_ms)
    return freed.effects(ns)


@restated_in("editor::take_out")
def _removed(block_ids: Sequence[int]) -> Sequence[Effect]:
    return (BlocksRemoved(tuple(BlockId(b) for b in block_ids)),) if block_ids else _NOTHING


@restated_in("editor::touch")
def _touch_directory(ns: Namespace, directory: int, mtime_ms: int) -> None:
    if ns.mtimes[directory] < mtime_ms:
        ns.mtimes[directory] = mtime_ms


@restated_in("editor::delete")
def _delete(ns: Namespace, op: ops.DeleteOp, now_ms: int) -> Sequence[Effect]:
    path = plain(ns, op.path)
    row = ns.lookup(path)
    if row < 0:
        return _skipped(op, f"{path} does not exist")
    if row == ROOT:
        return _skipped(op, "the root can't be deleted")
    return _remove(ns, op, row, path, op.timestamp)


@restated_in("editor::rename")
def _move(
    ns: Namespace, op: EditOp, src: str, dst: str, timestamp: int, overwrite: bool
) -> Sequence[Effect]:
    row = row_at(ns, op, src)
    directory, name = place_of(ns, op, dst)
    if row == ROOT or src == dst or dst.startswith(src + "/"):
        raise mismatch(op, f"{src} can't be renamed to {dst}")
    effects: Sequence[Effect] = _NOTHING
    replaced = ns.children.find(directory, name)
    if replaced >= 0:
        if not overwrite:
            raise mismatch(op, f"{dst} exists")
        if (ns.kinds[row] == DIRECTORY) != (ns.kinds[replaced] == DIRECTORY):
            raise mismatch(op, f"only one of {src} and {dst} is a directory")
        if replaced in ns.children.rows:
            raise mismatch(op, f"{dst} is not empty")
        effects = _remove(ns, op, replaced, dst, timestamp)
    if ns.kinds[row] == DIRECTORY:
        ns.forget_directory(src, row)
    source = ns.parents[row]
    for changing in (source, directory, row):
        history.record_modification(ns, changing)
    history.leave_deleted_row(ns, row)
    use = usage.of_tree(ns, row)
    usage.charge(ns, source, use, -1)
    ns.unlink(row)
    ns.names[row] = name
    ns.link(directory, row)
    usage.charge(ns, directory, use)
    if not ns.snapshots.is_clean:
        effects = (*effects, *free_next(ns))
    _touch_directory(ns, source, timestamp)
    _touch_directory(ns, directory, timestamp)
    return effects


@restated_in("editor::rename")
def _rename_old(ns: Namespace, op: ops.RenameOldOp, now_ms: int) -> Sequence[Effect]:
    src, dst = plain(ns, op.src), plain(ns, op.dst)
    if src == dst:
        return _NOTHING
    target = ns.lookup(dst)
    if target >= 0 and ns.kinds[target] == DIRECTORY:
        # In old logs, `dst` may be the directory to move into instead of the new path.
        dst = f"{dst.rstrip('/')}/{src.rpartition('/')[2]}"
        target = ns.lookup(dst)
    is_free = target < 0 and ns.directory_row(dst.rpartition("/")[0]) >= 0
    if not is_free or ns.lookup(src) <= ROOT or dst.startswith(src + "/"):
        return _skipped(op, f"{src} can't be renamed to {dst}")
    return _move(ns, op, src, dst, op.timestamp, overwrite=False)


def _rename(ns: Namespace, op: ops.RenameOp, now_ms: int) -> Sequence[Effect]:
    overwrite = ops.RENAME_OVERWRITE in op.options
    return _move(ns, op, plain(ns, op.src), plain(ns, op.dst), op.timestamp, overwrite)


# ---- blocks


def _added(ns: Namespace, row: int, blocks: tuple[Block, ...], is_last_open: bool) -> BlocksAdded:
    replication, striping = history.replication(ns, row), attributes.striping(ns, row)
    return BlocksAdded(_id(ns, row), replication, blocks, is_last_open, striping)


@restated_in("editor::grow_file")
def _update_blocks(
    ns: Namespace, op: EditOp, row: int, new: tuple[Block, ...], *, closing: bool
) -> Sequence[Effect]:
    """Replaces a file's list of blocks (FSEditLogLoader.updateBlocks). The new list may drop the
    last block, add blocks at the end, and change lengths and generation stamps."""
    old = ns.blocks.of(row)
    common = min(len(old), len(new))
    if any(old[at].block_id != new[at].block_id for at in range(common)):
        raise mismatch(op, f"block ids differ from {[str(b) for b in old]}")
    if len(old) > len(new) + 1:
        raise mismatch(op, "more than the last block is missing")
    history.record_write(ns, row, is_shared(ns, row, WRITES))
    is_same = old == new
    if is_same and not closing:
        return _NOTHING
    before = usage.held(ns, row)
    inode_id = _id(ns, row)
    effects: list[Effect] = []
    last = len(new) - 1
    for at in range(common):
        complete = closing or at < last
        if old[at] != new[at] or (closing and at == last):
            effects.append(BlockUpdated(inode_id, old[at], new[at], complete))
    if len(old) == common > 0 and (closing or last >= common):
        complete_block(ns, row, new[common - 1])
    if closing and len(old) == len(new) > 0 and new[-1].num_bytes < old[-1].num_bytes:
        effects += _shorten_snapshots(ns, op, row, new[-1].num_bytes)
    if len(new) > common:
        effects.append(_added(ns, row, new[common:], not closing))
    if not is_same:
        released = history.release_blocks(ns, row, common)
        effects.extend(_removed(released))
        if len(old) > common and not released:
            effects.append(BlockGivenUp(old[-1].block_id))
        ns.blocks.set(row, new)
    record = ns.open_files.get(row)
    if record is not None and len(old) != len(new):
        record.last_open = len(new) > len(old)
    if record is not None and record.recovery and record.recovery.truncate_to is not None:
        record.recovery = record.recovery if is_same else PendingRecovery()
    if closing and record is not None:
        ns.close_file(row)
    usage.change(ns, row, before)
    return effects


@restated_in("editor::grow_file")
def _shorten_snapshots(ns: Namespace, op: EditOp, row: int, length: int) -> Sequence[Effect]:
    if not snapshot_losses.shorten_block(ns, row, ns.blocks.of(row)[-1].block_id, length):
        return _NOTHING
    return (SnapshotsChanged(op.NAME, ns.path_of_row(row)),)


@restated_in("replay::grow")
def _close(ns: Namespace, op: ops.CloseOp, now_ms: int) -> Sequence[Effect]:
    row = file_at(ns, op, op.path)
    effects = _update_blocks(ns, op, row, op.blocks, closing=True)
    if is_shared(ns, row, WRITES):
        history.record_modification(ns, row)
    ns.mtimes[row], ns.atimes[row] = op.mtime, op.atime
    return effects


def _update(ns: Namespace, op: ops.UpdateBlocksOp, now_ms: int) -> Sequence[Effect]:
    return _update_blocks(ns, op, file_at(ns, op, op.path), op.blocks, closing=False)


@restated_in("replay::grow")
def _add_block(ns: Namespace, op: ops.AddBlockOp, now_ms: int) -> Sequence[Effect]:
    row = file_at(ns, op, op.path)
    if not 1 <= len(op.blocks) <= 2:
        raise mismatch(op, f"it has {len(op.blocks)} blocks instead of one or two")
    record = ns.open_files.get(row)
    if record is None:
        raise mismatch(op, f"{op.path} is not under construction")
    history.record_write(ns, row, is_shared(ns, row, WRITES))
    before = usage.held(ns, row)
    inode_id = _id(ns, row)
    effects: list[Effect] = []
    last = ns.blocks.last(row)
    if len(op.blocks) == 2:
        penultimate = op.blocks[0]
        if last is None or last.block_id != penultimate.block_id:
            raise mismatch(op, f"the last block is {last}")
        ns.blocks.replace_last(row, penultimate)
        complete_block(ns, row, penultimate)
        effects.append(BlockUpdated(inode_id, last, penultimate, True))
    elif last is not None:
        raise mismatch(op, f"the penultimate block {last} is missing")
    new = op.blocks[-1]
    ns.blocks.append(row, new)
    record.last_open = True
    effects.append(_added(ns, row, (new,), True))
    usage.change(ns, row, before)
    return effects


def _append(ns: Namespace, op: ops.AppendOp, now_ms: int) -> Sequence[Effect]:
    row = file_at(ns, op, op.path)
    if row in ns.open_files:
        return _skipped(op, f"{op.path} is under construction")
    history.record_modification(ns, row)
    before = usage.held(ns, row)
    last = ns.blocks.last(row)
    layout = ns.layouts[ns.layout_of[row]]
    is_continued = not op.new_block and not layout.ec_policy_id
    reopened = last is not None and is_continued and last.num_bytes != layout.block_size
    ns.open_file(row, op.client_name, op.client_machine, reopened, now_ms)
    usage.change(ns, row, before)
    if reopened and last is not None:
        return (BlockReopened(_id(ns, row), last),)
    return _NOTHING


def _truncate(ns: Namespace, op: ops.TruncateOp, now_ms: int) -> Sequence[Effect]:
    row = file_at(ns, op, op.src)
    history.record_modification(ns, row)
    before = usage.held(ns, row)
    old = ns.blocks.of(row)
    kept, length = blocks_up_to(old, op.new_length)
    if length != op.new_length and (op.truncate_block is None or not kept):
        raise mismatch(op, f"{op.new_length} is not on a block boundary of {length} bytes")
    ns.mtimes[row] = op.timestamp
    effects: list[Effect] = []
    if kept < len(old):
        effects.extend(_removed(history.release_blocks(ns, row, kept)))
        ns.blocks.set(row, old[:kept])
    if length != op.new_length and op.truncate_block is not None:
        ns.open_file(row, op.client_name, op.client_machine, True, now_ms)
        ns.gen_stamp = GenStamp(max(ns.gen_stamp, op.truncate_block.gen_stamp))
        effects.extend(_cut(ns, op, row, old[kept - 1], length - op.new_length))
    usage.change(ns, row, before)
    return effects


def _cut(ns: Namespace, op: ops.TruncateOp, row: int, last: Block, less: int) -> Sequence[Effect]:
    """Cuts `less` bytes off the last block, or replaces the block by a shorter copy."""
    assert op.truncate_block is not None
    cut_to = last.num_bytes - less
    in_place = op.truncate_block.block_id == last.block_id
    ns.set_recovery(row, PendingRecovery(cut_to, None if in_place else last))
    if in_place:
        return BlockReopened(_id(ns, row), last, cut_to), *_shorten_snapshots(ns, op, row, cut_to)
    copy = replace(op.truncate_block, num_bytes=cut_to)
    # `is_held` says whether a snapshot has the old block. If none has, the copy is made only so
    # that a pending upgrade can be rolled back.
    is_held = history.snapshot_block_count(ns, row) == ns.blocks.count(row)
    ns.blocks.replace_last(row, copy)
    ns.blocks.total += is_held
    replication = history.replication(ns, row)
    return (BlockCopied(_id(ns, row), replication, copy, last.block_id, is_held),)


def blocks_up_to(blocks: Sequence[Block], length: int) -> tuple[int, int]:
    """Returns how many blocks hold the first `length` bytes, and the total size of those blocks
    (INodeFile.collectBlocksBeyondMax)."""
    count = size = 0
    while count < len(blocks) and size < length:
        size += blocks[count].num_bytes
        count += 1
    return count, size


def _concat(ns: Namespace, op: ops.ConcatDeleteOp, now_ms: int) -> Sequence[Effect]:
    target = file_at(ns, op, op.trg)
    sources = [file_at(ns, op, path) for path in op.srcs]
    directory = ns.parents[target]
    before = usage.held(ns, target)
    moved: list[Block] = []
    freed = Freed()
    if any(ns.parents[row] != directory or row == target for row in sources):
        raise mismatch(op, "a source is the target or not in its directory")
    history.record_modification(ns, target)
    history.record_modification(ns, directory)
    effects: list[Effect] = []
    for row, path in zip(sources, op.srcs, strict=True):
        if snapshot_losses.remove_from_snapshots(ns, row, freed):
            effects.append(SnapshotsChanged(op.NAME, path))
        moved.extend(ns.blocks.of(row))
        usage.charge(ns, directory, usage.of_inode(ns, row), -1)
        ns.unlink(row)
        ns.free_inode(row)
    for block in moved:
        ns.blocks.append(target, block)
    ns.mtimes[target] = op.timestamp
    _touch_directory(ns, directory, op.timestamp)
    usage.change(ns, target, before)
    effects += freed.effects(ns)
    if moved:
        ids = tuple(block.block_id for block in moved)
        effects.append(BlocksMoved(_id(ns, target), ids, history.replication(ns, target)))
    return effects


def _reassign_lease(ns: Namespace, op: ops.ReassignLeaseOp, now_ms: int) -> Sequence[Effect]:
    row = file_at(ns, op, op.path)
    record = ns.open_files.get(row)
    if record is None:
        raise mismatch(op, f"{op.path} is not under construction")
    record.client_name = op.new_holder
    ns.set_recovery(row, record.recovery or PendingRecovery())
    ns.leases.remove(_id(ns, row))
    ns.leases.add(op.new_holder, _id(ns, row), now_ms)
    return _NOTHING


# ---- attributes


def _set_replication(ns: Namespace, op: ops.SetReplicationOp, now_ms: int) -> Sequence[Effect]:
    row = ns.lookup(plain(ns, op.path))
    if row < 0 or ns.kinds[row] != FILE or attributes.ec_policy_id(ns, row):
        return _skipped(op, f"{op.path} is not a replicated file")
    history.record_modification(ns, row)
    before = usage.held(ns, row)
    wanted = history.replication(ns, row)
    _, block_size, policy_id, _ = ns.layouts[ns.layout_of[row]]
    ns.layout_of[row] = ns.intern_layout(FileLayout(op.replication, block_size, policy_id, 0))
    usage.change(ns, row, before)
    if history.replication(ns, row) == wanted:
        return _NOTHING
    return history.replication_changed(ns, row)


def _set_permissions(ns: Namespace, op: ops.SetPermissionsOp, now_ms: int) -> Sequence[Effect]:
    row = row_at(ns, op, op.src)
    history.record_modification(ns, row)
    user, group, _ = ns.permissions[ns.perms[row]]
    ns.set_permission(row, user, group, op.mode & 0o1777)
    return _NOTHING


def _set_owner(ns: Namespace, op: ops.SetOwnerOp, now_ms: int) -> Sequence[Effect]:
    row = row_at(ns, op, op.src)
    history.record_modification(ns, row)
    user, group, mode = ns.permissions[ns.perms[row]]
    ns.set_permission(row, op.username or user, op.groupname or group, mode)
    return _NOTHING


def _times(ns: Namespace, op: ops.TimesOp, now_ms: int) -> Sequence[Effect]:
    set_times(ns, [(row_at(ns, op, op.path), op.mtime, op.atime)])
    return _NOTHING


def set_times(ns: Namespace, changes: Sequence[tuple[int, int, int]]) -> None:
    """Sets the modification and access times of rows. A negative time means no change."""
    newest_ids = newest_of_all(ns, [row for row, _, _ in changes])
    for (row, mtime_ms, atime_ms), newest_id in zip(changes, newest_ids, strict=True):
        if mtime_ms >= 0 or not is_shared(ns, row, ACCESS_TIMES):
            for watch in ns.watches:
                watch[row] = None
            history.record_modification_for(ns, row, newest_id)
        if mtime_ms >= 0:
            ns.mtimes[row] = mtime_ms
        if atime_ms >= 0:
            ns.atimes[row] = atime_ms


def _change_quota(ns: Namespace, row: int, namespace_quota: int, space_quota: int) -> None:
    history.record_modification(ns, row)
    old = attributes.quotas_of(ns, row)
    if namespace_quota == QUOTA_DONT_SET and row != ROOT:
        namespace_quota = old.namespace
    elif row == ROOT and namespace_quota == QUOTA_RESET:
        namespace_quota = QUOTA_DONT_SET
    if space_quota == QUOTA_DONT_SET:
        space_quota = old.space
    attributes.set_quotas(ns, row, Quotas(namespace_quota, space_quota, old.types))


def _set_quota(ns: Namespace, op: ops.SetQuotaOp, now_ms: int) -> Sequence[Effect]:
    _change_quota(ns, directory_at(ns, op, op.src), op.ns_quota, op.ds_quota)
    return _NOTHING


def _set_ns_quota(ns: Namespace, op: ops.SetNSQuotaOp, now_ms: int) -> Sequence[Effect]:
    _change_quota(ns, directory_at(ns, op, op.src), op.ns_quota, QUOTA_DONT_SET)
    return _NOTHING


def _clear_ns_quota(ns: Namespace, op: ops.ClearNSQuotaOp, now_ms: int) -> Sequence[Effect]:
    _change_quota(ns, directory_at(ns, op, op.src), QUOTA_RESET, QUOTA_DONT_SET)
    return _NOTHING


def _set_type_quota(
    ns: Namespace, op: ops.SetQuotaByStorageTypeOp, now_ms: int
) -> Sequence[Effect]:
    row = directory_at(ns, op, op.src)
    history.record_modification(ns, row)
    old = attributes.quotas_of(ns, row)
    types = list(old.types)
    types[op.storage_type] = op.ds_quota
    attributes.set_quotas(ns, row, old._replace(types=tuple(types)))
    return _NOTHING


def _set_storage_policy(ns: Namespace, op: ops.SetStoragePolicyOp, now_ms: int) -> Sequence[Effect]:
    row = row_at(ns, op, op.path)
    history.record_modification(ns, row)
    if ns.kinds[row] == FILE:
        usage.charge(ns, ns.parents[row], usage.of_inode(ns, row), -1)
        layout = ns.layouts[ns.layout_of[row]]
        ns.layout_of[row] = ns.intern_layout(layout._replace(storage_policy_id=op.policy_id))
        usage.charge(ns, ns.parents[row], usage.of_inode(ns, row))
    else:
        _set_xattrs(ns, row, with_policy(ns.xattrs.get(row, ()), op.policy_id))
    return _NOTHING


def _set_xattrs(ns: Namespace, row: int, xattrs: tuple[ops.XAttr, ...]) -> None:
    """Sets the xattrs and corrects the usage. A directory's storage policy is an xattr, so the
    usage below it may move to another storage type."""
    if policy_of_xattrs(xattrs) == ns.directory_policies.get(row, 0):
        attributes.set_xattrs(ns, row, xattrs)
        return
    before = usage.of_tree(ns, row)
    attributes.set_xattrs(ns, row, xattrs)
    more = usage.add(usage.of_tree(ns, row), before, -1)
    if more.decided:
        usage.charge(ns, ns.parents[row], more)


def _set_acl(ns: Namespace, op: ops.SetAclOp, now_ms: int) -> Sequence[Effect]:
    row = row_at(ns, op, op.src)
    history.record_modification(ns, row)
    user, group, mode = ns.permissions[ns.perms[row]]
    if op.entries:
        stored, mode = acl.split(op.entries, mode)
    else:
        stored, mode = (), acl.removed(ns.acls.get(row, ()), mode)
    if stored:
        ns.acls[row] = stored
        ns.stored_names.add(names_in_acl(stored))
    else:
        ns.acls.discard(row)
    ns.set_permission(row, user, group, mode)
    return _NOTHING


def _same_xattr(first: ops.XAttr, second: ops.XAttr) -> bool:
    return first.namespace == second.namespace and first.name == second.name


def _finish_block(ns: Namespace, block_id: BlockId, recovered: Block | None) -> Sequence[Effect]:
    """Applies the recovery of a block whose file was deleted but is kept by a snapshot. A standby
    may still be freeing the deleted tree in batches, so it first frees up to that file."""
    effects: list[Effect] = []
    while block_id not in ns.snapshots.unfinished_blocks and ns.detached:
        effects += free_next(ns)
    return (*effects, *unfinished_blocks.finish(ns, block_id, recovered))


def _set_xattr(ns: Namespace, op: ops.SetXAttrOp, now_ms: int) -> Sequence[Effect]:
    if (result := unfinished_blocks.result_in(op.xattrs)) is not None:
        return _finish_block(ns, *result)
    row = row_at(ns, op, op.src)
    history.record_modification(ns, row)
    kept = [
        old for old in ns.xattrs.get(row, ()) if not any(_same_xattr(old, new) for new in op.xattrs)
    ]
    _set_xattrs(ns, row, (*op.xattrs, *kept))
    return _NOTHING


def _remove_xattr(ns: Namespace, op: ops.RemoveXAttrOp, now_ms: int) -> Sequence[Effect]:
    row = row_at(ns, op, op.src)
    history.record_modification(ns, row)
    kept = [
        old for old in ns.xattrs.get(row, ()) if not any(_same_xattr(old, new) for new in op.xattrs)
    ]
    _set_xattrs(ns, row, tuple(kept))
    return _NOTHING


# ---- counters


def _gen_stamp_v1(ns: Namespace, op: ops.SetGenstampV1Op, now_ms: int) -> Sequence[Effect]:
    ns.gen_stamp_v1 = GenStamp(op.gen_stamp_v1)
    return _NOTHING


def _gen_stamp_v2(ns: Namespace, op: ops.SetGenstampV2Op, now_ms: int) -> Sequence[Effect]:
    ns.gen_stamp = GenStamp(op.gen_stamp_v2)
    return _NOTHING


@restated_in("replay::apply")
def _allocate_block_id(ns: Namespace, op: ops.AllocateBlockIdOp, now_ms: int) -> Sequence[Effect]:
    if op.block_id < 0:
        ns.last_striped_block_id = BlockId(op.block_id)
    else:
        ns.last_block_id = BlockId(op.block_id)
    return _NOTHING


def _segment_mark(ns: Namespace, op: EditOp, now_ms: int) -> Sequence[Effect]:
    return _NOTHING


def _retain(ns: Namespace, op: EditOp, now_ms: int) -> Sequence[Effect]:
    ns.retained.apply(op)
    return _NOTHING


# ---- snapshots


def _snapshottable(ns: Namespace, op: EditOp, path: str) -> tuple[int, SnapshottableDirectory]:
    row = directory_at(ns, op, path)
    record = ns.snapshots.directories.get(row)
    if record is None:
        raise mismatch(op, f"{path} is not snapshottable")
    return row, record


def _allow_snapshot(ns: Namespace, op: ops.AllowSnapshotOp, now_ms: int) -> Sequence[Effect]:
    row = directory_at(ns, op, op.snapshot_root)
    record = ns.snapshots.directories.setdefault(row, SnapshottableDirectory(QUOTA_MAX))
    record.quota = QUOTA_MAX
    return _NOTHING


def _disallow_snapshot(ns: Namespace, op: ops.DisallowSnapshotOp, now_ms: int) -> Sequence[Effect]:
    row = directory_at(ns, op, op.snapshot_root)
    record = ns.snapshots.directories.get(row)
    if record is None:
        return _NOTHING
    if record.snapshots:
        raise mismatch(op, f"{op.snapshot_root} has snapshots")
    if row == ROOT:
        record.quota = 0
    else:
        del ns.snapshots.directories[row]
    return _NOTHING


def _create_snapshot(ns: Namespace, op: ops.CreateSnapshotOp, now_ms: int) -> Sequence[Effect]:
    row, record = _snapshottable(ns, op, op.snapshot_root)
    history.record_modification(ns, row)  # Another directory's snapshot may contain this one.
    if begins_sharing_writes(ns):
        for file in filter(ns.is_current, sorted(ns.open_files)):
            history.record_modification(ns, file)
    history.create_snapshot(ns, row, record, op.snapshot_name, op.mtime)
    if captures_open_files(ns):
        history.capture_open_files(ns, row)
    # A file that is being truncated is copied into the snapshot now, with its final length. If the
    # snapshot shared the file's state, its file would shrink when the recovery ends.
    for file in filter(ns.is_current, sorted(ns.recovering)):
        if (recovery := ns.open_files[file].recovery) and recovery.truncate_to is not None:
            history.record_write(ns, file, is_shared(ns, file, WRITES))
    _touch_directory(ns, row, op.mtime)
    return _NOTHING


_DELETED_IN_ORDER = re.compile(r"#\d+$")
"""The suffix of a deleted snapshot's name (Snapshot.generateDeletedSnapshotName). With
dfs.namenode.snapshot.deletion.ordered, Hadoop only renames a deleted snapshot while older snapshots
exist, and later logs a second deletion under the new name. hdfsd removes the snapshot at the first
deletion and ignores the second."""


def _delete_snapshot(ns: Namespace, op: ops.DeleteSnapshotOp, now_ms: int) -> Sequence[Effect]:
    row, record = _snapshottable(ns, op, op.snapshot_root)
    snapshot = record.named(op.snapshot_name)
    if snapshot is None:
        if _DELETED_IN_ORDER.search(op.snapshot_name):
            return _NOTHING
        return _skipped(op, f"{op.snapshot_root} has no snapshot {op.snapshot_name}")
    history.record_modification(ns, row)
    history.delete_snapshot(ns, record, snapshot)
    _touch_directory(ns, row, op.mtime)
    return free_next(ns)


def _rename_snapshot(ns: Namespace, op: ops.RenameSnapshotOp, now_ms: int) -> Sequence[Effect]:
    row, record = _snapshottable(ns, op, op.snapshot_root)
    snapshot = record.named(op.snapshot_old_name)
    if snapshot is None:
        raise mismatch(op, f"it has no snapshot {op.snapshot_old_name}")
    if op.snapshot_new_name != op.snapshot_old_name:
        record.rename(snapshot, op.snapshot_new_name)
        # Only the snapshot's version of the directory gets the new time, not the directory itself.
        ns.mtimes[ns.snapshots.version_at(row, snapshot.snapshot_id)] = op.mtime
    return _NOTHING


_Applier = Callable[[Namespace, Any, int], Sequence[Effect]]
_APPLIERS: dict[type[EditOp], _Applier] = {
    ops.AddOp: _add,
    ops.RenameOldOp: _rename_old,
    ops.DeleteOp: _delete,
    ops.MkdirOp: _mkdir,
    ops.SetReplicationOp: _set_replication,
    ops.SetPermissionsOp: _set_permissions,
    ops.SetOwnerOp: _set_owner,
    ops.CloseOp: _close,
    ops.SetGenstampV1Op: _gen_stamp_v1,
    ops.SetNSQuotaOp: _set_ns_quota,
    ops.ClearNSQuotaOp: _clear_ns_quota,
    ops.TimesOp: _times,
    ops.SetQuotaOp: _set_quota,
    ops.RenameOp: _rename,
    ops.ConcatDeleteOp: _concat,
    ops.SymlinkOp: _symlink,
    ops.ReassignLeaseOp: _reassign_lease,
    ops.EndLogSegmentOp: _segment_mark,
    ops.StartLogSegmentOp: _segment_mark,
    ops.UpdateBlocksOp: _update,
    ops.CreateSnapshotOp: _create_snapshot,
    ops.DeleteSnapshotOp: _delete_snapshot,
    ops.RenameSnapshotOp: _rename_snapshot,
    ops.AllowSnapshotOp: _allow_snapshot,
    ops.DisallowSnapshotOp: _disallow_snapshot,
    ops.SetGenstampV2Op: _gen_stamp_v2,
    ops.AllocateBlockIdOp: _allocate_block_id,
    ops.AddBlockOp: _add_block,
    ops.SetAclOp: _set_acl,
    ops.SetXAttrOp: _set_xattr,
    ops.RemoveXAttrOp: _remove_xattr,
    ops.SetStoragePolicyOp: _set_storage_policy,
    ops.TruncateOp: _truncate,
    ops.AppendOp: _append,
    ops.SetQuotaByStorageTypeOp: _set_type_quota,
    ops.GetDelegationTokenOp: _retain,
    ops.RenewDelegationTokenOp: _retain,
    ops.CancelDelegationTokenOp: _retain,
    ops.UpdateMasterKeyOp: _retain,
    ops.AddCacheDirectiveInfoOp: _retain,
    ops.RemoveCacheDirectiveInfoOp: _retain,
    ops.ModifyCacheDirectiveInfoOp: _retain,
    ops.AddCachePoolOp: _retain,
    ops.ModifyCachePoolOp: _retain,
    ops.RemoveCachePoolOp: _retain,
    ops.RollingUpgradeStartOp: _retain,
    ops.RollingUpgradeFinalizeOp: _retain,
    ops.AddErasureCodingPolicyOp: _retain,
    ops.EnableErasureCodingPolicyOp: _retain,
    ops.DisableErasureCodingPolicyOp: _retain,
    ops.RemoveErasureCodingPolicyOp: _retain,
}
"""The function that applies each op class. A unit test checks that none is missing."""
