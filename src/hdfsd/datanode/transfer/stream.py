"""Adapter. A data connection that sends replicas from their files."""

from __future__ import annotations

import os
import socket

from hdfsd.base import native
from hdfsd.base.errors import LinkError
from hdfsd.datanode.replicas.volume_health import is_read_failure
from hdfsd.transfer import stream
from hdfsd.transfer.channels import PIECE_BYTES, UnprovenChannel, timeval

FileRange = tuple[int, int, int]
"""A descriptor, an offset and a number of bytes."""
StoredPacket = tuple[bytes, FileRange, FileRange]
"""The header of a packet, with the places of its checksums and its data."""


class ReplicaStream(stream.Stream):
    """A data connection for a transfer thread of a DataNode."""

    __slots__ = ("_is_local", "_piece", "is_interrupted")

    def __init__(
        self, sock: socket.socket, peer: str, timeout_ms: int, *, is_crowded: bool = False
    ) -> None:
        super().__init__(sock, peer, timeout_ms, is_crowded=is_crowded)
        self._piece: memoryview | None = None
        self._is_local: bool | None = None
        self.is_interrupted = False

    @property
    def sock(self) -> socket.socket:
        return self._sock

    def interrupt(self) -> None:
        self.is_interrupted = True
        super().interrupt()

    def check_interrupted(self) -> None:
        """Raises LinkError after `interrupt`, for a thread that is not using the socket."""
        if self.is_interrupted:
            raise LinkError(f"{self.peer}: the transfer was interrupted")

    def restrict(self, limit_ms: int) -> None:
        """Limits the time and the bytes of a peer until `trust` is called."""
        self._channel = UnprovenChannel(self._sock, limit_ms)

    def trust(self) -> None:
        """Lifts the limits of `restrict`."""
        self._channel = self._sock
        self._sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, timeval(self.receive_ms))

    @property
    def is_local(self) -> bool:
        """Returns whether the peer is on this machine."""
        if self._is_local is None:
            try:
                self._is_local = self._sock.getsockname()[0] == self._sock.getpeername()[0]
            except OSError:  # The peer has closed the connection.
                return False
        return self._is_local

    @property
    def is_plain(self) -> bool:
        """Returns whether bytes pass through the socket unchanged and without limits."""
        return self._channel is self._sock

    def send_file(self, descriptor: int, offset: int, count: int) -> None:
        """Sends bytes of a file, without copying them unless the connection is protected. Raises
        LinkError, also if the file is too short, and OSError if its disk fails."""
        if not self.is_plain:
            self._send_pieces(descriptor, offset, offset + count)
            return
        sock, end = self._sock.fileno(), offset + count
        try:
            while offset < end:
                sent = os.sendfile(sock, descriptor, offset, end - offset)
                if sent == 0:
                    raise LinkError(f"the file ended {end - offset} bytes too early")
                offset += sent
        except BlockingIOError:
            raise self.stalled() from None
        except OSError as error:
            if is_read_failure(error):
                raise
            raise LinkError(f"{self.peer}: {error}") from error

    def send_packets(self, packets: list[StoredPacket]) -> tuple[int, int]:
        """Lets the extension send packets unprotected, until a file can't be read. Returns the
        number of packets begun, and the bytes that the last one lacks. Raises LinkError."""
        try:
            return native.extension.send_packets(self.fileno(), packets)
        except BlockingIOError:
            raise self.stalled() from None
        except OSError as error:
            raise LinkError(f"{self.peer}: {error}") from error

    def _send_pieces(self, descriptor: int, offset: int, end: int) -> None:
        if self._piece is None:
            self._piece = self._borrow()[:PIECE_BYTES]
        while offset < end:
            count = os.preadv(descriptor, [self._piece[: end - offset]], offset)
            if count == 0:
                raise LinkError(f"the file ended {end - offset} bytes too early")
            self.send(self._piece[:count])
            offset += count
