"""Core. Checks that deferred deletions end, and that they free all they should and no more (S2).

The check finds the inodes and blocks that must stay by walking the tree and each snapshot, so it
relies on none of the bookkeeping of deletions.
"""

from __future__ import annotations

from collections.abc import Iterator

from hdfsd.namenode.image import saved_snapshots
from hdfsd.namenode.namespace.state import removal
from hdfsd.namenode.namespace.state.tables.inode import FILE, ROOT
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.state.state import NameNodeState


def unfinished_deletion(state: NameNodeState) -> str:
    """Describes the first inode or block that a NameNode keeps in vain or lacks, or returns ""."""
    ns, blocks = state.namespace, state.blocks.blocks
    if removal.is_waiting(ns) or state.blocks.edits.unowned:
        return "S2: deleted inodes or blocks still wait to be freed"
    files = [row for row in _visible_rows(ns) if ns.kinds[row] == FILE]
    stored = {ns.ids[row] for row in saved_snapshots.all_rows(ns) if ns.kinds[row] == FILE}
    if leaked := stored - {ns.ids[row] for row in files}:
        return f"S2: inode {min(leaked)} is kept, but is in neither the tree nor a snapshot"
    needed = {block.block_id for row in files for block in ns.blocks.of(row)}
    known = {blocks.block_id(row) for row in blocks.rows()}
    if lost := needed - known:
        return f"S1: a file has blk_{min(lost)}, which the block map lacks"
    if unused := known - needed:
        return f"S2: blk_{min(unused)} is kept, but no file has it"
    return ""


def _visible_rows(ns: Namespace) -> Iterator[int]:
    yield from ns.subtree(ROOT)
    for directory, record in ns.snapshots.snapshottable():
        for snapshot in record.snapshots:
            yield from (copy for _, copy in tree_at(ns, directory, snapshot.snapshot_id))


def tree_at(ns: Namespace, row: int, snapshot_id: int) -> Iterator[tuple[int, int]]:
    """Yields (row, snapshot copy) for the row and everything below it, in a snapshot that contains
    it."""
    stack = [row]
    while stack:
        row = stack.pop()
        copy = ns.snapshots.version_at(row, snapshot_id)
        yield row, copy
        stack.extend(ns.children.rows.get(copy) or ())
