"""Adapter. A file whose changes a worker thread carries out, so the caller never waits (R8)."""

from __future__ import annotations

import asyncio
import errno
from collections.abc import Callable
from contextlib import suppress
from functools import partial

from hdfsd.base.ports.disk import AppendFile, BytesLike
from hdfsd.io.files.worker import Worker

BACKLOG_BYTES_MAX = 256 << 20
GATHER_S = 0.005
"""The time for which writes accumulate. Waking the thread for each of them would cost the event
loop more than the writes themselves."""

_Change = tuple[int, bytearray | None]
"""An offset with its new bytes, or a new size with None."""


class QueuedFile:
    """A new ports.disk.AppendFile. After a change has failed, every call raises its error (R6)."""

    def __init__(self, file: AppendFile, sync: Callable[[], object], worker: Worker) -> None:
        """Wraps an empty file. `sync` makes it durable in the calling thread."""
        self._sync = sync
        self.path = file.path
        self._file = file
        self._worker = worker
        self._size = 0
        self._changes: list[_Change] = []
        self._timer: asyncio.TimerHandle | None = None
        self._queued_bytes = self._done_bytes = 0
        """Totals, of which the loop changes only the first and the thread only the second."""
        self._error: OSError | None = None

    def size(self) -> int:
        return self._size

    def write_at(self, offset: int, data: BytesLike) -> None:
        if self._queued_bytes - self._done_bytes > BACKLOG_BYTES_MAX:
            cause = f"the disk is more than {BACKLOG_BYTES_MAX >> 20} MiB behind"
            self._error = OSError(errno.ETIMEDOUT, cause, self.path)
        self._raise_failure()
        self._queued_bytes += len(data)
        self._size = max(self._size, offset + len(data))
        start, last = self._changes[-1] if self._changes else (0, None)
        if last is not None and start + len(last) == offset:
            last += data
        else:
            self._add((offset, bytearray(data)))

    def truncate(self, size: int) -> None:
        self._raise_failure()
        self._size = size
        self._add((size, None))

    async def sync(self) -> None:
        await self._worker.run(partial(self._apply, self._take_changes(), sync=True))
        self._raise_failure()

    def sync_now(self) -> bool:
        return False

    def close(self) -> None:
        """Closes the file after the queued changes."""
        self._hand_over()
        self._worker.post(self._close)

    def _add(self, change: _Change) -> None:
        self._changes.append(change)
        if self._timer is None:
            self._timer = asyncio.get_running_loop().call_later(GATHER_S, self._hand_over)

    def _hand_over(self) -> None:
        self._worker.post(partial(self._apply, self._take_changes(), sync=False))

    def _take_changes(self) -> list[_Change]:
        if self._timer is not None:
            self._timer.cancel()
        changes, self._changes, self._timer = self._changes, [], None
        return changes

    def _raise_failure(self) -> None:
        if self._error is not None:
            raise self._error

    # These methods run in the worker thread.

    def _apply(self, changes: list[_Change], *, sync: bool) -> None:
        if self._error is not None:
            return
        try:
            for offset, data in changes:
                if data is None:
                    self._file.truncate(offset)
                else:
                    self._file.write_at(offset, data)
                    self._done_bytes += len(data)
            if sync:
                self._sync()
        except OSError as error:
            self._error = OSError(error.errno, error.strerror, self.path)

    def _close(self) -> None:
        with suppress(OSError):  # Only a sync promises anything.
            self._file.close()
