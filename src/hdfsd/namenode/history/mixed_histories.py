"""Driver. Refuses name directories that have different histories. Enforces P1 and P24.

A start takes the newest image and the longest segments of all directories. A directory that was put
back from before a rollback or a restore would therefore mix discarded edits into the namespace.
Of two directories that went on separately, one would lose its edits.

The file `hdfsd-starts` has a line with a CRC-32 in hex, and then the NameNode's last 1,000 starts,
each with its first txid and a random id. A missing or damaged list is ignored.
"""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from functools import partial
from itertools import permutations

from hdfsd.base.errors import CorruptData, NotBuilt, StorageError
from hdfsd.base.ports.disk import Disk
from hdfsd.base.storage.upgrade_states import CURRENT, has_content
from hdfsd.journal.editlog import codec, files, segment
from hdfsd.journal.editlog.frames import FrameScanner, offset_of
from hdfsd.journal.editlog.ops import EditOp
from hdfsd.namenode.history import divergence
from hdfsd.namenode.history.divergence import Content, Divergence, Segment, Start
from hdfsd.namenode.history.histories import History, mark_in
from hdfsd.namenode.history.image_history import history_in
from hdfsd.namenode.storage.name_directories import IMAGE, NameStorage

STARTS = f"{CURRENT}/hdfsd-starts"
STARTS_BYTES_MAX = 1 << 16
HEAD_BYTES = 1024
"""The first bytes of a segment, which include the name of its history."""


def require_one_history(disk: Disk, storage: NameStorage, *, has_journal: bool) -> None:
    """Raises StorageError if two directories contradict each other. This reads the newest image of
    each directory, so call it only if they differ. Files that can't be read prove nothing.

    With a shared journal, only the images are compared. The local segments may rightly keep edits
    that the journal has discarded, and the replay checks their marks.
    """
    found = [_Directory(disk, path, with_edits=not has_journal) for path in storage.all_dirs]
    for one, other in permutations(found, 2):
        if other.contradicts(one.history):
            raise StorageError(
                f"{one.path} has {one.history.describe()}, but {other.path} continues another one."
                " One of them has missed a way back in time, such as a rollback or a restore. Move"
                " `current` out of the directory that was put back or was away; the next start"
                " fills it from the others"
            )


async def require_same_edits(disk: Disk, storage: NameStorage, returning: str = "") -> None:
    """Raises StorageError if two directories went on separately, and OSError if one can't be
    listed. Call this before any change, unless a shared journal has the edits. `returning` is a
    failed directory that a running NameNode is about to overwrite."""
    paths = [returning, *storage.all_dirs] if returning else storage.all_dirs
    if len(paths) == 1 or (returning and not has_content(returning, disk.list)):
        return
    # All reads use the first directory's I/O thread. In a running NameNode, that is the returning
    # directory, whose thread does not write the edit log.
    found = [await disk.in_thread(paths[0], partial(_content, disk, storage, d)) for d in paths]
    if first := next(divergence.divergences(found), None):
        raise StorageError(first.describe())
    for one, other, result in divergence.copies_to_compare(found):
        reads = _reader(disk, one.path), _reader(disk, other.path)
        compare = partial(divergence.have_other_edits, *reads, min(one.last_txid, other.last_txid))
        with suppress(OSError, CorruptData, NotBuilt):  # The replay and the scan report damage.
            if await disk.in_thread(paths[0], compare):
                raise StorageError(result.describe())
    if returning and found[0].last_txid > (reached := max(one.last_txid for one in found[1:])):
        raise StorageError(Divergence(returning, paths[1], reached).describe())


async def record_start(disk: Disk, storage: NameStorage, start: Start) -> None:
    """Adds a start to the list of each directory, before its first edit. Entries with the same or a
    higher txid have written nothing or were rolled back, so they are dropped."""
    earlier = [one for one in _all_starts(disk, storage) if one.txid < start.txid]
    data = divergence.encode_starts([*earlier, start])
    for directory in storage.all_dirs:
        try:
            await disk.write_atomic(f"{directory}/{STARTS}", data)
        except OSError as error:
            storage.set_aside(directory, str(error))
    storage.require_one()


async def copy_starts(disk: Disk, storage: NameStorage, directory: str) -> None:
    """Gives a returning directory the list of the others. Raises OSError."""
    data = divergence.encode_starts(_all_starts(disk, storage))
    await disk.write_atomic(f"{directory}/{STARTS}", data)


def _all_starts(disk: Disk, storage: NameStorage) -> set[Start]:
    return {start for directory in storage.all_dirs for start in _starts_in(disk, directory)}


def _starts_in(disk: Disk, directory: str) -> list[Start]:
    try:
        return divergence.decode_starts(disk.read(f"{directory}/{STARTS}", limit=STARTS_BYTES_MAX))
    except OSError:
        return []


def _content(disk: Disk, storage: NameStorage, directory: str) -> Content:
    """Describes a directory. Files that can't be read are left out, because they prove nothing."""
    segments: list[Segment] = []
    images: list[tuple[int, str]] = []
    for_images, for_edits = storage.roles(directory)
    for name in disk.list(f"{directory}/{CURRENT}"):
        path = f"{directory}/{CURRENT}/{name}"
        with suppress(OSError, CorruptData, NotBuilt):
            if for_edits and (one := files.parse_segment(name)):
                last = one.last_txid or segment.scan_in_pieces(_reader(disk, path), path).last_txid
                segments += [Segment(one.first_txid, last, path)] if last else []
            elif for_images and (image := files.parse_image(name)) and image.kind == IMAGE:
                images.append((image.txid, storage.stored_md5(path)))
    return Content(directory, sorted(segments), sorted(images), _starts_in(disk, directory))


def _reader(disk: Disk, path: str) -> divergence.Read:
    return lambda offset, limit: disk.read(path, offset=offset, limit=limit)


def history_after(disk: Disk, history: History, segment_paths: Iterable[str]) -> History:
    """Returns the history that the last mark in these segments names, or else `history`."""
    for path in segment_paths:
        if (op := _edit_in(disk, path, 1, HEAD_BYTES)) and (mark := mark_in(op)):
            history = mark.after
    return history


class _Directory:
    def __init__(self, disk: Disk, path: str, *, with_edits: bool) -> None:
        self.path, self._disk = path, disk
        alone = NameStorage(disk=disk, image_dirs=[path], edits_dirs=[path] if with_edits else [])
        self._image_txid, self._of_image = 0, History()
        self._segments: dict[int, str] = {}
        """The path of each segment, by its first transaction."""
        with suppress(OSError):
            self._segments = {one.first_txid: at for one, at in alone.segments()}
        with suppress(OSError, StorageError, CorruptData, NotBuilt):
            for image in alone.images()[:1]:
                self._of_image = history_in(alone.read_image(image), image.path)
                self._image_txid = image.txid
        later = [at for first, at in self._segments.items() if first > self._image_txid]
        self.history = history_after(disk, self._of_image, later)

    def contradicts(self, history: History) -> bool:
        """Returns whether this directory has transactions after the last fork of `history`, but
        does not contain that fork."""
        if (fork := history.last_fork) is None:
            return False
        if self._image_txid > fork.txid and not self._of_image.may_follow(history):
            return True
        first = max((first for first in self._segments if first <= fork.txid), default=None)
        if first is None or fork != history.branch:
            return False
        path = self._segments[first]
        op = _edit_in(self._disk, path, fork.txid - first, self._disk.size(path))
        mark = None if op is None else mark_in(op)
        return op is not None and (mark is None or mark.after.branch != fork)


def _edit_in(disk: Disk, path: str, index: int, bytes_max: int) -> EditOp | None:
    """Returns the edit at this position of a segment, or None if it can't be read."""
    with suppress(OSError, CorruptData, NotBuilt):
        scanner = FrameScanner(path)
        run = scanner.feed(disk.read(path, limit=bytes_max))
        if run is not None and index < run.count and scanner.layout_version is not None:
            start = offset_of(run.data, 0, index)
            for op, _ in codec.iter_ops(run.data[start:], scanner.layout_version, 0, path):
                return op
    return None
