"""Adapter. Handles one request of the HTTP server, and checks that both bodies make progress."""

from __future__ import annotations

import asyncio
import logging
import os
import socket
import sys
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from functools import lru_cache, partial
from types import MappingProxyType
from urllib.parse import parse_qsl, quote, unquote

import aiohttp
from aiohttp import web
from aiohttp.http_exceptions import HttpProcessingError

from hdfsd.base.errors import DeadlineExceeded, HdfsdError, OutcomeUnknown
from hdfsd.base.ids import unmapped
from hdfsd.base.ports.http import (
    FileBody,
    Handler,
    HttpRequest,
    HttpResponse,
    StreamBody,
    first_values,
)
from hdfsd.io.http.connections import unread_bytes

log = logging.getLogger(__name__)

CHUNK_BYTES = 1 << 18
CONTINUE = "100-continue"
SHOWN_MAX = 200
AT_ONCE_BYTES = 1 << 15
"""The maximum number of bytes that are sent without waiting, if nothing else is left to send."""
_AUTOMATIC = ("Content-Type", "Server")
"""The headers that aiohttp adds, besides `Date`, which Hadoop's servers send as well."""


async def delay_continue(request: web.Request) -> None:
    """Leaves `Expect: 100-continue` unanswered until the handler begins to read (`_body_of`). So a
    body that the handler refuses is never sent."""


def note_bad_request(record: logging.LogRecord) -> bool:
    """Filters aiohttp's log. A request that is not valid HTTP is the client's fault, so it gets one
    line instead of an error with its stack."""
    error = record.exc_info[1] if record.exc_info else None
    if not isinstance(error, HttpProcessingError):
        return True
    log.info("refused a request: %s", " ".join(error.message.split())[:SHOWN_MAX])
    return False


SERVER_LOG = logging.getLogger("aiohttp.server.hdfsd")
"""The logger of hdfsd's servers. Its filter does not affect a program's own servers."""
SERVER_LOG.addFilter(note_bad_request)


def answering(
    handler: Handler,
    idle_ms: int,
    used: Callable[[web.RequestHandler], None],
    opened_ns: Callable[[web.RequestHandler], int | None] = lambda _: None,
) -> Callable[[web.Request], Awaitable[web.StreamResponse]]:
    """Wraps a handler for aiohttp. A body may stall for at most `idle_ms`. `used` is called when a
    request begins, and whenever its body or the response's body makes progress."""

    async def answer(request: web.Request) -> web.StreamResponse:
        moved = partial(used, request.protocol)
        moved()
        path, query = _ascii(request.rel_url.raw_path), _ascii(request.rel_url.raw_query_string)
        response = await handler(
            HttpRequest(
                method=request.method,
                path=unquote(path),
                query=_query_of(query),
                headers={name.lower(): value for name, value in request.headers.items()},
                body=_body_of(request, idle_ms, moved),
                peer=unmapped(request.remote or ""),
                peer_port=(request.get_extra_info("peername") or ("", 0))[1],
                query_text=query,
                secure=request.secure,
                raw_path=path,
                opened_ns=opened_ns(request.protocol),
                take_body=lambda: _direct_body(request, idle_ms, moved),
            )
        )
        return await _send(_Sending(request, idle_ms, moved), response)

    return answer


def _ascii(text: str) -> str:
    """Percent-encodes the bytes of a request's target that are not ASCII."""
    return text if text.isascii() else quote(text, bytes(range(128)), errors="surrogateescape")


@lru_cache(1024)
def _query_of(text: str) -> Mapping[str, str]:
    return MappingProxyType(first_values(parse_qsl(text, keep_blank_values=True)))


async def _ask_for_body(request: web.Request) -> None:
    if request.headers.get("Expect", "").lower() == CONTINUE:
        await request.writer.write(b"HTTP/1.1 100 Continue\r\n\r\n")
        request.writer.output_size = 0


async def _direct_body(
    request: web.Request, idle_ms: int, moved: Callable[[], None]
) -> DirectBody | None:
    length = request.content_length or 0
    if length < DIRECT_BYTES_MIN or request.secure:
        return None
    try:
        await _ask_for_body(request)
        return DirectBody(request, length, idle_ms, moved)
    except (aiohttp.ClientError, OSError) as error:
        raise _cut(request, error) from error


def _cut(request: web.Request, error: Exception) -> OutcomeUnknown:
    return OutcomeUnknown(f"the body from {request.remote} was cut: {error}")


async def _body_of(
    request: web.Request, idle_ms: int, moved: Callable[[], None]
) -> AsyncIterator[bytes]:
    """Yields the body's chunks as they arrive. A reader that pauses slows the sender down."""
    try:
        await _ask_for_body(request)
        while True:
            async with asyncio.timeout(idle_ms / 1000):
                chunk = await request.content.read(CHUNK_BYTES)
            if not chunk:
                return
            moved()
            yield chunk
    except TimeoutError:
        raise DeadlineExceeded(f"{request.remote} sent nothing for {idle_ms} ms") from None
    except (aiohttp.ClientError, OSError) as error:
        raise _cut(request, error) from error


class _Answer(web.StreamResponse):
    """A response that remembers which headers its handler set."""

    given: frozenset[str] = frozenset()
    """The names of the headers that the handler set, in lower case."""
    _send_headers_immediately = False
    """The flag that makes aiohttp send the headers with the first piece of the body."""


async def only_given_headers(request: web.Request, response: web.StreamResponse) -> None:
    given = response.given if isinstance(response, _Answer) else frozenset()
    for name in _AUTOMATIC:
        if name.lower() not in given:
            response.headers.popall(name, None)


class _Sending:
    """The sender of a response's body, which keeps pace with the client."""

    def __init__(self, request: web.Request, idle_ms: int, moved: Callable[[], None]) -> None:
        self.request = request
        self._idle_ms = idle_ms
        self._moved = moved

    async def write(self, response: web.StreamResponse, data: bytes) -> None:
        """Writes data and waits until the client has received most of it. Raises ConnectionError,
        and DeadlineExceeded if it reads nothing for the whole idle time."""
        self._moved()
        transport = self.request.transport
        if len(data) <= AT_ONCE_BYTES and transport and not transport.get_write_buffer_size():
            await response.write(data)
            return
        left = sys.maxsize
        # This needs a task, because aiohttp can't wait again after a wait that was cancelled.
        writing = asyncio.ensure_future(response.write(data))
        try:
            # Check twice per idle time, because the first check may still see earlier progress.
            while not (await asyncio.wait((writing,), timeout=self._idle_ms / 2000))[0]:
                transport = self.request.transport
                before, left = left, unread_bytes(transport) if transport else 0
                if left >= before:
                    raise DeadlineExceeded(
                        f"{self.request.remote} read nothing for {self._idle_ms} ms"
                    )
            await writing
        finally:
            writing.cancel()

    def cut(self) -> None:
        """Aborts the connection, so that the client does not mistake a part of the body for the
        whole."""
        if self.request.transport is not None:
            self.request.transport.abort()


async def _send(sending: _Sending, answer: HttpResponse) -> web.StreamResponse:
    request, body = sending.request, answer.body
    # A reason may quote the request, but a status line can't have control characters.
    reason = answer.reason and "".join(one if one.isprintable() else "?" for one in answer.reason)
    response = _Answer(status=answer.status, reason=reason, headers=dict(answer.headers))
    response.given = frozenset(name.lower() for name in answer.headers)
    wish = response.headers.pop("Connection", None)
    if wish == "keep-alive":
        stays_open = request.content.at_eof()
    else:
        # The request's body may be left unread, and a streamed response may end early.
        stays_open = wish is None and not request.body_exists and isinstance(body, bytes)
    if not stays_open:
        response.force_close()
    if not isinstance(body, StreamBody):
        response.content_length = body.size if isinstance(body, FileBody) else len(body)
    try:
        await response.prepare(request)
        if request.method != "HEAD":
            if isinstance(body, StreamBody):
                async for chunk in body.chunks:
                    await sending.write(response, chunk)
            elif isinstance(body, FileBody):
                await _send_file(sending, response, body)
            elif body:
                await sending.write(response, body)
        await response.write_eof()
    except ConnectionError as error:
        log.info(
            "%s closed the connection during %s %s: %s",
            request.remote,
            request.method,
            request.path,
            error,
        )
    except HdfsdError as error:
        log.warning("%s %s was cut: %s", request.method, request.path, error)
        sending.cut()
    finally:
        if isinstance(body, FileBody):
            body.file.close()
        elif isinstance(body, StreamBody):
            await body.chunks.aclose()
    return response


async def _send_file(sending: _Sending, response: web.StreamResponse, body: FileBody) -> None:
    """Sends a file as the body. Aborts the connection if the file has become shorter than
    announced."""
    loop = asyncio.get_running_loop()
    sent = 0
    while sent < body.size:
        limit = min(body.size - sent, CHUNK_BYTES)
        chunk = await loop.run_in_executor(None, body.file.read_at, sent, limit)
        if not chunk:
            sending.cut()
            return
        await sending.write(response, chunk)
        sent += len(chunk)


# --- large uploads ---
#
# The body of a large upload, read from its socket by the thread that uses the data.
#
# Without the event loop's buffers, each byte is copied once instead of three times. A body
# qualifies if it is sent as it is: with a Content-Length, and without TLS.

DIRECT_BYTES_MIN = 1 << 20
"""The smallest body for which reading directly from the socket pays off."""


class DirectBody:
    """The implementation of ports.http.DirectBody."""

    def __init__(
        self, request: web.Request, length: int, idle_ms: int, moved: Callable[[], None]
    ) -> None:
        """Takes the connection over from the event loop, so that it can't be used for another
        request. `moved` is called in the event loop when more data has arrived."""
        self._peer = request.remote
        self._idle_ms = idle_ms
        self._moved = moved
        self._early = b"".join(_buffered(request))
        self._left = length
        transport = request.transport
        if transport is None:
            raise OutcomeUnknown(f"the body from {self._peer} was cut")
        request.content.feed_eof()  # This resumes reading, so it must precede the pause.
        transport.pause_reading()
        # Use a second descriptor, because the event loop watches the first one for writing.
        descriptor = os.dup(transport.get_extra_info("socket").fileno())
        self._socket = socket.socket(fileno=descriptor)
        self._socket.setblocking(False)

    @property
    def left(self) -> int:
        return self._left

    def receive_into(self, buffer: memoryview) -> int:
        if self._early:
            count = min(len(self._early), len(buffer))
            buffer[:count], self._early = self._early[:count], self._early[count:]
        else:
            count = self._receive(buffer[: self._left])
        self._left -= count
        return count

    def _receive(self, buffer: memoryview) -> int:
        if not buffer:
            return 0
        try:
            count = self._socket.recv_into(buffer)
        except BlockingIOError:
            return 0
        except OSError as error:
            raise self._cut(str(error)) from error
        if count == 0:
            raise self._cut("the sender closed the connection")
        return count

    def _cut(self, reason: str) -> OutcomeUnknown:
        return OutcomeUnknown(f"{self._peer}: {self._left} bytes of the body are missing: {reason}")

    async def wait(self) -> None:
        if self._early:
            return
        loop = asyncio.get_running_loop()
        ready = asyncio.Event()
        descriptor = self._socket.fileno()
        loop.add_reader(descriptor, ready.set)
        try:
            async with asyncio.timeout(self._idle_ms / 1000):
                await ready.wait()
        except TimeoutError:
            raise DeadlineExceeded(f"{self._peer} sent nothing for {self._idle_ms} ms") from None
        finally:
            loop.remove_reader(descriptor)
        self._moved()

    def close(self) -> None:
        self._socket.close()


def _buffered(request: web.Request) -> list[bytes]:
    """Returns the part of the body that the event loop has already received."""
    parts = []
    while part := request.content.read_nowait():
        parts.append(part)
    return parts
