"""Requests on one connection, however TCP divides or joins them."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable
from contextlib import closing

import pytest

from hdfsd.base.ids import Address
from hdfsd.base.ports.http import Handler, HttpRequest, HttpResponse, StreamBody
from hdfsd.io.http.server_and_client import RealHttpServer

TURNS_TO_READ = 8
"""Turns of the event loop in which the server accepts a connection and reads from it."""
Story = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]


def run(handler: Handler, story: Story) -> None:
    async def everything() -> None:
        listener = await RealHttpServer().serve(Address("127.0.0.1", 0), handler)
        reader, writer = await asyncio.open_connection("127.0.0.1", listener.address.port)
        try:
            await asyncio.wait_for(story(reader, writer), 20)
        finally:
            writer.close()
            await listener.close()

    asyncio.run(everything())


async def path_of(request: HttpRequest) -> HttpResponse:
    if request.path == "/error":
        raise ValueError("unexpected")
    if request.path == "/pieces":
        return HttpResponse(200, body=StreamBody(pieces()))
    sent = b"".join([piece async for piece in request.body])
    return HttpResponse(200, body=request.path.encode() + sent)


async def pieces() -> AsyncGenerator[bytes]:
    yield b"one"
    yield b"two"


def get(path: str) -> bytes:
    return f"GET {path} HTTP/1.1\r\nHost: h\r\n\r\n".encode()


async def reply(reader: asyncio.StreamReader) -> bytes:
    head = await reader.readuntil(b"\r\n\r\n")
    size = int(head.partition(b"Content-Length: ")[2].split(b"\r\n")[0])
    return await reader.readexactly(size)


def test_one_connection_for_many_requests() -> None:
    async def story(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        for path in ("/a", "/ö", "/c"):
            writer.write(get(path))
            assert await reply(reader) == path.encode()
        writer.write(get("/d"))
        writer.write(b"PUT /\xc3\xb6 HTTP/1.1\r\nHost: h\r\nContent-Length: 4\r\n\r\nbody")
        assert await reply(reader) == b"/d"
        assert await reply(reader) == "/öbody".encode()
        assert await reader.read() == b""

    run(path_of, story)


@pytest.mark.parametrize(
    ("sent", "expected"),
    [
        (get("/café%20;x?a=é&a=2"), "/café ;x|/caf%C3%A9%20;x|{'a': 'é'}|"),
        (get("//a//b?a=%00+").replace(b"1.1", b"1.0"), "//a//b|//a//b|{'a': '\\x00 '}|"),
        (b"GET /\xff HTTP/1.1\r\nHost: h\r\n\r\n", "/\ufffd|/%FF|{}|"),
        ("PUT /ö HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\n\r\nü".encode(), "/ö|/%C3%B6|{}|ü"),
    ],
)
def test_the_answer_does_not_depend_on_how_a_request_is_divided(sent: bytes, expected: str) -> None:
    async def describe(request: HttpRequest) -> HttpResponse:
        body = b"".join([piece async for piece in request.body]).decode()
        seen = f"{request.path}|{request.raw_path}|{dict(request.query)}|{body}"
        return HttpResponse(200, body=seen.encode())

    async def everything() -> None:
        listener = await RealHttpServer().serve(Address("127.0.0.1", 0), describe)
        try:
            for cut in range(len(sent)):
                reader, writer = await asyncio.open_connection("127.0.0.1", listener.address.port)
                with closing(writer):
                    writer.write(sent[:cut])
                    for _ in range(TURNS_TO_READ):
                        await asyncio.sleep(0)
                    writer.write(sent[cut:])
                    assert (await reply(reader)).decode() == expected, cut
        finally:
            await listener.close()

    asyncio.run(everything())


def test_a_header_can_not_bring_others() -> None:
    async def handler(request: HttpRequest) -> HttpResponse:
        return HttpResponse(200, {"A": "x\r\nInjected: z"})

    async def story(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(get("/"))
        assert b"Injected" not in await reader.read()

    run(handler, story)


def test_a_body_in_pieces() -> None:
    async def story(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(get("/pieces"))
        assert (await reader.read()).endswith(b"\r\n\r\n3\r\none\r\n3\r\ntwo\r\n0\r\n\r\n")

    run(path_of, story)


def test_an_error_of_the_handler() -> None:
    async def story(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(get("/error"))
        assert (await reader.readline()).startswith(b"HTTP/1.1 500 ")

    run(path_of, story)


def test_the_last_request_of_a_connection() -> None:
    async def story(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(b"HEAD /a HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n")
        assert (await reader.read()).endswith(b"Connection: close\r\n\r\n")

    run(path_of, story)


def test_a_handler_ends_its_work_without_its_client() -> None:
    async def everything() -> None:
        begun, go_on, ended = asyncio.Event(), asyncio.Event(), asyncio.Event()

        async def handler(request: HttpRequest) -> HttpResponse:
            begun.set()
            await go_on.wait()
            ended.set()
            return HttpResponse(200)

        listener = await RealHttpServer().serve(Address("127.0.0.1", 0), handler)
        _, writer = await asyncio.open_connection("127.0.0.1", listener.address.port)
        writer.write(get("/"))
        await begun.wait()
        writer.transport.abort()
        await asyncio.sleep(0.01)
        go_on.set()
        await asyncio.wait_for(ended.wait(), 20)
        await listener.close()

    asyncio.run(everything())


class Closable:
    """A body that was never asked for a piece."""

    def __init__(self) -> None:
        self.closed = asyncio.Event()

    def __aiter__(self) -> AsyncIterator[bytes]:
        return pieces()

    async def aclose(self) -> None:
        self.closed.set()


def test_a_body_is_closed_without_its_client() -> None:
    async def everything() -> None:
        begun, go_on, body = asyncio.Event(), asyncio.Event(), Closable()

        async def handler(request: HttpRequest) -> HttpResponse:
            begun.set()
            await go_on.wait()
            return HttpResponse(200, body=StreamBody(body))

        listener = await RealHttpServer().serve(Address("127.0.0.1", 0), handler)
        _, writer = await asyncio.open_connection("127.0.0.1", listener.address.port)
        writer.write(get("/"))
        await begun.wait()
        writer.transport.abort()
        await asyncio.sleep(0.01)
        go_on.set()
        await asyncio.wait_for(body.closed.wait(), 20)
        await listener.close()

    asyncio.run(everything())
