"""Driver. Moves the calls that wait for a lost NameNode to the one that has taken over.

When a reply is late, its NameNode is asked for its HA state on the same connection. A NameNode
that is busy with long work answers that, and may take as long as it needs. If it stays silent, the
others are asked too, and once one of them is active the silent connection is ended. Its calls are
then repeated like any whose connection broke, so a wrong judgement costs only time.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from hdfsd.base.errors import NoSuchMethod
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.messages import ha_service

ROUNDS_PER_TIMEOUT = 8
LATE_ROUNDS = 2
"""A reply is late after this many rounds, and its NameNode is left after as many silent ones."""
RESTING_ROUNDS = 4
"""The pause after a NameNode has shown that it is alive."""


class NameNodeWatch:
    """The watch of one proxy. It counts rounds instead of reading a clock, so a pause of this
    process or of its event loop proves nothing against a NameNode."""

    def __init__(
        self,
        clients: Sequence[RpcClient],
        silence_ms: int,
        ask_state: Callable[[int], asyncio.Future[Any]],
        on_active: Callable[[int], None],
        probe: Callable[[int], asyncio.Future[Any]] | None = None,
    ) -> None:
        """`ask_state` sends getHAServiceState to the NameNode with an index. `on_active` gets the
        index of one that was found to be active. `probe` sends a call that a standby refuses, to a
        NameNode that is too old for `ask_state`."""
        self._clients = clients
        self._round_s = silence_ms / 1000 / ROUNDS_PER_TIMEOUT
        self._ask_state = ask_state
        self._probe = probe or ask_state
        self._on_active = on_active
        self._calls: dict[int, dict[asyncio.Future[Any], float]] = defaultdict(dict)
        """The unanswered calls of each NameNode, oldest first, and when each one is late."""
        self._tasks: dict[int, asyncio.Task[None]] = {}
        self._questions: dict[int, asyncio.Future[Any]] = {}

    def add(self, index: int, call: asyncio.Future[Any]) -> None:
        """Watches a call that was just sent to a NameNode. One task serves all of its calls,
        because a timer for each would cost as much as sending it."""
        loop, calls = call.get_loop(), self._calls[index]
        calls[call] = loop.time() + LATE_ROUNDS * self._round_s
        call.add_done_callback(calls.pop)
        if index not in self._tasks or self._tasks[index].done():
            self._tasks[index] = loop.create_task(self._watch(index))  # `close` ends it.

    async def _watch(self, index: int) -> None:
        calls, loop = self._calls[index], asyncio.get_running_loop()
        while calls:
            late_s = next(iter(calls.values()))
            await asyncio.sleep(late_s - loop.time())
            await self._question(index, late_s)

    def _has_late_calls(self, index: int, reached_s: float) -> bool:
        now_s = max(asyncio.get_running_loop().time(), reached_s)  # A timer may fire early.
        return any(at_s <= now_s and not call.done() for call, at_s in self._calls[index].items())

    async def _question(self, index: int, reached_s: float) -> None:
        client, silent_rounds = self._clients[index], 0
        others = [other for other in range(len(self._clients)) if other != index]
        while self._has_late_calls(index, reached_s):
            reads = client.reads
            self._ask(index)
            active = await self._round(others if silent_rounds >= LATE_ROUNDS - 1 else ())
            if client.reads != reads:
                silent_rounds = 0
                await asyncio.sleep(RESTING_ROUNDS * self._round_s)
            elif active is not None and self._has_late_calls(index, reached_s):
                silent_rounds = 0
                self._on_active(active)
                await client.disconnect(f"no answer, and {self._clients[active].address} is active")
            else:
                silent_rounds += 1

    async def sleep(self, delay_s: float) -> None:
        """Waits between two attempts of a call, but only until a NameNode is active."""
        rounds, rest_s = divmod(delay_s, LATE_ROUNDS * self._round_s)
        await asyncio.sleep(rest_s)
        for _ in range(int(rounds)):
            await asyncio.sleep((LATE_ROUNDS - 1) * self._round_s)
            if (active := await self._round(range(len(self._clients)))) is not None:
                self._on_active(active)
                return

    async def _round(self, indexes: Iterable[int]) -> int | None:
        """Asks NameNodes for their state, and returns one that is active by the round's end."""
        questions = {index: self._ask(index) for index in indexes}
        await asyncio.sleep(self._round_s)
        return next((index for index, one in questions.items() if _says_active(one)), None)

    def _ask(self, index: int) -> asyncio.Future[Any]:
        """Returns the question to a NameNode. Each has at most one that is unanswered."""
        last = self._questions.get(index)
        if last is None or last.done():
            is_old = last and not last.cancelled() and isinstance(last.exception(), NoSuchMethod)
            self._questions[index] = self._probe(index) if is_old else self._ask_state(index)
            self._questions[index].add_done_callback(_says_active)  # This retrieves its error.
        return self._questions[index]

    async def close(self) -> None:
        for pending in (*self._tasks.values(), *self._questions.values()):
            pending.cancel()
        await asyncio.gather(*self._tasks.values(), return_exceptions=True)


def _says_active(question: asyncio.Future[Any]) -> bool:
    is_answered = question.done() and not question.cancelled() and question.exception() is None
    # The reply to a probe has no state, because only an active NameNode sends it.
    return (
        is_answered and getattr(question.result(), "state", ha_service.ACTIVE) == ha_service.ACTIVE
    )
