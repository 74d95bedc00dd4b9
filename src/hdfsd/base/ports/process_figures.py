"""Data. What monitoring shows of a process and its machine."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from hdfsd.base.last_good import Health


@dataclass(frozen=True, slots=True)
class Collections:
    """The number and total duration of the garbage collections of one generation."""

    count: int
    millis: int


@dataclass(frozen=True, slots=True)
class ProcessFigures:
    """Measurements of a process and its machine. Sizes are in bytes."""

    pid: int
    host_name: str
    started_wall_ms: int
    uptime_ms: int
    resident: int
    """Memory that the process uses."""
    memory_limit: int
    """The memory that the process may use: that of the machine, or the limit of its control
    group."""
    virtual: int
    threads: int
    open_files: int
    open_files_max: int
    cpu_ns: int
    collections: Sequence[Collections]
    """The garbage collections, by generation."""
    machine_memory: int
    machine_available: int
    machine_swap: int
    machine_swap_free: int
    load_average: float
    """The load average of the last minute."""
    processors: int
    system: str
    system_version: str
    architecture: str
    python: str
    """The implementation and version, such as `CPython 3.14.8`."""
    certificate_end_ms: int | None = None
    """The time at which the web server's certificate expires, or None without TLS."""
    services: Mapping[str, Health] = field(default_factory=dict)
    """The state of each outside service that the process has used, such as DNS."""


class Process(Protocol):
    def figures(self) -> ProcessFigures:
        """Measures the process, which takes less than a millisecond."""
        ...
