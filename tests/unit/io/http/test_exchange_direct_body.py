"""Large uploads that a thread reads from their socket."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

from hdfsd.base.ids import Address
from hdfsd.base.ports.http import DirectBody, HttpRequest, HttpResponse
from hdfsd.io.http.exchange import DIRECT_BYTES_MIN
from hdfsd.io.http.server_and_client import RealHttpServer

HEAD = b"PUT /x HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n"
HIDDEN = b"GET /hidden HTTP/1.1\r\nHost: x\r\n\r\n"
Handle = Callable[[HttpRequest], Awaitable[HttpResponse]]


def answer_to(sent: bytes, handler: Handle) -> bytes:
    """All that arrives until the server closes the connection."""

    async def story() -> bytes:
        listener = await RealHttpServer().serve(Address("127.0.0.1", 0), handler)
        reader, writer = await asyncio.open_connection(listener.address.host, listener.address.port)
        writer.write(sent)
        reply = await reader.read()
        writer.close()
        await listener.close()
        return reply

    return asyncio.run(asyncio.wait_for(story(), 30))


async def taken(request: HttpRequest) -> DirectBody:
    assert request.take_body is not None
    body = await request.take_body()
    assert body is not None
    return body


def test_a_body_that_has_already_arrived() -> None:
    received = bytearray(DIRECT_BYTES_MIN)

    async def handler(request: HttpRequest) -> HttpResponse:
        # The event loop reads meanwhile.
        await asyncio.sleep(0.3)
        body = await taken(request)
        while body.left:
            await body.wait()
            body.receive_into(memoryview(received)[-body.left :])
        body.close()
        return HttpResponse(201)

    sent = bytes(range(256)) * (DIRECT_BYTES_MIN // 256)
    assert answer_to(HEAD % len(sent) + sent, handler).startswith(b"HTTP/1.1 201 ")
    assert received == sent


def test_a_refusal_ends_the_connection_and_the_rest_of_the_body_is_no_request() -> None:
    paths = []

    async def handler(request: HttpRequest) -> HttpResponse:
        paths.append(request.path)
        body = await taken(request)
        while body.left > DIRECT_BYTES_MIN:
            await body.wait()
            body.receive_into(memoryview(bytearray(body.left - DIRECT_BYTES_MIN)))
        body.close()
        return HttpResponse(400, {}, b"refused")

    reply = answer_to(HEAD % (DIRECT_BYTES_MIN + 5000) + bytes(5000) + HIDDEN, handler)
    assert reply.startswith(b"HTTP/1.1 400 ")
    assert b"Connection: close\r\n" in reply
    assert reply.endswith(b"refused")
    assert paths == ["/x"]
