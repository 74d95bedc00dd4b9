"""Driver. The system calls on files that a DataNode makes, on a simulated disk.

`FileCalls` stands in for the module `os`. A call that it lacks raises AttributeError, so simulated
code can never reach the real disk.
"""

from __future__ import annotations

import contextlib
import errno
import io
import itertools
import posixpath
from collections.abc import Iterator, Sequence
from types import SimpleNamespace
from typing import Any, NamedTuple

from simulator.ports.disk import Directory, os_error
from simulator.ports.file_pages import File, write_into
from simulator.ports.sockets import Sockets
from simulator.ports.threads import Threads
from simulator.ports.volume_disk import Node, VolumeDisk

FREE_SPACE = SimpleNamespace(f_blocks=1 << 28, f_bfree=1 << 27, f_bavail=1 << 27, f_frsize=4096)


class Entry(NamedTuple):
    """A stand-in for os.DirEntry and os.stat_result."""

    path: str
    node: Node
    st_nlink: int = 1
    st_mode: int = 0o644
    is_readable: bool = True
    st_ino: int = 0
    st_ctime_ns: int = 0

    @property
    def name(self) -> str:
        return posixpath.basename(self.path)

    @property
    def st_size(self) -> int:
        return len(self.node.data) if isinstance(self.node, File) else 0

    def stat(self) -> Entry:
        if not self.is_readable:
            raise os_error(errno.EIO, self.path)
        return self

    def is_dir(self, follow_symlinks: bool = True) -> bool:
        return isinstance(self.node, Directory)


class FileCalls:
    """The open files of one process."""

    O_RDONLY = O_WRONLY = O_RDWR = O_CLOEXEC = O_DIRECTORY = POSIX_FADV_DONTNEED = 0
    O_CREAT, O_EXCL, O_TRUNC = 1, 2, 4
    POSIX_FADV_WILLNEED = 1

    def __init__(self, disk: VolumeDisk, threads: Threads, sockets: Sockets) -> None:
        self._disk = disk
        self._threads = threads
        self._sockets = sockets
        self._open: dict[int, Entry] = {}
        self._numbers = itertools.count(3)
        self.path = SimpleNamespace(
            join=posixpath.join,
            basename=posixpath.basename,
            dirname=posixpath.dirname,
            normpath=posixpath.normpath,
            abspath=posixpath.normpath,
            realpath=posixpath.normpath,
            exists=lambda path: self._find(path) is not None,
            isdir=lambda path: isinstance(self._find(path), Directory),
        )

    def _check(self, path: str) -> None:
        if self._threads.in_thread and (left_s := self._disk.hang_left_s(path)) > 0:
            self._threads.sleep(left_s)
        if not self._threads.lane.alive:
            raise os_error(errno.EIO, path)
        self._disk.check(path)

    def _step(self, path: str) -> None:
        """Gives the process a chance to die. Call it before each change."""
        self._check(path)
        if self._threads.in_thread and self._disk.on_step is not None and self._disk.on_step():
            self._threads.lane.paused = True
            self._threads.suspend(None)

    def _find(self, path: str) -> Node | None:
        with contextlib.suppress(OSError):
            return self.stat(path).node
        return None

    # -- names

    def stat(self, path: str) -> Entry:
        return self._entry(path).stat()

    def _entry(self, path: str) -> Entry:
        self._check(path)
        if (node := self._disk.find(path)) is None:
            raise os_error(errno.ENOENT, path)
        return Entry(path, node, is_readable=node not in self._disk.bad_inodes)

    def statvfs(self, path: str) -> SimpleNamespace:
        self._check(path)
        return FREE_SPACE

    def chmod(self, path: str, mode: int) -> None:
        self.stat(path)

    def listdir(self, path: str) -> list[str]:
        self._check(path)
        return list(self._disk.directory(path).entries)

    def scandir(self, path: str) -> contextlib.nullcontext[Iterator[Entry]]:
        entries = [self._entry(posixpath.join(path, name)) for name in self.listdir(path)]
        return contextlib.nullcontext(iter(entries))

    def walk(self, top: str, onerror: Any = None) -> Iterator[tuple[str, list[str], list[str]]]:
        try:
            with self.scandir(top) as listing:
                entries = list(listing)
        except OSError as error:
            if onerror is not None:
                onerror(error)
            return
        directories = [entry.name for entry in entries if entry.is_dir()]
        yield top, directories, [entry.name for entry in entries if not entry.is_dir()]
        for name in directories:
            yield from self.walk(posixpath.join(top, name), onerror)

    def _create(self, path: str, node: Node) -> None:
        self._step(path)
        if self._disk.find(path) is not None:
            raise os_error(errno.EEXIST, path)
        self._disk.move(node, None, self._disk.place_of(path))

    def mkdir(self, path: str) -> None:
        self._create(path, Directory())

    def makedirs(self, path: str, exist_ok: bool = False) -> None:
        if self._disk.find(parent := posixpath.dirname(path)) is None:
            self.makedirs(parent)
        if not (exist_ok and self.path.isdir(path)):
            self.mkdir(path)

    def rename(self, source: str, target: str) -> None:
        self._step(source)
        disk = self._disk
        disk.move(self._entry(source).node, disk.place_of(source), disk.place_of(target))
        if disk.on_rename is not None:
            disk.on_rename(source, target)

    replace = rename

    def unlink(self, path: str) -> None:
        self._step(path)
        disk, node = self._disk, self._entry(path).node
        disk.move(node, disk.place_of(path), None)
        if disk.on_unlink is not None and isinstance(node, File):
            disk.on_unlink(path, node)

    # -- descriptors

    def open(self, path: str, flags: int, mode: int = 0) -> int:
        if flags & self.O_EXCL or (flags & self.O_CREAT and not self.path.exists(path)):
            self._create(path, File())
        number = next(self._numbers)
        self._open[number] = self.stat(path)
        if flags & self.O_TRUNC:
            self.ftruncate(number, 0)
        return number

    def close(self, number: int) -> None:
        del self._open[number]

    def fstat(self, number: int) -> Entry:
        if (entry := self._open.get(number)) is None:
            raise os_error(errno.EBADF, str(number))
        self._check(entry.path)
        return entry

    def _file(self, number: int) -> File:
        node = self.fstat(number).node
        assert isinstance(node, File)
        return node

    def pread(self, number: int, count: int, offset: int) -> bytes:
        return self._file(number).read(offset, count, self._open[number].path)

    def posix_fadvise(self, number: int, offset: int, count: int, advice: int) -> None:
        if advice == self.POSIX_FADV_DONTNEED:
            self._disk.evict(self._file(number))

    def sendfile(self, socket: int, number: int, offset: int, count: int) -> int:
        data = self.pread(number, count, offset)
        self._sockets.by_number[socket].sendall(data)
        return len(data)

    def _change(self, number: int, offset: int, data: bytes | None) -> None:
        self._step(self.fstat(number).path)
        file = self._file(number)
        write_into(file.data, offset, data)
        file.unsynced.append((offset, data))

    def pwrite(self, number: int, data: bytes, offset: int) -> int:
        self._change(number, offset, bytes(data))
        return len(data)

    def pwritev(self, number: int, parts: Sequence[bytes], offset: int) -> int:
        return self.pwrite(number, b"".join(parts), offset)

    def write(self, number: int, data: bytes) -> int:
        return self.pwrite(number, data, self.fstat(number).st_size)

    def ftruncate(self, number: int, size: int) -> None:
        self._change(number, size, None)

    def fsync(self, number: int) -> None:
        disk, (path, node, *_) = self._disk, self.fstat(number)
        if self._threads.in_thread:
            self._threads.sleep(disk.dice.between(*disk.faults.sync_ms) / 1000)
        self._step(path)
        if isinstance(node, File):
            disk.sync_file(node, node.change_count, path)
        else:
            disk.sync_directory(node)

    fdatasync = fsync

    def sync_file_system(self, path: str) -> None:
        self._step(path)
        self._disk.write_back()

    @contextlib.contextmanager
    def open_file(self, path: str, mode: str = "r", **text: str) -> Iterator[io.IOBase]:
        """Stands in for the built-in `open`, for small files that are read or written at once."""
        number = self.open(path, self.O_CREAT | self.O_TRUNC if "w" in mode else 0)
        content = self.pread(number, self.fstat(number).st_size, 0)
        stream = io.BytesIO(content) if "b" in mode else io.StringIO(content.decode())
        yield stream
        if "w" in mode:
            written = stream.getvalue()
            self.write(number, written.encode() if isinstance(written, str) else written)
        self.close(number)
