"""A standby holds a client's retry while no NameNode is active, and only then."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from itertools import count
from typing import Any

import pytest

from hdfsd.base.errors import FileNotFound, StandbyError
from hdfsd.client.namenodes.proxy import NameNodeProxy
from hdfsd.protocol.wire.messages import client_namenode
from simulator.cluster import Cluster
from simulator.ports.network import NetworkFaults
from simulator.ports.world import Process, SimWorld
from tests.sim import planted
from tests.sim.one_client import MODE, QUICK, run, settled

pytestmark = pytest.mark.sim

MKDIRS = client_namenode.MkdirsRequestProto(src="/d", masked=MODE, createParent=True)


class Pair:
    """Two NameNodes, and a client that can also call the standby directly."""

    def __init__(self, cluster: Cluster, proxy: NameNodeProxy, active: str) -> None:
        self.cluster, self.proxy, self.active = cluster, proxy, active
        self.standby = "nn2" if active == "nn1" else "nn1"
        self.link = proxy._clients[cluster.layout.namenodes.index(self.standby)]
        self._call_ids = count(1_000)
        """Ids that the proxy does not use on the same connection."""

    def process(self, name: str) -> Process:
        """Returns a process that will not be restarted."""
        node = self.cluster.nodes[name]
        node.may_run.clear()
        assert node.process is not None
        return node.process

    def kill_active(self) -> None:
        self.process(f"{self.active}/namenode").kill()

    def mkdirs_on_standby(self, retry_count: int = 1) -> asyncio.Future[Any]:
        call_id = next(self._call_ids)
        return self.link.send(
            "mkdirs", MKDIRS, deadline_ms=60_000, call_id=call_id, retry_count=retry_count
        )

    async def has_directory(self) -> bool:
        found = await self.proxy.call(
            "getFileInfo", client_namenode.GetFileInfoRequestProto(src="/d")
        )
        return bool(found.HasField("fs"))


def tell(story: Callable[[Pair], Awaitable[None]], limit: str = "2s") -> None:
    options = QUICK | {"hdfsd.ha.standby.hold.timeout": limit}
    cluster = Cluster(SimWorld("held retries"), options, session_ms=300, restart_ms=30)

    async def with_pair(proxy: NameNodeProxy) -> None:
        await story(Pair(cluster, proxy, await settled(cluster)))

    run(cluster, with_pair)


def test_a_retry_is_answered_after_the_takeover_and_a_first_attempt_is_refused() -> None:
    async def story(pair: Pair) -> None:
        pair.kill_active()
        first, retry = pair.mkdirs_on_standby(0), pair.mkdirs_on_standby()
        with pytest.raises(StandbyError):
            await first
        assert (await retry).result
        assert await pair.has_directory()

    tell(story)


def test_a_limit_of_zero_holds_nothing() -> None:
    async def story(pair: Pair) -> None:
        pair.kill_active()
        with pytest.raises(StandbyError):
            await pair.mkdirs_on_standby()

    tell(story, "0")


def test_a_silent_active_may_be_serving_so_the_retry_is_refused() -> None:
    async def story(pair: Pair) -> None:
        pair.process(f"{pair.active}/namenode").pause()
        with pytest.raises(StandbyError):
            await pair.mkdirs_on_standby()

    tell(story, "50s")


def test_without_an_election_the_wait_ends_and_the_next_retry_is_not_held() -> None:
    async def story(pair: Pair) -> None:
        pair.process(f"{pair.standby}/zkfc").kill()
        pair.kill_active()
        state = client_namenode.HAServiceStateRequestProto()
        for is_held in (True, False):
            retry = pair.mkdirs_on_standby()
            await pair.link.call("getHAServiceState", state, deadline_ms=60_000)
            assert retry.done() is not is_held
            with pytest.raises(StandbyError, match="WRITE is not supported in state standby"):
                await retry

    tell(story)


def test_the_call_of_a_closed_connection_is_not_executed() -> None:
    async def story(pair: Pair) -> None:
        controller = pair.process(f"{pair.standby}/zkfc")
        controller.kill()
        pair.kill_active()
        retry = pair.mkdirs_on_standby()
        state = client_namenode.HAServiceStateRequestProto()
        await pair.link.call("getHAServiceState", state, deadline_ms=60_000)
        assert pair.link._link is not None
        await pair.link._link.abandon("the client gives up")
        assert retry.exception() is not None
        pair.cluster.nodes[f"{pair.standby}/zkfc"].may_run.set()
        assert not await pair.has_directory()

    tell(story, "50s")


async def go_on_with_the_active(pair: Pair) -> None:
    """Sends a retry to both NameNodes, as a hedging client does, and undoes it before a kill."""
    retry = pair.mkdirs_on_standby()
    await pair.link.call(
        "getHAServiceState", client_namenode.HAServiceStateRequestProto(), deadline_ms=60_000
    )
    await pair.proxy.call("mkdirs", MKDIRS)  # Some clients give each copy its own id.
    await pair.proxy.call("delete", client_namenode.DeleteRequestProto(src="/d", recursive=True))
    await asyncio.wait([retry], timeout=1)  # The refusal must come before the hold's limit.
    pair.kill_active()
    await asyncio.gather(retry, return_exceptions=True)
    assert not await pair.has_directory(), "/d has come back"


def test_a_retry_is_not_kept_while_another_namenode_is_active() -> None:
    tell(go_on_with_the_active)


def test_a_retry_that_is_kept_undoes_a_later_call(monkeypatch: pytest.MonkeyPatch) -> None:
    planted.hold_retries_until_active(monkeypatch)
    with pytest.raises(AssertionError, match="/d has come back"):
        tell(go_on_with_the_active)


@pytest.mark.parametrize("delayed", ["the standby's question", "the retry"])
def test_the_held_copy_of_a_hedged_call_takes_no_second_effect(delayed: str) -> None:
    """A message is delayed until the kill, so the standby never sees an active NameNode."""

    async def story(pair: Pair) -> None:
        fabric = pair.cluster.world.fabric
        fabric.faults = NetworkFaults(slow_chance=0)
        await pair.link.connect(deadline_ms=60_000)
        names = ("client", pair.standby) if delayed == "the retry" else (pair.standby, pair.active)
        source, target = map(fabric.resolve, names)
        assert source is not None
        assert target is not None
        fabric.cut(source, target)
        await pair.proxy._attempt((0, 1), pair.proxy._new_call("mkdirs", MKDIRS), 1)
        pair.proxy._route.prefer(pair.cluster.layout.namenodes.index(pair.active))
        await pair.proxy.call(
            "delete", client_namenode.DeleteRequestProto(src="/d", recursive=True)
        )
        pair.kill_active()
        fabric.repair_all()
        assert not await pair.has_directory(), "/d has come back"

    tell(story, "50s")


def test_the_held_copy_of_a_refused_call_is_refused_too() -> None:
    async def story(pair: Pair) -> None:
        fabric = pair.cluster.world.fabric
        below = client_namenode.MkdirsRequestProto(src="/d/e", masked=MODE, createParent=False)
        await pair.link.connect(deadline_ms=60_000)
        fabric.cut(fabric.resolve("client"), fabric.resolve(pair.standby))
        with pytest.raises(FileNotFound):
            await pair.proxy._attempt((0, 1), pair.proxy._new_call("mkdirs", below), 0)
        pair.proxy._route.prefer(pair.cluster.layout.namenodes.index(pair.active))
        await pair.proxy.call("mkdirs", MKDIRS)
        pair.kill_active()
        await asyncio.sleep(1)
        fabric.repair_all()
        await asyncio.sleep(3)
        request = client_namenode.GetFileInfoRequestProto(src="/d/e")
        assert not (await pair.proxy.call("getFileInfo", request)).HasField("fs")
        assert pair.cluster.state_of(pair.standby).retry.found_count == 1, "the copy has arrived"

    tell(story, "50s")


def test_a_call_that_no_journal_would_show_is_not_held() -> None:
    async def story(pair: Pair) -> None:
        pair.kill_active()
        request = client_namenode.SetBalancerBandwidthRequestProto(bandwidth=5)
        with pytest.raises(StandbyError):
            await pair.link.send(
                "setBalancerBandwidth", request, deadline_ms=60_000, call_id=1_000, retry_count=1
            )

    tell(story)
