"""Which evidence ends a successor's wait, on the simulated clock."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace
from typing import Any

import pytest

from hdfsd.base.errors import AccessControl, ConnectFailed, OutcomeUnknown
from hdfsd.journal.quorum.former_writer import FormerWriter
from hdfsd.journal.rules.members import attach
from hdfsd.namenode.ha.predecessor import BECOMING_ACTIVE, DRIFT_MS, POLL_MS, await_predecessor
from hdfsd.protocol.wire.messages import ha_service
from simulator.ports.world import SimWorld

Status = ha_service.GetServiceStatusResponseProto
ACTIVE, STANDBY = Status(state=ha_service.ACTIVE), Status(state=ha_service.STANDBY)
RIVAL = attach(Status(state=ha_service.STANDBY), None, {BECOMING_ACTIVE: True})
REFUSED, RESET = ConnectFailed("nn1:8020: Connection refused"), OutcomeUnknown("reset")
UNCONFIRMED = ConnectFailed("nn1:8020: Connection refused")
"""A refusal at an address that the name service does not confirm."""
RECENT = FormerWriter(-200, is_connected=False)
REST_MS = 700 + DRIFT_MS


class Peer:
    """A NameNode that gives these answers and then repeats the last one. None is no answer."""

    def __init__(self, *answers: object) -> None:
        self._answers = list(answers)

    async def look_up(self) -> bool:
        return self._answers[0] is not UNCONFIRMED

    async def call(self, *_: object, deadline_ms: int) -> object:
        answer = self._answers.pop(0) if self._answers[1:] else self._answers[0]
        if isinstance(answer, Exception):
            raise answer
        return answer or await asyncio.Future()


@pytest.mark.parametrize(
    ("former", "answers", "wait_ms"),
    [
        (RECENT, [[STANDBY], [REFUSED]], 0),
        (RECENT, [[RESET, REFUSED]], 0),
        (FormerWriter(-1_000, is_connected=True), [[ACTIVE]], 0),
        (RECENT, [[ACTIVE, STANDBY]], POLL_MS),
        (RECENT, [[STANDBY], [ACTIVE]], REST_MS),
        (RECENT, [[UNCONFIRMED]], REST_MS),
        (RECENT, [[RIVAL]], REST_MS),
        (FormerWriter(-200), [[REFUSED]], REST_MS),
        (FormerWriter(-200), [[STANDBY]], 0),
        (RECENT, [[None]], REST_MS),
        (RECENT, [[RESET]], REST_MS),
        (RECENT, [[AccessControl("no superuser")]], REST_MS),
        (RECENT, [[ConnectFailed("nn1:8020: No route to host")]], REST_MS),
        (FormerWriter(-200, is_connected=True), [[REFUSED]], REST_MS),
    ],
)
def test_the_wait(former: FormerWriter, answers: list[list[object]], wait_ms: int) -> None:
    world = SimWorld("predecessor")
    clock: Any = SimpleNamespace(now_ms=lambda: 0)
    peers: list[Any] = [Peer(*script) for script in answers]
    world.run(await_predecessor(former, 900, peers, clock))
    assert world.loop.time() * 1000 == pytest.approx(wait_ms, abs=1)
