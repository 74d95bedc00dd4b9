"""Driver. The name directories of one NameNode: VERSION, seen_txid, images, and their locks.

Every image directory has the same content. A directory that fails is no longer used, and its reason
is kept; the NameNode stops when the last one has failed. Source:
docs/reference/protocol.md#storage-directories; Hadoop's NNStorage, FSImage and
NNStorageRetentionManager.

An image is written as `fsimage.ckpt_N`, its `.md5` is stored, and then it gets its name. Only then
are older images and their edits deleted. A start loads the newest image whose checksum is right,
then the edits behind it.
"""

from __future__ import annotations

import logging
from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Iterator, Sequence
from contextlib import asynccontextmanager, contextmanager, suppress
from dataclasses import dataclass
from errno import ENOSPC
from hashlib import md5

from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.errors import CorruptData, HdfsdError, LinkError, StorageError
from hdfsd.base.ids import NamespaceInfo, TxId
from hdfsd.base.ports.disk import Disk, DiskLock
from hdfsd.base.ports.forked_writer import SnapshotLost, SnapshotWriter, WrittenFile
from hdfsd.base.storage.long_lists import select
from hdfsd.base.storage.mount_points import Mounts, remedy
from hdfsd.base.storage.name_version import (
    VERSION,
    in_current_layout,
    read_version,
    remove_current,
    require_current_layout,
    write_version,
)
from hdfsd.base.storage.upgrade_states import ARRIVING, CURRENT, PREVIOUS, SEEN_TXID
from hdfsd.journal.editlog import files
from hdfsd.journal.history.lineage import UNKNOWN, Lineage
from hdfsd.namenode.history.image_lineage import for_new_image, store_lineage
from hdfsd.namenode.storage.damage import Damage
from hdfsd.namenode.storage.image_check import CheckImage
from hdfsd.namenode.storage.image_receiver import Announced, IncomingImage
from hdfsd.namenode.storage.needed_directories import Needs
from hdfsd.namenode.storage.stored_segments import (
    Stored,
    list_segments,
    longest,
    names_in,
    purge_segments,
)

log = logging.getLogger(__name__)

IMAGE = "fsimage"
UNFINISHED = "fsimage.ckpt"
MD5_BYTES_MAX = 4096
DIRECTORY_MODE = 0o700
SLOW_MS = 100
"""The duration of a running operation from which the event loop avoids its directory (R8)."""


@dataclass(frozen=True, slots=True)
class StoredImage:
    txid: TxId
    path: str


@dataclass(frozen=True, slots=True)
class Retention:
    """The values of dfs.namenode.num.checkpoints.retained and of the two limits on extra edits."""

    images: int
    extra_edits_txns: int
    extra_segments_max: int


def make_directory(disk: Disk, path: str, mode: int) -> None:
    """Creates a directory with this mode, whatever the umask. An existing one keeps its mode."""
    is_new = not disk.exists(path)
    disk.make_dirs(path, mode)
    if is_new and mode != DIRECTORY_MODE:
        disk.set_mode(path, mode)


def is_blank(disk: Disk, path: str) -> bool:
    """Returns whether a `current` or `previous` is missing, or has no files other than VERSION and
    seen_txid."""
    names = disk.list(path) if disk.is_dir(path) else ()
    return all(name.removesuffix(".tmp") in (VERSION, SEEN_TXID) for name in names)


@dataclass(frozen=True, slots=True)
class DroppedImage:
    txid: TxId
    cause: str


class NameStorage:
    """All name directories as one. Paths are those of the configuration, without `current`."""

    KIND = "name directory"
    IMAGES_KEY = "dfs.namenode.name.dir"
    EDITS_KEY = "dfs.namenode.edits.dir"
    REMEDY = "Once it works again, run `hdfs dfsadmin -restoreFailedStorage true`"
    """The advice for a directory that is no longer used."""

    def __init__(
        self,
        *,
        disk: Disk,
        image_dirs: Sequence[str],
        edits_dirs: Sequence[str],
        check: CheckImage | None = None,
        check_received: CheckImage | None = None,
        mode: int = DIRECTORY_MODE,
        sizes: Sizes = ORDINARY,
        needs: Needs | None = None,
        mounts: Mounts = Mounts(),  # noqa: B008 (it is immutable)
    ) -> None:
        """Keeps only the images that `check` accepts. If `check` is None, images are not
        checked. `mode` is that of the directories that are created."""
        self._disk = disk
        self._needs = needs or Needs()
        self._mounts = mounts
        self.mode = mode
        self._sizes = sizes
        self._check_received = check_received
        """The check of images from other NameNodes, if it differs from that of saved ones."""
        self._check = check
        self._namespace_id: int | None = None
        self.image_dirs = list(image_dirs)
        self.edits_dirs = list(edits_dirs)
        self._configured = tuple(image_dirs), tuple(edits_dirs)
        self.failed_dirs: dict[str, str] = {}
        self.may_lose_directories = False
        """Whether an image may be missing in some directories, as in a running NameNode."""
        self.is_only_journal = False
        """Whether a running NameNode has no shared journal, so that edits exist only here."""
        self.empty_dirs: set[str] = set()
        """The failed directories that only lack their content, and get it without a request."""
        self.lineage: Callable[[], Lineage] = lambda: UNKNOWN
        """The function that returns the namespace's lineage, which is stored with each image."""
        self.damage = Damage()
        self.watches = {directory: disk.watch(directory) for directory in self.all_dirs}
        self.hanging_dirs: list[str] = []
        """The directories that hang, and that the NameNode can't do without."""
        self._last_listed: dict[tuple[str, str], list[str]] = {}
        """The names of the images by kind and directory, for use while the directory is slow."""
        self._locks: dict[str, DiskLock] = {}
        self._image_names: dict[str, set[str]] = {}
        """The ordinary images in each `current` that is too long to be listed at every roll. Only
        this process adds images while it holds the lock."""
        self.being_written: dict[TxId, str] = {}
        """The images that are being received or saved, each with its sender. The sender of a saved
        image is empty."""
        self._received: set[TxId] = set()
        """The new images that came from another NameNode, which may be Hadoop's."""
        self.unchecked: list[TxId] = []
        """The images that `drop_unloadable` has not checked yet."""
        self.last_loaded: TxId | None = None
        """The newest image that is known to load. It stays while newer ones can't be checked."""
        self.last_dropped: DroppedImage | None = None
        """The last image that was accepted, and then deleted because it could not be loaded."""
        self.last_unsaved: DroppedImage | None = None
        """The last image that could not be saved."""
        self.journal_purged_txid = TxId(0)
        """The first transaction that this NameNode has told the shared journal to keep."""
        self._has_warned_unchecked = False
        """Whether a warning was logged since checks became impossible."""
        self._kept: IncomingImage | None = None
        """The first part of an interrupted upload. There is one at most:
        the next upload drops it."""

    # --- lifecycle ---

    @property
    def all_dirs(self) -> list[str]:
        return list(dict.fromkeys([*self.image_dirs, *self.edits_dirs]))

    def lock(self) -> None:
        """Locks every directory for this process; raises StorageError, which names the holder or
        the reason why a directory can't be written."""
        for directory in self.all_dirs:
            try:
                make_directory(self._disk, directory, self.mode)
                self._locks[directory] = self._disk.lock(directory)
            except StorageError:
                self.unlock()
                raise
            except OSError as error:
                self.unlock()
                key = self.IMAGES_KEY if directory in self.image_dirs else self.EDITS_KEY
                raise StorageError(
                    f"{key}: {directory} can't be written: {error.strerror}"
                ) from error

    def lock_existing(self) -> None:
        """Works like `lock` for directories that should hold a namespace already."""
        self.require_present()
        self.lock()

    def require_present(self) -> None:
        """Raises StorageError if one of several directories is absent. Such a directory must not be
        created, because the next start would take it for a new disk and fill it."""
        absent = [d for d in self.all_dirs if not self._disk.exists(d)]
        if not absent or len(self.all_dirs) == 1:
            return
        if not any(map(self.is_formatted, self.all_dirs)):
            self.read_info()  # Its error says that the NameNode is not formatted.
        raise self.unusable(absent[0], "it does not exist")

    def _missing_mount(self, directory: str) -> str:
        return self._mounts.missing(directory, self.all_dirs)

    def record_mounts(self, *returning: str) -> None:
        """Notes in each directory that is in use which of the others have a disk of their own, so
        that a later start does not take a bare mount point for a new disk (P1)."""
        self._mounts.record([*self.all_dirs, *returning])

    def unusable(self, directory: str, cause: str) -> StorageError:
        """Returns the error for a directory that must not be left out."""
        cure = (
            "mount or repair its disk. If it is new or lost for good, create it as an empty"
            " directory"
        )
        if point := self._missing_mount(directory):
            cause, cure = f"its disk is not mounted on {point}", remedy(directory, point)
        return StorageError(
            f"{directory} can't be used: {cause}. It may have newer edits than the other name"
            f" directories, so {cure}, or take it out of {self.IMAGES_KEY} and {self.EDITS_KEY}"
        )

    def unlock(self) -> None:
        self.forget_images()
        if self._kept is not None:
            self._kept.close()
            self._kept = None
        while self._locks:
            self._locks.popitem()[1].release()

    async def unlock_in_threads(self) -> None:
        """Unlocks like `unlock`, but after the queued work and off the event loop."""
        locks, self._locks = self._locks, {}
        self.unlock()
        for directory, lock in locks.items():
            with suppress(OSError):  # The lock ends with the process.
                await self._disk.in_thread(directory, lock.release)

    def has_data(self) -> list[str]:
        """Returns the directories whose `current` exists and is not empty: a format would destroy
        it."""
        return [
            d
            for d in ([] if self.is_unfinished() else self.all_dirs)
            if self._disk.is_dir(_current(d)) and self._disk.list(_current(d))
        ]

    def is_unfinished(self) -> bool:
        """Returns whether `replacing` was interrupted, and no directory has an image or edits."""
        places = (f"{d}/{name}" for d in self.all_dirs for name in (CURRENT, PREVIOUS))
        return any(self._disk.exists(f"{d}/{ARRIVING}") for d in self.all_dirs) and all(
            is_blank(self._disk, place) for place in places
        )

    def is_formatted(self, directory: str) -> bool:
        return self._disk.exists(f"{_current(directory)}/{VERSION}")

    async def format(self, info: NamespaceInfo, comment: str) -> None:
        """Formats every directory for this namespace. VERSION is written last: a directory without
        it counts as unformatted, so that a crash leaves nothing half-formatted."""
        self._namespace_id = info.storage.namespace_id
        for directory in self.all_dirs:
            current = _current(directory)
            await remove_current(self._disk, current)
            make_directory(self._disk, current, self.mode)
            await self._disk.write_atomic(f"{current}/{SEEN_TXID}", b"0\n")
            await write_version(self._disk, current, info, comment)

    @asynccontextmanager
    async def replacing(self) -> AsyncIterator[NameStorage]:
        """Provides new directories to fill. When the block ends, their content replaces that of the
        current directories; if it fails, their content is deleted."""
        arriving = NameStorage(
            disk=self._disk,
            image_dirs=[f"{d}/{ARRIVING}" for d in self.image_dirs],
            edits_dirs=[f"{d}/{ARRIVING}" for d in self.edits_dirs],
            check=self._check,
            mode=self.mode,
        )
        try:
            yield arriving
        except BaseException:
            for new in arriving.all_dirs:
                await remove_current(self._disk, _current(new))
            raise
        for directory in self.all_dirs:
            await remove_current(self._disk, _current(directory))
        # A NameNode can start as soon as there is an image, so the edits must be there first.
        for directory in sorted(self.all_dirs, key=self.image_dirs.__contains__):
            await self._disk.rename(_current(f"{directory}/{ARRIVING}"), _current(directory))
        for new in arriving.all_dirs:
            await self._disk.remove_tree(new)

    def read_info(self, *, any_layout: bool = False) -> NamespaceInfo:
        """Returns the namespace that the directories hold.

        Raises StorageError when a directory is missing, unformatted or of another namespace than
        the rest, or needs an upgrade (unless `any_layout`), and CorruptData when its VERSION can't
        be read.
        """
        whole = list(filter(self.is_formatted, self.all_dirs))
        if whole and (bare := [d for d in self.all_dirs if d not in whole]):
            raise StorageError(
                f"{bare[0]} has no {CURRENT}/{VERSION}, but {whole[0]} holds a namespace. Mount its"
                " disk, or empty it and start the NameNode once, which fills it"
            )
        found = [(d, read_version(self._disk, _current(d))) for d in self.all_dirs]
        # Layouts differ if the end of a rolling upgrade did not reach every directory.
        first_dir, first = min(found, key=lambda one: one[1].storage.layout_version)
        for directory, info in found:
            if in_current_layout(info) != in_current_layout(first):
                raise StorageError(
                    f"{directory} holds namespace {info.storage.colon_form()}, but {first_dir} "
                    f"holds {first.storage.colon_form()}: take the foreign one out of "
                    f"{self.IMAGES_KEY}"
                )
        if not any_layout:
            require_current_layout(first)
        self._namespace_id = first.storage.namespace_id
        return first

    async def write_info(self, info: NamespaceInfo, comment: str) -> None:
        """Replaces VERSION in every directory."""
        await self._in_each(
            self.all_dirs, lambda d: write_version(self._disk, _current(d), info, comment)
        )

    # --- seen_txid ---

    async def write_seen_txid(self, txid: TxId) -> None:
        """Saves the first txid of the newest segment: the next start must reach at least that
        far."""
        await self._in_each(
            self.all_dirs,
            lambda d: self._disk.write_atomic(f"{_current(d)}/{SEEN_TXID}", b"%d\n" % txid),
        )

    def read_seen_txid(self) -> TxId:
        """Returns the highest seen_txid of all directories."""
        newest = 0
        for directory in self.all_dirs:
            path = f"{_current(directory)}/{SEEN_TXID}"
            if self._disk.exists(path):
                raw = self._disk.read(path, limit=64)
                try:
                    newest = max(newest, int(raw))
                except ValueError:
                    raise CorruptData(path, 0, f"{raw!r} is not a transaction id") from None
        return TxId(newest)

    # --- images ---

    def images(self, kind: str = IMAGE) -> list[StoredImage]:
        """Returns all complete images, the newest first. Of several copies, it returns the one in
        the first directory. `kind` is the prefix of the names, for images other than the ordinary
        ones. Copies that are known to be damaged are left out.

        A directory that can't be read is no longer used; raises StorageError if none is left.
        """
        found: dict[int, StoredImage] = {}
        for directory in list(self.image_dirs):
            try:
                names = self._last_listed.get((kind, directory))
                if names is None or self.watches[directory].waiting_ms() < SLOW_MS:
                    names = self._names_of(kind, _current(directory))
                    self._last_listed[kind, directory] = names
            except OSError as error:
                self.set_aside(directory, str(error))
                self.require_one()
                continue
            for name in names:
                image = files.parse_image(name)
                if image is not None and image.kind == kind:
                    path = f"{_current(directory)}/{name}"
                    if path not in self.damage.remaining:
                        found.setdefault(image.txid, StoredImage(image.txid, path))
        return [found[txid] for txid in sorted(found, reverse=True)]

    def _names_of(self, kind: str, current: str) -> list[str]:
        known = self._image_names.get(current) if kind == IMAGE else None
        if known and all(self._disk.exists(f"{current}/{name}") for name in known):
            return sorted(known)
        names = self._disk.list(current)
        found = [image.name for image in _images_in(names) if image.kind == kind]
        if kind == IMAGE and self._locks and (known or len(names) >= self._sizes.listed_names_step):
            self._image_names[current] = set(found)
        return found

    def forget_images(self) -> None:
        """Makes `images` list the directories again, after another class has added an image."""
        self._image_names.clear()
        self._last_listed.clear()

    def newest_image_txid(self) -> TxId | None:
        images = self.images()
        return images[0].txid if images else None

    def image_at(self, txid: TxId, kind: str = IMAGE) -> StoredImage | None:
        return next((image for image in self.images(kind) if image.txid == txid), None)

    def stored_md5(self, path: str) -> str:
        """Returns the digest in the image's .md5 file. Raises CorruptData if it is missing or
        unreadable."""
        side = files.md5_name(path)
        if not self._disk.exists(side):
            raise CorruptData(side, None, "the digest of the image is missing")
        return parse_digest(self._disk.read(side, limit=MD5_BYTES_MAX), path)

    def read_image(self, image: StoredImage) -> bytes:
        """Reads the whole image. Raises CorruptData if its digest is wrong."""
        expected = self.stored_md5(image.path)
        data = self._disk.read(image.path, limit=self._disk.size(image.path))
        actual = md5(data, usedforsecurity=False).hexdigest()
        if actual != expected:
            raise CorruptData(
                image.path,
                None,
                f"the image's MD5 is {actual}, its .md5 file says {expected}: restore it from "
                "another name directory or NameNode",
            )
        return data

    async def save_image(
        self,
        txid: TxId,
        chunks: Callable[[], Iterator[bytes]],
        writer: SnapshotWriter,
        *,
        before_publishing: Callable[[], Awaitable[None]],
        check_later: bool = False,
    ) -> StoredImage:
        """Writes fsimage.ckpt_N from a frozen copy of memory, then renames it to fsimage_N. With
        `check_later` this is quick, but no image may be purged before `drop_unloadable`."""
        self._refuse_second_writer(txid)
        if self._kept is not None and self._kept.announced.txid == txid:
            self._kept.close()  # The new image needs its name.
            self._kept = None
        partial = [f"{_current(d)}/{files.checkpoint_name(txid)}" for d in self.image_dirs]
        self.being_written[txid] = ""
        try:
            written = await writer.write(partial, chunks)
            self._give_up(written)
            await before_publishing()
            await self._publish_checked(txid, written, check_later=check_later)
        except (HdfsdError, OSError) as error:
            self.last_unsaved = DroppedImage(txid, str(error))
            raise
        finally:
            del self.being_written[txid]
        return self._require_image(txid)

    async def receive_image(
        self,
        txid: TxId,
        body: AsyncIterator[bytes],
        *,
        size: int,
        md5_hex: str | None,
        offset: int = 0,
        peer: str = "another NameNode",
        check_later: bool = False,
        is_checked: bool = False,
        admit: Callable[[str], Awaitable[None]] | None = None,
    ) -> StoredImage:
        """Stores an image that is sent over HTTP; raises CorruptData if it is not the announced
        one.

        If the connection breaks, the part that was received is kept for the next call: the sender
        can then start at `offset`, which `kept_bytes` returns. `check_later` is as in `save_image`.
        With `is_checked`, the sender has loaded the bytes that have this digest, so the digest is
        the only check. `admit` gets the path of the complete file, and may refuse it by an error.
        """
        self._refuse_second_writer(txid)
        self.being_written[txid] = peer
        try:
            incoming = await self._incoming(Announced(txid, size, md5_hex), offset)
            written = await self._receive(incoming, body, admit)
            if is_checked and md5_hex is not None:
                await self._publish(txid, written)
                self.last_loaded = max(txid, self.last_loaded or txid)
            else:
                await self._publish_checked(txid, written, check_later=check_later, is_own=False)
        finally:
            del self.being_written[txid]
        return self._require_image(txid)

    async def _receive(
        self,
        incoming: IncomingImage,
        body: AsyncIterator[bytes],
        admit: Callable[[str], Awaitable[None]] | None,
    ) -> WrittenFile:
        is_wanted = False
        try:
            await incoming.receive(body)
            written = await incoming.finish()
            self._give_up(written)
            if admit is not None:
                await admit(incoming.path)
            is_wanted = True
        except LinkError:
            if incoming.announced.md5_hex is not None:
                # A write that is still queued could reach a new image that reuses the file.
                await incoming.sync()
                self._kept, is_wanted = incoming, True
            raise
        finally:
            if not is_wanted:
                await incoming.drop()
        return written

    async def _incoming(self, announced: Announced, offset: int) -> IncomingImage:
        """Returns the interrupted image if the sender resumes it; otherwise a new one, and the old
        part is deleted."""
        kept, self._kept = self._kept, None
        if offset and kept is not None and (kept.announced, kept.done) == (announced, offset):
            return kept
        if kept is not None:
            await kept.drop()
        if offset:
            raise StorageError(f"no {offset} bytes are kept of the image of {announced.txid}")
        partial = [
            f"{_current(d)}/{files.checkpoint_name(announced.txid)}" for d in self.image_dirs
        ]
        incoming = IncomingImage(self._disk, announced, partial)
        try:
            await incoming.begin()
        except BaseException:
            await incoming.drop()
            raise
        return incoming

    def _give_up(self, written: WrittenFile) -> None:
        """Stops using the directories that lack a new image. Raises StorageError instead for a
        command, which must change all directories or none."""
        for path, reason in written.failed:
            if not self.may_lose_directories:
                raise StorageError(f"cannot write {path}: {reason}")
            self.set_aside(path.rsplit("/", 2)[0], reason)

    def _refuse_second_writer(self, txid: TxId) -> None:
        if txid in self.being_written:
            raise StorageError(f"the image of {txid} is being written already: try again later")

    def kept_bytes(self, announced: Announced) -> int:
        """Returns how many bytes are kept of an interrupted upload of the same image."""
        kept = self._kept
        return kept.done if kept is not None and kept.announced == announced else 0

    async def _publish_checked(
        self, txid: TxId, written: WrittenFile, *, check_later: bool, is_own: bool = True
    ) -> None:
        self._received &= set(self.unchecked) | self.being_written.keys() - {txid}
        if not is_own:
            self._received.add(txid)
        if not check_later:
            await self._refuse_unloadable(txid)
        await self._publish(txid, written)
        if check_later and self._check is not None:
            self.unchecked.append(txid)

    async def _publish(self, txid: TxId, written: WrittenFile) -> None:
        """Writes the digest and the lineage before the image gets its final name."""
        name = files.image_name(txid)
        line = files.md5_line(written.md5_hex, name).encode()

        async def publish(directory: str) -> None:
            current = _current(directory)
            partial = f"{current}/{files.checkpoint_name(txid)}"
            try:
                await self._disk.write_atomic(f"{current}/{files.md5_name(name)}", line)
                lineage = for_new_image(self._disk, current, self.lineage(), txid)
                await store_lineage(self._disk, current, lineage)
                await self._disk.rename(partial, f"{current}/{name}")
                self.damage.resolve(f"{current}/{name}")
            except OSError as error:
                with suppress(OSError):
                    await self._disk.remove(partial)
                    await self._disk.remove(f"{current}/{files.md5_name(name)}")
                if error.errno == ENOSPC and len(self.image_dirs) == 1:
                    # The last directory stays in use: without the image there is space for edits.
                    raise StorageError(f"{current}: no space left for the image {name}") from error
                raise
            finally:
                self._image_names.get(current, set()).add(name)
                self._last_listed.clear()

        await self._in_each(self.image_dirs, publish)

    async def _refuse_unloadable(self, txid: TxId) -> None:
        if self._check is None or not self.image_dirs:
            return
        partial = [f"{_current(d)}/{files.checkpoint_name(txid)}" for d in self.image_dirs]
        try:
            await self._check_loadable(partial[0], txid)
        except BaseException as error:
            for path in partial:
                await self._disk.remove(path)
            if not isinstance(error, HdfsdError):
                raise
            raise StorageError(
                f"the new image of {txid} can't be loaded, so it is dropped and the older ones"
                f" are kept: {error}"
            ) from error

    async def _check_loadable(self, path: str, txid: TxId) -> None:
        """Raises HdfsdError for an image that can't be loaded. An image that can't be checked,
        mostly because the machine has too little memory for a second namespace, passes."""
        if self._check is None:
            return
        try:
            lenient = self._check_received if txid in self._received else None
            await (lenient or self._check)(path, txid, self._namespace_id)
        except SnapshotLost as error:
            if not self._has_warned_unchecked:
                log.warning(
                    "image %d is kept unchecked, as are later ones until checks work again: %s."
                    " The last image that is known to load (%s) is kept as well. A check needs as"
                    " much memory as the namespace itself.",
                    txid,
                    error,
                    self.last_loaded,
                )
            self._has_warned_unchecked = True
            return
        self._has_warned_unchecked = False
        self.last_loaded = max(txid, self.last_loaded or txid)

    async def drop_unloadable(self) -> None:
        """Checks the images that were saved with `check_later`, and deletes those that can't be
        loaded."""
        while self.unchecked:
            txid = self.unchecked[0]
            image = self.image_at(txid)
            try:
                if image is not None:
                    await self._check_loadable(image.path, txid)
            except HdfsdError as error:
                log.error("image %d can't be loaded, so older ones are kept: %s", txid, error)
                self.last_dropped = DroppedImage(txid, str(error))
                await self._drop_image(files.image_name(txid))
            self.unchecked.remove(txid)

    async def _drop_image(self, name: str) -> None:
        await self._in_each(self.image_dirs, lambda d: self._remove_image(_current(d), name))

    async def _remove_image(self, current: str, name: str) -> None:
        self._image_names.get(current, set()).discard(name)
        self._last_listed.clear()
        await self._disk.remove(f"{current}/{name}")
        self._last_listed.clear()
        await self._disk.remove(f"{current}/{files.md5_name(name)}")

    def _require_image(self, txid: TxId) -> StoredImage:
        image = self.image_at(txid)
        if image is None:
            raise StorageError(f"no name directory is left to keep the image of {txid}")
        return image

    # --- retention ---

    async def purge(self, retention: Retention) -> TxId:
        """Deletes images beyond those to retain, and the local edits that none of them needs. While
        new images can't be checked, the last one known to load stays too, but not the edits since
        then: they would grow without bound.

        Returns the first txid that the journals must keep as well (NNStorageRetentionManager).
        """
        images = self.images()
        kept = images[: max(1, retention.images)]
        if not kept:
            return TxId(0)
        if self._kept is not None and self._kept.announced.txid <= images[0].txid:
            await self._kept.drop()
            self._kept = None
        for directory in self.image_dirs:
            with self.sparing(directory):
                await self._purge_images(_current(directory), kept[-1].txid, images[0].txid)
        needed = kept[-1].txid + 1
        first_txid = TxId(max(0, needed - retention.extra_edits_txns))
        for directory in self.edits_dirs:
            with self.sparing(directory):
                first_txid = await purge_segments(
                    self._disk,
                    _current(directory),
                    needed,
                    first_txid,
                    retention.extra_segments_max,
                    self._sizes,
                )
        return first_txid

    async def _purge_images(self, current: str, oldest_kept: TxId, newest: TxId) -> None:
        """Deletes old images, and the unfinished images of processes that have died."""
        images = await select(await names_in(self._disk, current), _images_in, self._sizes)
        for image in sorted(images, key=lambda image: (image.kind, image.txid)):
            if image.kind == IMAGE and image.txid < oldest_kept:
                if self._check is None or image.txid != self.last_loaded:
                    await self._remove_image(current, image.name)
            elif image.kind == UNFINISHED and image.txid < newest:
                if image.txid not in self.being_written:
                    await self._disk.remove(f"{current}/{image.name}")

    def segments(self, since_txid: int = 0) -> list[Stored]:
        """Returns the edit segments that reach `since_txid` in order, each with the path of its
        longest copy. A directory that failed for a while lacks some. Raises OSError."""
        names = {d: self._disk.list(_current(d)) for d in self.edits_dirs}
        return longest({d: files.segments_in(some, since_txid) for d, some in names.items()})

    async def segments_in_steps(self, since_txid: int) -> list[Stored]:
        """Works like `segments`, but may leave out a segment that is finalized meanwhile."""
        return await list_segments(self._disk, self.edits_dirs, since_txid, self._sizes)

    # --- failing directories ---

    async def _in_each(
        self, directories: Sequence[str], act: Callable[[str], Awaitable[None]]
    ) -> None:
        """Calls `act` for each directory. A directory that fails is no longer used. Raises
        StorageError if none is left."""
        for directory in list(directories):
            try:
                await act(directory)
            except OSError as error:
                self.set_aside(directory, str(error))
        self.require_one()

    def can_spare(self, directories: Collection[str]) -> bool:
        """Returns whether a running NameNode could continue without these directories."""
        return self.may_lose_directories and self._needs.are_met_without(
            directories, image_dirs=self.image_dirs, edits_dirs=self.edits_dirs
        )

    @contextmanager
    def sparing(self, directory: str) -> Iterator[None]:
        """Sets the directory aside if the `with` block raises an OSError. If the NameNode can't do
        without that directory, the error is raised instead."""
        try:
            yield
        except OSError as error:
            if not self.can_spare([directory]):
                raise
            self.set_aside(directory, str(error))

    def require_one(self) -> None:
        """Raises StorageError when every name directory has failed."""
        if (reason := self.failure()) is not None:
            raise StorageError(reason)

    def failure(self) -> str | None:
        """Returns why no name directory is left, or None while at least one works."""
        if self.image_dirs:
            return None
        reasons = "; ".join(f"{directory}: {why}" for directory, why in self.failed_dirs.items())
        return f"every {self.KIND} has failed: {reasons}"

    def set_aside(self, directory: str, reason: str) -> None:
        """Stops using the directory (Hadoop's NNStorage.reportErrorsOnDirectory)."""
        if directory in self.failed_dirs:
            return
        log.error("%s %s is no longer used: %s. %s", self.KIND, directory, reason, self.REMEDY)
        self._exclude(directory, reason)

    def set_aside_empty(self, directory: str) -> None:
        """Leaves an empty directory out until it has been filled, which needs no operator."""
        log.warning("%s %s is empty, and is filled from the others", self.KIND, directory)
        self.empty_dirs.add(directory)
        self._exclude(directory, "it is empty, and is filled from the others")

    def _exclude(self, directory: str, reason: str) -> None:
        self.failed_dirs[directory] = reason
        self.forget_images()
        self.image_dirs = [d for d in self.image_dirs if d != directory]
        self.edits_dirs = [d for d in self.edits_dirs if d != directory]

    # --- returning directories (namenode.storage.failed_directories) ---

    @property
    def is_writing_image(self) -> bool:
        """Whether an image is being written or half received: its directories can't change."""
        return bool(self.being_written) or self._kept is not None

    def roles(self, directory: str) -> tuple[bool, bool]:
        """Returns whether the directory is configured for images, and for edits."""
        image_dirs, edits_dirs = self._configured
        return directory in image_dirs, directory in edits_dirs

    def lock_again(self, directory: str) -> None:
        """Locks a directory again, because another file system may be mounted there by now. Raises
        StorageError or OSError."""
        lock = self._locks.pop(directory, None)
        if lock is not None:
            with suppress(OSError):
                lock.release()
        if point := self._missing_mount(directory):
            raise OSError(f"its disk is not mounted on {point}")
        make_directory(self._disk, directory, self.mode)
        self._locks[directory] = self._disk.lock(directory)

    def use_again(self, directory: str) -> None:
        """Ends the exclusion of a directory, whose content must be complete. The directory is put
        last, because readers prefer the first directory."""
        del self.failed_dirs[directory]
        self.empty_dirs.discard(directory)
        for_images, for_edits = self.roles(directory)
        self.image_dirs += [directory] if for_images else []
        self.edits_dirs += [directory] if for_edits else []


def parse_digest(raw: bytes, image: str) -> str:
    """Parses the .md5 file of the image at this path. Raises CorruptData."""
    text = raw.decode("ascii", "replace")
    line = files.parse_md5_line(text)
    if line is None or line[1] != image.rsplit("/", 1)[1]:
        raise CorruptData(files.md5_name(image), 0, f"not `<md5> *<image name>`: {text[:80]!r}")
    return line[0]


def _current(directory: str) -> str:
    return f"{directory}/{CURRENT}"


def _images_in(names: Sequence[str]) -> list[files.ImageFile]:
    return [one for name in names if name.startswith(IMAGE) and (one := files.parse_image(name))]
