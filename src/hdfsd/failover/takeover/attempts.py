"""Driver. Makes overlapping attempts to reach a machine, because any packet may be lost."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

from hdfsd.base.ids import Address
from hdfsd.base.ports.network import Network
from hdfsd.failover.takeover.loss_rule import PathSurvey
from hdfsd.protocol.transfer.probes import probe

SURVEY_GAP_MS = 20
"""The time between the starts of two attempts of a survey."""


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


async def first_answer[T](
    ask: Callable[[], Awaitable[T | None]], count: int, gap_ms: int = 0
) -> T | None:
    """Starts `ask` up to `count` times, `gap_ms` apart, and returns the first result that is not
    None."""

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
