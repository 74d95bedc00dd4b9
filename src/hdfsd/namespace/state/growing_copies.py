"""Core. Gives snapshots the final length of a block that was being written when they copied it.

Writers do not tell the NameNode of each sync. If an open file is renamed, deleted or otherwise
changed, its snapshot copy therefore lacks bytes that were synced before the snapshot, and Hadoop
leaves it at that. Here the copy gets a hidden xattr with the block's id, which images keep, and
grows when the block is complete. As long as no byte of the block is known, the copy lacks it.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import takewhile

from hdfsd.base.ids import Block, BlockId
from hdfsd.editlog.ops import XATTR_SYSTEM, XAttr
from hdfsd.namespace.state import attributes, usage
from hdfsd.namespace.state.snapshot_sharing import has_stored_sharing
from hdfsd.namespace.state.tree import Namespace

XATTR_NAME = "hdfsd.snapshot.growing"


def mark(ns: Namespace, row: int, copy: int) -> None:
    """Marks the new copy of an open file whose last block is being written. Call this before the
    copy becomes a version. Striped files are left out, because they can't be flushed."""
    record, last = ns.open_files[row], ns.blocks.last(row)
    is_truncated = record.recovery is not None and record.recovery.truncate_to is not None
    if last is None or not record.last_open or is_truncated or attributes.ec_policy_id(ns, row):
        return
    if has_stored_sharing(ns, row):
        ns.xattrs[copy] = (*ns.xattrs.get(copy, ()), _mark_of(last.block_id))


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
