"""Driver. Upgrades the name directories and shared edits of a stopped NameNode, or rolls them back.

The order is that of Hadoop's FSImage.doUpgrade and doRollback. Until every directory has the new
image, a failure or a crash undoes the upgrade; afterwards it is completed. The old state stays in
`previous` until the upgrade is finalized (namenode.upgrade.pending).
"""

from __future__ import annotations

import logging
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace

from hdfsd.base.config.nameservices import SharedDirectory
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import CorruptData, HdfsdError, IOFault, StorageError
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, NamespaceInfo
from hdfsd.base.ports.forked_writer import SnapshotWriter
from hdfsd.base.ports.journal_upgrade import JournalUpgrade
from hdfsd.base.ports.process import ProcessPorts
from hdfsd.base.storage import version_file
from hdfsd.base.storage.name_version import require_upgradable
from hdfsd.namenode.background.loader import load_with_settings, replay_local
from hdfsd.namenode.edits.local_edits import LocalEdits
from hdfsd.namenode.edits.shared_journal import open_journal
from hdfsd.namenode.history.histories import history_of
from hdfsd.namenode.history.mixed_histories import require_same_edits
from hdfsd.namenode.history.reached_txid import require_reached
from hdfsd.namenode.history.same_history import require_history_of
from hdfsd.namenode.history.way_back_marks import mark_way_back
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.standby.tailer import Tailer
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.namenode.upgrade import plan as upgrade_plan
from hdfsd.namenode.upgrade.directories import UpgradeDirectories, name_directories
from hdfsd.namenode.upgrade.shared_edits import open_shared_upgrade, repair_shared

log = logging.getLogger(__name__)


async def repair_directories(
    settings: NameNodeSettings, ports: ProcessPorts, storage: NameStorage
) -> UpgradeDirectories:
    """Finishes or undoes what a crash interrupted. Call this at every start, with locked
    directories. Raises InconsistentStorage."""
    directories = name_directories(ports.disk, storage)
    await directories.repair()
    if isinstance(settings.journal, SharedDirectory):
        await repair_shared(settings.journal.path, settings.shared_directory_timeout_ms, ports)
    return directories


@dataclass(frozen=True, slots=True)
class StoppedNameNode:
    """A NameNode whose process does not run; `storage` is not locked yet."""

    settings: NameNodeSettings
    ports: ProcessPorts
    user: str
    storage: NameStorage
    snapshots: SnapshotWriter

    # --- upgrade ---

    async def upgrade(self, cluster_id: str | None = None) -> None:
        """Writes the namespace in our layout, with a new creation time. Raises HdfsdError."""
        async with self._locked() as directories:
            upgrade_plan.check_no_upgrade(directories.upgraded())
            before = self.storage.read_info(any_layout=True)
            require_upgradable(before)
            if cluster_id not in (None, before.storage.cluster_id):
                log.warning(
                    "Clusterid mismatch - current clusterid: %s, Ignoring given clusterid: %s",
                    before.storage.cluster_id,
                    cluster_id,
                )
            shared = open_shared_upgrade(self.settings, before, self.ports, self.user)
            try:
                if shared is not None:
                    await _check_shared(shared, before)
                state = await self._load(before)
                _refuse_rolling_upgrade(state)
                await self._write(state, before, directories, shared)
            finally:
                if shared is not None:
                    await shared.close()

    async def _load(self, info: NamespaceInfo) -> NameNodeState:
        """Loads the namespace with all edits, which are in finalized segments afterwards."""
        settings, ports = self.settings, self.ports
        state = load_with_settings(settings, ports, self.user, self.storage, info)
        local = LocalEdits(
            disk=ports.disk, storage=self.storage, directories_min=settings.edits_dirs_min
        )
        if settings.journal is None:
            await require_same_edits(ports.disk, self.storage)
            seen_txid = self.storage.read_seen_txid()
            await replay_local(state, local, seen_txid=seen_txid, now_ms=ports.clock.now_ms())
        else:
            await local.recover_unclosed()
            await self._replay_shared(state, info)
        for _ in state.free_snapshot_states():
            pass
        return state

    async def _replay_shared(self, state: NameNodeState, info: NamespaceInfo) -> None:
        journal = open_journal(self.settings, info, self.ports, self.user)
        clock = self.ports.clock

        async def nothing() -> None:
            pass

        try:
            last = await journal.recover()
            await require_history_of(journal, history_of(state.namespace), state.applied_txid)
            require_reached(self.ports.disk, self.storage, "the shared journal", last)
            tailer = Tailer(
                reader=journal,
                apply=lambda op, txid: state.replay(op, txid, clock.now_ms()),
                applied_txid=lambda: state.applied_txid,
                clock=clock,
                settings=self.settings.tail,
                on_caught_up=lambda: None,
                prepare=nothing,
            )
            await tailer.catch_up()
        finally:
            await journal.close()
        if state.applied_txid < last:
            raise CorruptData(
                "the shared edits",
                None,
                f"transactions {state.applied_txid + 1} to {last} are missing",
            )

    async def _write(
        self,
        state: NameNodeState,
        before: NamespaceInfo,
        directories: UpgradeDirectories,
        shared: JournalUpgrade | None,
    ) -> None:
        now_ms = self.ports.clock.wall_ms()
        old = before.storage
        new = replace(
            old,
            layout_version=NAMENODE_LAYOUT_VERSION,
            ctime_ms=max(now_ms, old.ctime_ms + 1),
        )
        after = replace(before, storage=new)
        log.info(
            "Starting upgrade of local storage directories."
            " old LV = %d; old CTime = %d. new LV = %d; new CTime = %d",
            old.layout_version,
            old.ctime_ms,
            new.layout_version,
            new.ctime_ms,
        )
        began_shared = False
        try:
            await directories.set_aside()
            if shared is not None:
                began_shared = True
                await shared.pre_upgrade()
            await self._save(state)
        except (HdfsdError, OSError) as error:
            await directories.repair()
            remedy = await shared.undo_pre_upgrade() if shared and began_shared else ""
            raise StorageError(
                f"The upgrade failed, and the name directories are as before: {error}"
                + (f". {remedy}" if remedy else "")
            ) from error
        if shared is not None:
            await shared.upgrade(after)
        await directories.complete(after, version_file.date_comment(now_ms))
        log.info("The upgrade is complete. It can be rolled back until it is finalized")

    async def _save(self, state: NameNodeState) -> None:
        """Saves the new image. Raises StorageError if one of the directories fails: it would miss
        the upgrade."""
        namespace = state.namespace
        header = ImageHeader(state.info.storage.namespace_id, state.applied_txid)

        async def nothing() -> None:
            pass

        await self.storage.save_image(
            state.applied_txid,
            lambda: save(namespace, header, self.settings.checkpoint.codec),
            self.snapshots,
            before_publishing=nothing,
        )
        failed = self.storage.failed_dirs
        if failed:
            reasons = "; ".join(f"{directory}: {reason}" for directory, reason in failed.items())
            raise StorageError(
                f"Upgrade failed in {len(failed)} storage directory(ies): {reasons}. Repair them,"
                " or take them out of dfs.namenode.name.dir"
            )

    # --- rollback ---

    async def roll_back(self) -> None:
        """Returns to the state before the upgrade. Raises HdfsdError."""
        async with self._locked() as directories:
            local = directories.states()
            info = next(iter(local.values())).current
            # Without a `previous`, the directories are in the old state already.
            was_upgraded = bool(directories.upgraded())
            target = NAMENODE_LAYOUT_VERSION if was_upgraded else info.storage.layout_version
            shared = open_shared_upgrade(self.settings, info, self.ports, self.user)
            try:
                # Our own directories give the clearest reason to refuse.
                upgrade_plan.to_roll_back(local, shared=shared is not None)
                can_shared = shared is not None and await shared.can_roll_back(target)
                chosen = upgrade_plan.to_roll_back(local, shared=can_shared)
                await mark_way_back(self.ports.disk, self.storage)
                await directories.roll_back(chosen)
                if shared is not None:
                    await shared.roll_back()
            finally:
                if shared is not None:
                    await shared.close()

    # --- both ---

    @asynccontextmanager
    async def _locked(self) -> AsyncIterator[UpgradeDirectories]:
        self.storage.lock_existing()
        try:
            yield await repair_directories(self.settings, self.ports, self.storage)
        finally:
            self.storage.unlock()


async def _check_shared(shared: JournalUpgrade, before: NamespaceInfo) -> None:
    """Raises IOFault if another NameNode has upgraded the shared edits (FSImage.initEditLog)."""
    if before.storage.ctime_ms < await shared.ctime_ms():
        raise IOFault(
            "It looks like the shared log is already being upgraded but this NN has not been"
            " upgraded yet. You should restart this NameNode with the '-bootstrapStandby' option to"
            " bring this NN in sync with the other. If no NameNode was upgraded, because this"
            " command was interrupted, run `hdfsd namenode -rollback` here, and then start again"
        )


def _refuse_rolling_upgrade(state: NameNodeState) -> None:
    began_ms = state.namespace.retained.rolling_upgrade_start_ms
    if began_ms is not None:
        raise IOFault(
            "Failed to upgrade namenode since a rolling upgrade is already in progress. Existing"
            f" rolling upgrade info: started at {version_file.date_comment(began_ms)}. Finalize it"
            " first, with a NameNode of the release that wrote these files"
        )
