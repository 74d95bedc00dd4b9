"""Adapter. A minimal client for NameNodes, so that benchmarks measure the server.

Hadoop and hdfsd are measured with the same client. It shares only the messages and the framing with
the project.
"""

from __future__ import annotations

import asyncio
import getpass
import os
import uuid
from contextlib import closing
from typing import Any, NamedTuple, cast

from hdfsd.base.ids import Address
from hdfsd.protocol.wire.framing import FrameReader, delimited, frame, read_delimited
from hdfsd.protocol.wire.messages import Message, ha_service, ipc_connection_context, rpc_header
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, HA_SERVICE_PROTOCOL, PROTOCOLS, Method

PREAMBLE = b"hrpc\x09\x00\x00"
"""The start of a connection: version 9, service class 0 and no authentication."""
CONTEXT_CALL_ID = -3
CONNECT_S = 2.0
CALL_S = 10.0
USER = os.environ.get("HADOOP_USER_NAME") or getpass.getuser()
CLIENT_METHODS = PROTOCOLS[CLIENT_PROTOCOL].methods


class Refused(Exception):
    """An exception with which the server replied."""

    def __init__(self, java_class: str, text: str) -> None:
        super().__init__(f"{java_class}: {text}")
        self.java_class = java_class


class Answer(NamedTuple):
    """One reply: the call's id, and either the error or the bytes of the message."""

    call_id: int
    error: Refused | None
    body: bytes

    @classmethod
    def parse(cls, data: bytes) -> Answer:
        """Parses the content of one frame."""
        head, offset = read_delimited(data, 0)
        header = rpc_header.RpcResponseHeaderProto.FromString(head)
        if header.status == rpc_header.RpcResponseHeaderProto.SUCCESS:
            return cls(header.callId, None, data[offset:])
        return cls(header.callId, Refused(header.exceptionClassName, header.errorMsg), b"")

    def message(self, method: Method) -> Any:
        """Returns the reply's message. Raises Refused."""
        if self.error is not None:
            raise self.error
        return method.response.FromString(read_delimited(self.body, 0)[0])


class Requests:
    """A builder for the frames of one connection."""

    def __init__(self, protocol: str, state_id: int | None = None) -> None:
        """An observer replies only after it has applied the transaction `state_id`."""
        self._protocol = protocol
        self._header = rpc_header.RpcRequestHeaderProto(
            rpcKind=rpc_header.RPC_PROTOCOL_BUFFER,
            rpcOp=rpc_header.RpcRequestHeaderProto.RPC_FINAL_PACKET,
            clientId=uuid.uuid4().bytes,
            retryCount=0,
            stateId=state_id,
        )

    def opening(self, user: str = USER) -> bytes:
        """Returns the first bytes of a connection."""
        header = rpc_header.RpcRequestHeaderProto()
        header.CopyFrom(self._header)
        header.callId, header.retryCount = CONTEXT_CALL_ID, -1
        context = ipc_connection_context.IpcConnectionContextProto(protocol=self._protocol)
        context.userInfo.effectiveUser = user
        parts = (header.SerializeToString(), context.SerializeToString())
        return PREAMBLE + frame(*map(delimited, parts))

    def header_tail(self) -> bytes:
        """Returns the fields of a call's header that follow the call id."""
        tail = rpc_header.RpcRequestHeaderProto()
        tail.CopyFrom(self._header)
        for name in ("rpcKind", "rpcOp", "callId"):
            tail.ClearField(name)
        return tail.SerializePartialToString()

    def call(self, call_id: int, method: Method, request: bytes) -> bytes:
        """Returns the frame of one call; `request` is the serialised message."""
        self._header.callId = call_id
        head = self._header.SerializeToString()
        return frame(delimited(head), method.request_header, delimited(request))


class Connection(asyncio.Protocol):
    """A connection to a NameNode. When it closes, its pending calls fail at once."""

    def __init__(self, protocol: str, user: str) -> None:
        self._user = user
        self._requests = Requests(protocol)
        self._reader = FrameReader()
        self._next_id = 0
        self._pending: dict[int, asyncio.Future[Answer]] = {}
        self._transport: asyncio.Transport | None = None

    @classmethod
    async def open(
        cls,
        address: Address,
        protocol: str = CLIENT_PROTOCOL,
        *,
        user: str | None = None,
        source: str | None = None,
    ) -> Connection:
        """Connects to the NameNode, from the address `source`. Raises OSError or TimeoutError."""
        loop = asyncio.get_running_loop()
        connecting = loop.create_connection(
            lambda: cls(protocol, user or USER),
            address.host,
            address.port,
            local_addr=(source, 0) if source else None,
        )
        async with asyncio.timeout(CONNECT_S):
            _, connection = await connecting
        return connection

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self._transport.write(self._requests.opening(self._user))

    def data_received(self, data: bytes) -> None:
        for body in self._reader.feed(data):
            answer = Answer.parse(body)
            waiting = self._pending.pop(answer.call_id, None)
            if waiting is not None and not waiting.done():
                waiting.set_result(answer)

    def connection_lost(self, error: Exception | None) -> None:
        self._transport = None
        for waiting in self._pending.values():
            if not waiting.done():
                waiting.set_exception(ConnectionResetError("the server closed the connection"))
        self._pending.clear()

    async def call(self, method: Method, request: Message, seconds: float = CALL_S) -> Any:
        """Returns the reply. Raises Refused, OSError or TimeoutError."""
        if self._transport is None:
            raise ConnectionResetError("the server closed the connection")
        call_id, self._next_id = self._next_id, self._next_id + 1
        waiting = asyncio.get_running_loop().create_future()
        self._pending[call_id] = waiting
        self._transport.write(self._requests.call(call_id, method, request.SerializeToString()))
        return (await asyncio.wait_for(waiting, seconds)).message(method)

    def close(self) -> None:
        if self._transport is not None:
            self._transport.abort()


async def ha_state(address: Address) -> str:
    """Returns a state such as `active`, or `down` if the NameNode does not answer."""
    status = await _ha_status(address)
    return "down" if status is None else ha_service.HAServiceStateProto.Name(status.state).lower()


async def can_take_over(address: Address) -> bool:
    """Returns False while a NameNode that has just started replays edits or is in safe mode."""
    status = await _ha_status(address)
    return status is not None and status.readyToBecomeActive


async def _ha_status(address: Address) -> Any | None:
    method = PROTOCOLS[HA_SERVICE_PROTOCOL].methods["getServiceStatus"]
    try:
        connection = await Connection.open(address, HA_SERVICE_PROTOCOL)
        try:
            return await connection.call(method, method.request())
        finally:
            connection.close()
    except OSError, TimeoutError, Refused:
        return None


async def ask(address: Address, method: str, request: Message | None = None) -> Any:
    """Makes one call on a new connection. Raises OSError, TimeoutError or Refused."""
    called = CLIENT_METHODS[method]
    with closing(await Connection.open(address)) as connection:
        return await connection.call(called, called.request() if request is None else request)
