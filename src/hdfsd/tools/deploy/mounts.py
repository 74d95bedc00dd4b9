"""Core. Decides which mounts a daemon waits for before it starts.

A daemon waits for a disk that it needs unless the bare directory is formatted or has the file
`hdfsd-no-mount`. At shutdown, a temporary unit `hdfsd-mounts-*` keeps the disks mounted until the
daemon has stopped.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

UNIT_NAME_MAX = 255


@dataclass(frozen=True, slots=True)
class Directories:
    """Directories with one purpose. The daemon can start without `spare` of them."""

    paths: Sequence[str]
    spare: int = 0


def awaited(groups: Iterable[Directories], missing: Mapping[str, str]) -> dict[str, str]:
    """Returns the entries of `missing`, mount points by directory, that prevent the start."""
    found: dict[str, str] = {}
    for group in groups:
        absent = {path: missing[path] for path in group.paths if missing.get(path)}
        if len(absent) > group.spare:
            found |= absent
    return found


def mount_units(paths: Iterable[str]) -> list[str]:
    """Returns the unit names of mounts at or above these normalized absolute paths."""
    places = {path[: name.end()] for path in paths for name in re.finditer("[^/]+", path)}
    names = {f"{_escaped(place)}.mount" for place in places}
    return sorted(name for name in names if len(name) <= UNIT_NAME_MAX)


def _escaped(path: str) -> str:
    raw = path.strip("/").encode(errors="surrogateescape")
    escaped = re.sub(rb"^\.|[^\w:./]", lambda found: b"\\x%02x" % found[0][0], raw)
    return escaped.decode().replace("/", "-")
