"""Driver. Downloads a segment from a peer over HTTP into a file and checks every op (R3)."""

from __future__ import annotations

import asyncio
import logging
import math
from collections.abc import Callable

from hdfsd.base.errors import IOFault, LinkError
from hdfsd.base.ids import TxId
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.disk import AppendFile, Disk
from hdfsd.base.ports.http import HttpClient, HttpReply
from hdfsd.journal.editlog.frames import FrameScanner
from hdfsd.journal.editlog.segment import header

log = logging.getLogger(__name__)

SILENCE_S = 0.5
"""How long a peer may send nothing if its segment is no longer wanted."""
RESTARTS_S = 2, 8
"""The seconds without data after which the first and the second attempt of a download are abandoned
for a new one. The third attempt waits for the whole time-out."""


class Downloader:
    """A downloader of segments. The file is durable when `fetch` returns, and removed if it
    fails."""

    def __init__(
        self,
        *,
        disk: Disk,
        http: HttpClient,
        clock: Clock,
        timeout_ms: int,
        bandwidth: int,
    ) -> None:
        """Creates a downloader. `bandwidth` is a limit in bytes per second; 0 means no limit."""
        self._disk = disk
        self._http = http
        self._clock = clock
        self._timeout_ms = timeout_ms
        self._bandwidth = bandwidth

    async def fetch(
        self,
        url: str,
        path: str,
        first_txid: TxId,
        last_txid: TxId,
        is_wanted: Callable[[], bool] = lambda: True,
    ) -> None:
        """Downloads a segment to `path`. Raises IOFault if it is incomplete or has other txids, or
        if the peer is silent while `is_wanted` returns false."""
        log.info("fetching segment %s..%s from %s", first_txid, last_txid, url)
        await self._disk.remove(path)
        file = self._disk.create(path)
        try:
            scanner = await self._download_while_wanted(url, file, is_wanted)
            ends = (scanner.first_txid, scanner.last_txid)
            if ends != (first_txid, last_txid) or scanner.layout_version is None:
                raise IOFault(
                    f"{url} holds txids {ends[0]}..{ends[1]}, not {first_txid}..{last_txid}"
                    + (f" ({scanner.damage})" if scanner.damage else "")
                )
            if scanner.damage is not None:
                # Hadoop and earlier releases serve a segment with its torn end.
                file.truncate(scanner.end_offset)
            self._disk.keep_spare(path, header(scanner.layout_version))
            await file.sync()
            await self._disk.sync_dir(path.rpartition("/")[0])
        except BaseException:
            file.close()
            await self._disk.remove(path)
            raise
        file.close()

    async def _download_while_wanted(
        self, url: str, file: AppendFile, is_wanted: Callable[[], bool]
    ) -> FrameScanner:
        """Downloads the file, and starts again if the peer sends nothing. The peer's machine may
        have restarted, and a connection that sends nothing itself never gets the reset that would
        show this."""
        for limit_s in (*RESTARTS_S, math.inf):
            download, silent_s = asyncio.ensure_future(self._download(url, file)), 0.0
            try:
                while not download.done() and silent_s < limit_s + self._longest_pause_s(file):
                    size_bytes = file.size()
                    await asyncio.wait([download], timeout=SILENCE_S)
                    silent_s = silent_s + SILENCE_S if file.size() == size_bytes else 0
                    if silent_s and not download.done() and not is_wanted():
                        raise IOFault(f"{url}: the peer is silent, and a later epoch is waiting")
                if download.done():
                    break
            finally:
                if download.cancel():
                    await asyncio.gather(download, return_exceptions=True)
            file.truncate(0)
        return download.result()

    def _longest_pause_s(self, file: AppendFile) -> float:
        """Returns how long the limit of the bandwidth may hold a download up at present."""
        return file.size() / self._bandwidth if self._bandwidth > 0 else 0

    async def _download(self, url: str, file: AppendFile) -> FrameScanner:
        timeout_ms = self._timeout_ms
        try:
            reply = await self._http.request("GET", url, connect_ms=timeout_ms, read_ms=timeout_ms)
            try:
                return await self._receive(reply, url, file)
            finally:
                await reply.close()
        except LinkError as error:
            raise IOFault(f"{url}: {error}") from error

    async def _receive(self, reply: HttpReply, url: str, file: AppendFile) -> FrameScanner:
        if reply.status != 200:
            raise IOFault(f"{url}: HTTP {reply.status} {reply.reason}")
        length = _content_length(reply.headers.get("content-length"), url)
        free = self._disk.free_bytes(file.path.rpartition("/")[0])
        if length > free:
            raise IOFault(
                f"{url}: no space for {length} bytes: {free} bytes are free for {file.path}"
            )
        scanner, offset, begun_ms = FrameScanner(url), 0, self._clock.now_ms()
        async for chunk in reply.chunks():
            if offset + len(chunk) > length:
                raise IOFault(f"{url}: the reply exceeds its Content-Length of {length} bytes")
            file.write_at(offset, chunk)
            offset += len(chunk)
            scanner.feed(chunk)
            await self._throttle(offset, begun_ms)
        if offset != length:
            raise IOFault(f"{url}: the reply ended after {offset} of {length} bytes")
        scanner.finish()
        return scanner

    async def _throttle(self, offset: int, begun_ms: int) -> None:
        if self._bandwidth > 0:
            due_ms = begun_ms + offset * 1000 // self._bandwidth
            await asyncio.sleep(max(0, due_ms - self._clock.now_ms()) / 1000)


def _content_length(text: str | None, url: str) -> int:
    if text is None or not text.isdigit():
        raise IOFault(f"{url}: No Content-Length header is provided by the peer")
    return int(text)
