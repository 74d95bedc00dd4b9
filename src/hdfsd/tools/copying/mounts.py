"""Core. What Linux's table of mounts tells about the other names of a local path.

A bind mount, an NFS mount or a mount of hdfsd may show a directory from the middle of another tree,
whose ancestors can't be reached through the mount. The table still has their names.
"""

from __future__ import annotations

import posixpath
import re
from collections import Counter
from collections.abc import Sequence
from typing import NamedTuple
from urllib.parse import unquote

from hdfsd.client.fs.mount_table import is_within


class Mount(NamedTuple):
    point: str
    origin: str
    """The path that the mounted directory has in its file system, or on its server."""
    device: str | None
    """The numbers of the device, or None for a directory of a server."""


def mounts_in(table: str) -> list[Mount]:
    """Parses /proc/self/mountinfo, whose fields proc_pid_mountinfo(5) describes."""
    found = []
    for line in filter(None, table.split("\n")):
        fields = [_unescaped(field) for field in line.split(" ")]
        kind, source = fields[fields.index("-", 6) + 1 :][:2]
        remote = re.fullmatch(r"[^/]*:(?://[^/]*)?(/.*)", source, re.DOTALL)
        top = "" if remote is None else unquote(remote[1]) if kind == "fuse.hdfsd" else remote[1]
        origin = posixpath.normpath(top.rstrip("/") + fields[3])
        found.append(Mount(fields[4], origin, None if remote else fields[2]))
    return found


def _unescaped(field: str) -> str:
    return re.sub(r"\\([0-7]{3})", lambda code: chr(int(code[1], 8)), field)


def origin_of(path: str, mounts: Sequence[Mount]) -> str | None:
    """Returns the longer path that a real path has behind its mount, or None if it has no other."""
    # Of two mounts at one point, the later one hides the earlier.
    above = (one for one in reversed(mounts) if is_within(path, one.point))
    mount = max(above, key=lambda one: len(one.point), default=None)
    if mount is None or mount.origin == "/":
        return None
    return posixpath.normpath(posixpath.join(mount.origin, posixpath.relpath(path, mount.point)))


def points_below(path: str, mounts: Sequence[Mount]) -> list[str]:
    """Returns the relative paths of the mounts below a real path that may have another name."""
    uses = Counter(one.device for one in mounts)
    points = {one.point for one in mounts if one.device is None or uses[one.device] > 1} - {path}
    return sorted(posixpath.relpath(point, path) for point in points if is_within(point, path))
