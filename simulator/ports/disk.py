"""Driver. A simulated disk (ports.disk): data that was not synced may be lost, torn or undone.

It simulates the faults that the system must survive:

- a killed process: its writes stay; the operation that it was waiting for is done or not, or its
  new name is visible but not durable yet;
- a power failure: a file keeps any of the pages that were written after its last `sync`
  (simulator.ports.file_pages); each name that was created after the last `sync_dir` of its
  directory is kept or undone; the current operation is done or not;
- slow, hanging and failing syncs, a full disk, corrupted bytes, and unreadable sectors;
- the repair of a file system, which shortens or removes a file although it was synced.

A directory in which something was made durable is durable itself, as on journaling file systems.
"""

from __future__ import annotations

import asyncio
import errno
import posixpath
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from functools import partial

from hdfsd.base.errors import StorageError
from hdfsd.base.futures import shielded
from hdfsd.base.ports.disk import SPARE_BYTES, BytesLike
from simulator.ports.clock import SimClock
from simulator.ports.file_pages import File, write_into
from simulator.ports.loop import Lane, SimLoop
from simulator.ports.randomness import SimDice

LOCK_NAME = "in_use.lock"


@dataclass(frozen=True, slots=True)
class DiskFaults:
    """Random faults of the disk."""

    sync_ms: tuple[float, float] = (0.1, 2.0)
    stall_chance: float = 0.005
    """The probability that an operation takes `stall_ms` longer."""
    stall_ms: tuple[float, float] = (20.0, 400.0)
    quick_chance: float = 0.0
    """The probability that a sync can be done in line and takes no time."""


@dataclass(eq=False, slots=True)
class Directory:
    entries: dict[str, File | Directory] = field(default_factory=dict)
    durable: dict[str, File | Directory] = field(default_factory=dict)
    renamed: bool = False
    """Whether a rename is not durable yet. It is then kept or undone together with all later
    changes."""
    mtime_ms: int = 0


@dataclass(eq=False, slots=True)
class _Operation:
    """A pending operation that makes something durable."""

    lane: Lane
    done: asyncio.Future[None]
    apply: Callable[[], None]
    cut: Callable[[], None]
    """The function that applies what is left of the operation if it is interrupted."""
    seen: Callable[[], None] | None
    """The function that applies what other processes see before the operation is durable; None if
    they see nothing."""


class Platter:
    """The storage of one machine; it survives the end of processes and power failures."""

    def __init__(
        self, loop: SimLoop, name: str, dice: SimDice, clock: SimClock, faults: DiskFaults
    ) -> None:
        self.loop = loop
        self.name = name
        self.dice = dice
        self.clock = clock
        self.faults = faults
        self.capacity_bytes = 1 << 40
        """The size of the disk. Lower it at any time to make the disk full."""
        self.root = Directory()
        self.used_bytes = 0
        self.locks: dict[str, Lane] = {}
        self.on_operation: Callable[[str, str], None] | None = None
        """The function to call with "before" and "after" for each operation that makes something
        durable."""
        self.half_done = 0.5
        """The probability that a pending operation is completed when its process or the power
        fails."""
        self.stops_callers = False
        """Whether a hang also stops each process that changes a file on its event loop."""
        self._advanced_s = 0.0
        """When the operation at the head of the queue began."""
        self.failing_syncs = 0
        """How many of the next syncs of changed files fail."""
        self._under_way: list[_Operation] = []
        self._free_at_s = self._hangs_until_s = 0.0

    # -- operations that take time

    def submit(
        self,
        lane: Lane,
        what: str,
        apply: Callable[[], None],
        cut: Callable[[], None],
        seen: Callable[[], None] | None,
    ) -> asyncio.Future[None]:
        """Queues an operation behind the earlier ones. It continues if its caller is cancelled."""
        loop, dice, faults = self.loop, self.dice, self.faults
        if self.on_operation is not None:
            self.on_operation("before", what)
        took_ms = dice.between(*faults.sync_ms)
        if dice.chance(faults.stall_chance):
            took_ms += dice.between(*faults.stall_ms)
        self._free_at_s = max(self._free_at_s, loop.time()) + took_ms / 1000
        operation = _Operation(lane, loop.create_future(), apply, cut, seen)
        if not self._under_way:
            self._advanced_s = loop.time()
        self._under_way.append(operation)
        context = loop.world.context
        loop.call_at(self._free_at_s, self._finish, operation, what, context=context)
        return operation.done

    def is_quick_now(self) -> bool:
        """Draws whether a sync takes no time, which is never the case while another operation is
        pending."""
        chance = self.faults.quick_chance if self.loop.time() >= self._hangs_until_s else 0
        return chance > 0 and not self._under_way and self.dice.chance(chance)

    def _finish(self, operation: _Operation, what: str) -> None:
        if operation not in self._under_way:
            return
        self._under_way.remove(operation)
        self._advanced_s = self.loop.time()
        self.loop.note(f"{self.name} {what}")
        error = _error_of(operation.apply)
        if self.on_operation is not None:
            self.on_operation("after", what)
        if operation.done.done():
            return
        if error is None:
            operation.done.set_result(None)
        else:
            operation.done.set_exception(error)

    def process_died(self, lane: Lane) -> None:
        """Completes, cuts short or drops the operations that the process was waiting for."""
        for operation in [o for o in self._under_way if o.lane is lane]:
            self._under_way.remove(operation)
            done = operation.apply if self.dice.chance(self.half_done) else operation.cut
            if operation.seen is not None and self.dice.chance(self.half_done):
                done = operation.seen
            _error_of(done)

    def lose_power(self) -> None:
        for operation in self._under_way:
            _error_of(operation.apply if self.dice.chance(self.half_done) else operation.cut)
        self._under_way.clear()
        self._free_at_s = self._hangs_until_s = 0.0
        self._settle_directory(self.root)
        self.used_bytes = sum(len(file.data) for file in _files(self.root))

    def _settle_directory(self, directory: Directory) -> None:
        if directory.renamed:
            directory.renamed = False
            if self.dice.chance(0.5):
                directory.entries = dict(directory.durable)
            else:
                directory.durable = dict(directory.entries)
        for name in sorted({*directory.entries, *directory.durable}):
            seen, durable = directory.entries.get(name), directory.durable.get(name)
            kept = seen if seen is durable or self.dice.chance(0.5) else durable
            if kept is None:
                del directory.entries[name]
                continue
            directory.entries[name] = kept
            if isinstance(kept, Directory):
                self._settle_directory(kept)
            else:
                kept.lose_power(self.dice)
        directory.durable = dict(directory.entries)

    def corrupt(self, path: str, offset: int) -> None:
        """Flips a bit, on the platter and in every cache."""
        file = self.file(path)
        if offset < len(file.data):
            file.overwrite(offset, bytes([file.data[offset] ^ 1 << offset % 8]))

    def shorten(self, path: str, size_bytes: int) -> None:
        """Cuts a file while the power is off, as the repair of a file system may."""
        file = self.file(path)
        self.used_bytes -= max(len(file.data) - size_bytes, 0)
        del file.data[size_bytes:], file.durable[size_bytes:]

    def lose(self, path: str) -> None:
        """Removes a file while the power is off, as the repair of a file system may."""
        directory, name = self.directory(posixpath.dirname(path)), posixpath.basename(path)
        self.used_bytes -= _size(directory.entries.pop(name))
        directory.durable.pop(name, None)

    def hang(self, seconds: float) -> None:
        """Lets no further operation finish within this time."""
        self._hangs_until_s = self.loop.time() + seconds
        self._free_at_s = max(self._free_at_s, self._hangs_until_s)

    @property
    def hangs(self) -> bool:
        return self.loop.time() < self._hangs_until_s

    def stop_caller(self, lane: Lane) -> None:
        """Stops a process that has made a synchronous change, until the disk answers again."""
        if self.stops_callers and self.hangs and not lane.paused:
            self.loop.note(f"{lane.name} waits for its disk")
            lane.paused = True
            resume = partial(setattr, lane, "paused", False)
            self.loop.call_at(self._hangs_until_s, resume, context=self.loop.world.context)

    # All directories of a machine share one queue (ports.disk.DirectoryWatch).

    def waiting_ms(self) -> int:
        return int((self.loop.time() - self._advanced_s) * 1000) if self._under_way else 0

    def give_up(self) -> None:
        for operation in self._under_way:
            if not operation.done.done():
                operation.done.set_exception(os_error(errno.EIO, self.name))

    def sync_file(self, file: File, upto_count: int, path: str) -> None:
        """Completes a sync, or raises OSError and drops its pages if it is one that has to fail."""
        if self.failing_syncs and file.unsynced:
            self.failing_syncs -= 1
            file.fail_sync()
            raise os_error(errno.EIO, path)
        file.sync(upto_count)

    # -- names

    def find(self, path: str) -> File | Directory | None:
        node: File | Directory | None = self.root
        for part in _parts(path):
            node = node.entries.get(part) if isinstance(node, Directory) else None
        return node

    def file(self, path: str) -> File:
        node = self.find(path)
        if node is None:
            raise os_error(errno.ENOENT, path)
        if isinstance(node, Directory):
            raise os_error(errno.EISDIR, path)
        return node

    def directory(self, path: str) -> Directory:
        node = self.find(path)
        if node is None:
            raise os_error(errno.ENOENT, path)
        if isinstance(node, File):
            raise os_error(errno.ENOTDIR, path)
        return node

    def durable(self, path: str) -> bytes:
        """Returns the part of a file that survives a power failure, which is empty while its name
        is not durable."""
        node: File | Directory | None = self.root
        for part in _parts(path):
            node = node.durable.get(part) if isinstance(node, Directory) else None
        return bytes(node.durable) if isinstance(node, File) else b""

    def make_durable(self, path: str) -> None:
        """Makes the names in a directory durable, and those of the directories above it."""
        directory = self.root
        for part in _parts(path):
            below = directory.entries[part]
            directory.durable[part] = below
            assert isinstance(below, Directory)
            directory = below
        directory.durable = dict(directory.entries)
        directory.renamed = False

    def take(self, count: int, path: str) -> None:
        """Reserves space for `count` more bytes, or releases it if `count` is negative."""
        if count > 0 and self.used_bytes + count > self.capacity_bytes:
            raise os_error(errno.ENOSPC, path)
        self.used_bytes += count


class SimFile:
    """An open file (ports.disk.AppendFile and ReadFile)."""

    def __init__(self, disk: SimDisk, path: str, file: File) -> None:
        self.path = path
        self._disk = disk
        self._file = file
        self.is_queued = False
        self._closed = False

    def size(self) -> int:
        return len(self._file.data)

    def read_at(self, offset: int, limit: int) -> bytes:
        """Reads like a file descriptor: a rename of the file does not matter."""
        return self._file.read(offset, limit, self.path)

    def write_at(self, offset: int, data: BytesLike) -> None:
        content = bytes(data)
        platter = self._check()
        platter.take(max(0, offset + len(content) - len(self._file.data)), self.path)
        self._change(offset, content)

    def truncate(self, size: int) -> None:
        self._check().take(size - len(self._file.data), self.path)
        self._change(size, None)

    def _change(self, offset: int, content: bytes | None) -> None:
        if not self.is_queued:
            self._disk.platter.stop_caller(self._disk.lane)
        write_into(self._file.data, offset, content)
        self._file.unsynced.append((offset, content))
        self._file.mtime_ms = self._disk.platter.clock.wall_ms()

    async def sync(self) -> None:
        file = self._file
        apply = partial(self._check().sync_file, file, file.change_count, self.path)
        await self._disk.submit(f"syncs {self.path} of {len(file.data)}", apply)

    def sync_now(self) -> bool:
        if not self._check().is_quick_now():
            return False
        self._disk.platter.sync_file(self._file, self._file.change_count, self.path)
        return True

    def close(self) -> None:
        self._closed = True

    def _check(self) -> Platter:
        if self._closed:
            raise os_error(errno.EBADF, self.path)
        return self._disk.check(self.path)


class SimLock:
    """The locked file `in_use.lock` of a directory (ports.disk.DiskLock)."""

    def __init__(self, disk: SimDisk, directory: str) -> None:
        self._disk = disk
        self._directory = directory

    def release(self) -> None:
        platter = self._disk.platter
        if self._disk.lane.alive and platter.locks.get(self._directory) is self._disk.lane:
            del platter.locks[self._directory]
            directory = platter.directory(self._directory)
            for names in (directory.entries, directory.durable):
                names.pop(LOCK_NAME, None)


class SimDisk:
    """A machine's storage as seen by one process (ports.disk.Disk)."""

    def __init__(self, platter: Platter, lane: Lane) -> None:
        self.platter = platter
        self.lane = lane

    def check(self, path: str) -> Platter:
        """Raises OSError if the process has ended, so that it changes nothing any more."""
        if not self.lane.alive:
            raise os_error(errno.EIO, path)
        return self.platter

    async def submit(
        self,
        what: str,
        apply: Callable[[], None],
        cut: Callable[[], None] | None = None,
        seen: Callable[[], None] | None = None,
    ) -> None:
        await shielded(self.platter.submit(self.lane, what, apply, cut or _nothing, seen))

    def watch(self, directory: str) -> Platter:
        return self.platter

    async def in_thread[T](self, path: str, work: Callable[[], T]) -> T:
        if self.platter.hangs:
            await self.submit(f"answers about {path}", _nothing)
        return work()

    async def create_queued(self, path: str) -> SimFile:
        file = await self.in_thread(path, partial(self.create, path))
        file.is_queued = True
        return file

    # -- reading

    def exists(self, path: str) -> bool:
        return self.platter.find(path) is not None

    def is_dir(self, path: str) -> bool:
        return isinstance(self.platter.find(path), Directory)

    def list(self, path: str) -> list[str]:
        return sorted(self.platter.directory(path).entries)

    def scan(self, path: str) -> Iterator[str]:
        return reversed(self.list(path))

    def size(self, path: str) -> int:
        return len(self.platter.file(path).data)

    def mtime_ms(self, path: str) -> int:
        node = self.platter.find(path)
        if node is None:
            raise os_error(errno.ENOENT, path)
        return node.mtime_ms

    def read(self, path: str, *, offset: int = 0, limit: int) -> bytes:
        return self.platter.file(path).read(offset, limit, path)

    async def read_uncached(self, path: str, *, offset: int, limit: int) -> bytes:
        await asyncio.sleep(0)
        return self.platter.file(path).on_device().read(offset, limit, path)

    def read_spare(self, path: str) -> bytes:
        node = self.platter.find(path)
        return node.spare if isinstance(node, File) else b""

    def keep_spare(self, path: str, data: bytes) -> None:
        file = self.check(path).file(path)
        file.spare, file.spare_mtime_ms = data[:SPARE_BYTES], file.mtime_ms

    def spare_mtime_ms(self, path: str) -> int | None:
        node = self.platter.find(path)
        return node.spare_mtime_ms if isinstance(node, File) else None

    def free_bytes(self, path: str) -> int:
        return max(0, self.platter.capacity_bytes - self.platter.used_bytes)

    # -- creating names

    def make_dirs(self, path: str, mode: int = 0o755) -> None:
        platter = self.check(path)
        node = platter.root
        for part in _parts(path):
            below = node.entries.setdefault(part, Directory())
            if isinstance(below, File):
                raise os_error(errno.ENOTDIR, path)
            node = below

    def set_mode(self, path: str, mode: int) -> None:
        """Only checks that the disk works: simulated files have no modes."""
        self.check(path)

    def create(self, path: str) -> SimFile:
        platter = self.check(path)
        directory, name = platter.directory(posixpath.dirname(path)), posixpath.basename(path)
        if name in directory.entries:
            raise os_error(errno.EEXIST, path)
        file = File(mtime_ms=platter.clock.wall_ms())
        directory.entries[name] = file
        return SimFile(self, path, file)

    def open(self, path: str) -> SimFile:
        return SimFile(self, path, self.check(path).file(path))

    def open_to_read(self, path: str) -> SimFile:
        return self.open(path)

    def link(self, source: str, target: str) -> None:
        platter = self.check(target)
        directory, name = platter.directory(posixpath.dirname(target)), posixpath.basename(target)
        if name in directory.entries:
            raise os_error(errno.EEXIST, target)
        file = platter.file(source)
        platter.take(len(file.data), target)
        directory.entries[name] = file

    def lock(self, directory: str) -> SimLock:
        platter = self.check(directory)
        directory = posixpath.normpath(directory)
        names = platter.directory(directory).entries
        holder = platter.locks.get(directory)
        if holder is not None and holder.alive:
            raise StorageError(f"{directory} is in use by {holder.name}: stop that daemon first")
        platter.locks[directory] = self.lane
        names[LOCK_NAME] = File(data=bytearray(f"{self.lane.name}@{platter.name}".encode()))
        return SimLock(self, directory)

    # -- operations that are durable when they return

    async def write_atomic(self, path: str, data: bytes) -> None:
        platter = self.check(path)

        def apply() -> None:
            directory = platter.directory(posixpath.dirname(path))
            old = directory.entries.get(posixpath.basename(path))
            size = len(old.data) if isinstance(old, File) else 0
            platter.take(len(data) - size, path)
            directory.entries[posixpath.basename(path)] = File(
                bytearray(data),
                bytearray(data),
                mtime_ms=(now_ms := platter.clock.wall_ms()),
                spare=data[:SPARE_BYTES],
                spare_mtime_ms=now_ms,
            )
            directory.entries.pop(posixpath.basename(path) + ".tmp", None)
            platter.make_durable(posixpath.dirname(path))

        def cut() -> None:
            directory = platter.directory(posixpath.dirname(path))
            part = bytearray(data[: platter.dice.below(len(data) + 1)])
            name = posixpath.basename(path) + ".tmp"
            directory.entries[name] = directory.durable[name] = File(part, bytearray(part))

        await self.submit(f"replaces {path} with {len(data)}", apply, cut)

    async def rename(self, source: str, target: str) -> None:
        platter = self.check(source)

        old, new = posixpath.dirname(source), posixpath.dirname(target)

        def move() -> None:
            leaving, entering = platter.directory(old), platter.directory(new)
            if posixpath.basename(source) not in leaving.entries:
                raise os_error(errno.ENOENT, source)
            platter.used_bytes -= _size(entering.entries.get(posixpath.basename(target)))
            node = leaving.entries.pop(posixpath.basename(source))
            entering.entries[posixpath.basename(target)] = node

        def apply() -> None:
            move()
            for directory in (new, old):
                platter.make_durable(directory)

        def seen() -> None:
            move()
            platter.directory(new).renamed = True

        # A rename between two directories is atomic on a journaling file system.
        await self.submit(f"renames {source} to {target}", apply, seen=seen if old == new else None)

    async def remove(self, path: str) -> None:
        await self._remove(path, "removes")

    async def remove_tree(self, path: str) -> None:
        await self._remove(path, "removes the tree")

    async def _remove(self, path: str, verb: str) -> None:
        platter = self.check(path)

        def apply() -> None:
            above = platter.find(posixpath.dirname(path))
            if isinstance(above, Directory) and posixpath.basename(path) in above.entries:
                platter.used_bytes -= _size(above.entries.pop(posixpath.basename(path)))
                platter.make_durable(posixpath.dirname(path))

        await self.submit(f"{verb} {path}", apply)

    async def sync_dir(self, path: str) -> None:
        platter = self.check(path)

        def apply() -> None:
            platter.directory(path)
            platter.make_durable(path)

        await self.submit(f"syncs the directory {path}", apply)


def _parts(path: str) -> list[str]:
    return [part for part in posixpath.normpath(path).split("/") if part not in ("", ".")]


def _files(directory: Directory) -> Iterator[File]:
    for node in directory.entries.values():
        if isinstance(node, File):
            yield node
        else:
            yield from _files(node)


def _size(node: File | Directory | None) -> int:
    if isinstance(node, Directory):
        return sum(len(file.data) for file in _files(node))
    return 0 if node is None else len(node.data)


_TEXTS = {
    errno.ENOENT: "No such file or directory",
    errno.EEXIST: "File exists",
    errno.EISDIR: "Is a directory",
    errno.ENOTDIR: "Not a directory",
    errno.ENOSPC: "No space left on device",
    errno.EBADF: "Bad file descriptor",
    errno.EIO: "Input/output error",
}


def os_error(code: int, path: str) -> OSError:
    """Returns an OSError of the right subclass for the code, for example FileNotFoundError."""
    return OSError(code, _TEXTS[code], path)


def _error_of(work: Callable[[], None]) -> OSError | None:
    try:
        work()
    except OSError as error:
        return error
    return None


def _nothing() -> None: ...
