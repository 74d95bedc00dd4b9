"""Adapter. The files of a replica whose volume notes slow calls (R8) and failed syncs (R6).

After a failed sync, Linux may treat the unwritten pages as clean. Reads still show them, and the
next sync succeeds without writing them. Only a new write of those pages makes them durable.

A failed sync ends the write of its replica, which counts as durable again only after it has been
verified and rewritten. If the disk fails the sync of a directory, the volume fails.
"""

from __future__ import annotations

import errno
import os
import time
from collections.abc import Sequence

from hdfsd.base.ids import BlockId
from hdfsd.datanode.disk.replica_files import ReplicaFiles
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.protocol.wire.checksum import BytesLike
from hdfsd.protocol.wire.replica_state import ReplicaState

FilesKey = tuple[BlockId, bool]
REWRITE_BYTES = 1 << 20


def key_of(replica: Replica) -> FilesKey:
    """Returns a key that survives renames. A copy may arrive beside a replica of the same block."""
    return replica.block_id, replica.base_state is ReplicaState.TEMPORARY


class WatchedFiles(ReplicaFiles):
    """Open files that take over the descriptors of `files`."""

    __slots__ = ("_failed", "_key", "_running")

    def __init__(
        self,
        files: ReplicaFiles,
        key: FilesKey,
        running: dict[object, float],
        failed: set[FilesKey],
    ) -> None:
        """`running` has the volume's calls, and `failed` its replicas with a failed sync."""
        super().__init__(
            files.data, files.meta, files.checksum, files.path, is_native=files.is_native
        )
        self._key, self._running, self._failed = key, running, failed

    def read(self, offset: int, count: int) -> bytes:
        self._running[id(self)] = time.monotonic()
        try:
            return super().read(offset, count)
        finally:
            self._running.pop(id(self), None)

    def write(self, offset: int, parts: Sequence[BytesLike], crcs: BytesLike) -> None:
        self._running[id(self)] = time.monotonic()
        try:
            super().write(offset, parts, crcs)
        finally:
            self._running.pop(id(self), None)

    def _sync_data(self) -> None:
        try:
            super()._sync_data()
        except OSError:
            self.distrust_syncs()
            raise

    def truncate(self, old_length: int, new_length: int) -> None:
        try:
            super().truncate(old_length, new_length)
        except OSError:
            self.distrust_syncs()
            raise

    def sync(self) -> None:
        if not self.trusts_syncs():
            raise OSError(errno.EIO, "an earlier sync of this replica has failed", self.path)
        self._sync()

    def _sync(self) -> None:
        self._running[id(self)] = time.monotonic()
        try:
            super().sync()
        except OSError:
            self.distrust_syncs()
            raise
        finally:
            self._running.pop(id(self), None)

    def trusts_syncs(self) -> bool:
        return self._key not in self._failed

    def distrust_syncs(self) -> None:
        self._failed.add(self._key)
        super().distrust_syncs()

    def rewrite(self, length: int) -> None:
        """Verifies, writes and syncs the first `length` bytes again, after which syncs can be
        trusted. Raises CorruptData and OSError."""
        os.pwrite(self.meta, self.checksum.meta_header(), 0)
        step = self.checksum.chunk_start(REWRITE_BYTES) or self.checksum.bytes_per_checksum
        for offset in range(0, length, step):
            data = self.read_verified(offset, min(step, length - offset))
            self.write(offset, [data], self.checksum.crcs(data))
        self._sync()
        self._failed.discard(self._key)
