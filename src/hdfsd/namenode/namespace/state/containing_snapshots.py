"""Core. Finds the snapshots that contain a row.

A snapshot contains a row if it is one of the row's own, or if it contains a row of the parent inode
that has this child in it. The answers for directories are kept in `SnapshotManager.containing`, so
that a row costs the same at any depth. They stay valid while the tree changes, because snapshots
do not change. An answer consists of spans, so its size does not grow with the number of snapshots.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Sequence

from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, NO_ROW
from hdfsd.namenode.namespace.state.tables.snapshot import (
    CURRENT,
    NO_SNAPSHOT,
    Snapshot,
    Span,
    Spans,
)
from hdfsd.namenode.namespace.state.tree import Namespace


def newest_snapshot(ns: Namespace, row: int, below: int = CURRENT) -> int:
    """Returns the id of the newest snapshot older than `below` that contains the row, or
    NO_SNAPSHOT."""
    if not ns.snapshots.count or ns.ids[row] > ns.snapshots.last_inode_id:
        return NO_SNAPSHOT
    known, directories = ns.snapshots.containing, ns.snapshots.directories
    newest = NO_SNAPSHOT
    if below == CURRENT and ns.kinds[row] == DIRECTORY and (spans := known.get(row)) is not None:
        for root, _, end in spans:
            newest = max(newest, directories[root].snapshots[end - 1].snapshot_id)
        return newest
    if (own := directories.get(row)) is not None and (end := own.count_below(below)):
        newest = own.snapshots[end - 1].snapshot_id
    for holder in _holders(ns, row):
        if (spans := known.get(holder)) is None:
            _learn(ns, holder)
            spans = known[holder]
        for root, start, end in spans:
            record = directories[root]
            older = (root, start, end if below == CURRENT else min(end, record.count_below(below)))
            if (last := _last_with_child(ns, holder, row, older)) is not None:
                newest = max(newest, record.snapshots[last].snapshot_id)
    return newest


def newest_above(ns: Namespace, row: int, below: int = CURRENT) -> tuple[int, int]:
    """Returns the newest snapshot older than `below` that contains the row's parent at any of its
    places, and the parent's row there. No sibling file is in a newer one."""
    known, newest = ns.snapshots.containing, (NO_SNAPSHOT, NO_ROW)
    for holder in _holders(ns, row) if ns.snapshots.count else ():
        if holder not in known:
            _learn(ns, holder)
        for root, start, end in known[holder]:
            record = ns.snapshots.directories[root]
            if (last := min(end, record.count_below(below)) - 1) >= start:
                newest = max(newest, (record.snapshots[last].snapshot_id, holder))
    return newest


def newest_of_all(ns: Namespace, rows: Sequence[int], below: int = CURRENT) -> list[int]:
    """Returns `newest_snapshot` of each row. Most rows are in the newest snapshot of their parent,
    so the rows of one tree share nearly all of the work."""
    if not ns.snapshots.count:
        return [NO_SNAPSHOT] * len(rows)
    if len(rows) < ns.sizes.shared_search_from:
        return [newest_snapshot(ns, row, below) for row in rows]
    search, levels = _NewestSearch(ns, below), ns.sizes.shared_search_levels
    return [search.newest(row, levels) for row in rows]


class _NewestSearch:
    def __init__(self, ns: Namespace, below: int) -> None:
        self._ns, self._below, self._roots = ns, below, ns.snapshots.directories
        self._above: dict[int, tuple[int, int, set[int]]] = {}
        """The newest snapshot of each parent, its state there, and some children of that state."""

    def _learn(self, parent: int, child: int, levels: int) -> tuple[int, int, set[int]]:
        ns, snapshots = self._ns, self._ns.snapshots
        is_renamed = parent in snapshots.renamed_from or parent in snapshots.renamed_to
        if is_renamed or parent == NO_ROW or not levels:
            newest_id, holder = newest_above(ns, child, self._below)
        else:
            newest_id, holder = self.newest(parent, levels - 1), parent
        state = NO_ROW if newest_id == NO_SNAPSHOT else snapshots.version_at(holder, newest_id)
        found = self._above[parent] = newest_id, state, set()
        return found

    def newest(self, row: int, levels: int) -> int:
        ns = self._ns
        parent = ns.parents[row]
        newest_id, state, shown = self._above.get(parent) or self._learn(parent, row, levels)
        if newest_id != NO_SNAPSHOT and row not in shown:
            children: Sequence[int] = ns.children.rows.get(state, ())
            if len(children) > (near := ns.sizes.shared_search_neighbours):
                at = ns.children.index_from(state, ns.names[row])
                children = children[max(0, at - near) : at + near]
            shown.update(children)
            if row not in shown:
                return newest_snapshot(ns, row, self._below)
        return newest_snapshot(ns, row, self._below) if row in self._roots else newest_id


def is_in_snapshot(ns: Namespace, row: int, snapshot_id: int) -> bool:
    return newest_snapshot(ns, row, snapshot_id + 1) == snapshot_id


def row_in(ns: Namespace, inode_id: int, snapshot_id: int) -> int:
    """Returns an inode's row in a snapshot that contained it, or NO_ROW. Walks keep ids during a
    pause, because a rename moves the versions to another row, and freed rows are reused."""
    row = ns.newest_row(inode_id)
    if row not in ns.snapshots.renamed_from:
        return row
    places = ns.snapshots.earlier_rows(row)
    return next((one for one in places if is_in_snapshot(ns, one, snapshot_id)), NO_ROW)


def has_child(ns: Namespace, directory: int, snapshot_id: int, row: int) -> bool:
    """Returns whether a directory has this child in a snapshot that contains the directory."""
    copy = ns.snapshots.version_at(directory, snapshot_id)
    return ns.children.find(copy, ns.names[row]) == row


def _holders(ns: Namespace, row: int) -> list[int]:
    """Returns the rows of the parent inode that may have the row as a child in a snapshot."""
    directory = ns.parents[row]
    if directory == NO_ROW or ns.kinds[directory] != DIRECTORY:
        return []
    return ns.snapshots.all_rows(directory)


def _learn(ns: Namespace, directory: int) -> None:
    """Records the snapshots of a directory, and those of all unknown directories above it.

    These directories may form cycles, because a directory may now be inside a tree that used to be
    inside it. So each one starts without snapshots and is derived again when a holder gains any."""
    snapshots, known = ns.snapshots, ns.snapshots.containing
    waiting = [directory]
    dependents: dict[int, list[int]] = {directory: []}
    for row in waiting:
        known[row] = ()
        for holder in _holders(ns, row):
            if holder in dependents:
                dependents[holder].append(row)
            elif holder not in known:
                dependents[holder] = [row]
                waiting.append(holder)
    while waiting:
        row = waiting.pop()
        spans = _derive(ns, row, known[row])
        if spans != known[row]:
            known[row] = snapshots.shared_ids.setdefault(spans, spans)
            waiting += dependents[row]


def _derive(ns: Namespace, row: int, so_far: Spans) -> Spans:
    """Adds the snapshots that contain a row to `so_far`, given those that contain its holders."""
    found = list(so_far)
    if (own := ns.snapshots.directories.get(row)) is not None and own.snapshots:
        found.append((row, 0, len(own.snapshots)))
    for holder in _holders(ns, row):
        for span in ns.snapshots.containing[holder]:
            if (part := _with_child(ns, holder, row, span)) is not None:
                found.append(part)
    return merged(found)


def merged(spans: list[Span]) -> Spans:
    """Returns the union of spans."""
    if len(spans) < 2:
        return tuple(spans)
    union: list[Span] = []
    for root, start, end in sorted(spans):
        if union and union[-1][0] == root and union[-1][2] >= start:
            union[-1] = (root, union[-1][1], max(union[-1][2], end))
        else:
            union.append((root, start, end))
    return tuple(union)


def _with_child(ns: Namespace, holder: int, row: int, span: Span) -> Span | None:
    """Returns the part of a span in which a directory has the row as a child. The row was linked
    there once and unlinked at most once, so these snapshots are consecutive."""
    last = _last_with_child(ns, holder, row, span)
    if last is None:
        return None
    root, start, _ = span
    snapshots = ns.snapshots.directories[root].snapshots

    def has_row(snapshot: Snapshot) -> bool:
        return has_child(ns, holder, snapshot.snapshot_id, row)

    if start < last and not has_row(snapshots[start]):
        start = bisect_left(snapshots, True, start + 1, last, key=has_row)
    return root, start, last + 1


def _last_with_child(ns: Namespace, holder: int, row: int, span: Span) -> int | None:
    """Returns the index of the span's last snapshot in which a directory has the row as a child.

    If the span's last snapshot lacks the row, the row was linked later or unlinked earlier. An
    unlinked row has a version for the newest snapshot that contains it (S1), so only one other
    snapshot has to be examined."""
    root, start, end = span
    if start >= end:
        return None
    record = ns.snapshots.directories[root]
    if has_child(ns, holder, record.snapshots[end - 1].snapshot_id, row):
        return end - 1
    if (recorded := ns.snapshots.last_recorded(row)) == NO_SNAPSHOT:
        return None
    last = record.count_below(recorded + 1) - 1
    if start <= last < end - 1 and has_child(ns, holder, record.snapshots[last].snapshot_id, row):
        return last
    return None
