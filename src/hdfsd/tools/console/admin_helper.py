"""Adapter. Runs tools of the form `-command -option value` (Hadoop's tools.AdminHelper).

The exit code is 0, 1 after wrong use, 2 if the request fails, or 255 for an invalid value.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field

from hdfsd.base.command_parser import parse_by_name
from hdfsd.base.command_syntax import HELP, Syntax
from hdfsd.base.errors import (
    AccessControl,
    ConnectFailed,
    FileNotFound,
    HdfsdError,
    NSQuotaExceeded,
    RemoteFault,
    SafeModeFault,
    SaslFailed,
    SnapshotReadOnly,
    UnresolvedPath,
    UsageError,
)
from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.io.site import configuration_of
from hdfsd.tools.console.generic_usage import GENERIC_USAGE
from hdfsd.tools.console.paths_and_commands import absolute, message_of, resolved

MISUSED, REFUSED, FAILED = 1, 2, 255
UNWRAPPED = (
    AccessControl,
    FileNotFound,
    NSQuotaExceeded,
    SafeModeFault,
    SnapshotReadOnly,
    UnresolvedPath,
)
"""Errors of a NameNode that Hadoop's client shows with their own class."""
INDENT = " " * 10


@dataclass(frozen=True, slots=True)
class HelperCommand:
    """A command whose options are all required and have a value."""

    syntax: Syntax
    run: Callable[[FileSystems, Mapping[str, str]], int | None]
    """The function that gets the options' values and prints the result. It returns None or an exit
    code."""
    help: str
    needed: Mapping[str, str] = field(default_factory=dict)
    """The message for each required option that is missing, by the option's name."""


@dataclass(frozen=True, slots=True)
class WordsCommand:
    """A command that reads its options itself."""

    syntax: Syntax
    run: Callable[[FileSystems, list[str]], int | None]
    """The function that gets the words after the command's name."""
    help: str


AnyCommand = HelperCommand | WordsCommand


def run_tool(tool: str, commands: Mapping[str, AnyCommand], arguments: Sequence[str]) -> int:
    """Runs the command that the first argument names. The keys of `commands` begin with a
    hyphen."""
    conf, words = configuration_of(arguments)
    if not words:
        return _misused(tool, commands)
    name = words.pop(0)
    if name in HELP:
        return _help(commands, words)
    if name not in commands:
        print(f"Can't understand command '{name}'", file=sys.stderr)
        if not name.startswith("-"):
            print("Command names must start with dashes.", file=sys.stderr)
        return _misused(tool, commands)
    filesystems = FileSystems(conf)
    try:
        return _run(name, commands[name], filesystems, words)
    except UsageError as error:
        print(f"IllegalArgumentException: {error}", file=sys.stderr)
        return FAILED
    except HdfsdError as error:
        print(error_text(error), file=sys.stderr)
        return REFUSED
    finally:
        filesystems.close()


def _run(name: str, command: AnyCommand, filesystems: FileSystems, words: list[str]) -> int:
    """Runs one command. As in Hadoop, a HelperCommand ignores words that are not its options."""
    if isinstance(command, WordsCommand):
        return command.run(filesystems, words) or 0
    values = parse_by_name(command.syntax, words)
    for option, what in command.needed.items():
        if option not in values:
            print(f"{what}\nUsage: {_usage(name, command)}\n\n{command.help}", file=sys.stderr)
            return MISUSED
    return command.run(filesystems, values) or 0


def hdfs_of(filesystems: FileSystems, text: str | None) -> tuple[HdfsFileSystem, str]:
    """Returns the file system and the absolute path of a typed path. Raises UsageError."""
    if not text:
        raise UsageError(
            f"Can not create a Path from {'a null' if text is None else 'an empty'} string"
        )
    filesystem = filesystems.of(text)
    filesystem, path = resolved(filesystem, absolute(filesystem, text))
    if not isinstance(filesystem, HdfsFileSystem):
        raise UsageError(f"'{filesystem.uri}' is not an HDFS URI.")
    return filesystem, path


def error_text(error: HdfsdError) -> str:
    """Returns the error's simple Java class name and the first line of its message
    (prettifyException)."""
    if isinstance(error, UNWRAPPED):
        return f"{error.java_class.rpartition('.')[2]}: {message_of(error)}"
    if isinstance(error, SaslFailed):
        return message_of(error)
    if isinstance(error, RemoteFault):
        return f"RemoteException: {message_of(error)}"
    kind = "ConnectException" if isinstance(error, ConnectFailed) else "IOException"
    return f"{kind}: {error}"


def _usage(name: str, command: AnyCommand) -> str:
    return f"[{name} {command.syntax}".rstrip() + "]"


def _misused(tool: str, commands: Mapping[str, AnyCommand]) -> int:
    print(f"Usage: bin/hdfs {tool} [COMMAND]", file=sys.stderr)
    for name, command in commands.items():
        print(f"{INDENT}{_usage(name, command)}", file=sys.stderr)
    print(f"{INDENT}[-help <command-name>]\n{GENERIC_USAGE}", file=sys.stderr)
    return MISUSED


def _help(commands: Mapping[str, AnyCommand], names: Sequence[str]) -> int:
    """Prints the help of one command or of all. As in Hadoop, the exit code for all commands is
    1."""
    if len(names) > 1:
        print("You must give exactly one argument to -help.", file=sys.stderr)
        return MISUSED
    wanted = [f"-{name.removeprefix('-')}" for name in names] or list(commands)
    if wanted[0] not in commands:
        known = ", ".join(name[1:] for name in commands)
        print(
            f"Unknown command '{names[0]}'.\nValid help command names are:\n{known}",
            file=sys.stderr,
        )
        return MISUSED
    for name in wanted:
        print(f"{_usage(name, commands[name])}\n\n{commands[name].help}\n", file=sys.stderr)
    return 0 if names else MISUSED
