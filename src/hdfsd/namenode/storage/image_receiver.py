"""Driver. Receives an image from another NameNode into every image directory.

The image is written as fsimage.ckpt_N and checked while it arrives (Hadoop's
TransferFsImage.receiveFile). If the transfer is interrupted, the first part can be kept, so that
the sender can resume.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from hashlib import md5

from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import TxId
from hdfsd.base.ports.disk import AppendFile, Disk
from hdfsd.base.ports.forked_writer import WrittenFile
from hdfsd.base.storage.parallel_copies import ParallelCopies
from hdfsd.namenode.storage.file_copies import SYNC_BYTES


@dataclass(frozen=True, slots=True)
class Announced:
    """The size and checksum announced by the sender. Images with equal announcements are the
    same."""

    txid: TxId
    size: int
    md5_hex: str | None
    """The MD5 digest in hexadecimal; None if the sender did not announce it."""


class IncomingImage:
    """The first `done` bytes of an image, the same in each file."""

    def __init__(self, disk: Disk, announced: Announced, paths: Sequence[str]) -> None:
        """Prepares a copy of the image at each of `paths`. If one can't be written, the transfer
        continues with the others, and `finish` reports the failed one."""
        self.announced = announced
        self.done = 0
        self._disk = disk
        self._copies = ParallelCopies(paths)
        self._digest = md5(usedforsecurity=False)
        self._files: dict[str, AppendFile] = {}

    @property
    def path(self) -> str:
        return self._copies.left[0]

    async def begin(self) -> None:
        """Creates the files, and replaces any that an earlier process left."""
        for path in self._copies.left:
            with self._copies.trying(path):
                await self._disk.remove(path)
                self._files[path] = await self._disk.create_queued(path)

    async def receive(self, body: AsyncIterator[bytes]) -> None:
        """Appends the next part. Raises CorruptData if the image gets too long. Errors of `body`
        propagate."""
        async for chunk in body:
            if self.done + len(chunk) > self.announced.size:
                raise CorruptData(
                    self.path,
                    self.done,
                    f"more than the announced {self.announced.size} bytes",
                )
            for path in self._copies.left:
                with self._copies.trying(path):
                    self._files[path].write_at(self.done, chunk)
            self._digest.update(chunk)
            self.done += len(chunk)
            if self.done % SYNC_BYTES < len(chunk):
                await self.sync()

    async def sync(self) -> None:
        for path in self._copies.left:
            with self._copies.trying(path):
                await self._files[path].sync()

    async def finish(self) -> WrittenFile:
        """Checks that the image is complete and makes it durable; raises CorruptData if it
        is not the announced one."""
        said, found = self.announced, self._digest.hexdigest()
        if self.done != said.size:
            raise CorruptData(self.path, self.done, f"{said.size} bytes were announced")
        if said.md5_hex is not None and found != said.md5_hex.lower():
            raise CorruptData(self.path, None, f"MD5 {found}, announced {said.md5_hex}")
        await self.sync()
        self.close()
        for path in self._copies.failed:
            with suppress(OSError):
                await self._disk.remove(path)
        return WrittenFile(self.done, found, tuple(self._copies.failed.items()))

    def close(self) -> None:
        while self._files:
            # An error loses nothing, because each file that is kept has been synced already.
            with suppress(OSError):
                self._files.popitem()[1].close()

    async def drop(self) -> None:
        """Closes and deletes the files."""
        self.close()
        for path in self._copies.paths:
            with suppress(OSError):  # The next start removes the file.
                await self._disk.remove(path)
