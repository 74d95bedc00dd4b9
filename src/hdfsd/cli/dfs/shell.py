"""Adapter. `hdfsd dfs`: the file system shell (Hadoop's fs.FsShell).

The shell refuses input beyond these limits:

- A glob with slashes in braces expands to at most 65,536 paths with 16 Mi characters in all.
- `-find` takes 200 nested parentheses.
- `-text` holds at most 128 MiB of one compressed chunk, block of keys or Avro map.
- Avro may have a header of 16 MiB, 10,000 levels, 1,048,576 entries in a map, and as many empty
  values in a row.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator, Mapping, Sequence
from importlib import import_module

from hdfsd.base import uris
from hdfsd.base.command_syntax import Syntax
from hdfsd.base.errors import HdfsdError, UsageError
from hdfsd.client.fs.filesystems import AnyFileSystem, FileSystems
from hdfsd.client.fs.mount_table import refuse_overloaded_schemes
from hdfsd.io.site import configuration_of
from hdfsd.tools.console.hints import print_cure
from hdfsd.tools.console.missing_configuration import is_unconfigured, report
from hdfsd.tools.console.paths_and_commands import Command
from hdfsd.tools.console.workers import Workers

PLACES: Mapping[str, str] = {
    "appendToFile": "copy.AppendToFile",
    "cat": "cat.Cat",
    "checksum": "cat.Checksum",
    "chgrp": "change.Chgrp",
    "chmod": "change.Chmod",
    "chown": "change.Chown",
    "concat": "concat.Concat",
    "copyFromLocal": "copy.Put",
    "copyToLocal": "copy.Get",
    "count": "count.Count",
    "cp": "copy.Cp",
    "createSnapshot": "snapshots.CreateSnapshot",
    "deleteSnapshot": "snapshots.DeleteSnapshot",
    "df": "ls.Df",
    "du": "ls.Du",
    "expunge": "trash.Expunge",
    "find": "find.Find",
    "get": "copy.Get",
    "getfacl": "getfacl_getfattr.Getfacl",
    "getfattr": "getfacl_getfattr.Getfattr",
    "getmerge": "getmerge.Getmerge",
    "head": "cat.Head",
    "ls": "ls.Ls",
    "mkdir": "change.Mkdir",
    "moveFromLocal": "move_local.MoveFromLocal",
    "moveToLocal": "move_local.MoveToLocal",
    "mv": "change.Mv",
    "put": "copy.Put",
    "renameSnapshot": "snapshots.RenameSnapshot",
    "rm": "change.Rm",
    "rmdir": "change.Rmdir",
    "setfacl": "setfacl_setfattr.Setfacl",
    "setfattr": "setfacl_setfattr.Setfattr",
    "setrep": "change.Setrep",
    "stat": "ls.Stat",
    "tail": "cat.Tail",
    "test": "ls.Test",
    "text": "cat.Text",
    "touch": "touch.Touch",
    "touchz": "change.Touchz",
    "truncate": "truncate.Truncate",
}
"""The module and class of each command."""
DEPRECATED: Mapping[str, tuple[str, str]] = {
    "dus": ("du", "-s"),
    "lsr": ("ls", "-R"),
    "rmr": ("rm", "-r"),
}
"""The command names of Hadoop 1, each with the command and option that it stands for."""


class Commands(Mapping[str, type[Command]]):
    """The command classes by name. It imports a module only when needed, so that commands start
    quickly."""

    def __getitem__(self, name: str) -> type[Command]:
        module, _, kind = PLACES[name].partition(".")
        found: type[Command] = getattr(import_module(f"hdfsd.cli.dfs.{module}"), kind)
        return found

    def __iter__(self) -> Iterator[str]:
        return iter(PLACES)

    def __len__(self) -> int:
        return len(PLACES)


class _UnconfiguredFileSystems(FileSystems):
    """The file systems of a command without configuration. The first path without a scheme causes
    a notice, because its user probably expects HDFS."""

    _has_reported = False

    def of(self, text: str) -> AnyFileSystem:
        if not self._has_reported and not uris.parse(text).scheme:
            self._has_reported = True
            report("paths without a scheme are on the local disk")
        return super().of(text)


COMMANDS = Commands()
USAGE_PREFIX = "Usage: hadoop fs [generic options]"
"""The start of each usage line. It is Hadoop's text, because scripts and tests search for it."""


def main(arguments: Sequence[str], *, with_notice: bool = False) -> int:
    """Returns 0, 1 if a path failed, or 255 if the command line is wrong. `with_notice` reports a
    use of the local disk that results from a missing configuration."""
    conf, words = configuration_of(arguments)
    if not words:
        print(usage(), file=sys.stderr)
        return 255
    word = words.pop(0)
    if word == "-help":
        return _print_help(words)
    if word == "-usage":
        return _print_usages(words)
    name, added = DEPRECATED.get(word[1:], (word[1:], ""))
    kind = COMMANDS.get(name) if word.startswith("-") else None
    if kind is None:
        return _unknown(word)
    if added:
        # Hadoop's message writes `-rm` with a hyphen, but `du` and `ls` without.
        new = f"-{name}" if name == "rm" else name
        print(f"{word[1:]}: DEPRECATED: Please use '{new} {added}' instead.", file=sys.stderr)
        words.insert(0, added)
    reports = with_notice and is_unconfigured(arguments)
    workers = Workers(conf, _UnconfiguredFileSystems if reports else FileSystems)
    try:
        refuse_overloaded_schemes(conf)
        return kind(word[1:], workers).run(words)
    except UsageError as error:
        print(f"{word}: {error}\n{USAGE_PREFIX} {word} {kind.USAGE}", file=sys.stderr)
        print_cure(f"{word}: {error}")
        return 255
    except HdfsdError as error:
        print(f"{word[1:]}: {error}", file=sys.stderr)
        return 1
    finally:
        workers.close()


def _unknown(word: str) -> int:
    from hdfsd.tools.console.cures import closest

    print(f"{word}: Unknown command", file=sys.stderr)
    if word in COMMANDS:
        print(f"Did you mean -{word}?  This command begins with a dash.", file=sys.stderr)
    print(usage(), file=sys.stderr)
    if name := closest(word, [*COMMANDS, "help"]):
        print(f"Did you mean `hdfsd dfs -{name}`?", file=sys.stderr)
    return 255


def _print_help(names: Sequence[str]) -> int:
    from hdfsd.cli.dfs.help import HELP

    if not names:
        print(usage())
    for name in names or COMMANDS:
        if name not in COMMANDS:
            unknown = f"-help: `{name}': Unknown command\n{USAGE_PREFIX} -help [cmd ...]"
            print(unknown, file=sys.stderr)
            return 255
        explained = HELP[name].replace("\n", "\n  ")
        print(f"-{name} {COMMANDS[name].USAGE} :\n  {explained}\n")
    return 0


def _print_usages(names: Sequence[str]) -> int:
    if not names:
        print(usage())
        return 0
    for name in names:
        if name in DEPRECATED:
            print(f"{USAGE_PREFIX} -{name}")
            continue
        if name not in COMMANDS:
            unknown = f"-usage: `{name}': Unknown command\n{USAGE_PREFIX} -usage [cmd ...]"
            print(unknown, file=sys.stderr)
            return 255
        print(f"{USAGE_PREFIX} -{name} {COMMANDS[name].USAGE}")
    return 0


def syntax() -> Syntax:
    """Returns the syntax of all commands, for which it imports their modules."""
    return Syntax(commands={f"-{name}": kind.SYNTAX for name, kind in COMMANDS.items()})


def usage() -> str:
    """Lists all commands with their options."""
    return "\n".join(
        [USAGE_PREFIX, *(f"\t[-{name} {kind.USAGE}]" for name, kind in COMMANDS.items())]
    )
