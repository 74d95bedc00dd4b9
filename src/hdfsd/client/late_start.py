"""Adapter. Starts work after a delay, without a thread for each task. Most files are closed before
their lease or their connections need renewal, and starting threads for them costs more than writing
them."""

from __future__ import annotations

import threading
import time
from collections import deque
from collections.abc import Callable

from hdfsd.protocol.transfer.threads import AnyThread, start_thread


class LateStart:
    """A thread that calls every function that was added, `delay_s` later and in order."""

    def __init__(self, delay_s: float) -> None:
        self._delay_s = delay_s
        self._waiting: deque[tuple[float, Callable[[], None]]] = deque()
        self._added = threading.Condition()
        self._thread: AnyThread | None = None

    def add(self, function: Callable[[], None]) -> None:
        """Schedules a function, which must return soon and check for itself whether it is still
        needed."""
        with self._added:
            self._waiting.append((time.monotonic() + self._delay_s, function))
            if self._thread is None:
                self._thread = start_thread("late start", self._run)
            elif len(self._waiting) == 1:
                self._added.notify()

    def _run(self) -> None:
        while True:
            with self._added:
                while not self._waiting:
                    self._added.wait()
                due_s, function = self._waiting.popleft()
            time.sleep(max(0.0, due_s - time.monotonic()))
            function()
