"""Core. Removal of trees and snapshots: invisible at once, rows freed in steps (P7).

A deleted tree is unlinked from its directory, so that it can't be found any more, by path or by id.
Small trees are freed immediately; the rest of a large one waits in `Namespace.detached`, oldest
first. Other groups wait as well: inodes that only a deleted snapshot contained
(`SnapshotManager.deleted_snapshots`, `unused_rows`), and former children of a renamed directory
(`SnapshotManager.misplaced_rows`). Call `step` until nothing waits.

A tree that no snapshot can contain stops counting towards quotas when it is deleted. In any other
tree, each row counts in its former directory until it was checked against the snapshots.
"""

from __future__ import annotations

from hdfsd.namespace.state import snapshot_history as history
from hdfsd.namespace.state import usage
from hdfsd.namespace.state.containing_snapshots import newest_snapshot
from hdfsd.namespace.state.inode import DIRECTORY, FILE, NO_ROW
from hdfsd.namespace.state.snapshot_history import Freed
from hdfsd.namespace.state.tree import Namespace

_ROWS_PER_SNAPSHOT_INODE = 8
"""Cost, in rows, of an inode that a snapshot contains or may contain."""
_VERSIONS_PER_ROW = 8
"""The number of an inode's versions that can be compared for the cost of one row."""
_LEVELS_PER_ROW = 16
"""The number of ancestors whose totals can be updated for the cost of one row."""


def remove(ns: Namespace, row: int, freed: Freed) -> None:
    """Removes a row and all below it from the tree. Call `snapshot_history.record_modification` on
    its parent first."""
    directory = ns.parents[row]
    may_be_in_snapshot = history.may_be_in_snapshot(ns, row)
    if may_be_in_snapshot:
        history.record_modification(ns, row)
    else:
        usage.charge(ns, directory, usage.of_tree(ns, row), -1)
    for snapshottable, _ in list(history.snapshottable_below(ns, row)):
        del ns.snapshots.directories[snapshottable]
    ns.unlink(row)
    if may_be_in_snapshot:
        ns.set_parent(row, directory)
        ns.snapshots.add_deleted_child(directory, row)
    if ns.kinds[row] == DIRECTORY:
        ns.detached[row] = None
    else:
        _delete(ns, row, freed)


def _delete(ns: Namespace, row: int, freed: Freed) -> None:
    if ns.snapshots.versions:
        history.delete_inode(ns, row, freed)
    else:
        freed.blocks += ns.free_inode(row)


def is_waiting(ns: Namespace) -> bool:
    """Returns whether `step` has work to do."""
    return bool(ns.detached) or not ns.snapshots.is_clean


def is_snapshot_cleanup_waiting(ns: Namespace) -> bool:
    """Returns whether deleted inodes still have to be checked against snapshots."""
    return not ns.snapshots.is_clean or any(ns.parents[top] != NO_ROW for top in ns.detached)


def step(ns: Namespace, freed: Freed, rows_max: int = 0) -> None:
    """Does one step of the waiting work. It frees or rechecks up to `rows_max` rows. The default is
    the configured step, or less when there are snapshots."""
    share = _ROWS_PER_SNAPSHOT_INODE if ns.snapshots.versions else 1
    left = rows_max or max(1, ns.limits.deletion_step // share)
    while left > 0 and is_waiting(ns):
        climbed = ns.totals.levels_climbed
        if ns.detached:
            left -= _free_below(ns, freed, left)
        elif ns.snapshots.deleted_snapshots:
            left -= _release_one(ns, freed)
        elif ns.snapshots.unused_rows:
            history.free_unused(ns, next(reversed(ns.snapshots.unused_rows)))
            left -= history.UNUSED_AT_ONCE
        else:
            left -= _place_one(ns)
        left -= (ns.totals.levels_climbed - climbed) // _LEVELS_PER_ROW


def _free_below(ns: Namespace, freed: Freed, rows_max: int) -> int:
    """Frees up to `rows_max` rows of the oldest deleted tree, from the bottom up, and returns the
    work done."""
    top = next(iter(ns.detached))
    path = ns.removal_path
    directory = path[-1] if path else top
    count = 0
    while count < rows_max and (row := ns.children.last(directory)) != NO_ROW:
        if ns.snapshots.count:
            history.record_modification_for(ns, row, newest_snapshot(ns, row))
        if row in ns.children.rows:
            path.append(row)
            # A deep descent counts as work, so that it is split into steps.
            return count + (len(path) > _LEVELS_PER_ROW)
        ns.children.remove_last(directory)
        count += _cost(ns, row)
        _delete(ns, row, freed)
    if count >= rows_max:
        return count
    if path:
        path.pop()  # The directory is empty now, and the next step removes it from its parent.
        return count
    del ns.detached[top]
    _delete(ns, top, freed)
    return count + 1


def _cost(ns: Namespace, row: int) -> int:
    """Returns the work of freeing a row. A file counts once for each block."""
    return max(1, ns.blocks.count(row)) if ns.kinds[row] == FILE else 1


def _release_one(ns: Namespace, freed: Freed) -> int:
    snapshots = ns.snapshots
    snapshot_id = next(iter(snapshots.deleted_snapshots))
    rows = snapshots.rows_by_snapshot[snapshot_id]
    if rows:
        row = rows.last()
        del rows[row]
        cost = max(_cost(ns, row), _cost(ns, snapshots.version_at(row, snapshot_id)))
        cost += len(snapshots.versions[row]) // _VERSIONS_PER_ROW
        history.release_version(ns, row, snapshot_id, freed)
        return cost
    del snapshots.rows_by_snapshot[snapshot_id], snapshots.deleted_snapshots[snapshot_id]
    return 0


def _place_one(ns: Namespace) -> int:
    snapshots = ns.snapshots
    directory, rows = next(iter(snapshots.misplaced_rows.items()))
    if rows:
        row = rows.pop()
        if row in snapshots.deleted_children.get(directory, ()):
            history.place(ns, row)
        return 1
    del snapshots.misplaced_rows[directory]
    return 0
