"""Driver. A simulated file server, and its mounts on several machines (ports.shared_files).

It does what NFS does, and more often:

- data that a machine has not synced reach the server later, page by page and in any order, even
  after their process has died; a machine that loses power loses these data;
- the server loses what was not synced when its power fails, and living machines send it again;
- while the server is away, requests wait. When their process has given up or was killed, the step
  at which it waited still takes effect later;
- with `late_ms`, a machine sees names, ends and contents that are this old, except after a change
  of its own to the same directory or file. Without `late_ms`, it sees the current state whenever it
  opens a file.
"""

from __future__ import annotations

import asyncio
import errno
import posixpath
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from hdfsd.base.ports import shared_files as steps
from simulator.ports.loop import SimLoop
from simulator.ports.randomness import SimDice

PAGE_BYTES = 64
PADDING = b"\xff"


@dataclass(frozen=True, slots=True)
class StorageFaults:
    late_ms: float = 0.0
    slow_chance: float = 0.0
    slow_ms: float = 100.0
    write_back_ms: float = 20.0
    """The mean time until a page that was not synced reaches the server."""


@dataclass(eq=False, slots=True)
class _Inode:
    data: bytearray = field(default_factory=bytearray)
    durable: bytes = b""


@dataclass(eq=False, slots=True)
class _Cached:
    """A machine's cached copy of a file, including the changes that it has not sent."""

    data: bytearray
    dirty: set[int]
    """The pages that are not durable on the server as far as this machine knows."""
    valid_until_s: float


class SharedStorage:
    """The file server. `files` has the files by path; directories have no entry there."""

    def __init__(self, loop: SimLoop, dice: SimDice) -> None:
        self.loop = loop
        self.dice = dice
        self.faults = StorageFaults()
        self.files: dict[str, _Inode] = {}
        self.directories: dict[str, None] = {"/": None}
        self.mounts: dict[str, Mount] = {}
        self._is_away = False
        self._parked: list[Callable[[], None]] = []

    def mount(self, machine: str) -> Mount:
        return self.mounts.setdefault(machine, Mount(self, machine))

    def leave(self) -> None:
        self.loop.note("the file server is away")
        self._is_away = True

    def return_(self) -> None:
        self.loop.note("the file server is back")
        self._is_away = False
        parked, self._parked = self._parked, []
        self.dice.shuffle(parked)
        for arrive in parked:
            arrive()

    def lose_power(self) -> None:
        """Restarts the server at once, losing unsynced data. Names are always durable."""
        self.loop.note("the file server loses what was not synced")
        for inode in self.files.values():
            inode.data = bytearray(inode.durable)

    def when_there(self, arrive: Callable[[], None]) -> None:
        if self._is_away:
            self._parked.append(arrive)
        else:
            arrive()


Outcome = asyncio.Future[tuple[OSError | None, Any]]
Opened = dict[str, _Inode]
"""The files that a process has open for writing, by the names that they had then."""


class Mount:
    """The server as one machine sees it, shared by its processes."""

    def __init__(self, storage: SharedStorage, machine: str) -> None:
        self.storage = storage
        self.machine = machine
        self._cached: dict[_Inode, _Cached] = {}
        self._names: dict[str, _Inode] = {}
        self._names_valid_until_s = 0.0
        self._power = 0
        """The number of power failures so far. A request from before the last one is dropped."""

    def lose_power(self) -> None:
        self._cached.clear()
        self._names_valid_until_s = 0.0
        self._power += 1

    def submit(
        self, step: steps.Step, opened: Opened
    ) -> asyncio.Future[tuple[OSError | None, Any]]:
        """Carries out a step after some time, even if nobody waits for it any more."""
        storage, loop, power = self.storage, self.storage.loop, self._power
        done: Outcome = loop.create_future()

        def arrive() -> None:
            if power != self._power:
                return
            error, result = None, None
            try:
                result = self._apply(step, opened)
            except OSError as raised:
                error = raised
            loop.note(f"{self.machine} {type(step).__name__} {posixpath.basename(step.path)}")
            if not done.done():
                done.set_result((error, result))

        faults, dice = storage.faults, storage.dice
        delay_ms = dice.between(0.05, 1.0)
        if dice.chance(faults.slow_chance):
            delay_ms += dice.between(0.0, faults.slow_ms)
        if isinstance(step, steps.Write):
            # The data are in this machine's memory before the sync begins.
            try:
                self._write(step, opened)
            except OSError as raised:
                done.set_result((raised, None))
                return done
        context = loop.world.context
        loop.call_later(delay_ms / 1000, storage.when_there, arrive, context=context)
        return done

    # -- names

    def _lookup(self, path: str) -> _Inode:
        """Returns the file that this machine finds under a name."""
        storage, now_s = self.storage, self.storage.loop.time()
        inode = self._names.get(path) if now_s < self._names_valid_until_s else None
        if inode is None or inode not in storage.files.values():
            # The server does not know the file any more (ESTALE), so its name is looked up again.
            self._refresh_names()
            inode = self._names.get(path)
        if inode is None:
            raise _os_error(errno.ENOENT, path)
        return inode

    def _open(self, path: str, opened: Opened) -> _Inode:
        """Opens a file for writing. It stays open even if it is renamed or another file takes its
        name."""
        inode = opened.get(path)
        if inode is None:
            inode = opened[path] = self._lookup(path)
        elif inode not in self.storage.files.values():
            raise _os_error(errno.ESTALE, path)
        return inode

    def _refresh_names(self) -> None:
        self._names = dict(self.storage.files)
        self._names_valid_until_s = self._valid_until_s()

    def _valid_until_s(self) -> float:
        late_ms = self.storage.faults.late_ms
        if not late_ms:
            return 0.0
        return self.storage.loop.time() + self.storage.dice.between(0.0, late_ms) / 1000

    # -- contents

    def _content(self, inode: _Inode, *, fresh: bool = False) -> _Cached:
        """Returns the file as this machine sees it, including the changes that it has not sent."""
        known = self._cached.get(inode)
        if known is not None and not fresh and self.storage.loop.time() < known.valid_until_s:
            return known
        data, dirty = bytearray(inode.data), known.dirty if known is not None else set()
        if known is not None:
            for page in dirty:
                _copy_page(known.data, data, page)
        self._cached[inode] = found = _Cached(data, dirty, self._valid_until_s())
        return found

    def _write(self, step: steps.Write, opened: Opened) -> None:
        inode = self._open(step.path, opened)
        content = self._content(inode)
        size, end = len(content.data), step.offset + len(step.data)
        if step.block_bytes and end > size:
            blocks = -(-(end - size) // step.block_bytes)
            self._put(content, size, PADDING * (blocks * step.block_bytes))
        self._put(content, step.offset, step.data)
        delay_s = self.storage.dice.between(0.0, 2 * self.storage.faults.write_back_ms) / 1000
        context = self.storage.loop.world.context
        self.storage.loop.call_later(
            delay_s, self.storage.when_there, lambda: self._write_back(inode), context=context
        )

    def _put(self, content: _Cached, offset: int, data: bytes) -> None:
        if len(content.data) < offset:
            content.data += bytes(offset - len(content.data))
        content.data[offset : offset + len(data)] = data
        content.dirty.update(range(offset // PAGE_BYTES, -(-(offset + len(data)) // PAGE_BYTES)))

    def _write_back(self, inode: _Inode) -> None:
        """Sends some pages. They stay dirty: the server may lose them before they are synced."""
        content = self._cached.get(inode)
        if content is not None:
            for page in sorted(content.dirty):
                if self.storage.dice.chance(0.5):
                    _copy_page(content.data, inode.data, page)

    def _sync(self, inode: _Inode) -> None:
        content = self._cached.get(inode)
        if content is not None:
            for page in sorted(content.dirty):
                _copy_page(content.data, inode.data, page)
            content.dirty.clear()
        inode.durable = bytes(inode.data)

    # -- steps

    def _apply(self, step: steps.Step, opened: Opened) -> Any:
        storage = self.storage
        match step:
            case steps.Names(path):
                if path not in storage.directories:
                    raise _os_error(errno.ENOENT, path)
                if storage.loop.time() >= self._names_valid_until_s:
                    self._refresh_names()
                return sorted(
                    posixpath.basename(name)
                    for name in self._names
                    if posixpath.dirname(name) == path
                )
            case steps.Read(path, offset, limit):
                return bytes(self._content(self._lookup(path)).data[offset : offset + limit])
            case steps.Find(path) | steps.Expect(path, _):
                try:
                    return bytes(self._content(self._lookup(path)).data)
                except FileNotFoundError:
                    return None
            case steps.Refresh(path):
                opened.pop(path, None)
                self._content(self._lookup(path), fresh=True)
            case steps.Write(path, _, _, sync):
                if sync:
                    self._sync(self._open(path, opened))
            case steps.MakeDirectory(path):
                storage.directories[path] = None
            case steps.Cut(path, size):
                inode = self._open(path, opened)
                del opened[path]
                self._sync(inode)
                del inode.data[size:]
                inode.durable = bytes(inode.data)
                self._content(inode, fresh=True)
            case _:
                opened.pop(step.path, None)
                self._change_names(step)
                if isinstance(step, steps.Create):
                    opened[step.path] = storage.files[step.path]
        return None

    def _change_names(self, step: steps.Step) -> None:
        """Changes names on the server. The machine that asked then sees the server's current
        names."""
        files = self.storage.files
        match step:
            case steps.Create(path, data):
                if path in files:
                    raise _os_error(errno.EEXIST, path)
                files[path] = _Inode(bytearray(data), bytes(data))
            case steps.Replace(path, data):
                files[path] = _Inode(bytearray(data), bytes(data))
            case steps.Rename(path, target, replaces):
                if path not in files:
                    raise _os_error(errno.ENOENT, path)
                if target in files and not replaces:
                    raise _os_error(errno.EEXIST, path)
                files[target] = files.pop(path)
            case steps.Remove(path):
                for name in [n for n in files if n == path or n.startswith(f"{path}/")]:
                    del files[name]
        self._refresh_names()


class SimSharedFiles:
    """The requests of one process (ports.shared_files.SharedFiles)."""

    def __init__(self, mount: Mount, timeout_ms: int) -> None:
        self._mount = mount
        self._timeout_ms = timeout_ms
        self._hanging: asyncio.Future[Any] | None = None
        self._opened: Opened = {}

    async def run(self, *request: steps.Step) -> list[Any]:
        results: list[Any] = []
        loop = asyncio.get_running_loop()
        end_s = loop.time() + self._timeout_ms / 1000
        for step in request:
            if self._hanging is not None and not self._hanging.done():
                raise _os_error(errno.ETIMEDOUT, step.path)
            done = self._mount.submit(step, self._opened)
            await asyncio.wait((done,), timeout=max(0.0, end_s - loop.time()))
            if not done.done():
                self._hanging = done
                raise _os_error(errno.ETIMEDOUT, step.path)
            error, result = done.result()
            if error is not None:
                raise error
            results.append(result)
            if isinstance(step, steps.Expect) and result != step.data:
                break
        return results

    async def close(self) -> None: ...


def _copy_page(source: bytearray, target: bytearray, page: int) -> None:
    start = page * PAGE_BYTES
    data = source[start : start + PAGE_BYTES]
    if len(target) < start:
        target += bytes(start - len(target))
    target[start : start + len(data)] = data


_TEXTS = {
    errno.ENOENT: "No such file or directory",
    errno.EEXIST: "File exists",
    errno.ESTALE: "Stale file handle",
    errno.ETIMEDOUT: "Connection timed out",
}


def _os_error(code: int, path: str) -> OSError:
    """Returns an OSError of the right subclass for the code."""
    return OSError(code, _TEXTS[code], path)
