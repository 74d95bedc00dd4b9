"""Adapter. The open files of the fsspec file system."""

from __future__ import annotations

import errno
import io
import os
import weakref
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from typing import TYPE_CHECKING, Any

from fsspec import AbstractFileSystem
from fsspec.spec import AbstractBufferedFile

from hdfsd.client.file_writer import FileWriter
from hdfsd.client.fs.os_errors import os_errors
from hdfsd.client.fs.session import Upload
from hdfsd.client.fs.wrappers import close_wrappers
from hdfsd.client.replacement import Replacement
from hdfsd.fsspec.read_ahead import ReadAhead

if TYPE_CHECKING:
    from _typeshed import ReadableBuffer

LINE_BYTES = 1 << 12
"""The size of the pieces in which `readline` looks for the end of a line."""
COPY_BYTES = 1 << 20
"""The size of the pieces in which a caller's buffer is copied. Packets are kept until they are
acknowledged, and the caller may change the buffer before that."""


class _Cursor:
    """The cache and the position of a reader. It does not refer to its file, so a file that the
    program drops is freed at once."""

    def __init__(self, fs: AbstractFileSystem, size: int) -> None:
        self._fs = fs  # An unreferenced file system would close its connections.
        self._size = size
        self.cache: Any = None
        self.position: dict[str, int] = {}

    def read(self, length: int | None = -1, *, start: int) -> bytes:
        length = -1 if length is None else int(length)
        if (cache := self.cache) is None:
            raise ValueError("I/O operation on closed file.")
        end = self._size if length < 0 else start + length
        data: bytes = cache._fetch(start, end) if end > start else b""
        self.position["start"] = start + len(data)
        return data


class ReadFile(AbstractBufferedFile):  # type: ignore[misc]
    """A file that is open for reading. It keeps the size that it had when it was opened."""

    DEFAULT_BLOCK_SIZE = 1 << 20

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
        self._cursor = _Cursor(fs, size)
        self._read = partial(self._cursor.read, start=0)
        self._position = self._cursor.position = self._read.keywords
        super().__init__(fs, path, "rb", **{**options, "size": size})

    def use_read_ahead(self, cache: ReadAhead) -> None:
        """Installs the default cache, with which threads may share this file.

        DuckDB's threads call `seek` and then `read`, and hold only the GIL. Python may switch
        threads when it enters a method, which would then find another thread's position. So the
        position is stored in the keywords of a partial, which C code copies before any switch, and
        that partial replaces the method, unless a program has replaced it already.
        """
        self.cache = cache
        if type(self).read is _OWN_READ:
            self.__dict__["read"] = self._read

    @property
    def cache(self) -> Any:
        return self._cursor.cache

    @cache.setter
    def cache(self, cache: Any) -> None:
        self._cursor.cache = cache

    @property
    def loc(self) -> int:
        start: int = self._position["start"]
        return start

    @loc.setter
    def loc(self, start: int) -> None:
        self._position["start"] = start

    def seek(self, loc: int, whence: int = 0) -> int:
        """Sets the position as its last step, so that no other thread runs before it returns."""
        if whence not in (0, 1, 2):
            raise ValueError(f"invalid whence ({whence}, should be 0, 1 or 2)")
        start: int = int(loc) + (0, self.loc, self.size)[whence]
        if start < 0:
            raise ValueError("Seek before start of file")
        self._position["start"] = start
        return start

    def readline(self, size: int | None = -1) -> bytes:
        """Reads a line. The inherited method has no limit, and copies the whole buffer for each
        line."""
        start = self._position["start"]
        end = start + (self.size if size is None or size < 0 else size)
        parts = []
        while start < end and (part := self._line_part(start, end)):
            parts.append(part)
            start += len(part)
            if part.endswith(b"\n"):
                break
        self._position["start"] = start
        return b"".join(parts)

    def _line_part(self, start: int, end: int) -> bytes:
        if isinstance(cache := self.cache, ReadAhead):
            return cache.line_part(start, end)
        data = self._read(min(end - start, LINE_BYTES), start=start)
        return b"".join(data.partition(b"\n")[:2])

    def read(self, length: int | None = -1) -> bytes:
        return self._read(length)

    def readinto(self, b: Any) -> int:
        start = self._position["start"]
        if not isinstance(cache := self.cache, ReadAhead):
            return int(super().readinto(b))
        target, count = memoryview(b).cast("B"), 0
        for view in cache.views(start, start + len(target)):
            target[count : count + len(view)] = view
            count += len(view)
        self._position["start"] = start + count
        return count

    def close(self) -> None:
        # Older versions of fsspec do not close their caches.
        if isinstance(cache := self.cache, ReadAhead):
            cache.close()
        super().close()

    def __del__(self) -> None:
        # In `fs.open(path).read()`, the file is freed before its partial is called.
        if "read" not in self.__dict__:
            super().__del__()


_OWN_READ = ReadFile.read


class WriteFile(AbstractBufferedFile):  # type: ignore[misc]
    """A file that is open for writing. Data is sent to the DataNodes as soon as it fills a
    packet."""

    def __init__(
        self,
        fs: AbstractFileSystem,
        path: str,
        mode: str,
        upload: Upload,
        replacement: Replacement | None = None,
        *,
        autocommit: bool = True,
        offset: int = 0,
    ) -> None:
        """Wraps an upload. Only an append has no `replacement`."""
        self._upload, self._replacement = upload, replacement
        self._is_whole = False
        super().__init__(fs, path, mode, autocommit=autocommit)
        self.loc = offset
        upload.file = weakref.ref(self)

    def end_with(self, context: ExitStack) -> None:
        """Lets the end of `context` complete the file, or delete it after an error."""
        assert self._replacement is not None
        self._upload.discard, self._is_whole = self._replacement.discard, True
        context.push(self._end_whole)

    def _end_whole(self, kind: type[BaseException] | None, *_: object) -> None:
        if kind is not None:
            self._upload.give_up()
        else:
            self._complete(renames=self.autocommit)

    def _complete(self, *, renames: bool) -> None:
        assert self._replacement is not None
        try:
            self._upload.close()
            if self._upload.failure is not None:
                raise self._upload.failure
            if renames:
                with os_errors(self.path):
                    self._replacement.commit()
        except BaseException:
            self._discard()
            raise

    def _discard(self) -> None:
        assert self._replacement is not None
        self._upload.discard = self._replacement.discard
        self._upload.give_up()

    @property
    def closed(self) -> bool:
        """A forked child's copy counts as closed, so that wrappers don't flush it at the exit."""
        return self._upload.is_closed or self._upload.session.pid != os.getpid()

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
        no difference. As in Hadoop, this has no effect on an erasure-coded file."""
        self._upload.run(FileWriter.flush)

    def fsync(self) -> None:
        """Flushes, waits until the current block is on the disks of its DataNodes, and updates the
        size that listings show (Hadoop's hsync with UPDATE_LENGTH). An erasure-coded file refuses
        this, and stays open."""
        if self._upload.writer.is_striped:
            raise OSError(errno.ENOTSUP, "only `close` syncs an erasure-coded file", self.path)
        self._upload.run(partial(FileWriter.flush, sync=True))
        self._upload.run(FileWriter.update_length)

    def read(self, length: int | None = -1) -> bytes:
        raise io.UnsupportedOperation("the file is not open for reading")

    def close(self) -> None:
        """Completes the file. Raises OSError if this or any earlier write has failed."""
        if not self._is_whole:
            self._upload.close()

    def commit(self) -> None:
        """Gives the file of a transaction its name."""
        if not self.autocommit:
            close_wrappers([] if self.closed else [self])
            self._complete(renames=True)

    def discard(self) -> None:
        """Deletes the file of a transaction."""
        if not self.autocommit:
            self._discard()

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if not self._is_whole:
            # A failed write must not be reported a second time while its exception is propagating.
            self._upload.close(complete=kind is None or self._upload.failure is None)

    def __hash__(self) -> int:
        return id(self)

    def __del__(self) -> None:
        upload = self._upload
        if not self.closed and upload.failure is None:
            upload.session.close_unasked(upload.give_up if self._is_whole else upload.close)
