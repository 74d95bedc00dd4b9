"""An HTTP server that stops lets running requests end, and takes no new ones."""

from __future__ import annotations

import asyncio

import pytest

from hdfsd.base.errors import OutcomeUnknown
from hdfsd.base.ids import Address
from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.io.http.server_and_client import RealHttpClient, RealHttpServer

LOOPBACK = Address("127.0.0.1", 0)


@pytest.mark.parametrize("is_quick", [True, False])
def test_a_running_request_gets_some_time(is_quick: bool) -> None:
    async def story() -> None:
        arrived, may_answer = asyncio.Event(), asyncio.Event()

        async def handler(request: HttpRequest) -> HttpResponse:
            arrived.set()
            await may_answer.wait()
            return HttpResponse(200, {}, b"whole")

        server = RealHttpServer(shutdown_ms=60_000 if is_quick else 50)
        listener = await server.serve(LOOPBACK, handler)
        address = listener.address
        idle_reader, idle = await asyncio.open_connection(address.host, address.port)
        reader, writer = await asyncio.open_connection(address.host, address.port)
        writer.write(b"GET / HTTP/1.1\r\nHost: x\r\n\r\n")
        await arrived.wait()
        closing = asyncio.ensure_future(listener.close())
        assert await idle_reader.read() == b""
        with pytest.raises(ConnectionRefusedError):
            await asyncio.open_connection(address.host, address.port)
        if is_quick:
            may_answer.set()
        reply = await reader.read()
        assert reply.endswith(b"whole") is is_quick
        await closing
        idle.close()
        writer.close()

    asyncio.run(asyncio.wait_for(story(), 30))


def test_without_requests_it_ends_at_once() -> None:
    async def handler(request: HttpRequest) -> HttpResponse:
        return HttpResponse(200)

    async def story() -> None:
        listener = await RealHttpServer(shutdown_ms=60_000).serve(LOOPBACK, handler)
        client = RealHttpClient()
        url = f"http://{listener.address}/"
        await (await client.request("GET", url, connect_ms=5000, read_ms=5000)).close()
        await listener.close()
        await client.close()

    asyncio.run(asyncio.wait_for(story(), 30))


def test_a_client_that_has_gone_in_its_upload_delays_no_end() -> None:
    async def handler(request: HttpRequest) -> HttpResponse:
        arrived.set()
        with pytest.raises(OutcomeUnknown):
            async for _ in request.body:
                pass
        undone.set()
        return HttpResponse(400)

    async def story() -> None:
        listener = await RealHttpServer(shutdown_ms=60_000).serve(LOOPBACK, handler)
        _, writer = await asyncio.open_connection(listener.address.host, listener.address.port)
        writer.write(b"PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\npart")
        await arrived.wait()
        writer.transport.abort()
        await undone.wait()
        await asyncio.wait_for(listener.close(), 5)

    arrived, undone = asyncio.Event(), asyncio.Event()
    asyncio.run(asyncio.wait_for(story(), 30))
