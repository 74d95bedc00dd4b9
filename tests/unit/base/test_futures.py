"""Tests of the futures that several callers share."""

from __future__ import annotations

import asyncio

import pytest

from hdfsd.base.futures import shielded


def test_a_failure_reaches_the_remaining_caller_and_is_not_logged() -> None:
    logged: list[object] = []

    async def scenario() -> None:
        loop = asyncio.get_running_loop()
        loop.set_exception_handler(lambda _, context: logged.append(context))
        shared = loop.create_future()
        leaving, staying = (loop.create_task(shielded(shared)) for _ in range(2))
        await asyncio.sleep(0)
        leaving.cancel()
        await asyncio.wait([leaving])
        shared.set_exception(ConnectionRefusedError())
        with pytest.raises(ConnectionRefusedError):
            await staying

    asyncio.run(scenario())
    assert not logged
