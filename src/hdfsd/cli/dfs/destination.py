"""Adapter. The base of shell commands with a destination: mv, cp, put, get and appendToFile."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from shlex import quote

from hdfsd.base import uris
from hdfsd.base.errors import HdfsdError
from hdfsd.client.fs.filesystem_types import status_or_none
from hdfsd.tools.console.paths_and_commands import (
    Command,
    Item,
    PathError,
    expand,
    item_at,
    local_item,
    not_found,
    resolved,
)


class CommandWithDestination(Command):
    """A command that finds a target for each source (fs.shell.CommandWithDestination)."""

    destination: Item
    overwrite = False

    def take_remote_destination(self, arguments: list[str]) -> None:
        """Takes the last argument as the destination; a single argument is the source, and the
        destination is the home directory."""
        if len(arguments) < 2:
            self.destination = item_at(self.filesystems, ".")
            return
        text = arguments.pop()
        items = expand(self.filesystems, text)
        if not items:
            raise not_found(text)
        if len(items) > 1:
            raise PathError(text, "Too many matches")
        self.destination = items[0]

    def take_local_destination(self, arguments: list[str]) -> None:
        """Takes the last argument as a local destination; the default is the current directory."""
        text = "." if len(arguments) < 2 else arguments.pop()
        self.destination = local_item(self.filesystems, text, is_target=True)

    def process_arguments(self, items: Sequence[Item]) -> None:
        destination = self.destination
        if len(items) > 1:
            if not destination.exists:
                raise self._missing_destination()
            if not destination.is_directory:
                raise PathError(destination.text, "Is not a directory")
        elif destination.exists:
            if not destination.is_directory and not self.overwrite:
                raise PathError(destination.text, "File exists")
        elif not destination.parent_exists():
            raise self._missing_destination(destination.uri)
        super().process_arguments(items)

    def _missing_destination(self, qualified: str | None = None) -> PathError:
        """Returns the error, with a note if a relative path fails for lack of a home directory."""
        text, filesystem = self.destination.text, self.destination.filesystem
        error = not_found(text, qualified)
        is_relative = not text.startswith("/") and not uris.parse(text).scheme
        if is_relative and status_or_none(filesystem, filesystem.home) is None:
            error.add_note(
                "hdfsd: your home directory does not exist. Create it with"
                f" `hdfsd dfs -mkdir -p {quote(filesystem.home)}`, or ask the superuser for it."
            )
        return error

    def refuse_own_descendant(self, item: Item) -> None:
        if not item.is_directory or item.parent is not None:
            return
        target = self.place_of(item)
        for (old_filesystem, old), (new_filesystem, new) in (
            ((item.filesystem, item.path), (target.filesystem, target.path)),
            (resolved(item.filesystem, item.path), resolved(target.filesystem, target.path)),
        ):
            if old_filesystem is new_filesystem and new == old:
                raise HdfsdError(f"`{item.text}' to `{target.uri}': are identical")
            if old_filesystem is new_filesystem and new.startswith(f"{old.rstrip('/')}/"):
                raise HdfsdError(f"`{item.text}' to `{target.text}': is a subdirectory of itself")

    def destination_of(self, source: Item) -> Item:
        return self.destination

    def place_of(self, source: Item) -> Item:
        """Returns the target of a source: a child of the destination if that is a directory or
        should be one. The status of a child is not read."""
        destination = self.destination_of(source).on(self.filesystems)
        if source.parent or destination.is_directory or destination.text.endswith("/"):
            if not destination.exists:
                raise not_found(destination.text)
            if not destination.is_directory:
                raise PathError(destination.text, "Is not a directory")
            name = source.path.rstrip("/").rpartition("/")[2]
            return destination.entry(name) if name else self._inside(destination)
        return destination

    @staticmethod
    def _inside(destination: Item) -> Item:
        """Returns the target of the root directory, which has no name: `/d/`."""
        return replace(destination, text=f"{destination.text.rstrip('/')}/")

    def target_of(self, source: Item) -> Item:
        """Returns the target of a source, with its status."""
        target = self.place_of(source)
        if target.text != self.destination.text:
            target.refresh()
        return target
