"""Adapter. `hdfsd --daemon start|stop|status COMMAND`: a daemon in the background, with a pid file.

File names, variables and exit codes are those of Hadoop's hadoop-functions.sh.
"""

from __future__ import annotations

import fcntl
import os
import select
import signal
import socket
import subprocess
import sys
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

import psutil

from hdfsd.base.errors import ConfigError
from hdfsd.cli.shell_options import ShellOptions
from hdfsd.io.java_properties import system_user
from hdfsd.io.process.background_start import STARTED_DESCRIPTOR
from hdfsd.io.process.logs import ROLLING_APPENDER
from hdfsd.io.small_files import is_present
from hdfsd.testing.minicluster.processes import ProcessId
from hdfsd.tools.console.site_scripts import BrokenScript, added_protections, script_variables

RUNNING, DEAD, NOT_RUNNING = 0, 1, 3
"""Exit codes of `status`, as in the Linux Standard Base."""
SETTINGS_READ_S = 10
"""The longest wait for the daemon to accept its settings."""
SURVIVES_S = 1
"""The time for which the daemon must keep running afterwards, or the start has failed."""
KILLED_S = 10
OUTPUTS_KEPT = 5
PID_BYTES_MAX = 32


def control(options: ShellOptions) -> int:
    """Starts, stops or checks the daemon that `options.rest` names. Raises ConfigError or
    OSError."""
    command, broken = options.rest[0], None
    try:
        environment = _environment(options)
    except BrokenScript as error:
        if options.daemon_mode == "start":
            raise
        environment, broken = _environment(options, checks_syntax=False), error
    name = f"hadoop-{environment['HADOOP_IDENT_STRING']}-{command}"
    pid_file = Path(environment.get("HADOOP_PID_DIR") or "/tmp", f"{name}.pid")
    if options.daemon_mode == "start":
        output = Path(environment["HADOOP_LOG_DIR"], f"{name}-{socket.gethostname()}.out")
        return _start(options, environment, pid_file, output)
    if broken is not None and not (is_present(pid_file) and _process(pid_file, command)):
        # Bash may have skipped the line that moves the pid file.
        raise ConfigError(f"no {command} was found, but one may be running: {broken}")
    if not is_present(pid_file):
        return NOT_RUNNING if options.daemon_mode == "status" else 0
    if options.daemon_mode == "status":
        return DEAD if _process(pid_file, command) is None else RUNNING
    return _stop(command, pid_file, _number(environment, "HADOOP_STOP_TIMEOUT", 5))


def _environment(options: ShellOptions, *, checks_syntax: bool = True) -> dict[str, str]:
    """Returns the daemon's environment, with the defaults of Hadoop's scripts."""
    command = options.rest[0]
    conf_dir = options.directory or os.environ.get("HADOOP_CONF_DIR")
    variables = script_variables(conf_dir, command, checks_syntax=checks_syntax)
    whole = {name: value for name, value in variables.items() if name.startswith("HADOOP_")}
    others = {name: value for name, value in variables.items() if name not in whole}
    found = os.environ | whole
    if options.daemon_mode == "start":
        found |= added_protections(others, command)
    defaults = {
        "HADOOP_IDENT_STRING": system_user(),
        "HADOOP_LOG_DIR": os.path.join(found.get("HADOOP_HOME") or sys.prefix, "logs"),
    }
    return found | {name: value for name, value in defaults.items() if not found.get(name)}


def _number(environment: Mapping[str, str], name: str, default: int) -> int:
    try:
        return int(environment.get(name) or default)
    except ValueError:
        raise ConfigError(f"{name}={environment[name]!r}: write a whole number") from None


def _process(pid_file: Path, command: str) -> ProcessId | None:
    """Returns the daemon of a pid file, which may be Hadoop's. After a restart of the machine or
    container, the pid may belong to another program."""
    with pid_file.open("rb") as file:
        text = file.read(PID_BYTES_MAX).strip()
    if not text.isdigit():
        return None
    try:
        words = psutil.Process(int(text)).cmdline()
    except psutil.Error:
        return None
    is_daemon = "--daemon" not in words and (command in words or f"-Dproc_{command}" in words)
    return ProcessId.of(int(text)) if is_daemon else None


def _start(options: ShellOptions, environment: dict[str, str], pid_file: Path, output: Path) -> int:
    command = options.rest[0]
    niceness = _number(environment, "HADOOP_NICENESS", os.nice(0))
    environment["HADOOP_ROOT_LOGGER"] = _root_logger(options.log_level, environment)
    for variable, path in (("HADOOP_PID_DIR", pid_file), ("HADOOP_LOG_DIR", output)):
        with suppress(OSError):
            path.parent.mkdir(parents=True, exist_ok=True)
        if not os.access(path.parent, os.W_OK | os.X_OK):
            raise ConfigError(f"Unable to write in {path.parent}: set {variable}")
    # Other users may have placed a link in /tmp.
    with open(os.open(pid_file, os.O_WRONLY | os.O_CREAT | os.O_NOFOLLOW, 0o644), "w") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        if running := _process(pid_file, command):
            raise ConfigError(
                f"{command} is running as process {running.pid}.  Stop it first and ensure"
                f" {pid_file} file is empty before retry."
            )
        daemon, started = _spawn([*options.for_command, *options.rest], environment, output)
        pid = daemon.pid
        file.truncate()
        print(pid, file=file, flush=True)
        try:
            os.setpriority(os.PRIO_PROCESS, pid, niceness)
        except OSError:
            print(f"ERROR: Cannot set priority of {command} process {pid}", file=sys.stderr)
        select.select([started], [], [], SETTINGS_READ_S)
        os.close(started)
    process = ProcessId.of(pid)
    if process is not None and not process.wait_gone(SURVIVES_S):
        return 0
    if daemon.wait() == 0:
        return 0
    said = output.read_text("utf-8", "replace").strip().rpartition("\n")[2]
    raise ConfigError(f"the daemon has ended; see {output}: {said}")


def _root_logger(option: str | None, environment: Mapping[str, str]) -> str:
    """Returns the daemon's LEVEL,APPENDER. Its log rotates unless the site names an appender."""
    level, _, appenders = environment.get("HADOOP_DAEMON_ROOT_LOGGER", "").partition(",")
    general = environment.get("HADOOP_ROOT_LOGGER") or environment.get("HADOOP_LOGLEVEL", "")
    return f"{option or level or general.partition(',')[0]},{appenders or ROLLING_APPENDER}"


def _spawn(
    words: list[str], environment: Mapping[str, str], output: Path
) -> tuple[subprocess.Popen[bytes], int]:
    """Starts the daemon in its own session. Returns its process and a pipe that the daemon closes
    when it has accepted its settings."""
    for number in reversed(range(OUTPUTS_KEPT)):
        with suppress(FileNotFoundError):
            os.replace(f"{output}.{number}" if number else output, f"{output}.{number + 1}")
    started, inherited = os.pipe()
    os.set_inheritable(inherited, True)
    with output.open("ab") as file:
        daemon = subprocess.Popen(
            [sys.executable, "-P", "-m", "hdfsd.cli.main", *words],
            env={**environment, STARTED_DESCRIPTOR: str(inherited)},
            stdin=subprocess.DEVNULL,
            stdout=file,
            stderr=file,
            close_fds=False,
            start_new_session=True,
        )
    os.close(inherited)
    return daemon, started


def _stop(command: str, pid_file: Path, timeout_s: int) -> int:
    process = _process(pid_file, command)
    if process is not None:
        try:
            process.send(signal.SIGTERM)
        except PermissionError:
            raise ConfigError(f"Unable to kill {process.pid}: it belongs to another user") from None
        if not process.wait_gone(timeout_s):
            print(
                f"WARNING: {command} did not stop gracefully after {timeout_s} seconds: Trying to"
                " kill with kill -9",
                file=sys.stderr,
            )
            process.send(signal.SIGKILL)
            if not process.wait_gone(KILLED_S):
                raise ConfigError(f"Unable to kill {process.pid}")
    with suppress(FileNotFoundError):
        if _process(pid_file, command) is None:  # A new daemon may have started meanwhile.
            pid_file.unlink()
    return 0
