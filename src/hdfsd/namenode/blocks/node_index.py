"""Core. The DataNodes that can take replicas, by storage type and rack, and their total load.

A random DataNode inside or outside some racks is found without looking at the others.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple

ROOMY_BYTES = 128 << 20
"""The default block size. DataNodes with this much room on a storage type are listed a second time,
so that a type whose storages are nearly all full costs no search."""
DRAWS = 6
"""The number of independent random draws, after which the candidates are visited in order."""


class Entry(NamedTuple):
    """The facts that the index keeps about a live DataNode in service."""

    rack: str
    types: frozenset[int]
    roomy_types: frozenset[int]
    load: int
    volumes: int


class Pool[N]:
    """A list of DataNodes, sorted by rack."""

    def __init__(self) -> None:
        self._nodes: list[N] = []
        self._racks: list[str] = []
        self._spans: dict[str, tuple[int, int]] = {}

    def __len__(self) -> int:
        return len(self._nodes)

    def add(self, node: N, rack: str) -> None:
        at = bisect_right(self._racks, rack)
        self._nodes.insert(at, node)
        self._racks.insert(at, rack)
        self._spans.clear()

    def remove(self, node: N, rack: str) -> None:
        at = self._nodes.index(node, bisect_left(self._racks, rack))
        del self._nodes[at], self._racks[at]
        self._spans.clear()

    def _span(self, rack: str) -> tuple[int, int]:
        """Returns the position of the rack's first node and the number of its nodes."""
        start = bisect_left(self._racks, rack)
        span = self._spans[rack] = start, bisect_right(self._racks, rack, start) - start
        return span

    def candidates(
        self, fraction: Callable[[], float], inside: str | None, outside: Iterable[str] = ()
    ) -> Iterator[N]:
        """Yields every node of the rack `inside`, or else of all racks but those in `outside`,
        which must be sorted and distinct. The first nodes are drawn at random and may repeat."""
        nodes, spans = self._nodes, self._spans
        gaps = []
        if inside is not None:
            start, size = spans.get(inside) or self._span(inside)
        else:
            start, size = 0, len(nodes)
            for rack in outside:
                gap = spans.get(rack) or self._span(rack)
                gaps.append(gap)
                size -= gap[1]
        attempt = at = 0
        while size and attempt < DRAWS + size:
            at = int(fraction() * size) if attempt < DRAWS else (at + 1) % size
            attempt += 1
            position = start + at
            for gap_start, gap_size in gaps:
                if position >= gap_start:
                    position += gap_size
            yield nodes[position]


class NodeIndex[N]:
    """The live DataNodes in service."""

    def __init__(self) -> None:
        self._entries: dict[N, Entry] = {}
        self._rack_sizes: Counter[str] = Counter()
        self._type_loads: Counter[int] = Counter()
        self.pools: defaultdict[int, Pool[N]] = defaultdict(Pool)
        """The nodes that have a writable storage, by storage type."""
        self.roomy_pools: defaultdict[int, Pool[N]] = defaultdict(Pool)
        self.node_count = self.rack_count = self.load = self.volumes = 0
        self.fewest_racks = 0
        """The lowest `rack_count` since the caller last set this field."""

    def update(self, node: N, entry: Entry | None) -> None:
        """Records the present facts of a node; None removes it."""
        before = self._entries.pop(node, None)
        moves = before is None or entry is None or before[:3] != entry[:3]
        if before is not None:
            self._count(before, -1)
            for pool in self._pools_of(before) if moves else ():
                pool.remove(node, before.rack)
        if entry is not None:
            self._entries[node] = entry
            self._count(entry, 1)
            for pool in self._pools_of(entry) if moves else ():
                pool.add(node, entry.rack)
        self.node_count, self.rack_count = len(self._entries), len(self._rack_sizes)
        self.fewest_racks = min(self.fewest_racks, self.rack_count)

    def _pools_of(self, entry: Entry) -> list[Pool[N]]:
        roomy = (self.roomy_pools[each] for each in entry.roomy_types)
        return [*(self.pools[each] for each in entry.types), *roomy]

    def _count(self, entry: Entry, sign: int) -> None:
        self.load += sign * entry.load
        self.volumes += sign * entry.volumes
        for each in entry.types:
            self._type_loads[each] += sign * entry.load
        self._rack_sizes[entry.rack] += sign
        if not self._rack_sizes[entry.rack]:
            del self._rack_sizes[entry.rack]

    def average_load_of_peers(self, node: N) -> float:
        """Returns the average load of the nodes that have the storage types of this one."""
        entry = self._entries.get(node)
        types = entry.types if entry is not None else frozenset()
        count = sum(len(self.pools[each]) for each in types)
        return sum(self._type_loads[each] for each in types) / count if count else 0
