"""Adapter. Replicas deleted during a rolling upgrade, kept on their volume until it is finalized.

A rollback of the NameNode restores deleted files, so their blocks must still exist. The trash is
next to `current` of the block pool and has the same directories, which give a restore the place of
each file. Source: Hadoop's BlockPoolSliceStorage (getTrashDirectory, restoreBlockFilesFromTrash,
clearTrash, setRollingUpgradeMarkers, clearRollingUpgradeMarkers).
"""

from __future__ import annotations

import contextlib
import logging
import os
import shutil
import threading
from collections.abc import Iterator, Sequence

from hdfsd.base.ids import BlockId
from hdfsd.datanode.disk.shared_syncs import DirectorySyncs
from hdfsd.datanode.replicas import layout

log = logging.getLogger(__name__)


class Trash:
    """The trash of one block pool on one volume. All methods may be called from any thread."""

    def __init__(self, pool: str, syncs: DirectorySyncs | None = None) -> None:
        """Measures the trash of the block pool in the directory `pool`. Raises OSError."""
        self._pool = pool
        self._syncs = syncs or DirectorySyncs(pool)
        self._root = os.path.join(pool, layout.TRASH)
        self._marker = os.path.join(pool, layout.ROLLING_UPGRADE_MARKER)
        self._previous = os.path.join(pool, layout.PREVIOUS)
        self._lock = threading.Lock()
        self.collects: bool | None = None
        """Whether a rolling upgrade is in progress; None until the active
        NameNode has reported it."""
        self._used_bytes = sum(os.path.getsize(path) for path in _files_below(self._root))

    @property
    def used_bytes(self) -> int:
        """Returns the size of the trash. It counts as used by HDFS, as in Hadoop, which measures
        the whole block pool."""
        return self._used_bytes

    def begin(self) -> None:
        """Starts to collect replicas for a rolling upgrade. Raises OSError if
        it can't be marked on disk."""
        self.collects = True
        if not os.path.exists(self._marker):
            with open(self._marker, "xb"):
                log.info("Created %s", self._marker)

    def collect(self, paths: Sequence[str]) -> bool:
        """Moves the files of a replica to the trash; returns False if they
        should be deleted instead.

        One of them may be missing. Nothing is kept if there is a `previous` directory, which has
        links to all blocks of its time. Raises OSError.
        """
        current = os.path.join(self._pool, layout.CURRENT, "")
        with self._lock:
            if not self.collects or os.path.exists(self._previous):
                return False
            if not all(path.startswith(current) for path in paths):
                return False
            for path in paths:
                target = os.path.join(self._root, path.removeprefix(current))
                self._syncs.make(os.path.dirname(target), self._pool)
                with contextlib.suppress(FileNotFoundError):  # A corrupt replica may lack a file.
                    size = os.path.getsize(path)
                    os.rename(path, target)
                    self._used_bytes += size
        return True

    @property
    def has_previous(self) -> bool:
        """Returns whether the layout changed too. If so, only a start with -rollback restores the
        blocks of that time."""
        return os.path.exists(self._previous)

    def blocks(self) -> list[BlockId]:
        """Returns the blocks whose replicas are in the trash."""
        names = map(os.path.basename, _files_below(self._root))
        return [block_id for name in names if (block_id := layout.parse_block_name(name))]

    def restore(self) -> int:
        """Moves every file back and returns their number. Raises OSError."""
        restored = 0
        for path in list(_files_below(self._root)):
            below = os.path.relpath(path, self._root)
            target = os.path.join(self._pool, layout.CURRENT, below)
            if os.path.exists(target) and os.path.getsize(target) >= os.path.getsize(path):
                log.info("Not overwriting %s with smaller file from trash directory", target)
                continue
            self._syncs.make(os.path.dirname(target), self._pool)
            os.rename(path, target)
            restored += 1
        for directory, _, _ in os.walk(self._root):
            self._syncs.sync(directory)  # No file may return to a directory that is deleted.
        if os.path.exists(self._root):
            shutil.rmtree(self._root)
        self._used_bytes = 0
        log.info("Restored %d block files from trash.", restored)
        return restored

    def finalize(self) -> None:
        """Ends the collection when the rolling upgrade is finalized; `clear` deletes the files."""
        self.collects = False

    def clear(self) -> None:
        """Deletes everything; ends early when another rolling upgrade begins. Raises OSError."""
        if os.path.exists(self._marker):
            # Without the marker, `previous` belongs to a standard upgrade that may be pending.
            if os.path.exists(self._previous):
                os.rename(self._previous, self._finalized())
            os.unlink(self._marker)
        shutil.rmtree(self._finalized(), ignore_errors=True)
        for path in list(_files_below(self._root)):
            with self._lock:
                if self.collects:
                    return
                self._used_bytes -= os.path.getsize(path)
                os.unlink(path)
        with self._lock:
            if not self.collects and os.path.exists(self._root):
                shutil.rmtree(self._root)
                self._used_bytes = 0
                log.info("Cleared trash for storage directory %s", self._root)

    def _finalized(self) -> str:
        return os.path.join(self._pool, layout.FINALIZED_TMP)


def _files_below(directory: str) -> Iterator[str]:
    for parent, _, names in os.walk(directory):
        yield from (os.path.join(parent, name) for name in names)
