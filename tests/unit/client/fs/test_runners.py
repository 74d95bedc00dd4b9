"""The event loop that has a thread of its own."""

from __future__ import annotations

import asyncio
import itertools
import selectors
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from unittest.mock import patch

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


@pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")
def test_an_interrupt_at_any_line_leaves_no_call_behind() -> None:
    def interrupt(*_: object) -> object:
        if next(lines) == last_line:
            raise KeyboardInterrupt
        return interrupt

    async def call() -> str:
        return await asyncio.sleep(0, "answer")

    runner, former = ThreadRunner(60), sys.gettrace()
    runner.run(call())
    for last_line in itertools.count():  # noqa: B007 - the trace function reads it
        lines = itertools.count()
        try:
            sys.settrace(interrupt)
            answer = runner.run(call())
        except KeyboardInterrupt:
            wait_for("the end of the call", lambda: runner.run(count_tasks()) == 1)
        else:
            break
        finally:
            sys.settrace(former)
    runner.close(None)
    assert (answer, last_line > 20) == ("answer", True)


def test_the_steps_of_a_call_share_one_poll() -> None:
    async def steps() -> None:
        for _ in range(9):
            await asyncio.sleep(0)

    with (
        closing(runners._Loop(selector := selectors.PollSelector())) as loop,
        patch.object(selector, "select", wraps=selector.select) as polls,
    ):
        loop.run_until_complete(steps())
    assert polls.call_count == 1


def test_a_busy_call_does_not_keep_timers_waiting() -> None:
    async def spin() -> int:
        timer, steps = asyncio.ensure_future(asyncio.sleep(1e-9)), 0
        while not timer.done():
            steps += 1
            await asyncio.sleep(0)
        return steps

    runner = ThreadRunner(60)
    assert runner.run(spin()) <= 2 * runners.CALLBACKS_MAX
    runner.close(None)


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
