"""Clients that send or read too slowly, or too much; over loopback."""

from __future__ import annotations

import asyncio
import logging
import socket
from collections.abc import AsyncGenerator, Awaitable, Callable
from dataclasses import replace

import pytest

from hdfsd.base.config.http.http_limits import DEFAULT_LIMITS
from hdfsd.base.errors import DeadlineExceeded
from hdfsd.base.ids import Address
from hdfsd.base.ports.http import HttpRequest, HttpResponse, StreamBody
from hdfsd.io.http.server_and_client import RealHttpServer

IDLE_MS = 300
Streams = tuple[asyncio.StreamReader, asyncio.StreamWriter]
Connect = Callable[[], Awaitable[Streams]]
GET = b"GET /small HTTP/1.1\r\nHost: h\r\n\r\n"


class Server:
    """Receives bodies, and sends a large one."""

    def __init__(self) -> None:
        self.slow = asyncio.Event()
        self.ended = asyncio.Event()

    async def handle(self, request: HttpRequest) -> HttpResponse:
        if request.path == "/large":
            return HttpResponse(200, body=StreamBody(self._endless()))
        if request.path == "/direct":
            assert request.take_body is not None
            direct = await request.take_body()
            assert direct is not None
            try:
                await direct.wait()
                direct.receive_into(memoryview(bytearray(1 << 20)))
                await direct.wait()
            except DeadlineExceeded:
                self.slow.set()
            finally:
                direct.close()
        try:
            async for _ in request.body:
                pass
        except DeadlineExceeded:
            self.slow.set()
            return HttpResponse(408)
        return HttpResponse(200, body=b"done")

    async def _endless(self) -> AsyncGenerator[bytes]:
        try:
            while True:
                yield b"x" * (1 << 20)
        finally:
            self.ended.set()


def run(story: Callable[[Server, Connect], Awaitable[None]], **limits: int) -> None:
    async def whole() -> None:
        server = Server()
        opened: list[Streams] = []
        chosen = replace(DEFAULT_LIMITS, **{"idle_ms": IDLE_MS, **limits})
        listener = await RealHttpServer(limits=chosen).serve(Address("127.0.0.1", 0), server.handle)

        async def connect() -> Streams:
            sock = socket.socket()
            # Less than one of loopback's segments would add pauses of its own.
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 18)
            sock.setblocking(False)
            address = listener.address
            await asyncio.get_running_loop().sock_connect(sock, (address.host, address.port))
            opened.append(await asyncio.open_connection(sock=sock, limit=1024))
            return opened[-1]

        try:
            await story(server, connect)
        finally:
            for _, writer in opened:
                writer.close()
            await listener.close()

    asyncio.run(asyncio.wait_for(whole(), 30))


def test_connections_without_a_whole_request_are_closed() -> None:
    async def story(server: Server, connect: Connect) -> None:
        silent, _ = await connect()
        slow, sending = await connect()
        sending.write(GET[:20])
        assert await silent.read() == await slow.read() == b""

    run(story)


def test_a_body_that_stands_still_gets_408() -> None:
    async def story(server: Server, connect: Connect) -> None:
        reading, sending = await connect()
        sending.write(b"PUT /small HTTP/1.1\r\nHost: h\r\nContent-Length: 9\r\n\r\nabc")
        assert (await reading.readline()).startswith(b"HTTP/1.1 408 ")
        assert server.slow.is_set()

    run(story)


def test_so_does_one_that_a_thread_reads() -> None:
    async def story(server: Server, connect: Connect) -> None:
        _, sending = await connect()
        sending.write(b"PUT /direct HTTP/1.1\r\nHost: h\r\nContent-Length: 9999999\r\n\r\nabc")
        await server.slow.wait()

    run(story)


def test_a_client_that_stops_reading_is_cut() -> None:
    async def story(server: Server, connect: Connect) -> None:
        reading, sending = await connect()
        sending.write(GET.replace(b"small", b"large"))
        assert await reading.readline()
        await server.ended.wait()

    run(story)


def test_a_slow_reader_may_go_on() -> None:
    async def story(server: Server, connect: Connect) -> None:
        reading, sending = await connect()
        sending.write(GET.replace(b"small", b"large"))
        for _ in range(10):
            await reading.readexactly(500_000)
            await asyncio.sleep(IDLE_MS / 4000)
        assert not server.ended.is_set()

    run(story)


def test_a_new_connection_replaces_the_one_that_is_idle_longest() -> None:
    async def story(server: Server, connect: Connect) -> None:
        busy, asking = await connect()
        idle, _ = await connect()
        asking.write(GET)
        await busy.readuntil(b"done")
        _, _ = await connect()
        assert await idle.read() == b""
        asking.write(GET)
        await busy.readuntil(b"done")

    run(story, idle_ms=20_000, connections_max=2)


def test_a_download_that_moves_is_not_idle() -> None:
    async def story(server: Server, connect: Connect) -> None:
        busy, asking = await connect()
        asking.write(GET.replace(b"small", b"large"))
        assert await busy.readline()
        idle, asking_once = await connect()
        asking_once.write(GET)
        await idle.readuntil(b"done")
        more_than_all_buffers = 20_000_000
        await busy.readexactly(more_than_all_buffers)
        _, _ = await connect()
        assert await idle.read() == b""
        await busy.readexactly(more_than_all_buffers)

    run(story, idle_ms=20_000, connections_max=2)


def test_overlong_headers_are_refused_in_one_line_of_the_log(
    caplog: pytest.LogCaptureFixture,
) -> None:
    async def story(server: Server, connect: Connect) -> None:
        for line in (b"GET /" + b"a" * 2000 + b" HTTP/1.1\r\nHost: h", GET[:-4] + b"a" * 2000):
            reading, sending = await connect()
            sending.write(line + b"\r\n\r\n")
            assert (await reading.readline()).startswith(b"HTTP/1.0 400 ")

    with caplog.at_level(logging.INFO):
        run(story, header_bytes_max=1000)
    found = [record for record in caplog.records if "refused a request" in record.getMessage()]
    assert len(found) == 2
    assert not [record for record in caplog.records if record.levelno > logging.INFO]
