"""Driver. Tells a lost machine or a frozen process from a slow one, with fresh connections.

A running machine accepts a connection however busy its processes are. A running DataNode also
closes a connection that ends without a request, however slow its disks are; Hadoop's does too.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Sequence
from contextlib import suppress
from typing import NamedTuple, cast

from hdfsd.base.errors import ConnectFailed, is_from_running_machine
from hdfsd.base.futures import shielded
from hdfsd.base.ids import Address
from hdfsd.base.ports.network import Network, look_up

ATTEMPTS = 4
"""The connections that `answers` opens. TCP repeats a lost opening only after a second."""
ATTEMPT_MS_MAX = 60_000
CONNECT_CHECKS = 8
"""How often `connected_within` checks the connection before it gives up. A process that is short of
processor time takes longer for these checks, so it does not give up too early."""


class Answer(NamedTuple):
    address: Address
    """The address that has answered, with its IP address if that is known."""
    is_refusal: bool


async def probe(network: Network, address: Address, limit_ms: int) -> Answer | None:
    """Makes a single attempt. Returns None if the machine has not answered within `limit_ms`."""
    await look_up(network, address.host)
    attempt = _Probe(address, asyncio.get_running_loop().create_future(), in_process=False)
    try:
        connecting = network.connect(address, lambda: attempt, deadline_ms=10 * limit_ms)
        await connected_within(connecting, limit_ms)
    except ConnectFailed as error:
        return Answer(address, is_refusal=True) if is_from_running_machine(str(error)) else None
    return Answer(attempt.address, is_refusal=False)


async def connected_within(connect: Awaitable[object], limit_ms: int) -> None:
    """Raises ConnectFailed if `connect` takes longer than `limit_ms`, not counting time in which
    this process gets no processor time."""
    connecting = asyncio.ensure_future(connect)
    try:
        for _ in range(CONNECT_CHECKS):
            done, _ = await asyncio.wait({connecting}, timeout=limit_ms / 1000 / CONNECT_CHECKS)
            if done:
                connecting.result()
                return
        raise ConnectFailed(f"no connection in {limit_ms} ms: its machine is down or unreachable")
    finally:
        connecting.cancel()
        await asyncio.gather(connecting, return_exceptions=True)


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
                one = _Probe(address, answered, in_process)
                attempts.append(loop.create_task(one.attempt(network, counts_refusals)))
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

    def __init__(self, address: Address, answered: asyncio.Future[None], in_process: bool) -> None:
        self.address = address
        self._answered = answered
        self._in_process = in_process
        self.transport: asyncio.Transport | None = None

    async def attempt(self, network: Network, counts_refusal: bool) -> None:
        try:
            await network.connect(self.address, lambda: self, deadline_ms=ATTEMPT_MS_MAX)
            await shielded(self._answered)
        except ConnectFailed as error:
            if counts_refusal and is_refusal(error):
                self._answer()
        finally:
            if self.transport is not None:
                self.transport.close()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)
        if peer := transport.get_extra_info("peername"):
            self.address = Address(peer[0], self.address.port)
        if not self._in_process:
            self._answer()
            transport.close()
            return
        with suppress(OSError):  # The peer has reset the connection, which is an answer too.
            self.transport.write_eof()

    def connection_lost(self, exc: Exception | None) -> None:
        self._answer()

    def _answer(self) -> None:
        if not self._answered.done():
            self._answered.set_result(None)
