"""Driver. /verdict and /history of a NameNode, from which its overview page is drawn."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Any

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.hidden_values import ShownValues
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.daemons.web.metrics.monitoring import in_steps
from hdfsd.daemons.web.namenode.failover_page import JSON
from hdfsd.daemons.web.namenode.last_hour import INTERVAL_MS, Calls, LastHour, Sample
from hdfsd.daemons.web.namenode.verdict import verdict_of, without_details
from hdfsd.daemons.web.server.response_cache import RecentAnswer
from hdfsd.namenode.blocks.summaries.datanode_totals import node_totals
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.protocol.rpc.call_counts import MethodCounts
from hdfsd.protocol.rpc.policy import Counted
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS

VERDICT_FRESH_MS = 10_000
FIRST_INTERVAL_MS = 1000
"""The first interval is short, so that a NameNode that has just started has something to draw."""


class VerdictPage:
    """The page /verdict. A check runs only on request, and all readers share its result."""

    def __init__(
        self, check: Callable[[], Awaitable[Mapping[str, Any]]], conf: Configuration, clock: Clock
    ) -> None:
        """Creates the page. `check` returns what `hdfsd doctor --json` prints."""
        self._check = check
        self._hidden = ShownValues(conf).hidden_in_messages()
        self._clock = clock
        self._recent = RecentAnswer(self._verdict, clock, fresh_ms=VERDICT_FRESH_MS)

    async def handle(self, request: HttpRequest) -> HttpResponse:
        verdict = await self._recent.get()
        shown = verdict if request.sees_private_names else without_details(verdict)
        return HttpResponse(200, JSON, json.dumps(shown).encode())

    async def _verdict(self) -> dict[str, Any]:
        return verdict_of(await self._check(), self._hidden, self._clock.wall_ms())


class HistoryPage:
    """The page /history, and the task that takes its samples."""

    def __init__(self, state: NameNodeState, servers: Sequence[Counted], clock: Clock) -> None:
        self._state = state
        self._servers = servers
        self._clock = clock
        self._hour = LastHour()
        self._recent = RecentAnswer(self._series, clock)

    async def run(self) -> None:
        """Takes samples until it is cancelled."""
        pause_ms = FIRST_INTERVAL_MS
        while True:
            self._hour.add(await self._sample())
            await asyncio.sleep(pause_ms / 1000)
            pause_ms = INTERVAL_MS

    async def handle(self, request: HttpRequest) -> HttpResponse:
        return HttpResponse(200, JSON, await self._recent.get())

    async def _series(self) -> bytes:
        return json.dumps(self._hour.as_json(self._clock.now_ms(), self._clock.wall_ms())).encode()

    async def _sample(self) -> Sample:
        blocks, is_active = self._state.blocks, self._state.is_active
        space = (await in_steps(node_totals(blocks, self._clock.now_ms()))).space
        counts = [server.counts for server in self._servers]
        methods = [method for one in counts for method in one.methods().items()]
        of_clients = PROTOCOLS[CLIENT_PROTOCOL].methods
        needed = blocks.redundancy.needed
        lacking = needed.count - needed.missing_count - needed.misplaced_count
        return Sample(
            now_ms=self._clock.now_ms(),
            clients=_sum([calls for name, calls in methods if name in of_clients]),
            daemons=_sum([calls for name, calls in methods if name not in of_clients]),
            received_bytes=sum(one.received_bytes for one in counts),
            sent_bytes=sum(one.sent_bytes for one in counts),
            capacity_bytes=space.capacity,
            used_bytes=space.used,
            remaining_bytes=space.remaining,
            missing_blocks=needed.missing_count if is_active else None,
            under_replicated_blocks=lacking if is_active else None,
        )


def _sum(methods: Sequence[MethodCounts]) -> Calls:
    return Calls(sum(method.calls for method in methods), sum(method.nanos for method in methods))
