"""Driver. HTTP between simulated processes (ports.http), over the simulated network.

Handlers and clients see what the port promises. Both ends are simulated, so the bytes between them
use a private format: a head as JSON, then the body in pieces, then an empty frame.
"""

from __future__ import annotations

import asyncio
import json
import logging
from collections.abc import AsyncIterator, Awaitable, Mapping
from http import HTTPStatus
from urllib.parse import parse_qsl, unquote, urlsplit

from hdfsd.base.errors import ConnectFailed, DeadlineExceeded, OutcomeUnknown
from hdfsd.base.ids import Address
from hdfsd.base.ports.http import (
    FileBody,
    Handler,
    HttpRequest,
    HttpResponse,
    StreamBody,
    first_values,
)
from hdfsd.base.ports.network import Listener, Network
from hdfsd.protocol.wire.framing import FrameReader, frame

log = logging.getLogger(__name__)

PIECE_BYTES = 1 << 16
CONTINUE = b"100"
"""The first answer of a server that is ready to read a body, if the client expects one."""
DEFAULT_PORT = 80


class _Stream(asyncio.Protocol):
    """A protocol that sends and receives frames on one connection, with flow control in both
    directions."""

    def __init__(self) -> None:
        self.peer = ""
        self._transport: asyncio.Transport | None = None
        self._reader = FrameReader()
        self._frames: asyncio.Queue[bytes | None] = asyncio.Queue()
        self._may_write = asyncio.Event()
        self._may_write.set()
        self._lost = False

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self._transport = transport
        self.peer = str(transport.get_extra_info("peername")[0])

    def data_received(self, data: bytes) -> None:
        for body in self._reader.feed(data):
            self._frames.put_nowait(body)
        if self._transport is not None and self._frames.qsize() > 4:
            self._transport.pause_reading()

    def connection_lost(self, exc: Exception | None) -> None:
        self._lost = True
        self._frames.put_nowait(None)
        self._may_write.set()

    def pause_writing(self) -> None:
        self._may_write.clear()

    def resume_writing(self) -> None:
        self._may_write.set()

    async def read(self) -> bytes:
        """Returns the next frame. Raises OutcomeUnknown if the connection ends first."""
        body = await self._frames.get()
        if body is None:
            self._frames.put_nowait(None)
            raise OutcomeUnknown(f"{self.peer}: the connection was lost")
        if self._transport is not None and not self._lost and not self._frames.qsize():
            self._transport.resume_reading()
        return body

    async def write(self, body: bytes) -> None:
        await self._may_write.wait()
        if self._lost or self._transport is None:
            raise OutcomeUnknown(f"{self.peer}: the connection was lost")
        self._transport.write(frame(body))

    async def body(self, what: str) -> AsyncIterator[bytes]:
        """Yields the pieces of a body, up to the empty frame."""
        while True:
            try:
                piece = await self.read()
            except OutcomeUnknown as error:
                raise OutcomeUnknown(f"{what} was cut: {error}") from error
            if not piece:
                return
            yield piece

    def close(self) -> None:
        if self._transport is not None:
            self._transport.close()


class SimHttpServer:
    def __init__(self, network: Network) -> None:
        self._network = network

    async def serve(
        self, address: Address, handler: Handler, second: Address | None = None
    ) -> _HttpListener:
        """Listens at `address`. `second` is ignored: simulated machines have no second address, and
        no TLS."""
        tasks: dict[asyncio.Task[None], None] = {}

        def accept() -> _Stream:
            stream = _Stream()
            task = asyncio.ensure_future(_serve(stream, handler))
            tasks[task] = None
            task.add_done_callback(lambda done: tasks.pop(done, None))
            return stream

        listener = await self._network.listen(address, accept)
        return _HttpListener(listener, tasks)


class _HttpListener:
    def __init__(self, listener: Listener, tasks: dict[asyncio.Task[None], None]) -> None:
        self._listener = listener
        self._tasks = tasks

    @property
    def address(self) -> Address:
        return self._listener.address

    @property
    def second(self) -> Address | None:
        return None

    async def close(self) -> None:
        await self._listener.close()
        for task in list(self._tasks):
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)


async def _serve(stream: _Stream, handler: Handler) -> None:
    """Serves one request on its own connection."""
    try:
        request = _request_of(json.loads(await stream.read()), stream)
        try:
            response = await handler(request)
        except Exception:
            log.exception("%s %s failed", request.method, request.path)
            response = HttpResponse(500)
        try:
            await _answer(stream, response)
        finally:
            if isinstance(response.body, FileBody):
                response.body.file.close()
            elif isinstance(response.body, StreamBody):
                await response.body.chunks.aclose()
    except OutcomeUnknown as error:
        log.info("an HTTP exchange ended early: %s", error)
    finally:
        stream.close()


def _request_of(head: dict[str, str], stream: _Stream) -> HttpRequest:
    target = urlsplit(head["target"])
    headers = json.loads(head["headers"])
    return HttpRequest(
        method=head["method"],
        path=unquote(target.path),
        query=first_values(parse_qsl(target.query, keep_blank_values=True)),
        headers=headers,
        body=_body_of(stream, expected="expect" in headers),
        peer=stream.peer,
    )


async def _body_of(stream: _Stream, *, expected: bool) -> AsyncIterator[bytes]:
    if expected:
        await stream.write(CONTINUE)
    async for piece in stream.body(f"the body from {stream.peer}"):
        yield piece


async def _answer(stream: _Stream, response: HttpResponse) -> None:
    body = response.body
    reason = response.reason if response.reason is not None else _phrase(response.status)
    headers = {name.lower(): value for name, value in response.headers.items()}
    head = {"status": response.status, "reason": reason, "headers": headers}
    if isinstance(body, StreamBody):
        await stream.write(json.dumps(head).encode())
        async for chunk in body.chunks:
            await stream.write(chunk)
        await stream.write(b"")
        return
    size = body.size if isinstance(body, FileBody) else len(body)
    headers["content-length"] = str(size)
    await stream.write(json.dumps(head).encode())
    for offset in range(0, size, PIECE_BYTES):
        length = min(PIECE_BYTES, size - offset)
        if isinstance(body, FileBody):
            piece = body.file.read_at(offset, length)
        else:
            piece = body[offset : offset + length]
        if len(piece) < length:
            return  # The file has become shorter: the reader sees an incomplete body.
        await stream.write(piece)
    await stream.write(b"")


def _phrase(status: int) -> str:
    try:
        return HTTPStatus(status).phrase
    except ValueError:
        return ""


class SimHttpReply:
    def __init__(self, stream: _Stream, head: dict[str, object], url: str, read_ms: int) -> None:
        self._stream = stream
        self._url = url
        self._read_ms = read_ms
        self.status = int(str(head["status"]))
        self.reason = str(head["reason"])
        headers = head["headers"]
        assert isinstance(headers, dict)
        self.headers: Mapping[str, str] = headers

    async def chunks(self) -> AsyncIterator[bytes]:
        pieces = self._stream.body(f"{self._url}: the body")
        while True:
            try:
                async with asyncio.timeout(self._read_ms / 1000):
                    piece = await anext(pieces, None)
            except TimeoutError:
                raise DeadlineExceeded(f"{self._url}: no more bytes in time") from None
            if piece is None:
                return
            yield piece

    async def close(self) -> None:
        self._stream.close()


class SimHttpClient:
    def __init__(self, network: Network) -> None:
        self._network = network

    async def request(
        self,
        method: str,
        url: str,
        *,
        headers: Mapping[str, str] | None = None,
        body: AsyncIterator[bytes] | None = None,
        connect_ms: int,
        read_ms: int,
    ) -> SimHttpReply:
        parts = urlsplit(url)
        if parts.hostname is None:
            raise ConnectFailed(f"{url}: the URL has no host")
        address = Address(parts.hostname, parts.port or DEFAULT_PORT)
        stream = await self._network.connect(address, _Stream, deadline_ms=connect_ms)
        lowered = {name.lower(): value for name, value in (headers or {}).items()}
        target = parts._replace(scheme="", netloc="").geturl() or "/"
        head = {"method": method, "target": target, "headers": json.dumps(lowered)}
        try:
            await stream.write(json.dumps(head).encode())
            reply = await _in_time(stream.read(), read_ms) if "expect" in lowered else CONTINUE
            if reply == CONTINUE:
                if body is not None:
                    await _upload(stream, body, read_ms)
                await stream.write(b"")
                reply = await _in_time(stream.read(), read_ms)
            answer = json.loads(reply)
        except TimeoutError:
            stream.close()
            raise DeadlineExceeded(f"{url}: no answer in {read_ms} ms") from None
        except BaseException:
            stream.close()
            raise
        return SimHttpReply(stream, answer, url, read_ms)

    async def close(self) -> None:
        """Does nothing, because every request has its own connection."""


async def _upload(stream: _Stream, body: AsyncIterator[bytes], read_ms: int) -> None:
    async for piece in body:
        for offset in range(0, len(piece), PIECE_BYTES):
            await _in_time(stream.write(piece[offset : offset + PIECE_BYTES]), read_ms)


async def _in_time[T](work: Awaitable[T], wait_ms: int) -> T:
    async with asyncio.timeout(wait_ms / 1000):
        return await work
