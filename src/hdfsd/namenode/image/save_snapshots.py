"""Core. Saves snapshot states to the sections of an image (FSImageFormatPBSnapshot).

Hadoop keeps one list of differences for an inode, whatever its places were. A row that a rename
left behind becomes a reference with a name; the newest row of such an inode becomes the reference
to its present place.
"""

from __future__ import annotations

from collections import ChainMap
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING

from hdfsd.base.ids import Block
from hdfsd.base.twins import restated_in
from hdfsd.namenode.image import saved_snapshots
from hdfsd.namenode.image.inodes import InodePacker, add_blocks
from hdfsd.namenode.image.sections import delimited
from hdfsd.namenode.namespace.state import attributes, inode_records
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.messages import fsimage as pb

if TYPE_CHECKING:
    from hdfsd.namenode.image.columns.save_inodes import ColumnSaver

_Entry = pb.SnapshotDiffSection.DiffEntry


class SnapshotSaver:
    """Writes the sections about snapshots. They must be generated in the order of the image,
    because references are numbered when the other sections use them."""

    def __init__(
        self, namespace: Namespace, packer: InodePacker, columns: ColumnSaver | None = None
    ) -> None:
        self._columns = columns
        self._namespace = namespace
        self._packer = packer
        self._references: list[bytes] = []
        self._last_snapshots: dict[int, int] = {}
        self._latest_snapshots: dict[int, int] = {}

    def _rows(self, kind: int) -> Iterator[int]:
        ns = self._namespace
        return (row for row in saved_snapshots.all_rows(ns) if ns.kinds[row] == kind)

    def children(self) -> Iterator[bytes]:
        """Yields the records of INODE_DIR."""
        if self._columns is None:
            return self.directories(self._rows(DIRECTORY))
        return self._columns.children(lambda row: b"".join(self.directories((row,))))

    @restated_in("namenode.image.columns.save_inodes.ColumnSaver.children")
    def directories(self, rows: Iterable[int]) -> Iterator[bytes]:
        """Yields the records of these directories in INODE_DIR."""
        ns = self._namespace
        for row in rows:
            children = saved_snapshots.last_children(ns, row)
            if children:
                inodes, references = self._refer(children)
                yield delimited(
                    pb.INodeDirectorySection.DirEntry(
                        parent=ns.ids[row], children=inodes, refChildren=references
                    )
                )

    @restated_in("namenode.image.columns.save_inodes.ColumnSaver.children")
    def _refer(self, rows: Sequence[int]) -> tuple[list[int], list[int]]:
        """Returns the inode ids of the rows that were never renamed, and the reference numbers of
        the others."""
        ns, snapshots = self._namespace, self._namespace.snapshots
        if not snapshots.renamed_from:
            return [ns.ids[row] for row in rows], []
        inodes: list[int] = []
        references: list[int] = []
        for row in rows:
            if row in snapshots.renamed_from or row in snapshots.renamed_to:
                references.append(len(self._references))
                self._references.append(delimited(self._reference(row)))
            else:
                inodes.append(ns.ids[row])
        return inodes, references

    def _reference(self, row: int) -> pb.INodeReferenceSection.INodeReference:
        ns = self._namespace
        reference = pb.INodeReferenceSection.INodeReference(referredId=ns.ids[row])
        if row in ns.snapshots.renamed_to:
            reference.name = ns.names[row]
            if row not in self._last_snapshots:
                self._last_snapshots.update(saved_snapshots.last_snapshots(ns, row))
            reference.lastSnapshotId = self._last_snapshots.pop(row)
        else:
            reference.dstSnapshotId = saved_snapshots.destination_snapshot(
                ns, row, self._latest_snapshots
            )
        return reference

    def references(self) -> Iterator[bytes]:
        """Returns the records of INODE_REFERENCE, which must follow all sections that use
        references."""
        return iter(self._references)

    # ---- SNAPSHOT

    def snapshots(self) -> Iterator[bytes]:
        """Yields the records of SNAPSHOT, sorted by name as Hadoop's loader expects."""
        ns, snapshots = self._namespace, self._namespace.snapshots
        rows = sorted(
            (row for row, record in snapshots.directories.items() if record.quota),
            key=ns.ids.__getitem__,
        )
        yield delimited(
            pb.SnapshotSection(
                snapshotCounter=snapshots.counter,
                snapshottableDir=[ns.ids[row] for row in rows],
                numSnapshots=snapshots.count,
            )
        )
        for row in rows:
            for snapshot in snapshots.directories[row].by_name:
                copy = snapshots.version_at(row, snapshot.snapshot_id)
                root = self._packer.inode(inode_records.directory_record(ns, copy))
                root.name = snapshot.name.encode()
                yield delimited(
                    pb.SnapshotSection.Snapshot(snapshotId=snapshot.snapshot_id, root=root)
                )

    # ---- SNAPSHOT_DIFF

    def diffs(self) -> Iterator[bytes]:
        """Yields the records of SNAPSHOT_DIFF. Directories come first, because Hadoop's loader gets
        the blocks of deleted files from their lists; blocks that only older states of a file have
        come later."""
        columns = self._columns
        for row in columns.with_history(DIRECTORY).tolist() if columns else self._rows(DIRECTORY):
            yield from self._directory_diffs(row)
        if columns is None:
            for row in self._rows(FILE):
                yield from self._file_diffs(row)
        else:
            yield from columns.file_diffs(lambda row: b"".join(self._file_diffs(row)))

    def _directory_diffs(self, row: int) -> Iterator[bytes]:
        ns = self._namespace
        versions = saved_snapshots.all_versions(ns, row)
        record = ns.snapshots.directories.get(row)
        if not versions and record is None:
            return
        yield delimited(
            _Entry(type=_Entry.DIRECTORYDIFF, inodeId=ns.ids[row], numOfDiff=len(versions))
        )
        roots = {s.snapshot_id for s in record.snapshots} if record is not None else set()
        newer = saved_snapshots.last_children(ns, row)
        for snapshot_id, copy, member in reversed(versions):
            older = ns.children.rows.get(copy, ())
            created, deleted = saved_snapshots.difference(older, newer)
            diff = pb.SnapshotDiffSection.DirectoryDiff(
                snapshotId=snapshot_id,
                childrenSize=len(older),
                isSnapshotRoot=snapshot_id in roots,
                createdListSize=len(created),
            )
            if snapshot_id not in roots:
                diff.name = ns.names[member]
                self._packer.directory(diff.snapshotCopy, inode_records.directory_record(ns, copy))
            inodes, references = self._refer(deleted)
            diff.deletedINode.extend(inodes)
            diff.deletedINodeRef.extend(references)
            yield delimited(diff)
            for child in created:
                yield delimited(pb.SnapshotDiffSection.CreatedListEntry(name=ns.names[child]))
            newer = older

    @restated_in("namenode.image.columns.save_inodes.ColumnSaver.file_diffs")
    def _file_diffs(self, row: int) -> Iterator[bytes]:
        ns = self._namespace
        versions = saved_snapshots.all_versions(ns, row)
        if not versions:
            return
        yield delimited(_Entry(type=_Entry.FILEDIFF, inodeId=ns.ids[row], numOfDiff=len(versions)))
        newer = saved_snapshots.last_blocks(ns, row)
        real = ChainMap({int(block.block_id): block for block in newer}, ns.snapshots.grown_blocks)
        # Hadoop needs the blocks in every diff of a renamed file, because changes at the new place
        # do not update a diff that belongs to the old place.
        moved = row in ns.snapshots.renamed_from
        is_striped = attributes.ec_policy_id(ns, versions[0][1])
        for snapshot_id, copy, member in reversed(versions):
            record = inode_records.file_record(ns, copy)
            size = sum(block.num_bytes for block in record.blocks)
            diff = pb.SnapshotDiffSection.FileDiff(
                snapshotId=snapshot_id, fileSize=size, name=ns.names[member]
            )
            self._packer.file(diff.snapshotCopy, record, with_blocks=False)
            if is_striped:
                # Hadoop can't delete a striped file whose diff has blocks. A diff needs them only
                # if a recovery has dropped a group, because such files are never truncated.
                ids = [block.block_id for block in record.blocks]
                has_blocks = ids != [block.block_id for block in newer[: len(ids)]]
            else:
                has_blocks = moved or not _same(record.blocks, saved_snapshots.cut(newer, size))
            if has_blocks:
                newer = tuple(real.get(block.block_id, block) for block in record.blocks)
                add_blocks(diff, newer)
            yield delimited(diff)


def _same(blocks: Sequence[Block], others: Sequence[Block]) -> bool:
    """Compares ids and lengths: the generation stamp belongs to the block, not to a snapshot."""
    return [(b.block_id, b.num_bytes) for b in blocks] == [
        (b.block_id, b.num_bytes) for b in others
    ]
