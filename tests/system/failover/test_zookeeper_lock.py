"""The election's lock in a real ZooKeeper: sessions end, links are cut, lock holders die."""

from __future__ import annotations

import asyncio
import re
import signal
import sys
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress

import pytest
from kazoo.client import KazooClient
from kazoo.handlers.threading import KazooTimeoutError
from kazoo.security import ACL, ANYONE_ID_UNSAFE, OPEN_ACL_UNSAFE

from hdfsd.base.errors import ConnectFailed, OutcomeUnknown, StorageError
from hdfsd.base.ports.coordination import SessionState
from hdfsd.base.ports.znode_acl import Credential, ZnodeAclEntry, parse_acl, parse_auth
from hdfsd.io.locks.zookeeper import BREADCRUMB_NAME, ZooKeeperCoordination
from tests.support.real.ports import HOST, free_ports
from tests.support.real.processes import Processes
from tests.support.real.zookeeper import ZooKeeper

pytestmark = [pytest.mark.system, pytest.mark.zookeeper]

SESSION_MS = 30_000
SHORT_SESSION_MS = 5000
"""The session of the tests that wait for a time-out."""
OPEN = parse_acl("world:anyone:rwcda")
HOLDER = """
import asyncio, sys
from hdfsd.base.ports.znode_acl import parse_acl
from hdfsd.io.locks.zookeeper import ZooKeeperCoordination
async def main():
    lock = ZooKeeperCoordination(
        sys.argv[1], sys.argv[2], session_timeout_ms=int(sys.argv[3]),
        acl=parse_acl("world:anyone:rwcda"))
    await lock.open(lambda state: None)
    assert await lock.try_lock(b"the other process")
    print("locked", flush=True)
    await asyncio.sleep(600)
asyncio.run(main())
"""
Lock = ZooKeeperCoordination


class News:
    """The events of a session, in order."""

    def __init__(self) -> None:
        self.states: asyncio.Queue[SessionState] = asyncio.Queue()

    def __call__(self, state: SessionState) -> None:
        self.states.put_nowait(state)

    async def next(self) -> SessionState:
        return await self.states.get()


def lock_of(
    zookeeper: ZooKeeper,
    name: str,
    acl: Sequence[ZnodeAclEntry] = OPEN,
    auth: Sequence[Credential] = (),
    session_ms: int = SESSION_MS,
) -> Lock:
    return Lock(
        zookeeper.quorum,
        name if name.startswith("/") else f"/hadoop-ha/{name}",
        session_timeout_ms=session_ms,
        acl=acl,
        auth=auth,
    )


def play(
    zookeeper: ZooKeeper,
    name: str,
    story: Callable[[Lock, Lock, News], Awaitable[None]],
    session_ms: int = SESSION_MS,
) -> None:
    """Opens two controllers' sessions and runs the story; the events are those of the first."""

    async def tell() -> None:
        one, two = lock_of(zookeeper, name, session_ms=session_ms), lock_of(zookeeper, name)
        news = News()
        try:
            async with asyncio.timeout(60):
                await one.open(news)
                assert await news.next() is SessionState.CONNECTED
                await one.format()
                await two.open(lambda _: None)
                await story(one, two, news)
        finally:
            await one.close()
            await two.close()

    asyncio.run(tell())


def test_one_holds_it_and_all_see_who(zookeeper: ZooKeeper) -> None:
    async def story(one: Lock, two: Lock, news: News) -> None:
        assert await one.read_lock() is None
        assert await one.try_lock(b"one")
        assert await one.try_lock(b"one"), "it is ours already"
        assert not await two.try_lock(b"two")
        mine, others = await one.read_lock(), await two.read_lock()
        assert mine is not None
        assert others is not None
        assert (mine.data, mine.mine) == (b"one", True)
        assert (others.data, others.mine) == (b"one", False)
        await two.unlock()
        changed = asyncio.Event()
        assert await two.read_lock(changed.set) is not None
        await one.unlock()
        await changed.wait()
        assert await two.try_lock(b"two")

    play(zookeeper, "holders", story)


def test_a_closed_session_takes_its_lock_along_at_once(zookeeper: ZooKeeper) -> None:
    async def story(one: Lock, two: Lock, news: News) -> None:
        assert await one.try_lock(b"one")
        changed = asyncio.Event()
        await two.read_lock(changed.set)
        await one.close()
        await changed.wait()
        assert await two.try_lock(b"two")
        with pytest.raises(ConnectFailed):
            await one.read_lock()
        assert news.states.empty(), "a session that was closed tells nothing"

    play(zookeeper, "closing", story)


def test_a_killed_holder_loses_it_when_its_session_ends(
    zookeeper: ZooKeeper, processes: Processes
) -> None:
    async def story(one: Lock, two: Lock, news: News) -> None:
        words = (zookeeper.quorum, "/hadoop-ha/killed", str(SHORT_SESSION_MS))
        holder = processes.start("holder", [sys.executable, "-c", HOLDER, *words])
        await asyncio.to_thread(holder.wait_for_output, "locked")
        changed = asyncio.Event()
        view = await one.read_lock(changed.set)
        assert view is not None
        assert (view.data, view.mine) == (b"the other process", False)
        holder.kill()
        await changed.wait()
        assert await one.try_lock(b"one")

    play(zookeeper, "killed", story)


def test_a_session_that_expires_is_told(zookeeper: ZooKeeper) -> None:
    async def story(one: Lock, two: Lock, news: News) -> None:
        assert await one.try_lock(b"one")
        changed = asyncio.Event()
        await two.read_lock(changed.set)
        client = one._client
        assert client is not None
        identity = client.client_id
        while not changed.is_set():
            await asyncio.to_thread(end_session, zookeeper, identity)
            with suppress(TimeoutError):
                await asyncio.wait_for(changed.wait(), 1)
        assert await two.try_lock(b"two")
        while await news.next() is not SessionState.EXPIRED:
            pass
        await one.open(news)
        view = await one.read_lock()
        assert view is not None
        assert not view.mine

    play(zookeeper, "expiring", story)


def end_session(zookeeper: ZooKeeper, identity: tuple[int, bytes]) -> None:
    """Takes over a session and closes it, so that it is expired for its owner. The owner may be
    fast enough to take it back first."""
    thief = KazooClient(zookeeper.quorum, client_id=identity)
    with suppress(KazooTimeoutError):
        thief.start()
        thief.stop()
        thief.close()


def test_a_link_that_comes_back_in_time_loses_nothing(zookeeper: ZooKeeper) -> None:
    async def story(one: Lock, two: Lock, news: News) -> None:
        assert await one.try_lock(b"one")
        zookeeper.signal(signal.SIGSTOP)
        try:
            assert await news.next() is SessionState.SUSPENDED
        finally:
            zookeeper.signal(signal.SIGCONT)
        # The server was stopped: it decides whether the session is still valid.
        state = await news.next()
        view = await two.read_lock()
        if state is SessionState.CONNECTED:
            assert view is not None
            assert view.data == b"one"
        else:
            assert state is SessionState.EXPIRED
            assert view is None

    play(zookeeper, "cut", story, SHORT_SESSION_MS)


def test_breadcrumb(zookeeper: ZooKeeper) -> None:
    async def story(one: Lock, two: Lock, news: News) -> None:
        assert await one.read_breadcrumb() is None
        await one.write_breadcrumb(b"one", None)
        with pytest.raises(OutcomeUnknown, match="NodeExists"):
            await two.write_breadcrumb(b"two", None)
        found = await two.read_breadcrumb()
        assert found is not None
        assert (found.data, found.version) == (b"one", 0)
        await two.write_breadcrumb(b"two", found.version)
        with pytest.raises(OutcomeUnknown, match="BadVersion"):
            await one.write_breadcrumb(b"one", found.version)
        with pytest.raises(OutcomeUnknown, match="BadVersion"):
            await one.delete_breadcrumb(found.version)
        # A controller whose lock was deleted by a user can't know who owns the breadcrumb now.
        with pytest.raises(OutcomeUnknown, match="NoNode"):
            await two.delete_breadcrumb(found.version + 1)
        assert await two.try_lock(b"two")
        with pytest.raises(OutcomeUnknown, match="BadVersion"):
            await two.delete_breadcrumb(found.version)
        assert await one.read_lock() is not None, "both or none"
        changed = asyncio.Event()
        await one.read_lock(changed.set)
        await two.delete_breadcrumb(found.version + 1)
        await changed.wait()
        assert await one.try_lock(b"one"), "the lock went along, though the session lives on"
        assert await one.read_breadcrumb() is None
        with pytest.raises(OutcomeUnknown, match="NoNode"):
            await one.delete_breadcrumb(0)
        with pytest.raises(OutcomeUnknown, match="NoNode"):
            await one.write_breadcrumb(b"one", 3)

    play(zookeeper, "breadcrumbs", story)


def test_formatting_removes_what_a_former_election_left(zookeeper: ZooKeeper) -> None:
    async def story(one: Lock, two: Lock, news: News) -> None:
        assert await one.try_lock(b"one")
        await one.write_breadcrumb(b"one", None)
        await two.format()
        assert await two.read_lock() is None
        assert await two.read_breadcrumb() is None
        assert await one.parent_exists()

    play(zookeeper, "formatted", story)


@pytest.mark.parametrize("who", ["world:anyone", "digest:hdfs:Rqc/eU/YLg4bkzNvY5214ox3UMs="])
def test_formatting_again_needs_no_right_to_change_an_acl_that_is_right(
    zookeeper: ZooKeeper, who: str
) -> None:
    async def story() -> None:
        acl, auth = parse_acl(f"{who}:rwcd"), parse_auth("digest:hdfs:secret")
        lock = lock_of(zookeeper, f"/without-a-{who[:5]}/ns1", acl, auth)
        try:
            await lock.open(lambda _: None)
            await lock.format()
            assert await lock.try_lock(b"one")
            await lock.write_breadcrumb(b"one", None)
            await lock.format()
            assert await lock.parent_exists()
            assert await lock.read_lock() is None
            assert await lock.read_breadcrumb() is None
        finally:
            await lock.close()

    asyncio.run(story())


@pytest.mark.parametrize(
    ("there", "configured", "missing", "znode"),
    [
        ("rwcd", "rwcda", "'a' (admin)", ""),
        ("wcd", "wcd", "'a' (admin)", ""),
        ("rwca", "rwca", "'d' (delete)", "/ns1"),
        ("rwda", "rwda", "'c' (create)", ""),
        ("wcda", "wcda", "'r' (read)", "/ns1"),
    ],
)
def test_formatting_without_a_right_names_it_and_changes_nothing(
    zookeeper: ZooKeeper, there: str, configured: str, missing: str, znode: str
) -> None:
    async def story() -> None:
        top = f"/with-{there}"
        others = KazooClient(zookeeper.quorum)
        await asyncio.to_thread(others.start)
        for path in (top, f"{top}/ns1", f"{top}/ns1/{BREADCRUMB_NAME}"):
            others.create(path, b"", acl=OPEN_ACL_UNSAFE)
        (entry,) = parse_acl(f"world:anyone:{there}")
        for path in (f"{top}/ns1", top):
            others.set_acls(path, [ACL(entry.permissions, ANYONE_ID_UNSAFE)])
        lock = lock_of(zookeeper, f"{top}/ns1", parse_acl(f"world:anyone:{configured}"))
        said = re.escape(f"the right {missing} on {top}{znode} is missing")
        try:
            await lock.open(lambda _: None)
            for _ in range(2):
                with pytest.raises(StorageError, match=f"{said}.*Nothing was changed"):
                    await lock.format()
                assert others.exists(f"{top}/ns1/{BREADCRUMB_NAME}") is not None
        finally:
            await lock.close()
            others.stop()
            others.close()

    asyncio.run(story())


def test_a_first_format_whose_acl_forbids_the_next_znode_leaves_none(zookeeper: ZooKeeper) -> None:
    async def story(one: Lock, two: Lock, news: News) -> None:
        lock = lock_of(zookeeper, "/never-made/ns1", parse_acl("world:anyone:rwda"))
        try:
            await lock.open(lambda _: None)
            with pytest.raises(
                StorageError, match=r"right 'c' \(create\) on /never-made is missing"
            ):
                await lock.format()
        finally:
            await lock.close()
        repeated = lock_of(zookeeper, "/never-made/ns1")
        try:
            await repeated.open(lambda _: None)
            await repeated.format()
            assert await repeated.try_lock(b"one")
        finally:
            await repeated.close()

    play(zookeeper, "beside", story)


def test_a_chroot_that_does_not_exist_is_not_made(zookeeper: ZooKeeper) -> None:
    async def story() -> None:
        lock = Lock(
            f"{zookeeper.quorum}/mispelt", "/hadoop-ha/ns", session_timeout_ms=SESSION_MS, acl=OPEN
        )
        try:
            await lock.open(lambda _: None)
            assert not await lock.parent_exists()
            with pytest.raises(StorageError, match="ends with /mispelt, which does not exist"):
                await lock.format()
        finally:
            await lock.close()

    asyncio.run(story())


def test_without_its_parent(zookeeper: ZooKeeper) -> None:
    async def story() -> None:
        lock = lock_of(zookeeper, "never-formatted")
        await lock.open(lambda _: None)
        try:
            assert not await lock.parent_exists()
            assert await lock.read_lock() is None
            with pytest.raises(StorageError, match="-formatZK"):
                await lock.try_lock(b"x")
        finally:
            await lock.close()

    asyncio.run(story())


def test_only_who_knows_the_secret_takes_part(zookeeper: ZooKeeper) -> None:
    async def story() -> None:
        # The digest of hdfs:secret, as ZooKeeper's DigestAuthenticationProvider computes it.
        acl = parse_acl("digest:hdfs:Rqc/eU/YLg4bkzNvY5214ox3UMs=:rwcda")
        friend = lock_of(zookeeper, "/secret/ns1", acl, parse_auth("digest:hdfs:secret"))
        stranger = lock_of(zookeeper, "/secret/ns1", acl, parse_auth("digest:hdfs:guess"))
        outsider = lock_of(zookeeper, "/secret/ns1")
        try:
            await outsider.open(lambda _: None)
            await friend.open(lambda _: None)
            await stranger.open(lambda _: None)
            await friend.format()
            assert await friend.try_lock(b"friend")
            await friend.write_breadcrumb(b"friend", None)
            for attempt in (
                stranger.try_lock(b"stranger"),
                stranger.read_lock(),
                stranger.read_breadcrumb(),
                stranger.write_breadcrumb(b"stranger", 0),
                outsider.format(),
            ):
                with pytest.raises(StorageError, match=r"compare ha\.zookeeper\.acl"):
                    await attempt
        finally:
            for lock in (friend, stranger, outsider):
                await lock.close()

    asyncio.run(story())


def test_nobody_answers() -> None:
    async def story() -> None:
        closed = f"{HOST}:{free_ports(1)[0]}"
        lock = Lock(closed, "/hadoop-ha/x", session_timeout_ms=300, acl=OPEN)
        with pytest.raises(ConnectFailed, match=f"no ZooKeeper of {closed} answered in 300"):
            await lock.open(lambda _: None)

    asyncio.run(story())
