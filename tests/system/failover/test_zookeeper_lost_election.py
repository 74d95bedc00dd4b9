"""ZooKeeper loses the election's znodes, on all servers or silently on one of them."""

from __future__ import annotations

import asyncio
import shutil
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from pathlib import Path

import pytest
from kazoo.security import make_digest_acl

from hdfsd.base.errors import LinkError, StorageError
from hdfsd.base.ids import Address
from hdfsd.base.ports.coordination import Breadcrumb, ElectionLost
from hdfsd.base.ports.znode_acl import parse_acl
from hdfsd.daemons.failover import NO_PARENT
from hdfsd.io.locks.zookeeper import BREADCRUMB_NAME, LOCK_NAME, ZooKeeperCoordination
from tests.support.real.processes import Processes
from tests.support.real.zookeeper import ZooKeeper
from tests.support.real.zookeeper_ensemble import LAST, NAMES, ZooKeeperEnsemble, client_at
from tests.support.waiting import PATIENCE_S
from tests.system.controller_pair import in_zookeeper, started

pytestmark = [pytest.mark.system, pytest.mark.zookeeper]

DIRECTORY = "/hadoop-ha/ns1"


def test_running_controllers_rebuild_the_election_and_a_new_one_refuses(
    zookeeper: ZooKeeper, tmp_path: Path
) -> None:
    acl = make_digest_acl("hdfs", "secret", all=True)
    keys = in_zookeeper(zookeeper, "/hadoop-ha") | {
        "ha__zookeeper__quorum": f"{zookeeper.quorum}/site/hdfs",
        "ha__zookeeper__acl": f"digest:{acl.id.id}:rwcda",
        "ha__zookeeper__auth": "digest:hdfs:secret",
    }
    parents = ("/site/hdfs", "/site/hdfs/hadoop-ha", f"/site/hdfs{DIRECTORY}")
    znodes = (*parents, f"{parents[-1]}/{LOCK_NAME}", f"{parents[-1]}/{BREADCRUMB_NAME}")
    with client_at(zookeeper.quorum) as client:
        client.ensure_path(parents[0])
        client.add_auth("digest", "hdfs:secret")
        with started(tmp_path, **keys) as pair:
            loss = client.transaction()
            for path in reversed(znodes):
                loss.delete(path)
            assert loss.commit() == [True] * len(znodes)

            def is_rebuilt() -> bool:
                return all(map(client.exists, znodes)) and b"nn1" in client.get(znodes[-1])[0]

            pair.until("nn1 has the election again", is_rebuilt)
            assert [client.get_acls(path)[0] for path in znodes] == [[acl]] * len(znodes)
            assert client.get_acls("/site")[0] != [acl]
            assert (pair.state("nn1"), pair.state("nn2")) == ("active", "standby")
            pair.processes.kill("nn1")
            pair.until_state("nn2", "active")
            assert pair.fenced.read_text() == "nn1\n"

            pair.processes.kill("zkfc-nn1", "zkfc-nn2")
            client.delete(parents[1], recursive=True)
            pair.start_controller("nn2")
            assert pair.processes["zkfc-nn2"].wait() == NO_PARENT
            assert not client.exists(parents[1])


@pytest.fixture
def ensemble(processes: Processes, zookeeper_command: list[str]) -> ZooKeeperEnsemble:
    return ZooKeeperEnsemble(processes, zookeeper_command)


@pytest.mark.soak
def test_a_new_controller_takes_over_under_a_leader_that_has_forgotten(
    ensemble: ZooKeeperEnsemble, tmp_path: Path
) -> None:
    """The followers keep the lock of a session that the leader does not know, and never ends."""
    keys = {
        "ha__zookeeper__quorum": ensemble.quorum,
        "ha__zookeeper__session-timeout__ms": "60000",
    }
    with started(tmp_path / "pair", **keys) as pair:
        pair.processes.kill("zkfc-nn2")
        ensemble.make_last_forget()
        pair.processes.kill("zkfc-nn1")
        ensemble.elect_last()
        pair.start_controller("nn2")
        pair.until_state("nn2", "active")
        assert pair.state("nn1") == "standby"
        assert "ZooKeeper has lost" in pair.log_of("nn2")
    for name in NAMES:
        with client_at(ensemble.address(name)) as client:
            assert b"nn2" in client.get(f"{DIRECTORY}/{BREADCRUMB_NAME}")[0]


@pytest.mark.soak
def test_the_election_returns_after_all_servers_were_emptied(
    ensemble: ZooKeeperEnsemble, tmp_path: Path
) -> None:
    """This is the cure for torn logs on a majority of the servers."""
    with started(tmp_path / "pair", ha__zookeeper__quorum=ensemble.quorum) as pair:
        ensemble.processes.kill(*NAMES)
        for name in NAMES:
            shutil.rmtree(ensemble.data(name))
        ensemble.start(*NAMES)
        pair.processes.kill("nn1")
        pair.until_state("nn2", "active")
        assert "nn1" in pair.fenced.read_text()


@asynccontextmanager
async def opened(*servers: str) -> AsyncIterator[ZooKeeperCoordination]:
    """Opens a session with the first of the servers; it may later move to the others."""
    acl = parse_acl("world:anyone:rwcda")
    lock = ZooKeeperCoordination(",".join(servers), DIRECTORY, session_timeout_ms=60_000, acl=acl)
    try:
        await lock.open(lambda _: None)
        await move(lock, servers[0])
        yield lock
    finally:
        await lock.close()


def server_of(lock: ZooKeeperCoordination) -> str:
    return str(lock._connected().handler.server)


async def move(lock: ZooKeeperCoordination, server: str) -> None:
    lock.avoid(set(lock.servers) - {Address.parse(server, 0)})
    await answered(lock.read_breadcrumb)
    assert server_of(lock) == server
    lock.avoid(())


async def answered[T](request: Callable[[], Awaitable[T]]) -> T:
    """Repeats a request until it has an answer, as the elector does."""
    async with asyncio.timeout(PATIENCE_S):
        while True:
            with suppress(LinkError):
                return await request()
            await asyncio.sleep(0.05)


@pytest.mark.soak
def test_a_session_leaves_a_follower_that_has_forgotten(ensemble: ZooKeeperEnsemble) -> None:
    async def story() -> None:
        async with opened(ensemble.address("zk1")) as first:
            await first.format()
            await first.write_breadcrumb(b"first", None)
        await asyncio.to_thread(ensemble.make_last_forget)
        async with opened(ensemble.address(LAST), ensemble.address("zk1")) as lock:
            assert await lock.read_breadcrumb() is None
            assert await lock.parent_exists()
            assert await answered(lambda: lock.try_lock(b"second"))
            assert await lock.read_breadcrumb() == Breadcrumb(b"first", 0)

    asyncio.run(story())


@pytest.mark.soak
def test_a_session_leaves_a_follower_that_has_missed_a_failover(
    ensemble: ZooKeeperEnsemble,
) -> None:
    """The follower falls back to an older snapshot, and lacks the log up to the damaged one."""
    whole, outdated = ensemble.address("zk1"), ensemble.address(LAST)

    def fall_back(name: str, snapshot: bytes) -> None:
        ensemble.make_last_forget()
        ensemble.processes[LAST].stop()
        (ensemble.data(LAST) / name).write_bytes(snapshot)
        ensemble.start(LAST)

    async def story() -> None:
        async with opened(whole) as first:
            await first.format()
            assert await first.try_lock(b"first")
            await first.write_breadcrumb(b"first", None)
            await asyncio.to_thread(ensemble.refill_last)
            older = ensemble.newest(LAST, "snapshot")
            snapshot = older.read_bytes()
        async with opened(whole, outdated) as lock:
            assert await lock.try_lock(b"second")
            await lock.write_breadcrumb(b"second", 0)
            view = await lock.read_lock()
            await asyncio.to_thread(fall_back, older.name, snapshot)
            await move(lock, outdated)
            assert await answered(lock.read_lock) == view

            await move(lock, outdated)
            assert await lock.read_breadcrumb() == Breadcrumb(b"first", 0)
            with pytest.raises(LinkError, match=r"has another .* than the leader"):
                await lock.write_breadcrumb(b"again", 0)
            assert await answered(lock.read_breadcrumb) == Breadcrumb(b"second", 1)

    asyncio.run(story())


@pytest.mark.soak
def test_no_election_is_rebuilt_in_another_ensemble(
    zookeeper_command: list[str], processes: Processes, tmp_path: Path
) -> None:
    """The address of a controller's ZooKeeper leads to other servers after a while."""

    async def story(own: ZooKeeper) -> None:
        async with opened(own.quorum) as lock:
            await lock.format()
            assert await lock.try_lock(b"one")
            with client_at(own.quorum) as client:
                client.delete(DIRECTORY, recursive=True)
            with pytest.raises(ElectionLost):
                await lock.try_lock(b"one")
            await lock.close()
            own.kill()
            other = await asyncio.to_thread(
                ZooKeeperEnsemble, processes, zookeeper_command, first_port=own.port
            )
            await lock.open(lambda _: None)
            with pytest.raises(StorageError, match="-formatZK"):
                await lock.try_lock(b"one")
            copies = await lock.copies(lock.servers, 30_000)
            assert [copy.has_parent for copy in copies.values()] == [False]
            assert server_of(lock) == other.address("zk1")

    with ZooKeeper(zookeeper_command, tmp_path / "own") as own:
        own.wait_until_serving()
        asyncio.run(story(own))
