"""Adapter. The parsing, errors and exit codes that the commands of `hdfsd cacheadmin` share."""

from __future__ import annotations

import sys
from collections.abc import Callable
from typing import Any

from hdfsd.base.command_parser import CommandLine
from hdfsd.base.command_syntax import Argument, Option, Syntax
from hdfsd.base.errors import HadoopIllegalArgument, HdfsdError, RemoteFault
from hdfsd.base.java.formats import LONG_MAX, duration_of
from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.protocol.wire.integers import uint32
from hdfsd.protocol.wire.messages import Message
from hdfsd.tools.console.admin_helper import FAILED, MISUSED, REFUSED, WordsCommand
from hdfsd.tools.console.daemon_calls import must_be_hdfs
from hdfsd.tools.console.paths_and_commands import absolute, message_of

UNLIMITED = LONG_MAX
"""The limit of a pool that has none (CachePoolInfo.LIMIT_UNLIMITED)."""
NEVER_MS = LONG_MAX // 4
"""The time to live that means "never" (Expiration.MAX_RELATIVE_EXPIRY_MS)."""
REPLICATION = Option("-replication", Argument("<replication>"))
LIMIT = Option("-limit", Argument("<limit>"))
STATS = Option("-stats")
Words = list[str]


class Misuse(HdfsdError):
    """The command line is wrong; the exit code is 1."""


def command(syntax: Syntax, help_text: str) -> Callable[[Callable[..., int | None]], WordsCommand]:
    """Returns a decorator that turns a function into a command. The function gets the file systems
    and the words after the command's name."""

    def make(run: Callable[[FileSystems, Words], int | None]) -> WordsCommand:
        def run_checked(filesystems: FileSystems, words: Words) -> int | None:
            try:
                return run(filesystems, words)
            except Misuse as error:
                print(error, file=sys.stderr)
                return MISUSED
            except Refused as error:
                print(error, file=sys.stderr)
                return REFUSED
            except NotANumber as error:
                print(f"NumberFormatException: {error}", file=sys.stderr)
                return FAILED

        return WordsCommand(syntax, run_checked, help_text)

    return make


# --- words ---


class NotANumber(HdfsdError):
    """An argument is not a number, or is out of range."""


def java_number(text: str, bits: int, radix: int = 10) -> int:
    """Parses a number as Java's Short, Integer or Long does. Raises NotANumber with Java's text."""
    try:
        value = int(text, radix) if text.lstrip("+-").isalnum() else None
    except ValueError:
        value = None
    widest = max(bits, 32)
    if value is None or not -(1 << widest - 1) <= value < 1 << widest - 1:
        under = "" if radix == 10 else f" under radix {radix}"
        raise NotANumber(f'For input string: "{text}"{under}')
    if not -(1 << bits - 1) <= value < 1 << bits - 1:
        raise NotANumber(f'Value out of range. Value:"{text}" Radix:{radix}')
    return value


def replication_of(text: str) -> int:
    """Parses a replication into the unsigned number that a request needs."""
    return uint32(java_number(text, 16))


def needed(line: CommandLine, option: Option, problem: str) -> str:
    if option.name not in line:
        raise Misuse(problem)
    return str(line[option.name])


def pop_name(words: Words, problem: str) -> str:
    """Removes and returns the first word that is not an option (StringUtils.popFirstNonOption)."""
    name = pop_optional_name(words)
    if name is None:
        raise Misuse(problem)
    return name


def pop_optional_name(words: Words) -> str | None:
    for at, word in enumerate(words):
        if word == "--":
            return words.pop(at + 1) if at + 1 < len(words) else None
        if not word.startswith("-"):
            return words.pop(at)
    return None


def time_of(what: str, text: str) -> int:
    """Parses a time to live into milliseconds (NEVER_MS for `never`)."""
    try:
        return NEVER_MS if text.lower() == "never" else duration_of(text)
    except ValueError as error:
        raise Misuse(f"Error while parsing {what} value: {error}") from None


def limit_of(text: str) -> int:
    return UNLIMITED if text.lower() == "unlimited" else java_number(text, 64)


def end_of(words: Words, usage: str = "", *, all_words: bool = False) -> None:
    """Raises Misuse if words are left."""
    if words:
        left = f"arguments: {' '.join(words)}" if all_words else f"argument: {words[0]}"
        raise Misuse(f"Can't understand {left}" + (f"\nUsage is {usage}\n" if usage else ""))


# --- requests ---


class Refused(HdfsdError):
    """The NameNode refuses a change; the exit code is 2."""


def change(filesystem: HdfsFileSystem, method: str, request: Message) -> Any:
    """Sends a change and returns the reply. Raises Refused, which names the exception class that
    Hadoop's client would raise."""
    try:
        return filesystem.call_active(method, request)
    except RemoteFault as error:
        package, _, name = error.wire_class.rpartition(".")
        is_wrapped = package == "java.lang" or isinstance(error, HadoopIllegalArgument)
        raise Refused(
            f"{'RemoteException' if is_wrapped else name}: {message_of(error)}"
        ) from error


def path_of(filesystems: FileSystems, text: str) -> tuple[HdfsFileSystem, str]:
    filesystem = must_be_hdfs(filesystems.of(text))
    return filesystem, absolute(filesystem, text)
