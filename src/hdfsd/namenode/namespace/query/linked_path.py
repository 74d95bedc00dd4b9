"""Data. A relative path that shares its beginning with the path of its directory.

A walk that kept the whole path of each directory that it is in would need quadratic memory.
"""

from __future__ import annotations


class LinkedPath:
    """`LinkedPath()` is the empty path, and `LinkedPath(parent, name)` is a name below another."""

    __slots__ = ("depth", "name", "parent")

    def __init__(self, parent: LinkedPath | None = None, name: bytes = b"") -> None:
        self.parent = parent
        self.name = name
        self.depth: int = 0 if parent is None else parent.depth + 1

    def names(self) -> tuple[bytes, ...]:
        """Returns all components, which takes a time proportional to `depth`."""
        names: list[bytes] = []
        link = self
        while link.parent is not None:
            names.append(link.name)
            link = link.parent
        names.reverse()
        return tuple(names)
