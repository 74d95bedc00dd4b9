"""Core. Gives snapshots the final length of a block that was being written when they copied it.

Writers do not tell the NameNode of each sync. If an open file is renamed, deleted or otherwise
changed, its snapshot copy therefore lacks bytes that were synced before the snapshot, and Hadoop
leaves it at that. Here the copy gets a hidden xattr with the block's id, which images keep, and
grows when the block is complete. Until then, readers of the snapshot ask the DataNodes for the
block's length. A copy's own list of blocks omits a block whose known length is 0.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import takewhile

from hdfsd.base.ids import Block, BlockId
from hdfsd.journal.editlog.ops import XATTR_SYSTEM, XAttr
from hdfsd.namenode.namespace.state import attributes, usage
from hdfsd.namenode.namespace.state.snapshot_sharing import has_stored_sharing
from hdfsd.namenode.namespace.state.tree import Namespace

XATTR_NAME = "hdfsd.snapshot.growing"


def mark(ns: Namespace, row: int, copy: int) -> None:
    """Marks the new copy of an open file whose last block is being written. Call this before the
    copy becomes a version."""
    if (last := _written_block(ns, row)) is not None and has_stored_sharing(ns, row):
        ns.xattrs[copy] = (*ns.xattrs.get(copy, ()), _mark_of(last.block_id))


def growing_block(ns: Namespace, state: int) -> Block | None:
    """Returns the block that is being written and that a file in a snapshot will end with. `state`
    is the file's copy, or its own row if the snapshot shares that."""
    row, own = ns.newest_row(ns.ids[state]), ns.blocks.last(state)
    is_of_deleted_file = own is not None and own.block_id in ns.snapshots.unfinished_blocks
    if (last := own if is_of_deleted_file else _written_block(ns, row)) is None:
        return None
    is_awaited = has_stored_sharing(ns, row) if state == row else _awaits(ns, state, last.block_id)
    return last if is_awaited else None


def _written_block(ns: Namespace, row: int) -> Block | None:
    """Returns the block that a writer extends. Striped files are left out, because they can't be
    flushed."""
    if (record := ns.open_files.get(row)) is None or not record.last_open:
        return None
    is_truncated = record.recovery is not None and record.recovery.truncate_to is not None
    return None if is_truncated or attributes.ec_policy_id(ns, row) else ns.blocks.last(row)


def visible_xattrs(ns: Namespace, state: int) -> tuple[XAttr, ...]:
    xattrs = ns.xattrs.get(state, ())
    return tuple(one for one in xattrs if (one.namespace, one.name) != (XATTR_SYSTEM, XATTR_NAME))


def keep_last_block(ns: Namespace, row: int) -> None:
    """Lets the newest copies hold the block that they wait for, so that it is recovered. Call this
    before an open file is deleted."""
    if (last := ns.blocks.last(row)) is not None and not last.num_bytes:
        for copy in takewhile(lambda one: _awaits(ns, one, last.block_id), _copies(ns, row)):
            _end_with(ns, copy, last.block_id, [last])


def complete_block(ns: Namespace, row: int, block: Block) -> None:
    """Passes a block that is no longer being written to the marked copies of its file. Copies keep
    no empty block. The caller charges the usage of `row` itself."""
    snapshots = ns.snapshots
    if row not in snapshots.versions and row not in snapshots.renamed_from:
        return
    for copy in [one for one in _copies(ns, row) if _awaits(ns, one, block.block_id)]:
        with usage.recounting(ns, [one for one in snapshots.all_rows(row) if one != row]):
            _end_with(ns, copy, block.block_id, [block] if block.num_bytes else [])
            if block.block_id in snapshots.grown_blocks:
                snapshots.grown_blocks[block.block_id] = block
        if others := visible_xattrs(ns, copy):
            ns.xattrs[copy] = others
        else:
            ns.xattrs.discard(copy)


def _mark_of(block_id: BlockId) -> XAttr:
    return XAttr(XATTR_SYSTEM, XATTR_NAME, b"%d" % block_id)


def _awaits(ns: Namespace, copy: int, block_id: BlockId) -> bool:
    return _mark_of(block_id) in ns.xattrs.get(copy, ())


def _copies(ns: Namespace, row: int) -> Iterator[int]:
    """Yields the snapshot copies of a file, newest first."""
    for member in ns.snapshots.all_rows(row):
        for _, copy in reversed(ns.snapshots.versions.get(member, ())):
            yield copy


def _end_with(ns: Namespace, copy: int, block_id: BlockId, end: Sequence[Block]) -> None:
    """Puts `end` in the place of a copy's last block with this id, or behind its other blocks."""
    total = ns.blocks.total  # The total counts each block once, however many copies have it.
    ns.blocks.set(copy, [*(one for one in ns.blocks.of(copy) if one.block_id != block_id), *end])
    ns.blocks.total = total
