"""Core. Measures many files at once, with the formula in `file_space`. It imports numpy.

A file is *settled* if it is closed and has the same blocks in all its snapshots. Its last state and
its highest replication then describe it, whether it is current or deleted. It is also *uniform* if
all its states have one layout, so that its usage stays the same while any of them is left.
"""

from __future__ import annotations

from array import array
from collections.abc import Iterator, Mapping, Sequence
from itertools import chain
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from hdfsd.base.containers.row_pair_columns import last_values, pair_counts, pairs_of
from hdfsd.namenode.namespace.state.file_space import size_and_space
from hdfsd.namenode.namespace.state.inode_columns import (
    Flags,
    Integers,
    block_counts,
    blocks_of,
    layout_columns,
    marked,
    ranges,
)
from hdfsd.namenode.namespace.state.tables.file_blocks import MANY_BLOCKS, NO_BLOCK
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, FREE, NO_ROW, FileLayout
from hdfsd.namenode.namespace.state.tree import Namespace

_LOW_BITS = (1 << 14) - 1
_SAFE_SUM = 1 << 62
"""Larger sums are computed with Python's integers, because numpy does not report an overflow."""
_COPIES_MAX = 1 << 16
"""No replication and no parity multiplies a length by more than this."""


def integers(values: Sequence[int]) -> Integers:
    if isinstance(values, array):
        return np.array(values, np.int64)
    return np.fromiter(values, np.int64, len(values))


def among(keys: Integers, *tables: Mapping[Any, Any]) -> Flags:
    """Returns which keys are in any of the tables."""
    found = np.zeros(len(keys), np.bool_)
    for table in filter(None, tables):
        likely: Integers | slice = slice(None)
        if len(table) < len(keys):  # The low bits of a small table's keys rule most keys out.
            seen = np.zeros(_LOW_BITS + 1, np.bool_)
            seen[np.fromiter(table, np.int64) & _LOW_BITS] = True
            likely = seen[keys & _LOW_BITS].nonzero()[0]
        if not table.keys().isdisjoint(listed := keys[likely].tolist()):
            found[likely] |= np.fromiter(map(table.__contains__, listed), np.bool_)
    return found


def are_deleted(ns: Namespace, rows: Integers) -> Flags:
    found: Flags = np.asarray(ns.index.find_all(np.asarray(ns.ids)[rows].tolist())) != rows
    return found


def versions_of(ns: Namespace, rows: Integers) -> tuple[Integers, Integers, Integers]:
    """Returns the number of versions of each row, and the snapshot ids and the copies of all."""
    return pairs_of(ns.snapshots.versions, rows)


def last_states(ns: Namespace, rows: Integers, is_deleted: Flags) -> Integers:
    return np.where(is_deleted, last_values(ns.snapshots.versions, rows), rows)


class Comparison(NamedTuple):
    is_settled: Flags
    is_uniform: Flags
    replications: Integers
    """The highest replication of each settled file's versions, or 0 if the file is uniform."""


def compare(
    ns: Namespace,
    rows: Integers,
    states: Integers,
    blocks_max: float | None = None,
    versions_from: int = 1,
) -> Comparison:
    """Compares the last states of files with their versions, also with those of earlier places.

    Some files are cheaper to handle one by one, and are reported as not settled: a file with more
    than `blocks_max` blocks in all its states, and every file with a version if the batch has fewer
    than `versions_from` versions in total.
    """
    blocks, blocks_max = block_counts(ns, states), blocks_max or ns.sizes.batch_file_blocks
    is_settled, replications = blocks <= blocks_max, np.zeros(len(rows), np.int64)
    if ns.open_files:
        is_settled &= ~among(rows, ns.open_files)
    if not ns.snapshots.versions:
        return Comparison(is_settled, is_settled, replications)
    places, owners = _places(ns, rows)
    counts = pair_counts(ns.snapshots.versions, places)
    if not len(changed := counts.nonzero()[0]) or counts.sum() < versions_from:
        is_settled[owners[changed]] = False
        return Comparison(is_settled, is_settled, replications)
    places, owners, counts = places[changed], owners[changed], counts[changed]
    state_counts = np.bincount(owners, counts)[owners] + 1
    is_settled[owners[np.maximum(blocks[owners], 1) * state_counts > blocks_max]] = False
    is_uniform = is_settled.copy()
    if len(chosen := np.flatnonzero(is_settled[owners])):
        owners, copies = owners[chosen].repeat(counts[chosen]), versions_of(ns, places[chosen])[2]
        is_settled[owners[~_have_same_blocks(ns, states[owners], copies)]] = False
        old, new = np.asarray(ns.layout_of)[copies], np.asarray(ns.layout_of)[states[owners]]
        if len(changed := np.flatnonzero(old != new)):
            owners, old, new = owners[changed], old[changed], new[changed]
            layouts, is_uniform[owners] = layout_columns(ns), False
            is_settled[owners[layouts.ec_policies[old] != layouts.ec_policies[new]]] = False
            np.maximum.at(replications, owners, layouts.replications[old])
    return Comparison(is_settled, is_uniform & is_settled, replications)


def _places(ns: Namespace, rows: Integers) -> tuple[Integers, Integers]:
    """Returns the rows, followed by the rows that their renames have left behind. The second array
    tells for each of them the position of its file in `rows`."""
    snapshots, owners = ns.snapshots, np.arange(len(rows))
    if not len(renamed := among(rows, snapshots.renamed_from).nonzero()[0]):
        return rows, owners
    earlier = [snapshots.earlier_rows(row)[1:] for row in rows[renamed].tolist()]
    places = np.append(rows, [*chain.from_iterable(earlier)])
    return places, np.append(owners, renamed.repeat([*map(len, earlier)]))


def _have_same_blocks(ns: Namespace, states: Integers, copies: Integers) -> Flags:
    """Returns which states have exactly the blocks of their snapshot copies. None of these blocks
    may be empty or unfinished, or have grown after a snapshot."""
    found: Flags = block_counts(ns, states) == block_counts(ns, copies)
    alike = np.flatnonzero(found)
    counts, table = blocks_of(ns, states[alike])
    # The size in an image's diff does not tell whether the snapshot has an empty block.
    differs = (table != blocks_of(ns, copies[alike])[1]).any(axis=1) | (table[:, 2] <= 0)
    differs |= among(table[:, 0], ns.snapshots.grown_blocks, ns.snapshots.unfinished_blocks)
    found[alike.repeat(counts)[differs]] = False
    return found


def stored_bytes(ns: Namespace, states: Integers, ec_policy_id: int = 0) -> Integers:
    """Returns the bytes in one replica of each file, or in all its units if a policy is given. The
    array holds Python's integers if the space of all these files might not fit into int64."""
    blocks = ns.blocks
    ids, lengths = np.asarray(blocks.ids)[states], np.asarray(blocks.lengths)[states]
    if len(ids) and ids.item(ids.argmin()) > max(NO_BLOCK, MANY_BLOCKS):  # Each has one block.
        return _with_parity(ns, _widened(lengths), ec_policy_id)
    found = _with_parity(ns, _widened(lengths * (ids != NO_BLOCK)), ec_policy_id)
    if len(pooled := (ids == MANY_BLOCKS).nonzero()[0]):
        positions = ranges(np.asarray(blocks.stamps)[states[pooled]], counts := lengths[pooled])
        each = _with_parity(ns, _widened(np.asarray(blocks.pool)[3 * positions + 2]), ec_policy_id)
        found = found.astype(np.result_type(found, each), copy=False)
        found[pooled] = np.add.reduceat(each, counts.cumsum() - counts)
    return found


def _magnitude(values: Integers) -> float:
    return float(np.abs(values.astype(np.float64)).sum())


def _widened(lengths: Integers) -> Integers:
    unsigned = lengths.view(np.uint64)  # A negative length of a damaged image counts as huge.
    most = len(lengths) and len(lengths) * unsigned.item(unsigned.argmax())
    return lengths if most * _COPIES_MAX < _SAFE_SUM else lengths.astype(object)


def _with_parity(ns: Namespace, lengths: Integers, ec_policy_id: int) -> Integers:
    if not ec_policy_id:
        return lengths
    return ns.retained.ec_policy(ec_policy_id).layout.stored_bytes(lengths)


Group = tuple[int, FileLayout, int, int, int, int]
"""The position of a group's first file, the layout and the number of its files, and their total
length, size and space."""


def groups(
    ns: Namespace, states: Integers, keys: Integers, replications: Integers
) -> Iterator[Group]:
    """Measures the last states of settled files. Files form a group if they have the same layout,
    the same key, such as their directory, and the same value in `Comparison.replications`. The
    formula is applied once to each group."""
    if not len(states):
        return
    layouts, starts, firsts = np.asarray(ns.layout_of)[states], [0], [0]
    if not all(map(_is_constant, columns := (layouts, keys, replications))):
        order = np.lexsort(table := np.array(columns))
        starts += (np.flatnonzero(np.diff(table.take(order, axis=1)).any(axis=0)) + 1).tolist()
        states, firsts = states[order], order[starts].tolist()
    bounds = [*starts, len(states)]
    stored: dict[int, list[int]] = {}
    for at, first in enumerate(firsts):
        layout = ns.layouts[layouts.item(first)]
        for policy in (0, layout.ec_policy_id):
            if policy not in stored:
                stored[policy] = np.add.reduceat(stored_bytes(ns, states, policy), starts).tolist()
        policy, replication = layout.ec_policy_id, max(layout.replication, replications.item(first))
        size, space = size_and_space(stored[policy][at], replication, policy != 0)
        yield first, layout, bounds[at + 1] - bounds[at], stored[0][at], size, space


def _is_constant(values: Integers) -> bool:
    data = values.tobytes()
    return data.startswith(data[values.itemsize :])


def sum_up_wide_levels(ns: Namespace, directories: Sequence[int]) -> list[int]:
    """Does the work of `DirectoryTotals.sum_up` from the leaves upwards, as long as a level has
    many directories. Returns the directories that are left for that method."""
    own, parents, rows = ns.totals, np.asarray(ns.parents), integers(directories)
    if own.carried or _magnitude(np.asarray(own.space)[rows]) >= _SAFE_SUM:
        return list(directories)
    # `waiting` counts each directory's unfinished subdirectories. Its last entry is for NO_ROW.
    waiting = np.zeros(len(parents) + 1, np.int32)
    np.add.at(waiting, parents[rows], np.int32(1))
    level = rows[waiting[rows] == 0]
    while len(level := level[parents[level] != NO_ROW]) >= ns.sizes.wide_level_from:
        above = parents[level].astype(np.int64)
        for row in level[among(level, own.decided, ns.directory_policies)].tolist():
            decided = own.seen_above(row, own.size[row], own.space[row], own.decided.get(row, ()))
            own.add_alone(ns.parents[row], 0, 0, 0, decided)
        for column in map(np.asarray, (own.inodes, own.size, own.space)):
            np.add.at(column, above, column[level])
        above, counts = np.unique(above, return_counts=True)
        waiting[level], waiting[above] = -1, waiting[above] - counts
        level = above[waiting[above] == 0]
    left: list[int] = rows[waiting[rows] >= 0].tolist()
    return left


class SettledFiles:
    """Columns for all rows, which are valid until the namespace changes. Renamed files do not count
    as settled here, because images store each of their places."""

    def __init__(self, ns: Namespace) -> None:
        self._ns, snapshots = ns, ns.snapshots
        self._layouts = layout_columns(ns)
        others = chain(ns.open_files, snapshots.renamed_from, snapshots.renamed_to)
        self.is_settled: NDArray[np.bool_] = (np.asarray(ns.kinds) == FILE) & ~marked(ns, others)
        self.is_copy = np.zeros(len(ns.ids), np.bool_)
        self.is_deleted = marked(ns, snapshots.deleted_inodes.values())
        self.states = np.arange(len(ns.ids), dtype=np.int32)
        """The row with the last state of each settled file."""
        self.replications = self._layouts.replications[np.asarray(ns.layout_of)]
        self.replications[self.is_deleted] = 0
        self.versioned = np.array(snapshots.versions.rows.to_array(), np.int64)
        """The rows that have versions."""
        for start in range(0, len(self.versioned), size := ns.sizes.batch_rows):
            self._compare_versions(self.versioned[start : start + size])
        self.is_settled &= ~self.is_copy

    def _compare_versions(self, rows: Integers) -> None:
        ns = self._ns
        self.is_copy[versions_of(ns, rows)[2]] = True
        self.states[rows] = states = last_states(ns, rows, self.is_deleted[rows])
        rows, states = rows[self.is_settled[rows]], states[self.is_settled[rows]]
        self.is_settled[rows], _, older = compare(ns, rows, states, np.inf)
        self.replications[rows] = np.maximum(older, self.replications[states])

    def ec_policies(self, states: Integers) -> Integers:
        ids: Integers = self._layouts.ec_policies[np.asarray(self._ns.layout_of)[states]]
        return ids

    # ---- usage

    def reset_totals(self) -> tuple[list[int], list[int]]:
        """Lets each directory count the number of its children, and no bytes. Returns the rows of
        the directories, and those of the files that are not settled."""
        ns = self._ns
        kinds, parents = np.where(self.is_copy, FREE, ns.kinds), np.asarray(ns.parents)
        directories = np.flatnonzero(kinds == DIRECTORY)
        for column in (ns.totals.inodes, ns.totals.size, ns.totals.space):
            np.asarray(column)[directories] = 0
        counted = (kinds != FREE) & (parents != NO_ROW)
        np.add.at(np.asarray(ns.totals.inodes), parents[counted], 1)
        others = np.flatnonzero(counted & (kinds == FILE) & ~self.is_settled)
        return directories.tolist(), others.tolist()

    def add_bytes(self) -> Iterator[list[int]]:
        """Adds the bytes of the settled files to the totals of their directories. Files with a
        storage or erasure coding policy are left to the caller, in groups with the same directory
        and layout: this yields one of the rows, the size and the space of each group. Once the
        total space might overflow the columns, all further files are left to the caller too."""
        ns, total = self._ns, 0.0
        has_policy = (self._layouts.storage_policies | self._layouts.ec_policies) != 0
        counted = self.is_settled & (np.asarray(ns.parents) != NO_ROW)
        for start in range(0, len(counted), step := ns.sizes.batch_rows):
            rows = start + np.flatnonzero(counted[start : start + step])
            parents = np.asarray(ns.parents)[rows].astype(np.int64)
            states, replications = self.states[rows].astype(np.int64), self.replications[rows]
            is_left = has_policy[np.asarray(ns.layout_of)[states]]
            sizes, spaces = size_and_space(stored_bytes(ns, states) * ~is_left, replications)
            if (total := total + _magnitude(spaces)) < _SAFE_SUM:
                for column, values in ((ns.totals.size, sizes), (ns.totals.space, spaces)):
                    np.add.at(np.asarray(column), parents, values.astype(np.int64, copy=False))
            else:
                is_left[:] = True
            left = groups(ns, states[is_left], parents[is_left], replications[is_left])
            rows = rows[is_left]
            for first, _, _, _, size, space in left:
                total += abs(space)
                yield [rows.item(first), size, space]
