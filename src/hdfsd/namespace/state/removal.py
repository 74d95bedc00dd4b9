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
from hdfsd.namespace.state.containing_snapshots import newest_above, newest_snapshot
from hdfsd.namespace.state.inode import DIRECTORY, FILE, NO_ROW
from hdfsd.namespace.state.snapshot import NO_SNAPSHOT
from hdfsd.namespace.state.snapshot_history import Freed
from hdfsd.namespace.state.tree import Namespace

_ROWS_PER_SNAPSHOT_INODE = 8
"""The cost of an inode that is compared with snapshots by itself, where a block costs 1."""
_LEVELS_PER_ROW = 16
"""The number of ancestors whose totals can be updated for the cost of one directory."""
_BATCHES_PER_STEP = 40
"""Files that fill less than this part of a step are not worth the fixed cost of numpy."""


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
    """Does one step of the waiting work. It frees or rechecks about `rows_max` rows or blocks. The
    default is the configured step, or less when there are snapshots."""
    share = _share(ns)
    left = rows_max * share or ns.limits.deletion_step
    while left > 0 and is_waiting(ns):
        climbed = ns.totals.levels_climbed
        if ns.detached:
            left -= _free_below(ns, freed, left)
        elif ns.snapshots.deleted_snapshots:
            left -= _release_some(ns, freed, left)
        elif ns.snapshots.unused_rows:
            history.free_unused(ns, next(reversed(ns.snapshots.unused_rows)))
            left -= share * history.UNUSED_AT_ONCE
        else:
            left -= share * _place_one(ns)
        left -= share * ((ns.totals.levels_climbed - climbed) // _LEVELS_PER_ROW)


def _share(ns: Namespace) -> int:
    return _ROWS_PER_SNAPSHOT_INODE if ns.snapshots.versions else 1


def _is_batch(ns: Namespace, files: int) -> bool:
    return files > ns.limits.deletion_step // _BATCHES_PER_STEP


def _free_below(ns: Namespace, freed: Freed, cost_max: int) -> int:
    """Frees a part of the oldest deleted tree, from the bottom up, and returns the work done."""
    top, path, share = next(iter(ns.detached)), ns.removal_path, _share(ns)
    files: dict[int, int] = {}
    others: list[int] = []
    cost = 0
    while cost < cost_max and top in ns.children.rows:
        directory = path[-1] if path else top
        row = ns.children.last(directory)
        if row == NO_ROW:
            path.pop()
        elif ns.kinds[row] == FILE:
            cost += _unlink_files(ns, directory, files, cost_max - cost)
        else:
            history.record_modification_for(ns, row, newest_snapshot(ns, row))
            if row in ns.children.rows:
                path.append(row)
                # A deep descent counts as work, so that it is split into steps.
                cost += share * (len(path) > _LEVELS_PER_ROW)
            else:
                ns.children.remove_last(directory)
                others.append(row)
                cost += share
    _delete_unlinked(ns, files, others, freed)
    if cost >= cost_max:
        return cost
    del ns.detached[top]
    _delete(ns, top, freed)
    return cost + share


def _unlink_files(ns: Namespace, directory: int, files: dict[int, int], cost_max: int) -> int:
    """Moves the last files of a directory to `files`, each with the newest snapshot that contains
    it, and returns the cost of their deletion."""
    children, is_compared = ns.children.rows[directory], bool(ns.snapshots.versions)
    start, cost = len(children), 0
    while start and cost < cost_max and ns.kinds[row := children[start - 1]] == FILE:
        start -= 1
        cost += (ns.blocks.count(row) or 1) + is_compared
    rows = children[start:]
    newest_id, holder = newest_above(ns, rows[0])
    shown = ns.children.rows.get(ns.snapshots.version_at(holder, newest_id), ())
    if newest_id == NO_SNAPSHOT or shown[start : len(children)] == rows:
        files.update(dict.fromkeys(reversed(rows), newest_id))
    else:
        files.update((row, newest_snapshot(ns, row)) for row in reversed(rows))
    ns.children.remove_last(directory, len(rows))
    return cost


def _delete_unlinked(ns: Namespace, files: dict[int, int], others: list[int], freed: Freed) -> None:
    """Deletes files, and then other inodes, which are listed from the bottom up."""
    snapshots, single = ns.snapshots, list(files)
    if _is_batch(ns, len(files)):
        from hdfsd.namespace.state.batch_freeing import delete_files

        single = delete_files(ns, files, freed)
    for row in single:
        history.record_modification_for(ns, row, files[row])
        _delete(ns, row, freed)
    for row in others:
        has_past = row in snapshots.versions or row in snapshots.renamed_from
        if has_past or row in snapshots.deleted_children or not snapshots.versions:
            _delete(ns, row, freed)
        else:
            ns.totals.add(ns.parents[row], inodes=-1)
            ns.free_inode(row)


def _release_some(ns: Namespace, freed: Freed, cost_max: int) -> int:
    """Releases versions of the oldest deleted snapshot, and returns the work done."""
    snapshots = ns.snapshots
    snapshot_id = next(iter(snapshots.deleted_snapshots))
    waiting, cost = snapshots.rows_by_snapshot[snapshot_id], 0
    if not waiting:
        del snapshots.rows_by_snapshot[snapshot_id], snapshots.deleted_snapshots[snapshot_id]
    files, others = [], []
    for row in reversed(waiting):
        versions = snapshots.versions[row]
        if ns.kinds[row] == FILE:
            files.append(row)
            copy = snapshots.version_at(row, snapshot_id) if len(versions) > 1 else versions[0][1]
            cost += 2 * len(versions) + max(ns.blocks.count(row), ns.blocks.count(copy))
        else:
            others.append(row)
            cost += len(versions) - 1 + _ROWS_PER_SNAPSHOT_INODE
        if cost >= cost_max:
            break
    for row in files + others:
        del waiting[row]
    if _is_batch(ns, len(files)):
        from hdfsd.namespace.state.batch_freeing import release_versions

        files = release_versions(ns, files, snapshot_id, freed)
    for row in files + others:
        history.release_version(ns, row, snapshot_id, freed)
    return cost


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
