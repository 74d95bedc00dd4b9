"""Core. Stalls of an event loop: how often it was blocked, and by what."""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

STALL_MS = 50
"""A loop that is late by more than this has delayed other requests (P7)."""
LAST_MAX = 20
NAMES_MAX = 100
OTHERS = "others"
UNSEEN = "something that was over before it was looked at"
IDLE = "nothing: the loop itself waited for a processor"
LOGGED_PER_MINUTE_MAX = 20
MINUTE_MS = 60_000
LOOP = ("asyncio.runners", "asyncio.base_events", "asyncio.events", "uvloop")
"""Modules of the event loop. The frames that call them belong to the start of the process."""
PACKAGE = "hdfsd."
PLUMBING = ("hdfsd.protocol.rpc.", "hdfsd.io.", "hdfsd.daemons.")
"""Packages whose frames are in every call, and do not show what it does."""


@dataclass(frozen=True, slots=True)
class Place:
    """One frame of a stack."""

    module: str
    function: str
    line: int

    def __str__(self) -> str:
        return f"{self.module.removeprefix(PACKAGE)}.{self.function}"


@dataclass(frozen=True, slots=True)
class Stall:
    name: str
    """What the loop was doing; for a handler, the name of its RPC method."""
    millis: int
    cpu_ms: int
    """CPU time within `millis`; the rest was spent on a disk, a lock, or other processes."""
    wall_ms: int

    def describe(self) -> str:
        return (
            f"the event loop was blocked for {self.millis} ms ({self.cpu_ms} ms of CPU time):"
            f" {self.name}"
        )


def _is_plumbing(module: str) -> bool:
    return module.startswith(PLUMBING) and not module.startswith("hdfsd.daemons.web.")


def name_of(stack: Sequence[Place], task: str) -> str:
    """Describes what a loop is doing by the outermost and the innermost hdfsd function, with their
    lines.

    `stack` starts with the outermost frame; `task` is the task's name, "" if there is none.
    """
    loops = [n for n, place in enumerate(stack, 1) if place.module.startswith(LOOP)]
    stack = stack[loops[-1] if loops else 0 :]
    if not stack:
        return IDLE
    own = [place for place in stack if place.module.startswith(PACKAGE)]
    telling = [place for place in own if not _is_plumbing(place.module)] or own
    parts = [f"task {task}"] if task and not task.startswith("Task-") else []
    if not telling:
        inner = stack[-1:]
        return ": ".join([*parts, *(f"{place} (line {place.line})" for place in inner)])
    first, last = telling[0], telling[-1]
    path = f"{first} (line {first.line})"
    if first is not last:
        path = f"{first} → {last} (line {last.line})"
    return ": ".join([*parts, path])


class Stalls:
    """The stalls of one loop, in bounded memory."""

    def __init__(self) -> None:
        self.count = 0
        self.max_ms = 0
        self.total_ms = 0
        self.last: deque[Stall] = deque(maxlen=LAST_MAX)
        self.by_name: Counter[str] = Counter()
        self._logged_ms: deque[int] = deque(maxlen=LOGGED_PER_MINUTE_MAX)

    def add(self, stall: Stall) -> bool:
        """Records a stall. Returns False if the machine caused it or if too many were logged."""
        self.count += 1
        self.total_ms += stall.millis
        self.max_ms = max(self.max_ms, stall.millis)
        self.last.append(stall)
        known = stall.name in self.by_name or len(self.by_name) < NAMES_MAX
        self.by_name[stall.name if known else OTHERS] += 1
        full = len(self._logged_ms) == LOGGED_PER_MINUTE_MAX
        if stall.name == IDLE or (full and stall.wall_ms - self._logged_ms[0] < MINUTE_MS):
            return False
        self._logged_ms.append(stall.wall_ms)
        return True

    def as_json(self) -> dict[str, Any]:
        """Returns the attributes of a JMX bean."""
        return {
            "Count": self.count,
            "MaxMillis": self.max_ms,
            "TotalMillis": self.total_ms,
            "ByName": dict(self.by_name.most_common()),
            "Last": [
                {
                    "WallMillis": stall.wall_ms,
                    "Millis": stall.millis,
                    "CpuMillis": stall.cpu_ms,
                    "Name": stall.name,
                }
                for stall in self.last
            ],
        }
