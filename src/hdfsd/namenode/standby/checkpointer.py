"""Driver. Saves a standby's namespace and uploads the image to its peers (StandbyCheckpointer).

`standby.checkpoints` decides when to save and which peers to offer the image. A forked child writes
the image; by default it is uploaded to all peers at once (standby.image_upload), so that a slow or
dead peer does not delay the others.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass

from hdfsd.base.config.settings.namenode import CheckpointSettings
from hdfsd.base.errors import ConnectFailed, HdfsdError, InvariantBroken
from hdfsd.base.ids import Address, StorageInfo, TxId
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.http import HttpClient
from hdfsd.journal.history.lineage import Timeline
from hdfsd.namenode.standby.checkpoints import SETTLED, Checkpoints, Outcome, Receiver
from hdfsd.namenode.standby.image_upload import ImageUploader, SavedImage

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class LastSave:
    """The newest checkpoint of this standby."""

    txid: TxId
    reason: str
    began_wall_ms: int
    took_ms: int
    size: int


class Checkpointer:
    def __init__(
        self,
        *,
        clock: Clock,
        disk: Disk,
        http: HttpClient,
        peers: Sequence[Address],
        storage: Callable[[], StorageInfo],
        settings: CheckpointSettings,
        applied_txid: Callable[[], TxId],
        image_txid: Callable[[], TxId],
        image_age_ms: int,
        save: Callable[[], Awaitable[SavedImage]],
        on_sent: Callable[[], Awaitable[None]] | None = None,
        history: Callable[[], str] | None = None,
        timeline: Callable[[TxId], Timeline | None] = lambda txid: None,
    ) -> None:
        """Sets up the schedule. `image_txid` returns the txid of the newest image, and
        `image_age_ms` is its present age. `save` writes an image of the current namespace.
        `on_sent` is called when a peer has taken an image or does not want it. `history` returns
        the name of the namespace's history, and `timeline` the timeline of an image's txid."""
        self._on_sent = on_sent
        self._clock = clock
        self._disk = disk
        self._uploader = ImageUploader(
            clock=clock,
            disk=disk,
            http=http,
            storage=storage,
            settings=settings,
            history=history,
            timeline=timeline,
        )
        self._applied_txid = applied_txid
        self._image_txid = image_txid
        self._save = save
        self._plan = Checkpoints(settings, peers, now_ms=clock.now_ms(), image_age_ms=image_age_ms)
        self._image: SavedImage | None = None
        self._uploads: dict[asyncio.Task[None], None] = {}
        self.last_save: LastSave | None = None
        self.saves_failed = 0
        self.failure = ""
        """Error of the last save; "" when it succeeded."""

    @property
    def receivers(self) -> Sequence[Receiver]:
        """Returns the state of each peer, for status pages."""
        return tuple(self._plan.receivers.values())

    async def run(self) -> None:
        """Calls `check` every check period until cancelled; a failed checkpoint is retried."""
        try:
            while True:
                await asyncio.sleep(self._plan.check_interval_ms / 1000)
                await self.check()
        finally:
            for task in self._uploads:
                task.cancel()
            if self._uploads:
                await asyncio.wait(self._uploads)

    async def check(self) -> None:
        """Saves an image if one is due, then starts the uploads that are due."""
        for task in [task for task in self._uploads if task.done()]:
            del self._uploads[task]
            task.result()
        reason = self._plan.due(
            applied_txid=self._applied_txid(),
            image_txid=self._image_txid(),
            now_ms=self._clock.now_ms(),
        )
        if reason is not None:
            await self._checkpoint(reason)
        if self._image is not None:
            for receiver in self._plan.offers(self._clock.now_ms()):
                self._start_upload(receiver, self._image)

    async def _checkpoint(self, reason: str) -> None:
        log.info("checkpoint: %s", reason)
        began_ms, began_wall_ms = self._clock.now_ms(), self._clock.wall_ms()
        try:
            self._image = image = await self._save()
            size = self._disk.size(image.path)
        except InvariantBroken:
            raise
        except (HdfsdError, OSError) as error:
            # The standby continues without a new image (StandbyCheckpointer.doWork).
            self.saves_failed += 1
            self.failure = str(error)
            wait_ms = self._plan.save_failed(self._clock.now_ms())
            log.error("can't save a checkpoint: %s; next attempt in %d s", error, wait_ms // 1000)
            return
        now_ms = self._clock.now_ms()
        self._plan.saved(image.txid, now_ms)
        self.failure = ""
        self.last_save = LastSave(image.txid, reason, began_wall_ms, now_ms - began_ms, size)
        log.info("image %d saved in %d ms, %d bytes", image.txid, now_ms - began_ms, size)

    # --- uploads ---

    async def deliver(self, image: SavedImage) -> None:
        """Offers one image until every peer has taken or refused it; `run` is not needed."""
        self._plan.saved(image.txid, self._clock.now_ms())
        while any(receiver.wanted_txid is not None for receiver in self.receivers):
            due = self._plan.offers(self._clock.now_ms())
            for receiver in due:
                self._plan.began(receiver)
            await asyncio.gather(*(self._upload_image(receiver, image) for receiver in due))
            if any(receiver.wanted_txid is not None for receiver in self.receivers):
                await asyncio.sleep(self._plan.check_interval_ms / 1000)

    def _start_upload(self, receiver: Receiver, image: SavedImage) -> None:
        self._plan.began(receiver)
        self._uploads[asyncio.ensure_future(self._upload_image(receiver, image))] = None

    async def _upload_image(self, receiver: Receiver, image: SavedImage) -> None:
        peer, began_ms = receiver.peer, self._clock.now_ms()
        try:
            receiver.bytes_resumed = 0
            # However the last attempt ended, an earlier one may have left part of the image at the
            # peer.
            upload = await self._uploader.send(peer, image, resume=receiver.failures > 0)
            receiver.bytes_resumed = upload.bytes_resumed
            outcome, detail = upload.outcome, upload.detail
        except ConnectFailed as error:
            outcome, detail = Outcome.UNREACHABLE, str(error)
        except (HdfsdError, OSError, ValueError) as error:
            outcome, detail = Outcome.BROKEN, str(error)
        now_ms = self._clock.now_ms()
        again_ms = self._plan.ended(receiver, outcome, detail, now_ms)
        if self._on_sent is not None and outcome in SETTLED:
            await self._on_sent()
        if outcome is Outcome.TAKEN:
            log.info("image %d uploaded to %s in %d ms", image.txid, peer, now_ms - began_ms)
        elif outcome in SETTLED:
            log.info("image %d not needed by %s: %s", image.txid, peer, detail)
        else:
            then = (
                "a newer image follows"
                if again_ms is None
                else f"next attempt in {again_ms // 1000} s"
            )
            log.warning(
                "image %d not uploaded to %s, %s: %s; %s",
                image.txid,
                peer,
                outcome.value,
                detail,
                then,
            )
