"""Adapter. A data connection that sends replicas from their files."""

from __future__ import annotations

import os
import socket

from hdfsd.base import native
from hdfsd.base.errors import LinkError
from hdfsd.datanode.replicas.volume_health import is_read_failure
from hdfsd.datanode.transfer.read_packets import ReadPackets
from hdfsd.protocol.transfer import stream
from hdfsd.protocol.transfer.channels import UnprovenChannel, timeval


class ReplicaStream(stream.Stream):
    """A data connection for a transfer thread of a DataNode."""

    __slots__ = ("_batch", "_is_local", "is_crowded", "is_interrupted")

    def __init__(
        self, sock: socket.socket, peer: str, timeout_ms: int, *, is_crowded: bool = False
    ) -> None:
        super().__init__(sock, peer, timeout_ms, is_crowded=is_crowded)
        self._batch: memoryview | None = None
        self._is_local: bool | None = None
        self.is_crowded = is_crowded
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
        """Sends bytes of a file unprotected, without copying them. Raises LinkError, also if the
        file is too short, and OSError if its disk fails."""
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

    def send_natively(
        self, files: tuple[int, int], packets: ReadPackets, first: int, stop: int
    ) -> tuple[int, int]:
        """Lets the extension send packets unprotected, until a file can't be read. Returns the
        first packet not begun, and the bytes that the one before lacks. Raises LinkError."""
        try:
            return native.extension.send_packets(self.fileno(), files, packets, first, stop)
        except BlockingIOError:
            raise self.stalled() from None
        except OSError as error:
            raise LinkError(f"{self.peer}: {error}") from error

    def send_packets(
        self, heads: list[tuple[bytes, int]], descriptor: int, offset: int, count: int
    ) -> None:
        """Sends a range of a file as packets, each given by the bytes before its data and the
        length of that data. Raises the errors of `send_file`."""
        if self.is_plain:
            for head, size in heads:
                self.send_more(head)
                self.send_file(descriptor, offset, size)
                offset += size
            return
        batch, gaps, at = self._space(count + sum(len(head) for head, _ in heads)), [], 0
        for head, size in heads:
            batch[at : at + len(head)] = head
            at += len(head) + size
            gaps.append(batch[at - size : at])
        if (found := os.preadv(descriptor, gaps, offset)) < count:
            os.pread(descriptor, 1, offset + found)  # A bad sector raises its error only now.
            raise LinkError(f"the file ended {count - found} bytes too early")
        self.send(batch)

    def _space(self, count: int) -> memoryview:
        if self._batch is None:
            self._batch = self._borrow()
        if count > len(self._batch):  # Only extreme sizes of a chunk need this much.
            self._batch = memoryview(bytearray(count))
        return self._batch[:count]
