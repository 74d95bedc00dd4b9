"""Adapter. The base of cp, put and get: copies files and whole trees.

Small files are copied by several threads, unless `-t` says how many to use.
"""

from __future__ import annotations

import math
import posixpath
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from hdfsd.base.errors import HdfsdError
from hdfsd.cli.dfs.destination import CommandWithDestination
from hdfsd.cli.dfs.file_copy import (
    PLAIN_ATTRIBUTES,
    Attribute,
    CopyOptions,
    keep_attributes,
    make_directory,
    prepare_directory,
    refuse_one_raw,
    write_file,
)
from hdfsd.client.file_reader import Span
from hdfsd.client.fs.filesystems import FileSystems
from hdfsd.client.replacement import COPYING_SUFFIX
from hdfsd.tools.console.interruptions import cleaning_up_at_signals
from hdfsd.tools.console.paths_and_commands import Item, Options, PathError, resolved
from hdfsd.tools.console.valued_options import integer

LARGE_BYTES = 4 << 20
"""The size above which files are copied one at a time, as by Hadoop's shell, unless `-t` is
given."""


class Target(NamedTuple):
    """The copy of a directory."""

    item: Item
    is_new: bool
    """Whether this command created the directory, which therefore has no older entries."""


class CopyCommand(CommandWithDestination):
    """A command that copies. Subclasses call `take_copy_options`."""

    IS_SILENT = True
    copying: CopyOptions
    deletes_sources = False
    large_bytes: float = LARGE_BYTES

    def take_copy_options(self, chosen: Options, kept: frozenset[Attribute] = frozenset()) -> None:
        self.take_thread_options(chosen)
        self.overwrite, self.recursive = "f" in chosen, True
        self.copying = CopyOptions(
            overwrite=self.overwrite,
            direct="d" in chosen,
            lazy_persist="l" in chosen,
            verify="ignoreCrc" not in chosen,
            with_checksums="crc" in chosen,
            kept=PLAIN_ATTRIBUTES if "p" in chosen else kept,
        )

    def take_thread_options(self, chosen: Options) -> None:
        """Applies `-t` and `-q`. Fewer than one thread means one, and a queue size below one is
        ignored."""
        if (count := chosen.values.get("t")) is not None:
            self.workers.count, self.large_bytes = max(1, integer(count)), math.inf
        if (size := chosen.values.get("q")) is not None and integer(size) > 0:
            self.ahead_max = integer(size)
        self.ahead_max += self.workers.count

    def run(self, words: Sequence[str]) -> int:
        with cleaning_up_at_signals():
            try:
                return super().run(words)
            finally:
                # Running copies stop at their next chunk, and remove what they have written.
                self.workers.stop(wait=True)
                self.progress.clear()

    def touched_paths(self, item: Item) -> list[str]:
        target = self.destination
        if target.is_directory:
            target = target.entry(posixpath.basename(item.path))
        path = resolved(target.filesystem, target.path)[1]
        return [*super().touched_paths(item), path.replace(COPYING_SUFFIX, "")]

    def overlaps(self, item: Item) -> bool:
        # One file's name may be the temporary name of an earlier one.
        is_small = item.is_directory or item.need().length <= self.large_bytes
        return is_small and not item.path.endswith(COPYING_SUFFIX)

    def destination_of(self, source: Item) -> Item:
        return self.answer(source.parent).item if source.parent else self.destination

    def request(self, item: Item) -> Target | None:
        self.refuse_own_descendant(item)
        if item.need().is_link:
            raise PathError(item.text, "Operation not supported")
        is_new = item.parent is not None and self.answer(item.parent).is_new
        target = self.place_of(item) if is_new else self.target_of(item)
        if item.is_directory:
            return self.copy_directory(item, target)
        self.copy(item, target)
        return None

    def copy(self, source: Item, target: Item) -> None:
        refuse_one_raw(source, target)
        # As in Hadoop, a file may be rewritten under its own URI.
        if self.overwrite and (self.deletes_sources or source.uri != target.uri):
            _refuse_same_file(self.filesystems, source, target)
        span = Span(verify=self.copying.verify)
        self.write(source.filesystem.read(source.path, span), target, source)
        keep_attributes(source, target, self.copying.kept)

    def write(self, chunks: Iterator[bytes], target: Item, source: Item | None = None) -> None:
        """Writes a file and shows the progress."""
        chunks = self.workers.stoppable(self.progress.counted(chunks))
        write_file(chunks, target, self.copying, source)

    def copy_directory(self, source: Item, target: Item) -> Target:
        refuse_one_raw(source, target)
        if target.exists and not target.is_directory:
            raise PathError(target.text, "Is not a directory")
        is_new = not target.exists
        make_directory(source, target, self.copying.kept)
        prepare_directory(source, target)
        return Target(target, is_new)

    def process_after(self, directory: Item) -> None:
        target = self.answer(directory).item.on(self.filesystems)
        keep_attributes(directory, target, self.copying.kept)


def _refuse_same_file(filesystems: FileSystems, source: Item, target: Item) -> None:
    old, new = source.need(), target.status
    if new and (old.file_id, old.modified_ms) == (new.file_id, new.modified_ms):
        # These imports would slow down all other copies.
        from hdfsd.tools.copying.aliases import overlap_of
        from hdfsd.tools.copying.places import Clients

        clients = Clients(filesystems.conf)
        clients.filesystems = filesystems
        if overlap_of(clients.place(source.uri), clients.place(target.uri)).holds_target:
            raise HdfsdError(f"`{source.text}' to `{target.uri}': are identical")
