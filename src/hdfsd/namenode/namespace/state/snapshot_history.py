"""Core. Preserves the state of inodes in snapshots while `apply` changes them (see `snapshot`).

Call `record_modification` before an inode changes, `record_modification` and then
`leave_deleted_row` before it is renamed, and `delete_inode` when it is removed. A deleted
snapshot disappears at once. Inodes that only it contained are unreachable from then on, so they are
freed row by row, in any order and between other changes (`release_version`; S1, S2).
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Collection, Iterator, Sequence
from itertools import pairwise
from typing import cast

from hdfsd.base.ids import Block, BlockId, InodeId
from hdfsd.base.twins import restated_in
from hdfsd.namenode.namespace.state import growing_copies, snapshot_copies, usage
from hdfsd.namenode.namespace.state.containing_snapshots import (
    has_child,
    is_in_snapshot,
    newest_snapshot,
)
from hdfsd.namenode.namespace.state.effects import BlocksRemoved, Effect, ReplicationChanged
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, NO_ROW
from hdfsd.namenode.namespace.state.tables.snapshot import (
    NO_SNAPSHOT,
    Snapshot,
    SnapshottableDirectory,
    is_unused,
    needs_version,
)
from hdfsd.namenode.namespace.state.tree import Namespace


class Freed:
    """Collects effects for the block map while inodes, or snapshot states of them, are freed."""

    __slots__ = ("_wanted", "blocks")

    def __init__(self) -> None:
        self.blocks: list[int] = []
        """Ids of the freed blocks."""
        self._wanted: dict[int, int] = {}
        """The expected replicas of each file's blocks before the change, by inode id."""

    def note(self, ns: Namespace, row: int) -> None:
        """Remembers a file's replication. Call this before an inode or one of its snapshot states
        is freed."""
        has_versions = row in ns.snapshots.versions or row in ns.snapshots.renamed_from
        if has_versions and ns.kinds[row] == FILE:
            self._wanted.setdefault(ns.ids[row], replication(ns, row))

    def effects(self, ns: Namespace) -> Sequence[Effect]:
        found: list[Effect] = []
        if self.blocks:
            found.append(BlocksRemoved(tuple(cast("list[BlockId]", self.blocks))))
        for inode_id, wanted in self._wanted.items():
            row = ns.newest_row(inode_id)
            if row != NO_ROW and replication(ns, row) != wanted:
                found.extend(replication_changed(ns, row))
        return found


# ---- queries


def may_be_in_snapshot(ns: Namespace, row: int) -> bool:
    """Returns whether a snapshot may contain the row or anything below it. No directory below the
    row may have snapshots of its own."""
    snapshots = ns.snapshots
    # After any rename out of a snapshot the answer is yes: the renamed row may be anywhere.
    return snapshots.count > 0 and (
        bool(snapshots.renamed_from) or newest_snapshot(ns, row) != NO_SNAPSHOT
    )


def snapshottable_below(ns: Namespace, row: int) -> Iterator[tuple[int, SnapshottableDirectory]]:
    """Yields the snapshottable directories at or below the row (the root only when snapshots are
    allowed)."""
    if ns.kinds[row] != DIRECTORY:
        return
    directories = ns.snapshots.directories
    if len(directories) == 1 and ns.parents[row] != NO_ROW:
        return  # The only entry is that of the root.
    for directory in _at_or_below(ns, row, directories):
        if directories[directory].quota:
            yield directory, directories[directory]


def _at_or_below(ns: Namespace, directory: int, rows: Collection[int]) -> list[int]:
    """Returns those of `rows` that are in a directory's tree, by ascending inode id. It walks the
    tree if that is smaller than `rows`."""
    if directory not in ns.children.rows:
        return [directory] if directory in rows and ns.is_current(directory) else []
    if len(rows) > ns.sizes.few_searched_rows and usage.below(ns, directory).inodes < len(rows):
        found = filter(rows.__contains__, ns.subtree(directory))
    else:
        found = filter(ns.is_current, filter(ns.search_for((directory,)).covers, rows))
    return sorted(found, key=ns.ids.__getitem__)


def replication(ns: Namespace, row: int) -> int:
    """Returns the expected replicas of a file's blocks: the highest number that the file or a
    snapshot of it requires (INodeFile.getPreferredBlockReplication)."""
    if row not in ns.snapshots.versions and row not in ns.snapshots.renamed_from:
        return ns.layouts[ns.layout_of[row]].replication
    members = ns.snapshots.all_rows(row)
    rows = [copy for member in members for _, copy in ns.snapshots.versions.get(member, ())]
    if not ns.is_deleted(members[0]):
        rows.append(members[0])
    return max(ns.layouts[ns.layout_of[found]].replication for found in rows)


def replication_changed(ns: Namespace, row: int) -> Sequence[Effect]:
    blocks = all_blocks(ns, row)
    if not blocks:
        return ()
    return (ReplicationChanged(InodeId(ns.ids[row]), blocks, replication(ns, row)),)


def all_blocks(ns: Namespace, row: int) -> tuple[BlockId, ...]:
    """Returns the ids of the blocks of a file, including those that only its snapshots have."""
    present = map(BlockId, ns.blocks.tail(ns.snapshots.all_rows(row)[0], 0)[0])
    return tuple(dict.fromkeys([*present, *snapshot_blocks(ns, row)]))


def snapshot_blocks(ns: Namespace, row: int) -> dict[BlockId, Block]:
    """Returns the blocks of a file that snapshots hold at any of its places, by id. A block that
    grew after a snapshot has the length and generation stamp that DataNodes have. If the current
    file has the block too, its own entry is the valid one."""
    grown = ns.snapshots.grown_blocks
    return {
        block.block_id: grown.get(block.block_id, block)
        for member in reversed(ns.snapshots.all_rows(row))
        for _, copy in ns.snapshots.versions.get(member, ())
        for block in ns.blocks.of(copy)
    }


def is_block_in_snapshot(ns: Namespace, row: int, index: int) -> bool:
    """Returns whether a snapshot contains a block of a file."""
    snapshots = ns.snapshots
    if not snapshots.count:
        return False
    if needs_version(newest_snapshot(ns, row), snapshots.last_recorded(row)):
        return True  # The snapshot contains the current state of the file.
    return snapshot_block_count(ns, row) > index


# ---- before a change


def record_modification(ns: Namespace, row: int) -> None:
    """Saves the current state of a row if a snapshot contains it and has no version of it yet."""
    for watch in ns.watches:
        watch[row] = None
    if ns.snapshots.count and ns.ids[row] <= ns.snapshots.last_inode_id:
        record_modification_for(ns, row, newest_snapshot(ns, row))


def record_write(ns: Namespace, row: int, is_shared: bool) -> None:
    """Works like `record_modification`, before a writer changes the blocks of its file. If writes
    are shared (snapshot_sharing), the newest snapshot goes on sharing the file's state."""
    if is_shared and row in ns.open_files:
        for watch in ns.watches:
            watch[row] = None
        _record_grown_blocks(ns, row)
    else:
        record_modification(ns, row)


@restated_in("namenode.namespace.state.batch_freeing._add_last_versions")
def record_modification_for(ns: Namespace, row: int, newest_id: int) -> None:
    """Works like `record_modification`, when the newest snapshot that contains the row is known."""
    # The new copy of a closed file has the present blocks, so it need not be compared with them.
    is_open = row in ns.open_files
    if ns.kinds[row] == FILE and not is_open:
        _record_grown_blocks(ns, row)
    if newest_id != NO_SNAPSHOT and needs_version(newest_id, ns.snapshots.last_recorded(row)):
        add_version(ns, row, newest_id, _new_copy(ns, row))
    if is_open:
        _record_grown_blocks(ns, row)


def _new_copy(ns: Namespace, row: int) -> int:
    copy = snapshot_copies.copy_inode(ns, row)
    if row in ns.open_files:
        growing_copies.mark(ns, row, copy)
    return copy


def _record_grown_blocks(ns: Namespace, row: int) -> None:
    """Saves the current length and generation stamp of blocks that grew after a snapshot. The
    snapshot has the length of that time, so the current values would be lost when the file drops
    the block."""
    snapshots = ns.snapshots
    if row not in snapshots.versions.rows and row not in snapshots.renamed_from:
        return
    for copy in _copies(ns, row):
        shared = ns.blocks.common(row, copy)
        if shared:
            # The earlier blocks have not changed, because only a file's last block can grow.
            now = ns.blocks.at(row, shared - 1)
            if now != ns.blocks.at(copy, shared - 1):
                snapshots.grown_blocks[now.block_id] = now


def _copies(ns: Namespace, row: int) -> Iterator[int]:
    """Yields the snapshot states of an inode, from all rows of that inode."""
    for member in ns.snapshots.all_rows(row):
        for _, copy in ns.snapshots.versions.get(member, ()):
            yield copy


def add_version(ns: Namespace, row: int, snapshot_id: int, copy: int) -> None:
    """Adds a version, the newest one of the row."""
    snapshots = ns.snapshots
    snapshots.versions.append(row, (snapshot_id, copy))
    snapshots.index_version(row, snapshot_id)


def snapshot_block_count(ns: Namespace, row: int) -> int:
    """Returns the number of blocks, from the start of a file, that its snapshots also have."""
    return max((ns.blocks.common(row, copy) for copy in _copies(ns, row)), default=0)


def is_last_block_followed(ns: Namespace, row: int) -> bool:
    """Returns whether a snapshot has a file's last block with further blocks behind it."""
    count = ns.blocks.count(row)
    return any(
        ns.blocks.common(row, copy) == count < ns.blocks.count(copy) for copy in _copies(ns, row)
    )


def release_blocks(ns: Namespace, row: int, kept: int) -> list[int]:
    """Returns the ids of the dropped blocks that no snapshot holds. Call this before a file is cut
    to its first `kept` blocks."""
    held = snapshot_block_count(ns, row) if ns.snapshots.versions else 0
    ns.blocks.total += max(0, held - kept)
    return ns.blocks.tail(row, max(kept, held))[0]


# ---- renames


def leave_deleted_row(ns: Namespace, row: int) -> None:
    """Leaves a row's versions for snapshots under its old name, in a deleted row. Call this before
    the row is renamed."""
    snapshots = ns.snapshots
    if row not in snapshots.versions:
        return
    directory = ns.parents[row]
    deleted_row = snapshot_copies.copy_identity(ns, row)
    snapshots.versions[deleted_row] = snapshots.versions.pop(row)
    for snapshot_id, _ in snapshots.versions[deleted_row]:
        rows = snapshots.rows_by_snapshot[snapshot_id]
        rows.remove(row)
        rows.add(deleted_row)
    earlier = snapshots.renamed_from.get(row)
    if earlier is not None:
        snapshots.renamed_from[deleted_row] = earlier
        snapshots.renamed_to[earlier] = deleted_row
    snapshots.renamed_from[row] = deleted_row
    snapshots.renamed_to[deleted_row] = row
    for holder in snapshots.earlier_rows(directory):
        _replace_child(ns, holder, row, deleted_row)
    snapshots.containing.discard(row)
    use = usage.of_inode(ns, deleted_row)
    usage.charge(ns, directory, use)
    ns.totals.repeated_space += use.space
    snapshots.add_deleted_child(directory, deleted_row)
    place(ns, deleted_row)
    if row in snapshots.deleted_children:
        snapshots.misplaced_rows[row] = list(snapshots.deleted_children[row])


def _replace_child(ns: Namespace, directory: int, row: int, deleted_row: int) -> None:
    name = ns.names[row]
    for snapshot_id, copy in reversed(ns.snapshots.versions.get(directory, ())):
        rows, at = ns.children.rows.get(copy), ns.children.index_from(copy, name)
        # A list that is shared with the newer version has the deleted row already.
        if rows is not None and at < len(rows) and rows[at] in (row, deleted_row):
            rows[at] = deleted_row
        # If the row is not found in the list of a deleted snapshot, older lists may still have it.
        # Freed rows in such a list may have been reused under other names, which breaks its order
        # and so the binary search.
        elif snapshot_id not in ns.snapshots.deleted_snapshots:
            return  # This version and all older ones were made before the row was linked.


def place(ns: Namespace, row: int) -> None:
    """Moves a deleted row to its parent directory in the newest snapshot that contains the row.
    That directory may have been renamed since (S3)."""
    directory = _proper_parent(ns, row)
    if directory == ns.parents[row]:
        return
    path = [row, directory]
    if row in ns.snapshots.deleted_children:
        # The new parent may still be below the row, as a deleted snapshot had it. So the deleted
        # directories above are placed first, from the top, and no move closes a cycle.
        while ns.is_deleted(path[-1]):
            path.append(_proper_parent(ns, path[-1]))
    for parent, child in pairwise(reversed(path)):
        if ns.parents[child] != parent:
            _move(ns, child, parent)


def _proper_parent(ns: Namespace, row: int) -> int:
    snapshots, directory = ns.snapshots, ns.parents[row]
    if directory not in snapshots.renamed_from and directory not in snapshots.renamed_to:
        return directory
    newest_id = newest_snapshot(ns, row)
    if newest_id == NO_SNAPSHOT:
        return directory
    for member in snapshots.all_rows(directory):
        if has_child(ns, member, newest_id, row) and is_in_snapshot(ns, member, newest_id):
            return member
    return directory


def _move(ns: Namespace, row: int, directory: int) -> None:
    former, use = ns.parents[row], usage.of_tree(ns, row)
    usage.charge(ns, former, use, -1)
    ns.snapshots.remove_deleted_child(former, row)
    ns.set_parent(row, directory)
    for _, copy in ns.snapshots.versions.get(row, ()):
        ns.set_parent(copy, directory)  # The former parent may be freed.
    ns.snapshots.add_deleted_child(directory, row)
    usage.charge(ns, directory, use)
    free_unused(ns, former)


# ---- deletion of inodes


@restated_in("namenode.namespace.state.batch_freeing.Deletion.run")
def record_deletions(ns: Namespace, rows: Sequence[int], newest_ids: Sequence[int]) -> None:
    """Prepares the rows of whole trees for `delete_inode`, given the newest snapshot of each."""
    for row, newest_id in zip(rows, newest_ids, strict=True):
        record_modification_for(ns, row, newest_id)
        if ns.kinds[row] == DIRECTORY:
            ns.children.clear(row)


@restated_in("namenode.namespace.state.batch_freeing.Deletion.run")
def delete_inode(ns: Namespace, row: int, freed: Freed) -> None:
    """Deletes an inode that is already unlinked and has no children. Its versions for snapshots
    remain in a deleted row. Call `record_modification` first."""
    snapshots, directory = ns.snapshots, ns.parents[row]
    # A directory may still have former children, and they lose its storage policy as well.
    use = usage.of_tree(ns, row)
    freed.note(ns, row)
    if ns.kinds[row] == FILE:
        if row in ns.open_files:
            growing_copies.keep_last_block(ns, row)
            if snapshot_block_count(ns, row) == ns.blocks.count(row):
                snapshot_copies.note_unfinished_block(ns, row)
        freed.blocks += release_blocks(ns, row, 0)
        ns.blocks.set(row, ())
    snapshot_copies.empty(ns, row)
    snapshots.deleted_inodes[ns.ids[row]] = row
    usage.charge(ns, directory, usage.add(usage.of_tree(ns, row), use, -1))
    snapshots.add_deleted_child(directory, row)
    place_or_free(ns, row)


@restated_in("namenode.namespace.state.batch_freeing.Release.run")
def place_or_free(ns: Namespace, row: int) -> None:
    """Puts a deleted row in its place (`place`), or frees it when no snapshot contains it."""
    if row in ns.snapshots.versions:
        place(ns, row)
    else:
        free_unused(ns, row)


@restated_in("namenode.namespace.state.batch_freeing._free_deleted")
def free_unused(ns: Namespace, row: int) -> None:
    """Frees a deleted row if nothing refers to it, then its directory under the same condition, and
    so on. The rest of a long chain waits in `SnapshotManager.unused_rows`."""
    snapshots, left = ns.snapshots, ns.sizes.unused_directories_step
    snapshots.unused_rows.pop(row, None)
    while is_unused(
        ns.is_deleted(row), row in snapshots.versions, row in snapshots.deleted_children
    ):
        if not left:
            snapshots.unused_rows[row] = None
            return
        left -= 1
        directory = ns.parents[row]
        usage.charge(ns, directory, usage.ONE_INODE, -1)
        snapshots.remove_deleted_child(directory, row)
        _free_deleted_row(ns, row)
        if directory == NO_ROW:
            return
        row = directory


@restated_in("namenode.namespace.state.batch_freeing._free_deleted")
def _free_deleted_row(ns: Namespace, row: int) -> None:
    snapshots, inode_id = ns.snapshots, ns.ids[row]
    snapshots.unused_rows.pop(row, None)
    before = snapshots.renamed_from.pop(row, None)
    after = snapshots.renamed_to.pop(row, None)
    if before is None and after is None:
        snapshots.deleted_inodes.discard(inode_id)
        ns.free_row(row)
        return
    if after is None:
        # The deleted row at its previous place represents the inode now.
        assert before is not None
        with usage.recounting(ns, [before]):
            del snapshots.renamed_to[before]
        snapshots.deleted_inodes[inode_id] = before
    elif before is None:
        del snapshots.renamed_from[after]
    else:
        snapshots.renamed_from[after] = before
        snapshots.renamed_to[before] = after
    snapshot_copies.free(ns, row)


# ---- creation and deletion of snapshots


def create_snapshot(
    ns: Namespace, row: int, record: SnapshottableDirectory, name: str, mtime_ms: int
) -> None:
    """Takes a snapshot of a directory and gives the directory a version for it at once."""
    snapshots = ns.snapshots
    snapshot = Snapshot(snapshots.counter, name)
    snapshots.counter += 1
    snapshots.count += 1
    snapshots.last_inode_id = ns.last_inode_id
    record.add(snapshot)
    snapshots.forget_containing()
    copy = snapshot_copies.copy_inode(ns, row)
    ns.mtimes[copy] = mtime_ms
    add_version(ns, row, snapshot.snapshot_id, copy)


def capture_open_files(ns: Namespace, row: int) -> None:
    """Gives each open file below a directory a version for the directory's newest snapshot."""
    for file in _at_or_below(ns, row, ns.open_files):
        record_modification_for(ns, file, ns.snapshots.counter - 1)


def delete_snapshot(ns: Namespace, record: SnapshottableDirectory, snapshot: Snapshot) -> None:
    """Deletes a snapshot. Inodes that only it contained are freed later (`release_version`)."""
    record.remove(snapshot)
    ns.snapshots.count -= 1
    ns.snapshots.forget_containing()
    ns.shape.changes += 1
    ns.snapshots.deleted_snapshots[snapshot.snapshot_id] = None


@restated_in("namenode.namespace.state.batch_freeing.Release.run")
def release_version(ns: Namespace, row: int, snapshot_id: int, freed: Freed) -> None:
    """Updates a row that has a version for a deleted snapshot. The version passes to the next older
    snapshot that contains the inode, or is dropped when that snapshot already has one."""
    snapshots = ns.snapshots
    versions = snapshots.versions[row]
    at = bisect_left(versions, (snapshot_id,))
    copy = versions[at][1]
    older = versions[at - 1][0] if at else NO_SNAPSHOT
    next_older = newest_snapshot(ns, row, snapshot_id)
    if needs_version(next_older, older):
        snapshots.versions[row] = (*versions[:at], (next_older, copy), *versions[at + 1 :])
        snapshots.index_version(row, next_older)
    else:
        freed.note(ns, row)
        with usage.recounting(ns, {row, ns.newest_row(ns.ids[row])} - {NO_ROW}):
            if len(versions) > 1:
                snapshots.versions[row] = versions[:at] + versions[at + 1 :]
            else:
                del snapshots.versions[row]
            freed.blocks += _free_copy(ns, row, copy)
    if ns.is_deleted(row):
        place_or_free(ns, row)


def release_deleted_versions(ns: Namespace, row: int, freed: Freed) -> None:
    """Drops versions of deleted snapshots. Call this before the file's blocks move to another
    file."""
    snapshots = ns.snapshots
    for member in snapshots.all_rows(row):
        for snapshot_id, _ in snapshots.versions.get(member, ()):
            if snapshot_id in snapshots.deleted_snapshots:
                snapshots.rows_by_snapshot[snapshot_id].remove(member)
                release_version(ns, member, snapshot_id, freed)


@restated_in("namenode.namespace.state.batch_freeing.Release.run")
def _free_copy(ns: Namespace, row: int, copy: int) -> list[int]:
    """Frees a snapshot copy that no version uses; returns the ids of the freed blocks."""
    block_ids: list[int] = []
    if ns.kinds[row] == FILE:
        held = max((ns.blocks.common(copy, other) for other in _copies(ns, row)), default=0)
        for block_id in ns.blocks.tail(copy, held)[0]:
            ns.snapshots.grown_blocks.pop(block_id, None)
            ns.snapshots.unfinished_blocks.pop(BlockId(block_id), None)
        present = ns.blocks.common(copy, ns.snapshots.all_rows(row)[0])
        block_ids = ns.blocks.tail(copy, max(held, present))[0]
        ns.blocks.total -= len(block_ids)
    snapshot_copies.free(ns, copy)
    return block_ids
