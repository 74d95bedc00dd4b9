"""Core. Decides from the answers of file systems whether two URIs may name the same entry.

A URI proves little: a cluster has many addresses and protocols, and links and mount tables give a
directory further paths. Equal answers prove little too, because a cluster that was restored from a
backup has the inode ids and the times of its original. `aliases` settles such cases with a probe.
"""

from __future__ import annotations

import posixpath
from collections.abc import Iterator
from dataclasses import dataclass
from enum import Enum, auto
from typing import NamedTuple


class Likeness(Enum):
    DIFFERENT = auto()
    ALIKE = auto()
    SAME = auto()


class Sighting(NamedTuple):
    """A sighting holds the facts that one file system reports about an entry. An unknown time or
    inode is 0. The length is left out, because a mount and a NameNode report different lengths for
    an open file."""

    is_directory: bool
    modified_ms: int
    inode: int = 0
    device: int | None = None
    """The device of a local entry."""


@dataclass(frozen=True, slots=True)
class Overlap:
    """Says whether a source contains its target or lies within it. It is false if neither does."""

    holds_target: bool = False
    """Whether the target is the source, or lies below it."""
    source_at: str | None = None
    """The path of the source within the target, if it lies there."""

    def __bool__(self) -> bool:
        return self.holds_target or self.source_at is not None


APART, IDENTICAL = Overlap(), Overlap(holds_target=True, source_at="")


def compare(before: Sighting | None, other: Sighting | None, after: Sighting | None) -> Likeness:
    """Compares an entry with another that was seen between two sightings of the first. A difference
    counts only if it can't be the work of a writer in that time."""
    if before is None or other is None or after is None:
        return Likeness.DIFFERENT if after == before != other else Likeness.ALIKE
    if before.inode == after.inode != 0 and other.inode and before.device == other.device:
        if before.inode != other.inode:
            return Likeness.DIFFERENT
        if before.device is not None:
            return Likeness.SAME
    has_same_kind = before.is_directory == other.is_directory
    if before != after or (has_same_kind and _may_be_equal(before.modified_ms, other.modified_ms)):
        return Likeness.ALIKE
    return Likeness.DIFFERENT


def _may_be_equal(one_ms: int, other_ms: int) -> bool:
    """Compares two times. A protocol may report no time, whole seconds, or a rounded float."""
    error_ms = 1 if one_ms % 1000 and other_ms % 1000 else 999
    return not (one_ms and other_ms) or abs(one_ms - other_ms) <= error_ms


def splits(path: str) -> Iterator[tuple[str, str]]:
    """Yields an absolute path and then its ancestors, each with the way from there to the path."""
    above = path
    yield above, ""
    while above != "/":
        above = posixpath.dirname(above)
        yield above, path.removeprefix(above).lstrip("/")
