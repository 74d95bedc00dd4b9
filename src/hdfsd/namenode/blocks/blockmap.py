"""Core. Maps each block id to its generation stamp, length, replication, file, state and replicas.

A block is one row of packed columns and takes about 60 bytes. The row has room for three replicas;
further ones are in a side table. A row is reused after its block is removed, so anything that
outlives a call must store block ids.

An erasure-coded block group has a row without replicas, followed by one row for each of its data
and parity blocks, which are called units. A unit has a replication of 1, and its file, state,
generation stamp and length follow from those of its group.

A group of RS-6-3 takes about 200 bytes.
"""

from __future__ import annotations

from array import array
from bisect import bisect_right
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from enum import Enum, IntEnum
from typing import NamedTuple

from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.containers.id_index import IdIndex
from hdfsd.base.errors import ensure
from hdfsd.base.ids import FIRST_BLOCK_ID, Block, BlockId, GenStamp, InodeId
from hdfsd.base.twins import restated_in
from hdfsd.namenode.blocks.block_values import BlockValues
from hdfsd.namenode.blocks.datanodes import DataNode, Storage
from hdfsd.namenode.blocks.group_layouts import GroupLayouts
from hdfsd.protocol.erasure.layout import Layout, group_id, unit_index
from hdfsd.protocol.wire.replica_state import ReplicaState
from hdfsd.protocol.wire.storage_policies import HOT, BlockStoragePolicy

WIDTH = 3
"""The number of replicas that are kept in the row itself."""
PAGE_BITS = 10
PAGE_MASK = (1 << PAGE_BITS) - 1
SEQUENTIAL_END = FIRST_BLOCK_ID + (1 << 53)
"""The end of the sequential ids, also after a restore. Older, random ids are found in a dict."""
NO_ROW = -1
SAFE = 0x80
"""A flag in the column of states: the block is complete and has enough replicas to count towards
leaving safe mode. On a unit it means that the unit is not empty and has a good replica."""
UNIT = 0x40
"""A flag in the column of states: the row is a unit."""
STORED = 0x20
"""A flag in the column of states: the row is a unit that is not empty."""
STATE = 0x0F
GROUP_KEY_MASK = (1 << 60) - 1


def group_key(block_id: int) -> int:
    """Returns the key in `BlockMap.groups` for the id of a group or of one of its units."""
    return block_id >> 4 & GROUP_KEY_MASK


class BlockState(IntEnum):
    """Hadoop's HdfsServerConstants.BlockUCState, by name."""

    COMPLETE = 0
    UNDER_CONSTRUCTION = 1
    UNDER_RECOVERY = 2
    COMMITTED = 3


BEING_WRITTEN = (BlockState.UNDER_CONSTRUCTION, BlockState.UNDER_RECOVERY)
_STATES = tuple(BlockState)
"""The states by number. Calling the enum takes ten times as long."""


class AddResult(Enum):
    """The result of adding a replica (DatanodeStorageInfo.AddBlockResult)."""

    ADDED = "added"
    REPLACED = "replaced"
    """The replica was on another storage of the same node."""
    ALREADY = "already"


class CorruptReason(Enum):
    """Why a replica is bad (CorruptReplicasMap.Reason)."""

    REPORTED = "CORRUPTION_REPORTED"
    GEN_STAMP = "GENSTAMP_MISMATCH"
    SIZE = "SIZE_MISMATCH"
    STATE = "INVALID_STATE"


@dataclass(frozen=True, slots=True)
class CorruptMark:
    reason: CorruptReason
    gen_stamp: int
    """The generation stamp of the reported replica: a DataNode deletes only one that matches."""


@dataclass(slots=True)
class WrittenReplica:
    """A replica of a block that is being written (ReplicaUnderConstruction)."""

    storage: Storage
    gen_stamp: int
    state: int = ReplicaState.RBW
    chosen_primary: bool = False
    reported: bool = False
    """Whether the DataNode has reported the replica; until then it is only expected there."""
    length: int = 0
    """The length in its last report."""
    registrations: int = field(init=False, compare=False)
    """The DataNode's number of registrations when the replica was last expected or reported."""
    damaged_at: int | None = field(default=None, compare=False)
    """The DataNode's number of registrations when the replica was reported as damaged. It serves
    only monitoring, because a recovery asks the DataNodes."""

    def __post_init__(self) -> None:
        self.registrations = self.storage.node.registrations

    @property
    def is_damaged(self) -> bool:
        """Whether this replica is known to be damaged. That is forgotten when the DataNode
        registers again, because an operator may have repaired the replica meanwhile."""
        return self.damaged_at == self.storage.node.registrations

    def block(self, block_id: BlockId) -> Block:
        """Returns the block with the length and the generation stamp of this replica."""
        return Block(block_id, self.length, GenStamp(self.gen_stamp))


@dataclass(frozen=True, slots=True)
class RecoveryAttempt:
    """A block recovery and its primary DataNode (PendingRecoveryBlocks)."""

    primary: DataNode
    registrations: int
    """The primary's number of registrations when the attempt began: a node that registers again has
    lost its commands."""
    until_ms: int

    def is_running(self, now_ms: int) -> bool:
        primary = self.primary
        same = primary.registered and primary.registrations == self.registrations
        return same and now_ms <= self.until_ms


@dataclass(slots=True)
class UnderConstruction:
    """Data of a block that is needed only until it is complete (BlockUnderConstructionFeature)."""

    replicas: list[WrittenReplica] = field(default_factory=list)
    outdated: list[WrittenReplica] = field(default_factory=list)
    """Reported replicas whose generation stamp is older than the block's."""
    recovery_id: GenStamp | None = None
    attempt: RecoveryAttempt | None = None
    truncate_to: int | None = None
    """The length in bytes to which recovery cuts the block, for a truncate."""
    copy_of: BlockId | None = None
    """The block from whose first bytes recovery creates this one (copy on truncate)."""
    keeps_source: bool = True
    """Whether a file or snapshot still uses the block `copy_of`. If not, that block is removed
    together with this record."""

    def note(self, storage: Storage, gen_stamp: int, state: int, length: int = 0) -> None:
        """Records a reported replica, which replaces the node's earlier report
        (addReplicaIfNotPresent). An RBW report with an older stamp than the recorded one is ignored
        as delayed, because the DataNodes of a recovered pipeline get the new stamp before the
        NameNode records it."""
        for replica in self.replicas:
            if replica.storage.node is storage.node:
                if gen_stamp >= replica.gen_stamp or state != ReplicaState.RBW:
                    replica.storage, replica.gen_stamp, replica.state = storage, gen_stamp, state
                    replica.reported, replica.length = True, length
                    replica.registrations = storage.node.registrations
                return
        self.replicas.append(
            WrittenReplica(storage, gen_stamp, state, reported=True, length=length)
        )

    def drop_outdated(self, gen_stamp: int, *, keeps_newer: bool = False) -> None:
        """Moves replicas with an older stamp to `outdated` (getStaleReplicas). Replicas with a
        newer stamp are dropped too, unless the block may still get their stamp (`keeps_newer`)."""
        for replica in self.replicas:
            if replica.gen_stamp != gen_stamp:
                self._sort_out(gen_stamp, keeps_newer)
                return

    def _sort_out(self, gen_stamp: int, keeps_newer: bool) -> None:
        for replica in self.replicas:
            if replica.reported and replica.gen_stamp < gen_stamp:
                node = replica.storage.node
                self.outdated = [r for r in self.outdated if r.storage.node is not node]
                self.outdated.append(replica)
        self.replicas = [
            r
            for r in self.replicas
            if r.gen_stamp == gen_stamp or (keeps_newer and r.gen_stamp > gen_stamp)
        ]

    def abandoned_replicas(self) -> list[WrittenReplica]:
        """Returns the outdated replicas on DataNodes that are no longer in the pipeline."""
        writing = {replica.storage.node.uuid for replica in self.replicas}
        return [r for r in self.outdated if r.storage.node.uuid not in writing]

    def note_damage(self, node_uuid: str) -> None:
        for replica in self.replicas:
            if replica.storage.node.uuid == node_uuid:
                replica.damaged_at = replica.storage.node.registrations

    def forget(self, storage: Storage) -> None:
        self.replicas = [r for r in self.replicas if r.storage is not storage]

    def forget_unfinished(self, storage: Storage) -> None:
        """Forgets the storage's replica if its state is RWR."""
        if any(r.storage is storage and r.state == ReplicaState.RWR for r in self.replicas):
            self.forget(storage)


class Columns(NamedTuple):
    """The parts of the map, for code that works on many rows at once."""

    values: BlockValues
    states: bytearray
    slots: array[int]
    extra: dict[int, list[int]]
    random_ids: dict[int, int]


class BlockMap:
    """The table of all blocks. The counts of complete and safe blocks are updated with every
    change."""

    def __init__(
        self, storages: Sequence[Storage], safe_replication: int = 1, sizes: Sizes = ORDINARY
    ) -> None:
        """Takes the registry's list of storages by index, which may grow later."""
        self.storages = storages
        self.sizes = sizes
        self.safe_replication = safe_replication
        self._values = values = BlockValues()
        self._ids, self._stamps, self._lengths = values.ids, values.stamps, values.lengths
        self._inodes, self._replication = values.inodes, values.replications
        self._entry, self._positions = values.entry, values.positions
        self._states = bytearray()
        self._slots = array("i")
        """The replicas, in WIDTH slots per row. A slot holds a storage's index + 1, or 0 if it is
        empty. Empty slots come last in their row."""
        self._extra: dict[int, list[int]] = {}
        self._free: list[int] = []
        self.sequential = IdIndex(PAGE_BITS, empty=0)
        """The row + 1 of each block with a sequential id."""
        self._pages = self.sequential.pages
        self._others: dict[int, int] = {}
        """The rows of blocks with random ids."""
        self.groups = IdIndex(PAGE_BITS, empty=0)
        """The row + 1 of each block group, by `group_key`."""
        self.layouts = GroupLayouts()
        self._layout_of = self.layouts.numbers
        self.group_counts = self.layouts.counts
        """The number of block groups with each layout."""
        self._free_groups: dict[int, list[int]] = {}
        """The rows of removed groups, by the number of unit rows that follow them."""
        self._uncounted = 0
        """The number of rows that `len` must not count: those of units and of removed groups."""
        self._corrupt_units: dict[int, set[int]] = {}
        """The rows of the units in `corrupt`, by the row of their group."""
        self._corrupt_unit_count = 0
        self.corrupt: dict[int, dict[int, CorruptMark]] = {}
        """The replicas that are known to be corrupt, by row and storage index."""
        self.open: dict[int, UnderConstruction] = {}
        """The construction state of each block that is not complete, by row."""
        self.policy_of_file: Callable[[InodeId], BlockStoragePolicy] = lambda _: HOT
        """The function that finds the storage policy of a file. The NameNode sets it, so that no
        policy is stored per block and a change of a directory's policy needs no walk."""
        self.complete_count = 0
        self.safe_count = 0

    def __len__(self) -> int:
        return len(self._states) - len(self._free) - self._uncounted

    @property
    def corrupt_count(self) -> int:
        """The number of blocks and groups that have a corrupt replica."""
        return len(self.corrupt) - self._corrupt_unit_count + self.corrupt_group_count

    @property
    def corrupt_group_count(self) -> int:
        return len(self._corrupt_units)

    # --- rows ----------------------------------------------------------------------------------

    def row(self, block_id: int) -> int:
        """Returns the row of a block, or NO_ROW if the block is not in the map."""
        if FIRST_BLOCK_ID <= block_id < SEQUENTIAL_END:
            page = self._pages.get(block_id >> PAGE_BITS)  # Most blocks are found without a call.
            found = 0 if page is None else page[block_id & PAGE_MASK]
            return (found or self.sequential.scattered.get(block_id, 0)) - 1
        found = 0 if unit_index(block_id) else self.groups.get(group_key(block_id))
        return found - 1 if found else self._others.get(block_id, NO_ROW)

    @restated_in(
        "namenode.blocks.columns.table.BlockTable.replica_rows", "reports::compare_replicas"
    )
    def replica_row(self, block_id: int) -> int:
        """Works like `row`, but also finds the units of groups. An old block with a random id may
        lie within a group's range of ids, so an exact match takes precedence."""
        if FIRST_BLOCK_ID <= block_id < SEQUENTIAL_END:
            page = self._pages.get(block_id >> PAGE_BITS)
            found = 0 if page is None else page[block_id & PAGE_MASK]
            return (found or self.sequential.scattered.get(block_id, 0)) - 1
        row = self._others.get(block_id, NO_ROW)
        if row != NO_ROW and not self._layout_of[row]:
            return row
        units = self.unit_rows(self.row(group_id(block_id)))
        return units[unit_index(block_id)] if unit_index(block_id) < len(units) else NO_ROW

    def require_row(self, block_id: int) -> int:
        """Returns the row of a block. Raises KeyError if the block is not in the map."""
        row = self.row(block_id)
        if row == NO_ROW:
            raise KeyError(block_id)
        return row

    def rows(self) -> Iterator[int]:
        """Yields the rows of all blocks and groups. The map may change during the iteration, but
        rows that are added meanwhile may be missed."""
        for row in range(len(self._states)):
            if not self._positions[row] and self._inodes[self._entry(row)]:
                yield row

    def add(self, inode_id: InodeId, block: Block, replication: int, state: BlockState) -> int:
        """Adds a row without replicas. Raises InvariantBroken when the id is already there."""
        ensure("B1", self.row(block.block_id) == NO_ROW, "the block is in the map already", block)
        if self._free:
            row = self._free.pop()
            at = self._entry(row)
            self._ids[at], self._stamps[at] = block.block_id, block.gen_stamp
            self._lengths[at], self._inodes[at] = block.num_bytes, inode_id
            self._replication[at], self._states[row] = replication, state
        else:
            row = len(self._states)
            self._values.append(
                block.block_id, block.gen_stamp, block.num_bytes, inode_id, replication
            )
            self._states.append(state)
            self._layout_of.append(0)
            self._slots.extend((0,) * WIDTH)
        self._index(block.block_id, row)
        if state == BlockState.COMPLETE:
            self.complete_count += 1
            self._recount(row)
        else:
            self.open[row] = UnderConstruction()
        return row

    def add_rows(
        self, ids: bytes, stamps: bytes, lengths: bytes, inodes: bytes, replications: bytes
    ) -> range:
        """Adds complete blocks without replicas, from columns. The caller adds the new rows to the
        pages (`block_columns`)."""
        rows = self._extend(1, ids, stamps, lengths, inodes, replications)
        self.complete_count += len(rows)
        if self.safe_replication <= 0:
            for row in rows:
                self._recount(row)
        return rows

    def add_complete(
        self, ids: bytes, stamps: bytes, lengths: bytes, inodes: bytes, replications: bytes
    ) -> None:
        """Adds many complete blocks, given as columns. Unlike `add_rows`, it reuses free rows, and
        updates the index from ids to rows. The ids must be new, ascending and within the sequential
        range."""
        id_of, stamp_of, length_of, inode_of = (
            array("q", c) for c in (ids, stamps, lengths, inodes)
        )
        replication_of = array("h", replications)
        reused = min(len(self._free), len(id_of))
        for at in range(reused):
            block = Block(BlockId(id_of[at]), length_of[at], GenStamp(stamp_of[at]))
            self.add(InodeId(inode_of[at]), block, replication_of[at], BlockState.COMPLETE)
        columns = (id_of, stamp_of, length_of, inode_of, replication_of)
        row = self.add_rows(*[column[reused:].tobytes() for column in columns]).start
        start = reused
        while start < len(id_of):
            end = bisect_right(id_of, id_of[start] | PAGE_MASK)
            page = self.extended_page(id_of[start] >> PAGE_BITS, end - start)
            for block_id in id_of[start:end]:
                row += 1
                page[block_id & PAGE_MASK] = row
            start = end

    @restated_in("namenode.blocks.columns.table.BlockTable.remove")
    def remove(self, row: int) -> None:
        """Removes the block or group, and all of its replicas."""
        flags = self._states[row]
        if flags & STATE == BlockState.COMPLETE:
            self.complete_count -= 1
        if flags & SAFE:
            self.safe_count -= 1
        self._inodes[self._entry(row)] = 0
        self._clear(row)
        if self._layout_of[row]:
            for unit in self.unit_rows(row):
                self._clear(unit)
            self._corrupt_unit_count -= len(self._corrupt_units.pop(row, ()))
        self._unindex(self._ids[self._entry(row)])
        self.release([row])

    def release(self, rows: list[int]) -> None:
        """Frees emptied blocks, or groups of one layout. Their ids must have left the index."""
        layout = self.layout(rows[0])
        if layout is None:
            self._free.extend(rows)
        else:
            for row in rows:
                self._layout_of[row] = 0
            self.group_counts[layout] -= len(rows)
            self._free_groups.setdefault(layout.units, []).extend(rows)
            self._uncounted += len(rows)

    def _clear(self, row: int) -> None:
        if self._slots[row * WIDTH]:
            for storage in self.holders(row):
                storage.rows.discard(row)
            for slot in range(row * WIDTH, row * WIDTH + WIDTH):
                self._slots[slot] = 0
        self._states[row] = 0
        self._extra.pop(row, None)
        self.corrupt.pop(row, None)
        self.open.pop(row, None)

    def _index(self, block_id: int, row: int) -> None:
        if FIRST_BLOCK_ID <= block_id < SEQUENTIAL_END:
            self.sequential.put(block_id, row + 1)
        elif self._layout_of[row] and not unit_index(block_id):
            self.groups.put(group_key(block_id), row + 1)
        else:
            self._others[block_id] = row

    def page(self, number: int) -> array[int] | None:
        """Returns a page, which holds row + 1 for each id from `number << PAGE_BITS` on, and 0 for
        an unused id."""
        return self._pages.get(number)

    def extended_page(self, number: int, added: int) -> array[int]:
        """Returns a page, which is created if necessary, and counts `added` new ids in it. The
        caller must then enter their rows."""
        return self.sequential.extended_page(number, added)

    def _unindex(self, block_id: int) -> None:
        if FIRST_BLOCK_ID <= block_id < SEQUENTIAL_END:
            self.sequential.delete(block_id)
        elif self._others.pop(block_id, None) is None:
            self.groups.delete(group_key(block_id))

    # --- groups --------------------------------------------------------------------------------

    def add_group(self, inode_id: InodeId, group: Block, layout: Layout, state: BlockState) -> int:
        """Adds the rows of a group and of its units. Raises InvariantBroken when the id is already
        there."""
        ensure("B1", self.row(group.block_id) == NO_ROW, "the group is in the map already", group)
        if free := self._free_groups.get(layout.units):
            row = free.pop()
        else:
            row = self._append_empty(layout.units + 1, 1)
        self._uncounted -= 1
        self._layout_of[row] = self.layouts.number(layout)
        self.group_counts[layout] += 1
        at = self._entry(row)
        self._ids[at], self._inodes[at] = group.block_id, inode_id
        self._states[row] = BlockState.UNDER_CONSTRUCTION
        self._index(group.block_id, row)
        for unit in self.unit_rows(row):
            self._states[unit] = UNIT
        self.set_block(row, group)
        self.set_state(row, state)
        return row

    def add_empty_groups(self, layout: Layout, count: int) -> range:
        """Adds complete groups, and returns their rows. The caller fills their `columns`, and adds
        them to the index (`block_columns`)."""
        size = layout.units + 1
        first = self._append_empty(size, count)
        self._layout_of[first::size] = bytes([self.layouts.number(layout)]) * count
        self._states[first:] = bytes([0, *[UNIT] * layout.units]) * count
        self._uncounted -= count
        self.group_counts[layout] += count
        self.complete_count += count
        return range(first, len(self._states), size)

    def _append_empty(self, size: int, count: int) -> int:
        """Appends groups of `size` rows that do not count as blocks, and returns the first row."""
        self._uncounted += size * count
        columns = self._ids, self._stamps, self._lengths, self._inodes, self._replication
        return self._extend(size, *[bytes(one.itemsize * count) for one in columns]).start

    def _extend(self, size: int, *values: bytes) -> range:
        self._values.extend(size, *values)
        rows = range(len(self._states), len(self._positions))
        self._states.extend(bytes(len(rows)))
        self._layout_of.extend(bytes(len(rows)))
        self._slots.frombytes(bytes(self._slots.itemsize * WIDTH * len(rows)))
        return rows

    def layout(self, row: int) -> Layout | None:
        """Returns the layout of a group, and None for any other row."""
        return None if row == NO_ROW else self.layouts.by_number.get(self._layout_of[row])

    def unit_rows(self, row: int) -> range:
        """Returns the rows of a group's units in order. The range is empty if the row is not a
        group."""
        layout = self.layout(row)
        return range(row + 1, row + 1 + (layout.units if layout else 0))

    def parts(self, row: int) -> Sequence[int]:
        """Returns the rows under which a block's locations are recorded: its own row, or for a
        block group the rows of its units."""
        return self.unit_rows(row) if row in self.layouts else (row,)

    def is_unit(self, row: int) -> bool:
        return self._states[row] & UNIT != 0

    def is_stored(self, row: int) -> bool:
        """Returns whether the row is a unit that is not empty."""
        return self._states[row] & STORED != 0

    def owner(self, row: int) -> int:
        """Returns the row of the group if `row` is a unit, and otherwise `row` itself."""
        return row - self._positions[row]

    @restated_in("namenode.blocks.block_columns.add_groups")
    def _resize_units(self, row: int) -> None:
        layout, length, stored = self.layouts[row], self._lengths[self._entry(row)], 0
        for index, unit in enumerate(self.unit_rows(row)):
            is_stored = layout.unit_bytes(length, index) > 0
            self._states[unit] = self._states[unit] & ~STORED | (STORED if is_stored else 0)
            self._flag_unit(unit)
            stored += is_stored
        self._replication[self._entry(row)] = stored
        self._recount(row)

    @restated_in("namenode.blocks.columns.table.BlockTable._recount")
    def _flag_unit(self, row: int) -> None:
        is_live = self._states[row] & STORED and self.live_count(row) > 0
        self._states[row] = self._states[row] & ~SAFE | (SAFE if is_live else 0)

    def _count_corrupt_unit(self, row: int) -> None:
        """Call this when a unit has got its first corrupt replica, or lost its last one."""
        units = self._corrupt_units.setdefault(self.owner(row), set())
        units ^= {row}
        self._corrupt_unit_count += 1 if row in units else -1
        if not units:
            del self._corrupt_units[self.owner(row)]

    # --- columns -------------------------------------------------------------------------------

    def columns(self) -> Columns:
        return Columns(self._values, self._states, self._slots, self._extra, self._others)

    def tables(self) -> tuple[object, ...]:
        """Returns the tables that the extension works on (native/src/namenode/block_map.rs)."""
        values, layouts = self._values, self.layouts
        numbers = self._stamps, self._lengths, values.firsts, values.offsets
        units = self._positions, layouts.numbers, layouts.cell_bytes, layouts.data_units
        columns = numbers, units, self._states, self._slots
        return self.sequential, self.groups, *columns, self._extra, self.corrupt, self.open

    def block(self, row: int) -> Block:
        if self._positions[row]:
            return Block(self.block_id(row), self.length(row), self.gen_stamp(row))
        at = self._entry(row)
        return Block(BlockId(self._ids[at]), self._lengths[at], GenStamp(self._stamps[at]))

    def block_id(self, row: int) -> BlockId:
        return BlockId(self._ids[self._entry(row)] + (self._positions[row] or 1) - 1)

    def gen_stamp(self, row: int) -> GenStamp:
        return GenStamp(self._stamps[self._entry(row)])

    @restated_in("namenode.blocks.columns.table.BlockTable.lengths", "reports::judge")
    def length(self, row: int) -> int:
        length = self._lengths[self._entry(row)]
        if (position := self._positions[row]) and (layout := self.layout(row - position)):
            return layout.unit_bytes(length, position - 1)
        return length

    def inode_id(self, row: int) -> InodeId:
        return InodeId(self._inodes[self._entry(row)])

    def policy(self, row: int) -> BlockStoragePolicy:
        """Returns the storage policy that applies to the block now."""
        return self.policy_of_file(InodeId(self._inodes[self._entry(row)]))

    def replication(self, row: int) -> int:
        """Returns a block's expected number of replicas, or a group's number of non-empty units."""
        return 1 if self._positions[row] else self._replication[self._entry(row)]

    def state(self, row: int) -> BlockState:
        return _STATES[self._states[row] & STATE]

    def is_complete(self, row: int) -> bool:
        return self._states[row] & STATE == BlockState.COMPLETE

    def set_block(self, row: int, block: Block) -> None:
        """Sets length and generation stamp."""
        at = self._entry(row)
        self._lengths[at], self._stamps[at] = block.num_bytes, block.gen_stamp
        if self._layout_of[row]:
            self._resize_units(row)

    def set_inode(self, row: int, inode_id: InodeId) -> None:
        self._inodes[self._entry(row)] = inode_id

    def set_replication(self, row: int, replication: int) -> None:
        if not self._layout_of[row]:
            self._replication[self._entry(row)] = replication

    def set_state(self, row: int, state: BlockState) -> None:
        """Sets the state of a block. COMPLETE drops the data about construction; every other state
        creates it if needed."""
        was_complete = self.is_complete(row)
        self._states[row] = (self._states[row] & ~STATE) | state
        if state == BlockState.COMPLETE:
            self.open.pop(row, None)
            self.complete_count += not was_complete
        else:
            if row not in self.open:
                self.open[row] = UnderConstruction()
            self.complete_count -= was_complete
        if self._layout_of[row]:
            for unit in self.unit_rows(row):
                self._states[unit] = (self._states[unit] & ~STATE) | state
                if state == BlockState.COMPLETE:
                    self.open.pop(unit, None)
                else:
                    self.open.setdefault(unit, UnderConstruction())
        self._recount(row)

    # --- replicas ------------------------------------------------------------------------------

    def holders(self, row: int) -> list[Storage]:
        """Returns the storages with a finalized replica, corrupt ones included."""
        at, slots, storages = row * WIDTH, self._slots, self.storages
        if not slots[at + 1]:  # A loop over the slots takes twice as long.
            return [storages[slots[at] - 1]] if slots[at] else []
        found = [storages[slots[at] - 1], storages[slots[at + 1] - 1]]
        if slots[at + 2]:
            found.append(storages[slots[at + 2] - 1])
        if row in self._extra:
            found += map(storages.__getitem__, self._extra[row])
        return found

    def live_count(self, row: int) -> int:
        """Counts the replicas that are not known to be corrupt."""
        at = row * WIDTH
        slots = self._slots
        count = (slots[at] > 0) + (slots[at + 1] > 0) + (slots[at + 2] > 0)
        if row in self._extra:
            count += len(self._extra[row])
        if row in self.corrupt:
            count -= len(self.corrupt[row])
        return count

    @restated_in("namenode.blocks.columns.table.BlockTable._recount")
    def has_minimum(self, row: int, minimum: int) -> bool:
        """Returns whether a block has `minimum` good replicas. For a group or one of its units,
        returns whether the group is readable: it needs as many different good units as it has
        non-empty data units."""
        if self._states[row] & UNIT:
            row = self.owner(row)
        elif not self._layout_of[row]:
            return self.live_count(row) >= minimum
        live = sum(self._states[unit] >= SAFE for unit in self.unit_rows(row))
        return live >= self.layouts[row].used_data_units(self._lengths[self._entry(row)])

    def expected(self, row: int) -> list[Storage]:
        """Returns the storages on which an incomplete block is being written, or the holders of a
        complete one."""
        construction = self.open.get(row)
        if construction is None:
            return self.holders(row)
        return [replica.storage for replica in construction.replicas]

    def present(self, row: int) -> list[Storage]:
        """Works like `expected`, but leaves out failed storages, corrupt replicas, and replicas
        that a restarted DataNode has not reported again."""
        found = self.holders(row)
        if (construction := self.open.get(row)) is not None:
            found = [
                one.storage
                for one in construction.replicas
                if one.registrations == one.storage.node.registrations or one.storage in found
            ]
        return [one for one in found if not (one.failed or self.is_corrupt(row, one))]

    def good_holders(self, row: int) -> list[Storage]:
        """Returns the storages with a finalized replica that is not known to be corrupt."""
        return [storage for storage in self.holders(row) if not self.is_corrupt(row, storage)]

    def holds(self, row: int, storage: Storage) -> bool:
        return row in storage.rows

    @restated_in("namenode.blocks.columns.table.BlockTable.add_replicas")
    def add_replica(self, row: int, storage: Storage) -> AddResult:
        """Adds a finalized replica. It replaces one on another storage of the same node."""
        if storage.scan is not None:
            storage.scan.add(row)
        if not storage.rows.add(row):
            return AddResult.ALREADY
        result = AddResult.ADDED
        for other in self.holders(row):
            if other.node is storage.node:
                self._remove_holder(row, other)
                result = AddResult.REPLACED
        self._add_holder(row, storage.index)
        self._recount(row)
        return result

    def add_matching_replica(self, storage: Storage, block_id: int, length: int, stamp: int) -> int:
        """Works like `add_replica` for the usual outcome of a write, and returns the row. The block
        must be complete or under construction, match the replica, and have a free slot, no corrupt
        replica and none on this node. Otherwise nothing changes, and the result is NO_ROW."""
        row = self.row(block_id)
        if row == NO_ROW or block_id < 0 or row in self.corrupt:
            return NO_ROW
        if self._stamps[entry := self._entry(row)] != stamp:
            return NO_ROW
        flags, slots = self._states[row], self._slots
        if flags & STATE != BlockState.UNDER_CONSTRUCTION:
            if flags & STATE != BlockState.COMPLETE or self._lengths[entry] != length:
                return NO_ROW
        at = row * WIDTH
        while slot := slots[at]:
            at += 1
            if at % WIDTH == 0 or self.storages[slot - 1].node is storage.node:
                return NO_ROW
        slots[at] = storage.index + 1
        storage.rows.add(row)
        if storage.scan is not None:
            storage.scan.add(row)
        if not flags:  # The block is complete, but not safe yet.
            self._recount(row)
        return row

    def remove_replica(self, row: int, storage: Storage) -> bool:
        """Removes a replica. Returns False if the storage did not have it."""
        if row not in storage.rows:
            return False
        self._remove_holder(row, storage)
        self._recount(row)
        return True

    def mark_corrupt(self, row: int, storage: Storage, mark: CorruptMark) -> None:
        """Marks a replica as corrupt, so that it no longer counts as live. The storage must have
        the replica."""
        ensure("B2", row in storage.rows, f"no replica of row {row} on {storage}")
        if row not in self.corrupt and self.is_unit(row):
            self._count_corrupt_unit(row)
        self.corrupt.setdefault(row, {})[storage.index] = mark
        self._recount(row)

    def unmark_corrupt(self, row: int, storage: Storage) -> None:
        self._unmark(row, storage.index)
        self._recount(row)

    def corrupt_mark(self, row: int, storage: Storage) -> CorruptMark | None:
        marks = self.corrupt.get(row)
        return marks.get(storage.index) if marks is not None else None

    def is_corrupt(self, row: int, storage: Storage) -> bool:
        return row in self.corrupt and storage.index in self.corrupt[row]

    def is_outdated(self, row: int, storage: Storage) -> bool:
        """Returns whether the replica is marked corrupt with a generation stamp other than the
        block's."""
        mark = self.corrupt_mark(row, storage)
        return mark is not None and mark.gen_stamp != self._stamps[self._entry(row)]

    def _unmark(self, row: int, index: int) -> None:
        marks = self.corrupt.get(row)
        if marks is not None and marks.pop(index, None) is not None and not marks:
            del self.corrupt[row]
            if self.is_unit(row):
                self._count_corrupt_unit(row)

    def _add_holder(self, row: int, index: int) -> None:
        for slot in range(row * WIDTH, row * WIDTH + WIDTH):
            if not self._slots[slot]:
                self._slots[slot] = index + 1
                return
        self._extra.setdefault(row, []).append(index)

    def _remove_holder(self, row: int, storage: Storage) -> None:
        storage.rows.discard(row)
        self._unmark(row, storage.index)
        extra = self._extra.get(row)
        if extra is not None and storage.index in extra:
            extra.remove(storage.index)
        else:
            at = row * WIDTH
            kept = [i for i in self._slots[at : at + WIDTH] if i and i != storage.index + 1]
            if extra:
                kept.append(extra.pop(0) + 1)
            self._slots[at : at + WIDTH] = array("i", kept + [0] * (WIDTH - len(kept)))
        if extra is not None and not extra:
            del self._extra[row]

    @restated_in("namenode.blocks.columns.table.BlockTable._recount")
    def _recount(self, row: int) -> None:
        flags = self._states[row]
        if flags & UNIT:
            self._flag_unit(row)
            if flags != self._states[row]:
                self._recount(self.owner(row))
            return
        if self._layout_of[row]:
            safe = flags & STATE == 0 and self.has_minimum(row, self.safe_replication)
        else:
            safe = flags & STATE == 0 and self.live_count(row) >= self.safe_replication
        if safe != bool(flags & SAFE):
            self._states[row] = flags ^ SAFE
            self.safe_count += 1 if safe else -1
