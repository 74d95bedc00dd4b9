"""Core. The server's end of an RPC connection, whose bytes `frames` describes.

Takes received bytes and returns events; also makes the bytes to send. Order of the checks: Hadoop's
Server.Connection.processOneRpc. Bad input is answered as Hadoop answers it, and ends only this
connection (P9).
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Mapping
from enum import Enum
from functools import lru_cache
from typing import NamedTuple

from hdfsd.base import native
from hdfsd.base.errors import (
    PeerError,
    RemoteFault,
    RpcServerError,
    SaslFailed,
)
from hdfsd.base.ports.login import Login
from hdfsd.base.twins import restated_in
from hdfsd.protocol.rpc.caller import Caller as Caller
from hdfsd.protocol.rpc.caller import proven_caller
from hdfsd.protocol.rpc.frames import (
    AUTH_SASL,
    CALL_ID_FAILED,
    CALL_ID_PING,
    HEADER_BYTES,
    RETRY_COUNT_NONE,
    VARINTS_MAX,
    Context,
    Detail,
    Disconnect,
    ResponseHeader,
    failure_frame,
    fatal_frame,
    refuse_header,
    success_tail,
)
from hdfsd.protocol.rpc.sasl_frames import CALL_ID_CONTEXT, CALL_ID_SASL, SaslFrames
from hdfsd.protocol.security.sasl import (
    SIMPLE,
    Identity,
    SaslMessage,
    SaslNegotiation,
    TokenVerifier,
)
from hdfsd.protocol.wire.framing import (
    FRAME_BYTES_MAX,
    FrameReader,
    frame,
    read_delimited,
    read_varint,
)
from hdfsd.protocol.wire.messages import (
    DecodeError,
    EncodeError,
    Message,
    rpc_header,
)
from hdfsd.protocol.wire.strings import bad_string

RequestHeader = rpc_header.RpcRequestHeaderProto

CALL_HEAD = b"\x08\x02\x10\x00\x18"
"""The first bytes of a call's header: RPC_PROTOCOL_BUFFER, RPC_FINAL_PACKET, the tag of the call
id."""
ZIGZAG_MAX = 0xFFFFFFFF
COPIED_BYTES_MAX = 4096
"""The size up to which copying a frame is faster than decoding its header."""
_new_tuple = tuple.__new__
"""This builds a named tuple faster than its own constructor, which is written in Python."""


class State(Enum):
    """The state of the server's end of a connection."""

    HEADER = "header"
    """The server waits for the seven bytes that open a connection."""
    SASL = "sasl"
    CONTEXT = "context"
    """The server waits for the connection context, which names the caller."""
    OPEN = "open"
    CLOSED = "closed"


_HEADER, _OPEN = State.HEADER, State.OPEN
"""The states that every read tests. A global name is found faster than a member of an enum."""


class Arrival(Enum):
    """The kinds of input from the client."""

    SIMPLE_HEADER = "header, auth NONE"
    SASL_HEADER = "header, auth SASL"
    SASL_MESSAGE = "sasl message"
    SASL_DONE = "sasl message that ends the negotiation"
    CONTEXT_MESSAGE = "context"
    PING = "ping"
    CALL = "call"


TRANSITIONS: Mapping[tuple[State, Arrival], State] = {
    (State.HEADER, Arrival.SIMPLE_HEADER): State.CONTEXT,
    (State.HEADER, Arrival.SASL_HEADER): State.SASL,
    (State.SASL, Arrival.SASL_MESSAGE): State.SASL,
    (State.SASL, Arrival.SASL_DONE): State.CONTEXT,
    (State.SASL, Arrival.PING): State.SASL,
    (State.CONTEXT, Arrival.CONTEXT_MESSAGE): State.OPEN,
    (State.CONTEXT, Arrival.PING): State.CONTEXT,
    (State.OPEN, Arrival.PING): State.OPEN,
    (State.OPEN, Arrival.CALL): State.OPEN,
}
"""The legal transitions; any other input is refused with a message from REFUSALS."""

REFUSALS: Mapping[tuple[State, Arrival], str] = {
    (State.SASL, Arrival.CONTEXT_MESSAGE): "Connection header sent during SASL negotiation",
    (State.SASL, Arrival.CALL): "Connection context not established",
    (State.CONTEXT, Arrival.CALL): "Connection context not established",
    (State.CONTEXT, Arrival.SASL_MESSAGE): "SASL protocol not requested by client",
    (State.OPEN, Arrival.CONTEXT_MESSAGE): "Connection context already processed",
    (State.OPEN, Arrival.SASL_MESSAGE): "SASL protocol not requested by client",
}

_ARRIVALS: Mapping[int, Arrival] = {
    CALL_ID_CONTEXT: Arrival.CONTEXT_MESSAGE,
    CALL_ID_PING: Arrival.PING,
    CALL_ID_SASL: Arrival.SASL_MESSAGE,
}


class Request(NamedTuple):
    """One call as received; header and parameter are not parsed yet."""

    call_id: int
    client_id: bytes
    retry_count: int
    state_id: int | None
    header: bytes
    """The serialised RequestHeaderProto; empty if the frame is truncated before its end."""
    parameter: bytes | None
    """The serialised request message; None if the frame is truncated before its end."""
    context: bytes = b""
    """The serialised RPCCallerContextProto; empty if the call has none."""


class Output(NamedTuple):
    """Bytes to send now, in order with the replies."""

    data: bytes


class ProxyContext(NamedTuple):
    """A connection context in which the caller acts for another user. If that is not allowed, call
    `ServerConnection.refuse`."""

    caller: Caller


class Protect(NamedTuple):
    """The end of a handshake that agreed on integrity or privacy: all later output must pass
    through `wrap`."""

    wrap: Callable[[bytes], bytes]


ServerEvent = ProxyContext | Request | Output | Protect | Disconnect


_KnownHeader = tuple[struct.Struct, bytes, int, bytes, bytes, int, int | None, bytes]
"""The header of a call: the layout of its frame up to the length of the request header; the bytes
before the call id, the sign and continuation bits of the id's first byte, and the bytes after the
id; and its client id, retry count, state id and context."""


@lru_cache(VARINTS_MAX)
def _upper_id_bits(rest: bytes) -> int | None:
    """Returns the part of a call id that follows its first byte, or None if that is invalid."""
    try:
        number, end = read_varint(rest, 0) if rest else (0, 0)
    except PeerError:
        return None
    return number << 6 if end == len(rest) and number << 7 <= ZIGZAG_MAX else None


class _Fatal(Exception):
    """An error that ends the connection with a FATAL response."""

    def __init__(self, detail: Detail, fault: RemoteFault) -> None:
        super().__init__(str(fault))
        self.detail = detail
        self.fault = fault


def _invalid_header(text: str) -> _Fatal:
    return _Fatal(ResponseHeader.FATAL_INVALID_RPC_HEADER, RpcServerError(text))


@restated_in("rpc::requests::next_call")
def _decode[M: Message](kind: type[M], data: bytes, offset: int) -> tuple[M, int]:
    """Decodes a delimited header message, and returns it with the offset after it. Raises
    _Fatal."""
    try:
        body, end = read_delimited(data, offset)
        message = kind.FromString(body)
        if not message.IsInitialized():
            raise PeerError(missing_fields(message))
        if name := bad_string(message, body):
            raise PeerError(f"String field {name} is not UTF-8")
    except (PeerError, DecodeError) as error:
        text = f"Error decoding {kind.DESCRIPTOR.name}: {error}"
        raise _Fatal(ResponseHeader.FATAL_DESERIALIZING_REQUEST, RpcServerError(text)) from error
    return message, end


def _read_or_none(data: bytes, offset: int) -> tuple[bytes | None, int]:
    """Returns a delimited message, or None if the frame is truncated, and the offset after it."""
    try:
        return read_delimited(data, offset)
    except PeerError:
        return None, len(data)


def missing_fields(message: Message) -> str:
    """Returns the error text of Java's parser for a message that lacks required fields."""
    try:
        message.SerializeToString()
    except EncodeError as error:
        names = str(error).rpartition(": ")[2]
        return "Message missing required fields: " + ", ".join(names.split(","))
    return "Message missing required fields"


class ServerConnection:
    """The server's end of a connection. `receive` never raises; after a Disconnect it returns no
    more events."""

    __slots__ = (
        "_frame_bytes_max",
        "_frames",
        "_head",
        "_identity",
        "_is_within_frame",
        "_last",
        "_login",
        "_reply_client_id",
        "_reply_retry_count",
        "_reply_tail",
        "_sasl",
        "_sasl_frames",
        "address",
        "caller",
        "is_lossy",
        "port",
        "protocol",
        "pulse_ms",
        "state",
    )

    def __init__(
        self,
        address: str,
        frame_bytes_max: int = FRAME_BYTES_MAX,
        login: Login | None = None,
        verify_token: TokenVerifier | None = None,
    ) -> None:
        """`login` and `verify_token` decide how callers authenticate (security.sasl)."""
        self.address = address
        self.port = 0
        self.state = State.HEADER
        self.caller: Caller | None = None
        """The caller; None until the connection context has been received."""
        self.protocol = ""
        """The protocol that the connection context names."""
        self.pulse_ms = 0
        """The interval at which the client has promised to send pings, or 0."""
        self.is_lossy = False
        """Whether the client's last ping has said that the link loses many packets."""
        self._head = b""
        self._frames = FrameReader(frame_bytes_max)
        self._frame_bytes_max = frame_bytes_max
        self._login = login
        self._sasl = SaslNegotiation(login, verify_token)
        self._sasl_frames: SaslFrames | None = None
        """The outer frames, during the handshake and while the stream is wrapped."""
        self._identity: Identity | None = None
        self._reply_client_id: bytes | None = None
        self._reply_retry_count = 0
        self._reply_tail = b""
        self._last: _KnownHeader | None = None
        self._is_within_frame = False

    def receive(self, data: bytes) -> list[ServerEvent]:
        """Returns the events of all frames that are complete now, in order."""
        events: list[ServerEvent] = []
        if self.state is _HEADER:
            data = self._receive_header(data, events)
        if self._sasl_frames is not None and not self.closed:
            data = self._receive_sasl(self._sasl_frames, data, events)
        if self.state is _OPEN and not self._is_within_frame:
            if native.AVAILABLE:
                size = native.extension.split_calls(data, self._frame_bytes_max, Request, events)
            else:
                size = self._split_like_last(data, events)
            if size == len(data):
                return events
            data = data[size:]
        if not data or self.closed:
            return events
        bodies = self._frames.feed(data)
        self._is_within_frame = self._frames.waiting
        for body in bodies:
            if not self._receive_frame(body, events):
                return events
        if self._frames.error is not None:
            # Hadoop's checkDataLength closes without an answer.
            self._disconnect(self._frames.error, events)
        return events

    @property
    def closed(self) -> bool:
        return self.state is State.CLOSED

    @property
    def is_between_calls(self) -> bool:
        """Whether the extension may take a whole call out of the stream without `receive`."""
        outer = self._sasl_frames
        return (
            self.state is _OPEN
            and not self._is_within_frame
            and (outer is None or outer.is_read_natively)
        )

    @property
    def private_frames(self) -> native.extension.PrivateFrames | None:
        return None if self._sasl_frames is None else self._sasl_frames.private

    # -- the header of seven bytes

    def _receive_header(self, data: bytes, events: list[ServerEvent]) -> bytes:
        """Consumes the connection header; returns the bytes after it."""
        self._head += data
        if len(self._head) < HEADER_BYTES:
            return b""
        head, rest = self._head[:HEADER_BYTES], self._head[HEADER_BYTES:]
        self._head = b""
        refusal = refuse_header(head)
        if refusal is not None:
            if refusal.data:
                events.append(Output(refusal.data))
            self._disconnect(refusal.reason, events)
        elif head[6] == AUTH_SASL:
            is_lenient = self._login is not None and self._login.settings.accepts_unwrapped
            self._sasl_frames = SaslFrames(
                self._frame_bytes_max, is_client=False, accepts_unwrapped=is_lenient
            )
            self._move(Arrival.SASL_HEADER)
        elif SIMPLE in self._sasl.methods:
            self._move(Arrival.SIMPLE_HEADER)
        else:
            self._deny(self._sasl.not_enabled(SIMPLE), events)
        return rest

    # -- SASL

    def _receive_sasl(self, frames: SaslFrames, data: bytes, events: list[ServerEvent]) -> bytes:
        """Consumes the frames of the handshake; returns the ordinary bytes after them."""
        frames.feed(data)
        try:
            if self.state is _OPEN:
                return frames.unwrap()
            while self.state is State.SASL and (body := frames.next_frame()) is not None:
                self._receive_frame(body, events)
            if self.state in (State.SASL, State.CLOSED):
                return b""
            if frames.layer is None:
                self._sasl_frames = None
            return frames.unwrap()
        except SaslFailed as fault:
            self._deny(fault, events, frames.unwrapped_call_id)
            return b""

    def _deny(
        self, fault: RemoteFault, events: list[ServerEvent], call_id: int | None = None
    ) -> None:
        call_id = CALL_ID_FAILED if call_id is None else call_id
        events.append(Output(fatal_frame(fault, ResponseHeader.FATAL_UNAUTHORIZED, call_id)))
        self._disconnect(fault.message, events)

    # -- frames

    @restated_in("rpc::requests::next_call")
    def _receive_frame(self, body: bytes, events: list[ServerEvent]) -> bool:
        """Handles one frame; returns False if it ended the connection."""
        if len(body) <= COPIED_BYTES_MAX and self._split_like_last(frame(body), events):
            return True
        call_id, retry_count = CALL_ID_FAILED, RETRY_COUNT_NONE
        try:
            header, end = _decode(RequestHeader, body, 0)
            call_id, retry_count = header.callId, header.retryCount
            _check_header(header)
            if call_id < 0:
                self._out_of_band(call_id, body, end, events)
                if call_id == CALL_ID_PING:
                    self.is_lossy = retry_count < RETRY_COUNT_NONE
                    self.pulse_ms = -retry_count if self.is_lossy else max(0, retry_count)
            else:
                events.append(self._request(header, call_id, retry_count, body, end))
        except _Fatal as fatal:
            reply = failure_frame(
                call_id,
                b"",
                retry_count,
                fatal.fault,
                status=ResponseHeader.FATAL,
                detail=fatal.detail,
            )
            events.append(Output(reply))
            self._disconnect(str(fatal.fault), events)
            return False
        return True

    def _split_like_last(self, data: bytes, events: list[ServerEvent]) -> int:
        """Adds the whole calls at the start of `data` whose headers differ from the stored one only
        in the call id, and returns their size. This holds for nearly all calls, and comparing bytes
        is much faster than decoding them."""
        if self._last is None:
            return 0
        layout, last_head, marks, last_tail, client_id, retries, state_id, context = self._last
        offset, total = 0, len(data)
        try:
            while offset < total:
                size, head, low, rest, tail, method_size = layout.unpack_from(data, offset)
                if head != last_head or tail != last_tail or low & 0x81 != marks:
                    break
                upper, end = _upper_id_bits(rest), offset + 4 + size
                if upper is None or method_size > 127 or end > total:
                    break
                method_start = offset + layout.size
                method_end = method_start + method_size
                length, start = data[method_end], method_end + 1
                if length > 127:
                    length, start = read_varint(data, method_end)
                if start + length != end or size > self._frame_bytes_max:
                    break
                call_id, method = upper | low >> 1 & 63, data[method_start:method_end]
                fields = call_id, client_id, retries, state_id, method, data[start:end], context
                events.append(_new_tuple(Request, fields))
                offset = end
        except struct.error, IndexError, PeerError:
            pass  # The frame is incomplete or damaged, which the decoder finds out.
        return offset

    def _store_header(self, request: Request, body: bytes, end: int) -> Request:
        """Stores the header, which ends at `end`, for `_split_like_last`."""
        id_start = read_varint(body, 0)[1] + len(CALL_HEAD)
        head = body[:id_start]
        if end <= COPIED_BYTES_MAX and head.endswith(CALL_HEAD):
            number, id_end = read_varint(body, id_start)
            if number == request.call_id << 1:
                layout = struct.Struct(f">i{id_start}sB{id_end - id_start - 1}s{end - id_end}sB")
                _, client_id, retries, state_id, _, _, context = request
                marks, tail = body[id_start] & 0x80, body[id_end:end]
                self._last = layout, head, marks, tail, client_id, retries, state_id, context
        return request

    @restated_in("rpc::requests::next_call")
    def _request(
        self, header: RequestHeader, call_id: int, retry_count: int, body: bytes, end: int
    ) -> Request:
        if self.state is not State.OPEN:
            raise self._refusal(Arrival.CALL)
        if header.rpcKind != rpc_header.RPC_PROTOCOL_BUFFER:
            kind = rpc_header.RpcKindProto.Name(header.rpcKind)
            raise _invalid_header(f"Unknown rpc kind in rpc header{kind}")
        # A call truncated after its header gets an ERROR reply, and the connection stays open.
        method, offset = _read_or_none(body, end)
        parameter = _read_or_none(body, offset)[0]
        state_id = header.stateId if header.HasField("stateId") else None
        context = b""
        if header.HasField("callerContext"):
            context = header.callerContext.SerializeToString()
        request = Request(
            call_id, header.clientId, retry_count, state_id, method or b"", parameter, context
        )
        return self._store_header(request, body, end)

    def _out_of_band(
        self, call_id: int, body: bytes, offset: int, events: list[ServerEvent]
    ) -> None:
        arrival = _ARRIVALS.get(call_id)
        if arrival is None:
            raise _invalid_header(f"Unknown out of band call #{call_id}")
        if (self.state, arrival) not in TRANSITIONS:
            raise self._refusal(arrival)
        if arrival is Arrival.SASL_MESSAGE:
            arrival = self._step_sasl(_decode(SaslMessage, body, offset)[0], events)
        elif arrival is Arrival.CONTEXT_MESSAGE:
            context = _decode(Context, body, offset)[0]
            self.caller = self._caller(context)
            self.protocol = context.protocol
            if self.caller.real_user is not None:
                events.append(ProxyContext(self.caller))
        self._move(arrival)

    def _step_sasl(self, message: SaslMessage, events: list[ServerEvent]) -> Arrival:
        if message.state == SaslMessage.WRAP:
            fault = SaslFailed("Server is not wrapping data")
            raise _Fatal(ResponseHeader.FATAL_INVALID_RPC_HEADER, fault)
        try:
            step = self._sasl.step(message)
        except RemoteFault as fault:
            raise _Fatal(ResponseHeader.FATAL_UNAUTHORIZED, fault) from fault
        frames = self._sasl_frames
        assert frames is not None
        if step.reply is not None:
            events.append(Output(frames.frame_of(step.reply)))
        self._identity, frames.layer = step.identity, step.layer
        if step.layer is not None:
            events.append(Protect(frames.wrap))
        return Arrival.SASL_DONE if step.is_last else Arrival.SASL_MESSAGE

    def _caller(self, context: Context) -> Caller:
        if self._identity is None or self._login is None:
            return _caller_of(context, self.address, self.port)
        wanted, short_name = context.userInfo.effectiveUser, self._login.short_name
        try:
            return proven_caller(self._identity, wanted, short_name, self.address, self.port)
        except RemoteFault as fault:
            raise _Fatal(ResponseHeader.FATAL_UNAUTHORIZED, fault) from fault

    def _move(self, arrival: Arrival) -> None:
        self.state = TRANSITIONS[self.state, arrival]

    def _refusal(self, arrival: Arrival) -> _Fatal:
        return _invalid_header(REFUSALS[self.state, arrival])

    def refuse(self, fault: RemoteFault) -> bytes:
        """Returns the reply to the context of a caller that may not connect; later input is
        ignored."""
        self.state = State.CLOSED
        return failure_frame(
            CALL_ID_CONTEXT,
            b"",
            RETRY_COUNT_NONE,
            fault,
            status=ResponseHeader.FATAL,
            detail=ResponseHeader.FATAL_UNAUTHORIZED,
        )

    def _disconnect(self, reason: str, events: list[ServerEvent]) -> None:
        self.state = State.CLOSED
        events.append(Disconnect(reason))

    # -- replies

    def reply_tail(self, client_id: bytes, retry_count: int) -> bytes:
        """Returns the fields of a SUCCESS header after the call id. They are cached for the last
        client id."""
        if client_id != self._reply_client_id or retry_count != self._reply_retry_count:
            self._reply_client_id, self._reply_retry_count = client_id, retry_count
            self._reply_tail = success_tail(client_id, retry_count)
        return self._reply_tail


@restated_in("rpc::requests::next_call")
def _check_header(header: RequestHeader) -> None:
    """Checks a header as Server.checkRpcHeaders does. An unknown enum value counts as a missing
    one."""
    if not header.HasField("rpcOp"):
        raise _invalid_header(" IPC Server: No rpc op in rpcRequestHeader")
    if header.rpcOp != RequestHeader.RPC_FINAL_PACKET:
        operation = RequestHeader.OperationProto.Name(header.rpcOp)
        raise _invalid_header(f"IPC Server does not implement rpc header operation{operation}")
    if not header.HasField("rpcKind"):
        raise _invalid_header(" IPC Server: No rpc kind in rpcRequestHeader")


def _caller_of(context: Context, address: str, port: int) -> Caller:
    """Returns the caller that a context names. Empty names stay empty: handlers may refuse a caller
    without a name. A real user counts only beside a different effective user (ProtoUtil.getUgi):
    acting for oneself changes nothing."""
    info = context.userInfo
    if not info.HasField("effectiveUser") or info.realUser in ("", info.effectiveUser):
        return Caller(info.effectiveUser, None, address, port)
    return Caller(info.effectiveUser, info.realUser, address, port)
