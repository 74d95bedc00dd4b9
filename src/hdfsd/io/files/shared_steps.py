"""Adapter. Executes requests for shared files, in a process of its own (io.files.shared_files).

It blocks, so nothing else may run in this process. Names are looked up in a directory that was just
opened, and files are opened for every read: with close-to-open consistency (NFS), both ask the
server for changes by other machines.
"""

from __future__ import annotations

import errno
import marshal
import os
import shutil
import signal
import socket
import struct
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any, get_args

from hdfsd.base.ports import shared_files as steps
from hdfsd.base.storage.directory_sync import open_directory, sync_directory

SMALL_FILE_BYTES_MAX = 1 << 16
STALE_READS_MAX = 5
"""The number of attempts to read a file that other machines keep replacing."""
NO_LINKS = (errno.EPERM, errno.ENOSYS, errno.EOPNOTSUPP, errno.EMLINK)
"""The errors of file systems without hard links."""
PADDING = b"\xff"
HEAD = struct.Struct(">I")
KINDS: tuple[type, ...] = get_args(steps.Step)
"""The classes of steps. A request names the class of each step by its index here."""


class StepRunner:
    """The executor of steps. A file that is written stays open until it is renamed or replaced."""

    def __init__(self) -> None:
        self._open: dict[str, int] = {}
        self._actions: dict[type, Callable[[Any], Any]] = {
            steps.Names: lambda step: _again_when_stale(lambda: _names(step.path)),
            steps.Read: lambda step: _again_when_stale(lambda: _read(*step)),
            steps.Find: lambda step: _again_when_stale(lambda: _find(step.path)),
            steps.Expect: lambda step: _again_when_stale(lambda: _find(step.path)),
            steps.Refresh: self._refresh,
            steps.Create: self._create,
            steps.Write: self._write,
            steps.Cut: self._cut,
            steps.Replace: self._replace,
            steps.Rename: self._rename,
            steps.Remove: self._remove,
            steps.MakeDirectory: lambda step: os.makedirs(step.path, 0o700, exist_ok=True),
        }

    def run(self, request: Sequence[steps.Step], goes_on: Callable[[], bool]) -> list[Any]:
        """Executes steps as long as `goes_on` returns True before each. Raises OSError with the
        path of the step that failed."""
        results: list[Any] = []
        for step in request:
            if not goes_on():
                raise OSError(errno.ECANCELED, os.strerror(errno.ECANCELED), step.path)
            try:
                result = self._actions[type(step)](step)
            except OSError as error:
                raise OSError(error.errno, error.strerror, step.path) from error
            results.append(result)
            if isinstance(step, steps.Expect) and result != step.data:
                break
        return results

    def close(self) -> None:
        for path in list(self._open):
            self._forget(path)

    def _forget(self, path: str) -> None:
        descriptor = self._open.pop(path, None)
        if descriptor is not None:
            os.close(descriptor)

    def _refresh(self, step: steps.Refresh) -> None:
        # The name may refer to another file now than when it was opened.
        self._forget(step.path)
        os.utime(step.path)

    def _create(self, step: steps.Create) -> None:
        self._forget(step.path)
        flags = os.O_RDWR | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC
        self._open[step.path] = descriptor = os.open(step.path, flags, 0o644)
        _write_all(descriptor, step.data, 0)
        os.fsync(descriptor)
        sync_directory(os.path.dirname(step.path))

    def _write(self, step: steps.Write) -> None:
        descriptor = self._open.get(step.path)
        if descriptor is None:
            descriptor = os.open(step.path, os.O_RDWR | os.O_CLOEXEC)
            self._open[step.path] = descriptor
        if step.block_bytes:
            size = os.fstat(descriptor).st_size
            missing = step.offset + len(step.data) - size
            if missing > 0:
                blocks = -(-missing // step.block_bytes)
                _write_all(descriptor, PADDING * (blocks * step.block_bytes), size)
        _write_all(descriptor, step.data, step.offset)
        if step.sync:
            os.fdatasync(descriptor)

    def _cut(self, step: steps.Cut) -> None:
        descriptor = self._open.get(step.path)
        if descriptor is None:
            descriptor = self._open[step.path] = os.open(step.path, os.O_RDWR | os.O_CLOEXEC)
        os.ftruncate(descriptor, step.size)
        os.fsync(descriptor)
        self._forget(step.path)

    def _replace(self, step: steps.Replace) -> None:
        self._forget(step.path)
        temporary = f"{step.path}.tmp"
        descriptor = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_CLOEXEC, 0o644)
        try:
            _write_all(descriptor, step.data, 0)
            os.fsync(descriptor)
        finally:
            os.close(descriptor)
        os.replace(temporary, step.path)
        sync_directory(os.path.dirname(step.path))

    def _rename(self, step: steps.Rename) -> None:
        self._forget(step.path)
        if step.replaces:
            os.rename(step.path, step.target)
        else:
            _rename_to_new(step.path, step.target)
        sync_directory(os.path.dirname(step.target))

    def _remove(self, step: steps.Remove) -> None:
        self._forget(step.path)
        try:
            if os.path.isdir(step.path):
                shutil.rmtree(step.path)
            else:
                os.unlink(step.path)
        except FileNotFoundError:
            return
        sync_directory(os.path.dirname(step.path))


def _names(path: str) -> list[str]:
    descriptor = open_directory(path)
    try:
        return sorted(os.listdir(descriptor))
    finally:
        os.close(descriptor)


def _read(path: str, offset: int, limit: int) -> bytes:
    directory = open_directory(os.path.dirname(path))
    try:
        name = os.path.basename(path)
        descriptor = os.open(name, os.O_RDONLY | os.O_CLOEXEC, dir_fd=directory)
    finally:
        os.close(directory)
    try:
        parts: list[bytes] = []
        while limit > 0 and (part := os.pread(descriptor, limit, offset)):
            parts.append(part)
            offset, limit = offset + len(part), limit - len(part)
        return b"".join(parts)
    finally:
        os.close(descriptor)


def _find(path: str) -> bytes | None:
    try:
        return _read(path, 0, SMALL_FILE_BYTES_MAX)
    except FileNotFoundError:
        return None


def _again_when_stale[T](read: Callable[[], T]) -> T:
    """Repeats a read that fails with ESTALE, which NFS returns for a file that was replaced after
    it was opened."""
    for _ in range(STALE_READS_MAX - 1):
        try:
            return read()
        except OSError as error:
            if error.errno != errno.ESTALE:
                raise
    return read()


def _rename_to_new(path: str, target: str) -> None:
    """Renames a file unless the target exists. This uses a link, because Linux has no such rename
    for NFS."""
    try:
        os.link(path, target)
    except FileExistsError:
        # The server may have created the link already, and its answer was lost.
        if not os.path.samefile(path, target):
            raise
    except OSError as error:
        if error.errno not in NO_LINKS:
            raise
        if os.path.exists(target):
            raise FileExistsError(errno.EEXIST, os.strerror(errno.EEXIST)) from error
        os.rename(path, target)
        return
    os.unlink(path)


def _write_all(descriptor: int, data: bytes, offset: int) -> None:
    rest = memoryview(data)
    while rest:
        written = os.pwrite(descriptor, rest, offset)
        rest, offset = rest[written:], offset + written


# -- the process -----------------------------------------------------------------------------


def pack(value: Any) -> bytes:
    """Encodes a message between the two processes, which run the same Python."""
    body = marshal.dumps(value)
    return HEAD.pack(len(body)) + body


def pack_request(request: Sequence[steps.Step]) -> bytes:
    return pack([(KINDS.index(type(step)), tuple(step)) for step in request])


def serve(channel: socket.socket) -> None:
    """Executes requests until the other process ends."""
    runner, parent = StepRunner(), os.getppid()

    def goes_on() -> bool:
        # After a step that hung, the next one must not run for a NameNode that was killed.
        return os.getppid() == parent

    while (head := _receive(channel, HEAD.size)) and (
        body := _receive(channel, HEAD.unpack(head)[0])
    ):
        request = [KINDS[kind](*fields) for kind, fields in marshal.loads(body)]
        answer: tuple[object, ...]
        try:
            answer = (0, runner.run(request, goes_on))
        except OSError as error:
            answer = (error.errno or errno.EIO, error.strerror, error.filename)
        channel.sendall(pack(answer))


def _receive(channel: socket.socket, size: int) -> bytes:
    """Returns exactly `size` bytes, or no bytes if the other process has ended."""
    parts = bytearray()
    while len(parts) < size:
        part = channel.recv(size - len(parts))
        if not part:
            return b""
        parts += part
    return bytes(parts)


def main() -> None:
    # The NameNode handles these signals, and this process ends when the NameNode has ended.
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.SIG_IGN)
    with socket.socket(fileno=0) as channel, suppress(ConnectionError):
        serve(channel)
    os._exit(0)


if __name__ == "__main__":
    main()
