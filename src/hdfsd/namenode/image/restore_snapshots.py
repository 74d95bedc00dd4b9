"""Core. Restores snapshot states from an image into a Namespace that has all current inodes.

Hadoop stores diffs of an inode that go back from its last state, whatever its places were. They are
checked here, and divided into the places of inodes (`places`) and their states. `snapshot_rows`
builds the snapshots from both.

Raises CorruptData for records that Hadoop refuses too. `Repairs` decides about other
contradictions.

After renames under snapshots, Hadoop's records may contradict each other. hdfsd then shows what
Hadoop finds by name: a snapshot has the state of the oldest diff whose id is not lower than its
own, and a deleted entry hides a newer one. An inode may thus be at several paths of one snapshot. A
new image of hdfsd must load without repairs.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple, cast

from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import Block, InodeId
from hdfsd.base.twins import restated_in
from hdfsd.namenode.image.inodes import repaired_blocks
from hdfsd.namenode.image.places import ChildChanges, Place, Places, effective_ids
from hdfsd.namenode.image.repairs import Repairs, corrupt
from hdfsd.namenode.image.saved_snapshots import cut
from hdfsd.namenode.image.snapshot_rows import SnapshotRows
from hdfsd.namenode.namespace.state import inode_records, snapshot_copies
from hdfsd.namenode.namespace.state.tables.inode import (
    DIRECTORY,
    FILE,
    NO_ROW,
    DirectoryRow,
    FileRow,
)
from hdfsd.namenode.namespace.state.tables.snapshot import (
    NO_SNAPSHOT,
    QUOTA_MAX,
    SNAPSHOT_ID_MAX,
    Snapshot,
    SnapshottableDirectory,
)
from hdfsd.namenode.namespace.state.tree import Namespace

if TYPE_CHECKING:
    from hdfsd.namenode.image.columns.load_tree import FileStates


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


def _before_gap(blocks: tuple[Block, ...], size: int, block_size: int) -> tuple[Block, ...]:
    """Returns a diff's blocks up to the first one that Hadoop may have truncated in place.

    If a diff of 300 bytes has blocks of 100, 40 and 100, the third block would be read at a wrong
    offset, so only two are returned. Hadoop can't open the file in such a snapshot.
    """
    if sum(block.num_bytes for block in blocks) < size:
        for count, block in enumerate(blocks, 1):
            if block.num_bytes < block_size:
                return blocks[:count]
    return blocks


class SnapshotRestorer:
    """Restores the snapshots of one image. Add all references, snapshots, children and diffs, in
    this order, and then call `finish`."""

    def __init__(self, namespace: Namespace, repairs: Repairs | None = None) -> None:
        """Starts with a namespace that has all inodes."""
        self._namespace = namespace
        self._repairs = repairs or Repairs()
        self._places = Places(namespace, self._repairs)
        self._rows = SnapshotRows(namespace, self._places, self._repairs)
        self._references: Sequence[InodeReference] = ()
        self._used: set[int] = set()
        """Numbers of the references that were found in a directory."""
        self.roots: dict[int, DirectoryRow] = {}
        """The snapshottable directory at the time of each snapshot, by snapshot id."""

    # ---- snapshots

    def add_snapshottable(self, inode_id: int) -> None:
        ns = self._namespace
        row = self._directory(inode_id)
        record = ns.snapshots.directories.setdefault(row, SnapshottableDirectory(QUOTA_MAX))
        record.quota = QUOTA_MAX

    def add_snapshot(
        self, inode_id: int, snapshot_id: int, name: str, root: DirectoryRow | None = None
    ) -> None:
        ns, row = self._namespace, self._directory(inode_id)
        record = ns.snapshots.directories.get(row)
        if record is None or not record.quota:
            raise corrupt(f"inode {inode_id} has a snapshot, but is not snapshottable")
        if snapshot_id in self.roots or not 0 <= snapshot_id <= SNAPSHOT_ID_MAX:
            raise corrupt(f"snapshot {snapshot_id} occurs twice, or its id is out of range")
        if snapshot_id >= ns.snapshots.counter:
            problem = f"snapshot {snapshot_id} is not below the counter {ns.snapshots.counter}"
            self._repairs.tolerate(problem, "the counter is raised")
            ns.snapshots.counter = snapshot_id + 1
        if record.named(name) is not None:
            raise corrupt(f"two snapshots of inode {inode_id} have the name {name!r}")
        self.roots[snapshot_id] = root or inode_records.directory_record(ns, row)
        record.add(Snapshot(snapshot_id, name))
        ns.snapshots.count += 1

    # ---- references and children

    def add_references(self, references: Sequence[InodeReference]) -> None:
        """Takes all references of the image, in its order."""
        self._references = references
        seen = set()
        for inode_id, name, last_snapshot_id in references:
            self._places.referred.add(self._row(inode_id))
            key = (inode_id, None if name is None else last_snapshot_id)
            if key in seen:
                problem = f"two references to inode {inode_id} have the same last snapshot"
                if name is not None:
                    raise corrupt(problem)
                self._repairs.tolerate(problem, "both are followed")
            seen.add(key)

    @restated_in("namenode.image.columns.load_tree.TreeLoader.children")
    def add_children(self, inode_id: int, children: Sequence[int]) -> None:
        """Adds children to a directory, by their inode ids."""
        ns = self._namespace
        try:
            inode_records.restore_children(
                ns, InodeId(inode_id), cast("Sequence[InodeId]", children)
            )
        except CorruptData as error:
            if self._repairs.is_strict:
                raise
            directory = self._directory(inode_id)
            for child in children:
                self._places.add_child(self._child(directory, child), is_reference=False)
            self._repairs.note(error.cause, "the list is rebuilt")

    def add_moved_children(self, inode_id: int, indexes: Sequence[int]) -> None:
        """Adds renamed children to a directory, by the numbers of their references."""
        directory = self._directory(inode_id)
        for index in indexes:
            place = self._referred(directory, index)
            if (
                self._namespace.parents[place.inode] != NO_ROW
                and self._references[index].name is None
            ):
                self._repairs.tolerate(f"reference {index} is in two places", "both are followed")
            if self._references[index].name is not None:
                problem = f"reference {index} is not a child of inode {inode_id}, but a former one"
                self._repairs.tolerate(problem, "it is followed")
            self._places.add_child(place, is_reference=True)

    # ---- diffs, newest first

    def settle(self) -> None:
        """Completes the present tree. This must precede the first snapshot copy."""
        self._places.settle()

    def add_file_states(self, files: FileStates) -> None:
        """Takes the finished snapshot copies of files whose diffs have no blocks."""
        self._rows.batches.append(files)
        for row in files.rows.tolist():
            self._check_is_new(row)
            self._rows.batched.add(row)

    def _check_is_new(self, row: int) -> None:
        if row in self._rows.states or row in self._rows.batched:
            raise corrupt(f"the diffs of inode {self._namespace.ids[row]} are listed twice")

    @restated_in("namenode.image.columns.load_tree.TreeLoader.file_states")
    def add_file(self, inode_id: int, diffs: Sequence[FileDiff]) -> None:
        ns = self._namespace
        row = self._row(inode_id)
        if ns.kinds[row] != FILE:
            raise corrupt(f"inode {inode_id} has diffs of a file, but is not a file")
        record = inode_records.file_record(ns, row)
        blocks = record.blocks
        # As in Hadoop, the first record of a block gives its length and generation stamp.
        real = {block.block_id: block for block in blocks}
        last_count, states = len(real), []
        for diff in self._ordered(row, diffs):
            record = diff.record or record
            if diff.blocks:
                block_size = ns.layouts[record.layout].block_size
                blocks = tuple([real.get(block.block_id, block) for block in diff.blocks])
                blocks = repaired_blocks(inode_id, blocks, block_size, self._repairs)
                real.update((block.block_id, block) for block in blocks)
                blocks = _before_gap(blocks, diff.size, block_size)
            then = cut(blocks, diff.size)
            copy = snapshot_copies.copy_identity(ns, row)
            inode_records.fill(ns, copy, record._replace(blocks=then))
            ns.blocks.total -= len(then)
            states.append((diff.snapshot_id, copy))
            if (size := ns.blocks.length(copy)) < diff.size:
                problem = (
                    f"the blocks of inode {inode_id} have {size} bytes in snapshot"
                    f" {diff.snapshot_id}, not {diff.size}"
                )
                self._repairs.note(problem, "the length is corrected", self._places.path(row))
        self._rows.states[row] = tuple(reversed(states))
        if len(real) > last_count:
            self._rows.older_blocks[row] = tuple(real.values())[last_count:]

    def add_directory(self, inode_id: int, diffs: Sequence[DirectoryDiff]) -> None:
        row = self._directory(inode_id)
        record = inode_records.directory_record(self._namespace, row)
        states, changes = [], []
        for diff in self._ordered(row, diffs):
            record = diff.record or record
            states.append((diff.snapshot_id, self._directory_state(row, record)))
            deleted = [self._child(row, child) for child in diff.deleted]
            deleted += [self._referred(row, index) for index in diff.deleted_references]
            changes.append(
                ChildChanges(diff.snapshot_id, diff.children_count, diff.created, deleted)
            )
        self._places.add_diffs(row, changes)
        self._rows.states[row] = tuple(reversed(states))

    def _directory_state(self, row: int, record: DirectoryRow) -> int:
        ns = self._namespace
        copy = snapshot_copies.copy_identity(ns, row)
        inode_records.fill(ns, copy, record)
        if (quotas := inode_records.quotas_of(record)).is_any:
            ns.snapshots.copied_quotas[copy] = quotas
        return copy

    @restated_in("namenode.image.columns.load_tree.TreeLoader.file_states")
    def _ordered[D: (FileDiff, DirectoryDiff)](self, row: int, diffs: Sequence[D]) -> Sequence[D]:
        """Returns the diffs of an inode, which an image lists from the newest snapshot to the
        oldest. Hadoop sometimes writes snapshot ids that do not descend. The order is then kept,
        and each diff gets the id of the newest snapshot in which Hadoop would show it."""
        ns = self._namespace
        self._places.settle()
        self._check_is_new(row)
        newer = ns.snapshots.counter
        for diff in diffs:
            if not NO_SNAPSHOT < diff.snapshot_id < newer:
                problem = (
                    f"the diff of inode {ns.ids[row]} for snapshot {diff.snapshot_id}"
                    f" does not precede snapshot {newer}"
                )
                self._places.tolerate(row, problem, "it applies where Hadoop applies it")
                ids = effective_ids([one.snapshot_id for one in diffs])
                return [one._replace(snapshot_id=n) for one, n in zip(diffs, ids, strict=True)]
            newer = diff.snapshot_id
        return diffs

    # ---- the end

    def finish(self) -> None:
        self._places.settle()
        for index, reference in enumerate(self._references):
            if index not in self._used:
                problem = f"reference {index}, to inode {reference.inode_id}, is in no directory"
                self._repairs.tolerate(problem, "it is dropped")
        self._check_connected()
        for row, record in list(self._namespace.snapshots.directories.items()):
            self._check_root(row, record)
        self._rows.build()
        inode_records.check_restored(self._namespace)

    def _check_connected(self) -> None:
        """Reports the inodes to which no list of children and no deleted list leads."""
        ns, places = self._namespace, self._places
        lost = places.absent.copy()
        waiting = [row for row in places.former_children if row not in lost]
        while waiting:
            for place in places.former_children.get(waiting.pop(), ()):
                if place.inode in lost:
                    del lost[place.inode]
                    waiting.append(place.inode)
        for row in sorted(lost, key=ns.ids.__getitem__):
            has_states = self._rows.states.get(row) or row in self._rows.batched
            has_diffs = "has diffs, but " if has_states else ""
            problem = f"inode {ns.ids[row]} {has_diffs}is in no directory"
            if not ns.snapshots.counter and ns.kinds[row] == FILE and ns.blocks.count(row):
                # There never was a snapshot, so this is no deleted file that Hadoop failed to free.
                raise corrupt(f"{problem}, and its blocks would be lost")
            places.tolerate(row, problem, "it is dropped")

    def _check_root(self, row: int, record: SnapshottableDirectory) -> None:
        ns = self._namespace
        if row in self._places.absent:
            problem = f"inode {ns.ids[row]} is snapshottable, but deleted"
            self._places.tolerate(row, problem, f"its {len(record.snapshots)} snapshot(s) are too")
            ns.snapshots.count -= len(record.snapshots)
            del ns.snapshots.directories[row]
            return
        states = list(self._rows.states.get(row, ()))
        for snapshot in record.snapshots:
            snapshot_id = snapshot.snapshot_id
            at = bisect_left(states, (snapshot_id,))
            if at == len(states) or states[at][0] != snapshot_id:
                problem = f"the snapshot {snapshot.name!r} of inode {ns.ids[row]} has no diff"
                self._places.tolerate(row, problem, "it has the children of the next state")
                states.insert(
                    at, (snapshot_id, self._directory_state(row, self.roots[snapshot_id]))
                )
        if states:
            self._rows.states[row] = tuple(states)

    # ---- lookups

    def _row(self, inode_id: int) -> int:
        row = self._namespace.row_of(inode_id)
        if row == NO_ROW:
            raise corrupt(f"there is no inode {inode_id}")
        return row

    def _directory(self, inode_id: int) -> int:
        row = self._row(inode_id)
        if self._namespace.kinds[row] != DIRECTORY:
            raise corrupt(f"inode {inode_id} is not a directory")
        return row

    def _child(self, directory: int, inode_id: int) -> Place:
        row = self._row(inode_id)
        return Place(row, directory, self._namespace.names[row])

    def _referred(self, directory: int, index: int) -> Place:
        if index >= len(self._references):
            raise corrupt(f"there is no reference {index}")
        inode_id, name, _ = self._references[index]
        if index in self._used:
            problem = f"reference {index} is in two places"
            self._repairs.tolerate(problem, f"both lead to inode {inode_id}")
        self._used.add(index)
        place = self._child(directory, inode_id)
        place.name = name or place.name
        return place
