"""Adapter. The election's lock and breadcrumb in a real ZooKeeper (ports.coordination, D9).

The znodes are those of Hadoop's failover controllers, so that both can take part in one election
(docs/reference/protocol.md#znodes).

To seize the lock, one transaction writes the breadcrumb again on the condition of its version,
deletes the lock and creates its own. The lock's own version can't be the condition, because it is
always 0.
"""

from __future__ import annotations

import asyncio
import ssl
import threading
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from functools import partial

from kazoo import exceptions as zk
from kazoo.client import KazooClient
from kazoo.protocol.states import EventType, WatchedEvent
from kazoo.security import ACL, Id

from hdfsd.base.errors import OutcomeUnknown, StorageError
from hdfsd.base.ids import Address
from hdfsd.config.nameservices import ZOOKEEPER_PORT
from hdfsd.io.zookeeper.format import format_znode
from hdfsd.io.zookeeper.sasl import ZooKeeperLogin
from hdfsd.io.zookeeper.session import ZooKeeperSession, call_in_loop, committed, in_thread
from hdfsd.ports.coordination import Breadcrumb, LockView, SessionState
from hdfsd.ports.znode_acl import Credential, ZnodeAclEntry

LOCK_NAME = "ActiveStandbyElectorLock"
BREADCRUMB_NAME = "ActiveBreadCrumb"
VERSION_MAX = 2**31 - 1


class ZooKeeperCoordination(ZooKeeperSession):
    def __init__(
        self,
        quorum: str,
        directory: str,
        *,
        session_timeout_ms: int,
        acl: Sequence[ZnodeAclEntry],
        auth: Sequence[Credential] = (),
        retries_max: int = 3,
        tls: ssl.SSLContext | None = None,
        login: ZooKeeperLogin | None = None,
    ) -> None:
        """Creates the lock service. `quorum` is `host:port,host:port`, and `directory` is
        `<ha.zookeeper.parent-znode>/<nameservice>`."""
        super().__init__(
            quorum,
            session_timeout_ms=session_timeout_ms,
            auth=auth,
            retries_max=retries_max,
            tls=tls,
            login=login,
        )
        self._directory = directory
        self._lock_path = f"{directory}/{LOCK_NAME}"
        self._breadcrumb_path = f"{directory}/{BREADCRUMB_NAME}"
        self._acl = [ACL(entry.permissions, Id(entry.scheme, entry.identity)) for entry in acl]

    async def open(self, on_session: Callable[[SessionState], None]) -> None:
        loop = asyncio.get_running_loop()
        timer: asyncio.TimerHandle | None = None

        def report(state: SessionState) -> None:
            nonlocal timer
            if timer is not None:
                timer.cancel()
            if state is SessionState.SUSPENDED:
                timer = loop.call_later(
                    self._session_timeout_ms / 1000, _accept_older, self._client
                )
            on_session(state)

        await super().open(report)

    def _new_client(self) -> KazooClient:
        client = super()._new_client()
        client.handler.before_ping = partial(_await_turn, asyncio.get_running_loop())
        return client

    async def parent_exists(self) -> bool:
        return await self._ask("exists_async", self._directory) is not None

    async def format(self, *, keep: bool = False) -> None:
        client = self._connected()
        work = in_thread(lambda: format_znode(client, self._directory, self._acl, keep=keep))
        await self._translated(work, self._directory)

    async def try_lock(self, data: bytes) -> bool:
        try:
            await self._ask("create_async", self._lock_path, data, acl=self._acl, ephemeral=True)
        except zk.NodeExistsError:
            # We may have created the lock ourselves, in an attempt whose reply was lost.
            view = await self.read_lock()
            return view is not None and view.mine
        except zk.NoNodeError as error:
            raise StorageError(
                f"Parent znode {self._directory} does not exist."
                " Run with -formatZK flag to initialize ZooKeeper."
            ) from error
        return True

    @property
    def servers(self) -> Sequence[Address]:
        listed = self._quorum.partition("/")[0]
        return [Address.parse(server.strip(), ZOOKEEPER_PORT) for server in listed.split(",")]

    def avoid(self, servers: Collection[Address]) -> None:
        if self._client is not None:
            self._client.handler.avoid(servers)

    async def seize_lock(self, holder: bytes, data: bytes) -> bool:
        # Every lock has version 0, so the condition is the version of the breadcrumb, which each
        # new holder writes before it makes its NameNode active.
        crumb, view = await self.read_breadcrumb(), await self.read_lock()
        if crumb is None or view is None or not crumb.data == view.data == holder:
            return view is not None and view.mine
        transaction = self._connected().transaction()
        transaction.set_data(self._breadcrumb_path, holder, crumb.version)
        transaction.delete(self._lock_path)
        transaction.create(self._lock_path, data, acl=self._acl, ephemeral=True)
        try:
            await self._translated(
                asyncio.ensure_future(committed(transaction)), self._lock_path, "d"
            )
        except (zk.BadVersionError, zk.NoNodeError):
            return False
        return True

    async def rehearse(self) -> None:
        # ZooKeeper checks the rights before the version, which no breadcrumb ever reaches. The
        # transaction therefore always fails, and creates nothing.
        transaction = self._connected().transaction()
        transaction.create(f"{self._lock_path}-rehearsal", acl=self._acl, ephemeral=True)
        transaction.set_data(self._breadcrumb_path, b"", VERSION_MAX)
        with suppress(zk.BadVersionError, zk.NoNodeError):
            await self._translated(
                asyncio.ensure_future(committed(transaction)), self._lock_path, "c"
            )

    async def read_lock(self, on_change: Callable[[], None] | None = None) -> LockView | None:
        watch = None if on_change is None else _watch(asyncio.get_running_loop(), on_change)
        try:
            data, stat = await self._ask("get_async", self._lock_path, watch=watch)
        except zk.NoNodeError:
            return None
        return LockView(data, stat.ephemeralOwner == self.session_id)

    async def unlock(self) -> None:
        view = await self.read_lock()
        if view is not None and view.mine:
            await self._ask("delete_async", self._lock_path)

    async def read_breadcrumb(self) -> Breadcrumb | None:
        try:
            data, stat = await self._ask("get_async", self._breadcrumb_path)
        except zk.NoNodeError:
            return None
        return Breadcrumb(data, stat.version)

    async def write_breadcrumb(self, data: bytes, version: int | None) -> None:
        try:
            if version is None:
                await self._ask("create_async", self._breadcrumb_path, data, acl=self._acl)
            else:
                await self._ask("set_async", self._breadcrumb_path, data, version=version)
        except (zk.NodeExistsError, zk.BadVersionError, zk.NoNodeError) as error:
            raise self._changed_elsewhere(error) from error

    async def delete_breadcrumb(self, version: int) -> None:
        # Deleting the lock in the same transaction frees it one write earlier.
        transaction = self._connected().transaction()
        transaction.delete(self._breadcrumb_path, version)
        transaction.delete(self._lock_path)
        try:
            await self._translated(
                asyncio.ensure_future(committed(transaction)), self._breadcrumb_path, "d"
            )
        except (zk.BadVersionError, zk.NoNodeError) as error:
            raise self._changed_elsewhere(error) from error

    def _changed_elsewhere(self, error: Exception) -> OutcomeUnknown:
        return OutcomeUnknown(
            f"{self._breadcrumb_path} was changed by another process: {type(error).__name__}"
        )


def _await_turn(loop: asyncio.AbstractEventLoop) -> None:
    """Waits in kazoo's thread until the event loop has made a turn. That thread would otherwise
    keep the lock for a controller that can't act (R8)."""
    turned = threading.Event()
    call_in_loop(loop, turned.set)
    while loop.is_running() and not turned.wait(1):
        pass


def _accept_older(client: KazooClient | None) -> None:
    """Lets a client connect to servers that lack transactions which it has seen. Servers that were
    restored from a backup would otherwise refuse it for ever, without ending its session. The
    elector reads the lock again after every reconnection."""
    if client is not None:
        client.last_zxid = 0


def _watch(
    loop: asyncio.AbstractEventLoop, on_change: Callable[[], None]
) -> Callable[[WatchedEvent], None]:
    def changed(event: WatchedEvent) -> None:
        # A watch also gets events of the session (type NONE), which the session's listener reports.
        if event.type != EventType.NONE:
            call_in_loop(loop, on_change)

    return changed
