"""Driver. Saves, checks and purges the images of one NameNode, and rolls its edits."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable

from hdfsd.base.config.settings.namenode import CheckpointSettings
from hdfsd.base.errors import StorageError
from hdfsd.base.ids import TxId
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.forked_writer import SnapshotWriter
from hdfsd.base.storage.name_version import written_layout
from hdfsd.namenode.edits.committer import Committer
from hdfsd.namenode.history.histories import difference, history_of
from hdfsd.namenode.history.image_history import history_in
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.standby.image_upload import SavedImage
from hdfsd.namenode.state.allowed_calls import HAState, refusal
from hdfsd.namenode.state.background_work import run_in_steps
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.namenode.state.tasks import Tasks
from hdfsd.namenode.storage.failed_directories import FailedDirectories
from hdfsd.namenode.storage.name_directories import NameStorage, Retention
from hdfsd.protocol.wire.methods import Category

log = logging.getLogger(__name__)


class Images:
    def __init__(
        self,
        *,
        settings: CheckpointSettings,
        state: NameNodeState,
        storage: NameStorage,
        committer: Callable[[], Committer | None],
        clock: Clock,
        disk: Disk,
        snapshots: SnapshotWriter,
        tasks: Tasks,
    ) -> None:
        """`committer` returns the committer of an active NameNode, and None on a standby."""
        self._settings = settings
        self._state = state
        self._storage = storage
        self._committer = committer
        self._clock = clock
        self._disk = disk
        self._snapshots = snapshots
        self._tasks = tasks
        self.saving = asyncio.Lock()
        """The lock that keeps a save from replacing or purging an image."""
        self._is_checking = False
        self.failed_directories = FailedDirectories(
            storage, disk, tasks, self._begin_segment, restore=settings.restore_directories
        )

    async def _begin_segment(self) -> TxId | None:
        """Starts a new segment and returns its first txid. Returns None on a standby, which has no
        segment."""
        return await self.roll_edits() if self._committer() is not None else None

    async def roll_edits(self) -> TxId:
        """Rolls the edit log and returns the first txid of the new segment. Raises StandbyError
        unless active."""
        committer = self._committer()
        if committer is None:
            raise refusal(HAState.STANDBY, Category.JOURNAL)
        first_txid = await committer.roll()
        if self._committer() is committer:
            # The ops that start and end segments are transactions as well.
            self._state.applied_txid = committer.last_txid
        self.failed_directories.retry()
        return first_txid

    async def save_namespace(self) -> TxId:
        """Writes an image of the namespace as it is now; returns its txid.

        The caller may have stopped all writers, so the image is checked only after the reply. Until
        then no older image is purged.
        """
        txid = (await self.save(check_later=True)).txid
        self.check()
        return txid

    async def save(self, *, check_later: bool = False, purges_journal: bool = True) -> SavedImage:
        """Saves an image. The image of an active NameNode ends where a segment of the edit log
        ends, as in Hadoop's FSImage.saveNamespace: a SecondaryNameNode and a rollback work with
        whole segments. `purges_journal` is as in `purge`."""
        async with self.saving:
            txid = await self._prepare()
            # Memory is copied before the next `await` that pauses: nothing changes in between.
            namespace = self._state.namespace
            header = ImageHeader(
                self._state.info.storage.namespace_id, txid, written_layout(self._state.info)
            )
            image = await self._storage.save_image(
                txid,
                lambda: save(namespace, header, self._settings.codec),
                self._snapshots,
                before_publishing=self._all_durable,
                check_later=check_later,
            )
            await self.purge(purges_journal=purges_journal)
            self.failed_directories.retry()
            digest = self._storage.stored_md5(image.path)
            is_checked = self._storage.last_loaded == txid
            return SavedImage(txid, image.path, digest, is_checked=is_checked)

    async def _prepare(self) -> TxId:
        """Returns the transaction that an image of the present memory ends with."""
        while True:
            # An image can't represent trees that are only partly freed.
            await run_in_steps(self._state.free_snapshot_states(), self._state)
            if self._state.unfit is not None:
                raise StorageError(f"No image is written. {self._state.unfit}")
            committer = self._committer()
            if committer is None:
                return self._state.applied_txid
            if committer.may_end_segment:
                txid = committer.end_segment()
                self._state.applied_txid = committer.last_txid
                return txid
            await committer.roll()

    async def _all_durable(self) -> None:
        """Waits until all transactions are durable. An image with a transaction that no journal has
        would restore that transaction at the next start (P3)."""
        committer = self._committer()
        if committer is not None:
            await committer.durable()

    async def require_own_history(self, path: str) -> None:
        """Raises HdfsdError unless an image from elsewhere has this namespace's history (P24)."""
        own, disk = history_of(self._state.namespace), self._disk

        def compare() -> None:
            if (found := history_in(disk.read(path, limit=disk.size(path)), path)) != own:
                raise difference(own, f"the image has {found.describe()}")

        await self._snapshots.look(compare)

    def check(self) -> None:
        """Starts to load the images that were to be checked later, and then purges older ones."""
        if self._storage.unchecked and not self._is_checking:
            self._is_checking = True
            self._tasks.start("check images", self._check())

    async def _check(self) -> None:
        try:
            # Another image may be saved during the purge.
            while self._storage.unchecked:
                await self._storage.drop_unloadable()
                await self.purge()
        except OSError as error:
            log.error("old images and edits stay until the next image is saved: %s", error)
        finally:
            self._is_checking = False

    async def purge(self, *, purges_journal: bool = True) -> None:
        """Deletes images and edits that are no longer needed, here and, with `purges_journal`, on
        the journal. Does nothing while a newer image has not been checked (P9)."""
        if self._storage.unchecked:
            return
        settings = self._settings
        first_txid = await self._storage.purge(
            Retention(
                settings.images_retained,
                settings.extra_edits_retained,
                settings.extra_segments_retained,
            )
        )
        committer = self._committer()
        if purges_journal and committer is not None and first_txid > 0:
            await committer.purge(first_txid)
            self._storage.journal_purged_txid = first_txid

    def has_recent(self, *, within_s: int, within_txns: int) -> bool:
        """Returns whether the newest image is recent enough, in time and in transactions
        (FSImage.saveNamespace)."""
        txid = self._storage.newest_image_txid()
        if txid is None or self.age_ms() > within_s * 1000:
            return False
        return txid >= self._state.applied_txid - within_txns

    def age_ms(self) -> int:
        """Returns the age of the newest image by the wall clock, or 0 if there is no image."""
        images = self._storage.images()
        return self._clock.wall_ms() - self._disk.mtime_ms(images[0].path) if images else 0
