"""The active dies, freezes or loses journals during writes: no acknowledged write is lost.

P1, P2 and P4 of docs/contributors/invariants.md, checked from outside.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable

import pytest
from hdfs_native import Client

from hdfsd.base.errors import HdfsdError, OutcomeUnknown
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL
from tests.support.real.mini_cluster import FINDS_FROZEN, MiniCluster, StartCluster
from tests.support.real.rpc_calls import rpc_client
from tests.support.waiting import wait_for
from tests.system.witnesses import (
    Watch,
    ask_active,
    assert_all_there,
    assert_journals_agree,
    client_of,
    journals_in_step,
    writing,
)

pytestmark = pytest.mark.system


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> MiniCluster:
    """One cluster for the whole module: it must survive all the tests in turn."""
    # A JournalNode that missed transactions rejoins with the next segment, as in Hadoop.
    return start_cluster(
        keys={
            "dfs.ha.log-roll.period": "1s",
            "dfs.qjournal.write-txns.timeout.ms": 10_000,
            **FINDS_FROZEN,
        }
    )


@pytest.mark.parametrize("kills", [2, pytest.param(10, marks=pytest.mark.soak)])
def test_the_active_killed_again_and_again(cluster: MiniCluster, kills: int) -> None:
    with Watch(cluster) as watch, writing(cluster, seed=100 + kills) as work:
        work.wait_for_more()
        for _ in range(kills):
            with work.fault():
                watch.kill_active()
                work.wait_for_more(1)
            work.wait_for_more()
            watch.wait_for_states("ACTIVE", "STANDBY")
    watch.assert_never_two_active()
    work.assert_only_calls_in_flight_failed()
    assert_all_there(cluster, work.writers)
    assert_journals_agree(cluster)


def test_a_journalnode_killed_while_the_active_dies(cluster: MiniCluster) -> None:
    with Watch(cluster) as watch, writing(cluster, seed=2) as work:
        for journal in ("jn1", "jn2", "jn3"):
            watch.wait_for_states("ACTIVE", "STANDBY")
            cluster[journal].kill()
            work.wait_for_more()
            with work.fault():
                watch.kill_active()
                work.wait_for_more(1)
            cluster[journal].start()
            wait_for(f"{journal} in step again", lambda: journals_in_step(cluster))
        watch.wait_for_states("ACTIVE", "STANDBY")
    watch.assert_never_two_active()
    work.assert_only_calls_in_flight_failed()
    assert_all_there(cluster, work.writers)
    assert_journals_agree(cluster)


@pytest.mark.soak
def test_a_journalnode_frozen_while_the_active_dies(cluster: MiniCluster) -> None:
    with Watch(cluster) as watch, writing(cluster, seed=3) as work:
        watch.wait_for_states("ACTIVE", "STANDBY")
        wait_for("all journals in step", lambda: journals_in_step(cluster))
        cluster["jn2"].freeze()
        try:
            work.wait_for_more()
            with work.fault():
                watch.kill_active()
                work.wait_for_more(1)
            work.wait_for_more()
        finally:
            cluster["jn2"].thaw()
        work.wait_for_more()
        watch.wait_for_states("ACTIVE", "STANDBY")
    watch.assert_never_two_active()
    work.assert_only_calls_in_flight_failed()
    assert_all_there(cluster, work.writers)
    assert_journals_agree(cluster)


def test_datanodes_killed_under_writers_and_with_the_active(cluster: MiniCluster) -> None:
    with Watch(cluster) as watch, writing(cluster, seed=4) as work:
        watch.wait_for_states("ACTIVE", "STANDBY")
        work.wait_for_more()
        with work.fault():
            cluster.kill("dn1")
            work.wait_for_more()
        with work.fault():
            cluster.kill("dn2")
            watch.kill_active()
            work.wait_for_more()
        watch.wait_for_states("ACTIVE", "STANDBY")
    watch.assert_never_two_active()
    assert_all_there(cluster, work.writers)


def test_a_frozen_active_wakes_up_deposed(cluster: MiniCluster) -> None:
    with Watch(cluster) as watch, writing(cluster, seed=5) as work:
        watch.wait_for_states("ACTIVE", "STANDBY")
        work.wait_for_more()
        frozen = watch.wait_for_active()
        process = cluster.faults.freeze(frozen)
        late = asyncio.run(late_mkdir(cluster, frozen, lambda: thaw(cluster, watch, frozen)))
        assert not isinstance(late, client_namenode.MkdirsResponseProto), late
        # The JournalNodes reject it: it exits, and its launcher restarts it as a standby.
        wait_for("its end", lambda: not process.is_alive or watch.states()[frozen] != "ACTIVE")
        watch.wait_for_states("ACTIVE", "STANDBY")
        work.wait_for_more()
    assert_all_there(cluster, work.writers)
    assert_journals_agree(cluster)
    client = client_of(cluster)
    assert "/late" not in [row.path for row in client.list_status("/", False)]


def thaw(cluster: MiniCluster, watch: Watch, frozen: str) -> None:
    """Wakes the frozen NameNode up once the other one has acknowledged writes."""
    try:
        other = cluster.address(watch.wait_for_active(other_than=frozen))
        # hdfs-native has no time-out, so a client of the nameservice may wait for the frozen one.
        Client(f"hdfs://{other}").mkdirs("/by-the-other", 0o755, True)
    finally:
        cluster.faults.thaw(frozen)


async def late_mkdir(cluster: MiniCluster, frozen: str, thaw_it: Callable[[], None]) -> object:
    """The reply of a frozen NameNode to a call that it received while the other took over."""
    address = cluster.daemon(frozen).address("rpc")
    assert address is not None
    client = rpc_client(address, CLIENT_PROTOCOL)
    request = client_namenode.MkdirsRequestProto(src="/late", createParent=True)
    request.masked.perm = 0o755
    call = asyncio.create_task(client.call("mkdirs", request, deadline_ms=60_000))
    try:
        await asyncio.to_thread(thaw_it)
        return await call
    except HdfsdError as error:
        return error
    finally:
        await client.close()


def test_without_a_majority_of_journals_nothing_is_acknowledged(cluster: MiniCluster) -> None:
    stopped = ("jn1", "jn3")
    with Watch(cluster) as watch, writing(cluster, seed=6) as work:
        watch.wait_for_states("ACTIVE", "STANDBY")
        work.wait_for_more()
        with work.fault():
            for journal in stopped:
                cluster[journal].kill()
            # The active must not outlive its quorum (P2).
            wait_for("no active NameNode", lambda: "ACTIVE" not in watch.states().values())
            before = work.acknowledged_count
            request = client_namenode.MkdirsRequestProto(src="/never", createParent=True)
            request.masked.perm = 0o755
            # No NameNode is active, or one that takes over without a quorum exits during the call.
            with pytest.raises((AssertionError, OutcomeUnknown)):
                ask_active(cluster, "mkdirs", request)
            assert work.acknowledged_count == before
            for journal in stopped:
                cluster[journal].start()
            watch.wait_for_active()
            work.wait_for_more()
        watch.wait_for_states("ACTIVE", "STANDBY")
    watch.assert_never_two_active()
    assert_all_there(cluster, work.writers)
    assert_journals_agree(cluster)
    assert "/never" not in [row.path for row in client_of(cluster).list_status("/", False)]
