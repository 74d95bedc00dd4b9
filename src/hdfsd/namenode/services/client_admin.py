"""Driver. ClientProtocol, calls of administrators: safe mode, rolling and saving, upgrades."""

from __future__ import annotations

import logging

from hdfsd.base.errors import IOFault
from hdfsd.namenode.background.image_saver import Images
from hdfsd.namenode.calls.checks import serves
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.history import discarded_history
from hdfsd.namenode.upgrade.pending import PendingUpgrade
from hdfsd.namenode.upgrade.rolling import RollingUpgrade
from hdfsd.protocol.rpc.server import Call
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.protocol.wire.methods import Category
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL

log = logging.getLogger(__name__)

_SAFE_MODE_OPERATIONS = {
    client_namenode.SAFEMODE_LEAVE: "safemode_leave",
    client_namenode.SAFEMODE_ENTER: "safemode_enter",
    client_namenode.SAFEMODE_FORCE_EXIT: "safemode_force_exit",
}
_ROLLING_OPERATIONS = {
    client_namenode.QUERY: "queryRollingUpgrade",
    client_namenode.START: "startRollingUpgrade",
    client_namenode.FINALIZE: "finalizeRollingUpgrade",
}
_RESTORE_OPERATIONS = {"true": "enableRestoreFailedStorage", "false": "disableRestoreFailedStorage"}
_CHECK_RESTORE = "checkRestoreFailedStorage"


@serves(CLIENT_PROTOCOL)
class ClientAdmin:
    """The handlers of administrative calls."""

    def __init__(
        self,
        context: HandlerContext,
        images: Images,
        upgrade: PendingUpgrade | None,
        rolling_upgrade: RollingUpgrade | None,
    ) -> None:
        self._context = context
        self._images = images
        self._upgrade = upgrade
        self._rolling_upgrade = rolling_upgrade

    def set_safe_mode(
        self, request: client_namenode.SetSafeModeRequestProto, call: Call
    ) -> client_namenode.SetSafeModeResponseProto:
        context = self._context
        blocks, now_ms = context.state.blocks, context.clock.now_ms()
        if request.checked:
            looks = request.action == client_namenode.SAFEMODE_GET
            context.require_category(Category.READ if looks else Category.WRITE)
        if request.action != client_namenode.SAFEMODE_GET:
            self._context.require_administrator(call.caller, _SAFE_MODE_OPERATIONS[request.action])
        if request.action == client_namenode.SAFEMODE_ENTER:
            blocks.safe_mode.enter()
        elif request.action in (
            client_namenode.SAFEMODE_LEAVE,
            client_namenode.SAFEMODE_FORCE_EXIT,
        ):
            # Leaving safe mode requires a scan of all blocks. That scan runs later in steps, and
            # this call does not wait for it (P7).
            forced = request.action == client_namenode.SAFEMODE_FORCE_EXIT
            if forced and context.state.is_active:
                discarded_history.accept_loss(context.state, context.clock.wall_ms())
            blocks.lifecycle.leave_safe_mode(now_ms, force=forced)
            if blocks.safe_mode.active:
                log.warning("safe mode can't be left: %s", blocks.safe_mode.message(now_ms))
        return client_namenode.SetSafeModeResponseProto(result=blocks.safe_mode.active)

    async def save_namespace(
        self, request: client_namenode.SaveNamespaceRequestProto, call: Call
    ) -> client_namenode.SaveNamespaceResponseProto:
        """Saves an image. Unlike in Hadoop, safe mode is not required: the image is written from a
        frozen copy of memory."""
        within_s, within_txns = request.timeWindow, request.txGap
        if (within_s or within_txns) and self._images.has_recent(
            within_s=within_s, within_txns=within_txns
        ):
            return client_namenode.SaveNamespaceResponseProto(saved=False)
        txid = await self._images.save_namespace()
        if self._rolling_upgrade is not None:
            await self._rolling_upgrade.keep_if_wanted(txid)
        return client_namenode.SaveNamespaceResponseProto(saved=True)

    async def roll_edits(
        self, request: client_namenode.RollEditsRequestProto, call: Call
    ) -> client_namenode.RollEditsResponseProto:
        first_txid = await self._images.roll_edits()
        return client_namenode.RollEditsResponseProto(newSegmentTxId=first_txid)

    def upgrade_status(
        self, request: client_namenode.UpgradeStatusRequestProto, call: Call
    ) -> client_namenode.UpgradeStatusResponseProto:
        finalized = self._context.state.upgrade_finalized
        return client_namenode.UpgradeStatusResponseProto(upgradeFinalized=finalized)

    async def finalize_upgrade(
        self, request: client_namenode.FinalizeUpgradeRequestProto, call: Call
    ) -> client_namenode.FinalizeUpgradeResponseProto:
        if self._upgrade is not None:
            await self._upgrade.finalize()
        return client_namenode.FinalizeUpgradeResponseProto()

    async def rolling_upgrade(
        self, request: client_namenode.RollingUpgradeRequestProto, call: Call
    ) -> client_namenode.RollingUpgradeResponseProto:
        context, upgrade = self._context, self._rolling_upgrade
        context.require_administrator(call.caller, _ROLLING_OPERATIONS[request.action])
        if upgrade is None:
            raise IOFault("Rolling upgrades belong to the NameNode, not to its BackupNode")
        reply = client_namenode.RollingUpgradeResponseProto
        if request.action == client_namenode.QUERY:
            context.require_category(Category.READ)
            return reply(rollingUpgradeInfo=upgrade.info())
        if (earlier := context.earlier(call, reply)) is not None:
            return earlier
        context.require_category(Category.WRITE)
        starts = request.action == client_namenode.START
        info = await (upgrade.prepare if starts else upgrade.finalize)(context, call)
        return context.conclude(call, reply(rollingUpgradeInfo=info))

    def restore_failed_storage(
        self, request: client_namenode.RestoreFailedStorageRequestProto, call: Call
    ) -> client_namenode.RestoreFailedStorageResponseProto:
        """Sets or reads whether failed name directories are tried again."""
        self._context.require_administrator(
            call.caller, _RESTORE_OPERATIONS.get(request.arg, _CHECK_RESTORE)
        )
        directories = self._images.failed_directories
        if request.arg != "check":
            directories.restore = request.arg == "true"
            directories.retry()
        return client_namenode.RestoreFailedStorageResponseProto(result=directories.restore)
