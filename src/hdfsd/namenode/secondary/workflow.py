"""Driver. Makes one checkpoint of another NameNode's namespace (SecondaryNameNode.doCheckpoint).

A SecondaryNameNode lets the NameNode roll its edits and does everything else with this class:

    signature = await primary.roll_edits()
    image = await workflow.make_image(signature)     # fetch what is missing, merge, save
    upload = await workflow.send(image)              # back to the NameNode

A CheckpointNode gets the signature from `startCheckpoint` instead, and its Checkpointer sends the
image (backup.checkpoint_node).

`storage.open()` must have been called, and `primary` is the NameNode (secondary.primary). The merge
happens in a child process, so the event loop is free all the time.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from contextlib import asynccontextmanager
from enum import StrEnum

from hdfsd.base.config.settings.namenode import CheckpointSettings
from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.errors import (
    ConnectFailed,
    CorruptData,
    HdfsdError,
    InvariantBroken,
    LinkError,
    NotBuilt,
)
from hdfsd.base.ids import StorageInfo, TxId
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.forked_writer import SnapshotFailed, SnapshotWriter
from hdfsd.base.ports.http import HttpClient
from hdfsd.base.storage.upgrade_states import CURRENT
from hdfsd.journal.editlog import files
from hdfsd.namenode.secondary.merge import SegmentToMerge, merged
from hdfsd.namenode.secondary.primary import PrimaryNameNode, image_query, segment_query
from hdfsd.namenode.secondary.signature import (
    Segment,
    Signature,
    check_history,
    check_namespace,
    segments_to_merge,
)
from hdfsd.namenode.secondary.storage import CheckpointStorage
from hdfsd.namenode.standby.checkpoints import SETTLED, Outcome
from hdfsd.namenode.standby.image_upload import ImageUploader, SavedImage, Upload
from hdfsd.namenode.storage.name_directories import Retention, StoredImage

log = logging.getLogger(__name__)

PIECE_BYTES = 1 << 20
WATCH_S = 0.2
UPLOADS_MAX = 3
"""How often an upload is continued after its connection broke."""
MERGE_ERRORS = (CorruptData, NotBuilt, InvariantBroken)


class Step(StrEnum):
    """What a checkpoint is doing, for status pages and the console."""

    ROLL = "roll the edit log"
    FETCH_IMAGE = "fetch the image"
    FETCH_EDITS = "fetch the edits"
    MERGE = "merge"
    SEND = "send the new image"


Report = Callable[[Step, int, int], None]
"""A function that gets the step, the bytes that are done, and their total, which is 0 if it is
unknown."""


class MergeFailed(HdfsdError):
    """The image and the edits can't be merged. The next checkpoint fetches them again."""


class UploadRefused(HdfsdError):
    """The NameNode does not accept the new image."""


class CheckpointWorkflow:
    def __init__(
        self,
        *,
        primary: PrimaryNameNode,
        storage: CheckpointStorage,
        snapshots: SnapshotWriter,
        settings: CheckpointSettings,
        clock: Clock,
        disk: Disk,
        http: HttpClient,
        report: Report = lambda step, done, total: None,
        sizes: Sizes = ORDINARY,
    ) -> None:
        self._sizes = sizes
        self._primary = primary
        self._storage = storage
        self._snapshots = snapshots
        self._settings = settings
        self._clock = clock
        self._disk = disk
        self._http = http
        self._report = report
        self._may_reuse_image = True
        """Whether the local image may be reused. It is False after a failed merge, because the
        image may be damaged."""

    async def make_image(self, signature: Signature) -> SavedImage:
        """Saves an image of all transactions before the NameNode's open segment.

        Raises WrongNameNode if the directories belong to another namespace or a newer state of this
        one, MergeFailed, and StorageError, DownloadFailed, LinkError or RemoteFault, after which
        the next attempt may succeed. Only complete files are kept.
        """
        storage, where = self._storage, ", ".join(self._storage.all_dirs)
        check_namespace(storage.namespace, signature.namespace, where)
        await storage.prepare()
        if storage.namespace not in (None, signature.namespace):
            # Files of different histories can have the same names.
            log.warning(
                "the NameNode was upgraded or rolled back: deleting the images in %s", where
            )
            await storage.erase()
        check_history(storage.newest_image_txid(), signature, where)
        offered = await self._primary.segments(TxId(signature.image_txid + 1))
        segments = segments_to_merge(signature, offered)
        info = signature.namespace.storage
        await self._fetch_image(info, signature.image_txid)
        await storage.write_versions(signature.namespace)
        for number, segment in enumerate(segments):
            self._report(Step.FETCH_EDITS, number, len(segments))
            await self._fetch_segment(info, segment)
        image = await self._merge(signature, segments)
        await storage.write_versions(signature.namespace)
        await storage.purge(
            Retention(
                self._settings.images_retained,
                self._settings.extra_edits_retained,
                self._settings.extra_segments_retained,
            )
        )
        return SavedImage(image.txid, image.path, storage.stored_md5(image.path))

    # --- fetching ---

    async def _fetch_image(self, info: StorageInfo, txid: TxId) -> None:
        storage, query = self._storage, image_query(txid)
        here = storage.image_at(txid)
        if here is not None and self._may_reuse_image:
            offered = await self._primary.look_up(info, query)
            if offered is None or offered.md5_hex in (None, storage.stored_md5(here.path)):
                log.info("Image has not changed. Will not download image.")
                return
        log.info("downloading image %d from %s", txid, self._primary.http_address)
        async with self._primary.download(info, query) as (offered, content):
            await storage.receive_image(
                txid,
                self._counted(content, offered.size),
                size=offered.size,
                md5_hex=offered.md5_hex,
            )
        self._may_reuse_image = True

    async def _counted(self, content: AsyncIterator[bytes], size: int) -> AsyncIterator[bytes]:
        done = 0
        async for chunk in content:
            yield chunk
            done += len(chunk)
            self._report(Step.FETCH_IMAGE, done, size)

    async def _fetch_segment(self, info: StorageInfo, segment: Segment) -> None:
        query = segment_query(segment)
        here = self._storage.segment_path(segment)
        if here is not None:
            offered = await self._primary.look_up(info, query)
            if offered is None or offered.size == self._disk.size(here):
                log.info("the edits %s were already downloaded", segment)
                return
        async with self._primary.download(info, query) as (offered, content):
            await self._storage.receive_segment(segment, content, size=offered.size)

    # --- merging ---

    async def _merge(self, signature: Signature, segments: Sequence[Segment]) -> StoredImage:
        storage = self._storage
        base = storage.image_at(signature.image_txid)
        assert base is not None, "it was just fetched"
        if not segments:
            return base
        target = segments[-1].last_txid
        sources = [self._source(segment) for segment in segments]
        expected_bytes = self._disk.size(base.path)
        try:
            async with self._watching(target, expected_bytes):
                return await storage.save_image(
                    target,
                    lambda: merged(
                        signature.namespace,
                        base.path,
                        lambda: storage.read_image(base),
                        sources,
                        self._settings.codec,
                        log.warning,
                        self._sizes,
                    ),
                    self._snapshots,
                    before_publishing=_nothing,
                )
        except (SnapshotFailed, *MERGE_ERRORS) as error:
            if isinstance(error, SnapshotFailed) and error.cause not in _MERGE_ERROR_NAMES:
                raise
            self._may_reuse_image = False
            await storage.discard(segments)
            raise MergeFailed(f"the checkpoint can't be merged: {error}") from error

    def _source(self, segment: Segment) -> SegmentToMerge:
        path = self._storage.segment_path(segment)
        assert path is not None, "it was just fetched"
        return SegmentToMerge(path, segment.last_txid, lambda: self._pieces(path))

    def _pieces(self, path: str) -> Iterator[bytes]:
        offset = 0
        while piece := self._disk.read(path, offset=offset, limit=PIECE_BYTES):
            yield piece
            offset += len(piece)

    @asynccontextmanager
    async def _watching(self, txid: TxId, expected_bytes: int) -> AsyncIterator[None]:
        """Reports how much of the new image is written."""
        path = f"{self._storage.image_dirs[0]}/{CURRENT}/{files.checkpoint_name(txid)}"

        async def watch() -> None:
            while True:
                done = self._disk.size(path) if self._disk.exists(path) else 0
                self._report(Step.MERGE, min(done, expected_bytes), expected_bytes)
                await asyncio.sleep(WATCH_S)

        task = asyncio.ensure_future(watch())
        try:
            yield
        finally:
            task.cancel()
            await asyncio.wait({task})

    # --- sending ---

    async def send(self, image: SavedImage) -> Upload:
        """Uploads an image to the NameNode, which puts it into place. An interrupted upload is
        continued. Raises LinkError, and UploadRefused unless the NameNode has taken the image or
        has no need for it."""
        namespace = self._storage.namespace
        assert namespace is not None, "there is an image"
        uploader = ImageUploader(
            clock=self._clock,
            disk=self._disk,
            http=self._http,
            storage=lambda: namespace.storage,
            settings=self._settings,
        )
        size = self._disk.size(image.path)
        self._report(Step.SEND, 0, size)
        for attempt in range(UPLOADS_MAX):
            try:
                upload = await uploader.send(
                    self._primary.http_address,
                    image,
                    resume=attempt > 0,
                    on_progress=lambda done: self._report(Step.SEND, done, size),
                )
            except ConnectFailed:
                raise
            except LinkError as error:
                if attempt + 1 == UPLOADS_MAX:
                    raise
                log.warning("the upload of image %d broke: %s; trying again", image.txid, error)
            else:
                break
        if upload.outcome not in SETTLED:
            raise UploadRefused(
                f"the NameNode has refused image {image.txid}, which stays in"
                f" {self._storage.all_dirs[0]}: {upload.detail}"
            )
        if upload.outcome is Outcome.TAKEN:
            log.info("the NameNode has taken image %d, %d bytes", image.txid, size)
        else:
            log.warning("the NameNode does not need image %d: %s", image.txid, upload.detail)
        return upload


_MERGE_ERROR_NAMES = frozenset(kind.__name__ for kind in MERGE_ERRORS)


async def _nothing() -> None: ...
