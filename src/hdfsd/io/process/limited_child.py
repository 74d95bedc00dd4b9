"""Adapter. Runs a command's work in a forked child, which is ended before memory runs short.

The parent watches the child's memory. A resource limit would not notice other programs that grow
meanwhile, and libraries report a refused allocation as damaged input or abort.
"""

from __future__ import annotations

import logging
import multiprocessing
import os
import re
import signal
import time
from collections.abc import Callable
from multiprocessing.connection import Connection
from pathlib import Path
from typing import NamedTuple, cast

from hdfsd.base.errors import HdfsdError
from hdfsd.io.child_module import raise_oom_score
from hdfsd.io.process.free_memory import free_bytes

WATCH_S = 0.02
PROGRESS_S = 0.1
RESERVED_SHARE = 0.25
"""The child is ended when free memory falls below this share of what was free at its start."""

Progress = Callable[[str, int, int], None]
"""A function that takes the title of a step, the amount done, and the total or 0 if unknown."""


class ChildStopped(HdfsdError):
    """The child has ended without a result, for a reason that says nothing about its input."""


class _Step(NamedTuple):
    title: str
    done: int
    total: int


def spare_bytes() -> int:
    """Returns the memory that a child could take if it started now."""
    return int(free_bytes() * (1 - RESERVED_SHARE))


def own_bytes(pid: int | str = "self") -> int:
    """Returns the memory of a process without its mapped files, which the kernel can drop."""
    sizes = _sizes_of(pid)
    return sizes.get("RssAnon", 0) + sizes.get("VmSwap", 0)


def peak_bytes() -> int:
    """Returns the highest value that `own_bytes` has had in this process."""
    sizes = _sizes_of("self")
    return max(own_bytes(), sizes["VmHWM"] - sizes["RssFile"])


def _sizes_of(pid: int | str) -> dict[str, int]:
    """Returns a process's sizes in bytes. psutil lacks the peak, and walks all pages for swap."""
    status = Path(f"/proc/{pid}/status").read_text("latin-1")
    return {name: int(kib) * 1024 for name, kib in re.findall(r"(\w+):\s+(\d+) kB", status)}


def run_limited[T](work: Callable[[Progress], T], limit_bytes: int, progress: Progress) -> T:
    """Runs `work` in a child and returns its result. Raises ChildStopped if the child grows by
    more than `limit_bytes`, if free memory runs short, or if the child fails."""
    context = multiprocessing.get_context("fork")
    reader, writer = context.Pipe(duplex=False)
    child = context.Process(target=_child, args=(work, reader, writer))
    size_max, reserve = own_bytes() + limit_bytes, free_bytes() * RESERVED_SHARE
    with writer:
        child.start()
    assert child.pid is not None
    try:
        while True:
            if own_bytes(child.pid) > size_max:
                raise ChildStopped(f"it needed more than its limit of {limit_bytes >> 20:,} MiB")
            if free_bytes() < reserve:
                raise ChildStopped("the machine's memory became short")
            if reader.poll(WATCH_S):
                message = reader.recv()
                if isinstance(message, ChildStopped):
                    raise message
                if not isinstance(message, _Step):
                    return cast("T", message)
                progress(*message)
    except EOFError:
        child.join()
        raise ChildStopped(f"its process ended with status {child.exitcode}") from None
    finally:
        reader.close()
        child.kill()
        child.join()


def _child(work: Callable[[Progress], object], reader: Connection, writer: Connection) -> None:
    raise_oom_score(os.getpid())
    os.nice(10)
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    logging.disable()
    reader.close()
    next_s = 0.0

    def send(message: object) -> None:
        try:
            writer.send(message)
        except BrokenPipeError:  # The parent was killed, so nobody watches the memory any more.
            os._exit(1)

    def progress(title: str, done: int, total: int) -> None:
        nonlocal next_s
        if not done or time.monotonic() >= next_s:
            next_s = time.monotonic() + PROGRESS_S
            send(_Step(title, done, total))

    try:
        send(work(progress))
    except (MemoryError, OSError) as error:
        send(ChildStopped(str(error) or "it ran out of memory"))
