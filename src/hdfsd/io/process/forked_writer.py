"""Adapter. A forked child works on its copy of memory while the parent continues (D7, P7)."""

from __future__ import annotations

import asyncio
import contextlib
import gc
import hashlib
import io
import logging
import os
import signal
from collections.abc import Callable, Iterator, Sequence

from hdfsd.io.child_module import raise_oom_score
from hdfsd.io.daemon_threads import in_daemon_thread
from hdfsd.ports.forked_writer import SnapshotFailed, SnapshotLost, WrittenFile

log = logging.getLogger(__name__)

BUFFER_BYTES = 1 << 20
REPORT_BYTES_MAX = 1 << 16
CLEAN_UP_S = 2
FILE_MODE = 0o644
DONE = "done"
"""The first word in the report of a child that has succeeded."""
FAILED = "failed"
NO_MEMORY = "memory"
"""The first word in the report of a child that ran out of memory."""
SEPARATOR = "\0"
"""The character that precedes each of the child's warnings in its report."""


class ForkingSnapshotWriter:
    """A ports.forked_writer.SnapshotWriter that forks one child process for each call."""

    async def write(
        self, paths: Sequence[str], chunks: Callable[[], Iterator[bytes]]
    ) -> WrittenFile:
        parent = os.getpid()

        def work() -> str:
            size, md5_hex = _write_files(paths, _while_child_of(parent, chunks()))
            return f"{size} {md5_hex}"

        try:
            size, md5_hex = (await _in_child(work)).split()
        except SnapshotFailed as error:
            await _clean_up(lambda: _remove(paths))
            raise SnapshotFailed(f"cannot write {paths[0]}: {error}", error.cause) from error
        except BaseException:
            await _clean_up(lambda: _remove(paths))
            raise
        return WrittenFile(int(size), md5_hex)

    async def look(self, check: Callable[[], None]) -> None:
        def work() -> str:
            check()
            return ""

        await _in_child(work)


async def _in_child(work: Callable[[], str]) -> str:
    """Runs `work` in a forked child and returns its result. Raises SnapshotFailed with the
    cause."""
    reader, writer = os.pipe()
    try:
        child = os.fork()
    except OSError as error:
        os.close(reader)
        os.close(writer)
        raise SnapshotLost(f"cannot start a child process: {error.strerror}") from error
    if child == 0:
        os.close(reader)
        _child(writer, work)
    raise_oom_score(child)  # The child does this too, because either process may run first.
    os.close(writer)
    try:
        report = await _read_all(reader)
    except BaseException:
        os.kill(child, signal.SIGKILL)
        raise
    finally:
        os.close(reader)
        await _clean_up(lambda: os.waitpid(child, 0))
    report, *warnings = report.split(SEPARATOR)
    for warning in warnings:
        log.warning("%s", warning)
    word, _, rest = report.partition(" ")
    if word == DONE:
        return rest
    if word == FAILED:
        raise SnapshotFailed(rest, rest.partition(":")[0])
    raise SnapshotLost(rest or "the child process was killed; is the machine out of memory?")


async def _clean_up(work: Callable[[], object]) -> None:
    """Runs work in a thread, and leaves it behind if it takes long. Even a killed child does not
    end while it waits for a disk, and a transition to active may be waiting for this (R8)."""
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(CLEAN_UP_S):
            await in_daemon_thread(work)


def _remove(paths: Sequence[str]) -> None:
    for path in paths:
        with contextlib.suppress(OSError):
            os.unlink(path)


async def _read_all(pipe: int) -> str:
    """Reads the child's report until its end of the pipe is closed, which is at its exit."""
    os.set_blocking(pipe, False)
    loop = asyncio.get_running_loop()
    readable = asyncio.Event()
    loop.add_reader(pipe, readable.set)
    report = b""
    try:
        while True:
            await readable.wait()
            readable.clear()
            try:
                piece = os.read(pipe, REPORT_BYTES_MAX)
            except BlockingIOError:
                continue
            if not piece:
                return report.decode("utf-8", "replace")
            report = (report + piece)[:REPORT_BYTES_MAX]
    finally:
        loop.remove_reader(pipe)


def _child(pipe: int, work: Callable[[], str]) -> None:
    """Runs the child's work and exits. It never returns, because the child must not run the
    parent's loop, handlers or exit hooks."""
    code, warnings = 1, io.StringIO()
    try:
        raise_oom_score(os.getpid())
        # Sockets and locks held here would outlive a killed parent.
        os.closerange(3, pipe)
        os.closerange(pipe + 1, os.sysconf("SC_OPEN_MAX"))
        # The log's descriptor is closed, and the image file may reuse it.
        _log_to(warnings)
        # A collection would touch every page and undo copy-on-write.
        gc.disable()
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        signal.signal(signal.SIGINT, signal.SIG_DFL)
        with contextlib.suppress(OSError):
            os.nice(5)
        report, code = f"{DONE} {work()}", 0
    except BaseException as error:  # noqa: BLE001 - reported to the parent, which raises it
        word = NO_MEMORY if isinstance(error, MemoryError) else FAILED
        report = f"{word} {type(error).__name__}: {error}"
    finally:
        with contextlib.suppress(OSError):
            os.write(
                pipe, (report + warnings.getvalue()).encode(errors="replace")[:REPORT_BYTES_MAX]
            )
        os._exit(code)


def _log_to(warnings: io.StringIO) -> None:
    """Replaces all handlers by one that collects warnings for the parent's log."""
    for logger in logging.root.manager.loggerDict.values():
        if isinstance(logger, logging.Logger):
            logger.handlers = [logging.NullHandler()]
    handler = logging.StreamHandler(warnings)
    handler.terminator = ""
    handler.setFormatter(logging.Formatter(f"{SEPARATOR}%(message)s"))
    logging.root.handlers = [handler]
    logging.disable(logging.INFO)


def _while_child_of(parent: int, chunks: Iterator[bytes]) -> Iterator[bytes]:
    for chunk in chunks:
        if os.getppid() != parent:
            raise SnapshotFailed("the NameNode has ended")
        yield chunk


def _write_files(paths: Sequence[str], chunks: Iterator[bytes]) -> tuple[int, str]:
    files = [os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, FILE_MODE) for path in paths]
    digest = hashlib.md5(usedforsecurity=False)
    size = 0
    buffer = bytearray()
    for chunk in chunks:
        buffer += chunk
        if len(buffer) >= BUFFER_BYTES:
            size += _flush(files, buffer, digest)
    size += _flush(files, buffer, digest)
    for file in files:
        os.fsync(file)
        os.close(file)
    return size, digest.hexdigest()


def _flush(files: list[int], buffer: bytearray, digest: hashlib._Hash) -> int:
    size = len(buffer)
    digest.update(buffer)
    for file in files:
        view = memoryview(buffer)
        while view:
            view = view[os.write(file, view) :]
        view.release()
    buffer.clear()
    return size
