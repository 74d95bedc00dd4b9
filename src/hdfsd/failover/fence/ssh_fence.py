"""Core. Fencing over SSH: kills the process that listens on the NameNode's port.

If there is no process to kill, it checks that the port is closed. Source: Hadoop's
SshFenceByTcpPort. One decision differs: if `nc` is not installed, Hadoop concludes that no process
listens, and the old active may continue to run. Here it is a failure.
"""

from __future__ import annotations

import re
import shlex
from dataclasses import dataclass

from hdfsd.base.errors import ConfigError
from hdfsd.base.ids import Address

SSH_PORT = 22
PORT_MAX = 65535
_ARGUMENT = re.compile(r"([^:]+?)?(?::(\d+))?")
NOT_EXECUTABLE, NOT_FOUND = 126, 127
"""The exit codes of a shell that could not run a command."""


@dataclass(frozen=True, slots=True)
class SshArgument:
    """The argument of `sshfence(user:port)`."""

    user: str
    """The user to log in as; "" means the user of this process."""
    port: int


def parse_argument(text: str) -> SshArgument:
    """Parses `""`, `user`, `:port` or `user:port`. Raises ConfigError."""
    match = _ARGUMENT.fullmatch(text)
    if match is None:
        raise ConfigError(f"sshfence({text}): write sshfence, or sshfence(user:port)")
    port = int(match[2] or SSH_PORT)
    if not 0 < port <= PORT_MAX:
        raise ConfigError(f"sshfence({text}): invalid port {port} (expected 1 to {PORT_MAX})")
    return SshArgument(match[1] or "", port)


@dataclass(frozen=True, slots=True)
class SshFenceResult:
    """The meaning of an exit code. `fenced` is None if another check is needed."""

    fenced: bool | None
    reason: str


def kill_command(namenode: Address) -> str:
    """Returns a command that kills the processes that use the port. It extends PATH, because the
    login's PATH may lack fuser's directory."""
    return f"PATH=$PATH:/sbin:/usr/sbin fuser -v -k -n tcp {namenode.port}"


def after_kill(exit_code: int) -> SshFenceResult:
    if exit_code == 0:
        return SshFenceResult(True, "the process that used the port was killed")
    if exit_code == 1:
        # Either no process listens, or this user may not see or kill it.
        return SshFenceResult(None, "no process was found that could be killed")
    if exit_code == NOT_FOUND:
        return SshFenceResult(False, "fuser is not installed on that machine: install psmisc")
    return SshFenceResult(False, f"fuser ended with {exit_code}")


def check_command(namenode: Address) -> str:
    """Returns a command that checks on the NameNode's machine whether a process listens on the
    port."""
    return f"nc -z {shlex.quote(namenode.host)} {namenode.port}"


def after_check(exit_code: int) -> SshFenceResult:
    if exit_code == 0:
        return SshFenceResult(False, "a process still listens, and this user can't kill it")
    if exit_code in (NOT_EXECUTABLE, NOT_FOUND):
        return SshFenceResult(
            False, "the port can't be checked: nc is not installed on that machine"
        )
    if exit_code < 0:
        return SshFenceResult(False, "the port can't be checked: nc did not end in time")
    return SshFenceResult(True, "no process listens on the port")
