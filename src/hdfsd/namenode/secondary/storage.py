"""Driver. The checkpoint directories: images as a NameNode stores them, and fetched segments.

They can be loaded at any time: VERSION is written only next to a complete image, so a directory
without it has nothing of value. Hadoop's daemons can use them as well
(SecondaryNameNode.CheckpointStorage).
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Sequence

from hdfsd.base.errors import StorageError
from hdfsd.base.ids import NamespaceInfo
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.disk import Disk
from hdfsd.base.storage.name_version import remove_current, write_version
from hdfsd.base.storage.upgrade_states import BEFORE_FORMAT, CURRENT
from hdfsd.base.storage.version_file import date_comment
from hdfsd.journal.editlog import files
from hdfsd.namenode.secondary.signature import Segment
from hdfsd.namenode.storage.image_receiver import Announced, IncomingImage
from hdfsd.namenode.storage.leftovers import remove_leftovers
from hdfsd.namenode.storage.name_directories import DIRECTORY_MODE, IMAGE, NameStorage


class CheckpointStorage(NameStorage):
    KIND = "checkpoint directory"
    IMAGES_KEY = "dfs.namenode.checkpoint.dir"
    EDITS_KEY = "dfs.namenode.checkpoint.edits.dir"
    REMEDY = "It is tried again at the next checkpoint"

    def __init__(
        self, *, disk: Disk, clock: Clock, image_dirs: Sequence[str], edits_dirs: Sequence[str]
    ) -> None:
        # Sets up the directories. New images are not verified by loading them again, because the
        # NameNode does that.
        super().__init__(disk=disk, image_dirs=image_dirs, edits_dirs=edits_dirs, check=None)
        self._clock = clock
        self._configured = tuple(image_dirs), tuple(edits_dirs)
        self.namespace: NamespaceInfo | None = None
        """The namespace of the local checkpoints; None if there are none."""

    async def open(self, *, erase: bool = False) -> None:
        """Locks the directories and deletes what is unfinished. `erase` sets the rest aside. Raises
        StorageError if another process uses one, or if they belong to different namespaces."""
        try:
            self.lock()
            for directory in self.all_dirs:
                if erase and self.is_formatted(directory):
                    # These checkpoints may be newer than all that the NameNode has (P20).
                    await self._disk.remove_tree(f"{directory}/{BEFORE_FORMAT}")
                    await self._disk.rename(
                        f"{directory}/{CURRENT}", f"{directory}/{BEFORE_FORMAT}"
                    )
                if not self.is_formatted(directory):
                    await self._disk.remove_tree(f"{directory}/{CURRENT}")
                self._disk.make_dirs(f"{directory}/{CURRENT}", DIRECTORY_MODE)
            await remove_leftovers(self._disk, self.all_dirs)
            self.namespace = self._read_namespace()
        except BaseException:
            self.unlock()
            raise

    async def erase(self) -> None:
        """Deletes all checkpoints, because the NameNode has another history now."""
        for directory in self.all_dirs:
            await remove_current(self._disk, f"{directory}/{CURRENT}")
            self._disk.make_dirs(f"{directory}/{CURRENT}", DIRECTORY_MODE)
        self.namespace = None

    def _read_namespace(self) -> NamespaceInfo | None:
        formatted = [d for d in self.all_dirs if self.is_formatted(d)]
        if not formatted:
            return None
        return NameStorage(disk=self._disk, image_dirs=formatted, edits_dirs=()).read_info(
            any_layout=True
        )

    async def prepare(self) -> None:
        """Takes failed directories back into use if they can be written now. Call this before each
        checkpoint. Raises StorageError if no directory can be written."""
        images, edits = self._configured
        self.failed_dirs = {}
        for directory in dict.fromkeys([*images, *edits]):
            try:
                self._disk.make_dirs(f"{directory}/{CURRENT}", DIRECTORY_MODE)
                self._disk.free_bytes(directory)
            except OSError as error:
                self.failed_dirs[directory] = str(error)
        self.image_dirs = [d for d in images if d not in self.failed_dirs]
        self.edits_dirs = [d for d in edits if d not in self.failed_dirs]
        self.require_one()
        if not self.edits_dirs:
            reasons = "; ".join(f"{d}: {why}" for d, why in self.failed_dirs.items())
            raise StorageError(f"every directory of {self.EDITS_KEY} has failed: {reasons}")
        await remove_leftovers(self._disk, self.all_dirs)

    async def write_versions(self, namespace: NamespaceInfo) -> None:
        """Writes VERSION where it is missing, except in image directories without an image."""
        self.namespace = namespace
        comment = date_comment(self._clock.wall_ms())
        for directory in self.all_dirs:
            if not self.is_formatted(directory) and self._is_complete(directory):
                await write_version(self._disk, f"{directory}/{CURRENT}", namespace, comment)

    def _is_complete(self, directory: str) -> bool:
        if directory not in self.image_dirs:
            return True
        names = self._disk.list(f"{directory}/{CURRENT}")
        return any(image.kind == IMAGE for image in map(files.parse_image, names) if image)

    def image_age_ms(self, period_ms: int) -> int:
        """Returns the age of the newest checkpoint. If there is none, it returns the checkpoint
        period, so that the first checkpoint is due at once."""
        images = self.images()
        if not images:
            return period_ms
        return self._clock.wall_ms() - self._disk.mtime_ms(images[0].path)

    # --- segments ---

    def segment_path(self, segment: Segment) -> str | None:
        """Returns the path of a stored segment, or None if it has yet to be fetched."""
        name = files.finalized_name(segment.first_txid, segment.last_txid)
        paths = (f"{directory}/{CURRENT}/{name}" for directory in self.edits_dirs)
        return next(filter(self._disk.exists, paths), None)

    async def receive_segment(
        self, segment: Segment, body: AsyncIterator[bytes], *, size: int
    ) -> None:
        """Stores a segment in every edits directory, or nothing if it does not arrive as a whole.
        Raises CorruptData if it has another size."""
        name = files.finalized_name(segment.first_txid, segment.last_txid)
        partial = files.download_name(segment.first_txid, segment.last_txid, self._clock.wall_ms())
        current = [f"{directory}/{CURRENT}" for directory in self.edits_dirs]
        incoming = IncomingImage(
            self._disk,
            Announced(segment.last_txid, size, None),
            [f"{directory}/{partial}" for directory in current],
        )
        try:
            await incoming.begin()
            await incoming.receive(body)
            self._give_up(await incoming.finish())
            for directory in current:
                await self._disk.rename(f"{directory}/{partial}", f"{directory}/{name}")
        except BaseException:
            await incoming.drop()
            raise

    async def discard(self, segments: Sequence[Segment]) -> None:
        """Deletes segments that could not be merged: they are fetched again next time."""
        for segment in segments:
            name = files.finalized_name(segment.first_txid, segment.last_txid)
            for directory in self.edits_dirs:
                await self._disk.remove(f"{directory}/{CURRENT}/{name}")
