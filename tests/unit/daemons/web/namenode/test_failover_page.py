"""/failovers: one explanation for many requests, and clear answers without HA."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Sequence

from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.ports.http import HttpRequest
from hdfsd.daemons.web.namenode.failover_explainer import Explainer
from hdfsd.daemons.web.namenode.failover_page import FailoverPage
from hdfsd.daemons.web.server.response_cache import FRESH_MS
from hdfsd.failover.policy import ServiceState
from hdfsd.failover.reports.explanation import NodeReport
from tests.support.fakes.clocks import ManualClock
from tests.support.ha_settings import parse
from tests.support.http_requests import nothing

REQUEST = HttpRequest("GET", "/failovers", {}, {}, nothing())


class Scripted(Explainer):
    def __init__(self) -> None:
        self.asked: list[list[str]] = []

    async def collect(self, nodes: Sequence[NameNodeAddresses]) -> list[NodeReport]:
        self.asked.append([node.node_id for node in nodes])
        await asyncio.sleep(0)
        return [NodeReport(node, ServiceState.STANDBY) for node in nodes]


def page(explainer: Explainer, clock: ManualClock, **keys: str) -> FailoverPage:
    conf = parse({key.replace("__", "-").replace("_", "."): value for key, value in keys.items()})
    settings = NameNodeSettings.of_namenode(conf, "ns", "nn2")
    return FailoverPage(settings, conf, explainer, clock)


def test_many_readers_share_an_explanation() -> None:
    async def play() -> None:
        explainer, clock = Scripted(), ManualClock()
        shown = page(explainer, clock)
        answers = await asyncio.gather(*(shown.handle(REQUEST) for _ in range(9)))
        assert {answer.status for answer in answers} == {200}
        assert explainer.asked == [["nn1", "nn2", "nn3"]]
        assert isinstance(answers[0].body, bytes)
        assert json.loads(answers[0].body)["nameservice"] == "ns"
        clock.ms += FRESH_MS
        await shown.handle(REQUEST)
        assert len(explainer.asked) == 2

    asyncio.run(play())


def test_an_invalid_setting_of_the_controllers_is_named() -> None:
    shown = page(Scripted(), ManualClock(), hdfsd_ha_graceful__fence_connect_timeout_ms="0")
    answer = asyncio.run(shown.handle(REQUEST))
    assert answer.status == 500
    assert isinstance(answer.body, bytes)
    assert b"connect.timeout.ms" in answer.body
