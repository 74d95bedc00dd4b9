"""Core. The SASL frames of an RPC connection: the handshake, and afterwards the wrapped stream.

With integrity or privacy, the ordinary frames form a byte stream whose pieces travel in WRAP
messages.

A server never cuts a reply, because the Go client wants it in one WRAP. Until SUCCESS, a frame has
at most 64 KiB.
"""

from __future__ import annotations

from hdfsd.base import native
from hdfsd.base.config.protection.security import UNWRAPPED_KEY
from hdfsd.base.errors import PeerError, SaslFailed
from hdfsd.base.twins import restated_in
from hdfsd.protocol.security.mechanisms.gssapi import NativeLayer
from hdfsd.protocol.security.mechanisms.levels import SecurityLayer
from hdfsd.protocol.security.sasl import SaslMessage
from hdfsd.protocol.wire.framing import LENGTH, delimited, frame, read_delimited
from hdfsd.protocol.wire.integers import int32, uint32
from hdfsd.protocol.wire.messages import DecodeError, rpc_header

RequestHeader = rpc_header.RpcRequestHeaderProto
ResponseHeader = rpc_header.RpcResponseHeaderProto

CALL_ID_CONTEXT = -3
CALL_ID_SASL = -33
HANDSHAKE_FRAME_BYTES_MAX = 1 << 16
"""The size of a frame before authentication. Tickets of Active Directory have up to 48,000
bytes."""
WRAP_OVERHEAD_MAX = 1024
REQUEST_PIECE_BYTES = 1 << 20
"""The size of a client's pieces. A server does not cut its replies, because the Go client wants
each reply in one WRAP."""

_CLIENT_HEADER = RequestHeader(
    rpcKind=rpc_header.RPC_PROTOCOL_BUFFER,
    rpcOp=RequestHeader.RPC_FINAL_PACKET,
    callId=CALL_ID_SASL,
    clientId=b"",
    retryCount=-1,
)
_SERVER_HEADER = ResponseHeader(
    callId=uint32(CALL_ID_SASL),
    status=ResponseHeader.SUCCESS,
    serverIpcVersionNum=9,
    clientId=b"",
    retryCount=-1,
)


class SaslFrames:
    """One end's SASL frames. Its methods raise SaslFailed, which ends the connection."""

    __slots__ = (
        "_accepts_unwrapped",
        "_buffer",
        "_frame_bytes_max",
        "_header",
        "_is_client",
        "_peer_header",
        "_unwrapped",
        "layer",
        "private",
        "unwrapped_call_id",
    )

    def __init__(
        self, frame_bytes_max: int, *, is_client: bool, accepts_unwrapped: bool = False
    ) -> None:
        self.layer: SecurityLayer | None = None
        """The layer that `wrap` and `unwrap` use, once the handshake has agreed on one."""
        self.private: native.extension.PrivateFrames | None = None
        """The extension's codec for whole frames, once the peer's first WRAP has been read."""
        self.unwrapped_call_id: int | None = None
        """The call id of the last frame that was not wrapped."""
        self._frame_bytes_max = frame_bytes_max + WRAP_OVERHEAD_MAX
        self._is_client = is_client
        self._accepts_unwrapped = accepts_unwrapped
        self._buffer = bytearray()
        self._unwrapped = b""
        """The content of the frames that the extension has read. It comes before `_buffer`."""
        self._header = delimited(
            (_CLIENT_HEADER if is_client else _SERVER_HEADER).SerializeToString()
        )
        self._peer_header: bytes | None = None
        """The header of the peer's last WRAP frame, which need not be decoded again."""

    @property
    def is_read_natively(self) -> bool:
        """Whether the extension can read the next bytes."""
        return self.private is not None and not self._buffer

    def feed(self, data: bytes) -> None:
        if self.private is not None and not self._buffer:
            content, size = self.private.unwrap(data)
            self._unwrapped += content
            data = data[size:]
        self._buffer += data

    @restated_in("rpc::private_frames::next_token")
    def next_frame(self, bytes_max: int = HANDSHAKE_FRAME_BYTES_MAX) -> bytes | None:
        """Returns the body of the next frame, or None if that is not complete yet."""
        buffer = self._buffer
        if len(buffer) < LENGTH.size:
            return None
        size = LENGTH.unpack_from(buffer)[0]
        if not 0 <= size <= bytes_max:
            raise SaslFailed(f"SASL frame length {size} is not within 0..{bytes_max}")
        end = LENGTH.size + size
        if len(buffer) < end:
            return None
        body = bytes(buffer[LENGTH.size : end])
        del buffer[:end]
        return body

    @restated_in("rpc::private_frames::next_token")
    def unwrap(self) -> bytes:
        """Returns the ordinary bytes in what has been fed since the end of the handshake."""
        if self.layer is None:
            rest, self._buffer = bytes(self._buffer), bytearray()
            return rest
        pieces, self._unwrapped = [self._unwrapped], b""
        while self._buffer and (body := self.next_frame(self._frame_bytes_max)) is not None:
            token = self._token_of(body)
            if token is not None:
                pieces.append(self.layer.unwrap(token))
            elif self._accepts_unwrapped:
                pieces.append(frame(body))
            elif self._is_client:
                raise SaslFailed("Server sent non-wrapped response")
            elif self.unwrapped_call_id != CALL_ID_CONTEXT:
                # An unwrapped context is dropped, so that the refusal can answer the call after it.
                raise SaslFailed(
                    "The client sent an unprotected request after integrity or privacy was agreed."
                    f" To allow that, as the Go client needs, give the server {UNWRAPPED_KEY}=true",
                    # The Go client prints only the class.
                    f"{SaslFailed.java_class}: see {UNWRAPPED_KEY}",
                )
        return b"".join(pieces)

    @restated_in("rpc::private_frames::next_token")
    def _token_of(self, body: bytes) -> bytes | None:
        """Returns the token of a WRAP frame, or None for a frame that is no SASL frame."""
        try:
            header, offset = read_delimited(body, 0)
            if header != self._peer_header:
                if self._is_client:
                    call_id = int32(ResponseHeader.FromString(header).callId)
                else:
                    call_id = RequestHeader.FromString(header).callId
                if call_id != CALL_ID_SASL:
                    self.unwrapped_call_id = call_id
                    return None
                self._peer_header = header
                if isinstance(self.layer, NativeLayer):
                    self.private = native.extension.PrivateFrames(
                        self.layer.privacy, self._header, body[:offset], self._frame_bytes_max
                    )
            message = SaslMessage.FromString(read_delimited(body, offset)[0])
        except (PeerError, DecodeError) as error:
            raise SaslFailed(f"A wrapped frame can't be read: {error}") from None
        if message.state != SaslMessage.WRAP:
            raise SaslFailed("Negotiation is already complete")
        return message.token

    def frame_of(self, message: SaslMessage) -> bytes:
        return frame(self._header, delimited(message.SerializeToString()))

    def wrap(self, data: bytes) -> bytes:
        """Returns the frames that carry ordinary bytes."""
        assert self.layer is not None
        size = REQUEST_PIECE_BYTES
        if self._is_client and len(data) > size:
            return b"".join(self.wrap(data[at : at + size]) for at in range(0, len(data), size))
        if self.private is not None:
            return self.private.wrap(data)
        return self.frame_of(SaslMessage(state=SaslMessage.WRAP, token=self.layer.wrap(data)))
