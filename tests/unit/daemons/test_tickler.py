"""The daemon that follows the floating address."""

from __future__ import annotations

import asyncio
from ipaddress import IPv4Address

import pytest

from hdfsd.daemons.tickler import Tickler

PATIENCE_S = 10


@pytest.mark.parametrize("turns", range(16))
def test_a_stop_at_any_step_of_connecting_leaves_no_task(
    turns: int, caplog: pytest.LogCaptureFixture
) -> None:
    """No peer can listen at port 0, so each connection is refused within a few turns of the
    loop."""
    caplog.set_level("INFO", "hdfsd.daemons.tickler")

    async def has_stopped() -> bool:
        tickler = Tickler(IPv4Address("192.0.2.1"), "127.0.0.1", ["127.0.0.1"], 0)
        running = asyncio.create_task(tickler.run())
        # A cancellation before the tickler listens would make asyncio leak the server's socket.
        while "watching" not in caplog.text and not running.done():  # noqa: ASYNC110
            await asyncio.sleep(0)
        for _ in range(turns):
            await asyncio.sleep(0)
        tasks = asyncio.all_tasks() - {asyncio.current_task()}
        running.cancel()
        _, pending = await asyncio.wait(tasks, timeout=PATIENCE_S)
        return running.cancelled() and not pending

    assert asyncio.run(has_stopped())
