"""Adapter. Files of the operating system (ports.disk).

Operations that wait for the disk run in a worker thread, in the order of the calls, so that the
event loop is not blocked. For a daemon that does little but sync, fast syncs can run inline: on a
good disk they take less time than waking a thread and then the loop.

The extended attribute `user.hdfsd` repeats the first 32 bytes of a file that has no checksum for
them. `user.hdfsd.ms` has the file's time of modification at that moment: milliseconds, in 8 bytes,
big-endian.
"""

from __future__ import annotations

import errno
import fcntl
import mmap
import os
import shutil
import socket
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from functools import partial
from time import perf_counter

from hdfsd.base.errors import StorageError
from hdfsd.base.ports.disk import SPARE_BYTES, BytesLike
from hdfsd.base.storage.directory_sync import sync_directory
from hdfsd.base.storage.expected_mounts import is_read_only
from hdfsd.io.files.queued_file import QueuedFile
from hdfsd.io.files.worker import Worker

LOCK_NAME = "in_use.lock"
LOCK_TEXT_BYTES_MAX = 512
SPARE_ATTRIBUTE = "user.hdfsd"
SPARE_TIME_ATTRIBUTE = "user.hdfsd.ms"
"""This name is short, so that both attributes fit into an inode of ext4."""
QUICK_S = 0.005
"""The longest duration of a fast sync: it blocks the loop no longer than a large request does. On a
busy machine, this includes some milliseconds of waiting for a core."""
QUICK_IN_A_ROW = 3
"""The number of fast syncs in a row after which the next sync is expected to be fast too."""


class SyncPace:
    """The record of recent syncs that decides whether the next sync runs inline. After a slow sync,
    syncs run in the thread until the disk is fast again."""

    def __init__(self, *, in_line: bool) -> None:
        self._allowed = in_line
        self._quick_in_a_row = 0

    @property
    def in_line(self) -> bool:
        return self._quick_in_a_row >= QUICK_IN_A_ROW and self._allowed

    def note(self, seconds: float) -> None:
        """Records how long a sync took."""
        self._quick_in_a_row = self._quick_in_a_row + 1 if seconds <= QUICK_S else 0


class RealFile:
    """An open file (ports.disk.AppendFile)."""

    def __init__(self, path: str, descriptor: int, worker: Worker, pace: SyncPace) -> None:
        self.path = path
        self._descriptor = descriptor
        self._timed_sync = partial(_timed_sync, descriptor)
        self._worker = worker
        self._pace = pace
        self._syncs = 0
        self._closed = False

    def size(self) -> int:
        return os.fstat(self._descriptor).st_size

    def write_at(self, offset: int, data: BytesLike) -> None:
        rest = memoryview(data).cast("B")
        try:
            while rest:
                written = os.pwrite(self._descriptor, rest, offset)
                rest, offset = rest[written:], offset + written
        except OSError as error:
            raise OSError(error.errno, error.strerror, self.path) from error

    def truncate(self, size: int) -> None:
        try:
            os.ftruncate(self._descriptor, size)
        except OSError as error:
            raise OSError(error.errno, error.strerror, self.path) from error

    def sync_now(self) -> bool:
        assert not self._closed, f"{self.path} is closed"
        if self._syncs or not self._pace.in_line:
            return False
        try:
            self._pace.note(self._sync_in_line())
        except OSError as error:
            raise OSError(error.errno, error.strerror, self.path) from error
        return True

    def _sync_in_line(self) -> float:
        """Syncs in the calling thread and returns how many seconds that took."""
        return self._timed_sync()

    async def sync(self) -> None:
        if not self.sync_now():
            await self._sync_in_thread()

    async def _sync_in_thread(self) -> None:
        try:
            self._syncs += 1
            self._pace.note(await self._worker.run(self._timed_sync, self._synced))
        except OSError as error:
            raise OSError(error.errno, error.strerror, self.path) from error

    def _synced(self) -> None:
        self._syncs -= 1
        if self._closed and not self._syncs:
            os.close(self._descriptor)

    def close(self) -> None:
        """Closes the file. A sync in progress keeps the descriptor open, so that its number is not
        reused."""
        if self._closed:
            return
        self._closed = True
        if not self._syncs:
            os.close(self._descriptor)


class RealReadFile:
    """An open file (ports.disk.ReadFile)."""

    def __init__(self, path: str) -> None:
        self.path = path
        self._descriptor = os.open(path, os.O_RDONLY | os.O_CLOEXEC)

    def size(self) -> int:
        return os.fstat(self._descriptor).st_size

    def read_at(self, offset: int, limit: int) -> bytes:
        with _naming(self.path):
            return os.pread(self._descriptor, limit, offset)

    def close(self) -> None:
        os.close(self._descriptor)


class RealLock:
    """The locked file `in_use.lock` of a directory (ports.disk.DiskLock)."""

    def __init__(self, path: str, descriptor: int, held: dict[str, None]) -> None:
        self._path = path
        self._descriptor = descriptor
        self._held = held

    def release(self) -> None:
        if self._path not in self._held:
            return
        del self._held[self._path]
        try:
            os.unlink(self._path)
        except FileNotFoundError:
            pass
        finally:
            os.close(self._descriptor)


class RealWatch:
    """The worker thread of one directory (ports.disk.DirectoryWatch)."""

    def __init__(self, directory: str) -> None:
        self._directory = directory
        self.worker = Worker("disk")

    def waiting_ms(self) -> int:
        return int(self.worker.busy_s * 1000)

    def give_up(self) -> None:
        self.worker.give_up(partial(OSError, errno.EIO, "the disk hangs", self._directory))


class RealDisk:
    """The machine's file system, with one worker thread for operations that make data durable."""

    _make_file: type[RealFile] = RealFile

    def __init__(self, *, quick_syncs_in_line: bool = False) -> None:
        self._worker = Worker("disk")
        self._reader = Worker("disk-reads")
        self._pace = SyncPace(in_line=quick_syncs_in_line)
        self._locks: dict[str, None] = {}
        self._watches: dict[str, RealWatch] = {}

    def watch(self, directory: str) -> RealWatch:
        if directory not in self._watches:
            # Worker threads read the dictionary, so it is replaced and never changed.
            self._watches = {**self._watches, directory: RealWatch(directory)}
        return self._watches[directory]

    def _worker_of(self, path: str) -> Worker:
        above = [directory for directory in self._watches if f"{path}/".startswith(f"{directory}/")]
        return self._watches[max(above)].worker if above else self._worker

    async def in_thread[T](self, path: str, work: Callable[[], T]) -> T:
        """Runs `work` in a worker thread; it continues there even if the caller is cancelled."""
        return await self._worker_of(path).run(work)

    async def create_queued(self, path: str) -> QueuedFile:
        worker, made = self._worker_of(path), ExitStack()
        try:
            file = await worker.run(lambda: made.enter_context(closing(self.create(path))))
        except BaseException:
            worker.post(made.close)
            raise
        return QueuedFile(file, file._sync_in_line, worker)

    def exists(self, path: str) -> bool:
        return os.path.exists(path)

    def is_dir(self, path: str) -> bool:
        return os.path.isdir(path)

    def list(self, path: str) -> list[str]:
        return sorted(os.listdir(path))

    def scan(self, path: str) -> Iterator[str]:
        with os.scandir(path) as entries:
            for entry in entries:
                yield entry.name

    def size(self, path: str) -> int:
        return os.stat(path).st_size

    def mtime_ms(self, path: str) -> int:
        return os.stat(path).st_mtime_ns // 1_000_000

    def read(self, path: str, *, offset: int = 0, limit: int) -> bytes:
        with _naming(path), open(path, "rb", buffering=0) as file:
            parts: list[bytes] = []
            while limit > 0:
                part = os.pread(file.fileno(), min(limit, 1 << 24), offset)
                if not part:
                    break
                parts.append(part)
                offset, limit = offset + len(part), limit - len(part)
        return b"".join(parts)

    async def read_uncached(self, path: str, *, offset: int, limit: int) -> bytes:
        def read() -> bytes:
            try:
                return _read_direct(path, offset, limit)
            except OSError as error:
                if error.errno != errno.EINVAL:
                    raise
            # The file system has no O_DIRECT.
            return self.read(path, offset=offset, limit=limit)

        return await self._reader.run(read)

    def make_dirs(self, path: str, mode: int = 0o755) -> None:
        os.makedirs(path, mode, exist_ok=True)

    def set_mode(self, path: str, mode: int) -> None:
        os.chmod(path, mode)

    def create(self, path: str) -> RealFile:
        return self._open(path, os.O_RDWR | os.O_CREAT | os.O_EXCL)

    def open(self, path: str) -> RealFile:
        return self._open(path, os.O_RDWR)

    def _open(self, path: str, flags: int) -> RealFile:
        descriptor = os.open(path, flags | os.O_CLOEXEC, 0o644)
        return self._make_file(path, descriptor, self._worker_of(path), self._pace)

    def open_to_read(self, path: str) -> RealReadFile:
        return RealReadFile(path)

    def link(self, source: str, target: str) -> None:
        os.link(source, target)

    def keep_spare(self, path: str, data: bytes) -> None:
        _keep_spare(path, data)

    def read_spare(self, path: str) -> bytes:
        try:
            return os.getxattr(path, SPARE_ATTRIBUTE)
        except OSError:
            return b""

    def spare_mtime_ms(self, path: str) -> int | None:
        try:
            return int.from_bytes(os.getxattr(path, SPARE_TIME_ATTRIBUTE), signed=True)
        except OSError:
            return None

    async def write_atomic(self, path: str, data: bytes) -> None:
        await self.in_thread(path, lambda: _write_atomic(path, data))

    async def rename(self, source: str, target: str) -> None:
        await self.in_thread(target, lambda: _rename(source, target))

    async def remove(self, path: str) -> None:
        await self.in_thread(path, lambda: _remove(path))

    async def remove_tree(self, path: str) -> None:
        await self.in_thread(path, lambda: _remove_tree(path))

    async def sync_dir(self, path: str) -> None:
        await self.in_thread(path, lambda: sync_directory(path))

    def free_bytes(self, path: str) -> int:
        if is_read_only(path):
            raise OSError(errno.EROFS, os.strerror(errno.EROFS), path)
        found = os.statvfs(path)
        return found.f_bavail * found.f_frsize

    def lock(self, directory: str) -> RealLock:
        # These are POSIX record locks, like those of Java's FileChannel.tryLock, so hdfsd and
        # Hadoop respect each other's locks. Such a lock does not exclude its own process, and
        # closing any descriptor of the file releases it. So this process remembers its locks and
        # does not open their files again.
        path = os.path.join(os.path.realpath(directory), LOCK_NAME)
        if path in self._locks:
            raise StorageError(f"{directory} is in use by this process, {os.getpid()}")
        descriptor = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o644)
        try:
            fcntl.lockf(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError as error:
            holder = os.pread(descriptor, LOCK_TEXT_BYTES_MAX, 0).decode(errors="replace").strip()
            os.close(descriptor)
            if error.errno not in (errno.EAGAIN, errno.EACCES):
                raise
            raise StorageError(
                f"{directory} is in use by {holder or 'another process'}: stop that daemon first"
            ) from error
        self._locks[path] = None
        with suppress(OSError):  # The text only names the holder, and the disk may be full.
            os.ftruncate(descriptor, 0)
            os.pwrite(descriptor, f"{os.getpid()}@{socket.gethostname()}".encode(), 0)
        return RealLock(path, descriptor, self._locks)


@contextmanager
def _naming(path: str) -> Iterator[None]:
    """Adds the path to the errors of calls that take a descriptor."""
    try:
        yield
    except OSError as error:
        if error.filename is None:
            error.filename = path
        raise


def _read_direct(path: str, offset: int, limit: int) -> bytes:
    skipped = offset % mmap.PAGESIZE
    end = skipped + limit
    descriptor = os.open(path, os.O_RDONLY | os.O_DIRECT | os.O_CLOEXEC)
    try:
        with _naming(path), mmap.mmap(-1, end + -end % mmap.PAGESIZE or mmap.PAGESIZE) as buffer:
            count = os.preadv(descriptor, [buffer], offset - skipped)
            return buffer[skipped : min(count, end)]
    finally:
        os.close(descriptor)


def _timed_sync(descriptor: int) -> float:
    begun_s = perf_counter()
    os.fdatasync(descriptor)
    return perf_counter() - begun_s


def _keep_spare(path: str, data: bytes) -> None:
    with suppress(OSError):
        os.setxattr(path, SPARE_ATTRIBUTE, data[:SPARE_BYTES])
        mtime_ms = os.stat(path).st_mtime_ns // 1_000_000
        os.setxattr(path, SPARE_TIME_ATTRIBUTE, mtime_ms.to_bytes(8, signed=True))


def _write_atomic(path: str, data: bytes) -> None:
    temporary = path + ".tmp"
    try:
        with open(temporary, "wb") as file:
            file.write(data)
            file.flush()
            _keep_spare(temporary, data)
            os.fsync(file.fileno())
        _rename(temporary, path)
    except OSError:
        with suppress(OSError):
            os.unlink(temporary)
        raise


def _rename(source: str, target: str) -> None:
    os.replace(source, target)
    sync_directory(os.path.dirname(target))
    if os.path.dirname(source) != os.path.dirname(target):
        sync_directory(os.path.dirname(source))


def _remove(path: str) -> None:
    try:
        os.unlink(path)
    except FileNotFoundError:
        return
    sync_directory(os.path.dirname(path))


def _remove_tree(path: str) -> None:
    try:
        shutil.rmtree(path)
    except FileNotFoundError:
        return
    sync_directory(os.path.dirname(path))
