"""Driver. Watches the machine of the lock's holder, and reports when it is lost.

While the machine answers, the watch only opens and closes a connection to the holder's controller.
It asks the JournalNodes after each attempt that fails. It also asks them every few seconds, so that
its connections are open when they are needed and it follows changes of their set.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from typing import Any

from hdfsd.base.ids import Address
from hdfsd.config.nameservices import NameNodeAddresses
from hdfsd.failover.takeover.probe import probe
from hdfsd.failover.takeover.rule import SUSPICIOUS, Suspicion, Testimony
from hdfsd.ports.clock import Clock
from hdfsd.ports.coordination import SeizableLock
from hdfsd.ports.network import Network
from hdfsd.quorum.channels import JournalChannels
from hdfsd.quorum.writer_silence import ask_silence

log = logging.getLogger(__name__)

REFRESH_S = 5.0
"""The time between two questions to the JournalNodes while nothing is wrong."""
AVOID_S = 10.0
"""How long the servers of the lock service that have not answered are avoided."""


class HolderWatch:
    """The watch of one controller. Its method `run` must run in the background."""

    def __init__(
        self,
        journals: JournalChannels,
        lock: SeizableLock,
        network: Network,
        clock: Clock,
        *,
        limit_ms: int,
        yield_ms: int,
    ) -> None:
        self._journals = journals
        self._lock = lock
        self._network = network
        self._clock = clock
        self._limit_ms = limit_ms
        self._yield_ms = yield_ms
        self.holder: NameNodeAddresses | None = None
        """The NameNode whose machine is watched."""
        self._suspicion = Suspicion(limit_ms, yield_ms)
        self._testimony = Testimony({}, None)
        """What the JournalNodes said after the last failed attempt to connect."""
        self._holder_changed = asyncio.Event()
        self._is_suspicious = asyncio.Event()

    def follow(self, holder: NameNodeAddresses | None) -> None:
        """Watches this NameNode's machine from now on; with None, no machine is watched."""
        if holder != self.holder:
            self.holder, self._suspicion = holder, Suspicion(self._limit_ms, self._yield_ms)
            self._holder_changed.set()

    @property
    def evidence(self) -> str:
        """Why the holder's machine counts as lost; "" if it does not."""
        if self.holder is None or not self._suspicion.is_lost:
            return ""
        return (
            f"the machine of {self.holder.node_id} answered none of {self._suspicion.failures}"
            " attempts to connect, and the JournalNodes last heard their writer:"
            f" {self._testimony.describe()}"
        )

    async def run(self, on_attempt: Callable[[], None]) -> None:
        """Watches until cancelled, and calls `on_attempt` whenever `evidence` may have changed."""
        try:
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(self._keep_journals_connected())
                tasks.create_task(self._avoid_lost_lock_servers())
                while True:
                    self._holder_changed.clear()
                    if self.holder is not None:
                        await self._watch(self.holder.zkfc, self._suspicion, on_attempt)
                    await self._holder_changed.wait()
        finally:
            await self._journals.close()

    async def _watch(
        self, configured: Address, suspicion: Suspicion, on_attempt: Callable[[], None]
    ) -> None:
        """Keeps connecting to the holder's machine until the lock has another holder. It uses the
        IP address that answered last, because the name server may be on the lost machine."""
        address = configured
        while suspicion is self._suspicion:
            end_ms = self._clock.now_ms() + suspicion.attempt_ms
            answered = await probe(self._network, address, suspicion.attempt_ms)
            if answered is not None:
                address = answered
                suspicion.answered()
            elif suspicion.has_answered:
                failures = suspicion.failures
                self._testimony = await self._ask(suspicion.needed_silence_ms)
                suspicion.failed(self._testimony)
                if suspicion.failures == failures:
                    address = configured  # The machine may have got another address.
                elif suspicion.failures == SUSPICIOUS:
                    self._is_suspicious.set()
            on_attempt()
            await asyncio.sleep(max(end_ms - self._clock.now_ms(), 0) / 1000)

    async def _ask(self, needed_ms: int | None) -> Testimony:
        return Testimony(*await ask_silence(self._journals, needed_ms, self._limit_ms))

    async def _keep_journals_connected(self) -> None:
        while True:
            await self._ask(0)
            await asyncio.sleep(REFRESH_S)

    async def _avoid_lost_lock_servers(self) -> None:
        """Directs the lock's client away from a server on the lost machine. The client would
        otherwise wait for that server for a large part of the session's time-out."""
        forget: asyncio.TimerHandle | None = None
        try:
            while True:
                await self._is_suspicious.wait()
                servers = self._lock.servers
                alive = await asyncio.gather(*map(self._is_alive, servers))
                lost = [server for server, lives in zip(servers, alive, strict=True) if not lives]
                self._is_suspicious.clear()
                if any(alive) and lost:
                    log.info("avoiding the lock service at %s", ", ".join(map(str, lost)))
                    self._lock.avoid(lost)
                    if forget is not None:
                        forget.cancel()
                    forget = asyncio.get_running_loop().call_later(AVOID_S, self._lock.avoid, ())
        finally:
            if forget is not None:
                forget.cancel()

    async def _is_alive(self, server: Address) -> bool:
        limit_ms = self._suspicion.attempt_ms
        return bool(
            await probe(self._network, server, limit_ms)
            or await probe(self._network, server, limit_ms)
        )

    async def explain(self) -> dict[str, Any]:
        """Returns the present evidence as JSON."""
        testimony, suspicion = await self._ask(None), self._suspicion
        return {
            "limit_ms": suspicion.limit_ms,
            "watches": self.holder and self.holder.node_id,
            "has_answered": suspicion.has_answered,
            "failed_attempts": suspicion.failures,
            "writer_silent_ms": dict(testimony.silent_ms),
            "has_witnesses": testimony.quorum_silent_ms is not None,
        }
