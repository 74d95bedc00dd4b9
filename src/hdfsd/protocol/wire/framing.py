"""Core. Length-prefixed frames, delimited messages and varints.

A frame is `i32 length | length bytes`, big-endian. It contains delimited messages, each
`varint length | length bytes`. The reader takes bytes as they arrive and never allocates memory for
an announced length. Invariant P9: a bad length is an error of the peer, never of the process.
"""

from __future__ import annotations

import struct

from hdfsd.base.errors import PeerError
from hdfsd.base.twins import restated_in

LENGTH = struct.Struct(">i")
FRAME_BYTES_MAX = 128 * 1024 * 1024
"""Default of ipc.maximum.data.length and ipc.maximum.response.length."""
VARINT_BYTES_MAX = 10

_ONE_BYTE = tuple(bytes((n,)) for n in range(128))


def varint(value: int) -> bytes:
    """Returns the base-128 form of an unsigned number below 2**64."""
    if 0 <= value < 128:
        return _ONE_BYTE[value]
    if 0 <= value < 1 << 21:
        if value < 1 << 14:
            return bytes((value & 127 | 128, value >> 7))
        return bytes((value & 127 | 128, value >> 7 & 127 | 128, value >> 14))
    if not 0 <= value < 1 << 64:
        raise ValueError(f"{value} is not an unsigned 64-bit number")
    out = bytearray()
    while value > 127:
        out.append(value & 127 | 128)
        value >>= 7
    out.append(value)
    return bytes(out)


@restated_in("rpc::requests::next_call", "rpc::client::next_reply")
def read_varint(data: bytes, offset: int) -> tuple[int, int]:
    """Returns the number at `offset` and the offset after it. Raises PeerError if the varint is
    truncated or too long."""
    value = shift = 0
    for position in range(offset, min(offset + VARINT_BYTES_MAX, len(data))):
        byte = data[position]
        value |= (byte & 127) << shift
        if byte < 128:
            return value, position + 1
        shift += 7
    raise PeerError(
        f"varint at offset {offset} is truncated or longer than {VARINT_BYTES_MAX} bytes"
    )


def zigzag(value: int) -> int:
    """Encodes a signed 32-bit number as protobuf's sint32 does."""
    return (value << 1 ^ value >> 31) & 0xFFFFFFFF


def delimited(message: bytes) -> bytes:
    """Prefixes a serialised message with its length."""
    return varint(len(message)) + message


@restated_in("rpc::requests::next_call", "rpc::client::next_reply")
def read_delimited(data: bytes, offset: int) -> tuple[bytes, int]:
    """Returns the message at `offset` and the offset after it; raises PeerError if it is
    truncated."""
    if offset < len(data) and data[offset] < 128:
        size, start = data[offset], offset + 1
    else:
        size, start = read_varint(data, offset)
    end = start + size
    if end > len(data):
        raise PeerError(
            f"message of {size} bytes at offset {offset}: only {len(data) - start} are left"
        )
    return data[start:end], end


def frame(*parts: bytes) -> bytes:
    """Joins the parts into one frame."""
    body = b"".join(parts)
    return LENGTH.pack(len(body)) + body


class FrameReader:
    """Splits a byte stream into frames.

    After a bad length, `error` describes the problem: the frames before it have been returned, and
    later input is ignored.
    """

    __slots__ = ("_buffer", "_bytes_max", "_needed", "error")

    def __init__(self, bytes_max: int = FRAME_BYTES_MAX) -> None:
        self._bytes_max = bytes_max
        self._buffer = bytearray()
        self._needed = 0
        self.error: str | None = None

    @property
    def waiting(self) -> bool:
        """Returns whether an incomplete frame has been received."""
        return bool(self._buffer)

    @restated_in("rpc::requests::next_call", "rpc::client::next_reply")
    def feed(self, data: bytes) -> list[bytes]:
        """Adds received bytes and returns the bodies of all frames that are now complete."""
        if self._buffer:
            self._buffer += data
            if len(self._buffer) < self._needed:
                return []
            data = bytes(self._buffer)
            self._buffer.clear()
        frames: list[bytes] = []
        offset, end = 0, len(data)
        unpack, bytes_max = LENGTH.unpack_from, self._bytes_max
        self._needed = LENGTH.size
        while end - offset >= 4 and self.error is None:
            size = unpack(data, offset)[0]
            stop = offset + 4 + size
            if not 0 <= size <= bytes_max:
                self.error = f"frame length {size} is not within 0..{bytes_max}"
            elif stop > end:
                self._needed = 4 + size
                break
            else:
                frames.append(data[offset + 4 : stop])
                offset = stop
        if offset < end and self.error is None:
            self._buffer += data[offset:]
        return frames
