"""Adapter. The steps with which a forked child becomes a process of a cluster."""

from __future__ import annotations

import ctypes
import os
import shlex
import signal
import sys
import traceback
from collections.abc import Callable

from hdfsd.base.errors import HdfsdError, InvariantBroken
from hdfsd.io.site import SITE_FILES
from hdfsd.io.site_variables import site_variables
from hdfsd.testing.minicluster.credentials import realm_of
from hdfsd.testing.minicluster.layout import ClusterDaemon, ClusterPlan
from hdfsd.testing.minicluster.site_files import needs_working_directory

PR_SET_PDEATHSIG, PR_SET_NAME = 1, 15


def run_child(body: Callable[[], int]) -> None:
    """Runs a forked child's body and ends the process; never returns to the parent's code."""
    code = 1
    try:
        code = body()
    except InvariantBroken:
        traceback.print_exc()
    except HdfsdError as error:
        print(f"{type(error).__name__}: {error}", file=sys.stderr)
    except OSError as error:
        if error.filename is None:
            traceback.print_exc()
        else:
            print(f"{error.filename}: {error.strerror}", file=sys.stderr)
    except BaseException:  # noqa: BLE001 - otherwise the parent's code would run twice
        traceback.print_exc()
    finally:
        sys.stdout.flush()
        sys.stderr.flush()
        os._exit(code)


def enter_session(log_path: str) -> None:
    """Detaches from the terminal: new session, no input, output to a log file."""
    os.setsid()
    nothing = os.open(os.devnull, os.O_RDONLY)
    target = os.open(log_path, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644)
    os.dup2(nothing, 0)
    os.dup2(target, 1)
    os.dup2(target, 2)
    os.close(nothing)
    os.close(target)


def die_with_parent(number: signal.Signals = signal.SIGTERM, parent: int | None = None) -> None:
    """Makes the kernel send a signal when the parent ends. The signal is sent at once if the
    process with the pid `parent` has already ended."""
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, number)
    if parent not in (None, os.getppid()):
        signal.raise_signal(number)


def name_process(name: str) -> None:
    """Sets the name that `ps` and `top` show; at most 15 bytes."""
    ctypes.CDLL(None).prctl(PR_SET_NAME, name.encode()[:15])


def enter_environment(plan: ClusterPlan, daemon: ClusterDaemon) -> None:
    """Sets the variables and the working directory of a daemon."""
    os.environ["HADOOP_CONF_DIR"] = plan.conf_dir_of(daemon)
    for variable in site_variables(os.environ):
        if variable.file in SITE_FILES:  # The files have those that apply to this cluster.
            del os.environ[variable.name]
    if needs_working_directory(plan, daemon):
        os.chdir(plan.directory)
    if not os.environ.get("HADOOP_LOG_DIR"):
        # `dfsadmin -metasave` writes to this directory. Setting HADOOP_LOG_DIR instead would
        # also rename the log files.
        option = shlex.quote(f"-Dhadoop.log.dir={plan.directory}/logs")
        os.environ["HADOOP_OPTS"] = f"{option} {os.environ.get('HADOOP_OPTS', '')}"
    if plan.options.secure:
        os.environ.update(realm_of(plan).environment)
        # A daemon that is frozen while it has locked a shared replay cache would stop all others.
        os.environ["KRB5RCACHENAME"] = f"file2:{plan.security_dir}/{daemon.id}.replays"
