"""Adapter. Checks the volumes periodically, and at once after a disk error or a slow call.

There is one thread for each volume. The check itself runs in another thread, because a call to a
dead disk may never return; a check that takes longer than `timeout_ms` has failed. From `hang_ms`
on, the volume hangs (R8). A further thread reads its free space.
Source: Hadoop's DatasetVolumeChecker.
"""

from __future__ import annotations

import logging
import threading
import time

from hdfsd.base.ids import BlockId
from hdfsd.datanode.disk.volume import Volume
from hdfsd.datanode.replicas.hang_rules import WATCH_S
from hdfsd.datanode.replicas.volume_health import is_read_failure
from hdfsd.datanode.volumes.store import Store
from hdfsd.protocol.transfer.threads import start_thread

log = logging.getLogger(__name__)
PERIOD_MS_MIN = 1_000
MEASURE_S = 1.0
REPEAT_MS = 250
"""Minimum time between two checks, so that a disk with many bad sectors is not synced all the time.
Hadoop waits for dfs.datanode.disk.check.min.gap instead, and may miss a failure for that long."""


class VolumeChecker:
    """Removes volumes that fail their check from the store. If only some blocks of a volume can't
    be read, these are reported as corrupt."""

    def __init__(self, store: Store, *, period_ms: int, timeout_ms: int, hang_ms: int = 0) -> None:
        self._hang_ms = hang_ms
        self._store = store
        self._period_ms = max(period_ms, PERIOD_MS_MIN)
        self._timeout_ms = timeout_ms
        self._stopping = threading.Event()
        self._errors: list[_Errors] = []

    def start(self) -> None:
        for volume in self._store.volumes:
            self.watch(volume)

    def watch(self, volume: Volume) -> None:
        """Starts the checks of one volume."""
        errors = _Errors(volume.path)
        self._errors.append(errors)
        volume.on_error = errors.note
        volume.calls.request_check = errors.pending.set
        volume.calls.state.timeout_s = self._hang_ms / 1000
        start_thread(f"space {volume.path}", self._measure, volume)
        start_thread(f"check {volume.path}", self._watch, volume, errors)

    def stop(self) -> None:
        """Stops the checker, so that no further check begins."""
        self._stopping.set()
        for errors in self._errors:
            errors.pending.set()

    def _measure(self, volume: Volume) -> None:
        while not (volume.failed or self._stopping.is_set()):
            volume.measure()
            self._stopping.wait(MEASURE_S)

    def _watch(self, volume: Volume, errors: _Errors) -> None:
        while not volume.failed:
            errors.pending.wait(self._period_ms / 1000)
            if self._stopping.is_set():
                return
            unreadable = errors.take()
            if reason := self._check(volume):
                self._store.fail_volume(volume, reason)
                volume.close()
                return
            if unreadable:
                self._mark(volume, unreadable)
            if volume.calls.hung_s():
                errors.pending.set()
            else:
                self._stopping.wait(REPEAT_MS / 1000)

    def _mark(self, volume: Volume, unreadable: dict[BlockId, OSError]) -> None:
        """Marks replicas in another thread, because that waits for the disk calls of their blocks,
        and only this thread can notice that those calls hang."""

        def mark() -> None:
            for block_id, error in unreadable.items():
                self._store.corrupt_replicas.mark_unreadable(volume, block_id, str(error))

        start_thread(f"mark {volume.path}", mark)

    def _check(self, volume: Volume) -> str:
        """Checks a volume. Returns the reason why it can't be used, or "" if it can."""
        found: list[str] = []
        has_begun = threading.Event()

        def check() -> None:
            has_begun.set()
            try:
                volume.check()
                found.append("")
            except OSError as error:
                found.append(str(error))

        try:
            thread = start_thread(f"disk {volume.path}", check)
        except RuntimeError as error:
            # The process can't start a thread: this says nothing about the disk.
            log.warning("can't check %s: %s", volume.path, error)
            return ""
        has_begun.wait()  # The wait for a thread must not count against the disk.
        state, now_s = volume.calls.state, time.monotonic()
        began_s = state.watch(now_s)
        state.check_began(now_s)
        end_s = began_s + self._timeout_ms / 1000
        while thread.is_alive() and state.watch(time.monotonic()) < end_s:
            thread.join(WATCH_S)
        if not found:
            return (
                f"{volume.path}: the check took longer than {self._timeout_ms} ms "
                "(dfs.datanode.disk.check.timeout)"
            )
        if not found[0]:
            state.check_ended(state.watch(time.monotonic()) - began_s)
        return found[0]


class _Errors:
    """The errors of one volume since its last check. `note` may be called from any thread."""

    def __init__(self, path: str) -> None:
        self.pending = threading.Event()
        self._path = path
        self._lock = threading.Lock()
        self._unreadable: dict[BlockId, OSError] = {}

    def note(self, block_id: BlockId | None, error: OSError) -> None:
        with self._lock:
            if block_id is not None and is_read_failure(error):
                self._unreadable[block_id] = error
            if not self.pending.is_set():
                log.warning("%s: %s; checking the volume", self._path, error)
            self.pending.set()

    def take(self) -> dict[BlockId, OSError]:
        """Removes and returns the blocks whose files had read errors."""
        with self._lock:
            self.pending.clear()
            taken, self._unreadable = self._unreadable, {}
            return taken
