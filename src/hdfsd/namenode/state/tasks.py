"""Driver. The background tasks of a NameNode, by name: started and ended with its HA state.

`run` raises the error of the first task that fails, which ends the process: no error is ignored.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any

from hdfsd.base.futures import shielded


class Tasks:
    def __init__(self, on_failure: Callable[[BaseException], None] = lambda _: None) -> None:
        """`on_failure` is called at the first failure, before `run` raises it."""
        self._on_failure = on_failure
        self._tasks: dict[str, asyncio.Task[None]] = {}
        self._failure: asyncio.Future[None] = asyncio.get_running_loop().create_future()

    def start(self, name: str, work: Coroutine[Any, Any, None]) -> None:
        """Runs `work` until it ends or `end` is called; a name is used by one task at a time."""
        assert name not in self._tasks, f"task {name} runs already"
        task = asyncio.get_running_loop().create_task(work, name=name)
        self._tasks[name] = task
        task.add_done_callback(self._ended)

    async def end(self, *names: str) -> None:
        """Cancels the named tasks that are running, and waits for their end."""
        found = [self._tasks.pop(name) for name in names if name in self._tasks]
        for task in found:
            task.cancel()
        await asyncio.gather(*found, return_exceptions=True)

    async def wait(self, name: str) -> None:
        """Waits until the named task has ended in any way, if it is running."""
        if (task := self._tasks.get(name)) is not None:
            await asyncio.wait([task])

    async def end_all(self) -> None:
        await self.end(*self._tasks)

    def fail(self, error: BaseException) -> None:
        """Ends `run` with this error."""
        if not self._failure.done():
            self._failure.set_exception(error)
            self._on_failure(error)

    async def run(self) -> None:
        """Waits until something fails, and raises it."""
        try:
            await shielded(self._failure)
        finally:
            await self.end_all()

    def _ended(self, task: asyncio.Task[None]) -> None:
        if self._tasks.get(task.get_name()) is task:
            del self._tasks[task.get_name()]
        if not task.cancelled() and (error := task.exception()) is not None:
            self.fail(error)
