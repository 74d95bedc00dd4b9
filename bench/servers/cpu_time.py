"""Adapter. Reads the CPU time of other processes, and confines them to a core."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from functools import lru_cache
from pathlib import Path
from time import clock_gettime

TICKS_PER_S = os.sysconf("SC_CLK_TCK")


def own_cpu_s(pid: int) -> float:
    """Returns the CPU seconds of all threads of a process. Raises OSError if it has ended."""
    # This is the id that clock_getcpuclockid(3) returns on Linux. /proc counts only whole ticks.
    return clock_gettime(~pid << 3 | 2)


def cpu_s(pid: int) -> float:
    """Returns the CPU seconds of a process and of the children that it has waited for."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return own_cpu_s(pid) + (int(fields[13]) + int(fields[14])) / TICKS_PER_S


def main_thread_cpu_s(pid: int) -> float:
    return _thread_cpu_s(f"/proc/{pid}")


def cpu_times(pids: Iterable[int]) -> dict[int, float]:
    """Returns the CPU seconds of each process that is still running, by process id."""
    found = {}
    for pid in pids:
        with suppress(OSError):
            found[pid] = own_cpu_s(pid)
    return found


def compiler_times(pids: Iterable[int]) -> dict[int, float]:
    """Returns the CPU seconds of each JIT compiler in these processes, by thread id."""
    found = {}
    for pid in pids:
        for thread in _threads(pid):
            with suppress(OSError):
                if _is_compiler(directory := f"/proc/{pid}/task/{thread}"):
                    found[int(thread)] = _thread_cpu_s(directory)
    return found


def _threads(pid: int) -> list[str]:
    try:
        return os.listdir(f"/proc/{pid}/task")
    except OSError:
        return []


@lru_cache(maxsize=4096)
def _is_compiler(thread: str) -> bool:
    """HotSpot calls its compilers "C1 CompilerThread0" and so on, and Linux keeps 15 characters."""
    return Path(thread, "comm").read_text().endswith(" CompilerThre\n")


def _thread_cpu_s(directory: str) -> float:
    return int(Path(directory, "schedstat").read_text().split()[0]) / 1e9


def spent_s(before: Mapping[int, float], after: Mapping[int, float]) -> float:
    """Returns the CPU seconds between two readings, without the ids that have ended meanwhile."""
    return sum(seconds - before.get(id_, 0) for id_, seconds in after.items())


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
