"""Adapter. The two files of a replica, data and checksums, read and written at offsets.

Transfer threads call this module, with one writer at a time.
"""

from __future__ import annotations

import contextlib
import functools
import os
import stat
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import Concatenate

from hdfsd.base import native
from hdfsd.base.errors import CorruptData
from hdfsd.base.ids import BlockId
from hdfsd.base.twins import restated_in
from hdfsd.datanode.disk.writeback import start_writeback
from hdfsd.datanode.replicas import layout
from hdfsd.datanode.replicas.reconcile import BlockFiles
from hdfsd.datanode.replicas.torn_writes import (
    SECTOR_BYTES,
    VerifiedPrefix,
    is_unwritten,
    judge_chunk,
)
from hdfsd.datanode.replicas.volume_health import is_read_failure
from hdfsd.protocol.wire.checksum import META_HEADER_BYTES, BytesLike, ChunkChecksum

_VECTORS_MAX = 512
"""The number of buffers per write call, which is below the system's IOV_MAX."""
_COPY_BYTES = 1 << 20
_READAHEAD_PIECE_BYTES = 128 << 10
"""Linux cuts each request to read ahead down to a limit of the device, by default at least this."""
WRITEBACK_BYTES = 4 << 20
"""When writeback is started early, it is started once per this many bytes."""
_USUAL_CHECKSUM = ChunkChecksum()
_USUAL_HEADER = _USUAL_CHECKSUM.meta_header()
ErrorHandler = Callable[[OSError], None]


def ignore_error(error: OSError) -> None:
    """Does nothing. This is the default `on_error`, for files whose errors should not trigger a
    disk check."""


def blocks_in(directory: str, prefix: str = "blk_") -> dict[BlockId, BlockFiles]:
    """Returns the block and meta files in a directory; of several meta files, only the newest. The
    result is empty if the directory does not exist. Only names with the prefix are examined. Raises
    OSError."""
    found: dict[BlockId, BlockFiles] = {}
    try:
        with os.scandir(directory) as entries:
            for entry in entries:
                if not entry.name.startswith(prefix):
                    continue
                with contextlib.suppress(FileNotFoundError):  # The file may be deleted meanwhile.
                    _add_entry(found, entry)
    except FileNotFoundError:
        pass
    return found


@restated_in("datanode::replica_lists::columns_of")
def _add_entry(found: dict[BlockId, BlockFiles], entry: os.DirEntry[str]) -> None:
    block_id = layout.parse_block_name(entry.name)
    if block_id is not None:
        files = found.get(block_id, BlockFiles())
        size, error = _size_of(entry)
        found[block_id] = BlockFiles(size, files.gen_stamp, files.meta_bytes, error or files.error)
        return
    meta = layout.parse_meta_name(entry.name)
    if meta is None:
        return
    block_id, stamp = meta
    files = found.get(block_id, BlockFiles())
    if files.gen_stamp is None or files.gen_stamp < stamp:
        size, error = _size_of(entry)
        found[block_id] = BlockFiles(files.data_bytes, stamp, size, error or files.error)


def _size_of(entry: os.DirEntry[str]) -> tuple[int, str]:
    """Returns the size of a file, or 0 and the error if the disk can't read its inode."""
    try:
        return entry.stat().st_size, ""
    except OSError as error:
        if not is_read_failure(error):
            raise
        return 0, str(error)


def _reports_errors[**P, T](
    method: Callable[Concatenate[ReplicaFiles, P], T],
) -> Callable[Concatenate[ReplicaFiles, P], T]:
    """Passes an OSError of the method to `on_error` before raising it again, and its duration to
    `on_timed`."""

    @functools.wraps(method)
    def reporting(self: ReplicaFiles, /, *args: P.args, **kwargs: P.kwargs) -> T:
        began_s = time.monotonic()
        try:
            return method(self, *args, **kwargs)
        except OSError as error:
            self.on_error(error)
            raise
        finally:
            if self.on_timed is not None:
                self.on_timed(method.__name__, time.monotonic() - began_s)

    return reporting


@dataclass(slots=True)
class ReplicaFiles:
    """Open descriptors of a block file and its meta file."""

    data: int
    meta: int
    checksum: ChunkChecksum
    path: str
    was_synced: bool = False
    is_durable: bool = False
    """Whether nothing has changed since the last sync."""
    kept_bytes: int = 0
    """The number of bytes that were synced or existed at opening. A power failure must not damage
    them."""
    expects_sync: bool = False
    """Whether to start writeback while more data is arriving, so that the sync has little left to
    do."""
    on_error: ErrorHandler = ignore_error
    """A function that gets every OSError of a read, write or sync, so that the disk is checked."""
    on_timed: Callable[[str, float], None] | None = None
    """A function that gets the name and the duration in seconds of each read, write or sync."""
    syncs_behind: bool = False
    """Whether to start writeback while data is arriving, even if no sync is expected."""
    drops_behind: bool = False
    """Whether written data leaves the page cache once it has reached the disk."""
    is_native: bool = False
    """Whether the native extension has opened the files, and so must also close them."""

    @classmethod
    def create(cls, path: str, meta_path: str, checksum: ChunkChecksum) -> ReplicaFiles:
        """Creates both files, empty but for the header of the meta file. Raises OSError."""
        flags = os.O_RDWR | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC
        data = os.open(path, flags, 0o644)
        try:
            meta = os.open(meta_path, flags, 0o644)
        except OSError:
            os.close(data)
            raise
        files = cls(data, meta, checksum, path)
        try:
            os.pwrite(meta, checksum.meta_header(), 0)
        except OSError:
            files.close()
            raise
        return files

    @classmethod
    def open(cls, path: str, meta_path: str, *, writable: bool = False) -> ReplicaFiles:
        """Opens existing files. Raises OSError, and CorruptData for a bad meta header."""
        flags = (os.O_RDWR if writable else os.O_RDONLY) | os.O_CLOEXEC
        data = os.open(path, flags)
        try:
            meta = os.open(meta_path, flags)
        except OSError:
            os.close(data)
            raise
        try:
            start = os.pread(meta, META_HEADER_BYTES + 1, 0)
            checksum = ChunkChecksum.of_meta_header(start, meta_path)
            if not checksum.crc_bytes and len(start) > META_HEADER_BYTES:
                raise CorruptData(meta_path, 2, "the checksum type is NULL, but checksums follow")
            return cls(data, meta, checksum, path)
        except OSError, CorruptData:
            os.close(data)
            os.close(meta)
            raise

    @classmethod
    def open_complete(cls, path: str, meta_path: str, length: int) -> ReplicaFiles | None:
        """Opens files for reading. Returns None if that fails, if they have an unusual type of
        checksum, or if they have fewer than `length` bytes of data."""
        sizes = length, _USUAL_CHECKSUM.meta_bytes(length)
        open_both = native.extension.open_replica if native.AVAILABLE else _open_replica
        if (found := open_both((path, meta_path), sizes, _USUAL_HEADER)) is None:
            return None
        return cls(*found, _USUAL_CHECKSUM, path, is_native=native.AVAILABLE)

    def allows_native_writes(self) -> bool:
        """Returns whether the extension may write instead of `write`."""
        return self.on_timed is None and self.checksum.crc_bytes > 0

    def trusts_syncs(self) -> bool:
        """Returns whether no sync is known to have failed. Only `WatchedFiles` remember that."""
        return True

    def distrust_syncs(self) -> None:
        """Handles a failed sync (R6). Without the cached pages, a restarted DataNode verifies what
        the disk really has."""
        for descriptor in (self.data, self.meta):
            with contextlib.suppress(OSError):
                os.posix_fadvise(descriptor, 0, 0, os.POSIX_FADV_DONTNEED)

    @_reports_errors
    def data_bytes(self) -> int:
        return os.fstat(self.data).st_size

    def meta_bytes(self) -> int:
        return os.fstat(self.meta).st_size

    @_reports_errors
    @restated_in("datanode::packet_writer::write_adjacent")
    def write(self, offset: int, parts: Sequence[BytesLike], crcs: BytesLike) -> None:
        """Writes data at `offset`, and the checksums of its chunks. Raises OSError."""
        self.is_durable = False
        at = offset + _write_all(self.data, offset, parts)
        if self.kept_bytes and self.checksum.chunk_start(offset) < self.kept_bytes:
            # This write replaces the checksum of a chunk that holds synced bytes. If the new
            # checksum reached the disk before its data, those bytes would fail verification after a
            # power failure.
            self._sync_data()
        if len(crcs):
            _write_all(self.meta, self.checksum.crc_offset(offset), [crcs])
        if (step_end := at - at % WRITEBACK_BYTES) > offset:
            if self.expects_sync or self.syncs_behind:
                start_writeback(self.data, step_end)
            if self.drops_behind:
                self.drop_pages(0, step_end)

    def _sync_data(self) -> None:
        os.fdatasync(self.data)

    def read_ahead(self, offset: int, count: int) -> None:
        """Starts reading a range into the page cache."""
        with contextlib.suppress(OSError):
            for at in range(offset, offset + count, _READAHEAD_PIECE_BYTES):
                size = min(_READAHEAD_PIECE_BYTES, offset + count - at)
                os.posix_fadvise(self.data, at, size, os.POSIX_FADV_WILLNEED)

    def drop_pages(self, offset: int, count: int) -> None:
        """Removes a range from the page cache. Pages that have not reached the disk stay."""
        with contextlib.suppress(OSError):
            os.posix_fadvise(self.data, offset, count, os.POSIX_FADV_DONTNEED)

    @_reports_errors
    def read(self, offset: int, count: int) -> bytes:
        """Reads data; raises CorruptData if the file ends too early."""
        data = os.pread(self.data, count, offset)
        if len(data) != count:
            raise CorruptData(self.path, offset + len(data), f"{count - len(data)} bytes missing")
        return data

    @_reports_errors
    def send(self, send_file: Callable[[int, int, int], None], offset: int, count: int) -> None:
        """Passes the block file's descriptor and the range to `send_file`."""
        send_file(self.data, offset, count)

    @_reports_errors
    def crcs(self, offset: int, data_bytes: int) -> bytes:
        """Returns the checksums of `data_bytes` bytes of data from `offset`, which must be the
        start of a chunk."""
        count = self.checksum.crcs_bytes(data_bytes)
        stored = os.pread(self.meta, count, self.checksum.crc_offset(offset))
        if len(stored) != count:
            raise CorruptData(
                self.path, offset, f"the meta file lacks {count - len(stored)} bytes of checksums"
            )
        return stored

    def read_verified(self, offset: int, count: int) -> bytes:
        """Reads data from the start of a chunk and verifies it; raises CorruptData.

        `offset + count` must be the end of a chunk or of the replica.
        """
        data = self.read(offset, count)
        bad = self.checksum.first_mismatch(data, self.crcs(offset, count))
        if bad is not None:
            at = offset + bad * self.checksum.bytes_per_checksum
            raise CorruptData(self.path, at, "the checksum of the chunk is wrong")
        return data

    def verify(self, length: int, start: int = 0) -> None:
        """Verifies the bytes from the chunk at `start` up to `length`; raises CorruptData."""
        step = self.checksum.chunk_start(_COPY_BYTES) or self.checksum.bytes_per_checksum
        for offset in range(start, length, step):
            self.read_verified(offset, min(step, length - offset))

    def is_whole_from(self, offset: int) -> bool:
        """Returns whether the files end together, and their chunks match from `offset` on."""
        checksum, length = self.checksum, self.data_bytes()
        try:
            self.verify(length, checksum.chunk_start(max(0, offset)))
        except CorruptData:
            return False
        return self.meta_bytes() == checksum.meta_bytes(length)

    def verified_prefix(self) -> VerifiedPrefix:
        """Verifies the chunks from the first one on, up to one that is torn or damaged."""
        checksum, length = self.checksum, self.data_bytes()
        if not checksum.crc_bytes:
            return VerifiedPrefix(length, is_whole=True)
        size, sizes_fit = (
            checksum.bytes_per_checksum,
            self.meta_bytes() == checksum.meta_bytes(length),
        )
        length = min(length, (self.meta_bytes() - META_HEADER_BYTES) // checksum.crc_bytes * size)
        offset, split = 0, list[int]()
        while offset < length:
            data = self.read(offset, min(checksum.whole_chunks(_COPY_BYTES), length - offset))
            if (bad := checksum.first_mismatch(data, self.crcs(offset, len(data)))) is None:
                offset += len(data)
                continue
            start, chunk = offset + bad * size, data[bad * size : (bad + 1) * size]
            found = judge_chunk(checksum, start, chunk, self.crcs(start, len(chunk)))
            split += found.split_chunks
            if (offset := found.length) < start + size:
                return VerifiedPrefix(offset, found.damage, tuple(split))
        return VerifiedPrefix(length, "", tuple(split), is_whole=sizes_fit)

    @_reports_errors
    def mend(self, prefix: VerifiedPrefix) -> None:
        """Completes the checksums that reached only one of their two sectors."""
        checksum, self.is_durable = self.checksum, False
        for start in prefix.split_chunks:
            chunk = self.read(start, min(checksum.bytes_per_checksum, prefix.length - start))
            _write_all(self.meta, checksum.crc_offset(start), [checksum.crcs(chunk)])

    @_reports_errors
    def truncate(self, old_length: int, new_length: int) -> None:
        """Truncates both files. The checksum of a chunk that gets shorter is recomputed from data
        that is verified first. The data is cut last, so that `verified_prefix` finds at least
        `new_length` bytes after a crash. Raises CorruptData, OSError."""
        start = self.checksum.chunk_start(new_length)
        tail = b""
        if start < new_length:
            whole = min(self.checksum.bytes_per_checksum, old_length - start)
            tail = self.read_verified(start, whole)[: new_length - start]
        self.is_durable = False
        os.ftruncate(self.meta, self.checksum.meta_bytes(new_length))
        if tail:
            _write_all(self.meta, self.checksum.crc_offset(start), [self.checksum.crcs(tail)])
        os.fdatasync(self.meta)
        os.ftruncate(self.data, new_length)

    def is_pinned(self) -> bool:
        """Returns whether the replica is pinned to this DataNode, which Hadoop marks with the
        sticky bit."""
        return bool(os.fstat(self.data).st_mode & stat.S_ISVTX)

    @_reports_errors
    def pin(self) -> None:
        os.fchmod(self.data, stat.S_IMODE(os.fstat(self.data).st_mode) | stat.S_ISVTX)

    def copy_to(
        self, other: ReplicaFiles, length: int, pace: Callable[[int], None] = lambda count: None
    ) -> None:
        """Verifies the first `length` bytes and copies them into new files with the same type of
        checksum. `pace` is called with the size of each piece before it is copied, and may
        sleep."""
        step = self.checksum.chunk_start(_COPY_BYTES) or self.checksum.bytes_per_checksum
        whole = self.checksum.chunk_start(length)
        for offset in range(0, whole, step):
            count = min(step, whole - offset)
            pace(count)
            other.write(offset, [self.read_verified(offset, count)], self.crcs(offset, count))
        if whole < length:
            chunk = min(self.checksum.bytes_per_checksum, self.data_bytes() - whole)
            tail = self.read_verified(whole, chunk)[: length - whole]
            other.write(whole, [tail], self.checksum.crcs(tail))

    @_reports_errors
    def sync(self) -> None:
        """Makes both files durable."""
        start_writeback(self.meta)  # The disk works on both files at once.
        os.fdatasync(self.data)
        os.fdatasync(self.meta)
        self.was_synced = self.is_durable = True
        self.kept_bytes = os.fstat(self.data).st_size

    def close(self) -> None:
        """Closes both files; closing twice does nothing."""
        if self.data < 0:
            return
        if self.is_native:
            native.extension.close_replica(self.data, self.meta)
        else:
            os.close(self.data)
            os.close(self.meta)
        self.data = self.meta = -1


@restated_in("datanode::replica_reads::open_files")
def _open_replica(
    paths: tuple[str, str], sizes: tuple[int, int], header: bytes
) -> tuple[int, int] | None:
    """Opens both files, or returns None. The caller then opens them again to learn the reason."""
    opened = []
    try:
        opened.append(data := os.open(paths[0], os.O_RDONLY))
        opened.append(meta := os.open(paths[1], os.O_RDONLY))
        fits = os.fstat(data).st_size >= sizes[0] and os.fstat(meta).st_size == sizes[1]
        if fits and os.pread(meta, len(header), 0) == header:
            return data, meta
    except OSError:
        pass
    for descriptor in opened:
        os.close(descriptor)
    return None


def examine(path: str, meta_path: str) -> VerifiedPrefix:
    """Returns the verified prefix of a replica that has no writer (R1). Raises OSError."""
    try:
        with contextlib.closing(ReplicaFiles.open(path, meta_path)) as files:
            found = files.verified_prefix()
            if files.checksum != _USUAL_CHECKSUM and found.length < files.data_bytes():
                # With too large a chunk size, the first checksum seems to be of an earlier flush.
                usual = replace(files, checksum=_USUAL_CHECKSUM).verified_prefix()
                if usual.length > found.length:
                    raise CorruptData(meta_path, 2, "the header does not fit the checksums")
            return found
    except CorruptData as error:
        with open(meta_path, "rb") as meta:
            return VerifiedPrefix(0, "" if is_unwritten(meta.read(SECTOR_BYTES)) else str(error))


def _write_all(descriptor: int, offset: int, parts: Sequence[BytesLike]) -> int:
    total = sum(map(len, parts))
    written = os.pwritev(descriptor, parts[:_VECTORS_MAX], offset)
    if written != total:
        # There are too many parts, or the disk is almost full. The rest is written in one piece.
        rest = memoryview(b"".join(parts))[written:]
        while rest:
            count = os.pwrite(descriptor, rest, offset + total - len(rest))
            rest = rest[count:]
    return total
