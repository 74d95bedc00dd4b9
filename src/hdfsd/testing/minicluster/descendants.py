"""Adapter. Ends every descendant of this process, also frozen ones and those in other sessions."""

from __future__ import annotations

import ctypes
import os
import signal
import time
from collections.abc import Iterator
from contextlib import suppress

import psutil

from hdfsd.testing.minicluster.processes import POLL_S

PR_SET_CHILD_SUBREAPER = 36
KILL_S = 5.0
"""The time limit for killed processes to end. A process on a hung mount may never do so."""


def adopt_orphans() -> None:
    """Makes this process the parent of each descendant whose own parent ends."""
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)


def ended_children() -> Iterator[tuple[int, int]]:
    """Reaps the children that have ended, and yields the pid and the exit code of each."""
    with suppress(ChildProcessError):
        while (ended := os.waitpid(-1, os.WNOHANG))[0]:
            yield ended[0], os.waitstatus_to_exitcode(ended[1])


def kill_descendants() -> None:
    """Kills and reaps this process's children, and then the orphans that it adopts from them."""
    end = time.monotonic() + KILL_S
    while _has_running_children() and time.monotonic() < end:
        # Nobody else can reap a child, so its pid can't be reused before the signal is sent.
        for child in psutil.Process().children():
            with suppress(PermissionError):
                os.kill(child.pid, signal.SIGKILL)
        time.sleep(POLL_S)


def _has_running_children() -> bool:
    try:
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass
    except ChildProcessError:
        return False
    return True
