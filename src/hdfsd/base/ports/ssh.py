"""Data. Runs commands on another machine through SSH, for fencing."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Protocol

from hdfsd.base.ports.shell import ShellResult


@dataclass(frozen=True, slots=True)
class SshTarget:
    host: str
    port: int
    user: str
    """The login name; empty for the user of this process."""
    checks_host_key: bool = False
    """Whether the machine must have the key that ssh's known_hosts files list for it, if any."""


class SshSession(Protocol):
    async def run(self, command: str, *, deadline_ms: int) -> ShellResult:
        """Runs a command. Exit code -1 means that it was ended by a signal or at its deadline.
        Raises OutcomeUnknown when the connection is lost, because the command may have run."""
        ...

    async def close(self) -> None: ...


class Ssh(Protocol):
    async def connect(
        self, target: SshTarget, *, key_files: Sequence[str], deadline_ms: int
    ) -> SshSession:
        """Logs in with one of the private keys. Raises ConfigError when no key can be used, and
        ConnectFailed when the machine can't be reached or accepts none of them."""
        ...
