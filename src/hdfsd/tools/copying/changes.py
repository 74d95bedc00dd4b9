"""Core. The changes that lead from an earlier state of a tree to a later one.

Paths are relative to the tree, whose top is "". A NameNode's report names everything by its earlier
path, even below a renamed directory. Here, whatever exists in the later state has its later path.
"""

from __future__ import annotations

import posixpath
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property

from hdfsd.client.snapshot_diff import CREATED, DELETED, MODIFIED, RENAMED, Difference


@dataclass(frozen=True)
class Changes:
    moves: Mapping[str, str] = field(default_factory=dict)
    """The later path of each renamed entry, by its earlier path."""
    deleted: frozenset[str] = frozenset()
    """The earlier paths of deleted files and trees."""
    created: frozenset[str] = frozenset()
    """The new files and trees. A new tree may contain entries that were moved into it."""
    modified: frozenset[str] = frozenset()
    """The entries whose data, attributes or children have changed."""

    @classmethod
    def of(cls, report: Iterable[Difference]) -> Changes:
        lines = [(one.label, one.path.decode(), (one.target or b"").decode()) for one in report]
        moved = cls({path: target for label, path, target in lines if label == RENAMED})
        # A new entry may have the earlier name of a renamed one, so only its parent is translated.
        created = (posixpath.split(path) for label, path, _ in lines if label == CREATED)
        return replace(
            moved,
            deleted=frozenset(path for label, path, _ in lines if label == DELETED),
            created=frozenset(posixpath.join(moved.later(above), name) for above, name in created),
            modified=frozenset(moved.later(path) for label, path, _ in lines if label == MODIFIED),
        )

    def __bool__(self) -> bool:
        return bool(self.deleted or self.touched)

    @cached_property
    def destinations(self) -> frozenset[str]:
        return frozenset(self.moves.values())

    @cached_property
    def touched(self) -> frozenset[str]:
        """Returns the later paths of all entries that were created, modified or renamed."""
        return self.created | self.modified | self.destinations

    @property
    def departures(self) -> dict[str, str | None]:
        """Returns the entries that leave their paths, each with its later path, or with None if it
        is deleted."""
        return {**dict.fromkeys(self.deleted), **self.moves}

    def later(self, path: str) -> str:
        """Returns where the renames take an earlier path."""
        for above in upwards(path):
            if above in self.moves:
                return self.moves[above] + path.removeprefix(above)
        return path

    def reversed(self) -> Changes:
        """Returns the changes that undo these."""
        back = Changes({new: old for old, new in self.moves.items()}, self.created, self.deleted)
        return replace(back, modified=frozenset(map(back.later, self.modified)))

    def lines(self) -> Iterator[str]:
        """Describes the changes, one on each line."""
        yield from (f"created {path}" for path in sorted(self.created))
        yield from (f"deleted {path}" for path in sorted(self.deleted))
        yield from (f"renamed {old} -> {new}" for old, new in sorted(self.moves.items()))
        yield from (f"modified {path or '.'}" for path in sorted(self.modified))


EVERYTHING = Changes(created=frozenset({""}))
"""The changes that create a whole tree."""


def upwards(path: str) -> Iterator[str]:
    """Yields a path and its ancestors, without the top."""
    while path:
        yield path
        path = path.rpartition("/")[0]
