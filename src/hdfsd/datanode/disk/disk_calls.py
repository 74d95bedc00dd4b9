"""Adapter. The running calls to one volume's disk, and waits that end when the disk hangs (R8)."""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable

from hdfsd.base.config.silence import DISK_KEY
from hdfsd.base.errors import IOFault
from hdfsd.datanode.replicas.hang_rules import LATE_S, HangState
from hdfsd.protocol.transfer.threads import ThreadPool

log = logging.getLogger(__name__)
CHECK_GAP_S = 1.0
"""The least time between two checks that slow calls cause, because each check syncs the disk."""


class DiskHangs(IOFault):
    """The refusal to wait for a volume that hangs."""


class DiskCalls:
    """The calls to one volume. Any thread may use this class, and no method touches the disk."""

    def __init__(self, path: str) -> None:
        self.running: dict[object, float] = {}
        """The start of each running call. Callers add and remove their own entries."""
        self.state = HangState()
        self.request_check: Callable[[], None] = lambda: None
        self._path = path
        self._worker = ThreadPool(1, "volume")
        self._next_check_s = 0.0
        self._was_hanging = False

    def hung_s(self) -> float:
        """Returns the duration of the hang, or 0 if the volume does not hang."""
        return self.state.hung_s(time.monotonic())

    def refusal(self) -> DiskHangs:
        return DiskHangs(f"{self._path} has hung for {self.hung_s():.1f} s ({DISK_KEY})")

    def suspect(self) -> None:
        """Requests a check because some work is late, unless a check is running or recent."""
        now_s = time.monotonic()
        if self.state.timeout_s and self.state.since_s is None and now_s >= self._next_check_s:
            self._next_check_s = now_s + CHECK_GAP_S
            self.request_check()

    def review(self) -> None:
        """Requests a check if a call is late, and logs the start and the end of a hang."""
        late_s = time.monotonic() - LATE_S
        if any(began_s <= late_s for began_s in self.running.copy().values()):
            self.suspect()
        is_hanging = bool(self.hung_s())
        if is_hanging and not self._was_hanging:
            log.warning("%s hangs, so new blocks avoid it (%s)", self._path, DISK_KEY)
        elif self._was_hanging and not is_hanging:
            log.info("%s answers again", self._path)
        self._was_hanging = is_hanging

    async def unless_hanging[T](self, work: Awaitable[T]) -> T:
        """Waits for the work of a thread. Raises DiskHangs as soon as the volume hangs, and the
        thread then continues alone."""
        future = asyncio.ensure_future(work)
        try:
            while not self.hung_s():
                await asyncio.wait([future], timeout=LATE_S)
                if future.done():
                    return future.result()
                self.suspect()
        except asyncio.CancelledError:
            future.cancel()
            raise
        future.add_done_callback(self._log_late_failure)
        raise self.refusal()

    async def in_thread[T](self, work: Callable[..., T], *arguments: object) -> T:
        """Works like `unless_hanging`, but occupies no thread if the volume hangs already."""
        if self.hung_s():
            raise self.refusal()
        return await self.unless_hanging(self.start(work, *arguments))

    def start[T](self, work: Callable[..., T], *arguments: object) -> asyncio.Future[T]:
        """Queues short work for this volume's own thread, where it can delay no other volume."""
        return asyncio.get_running_loop().run_in_executor(self._worker, work, *arguments)

    def _log_late_failure[T](self, future: asyncio.Future[T]) -> None:
        if not future.cancelled() and (error := future.exception()) is not None:
            log.warning("work that had waited for %s has failed: %s", self._path, error)
