"""Driver. Blocking sockets for simulated threads, on the connections of simulator.ports.network.

`Sockets` stands in for the modules `socket` and `select`, as far as the data path uses them.
"""

from __future__ import annotations

import asyncio
import errno
import itertools
import struct
from collections import deque
from typing import Any, Self

from hdfsd.base.errors import ConnectFailed
from hdfsd.base.ids import Address
from simulator.ports.network import SimNetwork
from simulator.ports.threads import Signal, Threads

CONNECT_MS_MAX = 127_000
"""The time after which Linux gives up connecting."""


class Sockets:
    """The sockets of one process."""

    AF_INET = AF_UNSPEC = SOCK_STREAM = IPPROTO_TCP = SOL_SOCKET = MSG_MORE = POLLIN = 0
    POLLOUT = 4
    TCP_NODELAY, SO_RCVTIMEO, SO_SNDTIMEO, SHUT_WR, SHUT_RDWR = range(5)

    def __init__(self, threads: Threads, network: SimNetwork) -> None:
        self.threads = threads
        self.network = network
        self.by_number: dict[int, Socket] = {}
        self._numbers = itertools.count(1)

    def socket(self, *kind: int) -> Socket:
        number = next(self._numbers)
        made = self.by_number[number] = Socket(self, number)
        return made

    def create_server(self, address: tuple[str, int], **options: int) -> Server:
        return Server(self, Address(*address))

    def getaddrinfo(
        self, host: str, port: int | None, *kind: int, **options: int
    ) -> list[tuple[Any, ...]]:
        return [(0, 0, 0, "", (host, port))]

    def poll(self) -> Poll:
        return Poll(self)


class Socket(asyncio.Protocol):
    """One end of a connection. Sending never blocks: the simulated blocks fit in any buffer."""

    def __init__(self, sockets: Sockets, number: int) -> None:
        self.changed = Signal()
        self._sockets = sockets
        self._number = number
        self._transport: asyncio.Transport | None = None
        self._attempt: asyncio.Task[None] | None = None
        self._received = bytearray()
        self._at_end = self._is_shut = False
        self._error: Exception | None = None
        self._timeout_s: float | None = None

    # -- asyncio.Protocol

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self._transport = transport

    def data_received(self, data: bytes) -> None:
        self._received += data
        self.changed.send()

    def eof_received(self) -> bool:
        self._at_end = True
        self.changed.send()
        return True

    def connection_lost(self, error: Exception | None) -> None:
        self._error = error
        self._is_shut = self.eof_received()

    # -- socket.socket

    def is_readable(self) -> bool:
        return self._at_end or bool(self._received)

    def fileno(self) -> int:
        return self._number

    def getsockname(self) -> Any:
        return self._connected().get_extra_info("sockname")

    def getpeername(self) -> Any:
        return self._connected().get_extra_info("peername")

    def settimeout(self, seconds: float | None) -> None:
        self._timeout_s = seconds

    def setsockopt(self, level: int, option: int, value: Any) -> None:
        if option == Sockets.SO_RCVTIMEO:
            seconds, micros = struct.unpack("ll", value)
            self._timeout_s = seconds + micros / 1e6 or None

    def getsockopt(self, level: int, option: int, size: int) -> bytes:
        raise OSError(errno.ENOPROTOOPT, "Protocol not available")

    def connect(self, place: tuple[str, int]) -> None:
        limit_ms = int((self._timeout_s or 0) * 1000) or CONNECT_MS_MAX
        try:
            self._sockets.threads.call(self._connect(Address(*place), limit_ms))
        except ConnectFailed as error:
            if str(error).endswith(f"{limit_ms} ms"):
                raise TimeoutError("timed out") from None  # A real socket has this text too.
            raise ConnectionRefusedError(str(error)) from None

    async def _connect(self, address: Address, limit_ms: int) -> None:
        """Connects, unless a shutdown ends the attempt, as it does on Linux."""
        self._attempt = asyncio.current_task()
        try:
            await self._sockets.network.connect(address, lambda: self, deadline_ms=limit_ms)
        except asyncio.CancelledError:
            if not self._is_shut:
                raise
            raise ConnectionResetError(errno.ECONNRESET, "Connection reset by peer") from None
        finally:
            self._attempt = None

    def recv_into(self, buffer: memoryview) -> int:
        if not self._sockets.threads.wait_for(self.is_readable, self._timeout_s, self.changed):
            raise BlockingIOError
        if self._error is not None and not self._received:
            raise self._error
        count = min(len(buffer), len(self._received))
        buffer[:count] = self._received[:count]
        del self._received[:count]
        return count

    def sendall(self, data: bytes, flags: int = 0) -> None:
        if self._is_shut:
            raise BrokenPipeError(errno.EPIPE, "Broken pipe")
        self._connected().write(data)

    def send(self, data: bytes, flags: int = 0) -> int:
        self.sendall(data, flags)
        return len(data)

    def shutdown(self, how: int) -> None:
        self._is_shut = True
        if self._attempt is not None and self._transport is None:
            self._attempt.cancel()
        if how == Sockets.SHUT_RDWR:
            self.eof_received()
        self._connected().write_eof()

    def close(self) -> None:
        self._is_shut = self.eof_received()
        if self._transport is not None and self._received:
            self._transport.abort()  # Unread data makes the kernel reset the connection.
        elif self._transport is not None:
            self._transport.close()

    def _connected(self) -> asyncio.Transport:
        if self._transport is None:
            raise OSError(errno.ENOTCONN, "Transport endpoint is not connected")
        return self._transport

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self.close()


class Server:
    """A listening socket."""

    def __init__(self, sockets: Sockets, address: Address) -> None:
        self._sockets = sockets
        self._accepted: deque[Socket] = deque()
        self._changed = Signal()
        self._is_closed = False
        self._listener = sockets.network.listen_now(address, self._add)

    def _add(self) -> Socket:
        self._accepted.append(made := self._sockets.socket())
        self._changed.send()
        return made

    def getsockname(self) -> tuple[str, int]:
        return self._listener.address.host, self._listener.address.port

    def accept(self) -> tuple[Socket, Any]:
        self._sockets.threads.wait_for(
            lambda: self._accepted or self._is_closed, None, self._changed
        )
        if self._is_closed:
            raise OSError(errno.EINVAL, "Invalid argument")
        accepted = self._accepted.popleft()
        return accepted, accepted.getpeername()

    def shutdown(self, how: int) -> None:
        self.close()

    def close(self) -> None:
        self._is_closed = True
        self._listener.stop()
        self._changed.send()


class Poll:
    """A stand-in for select.poll, which waits until one of several sockets is ready."""

    def __init__(self, sockets: Sockets) -> None:
        self._sockets = sockets
        self._watched: list[Socket] = []
        self._writable: list[tuple[int, int]] = []

    def register(self, number: int, events: int) -> None:
        if events == Sockets.POLLOUT:
            self._writable.append((number, events))
        else:
            self._watched.append(self._sockets.by_number[number])

    def poll(self, timeout_ms: float | None) -> list[tuple[int, int]]:
        timeout_s = None if timeout_ms is None else timeout_ms / 1000
        self._sockets.threads.wait_for(self._ready, timeout_s, *(s.changed for s in self._watched))
        return self._ready()

    def _ready(self) -> list[tuple[int, int]]:
        readable = [(one.fileno(), Sockets.POLLIN) for one in self._watched if one.is_readable()]
        return self._writable + readable
