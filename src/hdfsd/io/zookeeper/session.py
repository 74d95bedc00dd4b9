"""Adapter. A session with a real ZooKeeper, for the modules that use its znodes.

kazoo has its own threads: everything it reports is passed to the event loop first. Each `open`
starts a session; events of a closed session are dropped.
"""

from __future__ import annotations

import asyncio
import logging
import ssl
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

from kazoo import exceptions as zk
from kazoo.client import KazooClient, TransactionRequest
from kazoo.protocol.serialization import SASL, Auth, Connect
from kazoo.protocol.states import KazooState
from kazoo.retry import KazooRetry

from hdfsd.base.errors import ConnectFailed, HdfsdError, OutcomeUnknown, StorageError
from hdfsd.base.ports.coordination import SessionState
from hdfsd.base.ports.znode_acl import Credential, missing_right
from hdfsd.io.daemon_threads import begin_in_daemon_thread
from hdfsd.io.zookeeper.connection import ConnectionHandler, ResolvingConnection, shuffled
from hdfsd.io.zookeeper.format import CONNECTION_LOST, CONSEQUENCES
from hdfsd.io.zookeeper.sasl import SaslConnection, ZooKeeperLogin
from hdfsd.protocol.security.zookeeper_login import JAAS_PROPERTY

log = logging.getLogger(__name__)

CLOSE_S = 1.0
"""How long `close` waits for a ZooKeeper that does not answer; a thread then finishes the job."""
_STATES = {
    KazooState.CONNECTED: SessionState.CONNECTED,
    KazooState.SUSPENDED: SessionState.SUSPENDED,
    KazooState.LOST: SessionState.EXPIRED,
}
_LOST = (*CONNECTION_LOST, zk.SessionExpiredError, zk.ConnectionClosedError, zk.CancelledError)

_RIGHTS = {"get_async": "r", "set_async": "w", "create_async": "c", "delete_async": "d"}
"""The right that each method needs: reading and writing on the znode, the others on its parent."""


class ZooKeeperSession:
    def __init__(
        self,
        quorum: str,
        *,
        session_timeout_ms: int,
        auth: Sequence[Credential] = (),
        retries_max: int = 3,
        tls: ssl.SSLContext | None = None,
        kazoo_log: logging.Logger | None = None,
        login: ZooKeeperLogin | None = None,
    ) -> None:
        """Prepares a session with the servers in `quorum`, which is `host:port,host:port`."""
        self._kazoo_log = kazoo_log or logging.getLogger("kazoo.hdfsd")
        self._kazoo_log.addFilter(_has_no_secret)
        self._tls = tls
        self._login = login
        self._quorum = quorum
        self._session_timeout_ms = session_timeout_ms
        self._auth = [(credential.scheme, credential.secret) for credential in auth]
        self._retries_max = retries_max
        self._client: KazooClient | None = None
        self.session_id: int | None = None
        """The id of the session that was opened last."""

    async def open(self, on_session: Callable[[SessionState], None]) -> None:
        """Raises ConnectFailed, or StorageError if a required login is refused."""
        await self.close()
        loop = asyncio.get_running_loop()
        connected = loop.create_future()
        client = self._client = self._new_client()
        is_refused = False

        def tell(state: SessionState, session_id: int | None) -> None:
            if self._client is not client or is_refused:
                return
            if state is SessionState.CONNECTED:
                self.session_id = session_id
                if not connected.done():
                    connected.set_result(None)
            on_session(state)

        def refuse(error: HdfsdError) -> None:
            nonlocal is_refused
            # After a reconnection, kazoo reports the end of the session instead.
            if not connected.done():
                is_refused = True
                connected.set_exception(error)

        def report(state: str) -> None:
            identity = client.client_id  # This is None while there is no connection.
            call_in_loop(loop, tell, _STATES[state], identity[0] if identity else None)

        def listen(state: str) -> None:
            # kazoo reports a connection before the login.
            if self._login is None or state != KazooState.CONNECTED:
                report(state)

        if self._login is None:
            ResolvingConnection(client)
        else:
            on_ready = partial(report, KazooState.CONNECTED)
            SaslConnection(client, self._login, on_ready, partial(call_in_loop, loop, refuse))
        client.add_listener(listen)
        client.start_async()
        try:
            async with asyncio.timeout(self._session_timeout_ms / 1000):
                await connected
        except HdfsdError:
            await self.close()
            raise
        except TimeoutError:
            await self.close()
            complaint = client.handler.complaint
            raise ConnectFailed(
                f"no ZooKeeper of {self._quorum} answered in {self._session_timeout_ms} ms"
                + (f" ({complaint})" if complaint else "")
            ) from None

    def _new_client(self) -> KazooClient:
        servers, count = shuffled(self._quorum)
        handler = ConnectionHandler(
            session_timeout_ms=self._session_timeout_ms, servers=count, tls=self._tls
        )
        return KazooClient(
            hosts=servers,
            randomize_hosts=False,
            timeout=self._session_timeout_ms / 1000,
            auth_data=self._auth,
            handler=handler,
            use_ssl=self._tls is not None,
            connection_retry=KazooRetry(
                max_tries=-1, delay=0.05, backoff=2, max_delay=0.5, sleep_func=handler.sleep_func
            ),
            logger=self._kazoo_log,
        )

    async def close(self) -> None:
        client, self._client = self._client, None
        if client is not None:
            closed = in_thread(lambda: _stop(client))
            await asyncio.wait((closed,), timeout=CLOSE_S)

    def _connected(self) -> KazooClient:
        if self._client is None:
            raise ConnectFailed("no ZooKeeper session is open")
        return self._client

    async def _ask(self, method: str, path: str, *arguments: Any, **options: Any) -> Any:
        """Runs one operation, and repeats it after a lost connection up to `retries_max` times."""
        client = self._connected()
        for retry in range(self._retries_max + 1):
            answer = to_future(getattr(client, method)(path, *arguments, **options))
            try:
                last = retry == self._retries_max
                return await self._translated(answer, path, _RIGHTS.get(method, "r"), last)
            except CONNECTION_LOST as error:
                log.info("ZooKeeper lost the connection during %s of %s: %r", method, path, error)
        raise OutcomeUnknown(f"ZooKeeper: {method} of {path} was not tried")

    async def _translated(
        self, answer: asyncio.Future[Any], path: str, right: str = "r", last: bool = True
    ) -> Any:
        """Translates kazoo's errors; NoNode, NodeExists and BadVersion are left to the caller."""
        try:
            return await answer
        except _LOST as error:
            if not last and isinstance(error, CONNECTION_LOST):
                raise
            raise OutcomeUnknown(f"ZooKeeper: {path}: {type(error).__name__}") from error
        except zk.NoAuthError as error:
            znode = path.rpartition("/")[0] if right in "cd" else path
            raise StorageError(
                f"ZooKeeper refuses {path}: {missing_right(right, znode)}"
            ) from error
        except zk.SessionClosedRequireSaslError as error:
            raise StorageError(
                f"ZooKeeper refuses {path} without a SASL login: name a JAAS file with"
                f" -D{JAAS_PROPERTY} in HDFS_ZKFC_OPTS"
            ) from error
        except (zk.AuthFailedError, zk.InvalidACLError) as error:
            raise StorageError(
                f"ZooKeeper refuses {path}: {type(error).__name__}: compare ha.zookeeper.acl and"
                " ha.zookeeper.auth with the ACL of that znode"
            ) from error


async def committed(transaction: TransactionRequest) -> None:
    """Commits the transaction; raises the error that made it fail."""
    for outcome in await to_future(transaction.commit_async()):
        if isinstance(outcome, Exception) and not isinstance(outcome, CONSEQUENCES):
            raise outcome


def _has_no_secret(record: logging.LogRecord) -> bool:
    """Returns False for the lines in which kazoo shows a login or the password of a session."""
    has_login = any(isinstance(value, SASL | Auth | Connect) for value in record.args or ())
    return not has_login and "session_passwd" not in str(record.msg)


def _stop(client: KazooClient) -> None:
    try:
        client.stop()
        client.close()
    except Exception as error:  # noqa: BLE001 - kazoo raises whatever its threads ran into
        log.info("error while closing the ZooKeeper session: %r", error)


def call_in_loop(
    loop: asyncio.AbstractEventLoop, function: Callable[..., None], *arguments: Any
) -> None:
    try:
        loop.call_soon_threadsafe(function, *arguments)
    except RuntimeError:
        log.debug("the event loop is closed: a result from ZooKeeper is dropped")


def to_future(result: Any) -> asyncio.Future[Any]:
    """Returns the result of one of kazoo's asynchronous calls, as a future of the event loop."""
    loop = asyncio.get_running_loop()
    future: asyncio.Future[Any] = loop.create_future()

    def settle() -> None:
        if future.done():
            return
        error = result.exception
        if error is None:
            future.set_result(result.value)
        else:
            future.set_exception(error)

    result.rawlink(lambda _: call_in_loop(loop, settle))
    return future


def in_thread(work: Callable[[], None]) -> asyncio.Future[None]:
    """Runs `work` in a daemon thread, which does not delay the process's exit."""
    loop = asyncio.get_running_loop()
    future: asyncio.Future[None] = loop.create_future()

    def settle(error: BaseException | None) -> None:
        if future.done():
            return
        if error is None:
            future.set_result(None)
        else:
            future.set_exception(error)

    # `asyncio.wrap_future` would fail in the thread if the loop has been closed meanwhile.
    result = begin_in_daemon_thread(work, "zookeeper")
    result.add_done_callback(lambda done: call_in_loop(loop, settle, done.exception()))
    return future
