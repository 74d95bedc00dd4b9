"""Core. Rows that only snapshots use: copies of inodes, and the rows of deleted inodes."""

from __future__ import annotations

from dataclasses import replace

from hdfsd.base.containers.name_column import copy_names
from hdfsd.base.ids import InodeId
from hdfsd.base.twins import restated_in
from hdfsd.namenode.namespace.state.attributes import quotas_of
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, NO_QUOTAS
from hdfsd.namenode.namespace.state.tables.pending_recovery import PendingRecovery, UnfinishedBlock
from hdfsd.namenode.namespace.state.tree import Namespace


@restated_in("namenode.namespace.state.batch_freeing._move_to_copies")
def copy_inode(ns: Namespace, row: int) -> int:
    """Copies all that an inode has now, including its list of children."""
    copy = copy_identity(ns, row)
    kind = ns.kinds[row]
    if kind == FILE:
        ns.layout_of[copy] = ns.layout_of[row]
        ns.blocks.copy(row, copy)
        if row in ns.open_files:
            _limit_last_block(ns, row, copy)
    elif kind == DIRECTORY:
        ns.children.copy(row, copy)
        if versions := ns.snapshots.versions.get(row):
            ns.children.share_if_equal(copy, versions[-1][1])
        if row in ns.directory_policies:
            ns.directory_policies[copy] = ns.directory_policies[row]
        if row in ns.directory_ec_policies:
            ns.directory_ec_policies[copy] = ns.directory_ec_policies[row]
        if row in ns.zones:
            ns.zones[copy] = ns.zones[row]
        if (quotas := quotas_of(ns, row)) != NO_QUOTAS:
            ns.snapshots.copied_quotas[copy] = quotas
    else:
        ns.symlinks[copy] = ns.symlinks[row]
    ns.acls.copy_row(row, copy)
    ns.xattrs.copy_row(row, copy)
    return copy


def _limit_last_block(ns: Namespace, row: int, copy: int) -> None:
    """Leaves the copy of an open file only the bytes that its last block is sure to keep."""
    last, recovery = ns.blocks.last(row), ns.open_files[row].recovery
    if last is None:
        return
    if not last.num_bytes:
        # The snapshot has no byte of this block, so it need not keep it when the file drops it.
        ns.blocks.set(copy, ns.blocks.of(row)[:-1])
        ns.blocks.total += 1
    elif recovery is not None and recovery.truncate_to is not None:
        ns.blocks.replace_last(copy, replace(last, num_bytes=recovery.truncate_to))


def copy_identity(ns: Namespace, row: int) -> int:
    """Creates a row with another row's id, name, kind and parent; it can't be found by its id."""
    copy = ns.new_row(
        ns.ids[row], b"", ns.kinds[row], ns.perms[row], ns.mtimes[row], ns.atimes[row]
    )
    copy_names(ns.names, (row,), (copy,))
    ns.extra_rows += 1
    ns.parents[copy] = ns.parents[row]
    return copy


def free(ns: Namespace, row: int) -> None:
    """Frees a copy."""
    ns.clear_row(row)
    ns.extra_rows -= 1
    ns.free_row(row)


def note_unfinished_block(ns: Namespace, row: int) -> None:
    """Records the last block of a file if it is being written. Call this before the deletion of a
    file whose snapshots have that block."""
    record, last = ns.open_files.get(row), ns.blocks.last(row)
    # A recovery also restamps a last block that is committed, but has no reported replica yet.
    if record is not None and (record.last_open or record.recovery) and last is not None:
        ns.snapshots.unfinished_blocks[last.block_id] = UnfinishedBlock(
            InodeId(ns.ids[row]), last, record.recovery or PendingRecovery()
        )


@restated_in("namenode.namespace.state.batch_freeing._empty")
def empty(ns: Namespace, row: int) -> None:
    """Turns an unlinked inode that snapshots contain into a deleted row without attributes."""
    ns.clear_row(row)
    if ns.kinds[row] == FILE:
        ns.blocks.clear(row)
    ns.index.remove(ns.ids[row])
