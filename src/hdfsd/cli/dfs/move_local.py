"""Adapter. `-moveFromLocal`, and `-moveToLocal`, which Hadoop has never built
(fs.shell.MoveCommands)."""

from __future__ import annotations

from collections.abc import Sequence

from hdfsd.base.command_syntax import (
    Argument,
    Option,
    Source,
    Syntax,
)
from hdfsd.base.errors import HdfsdError, UsageError
from hdfsd.cli.dfs.copy import LOCAL_SOURCES, PUT_FLAGS, QUEUE_SIZE, THREAD_COUNT, Put
from hdfsd.cli.dfs.copy_base import Target
from hdfsd.tools.console.paths_and_commands import (
    DESTINATION,
    LOCAL_DESTINATION,
    Command,
    Item,
    PathError,
)


class MoveFromLocal(Put):
    SYNTAX = Syntax(
        *PUT_FLAGS,
        Option(QUEUE_SIZE.name, *QUEUE_SIZE.values, hidden=True),
        LOCAL_SOURCES,
        DESTINATION,
        least=1,
    )
    deletes_sources = True

    def options(self, words: Sequence[str]) -> list[str]:
        if THREAD_COUNT.name in words:
            raise UsageError(f"Illegal option {THREAD_COUNT.name}")
        return super().options(words)

    def copy_directory(self, source: Item, target: Item) -> Target:
        if target.is_directory:  # Unlike copies, moves do not merge directories.
            raise PathError(target.text, "File exists")
        return super().copy_directory(source, target)

    def copy(self, source: Item, target: Item) -> None:
        super().copy(source, target)
        source.filesystem.delete(source.path, False)

    def process_after(self, directory: Item) -> None:
        super().process_after(directory)
        if any(directory.children()):
            raise HdfsdError(f"Directory {directory.path} is not empty")
        directory.filesystem.delete(directory.path, False)


class MoveToLocal(Command):
    SYNTAX = Syntax(Argument("<src>", Source.PATHS), LOCAL_DESTINATION)

    def options(self, words: Sequence[str]) -> list[str]:
        raise HdfsdError("Option '-moveToLocal' is not implemented yet.")
