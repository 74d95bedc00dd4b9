"""/jmx and /metrics of a failover controller: what `haadmin -explain` reports."""

from __future__ import annotations

import asyncio
import json
from typing import Any, cast

from hdfsd.base.ports.http import HttpRequest
from hdfsd.daemons.web.daemons.controller_pages import ControllerPages
from hdfsd.failover.controller import FailoverController
from hdfsd.io.clock import RealClock
from tests.support.http_requests import nothing

FAILOVER = {"began_wall_ms": 5000, "millis": 250, "succeeded": True, "cause": "x", "steps": []}


class Controller:
    """One whose lock service may be silent."""

    def __init__(self, lock: dict[str, Any]) -> None:
        self.lock = lock
        self.asked = 0

    async def explain(self) -> dict[str, Any]:
        self.asked += 1
        state = {"since_wall_ms": 1, "reason": "r"}
        return {
            "namenode": {"nameservice": "ns", "id": "nn1", "address": "nn1:8020"},
            "election": {"state": "ACTIVE", "means": "active", **state},
            "health": {"state": "SERVICE_HEALTHY", "is_mute": False, **state},
            "expected_state": "ACTIVE",
            "hold_ms": 0,
            "waits": "",
            "eligible": True,
            "lock": self.lock,
            "fencing_methods": ["shell(x)"],
            "failovers": [FAILOVER],
            "news": [],
        }


def ask(controller: Controller, *paths: str) -> list[str]:
    async def story() -> list[str]:
        pages = ControllerPages(cast(FailoverController, controller), RealClock(), "/hadoop-ha/ns")
        requests = (HttpRequest("GET", path, {}, {}, nothing()) for path in paths)
        answers = await asyncio.gather(*(pages.handle(request) for request in requests))
        assert all(answer.status == 200 for answer in answers)
        return [cast(bytes, answer.body).decode() for answer in answers]

    return asyncio.run(story())


def test_a_controller_that_holds_the_lock() -> None:
    controller = Controller({"holder": "nn1", "mine": True})
    page, beans, metrics = ask(controller, "/zkfc.html", "/jmx", "/metrics")
    assert "Failover controller" in page
    (bean,) = json.loads(beans)["beans"]
    assert (bean["ElectionState"], bean["LockHolder"], bean["LockIsOurs"]) == (
        "ACTIVE",
        "nn1",
        True,
    )
    assert bean["Failovers"] == [FAILOVER]
    for line in ("lock_held 1.0", "lock_service_reachable 1.0", "last_seconds 0.25"):
        assert f"\nhdfsd_failover_{line}\n" in metrics
    assert controller.asked == 1


def test_a_lock_service_that_does_not_answer() -> None:
    beans, metrics = ask(Controller({"error": "no answer"}), "/jmx", "/metrics")
    (bean,) = json.loads(beans)["beans"]
    assert (bean["LockError"], bean["LockHolder"], bean["LockIsOurs"]) == ("no answer", None, False)
    assert "\nhdfsd_failover_lock_service_reachable 0.0\n" in metrics
