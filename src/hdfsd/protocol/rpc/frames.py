"""Core. The constants of Hadoop RPC, version 9, and the encoding of its replies.

The client sends `hrpc`, version 9, a service class (0) and the authentication: 0x00 for none, 0xDF
for SASL. A valid header gets no answer. The connection context follows with call id -3, and calls
may follow at once. An invalid header is answered with a fatal reply, and `GET ` with HTTP
status 404.

A request has three delimited messages: RpcRequestHeaderProto, RequestHeaderProto and the
parameters. A reply has RpcResponseHeaderProto and, after SUCCESS, the result. Replies may come in
any order. FATAL closes the connection, ERROR does not. The call id is a zigzag `sint32` in requests
and a plain `uint32` in replies: -3 comes back as 4294967293. A length below 0 or above
`ipc.maximum.data.length` (128 MiB) closes the connection without a reply.
"""

from __future__ import annotations

import struct
from collections.abc import Mapping
from functools import lru_cache
from typing import NamedTuple

from hdfsd.base.errors import (
    NoSuchMethod,
    NoSuchProtocol,
    RemoteFault,
    RpcServerError,
    RpcVersionMismatch,
)
from hdfsd.protocol.wire.framing import (
    LENGTH,
    delimited,
    frame,
    varint,
    zigzag,
)
from hdfsd.protocol.wire.messages import (
    ipc_connection_context,
    rpc_header,
)

ResponseHeader = rpc_header.RpcResponseHeaderProto
Context = ipc_connection_context.IpcConnectionContextProto
Detail = ResponseHeader.RpcErrorCodeProto

MAGIC = b"hrpc"
VERSION = 9
HEADER_BYTES = 7
AUTH_NONE = 0x00
AUTH_SASL = 0xDF
SIMPLE_OPENING = MAGIC + bytes((VERSION, 0, AUTH_NONE))
SASL_OPENING = MAGIC + bytes((VERSION, 0, AUTH_SASL))

CALL_ID_FAILED = -1
CALL_ID_PING = -4
CALL_ID_MAX = 0x7FFFFFFF
TOO_LATE = "The client has already retried this call: this attempt is not executed"
OLD_CONNECTION = (
    "This NameNode has been standby since the connection was opened, so the call is not executed:"
    " repeat it on a new connection"
)
RETRY_COUNT_NONE = -1
VARINTS_MAX = 1024
"""The number of cached varints. Successive call ids differ only in their first byte, so the rest of
an id is seldom converted."""

_varint = lru_cache(VARINTS_MAX)(varint)
_pack_reply_start = struct.Struct(">iBBB").pack

NOT_HTTP = (
    b"HTTP/1.1 404 Not Found\r\nContent-type: text/plain\r\n\r\n"
    b"This is a Hadoop IPC port, not an HTTP port; the web pages are on another port.\r\n"
)

_DETAILS: Mapping[type[RemoteFault], Detail] = {
    NoSuchMethod: ResponseHeader.ERROR_NO_SUCH_METHOD,
    NoSuchProtocol: ResponseHeader.ERROR_NO_SUCH_PROTOCOL,
    RpcServerError: ResponseHeader.ERROR_RPC_SERVER,
    RpcVersionMismatch: ResponseHeader.ERROR_RPC_VERSION_MISMATCH,
}
"""The errorDetail of each error class; all other classes have ERROR_APPLICATION."""
_APPLICATION = ResponseHeader.ERROR_APPLICATION


class Disconnect(NamedTuple):
    """The request to close the connection after sending the pending output. No more events
    follow."""

    reason: str


class HeaderRefusal(NamedTuple):
    data: bytes
    reason: str


def refuse_header(head: bytes) -> HeaderRefusal | None:
    """Returns the reply to a bad connection header, or None for a good one
    (Server.readAndProcess)."""
    version = int.from_bytes(head[4:5], "big", signed=True)
    if head[:4] == b"GET ":
        return HeaderRefusal(NOT_HTTP, "an HTTP request on an IPC port")
    if head[:4] != MAGIC:
        return HeaderRefusal(_version_reply(version), f"{head[:4]!r} is not {MAGIC!r}")
    if version != VERSION:
        return HeaderRefusal(_version_reply(version), f"IPC version {version} is not {VERSION}")
    if head[6] not in (AUTH_NONE, AUTH_SASL):
        auth = int.from_bytes(head[6:7], "big", signed=True)
        fault = RemoteFault(f"Unknown auth protocol:{auth}", "org.apache.hadoop.ipc.IpcException")
        return HeaderRefusal(fatal_frame(fault, ResponseHeader.FATAL_UNAUTHORIZED), fault.message)
    return None


def _version_reply(version: int) -> bytes:
    """Returns the answer in the form that this version of client understands
    (setupBadVersionResponse)."""
    text = f"Server IPC version {VERSION} cannot communicate with client version {version}"
    fault = RpcVersionMismatch(text)
    strings = b"".join(LENGTH.pack(len(t)) + t.encode() for t in (fault.wire_class, text))
    if version >= 9:
        return fatal_frame(fault, ResponseHeader.FATAL_VERSION_MISMATCH)
    if version >= 3:
        return LENGTH.pack(CALL_ID_FAILED) + LENGTH.pack(-1) + strings
    if version == 2:
        return LENGTH.pack(0) + b"\x01" + strings
    return b""


def fatal_frame(fault: RemoteFault, detail: Detail, call_id: int = CALL_ID_FAILED) -> bytes:
    return failure_frame(
        call_id, b"", RETRY_COUNT_NONE, fault, status=ResponseHeader.FATAL, detail=detail
    )


def _client_fields(client_id: bytes, retry_count: int) -> bytes:
    return b"\x3a%b%b\x40%b" % (_varint(len(client_id)), client_id, _varint(zigzag(retry_count)))


def success_tail(client_id: bytes, retry_count: int) -> bytes:
    """Encodes the fields of a SUCCESS header that follow the call id."""
    return b"\x10\x00\x18\x09" + _client_fields(client_id, retry_count)


def success_frame(call_id: int, tail: bytes, payload: bytes, state_id: int | None = None) -> bytes:
    """Builds a SUCCESS response. `tail` comes from `success_tail`."""
    if state_id is not None:
        tail += b"\x48" + _varint(state_id & 0xFFFFFFFFFFFFFFFF)
    if call_id < 128 or len(tail) > 120:
        return frame(delimited(b"\x08" + varint(call_id & 0xFFFFFFFF) + tail), delimited(payload))
    rest, length = _varint(call_id >> 7), _varint(len(payload))
    size = 2 + len(rest) + len(tail)
    start = _pack_reply_start(1 + size + len(length) + len(payload), size, 8, call_id & 127 | 128)
    return b"".join((start, rest, tail, length, payload))


def failure_frame(
    call_id: int,
    client_id: bytes,
    retry_count: int,
    fault: RemoteFault,
    *,
    status: ResponseHeader.RpcStatusProto = ResponseHeader.ERROR,
    detail: Detail | None = None,
    state_id: int | None = None,
) -> bytes:
    """Builds an ERROR or FATAL response, which is a header and nothing after it."""
    if detail is None:
        detail = _DETAILS.get(type(fault), _APPLICATION)
    name, text = fault.wire_class.encode(), fault.message.encode()
    # The tags are those of RpcResponseHeaderProto, whose constructor would take twice as long.
    header = b"\x08%b\x10%c\x18\x09\x22%b%b\x2a%b%b\x30%c%b" % (
        varint(call_id & 0xFFFFFFFF),
        status,
        _varint(len(name)),
        name,
        _varint(len(text)),
        text,
        detail,
        _client_fields(client_id, retry_count),
    )
    if state_id is not None:
        header += b"\x48" + _varint(state_id & 0xFFFFFFFFFFFFFFFF)
    length = _varint(len(header))
    return LENGTH.pack(len(length) + len(header)) + length + header
