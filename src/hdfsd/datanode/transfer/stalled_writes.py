"""Driver. Acts for the writes whose threads are stuck in a system call (R8).

One thread serves each write, so it can't report that its disk hangs, or that the next DataNode
accepts no more data. The event loop ends the connections instead, and the neighbours then blame
the right DataNode. `hang_rules` decides which writes this DataNode abandons.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable
from typing import Protocol

from hdfsd.datanode.disk.volume import Volume

REVIEW_S = 0.2


class RunningWrite(Protocol):
    def review(self) -> None:
        """Ends connections for which the write has waited too long. It never blocks."""


class StalledWrites:
    """The writes of a DataNode's data port. Any thread may add and remove one."""

    def __init__(self) -> None:
        self.running: dict[RunningWrite, None] = {}

    async def watch(self, volumes: Callable[[], Iterable[Volume]]) -> None:
        """Reviews the volumes and the writes until it is cancelled."""
        while True:
            await asyncio.sleep(REVIEW_S)
            for volume in volumes():
                volume.calls.review()
            for write in list(self.running):
                write.review()
