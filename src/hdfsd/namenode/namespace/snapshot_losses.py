"""Core. Updates snapshots when an edit removes bytes that they contain.

After renames, Hadoop may overlook that a snapshot contains a file. It then concatenates the file,
or truncates its block in place. hdfsd logs no such edits, but it has to replay them. A recovery
may also end with a block that is shorter than a snapshot says: a power cut loses bytes that were
only flushed, and Hadoop's images do not record an unfinished truncation.
"""

from __future__ import annotations

from dataclasses import replace

from hdfsd.base.ids import BlockId
from hdfsd.namenode.namespace.state import snapshot_history as history
from hdfsd.namenode.namespace.state import usage
from hdfsd.namenode.namespace.state.containing_snapshots import newest_snapshot
from hdfsd.namenode.namespace.state.snapshot_history import Freed
from hdfsd.namenode.namespace.state.tables.snapshot import NO_SNAPSHOT
from hdfsd.namenode.namespace.state.tree import Namespace


def remove_from_snapshots(ns: Namespace, row: int, freed: Freed) -> bool:
    """Takes a file out of all snapshots, before its blocks move to another file. Returns whether
    a snapshot had it. Call `record_modification` on its directory first."""
    snapshots = ns.snapshots
    history.release_deleted_versions(ns, row, freed)
    if newest_snapshot(ns, row) == NO_SNAPSHOT and row not in snapshots.renamed_from:
        return False
    for member in snapshots.all_rows(row):
        name = ns.names[member]
        for holder in snapshots.all_rows(ns.parents[member]):
            for _, copy in snapshots.versions.get(holder, ()):
                if ns.children.find(copy, name) == member:
                    # Copies may share a list, so this one gets a list of its own.
                    ns.children.copy(copy, copy)
                    ns.children.remove(copy, member)
        for snapshot_id, _ in snapshots.versions.get(member, ()):
            snapshots.rows_by_snapshot[snapshot_id].remove(member)
            history.release_version(ns, member, snapshot_id, freed)
    return True


def shorten_block(ns: Namespace, row: int, block_id: BlockId, length: int) -> bool:
    """Limits the length of a file's block in its snapshots, so that they promise no bytes that the
    DataNodes lack. Returns whether a snapshot had more. The caller charges the usage of `row`
    itself."""
    snapshots, is_shortened = ns.snapshots, False
    for member in snapshots.all_rows(row):
        before = usage.held(ns, member)
        for snapshot_id, copy in snapshots.versions.get(member, ()):
            blocks = ns.blocks.of(copy)
            shortened = tuple(
                replace(one, num_bytes=length)
                if one.block_id == block_id and one.num_bytes > length
                else one
                for one in blocks
            )
            if shortened != blocks:
                ns.blocks.set(copy, shortened)
                is_shortened |= snapshot_id not in snapshots.deleted_snapshots
        if member != row:
            usage.change(ns, member, before)
    return is_shortened
