"""Racks from a script: cached, looked up in the background, and replaced all at once."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from functools import wraps
from types import SimpleNamespace
from typing import Any

import pytest

from hdfsd.base.errors import ConfigError, InvalidTopology, UnresolvedTopology
from hdfsd.namenode.blocks.topology.racks import DEFAULT_RACK
from hdfsd.namenode.blocks.topology.sources import RackSource, ScriptFailed, WrongCount
from hdfsd.namenode.calls import rack_lookups as module
from hdfsd.namenode.calls.rack_lookups import RackLookups
from hdfsd.protocol.rpc.connection import Caller
from tests.support.fakes.small_namenode import ManualClock
from tests.unit.namenode.blocks.conftest import World

A, B, C, CLIENT = "10.0.0.1", "10.0.0.2", "10.0.0.3", "10.9.9.9"


class Site:
    """A NameNode's blocks with a script that answers from `answers` once `may_answer` is set."""

    def __init__(self) -> None:
        self.world: Any = World()
        self.racks = self.world.manager.datanodes.racks
        self.answers = {A: "/r1", B: "/r2", C: "/r2", CLIENT: "/r2"}
        self.runs: list[list[str]] = []
        self.may_answer = asyncio.Event()
        self.may_answer.set()
        self.reads_one_host = False
        state: Any = SimpleNamespace(blocks=self.world.manager)
        self.lookups = RackLookups(state, ManualClock())
        self.look_up = self.lookups.after(lambda caller: None)
        self.lookups.use(RackSource(script=self.script), {})

    async def script(self, hosts: Sequence[str]) -> list[str]:
        self.runs.append(list(hosts))
        await self.may_answer.wait()
        if self.reads_one_host and len(hosts) > 1:
            raise WrongCount("printed too few")
        if not self.answers.keys() >= set(hosts):
            raise ScriptFailed("ended with code 1")
        return [self.answers[host] for host in hosts]

    async def register(self, name: str, ip: str) -> Any:
        if self.lookups.needs_script(ip):
            await self.lookups.find_datanode(ip)
        return self.world.add_node(name)

    async def refresh(self, source: RackSource | None = None) -> None:
        source = source or RackSource(script=self.script)
        self.lookups.use(source, await self.lookups.racks_from(source))


@pytest.fixture
def site() -> Site:
    return Site()


def in_loop(test: Callable[..., Awaitable[None]]) -> Callable[..., None]:
    """Runs a test in an event loop, and closes the lookups of its site."""

    async def run(arguments: dict[str, Any]) -> None:
        try:
            await test(**arguments)
        finally:
            await arguments["site"].lookups.close()

    return wraps(test)(lambda **arguments: asyncio.run(run(arguments)))


@in_loop
async def test_datanodes_that_arrive_together_share_runs_and_are_cached(site: Site) -> None:
    await site.refresh(RackSource(script=site.script, hosts_max=2))
    await asyncio.gather(*map(site.lookups.find_datanode, (A, B, A, C)))
    assert (await site.register("a", A)).location == "/r1"
    assert site.look_up(Caller("alice", None, B)) is None
    assert site.runs == [[A, B], [C]]


@in_loop
async def test_a_script_that_reads_one_argument_works(site: Site) -> None:
    site.reads_one_host = True
    await asyncio.gather(*map(site.lookups.find_datanode, (A, B)))
    assert [site.racks.of_host(ip) for ip in (A, B)] == ["/r1", "/r2"]


@in_loop
async def test_a_datanode_is_in_the_default_rack_until_the_script_works(
    site: Site, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr(module, "RETRY_S", 0)
    del site.answers[A]
    node = await site.register("a", A)
    assert (node.location, site.racks.unresolved) == (DEFAULT_RACK, {A})
    assert f"the rack of DataNode {A} is unknown: ended with code 1" in caplog.text
    site.answers[A] = "/r1"
    while site.racks.unresolved:  # noqa: ASYNC110 - there is no event for this
        await asyncio.sleep(0)
    assert node.location == "/r1"


@in_loop
async def test_unresolved_datanodes_can_be_rejected(site: Site) -> None:
    await site.refresh(RackSource(script=site.script, rejects_unresolved=True))
    del site.answers[A]
    with pytest.raises(UnresolvedTopology, match=f"Unresolved topology mapping for host {A}"):
        await site.register("a", A)
    assert not site.racks.unresolved


@in_loop
async def test_another_depth_is_refused_until_the_script_is_corrected(site: Site) -> None:
    await site.register("a", A)
    site.answers[B] = "/dc/r2"
    with pytest.raises(InvalidTopology):
        await site.register("b", B)
    site.answers[B] = "/r2"
    assert (await site.register("b", B)).location == "/r2"


@in_loop
async def test_a_client_does_not_wait_for_a_slow_script(
    site: Site, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "CLIENT_WAIT_S", 0.001)
    site.may_answer.clear()
    waiting = site.look_up(Caller("alice", None, CLIENT))
    assert waiting is not None
    await waiting
    assert site.look_up(Caller("alice", None, CLIENT)) is None
    assert site.racks.of_host(CLIENT) == DEFAULT_RACK
    site.may_answer.set()
    await site.register("a", A)
    assert site.racks.of_host(CLIENT) == "/r2"


@in_loop
async def test_a_refresh_moves_datanodes_and_forgets_clients(site: Site) -> None:
    a, b = await site.register("a", A), await site.register("b", B)
    site.racks.add_client(CLIENT, "/r2")
    site.answers = {A: "/dc/r1", B: "/dc/r3"}
    await site.refresh()
    assert (a.location, b.location, site.racks.knows(CLIENT)) == ("/dc/r1", "/dc/r3", False)
    await site.refresh(RackSource({"a": "/t1"}))
    assert (a.location, b.location, site.racks.of_host(A)) == ("/t1", DEFAULT_RACK, "/t1")


@in_loop
async def test_a_refresh_refuses_a_doubtful_table(site: Site) -> None:
    a, empty = await site.register("a", A), RackSource(doubts=["no host"])
    for source in (RackSource({A: "/r1,"}, doubts=["a comma"]), empty):
        with pytest.raises(ConfigError, match=source.doubts[0]):
            await site.refresh(source)
    assert a.location == "/r1"
    await site.refresh(RackSource())
    await site.refresh(empty)
    assert a.location == DEFAULT_RACK


@in_loop
async def test_a_wrong_refresh_moves_nothing(site: Site) -> None:
    a, b = await site.register("a", A), await site.register("b", B)
    site.answers = {A: "/r7", B: "/dc/r8"}
    with pytest.raises(ConfigError, match="same number of levels"):
        await site.refresh()
    with pytest.raises(ConfigError, match=f"is in {DEFAULT_RACK}: all racks need the same"):
        await site.refresh(RackSource({A: "/dc/r1"}))
    del site.answers[B]
    with pytest.raises(ConfigError, match="is unknown: ended with code 1"):
        await site.refresh()
    assert (a.location, b.location) == ("/r1", "/r2")
