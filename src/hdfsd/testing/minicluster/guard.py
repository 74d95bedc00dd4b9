"""Adapter. Starts the launcher below a guard process, which cleans up if the launcher is killed.

The kernel kills the daemons with their launcher, but not the processes that they have started, such
as fencing commands and image writers. The guard adopts and kills those. If the guard is killed, the
launcher stops the cluster and does the same.

The starting command holds one end of a pipe, the tether. If the pipe is closed before the command
has detached the cluster, the launcher stops. So a command that ends in any way leaves nothing.
"""

from __future__ import annotations

import json
import os
import signal
import sys
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace

from hdfsd.base.errors import HdfsdError
from hdfsd.testing.minicluster.descendants import adopt_orphans, ended_children, kill_descendants
from hdfsd.testing.minicluster.forking import (
    die_with_parent,
    enter_session,
    name_process,
    run_child,
)
from hdfsd.testing.minicluster.launcher import DETACH, MODULES, SIGNALS, Launcher, last_log_line
from hdfsd.testing.minicluster.preload import preload
from hdfsd.testing.minicluster.processes import ProcessId
from hdfsd.testing.minicluster.record import ClusterRecord
from hdfsd.testing.minicluster.reservations import PortReservations

_KILLED = 128
"""If a signal kills the launcher, the guard exits with this code plus the signal's number."""


class GuardedLauncher:
    """A launcher with its guard, as the command that starts them sees them."""

    def __init__(self, record: ClusterRecord) -> None:
        self.log_path = f"{record.plan.directory}/logs/launcher.log"
        self.exit_code: int | None = None
        """The guard's exit code, once it has ended. It is 0 if the launcher stopped in order."""
        self._record = record
        self._pid: int | None = None
        self._tether: int | None = None

    def start(self, lock: int, ports: PortReservations) -> None:
        """Forks the guard and waits until the daemons listen. The launcher inherits the cluster's
        lock and ports. Raises HdfsdError with the reason that the launcher gives."""
        reports, notify_fd = os.pipe()
        tether_fd, self._tether = os.pipe()

        def release() -> None:
            ports.close()
            for descriptor in (lock, notify_fd, tether_fd):
                os.close(descriptor)

        def launch(guard: ProcessId | None) -> int:
            enter_session(self.log_path)
            plan = self._record.plan
            modules = [module for role, module in MODULES.items() if plan.of_role(role)]
            preload(modules, secure=plan.options.secure)
            record = replace(self._record, guard=guard)
            return Launcher(record, notify_fd, tether_fd=tether_fd, ports=ports).run()

        with os.fdopen(reports) as pipe:
            sys.stdout.flush()
            sys.stderr.flush()
            # The child must not handle the Ctrl-C of the command's terminal.
            before = signal.pthread_sigmask(signal.SIG_BLOCK, SIGNALS)
            try:
                self._pid = os.fork()
                if self._pid == 0:
                    os.close(reports)
                    os.close(self._tether)
                    run_child(lambda: _guard(self._record, launch, release))
            finally:
                os.close(notify_fd)
                os.close(tether_fd)
                signal.pthread_sigmask(signal.SIG_SETMASK, before)
            line = pipe.readline()
        if not line:
            raise HdfsdError(f"the launcher ended unexpectedly: {self.cause_of_end()}")
        report = json.loads(line)
        if report["event"] != "up":
            raise HdfsdError(f"the cluster did not start: {report['text']}")

    def is_running(self) -> bool:
        self._reap(os.WNOHANG)
        return self.exit_code is None

    def cause_of_end(self) -> str:
        """Waits for the guard of a launcher that has ended. Returns the launcher's error or signal,
        with the path of its log."""
        self._reap(0)
        code = self.exit_code or 0
        if code > _KILLED:
            return f"it was killed by signal {code - _KILLED} ({self.log_path})"
        return last_log_line(self.log_path) if code > 0 else f"see {self.log_path}"

    def detach(self) -> None:
        """Lets the cluster outlive this process. `close` has no effect afterwards."""
        if self._tether is not None:
            with suppress(BrokenPipeError):
                os.write(self._tether, DETACH)
            os.close(self._tether)
            self._tether = None

    def close(self) -> None:
        """Stops the cluster and waits for its last process, unless it is detached."""
        if self._tether is not None:
            os.close(self._tether)
            self._tether = None
            self._reap(0)

    def _reap(self, options: int) -> None:
        if self._pid is None or self.exit_code is not None:
            return
        try:
            ended, status = os.waitpid(self._pid, options)
        except ChildProcessError:  # The kernel has reaped the guard, because SIGCHLD is ignored.
            ended, status = self._pid, 0
        if ended:
            self.exit_code = os.waitstatus_to_exitcode(status)


def _guard(
    record: ClusterRecord, launch: Callable[[ProcessId | None], int], release: Callable[[], None]
) -> int:
    """Forks the launcher, waits for its end, and kills what it leaves. `release` closes the
    descriptors that only the launcher may hold."""
    enter_session(os.devnull)
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    adopt_orphans()
    own = os.getpid()
    launcher = os.fork()
    if launcher == 0:
        die_with_parent(signal.SIGTERM, own)
        return launch(ProcessId.of(own))
    release()
    name_process("hdfsd-guard")
    while (code := dict(ended_children()).get(launcher)) is None:
        number = signal.sigwait(SIGNALS)
        if number in (signal.SIGTERM, signal.SIGINT):
            os.kill(launcher, number)
    kill_descendants()
    if code < 0:
        record.delete_if_abandoned()
        return _KILLED - code
    return int(code != 0)
