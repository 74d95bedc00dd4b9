"""The rounds in which an observer catches up, with stand-ins for the other NameNodes."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace
from typing import Any

import pytest

from hdfsd.base.errors import StandbyError
from hdfsd.base.ids import Address
from hdfsd.namenode.calls.direct_reads import READ
from hdfsd.namenode.ha.current_reads import CurrentReads
from hdfsd.namenode.state.allowed_calls import HAState
from simulator.ports.world import SimWorld


class Cluster:
    """An observer, and three other NameNodes of which one is active and one frozen."""

    def __init__(self) -> None:
        self.state: Any = SimpleNamespace(ha_state=HAState.OBSERVER, applied_txid=1)
        self.active, self.txid, self.questions = "nn3", 5, 0
        self.has_journal = True
        peers = [Address(name, 8020) for name in ("frozen", "nn2", "nn3")]
        self.reads = CurrentReads(self.state, peers, self._connect, self._read_journal)

    def _connect(self, address: Address) -> Any:
        async def call(method: str, request: object, deadline_ms: int) -> object:
            answer = SimpleNamespace(txid=self.txid if address.host == self.active else 0)
            await asyncio.sleep(3600 if address.host == "frozen" else 0.01)
            if method == "msync":
                if address.host != self.active:
                    raise StandbyError("it is a standby")
                self.questions += 1
            return answer

        return SimpleNamespace(call=call)

    def _read_journal(self) -> None:
        if self.has_journal:
            self.state.applied_txid += 1

    async def read(self) -> int:
        waiting = self.reads.wait(READ)
        assert waiting is not None
        await waiting
        return int(self.state.applied_txid)


def test_reads_share_only_a_round_that_begins_after_them() -> None:
    async def story() -> None:
        cluster = Cluster()
        first = asyncio.ensure_future(cluster.read())
        await asyncio.sleep(0.015)
        cluster.txid = 9
        assert await asyncio.gather(*(cluster.read() for _ in range(5))) == [9] * 5
        assert (await first, cluster.questions) == (5, 2)
        cluster.active, cluster.txid = "nn2", 11
        assert await cluster.read() == 11

    SimWorld("current reads").run(story())


def test_an_observer_that_cannot_catch_up_refuses() -> None:
    async def story() -> None:
        cluster = Cluster()
        cluster.has_journal = False
        with pytest.raises(StandbyError, match="it has applied transaction 1 of 5"):
            await cluster.read()
        cluster.active = ""
        with pytest.raises(StandbyError, match="it reaches no active NameNode"):
            await cluster.read()

    SimWorld("current reads").run(story())
