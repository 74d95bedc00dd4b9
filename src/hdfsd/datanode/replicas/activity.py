"""Adapter. Counts what a DataNode does: operations, blocks and bytes, from all of its threads."""

from __future__ import annotations

import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from contextlib import AbstractContextManager

SHORT_READS, READ_OPENINGS, WRITE_OPENINGS = "ShortReads", "ReadOpenings", "WriteOpenings"
CLIENT_LATENCIES = (SHORT_READS, READ_OPENINGS, WRITE_OPENINGS)
"""The durations that show how much clients suffer from repairs, because they hardly depend on the
length of a transfer: whole short reads, and the opening of a replica for a long read or write."""


class Activity:
    """A DataNode's counters, with the names of Hadoop's bean DataNodeActivity."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._counts: defaultdict[str, int] = defaultdict(int)
        self._nanos: dict[str, int] = {}
        self.collect: Callable[[], None] = lambda: None
        """A function that adds what the extension has counted. Every look-up calls it first."""
        self._collecting = threading.Lock()

    def add(self, **amounts: int) -> None:
        with self._lock:
            for name, amount in amounts.items():
                self._counts[name] += amount

    def read(self, size: int, *, local: bool) -> None:
        """Counts a block, or a part of one, that was sent to a reader."""
        with self._lock:
            counts = self._counts
            counts["BlocksRead"] += 1
            counts["BytesRead"] += size
            counts["ReadsFromLocalClient" if local else "ReadsFromRemoteClient"] += 1
            if not local:
                counts["RemoteBytesRead"] += size

    def wrote(self, size: int, *, local: bool) -> None:
        """Counts a block, or a part of one, that was received from a client or from another
        DataNode."""
        self.add(BlocksWritten=1, BytesWritten=size)
        if local:
            self.add(WritesFromLocalClient=1)
        else:
            self.add(WritesFromRemoteClient=1, RemoteBytesWritten=size)

    def timed(self, name: str) -> AbstractContextManager[None]:
        """Counts an operation and its duration, unless it raises an error."""
        return _Timed(self, name)

    def add_duration(self, name: str, duration_ns: int, operations: int = 1) -> None:
        with self._lock:
            self._counts[name] += operations
            self._nanos[name] = self._nanos.get(name, 0) + duration_ns

    def count(self, name: str) -> int:
        with self._collecting:
            self.collect()
        return self._counts.get(name, 0)

    def totals(self, names: Iterable[str]) -> dict[str, tuple[int, int]]:
        """Returns the number and the total nanoseconds of each of these operations."""
        with self._collecting:
            self.collect()
        with self._lock:
            return {name: (self._counts[name], self._nanos.get(name, 0)) for name in names}

    def nanos(self) -> Mapping[str, int]:
        """Returns the total duration of each operation in nanoseconds."""
        with self._collecting:
            self.collect()
        with self._lock:
            return dict(self._nanos)


class _Timed:
    """The context of `Activity.timed`. A generator would cost three times as much."""

    __slots__ = ("_activity", "_began_ns", "_name")

    def __init__(self, activity: Activity, name: str) -> None:
        self._activity, self._name = activity, name

    def __enter__(self) -> None:
        self._began_ns = time.monotonic_ns()

    def __exit__(self, kind: object, error: object, traceback: object) -> None:
        if kind is None:
            self._activity.add_duration(self._name, time.monotonic_ns() - self._began_ns)
