"""Adapter. Syncs the directories of one volume, and lets concurrent writers share each sync.

Consecutive blocks have the same directory, so a DataNode's writers mostly need the same sync.
"""

from __future__ import annotations

import os
import threading
from contextlib import suppress

from hdfsd.base.storage.directory_sync import sync_directory
from hdfsd.datanode.replicas.volume_health import is_read_failure


class _Directory:
    """The syncs of one directory, which are numbered and run one after the other."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.begun = self.succeeded = 0


class DirectorySyncs:
    """The directory syncs below one root. Any thread may call the methods, which raise OSError."""

    def __init__(self, root: str) -> None:
        self._directories: dict[str, _Directory] = {}
        self._durable = {os.path.normpath(root)}
        """The directories whose own names are known to be on the disk."""
        self._failure: tuple[int | None, str, str] | None = None

    def check(self) -> None:
        """Raises OSError if the disk has failed a sync. The names may be lost although listings
        show them, and a later sync would not write them again (R6)."""
        if self._failure is not None:
            raise OSError(*self._failure)

    def sync(self, directory: str) -> None:
        """Makes the names in a directory durable, and the names of the directories above it."""
        directory = os.path.normpath(directory)
        self._sync_one(directory)
        self._sync_parents(directory)

    def make(self, directory: str, top: str) -> None:
        """Makes sure that a directory exists durably. It creates only directories below `top`.

        Call this before a file is renamed into the directory. Otherwise a power failure could keep
        the rename but lose the directory, and the file with it (P11).
        """
        directory = os.path.normpath(directory)
        if not os.path.isdir(directory):
            if (parent := os.path.dirname(directory)) != os.path.normpath(top):
                self.make(parent, top)
            self._durable.discard(directory)
            with suppress(FileExistsError):
                os.mkdir(directory)
        self._sync_parents(directory)

    def _sync_parents(self, directory: str) -> None:
        new = []
        while directory not in self._durable:
            new.append(directory)
            directory = os.path.dirname(directory) or "."
            self._sync_one(directory)
        self._durable.update(new)

    def _sync_one(self, path: str) -> None:
        syncs = self._directories.get(path) or self._directories.setdefault(path, _Directory())
        needed = syncs.begun + 1  # A sync that is running may have missed the caller's change.
        with syncs.lock:
            if syncs.succeeded >= needed:
                return
            self.check()
            syncs.begun += 1
            try:
                sync_directory(path)
            except OSError as error:
                if is_read_failure(error):
                    self._failure = error.errno, f"a sync has failed: {error.strerror}", path
                raise
            syncs.succeeded = syncs.begun
