"""Adapter. A data connection of a DataNode or a client: blocking, with one receive buffer.

Buffers are large, so that one system call returns many packets. They are reused by later
connections, because fresh memory costs more than copying the data into it.
"""

from __future__ import annotations

import math
import mmap
import re
import socket
import time
from collections.abc import Callable, Sequence
from typing import NoReturn, Self

from hdfsd.base.errors import ConnectFailed, DeadlineExceeded, LinkError, PeerError
from hdfsd.base.ids import Address
from hdfsd.protocol.transfer.channels import AesChannel, Channel, FramedChannel, timeval
from hdfsd.protocol.transfer.handshake import (
    AesKeys,
    ClientHandshake,
    Credentials,
    SaslMessage,
    Wrapping,
)
from hdfsd.protocol.transfer.hosts import HOSTS, endpoints_of, family_of, place_of
from hdfsd.protocol.transfer.watched_socket import Watch, WatchedSocket
from hdfsd.protocol.wire.messages import Message
from hdfsd.protocol.wire.packets import (
    MESSAGE_BYTES_MAX,
    Ack,
    BytesLike,
    message_bounds,
    parse,
    scan_acks,
)

OnSocket = Callable[[socket.socket], None]
BUFFER_BYTES = 1 << 20
SMALL_BUFFER_BYTES = 256 << 10
_IPV4 = re.compile(r"[0-9]{1,3}(\.[0-9]{1,3}){3}")
_SPARE_BUFFERS_MAX = {BUFFER_BYTES: 16, SMALL_BUFFER_BYTES: 32}
_spare_buffers: dict[int, list[memoryview]] = {size: [] for size in _SPARE_BUFFERS_MAX}


class Stream:
    """A connection with its receive buffer. The bytes that were received but not used yet are
    `view[start:end]`. Methods raise LinkError if the connection is lost, DeadlineExceeded if the
    peer is silent for too long, and PeerError for invalid bytes."""

    __slots__ = (
        *("_channel", "_scratch", "_send_ms", "_sock", "_watched"),
        *("buffer", "end", "peer", "receive_ms", "start", "view"),
    )
    IS_TCP = True

    def __init__(
        self, sock: socket.socket, peer: str, timeout_ms: int, *, is_crowded: bool = False
    ) -> None:
        """`is_crowded` says that many connections are open. This one then gets a small buffer,
        which grows only for a packet that does not fit."""
        self._sock = sock
        self._channel: Channel = sock
        self._watched: WatchedSocket | None = None
        self._scratch: list[memoryview] = []
        self.peer = peer
        self.buffer = _spare_buffer(SMALL_BUFFER_BYTES if is_crowded else BUFFER_BYTES)
        self.view = memoryview(self.buffer)
        self.start = self.end = 0
        self.receive_ms = self._send_ms = 0
        if self.IS_TCP:
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        # The kernel's timeouts keep the socket in blocking mode: one system call per read.
        self.set_timeouts(timeout_ms, timeout_ms)

    @classmethod
    def connect(
        cls,
        address: Address,
        *,
        timeout_ms: int,
        on_socket: OnSocket | None = None,
        credentials: Credentials | None = None,
        watch: Watch | None = None,
        receives_data: bool = True,
    ) -> Self:
        """Connects to `address`, whose name is resolved at every call. A timeout of 0 leaves only
        the system's limit. `on_socket` gets each socket before it connects, so that another thread
        can shut it down to end the attempt. Raises ConnectFailed, and with `credentials` also the
        errors of a ClientHandshake and of this class. A `watch` may end every wait of the stream
        early with an error of its own. If `receives_data` is false, the buffer is small."""
        try:
            if watch is None:
                sock = _connected(address, timeout_ms, on_socket)
            else:
                sock = _connected_under(watch, address, timeout_ms)
        except OSError as error:
            if _is_from_handler(error):
                raise
            raise ConnectFailed(f"{address}: {error}") from error
        stream = cls(sock, str(address), timeout_ms, is_crowded=not receives_data)
        if watch is not None:
            stream._start_watching(watch)
        if credentials is not None:
            import secrets  # Commands without security start faster without this module.

            try:
                stream._authenticate(ClientHandshake(credentials, secrets.token_bytes))
            except BaseException:
                stream.close()
                raise
        return stream

    def _start_watching(self, watch: Watch) -> None:
        receive_ms, send_ms = self.receive_ms, self._send_ms
        self.set_timeouts(watch.interval_ms, watch.interval_ms)
        self._channel = self._watched = WatchedSocket(self._sock, watch)
        self.set_timeouts(receive_ms, send_ms)

    def replace_watch(self, watch: Watch | None) -> None:
        """Gives a watched connection the watch of its next request."""
        if self._watched is not None and watch is not None:
            self._watched.watch = watch

    def _authenticate(self, handshake: ClientHandshake) -> None:
        self.send(handshake.opening())
        self.send(handshake.respond(self.message(SaslMessage)))
        self.protect(handshake.finish(self.message(SaslMessage)))

    def protect(self, wrapping: Wrapping) -> None:
        """Applies the result of a handshake to all further bytes."""
        if wrapping is None:
            return
        if self.start != self.end:
            raise PeerError("unprotected bytes follow the SASL handshake")
        sock = self._watched or self._sock
        if isinstance(wrapping, AesKeys):
            self._channel = AesChannel(sock, wrapping, self._borrow())
        else:
            self._channel = FramedChannel(sock, wrapping, self._space_for)

    def _borrow(self) -> memoryview:
        """Returns a further buffer, which is in use until the connection is closed."""
        self._scratch.append(_spare_buffer(BUFFER_BYTES))
        return self._scratch[-1]

    def set_timeouts(self, receive_ms: int, send_ms: int) -> None:
        """Sets the timeouts of each call that receives or sends; 0 means no timeout."""
        if self._watched is not None:
            self._watched.receive_ms, self._watched.send_ms = receive_ms, send_ms
        else:
            if receive_ms != self.receive_ms:
                self._sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, timeval(receive_ms))
            if send_ms != self._send_ms:
                self._sock.setsockopt(socket.SOL_SOCKET, socket.SO_SNDTIMEO, timeval(send_ms))
        self.receive_ms, self._send_ms = receive_ms, send_ms

    @property
    def receive_limit_s(self) -> float:
        """Returns how long the peer may be silent, which is infinite without a timeout."""
        return self.receive_ms / 1000 or math.inf

    def silence(self) -> DeadlineExceeded:
        """Returns the error for a peer that was silent for too long."""
        return DeadlineExceeded(f"{self.peer} sent nothing for {self.receive_ms} ms")

    def stalled(self) -> DeadlineExceeded:
        """Returns the error for a peer that did not read its data for too long."""
        return DeadlineExceeded(f"{self.peer} accepted no data for {self._send_ms} ms")

    def _fail(self, error: OSError) -> NoReturn:
        if _is_from_handler(error):
            raise error
        raise LinkError(f"{self.peer}: {error}") from error

    def fileno(self) -> int:
        return self._sock.fileno()

    # -- receiving

    def fill(self) -> int:
        """Receives some bytes at `end` and returns their number. The buffer must have space.
        The unused bytes may move, as in `make_room`."""
        try:
            count = self._channel.recv_into(self.view[self.end :])
        except BlockingIOError:
            raise self.silence() from None
        except OSError as error:
            self._fail(error)
        if count == 0:
            raise LinkError(f"{self.peer} closed the connection")
        self.end += count
        return count

    def make_room(self, wanted: int) -> None:
        """Ensures that `wanted` bytes from `start` on fit in the buffer."""
        if self.start == self.end:
            self.start = self.end = 0
        if self.start + wanted <= len(self.buffer) and self.end < len(self.buffer):
            return
        rest = bytes(self.view[self.start : self.end])
        if wanted > len(self.buffer):
            self.view.release()
            self.buffer = _new_buffer(wanted)
            self.view = memoryview(self.buffer)
        self.view[: len(rest)] = rest
        self.start, self.end = 0, len(rest)

    def _space_for(self, count: int) -> memoryview:
        """Returns the free end of the buffer, with space for at least `count` bytes."""
        wanted = self.end - self.start + count
        # Doubling keeps the copying linear if a large packet comes in many frames.
        self.make_room(wanted if wanted <= len(self.buffer) else 2 * wanted)
        return self.view[self.end :]

    def take(self, count: int) -> bytes:
        """Receives exactly `count` bytes."""
        while self.end - self.start < count:
            self.make_room(count)
            self.fill()
        taken = bytes(self.view[self.start : self.start + count])
        self.start += count
        return taken

    def message[M: Message](self, kind: type[M]) -> M:
        """Receives one delimited message."""
        start, self.start = self.await_message(kind)
        return parse(kind, self.view[start : self.start])

    def await_message(self, kind: type[Message]) -> tuple[int, int]:
        """Waits until the buffer has a whole delimited message, and returns its body's bounds."""
        while (bounds := message_bounds(self.view, self.start, self.end)) is None:
            if self.end - self.start > MESSAGE_BYTES_MAX + 5:
                raise PeerError(f"{kind.__name__} is longer than {MESSAGE_BYTES_MAX} bytes")
            self.make_room(min(MESSAGE_BYTES_MAX + 5, 2 * (self.end - self.start) + 64))
            self.fill()
        return bounds

    def acks(self) -> list[Ack]:
        """Returns the complete acknowledgements after one receive. Those that arrived together with
        the reply to the request come first, even if the peer has closed the connection since."""
        if self.start == self.end or message_bounds(self.view, self.start, self.end) is None:
            self.make_room(64)
            self.fill()
        acks, self.start = scan_acks(self.view, self.start, self.end)
        return acks

    def discard_until_closed(self) -> None:
        """Reads until the peer closes the connection, so that the peer can read the last reply.
        Closing a socket with unread bytes resets the connection, and the peer may lose that
        reply."""
        try:
            self._sock.shutdown(socket.SHUT_WR)
            while True:
                self.start = self.end = 0
                self.fill()
        except OSError, LinkError, PeerError:
            return

    # -- sending

    def send(self, data: BytesLike) -> None:
        try:
            self._channel.sendall(data)
        except BlockingIOError:
            raise self.stalled() from None
        except OSError as error:
            self._fail(error)

    def send_more(self, data: BytesLike) -> None:
        """Sends all of `data`, but lets the kernel hold it back for the bytes that are sent
        next."""
        try:
            self._channel.sendall(data, socket.MSG_MORE)
        except BlockingIOError:
            raise self.stalled() from None
        except OSError as error:
            self._fail(error)

    # -- ending

    def interrupt(self) -> None:
        """Makes a waiting call of this stream fail with LinkError. Another thread calls this."""
        try:
            self._sock.shutdown(socket.SHUT_RDWR)
        except OSError:
            return

    def close(self) -> None:
        """Closes the connection and releases the buffer; closing twice does nothing."""
        self._sock.close()
        if isinstance(self._channel, AesChannel):
            self._channel.close()
        self._channel = self._sock
        self.view.release()
        for buffer in (*self._scratch, self.buffer):
            spares = _spare_buffers.get(len(buffer))
            if spares is not None and len(spares) < _SPARE_BUFFERS_MAX[len(buffer)]:
                spares.append(buffer)
        self.buffer, self._scratch = memoryview(b""), []


def _spare_buffer(size_bytes: int) -> memoryview:
    try:
        return _spare_buffers[size_bytes].pop()
    except IndexError:
        return _new_buffer(size_bytes)


def _new_buffer(size_bytes: int) -> memoryview:
    """Allocates a buffer whose pages take memory only once they are used, and return to the system
    when it is freed."""
    return memoryview(mmap.mmap(-1, size_bytes, flags=mmap.MAP_PRIVATE))


def _connected_under(watch: Watch, address: Address, timeout_ms: int) -> socket.socket:
    """Connects in attempts of growing length, and asks the watch between them. Raises OSError."""
    began_s, attempt_ms = time.monotonic(), watch.interval_ms
    while True:
        left_ms = (timeout_ms or math.inf) - (time.monotonic() - began_s) * 1000
        try:
            return _connected(address, max(1, int(min(attempt_ms, left_ms))), None)
        except TimeoutError as error:
            if left_ms <= attempt_ms or _is_from_handler(error):
                raise
        watch.check()
        attempt_ms *= 2


def _endpoints(address: Address) -> Sequence[tuple[str, int]]:
    """Resolves an address. DataNodes mostly have IPv4 addresses, which need no resolver."""
    if not 0 <= address.port < 1 << 16:
        raise OSError("the port is out of range")
    given = address.host, address.port
    return [given] if _IPV4.fullmatch(address.host) else endpoints_of(*given)


def _is_from_handler(error: OSError) -> bool:
    """Returns whether a signal handler of the program has raised a time-out, and not a socket."""
    return isinstance(error, TimeoutError) and error.errno is None and str(error) != "timed out"


def _socket_class() -> type[socket.socket]:
    if socket.socket.__module__.startswith("gevent."):
        from hdfsd.protocol.transfer.green_socket import GreenSocket

        return GreenSocket
    return socket.socket


def _connected(address: Address, timeout_ms: int, on_socket: OnSocket | None) -> socket.socket:
    """Connects to the first of the host's addresses that answers. Raises OSError."""
    last_error = OSError("the name has no address")
    for ip, port in _endpoints(address):
        sock = _socket_class()(family_of(ip), socket.SOCK_STREAM, 0)
        try:
            if on_socket is not None:
                on_socket(sock)
            sock.settimeout(timeout_ms / 1000 or None)
            sock.connect(place_of(ip, port))
        except OSError as error:
            sock.close()
            if _is_from_handler(error):
                raise
            last_error = error
        else:
            sock.settimeout(None)
            return sock
    HOSTS.refuse(address.host)
    raise last_error
