"""Adapter. `-delete`: removes the entries of a target that no source has."""

from __future__ import annotations

import os
import posixpath
from collections.abc import Callable, Iterable, Iterator, Sequence

from hdfsd.tools.copying.aliases import LOCAL, stored
from hdfsd.tools.copying.attributes import Attributes
from hdfsd.tools.copying.deletion import deletable
from hdfsd.tools.copying.places import Place
from hdfsd.tools.copying.sources import Source
from hdfsd.tools.copying.tally import DELETE, Stopped
from hdfsd.tools.copying.tree_copy import TreeCopy, source_lookup

_Levels = Iterator[tuple[str, list[Place]]]
"""The directories of the target that are still to be searched, each with its sources."""


class Pruning:
    """Deletes the target's entries that no source has. Paths are relative to the target. Failures
    go to the copy's tally, or raise HdfsdError. If the copy has already failed, nothing is deleted;
    the directories with an extra entry are marked as outdated instead."""

    def __init__(self, copy: TreeCopy, target: Place, excludes: Callable[[str], bool]) -> None:
        """`excludes` says whether a filter matches a source of a path."""
        self._copy, self._rules, self._tally = copy, copy.rules, copy.tally
        self._target, self._excludes_source = target, excludes
        self._only_marks = bool(copy.tally.failure)

    def follow(self, source: Place) -> None:
        """Prunes the copy of one directory."""
        self._run(self._compare("", [source]))

    def merge(self, find: Callable[[str], Sequence[Source]]) -> None:
        """Prunes a target with several sources. `find` returns those of a child by its name."""
        self._run(self._prune("", find))

    def _run(self, top: _Levels) -> None:
        levels = [top]
        while levels:
            if (level := next(levels[-1], None)) is None:
                levels.pop()
            else:
                levels.append(self._compare(*level))

    def _compare(self, path: str, sources: Sequence[Place]) -> _Levels:
        """Prunes a directory, unless one of its sources can't be listed."""
        lookups = {}
        for source in sources:
            with self._copy.searching(source):
                lookups[source] = source_lookup(source)
        if len(lookups) < len(set(sources)):
            return

        def find(name: str) -> list[Source]:
            return [(one / name, found) for one, ask in lookups.items() if (found := ask(name))]

        target = self._target / path
        with self._copy.recording_failure(sources[0]), self._copy.updating(target):
            deletions = self._tally.events[DELETE]
            yield from self._prune(path, find, sources)
            if path and self._tally.events[DELETE] > deletions and not self._rules.dry_run:
                for source in sources:  # The deletions have changed the time of the directory.
                    if not self._rules.excludes(str(source)) and (status := source.status()):
                        self._copy.apply(Attributes(self._rules, source, status, target), target)

    def _prune(
        self, directory: str, find: Callable[[str], Sequence[Source]], sources: Sequence[Place] = ()
    ) -> _Levels:
        for name, is_directory in self._children(directory):
            self._tally.check()
            path = posixpath.join(directory, name)
            if found := find(name):
                if is_directory and (below := [one for one, it in found if it.is_directory]):
                    yield path, below
            elif all(is_missing(source / name) for source in sources):
                extra = self._target / path
                with self._copy.recording_failure(extra), self._copy.updating(extra.parent):
                    self._delete(path, is_directory)

    def _delete(self, path: str, is_directory: bool) -> None:
        parts: Iterable[str] = [path]
        if self._rules.filters:
            parts = deletable(path, is_directory, self._children, self._excludes)
        for part in parts:
            self._tally.check()
            if self._only_marks:
                self._copy.mark_outdated((self._target / part).parent)
                continue
            if not self._rules.dry_run:
                (self._target / part).handle.delete()
            self._tally.add(DELETE, self._target / part)

    def _excludes(self, path: str) -> bool:
        return self._rules.excludes(str(self._target / path)) or self._excludes_source(path)

    def _children(self, directory: str) -> Iterator[tuple[str, bool]]:
        for entry in (self._target / directory).handle.entries():
            yield entry.name, entry.is_directory and not entry.is_link


def is_missing(source: Place) -> bool:
    """Returns whether a source without a status is really missing, and not a broken link. Raises
    Stopped if its whole directory is gone, as after a move or an unmount."""
    if source.parent.status() is None:
        raise Stopped(f"the source {source.parent} has vanished")
    return stored(source).root != LOCAL or not os.path.islink(stored(source).path)
