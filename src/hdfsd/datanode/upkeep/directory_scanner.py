"""Adapter. Periodically compares the finalized files of every volume with the list of replicas.

Source: Hadoop's DirectoryScanner.
"""

from __future__ import annotations

import logging
import threading
import time
from collections import Counter
from collections.abc import Iterator

from hdfsd.base.ids import BlockId
from hdfsd.datanode.disk.replica_files import blocks_in
from hdfsd.datanode.disk.replica_loader import ordinary_replicas_in
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.replicas.columns import ReplicaColumns, ReplicaListing
from hdfsd.datanode.replicas.layout import directory_key
from hdfsd.datanode.replicas.reconcile import BlockFiles, ReconcileAction, Reconciliation, compare
from hdfsd.datanode.replicas.volume_health import is_read_failure
from hdfsd.datanode.volumes.store import Store
from hdfsd.protocol.transfer.threads import ThreadPool, start_thread
from hdfsd.protocol.wire.replica_state import ReplicaState

log = logging.getLogger(__name__)
SECOND_MS = 1_000
SAVED_LIST_CHECK_MS = 300_000
"""The latest time after a start at which the volumes that used a saved list are scanned."""


class DirectoryScanner:
    """Scans once per interval, `threads` volumes at a time."""

    def __init__(
        self, store: Store, *, interval_ms: int, threads: int = 1, ms_per_s: int = SECOND_MS
    ) -> None:
        """Prepares the scanner. `ms_per_s` is how many milliseconds of each second a thread may
        work."""
        self._store = store
        self._interval_ms = interval_ms
        self._threads = threads
        self._ms_per_s = ms_per_s
        self._stopping = threading.Event()

    def start(self, first_ms: int) -> None:
        """Starts the scanner's thread. The first scan begins after `first_ms`."""
        start_thread("directory scanner", self._run, first_ms)

    def stop(self) -> None:
        """Stops the scanner; a scan in progress ends early."""
        self._stopping.set()

    def _run(self, first_ms: int) -> None:
        due = time.monotonic() + first_ms / 1000
        if first_ms > SAVED_LIST_CHECK_MS:
            self._stopping.wait(SAVED_LIST_CHECK_MS / 1000)
            for volume in self._store.volumes:
                if volume.has_used_saved_list and not self._stopping.is_set():
                    self._scan_volume(volume)
        while not self._stopping.wait(max(0, due - time.monotonic())):
            self.scan()
            due += self._interval_ms / 1000

    def scan(self) -> Counter[ReconcileAction]:
        """Scans all volumes once; returns how many differences of each kind it found."""
        found: Counter[ReconcileAction] = Counter()
        with ThreadPool(self._threads, "scan") as pool:
            for differences in pool.map(self._scan_volume, self._store.volumes):
                found += differences
        return found

    def _scan_volume(self, volume: Volume) -> Counter[ReconcileAction]:
        found: Counter[ReconcileAction] = Counter()
        if self._store.namespace is None:
            return found
        try:
            for block_id in self._differing(volume):
                finding = self._reconcile(volume, block_id)
                if finding.action is not ReconcileAction.NOTHING:
                    found[finding.action] += 1
        except OSError as error:
            volume.report_error(error)
            log.error("%s: the directory scan failed: %s", volume.path, error)
        counts = ", ".join(f"{step.value}: {found[step]}" for step in ReconcileAction if step.value)
        log.info("%s: the directory scan is complete; %s", volume.path, counts)
        return found

    def _reconcile(self, volume: Volume, block_id: BlockId) -> Reconciliation:
        try:
            finding = self._store.reconcile(volume, block_id)
        except OSError as error:
            volume.report_error(error)
            log.error("%s: can't reconcile the files of blk_%d: %s", volume.path, block_id, error)
            return Reconciliation(ReconcileAction.NOTHING)
        if finding.action is not ReconcileAction.NOTHING:
            what, why = finding.action.value, finding.reason
            log.warning("%s: blk_%d: %s %s", volume.path, block_id, what, why)
        return finding

    def _differing(self, volume: Volume) -> Iterator[BlockId]:
        """Yields the blocks whose files disagreed with the list when they were examined, perhaps
        only because they were being written or deleted."""
        unseen = _Unseen(self._store.listing(volume.storage_id))
        throttle = _Throttle(self._ms_per_s, self._stopping)
        for directory in volume.finalized_directories():
            ordinary = ordinary_replicas_in(directory, volume.storage_id)
            try:
                doubtful = unseen.discard_equal(ordinary) if ordinary else blocks_in(directory)
            except OSError as error:
                if not is_read_failure(error):
                    raise
                # Its replicas stay unseen, so each is examined and reported as unreadable (R7).
                log.error("the directory scan can't list %s: %s", directory, error)
                volume.report_error(error)
                continue
            for block_id, files in doubtful.items():
                unseen.discard(block_id)
                known = self._store.find(block_id)
                if compare(files, known, volume.storage_id).action is not ReconcileAction.NOTHING:
                    yield block_id
            volume.unlisted.discard(directory)
            throttle.pause()
            if self._stopping.is_set():
                return
        yield from unseen


class _Unseen:
    """The finalized replicas of a volume whose files a scan has not found yet. Their columns are
    unpacked only when the scan reaches their directory."""

    def __init__(self, listing: ReplicaListing) -> None:
        self._ids = {r.block_id for r in listing.objects if r.state is ReplicaState.FINALIZED}
        self._columns = listing.columns

    def __iter__(self) -> Iterator[BlockId]:
        yield from self._ids
        for columns in self._columns.values():
            yield from map(BlockId, columns.ids)

    def discard(self, block_id: BlockId) -> None:
        if columns := self._columns.pop(directory_key(block_id), None):
            self._ids.update(map(BlockId, columns.ids))
        self._ids.discard(block_id)

    def discard_equal(self, found: ReplicaColumns) -> dict[BlockId, BlockFiles]:
        """Discards the replicas that the columns list as they were found. Returns the files of the
        other blocks that were found."""
        columns = self._columns.pop(found.key, None)
        if columns == found:
            return {}
        listed, on_disk = set(columns.entries() if columns else ()), set(found.entries())
        self._ids.update(block_id for block_id, *_ in listed - on_disk)
        return {id_: BlockFiles(length, stamp) for id_, length, stamp, _ in on_disk - listed}


class _Throttle:
    """Pauses its thread after it has worked for its share of a second."""

    def __init__(self, ms_per_s: int, stopping: threading.Event) -> None:
        self._ms_per_s = ms_per_s
        self._stopping = stopping
        self._begun = time.monotonic()

    def pause(self) -> None:
        worked_ms = (time.monotonic() - self._begun) * 1000
        if self._ms_per_s < SECOND_MS and worked_ms >= self._ms_per_s:
            # If the work took longer than its share, the pause is longer too.
            rest_ms = worked_ms * (SECOND_MS - self._ms_per_s) / self._ms_per_s
            self._stopping.wait(rest_ms / 1000)
            self._begun = time.monotonic()
