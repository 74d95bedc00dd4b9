"""Adapter. The layers between a data connection and its socket: AES, SASL's frames, and limits.

Each has the two methods of a socket that a Stream uses. None keeps received bytes that it could
deliver, so a caller may wait with `poll` on the socket.
"""

from __future__ import annotations

import socket
import struct
import threading
import time
from collections.abc import Callable
from functools import lru_cache
from typing import Protocol

from hdfsd.base.errors import DeadlineExceeded, PeerError, SaslFailed
from hdfsd.protocol.security.mechanisms.levels import SecurityLayer
from hdfsd.protocol.transfer.handshake import AesKeys
from hdfsd.protocol.transfer.watched_socket import WatchedSocket
from hdfsd.protocol.wire.packets import PACKET_BYTES_MAX, BytesLike

PIECE_BYTES = 260 << 10
"""The most bytes that are encrypted in one call: four packets with their checksums. A piece and its
result stay in the CPU's cache."""
FRAME_DATA_BYTES = (64 << 10) - 32
"""The most data in a sent frame, which then fits the default buffer size of RFC 2831."""
FRAME_BYTES_MAX = PACKET_BYTES_MAX + (64 << 10)
"""The size limit of a received frame. Hadoop's clients wrap a whole packet at once."""
UNPROVEN_BYTES_MAX = 64 << 10


class Channel(Protocol):
    def recv_into(self, buffer: memoryview, /) -> int: ...
    def sendall(self, data: BytesLike, flags: int = 0, /) -> None: ...


class AesChannel:
    """One AES-CTR stream in each direction. The cipher runs without the interpreter's lock."""

    def __init__(
        self, sock: socket.socket | WatchedSocket, keys: AesKeys, scratch: memoryview
    ) -> None:
        """`scratch` is longer than a piece, and belongs to the channel until `close`."""
        # The library takes long to load, and only privacy needs it.
        from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes

        sending = Cipher(algorithms.AES(keys.send_key), modes.CTR(keys.send_iv))
        receiving = Cipher(algorithms.AES(keys.receive_key), modes.CTR(keys.receive_iv))
        self._encrypt = sending.encryptor().update_into
        self._decrypt = receiving.decryptor().update_into
        self._sock = sock
        self._sending = threading.Lock()
        self._outgoing = scratch[:PIECE_BYTES]
        self._incoming = scratch[PIECE_BYTES:]

    def recv_into(self, buffer: memoryview, /) -> int:
        count = self._sock.recv_into(self._incoming[: len(buffer)])
        self._decrypt(self._incoming[:count], buffer)
        return count

    def sendall(self, data: BytesLike, flags: int = 0, /) -> None:
        with memoryview(data) as view, self._sending:
            if not self._outgoing:
                raise OSError("the connection is closed")
            for at in range(0, len(view), PIECE_BYTES):
                count = self._encrypt(view[at : at + PIECE_BYTES], self._outgoing)
                self._sock.sendall(self._outgoing[:count], flags)

    def close(self) -> None:
        """Gives up the scratch memory, after a send of another thread has ended."""
        with self._sending:
            self._outgoing = self._incoming = memoryview(b"")


class FramedChannel:
    """Frames of a length and a token of DIGEST-MD5, for integrity and for privacy without AES."""

    def __init__(
        self,
        sock: socket.socket | WatchedSocket,
        layer: SecurityLayer,
        space_for: Callable[[int], memoryview],
    ) -> None:
        """`space_for` enlarges the buffer of `recv_into` if a frame does not fit."""
        self._sock = sock
        self._layer = layer
        self._space_for = space_for
        self._sending = threading.Lock()

    def recv_into(self, buffer: memoryview, /) -> int:
        """Receives one whole frame. Raises PeerError if it was altered."""
        data = b""
        while not data:
            if (prefix := self._exactly(4)) is None:
                return 0
            size = int.from_bytes(prefix, "big")
            if size > FRAME_BYTES_MAX:
                raise PeerError(f"a SASL frame of {size} bytes exceeds {FRAME_BYTES_MAX}")
            if (token := self._exactly(size)) is None:
                return 0
            try:
                data = self._layer.unwrap(token)
            except SaslFailed as error:
                raise PeerError(error.message) from error
        if len(data) > len(buffer):
            buffer = self._space_for(len(data))
        buffer[: len(data)] = data
        return len(data)

    def _exactly(self, count: int) -> bytes | None:
        """Receives `count` bytes, or returns None if the connection ends first."""
        parts = []
        while count:
            if not (part := self._sock.recv(min(count, PIECE_BYTES))):
                return None
            parts.append(part)
            count -= len(part)
        return b"".join(parts)

    def sendall(self, data: BytesLike, flags: int = 0, /) -> None:
        with memoryview(data) as view, self._sending:
            for at in range(0, len(view), FRAME_DATA_BYTES):
                token = self._layer.wrap(bytes(view[at : at + FRAME_DATA_BYTES]))
                self._sock.sendall(len(token).to_bytes(4, "big") + token, flags)


class UnprovenChannel:
    """The socket of a peer that has not authenticated yet, with limits for all that it sends."""

    def __init__(self, sock: socket.socket, limit_ms: int) -> None:
        self._sock = sock
        self._limit_ms = limit_ms
        self._end_s = time.monotonic() + limit_ms / 1000
        self._bytes_left = UNPROVEN_BYTES_MAX

    def recv_into(self, buffer: memoryview, /) -> int:
        """Raises PeerError for too many bytes, and DeadlineExceeded once the time is over."""
        if not self._bytes_left:
            raise PeerError(f"more than {UNPROVEN_BYTES_MAX} bytes came before the authentication")
        if (left_ms := int((self._end_s - time.monotonic()) * 1000)) > 0:
            self._sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, timeval(left_ms))
            try:
                count = self._sock.recv_into(buffer[: self._bytes_left])
            except BlockingIOError:
                pass
            else:
                self._bytes_left -= count
                return count
        raise DeadlineExceeded(
            f"no authentication within {self._limit_ms} ms (hdfsd.security.handshake.timeout)"
        )

    def sendall(self, data: BytesLike, flags: int = 0, /) -> None:
        self._sock.sendall(data, flags)


@lru_cache(maxsize=64)
def timeval(ms: int) -> bytes:
    """Returns a time in the form of the socket options for timeouts."""
    return struct.pack("ll", ms // 1000, ms % 1000 * 1000)
