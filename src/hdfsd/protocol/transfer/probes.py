"""Driver. Tells a lost machine or a frozen process from a slow one, with fresh connections.

A running machine accepts a connection however busy its processes are. A running DataNode also
closes a connection that ends without a request, however slow its disks are; Hadoop's does too.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from typing import cast

from hdfsd.base.errors import ConnectFailed
from hdfsd.base.ids import Address
from hdfsd.base.ports.network import Network, look_up

ATTEMPTS = 4
"""The connections of one probe. TCP repeats a lost opening only after a second."""
ATTEMPT_MS_MAX = 60_000


async def answers(network: Network, address: Address, within_ms: int, *, in_process: bool) -> bool:
    """Returns whether the machine accepts a connection in time. With `in_process`, the process
    that listens there must also react to the connection's end."""
    await look_up(network, address.host)
    return await _any_answers(network, [address], within_ms, in_process=in_process)


async def any_machine_answers(
    network: Network, addresses: Sequence[Address], within_ms: int
) -> bool:
    """Returns whether one of these machines accepts or refuses a connection in time."""
    return await _any_answers(network, addresses, within_ms, counts_refusals=True)


def is_refusal(error: Exception) -> bool:
    """Returns whether a connection has failed because nothing listens on a running machine."""
    return "Connection refused" in str(error)


async def _any_answers(
    network: Network,
    addresses: Sequence[Address],
    within_ms: int,
    *,
    in_process: bool = False,
    counts_refusals: bool = False,
) -> bool:
    """Counts the time in several waits, so a pause of this process uses up only one of them."""
    loop = asyncio.get_running_loop()
    answered = loop.create_future()
    attempts = []  # This function owns the tasks, and ends them before it returns.
    try:
        for _ in range(ATTEMPTS):
            for address in addresses:
                probe = _Probe(answered, in_process)
                attempts.append(loop.create_task(probe.attempt(network, address, counts_refusals)))
            await asyncio.wait((answered,), timeout=within_ms / ATTEMPTS / 1000)
            if answered.done():
                return True
        return False
    finally:
        for attempt in attempts:
            attempt.cancel()
        await asyncio.wait(attempts)


class _Probe(asyncio.Protocol):
    """A connection that sends nothing."""

    def __init__(self, answered: asyncio.Future[None], in_process: bool) -> None:
        self._answered = answered
        self._in_process = in_process
        self.transport: asyncio.Transport | None = None

    async def attempt(self, network: Network, address: Address, counts_refusal: bool) -> None:
        try:
            await network.connect(address, lambda: self, deadline_ms=ATTEMPT_MS_MAX)
            await asyncio.shield(self._answered)
        except ConnectFailed as error:
            if counts_refusal and is_refusal(error):
                self._answer()
        finally:
            if self.transport is not None:
                self.transport.close()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)
        if not self._in_process:
            self._answer()
            return
        with suppress(OSError):  # The peer has reset the connection, which is an answer too.
            self.transport.write_eof()

    def connection_lost(self, exc: Exception | None) -> None:
        self._answer()

    def _answer(self) -> None:
        if not self._answered.done():
            self._answered.set_result(None)
