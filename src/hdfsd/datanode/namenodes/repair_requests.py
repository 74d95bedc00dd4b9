"""Driver. Asks one NameNode for more repairs as soon as some are finished.

Only a NameNode that has invited it gets an early heartbeat, so Hadoop's NameNode never does.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Protocol

from hdfsd.datanode.replicas.repair_pace import is_worth_asking
from hdfsd.protocol.wire.messages import datanode
from hdfsd.protocol.wire.repair_room import RepairRoom, invited_after_ms, offer_room

POLL_MIN_S, POLL_MAX_S = 0.005, 0.1
"""The pauses between two looks at the running repairs. They grow while none of them ends."""


class Repairs(Protocol):
    """The copies and reconstructions of a DataNode, for all of its NameNodes."""

    running: int
    finished: int
    receiving: int

    def room(self, volumes: int) -> RepairRoom: ...


class RepairRequests:
    def __init__(self, repairs: Repairs) -> None:
        self._repairs = repairs
        self._volumes = self._finished = 0
        """The numbers of volumes and of finished repairs at the last heartbeat."""
        self._pause_ms: int | None = None
        self._answered = asyncio.Event()

    def add_to(self, request: datanode.HeartbeatRequestProto) -> None:
        self._volumes, self._finished = len(request.reports), self._repairs.finished
        offer_room(request, self._repairs.room(self._volumes))
        # Arriving copies yield to clients, so they must not make this node too busy for a writer.
        request.xceiverCount = max(1, request.xceiverCount - self._repairs.receiving)

    def answered(self, reply: datanode.HeartbeatResponseProto) -> None:
        """Records when the NameNode invites the next heartbeat, and wakes `run`. Call it after
        queuing the reply's commands."""
        self._pause_ms = invited_after_ms(reply)
        self._answered.set()

    async def run(self, executed: Callable[[], Awaitable[None]], ask: Callable[[], None]) -> None:
        """Runs until cancelled. `executed` waits until all queued commands have been started, and
        `ask` causes a heartbeat."""
        while True:
            await self._answered.wait()
            self._answered.clear()
            if self._pause_ms is None:
                continue
            with suppress(TimeoutError):
                async with asyncio.timeout(self._pause_ms / 1000):
                    await self._answered.wait()
                continue  # A newer reply replaces this invitation.
            await executed()
            poll_s = POLL_MIN_S
            while not (self._answered.is_set() or self._wants_more()):
                await asyncio.sleep(poll_s)
                poll_s = min(poll_s * 1.2, POLL_MAX_S)
            if not self._answered.is_set():
                ask()

    def _wants_more(self) -> bool:
        repairs = self._repairs
        has_progressed = not repairs.running or repairs.finished > self._finished
        return has_progressed and is_worth_asking(repairs.room(self._volumes), repairs.running)
