"""The process of a daemon under the names of Java's beans."""

from __future__ import annotations

from typing import Any

from hdfsd.base.ports.process_figures import ProcessFigures
from hdfsd.daemons.web.metrics.process_beans import process_beans
from hdfsd.io.process.process_figures import this_process


def beans() -> dict[str, Any]:
    return {bean.name: bean.read() for bean in process_beans("NameNode", this_process().figures)}


def test_what_dashboards_read() -> None:
    found = beans()
    heap = found["java.lang:type=Memory"]["HeapMemoryUsage"]
    assert 0 < heap["used"] <= heap["max"]
    assert {"committed", "init"} <= heap.keys()
    jvm = found["Hadoop:service=NameNode,name=JvmMetrics"]
    assert 0 < jvm["MemHeapUsedM"] < jvm["MemHeapMaxM"]
    assert jvm["GcCount"] > 0
    assert found["java.lang:type=Threading"]["ThreadCount"] > 0
    system = found["java.lang:type=OperatingSystem"]
    assert 0 < system["OpenFileDescriptorCount"] < system["MaxFileDescriptorCount"]
    assert found["java.lang:type=Runtime"]["VmName"] == "CPython"


def test_the_figures_are_read_once_for_a_request() -> None:
    readings = 0

    def read() -> ProcessFigures:
        nonlocal readings
        readings += 1
        return this_process().figures()

    found = process_beans("NameNode", read)
    assert readings == 0
    for bean in found:
        bean.read()
    assert readings == 1


def test_nothing_about_arguments_or_the_environment() -> None:
    keys = {key for attributes in beans().values() for key in attributes}
    assert not keys & {"InputArguments", "SystemProperties", "ClassPath"}
