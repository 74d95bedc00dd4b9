"""Driver. Contents of files in requests and responses, for WebHDFS and HttpFS."""

from __future__ import annotations

from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from typing import Any, Self

from hdfsd.base.ports.http import DirectBody, HttpRequest, HttpResponse, StreamBody
from hdfsd.client.file_checksum import FileChecksum
from hdfsd.client.gateway.async_writer import AsyncWriter
from hdfsd.client.gateway.user_files import ReadableFile

Count = Callable[[int], None]
"""A function that is called with the number of bytes that have just been transferred."""


def _uncounted(size: int) -> None:
    """Ignores the count, for callers that do not need it."""


async def receive(request: HttpRequest, writer: AsyncWriter, count: Count = _uncounted) -> None:
    """Writes the body of a request and closes the file. Raises HdfsdError; a body that ended early
    has left no file that looks whole."""
    try:
        direct = None if request.take_body is None else await request.take_body()
    except BaseException:
        await writer.abandon()
        raise
    if direct is None:
        await writer.receive(_counted(request.body, count))
    else:
        await writer.receive_directly(_CountedBody(direct, count))


async def _counted(body: AsyncIterator[bytes], count: Count) -> AsyncIterator[bytes]:
    async for piece in body:
        count(len(piece))
        yield piece


class _CountedBody:
    """A body that is read in another thread, and counted in the event loop."""

    def __init__(self, body: DirectBody, count: Count) -> None:
        self._body = body
        self._count = count
        self._uncounted = body.left

    @property
    def left(self) -> int:
        return self._body.left

    def receive_into(self, buffer: memoryview) -> int:
        return self._body.receive_into(buffer)

    async def wait(self) -> None:
        self._count_received()
        await self._body.wait()

    def close(self) -> None:
        self._count_received()
        self._body.close()

    def _count_received(self) -> None:
        left = self._body.left
        self._count(self._uncounted - left)
        self._uncounted = left


class Contents:
    """The body of a response. Closing it ends the user's session, even if the client has
    disconnected."""

    def __init__(
        self, file: ReadableFile, end: Callable[[], Awaitable[None]], count: Count = _uncounted
    ) -> None:
        self._pieces = file.pieces
        self._end = end
        self._count = count
        self._closed = False

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> bytes:
        piece = await anext(self._pieces)
        self._count(len(piece))
        return piece

    async def aclose(self) -> None:
        if self._closed:
            return
        self._closed = True
        try:
            await self._pieces.aclose()
        finally:
            await self._end()


async def opened(
    request: HttpRequest,
    opening: Awaitable[ReadableFile],
    end: Callable[[], Awaitable[None]],
    headers: Mapping[str, str],
    count: Count = _uncounted,
) -> HttpResponse:
    """Returns the response to OPEN. `end` is called to end the user's session, even after an error.
    Raises HdfsdError."""
    try:
        file = await opening
    except BaseException:
        await end()
        raise
    contents = Contents(file, end, count)
    if request.method == "HEAD":
        await contents.aclose()
    return HttpResponse(200, {**headers, "Content-Length": str(file.length)}, StreamBody(contents))


def checksum_json(checksum: FileChecksum | None) -> dict[str, Any]:
    """Returns the reply to GETFILECHECKSUM like JsonUtil.toJsonString, which shows its whole buffer
    of 32 bytes."""
    if checksum is None:
        return {"FileChecksum": None}
    shown = {
        "algorithm": checksum.algorithm,
        "bytes": checksum.value.ljust(32, b"\0").hex(),
        "length": len(checksum.value),
    }
    return {"FileChecksum": shown}
