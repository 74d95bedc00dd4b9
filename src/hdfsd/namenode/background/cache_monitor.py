"""Driver. Orders DataNodes to cache the files that the cache directives name, while this NameNode
is active."""

from __future__ import annotations

import asyncio

from hdfsd.base.ports.clock import Clock
from hdfsd.base.priorities import Priority
from hdfsd.namenode.state.background_work import run_in_steps
from hdfsd.namenode.state.state import NameNodeState

GATHER_S = 0.5
"""Changes that follow each other within this time share a scan."""
SAFE_MODE_POLL_S = 1.0


class CacheMonitor:
    def __init__(self, state: NameNodeState, clock: Clock) -> None:
        self._state = state
        self._clock = clock

    async def run(self) -> None:
        """Scans after each change, and at regular intervals, because files come and go. Runs until
        cancelled."""
        caching, has_changed = self._state.caching, asyncio.Event()
        caching.start(has_changed.set)
        try:
            while True:
                interval_s = caching.settings.scan_interval_ms / 1000
                if self._state.blocks.safe_mode.active:
                    interval_s = SAFE_MODE_POLL_S  # DataNodes get no commands now.
                else:
                    work = caching.scan(self._clock.wall_ms(), assigns=True)
                    await run_in_steps(work, self._state, Priority.HOUSEKEEPING)
                try:
                    async with asyncio.timeout(interval_s):
                        await has_changed.wait()
                except TimeoutError:
                    continue
                await asyncio.sleep(GATHER_S)
                has_changed.clear()
        finally:
            caching.stop()
