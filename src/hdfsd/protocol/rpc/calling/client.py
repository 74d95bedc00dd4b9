"""Driver. Calls to one RPC server over one connection: pipelined, with deadlines.

A call ends with a reply, with ConnectFailed (no part of it was sent, so it is safe to try another
server) or with OutcomeUnknown (the server may have carried it out). This driver never resends a
call; the callers of calling.retry decide whether to repeat it.

With `pulse_ms`, a DataNode of hdfsd sends pulses: pings whose `retryCount` is their interval in
milliseconds, negated while the link loses many packets. Hadoop ignores them.
"""

from __future__ import annotations

import asyncio
import math
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from functools import partial
from typing import Any, Protocol, cast

from hdfsd.base.errors import (
    ConfigError,
    ConnectFailed,
    DeadlineExceeded,
    LinkError,
    OutcomeUnknown,
    PeerError,
    RemoteFault,
    SaslFailed,
    WrongPort,
)
from hdfsd.base.futures import ignore_failure, shielded
from hdfsd.base.ids import Address, unmapped
from hdfsd.base.ports.network import Network, look_up
from hdfsd.base.ports.randomness import Dice
from hdfsd.base.tokens import Token
from hdfsd.protocol.rpc.calling.client_connection import (
    ClientConnection,
    Refused,
    ReplacedAttempt,
    Response,
    parse_reply,
)
from hdfsd.protocol.rpc.calling.client_handshake import Claim, ClientHandshake
from hdfsd.protocol.rpc.frames import CALL_ID_MAX
from hdfsd.protocol.rpc.sasl_frames import SaslFrames
from hdfsd.protocol.wire.framing import FRAME_BYTES_MAX
from hdfsd.protocol.wire.hadoop_versions import explained
from hdfsd.protocol.wire.messages import Message
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS, Method

CLIENT_ID_BYTES = 16
SUSPENDED_S = 1.5
"""The delay of a deadline timer which shows that this process was suspended."""
_WEB_SCHEMES = {b"HTTP/": "webhdfs", b"\x15\x03\x03\x00\x02": "swebhdfs"}
"""The scheme for a web server by the first five bytes of its answer: a status line, or the TLS
alert of Hadoop's HTTPS port. hdfsd's HTTPS port closes the connection without an answer."""


@dataclass(frozen=True, slots=True)
class ClientLimits:
    frame_bytes_max: int = FRAME_BYTES_MAX
    """ipc.maximum.response.length"""
    connect_ms: int = 20_000
    """ipc.client.connect.timeout, for connections opened by `send` and `call`."""
    renews_deadlines: bool = False
    """Whether a deadline starts again if the server has sent anything meanwhile, as in Hadoop."""
    ping_ms: int = 60_000
    """ipc.ping.interval: how often to send a ping while replies are outstanding."""
    pulse_ms: int = 0
    """If not 0, pings are sent at this interval at all times, and the server can rely on them."""


Ask = Callable[[str, Message], Awaitable[Any]]
"""A function that calls a method with a request, and returns the response."""
Parse = Callable[[Method, bytes], Any]
"""A function that makes a call's result of its reply, or raises PeerError."""


class Waiter(Protocol):
    """The receiver of a call's outcome: a future, or an object that acts on it immediately."""

    def done(self) -> bool:
        """Returns whether the outcome is no longer wanted."""
        ...

    def set_result(self, result: Any) -> None: ...

    def set_exception(self, exception: BaseException) -> None: ...


@dataclass(slots=True)
class _Pending:
    """A call that waits for its reply."""

    method: Method
    waiter: Waiter
    parse: Parse
    reads: int
    """The value of the client's `reads` when the call was sent."""
    deadline_ms: int
    due_s: float
    retry_count: int


class RpcClient:
    """A client that calls one protocol of one server as one user. It connects on the first call,
    and after a loss.

    Requests are sent in the order of `send`; replies may arrive in any order. The client id stays
    the same across reconnects, so that the server recognises a retried call by its call id.
    """

    def __init__(
        self,
        network: Network,
        address: Address,
        protocol: str,
        *,
        user: str,
        dice: Dice,
        real_user: str | None = None,
        client_id: bytes | None = None,
        aligned: bool = True,
        limits: ClientLimits | None = None,
        token: Token | None = None,
    ) -> None:
        """Takes a `client_id` of 16 bytes if several clients share one (failover); by default the
        id is random. If `aligned` is false, no state id is sent, and no observer serves the
        calls. Connections authenticate with `token`, or else with the network's login."""
        self.address = address
        self.client_id = dice.token(CLIENT_ID_BYTES) if client_id is None else client_id
        self.state_id: int | None = None
        """The highest state id received. It is sent with every call once known, if `aligned`."""
        self.aligned = aligned
        self.reads = 0
        """The number of reads that returned data, on all connections."""
        self.has_fallen_back = False
        """Whether the last SASL negotiation has found a server without security."""
        self.limits = limits or ClientLimits()
        login = network.login
        if real_user is None and login is not None and login.real_user and user == login.user:
            real_user = login.real_user
        self.protocol, self.user, self.real_user = protocol, user, real_user
        assert login is not None or token is None, "a token needs a network with a login"
        self.claim = (
            None if login is None else Claim(login, address, protocol, user, real_user, token)
        )
        self._methods = PROTOCOLS[protocol].methods
        self._network = network
        self._last_call_id = -1
        self._link: _Link | None = None
        """The current connection, open or being opened."""
        self._closed = False
        self.peer = ""
        """The IP address and port of the server on the last connection."""
        self.is_lossy = False
        """Whether pulses tell the server that the link loses many packets."""
        self.vet: Callable[[Ask], Awaitable[None]] | None = None
        """A check of the server, which makes the first calls on each connection while all others
        wait. If it raises LinkError, they fail with ConnectFailed."""
        self._is_confirmed = True

    @property
    def connected(self) -> bool:
        return self._link is not None and self._link.is_open

    def next_call_id(self) -> int:
        """Returns a new call id, for callers that may repeat a call under the same id."""
        self._last_call_id = (self._last_call_id + 1) & CALL_ID_MAX
        return self._last_call_id

    async def look_up(self) -> bool:
        """Works like ports.network.look_up. While a connection is open, this returns the result
        from the time when it was opened."""
        if not self.connected:
            self._is_confirmed = await look_up(self._network, self.address.host)
        return self._is_confirmed

    async def connect(self, *, deadline_ms: int) -> None:
        """Connects unless connected. Raises ConnectFailed."""
        link = self._current_link(deadline_ms)
        try:
            async with asyncio.timeout(deadline_ms / 1000):
                await shielded(link.opened)
        except TimeoutError:
            raise ConnectFailed(f"{self.address}: no connection in {deadline_ms} ms") from None

    async def call(self, method: str, request: Message, *, deadline_ms: int) -> Any:
        """Calls a method and returns its response. `deadline_ms` counts from now.

        Raises RemoteFault (the server answered with an error), ConnectFailed (nothing was sent),
        OutcomeUnknown (sent, the link was lost), DeadlineExceeded (sent, no answer in time).
        """
        return await self.send(method, request, deadline_ms=deadline_ms)

    def send(
        self,
        method: str,
        request: Message,
        *,
        deadline_ms: int,
        call_id: int | None = None,
        retry_count: int = 0,
        parse: Parse = parse_reply,
    ) -> asyncio.Future[Any]:
        """Works like `call`, but does not wait; the request takes its place in the send order
        now. A repeated call passes the `call_id` of its first attempt."""
        link = self._current_link(min(self.limits.connect_ms, deadline_ms))
        if call_id is None:
            call_id = self.next_call_id()
        future: asyncio.Future[Any] = asyncio.get_running_loop().create_future()
        payload = request.SerializeToString()
        link.send(self._methods[method], payload, deadline_ms, call_id, retry_count, future, parse)
        return future

    def send_now(self, method: str, request: bytes, *, deadline_ms: int, waiter: Waiter) -> None:
        """Works like `send`, for a serialised request that no other request follows soon. The frame
        is written at once instead of being batched, and `waiter` gets the outcome without another
        iteration of the event loop. Raises ConnectFailed."""
        link = self._current_link(min(self.limits.connect_ms, deadline_ms))
        link.send(
            self._methods[method], request, deadline_ms, self.next_call_id(), 0, waiter, now=True
        )

    async def lost(self) -> None:
        """Returns when the current connection ends, or at once if there is no connection (D8)."""
        if self._link is not None:
            await shielded(self._link.ended)

    def on_lost(self, callback: Callable[[object], None]) -> None:
        """Calls `callback` once when the current connection ends, even if it was passed several
        times. Without a connection, the callback is scheduled at once."""
        if self._link is None:
            asyncio.get_running_loop().call_soon(callback, None)
        else:
            self._link.ended.remove_done_callback(callback)
            self._link.ended.add_done_callback(callback)

    @property
    def socket(self) -> Any:
        """The socket of the open connection, or None."""
        transport = self._link and self._link._transport
        return transport.get_extra_info("socket") if transport else None

    async def disconnect(self, reason: str) -> None:
        """Ends the connection. Calls without an answer fail, and the next call connects again."""
        if self._link is not None:
            await self._link.abandon(reason)

    async def close(self) -> None:
        """Ends the connection; calls without an answer fail."""
        self._closed = True
        await self.disconnect("the client was closed")

    def _current_link(self, connect_ms: int) -> _Link:
        if self._closed:
            raise ConnectFailed(f"{self.address}: the client is closed")
        if self._link is None or self._link.ended.done():
            self._link = _Link(self)
            self._link.open(self._network, connect_ms)
        return self._link


class _Link(asyncio.Protocol):
    """One connection and the calls sent over it."""

    __slots__ = (
        "_client",
        "_core",
        "_deadline_s",
        "_deadline_timer",
        "_flush_scheduled",
        "_handshake",
        "_has_read",
        "_is_vetted",
        "_loop",
        "_opening",
        "_out",
        "_out_ids",
        "_pending",
        "_ping_timer",
        "_transport",
        "_wrapped",
        "ended",
        "opened",
    )

    def __init__(self, client: RpcClient) -> None:
        self._loop = loop = asyncio.get_running_loop()
        self._client = client
        self._core = ClientConnection(client.client_id, client.limits.frame_bytes_max)
        self._transport: asyncio.Transport | None = None
        self._opening: asyncio.Task[None] | None = None
        self._handshake: ClientHandshake | None = None
        """The SASL negotiation while it runs. Calls wait in `_out` meanwhile."""
        self._wrapped: SaslFrames | None = None
        """The outer frames of a connection with integrity or privacy."""
        self._pending: dict[int, _Pending] = {}
        self._deadline_timer: asyncio.TimerHandle | None = None
        """The single timer of all calls: setting and cancelling a timer costs as much as sending a
        call."""
        self._deadline_s = math.inf
        """The time at which the deadline timer fires: no call is due earlier."""
        self._out: list[bytes] = []
        """The frames that are not written yet. They are collected, so that a burst of calls takes
        one write."""
        self._out_ids: list[int] = []
        """The call ids of the frames in `_out`: only these calls may fail with ConnectFailed."""
        self._flush_scheduled = False
        self._has_read = False
        self._is_vetted = client.vet is None
        self._ping_timer: asyncio.TimerHandle | None = None
        self.opened: asyncio.Future[None] = loop.create_future()
        self.ended: asyncio.Future[None] = loop.create_future()
        self.opened.add_done_callback(ignore_failure)

    @property
    def is_open(self) -> bool:
        return self._transport is not None

    def awaits_reply(self) -> bool:
        return bool(self._pending) or self._handshake is not None

    # -- opening

    def open(self, network: Network, deadline_ms: int) -> None:
        self._opening = asyncio.ensure_future(self._open(network, deadline_ms))

    async def _open(self, network: Network, deadline_ms: int) -> None:
        try:
            await self._client.look_up()
            for may_repeat in (True, False):
                await network.connect(self._client.address, lambda: self, deadline_ms=deadline_ms)
                if self._handshake is not None and not self.ended.done():
                    await self._authenticate(self._handshake, may_repeat=may_repeat)
                if self._transport is not None or self.ended.done():
                    break
            if self._client.vet is not None and not self.ended.done():
                await self._client.vet(partial(self._ask_first, deadline_ms))
            self._is_vetted = True
            self._flush()
        except (LinkError, ConfigError) as error:
            self._end(error)
        except PeerError as error:
            self._end(ConnectFailed(f"{self._client.address}: {error}"))
        finally:
            self._opening = None

    async def _ask_first(self, deadline_ms: int, name: str, request: Message) -> Any:
        """Makes a call ahead of those that wait in `_out`."""
        if self.ended.done():
            raise ConnectFailed(f"{self._client.address}: the connection has ended")
        client, answer = self._client, self._loop.create_future()
        method, payload = PROTOCOLS[client.protocol].methods[name], request.SerializeToString()
        self.send(method, payload, deadline_ms, client.next_call_id(), 0, answer)
        self._out_ids.pop()
        self._write(self._out.pop())
        return await answer

    async def _authenticate(self, handshake: ClientHandshake, *, may_repeat: bool) -> None:
        """Authenticates, or ends the link. If a new ticket may help, it only drops the connection,
        and the calls wait for the next one."""
        client = self._client
        try:
            user, real_user = await handshake.run()
        except PeerError as error:
            raise ConnectFailed(f"{client.address}: {error}") from error
        except (RemoteFault, ConfigError) as error:
            if may_repeat and handshake.has_new_ticket:
                self._drop_connection()
            else:
                self._end(error)
            return
        self._handshake = None
        client.has_fallen_back = handshake.has_fallen_back
        if handshake.frames.layer is not None:
            self._wrapped = handshake.frames
        self._write(self._core.context(client.protocol, user, real_user))
        self._flush()

    def _drop_connection(self) -> None:
        transport, self._transport, self._handshake = self._transport, None, None
        if self._ping_timer is not None:
            self._ping_timer.cancel()
        if transport is not None:
            transport.set_protocol(asyncio.Protocol())
            transport.abort()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        # uvloop's transports do not inherit from asyncio.Transport, hence the cast.
        self._transport = cast(asyncio.Transport, transport)
        if self.ended.done():
            self._transport.abort()
            return
        client = self._client
        host, port, *_ = transport.get_extra_info("peername") or (client.address.host, None)
        client.peer = str(Address(unmapped(host), port or client.address.port))
        if client.claim is not None and client.claim.needs_sasl:
            bytes_max = client.limits.frame_bytes_max
            self._handshake = ClientHandshake(client.claim, bytes_max, self._write)
        else:
            self._write(self._core.opening(client.protocol, client.user, client.real_user))
        if not self.opened.done():
            self.opened.set_result(None)
        self._flush()
        self._schedule_ping()

    # -- calls

    def send(
        self,
        method: Method,
        payload: bytes,
        deadline_ms: int,
        call_id: int,
        retry_count: int,
        waiter: Waiter,
        parse: Parse = parse_reply,
        *,
        now: bool = False,
    ) -> None:
        if call_id in self._pending:
            raise ValueError(f"call id {call_id} is in use on this connection")
        due_s = self._loop.time() + deadline_ms / 1000
        self._pending[call_id] = _Pending(
            method, waiter, parse, self._client.reads, deadline_ms, due_s, retry_count
        )
        if due_s < self._deadline_s:
            self._set_timer(due_s)
        frame = self._core.request(
            method,
            payload,
            call_id=call_id,
            retry_count=retry_count,
            state_id=self._client.state_id if self._client.aligned else None,
        )
        if now and not self._out and self._may_send():
            self._write(frame)
            return
        self._out.append(frame)
        self._out_ids.append(call_id)
        if now:
            self._flush()
        elif self._transport is not None and not self._flush_scheduled:
            self._flush_scheduled = True
            self._loop.call_soon(self._flush)

    def _may_send(self) -> bool:
        return self._transport is not None and self._handshake is None and self._is_vetted

    def _flush(self) -> None:
        self._flush_scheduled = False
        if self._out and self._may_send():
            self._write(b"".join(self._out))
            self._out.clear()
            self._out_ids.clear()

    def _write(self, data: bytes) -> None:
        if self._transport is not None:
            self._transport.write(data if self._wrapped is None else self._wrapped.wrap(data))

    def _set_timer(self, due_s: float) -> None:
        if self._deadline_timer is not None:
            self._deadline_timer.cancel()
        self._deadline_s = due_s
        self._deadline_timer = self._loop.call_at(due_s, self._expire_due_calls)

    def _expire_due_calls(self) -> None:
        # A timer may fire early by the resolution of the loop's clock.
        now_s = max(self._loop.time(), self._deadline_s)
        self._deadline_s = math.inf
        for call_id in [key for key, call in self._pending.items() if call.due_s <= now_s]:
            self._expire(call_id, now_s)
        if self._pending:
            self._set_timer(min(call.due_s for call in self._pending.values()))

    def _expire(self, call_id: int, now_s: float) -> None:
        pending = self._pending.pop(call_id, None)
        if pending is None or pending.waiter.done():
            return
        deadline_ms = pending.deadline_ms
        is_renewed = self._client.limits.renews_deadlines and pending.reads != self._client.reads
        # After a suspension the reply may be there: the socket is read only after this callback.
        if is_renewed or now_s - pending.due_s > SUSPENDED_S:
            pending.reads = self._client.reads if is_renewed else pending.reads
            pending.due_s = now_s + deadline_ms / 1000
            self._pending[call_id] = pending
            return
        what = f"{pending.method.name} to {self._client.address}"
        if call_id in self._out_ids:
            position = self._out_ids.index(call_id)
            del self._out_ids[position], self._out[position]
            error: LinkError = ConnectFailed(f"{what}: no connection in {deadline_ms} ms")
        else:
            error = DeadlineExceeded(f"{what}: no answer in {deadline_ms} ms")
        pending.waiter.set_exception(error)
        if (
            self._transport is not None
            and not self._pending
            and pending.reads == self._client.reads
        ):
            # Nothing was received since the call was sent: the connection may be dead (the peer
            # lost power, a firewall dropped its state), and TCP takes minutes to notice. Ending it
            # makes the next call open a new one.
            self._end(_lost(self._client.address, "no data received since the last call"))

    # -- answers

    def data_received(self, data: bytes) -> None:
        self._client.reads += 1
        if not self._has_read:
            self._has_read = True
            if scheme := _WEB_SCHEMES.get(bytes(data[:5])):
                self._end(_wrong_port(self._client, scheme))
                return
        if self._handshake is not None:
            self._handshake.feed(data)
            return
        if self._wrapped is not None:
            self._wrapped.feed(data)
            try:
                data = self._wrapped.unwrap()
            except SaslFailed as fault:
                self._end(_lost(self._client.address, fault.message))
                return
        for event in self._core.receive(data):
            if isinstance(event, Response):
                self._settle(event)
            elif isinstance(event, Refused):
                self._end(event.fault)
            else:
                self._end(_lost(self._client.address, event.reason))

    def _settle(self, response: Response) -> None:
        client = self._client
        if response.state_id is not None:
            client.state_id = max(response.state_id, client.state_id or 0)
        pending = self._pending.get(response.call_id)
        if pending is None:
            return  # The call's deadline has passed.
        if isinstance(response, ReplacedAttempt) and response.retry_count != pending.retry_count:
            return
        del self._pending[response.call_id]
        if pending.waiter.done():
            return  # The caller was cancelled.
        if response.fault is not None:
            pending.waiter.set_exception(explained(pending.method, response.fault))
            return
        try:
            message = pending.parse(pending.method, response.payload)
        except PeerError as error:
            pending.waiter.set_exception(error)
        else:
            pending.waiter.set_result(message)

    # -- pings

    def _schedule_ping(self) -> None:
        limits = self._client.limits
        self._ping_timer = self._loop.call_later(
            (limits.pulse_ms or limits.ping_ms) / 1000, self._ping
        )

    def _ping(self) -> None:
        if self._transport is None:
            return
        pulse_ms = self._client.limits.pulse_ms
        if (self._pending or pulse_ms) and self._handshake is None:
            self._write(self._core.ping(pulse_ms, is_lossy=self._client.is_lossy))
        self._schedule_ping()

    # -- the end

    def connection_lost(self, exc: Exception | None) -> None:
        cause = str(exc) if exc is not None else "the server closed the connection"
        error = _lost(self._client.address, cause)
        if self._handshake is None:
            self._end(error)
        else:
            # The handshake first reads the reason that the server may have sent before it closed.
            self._loop.call_soon(self._end_handshake, self._handshake, error)

    def _end_handshake(self, handshake: ClientHandshake, error: LinkError) -> None:
        if not handshake.has_new_ticket:
            self._end(error)

    async def abandon(self, reason: str) -> None:
        self._end(_lost(self._client.address, reason))
        if self._opening is not None:
            self._opening.cancel()
            await asyncio.wait((self._opening,))

    def _end(self, error: LinkError | RemoteFault | ConfigError) -> None:
        """Fails every call with `error`. Unsent calls get ConnectFailed instead, unless the error
        is the reason why the authentication has failed."""
        if self.ended.done():
            return
        self.ended.set_result(None)
        is_refusal = self._handshake is not None and not isinstance(error, LinkError)
        opening = None if self._handshake is None else self._opening
        if opening is not None and opening is not asyncio.current_task():
            opening.cancel()
        if not self.opened.done():
            self.opened.set_exception(
                error if isinstance(error, ConnectFailed) else ConnectFailed(str(error))
            )
        for timer in (self._ping_timer, self._deadline_timer):
            if timer is not None:
                timer.cancel()
        if self._transport is not None:
            self._transport.abort()
            self._transport = None
        unsent = frozenset(() if is_refusal else self._out_ids)
        pending, self._pending = self._pending, {}
        prefix = f"{self._client.address}: "
        for call_id, call in pending.items():
            if not call.waiter.done():
                call.waiter.set_exception(
                    ConnectFailed(prefix + str(error).removeprefix(prefix))
                    if call_id in unsent and not isinstance(error, ConnectFailed)
                    else _copy_of(error)
                )
        self._out.clear()
        self._out_ids.clear()


def _wrong_port(client: RpcClient, scheme: str) -> WrongPort:
    cure = "the daemon's RPC port"
    if client.protocol == CLIENT_PROTOCOL:
        cure = f"the NameNode's RPC port (by default 8020), or {scheme}:// instead of hdfs://"
    return WrongPort(f"{client.address} is a web port: use {cure}")


def _lost(address: Address, reason: str) -> OutcomeUnknown:
    return OutcomeUnknown(f"{address}: {reason}")


def _copy_of(error: LinkError | RemoteFault | ConfigError) -> Exception:
    """Returns a copy of the error for one more call: an exception object carries only one
    traceback."""
    if isinstance(error, RemoteFault):
        return RemoteFault.of(error.wire_class, error.message)
    return type(error)(str(error))
