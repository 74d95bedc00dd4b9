"""Adapter. The CPU time of other processes."""

from __future__ import annotations

import os
from pathlib import Path
from time import clock_gettime

TICKS_PER_S = os.sysconf("SC_CLK_TCK")


def cpu_s(pid: int) -> float:
    """Seconds of all threads of a process, and of the children that it has waited for."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    # The result of clock_getcpuclockid(3) on Linux. It counts nanoseconds, and /proc only ticks.
    clock = ~pid << 3 | 2
    return clock_gettime(clock) + (int(fields[13]) + int(fields[14])) / TICKS_PER_S
