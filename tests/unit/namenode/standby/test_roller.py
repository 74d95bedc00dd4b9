"""The standby asks the active to roll its log if there are new transactions."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine
from dataclasses import replace
from typing import Any

import pytest

from hdfsd.base.errors import ConnectFailed, DeadlineExceeded, StandbyError
from hdfsd.base.ids import TxId
from hdfsd.namenode.standby.roller import Roller
from simulator.ports.world import SimWorld
from tests.support.fakes.small_namenode import settings

SETTINGS = replace(settings(ha=True).tail, log_roll_period_ms=120_000, roll_timeout_ms=60_000)


class Peer:
    """A NameNode that answers, or raises `error`."""

    address = "nn2:8020"

    def __init__(self, error: Exception | None = None) -> None:
        self.error = error
        self.calls: list[tuple[str, int]] = []

    async def call(self, name: str, request: Any, *, deadline_ms: int) -> None:
        self.calls.append((name, deadline_ms))
        if self.error is not None:
            raise self.error


class Story:
    def __init__(self, *peers: Peer, **changes: Any) -> None:
        self.peers = peers
        self.applied = 1
        self.roller = Roller(
            peers=peers,  # type: ignore[arg-type]
            applied_txid=lambda: TxId(self.applied),
            settings=replace(SETTINGS, **changes),
        )

    def rolls(self) -> list[int]:
        return [len(peer.calls) for peer in self.peers]


def play(story: Story, tell: Callable[[Story], Coroutine[Any, Any, None]]) -> None:
    async def run() -> None:
        running = asyncio.ensure_future(story.roller.run())
        await tell(story)
        running.cancel()

    SimWorld("roller").run(run())


def test_a_roll_every_period_if_anything_was_written() -> None:
    async def tell(story: Story) -> None:
        await asyncio.sleep(119)
        assert story.rolls() == [0]
        await asyncio.sleep(2)
        assert story.peers[0].calls == [("rollEditLog", 60_000)]
        await asyncio.sleep(240)
        assert story.rolls() == [1], "nothing was written since"
        story.applied += 1
        await asyncio.sleep(120)
        assert story.rolls() == [2]

    play(Story(Peer()), tell)


@pytest.mark.parametrize(
    "error", [StandbyError("not me"), ConnectFailed("refused"), DeadlineExceeded("slow")]
)
def test_standbys_are_skipped(error: Exception) -> None:
    async def tell(story: Story) -> None:
        await asyncio.sleep(121)
        assert story.rolls() == [1, 1, 0]

    play(Story(Peer(error), Peer(), Peer()), tell)


def test_a_failed_roll_is_retried_without_new_edits() -> None:
    async def tell(story: Story) -> None:
        await asyncio.sleep(121)
        assert story.rolls() == [1, 1]
        story.peers[1].error = None
        await asyncio.sleep(120)
        assert story.rolls() == [2, 2]
        await asyncio.sleep(120)
        assert story.rolls() == [2, 2]

    play(Story(Peer(StandbyError("no")), Peer(StandbyError("no"))), tell)


def test_a_negative_period_means_never() -> None:
    async def tell(story: Story) -> None:
        await asyncio.sleep(1_000_000)
        assert story.rolls() == [0]

    play(Story(Peer(), log_roll_period_ms=-1_000), tell)
