"""Adapter. Describes the machine, the versions and the installation that a benchmark runs with."""

from __future__ import annotations

import os
import platform
import re
import subprocess
import sysconfig
from datetime import UTC, datetime
from importlib.metadata import version
from importlib.util import find_spec
from pathlib import Path
from textwrap import fill

import hdfsd
from hdfsd.base import native
from tests.interop import hadoop

ROOT = Path(__file__).resolve().parents[2]
PRODUCT = ("src", "native", "proto")


def is_plain_installation() -> bool:
    """Returns whether hdfsd is an installed copy in an environment without development tools."""
    packages = Path(sysconfig.get_path("platlib")).resolve()
    return Path(hdfsd.__file__).resolve().is_relative_to(packages) and not find_spec("pytest")


def facts() -> str:
    """Returns a paragraph with the date, the machine and the versions."""
    memory_kib = int(Path("/proc/meminfo").read_text().split()[1])
    origin = "a plain `pip install .`" if is_plain_installation() else "a development environment"
    text = (
        f"{_when_and_where()} with {memory_kib / (1 << 20):.0f} GiB and"
        f" Linux {platform.release().partition('-')[0]}: hdfsd {version('hdfsd')} ({_commit()})"
        f" from {origin}, {'with' if native.AVAILABLE else 'without'} the extension, on Python"
        f" {platform.python_version()}; Hadoop {_hadoop_version()} on"
        f" {' '.join(_first_line('java', '--version').split()[:2])};"
        f" hdfs-native {version('hdfs-native')}."
    )
    return fill(text, 120, break_on_hyphens=False)


def brief_facts() -> str:
    """Returns the line below a table, on a page that has the other facts elsewhere."""
    return f"{_when_and_where()}: hdfsd {_commit()}, Hadoop {_hadoop_version()}."


def _when_and_where() -> str:
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    processor = model[1] if model else platform.machine()
    return f"Measured on {datetime.now(UTC):%Y-%m-%d} on {os.cpu_count()} cores ({processor})"


def _commit() -> str:
    """Returns the last commit that changed a directory of PRODUCT."""
    return _first_line("git", "-C", str(ROOT), "log", "-1", "--format=%h", "--", *PRODUCT)


def _first_line(*command: str) -> str:
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    return done.stdout.partition("\n")[0].strip() or "unknown"


def _hadoop_version() -> str:
    lib = hadoop.jars()
    names = sorted(path.name for path in lib.glob("hadoop-common-[0-9]*.jar")) if lib else []
    plain = [name for name in names if "tests" not in name]
    return plain[0].removeprefix("hadoop-common-").removesuffix(".jar") if plain else "unknown"
