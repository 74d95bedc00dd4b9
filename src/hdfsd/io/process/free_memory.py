"""Adapter. Finds how much memory this process can take without swapping or exceeding a limit."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path, PurePath

import psutil

_FILES = {
    "": (("memory.max", "memory.high"), "memory.current", ""),
    "memory": (("memory.limit_in_bytes",), "memory.usage_in_bytes", "total_"),
}
"""The files with the limits, the file with the usage, and the prefix of the keys in memory.stat.
The first entry describes version 2 of control groups, whose controller has no name."""
NO_LIMIT = 1 << 60
"""Version 1 of control groups shows the absence of a limit as a larger number."""


def free_bytes(root: Path = Path("/")) -> int:
    """Returns the least of what is left on the machine and in each enclosing control group."""
    machine = psutil.virtual_memory().available
    return max(0, min([machine, *_left_in_groups(root)]))


def left_in_groups(root: Path = Path("/")) -> int | None:
    """Returns the least that is left in an enclosing control group, or None without a limit."""
    return min((left for left in _left_in_groups(root) if left < NO_LIMIT), default=None)


def _left_in_groups(root: Path) -> Iterator[int]:
    with suppress(FileNotFoundError):
        for line in (root / "proc/self/cgroup").read_text().splitlines():
            _, controller, path = line.split(":", 2)
            if controller in _FILES:
                own = PurePath(path.lstrip("/"))
                for group in (own, *own.parents):
                    with suppress(OSError):  # A container does not see the groups around it.
                        yield from _left_in(root / "sys/fs/cgroup" / controller / group, controller)


def _left_in(group: Path, controller: str) -> Iterator[int]:
    limits, usage, prefix = _FILES[controller]
    counts = dict(line.split() for line in (group / "memory.stat").read_text().splitlines())
    cached = sum(int(counts.get(f"{prefix}{kind}_file", 0)) for kind in ("active", "inactive"))
    used = int((group / usage).read_text()) - cached
    for name in limits:
        if (limit := (group / name).read_text().strip()).isdigit():
            yield int(limit) - used
