"""Driver. The images that a rolling upgrade can be rolled back to: `fsimage_rollback_N`.

They are copies of ordinary images, because those are deleted after a few checkpoints. They end
where a segment of the edit log ends: a rollback discards whole segments. Names are those of
Hadoop's NNStorage, which also finds them at a start of its NameNode.
"""

from __future__ import annotations

import logging

from hdfsd.base.errors import StorageError
from hdfsd.base.ids import TxId
from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.forked_writer import SnapshotLost
from hdfsd.base.storage.upgrade_states import CURRENT
from hdfsd.journal.editlog import files
from hdfsd.namenode.storage.file_copies import read_pieces, write_pieces
from hdfsd.namenode.storage.image_check import CheckImage
from hdfsd.namenode.storage.name_directories import NameStorage, StoredImage

log = logging.getLogger(__name__)

ROLLBACK = "fsimage_rollback"


class RollbackImages:
    def __init__(self, storage: NameStorage, disk: Disk, check: CheckImage | None = None) -> None:
        """Keeps only the copies that `check` accepts."""
        self._storage = storage
        self._disk = disk
        self._check = check

    def newest(self, since_txid: int = 0) -> StoredImage | None:
        """Returns the newest image, unless it is older than `since_txid`."""
        found = [
            StoredImage(image.txid, f"{current}/{image.name}")
            for current in self._directories()
            for image in self._in(current)
            if image.txid >= since_txid
        ]
        return max(found, key=lambda image: image.txid, default=None)

    async def keep(self, image: StoredImage, namespace_id: int) -> StoredImage:
        """Copies an ordinary image in every name directory, and deletes older rollback images.
        Raises StorageError, OSError, and HdfsdError if it can't be loaded."""
        txid, storage = image.txid, self._storage
        if txid in storage.being_written:
            raise StorageError(f"the image of {txid} is being written: try again later")
        digest, name = storage.stored_md5(image.path), files.rollback_image_name(txid)
        storage.being_written[txid] = ""
        try:
            for current in self._directories():
                partial = f"{current}/{files.checkpoint_name(txid)}"
                try:
                    await write_pieces(self._disk, partial, read_pieces(self._disk, image.path))
                    await self._check_loadable(partial, txid, namespace_id)
                    line = files.md5_line(digest, name).encode()
                    await self._disk.write_atomic(f"{current}/{files.md5_name(name)}", line)
                    await self._disk.rename(partial, f"{current}/{name}")
                except BaseException:
                    await self._disk.remove(partial)
                    raise
        finally:
            del storage.being_written[txid]
        await self.remove(below_txid=txid)
        log.info("%s is kept for a rollback", name)
        return StoredImage(txid, f"{self._directories()[0]}/{name}")

    async def _check_loadable(self, path: str, txid: TxId, namespace_id: int) -> None:
        if self._check is not None:
            try:
                await self._check(path, txid, namespace_id)
            except SnapshotLost as error:
                log.warning("the rollback image %d is kept unchecked: %s", txid, error)

    async def become_ordinary(self) -> None:
        """Renames the images at the end of an upgrade (FSImage.renameCheckpoint): later checkpoints
        replace them like all others."""
        for current in self._directories():
            for image in self._in(current):
                name = files.image_name(image.txid)
                if not self._disk.exists(f"{current}/{name}"):
                    digest = self._storage.stored_md5(f"{current}/{image.name}")
                    line = files.md5_line(digest, name).encode()
                    await self._disk.write_atomic(f"{current}/{files.md5_name(name)}", line)
                    await self._disk.rename(f"{current}/{image.name}", f"{current}/{name}")
                    self._storage.forget_images()
                await self._remove(current, image.name)

    async def remove(self, *, below_txid: TxId | None = None) -> None:
        """Deletes all rollback images, or only the images of transactions before `below_txid`."""
        for current in self._directories():
            for image in self._in(current):
                if below_txid is None or image.txid < below_txid:
                    await self._remove(current, image.name)

    async def _remove(self, current: str, name: str) -> None:
        await self._disk.remove(f"{current}/{name}")
        await self._disk.remove(f"{current}/{files.md5_name(name)}")

    def _directories(self) -> list[str]:
        return [f"{directory}/{CURRENT}" for directory in self._storage.image_dirs]

    def _in(self, current: str) -> list[files.ImageFile]:
        found = map(files.parse_image, files.skip_finalized(self._disk.list(current)))
        return [image for image in found if image is not None and image.kind == ROLLBACK]
