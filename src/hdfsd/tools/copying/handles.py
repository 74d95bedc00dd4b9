"""Adapter. The operations that a copy needs of a path in HDFS, in WebHDFS or on this machine."""

from __future__ import annotations

import os
import re
import stat
from abc import ABC, abstractmethod
from collections.abc import Collection, Iterator
from contextlib import suppress
from dataclasses import replace

import google_crc32c

from hdfsd.base.errors import HdfsdError, IOFault, NotBuilt, RemoteFault
from hdfsd.client.file_reader import Span
from hdfsd.client.file_writer import FileWriter
from hdfsd.client.fs import local_checksums
from hdfsd.client.fs.attributes import FileAttributes
from hdfsd.client.fs.filesystem_types import FileStatus, FileSystem, must_be_utf8, status_or_none
from hdfsd.client.fs.filesystems import HdfsFileSystem, LocalFileSystem
from hdfsd.client.fs.view_filesystem import ViewFileSystem
from hdfsd.client.fs.webhdfs.filesystem import WebHdfsAttributes, WebHdfsFileSystem
from hdfsd.client.new_file import FLAGS, NewFile
from hdfsd.protocol.wire.checksum import ChecksumType, ChunkChecksum
from hdfsd.tools.copying.rules import Kept

_PLAIN = frozenset({Kept.OWNER, Kept.GROUP, Kept.MODE, Kept.TIMES})


class StrayKeys(IOFault):
    """Some keys of an object store are no paths. A listing raises this after all other entries."""


class Handle(ABC):
    """One thread's access to one path. Methods raise HdfsdError or OSError."""

    supported: Collection[Kept] = ()
    """The attributes that this kind of file system has."""
    writes_atomically = False
    """Whether a failed or interrupted `write` leaves the old file as it was."""
    expected_length = 0
    """About how many bytes `write` will get. The writer of a large file must set it."""
    path: str

    @abstractmethod
    def status(self) -> FileStatus | None: ...
    @abstractmethod
    def entries(self) -> Iterator[FileStatus]: ...
    @abstractmethod
    def read(self, start: int = 0) -> Iterator[bytes]: ...
    @abstractmethod
    def write(self, chunks: Iterator[bytes], new: NewFile) -> None: ...
    @abstractmethod
    def make_directory(self, mode: int = 0o777) -> None: ...
    @abstractmethod
    def move(self, target: Handle, *, overwrite: bool = False) -> None: ...
    @abstractmethod
    def delete(self) -> None:
        """Deletes the file or the tree, if it exists."""

    def keep_directory(self) -> None:  # noqa: B027 - only object stores have work to do
        """Makes a new directory last, even if the copy has put nothing into it."""

    def discard(self) -> None:
        """Deletes the file that a failed copy has written."""
        self.delete()

    def append(self, chunks: Iterator[bytes], *, syncs_blocks: bool) -> None:
        raise NotBuilt(f"{self.path}: this file system can't append")

    def readable_length(self, listed: FileStatus) -> int:
        """Returns the file's length with the flushed bytes, which a listing of HDFS lacks."""
        return listed.length

    def is_being_written(self) -> bool:
        return False

    def proves_equality(self, other: Handle) -> bool:
        """Returns whether a cheaper way than `crc` shows that another file of the same length is
        equal. False means unknown, so the caller must then compare CRCs."""
        return False

    def crc(self, length: int) -> int | None:
        """Returns the CRC32C of the file's first bytes, or None if the file is shorter."""
        crc = 0
        for chunk in self.read() if length else ():
            crc = google_crc32c.extend(crc, chunk[:length])
            if (length := length - len(chunk)) <= 0:
                break
        return crc if length <= 0 else None


class ShellHandle(Handle):
    """A path in one of the shell's file systems."""

    supported = _PLAIN

    def __init__(self, filesystem: FileSystem, path: str) -> None:
        self.filesystem, self.path = filesystem, path

    def status(self) -> FileStatus | None:
        return status_or_none(self.filesystem, self.path)

    def entries(self) -> Iterator[FileStatus]:
        for entry in self.filesystem.children(self.path):
            yield self.filesystem.status(entry.path) if entry.is_link else entry

    def read(self, start: int = 0) -> Iterator[bytes]:
        return self.filesystem.read(self.path, Span(start))

    def write(self, chunks: Iterator[bytes], new: NewFile) -> None:
        self.filesystem.write(self.path, chunks, bool(new.flags & FLAGS["OVERWRITE"]))

    def append(self, chunks: Iterator[bytes], *, syncs_blocks: bool) -> None:
        self.filesystem.append(self.path, chunks, False)

    def make_directory(self, mode: int = 0o777) -> None:
        self.filesystem.make_directory(self.path, mode, True)

    def move(self, target: Handle, *, overwrite: bool = False) -> None:
        self.filesystem.move(self.path, target.path, overwrite=overwrite)

    def delete(self) -> None:
        self.filesystem.delete(self.path, True)

    def discard(self) -> None:
        # A local target may be a pipe or a device.
        if not isinstance(self.filesystem, LocalFileSystem) or os.path.isfile(self.path):
            self.filesystem.delete(self.path, False)


class LocalHandle(ShellHandle):
    """A local path. Symbolic links are followed, as in Hadoop."""

    def entries(self) -> Iterator[FileStatus]:
        with os.scandir(self.path) as found:
            for entry in found:
                if not local_checksums.is_checksum_file(entry.name):
                    yield replace(self._status_of(entry.path), is_link=entry.is_symlink())

    def _status_of(self, path: str) -> FileStatus:
        with suppress(HdfsdError, OSError):
            return self.filesystem.status(path)
        # A broken link is listed as a file, so that only its own copy fails.
        return replace(self.filesystem.status(self.path), path=path, is_directory=False)

    def read(self, start: int = 0) -> Iterator[bytes]:
        if not stat.S_ISREG(os.stat(self.path).st_mode):
            raise HdfsdError("it is neither a regular file nor a directory")
        return super().read(start)

    def write(self, chunks: Iterator[bytes], new: NewFile) -> None:
        assert isinstance(self.filesystem, LocalFileSystem)
        overwrite = bool(new.flags & FLAGS["OVERWRITE"])
        self.filesystem.write(self.path, chunks, overwrite, new.unmasked_mode)


class ClusterHandle(ShellHandle):
    """A path that has ACLs and extended attributes."""

    filesystem: HdfsFileSystem | WebHdfsFileSystem

    def __init__(self, filesystem: HdfsFileSystem | WebHdfsFileSystem, path: str) -> None:
        must_be_utf8(path)
        super().__init__(filesystem, path)

    @property
    def attributes(self) -> FileAttributes | WebHdfsAttributes:
        return self.filesystem.attributes

    def readable_length(self, listed: FileStatus) -> int:
        return self.filesystem.length(self.path)


class WebHandle(ClusterHandle):
    supported = frozenset(Kept) - {Kept.CHECKSUM_TYPE, Kept.ERASURE_CODING}
    filesystem: WebHdfsFileSystem

    def write(self, chunks: Iterator[bytes], new: NewFile) -> None:
        self.filesystem.upload(self.path, chunks, new)

    def is_being_written(self) -> bool:
        """Notices only a writer that has flushed bytes, because WebHDFS has no call for this."""
        return self.filesystem.length(self.path) != self.filesystem.status(self.path).length


class HdfsHandle(ClusterHandle):
    supported = frozenset(Kept)
    filesystem: HdfsFileSystem

    def entries(self) -> Iterator[FileStatus]:
        return self.filesystem.entries(self.path)

    def write(self, chunks: Iterator[bytes], new: NewFile) -> None:
        _fill(self.filesystem.create(self.path, new), chunks)

    def append(self, chunks: Iterator[bytes], *, syncs_blocks: bool) -> None:
        _fill(self.filesystem.reopen(self.path, syncs_blocks=syncs_blocks), chunks)

    def is_being_written(self) -> bool:
        return not self.filesystem.is_closed(self.path)

    def proves_equality(self, other: Handle) -> bool:
        """Compares the MD5 checksums of two unencrypted files, if `crc` would have to read the data
        from old DataNodes. They match only if the sizes of blocks and chunks are equal too."""
        if isinstance(other, HdfsHandle) and self.filesystem.lacks_composite_crc:
            with suppress(RemoteFault):
                found = self.filesystem.checksum(self.path)
                return found is not None and found == other.filesystem.checksum(other.path)
        return False

    def crc(self, length: int) -> int | None:
        """Lets the DataNodes compute the CRC. The data is read only if they can't do that."""
        with suppress(IOFault):
            found = self.filesystem.composite_crc(self.path, length) if length else None
            if found is not None and found.algorithm == "COMPOSITE-CRC32C":
                return int.from_bytes(found.value)
        return super().crc(length)

    def chunk_checksum(self) -> ChunkChecksum | None:
        """Returns the kind of checksums that a closed file with data is stored with."""
        found = None if self.is_being_written() else self.filesystem.checksum(self.path)
        named = found and re.search(r"-([1-9]\d*)?(CRC32C?)$", found.algorithm)
        return ChunkChecksum(ChecksumType[named[2]], int(named[1] or 512)) if named else None


def handle_of(filesystem: FileSystem, path: str) -> ShellHandle:
    """Returns the handle of a path in the file system that stores it."""
    if isinstance(filesystem, ViewFileSystem):
        if not filesystem.is_mounted(path):
            return ShellHandle(filesystem, path)
        filesystem, path = filesystem.mounted(path, "open")
    if isinstance(filesystem, HdfsFileSystem):
        return HdfsHandle(filesystem, path)
    if isinstance(filesystem, WebHdfsFileSystem):
        return WebHandle(filesystem, path)
    return LocalHandle(filesystem, path)


def plain_file(umask: int, mode: int = 0o666, *, syncs_blocks: bool = False) -> NewFile:
    """Describes a file that replaces any other of its name, with the target's defaults."""
    flags = FLAGS["CREATE"] | FLAGS["OVERWRITE"] | (FLAGS["SYNC_BLOCK"] if syncs_blocks else 0)
    return NewFile(flags, mode & ~umask, mode)


def _fill(writer: FileWriter, chunks: Iterator[bytes]) -> None:
    with writer:
        for chunk in chunks:
            writer.write(chunk)
