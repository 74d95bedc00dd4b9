"""Driver. Reads the heartbeat of the local NameNode and detects when it is frozen."""

from __future__ import annotations

import asyncio
import logging

from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import Address
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.heartbeat import HeartbeatLink, Heartbeats
from hdfsd.failover.heartbeat import TICK_MS, HeartbeatState

log = logging.getLogger(__name__)

RETRY_MS = 1000


class HeartbeatWatch:
    """The watcher of one NameNode's heartbeat. `frozen` says why the NameNode is frozen; it is None
    if the NameNode is not frozen or nothing is known."""

    def __init__(
        self, heartbeats: Heartbeats, address: Address, clock: Clock, *, limit_ms: int
    ) -> None:
        self._heartbeats = heartbeats
        self._address = address
        self._clock = clock
        self._limit_ms = limit_ms
        self.frozen: str | None = None
        self._changed = asyncio.Event()

    async def run(self) -> None:
        """Reads heartbeats until cancelled; reconnects if there are none."""
        logged = False
        while True:
            try:
                link = await self._heartbeats.connect(self._address)
            except HdfsdError as error:
                if not logged:
                    text = "%s sends no heartbeats, so only health checks can detect a freeze: %s"
                    log.info(text, self._address, error)
                logged = True
            else:
                logged = False
                log.info("listening to the heartbeat of %s", self._address)
                await self._listen(link)
            await asyncio.sleep(RETRY_MS / 1000)

    async def until_frozen(self) -> str:
        """Waits until the NameNode is frozen, and returns the reason."""
        while self.frozen is None:
            await self._changed.wait()
        return self.frozen

    async def _listen(self, link: HeartbeatLink) -> None:
        heartbeat = HeartbeatState(self._limit_ms, self._clock.now_ms())
        reading = asyncio.ensure_future(self._read(link, heartbeat))
        try:
            while not reading.done():
                await asyncio.wait({reading}, timeout=TICK_MS / 1000)
                evidence = link.evidence() if heartbeat.needs_evidence else None
                self._set_frozen(heartbeat.tick(self._clock.now_ms(), evidence))
            reading.result()
        except HdfsdError as error:
            log.warning("the heartbeat of %s ended: %s", self._address, error)
        finally:
            reading.cancel()
            link.close()
            self._set_frozen(None)

    async def _read(self, link: HeartbeatLink, heartbeat: HeartbeatState) -> None:
        while (beat := await link.next()) is not None:
            heartbeat.beat(beat)

    def _set_frozen(self, frozen: str | None) -> None:
        if frozen is not None and self.frozen is None:
            log.warning("the NameNode at %s is frozen: %s", self._address, frozen)
            self._changed.set()
        elif frozen is None and self.frozen is not None:
            log.info("the NameNode at %s is no longer frozen", self._address)
            self._changed.clear()
        self.frozen = frozen
