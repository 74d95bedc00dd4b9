"""Adapter. Passes the lines of the audit log to their file (ports.audit_output).

The event loop only queues lines, and a thread writes them, so a slow disk does not stall the
NameNode. The queue is bounded. Lines that are lost are counted, and the daemon's log reports them.
"""

from __future__ import annotations

import asyncio
import logging
import threading
from collections.abc import Callable, Sequence
from time import localtime, monotonic, strftime, time_ns

from hdfsd.base.config.settings.audit import AuditSettings
from hdfsd.base.futures import shielded

log = logging.getLogger(__name__)

LINE_BYTES = 256
"""The room in the queue for each line of dfs.namenode.audit.log.async.buffer.size."""
RESERVE_BYTES = 16 << 20
"""The further room for calls that never wait, and for those that are running already."""
GATHER_S = 0.1
"""The time for which lines accumulate before a write. Each write takes the GIL from the event loop
several times, which costs as much as a hundred calls."""
WRITE_BYTES = 768 << 10
"""The size at which gathering ends early. It keeps the queue small while the disk is fast."""
POLL_S = 0.005
REPORT_S = 60.0
CLOSE_S = 5.0
HANG_S = 5.0
"""Calls stop waiting for the audit log when one write has taken this long (R8)."""

Append = Callable[[Sequence[bytes]], None]
"""A function that writes chunks of lines. It raises OSError."""


class AuditWriter:
    """The queue of lines and its thread. Only the event loop may call its methods."""

    def __init__(self, append: Append, settings: AuditSettings) -> None:
        self._append = append
        self._blocks_calls = settings.blocks_calls
        self._bytes_max = settings.buffer_lines * LINE_BYTES
        self._urgent_bytes = min(self._bytes_max // 4, WRITE_BYTES)
        """The size of the queue at which the thread stops gathering."""
        self.holds_calls = False
        self._queue: list[bytes] = []
        self._queued_bytes = self._done_bytes = 0
        """Totals, of which the loop changes only the first and the thread only the second."""
        self._dropped = _Losses()
        self._failed = _Losses()
        self._room: asyncio.Task[None] | None = None
        self._next_warning_s = 0.0
        self._writing_since_s: float | None = None
        self._second, self._second_s = "", 0
        self._is_idle = self._is_closing = False
        self._wake = threading.Event()
        self._thread: threading.Thread | None = None
        if settings.in_background:
            self._thread = threading.Thread(target=self._run, name="audit-log", daemon=True)
            self._thread.start()

    def line_start(self) -> str:
        now_s, ms = divmod(time_ns() // 1_000_000, 1000)
        if now_s != self._second_s:
            self._second, self._second_s = strftime("%F %T", localtime(now_s)), now_s
        return f"{self._second},{ms:03d} INFO FSNamesystem.audit: "

    def write(self, lines: bytes) -> None:
        if self._thread is None:
            self._write_now((lines,))
        elif self._queued_bytes - self._done_bytes < self._urgent_bytes or self._accepts_more(
            lines
        ):
            self._queued_bytes += len(lines)
            self._queue.append(lines)
            if self._is_idle:
                self._is_idle = False
                self._wake.set()

    def _accepts_more(self, lines: bytes) -> bool:
        """Decides about lines that arrive while the queue is filling up."""
        if not self._wake.is_set():
            self._wake.set()
        if self._queued_bytes - self._done_bytes < self._bytes_max:
            return True
        if self._blocks_calls:
            if not self.holds_calls and not self._hangs():
                self.holds_calls = True
                self._room = asyncio.ensure_future(self._watch_queue())
            if self._queued_bytes - self._done_bytes < self._bytes_max + RESERVE_BYTES:
                return True
        self._dropped.add(lines.count(b"\n"), "its disk is too slow")
        return False

    def _hangs(self) -> bool:
        since_s = self._writing_since_s
        return since_s is not None and monotonic() - since_s >= HANG_S

    async def _watch_queue(self) -> None:
        """Lets calls continue when the queue is half empty, or the disk hangs."""
        if monotonic() >= self._next_warning_s:
            self._next_warning_s = monotonic() + REPORT_S
            log.warning("calls wait for the audit log, because its disk is too slow")
        while self._queued_bytes - self._done_bytes > self._bytes_max // 2:
            if self._hangs():
                break
            await asyncio.sleep(POLL_S)
        self.holds_calls = False

    async def wait_for_room(self) -> None:
        while self.holds_calls:
            assert self._room is not None
            await shielded(self._room)

    def close(self) -> bool:
        """Writes the queued lines. Returns False if that takes too long; the file must then stay
        open."""
        if self._room is not None:
            self._room.cancel()
        self._is_closing = True
        self._wake.set()
        if self._thread is not None:
            self._thread.join(CLOSE_S)
        is_stuck = self._thread is not None and self._thread.is_alive()
        if is_stuck:
            self._dropped.add(_line_count(self._queue.copy()), "its disk is too slow")
        self._dropped.report()
        self._failed.report()
        return not is_stuck

    def _run(self) -> None:
        queue = self._queue
        while queue or not self._is_closing:
            self._is_idle = True
            if not queue:
                self._wake.wait(REPORT_S)
            self._is_idle = False
            self._wake.clear()
            if not self._is_closing and self._queued_bytes - self._done_bytes < self._urgent_bytes:
                self._wake.wait(GATHER_S)
            if chunks := queue.copy():
                self._writing_since_s = monotonic()
                self._write_now(chunks)
                self._writing_since_s = None
                del queue[: len(chunks)]
                self._done_bytes += sum(map(len, chunks))
                chunks.clear()
            self._dropped.report_if_due()
            self._failed.report_if_due()

    def _write_now(self, chunks: Sequence[bytes]) -> None:
        try:
            self._append(chunks)
        except OSError as error:
            self._failed.add(_line_count(chunks), f"it can't be written: {error.strerror}")
        else:
            self._failed.report_if_due()


def _line_count(chunks: Sequence[bytes]) -> int:
    return sum(chunk.count(b"\n") for chunk in chunks)


class _Losses:
    """A count of lost lines, which is logged at once and then at most once a minute."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._count = 0
        self._cause = ""
        self._next_s = 0.0

    def add(self, count: int, cause: str) -> None:
        with self._lock:
            self._count, self._cause = self._count + count, cause
        self.report_if_due()

    def report_if_due(self) -> None:
        if self._count and monotonic() >= self._next_s:
            self.report()

    def report(self) -> None:
        with self._lock:
            count, self._count, self._next_s = self._count, 0, monotonic() + REPORT_S
        if count:
            log.error("the audit log has lost %d line(s), because %s", count, self._cause)
