"""Adapter. Shell commands that copy: cp, put, get and appendToFile (fs.shell.CopyCommands)."""

from __future__ import annotations

import itertools
import sys
from collections.abc import Iterator, Sequence

from hdfsd.base.command_parser import before_end
from hdfsd.base.command_syntax import (
    Argument,
    Option,
    Source,
    Syntax,
)
from hdfsd.base.errors import HdfsdError, UsageError
from hdfsd.cli.dfs.copy_base import CopyCommand
from hdfsd.cli.dfs.destination import CommandWithDestination
from hdfsd.cli.dfs.file_copy import PLAIN_ATTRIBUTES, Attribute
from hdfsd.client.fs.filesystems import FileSystems, chunks_of
from hdfsd.tools.console.paths_and_commands import (
    DESTINATION,
    LOCAL_DESTINATION,
    SOURCES,
    Item,
    local_item,
)

THREAD_COUNT = Option("-t", Argument("<thread count>"))
QUEUE_SIZE = Option("-q", Argument("<thread pool queue size>"))
PRESERVE = Option("-p", spelling="-p | -p[topax]")
PUT_FLAGS = ("-f", "-p", "-l", "-d")
LOCAL_SOURCES = Argument("<localsrc>", Source.LOCAL_FILES, repeated=True)


class Cp(CopyCommand):
    SYNTAX = Syntax("-f", PRESERVE, "-d", THREAD_COUNT, QUEUE_SIZE, SOURCES, DESTINATION)

    def options(self, words: Sequence[str]) -> list[str]:
        rest, kept = _take_attributes(words)
        chosen = self.parse(rest, without=PRESERVE)
        self.take_copy_options(chosen, kept)
        self.take_remote_destination(chosen.arguments)
        return chosen.arguments


def _take_attributes(words: Sequence[str]) -> tuple[list[str], frozenset[Attribute]]:
    """Takes out the first `-p` or `-ptopax`, which may stand anywhere before `--`."""
    rest = list(words)
    places = (at for at, word in enumerate(before_end(rest)) if word.startswith(PRESERVE.name))
    at = next(places, None)
    if at is None:
        return rest, frozenset()
    letters = rest.pop(at)[2:].lower()
    if not letters:
        return rest, PLAIN_ATTRIBUTES
    known = {attribute.value: attribute for attribute in Attribute}
    for letter in letters:
        if letter not in known:
            raise UsageError(f"No attribute for {letter}")
    return rest, frozenset(known[letter] for letter in letters)


class Put(CopyCommand):
    SYNTAX = Syntax(*PUT_FLAGS, THREAD_COUNT, QUEUE_SIZE, LOCAL_SOURCES, DESTINATION, least=1)

    def options(self, words: Sequence[str]) -> list[str]:
        chosen = self.parse(words)
        self.take_copy_options(chosen)
        self.take_remote_destination(chosen.arguments)
        return chosen.arguments

    def expand_argument(self, argument: str) -> list[Item]:
        return [_local_source(self.filesystems, argument)]

    def process_arguments(self, items: Sequence[Item]) -> None:
        if len(items) == 1 and items[0].text == "-":
            self.write(chunks_of(sys.stdin.buffer), self.target_of(items[0]))
            return
        super().process_arguments(items)


class Get(CopyCommand):
    SYNTAX = Syntax(
        "-f",
        "-p",
        "-crc",
        "-ignoreCrc",
        THREAD_COUNT,
        QUEUE_SIZE,
        SOURCES,
        LOCAL_DESTINATION,
        least=1,
    )

    def options(self, words: Sequence[str]) -> list[str]:
        chosen = self.parse(words)
        self.take_copy_options(chosen)
        self.take_local_destination(chosen.arguments)
        return chosen.arguments


class AppendToFile(CommandWithDestination):
    SYNTAX = Syntax("-n", LOCAL_SOURCES, DESTINATION)

    def options(self, words: Sequence[str]) -> list[str]:
        if len(words) < self.SYNTAX.least:
            raise HdfsdError("missing destination argument")
        chosen = self.parse(words)
        self.new_block = "n" in chosen
        self.take_remote_destination(chosen.arguments)
        return chosen.arguments

    def expand_argument(self, argument: str) -> list[Item]:
        return [_local_source(self.filesystems, argument)]

    def process_arguments(self, items: Sequence[Item]) -> None:
        destination = self.destination
        if not destination.exists:
            destination.filesystem.write(destination.path, iter(()), False)
        if len(items) > 1 and any(item.text == "-" for item in items):
            raise HdfsdError("stdin (-) must be the sole input argument when present")
        chunks = itertools.chain.from_iterable(map(_local_bytes, items))
        destination.filesystem.append(destination.path, chunks, self.new_block)


def _local_source(filesystems: FileSystems, argument: str) -> Item:
    """Returns the item for a local source, or for standard input (`-`). It expands no glob
    patterns."""
    if argument == "-":
        return Item(filesystems.local(), "-", "/-", None)
    return local_item(filesystems, argument)


def _local_bytes(item: Item) -> Iterator[bytes]:
    return chunks_of(sys.stdin.buffer) if item.text == "-" else item.filesystem.read(item.path)
