"""Adapter. `-concat`: moves the blocks of several files to the end of another (fs.shell.Concat)."""

from __future__ import annotations

from collections.abc import Sequence

from hdfsd.base.command_syntax import (
    Argument,
    Source,
    Syntax,
)
from hdfsd.base.errors import HdfsdError, UsageError
from hdfsd.tools.console.paths_and_commands import Command, Item

SOURCES_MIN = 2


class Concat(Command):
    SYNTAX = Syntax(
        Argument("<target path>", Source.PATHS),
        Argument("<src path>", Source.PATHS),
        Argument("<src path>", Source.PATHS, repeated=True),
    )

    def options(self, words: Sequence[str]) -> list[str]:
        return list(words)

    def process_arguments(self, items: Sequence[Item]) -> None:
        if not items:
            raise HdfsdError(f"Target path not specified. {self.USAGE}")
        if len(items) <= SOURCES_MIN:
            raise HdfsdError(f"The number of source paths is less than {SOURCES_MIN}. {self.USAGE}")
        target, *sources = items
        if not _is_file(target):
            raise HdfsdError(f"Target path {target.uri} does not exist or is not file.")
        for source in sources:
            if not _is_file(source):
                raise HdfsdError(f"{source.uri} does not exist or is not file.")
        filesystem = target.filesystem
        for source in sources:
            if source.filesystem is not filesystem:
                raise UsageError(f"Wrong FS: {source.uri}, expected: {filesystem.uri}")
        filesystem.concat(target.path, [source.path for source in sources])


def _is_file(item: Item) -> bool:
    return item.exists and not item.is_directory
