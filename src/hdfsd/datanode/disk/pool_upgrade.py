"""Adapter. A block pool on one volume when its NameNode is upgraded, finalized or rolled back.

The creation time in VERSION says to which state of the namespace the blocks belong. If the NameNode
has a newer one, it was upgraded: the present blocks are kept in `previous`, as hard links, until
the upgrade is finalized. storage.upgrade_states describes the directories, and how a step that a
crash interrupted is repaired. Source: Hadoop's BlockPoolSliceStorage (doTransition and what it
calls).
"""

from __future__ import annotations

import logging
import os
import shutil
from collections.abc import Iterator
from dataclasses import dataclass

from hdfsd.base.errors import RemoteFault, StorageError
from hdfsd.base.ids import DATANODE_LAYOUT_VERSION, NAMENODE_LAYOUT_VERSION, NamespaceInfo
from hdfsd.base.storage import upgrade_states as upgrade
from hdfsd.base.storage.directory_sync import sync_directory
from hdfsd.base.storage.upgrade_states import (
    CURRENT,
    FINALIZED_TMP,
    PREVIOUS,
    PREVIOUS_TMP,
    REMOVED_TMP,
    Repair,
)
from hdfsd.datanode.disk.restart_markers import move_markers
from hdfsd.datanode.disk.trash import Trash
from hdfsd.datanode.disk.volume_identity import PoolVersion, mark_pool
from hdfsd.datanode.replicas import layout

log = logging.getLogger(__name__)

BLOCK = "blk_"


@dataclass(frozen=True, slots=True)
class PoolUpgrade:
    """The upgrade steps of the block pool in the directory `pool`. All methods raise OSError."""

    pool: str

    def check(self, namespace: NamespaceInfo, *, rollback: bool) -> None:
        """Raises StorageError if the blocks are newer than the namespace, and CorruptData for a
        damaged VERSION file."""
        directory, state = CURRENT, "state"
        if rollback and os.path.isdir(self._path(PREVIOUS)):
            directory, state = PREVIOUS, "previous state"
        found = PoolVersion.read(self._path(directory))
        if found is None or found.ctime_ms <= namespace.storage.ctime_ms:
            return
        start = "Cannot rollback to a newer state. " if directory == PREVIOUS else ""
        remedy = "" if rollback else ". If the NameNode was rolled back, start with -rollback"
        raise StorageError(
            f"{self.pool}: {start}Datanode {state}: LV = {found.layout_version} CTime ="
            f" {found.ctime_ms} is newer than the namespace state: LV = {DATANODE_LAYOUT_VERSION}"
            f" CTime = {namespace.storage.ctime_ms}{remedy}"
        )

    def follow(self, namespace: NamespaceInfo, *, rollback: bool) -> None:
        """Brings the blocks to the state of the namespace. Raises StorageError, CorruptData."""
        self.repair()
        self.check(namespace, rollback=rollback)
        if rollback and os.path.isdir(self._path(PREVIOUS)):
            self._roll_back()
        found = PoolVersion.read(self._path(CURRENT))
        if found is None:
            return
        joins_upgrade = not rollback and self._joins_upgrade_of_older_hadoop(namespace)
        if found.layout_version != DATANODE_LAYOUT_VERSION or joins_upgrade:
            # Replicas in the trash belong to the state that `previous` keeps.
            Trash(self.pool).restore()
        elif found.ctime_ms == namespace.storage.ctime_ms:
            return
        self._upgrade(namespace, found)

    def _joins_upgrade_of_older_hadoop(self, namespace: NamespaceInfo) -> bool:
        """Returns whether this is hdfsd's first start during a rolling upgrade from a Hadoop
        before 3.4. The trash is not enough then: that Hadoop would find new generation stamps
        on the replicas of appended and open files, and could neither read nor close these files."""
        return (
            namespace.storage.layout_version > NAMENODE_LAYOUT_VERSION
            and os.path.exists(self._path(layout.ROLLING_UPGRADE_MARKER))
            and not os.path.isdir(self._path(PREVIOUS))
        )

    def repair(self) -> None:
        """Finishes or undoes what a crash interrupted. Raises StorageError."""
        names = (PREVIOUS, *upgrade.TEMPORARY)
        found = upgrade.Directories(
            valid_current=os.path.exists(self._path(CURRENT, layout.VERSION)),
            present=frozenset(name for name in names if os.path.isdir(self._path(name))),
        )
        try:
            repair = upgrade.repair_of(self.pool, found)
        except RemoteFault as error:
            raise StorageError(error.message) from error
        if repair is Repair.NONE:
            return
        log.warning(
            "%s: an upgrade or rollback was interrupted; the DataNode %s", self.pool, repair.value
        )
        match repair:
            case Repair.COMPLETE_UPGRADE:
                self._move(PREVIOUS_TMP, PREVIOUS)
            case Repair.RECOVER_UPGRADE:
                self._delete(CURRENT)
                self._move(PREVIOUS_TMP, CURRENT)
            case Repair.COMPLETE_ROLLBACK:
                self._delete(REMOVED_TMP)
            case Repair.RECOVER_ROLLBACK:
                self._move(REMOVED_TMP, CURRENT)
            case Repair.COMPLETE_FINALIZE:
                self._delete(FINALIZED_TMP)

    def finalize(self) -> bool:
        """Gives up the old state, which `delete_finalized` then deletes. Returns False if there is
        no old state."""
        if not os.path.isdir(self._path(PREVIOUS)):
            return False
        log.info("Finalizing upgrade for storage directory %s", self.pool)
        self._move(PREVIOUS, FINALIZED_TMP)
        return True

    def delete_finalized(self) -> None:
        """Deletes the old state. This may take long, because `previous` has a link to each block
        file."""
        self._delete(FINALIZED_TMP)
        log.info("Finalize upgrade for %s is complete.", self.pool)

    def _upgrade(self, namespace: NamespaceInfo, found: PoolVersion) -> None:
        log.info(
            "Upgrading block pool storage directory %s. old LV = %d; old CTime = %d."
            " new LV = %d; new CTime = %d",
            self.pool,
            found.layout_version,
            found.ctime_ms,
            DATANODE_LAYOUT_VERSION,
            namespace.storage.ctime_ms,
        )
        self._delete(PREVIOUS)
        self._move(CURRENT, PREVIOUS_TMP)
        count = self._link_blocks()
        if os.path.isdir(rbw := self._path(PREVIOUS_TMP, layout.RBW)):
            # Writers continue in the new state, so a rollback must not find their markers.
            move_markers(rbw, self._path(CURRENT, layout.RBW))
        mark_pool(self.pool, namespace)
        self._move(PREVIOUS_TMP, PREVIOUS)
        log.info("Upgrade of %s is complete: %d files linked", self.pool, count)

    def _link_blocks(self) -> int:
        """Links every block and meta file into the new `current`, where its id places it."""
        count, made = 0, set[str]()
        has_saved = os.path.isdir(self._path(PREVIOUS_TMP, layout.LAZY_PERSIST))
        for kind in (layout.FINALIZED, layout.RBW, *([layout.LAZY_PERSIST] if has_saved else [])):
            top = self._path(CURRENT, kind)
            os.makedirs(top)
            made.add(top)
            for entry in _blocks_below(self._path(PREVIOUS_TMP, kind)):
                target = top
                if kind != layout.RBW:
                    meta = layout.parse_meta_name(entry.name)
                    block_id = meta[0] if meta else layout.parse_block_name(entry.name)
                    if block_id is None:
                        continue
                    target = os.path.join(top, layout.subdirs(block_id))
                if target not in made:
                    os.makedirs(target, exist_ok=True)
                    made.update((target, os.path.dirname(target)))
                os.link(entry.path, os.path.join(target, entry.name))
                count += 1
        for directory in (*made, self._path(CURRENT)):
            sync_directory(directory)
        return count

    def _roll_back(self) -> None:
        log.info("Rolling back storage directory %s", self.pool)
        self._move(CURRENT, REMOVED_TMP)
        self._move(PREVIOUS, CURRENT)
        self._delete(REMOVED_TMP)
        log.info("Rollback of %s is complete", self.pool)

    def _path(self, *names: str) -> str:
        return os.path.join(self.pool, *names)

    def _move(self, source: str, target: str) -> None:
        os.rename(self._path(source), self._path(target))
        sync_directory(self.pool)

    def _delete(self, name: str) -> None:
        if os.path.isdir(self._path(name)):
            shutil.rmtree(self._path(name))


def _blocks_below(directory: str) -> Iterator[os.DirEntry[str]]:
    try:
        entries = os.scandir(directory)
    except FileNotFoundError:
        return
    with entries:
        for entry in entries:
            if entry.is_dir(follow_symlinks=False):
                yield from _blocks_below(entry.path)
            elif entry.name.startswith(BLOCK):
                yield entry


def unshare(path: str, directory: str) -> None:
    """Gives `path` a copy of its own if `previous` has the file too
    (ReplicaInfo.breakHardLinksIfNeeded). Call this before the file changes. The unfinished copy is
    written in `directory`. Raises OSError."""
    if os.stat(path).st_nlink == 1:
        return
    copy = os.path.join(directory, f"{os.path.basename(path)}.unlinked")
    shutil.copy(path, copy)  # The mode is copied too, because it marks a pinned replica.
    descriptor = os.open(copy, os.O_RDONLY | os.O_CLOEXEC)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
    os.replace(copy, path)
    sync_directory(os.path.dirname(path))
