"""Core. What a copy may delete in its target. Excluded entries stay, with the directories above.

Paths are relative to the target. The caller supplies the tree as a function that lists it.

An excluded directory that the source has lost keeps its content. For `-delete`, an entry is
excluded if a filter matches its own URI, or the URI that it would have in any of the sources.
"""

from __future__ import annotations

import posixpath
from collections.abc import Callable, Iterable, Iterator

Children = Callable[[str], Iterable[tuple[str, bool]]]
"""A function that lists the names in a directory, each with whether it is a directory too."""


def deletable(
    path: str, is_directory: bool, children: Children, excludes: Callable[[str], bool]
) -> Iterator[str]:
    """Yields the largest parts of an unwanted file or tree that hold nothing excluded. An excluded
    directory keeps all of its content."""
    levels = [iter([(path, is_directory)])]
    while levels:
        if (entry := next(levels[-1], None)) is None:
            levels.pop()
        elif not excludes(entry[0]):
            if entry[1] and any(map(excludes, paths_below(entry[0], children))):
                levels.append(_listed(entry[0], children))
            else:
                yield entry[0]


def paths_below(directory: str, children: Children) -> Iterator[str]:
    """Yields all paths below a directory. A subdirectory is listed only after it was yielded."""
    levels = [_listed(directory, children)]
    while levels:
        if (entry := next(levels[-1], None)) is None:
            levels.pop()
            continue
        yield entry[0]
        if entry[1]:
            levels.append(_listed(entry[0], children))


def _listed(directory: str, children: Children) -> Iterator[tuple[str, bool]]:
    return ((posixpath.join(directory, name), kind) for name, kind in children(directory))
