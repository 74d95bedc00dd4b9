"""Core. Finds the deleted and renamed inodes that snapshots keep, and the directories whose totals
include them.

The rule is that of a content summary (namespace.query.tree_counts). A deleted or renamed inode
counts for its *holder*, the nearest directory above its former place that still exists, and for the
holder's ancestors. A directory counts each inode once: as it is now if it is still below that
directory, and otherwise as the newest snapshot shows it. A deleted file has the space of all the
blocks that its snapshots keep.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import count

import numpy as np

from hdfsd.namenode.image.usage.directory_tree import Indexes, Values
from hdfsd.namenode.image.usage.inode_table import InodeTable
from hdfsd.namenode.image.usage.snapshot_diffs import Children, SnapshotDiffs
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY

_NOWHERE = 1 << 62


@dataclass(frozen=True, slots=True)
class FormerInodes:
    """One entry for each inode and holder."""

    rows: Values
    snapshot_ids: Values
    lengths: Values
    spaces: Values
    holders: Indexes
    ends: Indexes
    """The first directory at or above the holder for which the entry does not count."""


def former_inodes(table: InodeTable, diffs: SnapshotDiffs) -> FormerInodes:
    found = np.concatenate([np.zeros((4, 0), np.int64), *_appearances(table, diffs)], axis=1)
    rows, snapshot_ids, holders, has_left = found[:, np.lexsort((-found[1], found[0]))]
    lengths, spaces = table.lengths[rows], table.spaces[rows]
    is_current = table.is_current(rows)
    is_unchanged = is_current & (has_left == 0)
    for at in np.flatnonzero(table.is_open[rows] | np.isin(rows, list(diffs.files))).tolist():
        row, snapshot_id = int(rows[at]), int(snapshot_ids[at])
        changes = diffs.files.get(row)
        # A file that has not changed since the snapshot keeps its current length and space.
        if not is_unchanged[at] or (changes and changes[0].snapshot_id >= snapshot_id):
            lengths[at], spaces[at] = diffs.file_at(row, snapshot_id)
        if not is_current[at]:
            is_newest = at == 0 or rows[at - 1] != row
            spaces[at] = diffs.held(row, snapshot_id)[2] if is_newest else spaces[at - 1]
    holders = holders.astype(np.int32)
    return FormerInodes(rows, snapshot_ids, lengths, spaces, holders, _ends(table, rows, holders))


def _ends(table: InodeTable, rows: Values, holders: Indexes) -> Indexes:
    """Returns for each entry the nearest directory at or above its holder that already counts the
    inode. The entries of an inode must be adjacent, newest first."""
    tree = table.tree
    ends = np.full(len(rows), tree.outside, np.int32)
    current = np.flatnonzero(table.is_current(rows))
    places = np.where(
        table.kinds[rows[current]] == DIRECTORY,
        np.searchsorted(table.directory_rows, rows[current]),
        table.parents[rows[current]],
    )
    ends[current] = tree.meeting(holders[current], places)
    later = np.arange(len(rows))
    for distance in count(1):
        later = later[(later >= distance) & (rows[later] == rows[np.maximum(later - distance, 0)])]
        if not len(later):
            break
        met = tree.meeting(holders[later], holders[later - distance])
        ends[later] = np.where(tree.depths[met] > tree.depths[ends[later]], met, ends[later])
    return ends


def _appearances(table: InodeTable, diffs: SnapshotDiffs) -> Iterator[Values]:
    """Walks each deleted or renamed tree as its newest snapshot shows it. Yields 4 × N arrays of
    inode rows, snapshot ids, holders, and 1 if the inode was renamed away from that place."""
    last_holders = np.full(len(table.ids) if diffs.directories else 0, -1, np.int32)
    walked: set[int] = set()
    walk = None
    for holder, snapshot_id, children in _deletions(table, diffs):
        if walk != (walk := (holder, snapshot_id)):
            walked.clear()
        stack = [children]
        while stack:
            staying, left = stack.pop()
            rows = np.concatenate((staying, diffs.referred[left]))
            has_left = np.arange(len(rows)) >= len(staying)
            is_new = last_holders[rows] != holder
            last_holders[rows] = holder
            yield np.stack(np.broadcast_arrays(rows, snapshot_id, holder, has_left))[:, is_new]
            for row in set(rows[table.kinds[rows] == DIRECTORY].tolist()) - walked:
                walked.add(row)
                stack.append(diffs.children_at(row, snapshot_id))


def _deletions(table: InodeTable, diffs: SnapshotDiffs) -> list[tuple[int, int, Children]]:
    """Lists the deleted children of each diff with their holder and snapshot id. The list is
    sorted by holder, and then the newest snapshot comes first."""
    places = _Places(table, diffs)
    found = [
        (holder, diff.snapshot_id, diff.deleted)
        for row, own in diffs.directories.items()
        for diff in own
        if len(diff.deleted.rows) or diff.deleted.left
        if (holder := places.holder(places.at(row, diff.snapshot_id))) != table.tree.outside
    ]
    return sorted(found, key=lambda one: (one[0], -one[1]))


class _Places:
    """The places of directories, as integers. The latest place is the directory's row. An earlier
    one is `~n`, where n is the index of the reference that the rename has left behind."""

    def __init__(self, table: InodeTable, diffs: SnapshotDiffs) -> None:
        self._table = table
        self._former = diffs.former_places
        self._holders = {_NOWHERE: table.tree.outside}
        self._above: dict[int, int] = {}
        """The place of the directory from which each place was deleted."""
        for row, own in diffs.directories.items():
            for diff in own:
                rows, left = diff.deleted
                gone = [*rows[table.kinds[rows] == DIRECTORY].tolist(), *(~one for one in left)]
                self._above |= dict.fromkeys(gone, self.at(row, diff.snapshot_id))

    def at(self, row: int, snapshot_id: int) -> int:
        """Returns the place in which a snapshot has a directory."""
        former = self._former.get(row, [])
        index = bisect_left(former, (snapshot_id,))
        return ~former[index][1] if index < len(former) else row

    def holder(self, place: int) -> int:
        """Returns the index of the nearest current directory, or `tree.outside`."""
        table, path = self._table, []
        while place not in self._holders:
            self._holders[place] = table.tree.outside  # This ends a cycle in a damaged image.
            path.append(place)
            if place < 0:
                place = self._above.get(place, _NOWHERE)
            elif table.tree.is_current[index := int(np.searchsorted(table.directory_rows, place))]:
                self._holders[place] = index
            elif (parent := table.parents[place]) != table.tree.outside:
                place = int(table.directory_rows[parent])
            else:
                former = self._former.get(place)
                place = self._above.get(place, ~former[-1][1] if former else _NOWHERE)
        self._holders |= dict.fromkeys(path, self._holders[place])
        return self._holders[place]
