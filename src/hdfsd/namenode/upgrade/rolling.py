"""Driver. Rolling upgrades: their state, their edits, and the image for a rollback.

With HA, the first edit of an upgrade makes each standby save an image at the end of the segment,
which it also sends to the active NameNode. Without HA, the NameNode saves it itself, in safe mode.
Source: Hadoop's FSNamesystem (startRollingUpgrade, finalizeRollingUpgrade) and StandbyCheckpointer.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable

from hdfsd.base.errors import HdfsdError, InvariantBroken, IOFault, StorageError
from hdfsd.base.ids import NamespaceInfo, TxId
from hdfsd.base.ports.disk import Disk
from hdfsd.base.storage.name_version import in_current_layout, require_upgradable, written_layout
from hdfsd.journal.editlog.ops import (
    EditOp,
    EndLogSegmentOp,
    RollingUpgradeFinalizeOp,
    RollingUpgradeStartOp,
)
from hdfsd.namenode.background.image_saver import Images
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.standby.checkpointer import Checkpointer
from hdfsd.namenode.standby.image_upload import ROLLBACK_IMAGE, SavedImage
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.namenode.state.tasks import Tasks
from hdfsd.namenode.storage.name_directories import NameStorage, StoredImage
from hdfsd.namenode.upgrade.directories import name_directories
from hdfsd.namenode.upgrade.plan import check_no_upgrade
from hdfsd.namenode.upgrade.rollback_images import RollbackImages
from hdfsd.protocol.rpc.call import Call
from hdfsd.protocol.wire.messages import client_namenode, hdfs
from hdfsd.protocol.wire.methods import Category

log = logging.getLogger(__name__)

KEEPING = "rollback image"
"""The name of the task that keeps an image for a rollback and sends it to the other NameNodes."""


def check_rolling_start(info: NamespaceInfo, kept: RollbackImages) -> None:
    """Raises StorageError if a start on these files would leave no way back to their release."""
    require_upgradable(info)
    layout = info.storage.layout_version
    if written_layout(info) == layout:
        return
    if kept.newest() is None:
        raise StorageError(
            f"The files have layout version {layout}, and there is no fsimage_rollback. Run"
            " `dfsadmin -rollingUpgrade prepare` with the old release first, and wait until"
            " `-rollingUpgrade query` says to proceed; or start with -upgrade"
        )
    log.warning(
        "new edits and images have layout version %d, which the release of layout version %d can't"
        " read: only a rollback leads back to it",
        written_layout(info),
        layout,
    )


def _reply(
    info: client_namenode.RollingUpgradeInfoProto,
) -> client_namenode.RollingUpgradeResponseProto:
    return client_namenode.RollingUpgradeResponseProto(rollingUpgradeInfo=info)


class RollingUpgrade:
    def __init__(
        self,
        *,
        state: NameNodeState,
        storage: NameStorage,
        disk: Disk,
        images: Images,
        kept: RollbackImages,
        tasks: Tasks,
        new_sender: Callable[[], Checkpointer],
        ha: bool,
    ) -> None:
        """`new_sender` makes the checkpointer that offers an image to the other NameNodes."""
        self._state = state
        self._storage = storage
        self._disk = disk
        self._images = images
        self._kept = kept
        self._tasks = tasks
        self._new_sender = new_sender
        self._ha = ha
        self._start_txid = TxId(0)
        """The txid of the upgrade's first edit; 0 if that edit came before the loaded image."""
        self._needs_image = False
        """Whether a rollback image should be saved here, unless there is one."""
        self._is_at_end = False
        """Whether the last edit ended a segment, and an image is needed."""
        self._is_keeping = False
        self._writing_version = asyncio.Lock()

    @property
    def in_progress(self) -> bool:
        return self._state.namespace.retained.rolling_upgrade_start_ms is not None

    @property
    def has_image(self) -> bool:
        """Whether a rollback is possible from the name directories of this NameNode."""
        return self._kept.newest(self._start_txid) is not None

    @property
    def wants_image(self) -> bool:
        """Whether another NameNode should send its image for a rollback."""
        return self.in_progress and not self._is_keeping and not self.has_image

    def info(self) -> client_namenode.RollingUpgradeInfoProto | None:
        """Describes the upgrade in progress, or returns None if there is no upgrade."""
        start_ms = self._state.namespace.retained.rolling_upgrade_start_ms
        return None if start_ms is None else self._info(start_ms, 0, has_image=self.has_image)

    def _info(
        self, start_ms: int, finalize_ms: int, *, has_image: bool
    ) -> client_namenode.RollingUpgradeInfoProto:
        return client_namenode.RollingUpgradeInfoProto(
            status=hdfs.RollingUpgradeStatusProto(
                blockPoolId=self._state.info.block_pool_id, finalized=finalize_ms > 0
            ),
            startTime=start_ms,
            finalizeTime=finalize_ms,
            createdRollbackImages=has_image,
        )

    async def forget_if_rolled_back(self, peer_has_image: Callable[[], Awaitable[bool]]) -> None:
        """Forgets the upgrade of the loaded image if no NameNode has a rollback image for it.

        Hadoop's rollback only renames that image, which still records the upgrade. Hadoop then
        ignores the record if it has no rollback image itself. That would also end a real upgrade
        on a NameNode that was bootstrapped during it, so the other NameNodes are asked too.
        """
        if self._is_in_doubt() and not await peer_has_image() and self._is_in_doubt():
            log.info("the image's rolling upgrade has ended, as no NameNode has a rollback image")
            self._state.namespace.retained.rolling_upgrade_start_ms = None

    def _is_in_doubt(self) -> bool:
        info = self._state.info
        # An upgrade from an older layout must stay, because only its finalization changes that.
        is_from_image = self.in_progress and not self._start_txid
        return is_from_image and not self.has_image and info == in_current_layout(info)

    # --- on the active NameNode ---

    async def prepare(
        self, context: HandlerContext, call: Call
    ) -> client_namenode.RollingUpgradeInfoProto | None:
        """Begins an upgrade, unless one is in progress."""
        if not self.in_progress:
            check_no_upgrade(name_directories(self._disk, self._storage).upgraded())
            if self._ha:
                context.refuse_in_safe_mode("Failed to start rolling upgrade")
            else:
                await self._save_in_safe_mode()
        if not self.in_progress:  # Another call may have begun it meanwhile.
            start_ms = context.clock.wall_ms()
            info = self._info(start_ms, 0, has_image=not self._ha)
            context.commit_call(call, [RollingUpgradeStartOp(start_ms)], _reply(info))
            if self._ha:
                self._started(self._state.applied_txid)
                # A standby saves its image at the end of this segment.
                await self._images.roll_edits()
            else:
                self._state.blocks.lifecycle.leave_safe_mode(context.clock.now_ms(), force=False)
        return self.info()

    async def _save_in_safe_mode(self) -> None:
        if not self._state.blocks.safe_mode.active:
            raise IOFault("Safe mode should be turned ON in order to create namespace image.")
        await self._keep(await self._images.save())

    async def keep_if_wanted(self, txid: TxId) -> None:
        """Makes an image that was just saved the rollback image, if no standby has sent one yet.
        A start from that image would otherwise take the upgrade for one that Hadoop has rolled
        back."""
        is_active, image = self._state.ha_state is HAState.ACTIVE, self._storage.image_at(txid)
        if is_active and self.wants_image and image is not None and txid >= self._start_txid:
            self.keep(SavedImage(txid, image.path, self._storage.stored_md5(image.path)))
            await self._tasks.wait(KEEPING)

    async def finalize(
        self, context: HandlerContext, call: Call
    ) -> client_namenode.RollingUpgradeInfoProto | None:
        """Ends the upgrade: from now on, a rollback is impossible."""
        start_ms = self._state.namespace.retained.rolling_upgrade_start_ms
        if start_ms is None:
            return None
        context.refuse_in_safe_mode("Failed to finalize rolling upgrade")
        # VERSION comes first: after a crash, the upgrade is then still there to be finalized.
        await self._leave_old_layout()
        if not self.in_progress:  # Another call has finalized it meanwhile.
            return None
        context.require_category(Category.WRITE)
        finalize_ms = context.clock.wall_ms()
        info = self._info(start_ms, finalize_ms, has_image=False)
        context.commit_call(call, [RollingUpgradeFinalizeOp(finalize_ms)], _reply(info))
        self._needs_image = False
        # Also makes the edit durable, before the images lose their names.
        await self._images.roll_edits()
        await self._end()
        return info

    async def _leave_old_layout(self) -> None:
        """Records our layout in the name directories (FSImage.updateStorageVersion)."""
        info = in_current_layout(self._state.info)
        async with self._writing_version:
            await self._storage.write_info(info, "rolling upgrade finalized")
        self._state.info = info

    async def _follow_finalization(self) -> None:
        await self._leave_old_layout()
        await self._end()

    async def _end(self) -> None:
        await self._tasks.end(KEEPING)
        await self._kept.become_ordinary()

    # --- on a standby ---

    def replayed(self, op: EditOp) -> bool:
        """Call this after each edit that another NameNode has written. If it returns True, call
        `save_if_due` before the next edit."""
        if isinstance(op, RollingUpgradeStartOp):
            self._started(self._state.applied_txid)
        elif isinstance(op, RollingUpgradeFinalizeOp) and not self._has_later_upgrade():
            self._needs_image = False
            name = f"end of the rolling upgrade at {self._state.applied_txid}"
            self._start(name, self._follow_finalization)
        self._is_at_end = (
            self._needs_image
            and isinstance(op, EndLogSegmentOp)
            and self._state.ha_state is HAState.STANDBY
        )
        return self._is_at_end

    def _has_later_upgrade(self) -> bool:
        """Returns whether the rollback image belongs to an upgrade that begins after the applied
        edits."""
        return self._kept.newest(self._state.applied_txid + 1) is not None

    def _started(self, txid: TxId) -> None:
        self._start_txid, self._needs_image = txid, True

    async def save_if_due(self) -> None:
        """Saves the rollback image if there is none. If that fails, the end of the next segment is
        as good."""
        if not self._is_at_end or self._is_keeping:
            return
        self._is_at_end = False
        if self.has_image:
            self._needs_image = False
            return
        try:
            saved = await self._images.save()
        except InvariantBroken:
            raise
        except (HdfsdError, OSError) as error:
            log.error("can't save an image for a rollback: %s", error)
            return
        self.keep(saved, offer=True)

    # --- images ---

    def keep(self, saved: SavedImage, *, offer: bool = False) -> None:
        """Keeps a copy of an image, in the background. With `offer`, it also sends the copy to the
        other NameNodes."""
        if self._is_keeping:
            return
        self._is_keeping = True

        async def work() -> None:
            try:
                kept = await self._keep(saved)
                if offer:
                    await self._new_sender().deliver(kept)
            finally:
                self._is_keeping = False

        self._start(KEEPING, work)

    async def _keep(self, saved: SavedImage) -> SavedImage:
        namespace_id = self._state.info.storage.namespace_id
        # A checkpoint may be saving the same transaction again, perhaps with other bytes.
        async with self._images.saving:
            kept = await self._kept.keep(StoredImage(saved.txid, saved.path), namespace_id)
        self._needs_image = False
        digest = self._storage.stored_md5(kept.path)
        return SavedImage(kept.txid, kept.path, digest, ROLLBACK_IMAGE)

    def _start(self, name: str, work: Callable[[], Awaitable[object]]) -> None:
        """Runs work whose failure must not end the NameNode."""

        async def run() -> None:
            try:
                await work()
            except InvariantBroken:
                raise
            except (HdfsdError, OSError) as error:
                log.error("%s: %s", name, error)

        self._tasks.start(name, run())
