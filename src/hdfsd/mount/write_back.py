"""Adapter. The finished blocks that wait for an `fsync`, like the dirty pages of a local disk.

Blocks that have less than 1 MiB or took more than 20 s are synced at their end.

The same holds for striped files and Hadoop's DataNodes. The option `lazy_sync` skips these waits.
"""

from __future__ import annotations

import logging
import threading
import time
from collections import deque
from functools import partial
from typing import NamedTuple

from hdfsd.base.errors import FileNotFound, HdfsdError
from hdfsd.base.paths import RESERVED_INODES
from hdfsd.client.late_sync import UnsyncedBlock
from hdfsd.mount.time_limit import within

log = logging.getLogger(__name__)

DELAY_S = 30.0
"""The age at which a block is synced without an `fsync`. Linux gives dirty pages as much time."""
FAILED_MAX = 4096
"""How many blocks are remembered after such a sync has failed. Most belong to deleted files."""
FileKey = tuple[str, int]
"""The URI of a cluster, and the id of a file in it."""


class _Waiting(NamedTuple):
    file: FileKey
    due_s: float


class WriteBack:
    """The unsynced blocks of all files of a mount, including closed ones. Any thread may use it.
    A block stays listed during its sync, so an `fsync` repeats that sync and can't miss it."""

    def __init__(self, limit_s: float) -> None:
        self._limit_s = limit_s
        self._blocks: dict[UnsyncedBlock, _Waiting] = {}
        self._failed: deque[UnsyncedBlock] = deque()
        self._ending = threading.Event()
        self._thread = threading.Thread(target=self._work, name="hdfsd write-back", daemon=True)
        self._thread.start()

    def add(self, file: FileKey, block: UnsyncedBlock) -> None:
        self._blocks[block] = _Waiting(file, time.monotonic() + DELAY_S)

    def sync(self, file: FileKey, path: str) -> None:
        """Makes the finished blocks of a file durable. Raises HdfsdError or TimeoutError."""
        for block, waiting in self._blocks.copy().items():
            if waiting.file == file:
                within(self._limit_s, partial(block.sync, path))
                self._blocks.pop(block, None)

    def close(self) -> None:
        """Syncs the remaining blocks, as far as the time limit allows."""
        self._ending.set()
        self._thread.join(self._limit_s)

    def _work(self) -> None:
        while not self._ending.wait(DELAY_S / 6):
            self._sync_due(time.monotonic())
        self._sync_due(time.monotonic() + DELAY_S)

    def _sync_due(self, until_s: float) -> None:
        """Tries each block once. A failed one stays listed, so that `fsync` tries again."""
        failed = set(self._failed)
        for block, waiting in self._blocks.copy().items():
            if waiting.due_s <= until_s and block not in failed:
                try:
                    block.sync(f"{RESERVED_INODES}/{waiting.file[1]}")
                    self._blocks.pop(block, None)
                except (HdfsdError, OSError) as error:
                    if not isinstance(error, FileNotFound):
                        log.warning("a sync in the background has failed: %s", error)
                    self._failed.append(block)
        while len(self._failed) > FAILED_MAX:
            self._blocks.pop(self._failed.popleft(), None)
