"""Adapter. Runs one of hdfsd's modules as a child of a daemon."""

from __future__ import annotations

import os
import signal
import socket
import sys
from contextlib import suppress
from pathlib import Path

from hdfsd.protocol.transfer.threads import start_thread

PYTHON = os.path.realpath(sys.executable)
"""The interpreter's real path. An upgrade may remove the virtual environment's link to it."""


def start_child(
    module: str, channel: socket.socket, descriptor: int, *arguments: str, is_vital: bool = False
) -> int:
    """Starts the module with `channel` as this descriptor, and returns its process id. If memory
    runs out, the kernel kills the child first, unless the daemon can't work without it."""
    # Unlike a fork, this takes no longer with a large namespace. With -P and -S, the child finds
    # modules only where the daemon does, beginning with its copy of the code.
    package_root = str(Path(__file__).parents[2])
    path = os.pathsep.join([*filter(None, sys.path), package_root])
    pid = os.posix_spawn(
        PYTHON,
        [PYTHON, "-S", "-P", "-m", module, *arguments],
        {**os.environ, "PYTHONPATH": path},
        file_actions=[(os.POSIX_SPAWN_DUP2, channel.fileno(), descriptor)],
    )
    if not is_vital:
        raise_oom_score(pid)
    return pid


def raise_oom_score(pid: int) -> None:
    """Makes the kernel kill this process first if memory runs out."""
    with suppress(OSError):
        Path(f"/proc/{pid}/oom_score_adj").write_bytes(b"1000")


def end_child(pid: int) -> None:
    """Kills a child unless it has ended, and waits for it in the background."""
    os.kill(pid, signal.SIGKILL)
    start_thread("child", os.waitpid, pid, 0)
