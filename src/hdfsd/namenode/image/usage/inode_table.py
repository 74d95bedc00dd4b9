"""Core. The figures of all inodes of an image, in about 50 bytes each, and their tree.

A *row* is the place of an inode in the order of ids. Directories also have an *index* of their own,
which is their place among the directories (`directory_tree`).
"""

from __future__ import annotations

from array import array
from collections.abc import Callable, Sequence
from contextlib import suppress

import numpy as np
from numpy.typing import NDArray

from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import ROOT_INODE_ID
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.columns.inode_batches import Inode, InodeBatch, InodeBatches, valid_values
from hdfsd.namenode.image.sections import ImageReader
from hdfsd.namenode.image.usage.directory_tree import DirectoryTree, Indexes, Values
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, NO_QUOTAS, Quotas
from hdfsd.namenode.namespace.state.tables.storage_policy import ORDINAL_OF_TYPE
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import fsimage as pb

DAY_MS = 86_400_000
AGE_DAYS = (1, 7, 30, 90, 365)
"""The ends of the ranges of ages. A further range has all older files."""
Progress = Callable[[int, int], None]
"""A callback that receives the finished and the total amount of work."""


class InodeTable:
    """The columns of all inodes of an image. The constructor raises CorruptData."""

    def __init__(self, reader: ImageReader, now_ms: int, progress: Progress) -> None:
        """Computes ages from the time `now_ms`."""
        self.reader = reader
        self.batches = InodeBatches(reader)
        self.references: Sequence[pb.INodeReferenceSection.INodeReference]
        self.references = list(reader.messages(sections.INODE_REFERENCE))  # type: ignore[arg-type]
        count = self.batches.count
        self.ids, self.lengths, self.spaces, self._positions = np.zeros((4, count), np.int64)
        self.kinds, self.ages, self.policies = np.zeros((3, count), np.uint8)
        self.is_open = np.zeros(count, np.bool_)
        self.replications = np.zeros(count, np.uint16)
        """The replication of each file; 0 if it is striped."""
        self.owners = np.zeros(count, np.int32)
        """The index into `owner_names` of each inode's owner."""
        self.owner_names: dict[str, int] = {}
        self.quotas: dict[int, Quotas] = {}
        """The quotas of directories, by inode id."""
        self.newest_change_ms = 0
        self.has_reads = False
        """Whether any file was read after its last change."""
        names: dict[int, bytes] = {}
        done = 0
        for batch in self.batches:
            with valid_values(self.batches.section):
                self._add(batch, slice(done, done := done + len(batch.positions)), now_ms)
                self._add_directories(batch, names)
            progress(done, count)
        self._sort()
        self.directory_rows = np.flatnonzero(self.kinds == DIRECTORY)
        self.names = [names[inode_id] for inode_id in self.ids[self.directory_rows].tolist()]
        """The name of each directory, by its index."""
        self._entries = reader.records(sections.INODE_DIR)
        self._entry_positions = np.full(len(self.names), -1, np.int64)
        self.parents: Indexes = np.full(count, len(self.names), np.int32)
        """The index of the directory that lists each inode, or `tree.outside`."""
        with valid_values(reader.place_of(sections.INODE_DIR)):
            self.tree = self._tree(is_each_listed_once=self._read_children())

    def _add(self, batch: InodeBatch, rows: slice, now_ms: int) -> None:
        columns = batch.columns
        self.ids[rows], self._positions[rows] = columns["id"], batch.positions
        self.kinds[rows], self.policies[rows] = columns["kind"], columns["storage_policy"]
        self.lengths[rows], self.spaces[rows] = columns["length"], columns["space"]
        self.replications[rows], self.is_open[rows] = columns["replication"], columns["is_open"]
        modified, accessed = columns["modified_ms"], columns["accessed_ms"]
        ends_ms = [now_ms - days * DAY_MS for days in reversed(AGE_DAYS)]
        self.ages[rows] = len(AGE_DAYS) - np.searchsorted(ends_ms, np.maximum(modified, accessed))
        # Users can set any time, also one in the future.
        self.newest_change_ms = int(
            modified.max(where=modified <= now_ms, initial=self.newest_change_ms)
        )
        self.has_reads |= bool(((accessed > modified) & (columns["kind"] == FILE)).any())
        packed, places = np.unique(columns["permission"].view(np.uint64), return_inverse=True)
        users = (self.batches.owners(one)[0] for one in packed.tolist())
        known = self.owner_names
        self.owners[rows] = np.array([known.setdefault(user, len(known)) for user in users])[places]

    def _add_directories(self, batch: InodeBatch, names: dict[int, bytes]) -> None:
        columns = batch.columns
        indexes = np.flatnonzero(columns["kind"] == DIRECTORY)
        names.update(zip(columns["id"][indexes].tolist(), batch.names(indexes), strict=True))
        limits = np.maximum(columns["name_quota"], columns["space_quota"])[indexes]
        by_type = [at for at, inode in batch.parsed.items() if inode.directory.typeQuotas.quotas]
        for at in {*indexes[limits >= 0].tolist(), *by_type}:
            types = list(NO_QUOTAS.types)
            for entry in batch.parsed[at].directory.typeQuotas.quotas if at in batch.parsed else ():
                types[ORDINAL_OF_TYPE[entry.storageType]] = int64(entry.quota)
            name_quota, space_quota = (
                int(columns["name_quota"][at]),
                int(columns["space_quota"][at]),
            )
            self.quotas[int(columns["id"][at])] = Quotas(name_quota, space_quota, tuple(types))

    def _sort(self) -> None:
        """Orders the rows by id. Hadoop writes them in the order of a hash table."""
        if (self.ids[1:] > self.ids[:-1]).all():
            return
        order = np.argsort(self.ids)
        for column in (
            *(self.ids, self.lengths, self.spaces, self._positions, self.owners),
            *(self.kinds, self.ages, self.policies, self.replications, self.is_open),
        ):
            column[:] = column[order]
        if len(twice := self.ids[1:][self.ids[1:] == self.ids[:-1]]):
            raise self.batches.section.corrupt(f"inode {twice[0]} occurs twice")

    def _tree(self, *, is_each_listed_once: bool) -> DirectoryTree:
        root, outside = int(self.indexes_of([ROOT_INODE_ID])[0]), np.int32(len(self.names))
        if is_each_listed_once:
            with suppress(ValueError):  # A directory is its own ancestor.
                return DirectoryTree(np.append(self.parents[self.directory_rows], outside), root)
        self._choose_parents(root)
        return DirectoryTree(np.append(self.parents[self.directory_rows], outside), root)

    def _choose_parents(self, root: int) -> None:
        """Makes a forest of lists that contradict each other. The present tree is walked first, so
        a deleted directory that still lists an inode does not take it."""
        outside = len(self.names)
        tops = np.flatnonzero(self.parents[self.directory_rows] == outside).tolist()
        self.parents[:] = outside
        is_placed = np.zeros(len(self.ids), np.bool_)
        for top in (root, *tops, *range(outside)):
            waiting = [] if is_placed[self.directory_rows[top]] else [top]
            is_placed[self.directory_rows[top]] = True
            for directory in waiting:
                rows = self.children(directory)
                rows = rows[~is_placed[rows]]
                is_placed[rows], self.parents[rows] = True, directory
                below = rows[self.kinds[rows] == DIRECTORY]
                waiting += np.searchsorted(self.directory_rows, below).tolist()

    def _read_children(self) -> bool:
        """Sets the parents. Returns False if an inode is listed twice, or the root at all."""
        records, size, listed = self._entries, self.reader.sizes.usage_children, 0
        while records:
            first = records.next
            try:
                with valid_values(records):
                    listed += self._read_entries(size)
            except CorruptData:
                if not size:
                    raise
                records.seek(first)
                size = 0  # Reading the entries singly finds the offset of the damaged one.
        has_parent = self.parents != len(self.names)
        is_root_listed = has_parent[self.rows_of([ROOT_INODE_ID])[0]]
        return not is_root_listed and listed == int(np.count_nonzero(has_parent))

    def _read_entries(self, size: int) -> int:
        """Reads at least one entry, and more until they have `size` children. Returns the number
        of children."""
        records = self._entries
        parents, positions, counts, children = [], [], [], array("q")
        while records:
            entry = records.take(pb.INodeDirectorySection.DirEntry)
            before = len(children)
            children.fromlist(self._child_ids(entry))
            parents.append(entry.parent)
            positions.append(records.pos)
            counts.append(len(children) - before)
            if len(children) >= size:
                break
        indexes = self.indexes_of(parents)
        self._entry_positions[indexes] = positions
        self.parents[self.rows_of(children)] = np.repeat(indexes, counts)
        return len(children)

    def _child_ids(self, entry: pb.INodeDirectorySection.DirEntry) -> list[int]:
        return entry.children[:] + [self.references[at].referredId for at in entry.refChildren]

    # ---- lookups, which raise ValueError for an id that the image lacks

    def rows_of(self, inode_ids: Sequence[int]) -> Values:
        wanted = np.asarray(inode_ids, np.int64)
        rows = np.searchsorted(self.ids, wanted)
        if len(missing := wanted[self.ids.take(rows, mode="clip") != wanted]):
            raise ValueError(f"there is no inode {missing[0]}")
        return rows

    def indexes_of(self, inode_ids: Sequence[int]) -> Values:
        rows = self.rows_of(inode_ids)
        if (self.kinds[rows] != DIRECTORY).any():
            raise ValueError("an inode that is no directory has children")
        return np.searchsorted(self.directory_rows, rows)

    def children(self, directory: int) -> Values:
        """Returns the rows of the children that a directory has, or had when it was deleted."""
        if (position := int(self._entry_positions[directory])) < 0:
            return np.zeros(0, np.int64)
        self._entries.seek(position)
        return self.rows_of(self._child_ids(self._entries.take(pb.INodeDirectorySection.DirEntry)))

    def inode(self, row: int) -> Inode:
        self.batches.records.seek(int(self._positions[row]))
        return self.batches.records.take(Inode)

    def is_current(self, rows: Values) -> NDArray[np.bool_]:
        """Returns which of these inodes have a path. The result is False for the root."""
        return self.tree.is_current[self.parents[rows]]
