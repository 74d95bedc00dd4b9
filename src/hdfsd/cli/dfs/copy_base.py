"""Adapter. The base of cp, put and get: copies files and whole trees.

Small files are copied by several threads, unless `-t` says how many to use.
"""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from queue import SimpleQueue
from types import TracebackType
from typing import Self

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import HdfsdError
from hdfsd.cli.dfs.copy_progress import CopyProgress
from hdfsd.cli.dfs.destination import CommandWithDestination
from hdfsd.cli.dfs.file_copy import (
    PLAIN_ATTRIBUTES,
    Attribute,
    CopyOptions,
    keep_attributes,
    make_directory,
    prepare_directory,
    refuse_one_raw,
    write_file,
)
from hdfsd.client.file_reader import Span
from hdfsd.client.fs.filesystems import FileSystems
from hdfsd.client.replacement import COPYING_SUFFIX
from hdfsd.tools.console.interruptions import cleaning_up_at_signals
from hdfsd.tools.console.paths_and_commands import Item, Options, PathError
from hdfsd.tools.console.valued_options import integer

THREADS = 32
"""The number of threads that copy small files unless `-t` is given."""
LARGE_BYTES = 4 << 20
"""The size above which files are copied one at a time, as by Hadoop's shell, unless `-t` is
given."""
WAITING_MAX = 1024


class CopyCommand(CommandWithDestination):
    """A command that copies. Subclasses call `take_copy_options`."""

    copying: CopyOptions
    deletes_sources = False
    thread_count: int | None = None
    waiting_max = WAITING_MAX
    in_new_directory = False
    """Whether this command created the destination, which therefore has no older entries."""
    _threads: CopyThreads | None = None

    def take_copy_options(self, chosen: Options, kept: frozenset[Attribute] = frozenset()) -> None:
        self.take_thread_options(chosen)
        self.overwrite, self.recursive = "f" in chosen, True
        self.copying = CopyOptions(
            overwrite=self.overwrite,
            direct="d" in chosen,
            lazy_persist="l" in chosen,
            verify="ignoreCrc" not in chosen,
            with_checksums="crc" in chosen,
            kept=PLAIN_ATTRIBUTES if "p" in chosen else kept,
        )

    def take_thread_options(self, chosen: Options) -> None:
        """Applies `-t` and `-q`. Fewer than one thread means one, and a queue size below one is
        ignored."""
        if (count := chosen.values.get("t")) is not None:
            self.thread_count = max(1, integer(count))
        if (size := chosen.values.get("q")) is not None and integer(size) > 0:
            self.waiting_max = integer(size)

    def run(self, words: Sequence[str]) -> int:
        self.progress = CopyProgress()
        try:
            with cleaning_up_at_signals():
                return super().run(words)
        finally:
            self.progress.clear()

    def process_arguments(self, items: Sequence[Item]) -> None:
        count = self.thread_count or THREADS
        if count == 1 or (len(items) < 2 and not any(item.is_directory for item in items)):
            super().process_arguments(items)
            return
        conf = self.filesystems.conf
        with CopyThreads(conf, count, self.waiting_max, super().report) as self._threads:
            super().process_arguments(items)
            self._threads.finish()

    def report(self, error: Exception) -> None:
        self.finish_copies()
        super().report(error)

    def warn(self, message: str) -> None:
        self.progress.clear()
        super().warn(message)

    def finish_copies(self) -> None:
        """Waits for all copies so far, and reports their errors."""
        if self._threads is not None:
            self._threads.finish()

    def process(self, item: Item) -> None:
        if item.need().is_link:
            raise PathError(item.text, "Operation not supported")
        if item.is_directory:
            return
        target = self.place_of(item)
        is_known = target is self.destination or self.in_new_directory
        copy = partial(self.copy, item, target, is_known)
        if self._threads is None or (
            self.thread_count is None and item.need().length > LARGE_BYTES
        ):
            copy(self.filesystems)
        else:
            # One file's name may be another's temporary name, so they must not run together.
            self._threads.submit(target.path.replace(COPYING_SUFFIX, ""), copy)

    def copy(self, source: Item, target: Item, is_known: bool, filesystems: FileSystems) -> None:
        """Copies one file with the connections of the calling thread. `is_known` says that the
        target's status has been read."""
        source = replace(source, filesystem=filesystems.of(source.filesystem.uri))
        target = replace(target, filesystem=filesystems.of(target.filesystem.uri))
        if not is_known:
            target.refresh()
        refuse_one_raw(source, target)
        # As in Hadoop, a file may be rewritten under its own URI.
        if self.overwrite and (self.deletes_sources or source.uri != target.uri):
            _refuse_same_file(filesystems, source, target)
        span = Span(verify=self.copying.verify)
        self.write(source.filesystem.read(source.path, span), target, source)
        keep_attributes(source, target, self.copying.kept)

    def write(self, chunks: Iterator[bytes], target: Item, source: Item | None = None) -> None:
        """Writes a file and shows the progress."""
        chunks = self.progress.counted(chunks)
        if self._threads is not None:
            chunks = self._threads.stoppable(chunks)
        write_file(chunks, target, self.copying, source)

    @contextmanager
    def inside(self, directory: Item) -> Iterator[None]:
        outer, was_new = self.destination, self.in_new_directory
        try:
            target = self.place_of(directory) if was_new else self.target_of(directory)
            refuse_one_raw(directory, target)
            if not target.exists:
                self.in_new_directory = True
            elif not target.is_directory:
                raise PathError(target.text, "Is not a directory")
            make_directory(directory, target, self.copying.kept)
            prepare_directory(directory, target)
            self.destination = target
            with super().inside(directory):
                yield
            if self.copying.kept:
                # Copies into the directory change its times.
                self.finish_copies()
            keep_attributes(directory, target, self.copying.kept)
        finally:
            self.destination, self.in_new_directory = outer, was_new


def _refuse_same_file(filesystems: FileSystems, source: Item, target: Item) -> None:
    old, new = source.need(), target.status
    if new and (old.file_id, old.modified_ms) == (new.file_id, new.modified_ms):
        # These imports would slow down all other copies.
        from hdfsd.tools.copying.aliases import overlap_of
        from hdfsd.tools.copying.places import Clients

        clients = Clients(filesystems.conf)
        clients.filesystems = filesystems
        if overlap_of(clients.place(source.uri), clients.place(target.uri)).holds_target:
            raise HdfsdError(f"`{source.text}' to `{target.uri}': are identical")


# --- threads ---
#
# Runs copies in several threads, each with its own connections. Their errors are reported in the
# order of the copies, as if there were one thread.

Job = Callable[[FileSystems], None]
Report = Callable[[Exception], None]


class CopyStopped(HdfsdError):
    """A copy is incomplete because the command is ending."""


class CopyThreads:
    """The threads of one command, as a context manager. If it ends with an error, such as Ctrl-C,
    the running copies stop at their next chunk and remove what they have written."""

    def __init__(self, conf: Configuration, count: int, waiting_max: int, report: Report) -> None:
        """Prepares up to `count` threads, for which at most `waiting_max` copies may wait."""
        self._conf = conf
        self._count = count
        self._unfinished_max = count + waiting_max
        self._report = report
        self._jobs: SimpleQueue[tuple[Job, Future[None]] | None] = SimpleQueue()
        self._results: deque[tuple[str, Future[None]]] = deque()
        self._targets: set[str] = set()
        self._threads: list[threading.Thread] = []
        self._stopped = threading.Event()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        if error is not None:
            self._stopped.set()
        for _ in self._threads:
            self._jobs.put(None)
        for thread in self._threads:
            thread.join()

    def submit(self, target: str, job: Job) -> None:
        """Queues a job. It first waits for the oldest jobs if too many are unfinished, or if one of
        them writes the same target."""
        while len(self._results) >= self._unfinished_max or target in self._targets:
            self._take_oldest()
        result: Future[None] = Future()
        self._results.append((target, result))
        self._targets.add(target)
        self._jobs.put((job, result))
        if len(self._threads) < min(self._count, len(self._results)):
            # These are daemon threads, so that a second Ctrl-C does not wait for them.
            thread = threading.Thread(target=self._work, daemon=True)
            self._threads.append(thread)
            thread.start()

    def finish(self) -> None:
        """Waits for all copies and reports their errors."""
        while self._results:
            self._take_oldest()

    def _take_oldest(self) -> None:
        target, result = self._results[0]
        error = result.exception()
        self._results.popleft()
        self._targets.remove(target)
        if isinstance(error, HdfsdError | OSError):
            self._report(error)
        elif error is not None:
            raise error

    def _work(self) -> None:
        filesystems = FileSystems(self._conf)
        try:
            while (task := self._jobs.get()) is not None:
                job, result = task
                try:
                    self._check()
                    job(filesystems)
                except BaseException as error:  # noqa: BLE001 - raised by the main thread
                    result.set_exception(error)
                else:
                    result.set_result(None)
        finally:
            filesystems.close()

    def _check(self) -> None:
        if self._stopped.is_set():
            raise CopyStopped("the command was interrupted")

    def stoppable(self, chunks: Iterator[bytes]) -> Iterator[bytes]:
        """Yields the chunks. Raises CopyStopped once the command is ending."""
        for chunk in chunks:
            self._check()
            yield chunk
