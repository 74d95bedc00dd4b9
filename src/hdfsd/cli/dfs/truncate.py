"""Adapter. `-truncate`: cuts off the end of files (fs.shell.Truncate)."""

from __future__ import annotations

import time
from collections.abc import Sequence

from hdfsd.base.command_syntax import (
    PATHS,
    Argument,
    Syntax,
)
from hdfsd.base.errors import UsageError
from hdfsd.client.fs.filesystems import HdfsFileSystem
from hdfsd.tools.console.paths_and_commands import Command, Item, PathError
from hdfsd.tools.console.valued_options import integer

POLL_S = 1


def _is_open(item: Item) -> bool:
    """Returns whether HDFS has yet to close a file. A file whose last block is copied for a
    snapshot has its new length before that. WebHDFS has no such query."""
    filesystem, path = item.stored("isFileClosed")
    return isinstance(filesystem, HdfsFileSystem) and not filesystem.is_closed(path)


class Truncate(Command):
    SYNTAX = Syntax("-w", Argument("<length>"), PATHS)

    def options(self, words: Sequence[str]) -> list[str]:
        chosen = self.parse(words)
        self.waits = "w" in chosen
        self.unfinished: list[Item] = []
        length, *paths = chosen.arguments
        try:
            self.length = integer(length, bits=64)
        except UsageError:
            self.warn("Illegal length, a non-negative integer expected")
            raise
        if self.length < 0:
            raise UsageError("length must be >= 0")
        return paths

    def process_arguments(self, items: Sequence[Item]) -> None:
        super().process_arguments(items)
        for item in self.unfinished:
            self._wait_for(item)

    def process(self, item: Item) -> None:
        if item.is_directory:
            raise PathError(item.text, "Is a directory")
        length = item.need().length
        if self.length > length:
            raise UsageError(
                f"Cannot truncate to a larger file size. Current size: {length},"
                f" truncate size: {self.length}."
            )
        if item.filesystem.truncate(item.path, self.length):
            print(f"Truncated {item.text} to length: {self.length}")
        elif self.waits:
            self.unfinished.append(item)
        else:
            print(
                f"Truncating {item.text} to length: {self.length}. Wait for block recovery to"
                " complete before further updating this file."
            )

    def _wait_for(self, item: Item) -> None:
        print(f"Waiting for {item.text} ...", flush=True)
        item.refresh()
        while item.need().length != self.length or _is_open(item):
            time.sleep(POLL_S)
            item.refresh()
        print(f"Truncated {item.text} to length: {self.length}", flush=True)
