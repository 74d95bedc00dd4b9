"""Core. The client's end of an RPC connection, whose bytes `frames` describes."""

from __future__ import annotations

from typing import NamedTuple

from hdfsd.base import native
from hdfsd.base.errors import PeerError, RemoteFault
from hdfsd.base.twins import restated_in
from hdfsd.protocol.rpc.connection import missing_fields
from hdfsd.protocol.rpc.frames import (
    CALL_ID_PING,
    RETRY_COUNT_NONE,
    SIMPLE_OPENING,
    TOO_LATE,
    Context,
    Disconnect,
    ResponseHeader,
)
from hdfsd.protocol.rpc.sasl_frames import CALL_ID_CONTEXT
from hdfsd.protocol.wire.framing import (
    FRAME_BYTES_MAX,
    FrameReader,
    delimited,
    frame,
    read_delimited,
    varint,
    zigzag,
)
from hdfsd.protocol.wire.messages import DecodeError, EncodeError, Message, ipc_connection_context
from hdfsd.protocol.wire.services import Method
from hdfsd.protocol.wire.strings import bad_string


class Response(NamedTuple):
    """The answer to one call."""

    call_id: int
    fault: RemoteFault | None
    payload: bytes
    """The serialised response message; empty with a fault."""
    state_id: int | None


class ReplacedAttempt(Response):
    """The server's refusal (TOO_LATE) of an attempt that the client has already retried. The retry
    may still be answered on this connection."""

    retry_count: int


class Refused(NamedTuple):
    """A FATAL response: the server closes the connection, and all calls on it are lost."""

    fault: RemoteFault


ClientEvent = Response | Refused | Disconnect


class ClientConnection:
    """The client's end of a connection, apart from SASL (calling.client_handshake). `receive` never
    raises."""

    __slots__ = ("_client_id", "_closed", "_frame_bytes_max", "_frames", "_request_tail")

    def __init__(self, client_id: bytes, frame_bytes_max: int = FRAME_BYTES_MAX) -> None:
        self._frames = FrameReader(frame_bytes_max)
        self._frame_bytes_max = frame_bytes_max
        self._client_id = client_id
        self._request_tail = b"\x22" + delimited(client_id) + b"\x28"
        self._closed = False

    def opening(self, protocol: str, user: str, real_user: str | None) -> bytes:
        """Returns the first bytes of a connection without SASL; calls may follow at once."""
        return SIMPLE_OPENING + self.context(protocol, user, real_user)

    def context(self, protocol: str, user: str | None, real_user: str | None) -> bytes:
        """Returns the frame that names the protocol and the caller."""
        names = ipc_connection_context.UserInformationProto(effectiveUser=user, realUser=real_user)
        body = delimited(Context(protocol=protocol, userInfo=names).SerializeToString())
        return self._frame(CALL_ID_CONTEXT, RETRY_COUNT_NONE, None, body)

    def ping(self, pulse_ms: int = 0, *, is_lossy: bool = False) -> bytes:
        """Returns a ping. One of a regular series, a pulse, has the interval as its retry count,
        which Hadoop's servers ignore. On a link that loses many packets, the count is negated."""
        count = -pulse_ms if is_lossy else pulse_ms
        return self._frame(CALL_ID_PING, count or RETRY_COUNT_NONE, None, b"")

    def request(
        self,
        method: Method,
        payload: bytes,
        *,
        call_id: int,
        retry_count: int = 0,
        state_id: int | None = None,
    ) -> bytes:
        """Returns the frame of one call."""
        if native.AVAILABLE:
            return native.extension.call_frame(
                method.request_header, payload, self._client_id, call_id, retry_count, state_id
            )
        body = method.request_header + varint(len(payload)) + payload
        return self._frame(call_id, retry_count, state_id, body)

    def _frame(self, call_id: int, retry_count: int, state_id: int | None, body: bytes) -> bytes:
        header = b"".join(
            (
                b"\x08\x02\x10\x00\x18",
                varint(zigzag(call_id)),
                self._request_tail,
                varint(zigzag(retry_count)),
            )
        )
        if state_id is not None:
            header += b"\x40" + varint(state_id & 0xFFFFFFFFFFFFFFFF)
        return frame(delimited(header), body)

    def receive(self, data: bytes) -> list[ClientEvent]:
        """Returns the replies in all frames that are complete now, in order."""
        events: list[ClientEvent] = []
        if self._closed:
            return events
        if native.AVAILABLE and not self._frames.waiting:
            size = native.extension.split_replies(data, self._frame_bytes_max, Response, events)
            if not (data := data[size:]):
                return events
        for body in self._frames.feed(data):
            event = parse_response(body)
            events.append(event)
            if not isinstance(event, Response):
                self._closed = True
                return events
        if self._frames.error is not None:
            self._closed = True
            events.append(Disconnect(self._frames.error))
        return events


@restated_in("rpc::client::next_reply")
def parse_response(body: bytes) -> ClientEvent:
    try:
        head, offset = read_delimited(body, 0)
        header = ResponseHeader.FromString(head)
        if not header.IsInitialized():
            return Disconnect("a response header without call id or status")
        state_id = header.stateId if header.HasField("stateId") else None
        if header.status == ResponseHeader.SUCCESS:
            payload = read_delimited(body, offset)[0]
            return Response(header.callId, None, payload, state_id)
    except (PeerError, DecodeError) as error:
        return Disconnect(f"a response that can't be read: {error}")
    fault = RemoteFault.of(header.exceptionClassName, message_of(header.errorMsg))
    if header.status == ResponseHeader.FATAL:
        return Refused(fault)
    if fault.message == TOO_LATE:
        replaced = ReplacedAttempt(header.callId, fault, b"", state_id)
        replaced.retry_count = header.retryCount
        return replaced
    return Response(header.callId, fault, b"", state_id)


def parse_reply(method: Method, payload: bytes) -> Message:
    try:
        message = method.response.FromString(payload)
        message.SerializeToString()  # This finds missing fields faster than IsInitialized does.
    except DecodeError as error:
        raise PeerError(f"the answer to {method.name} can't be read: {error}") from error
    except EncodeError:
        raise PeerError(f"the answer to {method.name}: {missing_fields(message)}") from None
    if field := bad_string(message, payload):
        raise PeerError(f"the answer to {method.name}: {field} is not UTF-8")
    return message


def message_of(error_text: str) -> str:
    """Returns the message without the Java stack trace that follows it in errorMsg."""
    return error_text.partition("\n\tat ")[0]
