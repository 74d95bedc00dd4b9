"""Driver. Lets the NameNode's own copy of the edits fall behind while its disk is slow (P16).

A roll syncs that copy about seven times. With several JournalNodes no reply depends on it (P1), so
the roll waits only briefly. If the disk takes longer, the steps and the following edits wait in
memory, and are carried out in their order.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Awaitable, Callable
from functools import partial

from hdfsd.base.futures import shielded
from hdfsd.base.ids import TxId
from hdfsd.namenode.edits.committer import EditsDirectories
from hdfsd.namenode.edits.local_edits import EditsLost

log = logging.getLogger(__name__)

BACKLOG_BYTES_MAX = 256 << 20
"""The size of the waiting edits at which the NameNode gives its disk up and ends."""

Step = Callable[[], Awaitable[None]]


class LaggingEdits:
    """An implementation of EditsDirectories for one period as the active NameNode."""

    def __init__(self, local: EditsDirectories, patience_ms: int) -> None:
        self._local = local
        self._patience_s = patience_ms / 1000
        self._steps: deque[Step] = deque()
        """The waiting steps. The first one is running."""
        self._worker: asyncio.Task[None] | None = None
        self._backlog_bytes = 0

    async def start_segment(self, first_txid: TxId, layout_version: int) -> None:
        await self.in_order(partial(self._local.start_segment, first_txid, layout_version))

    async def finalize_segment(self, first_txid: TxId, last_txid: TxId) -> None:
        await self.in_order(partial(self._local.finalize_segment, first_txid, last_txid))

    async def write(self, data: bytes) -> None:
        await self.caught_up()
        await self._local.write(data)

    def write_behind(self, data: bytes, sync_delay_ms: int) -> None:
        if not self._steps:
            self._local.write_behind(data, sync_delay_ms)
            return
        self._raise_failure()
        self._backlog_bytes += len(data)
        if self._backlog_bytes > BACKLOG_BYTES_MAX:
            raise EditsLost(
                f"the edits directories are more than {BACKLOG_BYTES_MAX >> 20} MiB behind:"
                " check their disks"
            )

        async def write() -> None:
            self._backlog_bytes -= len(data)
            self._local.write_behind(data, sync_delay_ms)

        self._steps.append(write)

    async def in_order(self, step: Step) -> None:
        """Runs a step after the earlier ones, and waits for it unless the disk is slow. Raises the
        error of any step that has failed so far."""
        self._steps.append(step)
        if len(self._steps) == 1:
            self._worker = asyncio.ensure_future(self._work())
            _, pending = await asyncio.wait({self._worker}, timeout=self._patience_s)
            if pending:
                log.warning(
                    "the edits directories need more than %g s for a step of a roll: calls go on,"
                    " and only the JournalNodes have the newest edits",
                    self._patience_s,
                )
        self._raise_failure()

    async def caught_up(self) -> None:
        """Waits for all steps. Raises the error of a step that has failed."""
        if self._worker is not None:
            await shielded(self._worker)

    async def abandon(self) -> None:
        """Drops the waiting steps, as a crash would."""
        if self._worker is not None:
            self._worker.cancel()
            await asyncio.gather(self._worker, return_exceptions=True)

    async def _work(self) -> None:
        while self._steps:
            await self._steps[0]()
            self._steps.popleft()

    def _raise_failure(self) -> None:
        if self._worker is not None and self._worker.done():
            self._worker.result()
