"""Adapter. The parent of a cluster's daemons: imports everything once, forks and restarts (D13).

It is single-threaded and only waits for signals. A daemon that ends is started again after a pause
that doubles each time; if the launcher itself dies, the kernel kills the daemons. The cluster also
stops when its owner ends, when its directory is deleted, and when its start is abandoned.
"""

from __future__ import annotations

import json
import logging
import os
import signal
import sys
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from importlib import import_module
from pathlib import Path
from types import MappingProxyType

from hdfsd.base.errors import HdfsdError, StorageError
from hdfsd.io.process.logs import reopen_logs, set_up_logging
from hdfsd.testing.minicluster.credentials import realm_of
from hdfsd.testing.minicluster.descendants import adopt_orphans, ended_children, kill_descendants
from hdfsd.testing.minicluster.forking import (
    die_with_parent,
    enter_environment,
    enter_session,
    name_process,
    run_child,
)
from hdfsd.testing.minicluster.layout import ClusterDaemon
from hdfsd.testing.minicluster.order import (
    FORMAT,
    FORMAT_ELECTION,
    STOP_ORDER,
    Await,
    RunOnce,
    Start,
    start_steps,
)
from hdfsd.testing.minicluster.processes import ProcessId, is_listening
from hdfsd.testing.minicluster.record import LOCK_NAME, ClusterRecord, Running
from hdfsd.testing.minicluster.reservations import PortReservations

log = logging.getLogger(__name__)

MODULES = MappingProxyType(
    {
        "journalnode": "hdfsd.daemons.journalnode",
        "namenode": "hdfsd.daemons.namenode.daemon",
        "zkfc": "hdfsd.daemons.failover",
        "datanode": "hdfsd.daemons.datanode",
        "kms": "hdfsd.daemons.gateways.kms",
        "s3": "hdfsd.daemons.gateways.s3",
    }
)
"""The module whose main(arguments) runs the daemon of each role."""

STOP_S = 5.0
RESTART_FIRST_S, RESTART_MAX_S = 0.1, 5.0
RESTART_FORGET_S = 10.0
"""The time that a daemon must run before the delay of its next restart is reset to
RESTART_FIRST_S."""
STARTUP_DEATHS_MAX = 3
TICK_S = 0.1
PORT_POLL_S = 0.005
PORT_WAIT_S = 30.0
SIGNALS = (signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGCHLD)
DETACH = b"d"
"""The byte that the starting command sends through the tether to let the cluster outlive it."""


class StartupFailed(HdfsdError):
    """The error that a daemon could not be started; the text has the reason from its log."""


@dataclass(slots=True)
class _Child:
    daemon: ClusterDaemon
    process: ProcessId | None = None
    started_s: float = 0.0
    restarts: int = 0
    pause_s: float = RESTART_FIRST_S
    due_s: float = 0.0
    """When to start the daemon again, if it is not running."""


class Launcher:
    """The process that runs the daemons of one cluster until a signal stops it."""

    def __init__(
        self,
        record: ClusterRecord,
        notify_fd: int,
        modules: Mapping[str, str] = MODULES,
        *,
        tether_fd: int | None = None,
        ports: PortReservations | None = None,
    ) -> None:
        """`tether_fd` is the pipe from the starting command that minicluster.guard describes."""
        self._record = record
        self._modules = modules
        self._plan = record.plan
        self._notify_fd: int | None = notify_fd
        self._tether_fd = tether_fd
        self._ports = ports or PortReservations()
        self._children = {daemon.id: _Child(daemon) for daemon in record.plan.daemons}
        self._steps: dict[int, int | None] = {}
        """The exit code of each step of formatting by its pid, or None while the step runs."""
        self._stopping = False
        self._lock_path = Path(self._plan.directory, LOCK_NAME)
        self._lock_fd = os.open(self._lock_path, os.O_RDONLY | os.O_CREAT, 0o644)
        """The lock file, which stays open so that no file of a later cluster gets its inode."""

    def run(self) -> int:
        """Runs until the cluster is stopped; returns the exit code."""
        signal.pthread_sigmask(signal.SIG_BLOCK, SIGNALS)
        set_up_logging()
        adopt_orphans()
        if self._tether_fd is not None:
            os.set_blocking(self._tether_fd, False)
        try:
            self._save(replace(self._record, launcher=ProcessId.of(os.getpid())))
            self._start_all()
            self._notify("up")
            self._close_notify()
            while not self._stopping:
                self._tick(TICK_S)
        except (HdfsdError, OSError) as error:
            log.error("%s", error)
            self._notify("failed", str(error))
        finally:
            self._stop_all()
            if not self._has_lost_directory():
                self._save(replace(self._record.stopped(), guard=self._record.guard))
                self._record.delete_if_abandoned()
        return 0

    # The daemons are started in the order of their dependencies.

    def _start_all(self) -> None:
        self._continue_start(0)
        record, namenodes = self._record, self._plan.of_role("namenode")
        for step in start_steps(
            self._plan,
            cluster_id=None if record.formatted else record.cluster_id,
            readdressed=record.readdressed,
            with_image=[namenode.id for namenode in namenodes if _has_image(namenode)],
        ):
            match step:
                case Start(daemons):
                    self._start(*map(self._child_of, daemons))
                case Await(daemons):
                    self._await_ports([*map(self._child_of, daemons)])
                case RunOnce(daemon, what, arguments):
                    self._run_once(daemon, what, arguments)
                    if daemon.nameservice != namenodes[-1].nameservice:
                        continue  # The record changes when all nameservices have had this step.
                    if what == FORMAT_ELECTION:
                        self._record = replace(self._record, readdressed=False)
                    elif what == FORMAT:
                        self._save(replace(self._record, formatted=True))
        self._await_the_rest()

    def _run_once(self, daemon: ClusterDaemon, what: str, arguments: Sequence[str]) -> None:
        """Runs a step of formatting in a separate process. Raises StartupFailed."""
        pid = self._fork(daemon, f"{daemon.id}-{what}", arguments)
        self._steps[pid] = None
        while (code := self._steps[pid]) is None:
            self._continue_start(TICK_S)
        del self._steps[pid]
        if code:
            raise StartupFailed(
                f"{daemon.id}: {' '.join(arguments[:1])} ended with exit code {code}:"
                f" {self._last_log_line(f'{daemon.id}-{what}')}"
            )

    def _await_ports(self, children: Sequence[_Child]) -> None:
        end = time.monotonic() + PORT_WAIT_S
        for child in children:
            if self._await_port(child, end, STARTUP_DEATHS_MAX):
                continue
            name = child.daemon.id
            if child.restarts >= STARTUP_DEATHS_MAX:
                raise StartupFailed(f"{name} does not stay up: {self._last_log_line(name)}")
            raise StartupFailed(f"{name} does not listen on port {child.daemon.last_port}")

    def _await_the_rest(self) -> None:
        """Waits until all addresses are open. The cluster works without a daemon that ends or
        takes too long, so neither is a failure."""
        end = time.monotonic() + PORT_WAIT_S
        for child in self._children.values():
            if not self._await_port(child, end, deaths_max=1) and not child.restarts:
                log.warning("%s is still starting", child.daemon.id)

    def _await_port(self, child: _Child, end: float, deaths_max: int) -> bool:
        """Returns whether a daemon's last port opens before `end`, and before the daemon has died
        `deaths_max` times."""
        while not is_listening(child.daemon.last_port, child.daemon.host):
            if child.restarts >= deaths_max or time.monotonic() > end:
                return False
            self._continue_start(PORT_POLL_S)
        return True

    def _continue_start(self, seconds: float) -> None:
        """Waits like `_tick`, and raises StartupFailed if the cluster has to stop."""
        self._tick(seconds)
        if self._stopping:
            raise StartupFailed("stopped before all daemons were running")

    def _child_of(self, daemon: ClusterDaemon) -> _Child:
        return self._children[daemon.id]

    def _start(self, *children: _Child) -> None:
        for child in children:
            pid = self._fork(child.daemon, child.daemon.id, ())
            # A daemon that has already ended has no identity, but its end must still be noted.
            child.process = ProcessId.of(pid) or ProcessId(pid, 0)
            child.started_s = time.monotonic()
        self._save_running()

    def _fork(self, daemon: ClusterDaemon, log_name: str, arguments: Sequence[str]) -> int:
        sys.stdout.flush()
        sys.stderr.flush()
        own = os.getpid()
        pid = os.fork()
        if pid == 0:
            # A frozen daemon would not handle any other signal.
            die_with_parent(signal.SIGKILL, own)
            run_child(lambda: self._become(daemon, log_name, arguments))
        return pid

    def _become(self, daemon: ClusterDaemon, log_name: str, arguments: Sequence[str]) -> int:
        for descriptor in (self._notify_fd, self._tether_fd, self._lock_fd):
            if descriptor is not None:
                os.close(descriptor)
        self._ports.close()
        enter_session(f"{self._plan.directory}/logs/{log_name}.log")
        name_process(f"hdfsd-{daemon.id}")
        enter_environment(self._plan, daemon)
        for number in SIGNALS:
            # The signal to reopen logs must not end a daemon that is still starting.
            ignored = number == signal.SIGHUP
            signal.signal(number, signal.SIG_IGN if ignored else signal.SIG_DFL)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, SIGNALS)
        if daemon.role == "kdc":
            command = realm_of(self._plan).kdc_command
            os.execv(command[0], command)
        set_up_logging()
        conf_dir = self._plan.conf_dir_of(daemon)
        if self._record.mode.faults and not arguments:
            from hdfsd.testing.injection.agent import install  # No other process ever imports it.

            install(self._plan.directory, daemon.id, daemon.role)
        code = import_module(self._modules[daemon.role]).main(["--config", conf_dir, *arguments])
        return int(code)

    # Watching.

    def _tick(self, seconds: float) -> None:
        """Waits for a signal, at most `seconds`; then handles ended daemons and due restarts."""
        found = signal.sigtimedwait(SIGNALS, seconds)
        if found is not None and found.si_signo in (signal.SIGTERM, signal.SIGINT):
            self._stopping = True
        if found is not None and found.si_signo == signal.SIGHUP:
            self._reopen_logs()
        if not self._stopping and (reason := self._reason_to_stop()):
            log.info("%s, so the cluster stops", reason)
            self._stopping = True
        self._reap()
        for child in self._children.values():
            self._restart_if_due(child)

    def _reason_to_stop(self) -> str | None:
        if self._record.mode.has_lost_owner:
            return "the process that owns the cluster has ended"
        if self._has_lost_directory():
            return f"{self._lock_path} has been deleted or moved"
        if self._has_lost_starter():
            return "the command that started the cluster has ended"
        return None

    def _has_lost_directory(self) -> bool:
        try:
            return not os.path.samestat(self._lock_path.stat(), os.fstat(self._lock_fd))
        except FileNotFoundError, NotADirectoryError:
            return True
        except OSError:
            return False

    def _has_lost_starter(self) -> bool:
        if self._tether_fd is None:
            return False
        try:
            received = os.read(self._tether_fd, 1)
        except BlockingIOError:
            return False
        os.close(self._tether_fd)
        self._tether_fd = None
        return received != DETACH

    def _reopen_logs(self) -> None:
        reopen_logs()
        for child in self._children.values():
            if child.process is not None:
                child.process.send(signal.SIGHUP)

    def _reap(self) -> None:
        """Notes which daemons and steps have ended. The other children are adopted orphans."""
        daemons = {child.process.pid: child for child in self._children.values() if child.process}
        for pid, code in ended_children():
            if pid in daemons:
                self._note_end(daemons[pid], code, time.monotonic())
            elif pid in self._steps:
                self._steps[pid] = code

    def _restart_if_due(self, child: _Child) -> None:
        is_due = child.due_s and time.monotonic() >= child.due_s and not self._stopping
        if is_due and not self._is_held(child):
            child.due_s = 0.0
            self._start(child)

    def _is_held(self, child: _Child) -> bool:
        return Path(self._plan.directory, "held", child.daemon.id).exists()

    def _note_end(self, child: _Child, code: int, now_s: float) -> None:
        child.process = None
        child.restarts += 1
        is_held = self._is_held(child)  # Then a test has ended it, so it is not in a crash loop.
        if is_held or now_s - child.started_s > RESTART_FORGET_S:
            child.pause_s = RESTART_FIRST_S
        child.due_s = now_s + child.pause_s
        how = f"killed by {signal.Signals(-code).name}" if code < 0 else f"exit code {code}"
        if self._stopping:
            log.info("%s stopped: %s", child.daemon.id, how)
        elif is_held:
            log.warning("%s ended: %s; it stays down until it is started", child.daemon.id, how)
        else:
            log.warning("%s ended: %s; restarting in %.1f s", child.daemon.id, how, child.pause_s)
        child.pause_s = min(2 * child.pause_s, RESTART_MAX_S)
        if not self._stopping:
            self._save_running()

    # Stopping.

    def _stop_all(self) -> None:
        self._stopping = True
        mode = self._record.mode
        # Daemons whose files are gone have nothing to save, and must not create them again.
        is_discarded = self._has_lost_directory() or (mode.temporary and mode.has_lost_owner)
        for roles in () if is_discarded else STOP_ORDER:
            members = [
                child
                for child in self._children.values()
                if child.daemon.role in roles and child.process is not None
            ]
            self._stop(members)
        kill_descendants()

    def _stop(self, members: Sequence[_Child]) -> None:
        for child in members:
            if child.process is not None:
                child.process.send(signal.SIGCONT)  # A frozen process would not handle SIGTERM.
                child.process.send(signal.SIGTERM)
        end = time.monotonic() + STOP_S
        while any(child.process is not None for child in members):
            if time.monotonic() > end:
                for child in members:
                    if child.process is not None:
                        log.warning("%s did not stop in %.0f s: killed", child.daemon.id, STOP_S)
                        child.process.send(signal.SIGKILL)
                end = time.monotonic() + STOP_S
            self._tick(PORT_POLL_S)

    # Reporting.

    def _last_log_line(self, log_name: str) -> str:
        return last_log_line(f"{self._plan.directory}/logs/{log_name}.log")

    def _save_running(self) -> None:
        running = {
            name: Running(child.process, child.restarts)
            for name, child in self._children.items()
            if child.process is not None
        }
        self._save(replace(self._record, running=running))

    def _save(self, record: ClusterRecord) -> None:
        self._record = record
        if self._has_lost_directory():
            return  # Another cluster may have been created at the same path.
        try:
            record.save()
        except OSError as error:
            # A full disk must not end a running cluster; a new one can't start without its record.
            if not record.formatted:
                raise StorageError(f"{self._plan.directory}: {error.strerror}") from error
            log.error("%s: can't be written: %s", self._plan.directory, error)

    def _notify(self, event: str, text: str = "") -> None:
        if self._notify_fd is not None:
            line = json.dumps({"event": event, "text": text}) + "\n"
            try:
                os.write(self._notify_fd, line.encode())
            except BrokenPipeError:
                log.warning("the command that started the cluster has ended before it was up")

    def _close_notify(self) -> None:
        if self._notify_fd is not None:
            os.close(self._notify_fd)
            self._notify_fd = None


def last_log_line(path: str) -> str:
    """Returns the last line of a log together with its path, for an error message."""
    try:
        lines = Path(path).read_text("utf-8", "replace").strip().splitlines()
    except OSError:
        lines = []
    return f"{lines[-1] if lines else 'its log is empty'} ({path})"


def _has_image(namenode: ClusterDaemon) -> bool:
    """Returns whether a NameNode's bootstrap was completed. An interrupted one of an earlier
    release may have left a VERSION without an image."""
    current = Path(namenode.dirs[0], "current")
    return (current / "VERSION").exists() and any(current.glob("fsimage_*[0-9]"))
