"""Adapter. Runs the blocking code of DataNodes and clients on a simulated operating system.

For speed, the data path calls `os`, `socket` and `threading` directly instead of ports. While a
world of blocks runs, these names in its modules refer to the `System` of the current process. So
the simulator tests the very code that writes, acknowledges and recovers replicas (D20).
"""

from __future__ import annotations

import builtins
import contextlib
import contextvars
import functools
import sys
import uuid
from collections.abc import Iterator
from types import SimpleNamespace
from typing import Any

from simulator.ports.file_calls import FileCalls
from simulator.ports.sockets import Sockets
from simulator.ports.threads import Event, Lock, Pool, Thread, Threads
from simulator.ports.volume_disk import VolumeDisk
from simulator.ports.world import Process

PACKAGES = (
    *("hdfsd.datanode.", "hdfsd.client.", "hdfsd.protocol.transfer."),
    "hdfsd.base.storage.directory_sync",
)
SHELL_PACKAGE = "hdfsd.client.fs."
"""The shell's file systems are not simulated, although they belong to the client."""
NAMES = (
    *("os", "shutil", "socket", "select", "threading", "time", "uuid", "random"),
    *("ThreadPool", "wait", "start_writeback", "sync_file_system", "native"),
)
_current: contextvars.ContextVar[System] = contextvars.ContextVar("simulator.blocks.system")


class System:
    """The operating system of one process, with an attribute for each of NAMES that it has."""

    def __init__(self, process: Process) -> None:
        """Creates the system. The main function of a process must do this first."""
        self.threads = threads = Threads(process)
        self.socket = self.select = sockets = Sockets(threads, process.network)
        self.threading = SimpleNamespace(
            Thread=functools.partial(Thread, threads),
            Event=functools.partial(Event, threads),
            Lock=functools.partial(Lock, threads),
        )
        self.ThreadPool = functools.partial(Pool, threads)
        self.wait = threads.wait
        self.native = SimpleNamespace(AVAILABLE=False)  # Its system calls would be real ones.
        self.time = SimpleNamespace(
            monotonic=threads.loop.time,
            monotonic_ns=process.clock.now_ns,
            time_ns=lambda: process.clock.wall_ms() * 1_000_000,
            sleep=threads.sleep,
        )
        self.uuid = SimpleNamespace(uuid4=lambda: uuid.UUID(bytes=process.dice.token(16)))
        self.random = SimpleNamespace(random=process.dice.fraction)
        if isinstance(disk := process.machine.platter, VolumeDisk):
            self.os = FileCalls(disk, threads, sockets)
            self.open = self.os.open_file
            self.sync_file_system = self.os.sync_file_system
            self.start_writeback = lambda *arguments: None
        _current.set(self)
        process.lane.context.run(_current.set, self)


class _Substitute:
    """A name that means the simulated thing in a simulated process, and the real one elsewhere."""

    def __init__(self, name: str, real: Any) -> None:
        self._name = name
        self._real = real

    def _meaning(self) -> Any:
        system = _current.get(None)
        return self._real if system is None else getattr(system, self._name)

    def __getattr__(self, attribute: str) -> Any:
        return getattr(self._meaning(), attribute)

    def __call__(self, *arguments: Any, **options: Any) -> Any:
        return self._meaning()(*arguments, **options)


@contextlib.contextmanager
def simulated_system() -> Iterator[None]:
    """Substitutes NAMES and `open` in the modules of PACKAGES, and restores them afterwards."""
    with contextlib.ExitStack() as restoring:
        for module in [one for one in sys.modules if one.startswith(PACKAGES)]:
            if module.startswith(SHELL_PACKAGE):
                continue
            names = vars(sys.modules[module])
            for name in filter(names.__contains__, NAMES):
                restoring.callback(names.__setitem__, name, names[name])
                names[name] = _Substitute(name, names[name])
            restoring.callback(names.pop, "open")
            names["open"] = _Substitute("open", builtins.open)
        yield
