"""Adapter. The CPU time and the cores of other processes."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from time import clock_gettime

TICKS_PER_S = os.sysconf("SC_CLK_TCK")


def own_cpu_s(pid: int) -> float:
    """Seconds of all threads of a process. Raises OSError if it has ended."""
    # The result of clock_getcpuclockid(3) on Linux. It counts nanoseconds, and /proc only ticks.
    return clock_gettime(~pid << 3 | 2)


def cpu_s(pid: int) -> float:
    """The same with the children that the process has waited for."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return own_cpu_s(pid) + (int(fields[13]) + int(fields[14])) / TICKS_PER_S


@contextmanager
def on_one_core(pid: int) -> Iterator[None]:
    """Confines all threads of a process to the same core."""
    cores = os.sched_getaffinity(pid)
    _confine(pid, {min(cores)})
    try:
        yield
    finally:
        _confine(pid, cores)


def _confine(pid: int, cores: set[int]) -> None:
    for thread in os.listdir(f"/proc/{pid}/task"):
        with suppress(ProcessLookupError):
            os.sched_setaffinity(int(thread), cores)
