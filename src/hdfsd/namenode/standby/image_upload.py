"""Driver. Uploads an image to a NameNode by PUT (TransferFsImage).

With `Expect: 100-continue`, the NameNode can refuse an image before it is sent. An interrupted
upload continues where it ended if the NameNode is an hdfsd and has kept the first part
(web.namenode.image_transfer); others get the whole image again.
"""

from __future__ import annotations

import asyncio
import logging
import re
from collections.abc import AsyncIterator, Callable, Mapping
from dataclasses import dataclass
from functools import partial
from html import unescape
from urllib.parse import urlencode

from hdfsd import __version__
from hdfsd.base.config.settings.namenode import CheckpointSettings
from hdfsd.base.config.web_addresses import url_of
from hdfsd.base.ids import Address, StorageInfo, TxId
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.http import HttpClient, HttpReply
from hdfsd.journal.history.lineage import Timeline
from hdfsd.namenode.standby.checkpoints import Outcome

log = logging.getLogger(__name__)

RESUME_HEADER = "X-Hdfsd-Resume"
"""The header that is set to `ask` on an upload that may continue an interrupted one. The reply may
be RESUME_STATUS."""
OFFSET_HEADER = "X-Hdfsd-Offset"
"""The header with the number of bytes kept, in a RESUME_STATUS reply, or with the offset of the
body in the image, in an upload."""
CHECKED_HEADER = "X-Hdfsd-Checked-By"
"""The header with the version of hdfsd that has loaded the image as a check. A receiver of the same
version does not repeat that check, which needs the memory of a second namespace. Two releases must
therefore never share a version."""
HISTORY_HEADER = "X-Hdfsd-History"
"""The header with the name of the sender's history (P24). Without it, the receiver may have to look
for the name in the image."""
TIMELINE_HEADER = "X-Hdfsd-Timeline"
"""The header with the timeline of the image's last transaction, as `epoch:token:first txid`."""
RESUME_STATUS = 308
MESSAGE = re.compile(r"<th>MESSAGE:</th><td>(.*?)</td>", re.DOTALL)
"""The message in Jetty's error page."""
PAGE_BYTES_MAX = 1 << 16
TEXT_MAX = 400
IN_PROCESS = "in the process of uploading"
"""The phrase in a 409 reply, both Hadoop's and ours, which means that the peer is busy and did not
reject the image."""
IMAGE, ROLLBACK_IMAGE = "IMAGE", "IMAGE_ROLLBACK"
"""Kinds of images (NNStorage.NameNodeFile)."""
HTTP_OK = 200
HTTP_CONFLICT = 409
HTTP_EXPECTATION_FAILED = 417


@dataclass(frozen=True, slots=True)
class SavedImage:
    txid: TxId
    path: str
    md5_hex: str
    kind: str = IMAGE
    is_checked: bool = False
    """Whether this daemon has loaded the file without an error."""


@dataclass(frozen=True, slots=True)
class Answer:
    """A peer's reply to an upload."""

    status: int
    text: str
    kept_bytes: int
    """The number of bytes that the peer has kept. It is set only with RESUME_STATUS."""


@dataclass(frozen=True, slots=True)
class Upload:
    """How an upload ended."""

    outcome: Outcome
    detail: str
    """The reason that the NameNode gave."""
    bytes_resumed: int
    """Bytes that the NameNode had kept from an interrupted upload."""


class ImageUploader:
    def __init__(
        self,
        *,
        clock: Clock,
        disk: Disk,
        http: HttpClient,
        storage: Callable[[], StorageInfo],
        settings: CheckpointSettings,
        history: Callable[[], str] | None = None,
        timeline: Callable[[TxId], Timeline | None] = lambda txid: None,
    ) -> None:
        self._history = history
        self._timeline = timeline
        self._clock = clock
        self._disk = disk
        self._http = http
        self._storage = storage
        self._settings = settings

    async def send(
        self,
        peer: Address,
        image: SavedImage,
        *,
        resume: bool = False,
        on_progress: Callable[[int], None] | None = None,
    ) -> Upload:
        """Uploads the image to an HTTP address. Raises LinkError if the connection breaks; call it
        again with `resume` then. `on_progress` gets the number of bytes that are read so far."""
        more = {RESUME_HEADER: "ask"} if resume else {}
        offset = 0
        answer = await self._put(peer, image, more, on_progress=on_progress)
        if answer.status == RESUME_STATUS:
            offset = answer.kept_bytes
            log.info("resuming the upload of image %d to %s at byte %d", image.txid, peer, offset)
            more = {OFFSET_HEADER: str(offset)}
            answer = await self._put(peer, image, more, offset=offset, on_progress=on_progress)
        return Upload(*_outcome(answer), offset)

    async def _put(
        self,
        peer: Address,
        image: SavedImage,
        more: Mapping[str, str],
        *,
        offset: int = 0,
        on_progress: Callable[[int], None] | None,
    ) -> Answer:
        size = self._disk.size(image.path)
        timeline = self._timeline(image.txid)
        query = urlencode(
            {
                "txid": image.txid,
                "storageInfo": self._storage().colon_form(),
                "File-Length": size,
                "imageFile": image.kind,
            }
        )
        reply = await self._http.request(
            "PUT",
            f"{url_of(peer)}/imagetransfer?{query}",
            headers={
                "Content-Type": "application/octet-stream",
                "Content-Transfer-Encoding": "binary",
                "X-MD5-Digest": image.md5_hex,
                "Content-Length": str(size - offset),
                "Expect": "100-continue",
                **({CHECKED_HEADER: __version__} if image.is_checked else {}),
                **({HISTORY_HEADER: self._history()} if self._history else {}),
                **({TIMELINE_HEADER: ":".join(map(str, timeline))} if timeline else {}),
                **more,
            },
            body=self._chunks(image.path, offset, size, on_progress or _ignore),
            connect_ms=self._settings.transfer_timeout_ms,
            read_ms=self._settings.transfer_timeout_ms,
        )
        try:
            kept_bytes = int(reply.headers.get(OFFSET_HEADER.lower(), "0"))
            return Answer(reply.status, await _reason_of(reply), kept_bytes)
        finally:
            await reply.close()

    async def _chunks(
        self, path: str, offset: int, size: int, on_progress: Callable[[int], None]
    ) -> AsyncIterator[bytes]:
        """Yields the image from `offset` on, no faster than dfs.image.transfer.bandwidthPerSec."""
        step, bandwidth = self._settings.transfer_chunk_bytes, self._settings.transfer_bandwidth
        began_ms = self._clock.now_ms()
        for start in range(offset, size, step):
            read = partial(self._disk.read, path, offset=start, limit=step)
            yield await self._disk.in_thread(path, read)
            on_progress(min(start + step, size))
            if bandwidth > 0:
                ahead_ms = (start + step - offset) * 1000 // bandwidth
                wait_ms = began_ms + ahead_ms - self._clock.now_ms()
                if wait_ms > 0:
                    await asyncio.sleep(wait_ms / 1000)


def parse_timeline(header: str) -> Timeline:
    """Parses the value of TIMELINE_HEADER. Raises ValueError."""
    if not re.fullmatch(r"\d+:\d+:\d+", header):
        raise ValueError(f"invalid {TIMELINE_HEADER} {header[:80]!r} (expected epoch:token:txid)")
    return Timeline(*map(int, header.split(":")))


def _ignore(_done: int) -> None: ...


async def _reason_of(reply: HttpReply) -> str:
    """Returns the reason that a peer gives: Hadoop's is inside an HTML page, ours is the whole
    body."""
    if reply.status < 400:
        return ""
    page = b""
    async for chunk in reply.chunks():
        page += chunk
        if len(page) >= PAGE_BYTES_MAX:
            break
    text = page[:PAGE_BYTES_MAX].decode("utf-8", "replace")
    found = MESSAGE.search(text)
    message = unescape(found[1]) if found else text
    return " ".join(message.split())[:TEXT_MAX] or reply.reason


def _outcome(answer: Answer) -> tuple[Outcome, str]:
    """Converts a reply to an outcome and its detail (TransferFsImage.TransferResult)."""
    if answer.status == HTTP_OK:
        return Outcome.TAKEN, ""
    if answer.status == HTTP_CONFLICT and IN_PROCESS in answer.text:
        return Outcome.BUSY, answer.text
    if answer.status in (HTTP_CONFLICT, HTTP_EXPECTATION_FAILED):
        return Outcome.NOT_WANTED, answer.text
    return Outcome.REFUSED, f"{answer.status} {answer.text}"
