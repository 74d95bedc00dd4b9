"""The event loop that has a thread of its own."""

from __future__ import annotations

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from hdfsd.base.errors import LinkError
from hdfsd.fs.runners import ThreadRunner


def test_calls_overlap_and_close_ends_those_that_wait() -> None:
    runner, started = ThreadRunner(), threading.Event()

    async def wait_forever() -> None:
        started.set()
        await asyncio.Event().wait()

    async def needs_this_thread() -> bool:
        return runner.needs_this_thread

    with ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(runner.run, wait_forever())
        assert started.wait(60)
        assert runner.run(needs_this_thread())
        assert not runner.needs_this_thread
        runner.close(None)
        assert isinstance(waiting.exception(), LinkError)
    with pytest.raises(LinkError, match="Filesystem closed"):
        runner.run(wait_forever())
    runner.close(None)
