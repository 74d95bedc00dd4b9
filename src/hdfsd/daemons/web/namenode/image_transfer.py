"""Driver. /imagetransfer of a NameNode: sends images and edits (web.namenode.stored_files), and
receives checkpoints.

standby.image_upload has hdfsd's additions. The order of the checks is that of Hadoop's
ImageServlet. Whether an image is wanted is decided before its body is read, so a peer that waits
for that answer need not send an unwanted one.

An upload gets 403 if `storageInfo` differs, 409 if it comes too soon or is not needed, 417 from a
standby, and 410 for other failures. "Too soon" is less than three quarters of
`dfs.namenode.checkpoint.period` and fewer transactions than `dfs.namenode.checkpoint.txns`. An
hdfsd NameNode without HA accepts such images, because only a SecondaryNameNode sends them. It
refuses one with transactions that it does not have (403), and one that its disk has no space for
(410).
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import AsyncIterator
from contextlib import suppress
from dataclasses import dataclass

from hdfsd import __version__
from hdfsd.base.config.settings.namenode import CheckpointSettings
from hdfsd.base.errors import DeadlineExceeded, HdfsdError, LinkError
from hdfsd.base.ids import TxId
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.daemons.web.namenode.stored_files import ILLEGAL, Refused, StoredFiles, number
from hdfsd.daemons.web.server.text_responses import text_with_reason
from hdfsd.namenode.background.image_saver import Images
from hdfsd.namenode.history.histories import History, difference, history_of
from hdfsd.namenode.history.known_lineage import is_image_diverged
from hdfsd.namenode.standby.image_upload import (
    CHECKED_HEADER,
    HISTORY_HEADER,
    IMAGE,
    OFFSET_HEADER,
    RESUME_HEADER,
    RESUME_STATUS,
    ROLLBACK_IMAGE,
    TIMELINE_HEADER,
    SavedImage,
    parse_timeline,
)
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.namenode.storage.image_receiver import Announced
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.namenode.upgrade.rolling import RollingUpgrade

log = logging.getLogger(__name__)

IMAGE_TRANSFER = "/imagetransfer"
RECENT_SHARE = 0.75
"""The share of the checkpoint period within which a further image is refused, unless it is far
enough ahead in transactions (dfs.namenode.checkpoint.recent.image.check)."""


@dataclass(frozen=True, slots=True)
class ReceivedImage:
    """The last image received."""

    txid: TxId
    peer: str
    wall_ms: int
    took_ms: int
    size: int
    bytes_resumed: int


class ImageTransfer:
    def __init__(
        self,
        *,
        state: NameNodeState,
        storage: NameStorage,
        images: Images,
        settings: CheckpointSettings,
        disk: Disk,
        clock: Clock,
        from_standbys: bool = True,
        rolling_upgrade: RollingUpgrade | None = None,
    ) -> None:
        """Creates the handler. `from_standbys` says whether images come from standbys, which may
        send them more often than they are needed. A SecondaryNameNode sends an image only when it
        is due, or on request."""
        self._state = state
        self._storage = storage
        self._images = images
        self._rolling_upgrade = rolling_upgrade
        self._settings = settings
        self._from_standbys = from_standbys
        self._disk = disk
        self._clock = clock
        self._files = StoredFiles(storage, lambda: state.info.storage, disk, clock, settings)
        self.last_received: ReceivedImage | None = None
        self.refused: dict[int, int] = {}
        """The number of refused uploads, by status."""
        self.broken = 0
        """The number of uploads that ended before the image was complete."""

    async def handle(self, request: HttpRequest) -> HttpResponse:
        try:
            if request.method in ("GET", "HEAD"):
                if self._state.has_other_history:
                    raise Refused(410, str(self._state.unfit))
                return self._files.get(request.query)
            if request.method == "PUT":
                return await self._put(request)
        except Refused as refusal:
            log.info("%s %s refused: %s", request.method, request.path, refusal)
            return text_with_reason(refusal.status, str(refusal))
        except (HdfsdError, OSError, ValueError) as error:
            what = "PutImage" if request.method == "PUT" else "GetImage"
            log.warning("%s failed: %s", what, error)
            return text_with_reason(410, f"{what} failed. {error}")
        return text_with_reason(405, "only GET and PUT are served here")

    # --- uploads ---

    async def _put(self, request: HttpRequest) -> HttpResponse:
        query = request.query
        txid, size = TxId(number(query, "txid")), number(query, "File-Length")
        if size <= 0 or txid < 0 or not query.get("storageInfo"):
            raise ValueError(ILLEGAL)
        kind = query.get("imageFile", IMAGE)
        if kind not in (IMAGE, ROLLBACK_IMAGE):
            raise ValueError(f"imageFile={kind}: only {IMAGE} and {ROLLBACK_IMAGE} are accepted")
        self._files.check_storage(query["storageInfo"])
        announced = Announced(txid, size, request.headers.get("x-md5-digest"))
        try:
            self._check_state(request)
            self._check_history(txid, request.headers.get(HISTORY_HEADER.lower()))
            self._check_timeline(txid, request.headers.get(TIMELINE_HEADER.lower()))
            self._check_wanted(txid, kind)
            self._check_space(size)
        except Refused as refusal:
            self.refused[refusal.status] = self.refused.get(refusal.status, 0) + 1
            await self._discard_body(request, size)
            raise
        kept_bytes = self._storage.kept_bytes(announced)
        if kept_bytes and request.headers.get(RESUME_HEADER.lower()) == "ask":
            return HttpResponse(RESUME_STATUS, {OFFSET_HEADER: str(kept_bytes)})
        if self._storage.image_at(txid) is None:
            await self._receive(request, announced)
        else:
            await self._discard_body(request, size)
        image = self._storage.image_at(txid)
        if kind == ROLLBACK_IMAGE and self._rolling_upgrade is not None and image is not None:
            digest = self._storage.stored_md5(image.path)
            self._rolling_upgrade.keep(SavedImage(txid, image.path, digest))
        return text_with_reason(200, "")

    async def _receive(self, request: HttpRequest, announced: Announced) -> None:
        offset = int(request.headers.get(OFFSET_HEADER.lower(), "0"))
        began_ms = self._clock.now_ms()
        is_named = HISTORY_HEADER.lower() in request.headers
        may_differ = not is_named and bool(history_of(self._state.namespace))
        try:
            await self._storage.receive_image(
                announced.txid,
                self._in_time(request.body),
                size=announced.size,
                md5_hex=announced.md5_hex,
                offset=offset,
                peer=request.peer,
                check_later=True,  # The sender would not wait until a large image is loaded.
                is_checked=request.headers.get(CHECKED_HEADER.lower()) == __version__,
                admit=self._images.require_own_history if may_differ else None,
            )
        except HdfsdError:
            self.broken += 1
            raise
        self.last_received = ReceivedImage(
            announced.txid,
            request.peer,
            self._clock.wall_ms(),
            self._clock.now_ms() - began_ms,
            announced.size,
            offset,
        )
        log.info(
            "image %d received from %s: %d bytes, %d of them from an interrupted upload",
            announced.txid,
            request.peer,
            announced.size,
            offset,
        )
        await self._images.purge()
        self._images.check()

    async def _in_time(self, body: AsyncIterator[bytes]) -> AsyncIterator[bytes]:
        """Yields the pieces of a body, with a time limit for each: a stalled sender would block
        others."""
        wait_ms = self._settings.transfer_timeout_ms
        while True:
            try:
                async with asyncio.timeout(wait_ms / 1000):
                    piece = await anext(body, None)
            except TimeoutError:
                raise DeadlineExceeded(f"no data of the image in {wait_ms} ms") from None
            if piece is None:
                return
            yield piece

    async def _discard_body(self, request: HttpRequest, size: int) -> None:
        """Reads and discards a refused body. Hadoop's uploader sends without asking first, and sees
        the refusal only if it can send everything: if the connection were cut, it would save and
        send another image at each check."""
        if "expect" in request.headers:
            return
        passed = 0
        try:
            async for piece in self._in_time(request.body):
                passed += len(piece)
                if passed > size:
                    return
        except LinkError as error:
            log.info("%s closed the connection after the refusal: %s", request.peer, error)

    def _check_state(self, request: HttpRequest) -> None:
        if self._state.ha_state not in (HAState.ACTIVE, HAState.OBSERVER):
            here = request.headers.get("host", "").rpartition(":")[0]
            raise Refused(
                417,
                f"Nameode {here} is currently not in a state which can accept uploads of"
                f" new fsimages. State: {self._state.ha_state.value}",
            )

    def _check_history(self, txid: TxId, named: str | None) -> None:
        """Refuses an image whose sender names another history (P24). It also refuses one that is
        ahead of a NameNode without HA, which has every transaction. Such an image was made before
        the NameNode was restored from a copy, and the next start would take it for the newest."""
        own = history_of(self._state.namespace)
        if named is not None and (theirs := History.parse(named)) != own:
            raise Refused(403, str(difference(own, f"the image has {theirs.describe()}")))
        if self._from_standbys:
            return
        if txid > (applied_txid := self._state.applied_txid):
            raise Refused(
                403,
                f"The image has transactions up to {txid}, but this NameNode has only"
                f" {applied_txid}: it was made before this NameNode was restored",
            )

    def _check_timeline(self, txid: TxId, named: str | None) -> None:
        """Refuses the image of a diverged sender, even if no command has announced the rewind."""
        if named and is_image_diverged(self._storage.lineage(), txid, parse_timeline(named)):
            raise Refused(
                403,
                f"The image has transaction {txid} from a timeline that has diverged from this"
                " NameNode's. One of them has missed a way back in time, such as the return to a"
                " copy of the JournalNodes' directories",
            )

    def _check_space(self, size: int) -> None:
        """Refuses an image that is larger than the free space of a directory, because the edits
        need that space too. If the NameNode can do without the full directories, it sets them aside
        instead, and accepts the image."""
        full: dict[str, int] = {}
        for directory in self._storage.image_dirs:
            with suppress(OSError):
                if (free := self._disk.free_bytes(directory)) < size:
                    full[directory] = free
        if full and not self._storage.can_spare(full):
            directory, free = next(iter(full.items()))
            raise Refused(410, f"{directory} has {free} bytes left for an image of {size} bytes")
        for directory, free in full.items():
            self._storage.set_aside(directory, f"{free} bytes are left for an image of {size}")

    def _check_wanted(self, txid: TxId, kind: str) -> None:
        """Refuses unwanted images, in Hadoop's order and with its messages (ImageServlet.doPut)."""
        upgrade = self._rolling_upgrade
        if kind == ROLLBACK_IMAGE and (upgrade is None or not upgrade.wants_image):
            raise Refused(409, "No image is needed for the rollback of a rolling upgrade")
        writing = self._storage.being_written
        newest = max((other for other in writing if writing[other]), default=None)
        if newest is not None and newest >= txid:
            raise Refused(
                409,
                "Another checkpointer is already in the process of uploading a checkpoint made up"
                f" to transaction ID ImageRequest{{txId={newest}, address='{writing[newest]}'}}",
            )
        if txid in writing:
            raise Refused(
                409,
                "Either current namenode is checkpointing or another checkpointer is already in the"
                f" process of uploading a checkpoint made at transaction ID {txid}",
            )
        if kind == ROLLBACK_IMAGE:
            return
        if self._from_standbys:
            self._check_recent(txid)
        if self._storage.image_at(txid) is not None:
            raise Refused(
                409,
                "Either current namenode has checkpointed or another checkpointer already uploaded"
                f" an checkpoint for txid {txid}",
            )

    def _check_recent(self, txid: TxId) -> None:
        """Refuses an image that follows the newest one too closely. This uses the age of that
        image's file, because a restart forgets its time of arrival."""
        images = self._storage.images()
        if not images:
            return
        since_ms = self._clock.wall_ms() - self._disk.mtime_ms(images[0].path)
        since_s, least_s = (
            since_ms // 1000,
            int(RECENT_SHARE * self._settings.period_ms / 1000 + 0.5),
        )
        ahead = txid - images[0].txid
        if since_s < least_s and ahead < self._settings.txns:
            raise Refused(
                409,
                "Rejecting a fsimage due to small time delta and txnid delta. Time since previous "
                f"checkpoint is {since_s} expecting at least {least_s} txnid delta since previous "
                f"checkpoint is {ahead} expecting at least {self._settings.txns}",
            )
