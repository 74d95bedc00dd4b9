"""Core. Turns the changes of a source into those of a copy that has filters.

Such a copy lacks the source's excluded entries, and may have excluded entries of its own. A rename
is repeated only if that makes no difference. Otherwise it becomes a deletion and a creation, whose
entries are judged one by one. The result depends only on snapshots, so a second run gets the same.

With `-diff` and `-rdiff`, a filter may match the source's URI with or without `/.snapshot/NAME`.
"""

from __future__ import annotations

import posixpath
from collections.abc import Callable, Collection, Container, Iterator
from dataclasses import replace
from functools import cache
from typing import Protocol

from hdfsd.tools.copying.changes import Changes, upwards
from hdfsd.tools.copying.deletion import deletable, paths_below


class Tree(Protocol):
    def is_directory(self, path: str) -> bool | None:
        """Returns whether a path is a directory, or None if it does not exist."""

    def children(self, path: str) -> Iterator[tuple[str, bool]]:
        """Yields the names in a directory, each with whether it is a directory too."""


class ChangeFilter:
    def __init__(self, excludes: Callable[[str], bool], source: Tree, target: Tree) -> None:
        """`source` is in the later state, and `target` in the earlier one."""
        self._excludes, self._source, self._target = excludes, source, target
        self._crosses = cache(self._crosses_filter)

    def without_crossings(self, changes: Changes) -> Changes:
        """Splits the renames that take any entry into or out of the excluded paths."""
        moves = changes.moves.items()
        return _split(changes, {old for old, new in moves if self._crosses(old, new)})

    def plan(self, changes: Changes) -> Changes:
        """Returns changes that can be applied to the target without losing an excluded entry."""
        changes = self.without_crossings(changes)
        while True:
            plan = replace(changes, deleted=frozenset(self._deletions(changes)))
            if not (blocked := set(self._blocked(plan))):
                return plan
            changes = _split(changes, blocked)

    def _crosses_filter(self, old: str, new: str) -> bool:
        excludes = self._excludes
        if excludes(old) or excludes(new) or self._target.is_directory(old) is None:
            return True
        return any(
            excludes(path) != excludes(other + path.removeprefix(top))
            for tree, top, other in ((self._target, old, new), (self._source, new, old))
            if tree.is_directory(top)
            for path in paths_below(top, tree.children)
        )

    def _deletions(self, changes: Changes) -> Iterator[str]:
        def staying(directory: str) -> Iterator[tuple[str, bool]]:
            found = self._target.children(directory)
            return (one for one in found if posixpath.join(directory, one[0]) not in changes.moves)

        for path in changes.deleted.difference(changes.moves):
            if not self._excludes(path) and (kind := self._target.is_directory(path)) is not None:
                yield from deletable(path, kind, staying, self._excludes)

    def _blocked(self, plan: Changes) -> Iterator[str]:
        """Yields the renames whose destination is taken by an entry that has been spared."""
        earlier = plan.reversed().later
        for old, new in plan.moves.items():
            above, name = posixpath.split(new)
            path = posixpath.join(earlier(above), name)
            leaves = path in plan.moves or _is_part(path, plan.deleted, plan.moves)
            if not leaves and plan.later(path) == new:
                if self._target.is_directory(path) is not None:
                    yield old


def _split(changes: Changes, olds: Collection[str]) -> Changes:
    """Replaces some renames by deletions and creations."""
    moves = {old: new for old, new in changes.moves.items() if old not in olds}
    created, moved = changes.created.union(changes.moves[old] for old in olds), set(moves.values())
    # A new tree is copied as a whole, so the changes within it need no steps of their own.
    return Changes(
        moves,
        changes.deleted.union(olds),
        frozenset(one for one in created if not _is_part(posixpath.dirname(one), created, moved)),
        frozenset(one for one in changes.modified if not _is_part(one, created, moved)),
    )


def _is_part(path: str, trees: Container[str], moved: Container[str]) -> bool:
    """Returns whether a path belongs to one of the trees, and not to a renamed entry in it."""
    for above in upwards(path):
        if above in moved or above in trees:
            return above not in moved
    return False
