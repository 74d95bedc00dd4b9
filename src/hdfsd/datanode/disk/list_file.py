"""Adapter. The file with a volume's saved list of replicas, which must never be outdated.

The file appears only after everything that it lists is durable, and a start deletes it durably
before it changes anything. It lies in `tmp`, which Hadoop and all earlier releases empty at their
start. It is also bound to the inode of `finalized`, which a copy or a rollback does not keep.
"""

from __future__ import annotations

import logging
import os
import time
from collections.abc import Callable, Iterable

from hdfsd.base.storage.directory_sync import sync_directory
from hdfsd.datanode.disk.writeback import sync_file_system
from hdfsd.datanode.replicas import layout
from hdfsd.datanode.replicas.saved_list import SavedList

log = logging.getLogger(__name__)


def are_unchanged(directories: Iterable[str], saved: SavedList) -> bool:
    """Returns whether no directory has gained or lost a file since the list was saved.

    This reads each directory's inode. Without it, a replica that was removed during the stop would
    be reported, and could justify the deletion of the last real one (P5).
    """
    try:
        return all(os.stat(one).st_ctime_ns // 1_000_000 <= saved.saved_ms for one in directories)
    except OSError:
        return False


class ListFile:
    """The saved list of the block pool in the directory `pool`. Methods raise OSError."""

    def __init__(self, pool: str, storage_id: str) -> None:
        self._path = os.path.join(pool, layout.TMP, layout.SAVED_LIST)
        self._finalized = os.path.join(pool, layout.CURRENT, layout.FINALIZED)
        self._storage_id = storage_id

    def save(self, replicas: SavedList, is_locked: Callable[[], bool]) -> None:
        """Saves the list, unless the DataNode has stopped waiting and unlocked the volume."""
        with open(draft := f"{self._path}.tmp", "wb") as file:
            file.write(replicas.encode(self._place(), time.time_ns() // 1_000_000))
        sync_file_system(draft)
        if is_locked():
            os.rename(draft, self._path)

    def take(self, expiry_ms: int) -> SavedList | None:
        """Deletes the file, and returns its list if that is valid and younger than `expiry_ms`."""
        directory, found = os.path.dirname(self._path), None
        try:
            if layout.SAVED_LIST not in os.listdir(directory):
                return None
        except FileNotFoundError:
            return None
        end_ms = time.time_ns() // 1_000_000 + 1
        times_ms = range(end_ms - expiry_ms, end_ms)
        try:
            with open(self._path, "rb") as file:
                found = SavedList.decode(file.read(), self._place(), self._storage_id, times_ms)
        except (OSError, ValueError) as error:
            log.info("%s is not used: %s", self._path, error)
        os.unlink(self._path)
        sync_directory(directory)
        return found

    def _place(self) -> bytes:
        found = os.stat(self._finalized)
        return f"{self._storage_id} {found.st_ino} {found.st_ctime_ns}".encode()
