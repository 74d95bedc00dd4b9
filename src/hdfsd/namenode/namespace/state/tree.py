"""Core. The tree of inodes as rows of packed columns, behind an interface of ids and paths.

Rows are for the modules of this package; other packages use inode ids and paths. Each inode has one
row: fixed columns (`array`), its name (in a list of bytes), and side tables for what few inodes
have. `Namespace` is composed of these parts:

- `inode_index`: inode id → row
- `children`: the children of directories
- `file_blocks`: the blocks of files
- `directory_totals`: inodes and bytes below directories
- `ancestors`: searches from a row towards the root

Functions over the columns are in `attributes`, in `snapshot_copies`, and in `inode_records` for
images.

Invariants: the row of id i is `row_of(i)`; a live row other than the root's is in the children of
its parent exactly once, unless its tree was deleted and waits for `removal`; a path in the
directory cache has all its ancestors there too.
"""

from __future__ import annotations

from array import array
from collections import OrderedDict
from collections.abc import Container, Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.config.sizes import Sizes
from hdfsd.base.containers.name_column import new_names
from hdfsd.base.containers.row_values import PackedRowValues, RowValues
from hdfsd.base.containers.shrinking import shrink
from hdfsd.base.errors import ensure
from hdfsd.base.ids import FIRST_BLOCK_ID, ROOT_INODE_ID, Block, BlockId, GenStamp, InodeId
from hdfsd.base.twins import restated_in
from hdfsd.journal.editlog.ops import AclEntry
from hdfsd.namenode.namespace.state.ancestors import AncestorSearch, Shape
from hdfsd.namenode.namespace.state.stored_names import GROUP, USER, StoredNames
from hdfsd.namenode.namespace.state.tables.children import Children
from hdfsd.namenode.namespace.state.tables.directory_totals import DirectoryTotals
from hdfsd.namenode.namespace.state.tables.file_blocks import FileBlocks
from hdfsd.namenode.namespace.state.tables.inode import (
    DIRECTORY,
    FILE,
    FREE,
    NO_QUOTAS,
    NO_ROW,
    QUOTA_DONT_SET,
    ROOT,
    FileLayout,
    Permission,
    Quotas,
    packed_xattrs,
    unpacked_xattrs,
)
from hdfsd.namenode.namespace.state.tables.inode_index import InodeIndex
from hdfsd.namenode.namespace.state.tables.lease import Leases
from hdfsd.namenode.namespace.state.tables.pending_recovery import PendingRecovery
from hdfsd.namenode.namespace.state.tables.retained import Retained
from hdfsd.namenode.namespace.state.tables.snapshot import SnapshotManager, SnapshottableDirectory
from hdfsd.protocol.wire.messages import hdfs

_FIRST_GEN_STAMP = GenStamp(1000)
"""The generation stamp with which a new namespace starts (GenerationStamp.LAST_RESERVED_STAMP)."""


class OpenRecord:
    """The writer of a file under construction. `last_open` means that its last block is being
    written."""

    __slots__ = ("client_machine", "client_name", "last_open", "recovery")

    def __init__(self, client_name: str, client_machine: str, last_open: bool) -> None:
        self.client_name = client_name
        self.client_machine = client_machine
        self.last_open = last_open
        self.recovery: PendingRecovery | None = None


@dataclass(slots=True)
class _PolicyHolders:
    """The directories at which the search for a deleted inode's storage policy stops: those that
    still exist or were moved, and deleted ones that had a policy."""

    ids: array[int]
    index: InodeIndex
    snapshots: SnapshotManager
    policies: dict[int, int]

    def __contains__(self, row: Any) -> bool:
        if self.index.find(self.ids[row]) != NO_ROW or row in self.snapshots.renamed_to:
            return True
        return self.snapshots.last_copy(row) in self.policies


class Namespace:
    """All inodes, leases and counters.

    Only `apply` and its twin in the extension change it (and `inode_records`, while an image is
    loaded into a new one). The extension finds columns and side tables by their names.
    """

    def __init__(self, limits: Limits, root: Permission, now_ms: int) -> None:
        """Creates a new namespace with a root directory (16385) and a fresh set of counters."""
        self.limits = limits
        self.leases = Leases(limits.lease.soft_limit_ms, limits.lease.hard_limit_ms)
        self.retained = Retained(limits.default_ec_policy)
        self.snapshots = SnapshotManager()
        self.last_inode_id = ROOT_INODE_ID
        self.gen_stamp = _FIRST_GEN_STAMP
        self.gen_stamp_v1 = _FIRST_GEN_STAMP
        self.gen_stamp_v1_limit = GenStamp(0)
        self.last_block_id = BlockId(FIRST_BLOCK_ID - 1)
        self.last_striped_block_id = BlockId(-(2**63))
        self.permissions: list[Permission] = []
        self.layouts: list[FileLayout] = []
        self._permission_index: dict[tuple[str, str, int], int] = {}
        self._layout_index: dict[FileLayout, int] = {}
        self.stored_names = StoredNames()
        # columns
        self.ids = array("q")
        self.parents = array("i")
        self.names = new_names()
        self.kinds = array("B")
        self.perms = array("I")
        self.mtimes = array("q")
        self.atimes = array("q")
        self.layout_of = array("I")
        self.index = InodeIndex()
        self.children = Children(self.names)
        self.blocks = FileBlocks()
        # side tables, by row
        self.open_files: dict[int, OpenRecord] = {}
        self.recovering: set[int] = set()
        """The open files that have a pending recovery."""
        self.symlinks: dict[int, bytes] = {}
        self.acls: RowValues[tuple[AclEntry, ...]] = RowValues()
        self.xattrs = PackedRowValues(packed_xattrs, unpacked_xattrs)
        self.directory_policies: dict[int, int] = {}
        self.directory_ec_policies: dict[int, str] = {}
        """The name of the erasure coding policy of each directory and snapshot copy with one."""
        self.satisfier_queue: OrderedDict[int, None] = OrderedDict()
        """The inodes that wait for the storage policy satisfier, oldest first."""
        self.satisfier_taken: dict[int, bytes] = {}
        """The inodes that a satisfier has taken from this NameNode, each with its client id."""
        self.zones: dict[int, hdfs.ZoneEncryptionInfoProto] = {}
        """The roots of encryption zones, also their snapshot copies. The values never change."""
        self.quotas: dict[int, Quotas] = {}
        """Quotas of the root, and of directories that have any."""
        self.detached: dict[int, None] = {}
        """Tops of deleted trees whose rows are not all freed yet, oldest first (`removal`)."""
        self.removal_path: list[int] = []
        """The path from the first detached tree's top (exclusive) to the directory that `removal`
        is working on."""
        self.watches: list[dict[int, None]] = []
        """One dictionary per running walk in steps; rows that change or move are added to it."""
        # A directory has its totals in the columns in which a file has its block.
        blocks = self.blocks
        self.totals = DirectoryTotals(
            self.parents,
            blocks.ids,
            blocks.lengths,
            blocks.stamps,
            self.directory_policies,
            limits.sizes,
        )
        self.shape = Shape(self.parents, self.kinds, limits.sizes)
        self.policy_search = AncestorSearch(self.shape, self.directory_policies)
        self.kept_policy_search = AncestorSearch(
            self.shape,
            _PolicyHolders(self.ids, self.index, self.snapshots, self.directory_policies),
        )
        self.zone_search = AncestorSearch(self.shape, self.zones)
        self.ec_policy_search = AncestorSearch(self.shape, self.directory_ec_policies)
        self._detached_search = AncestorSearch(self.shape, self.detached)
        self.traversals: dict[tuple[object, int], int] = {}
        """The principals and directories that have passed `permission.check_traverse`, each with
        the value of `Shape.changes` at that time. An entry with an older value is invalid. The
        table is cleared when the owner, group, mode or ACL of any directory changes."""
        self.extra_rows = 0
        """Number of rows whose inode has another row: snapshot copies, and deleted rows left by
        renames."""
        self.free_rows = array("i")
        self._directories: dict[str, int] = {}
        """A cache of the rows of directories, by path."""
        self._long_directory = ("", ROOT)
        """The last directory that was found and whose path is too long for the cache."""
        self.new_row(ROOT_INODE_ID, b"", DIRECTORY, self.intern_permission(*root), now_ms, 0)
        self.index.add(ROOT_INODE_ID, ROOT)
        self.quotas[ROOT] = NO_QUOTAS._replace(namespace=QUOTA_DONT_SET)
        self.snapshots.directories[ROOT] = SnapshottableDirectory(quota=0)
        self._directories[""] = ROOT

    @property
    def sizes(self) -> Sizes:
        return self.limits.sizes

    @property
    def inode_count(self) -> int:
        """Returns the number of inodes, including those only in snapshots and those still to be
        freed."""
        return len(self.ids) - len(self.free_rows) - self.extra_rows

    # ---- rows

    def new_row(
        self, inode_id: int, name: bytes, kind: int, permission: int, mtime_ms: int, atime_ms: int
    ) -> int:
        """Creates a row that is in no directory and not in the index."""
        if self.free_rows:
            row = self.free_rows.pop()
            self.ids[row] = inode_id
            self.names[row] = name
            self.kinds[row] = kind
            self.perms[row] = permission
            self.mtimes[row] = mtime_ms
            self.atimes[row] = atime_ms
            if kind == DIRECTORY:
                self.totals.reset(row)
        else:
            row = len(self.ids)
            self.ids.append(inode_id)
            self.parents.append(NO_ROW)
            self.names.append(name)
            self.kinds.append(kind)
            self.perms.append(permission)
            self.mtimes.append(mtime_ms)
            self.atimes.append(atime_ms)
            self.layout_of.append(0)
            self.blocks.add_row()
        return row

    def take_next(self, rows: Sequence[int]) -> None:
        """Makes the next new inodes take these free rows, in this order."""
        self.free_rows.extend(reversed(rows))

    @restated_in("namenode.namespace.state.batch_freeing._free")
    def free_row(self, row: int) -> None:
        """Frees a row. It must be in no directory and not in the index, and have no attributes
        (`clear_row`)."""
        if self.kinds[row] == DIRECTORY:
            self.totals.forget(row)
            self.totals.reset(row)
            self.snapshots.containing.discard(row)
            self.shape.changes += 1
        self.kinds[row] = FREE
        self.names[row] = b""
        self.parents[row] = NO_ROW
        self.layout_of[row] = 0
        self.blocks.clear(row)
        self.free_rows.append(row)

    @restated_in("namenode.namespace.state.batch_freeing._empty")
    def clear_row(self, row: int) -> None:
        """Removes an inode from the side tables."""
        if self.kinds[row] == FILE:
            if row in self.open_files:
                self.close_file(row)
        elif self.kinds[row] == DIRECTORY:
            self.totals.update_below(row)
            self.shape.changes += 1
            self.children.clear(row)
            self.directory_policies.pop(row, None)
            self.directory_ec_policies.pop(row, None)
            self.zones.pop(row, None)
            self.snapshots.directories.pop(row, None)
            self.snapshots.copied_quotas.pop(row, None)
            self.quotas.pop(row, None)
        else:
            self.symlinks.pop(row, None)
        if self.acls.pages:
            self.acls.discard(row)
        if self.xattrs.pages:
            self.xattrs.discard(row)
            self.satisfier_queue.pop(row, None)
            self.satisfier_taken.pop(row, None)

    def intern_permission(self, user: str, group: str, mode: int) -> int:
        index = self._permission_index.get((user, group, mode))
        if index is None:
            permission = Permission(user, group, mode)
            index = self._permission_index[permission] = len(self.permissions)
            self.permissions.append(permission)
            self.stored_names.add(((USER, user), (GROUP, group)))
        return index

    def set_permission(self, row: int, user: str, group: str, mode: int) -> None:
        """Changes the permission of an inode. A change of its ACL must call this too."""
        self.perms[row] = self.intern_permission(user, group, mode)
        if self.kinds[row] == DIRECTORY:
            self.traversals.clear()

    def intern_layout(self, layout: FileLayout) -> int:
        index = self._layout_index.get(layout)
        if index is None:
            index = self._layout_index[layout] = len(self.layouts)
            self.layouts.append(layout)
        return index

    def intern_plain_layout(self, replication: int, block_size: int, ec_policy_id: int = 0) -> int:
        """Interns the layout of a file without a storage policy."""
        return self.intern_layout(FileLayout(replication, block_size, 0, ec_policy_id))

    def open_file(self, row: int, client: str, machine: str, last_open: bool, now_ms: int) -> None:
        self.open_files[row] = OpenRecord(client, machine, last_open)
        self.leases.add(client, InodeId(self.ids[row]), now_ms)

    def set_recovery(self, row: int, recovery: PendingRecovery) -> None:
        self.open_files[row].recovery = recovery
        self.recovering.add(row)

    def close_file(self, row: int) -> None:
        self.recovering.discard(row)
        del self.open_files[row]
        shrink(self.open_files)
        self.leases.remove(InodeId(self.ids[row]))

    # ---- lookup by id

    def row_of(self, inode_id: int) -> int:
        """Returns the row of an inode, or NO_ROW when there is no such inode."""
        row = self.index.find(inode_id)
        return NO_ROW if self.detached and row > ROOT and not self._is_attached(row) else row

    def _is_attached(self, row: int) -> bool:
        """Returns whether a row's tree is still in the namespace."""
        return not self._detached_search.covers(row)

    def is_current(self, row: int) -> bool:
        """Returns whether the row is the current one of its inode."""
        return self.row_of(self.ids[row]) == row

    def is_deleted(self, row: int) -> bool:
        """Returns whether the row's inode was deleted or renamed away, and snapshots may contain it
        there."""
        return self.index.find(self.ids[row]) != row

    def newest_row(self, inode_id: int) -> int:
        """Returns the newest row of an inode that exists or existed, or NO_ROW when nothing is left
        of it."""
        row = self.index.find(inode_id)
        return row if row != NO_ROW else self.snapshots.deleted_inodes.get(inode_id, NO_ROW)

    def rows_by_id(self) -> Iterator[int]:
        """Yields the rows of the current inodes, by ascending id."""
        for row in self.index.rows():
            if not self.detached or self._is_attached(row):
                yield row

    def _existing_row(self, inode_id: int) -> int:
        row = self.row_of(inode_id)
        if row < 0:
            raise KeyError(inode_id)
        return row

    def has(self, inode_id: InodeId) -> bool:
        return self.row_of(inode_id) >= 0

    def path_of(self, inode_id: InodeId) -> str:
        """Returns the path of an inode. Raises KeyError when there is no such inode."""
        return self.path_of_row(self._existing_row(inode_id))

    def blocks_of(self, inode_id: InodeId) -> tuple[Block, ...]:
        """Returns the blocks of a file. Raises KeyError when there is no such inode."""
        return self.blocks.of(self._existing_row(inode_id))

    def writer_of(self, inode_id: InodeId) -> tuple[str, str] | None:
        """Returns (client name, client machine) of a file under construction. Raises KeyError when
        there is no such inode."""
        record = self.open_files.get(self._existing_row(inode_id))
        return None if record is None else (record.client_name, record.client_machine)

    def leased_files(self, after: int = 0) -> Iterator[tuple[InodeId, str]]:
        """Yields (inode id, holder) in ascending order, from the first id above `after`, without
        deleted files whose leases are not released yet."""
        for inode_id, holder in self.leases.open_files(after):
            if self.has(inode_id):
                yield inode_id, holder

    # ---- lookup by path

    def lookup(self, path: str) -> int:
        """Returns the row at a plain path (no `//`, no trailing `/` but the root's), or NO_ROW."""
        parent, _, name = path.rpartition("/")
        if not name:
            return ROOT
        directory = self.directory_row(parent)
        return self.children.find(directory, name.encode()) if directory >= 0 else NO_ROW

    def directory_row(self, path: str) -> int:
        """Returns the row of the directory at this path ("" is the root), or NO_ROW if it is
        missing or a file."""
        row = self._directories.get(path)
        return row if row is not None else self._find_directory(path)

    def _find_directory(self, path: str) -> int:
        if len(self._directories) > self.sizes.cached_directories:
            self.forget_directories()
        known, row = self._nearest_known(path)
        end = len(known)
        while end < len(path):
            start, end = end + 1, path.find("/", end + 1)
            if end < 0:
                end = len(path)
            row = self.children.find(row, path[start:end].encode())
            if row < 0 or self.kinds[row] != DIRECTORY:
                return NO_ROW
            if end <= self.sizes.cached_path_chars:
                self._directories[path[:end]] = row
        if end > self.sizes.cached_path_chars:
            self._long_directory = (path, row)
        return row

    def _nearest_known(self, path: str) -> tuple[str, int]:
        """Returns the path and the row of a cached directory at or above a path."""
        if not path.startswith("/"):
            return path, NO_ROW
        known, row = self._long_directory
        if known and path.startswith(known) and path[len(known) : len(known) + 1] in ("", "/"):
            return known, row
        known = path[: path.rfind("/", 0, self.sizes.cached_path_chars + 1)]
        while (row := self._directories.get(known, NO_ROW)) == NO_ROW:
            known = known.rpartition("/")[0]
        return known, row

    def forget_directory(self, path: str, row: int) -> None:
        """Removes a path and all below it from the cache, before a rename or deletion."""
        self._long_directory = ("", ROOT)
        waiting, left = [(path, row)], self.sizes.forgotten_children
        for place, directory in waiting:
            if self._directories.pop(place, None) is None:
                continue
            children = self.children.rows.get(directory, ())
            if (left := left - len(children)) < 0:
                self.forget_directories()
                return
            for child in children:
                name = self.names[child].decode(errors="surrogateescape")
                waiting.append((f"{place}/{name}", child))

    def forget_directories(self) -> None:
        self._long_directory = ("", ROOT)
        self._directories.clear()
        self._directories[""] = ROOT

    def path_of_row(self, row: int) -> str:
        """Returns the path of a row. The row may be a snapshot's copy of an inode, even of the
        root."""
        parts: list[bytes] = []
        while (parent := self.parents[row]) != NO_ROW:
            parts.append(self.names[row])
            row = parent
        ensure("tree", self.ids[row] == ROOT_INODE_ID, "an inode without a parent has no path")
        parts.reverse()
        return "/" + b"/".join(parts).decode()

    def search_for(self, ancestors: Container[int]) -> AncestorSearch:
        """Returns a search that tells for many rows whether they are at or below these rows."""
        return AncestorSearch(self.shape, ancestors)

    def subtree(self, row: int) -> Iterator[int]:
        """Yields the row and all below it, parents first."""
        stack = [row]
        while stack:
            row = stack.pop()
            yield row
            below = self.children.rows.get(row)
            if below is not None:
                stack.extend(below)

    # ---- changes of the tree

    def add_inode(
        self,
        directory: int,
        inode_id: int,
        name: bytes,
        kind: int,
        permission: int,
        times_ms: tuple[int, int],
    ) -> int:
        """Adds an inode to a directory and moves the directory's modification time forward.
        `times_ms` holds the modification and access times."""
        mtime_ms, atime_ms = times_ms
        row = self.new_row(inode_id, name, kind, permission, mtime_ms, atime_ms)
        self.index.add(inode_id, row)
        self.link(directory, row)
        if self.mtimes[directory] < mtime_ms:
            self.mtimes[directory] = mtime_ms
        if self.last_inode_id < inode_id:
            self.last_inode_id = InodeId(inode_id)
        return row

    def link(self, directory: int, row: int) -> None:
        """Puts a row under a directory that has no child of its name."""
        self.children.add(directory, row)
        self.parents[row] = directory
        for watch in self.watches:
            watch[row] = None

    def unlink(self, row: int) -> None:
        """Removes a row from its directory without freeing it."""
        self.children.remove(self.parents[row], row)
        self.set_parent(row, NO_ROW)

    def set_parent(self, row: int, directory: int) -> None:
        """Changes the parent of a row without changing the lists of children."""
        if self.kinds[row] == DIRECTORY:
            self.totals.update_below(row)
            self.shape.changes += 1
        self.parents[row] = directory

    @restated_in("namenode.namespace.state.batch_freeing.Deletion.run")
    def free_inode(self, row: int) -> list[int]:
        """Frees a row that is in no directory and has no children; returns its blocks' ids."""
        block_ids = self.blocks.tail(row, 0)[0] if self.kinds[row] == FILE else []
        self.blocks.total -= len(block_ids)
        self.clear_row(row)
        self.index.remove(self.ids[row])
        self.free_row(row)
        return block_ids
