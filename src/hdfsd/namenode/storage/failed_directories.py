"""Driver. Brings failed name directories back into use (dfs.namenode.name.dir.restore).

After each new segment or image, a directory that can be written again gets the images and finalized
segments that it lacks. Then it takes part from the next segment on, and last it gets the segment
that was open meanwhile. A crash at any step leaves whole files, and the other directories have all
files.
"""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable

from hdfsd.base.errors import HdfsdError, StorageError
from hdfsd.base.ids import TxId
from hdfsd.base.ports.disk import Disk
from hdfsd.base.storage.name_version import VERSION, in_current_layout, read_version, write_version
from hdfsd.base.storage.upgrade_states import CURRENT, SEEN_TXID
from hdfsd.journal.editlog import files
from hdfsd.journal.history.lineage_file import read_lineage
from hdfsd.namenode.history.image_lineage import store_lineage
from hdfsd.namenode.history.mixed_histories import copy_starts, require_same_edits
from hdfsd.namenode.state.tasks import Tasks
from hdfsd.namenode.storage.directory_differences import (
    Differences,
    edit_differences,
    image_differences,
)
from hdfsd.namenode.storage.file_copies import read_pieces, with_digest, write_pieces
from hdfsd.namenode.storage.name_directories import NameStorage, make_directory

log = logging.getLogger(__name__)


class FailedDirectories:
    def __init__(
        self,
        storage: NameStorage,
        disk: Disk,
        tasks: Tasks,
        begin_segment: Callable[[], Awaitable[TxId | None]],
        *,
        restore: bool,
    ) -> None:
        """`begin_segment` returns the first transaction of the new segment, or None on a
        standby."""
        self._storage = storage
        self._disk = disk
        self._tasks = tasks
        self._begin_segment = begin_segment
        self._is_running = False
        self._attempts = 0
        self.restore = restore
        """Whether failed directories are tried again."""

    def retry(self) -> None:
        """Tries all failed directories again in the background, unless that is in progress."""
        if self._wanted() and not self._is_running:
            self._is_running = True
            self._attempts += 1
            self._tasks.start(f"restore directories {self._attempts}", self._retry())

    def _wanted(self) -> list[str]:
        storage = self._storage
        return [one for one in storage.failed_dirs if self.restore or one in storage.empty_dirs]

    async def _retry(self) -> None:
        try:
            returned = await self._bring_back(self._wanted())
            # The segment that was open meanwhile may still have had a file in a directory. Closing
            # that file fails, which sets the directory aside once more.
            await self._bring_back([d for d in returned if d in self._storage.failed_dirs])
        except HdfsdError as error:
            log.warning("failed name directories are tried again later: %s", error)
        finally:
            self._is_running = False

    async def _bring_back(self, directories: list[str]) -> list[str]:
        """Returns the directories that could be filled."""
        returned = [d for d in directories if await self._is_back(d)]
        first_txid = await self._begin_segment() if returned else None
        for directory in returned:
            if first_txid is not None and directory in self._storage.edits_dirs:
                await self._complete(directory, first_txid)
        return returned

    async def bring_up_to_date(self, directories: list[str]) -> None:
        """Copies what outdated directories lack, before the NameNode writes anything. It deletes
        nothing, because they may also have files that the others lack."""
        for directory in filter(self._storage.all_dirs.__contains__, directories):
            current = f"{directory}/{CURRENT}"
            for_images, for_edits = self._storage.roles(directory)
            log.info("name directory %s is outdated, and gets what it lacks", directory)
            try:
                missing = self._image_differences(current).missing if for_images else ()
                missing += self._edit_differences(current, None).missing if for_edits else ()
                damaged = self._storage.damage.remaining
                good = tuple((n, at) for n, at in missing if f"{at}/{n}" not in damaged)
                await self._apply(current, Differences(good, ()))
            except (OSError, HdfsdError) as error:
                log.warning("%s stays outdated until the next checkpoint: %s", directory, error)
            self._storage.forget_images()

    async def _is_back(self, directory: str) -> bool:
        """Returns whether the directory could be filled and is used again."""
        try:
            await self._fill(directory)
        except (OSError, HdfsdError) as error:
            log.info("name directory %s still can't be used: %s", directory, error)
            self._storage.failed_dirs[directory] = str(error)
            return False
        log.info("name directory %s is used again", directory)
        return True

    async def _fill(self, directory: str) -> None:
        storage, disk, current = self._storage, self._disk, f"{directory}/{CURRENT}"
        await disk.in_thread(directory, lambda: storage.lock_again(directory))
        await disk.in_thread(directory, lambda: make_directory(disk, current, storage.mode))
        info = read_version(disk, f"{storage.image_dirs[0]}/{CURRENT}")
        is_formatted = disk.exists(f"{current}/{VERSION}")
        if is_formatted and in_current_layout(read_version(disk, current)) != in_current_layout(
            info
        ):
            raise StorageError("it belongs to another namespace, or to another version of this one")
        if storage.is_only_journal:
            await require_same_edits(disk, storage, returning=directory)
            await copy_starts(disk, storage, directory)
        await disk.in_thread(directory, lambda: storage.record_mounts(directory))
        for_images, for_edits = storage.roles(directory)
        while True:
            # Files that are written during the copy are missing too.
            changed = for_images and await self._apply(current, self._image_differences(current))
            if for_edits:
                changed |= await self._apply(current, self._edit_differences(current, None))
            if not changed:
                break
        await disk.write_atomic(f"{current}/{SEEN_TXID}", b"%d\n" % storage.read_seen_txid())
        if not is_formatted:
            # VERSION comes last, because a directory without it counts as unformatted.
            await write_version(disk, current, info, "restored")
        if storage.is_writing_image:
            raise StorageError("an image is being written; the directory is tried again afterwards")
        storage.use_again(directory)

    async def _complete(self, directory: str, first_txid: TxId) -> None:
        current = f"{directory}/{CURRENT}"
        try:
            await self._apply(current, self._edit_differences(current, first_txid))
        except (OSError, HdfsdError) as error:
            self._storage.set_aside(directory, str(error))

    def _image_differences(self, current: str) -> Differences:
        others = [f"{d}/{CURRENT}" for d in self._storage.image_dirs]
        names = {other: self._disk.list(other) for other in others if other != current}
        return image_differences(names, self._disk.list(current))

    def _edit_differences(self, current: str, first_txid: TxId | None) -> Differences:
        others = [f"{d}/{CURRENT}" for d in self._storage.edits_dirs]
        names = {other: self._disk.list(other) for other in others if other != current}
        if not names:
            return Differences((), ())  # With HA, the shared journal has the edits.
        return edit_differences(names, self._disk.list(current), first_txid)

    async def _apply(self, current: str, differences: Differences) -> bool:
        """Removes and copies files; returns whether there were any."""
        for name in differences.surplus:
            await self._disk.remove(f"{current}/{name}")
            if files.parse_image(name):
                await self._disk.remove(f"{current}/{files.md5_name(name)}")
        for name, source in differences.missing:
            if files.parse_image(name):
                await self._copy_image(f"{source}/{name}", f"{current}/{name}")
            else:
                unfinished = f"{current}/{files.download_name(0, 0, 0)}"
                await self._copy(f"{source}/{name}", f"{current}/{name}", unfinished)
        return bool(differences.missing or differences.surplus)

    async def _copy_image(self, source: str, target: str) -> None:
        """Copies an image. Its digest and its lineage are written before it gets its final name."""
        expected = self._storage.stored_md5(source)
        name = target.rpartition("/")[2]
        image = files.parse_image(name)
        assert image is not None
        current = target.rpartition("/")[0]
        line = files.md5_line(expected, name).encode()
        await self._disk.write_atomic(files.md5_name(target), line)
        lineage = read_lineage(self._disk, source.rpartition("/")[0])
        await store_lineage(self._disk, current, lineage)
        unfinished = f"{current}/{files.checkpoint_name(image.txid)}"
        await self._copy(source, target, unfinished, expected)

    async def _copy(
        self, source: str, target: str, unfinished: str, md5_hex: str | None = None
    ) -> None:
        """Copies a file through `unfinished`, which the next start would delete."""
        pieces = read_pieces(self._disk, source)
        if md5_hex is not None:
            pieces = with_digest(pieces, md5_hex, source)
        await write_pieces(self._disk, unfinished, pieces)
        await self._disk.rename(unfinished, target)
