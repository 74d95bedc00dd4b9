"""Core. Computes the space of one file, as it is or as an operation would leave it.

A file counts each of its blocks once, including those that only snapshots have, with the length
that DataNodes store and the highest replication that the file or a snapshot requires. A block that
is being written counts as full (INodeFile.storagespaceConsumed). All of that belongs to the file's
newest row. A row that a rename has left behind counts only what its own snapshots show.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from hdfsd.base.twins import restated_in
from hdfsd.namenode.namespace.state.containing_snapshots import newest_snapshot
from hdfsd.namenode.namespace.state.file_space import of_blocks
from hdfsd.namenode.namespace.state.tables.file_blocks import MANY_BLOCKS, NO_BLOCK
from hdfsd.namenode.namespace.state.tables.snapshot import needs_version
from hdfsd.namenode.namespace.state.tree import Namespace


class Planned(NamedTuple):
    """A change of a current file. Each default means that this property stays as it is."""

    kept: int | None = None
    """The number of blocks, from the start, that remain in the file."""
    last_bytes: int | None = None
    """The new length of the last of those blocks."""
    added: Sequence[int] = ()
    """The lengths of the blocks that are added behind them."""
    last_open: bool | None = None
    replication: int | None = None
    has_left: bool = False
    """Whether the file is renamed, and the result is wanted for its old place."""


DELETION = Planned(kept=0, replication=0)
DEPARTURE = DELETION._replace(has_left=True)
_UNCHANGED = Planned()


@restated_in(
    "namenode.namespace.state.settled_files.groups",
    "namenode.image.usage.snapshot_diffs.SnapshotDiffs.held",
)
@restated_in("editor::usage_of")
def held(ns: Namespace, row: int, planned: Planned = _UNCHANGED) -> tuple[int, int]:
    """Returns the size and the space of a file, as `file_space` defines them."""
    if planned is _UNCHANGED and ns.blocks.ids[row] == NO_BLOCK and not _has_past(ns, row):
        return 0, 0
    kept, last_bytes, added, last_open, replication, has_left = planned
    layout, lengths = ns.layouts[ns.layout_of[row]], ns.blocks.lengths_of(row)
    if kept is None:
        kept = len(lengths)
    if replication is None:
        replication = layout.replication
    if last_open is None:
        last_open = row in ns.open_files and ns.open_files[row].last_open
    states = None
    is_old = ns.ids[row] <= ns.snapshots.last_inode_id
    if is_old and (planned is not _UNCHANGED or _has_past(ns, row)):
        has_left = has_left or row in ns.snapshots.renamed_to
        states = _snapshot_states(ns, row, has_left)
        if planned is not _UNCHANGED and _is_shown_by_snapshot(ns, row):
            states.insert(0, row)
    if planned is not _UNCHANGED:
        if last_bytes is not None:
            lengths[kept - 1] = last_bytes
        lengths[kept:] = added
    full = 0
    if last_open and lengths:
        lengths.pop()
        full = 1
    if states:
        if ns.is_deleted(row):
            replication = 0
        for state in states:
            layout = ns.layouts[ns.layout_of[state]]
            replication = max(replication, layout.replication)
        finished, unfinished = _dropped_blocks(ns, row, kept, states, has_left)
        lengths += finished
        full += unfinished
    striping = ns.retained.ec_policy(layout.ec_policy_id).layout if layout.ec_policy_id else None
    return of_blocks(lengths, replication, striping, full * layout.block_size)


def _has_past(ns: Namespace, row: int) -> bool:
    return row in ns.snapshots.versions.rows or row in ns.snapshots.renamed_from


@restated_in(
    "namenode.namespace.state.settled_files.compare",
    "namenode.image.usage.snapshot_diffs.SnapshotDiffs.held",
)
def _snapshot_states(ns: Namespace, row: int, has_left: bool) -> list[int]:
    """Returns the snapshot copies that count for a row, newest first."""
    snapshots = ns.snapshots
    versions = snapshots.versions.get(row)
    states = [copy for _, copy in reversed(versions)] if versions else []
    is_last_place = row in snapshots.renamed_from and not has_left
    # A deleted row without versions is about to be freed, and the previous place takes over.
    if is_last_place and (states or not ns.is_deleted(row)):
        for earlier in snapshots.earlier_rows(row)[1:]:
            states += [copy for _, copy in reversed(snapshots.versions.get(earlier, ()))]
    return states


def _is_shown_by_snapshot(ns: Namespace, row: int) -> bool:
    """Returns whether a snapshot has the present state of a row, and keeps it after a change."""
    return bool(needs_version(newest_snapshot(ns, row), ns.snapshots.last_recorded(row)))


@restated_in("namenode.image.usage.snapshot_diffs.SnapshotDiffs.held")
def _dropped_blocks(
    ns: Namespace, row: int, kept: int, states: list[int], has_left: bool
) -> tuple[list[int], int]:
    """Finds the blocks of `states` that are not among the first `kept` of the file. Returns the
    lengths of the finished ones, and the number of the others."""
    snapshots, blocks = ns.snapshots, ns.blocks
    if len(states) == 1 and (only := blocks.ids[states[0]]) not in (NO_BLOCK, MANY_BLOCKS):
        # Most files have one block and one copy.
        if kept and blocks.ids[row] == only:
            return [], 0
        has_changed = only in snapshots.grown_blocks or only in snapshots.unfinished_blocks
        if blocks.ids[row] == NO_BLOCK and not has_changed:
            return [blocks.lengths[states[0]]], 0
    found: dict[int, int] = {}
    newer, shared, longest = row, kept, 0
    for state in states:
        first, count = min(shared, blocks.common(state, newer)), blocks.count(state)
        if first < count:
            # In an image from Hadoop, a state may lack a block that older and newer ones have.
            present = 0 if has_left else blocks.common(state, row)
            first, longest = max(first, present), max(longest, present)
            ids, lengths = blocks.tail(state, first)[0], blocks.lengths_of(state, first)
            for block_id, length in zip(ids, lengths, strict=True):
                grown = None if has_left else snapshots.grown_blocks.get(block_id)
                found.setdefault(block_id, length if grown is None else grown.num_bytes)
        newer, shared = state, count
    unfinished = () if has_left else found.keys() & snapshots.unfinished_blocks.keys()
    finished = [length for block_id, length in found.items() if block_id not in unfinished]
    if longest > kept:
        finished += blocks.lengths_of(row)[kept:longest]  # A planned change drops these.
    return finished, len(unfinished)
