"""Adapter. Shell commands on snapshots: create, delete, rename (fs.shell.SnapshotCommands)."""

from __future__ import annotations

from collections.abc import Sequence

from hdfsd.base.command_syntax import (
    SNAPSHOT_DIRECTORY,
    Argument,
    Syntax,
)
from hdfsd.base.errors import HdfsdError, UsageError
from hdfsd.client.fs.filesystems import HdfsFileSystem
from hdfsd.client.fs.snapshots import Snapshots
from hdfsd.client.fs.webhdfs.filesystem import WebHdfsFileSystem, WebHdfsSnapshots
from hdfsd.tools.console.paths_and_commands import Command, Item, PathError

AnySnapshots = Snapshots | WebHdfsSnapshots
WRONG_COUNT = "Incorrect number of arguments."


class SnapshotCommand(Command):
    """A command that takes one directory and names of snapshots, but no options."""

    def process(self, item: Item) -> None:
        if not item.is_directory:
            raise PathError(item.text, "Is not a directory")

    def process_arguments(self, items: Sequence[Item]) -> None:
        super().process_arguments(items)
        if self.error_count == 0:
            # If a pattern matches several directories, the first one is used.
            filesystem, path = items[0].stored(self.name)
            if not isinstance(filesystem, HdfsFileSystem | WebHdfsFileSystem):
                raise HdfsdError(f"{items[0].uri}: files of this machine have no snapshots")
            self.change(items[0], filesystem.snapshots, path)

    def change(self, item: Item, snapshots: AnySnapshots, path: str) -> None:
        """Performs the command on one directory. `path` is its path in the file system of
        `snapshots`."""
        raise NotImplementedError


class CreateSnapshot(SnapshotCommand):
    SYNTAX = Syntax(SNAPSHOT_DIRECTORY, Argument("<snapshotName>", optional=True))

    def options(self, words: Sequence[str]) -> list[str]:
        if not words:
            raise UsageError("<snapshotDir> is missing.")
        if len(words) > self.SYNTAX.most:
            raise UsageError("Too many arguments.")
        self.snapshot = words[1] if len(words) == 2 else None
        return [words[0]]

    def change(self, item: Item, snapshots: AnySnapshots, path: str) -> None:
        print(f"Created snapshot {snapshots.create(path, self.snapshot)}")


class DeleteSnapshot(SnapshotCommand):
    SYNTAX = Syntax(SNAPSHOT_DIRECTORY, Argument("<snapshotName>"))

    def options(self, words: Sequence[str]) -> list[str]:
        if len(words) not in self.SYNTAX.word_counts:
            raise UsageError(WRONG_COUNT)
        directory, self.snapshot = words
        return [directory]

    def change(self, item: Item, snapshots: AnySnapshots, path: str) -> None:
        snapshots.delete(path, self.snapshot)
        print(f"Deleted snapshot {self.snapshot} under {item.uri}")


class RenameSnapshot(SnapshotCommand):
    SYNTAX = Syntax(SNAPSHOT_DIRECTORY, Argument("<oldName>"), Argument("<newName>"))

    def options(self, words: Sequence[str]) -> list[str]:
        if len(words) not in self.SYNTAX.word_counts:
            raise UsageError(WRONG_COUNT)
        directory, self.old, self.new = words
        return [directory]

    def change(self, item: Item, snapshots: AnySnapshots, path: str) -> None:
        snapshots.rename(path, self.old, self.new)
        print(f"Renamed snapshot {self.old} to {self.new} under {item.uri}")
