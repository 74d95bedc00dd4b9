"""A BatchingRunner starts calls together, and leaves no caller waiting."""

from __future__ import annotations

import asyncio
from concurrent.futures import ThreadPoolExecutor

import pytest

from hdfsd.base.errors import LinkError
from hdfsd.fs import runners
from hdfsd.fs.runners import BatchingRunner
from tests.support.waiting import wait_for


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
