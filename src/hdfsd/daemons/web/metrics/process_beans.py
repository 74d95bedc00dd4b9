"""Core. Describes a daemon's process in the beans that Hadoop's daemons get from Java.

Python has no heap with a limit of its own. Dashboards read the heap's attributes, so these show the
memory of the process, and its memory limit as the maximum. Attributes without such a value are left
out. Arguments and variables of the process may contain secrets and are not shown.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cache

from hdfsd.base.ports.process_figures import ProcessFigures
from hdfsd.daemons.web.metrics.beans import Attributes, Bean

MEBIBYTE = 1 << 20
GENERATIONS = 3
"""The number of generations of Python's garbage collector."""


def process_beans(service: str, figures: Callable[[], ProcessFigures]) -> list[Bean]:
    """Returns the beans for one request. The figures are read once, together with the first
    bean."""
    read = cache(figures)
    return [
        Bean(
            f"Hadoop:service={service},name=JvmMetrics",
            lambda: _jvm_metrics(service, read()),
            "JvmMetrics",
            frozenset({"GcCount", "GcTimeMillis"}),
        ),
        Bean("java.lang:type=Memory", lambda: _memory(read())),
        Bean("java.lang:type=Threading", lambda: {"ThreadCount": read().threads}),
        Bean("java.lang:type=OperatingSystem", lambda: _operating_system(read())),
        Bean("java.lang:type=Runtime", lambda: _runtime(read())),
        *(_collector(number, read) for number in range(GENERATIONS)),
    ]


def _jvm_metrics(service: str, figures: ProcessFigures) -> Attributes:
    used, limit = figures.resident / MEBIBYTE, figures.memory_limit / MEBIBYTE
    return {
        "modelerType": "JvmMetrics",
        "tag.Context": "jvm",
        "tag.ProcessName": service,
        "tag.SessionId": None,
        "MemHeapUsedM": used,
        "MemHeapCommittedM": used,
        "MemHeapMaxM": limit,
        "MemMaxM": limit,
        "GcCount": sum(one.count for one in figures.collections),
        "GcTimeMillis": sum(one.millis for one in figures.collections),
    }


def _memory(figures: ProcessFigures) -> Attributes:
    return {
        "HeapMemoryUsage": {
            "committed": figures.resident,
            "init": 0,
            "max": figures.memory_limit,
            "used": figures.resident,
        }
    }


def _operating_system(figures: ProcessFigures) -> Attributes:
    return {
        "OpenFileDescriptorCount": figures.open_files,
        "MaxFileDescriptorCount": figures.open_files_max,
        "CommittedVirtualMemorySize": figures.virtual,
        "TotalSwapSpaceSize": figures.machine_swap,
        "FreeSwapSpaceSize": figures.machine_swap_free,
        "ProcessCpuTime": figures.cpu_ns,
        "TotalMemorySize": figures.machine_memory,
        "FreeMemorySize": figures.machine_available,
        "TotalPhysicalMemorySize": figures.machine_memory,
        "FreePhysicalMemorySize": figures.machine_available,
        "SystemLoadAverage": figures.load_average,
        "AvailableProcessors": figures.processors,
        "Name": figures.system,
        "Version": figures.system_version,
        "Arch": figures.architecture,
    }


def _runtime(figures: ProcessFigures) -> Attributes:
    name, _, version = figures.python.partition(" ")
    return {
        "Name": f"{figures.pid}@{figures.host_name}",
        "Pid": figures.pid,
        "StartTime": figures.started_wall_ms,
        "Uptime": figures.uptime_ms,
        "VmName": name,
        "VmVersion": version,
    }


def _collector(number: int, read: Callable[[], ProcessFigures]) -> Bean:
    name = f"Generation {number}"

    def attributes() -> Attributes:
        found = read().collections[number]
        return {
            "Name": name,
            "CollectionCount": found.count,
            "CollectionTime": found.millis,
            "Valid": True,
        }

    return Bean(f"java.lang:name={name},type=GarbageCollector", attributes)
