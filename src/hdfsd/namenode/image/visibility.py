"""Core. Finds the snapshots that show each place of an image (`places`).

A snapshot shows a place if its id is in the place's range and it shows the directory anywhere. Only
the directories above the places in question are examined, so an unchanged tree costs nothing.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator

from hdfsd.namenode.image.places import Place, Places
from hdfsd.namenode.namespace.state.containing_snapshots import merged
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY
from hdfsd.namenode.namespace.state.tables.snapshot import CURRENT, NO_SNAPSHOT, Span, Spans
from hdfsd.namenode.namespace.state.tree import Namespace


class Visibility:
    def __init__(self, namespace: Namespace, places: Places) -> None:
        self._namespace = namespace
        self._roots = namespace.snapshots.directories
        self._places = places
        self._known: dict[int, Spans] = {}
        """The snapshots that show each directory at any of its places."""

    def of(self, place: Place) -> Spans:
        """Returns the snapshots that show a place."""
        if place.directory not in self._known:
            self._learn(place.directory)
        spans = self._known[place.directory]
        if place.after == NO_SNAPSHOT and place.until == CURRENT:
            return spans
        found = []
        for root, start, end in spans:
            record = self._roots[root]
            first = max(start, record.count_below(place.after + 1))
            last = min(end, record.count_below(place.until + 1))
            if first < last:
                found.append((root, first, last))
        return tuple(found)

    def of_present(self, row: int) -> Spans:
        """Returns the snapshots that show an inode at its present place, including its own."""
        place = self._places.present(row)
        return (*self._own(row), *(() if place is None else self.of(place)))

    def newest(self, spans: Spans, until: int = CURRENT) -> int:
        """Returns the highest id up to `until` in a set of snapshots, or NO_SNAPSHOT."""
        newest = NO_SNAPSHOT
        for root, start, end in spans:
            record = self._roots[root]
            last = end if until == CURRENT else min(end, record.count_below(until + 1))
            if start < last:
                newest = max(newest, record.snapshots[last - 1].snapshot_id)
        return newest

    def _own(self, row: int) -> Spans:
        record = self._roots.get(row)
        return ((row, 0, len(record.snapshots)),) if record and record.snapshots else ()

    def _appearances(self, row: int) -> list[Span]:
        return [*self._own(row), *(span for one in self._places.of(row) for span in self.of(one))]

    def _learn(self, directory: int) -> None:
        """Finds the snapshots of a directory and of all unknown ones above it. Places of different
        times may form cycles, so a directory is derived again when one above it gains snapshots."""
        known, rows = self._known, [directory]
        dependents: dict[int, dict[int, None]] = {directory: {}}
        for row in rows:
            known[row] = ()
            for place in self._places.of(row):
                if place.directory in dependents:
                    dependents[place.directory][row] = None
                elif place.directory not in known:
                    dependents[place.directory] = {row: None}
                    rows.append(place.directory)
        waiting = dict.fromkeys(rows)
        while waiting:
            row, _ = waiting.popitem()
            spans = merged(self._appearances(row))
            if spans != known[row]:
                known[row] = spans
                waiting.update(dependents[row])

    # ---- directories inside themselves

    def cut_cycles(self) -> None:
        """Hides each place at which a snapshot shows a directory inside itself, where Hadoop's tree
        has no end. Every inode stays in the same snapshots."""
        ns, places = self._namespace, self._places
        repeated: defaultdict[tuple[int, int], dict[int, None]] = defaultdict(dict)
        for row in (*places.former, *self._roots):
            if ns.kinds[row] == DIRECTORY:
                for snapshot in self._shown_twice(row):
                    repeated[snapshot][row] = None
        for (snapshot_id, root), rows in sorted(repeated.items()):
            for place in _closing_cycles(root, self._ways_to(list(rows), snapshot_id)):
                problem = f"inode {ns.ids[place.inode]} is inside itself in snapshot {snapshot_id}"
                places.tolerate(place.inode, problem, "the inner entry is dropped")
                places.hide(place, snapshot_id)

    def _shown_twice(self, row: int) -> Iterator[tuple[int, int]]:
        """Yields the id and the root of the snapshots that show a directory at several places."""
        covered: dict[int, int] = {}
        for root, start, end in sorted(self._appearances(row)):
            so_far = covered.get(root, 0)
            for snapshot in self._roots[root].snapshots[start : min(end, so_far)]:
                yield snapshot.snapshot_id, root
            covered[root] = max(so_far, end)

    def _ways_to(self, rows: list[int], snapshot_id: int) -> dict[int, list[Place]]:
        """Returns the places through which a snapshot may lead to these inodes, by directory."""
        ways: dict[int, list[Place]] = {row: [] for row in rows}
        for row in rows:
            for place in self._places.of(row):
                if place.after < snapshot_id <= place.until:
                    if place.directory not in ways:
                        rows.append(place.directory)
                    ways.setdefault(place.directory, []).append(place)
        return ways


def _closing_cycles(root: int, ways: dict[int, list[Place]]) -> Iterator[Place]:
    """Walks down from the root, and yields the places that lead back to a directory on the path."""
    path, on_path = [root], {root}
    while path:
        if not ways[path[-1]]:
            on_path.remove(path.pop())
        elif (place := ways[path[-1]].pop()).inode in on_path:
            yield place
        else:
            path.append(place.inode)
            on_path.add(place.inode)
