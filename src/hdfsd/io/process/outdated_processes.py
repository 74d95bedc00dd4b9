"""Adapter. Finds the processes of this installation that are older than its files."""

from __future__ import annotations

import os
import sys
import time
from collections.abc import Collection, Iterator
from contextlib import suppress

import psutil


def outdated_processes(commands: Collection[str]) -> Iterator[str]:
    """Yields the command and the pid of each process that runs one of hdfsd's `commands` and
    started before the present files were installed."""
    # Installers keep a file's modification time, so only its ctime shows the installation.
    installed_s = os.stat(__file__).st_ctime
    boot_s = time.time() - time.clock_gettime(time.CLOCK_BOOTTIME)
    for process in psutil.process_iter():
        with suppress(psutil.Error, IndexError, ValueError):  # The process may end meanwhile.
            # psutil rounds the time of the boot to seconds, and that of the start to ticks.
            started_s = boot_s + process.create_time() - psutil.boot_time()
            if started_s + 1 / os.sysconf("SC_CLK_TCK") >= installed_s:
                continue
            python, *words = process.cmdline()
            is_ours = os.path.dirname(python) == os.path.dirname(sys.executable)
            if is_ours and (command := _command(words)) in commands:
                yield f"{command} (pid {process.pid})"


def _command(words: list[str]) -> str:
    """Returns hdfsd's command among the arguments of Python, or "" for another program."""
    program, *rest = [word for word in words if word not in ("-P", "-m")] or [""]
    if os.path.basename(program) not in ("hdfsd", "hdfsd.cli.main"):
        return ""
    while rest[0].startswith("--"):
        del rest[: 1 if "=" in rest[0] else 2]
    return "mount" if ":/" in rest[0] else rest[0]  # mount(8) passes a URI and no command.
