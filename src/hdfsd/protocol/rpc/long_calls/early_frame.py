"""Core. A reply whose first bytes are sent, one at a time, before its content is known.

The time-out of Java's client applies to each read, so these bytes keep it waiting. Nothing else
does: a frame that answers none of its calls ends the connection. The frame has fixed sizes, and
unknown protobuf fields fill what the reply leaves free:

    length | header: padding, the reply's header, padding | message: the reply's message, padding

Java's client accepts no message after the header of an error. It then reports "RPC response length
mismatch" and closes the connection, so errors complete the frame only if nothing else can.

Errors and replies above 64 KiB on the same connection can be delayed until the long call ends.
"""

from __future__ import annotations

from hdfsd.base.errors import PeerError
from hdfsd.protocol.wire.framing import LENGTH, read_delimited, varint

EARLY_BYTES = 1 << 15
"""The first padding, which lasts for more than four hours at two bytes a second."""
HEADER_ROOM_BYTES = 1 << 13
MESSAGE_ROOM_BYTES = 1 << 16
WAITING_BYTES_MAX = 1 << 24
_UNKNOWN_TAG = varint(2047 << 3 | 2)
_PADDING_BYTES_MIN = len(_UNKNOWN_TAG) + 3


def _padded(data: bytes, size: int) -> bytes:
    """Appends a field that brings a message to this size. Its length always takes three bytes."""
    free = size - len(data) - _PADDING_BYTES_MIN
    length = bytes((free & 0x7F | 0x80, free >> 7 & 0x7F | 0x80, free >> 14))
    return data + _UNKNOWN_TAG + length + bytes(free)


_HEAD = varint(EARLY_BYTES + HEADER_ROOM_BYTES) + _padded(b"", EARLY_BYTES)
_MESSAGE_LENGTH = varint(MESSAGE_ROOM_BYTES)
_FRAME_BYTES = len(_HEAD) + HEADER_ROOM_BYTES + len(_MESSAGE_LENGTH) + MESSAGE_ROOM_BYTES
_EARLY = LENGTH.pack(_FRAME_BYTES) + _HEAD


class EarlyFrame:
    """One frame that has been begun. The first reply that fits completes it, whichever call of the
    connection it answers."""

    def __init__(self) -> None:
        self.is_due = False
        """Whether the long call has been answered, so that no further reply may be awaited."""
        self._sent_bytes = 0
        self._waiting = bytearray()

    def next_byte(self) -> bytes:
        """Returns the byte to send now, or nothing once the padding is used up."""
        byte = _EARLY[self._sent_bytes : self._sent_bytes + 1]
        self._sent_bytes += len(byte)
        return byte

    def complete(self, frames: bytes) -> bytes:
        """Takes whole frames. Returns the rest of this frame and all other replies, or nothing if
        they must wait for one that fits. Raises PeerError if they can't wait any longer."""
        start, error = 0, None
        while start < len(frames):
            end = start + LENGTH.size + LENGTH.unpack_from(frames, start)[0]
            header, offset = read_delimited(frames, start + LENGTH.size)
            others = slice(start), slice(end, None)
            if len(header) + _PADDING_BYTES_MIN <= HEADER_ROOM_BYTES:
                if offset == end:
                    error = header, others
                elif end - offset + _PADDING_BYTES_MIN <= MESSAGE_ROOM_BYTES:
                    message = read_delimited(frames, offset)[0]
                    return self._rest(header, message) + frames[others[0]] + frames[others[1]]
            start = end
        if self.is_due and error is not None:
            header, others = error
            return self._rest(header, b"") + frames[others[0]] + frames[others[1]]
        self._waiting += frames
        if self.is_due or len(self._waiting) > WAITING_BYTES_MAX:
            raise PeerError("no reply fits into the frame that was begun for a long call")
        return b""

    def _rest(self, header: bytes, message: bytes) -> bytes:
        return b"".join(
            (
                _EARLY[self._sent_bytes :],
                _padded(header, HEADER_ROOM_BYTES),
                _MESSAGE_LENGTH,
                _padded(message, MESSAGE_ROOM_BYTES),
                self._waiting,
            )
        )
