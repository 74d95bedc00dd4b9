"""Driver. Fills lost name directories from the checkpoint directories (FSImage.doImportCheckpoint).

Images and edits are copied as they are, and the NameNode loads them at its start like its own. All
images are copied, so that it can skip a damaged one.
"""

from __future__ import annotations

import logging
from collections.abc import AsyncIterator, Iterator

from hdfsd.base.errors import CorruptData, StorageError
from hdfsd.base.ids import TxId
from hdfsd.base.ports.disk import Disk
from hdfsd.base.storage.name_version import VERSION
from hdfsd.base.storage.upgrade_states import CURRENT, SEEN_TXID
from hdfsd.journal.editlog import files
from hdfsd.namenode.history.way_back_marks import mark_way_back
from hdfsd.namenode.secondary.storage import CheckpointStorage
from hdfsd.namenode.storage.name_directories import NameStorage, StoredImage

log = logging.getLogger(__name__)

PIECE_BYTES = 1 << 20
REFUSED = "Cannot import image from a checkpoint."


async def import_checkpoint(names: NameStorage, checkpoints: CheckpointStorage, disk: Disk) -> TxId:
    """Copies everything to the name directories, which must be empty; returns the txid of the
    newest image.

    It may be repeated after a crash. Raises StorageError if a name directory has a namespace, if
    there is no checkpoint, or if another process uses one of the directories.
    """
    try:
        if names.has_data():
            names.require_present()
        names.lock()
        checkpoints.lock()
        source = _Source(checkpoints, disk)
        for directory in names.has_data():
            if not source.was_copied_to(directory):
                raise StorageError(
                    f"{REFUSED} NameNode already contains an image in {directory}: start it without"
                    " -importCheckpoint, or move that directory away"
                )
        return await source.copy_to(names)
    finally:
        checkpoints.unlock()
        names.unlock()


class _Source:
    """The checkpoint directories, of which only those with a VERSION count."""

    def __init__(self, checkpoints: CheckpointStorage, disk: Disk) -> None:
        self._disk = disk
        where = ", ".join(checkpoints.all_dirs)
        image_dirs, edits_dirs = (
            [d for d in directories if checkpoints.is_formatted(d)]
            for directories in (checkpoints.image_dirs, checkpoints.edits_dirs)
        )
        if not image_dirs:
            raise StorageError(
                f"{REFUSED} There is none in {where}: set dfs.namenode.checkpoint.dir to a copy of"
                " the SecondaryNameNode's directory"
            )
        self._storage = NameStorage(disk=disk, image_dirs=image_dirs, edits_dirs=edits_dirs)
        self._info = self._storage.read_info()
        self._images = self._storage.images()
        if not self._images:
            raise StorageError(f"{REFUSED} There is no image in {where}")
        self._segments = dict(self._find_segments())

    def _find_segments(self) -> Iterator[tuple[str, str]]:
        """Yields the name and path of each finalized segment."""
        for directory in self._storage.edits_dirs:
            for name in self._disk.list(f"{directory}/{CURRENT}"):
                segment = files.parse_segment(name)
                if segment is not None and not segment.in_progress:
                    yield name, f"{directory}/{CURRENT}/{name}"

    def was_copied_to(self, directory: str) -> bool:
        """Returns whether an import that a crash interrupted has filled this directory, and no
        NameNode has written there since."""
        images = {image.path.rpartition("/")[2]: image.path for image in self._images}
        ours = {**images, **self._segments}
        found = {
            name: f"{directory}/{CURRENT}/{name}"
            for name in self._disk.list(f"{directory}/{CURRENT}")
            if name not in (VERSION, SEEN_TXID) and not name.endswith(files.md5_name(""))
        }
        return bool(found) and all(
            name in ours and self._disk.size(path) == self._disk.size(ours[name])
            for name, path in found.items()
        )

    async def copy_to(self, names: NameStorage) -> TxId:
        async with names.replacing() as arriving:
            await arriving.format(self._info, "imported from a checkpoint")
            newest = None
            for image in self._images:
                if await self._copy_image(image, arriving) and newest is None:
                    newest = image.txid
            if newest is None:
                raise StorageError(f"{REFUSED} Every image is damaged")
            for name, path in self._segments.items():
                for directory in arriving.edits_dirs:
                    await self._copy_file(path, f"{directory}/{CURRENT}/{name}")
            await mark_way_back(self._disk, names)
        log.info("imported %d images and %d segments", len(self._images), len(self._segments))
        return newest

    async def _copy_image(self, image: StoredImage, arriving: NameStorage) -> bool:
        try:
            await arriving.receive_image(
                image.txid,
                self._pieces(image.path),
                size=self._disk.size(image.path),
                md5_hex=self._storage.stored_md5(image.path),
            )
        except CorruptData as error:
            log.error("leaving out a damaged image: %s", error)
            return False
        return True

    async def _copy_file(self, source: str, target: str) -> None:
        file = self._disk.create(target)
        try:
            offset = 0
            async for piece in self._pieces(source):
                file.write_at(offset, piece)
                offset += len(piece)
            await file.sync()
        finally:
            file.close()

    async def _pieces(self, path: str) -> AsyncIterator[bytes]:
        offset = 0
        while piece := self._disk.read(path, offset=offset, limit=PIECE_BYTES):
            yield piece
            offset += len(piece)
