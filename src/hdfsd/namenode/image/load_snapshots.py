"""Core. Loads snapshot states from the sections of an image (FSImageFormatPBSnapshot).

Errors name file, section and record. `restore_snapshots` checks that the messages are consistent.

An inode reference says where a moved inode was (name and last snapshot) or where it is now
(snapshot of the destination). Its index is its position in INODE_REFERENCE: references of INODE_DIR
come first, then those of SNAPSHOT_DIFF. Deleted inodes that a snapshot shows stay in INODE and are
in no directory entry.

Snapshot ids start at 0 and are never reused; 2147483646 stands for the present. SNAPSHOT_DIFF has
an entry per snapshotted inode, followed by its diffs, the newest first. After a `DirectoryDiff`
come the names that were created.
"""

from __future__ import annotations

from array import array
from bisect import bisect_left
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from hdfsd.base.errors import CorruptData
from hdfsd.base.twins import restated_in
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.inodes import InodeUnpacker, blocks_of
from hdfsd.namenode.image.repairs import Repairs
from hdfsd.namenode.image.restore_snapshots import (
    DirectoryDiff,
    FileDiff,
    InodeReference,
    SnapshotRestorer,
)
from hdfsd.namenode.image.sections import ImageReader, Records
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.integers import int32
from hdfsd.protocol.wire.messages import fsimage as pb

if TYPE_CHECKING:
    from hdfsd.namenode.image.columns.load_tree import TreeLoader

_Entry = pb.SnapshotDiffSection.DiffEntry


class _WaitingFiles:
    """The entries of files in SNAPSHOT_DIFF that will be loaded together."""

    def __init__(self) -> None:
        self.inode_ids: list[int] = []
        self.counts: list[int] = []
        self.positions: list[int] = []
        self.spans = array("q"), array("q")

    def add(self, records: Records, inode_id: int, count: int) -> bool:
        """Passes over the diffs of a file. Returns False instead if any is missing."""
        position = records.next
        starts, ends = records.skip(count)
        if not 0 < count == len(starts):
            records.seek(position)
            return False
        self.inode_ids.append(inode_id)
        self.counts.append(count)
        self.positions.append(position)
        self.spans[0].extend(starts)
        self.spans[1].extend(ends)
        return True


class SnapshotLoader:
    """Loads the sections about snapshots, in this order: references, snapshots, directories,
    diffs."""

    def __init__(
        self,
        reader: ImageReader,
        namespace: Namespace,
        unpacker: InodeUnpacker,
        repairs: Repairs | None = None,
    ) -> None:
        self._reader = reader
        self._namespace = namespace
        self._columns: TreeLoader | None = None
        self._snapshots = namespace.snapshots
        self._unpacker = unpacker
        self._repairs = repairs or Repairs()
        self._restorer = SnapshotRestorer(namespace, repairs)

    def references(self, *, as_columns: bool = False) -> None:
        """Loads the section INODE_REFERENCE. With `as_columns`, the lists of children and the
        diffs of files will be loaded in batches."""
        records = self._reader.records(sections.INODE_REFERENCE)
        found = []
        while records:
            message = records.take(pb.INodeReferenceSection.INodeReference)
            moved = message.HasField("dstSnapshotId")
            found.append(
                InodeReference(
                    message.referredId, None if moved else message.name, message.lastSnapshotId
                )
            )
        with _described(records):
            self._restorer.add_references(found)
        if as_columns:
            from hdfsd.namenode.image.columns.load_tree import TreeLoader

            referred = [reference.inode_id for reference in found]
            self._columns = TreeLoader(self._namespace, self._unpacker, referred)

    def snapshots(self) -> None:
        """Loads the section SNAPSHOT."""
        records = self._reader.records(sections.SNAPSHOT)
        if sections.SNAPSHOT not in self._reader.sections:
            return
        head = records.take(pb.SnapshotSection)
        self._snapshots.counter = head.snapshotCounter
        with _described(records):
            for inode_id in head.snapshottableDir:
                self._restorer.add_snapshottable(inode_id)
        for _ in range(head.numSnapshots):
            message = records.take(pb.SnapshotSection.Snapshot)
            root, snapshot_id = message.root, message.snapshotId
            with _described(records):
                record = self._unpacker.directory(root.id, root.name, root.directory)
                self._restorer.add_snapshot(root.id, snapshot_id, root.name.decode(), record)
        records.finish()

    def directories(self, records: Records, count_max: int) -> None:
        """Loads at least one of the next entries of INODE_DIR."""
        first, kind = records.next, pb.INodeDirectorySection.DirEntry
        starts, ends = records.skip(count_max)
        count = max(1, bisect_left(starts, first + self._namespace.sizes.decoded_children_bytes))
        if self._columns is not None and starts:
            moved = self._columns.children(records.data, starts[:count], ends[:count])
            if moved is not None:
                for index in moved:
                    records.seek(ends[index - 1] if index else first)
                    self.moved_children(records, records.take(kind))
                records.seek(ends[count - 1])
                return
        records.seek(first)
        for _ in range(count):
            entry = records.take(kind)
            self.children(records, entry)
            if entry.refChildren:
                self.moved_children(records, entry)

    @restated_in("namenode.image.columns.load_tree.TreeLoader.children")
    def children(self, records: Records, entry: pb.INodeDirectorySection.DirEntry) -> None:
        """Loads the children in an entry of INODE_DIR that are no references."""
        try:
            self._restorer.add_children(entry.parent, entry.children)
        except OverflowError as error:
            raise records.corrupt(str(error)) from error
        except CorruptData as error:
            raise records.corrupt(error.cause) from error

    def moved_children(self, records: Records, entry: pb.INodeDirectorySection.DirEntry) -> None:
        """Loads the renamed children in an entry of INODE_DIR."""
        with _described(records):
            self._restorer.add_moved_children(entry.parent, entry.refChildren)

    def diffs(self) -> None:
        """Loads the section SNAPSHOT_DIFF, which completes the snapshots."""
        records = self._reader.records(sections.SNAPSHOT_DIFF)
        with _described(self._reader.place_of(sections.INODE_DIR)):
            self._restorer.settle()
        while records:
            waiting = _WaitingFiles()
            try:
                self._next_diffs(records, waiting)
            finally:
                # The waiting diffs are decoded after an error too. If one of them is damaged, it
                # has probably caused that error, and is reported instead.
                self._add_files(records, waiting)
        self._columns = None
        has_diffs = sections.SNAPSHOT_DIFF in self._reader.sections
        last = sections.SNAPSHOT_DIFF if has_diffs else sections.INODE_DIR
        with _described(self._reader.place_of(last)):
            self._restorer.finish()

    def _next_diffs(self, records: Records, waiting: _WaitingFiles) -> None:
        """Reads entries until a batch of files is waiting, or the section ends."""
        size = self._namespace.sizes.batch_rows
        while records and len(waiting.spans[0]) < size:
            entry = records.take(_Entry)
            if entry.type != _Entry.FILEDIFF:
                found = [self._directory(records, entry.inodeId) for _ in range(entry.numOfDiff)]
                with _described(records):
                    self._restorer.add_directory(entry.inodeId, found)
            elif not (self._columns and waiting.add(records, entry.inodeId, entry.numOfDiff)):
                self._add_file(records, entry.inodeId, entry.numOfDiff)

    def _add_files(self, records: Records, files: _WaitingFiles) -> None:
        if self._columns is None or not files.counts:
            return
        end = records.next
        with _described(self._reader.place_of(sections.SNAPSHOT_DIFF)):
            done, left = self._columns.file_states(
                records.data, files.spans, files.inode_ids, files.counts
            )
            if done is not None:
                self._restorer.add_file_states(done)
        for index in left:
            records.seek(files.positions[index])
            self._add_file(records, files.inode_ids[index], files.counts[index])
        records.seek(end)

    @restated_in("namenode.image.columns.load_tree.TreeLoader.file_states")
    def _add_file(self, records: Records, inode_id: int, count: int) -> None:
        diffs = [self._file(records, inode_id) for _ in range(count)]
        with _described(records):
            self._restorer.add_file(inode_id, diffs)

    @restated_in("namenode.image.columns.plain_inodes.decode_file_diffs")
    def _file(self, records: Records, inode_id: int) -> FileDiff:
        message = records.take(pb.SnapshotDiffSection.FileDiff)
        record = None
        with _described(records):
            if message.HasField("snapshotCopy"):
                record = self._unpacker.file(inode_id, message.name, message.snapshotCopy)
            return FileDiff(
                int32(message.snapshotId), message.fileSize, blocks_of(message.blocks), record
            )

    def _directory(self, records: Records, inode_id: int) -> DirectoryDiff:
        message = records.take(pb.SnapshotDiffSection.DirectoryDiff)
        record, root = None, self._restorer.roots.get(message.snapshotId)
        if root is not None and root.inode_id == inode_id:
            record = root
        elif message.isSnapshotRoot:
            problem = f"inode {inode_id} has no snapshot {message.snapshotId}"
            if root is None or self._repairs.is_strict:
                raise records.corrupt(problem)
            self._repairs.note(problem, "its diff has the attributes of that snapshot's root")
            record = root
        elif message.HasField("snapshotCopy"):
            with _described(records):
                record = self._unpacker.directory(inode_id, message.name, message.snapshotCopy)
        created = [
            records.take(pb.SnapshotDiffSection.CreatedListEntry).name
            for _ in range(message.createdListSize)
        ]
        return DirectoryDiff(
            int32(message.snapshotId),
            message.childrenSize,
            record,
            tuple(created),
            tuple(message.deletedINode),
            tuple(message.deletedINodeRef),
        )


@contextmanager
def _described(records: Records) -> Iterator[None]:
    """Reports invalid values as CorruptData, with the record that was read last."""
    try:
        yield
    except (KeyError, ValueError, OverflowError) as error:
        raise records.corrupt(f"invalid value ({type(error).__name__}: {error})") from error
    except CorruptData as error:
        raise records.corrupt(error.cause) from error
