"""Adapter. Cuts a daemon off from the network, and delays its HTTP requests and block transfers."""

from __future__ import annotations

import asyncio
import errno
import os
import socket
import time
from collections.abc import Callable
from contextlib import suppress
from typing import Any, cast

from hdfsd.base.errors import ConnectFailed
from hdfsd.base.ids import Address
from hdfsd.base.ports.http import Handler, HttpRequest, HttpResponse
from hdfsd.datanode.data_port.xceiver import Xceiver
from hdfsd.io.http.listener import RealHttpListener
from hdfsd.io.http.server_and_client import RealHttpServer
from hdfsd.io.network import TcpNetwork
from hdfsd.testing.injection.current import CurrentFaults
from hdfsd.testing.injection.wrapping import around

UNREACHABLE = os.strerror(errno.ENETUNREACH)


def install(faults: CurrentFaults) -> Callable[[], None]:
    """Returns a function that ends the existing connections if the daemon is partitioned."""
    _refuse_connections(faults)
    _delay_requests(faults)
    return lambda: _end_connections() if faults.is_partitioned else None


def _refuse_connections(faults: CurrentFaults) -> None:
    @around(socket.socket, "connect")
    def connect(original: Any, sock: socket.socket, address: Any) -> None:
        if faults.is_partitioned and _is_tcp(sock):
            raise OSError(errno.ENETUNREACH, UNREACHABLE)
        original(sock, address)

    @around(socket.socket, "accept")
    def accept(original: Any, listener: socket.socket) -> Any:
        while True:
            accepted, address = original(listener)
            if not (faults.is_partitioned and _is_tcp(accepted)):
                return accepted, address
            accepted.close()

    # In the next two places, uvloop connects and accepts without Python's sockets.

    @around(TcpNetwork, "connect")
    async def connect_rpc(
        original: Any, network: TcpNetwork, address: Address, *rest: Any, **options: Any
    ) -> Any:
        if faults.is_partitioned:
            await asyncio.sleep(0)
            raise ConnectFailed(f"{address}: {UNREACHABLE}")
        return await original(network, address, *rest, **options)

    @around(RealHttpListener, "new_connection")
    def accept_http(original: Any, listener: RealHttpListener) -> Any:
        return _Aborted() if faults.is_partitioned else original(listener)


def _delay_requests(faults: CurrentFaults) -> None:
    @around(RealHttpServer, "serve")
    def serve(
        original: Any, server: Any, address: Address, handler: Handler, *rest: Any, **options: Any
    ) -> Any:
        async def delayed(request: HttpRequest) -> HttpResponse:
            if delay_s := faults.delay_s:
                await asyncio.sleep(delay_s)
            return await handler(request)

        return original(server, address, delayed, *rest, **options)

    @around(Xceiver, "_dispatch")
    def transfer(original: Any, xceiver: Xceiver, op: int) -> Any:
        if delay_s := faults.delay_s:
            time.sleep(delay_s)
        return original(xceiver, op)

    @around(Xceiver, "_run_natively")
    def run_natively(original: Any, xceiver: Xceiver) -> None:
        """Leaves all operations to Python, because the extension would not delay them."""


class _Aborted(asyncio.Protocol):
    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        cast(asyncio.Transport, transport).abort()


def _end_connections() -> None:
    """Shuts down every TCP connection of this process. Their owners notice it and close them."""
    for name in os.listdir("/proc/self/fd"):
        with suppress(OSError):  # The owner may close the descriptor at any moment.
            if os.readlink(f"/proc/self/fd/{name}").startswith("socket:"):
                with socket.socket(fileno=os.dup(int(name))) as sock:
                    if _is_tcp(sock) and sock.getpeername():
                        sock.shutdown(socket.SHUT_RDWR)


def _is_tcp(sock: socket.socket) -> bool:
    return sock.family in (socket.AF_INET, socket.AF_INET6) and sock.type == socket.SOCK_STREAM
