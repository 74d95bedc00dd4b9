"""Adapter. The open files of the fsspec file system."""

from __future__ import annotations

import io
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any

from fsspec import AbstractFileSystem
from fsspec.spec import AbstractBufferedFile

from hdfsd.client.file_writer import FileWriter
from hdfsd.fs.os_errors import os_errors
from hdfsd.fs.session import Upload
from hdfsd.fsspec.read_ahead import ReadAhead

if TYPE_CHECKING:
    from _typeshed import ReadableBuffer, WriteableBuffer

LINE_BYTES = 1 << 12
"""The size of the pieces in which `readline` looks for the end of a line."""
COPY_BYTES = 1 << 20
"""The size of the pieces in which a caller's buffer is copied. Packets are kept until they are
acknowledged, and the caller may change the buffer before that."""


class ReadFile(AbstractBufferedFile):  # type: ignore[misc]
    """A file that is open for reading. It keeps the size that it had when it was opened."""

    DEFAULT_BLOCK_SIZE = 1 << 20
    cache: Any
    loc: int

    def __init__(
        self,
        fs: AbstractFileSystem,
        path: str,
        size: int,
        fetch: Callable[[int, int], bytes],
        /,
        **options: Any,
    ) -> None:
        self._fetch_range = fetch
        super().__init__(fs, path, "rb", **{**options, "size": size})

    def readline(self, size: int | None = -1) -> bytes:
        """Reads a line. The inherited method has no limit, and copies the whole buffer for each
        line."""
        left = self.size if size is None or size < 0 else size
        parts = []
        while left and (part := self._line_part(left)):
            parts.append(part)
            left -= len(part)
            if part.endswith(b"\n"):
                break
        return b"".join(parts)

    def _line_part(self, size: int) -> bytes:
        start = self.loc
        if isinstance(self.cache, ReadAhead):
            part = self.cache.line_part(start, start + size)
        else:
            part = b"".join(self.read(min(size, LINE_BYTES)).partition(b"\n")[:2])
        self.loc = start + len(part)
        return part

    def read(self, length: int | None = -1) -> bytes:
        """Reads without the statistics that the inherited method formats for each call."""
        if self.closed:
            raise ValueError("I/O operation on closed file.")
        end = self.size if length is None or length < 0 else self.loc + int(length)
        data: bytes = self.cache._fetch(self.loc, end) if end > self.loc else b""
        self.loc += len(data)
        return data

    def readinto(self, buffer: WriteableBuffer) -> int:
        if not isinstance(self.cache, ReadAhead):
            return int(super().readinto(buffer))
        target, count = memoryview(buffer).cast("B"), 0
        for view in self.cache.views(self.loc, self.loc + len(target)):
            target[count : count + len(view)] = view
            count += len(view)
        self.loc += count
        return count

    def close(self) -> None:
        # Older versions of fsspec do not close their caches.
        if isinstance(cache := getattr(self, "cache", None), ReadAhead):
            cache.close()
        super().close()


class WriteFile(AbstractBufferedFile):  # type: ignore[misc]
    """A file that is open for writing. Data is sent to the DataNodes as soon as it fills a
    packet."""

    def __init__(
        self, fs: AbstractFileSystem, path: str, mode: str, upload: Upload, *, offset: int = 0
    ) -> None:
        """Wraps an upload. In a transaction, the upload has a temporary path, which `commit`
        renames to `path`."""
        self._upload = upload
        super().__init__(fs, path, mode, autocommit=upload.path == path)
        self.loc = offset

    @property
    def closed(self) -> bool:
        return self._upload.is_closed

    @closed.setter
    def closed(self, value: bool) -> None:
        """Ignores the assignment in the inherited constructor."""

    def write(self, data: ReadableBuffer) -> int:
        view = memoryview(data)
        if not view.c_contiguous or not view.nbytes:
            view = memoryview(view.tobytes())
        self._upload.run(partial(self._write, view.cast("B")))
        return view.nbytes

    def _write(self, view: memoryview, writer: FileWriter) -> None:
        if isinstance(view.obj, bytes) and len(view.obj) == len(view) <= COPY_BYTES:
            writer.write(view.obj)
        else:
            for at in range(0, len(view), COPY_BYTES):
                writer.write(bytes(view[at : at + COPY_BYTES]))
        self.loc += len(view)

    def flush(self, force: bool = False) -> None:
        """Waits until new readers get everything that was written (Hadoop's hflush). `force` makes
        no difference. As in Hadoop, this and `fsync` have no effect on an erasure-coded file."""
        self._upload.run(FileWriter.flush)

    def fsync(self) -> None:
        """Flushes, waits until the current block is on the disks of its DataNodes, and updates the
        size that listings show (Hadoop's hsync with UPDATE_LENGTH)."""
        self._upload.run(partial(FileWriter.flush, sync=True))
        self._upload.run(FileWriter.update_length)

    def read(self, length: int | None = -1) -> bytes:
        raise io.UnsupportedOperation("the file is not open for reading")

    def close(self) -> None:
        """Completes the file. Raises OSError if this or any earlier write has failed."""
        self._upload.close()

    def commit(self) -> None:
        """Gives the file of a transaction its name."""
        if self.autocommit:
            return
        self.close()
        if self._upload.failure is not None:
            raise self._upload.failure
        with os_errors(self.path):
            self.fs._clusters.files.move(self._upload.path, self.path, overwrite=self.mode == "wb")

    def discard(self) -> None:
        """Deletes the file of a transaction."""
        if self.autocommit:
            return
        self._upload.close(complete=False)
        with os_errors(self.path):
            self.fs._clusters.files.delete(self._upload.path, recursive=False)

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        # A failed write must not be reported a second time while its exception is propagating.
        self._upload.close(complete=kind is None or self._upload.failure is None)

    def __hash__(self) -> int:
        return id(self)

    def __del__(self) -> None:
        if not self.closed and self._upload.failure is None:
            self._upload.session.close_unasked(self._upload.close)
