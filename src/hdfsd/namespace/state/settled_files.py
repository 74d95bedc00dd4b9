"""Core. Finds the settled files of a large namespace, and counts their usage. It imports numpy.

A file is settled if it is closed, has one place, and has the same blocks in all its snapshots. Its
last state and its highest replication then describe it, whether it is current or deleted.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain

import numpy as np
from numpy.typing import NDArray

from hdfsd.namespace.state.inode import BATCH_ROWS, DIRECTORY, FILE, FREE, NO_ROW
from hdfsd.namespace.state.inode_columns import (
    Integers,
    block_counts,
    blocks_of,
    layout_columns,
    marked,
    sums,
)
from hdfsd.namespace.state.tree import Namespace


def versions_of(ns: Namespace, rows: Integers) -> tuple[Integers, Integers, Integers]:
    """Takes rows that have versions. Returns the number of each, and the snapshot ids and the
    copies of all in order."""
    versions = list(map(ns.snapshots.versions.__getitem__, rows.tolist()))
    numbers = np.fromiter(chain.from_iterable(chain.from_iterable(versions)), np.int64)
    return np.fromiter(map(len, versions), np.int64), numbers[::2], numbers[1::2]


class SettledFiles:
    """Columns by row, which are valid until the namespace changes."""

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
        self.versioned = np.fromiter(snapshots.versions, np.int64)
        """The rows that have versions."""
        self._changed_blocks = {*snapshots.grown_blocks, *snapshots.unfinished_blocks}
        for start in range(0, len(self.versioned), BATCH_ROWS):
            self._compare_versions(self.versioned[start : start + BATCH_ROWS])
        self.is_settled &= ~self.is_copy

    def _compare_versions(self, rows: Integers) -> None:
        ns = self._ns
        counts, _, copies = versions_of(ns, rows)
        self.is_copy[copies] = True
        self.states[rows] = np.where(self.is_deleted[rows], copies[np.cumsum(counts) - 1], rows)
        rows = np.repeat(rows, counts)
        states = self.states[rows].astype(np.int64)
        np.maximum.at(self.replications, rows, self.replications[copies])
        alike = self.is_settled[rows] & (block_counts(ns, copies) == block_counts(ns, states))
        alike &= self.ec_policies(copies) == self.ec_policies(states)
        self.is_settled[rows[~alike]] = False
        counts, blocks = blocks_of(ns, copies[alike])
        # The size in an image's diff does not tell whether the snapshot has an empty block.
        differs = (blocks != blocks_of(ns, states[alike])[1]).any(axis=1) | (blocks[:, 2] <= 0)
        if changed := self._changed_blocks:
            differs |= np.fromiter(map(changed.__contains__, blocks[:, 0].tolist()), np.bool_)
        self.is_settled[np.repeat(rows[alike], counts)[differs]] = False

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
        and layout: this yields one of the rows, the size and the space of each group."""
        ns = self._ns
        has_policy = (self._layouts.storage_policies | self._layouts.ec_policies) != 0
        counted = self.is_settled & (np.asarray(ns.parents) != NO_ROW)
        for start in range(0, len(counted), BATCH_ROWS):
            rows = start + np.flatnonzero(counted[start : start + BATCH_ROWS])
            parents = np.asarray(ns.parents)[rows].astype(np.int64)
            layouts = np.asarray(ns.layout_of)[self.states[rows]]
            held, own = self._held(rows), has_policy[layouts]
            for column, values in zip((ns.totals.size, ns.totals.space), held, strict=True):
                np.add.at(np.asarray(column), parents, values * ~own)
            codes = (parents << 32 | layouts)[own]
            _, first, counts = np.unique(codes, return_index=True, return_counts=True)
            totals = [sums(values[own][np.argsort(codes)], counts) for values in held]
            yield from np.column_stack((rows[own][first], *totals)).tolist()

    def _held(self, rows: Integers) -> tuple[Integers, Integers]:
        """Works like `usage_of_files.held`."""
        states = self.states[rows].astype(np.int64)
        (counts, blocks), policies = blocks_of(self._ns, states), self.ec_policies(states)
        lengths = blocks[:, 2]
        for policy in set(policies[policies != 0].tolist()):
            layout = self._ns.retained.ec_policy(policy).layout
            groups = np.repeat(policies == policy, counts)
            stripes, rest = np.divmod(lengths[groups], layout.stripe_bytes)
            unit_bytes = stripes * layout.cell_bytes + np.minimum(rest, layout.cell_bytes)
            lengths[groups] += layout.parity_units * unit_bytes
        stored, replications = sums(lengths, counts), self.replications[rows] * (policies == 0)
        return stored * (policies == 0), stored * np.where(replications, replications, 1)
