"""The event loop that has a thread of its own."""

from __future__ import annotations

import asyncio
import itertools
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from hdfsd.base.errors import LinkError
from hdfsd.client.fs import runners
from hdfsd.client.fs.runners import BatchingRunner, ThreadRunner
from tests.support.waiting import wait_for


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


def test_a_call_may_interrupt_another_at_each_line() -> None:
    """The trace function acts like a signal handler, which also waits for a helper thread."""
    runner, numbers, results = ThreadRunner(60), itertools.count(), []

    def interrupt(*_: object) -> object:
        results.append(runner.run(asyncio.sleep(0, next(numbers))))
        results.append(pool.submit(runner.run, asyncio.sleep(0, next(numbers))).result(60))
        return interrupt

    runner.run(asyncio.sleep(0))
    with ThreadPoolExecutor(1) as pool:
        former = sys.gettrace()
        sys.settrace(interrupt)
        try:
            outer = runner.run(asyncio.sleep(0.01, "outer"))
        finally:
            sys.settrace(former)
    runner.close(None)
    assert (outer, results) == ("outer", list(range(max(20, next(numbers)))))


async def count_tasks() -> int:
    count = len(asyncio.all_tasks())
    await asyncio.sleep(0)
    return count


async def fail() -> None:
    raise KeyError


def test_a_single_call_gets_its_result_or_error() -> None:
    runner = BatchingRunner(3)
    assert runner.run(count_tasks()) == 1
    with pytest.raises(KeyError):
        runner.run(fail())
    runner.close(None)


def test_full_batches_start_and_closing_ends_the_rest(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(runners, "HOLD_S", 3600)
    runner = BatchingRunner(3)
    with ThreadPoolExecutor(3) as pool:
        assert list(pool.map(runner.run, [count_tasks() for _ in range(3)])) == [3, 3, 3]
        held = pool.submit(runner.run, count_tasks())
        wait_for("the call", lambda: runner._held)
        runner.close(None)
        assert isinstance(held.exception(), LinkError)
