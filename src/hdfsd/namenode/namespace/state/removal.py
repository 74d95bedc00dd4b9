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

from collections import Counter

from hdfsd.namenode.namespace.state import snapshot_history as history
from hdfsd.namenode.namespace.state import usage
from hdfsd.namenode.namespace.state.containing_snapshots import newest_of_all, newest_snapshot
from hdfsd.namenode.namespace.state.snapshot_history import Freed
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, NO_ROW
from hdfsd.namenode.namespace.state.tree import Namespace

_ROWS_PER_SNAPSHOT_INODE = 8
"""The cost of an inode that is compared with snapshots by itself, where a block costs 1."""
_LEVELS_PER_ROW = 16
"""The number of ancestors whose totals can be updated for the cost of one directory."""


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
    # Even without any versions, deleted directories may still wait in `unused_rows`. They refer to
    # their parents, which `delete_inode` therefore keeps.
    if ns.snapshots.versions or ns.snapshots.deleted_children:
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
            left -= share * ns.sizes.unused_directories_step
        else:
            left -= share * _place_one(ns)
        left -= share * ((ns.totals.levels_climbed - climbed) // _LEVELS_PER_ROW)


def _share(ns: Namespace) -> int:
    return _ROWS_PER_SNAPSHOT_INODE if ns.snapshots.versions else 1


def _free_below(ns: Namespace, freed: Freed, cost_max: int) -> int:
    """Frees a part of the oldest deleted tree, from the bottom up, and returns the work done."""
    top, share = next(iter(ns.detached)), _share(ns)
    if top not in ns.children.rows:
        del ns.detached[top]
        _delete(ns, top, freed)
        return share
    rows, cost = _last_trees(ns, top, cost_max)
    if not rows:
        return cost
    if len(rows) >= ns.sizes.freeing_batch_from:
        from hdfsd.namenode.namespace.state.batch_freeing import Deletion

        batch = Deletion(ns, rows, cost_max, share)
        _unlink(ns, top, rows[: len(batch.rows)])
        single, cost = batch.run(freed), cost + batch.cost
    else:
        rows, spent = _affordable(ns, rows, cost_max)
        single, cost, newest_ids = rows, cost + spent, newest_of_all(ns, rows)
        _unlink(ns, top, rows)
        history.record_deletions(ns, rows, newest_ids)
    snapshots = ns.snapshots
    for row in single:
        has_past = row in snapshots.versions or row in snapshots.renamed_from
        if has_past or row in snapshots.deleted_children or not snapshots.versions:
            _delete(ns, row, freed)
        else:
            usage.charge(ns, ns.parents[row], usage.of_inode(ns, row), -1)
            freed.blocks += ns.free_inode(row)
    return cost


def _last_trees(ns: Namespace, top: int, cost_max: int) -> tuple[list[int], int]:
    """Lists the next rows to delete: the last child first, and each directory after its children.
    Also returns the cost of the descent, which is split into steps in a deep tree."""
    path, children, cost = ns.removal_path, ns.children.rows, 0
    while (row := ns.children.last(path[-1] if path else top)) in children:
        if cost >= cost_max:
            return [], cost
        history.record_modification_for(ns, row, newest_snapshot(ns, row))
        path.append(row)
        cost += _share(ns) * (len(path) > _LEVELS_PER_ROW)
    # A directory waits on the stack as `~row` until its children have been listed.
    rows: list[int] = []
    stack, level, left = [*children[path[-1] if path else top][-cost_max:]], len(path), cost_max
    kinds = ns.kinds
    while left > 0 and (stack or level):
        if not stack:
            level -= 1
            stack = [*children[path[level - 1] if level else top][-left:-1], ~path[level]]
            left -= 1
        if (row := stack.pop()) < 0:
            rows.append(~row)
            continue
        left -= 1
        if kinds[row] == DIRECTORY and (below := children.get(row)):
            stack.append(~row)
            stack += below[-left - 1 :]
        else:
            rows.append(row)
    return rows, cost


def _unlink(ns: Namespace, top: int, rows: list[int]) -> None:
    """Takes the first rows of `_last_trees` out of the directories that stay for now."""
    path, going = ns.removal_path, set(rows)
    while path and path[-1] in going:
        path.pop()
    entered, directory = [], ns.parents[rows[-1]]
    while directory != (path[-1] if path else top):
        entered.append(directory)
        directory = ns.parents[directory]
    for row in reversed(entered):
        history.record_modification_for(ns, row, newest_snapshot(ns, row))
        path.append(row)
    counts = Counter(map(ns.parents.__getitem__, rows))
    for row in counts.keys() - going:
        ns.children.remove_last(row, counts[row])
    if path and path[-1] not in ns.children.rows:
        path.pop()


def _affordable(ns: Namespace, rows: list[int], cost_max: int) -> tuple[list[int], int]:
    """Returns the first rows that one step can handle one by one, and their cost."""
    cost, share, versions = 0, _share(ns), ns.snapshots.versions
    for count, row in enumerate(rows, 1):
        copies = [copy for _, copy in versions.get(row, ())]
        blocks = max(map(ns.blocks.count, (row, *copies))) if ns.kinds[row] == FILE else 0
        cost += max(share, blocks) + len(copies)
        if cost >= cost_max:
            return rows[:count], cost
    return rows, cost


def _release_some(ns: Namespace, freed: Freed, cost_max: int) -> int:
    """Releases versions of the oldest deleted snapshot, and returns the work done."""
    snapshots = ns.snapshots
    snapshot_id = next(iter(snapshots.deleted_snapshots))
    waiting = snapshots.rows_by_snapshot[snapshot_id]
    if not waiting:
        del snapshots.rows_by_snapshot[snapshot_id], snapshots.deleted_snapshots[snapshot_id]
        return 0
    # Children mostly have higher rows than their directory, which can then be freed with them.
    rows = [*waiting.iter_equal_or_larger(waiting[max(0, len(waiting) - cost_max)])][::-1]
    if len(rows) >= ns.sizes.freeing_batch_from:
        from hdfsd.namenode.namespace.state.batch_freeing import Release

        batch = Release(ns, rows, cost_max, _ROWS_PER_SNAPSHOT_INODE)
        rows, cost = batch.run(snapshot_id, freed), batch.cost
    else:
        rows, cost = _affordable(ns, rows, cost_max)
    for row in rows:
        waiting.remove(row)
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
