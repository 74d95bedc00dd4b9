"""A JournalNode returns while TCP backs off, and another one is lost two seconds later (P16)."""

from __future__ import annotations

import asyncio
import math

import pytest

from hdfsd.client.namenodes.proxy import NameNodeProxy
from hdfsd.journal.quorum.stalls import StallWatch
from hdfsd.protocol.transfer import link_renewal
from hdfsd.protocol.transfer.stuck_links import StuckLinkRule
from hdfsd.protocol.wire.messages import client_namenode
from simulator.cluster import Cluster
from simulator.ports.world import SimWorld
from tests.sim.one_client import MODE, run, settled

pytestmark = pytest.mark.sim

RETURN_S, CALL_S = 2.0, 0.5
REQUESTS, REPLIES, BOTH = "requests", "replies", "both"


def delay_after_return(
    away_s: float, lost: str, absent: tuple[str, ...] = ("jn3",), *, is_needed: bool = False
) -> float:
    """Returns the time until an edit is written and the standby has applied it. If the
    JournalNode `is_needed`, the other one is lost just before the return."""
    world = SimWorld(f"returned {away_s} {lost}")
    world.fabric.backs_off = True
    options = {"dfs.ha.tail-edits.period": "200ms"}
    cluster = Cluster(world, options, session_ms=10_000, restart_ms=2_000)
    delays_s = []

    async def tell(proxy: NameNodeProxy) -> None:
        async def make(path: str) -> None:
            request = client_namenode.MkdirsRequestProto(src=path, masked=MODE, createParent=True)
            await proxy.call("mkdirs", request)

        await make("/before")
        active = await settled(cluster)
        process = cluster.nodes[f"{active}/namenode"].process
        for journal in (cluster.machines[name].host for name in absent):
            for namenode in (cluster.machines[name].host for name in cluster.namenodes):
                if lost != REPLIES:
                    world.fabric.cut(namenode, journal)
                if lost != REQUESTS:
                    world.fabric.cut(journal, namenode)
        during = asyncio.ensure_future(make("/during"))
        await asyncio.sleep(away_s)
        if is_needed:
            cluster.power_off("jn1")
        world.fabric.repair_all()
        await asyncio.sleep(RETURN_S)
        if not is_needed:
            cluster.power_off("jn1")
        began_s = world.loop.time()
        await make("/after")
        while len({one.state.applied_txid for one in cluster.contexts.values()}) > 1:  # noqa: ASYNC110
            await asyncio.sleep(0.01)
        has_ended = cluster.nodes[f"{active}/namenode"].process is not process
        delays_s.append(math.inf if has_ended else world.loop.time() - began_s)
        await during
        cluster.power_on("jn1")

    run(cluster, tell)
    return delays_s[0]


@pytest.mark.parametrize("lost", [REQUESTS, REPLIES, BOTH])
@pytest.mark.parametrize("away_s", [3.3, 14])
def test_a_returned_journalnode_is_used_by_writer_and_tailer(away_s: float, lost: str) -> None:
    assert delay_after_return(away_s, lost) < CALL_S


def test_a_journalnode_is_used_that_returns_after_its_connections_have_ended() -> None:
    assert delay_after_return(47, BOTH) < CALL_S


def test_a_returned_journalnode_replaces_a_silent_one() -> None:
    assert delay_after_return(8, BOTH, is_needed=True) < CALL_S


def test_the_writer_survives_the_reset_of_all_its_connections() -> None:
    assert delay_after_return(14, BOTH, ("jn1", "jn2", "jn3")) < CALL_S


@pytest.mark.parametrize("lost", [REQUESTS, REPLIES])
@pytest.mark.planted
def test_planted_bug_a_stuck_connection_is_kept(lost: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(StuckLinkRule, "is_stuck", lambda *_, **__: False)
    assert delay_after_return(14, lost) > RETURN_S


@pytest.mark.planted
def test_planted_bug_an_attempt_to_connect_backs_off(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(link_renewal, "FIRST_PROBE_S", 3600)
    assert delay_after_return(47, BOTH) > CALL_S


@pytest.mark.planted
def test_planted_bug_the_writer_waits_for_a_silent_journalnode(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(StallWatch, "until_stalled", lambda *_, **__: asyncio.Event().wait())
    assert delay_after_return(8, BOTH, is_needed=True) > CALL_S
