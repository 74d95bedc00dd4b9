"""Adapter. Former methods of the classes in `hdfsd.copying`."""

from __future__ import annotations

from collections.abc import Callable

from hdfsd.copying.aliases import overlap_of
from hdfsd.copying.places import Place
from hdfsd.copying.pruning import Pruning, is_missing
from hdfsd.copying.sources import Source
from hdfsd.copying.tree_copy import TreeCopy
from hdfsd.fs.mount_table import is_within


def contains(self: Place, other: Place) -> bool:
    is_below = self.root == other.root and is_within(other.path, self.path)
    return is_below or overlap_of(self, other).holds_target


def prune(self: TreeCopy, target: Place, origin_of: Callable[[str], Place | None]) -> None:
    def find(name: str) -> list[Source]:
        origin = origin_of(name)
        return [(origin, status)] if origin and (status := origin.status()) else []

    def excludes(path: str) -> bool:
        name, _, rest = path.partition("/")
        return (origin := origin_of(name)) is not None and self.rules.excludes(str(origin / rest))

    for origin in filter(None, (origin_of(entry.name) for entry in target.handle.entries())):
        is_missing(origin)  # This raises Stopped if the whole source has vanished.
    Pruning(self, target, excludes).merge(find)
