"""Core. Reads the snapshot diffs of an image, and reconstructs an inode's state in a snapshot.

The diffs of an inode go back from its last state, newest first. Its state in a snapshot is the
result of all diffs whose ids are at least that snapshot's (image.load_snapshots).
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

import numpy as np

from hdfsd.base.ids import Block
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.columns.inode_batches import valid_values
from hdfsd.namenode.image.inodes import blocks_of, without_marks
from hdfsd.namenode.image.saved_snapshots import cut
from hdfsd.namenode.image.usage.directory_tree import Values
from hdfsd.namenode.image.usage.inode_table import InodeTable
from hdfsd.namenode.namespace.state.tables.inode import FILE
from hdfsd.namenode.namespace.state.tables.snapshot import CURRENT
from hdfsd.protocol.wire.integers import saturated
from hdfsd.protocol.wire.messages import fsimage as pb

_Section = pb.SnapshotDiffSection


class Children(NamedTuple):
    rows: Values
    """The inodes that have not been renamed since."""
    left: list[int]
    """The indexes into `InodeTable.references` of the children that were renamed later."""


class DirectoryDiff(NamedTuple):
    snapshot_id: int
    created: list[bytes]
    deleted: Children


class FileDiff(NamedTuple):
    snapshot_id: int
    length: int
    blocks: tuple[Block, ...]
    """The blocks; empty if they are those of the next newer state."""
    replication: int
    """The replication; 0 if it is that of the next newer state."""


class SnapshotDiffs:
    """The snapshot diffs of each inode, by its row. The constructor raises CorruptData."""

    def __init__(self, table: InodeTable) -> None:
        self._table = table
        self.directories: dict[int, list[DirectoryDiff]] = {}
        self.files: dict[int, list[FileDiff]] = {}
        self.former_places: defaultdict[int, list[tuple[int, int]]] = defaultdict(list)
        """The places that each renamed inode has left, oldest first. Each is the id of the newest
        snapshot that has the inode there, and the index of its reference."""
        self.records = records = table.reader.records(sections.SNAPSHOT_DIFF)
        with valid_values(records):
            self.referred = table.rows_of([one.referredId for one in table.references])
            for number, one in enumerate(table.references):
                if not one.HasField("dstSnapshotId"):
                    self.former_places[self.referred[number]].append((one.lastSnapshotId, number))
            for places in self.former_places.values():
                places.sort()
            self._read()

    def _read(self) -> None:
        table, records, by_id = self._table, self.records, {}
        while records:
            entry = records.take(_Section.DiffEntry)
            if entry.type == _Section.DiffEntry.FILEDIFF:
                by_id[entry.inodeId] = [self._file_diff() for _ in range(entry.numOfDiff)]
            elif entry.numOfDiff:
                row = int(table.directory_rows[table.indexes_of([entry.inodeId])[0]])
                self.directories[row] = [self._directory_diff() for _ in range(entry.numOfDiff)]
        rows = table.rows_of(list(by_id))
        if (table.kinds[rows] != FILE).any():
            raise ValueError("an inode that is no file has the differences of a file")
        self.files = dict(zip(rows.tolist(), by_id.values(), strict=True))

    def _file_diff(self) -> FileDiff:
        diff = self.records.take(_Section.FileDiff)
        blocks = blocks_of(diff.blocks)
        return FileDiff(diff.snapshotId, diff.fileSize, blocks, diff.snapshotCopy.replication)

    def _directory_diff(self) -> DirectoryDiff:
        diff, references = self.records.take(_Section.DirectoryDiff), self._table.references
        names = [
            self.records.take(_Section.CreatedListEntry).name for _ in range(diff.createdListSize)
        ]
        ids, left = diff.deletedINode[:], []
        for number in diff.deletedINodeRef:
            if references[number].HasField("dstSnapshotId"):
                ids.append(references[number].referredId)
            else:
                left.append(number)
        return DirectoryDiff(diff.snapshotId, names, Children(self._table.rows_of(ids), left))

    def children_at(self, row: int, snapshot_id: int) -> Children:
        """Returns the children of a directory in a snapshot that contains it."""
        table = self._table
        rows = table.children(int(np.searchsorted(table.directory_rows, row)))
        diffs = [one for one in self.directories.get(row, ()) if one.snapshot_id >= snapshot_id]
        if not any(diff.created for diff in diffs):
            rows = np.concatenate([rows, *(diff.deleted.rows for diff in diffs)])
            return Children(rows, [number for diff in diffs for number in diff.deleted.left])
        by_name = {table.inode(child).name: child for child in rows.tolist()}
        left: dict[bytes, int] = {}
        for diff in diffs:
            for name in diff.created:
                by_name.pop(name, None)
                left.pop(name, None)
            # If "f" was deleted and created again, Hadoop may list only the deletion. The old "f"
            # must then replace the new one.
            for child in diff.deleted.rows.tolist():
                by_name[name := table.inode(child).name] = child
                left.pop(name, None)
            for number in diff.deleted.left:
                left[name := table.references[number].name] = number
                by_name.pop(name, None)
        return Children(np.array(list(by_name.values()), np.int64), list(left.values()))

    def file_at(self, row: int, snapshot_id: int) -> tuple[int, int]:
        """Returns the length of a file in a snapshot that contains it, and its bytes on the
        disks."""
        file = self._table.inode(row).file
        *_, (_, blocks, length, replication) = self._states(row, file, snapshot_id)
        lengths = [block.num_bytes for block in cut(blocks, length)]
        space = self._table.batches.space_of(lengths, replication, file.erasureCodingPolicyID)
        return saturated(sum(lengths)), space

    def held(self, row: int, newest_id: int = CURRENT) -> tuple[int, int, int]:
        """Counts what snapshots keep of a file beyond its present state.

        A snapshot keeps the blocks that a later truncation has dropped, and its replication if that
        was higher. The result is the id of the newest snapshot that keeps anything, the length of
        the dropped blocks, and the file's whole space (INodeFile.storagespaceConsumed). For a
        deleted file, `newest_id` is the newest snapshot that contains it.
        """
        table, file = self._table, self._table.inode(row).file
        (_, last, _, most), *older = self._states(row, file, 0)
        finished, open_bytes = table.batches.counted_blocks(file)
        # A block that is being written gets the length 0 here, because `open_bytes` covers it.
        real = dict(zip((block.block_id for block in last), [*finished, 0], strict=False))
        counted, holder, dropped = dict(real), -1, 0
        if older and older[0][0] >= newest_id:
            counted, most = {}, 0  # No snapshot has the state in which the file was deleted.
        for snapshot_id, blocks, length, replication in older:
            tail = {
                block.block_id: real.get(block.block_id, block.num_bytes)
                for block in blocks[: len(cut(blocks, length))]
                if block.block_id not in counted
            }
            if tail or replication > most:
                holder = max(holder, snapshot_id)
            counted |= tail
            dropped, most = dropped + sum(tail.values()), max(most, replication)
        if open_bytes and last[-1].block_id not in counted:
            open_bytes = 0
        policy = file.erasureCodingPolicyID
        return holder, dropped, table.batches.space_of(counted.values(), most, policy, open_bytes)

    def _states(
        self, row: int, file: pb.INodeSection.INodeFile, oldest_id: int
    ) -> Iterator[tuple[int, tuple[Block, ...], int, int]]:
        """Yields the snapshot id, blocks, length and replication of a file's last state, and then
        those of its earlier states, back to a snapshot. The blocks may go beyond the length."""
        block_size, replication = file.preferredBlockSize, file.replication
        blocks = without_marks(blocks_of(file.blocks), block_size)
        yield -1, blocks, sum(block.num_bytes for block in blocks), replication
        for diff in self.files.get(row, ()):
            if diff.snapshot_id >= oldest_id:
                blocks = without_marks(diff.blocks, block_size) or blocks
                replication = diff.replication or replication
                yield diff.snapshot_id, blocks, diff.length, replication
