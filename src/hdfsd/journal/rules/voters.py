"""Core. Says which sets of JournalNodes are a quorum. Any two quorums share a JournalNode."""

from __future__ import annotations

from collections.abc import Collection, Container, Iterable, Mapping

from hdfsd.base.ids import NodeId


def majority(total: int) -> int:
    """Returns the smallest number of `total` members such that any two groups of that size
    overlap."""
    return total // 2 + 1


class Voters:
    """The JournalNodes whose answers count. A quorum has a majority of each group. There are two
    groups while the members change, and otherwise there is one."""

    def __init__(self, groups: Iterable[Collection[object]]) -> None:
        self.groups = [frozenset(NodeId(str(node)) for node in group) for group in groups]
        self.all = frozenset[NodeId]().union(*self.groups)

    def is_quorum(self, nodes: Container[str]) -> bool:
        return all(
            sum(node in nodes for node in group) >= majority(len(group)) for group in self.groups
        )

    def reached(self, values: Mapping[str, int]) -> int | None:
        """Returns the highest value that a quorum has reached, or None if no quorum has values."""
        for candidate in sorted(values.values(), reverse=True):
            if self.is_quorum([node for node, value in values.items() if value >= candidate]):
                return candidate
        return None
