"""Driver. Tests whether a machine is alive. Its kernel accepts or refuses a connection within a
round trip, whatever its processes and disks are doing."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import NamedTuple, TypeVar

from hdfsd.base.errors import ConnectFailed
from hdfsd.base.ids import Address
from hdfsd.base.ports.network import Network, look_up
from hdfsd.failover.calls import reach
from hdfsd.failover.causes import is_from_running_machine
from hdfsd.failover.takeover.loss_rule import PathSurvey

T = TypeVar("T")

SURVEY_GAP_MS = 20
"""The time between the starts of two attempts of a survey."""


class Answer(NamedTuple):
    address: Address
    """The address that has answered, with its IP address if that is known."""
    is_refusal: bool


class _Probe(asyncio.Protocol):
    """A connection that is closed as soon as it is open."""

    def __init__(self, network: Network, address: Address) -> None:
        self._network = network
        self.address = address

    async def look_up(self) -> bool:
        return await look_up(self._network, self.address.host)

    async def connect(self, *, deadline_ms: int) -> None:
        await self._network.connect(self.address, lambda: self, deadline_ms=deadline_ms)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        if peer := transport.get_extra_info("peername"):
            self.address = Address(peer[0], self.address.port)
        transport.close()


async def probe(network: Network, address: Address, limit_ms: int) -> Answer | None:
    """Returns None if the machine has not answered within `limit_ms`."""
    attempt = _Probe(network, address)
    try:
        await reach(attempt, limit_ms, 10 * limit_ms)
    except ConnectFailed as error:
        return Answer(address, is_refusal=True) if is_from_running_machine(str(error)) else None
    return Answer(attempt.address, is_refusal=False)


async def survey_path(network: Network, address: Address, count: int, limit_ms: int) -> PathSurvey:
    """Makes `count` overlapping attempts. It uses the IP address as soon as that is known, so that
    a slow name server does not look like packet loss."""
    resolved = address

    async def attempt() -> bool:
        nonlocal resolved
        if answer := await probe(network, resolved, limit_ms):
            resolved = answer.address
        return answer is not None

    attempts = []
    async with asyncio.TaskGroup() as tasks:
        for _ in range(count):
            attempts.append(tasks.create_task(attempt()))
            await asyncio.sleep(SURVEY_GAP_MS / 1000)
    return PathSurvey(str(address), [task.result() for task in attempts])


async def first_answer(
    ask: Callable[[], Awaitable[T | None]], count: int, gap_ms: int = 0
) -> T | None:
    """Starts `ask` up to `count` times, `gap_ms` apart. Returns the first result but None."""

    async def ask_later(number: int) -> T | None:
        await asyncio.sleep(number * gap_ms / 1000)
        return await ask()

    # This call owns the tasks. A TaskGroup would wrap their errors in a group.
    loop = asyncio.get_running_loop()
    tasks = [loop.create_task(ask_later(number)) for number in range(count)]
    try:
        for next_done in asyncio.as_completed(tasks):
            if (answer := await next_done) is not None:
                return answer
        return None
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
