"""Data. SnapshotManager, snapshottable directories, and the snapshot states that the tree keeps for
them.

Snapshot states are copied on write: before an inode changes that a snapshot contains, its row is
copied to another row (a *snapshot copy*). Snapshot copies have the same columns, so code that reads
the status, ACL or blocks of an inode works for its copies as well. `snapshot_history` creates,
finds and drops them.
"""

from __future__ import annotations

from bisect import bisect_left, insort
from dataclasses import dataclass, field
from operator import attrgetter
from typing import Any

from pyroaring import BitMap

from hdfsd.base.containers.paged_dict import PagedDict
from hdfsd.base.containers.row_pairs import RowPairs
from hdfsd.base.ids import Block, BlockId
from hdfsd.namenode.namespace.state.tables.children import name_order
from hdfsd.namenode.namespace.state.tables.inode import Quotas
from hdfsd.namenode.namespace.state.tables.pending_recovery import UnfinishedBlock
from hdfsd.protocol.erasure.layout import Amount

NO_SNAPSHOT = -1
"""The id for no snapshot (Snapshot.NO_SNAPSHOT_ID). Real ids count from 0."""
CURRENT = 2**31 - 2
"""The id of the current state, which is above every snapshot's id (Snapshot.CURRENT_STATE_ID)."""
SNAPSHOT_ID_MAX = (1 << 28) - 1
"""The highest snapshot id (SnapshotManager.SNAPSHOT_ID_BIT_WIDTH)."""
QUOTA_MAX = 1 << 16
"""The most snapshots that one directory may have
(DirectorySnapshottableFeature.SNAPSHOT_QUOTA_DEFAULT)."""


Version = tuple[int, int]
"""A snapshot id and the row of a snapshot copy."""
Span = tuple[int, int, int]
"""Consecutive snapshots of one directory: its row, and the start and end of a slice of its list."""
Spans = tuple[Span, ...]
"""A set of snapshots. Its spans are sorted, and no two of them touch."""
_ID_OF = attrgetter("snapshot_id")


@dataclass(slots=True)
class Snapshot:
    """One snapshot. A snapshot with a higher id was taken later."""

    snapshot_id: int
    name: str

    def name_key(self) -> bytes:
        """Returns the key by which listings sort snapshots."""
        return name_order(self.name.encode(errors="surrogatepass"))


@dataclass(slots=True)
class SnapshottableDirectory:
    """The snapshots of one directory. `quota` is 0 for the root until snapshots of it are
    allowed."""

    quota: int
    snapshots: list[Snapshot] = field(default_factory=list)
    """The snapshots, oldest first. Only the methods of this class change them."""
    by_name: list[Snapshot] = field(init=False, repr=False, compare=False)
    """This list holds the same snapshots, sorted by name."""

    def __post_init__(self) -> None:
        self.by_name = sorted(self.snapshots, key=Snapshot.name_key)

    def named(self, name: str) -> Snapshot | None:
        at = self._place_of(name)
        is_there = at < len(self.by_name) and self.by_name[at].name == name
        return self.by_name[at] if is_there else None

    def _place_of(self, name: str) -> int:
        key = name_order(name.encode(errors="surrogatepass"))
        return bisect_left(self.by_name, key, key=Snapshot.name_key)

    def count_below(self, snapshot_id: int) -> int:
        """Returns the number of snapshots with a lower id."""
        snapshots = self.snapshots
        if snapshots and snapshots[-1].snapshot_id < snapshot_id:
            return len(snapshots)
        return bisect_left(snapshots, snapshot_id, key=_ID_OF)

    def add(self, snapshot: Snapshot) -> None:
        self.snapshots.insert(self.count_below(snapshot.snapshot_id), snapshot)
        insort(self.by_name, snapshot, key=Snapshot.name_key)

    def remove(self, snapshot: Snapshot) -> None:
        del self.snapshots[self.count_below(snapshot.snapshot_id)]
        del self.by_name[self._place_of(snapshot.name)]

    def rename(self, snapshot: Snapshot, name: str) -> None:
        self.remove(snapshot)
        snapshot.name = name
        self.add(snapshot)


class SnapshotManager:
    """All snapshots of a namespace, and the rows that only they contain.

    An inode's *version* is a snapshot copy with the id of the newest snapshot that it represents.
    It also represents all older snapshots of the inode, down to the previous version. A *deleted
    row* is a row that is no longer current (its inode was deleted or renamed away) but has
    versions. The deleted row that a rename leaves behind has the same inode id and the versions of
    the old place. In a namespace from Hadoop's image, the snapshots of an inode's rows may
    alternate or overlap, but all rows have the same state in one snapshot.

    Invariants: the id of every version is that of a snapshot that contains the inode; a deleted row
    has at least one version; an unchanged inode has none, and snapshots contain its current row.
    """

    def __init__(self) -> None:
        self.counter = 0
        """Id of the next snapshot. Ids are never reused, even after all snapshots were deleted."""
        self.count = 0
        self.last_inode_id = 0
        """No snapshot contains an inode with a higher id."""
        self.directories: dict[int, SnapshottableDirectory] = {}
        """The snapshottable directories, by row."""
        self.versions = RowPairs()
        """The versions of each row, oldest first."""
        self.rows_by_snapshot: dict[int, BitMap] = {}
        """The rows that have a version with each snapshot id."""
        self.renamed_from: dict[int, int] = {}
        """The deleted row that an inode left behind at its last rename, by the inode's newer
        row."""
        self.renamed_to: dict[int, int] = {}
        """The inverse of `renamed_from`."""
        self.deleted_inodes: PagedDict[int] = PagedDict()
        """The deleted row of each inode that is not current anywhere, by inode id."""
        self.unfinished_blocks: dict[BlockId, UnfinishedBlock] = {}
        """The blocks of deleted files that wait for a recovery, by id (`unfinished_blocks`)."""
        self.grown_blocks: dict[int, Block] = {}
        """The blocks that grew after a snapshot of their file, by id, with the length and stamp
        that DataNodes have. If the current file still has the block, its own entry is used
        instead."""
        self.copied_quotas: dict[int, Quotas] = {}
        """The quotas of directories' snapshot copies, by row."""
        self.deleted_children: dict[int, BitMap] = {}
        """The former children of each directory, by its row: deleted rows, and deleted trees that
        snapshots may contain and that are not fully removed yet."""
        self.deleted_snapshots: dict[int, None] = {}
        """Ids of deleted snapshots that rows still have versions for."""
        self.misplaced_rows: dict[int, list[int]] = {}
        """The former children of each renamed directory that may belong to the deleted row that it
        left behind."""
        self.unused_rows: dict[int, None] = {}
        """Deleted directories that have lost their last former child, and wait to be freed."""
        self.containing: PagedDict[Spans] = PagedDict()
        """A cache of the snapshots that contain each directory, by its row
        (`containing_snapshots`)."""
        self.shared_ids: dict[Spans, Spans] = {}
        """One shared copy of each value of `containing`, because most directories have the same
        value."""

    def forget_containing(self) -> None:
        """Clears the cache `containing`. Call this when a snapshot is created or deleted."""
        self.containing.clear()
        self.shared_ids.clear()

    def exists(self, snapshot_id: int) -> bool:
        """Returns whether a snapshot has this id. Every snapshot has a version of its root."""
        return snapshot_id in self.rows_by_snapshot and snapshot_id not in self.deleted_snapshots

    def index_version(self, row: int, snapshot_id: int) -> None:
        """Records that the row has a version with this snapshot's id."""
        rows = self.rows_by_snapshot.get(snapshot_id)
        if rows is None:
            rows = self.rows_by_snapshot[snapshot_id] = BitMap()
        rows.add(row)

    def add_deleted_child(self, directory: int, row: int) -> None:
        rows = self.deleted_children.get(directory)
        if rows is None:
            rows = self.deleted_children[directory] = BitMap()
        rows.add(row)

    def remove_deleted_child(self, directory: int, row: int) -> None:
        rows = self.deleted_children[directory]
        rows.remove(row)
        if not rows:
            del self.deleted_children[directory]

    @property
    def is_clean(self) -> bool:
        """Returns whether nothing is left of deleted snapshots, and all deleted rows are in their
        places."""
        return not self.deleted_snapshots and not self.misplaced_rows and not self.unused_rows

    def snapshottable(self) -> list[tuple[int, SnapshottableDirectory]]:
        """Returns the row and record of each directory with snapshots allowed. (The root is always
        in `directories`, with a quota of 0 until then.)"""
        return [(row, record) for row, record in self.directories.items() if record.quota]

    def version_at(self, row: int, snapshot_id: int) -> int:
        """Returns the row that represents an inode in a snapshot that contains it."""
        return self.versions.value_from(row, snapshot_id, row)

    def last_recorded(self, row: int) -> int:
        """Returns the snapshot id of a row's newest version, or NO_SNAPSHOT."""
        return self.versions.last_key(row, NO_SNAPSHOT)

    def last_copy(self, row: int) -> int:
        """Returns the newest copy of a deleted inode, or the row itself if there is no copy."""
        place = row
        while place in self.renamed_to:
            place = self.renamed_to[place]
        while not (versions := self.versions.get(place)) and place in self.renamed_from:
            place = self.renamed_from[place]
        return versions[-1][1] if versions else row

    def earlier_rows(self, row: int) -> list[int]:
        """Returns the row and all deleted rows that the same inode left behind, newest first."""
        found = [row]
        while (row := self.renamed_from.get(row, -1)) >= 0:
            found.append(row)
        return found

    def all_rows(self, row: int) -> list[int]:
        """Returns the rows of all places of the same inode, newest first, starting with the current
        or last one."""
        while row in self.renamed_to:
            row = self.renamed_to[row]
        return self.earlier_rows(row)


def needs_version(snapshot_id: Amount, recorded_id: Amount) -> Any:
    """Returns whether a snapshot that contains a row lacks a version of it. `recorded_id` is the
    snapshot of the row's newest version up to then. Both may be NO_SNAPSHOT. For arrays of ids, the
    result is an array of flags."""
    return snapshot_id > recorded_id


def is_unused(is_deleted: bool, has_versions: bool, has_former_children: bool) -> bool:
    """Returns whether nothing refers to a row any more, so that it can be freed."""
    return is_deleted and not has_versions and not has_former_children
