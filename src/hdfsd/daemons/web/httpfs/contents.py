"""Driver. Transfers file contents for HttpFS; each request has its own session with the cluster.

The data passes through in pieces, however large the file is. A body that ends too early creates
and replaces no file (client.replacement).
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from hdfsd.base.errors import HdfsdError, IllegalArgument
from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.client.gateway.user_files import UserFiles
from hdfsd.client.new_file import FLAGS, NewFile
from hdfsd.daemons.web.httpfs.operations import HttpFsRequest
from hdfsd.daemons.web.httpfs.statistics import HttpFsStatistics
from hdfsd.daemons.web.server.request_url import url_without
from hdfsd.daemons.web.webhdfs import json_replies as webhdfs_json
from hdfsd.daemons.web.webhdfs.contents import checksum_json, opened, receive

JSON = {"Content-Type": "application/json"}
NOTHING = {"Content-Type": "application/json;charset=utf-8"}
CONTENTS = {"Content-Type": "application/octet-stream"}
UPLOAD_TYPE = "application/octet-stream"
FILE_MODE = 0o777
"""The permission bits of a new file; files have no sticky bit."""
WAIT_S = 10
"""How long a transfer waits for another transfer to end when the limit is reached."""


class TooManyTransfers(HdfsdError):
    """The error that the gateway is busy. The client should try again, or use another gateway."""


class HttpFsContents:
    """The operations OPEN, CREATE, APPEND and GETFILECHECKSUM."""

    def __init__(
        self,
        open_session: Callable[[str], UserFiles],
        statistics: HttpFsStatistics,
        transfers_max: int,
    ) -> None:
        """Prepares the operations. `open_session` opens the cluster's files for a user."""
        self._open_session = open_session
        self._statistics = statistics
        self._free = asyncio.Semaphore(transfers_max)

    async def _begin(self, user: str) -> UserFiles:
        """Begins a transfer, which `_end` must end. Raises TooManyTransfers."""
        try:
            async with asyncio.timeout(WAIT_S):
                await self._free.acquire()
        except TimeoutError:
            raise TooManyTransfers(
                "this gateway has as many uploads and downloads as hadoop.http.max.threads allows"
            ) from None
        self._statistics.transfers += 1
        return self._open_session(user)

    async def _end(self, files: UserFiles) -> None:
        self._statistics.transfers -= 1
        self._free.release()
        await files.close()

    async def answer(self, request: HttpRequest, wanted: HttpFsRequest, user: str) -> HttpResponse:
        """Carries out or redirects one of the operations. Raises HdfsdError."""
        if wanted.values["noredirect"]:
            return _location(200, _next_url(request, wanted))
        if wanted.name == "OPEN":
            return await self._open(request, wanted, user)
        if wanted.name == "GETFILECHECKSUM":
            return await self._checksum(wanted.path, user)
        if not wanted.has_data:
            return HttpResponse(307, {**NOTHING, "Location": _next_url(request, wanted)})
        if request.headers.get("content-type", "").lower() != UPLOAD_TYPE:
            raise IllegalArgument(
                f"Data upload requests must have content-type set to '{UPLOAD_TYPE}'"
            )
        await self._receive(request, wanted, user)
        if wanted.name == "APPEND":
            return HttpResponse(200, JSON)
        return _location(201, url_without(request))

    async def _checksum(self, path: str, user: str) -> HttpResponse:
        files = await self._begin(user)
        try:
            checksum = await files.checksum(path)
        finally:
            await self._end(files)
        return HttpResponse(200, JSON, webhdfs_json.encoded(checksum_json(checksum)))

    # -- uploads

    async def _receive(self, request: HttpRequest, wanted: HttpFsRequest, user: str) -> None:
        files = await self._begin(user)
        try:
            if wanted.name == "APPEND":
                writer = await files.append(wanted.path)
            else:
                writer = await files.create(wanted.path, _new_file(wanted))
            await receive(request, writer, self._count_written)
        finally:
            await self._end(files)

    def _count_written(self, size: int) -> None:
        self._statistics.bytes_written += size

    # -- downloads

    async def _open(self, request: HttpRequest, wanted: HttpFsRequest, user: str) -> HttpResponse:
        files = await self._begin(user)
        opening = files.open(wanted.path, wanted.values["offset"], wanted.values["length"])
        return await opened(request, opening, lambda: self._end(files), CONTENTS, self._count_read)

    def _count_read(self, size: int) -> None:
        self._statistics.bytes_read += size


def _next_url(request: HttpRequest, wanted: HttpFsRequest) -> str:
    """Returns the URL at which the client repeats its request, for an upload with the data."""
    if wanted.verb == "GET":
        return url_without(request, "noredirect", keep_query=True)
    more = f"op={wanted.name}&data=true"
    return url_without(request, "noredirect", "op", "data", keep_query=True, more=more)


def _location(status: int, url: str) -> HttpResponse:
    headers = {**JSON, "Location": url} if status == 201 else JSON
    return HttpResponse(status, headers, webhdfs_json.encoded({"Location": url}))


def _new_file(wanted: HttpFsRequest) -> NewFile:
    values = wanted.values
    mode, unmasked = values["permission"] & FILE_MODE, values["unmaskedpermission"]
    overwrite = FLAGS["OVERWRITE"] if values["overwrite"] else 0
    return NewFile(
        FLAGS["CREATE"] | overwrite,
        mode,
        mode if unmasked is None else unmasked,
        True,
        values["replication"],
        values["blocksize"],
        keeps_access="permission" not in wanted.given and unmasked is None,
    )
