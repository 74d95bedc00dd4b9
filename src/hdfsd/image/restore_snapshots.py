"""Core. Restores snapshot states from an image into a Namespace that has all current inodes.

Hadoop stores diffs of an inode that go back from its last state, whatever its places were. Here
each version belongs to the row of the place in which snapshots contain the inode, and has the id of
the newest of these snapshots. Diffs and inodes that Hadoop kept although no snapshot contains them
are dropped.

Raises CorruptData when the image contradicts itself.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple, TypeVar

from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import Block
from hdfsd.image.saved_snapshots import cut
from hdfsd.namespace.state import inode_records, snapshot_copies
from hdfsd.namespace.state import snapshot_history as history
from hdfsd.namespace.state.containing_snapshots import newest_snapshot
from hdfsd.namespace.state.inode import (
    DIRECTORY,
    FILE,
    FREE,
    NO_ROW,
    ROOT,
    SYMLINK,
    DirectoryRow,
    FileRow,
)
from hdfsd.namespace.state.snapshot import (
    NO_SNAPSHOT,
    QUOTA_MAX,
    Snapshot,
    SnapshottableDirectory,
    Version,
)
from hdfsd.namespace.state.tree import Namespace


class InodeReference(NamedTuple):
    """One of the places of an inode that was renamed."""

    inode_id: int
    name: bytes | None
    """The name at this place; None for the inode's current or last place."""
    last_snapshot_id: int
    """The newest snapshot that contains the inode at this place, if the inode has left it."""


class FileDiff(NamedTuple):
    snapshot_id: int
    size: int
    blocks: tuple[Block, ...]
    """The blocks; empty if they are the same as in the state that follows."""
    record: FileRow | None
    """The attributes; None if they are the same as in the state that follows."""


class DirectoryDiff(NamedTuple):
    snapshot_id: int
    children_count: int
    record: DirectoryRow | None
    """The attributes; None if they are the same as in the state that follows."""
    created: tuple[bytes, ...]
    deleted: tuple[int, ...]
    """The inode ids of the deleted children."""
    deleted_references: tuple[int, ...]


_D = TypeVar("_D", FileDiff, DirectoryDiff)


class SnapshotRestorer:
    """Restores the snapshots of one image. Add all references, snapshots and diffs, in this order,
    and then call `finish`."""

    def __init__(self, namespace: Namespace) -> None:
        """Starts with a namespace that has all inodes. Their children are restored after the
        references."""
        self._namespace = namespace
        self._references: list[int] = []
        """Row of each reference, by its number."""
        self._used: set[int] = set()
        """Numbers of the references that were found in a directory."""
        self._last_snapshots: dict[int, int] = {}
        """The newest snapshot that contains each row that a rename left behind."""
        self._deleted: list[int] = []
        """Rows of inodes that were deleted from a current directory or a copy."""
        self._real_blocks: dict[int, Block] = {}
        """Blocks of diffs by id, as DataNodes have them."""
        self._block_counts: dict[int, tuple[int, int]] = {}
        """The inode id and the number of blocks in the last state, by the newest row of each inode
        with versions."""
        self._snapshot_ids: set[int] = set()

    # ---- snapshots

    def add_snapshottable(self, inode_id: int) -> None:
        ns = self._namespace
        row = self._directory(inode_id)
        record = ns.snapshots.directories.setdefault(row, SnapshottableDirectory(QUOTA_MAX))
        record.quota = QUOTA_MAX

    def add_snapshot(self, inode_id: int, snapshot_id: int, name: str) -> None:
        ns = self._namespace
        record = ns.snapshots.directories.get(self._directory(inode_id))
        if record is None or not record.quota:
            raise _corrupt(f"inode {inode_id} has a snapshot, but is not snapshottable")
        if snapshot_id in self._snapshot_ids or not 0 <= snapshot_id < ns.snapshots.counter:
            raise _corrupt(
                f"snapshot {snapshot_id} occurs twice, or its id is not below the counter"
                f" {ns.snapshots.counter}"
            )
        if record.named(name) is not None:
            raise _corrupt(f"two snapshots of inode {inode_id} have the name {name!r}")
        self._snapshot_ids.add(snapshot_id)
        record.add(Snapshot(snapshot_id, name))
        ns.snapshots.count += 1

    # ---- references

    def add_references(self, references: Sequence[InodeReference]) -> None:
        """Takes all references of the image, in its order."""
        by_inode: dict[int, list[int]] = {}
        for index, reference in enumerate(references):
            by_inode.setdefault(reference.inode_id, []).append(index)
        self._references = [NO_ROW] * len(references)
        for inode_id, indexes in by_inode.items():
            row = self._row(inode_id)
            moved = [index for index in indexes if references[index].name is None]
            left = [index for index in indexes if references[index].name is not None]
            left.sort(key=lambda index: references[index].last_snapshot_id)
            ids = {references[index].last_snapshot_id for index in left}
            if len(moved) > 1 or len(ids) < len(left):
                raise _corrupt(f"two references to inode {inode_id} have the same last snapshot")
            self._add_places(row, [(index, references[index]) for index in left + moved])

    def _add_places(self, row: int, places: Sequence[tuple[int, InodeReference]]) -> None:
        """Adds the places of an inode, oldest first; its own row is the newest one."""
        ns, snapshots = self._namespace, self._namespace.snapshots
        older = NO_ROW
        for index, reference in places:
            member = row if index == places[-1][0] else snapshot_copies.copy_identity(ns, row)
            self._references[index] = member
            if reference.name is not None:
                ns.names[member] = reference.name
                self._last_snapshots[member] = reference.last_snapshot_id
            if older != NO_ROW:
                snapshots.renamed_from[member] = older
                snapshots.renamed_to[older] = member
            older = member

    def add_moved_children(self, inode_id: int, indexes: Sequence[int]) -> None:
        """Adds renamed children to a directory, by the numbers of their references."""
        ns = self._namespace
        directory = self._directory(inode_id)
        for index in indexes:
            row = self._free_reference(index)
            if row in self._last_snapshots or ns.children.find(directory, ns.names[row]) != NO_ROW:
                raise _corrupt(f"reference {index} is not a child of inode {inode_id}")
            ns.link(directory, row)

    # ---- diffs, newest first

    def add_file(self, inode_id: int, diffs: Sequence[FileDiff]) -> None:
        ns = self._namespace
        row = self._row(inode_id)
        if ns.kinds[row] != FILE:
            raise _corrupt(f"inode {inode_id} has diffs of a file, but is not a file")
        record = inode_records.file_record(ns, row)
        blocks = record.blocks
        found: dict[int, list[Version]] = {}
        for diff, member in self._placed(row, diffs):
            record = diff.record or record
            blocks = diff.blocks or blocks
            self._real_blocks.update((block.block_id, block) for block in diff.blocks)
            then = cut(blocks, diff.size)
            copy = snapshot_copies.copy_identity(ns, member)
            inode_records.fill(ns, copy, record._replace(blocks=then))
            ns.blocks.total -= len(then)
            found.setdefault(member, []).append((diff.snapshot_id, copy))
        self._add_versions(row, found)

    def add_directory(self, inode_id: int, diffs: Sequence[DirectoryDiff]) -> None:
        ns = self._namespace
        row = self._directory(inode_id)
        record = inode_records.directory_record(ns, row)
        newer = row
        found: dict[int, list[Version]] = {}
        for diff, member in self._placed(row, diffs):
            record = diff.record or record
            copy = snapshot_copies.copy_identity(ns, member)
            inode_records.fill(ns, copy, record)
            self._restore_children(row, member, diff, newer=newer, copy=copy)
            if member in found:
                ns.children.share_if_equal(copy, newer)
            newer = copy
            if (quotas := inode_records.quotas_of(record)).is_any:
                ns.snapshots.copied_quotas[copy] = quotas
            found.setdefault(member, []).append((diff.snapshot_id, copy))
        self._add_versions(row, found)

    def _placed(self, row: int, diffs: Sequence[_D]) -> Iterator[tuple[_D, int]]:
        """Yields each diff, with the row of the place in which its snapshot contains the inode."""
        snapshots = self._namespace.snapshots
        if row in snapshots.versions or row in self._block_counts:
            raise _corrupt(f"the diffs of inode {self._namespace.ids[row]} are listed twice")
        newer = snapshots.counter
        member = row
        for diff in diffs:
            snapshot_id = diff.snapshot_id
            if not NO_SNAPSHOT < snapshot_id < newer:
                raise _corrupt(
                    f"the diff of inode {self._namespace.ids[row]} for snapshot {snapshot_id}"
                    f" does not precede snapshot {newer}"
                )
            newer = snapshot_id
            older = snapshots.renamed_from.get(member, NO_ROW)
            while older != NO_ROW and snapshot_id <= self._last_snapshots[older]:
                member = older
                older = snapshots.renamed_from.get(member, NO_ROW)
            yield diff, member

    def _add_versions(self, row: int, found: dict[int, list[Version]]) -> None:
        self._count(row)
        for member, versions in found.items():
            self._namespace.snapshots.versions[member] = tuple(reversed(versions))

    def _count(self, row: int) -> None:
        ns = self._namespace
        self._block_counts.setdefault(row, (ns.ids[row], ns.blocks.count(row)))

    def _restore_children(
        self, row: int, member: int, diff: DirectoryDiff, *, newer: int, copy: int
    ) -> None:
        """Gives a copy its children, derived from those of the state that followed it."""
        ns = self._namespace
        changes: dict[bytes, int] = {}
        for name in diff.created:
            if name in changes or ns.children.find(newer, name) == NO_ROW:
                raise _corrupt(
                    f"the created list of inode {ns.ids[row]} has {name!r}, which is not a child"
                )
            changes[name] = NO_ROW
        deleted = [self._deleted_child(row, member, inode_id) for inode_id in diff.deleted]
        deleted += [self._deleted_reference(member, index) for index in diff.deleted_references]
        for child in deleted:
            changes[ns.names[child]] = child
            ns.snapshots.unlinked_after.setdefault(child, diff.snapshot_id)
        ns.children.copy_changed(newer, copy, changes)
        if (count := len(ns.children.rows.get(copy, ()))) != diff.children_count:
            raise _corrupt(
                f"inode {ns.ids[row]} has {count} children in snapshot"
                f" {diff.snapshot_id}, not {diff.children_count}"
            )

    def _deleted_child(self, row: int, member: int, inode_id: int) -> int:
        ns = self._namespace
        child = self._row(inode_id)
        if ns.kinds[child] == SYMLINK and ns.parents[child] == row:
            return child  # The symlink was changed, and Hadoop's image has only its current state.
        return self._attach(member, child)

    def _deleted_reference(self, member: int, index: int) -> int:
        return self._attach(member, self._free_reference(index))

    def _attach(self, member: int, child: int) -> int:
        """Puts a deleted child into the directory in which the newest snapshot contains it."""
        ns = self._namespace
        if child == ROOT or ns.parents[child] != NO_ROW:
            raise _corrupt(f"inode {ns.ids[child]} is in a deleted list, but not deleted")
        ns.parents[child] = member
        if ns.is_current(child):
            self._deleted.append(child)
        return child

    # ---- the end

    def finish(self) -> None:
        ns, snapshots = self._namespace, self._namespace.snapshots
        for index, row in enumerate(self._references):
            if index not in self._used:
                raise _corrupt(f"reference {index}, to inode {ns.ids[row]}, is in no directory")
        self._check_roots()
        deleted = self._all_deleted()
        self._add_last_versions(deleted)
        self._set_snapshot_ids()
        snapshots.unlinked_after.clear()
        snapshots.forget_containing()
        self._record_grown_blocks(set(deleted))
        # Children are emptied before their parents, as when a tree is deleted.
        for row in reversed(deleted):
            if row in ns.open_files and (last := ns.blocks.last(row)) is not None:
                if last.block_id in history.snapshot_blocks(ns, row):
                    snapshot_copies.note_unfinished_block(ns, row)
            snapshot_copies.empty(ns, row)
            snapshots.deleted_inodes[ns.ids[row]] = row
        deleted_rows = [*reversed(deleted), *self._last_snapshots]
        for row in deleted_rows:
            snapshots.add_deleted_child(ns.parents[row], row)
        for row in deleted_rows:
            if ns.kinds[row] != FREE:
                history.place_or_free(ns, row)
        for row, (inode_id, count) in self._block_counts.items():
            head = row if ns.kinds[row] != FREE else snapshots.deleted_inodes.get(inode_id, NO_ROW)
            held = 0 if head == NO_ROW else len(history.all_blocks(ns, head))
            ns.blocks.total += held - count

    def _check_roots(self) -> None:
        ns = self._namespace
        for row, record in ns.snapshots.directories.items():
            ids = {snapshot_id for snapshot_id, _ in ns.snapshots.versions.get(row, ())}
            for snapshot in record.snapshots:
                if snapshot.snapshot_id not in ids:
                    raise _corrupt(
                        f"the snapshot {snapshot.name!r} of inode {ns.ids[row]} has no diff"
                    )

    def _all_deleted(self) -> list[int]:
        """Returns the rows of all inodes that no longer exist, parents first."""
        ns = self._namespace
        rows: dict[int, None] = {}
        for top in self._deleted:
            rows.update(dict.fromkeys(ns.subtree(top)))
        connected = {ROOT}
        for row in (*rows, *self._last_snapshots, *ns.snapshots.versions):
            path: dict[int, None] = {}
            while row not in connected:
                path[row] = None
                row = ns.parents[row]
                if row == NO_ROW or row in path:
                    first = ns.ids[next(iter(path))]
                    raise _corrupt(f"inode {first} has diffs, but is in no directory")
            connected.update(path)
        return list(rows)

    def _add_last_versions(self, deleted: Sequence[int]) -> None:
        """Gives each row that is not current a version for the newest snapshot that may contain it.
        Where there is no diff for that snapshot, the inode was in the state that followed."""
        snapshots = self._namespace.snapshots
        for row in deleted:
            self._count(row)
            self._append(row, snapshots.counter, row)
        # The newest place of an inode comes first, because an older place may need its oldest
        # version.
        for row in sorted(self._last_snapshots, key=self._last_snapshots.__getitem__, reverse=True):
            versions = snapshots.versions.get(row)
            if not versions or versions[-1][0] < self._last_snapshots[row]:
                self._append(row, self._last_snapshots[row], self._following(row))

    def _append(self, row: int, snapshot_id: int, state: int) -> None:
        versions = self._namespace.snapshots.versions
        versions[row] = (*versions.get(row, ()), (snapshot_id, self._copy_for(row, state)))

    def _following(self, row: int) -> int:
        """Returns the state of an inode right after it left this place."""
        snapshots = self._namespace.snapshots
        while row in snapshots.renamed_to:
            row = snapshots.renamed_to[row]
            if row in snapshots.versions:
                return snapshots.versions[row][0][1]
        return row

    def _copy_for(self, row: int, state: int) -> int:
        ns = self._namespace
        copy = snapshot_copies.copy_inode(ns, state)
        ns.names[copy] = ns.names[row]
        ns.parents[copy] = ns.parents[row]
        return copy

    def _set_snapshot_ids(self) -> None:
        """Gives each version the id of the newest snapshot that contains it, and drops versions
        that no snapshot contains."""
        ns, snapshots = self._namespace, self._namespace.snapshots
        found = {row: self._versions_in_snapshots(row) for row in snapshots.versions}
        for row, kept in found.items():
            copies = {copy for _, copy in kept}
            for _, copy in snapshots.versions[row]:
                ns.parents[copy] = ns.parents[row]
                if copy not in copies:
                    snapshot_copies.free(ns, copy)
            if kept:
                snapshots.versions[row] = kept
            else:
                del snapshots.versions[row]
            for snapshot_id, _ in kept:
                snapshots.index_version(row, snapshot_id)

    def _versions_in_snapshots(self, row: int) -> tuple[Version, ...]:
        ns = self._namespace
        kept: list[Version] = []
        last = NO_SNAPSHOT
        for snapshot_id, copy in ns.snapshots.versions[row]:
            newest = newest_snapshot(ns, row, snapshot_id + 1)
            if newest > last:
                kept.append((newest, copy))
                last = newest
        return tuple(kept)

    def _record_grown_blocks(self, deleted: set[int]) -> None:
        """Records blocks that are longer or newer than their copies in snapshots, unless the
        current file has them."""
        ns, snapshots = self._namespace, self._namespace.snapshots
        for row in self._block_counts:
            last = {block.block_id: block for block in ns.blocks.of(row)}
            is_current = row not in deleted
            for member in snapshots.earlier_rows(row):
                for _, copy in snapshots.versions.get(member, ()):
                    for block in ns.blocks.of(copy):
                        if is_current and block.block_id in last:
                            continue
                        real = last.get(block.block_id) or self._real_blocks.get(block.block_id)
                        if real is not None and real != block:
                            snapshots.grown_blocks[block.block_id] = real

    # ---- lookups

    def _row(self, inode_id: int) -> int:
        row = self._namespace.row_of(inode_id)
        if row == NO_ROW:
            raise _corrupt(f"there is no inode {inode_id}")
        return row

    def _directory(self, inode_id: int) -> int:
        row = self._row(inode_id)
        if self._namespace.kinds[row] != DIRECTORY:
            raise _corrupt(f"inode {inode_id} is not a directory")
        return row

    def _free_reference(self, index: int) -> int:
        if index >= len(self._references):
            raise _corrupt(f"there is no reference {index}")
        row = self._references[index]
        if row == ROOT or index in self._used or self._namespace.parents[row] != NO_ROW:
            raise _corrupt(f"reference {index} is in two places")
        self._used.add(index)
        return row


def _corrupt(cause: str) -> CorruptData:
    return CorruptData("image", None, cause)
