"""Driver. Ends TCP's back-off when a peer returns, for open connections and for attempts to
connect. The real and the simulated network both use this module.

TCP doubles its pause after each lost packet, so daemons replace a stuck connection within 2 seconds
of its peer's return. Running transfers of images and blocks are left to their own time-outs.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable
from typing import Protocol

from hdfsd.protocol.transfer.stuck_links import CHECK_MS, LinkState, StuckLinkRule

log = logging.getLogger(__name__)

FIRST_PROBE_S = 0.9
"""TCP repeats an attempt to connect after 1, 3, 7 and 15 s. Probes begin just before the first
repetition."""

Probe = Callable[[], Callable[[], bool]]
"""A function that starts to open a connection. The function that it returns ends that attempt, and
says whether the peer's machine has accepted or refused it."""


class Link(Protocol):
    """An open connection."""

    def state(self) -> LinkState | None:
        """Returns None after the end of the connection."""
        ...

    def probe(self) -> Callable[[], bool]:
        """Starts a `Probe` of the peer's address."""
        ...

    def reset(self) -> None:
        """Ends the connection, and discards the data that has not arrived."""
        ...


class LinkWatch:
    """A watch that resets one connection if it is stuck. It ends with the connection."""

    def __init__(self, link: Link, awaits_reply: Callable[[], bool]) -> None:
        self._link = link
        self._awaits_reply = awaits_reply
        self._rule = StuckLinkRule()
        self._loop = asyncio.get_running_loop()
        self._schedule()

    def _schedule(self) -> None:
        end_probe = self._link.probe() if self._rule.wants_probe else None
        self._loop.call_later(self._rule.pause_ms / 1000, self._check, end_probe)

    def _check(self, end_probe: Callable[[], bool] | None) -> None:
        answered = end_probe is not None and end_probe()
        if (state := self._link.state()) is None:
            return
        now_ms, awaits = round(self._loop.time() * 1000), self._awaits_reply()
        if self._rule.is_stuck(state, now_ms, probe_answered=answered, awaits_reply=awaits):
            log.info("%s is reachable again; replacing the stalled connection", self._link)
            self._link.reset()
        else:
            self._schedule()


async def connect_promptly[T](
    connect: Callable[[], Awaitable[T]], find_probe: Callable[[], Awaitable[Probe | None]]
) -> T:
    """Calls `connect`, and starts it anew if the peer was away and has returned meanwhile. An
    attempt that is merely slow is left alone."""
    loop = asyncio.get_running_loop()
    watches: list[asyncio.Task[None]] = []  # This function owns the task, and cancels it.

    async def watch(limit: asyncio.Timeout) -> None:
        probe = await find_probe()
        if probe is not None and not await _answers(probe):
            while not await _answers(probe):
                pass
            limit.reschedule(0)

    while True:
        try:
            async with asyncio.timeout(None) as limit:
                timer = loop.call_later(
                    FIRST_PROBE_S, lambda: watches.append(loop.create_task(watch(limit)))
                )
                return await connect()
        except TimeoutError:
            if not limit.expired():
                raise
        finally:
            timer.cancel()
            if watches:
                watches.pop().cancel()


async def _answers(probe: Probe) -> bool:
    end_probe = probe()
    try:
        await asyncio.sleep(CHECK_MS / 1000)
    finally:
        answered = end_probe()
    return answered
