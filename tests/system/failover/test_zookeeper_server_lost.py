"""Lists of three ZooKeeper servers, one of which neither answers nor refuses connections.

The addresses are proxies to one real ZooKeeper; each can be lost separately.
"""

from __future__ import annotations

import asyncio
import socket
from collections.abc import AsyncIterator, Iterator
from contextlib import ExitStack, asynccontextmanager, contextmanager, suppress

import pytest

from hdfsd.base.ports.coordination import SessionState
from hdfsd.base.ports.znode_acl import parse_acl
from hdfsd.io.locks.zookeeper import ZooKeeperCoordination
from hdfsd.io.zookeeper import connection as zookeeper_connection
from tests.support.real.zookeeper import ZooKeeper

pytestmark = [pytest.mark.system, pytest.mark.zookeeper]

HOST = "127.0.0.1"
SESSION_MS = 6000


@pytest.fixture(autouse=True)
def servers_in_the_given_order(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(zookeeper_connection.random, "shuffle", lambda _: None)


@contextmanager
def silent_server(*, accepts: bool) -> Iterator[str]:
    """The address of a socket that never answers. If `accepts` is false, its backlog is full: the
    kernel drops new connections, as if the machine were gone."""
    with ExitStack() as stack:
        listener = stack.enter_context(socket.socket())
        listener.bind((HOST, 0))
        listener.listen(16 if accepts else 0)
        address = listener.getsockname()
        while not accepts:
            waiting = stack.enter_context(socket.socket())
            waiting.settimeout(0.3)
            try:
                waiting.connect(address)
            except TimeoutError:
                break
        yield f"{HOST}:{address[1]}"


class Way:
    """A proxy that forwards connections to ZooKeeper until it is lost."""

    def __init__(self, port: int) -> None:
        self._port = port
        self._open = asyncio.Event()
        self._open.set()
        self._tasks: set[asyncio.Task[None]] = set()
        self._server: asyncio.Server | None = None
        self.address = ""
        self.used = asyncio.Event()

    async def start(self) -> None:
        self._server = await asyncio.start_server(self._serve, HOST, 0)
        self.address = f"{HOST}:{self._server.sockets[0].getsockname()[1]}"

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.used.set()
        task = asyncio.current_task()
        assert task is not None
        self._tasks.add(task)
        there, back = await asyncio.open_connection(HOST, self._port)
        try:
            with suppress(OSError):
                await asyncio.gather(self._copy(reader, back), self._copy(there, writer))
        finally:
            self._tasks.discard(task)
            writer.close()
            back.close()

    async def _copy(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        while data := await reader.read(65536):
            await self._open.wait()
            writer.write(data)
        writer.close()

    def fall_silent(self) -> None:
        self._open.clear()

    async def stop(self) -> None:
        """From now on the proxy refuses connections."""
        assert self._server is not None
        self._server.close()
        for task in tuple(self._tasks):
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)


@asynccontextmanager
async def ways(zookeeper: ZooKeeper, count: int) -> AsyncIterator[list[Way]]:
    made = [Way(zookeeper.port) for _ in range(count)]
    for way in made:
        await way.start()
    try:
        yield made
    finally:
        for way in made:
            await way.stop()


@asynccontextmanager
async def lock_of(
    servers: list[str], states: list[SessionState], name: str
) -> AsyncIterator[ZooKeeperCoordination]:
    lock = ZooKeeperCoordination(
        ",".join(servers),
        f"/hadoop-ha/{name}",
        session_timeout_ms=SESSION_MS,
        acl=parse_acl("world:anyone:rwcda"),
    )
    try:
        await lock.open(states.append)
        yield lock
    finally:
        await lock.close()


@pytest.mark.parametrize("accepts", [True, False], ids=["accepts", "drops"])
def test_a_silent_server_delays_a_start_and_no_more(zookeeper: ZooKeeper, accepts: bool) -> None:
    async def start(servers: list[str]) -> None:
        async with lock_of(servers, [], "starts") as lock:
            assert not await lock.parent_exists()

    async def story(silent: str) -> None:
        good = zookeeper.quorum
        orders = [silent, good, good], [good, silent, good], [good, good, silent]
        await asyncio.gather(*map(start, orders))

    with silent_server(accepts=accepts) as silent:
        asyncio.run(story(silent))


@pytest.mark.parametrize("accepts", [True, False], ids=["accepts", "drops"])
def test_a_session_outlives_its_server_though_the_next_is_silent(
    zookeeper: ZooKeeper, accepts: bool
) -> None:
    async def story(silent: str) -> None:
        states: list[SessionState] = []
        async with ways(zookeeper, 2) as (first, last):
            servers = [first.address, silent, last.address]
            async with lock_of(servers, states, f"stopped-{accepts}") as lock:
                await lock.format()
                assert await lock.try_lock(b"one")
                await first.stop()
                await last.used.wait()
                view = await lock.read_lock()
        assert view is not None
        assert view.mine
        assert SessionState.EXPIRED not in states

    with silent_server(accepts=accepts) as silent:
        asyncio.run(story(silent))


def test_a_session_outlives_a_server_that_falls_silent_while_it_is_asked(
    zookeeper: ZooKeeper,
) -> None:
    async def story() -> None:
        states: list[SessionState] = []
        async with ways(zookeeper, 3) as (first, second, third):
            servers = [way.address for way in (first, second, third)]
            async with lock_of(servers, states, "silent") as lock:
                await lock.format()
                assert await lock.try_lock(b"one")
                first.fall_silent()
                while not second.used.is_set():
                    # A status page also limits how long it waits for a reply.
                    with suppress(TimeoutError):
                        async with asyncio.timeout(0.2):
                            await lock.read_lock()
                view = await lock.read_lock()
        assert view is not None
        assert view.mine
        assert SessionState.EXPIRED not in states

    asyncio.run(story())
