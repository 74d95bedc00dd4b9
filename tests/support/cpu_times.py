"""Adapter. A plugin of pytest that writes each test's processor time into the JUnit report.

The time includes all descendants of the process, also the daemons of a shared cluster. The first
test of a process also gets the time of the collection.
"""

from __future__ import annotations

import ctypes
import os
import struct
from collections.abc import Callable, Generator

import pytest

PERF_EVENT_OPEN = {"x86_64": 298, "aarch64": 241}
SOFTWARE, TASK_CLOCK, INHERIT, CLOSE_ON_EXEC = 1, 1, 2, 8


def family_clock() -> Callable[[], float]:
    """Returns a function that gives the processor seconds of this process and its descendants.

    Linux's performance counters follow running and orphaned descendants. Where they are forbidden,
    only the children count that have ended and were waited for.
    """

    def reaped_s() -> float:
        return sum(os.times()[:4])

    event = struct.pack("IIQ24xQ16x", SOFTWARE, 64, TASK_CLOCK, INHERIT)
    number, before_s = PERF_EVENT_OPEN.get(os.uname().machine, -1), reaped_s()
    counter = ctypes.CDLL(None).syscall(number, event, 0, -1, -1, ctypes.c_ulong(CLOSE_ON_EXEC))
    if counter < 0:
        return reaped_s
    return lambda: before_s + struct.unpack("Q", os.read(counter, 8))[0] / 1e9


class CpuTimes:
    def __init__(self) -> None:
        self._clock, self._reported_s = family_clock(), 0.0

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_teardown(self, item: pytest.Item) -> Generator[None]:
        try:
            yield
        finally:
            now_s = self._clock()
            item.user_properties.append(("cpu_s", round(now_s - self._reported_s, 3)))
            self._reported_s = now_s


def pytest_configure(config: pytest.Config) -> None:
    config.pluginmanager.register(CpuTimes())
