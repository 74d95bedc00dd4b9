"""Adapter. Reads every finalized replica once per period and verifies its checksums.

There is one thread for each volume. Source: Hadoop's BlockScanner and VolumeScanner.
Hadoop reads a block at full speed and pauses afterwards; this scanner keeps to the
configured rate within a block too.
"""

from __future__ import annotations

import logging
import os
import threading
import time
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace

from hdfsd.base.errors import CorruptData, RemoteFault
from hdfsd.base.ids import BlockId
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.replicas import layout
from hdfsd.datanode.replicas.dataset import ScanCounts
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.datanode.replicas.scan_cursor import ScanCursor
from hdfsd.datanode.volumes.store import ReplicaSnapshot, Store
from hdfsd.protocol.transfer.threads import AnyThread, start_thread
from hdfsd.protocol.wire.replica_state import ReplicaState

log = logging.getLogger(__name__)
PIECE_BYTES = 1 << 20
SAVE_MS = 600_000
"""Time between two saves of the cursor during a scan."""
LISTED_MS = 900_000
"""How long the listing of a directory is reused."""
RETRY_MS = 60_000
"""How long a scan waits after it failed to list a directory."""
LIST_ATTEMPTS = 3
"""The number of failures after which a directory is skipped until the next period."""
ATTACH_MS = 1_000
REREAD_MS = 60_000
"""How often a scanner that waits for its next period looks for replicas to read again."""


@dataclass(frozen=True, slots=True)
class ScanSettings:
    period_ms: int
    bytes_per_s: int
    """The scan rate of each volume."""
    skips_recent: bool = False
    """Whether to skip block files that were accessed within the period."""
    join_ms: int = 5_000
    """How long `stop` waits for cursors to be saved."""


class BlockScanner:
    """The scans of one block pool on all volumes."""

    def __init__(
        self, store: Store, settings: ScanSettings, due_s: dict[str, float] | None = None
    ) -> None:
        """`due_s` has the time of the next read on each volume. The scanners of all block pools
        share it, so that together they keep to the rate."""
        self._due_s = {} if due_s is None else due_s
        self._store = store
        self._settings = settings
        self._stopping = threading.Event()
        self._scans: list[VolumeScan] = []

    def start(self) -> None:
        for volume in self._store.volumes:
            self.scan(volume)

    def scan(self, volume: Volume) -> None:
        """Starts the scans of one volume."""
        scan = VolumeScan(self._store, volume, self._settings, self._stopping, self._due_s)
        self._scans.append(scan)
        scan.start()

    def stop(self) -> None:
        """Stops all scans. After the next start they continue where they stopped."""
        self._stopping.set()
        end = time.monotonic() + self._settings.join_ms / 1000
        for scan in self._scans:
            scan.join(max(0, end - time.monotonic()))

    def counts(self) -> ScanCounts:
        """Returns the totals over all volumes."""
        return ScanCounts(
            verified=sum(scan.verified for scan in self._scans),
            failures=sum(scan.failures for scan in self._scans),
        )


class VolumeScan:
    """Scans one volume repeatedly until it is stopped or the volume fails."""

    def __init__(
        self,
        store: Store,
        volume: Volume,
        settings: ScanSettings,
        stopping: threading.Event,
        due_s: dict[str, float] | None = None,
    ) -> None:
        self._thread: AnyThread | None = None
        self._store = store
        self._volume = volume
        self._settings = settings
        self._stopping = stopping
        self._cursor = ScanCursor.begin(_wall_ms())
        self._listings: dict[int, tuple[str, Sequence[str], float]] = {}
        """The path, the names and the time of the last listing at each depth."""
        self._unlisted: Counter[str] = Counter()
        """How often each directory could not be listed in this period."""
        self._due_s = {} if due_s is None else due_s
        self.verified = 0
        self.failures = 0

    def start(self) -> None:
        self._thread = start_thread(f"scan {self._volume.path}", self.run)

    def join(self, timeout: float | None = None) -> None:
        if self._thread is not None:
            self._thread.join(timeout)

    def is_alive(self) -> bool:
        return self._thread is not None and self._thread.is_alive()

    def run(self) -> None:
        while self._store.namespace is None:
            if self._stopping.wait(ATTACH_MS / 1000):
                return
        if self._volume.failed:
            return
        self._cursor = self._volume.load_cursor() or self._cursor
        while self._is_running():
            try:
                self._step()
            except OSError as error:
                self._volume.report_error(error)
                wait_s = RETRY_MS // 1000
                log.error(
                    "%s: the block scan failed and continues in %d s: %s",
                    self._volume.path,
                    wait_s,
                    error,
                )
                self._stopping.wait(RETRY_MS / 1000)
        if not self._volume.failed:
            self._save()

    def _is_running(self) -> bool:
        return not (self._stopping.is_set() or self._volume.failed)

    def _step(self) -> None:
        """Scans the next block; at the end of the volume, waits for the next period, REREAD_MS at
        a time. Corrupt replicas that are due are read again first."""
        for corrupt in self._store.corrupt_replicas.due(self._volume):
            self._store.corrupt_replicas.read_again(corrupt)
        if self._cursor.at_end:
            wait_ms = self._cursor.wait_ms(self._settings.period_ms, _wall_ms())
            if self._stopping.wait(min(wait_ms, REREAD_MS) / 1000) or wait_ms > REREAD_MS:
                return
            self._cursor = ScanCursor.begin(_wall_ms())
            self._unlisted.clear()
            self._listings.clear()
            log.info("%s: a scan of all blocks begins", self._volume.path)
        reached = self._cursor.advance(self._names)
        if reached.entry is None:
            self._cursor = reached
            log.info("%s: the scan of all blocks is complete", self._volume.path)
            self._save()
            return
        block_id = layout.parse_block_name(reached.entry)
        assert block_id is not None
        self._scan(block_id)
        if not self._is_running():
            return  # The next start reads this block again.
        self._cursor = reached
        if _wall_ms() - self._cursor.saved_wall_ms >= SAVE_MS:
            self._save()

    def _save(self) -> None:
        self._cursor = replace(self._cursor, saved_wall_ms=_wall_ms())
        try:
            self._volume.save_cursor(self._cursor)
        except OSError as error:
            # The scan continues without a saved cursor: a full disk must be scanned too.
            self._volume.report_error(error)
            log.warning(
                "%s: can't save the position of the block scanner: %s", self._volume.path, error
            )

    def _names(self, directory: str, subdirectory: str) -> Sequence[str]:
        path = os.path.join(directory, subdirectory)
        depth = bool(directory) + bool(subdirectory)
        listed, names, at = self._listings.get(depth, (None, (), 0))
        if path != listed or time.monotonic() - at > LISTED_MS / 1000:
            names = self._list(directory, subdirectory)
            self._listings[depth] = (path, names, time.monotonic())
        return names

    def _list(self, directory: str, subdirectory: str) -> Sequence[str]:
        """Lists a directory, or raises OSError. After LIST_ATTEMPTS failures a directory counts as
        empty, so that the scan gets past it. The top directory is the exception: without it, the
        volume fails its check."""
        below = os.path.join(directory, subdirectory)
        if directory and self._unlisted[below] >= LIST_ATTEMPTS:
            return ()
        try:
            return self._volume.finalized_names(directory, subdirectory)
        except OSError:
            self._unlisted[below] += 1
            if directory and self._unlisted[below] == LIST_ATTEMPTS:
                log.error(
                    "%s: the blocks in %s are not scanned in this period: it can't be listed",
                    self._volume.path,
                    below,
                )
            raise

    # -- one block

    def _scan(self, block_id: BlockId) -> None:
        replica = self._store.find(block_id)
        if replica is None or replica.corrupt or replica.base_state is not ReplicaState.FINALIZED:
            return
        if replica.storage_id != self._volume.storage_id or self._is_recent(replica):
            return
        try:
            snapshot = self._store.open_for_read(replica.block)
        except RemoteFault as error:
            log.debug("a replica was not scanned because it has just changed: %s", error)
            return
        except CorruptData as error:
            self.failures += 1  # The store has already reported the replica.
            log.error("%s: %s", replica.describe(), error)
            return
        except OSError as error:
            # The error has started a check of the volume, which decides about the block.
            log.warning("%s: %s", replica.describe(), error)
            return
        try:
            self._verify(snapshot)
        except OSError as error:
            log.warning("%s: %s", replica.describe(), error)
        except CorruptData as error:
            self._report(snapshot.replica, error)
        finally:
            snapshot.files.close()

    def _report(self, replica: Replica, error: CorruptData) -> None:
        # Marks a replica as corrupt and counts the failure, unless an append or a recovery has
        # replaced the replica, which may have changed the data during the scan.
        if self._store.corrupt_replicas.mark(replica, str(error)):
            self.failures += 1
            log.error("Reporting bad %s: %s", replica.describe(), error)

    def _is_recent(self, replica: Replica) -> bool:
        if not self._settings.skips_recent:
            return False
        try:
            accessed_s = os.stat(self._volume.paths_of(replica)[0]).st_atime
        except OSError:
            return False
        return _wall_ms() - accessed_s * 1000 < self._settings.period_ms

    def _verify(self, snapshot: ReplicaSnapshot) -> None:
        files, length = snapshot.files, snapshot.replica.on_disk
        step = files.checksum.chunk_start(PIECE_BYTES) or files.checksum.bytes_per_checksum
        for offset in range(0, length, step):
            if not self._is_running():
                return
            count = min(step, length - offset)
            files.read_verified(offset, count)
            # Scanned data must not displace data that clients read from the page cache.
            os.posix_fadvise(files.data, offset, count, os.POSIX_FADV_DONTNEED)
            self._rest(count)
        self.verified += 1

    def _rest(self, count: int) -> None:
        """Sleeps as long as the configured rate requires."""
        now = time.monotonic()
        begin = max(now, self._due_s.get(self._volume.path, now))
        self._due_s[self._volume.path] = due = begin + count / self._settings.bytes_per_s
        self._stopping.wait(due - now)


def _wall_ms() -> int:
    return time.time_ns() // 1_000_000
