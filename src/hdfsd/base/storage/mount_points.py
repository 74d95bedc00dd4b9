"""Core. Recognises a directory whose disk is not mounted."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection
from typing import NamedTuple

NO_MOUNT = "hdfsd-no-mount"
"""The name of a file by which an operator accepts a directory without its former disk."""
STOPPED = "emergency_ro"


class Mounts(NamedTuple):
    """Access to the mounts of a machine. By default, it has only one file system."""

    missing: Callable[[str, Collection[str]], str] = lambda directory, others: ""
    """A function that returns the mount point of an unused directory whose disk is missing, given
    the daemon's other directories."""
    record: Callable[[Collection[str]], None] = lambda directories: None
    """A function that notes in each directory where the disks of the others are mounted."""


def listed_in(table: str) -> set[str]:
    """Returns the mount points in a text with the format of /etc/fstab and /proc/mounts."""
    return {row[1] for row in _rows(table)}


def is_stopped_by_errors(path: str, mounts: str) -> bool:
    """Returns whether ext4 refuses writes at a path after an error, given /proc/mounts. Since Linux
    6.15, such a file system still calls itself `rw`, and statvfs does not show the state."""
    if STOPPED not in mounts:
        return False  # This saves parsing the list, which may have thousands of mounts.
    options = {row[1]: row[3].split(",") for row in _rows(mounts) if row[3:]}
    return STOPPED in options.get(innermost(path, options), ())


def through_binds(path: str, fstab: str) -> list[str]:
    """Returns a path, followed by the places from which the bind mounts in /etc/fstab take it."""
    sources = {
        row[1].rstrip("/"): row[0].rstrip("/")
        for row in _rows(fstab)
        if row[3:] and not {"bind", "rbind"}.isdisjoint(row[3].split(","))
    }
    found = [path]
    while (point := innermost(found[-1], sources)) in sources:
        found.append(sources.pop(point) + found[-1].removeprefix(point))
    return found


def _rows(table: str) -> list[list[str]]:
    rows = (re.split(r"[ \t]+", line.strip()) for line in table.split("\n"))
    return [
        [re.sub(r"\\([0-3][0-7]{2})", lambda code: chr(int(code[1], 8)), word) for word in row]
        for row in rows
        if len(row) > 1 and not row[0].startswith("#") and row[1].startswith("/")
    ]


def named_by_unit(unit: str) -> set[str]:
    """Returns the mount point in the text of a mount unit of systemd."""
    return set(re.findall(r"^\s*Where\s*=\s*(/.*?)\s*$", unit, re.MULTILINE)[-1:])


def innermost(path: str, points: Collection[str]) -> str:
    """Returns the mount point that is nearest to a path, at or above it."""
    return max((one for one in points if f"{path}/".startswith(f"{one}/")), key=len, default="/")


def missing_for(path: str, *, expected: Collection[str], mounted: Collection[str]) -> str:
    """Returns the mount point of the disk that should hold the path but does not, or ""."""
    wanted = innermost(path, expected)
    return wanted if len(wanted) > len(innermost(path, mounted)) else ""


def remedy(path: str, mount_point: str) -> str:
    return (
        f"mount the disk, or an empty one, on {mount_point}. To use the directory without that"
        f" disk, create the file {path}/{NO_MOUNT}"
    )
