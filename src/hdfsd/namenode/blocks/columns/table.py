"""Core. Reads and changes the replicas of many rows of the block map at once.

A matrix has one column for each given row. A view pins the `array` under it, which then can't grow,
so no view is kept in a variable. A slot is the index of a storage + 1, or 0 for no storage.
"""

from __future__ import annotations

from array import array
from collections.abc import Callable, Collection, Iterator, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from hdfsd.base import native
from hdfsd.base.containers.id_index import IdIndex
from hdfsd.base.containers.paged_dict import PagedDict
from hdfsd.base.ids import FIRST_BLOCK_ID
from hdfsd.namenode.blocks.block_values import SPAN_BITS
from hdfsd.namenode.blocks.blockmap import (
    GROUP_KEY_MASK,
    NO_ROW,
    SAFE,
    SEQUENTIAL_END,
    STATE,
    STORED,
    WIDTH,
    BlockMap,
)
from hdfsd.namenode.blocks.datanodes import DataNode, Storage
from hdfsd.protocol.erasure.layout import UNITS_MAX, Layout

Numbers = NDArray[np.int64]
Mask = NDArray[np.bool_]
Keys = Collection[int] | PagedDict[Any]

_KEYS_MAX = 1 << 16
"""Up to this many possible combinations, `by_rule` indexes a table. With more, it sorts them."""


def take(column: array[int] | bytearray, rows: Numbers) -> NDArray[Any]:
    values: NDArray[Any] = np.asarray(column).take(rows)
    return values


def packed(rows: Numbers) -> array[int]:
    """Converts rows for a `RowSet`."""
    return array("I", rows.astype(np.uint32).tobytes())


def by_rule(rule: Callable[..., Any], *counts: NDArray[Any]) -> NDArray[Any]:
    """Applies a rule to many rows, and calls it once for each distinct combination of arguments.

    The `counts` are non-empty arrays of one shape. They and the results must fit into 16 bits.
    A rule that returns a tuple gives one array for each member. For example, `divmod` with the
    counts [7, 9, 7] and [2, 2, 2] is called twice, and gives [[3, 4, 3], [1, 1, 1]].
    """
    matrix = np.array(counts, np.int16).reshape(len(counts), -1)
    size, key_count = matrix.shape[1], 1
    keys = np.zeros(size, np.int64)
    for line, low, high in zip(matrix, matrix.min(1).tolist(), matrix.max(1).tolist()):
        if low < high:
            keys *= high - low + 1
            keys += line
            keys -= low
            key_count *= high - low + 1
        if key_count > _KEYS_MAX:
            distinct, keys = np.unique(keys, return_inverse=True)
            key_count = len(distinct)
    if key_count == 1:
        result = np.array(rule(*matrix[:, 0].tolist()), np.int16)
        return result.repeat(size).reshape(result.shape + counts[0].shape)
    by_key = np.full(key_count, -1)
    by_key[keys] = np.arange(size)
    used = (by_key >= 0).nonzero()[0]
    results = np.array(list(map(rule, *matrix[:, by_key[used]].tolist())), np.int16)
    by_key[used] = np.arange(len(used))
    found: NDArray[Any] = results.T.take(by_key.take(keys).reshape(counts[0].shape), axis=-1)
    return found


def among(keys: Numbers, *tables: Keys) -> Mask:
    """Returns which keys are in any of the tables, which are usually empty."""
    found = np.zeros(len(keys), np.bool_)
    for table in (one for one in tables if one):
        if len(table) < len(keys):
            ordered = np.sort(np.fromiter(table, np.int64))
            found |= ordered.take(ordered.searchsorted(keys), mode="clip") == keys
            continue
        listed = keys.tolist()
        known: Keys = table.among(listed) if isinstance(table, PagedDict) else table
        found |= np.fromiter(map(known.__contains__, listed), np.bool_, len(listed))
    return found


def runs(keys: Numbers) -> Iterator[tuple[int, slice]]:
    """Yields each of the sorted keys with the range of its occurrences."""
    starts = np.flatnonzero(np.diff(keys, prepend=keys[:1] - 1)).tolist()
    return zip(keys[starts].tolist(), map(slice, starts, [*starts[1:], len(keys)]))


def unit_lengths(layout: Layout, lengths: Numbers, indices: Numbers | int) -> Numbers:
    """Returns the lengths of many units. The indices are widened, because the map stores bytes."""
    return layout.unit_bytes(lengths, np.asarray(indices, np.int64))


def _find(index: IdIndex, keys: Numbers) -> Numbers:
    if native.AVAILABLE:
        values = np.frombuffer(native.extension.find_ids(index, keys.tolist()), np.int32)
        return values.astype(np.int64) - 1
    return np.fromiter(map(index.get, keys.tolist()), np.int64, len(keys)) - 1


class BlockTable:
    """The operations of `BlockMap`, for arrays of rows."""

    def __init__(self, blocks: BlockMap) -> None:
        self.blocks = blocks
        self.columns = blocks.columns()
        self._values = self.columns.values
        self.nodes: list[DataNode] = []
        """The DataNodes by their numbers - 1."""
        self._number_of: dict[DataNode, int] = {}
        self._node_of_slot = array("q", [0])

    # --- reading ---

    def _has_units(self) -> bool:
        return len(self._values.ids) < len(self._values.offsets)

    def _entries(self, rows: Numbers) -> Numbers:
        values = self._values
        if not self._has_units():
            return rows
        entries: Numbers = take(values.firsts, rows >> SPAN_BITS) + take(values.offsets, rows)
        return entries

    def ids(self, rows: Numbers) -> Numbers:
        ids = take(self._values.ids, self._entries(rows))
        if self._has_units():
            ids += np.maximum(take(self._values.positions, rows), 1) - 1
        return ids

    def stamps(self, rows: Numbers) -> Numbers:
        return take(self._values.stamps, self._entries(rows))

    def inodes(self, rows: Numbers) -> Numbers:
        return take(self._values.inodes, self._entries(rows))

    def replications(self, rows: Numbers) -> NDArray[np.int16]:
        found = take(self._values.replications, self._entries(rows))
        if self._has_units():
            found[take(self._values.positions, rows) != 0] = 1
        return found

    def lengths(self, rows: Numbers) -> Numbers:
        lengths = take(self._values.lengths, self._entries(rows))
        positions = take(self._values.positions, rows)
        if len(units := positions.nonzero()[0]):
            for layout, at in self.by_layout(self.owners(rows[units])):
                if layout is not None:
                    some = units[at]
                    lengths[some] = unit_lengths(layout, lengths[some], positions[some] - 1)
        return lengths

    def are_stored(self, units: Numbers) -> Mask:
        """Returns which rows are units that are not empty."""
        return (take(self.columns.states, units) & STORED).astype(np.bool_)

    def windows(self, size: int) -> Iterator[Numbers]:
        """Walks the map in windows of `size` rows, and yields the complete blocks and groups of
        each. A window is read only when it is due, so the map may change in between."""
        positions, states = self._values.positions, self.columns.states
        for start in range(0, len(states), size):
            part = slice(start, start + size)
            is_complete = np.asarray(states[part]) & STATE == 0
            rows = np.flatnonzero(is_complete & (np.asarray(positions[part]) == 0)) + start
            yield rows[self.inodes(rows) != 0]

    def replica_rows(self, ids: Numbers) -> Numbers:
        blocks = self.blocks
        is_sequential = (ids >= FIRST_BLOCK_ID) & (ids < SEQUENTIAL_END)
        if is_sequential.all():
            return _find(blocks.sequential, ids)
        rows = np.full(len(ids), NO_ROW)
        rows[is_sequential] = _find(blocks.sequential, ids[is_sequential])
        others = np.flatnonzero(~is_sequential)
        groups = _find(blocks.groups, ids[others] >> 4 & GROUP_KEY_MASK)
        known, groups = others[groups != NO_ROW], groups[groups != NO_ROW]
        sizes = np.array([0, *(layout.units for layout in blocks.layouts.by_number.values())])
        indices = ids[known] & (UNITS_MAX - 1)
        exists = indices < sizes[take(blocks.layouts.numbers, groups)]
        rows[known] = np.where(exists, groups + 1 + indices, NO_ROW)
        random = others[among(ids[others], self.columns.random_ids)]
        rows[random] = list(map(blocks.replica_row, ids[random].tolist()))
        return rows

    def are_complete(self, rows: Numbers) -> Mask:
        return ~(take(self.columns.states, rows) & STATE).astype(np.bool_)

    def owners(self, rows: Numbers) -> Numbers:
        if not self.blocks.layouts:
            return rows
        owners: Numbers = rows - take(self._values.positions, rows)
        return owners

    def by_layout(self, owners: Numbers) -> Iterator[tuple[Layout | None, Numbers]]:
        """Yields each layout with its positions in `owners`. Replicated blocks have None."""
        numbers = take(self.blocks.layouts.numbers, owners)
        for number in np.bincount(numbers).nonzero()[0].tolist():
            yield self.blocks.layouts.by_number.get(number), (numbers == number).nonzero()[0]

    def units(self, groups: Numbers, layout: Layout) -> Numbers:
        """Returns the matrix of the rows of the groups' units."""
        return groups + np.arange(1, layout.units + 1)[:, None]

    def used_data_units(self, groups: Numbers, layout: Layout) -> Numbers:
        lengths: Numbers = take(self._values.lengths, self._entries(groups))
        return layout.used_data_units(lengths)

    def _slots(self, rows: Numbers) -> Numbers:
        found = np.asarray(self.columns.slots).reshape(-1, WIDTH).take(rows, axis=0)
        return found.T.astype(np.int64, order="C")

    def holders(self, rows: Numbers) -> Numbers:
        """Returns the matrix of the slots of the rows' replicas, up to `further_holders`."""
        slots, extra = self._slots(rows), self.columns.extra
        if not slots[1].any():
            return slots[:1]
        if not extra or not len(wide := np.flatnonzero(among(rows, extra))):
            return slots
        lists = [extra[row][: self.blocks.sizes.further_holders] for row in rows[wide].tolist()]
        further = np.zeros((max(map(len, lists)), len(rows)), np.int64)
        for level, line in enumerate(further):
            line[wide] = [each[level] + 1 if level < len(each) else 0 for each in lists]
        return np.concatenate([slots, further])

    def are_unclear(self, rows: Numbers, holders: Numbers) -> Mask:
        """Returns the rows whose `holders` may not be exactly their good replicas, because a
        replica is corrupt or the matrix has no room for all of them."""
        found = among(rows, self.blocks.corrupt)
        if len(holders) == WIDTH + self.blocks.sizes.further_holders:
            found |= holders[-1] != 0
        return found

    def node_numbers(self, slots: Numbers) -> Numbers:
        """Returns the number of each slot's DataNode, and 0 for an empty slot."""
        return take(self.node_of_slot(), slots)

    def node_of_slot(self) -> array[int]:
        for storage in self.blocks.storages[len(self._node_of_slot) - 1 :]:
            if storage.node not in self._number_of:
                self.nodes.append(storage.node)
                self._number_of[storage.node] = len(self.nodes)
            self._node_of_slot.append(self._number_of[storage.node])
        return self._node_of_slot

    def number_of(self, node: DataNode) -> int:
        """Returns the node's number in earlier results of `node_numbers`, or -1."""
        return self._number_of.get(node, -1)

    def of_storages(self, slots: Numbers, fact: Callable[[Storage], int], empty: int) -> Numbers:
        """Returns a fact about the storage in each slot, and asks only once for each storage."""
        storages, facts = self.blocks.storages, np.bincount(slots.ravel(), minlength=1)
        used = facts[1:].nonzero()[0]
        facts[used + 1], facts[0] = [fact(storages[index]) for index in used.tolist()], empty
        return facts[slots]

    def slots_except(self, storages: Sequence[Storage]) -> Mask:
        """Returns a mask, by slot, of all other storages."""
        mask = np.ones(len(self.blocks.storages) + 1, np.bool_)
        mask[[0, *(storage.index + 1 for storage in storages)]] = False
        return mask

    def endangered(self, rows: Numbers, kept: Mask) -> Numbers:
        """Returns the rows that lack replicas in the `kept` slots, and would not survive another
        loss. This is a quick estimate, which decides only the order of work."""
        owners, found = self.owners(rows), np.zeros(len(rows), np.bool_)
        for layout, at in self.by_layout(owners):
            some = owners[at]
            if layout is None:
                left = kept[self._slots(some)].sum(0)
                found[at] = left < np.minimum(self.replications(some), 2)
            else:
                left = kept.take(take(self.columns.slots, self.units(some, layout) * WIDTH)).sum(0)
                found[at] = left <= self.used_data_units(some, layout)
        return rows[found]

    def have_replicas(self, owners: Numbers, enough: int) -> bool:
        """Returns whether all groups have all their units, and all blocks have all their replicas
        or at least `enough`."""
        for layout, at in self.by_layout(owners):
            rows = owners[at]
            wanted = self.replications(rows).astype(np.int64)
            if layout is None:
                holders, wanted = self.holders(rows), np.minimum(wanted, enough)
                live, unclear = (holders != 0).sum(0), self.are_unclear(rows, holders)
                live[unclear] = list(map(self.blocks.live_count, rows[unclear].tolist()))
            else:
                live = self._live_units(rows, layout)
            if (live < wanted).any():
                return False
        return True

    def _live_units(self, groups: Numbers, layout: Layout) -> Numbers:
        live: Numbers = (take(self.columns.states, self.units(groups, layout)) >= SAFE).sum(0)
        return live

    # --- changing ---

    def add_replicas(self, rows: Numbers, storage: Storage) -> None:
        """Adds replicas to distinct rows, which have no corrupt one and none on this DataNode."""
        counts = (self._slots(rows) != 0).sum(0)
        fits = counts < WIDTH
        for row in rows[~fits].tolist():
            self.blocks.add_replica(row, storage)
        rows, counts = rows[fits], counts[fits]
        np.asarray(self.columns.slots)[rows * WIDTH + counts] = storage.index + 1
        storage.rows.add_all(packed(rows))
        self._recount(rows, counts + 1)

    def keep_replicas(self, rows: Numbers, kept: Mask) -> None:
        """Removes the replicas of distinct rows, except those in the `kept` slots."""
        blocks = self.blocks
        has_more = among(rows, self.columns.extra, blocks.corrupt)
        for row in rows[has_more].tolist():
            for storage in blocks.holders(row):
                if not kept[storage.index + 1]:
                    blocks.remove_replica(row, storage)
        rows = rows[~has_more]
        slots = self._slots(rows)
        stays = kept[slots]
        levels, positions = (~stays & (slots != 0)).nonzero()
        gone = slots[levels, positions]
        order = gone.argsort()
        ordered = packed(rows[positions[order]])
        for slot, run in runs(gone[order]):
            blocks.storages[slot - 1].rows.discard_all(ordered[run])
        np.asarray(self.columns.slots).reshape(-1, WIDTH)[rows] = 0
        counts = np.zeros(len(rows), np.int64)
        for line, is_kept in zip(slots, stays):
            np.asarray(self.columns.slots)[rows * WIDTH + counts] = line * is_kept
            counts += is_kept
        self._recount(rows, counts)

    def remove(self, owners: Numbers, parts: Numbers) -> None:
        """Removes complete blocks or groups of one layout, none of which has a corrupt replica.
        `parts` are the rows of their replicas."""
        self.keep_replicas(parts, np.zeros(len(self.blocks.storages) + 1, np.bool_))
        self.blocks.safe_count += self._flag(owners, np.zeros(len(owners), np.bool_))
        np.asarray(self.columns.states)[parts] = 0
        np.asarray(self._values.inodes)[self._entries(owners)] = 0
        self.blocks.complete_count -= len(owners)
        self._unindex(self.ids(owners))
        self.blocks.release(owners.tolist())

    def _unindex(self, ids: Numbers) -> None:
        is_sequential = (ids >= FIRST_BLOCK_ID) & (ids < SEQUENTIAL_END)
        is_random = among(ids, self.columns.random_ids)
        for block_id in ids[is_random].tolist():
            del self.columns.random_ids[block_id]
        self.blocks.sequential.delete_all(np.sort(ids[is_sequential]).tolist())
        keys = ids[~is_sequential & ~is_random] >> 4 & GROUP_KEY_MASK
        self.blocks.groups.delete_all(np.sort(keys).tolist())

    def _recount(self, rows: Numbers, live: Numbers) -> None:
        """Updates the flag SAFE of the rows and their groups. `live` counts the good replicas."""
        owners = self.owners(rows)
        for layout, at in self.by_layout(owners):
            some = rows[at]
            if layout is None:
                is_enough = live[at] >= self.blocks.safe_replication
            else:
                self._flag(some, (live[at] > 0) & self.are_stored(some))
                some = np.sort(owners[at])
                some = some[np.append(True, some[1:] != some[:-1])]
                is_enough = self._live_units(some, layout) >= self.used_data_units(some, layout)
            self.blocks.safe_count += self._flag(some, is_enough & self.are_complete(some))

    def _flag(self, rows: Numbers, is_safe: Mask) -> int:
        """Sets or clears the flag SAFE, and returns by how much the number of flags has grown."""
        was_safe = take(self.columns.states, rows) >= SAFE
        np.asarray(self.columns.states)[rows[was_safe != is_safe]] ^= SAFE
        return int(np.count_nonzero(is_safe)) - int(np.count_nonzero(was_safe))
