"""Core. The options of Hadoop's start scripts, which come before the command."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

from hdfsd.base.command_syntax import (
    CONFIG,
    Argument,
    Option,
    Syntax,
    one_of,
)
from hdfsd.base.errors import UsageError
from hdfsd.base.logs.logger_names import LEVELS, parse_level

DAEMON_MODES = ("start", "stop", "status")
DAEMON = Option("--daemon", one_of(DAEMON_MODES))
LOG_LEVEL = Option("--loglevel", Argument("LEVEL", tuple(LEVELS)))
SYNTAX = Syntax(CONFIG, DAEMON, LOG_LEVEL)
REMOTE_OPTIONS = ("--workers", "--hosts", "--hostnames")


@dataclass(slots=True)
class ShellOptions:
    directory: str | None = None
    daemon_mode: str | None = None
    log_level: str | None = None
    rest: list[str] = field(default_factory=list)
    """The command and its arguments."""

    @property
    def for_command(self) -> list[str]:
        """Returns the options that the command itself reads."""
        return [] if self.directory is None else [CONFIG.name, self.directory]


def shell_options(arguments: Sequence[str]) -> ShellOptions:
    """Parses the options, in any order. Raises UsageError."""
    found = ShellOptions(rest=list(arguments))
    while found.rest and found.rest[0] in (*SYNTAX.options, *REMOTE_OPTIONS):
        match found.rest[:2]:
            case [CONFIG.name, directory]:
                found.directory = directory
            case [DAEMON.name, mode] if mode in DAEMON_MODES:
                found.daemon_mode = mode
            case [LOG_LEVEL.name, level] if parse_level(level) is not None:
                found.log_level = level
            case [CONFIG.name]:
                raise UsageError("--config must be followed by a directory")
            case [DAEMON.name, *_]:
                raise UsageError(
                    '--daemon must be followed by either "start", "stop", or "status".'
                )
            case [LOG_LEVEL.name, *_]:
                raise UsageError(f"--loglevel must be followed by one of {', '.join(LEVELS)}")
            case _:
                raise UsageError(
                    f"{found.rest[0]} is not supported: run the command on each machine"
                )
        del found.rest[:2]
    return found
