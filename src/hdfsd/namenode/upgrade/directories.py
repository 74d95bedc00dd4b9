"""Driver. The steps of an upgrade, a rollback and a finalization in name directories.

Each step is done in all directories before the next one begins (namenode.upgrade.plan). Names and
order are those of Hadoop's NNUpgradeUtil, so either NameNode continues what the other began.
"""

from __future__ import annotations

import logging
from collections.abc import Collection, Mapping, Sequence

from hdfsd.base.ids import NamespaceInfo
from hdfsd.base.ports.disk import Disk
from hdfsd.base.storage import upgrade_states as upgrade
from hdfsd.base.storage.name_version import VERSION, read_version, write_version
from hdfsd.base.storage.upgrade_states import (
    CURRENT,
    FINALIZED_TMP,
    PREVIOUS,
    PREVIOUS_TMP,
    REMOVED_TMP,
    SEEN_TXID,
    Directories,
    Repair,
)
from hdfsd.namenode.storage.name_directories import DIRECTORY_MODE, NameStorage, make_directory
from hdfsd.namenode.upgrade import plan as upgrade_plan
from hdfsd.namenode.upgrade.plan import Follow, States

log = logging.getLogger(__name__)

EDITS = "edits"
"""The prefix of the files that an upgrade links into the new `current`."""
SMALL_FILE_BYTES_MAX = 4096


def name_directories(disk: Disk, storage: NameStorage) -> UpgradeDirectories:
    """Returns the directories that a NameNode uses now."""
    return UpgradeDirectories(disk, storage.all_dirs, kept=(SEEN_TXID,), mode=storage.mode)


class UpgradeDirectories:
    """The directories of an upgrade: the name directories, or the one directory of shared edits."""

    def __init__(
        self, disk: Disk, roots: Sequence[str], *, kept: Sequence[str], mode: int = DIRECTORY_MODE
    ) -> None:
        """Takes in `kept` the names of the small files that the new `current` gets from the old
        one."""
        self._disk = disk
        self._mode = mode
        self._roots = roots
        self._kept = kept

    # --- after a crash ---

    async def repair(self) -> None:
        """Finishes or undoes a step that a crash interrupted. Raises InconsistentStorage."""
        found = {root: self._found(root) for root in self._roots if self._disk.is_dir(root)}
        together = upgrade_plan.repairs(found)
        wanted = [(root, repair) for root, repair in together.items() if repair is not Repair.NONE]
        # Repairs that a directory's own files decide come first: the others may copy from it.
        for root, repair in sorted(wanted, key=lambda one: isinstance(one[1], Follow)):
            log.warning(
                "%s: an upgrade or rollback was interrupted; the NameNode %s", root, repair.value
            )
            await self._repair(root, repair, found)

    def _found(self, root: str) -> Directories:
        names = (PREVIOUS, *upgrade.TEMPORARY)
        return Directories(
            valid_current=self._disk.exists(f"{root}/{CURRENT}/{VERSION}"),
            present=frozenset(name for name in names if self._disk.is_dir(f"{root}/{name}")),
        )

    async def _repair(
        self, root: str, repair: Repair | Follow, found: Mapping[str, Directories]
    ) -> None:
        match repair:
            case Follow.UPGRADE:
                upgraded = next(other for other, state in found.items() if state.valid_current)
                data = self._disk.read(
                    f"{upgraded}/{CURRENT}/{VERSION}", limit=SMALL_FILE_BYTES_MAX
                )
                await self._disk.write_atomic(f"{root}/{CURRENT}/{VERSION}", data)
                await self._move(root, PREVIOUS_TMP, PREVIOUS)
            case Repair.COMPLETE_UPGRADE:
                await self._move(root, PREVIOUS_TMP, PREVIOUS)
            case Repair.RECOVER_UPGRADE:
                await self._disk.remove_tree(f"{root}/{CURRENT}")
                await self._move(root, PREVIOUS_TMP, CURRENT)
            case Follow.ROLLBACK:
                await self._move(root, PREVIOUS, CURRENT)
                await self._disk.remove_tree(f"{root}/{REMOVED_TMP}")
            case Repair.COMPLETE_ROLLBACK:
                await self._disk.remove_tree(f"{root}/{REMOVED_TMP}")
            case Repair.RECOVER_ROLLBACK:
                await self._move(root, REMOVED_TMP, CURRENT)
            case Repair.COMPLETE_FINALIZE:
                await self._disk.remove_tree(f"{root}/{FINALIZED_TMP}")

    # --- states ---

    def upgraded(self) -> list[str]:
        """Returns the directories whose upgrade is not finalized."""
        return [root for root in self._roots if self._disk.is_dir(f"{root}/{PREVIOUS}")]

    def states(self) -> dict[str, States]:
        """Reads the current and previous state of each directory. Raises StorageError or
        CorruptData."""
        upgraded = self.upgraded()
        return {
            root: States(
                read_version(self._disk, f"{root}/{CURRENT}"),
                read_version(self._disk, f"{root}/{PREVIOUS}") if root in upgraded else None,
            )
            for root in self._roots
        }

    # --- steps ---

    async def set_aside(self, *, link_edits: bool = True) -> None:
        """Renames `current` to previous.tmp and makes a new one (NNUpgradeUtil.doPreUpgrade)."""
        for root in self._roots:
            found = self._found(root)
            upgrade.check_pre_upgrade(self._disk.is_dir(f"{root}/{CURRENT}"), found.present)
        for root in self._roots:
            log.info("Starting upgrade of storage directory %s", root)
            before, current = f"{root}/{PREVIOUS_TMP}", f"{root}/{CURRENT}"
            await self._move(root, CURRENT, PREVIOUS_TMP)
            make_directory(self._disk, current, self._mode)
            for name in self._disk.list(before):
                if name in self._kept:
                    data = self._disk.read(f"{before}/{name}", limit=SMALL_FILE_BYTES_MAX)
                    await self._disk.write_atomic(f"{current}/{name}", data)
                elif name.startswith(EDITS) and link_edits:
                    self._disk.link(f"{before}/{name}", f"{current}/{name}")
            await self._disk.sync_dir(current)
            await self._disk.sync_dir(root)

    async def complete(self, info: NamespaceInfo, comment: str) -> None:
        """Makes the new `current` valid, and keeps the old one as `previous`
        (NNUpgradeUtil.doUpgrade)."""
        for root in self._roots:
            upgrade.check_upgrade(self._found(root).present)
        for root in self._roots:
            log.info("Performing upgrade of storage directory %s", root)
            await write_version(self._disk, f"{root}/{CURRENT}", info, comment)
        for root in self._roots:
            await self._move(root, PREVIOUS_TMP, PREVIOUS)

    async def roll_back(self, roots: Collection[str]) -> None:
        """Replaces `current` by `previous` (NNUpgradeUtil.doRollBack)."""
        for root in roots:
            has_current = self._disk.is_dir(f"{root}/{CURRENT}")
            upgrade.check_rollback(has_current, self._found(root).present)
        for root in roots:
            await self._move(root, CURRENT, REMOVED_TMP)
        for root in roots:
            await self._move(root, PREVIOUS, CURRENT)
        for root in roots:
            await self._disk.remove_tree(f"{root}/{REMOVED_TMP}")
            log.info("Rollback of %s is complete.", root)

    async def finalize(self) -> None:
        """Deletes `previous`; a rollback is impossible afterwards (NNUpgradeUtil.doFinalize)."""
        upgraded = self.upgraded()
        for root in upgraded:
            log.info("Finalizing upgrade of storage directory %s", root)
            await self._move(root, PREVIOUS, FINALIZED_TMP)
        for root in upgraded:
            await self._disk.remove_tree(f"{root}/{FINALIZED_TMP}")
            log.info("Finalize upgrade for %s is complete.", root)

    async def _move(self, root: str, source: str, target: str) -> None:
        await self._disk.rename(f"{root}/{source}", f"{root}/{target}")
