"""The pages /verdict and /history, on virtual time."""

from __future__ import annotations

import asyncio
import json
from types import SimpleNamespace
from typing import Any

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.ports.http import Handler, HttpRequest
from hdfsd.daemons.web.namenode.overview_pages import VERDICT_FRESH_MS, HistoryPage, VerdictPage
from hdfsd.daemons.web.namenode.verdict import WITHHELD, failed_report
from hdfsd.protocol.rpc.call_counts import CallCounts
from tests.support.fakes.small_namenode import LivingNameNode, on_virtual_time
from tests.support.http_requests import nothing


async def read(handle: Handler) -> Any:
    answer = await handle(HttpRequest("GET", "/", {}, {}, nothing()))
    assert isinstance(answer.body, bytes)
    return json.loads(answer.body)


def test_many_open_pages_share_one_check() -> None:
    checks = []

    async def check() -> dict[str, Any]:
        checks.append(None)
        await asyncio.sleep(2)
        return failed_report("swordfish is wrong")

    async def story(made: LivingNameNode) -> None:
        conf = Configuration.parse([], {"a.password": "swordfish"})
        page = VerdictPage(check, conf, made.ports.clock)
        await asyncio.gather(*(read(page.handle) for _ in range(100)))
        await asyncio.sleep(VERDICT_FRESH_MS / 1000 - 1)
        assert (await read(page.handle))["not_checked"] == [WITHHELD]
        await asyncio.sleep(3600)
        assert len(checks) == 1
        await read(page.handle)
        assert len(checks) == 2

    on_virtual_time(story)


def test_samples_are_taken_before_anybody_looks() -> None:
    async def story(made: LivingNameNode) -> None:
        await made.lifecycle.start()
        server: Any = SimpleNamespace(counts=CallCounts())
        page = HistoryPage(made.state, [server], made.ports.clock)
        sampling = asyncio.ensure_future(page.run())
        await asyncio.sleep(2)
        await made.lifecycle.become_active()
        for _ in range(30):
            server.counts.add("alice", "mkdirs", 4_000_000, failed=False)
        server.counts.add("hdfs", "sendHeartbeat", 1_000_000, failed=False)
        server.counts.received_bytes += 5000
        await asyncio.sleep(10)
        series = (await read(page.handle))["series"]
        sampling.cancel()
        assert series["client_calls_per_second"] == [0, 3]
        assert series["daemon_calls_per_second"] == [0, 0.1]
        assert series["client_latency_ms"] == [None, 4]
        assert series["received_bytes_per_second"] == [0, 500]
        assert series["missing_blocks"] == [None, 0], "a standby does not count them"

    on_virtual_time(story)
