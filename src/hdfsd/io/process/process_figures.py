"""Adapter. Figures of this process, for monitoring (ports.process_figures)."""

from __future__ import annotations

import gc
import os
import platform
import resource
import socket
import time
from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import Any

import psutil

from hdfsd.base.ports.process_figures import Collections, ProcessFigures
from hdfsd.io.renewals import health_of_services

GENERATIONS = 3
_CGROUP_LIMIT = Path("/sys/fs/cgroup/memory.max")
_FILES = "/proc/self/fd"


@cache
def this_process() -> RealProcess:
    """Returns the single RealProcess, which measures garbage collections from its creation on."""
    return RealProcess()


class RealProcess:
    def __init__(self) -> None:
        self._host_name = socket.gethostname()
        self._started_wall_ms = time.time_ns() // 1_000_000 - _age_ms()
        self._collected_ns = [0] * GENERATIONS
        self._began_ns = 0
        self.certificate_end_ms: Callable[[], int | None] = lambda: None
        gc.callbacks.append(self._measure)

    def _measure(self, phase: str, info: dict[str, Any]) -> None:
        if phase == "start":
            self._began_ns = time.monotonic_ns()
        else:
            self._collected_ns[info["generation"]] += time.monotonic_ns() - self._began_ns

    def figures(self) -> ProcessFigures:
        process = psutil.Process()
        own, machine, swap = process.memory_info(), psutil.virtual_memory(), psutil.swap_memory()
        system = os.uname()
        return ProcessFigures(
            pid=os.getpid(),
            host_name=self._host_name,
            started_wall_ms=self._started_wall_ms,
            uptime_ms=_age_ms(),
            resident=own.rss,
            memory_limit=_memory_limit(machine.total),
            virtual=own.vms,
            threads=process.num_threads(),
            open_files=_open_files(),
            open_files_max=resource.getrlimit(resource.RLIMIT_NOFILE)[0],
            cpu_ns=time.process_time_ns(),
            collections=[
                Collections(stats["collections"], spent_ns // 1_000_000)
                for stats, spent_ns in zip(gc.get_stats(), self._collected_ns, strict=True)
            ],
            machine_memory=machine.total,
            machine_available=machine.available,
            machine_swap=swap.total,
            machine_swap_free=swap.free,
            load_average=os.getloadavg()[0],
            processors=os.cpu_count() or 1,
            system=system.sysname,
            system_version=system.release,
            certificate_end_ms=self.certificate_end_ms(),
            services=health_of_services(),
            architecture=system.machine,
            python=f"{platform.python_implementation()} {platform.python_version()}",
        )


def _memory_limit(machine: int) -> int:
    """Returns the smaller of the machine's memory and the limit of a container."""
    try:
        text = _CGROUP_LIMIT.read_text().strip()
    except OSError:  # Outside of a container, the file of the root group does not exist.
        return machine
    return min(machine, int(text)) if text.isdigit() else machine


def _open_files() -> int:
    # Since Linux 6.2 the directory's size is the number of open files. Listing them is slow if
    # there are many.
    return os.stat(_FILES).st_size or len(os.listdir(_FILES))


def _age_ms() -> int:
    """Returns how long this process has been running."""
    began_s = psutil.Process().create_time() - psutil.boot_time()
    return max(0, int((time.clock_gettime(time.CLOCK_BOOTTIME) - began_s) * 1000))
