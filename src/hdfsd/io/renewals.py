"""Adapter. Fetches values from a blocking service by the rule of `base.last_good`.

Each fetch has its own thread, so a slow one holds up no other, and does not delay the exit of the
process. Threads and event loops may share one object.
"""

from __future__ import annotations

import asyncio
import os
import threading
import weakref
from collections.abc import Callable, Hashable
from concurrent.futures import Future
from typing import Any

from hdfsd.base.last_good import Fetched, Health, LastGood
from hdfsd.io.clock import RealClock

_now_ms = RealClock().now_ms
_all: weakref.WeakSet[Renewed[Any, Any]] = weakref.WeakSet()


class NoThread(OSError):
    """The error of a fetch that has not started, because the process may have no more threads.

    Unlike `transfer.threads`, a fetch fails at once instead of waiting for a free thread. That lets
    the resolver look the name up in its caller's thread instead."""


class Renewed[K: Hashable, V]:
    """The values of one service, which `service` names for operators, as in "DNS"."""

    def __init__(self, service: str, fetch: Callable[[K], Fetched[V]]) -> None:
        """`fetch` may block. Its exception reaches the callers that have no valid value, and counts
        as an outage, so `fetch` returns a negative answer as a value."""
        self.service = service
        self._fetch = fetch
        self._table: LastGood[K, V] = LastGood()
        self._running: dict[K, Future[V]] = {}
        self._lock = threading.Lock()
        _all.add(self)

    def request(self, key: K) -> Future[V]:
        """Returns a future that is done already if there is a valid value. Starts a fetch if one
        is due."""
        good, running, _ = self._begin_if_due(key, at_once=False)
        if good is None:
            assert running is not None
            return running
        result = Future[V]()
        result.set_result(good.value)
        return result

    def renew(self, key: K, *, at_once: bool = False) -> tuple[Future[V] | None, int]:
        """Starts a fetch if one is due, or `at_once`. Returns the running fetch, if there is one,
        and its age in milliseconds."""
        return self._begin_if_due(key, at_once=at_once)[1:]

    def last(self, key: K) -> V | None:
        """Returns the valid value, if there is one, and starts no fetch."""
        with self._lock:
            good = self._table.valid(key, _now_ms())
        return None if good is None else good.value

    async def get(self, key: K) -> V:
        result = self.request(key)
        return result.result() if result.done() else await asyncio.wrap_future(result)

    def refuse(self, key: K) -> Future[V] | None:
        """Reports that a peer has refused the value. Returns the fetch of another one, or None if
        the last fetch has only just ended."""
        with self._lock:
            self._table.refuse(key)
        self.request(key)
        with self._lock:
            return self._running.get(key)

    def forget(self, key: K) -> None:
        with self._lock:
            self._table.forget(key)

    def health(self) -> Health:
        with self._lock:
            return self._table.health(_now_ms())

    def _begin_if_due(
        self, key: K, *, at_once: bool
    ) -> tuple[Fetched[V] | None, Future[V] | None, int]:
        """Returns the valid answer, the running fetch and its age."""
        with self._lock:
            now_ms, table = _now_ms(), self._table
            if is_due := table.begin_if_due(key, now_ms, at_once=at_once):
                self._running[key] = Future()
                self._running[key].set_running_or_notify_cancel()  # No waiter can cancel it now.
            found = table.valid(key, now_ms), self._running.get(key), table.running_ms(key, now_ms)
        if is_due:
            try:
                threading.Thread(target=self._run, args=(key,), daemon=True).start()
            except RuntimeError as error:
                self._fail(key, NoThread(f"{self.service} can't be asked: {error}"))
        return found

    def _run(self, key: K) -> None:
        try:
            found = self._fetch(key)
        except Exception as error:  # noqa: BLE001 - the waiting callers get every error
            self._fail(key, error)
            return
        with self._lock:
            self._table.succeed(key, found, _now_ms())
            result = self._running.pop(key)
        result.set_result(found.value)

    def _fail(self, key: K, error: Exception) -> None:
        with self._lock:
            self._table.fail(key, str(error), _now_ms())
            result = self._running.pop(key)
        result.set_exception(error)

    def _start_afresh(self) -> None:
        self._table, self._running, self._lock = LastGood(), {}, threading.Lock()


def health_of_services() -> dict[str, Health]:
    """Returns the worst state of each service that this process uses."""
    found: dict[str, Health] = {}
    for renewed in list(_all):
        own = renewed.health()
        other = found.get(renewed.service, own)
        worse = max(own, other, key=lambda one: (bool(one.reason), one.failing_ms))
        found[renewed.service] = worse._replace(valid_ms=min(own.valid_ms, other.valid_ms))
    return found


def _after_fork() -> None:
    """Forgets the running fetches, whose threads do not exist in a child process."""
    for renewed in list(_all):
        renewed._start_afresh()


os.register_at_fork(after_in_child=_after_fork)
