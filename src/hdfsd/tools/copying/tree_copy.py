"""Adapter. Copies trees: the caller's thread walks them, and workers copy the files.

The walk holds one page of each directory that it is in, and waits when the workers' queue is full.
So memory does not grow with the number of files.
"""

from __future__ import annotations

import os
import queue
import threading
from collections.abc import Callable, Container, Iterator
from contextlib import AbstractContextManager, closing, contextmanager, nullcontext, suppress
from dataclasses import dataclass
from functools import partial
from itertools import islice
from typing import Any, Self

from hdfsd.base.errors import HdfsdError, IOFault
from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.client.fs.runners import BatchingRunner
from hdfsd.tools.copying.attributes import Attributes
from hdfsd.tools.copying.file_copy import FileCopier
from hdfsd.tools.copying.handles import StrayKeys
from hdfsd.tools.copying.places import Clients, Place
from hdfsd.tools.copying.rules import Rules
from hdfsd.tools.copying.shared_clients import SharedClients
from hdfsd.tools.copying.tally import MKDIR, Tally, Unreadable, reading

LISTED_MAX = 10_000
"""The most entries of a directory that are remembered. Any others are looked up one by one."""
STOP_S = 5.0
"""How long an interrupted copy waits for its workers to delete their temporary files."""
Lookup = Callable[[str], FileStatus | None]


@dataclass(slots=True)
class Entry:
    """A file or directory whose copy is unfinished."""

    source: Place
    status: FileStatus
    target: Place
    present: FileStatus | None
    parent: Entry | None = None
    gets_attributes: bool = True
    is_created: bool = False
    find: Lookup | None = None
    """The function that finds the target's entries, while a prepared directory is walked."""
    note: Any = None
    """What a subclass remembers about a directory."""
    unfinished: int = 1
    """The number of unfinished children, plus one until the entry's own work is done."""


def temporary_prefix(job: str) -> str:
    """Returns how the names of a job's unfinished files begin."""
    return f".distcp.tmp.{job}."


class TreeCopy:
    """A context with worker threads. Failures go to the tally, and leaving waits for all files.

    A subclass may change what is listed (`_children`), and what happens to a directory before and
    after its children (`_prepare`, `_complete`) and to a file (`_hand_over`, `_copier`, `_update`).
    """

    def __init__(
        self, clients: Clients, rules: Rules, tally: Tally, job: str, *, opens_later: bool = False
    ) -> None:
        """`job` is the same for all runs of a command. A run deletes the temporary files of its
        predecessors, and leaves those of other jobs alone. With `opens_later`, a directory
        that needs other rights gets its attributes only in `open_directories`."""
        self.rules, self.tally, self.job = rules, tally, job
        self._clients, self._prefix = clients, temporary_prefix(job)
        # While one half of the workers waits for the NameNode, the other can move data.
        new_runner = partial(BatchingRunner, max(1, rules.workers // 2))
        self._shared = SharedClients(clients.filesystems, rules.workers, new_runner)
        self._files: queue.Queue[Entry | None] = queue.Queue()
        self._room = threading.Semaphore(rules.workers * 4)
        self._workers: list[threading.Thread] = []
        self._counting = threading.Lock()
        self._held: list[Entry] = []
        """The directories with a child that another call of `add` copies, once for each child."""
        self._opens_later = opens_later
        self.unopened: list[Entry] = []
        self._outdated: set[Place] = set()
        """The target's directories with an entry below them that could not be updated or
        deleted."""
        self._narrowed: set[Place] = set()
        """The directories that every user could read until `restrict` narrowed them."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if kind is not None:
            self.tally.is_stopped = True
        for _worker in self._workers:
            self._files.put(None)
        is_interrupted = kind is not None and not issubclass(kind, Exception)
        for worker in self._workers:
            worker.join(STOP_S / len(self._workers) if is_interrupted else None)
        self._shared.close()

    def wait(self) -> None:
        """Waits for the files that have been added, and finishes the directories above the
        `skipped` sources of `add`. Raises Stopped."""
        self._files.join()
        while self._held:
            self._finish(self._held.pop())
        self.tally.check()

    def open_directories(self) -> None:
        """Gives their attributes to the directories that `opens_later` has postponed."""
        for directory in self.unopened:
            with self.recording_failure(directory.source):
                self.tally.check()
                self.apply(self._attributes(directory), directory.target)

    def mark_outdated(self, directory: Place) -> None:
        """Notes that a directory of the target has a stale or extra entry. The mark also applies to
        all directories above it."""
        with self._counting:
            while directory not in self._outdated:
                self._outdated.add(directory)
                directory = directory.parent

    @contextmanager
    def updating(self, directory: Place) -> Iterator[None]:
        """Marks a directory of the target as outdated if the block fails."""
        try:
            yield
        except Exception:
            self.mark_outdated(directory)
            raise

    def apply(self, attributes: Attributes, directory: Place) -> None:
        """Gives a directory its attributes, but no group, ACL or mode that could expose an outdated
        entry. The owner is always set, because the former one could read the new entries."""
        if self.may_open(attributes, directory):
            attributes.apply()
        else:
            attributes.apply_without_opening()

    def may_open(self, attributes: Attributes, directory: Place) -> bool:
        """Returns whether a directory can get its rights without showing an outdated entry to
        further users, which holds if everybody could read it before this run. A refusal is recorded
        as a failure, which `-i` does not excuse."""
        if directory not in self._outdated or directory in self._narrowed:
            return True
        present = directory.status()
        is_safe = not present or _is_public(present) or not attributes.could_admit_more(present)
        with self.recording_failure(directory):
            if not is_safe:
                raise HdfsdError(
                    "it gets its rights when a repeat has mended the failures below it"
                )
        return is_safe

    def restrict(self, attributes: Attributes, directory: Place, present: FileStatus) -> None:
        """Takes from an existing directory the rights that must not apply to its new entries."""
        restricted = attributes.restrict(present)
        if _is_public(present) and not _is_public(restricted):
            self._narrowed.add(directory)

    def recording_failure(self, place: Place) -> AbstractContextManager[None]:
        return self.tally.recording_failure(place, ignores_unreadable=self.rules.ignores_unreadable)

    @contextmanager
    def searching(self, source: Place) -> Iterator[None]:
        """Records the failure of a directory. An excluded one need not be readable."""
        ignored = [Unreadable] if self.rules.excludes(str(source)) else []
        with self.recording_failure(source), suppress(*ignored):
            yield

    def add(
        self,
        source: Place,
        status: FileStatus,
        target: Place,
        *,
        with_top: bool = True,
        skipped: Container[Place] = (),
    ) -> None:
        """Starts to copy a file, or a tree without the `skipped` sources below it. `with_top` says
        whether the top directory gets the attributes of its source. The directories above a skipped
        source get theirs only in `wait`, because a wider mode could expose that source's outdated
        copy. Raises Stopped."""
        top = Entry(source, status, target, target.status(), gets_attributes=with_top)
        levels = [iter([top])]
        while levels:
            self.tally.check()
            if (entry := next(levels[-1], None)) is None:
                levels.pop()
            elif entry.status.is_directory:
                levels.append(self._enter(entry, skipped))
            elif not self.rules.excludes(str(entry.source)):
                self._hand_over(entry)

    def _enter(self, directory: Entry, skipped: Container[Place]) -> Iterator[Entry]:
        """Creates the copy of a directory, and yields its children. As in Hadoop, an excluded
        directory is searched too, and is created only for a child that is not excluded."""
        is_walked = False
        with self.searching(directory.source):
            if not self.rules.excludes(str(directory.source)):
                self._provide(directory)
            for status in self._children(directory.source):
                source, target = directory.source / status.name, directory.target / status.name
                if is_wanted := not self.rules.excludes(str(source)):
                    self._provide(directory)
                if not (is_wanted or status.is_directory):
                    continue
                is_skipped = source in skipped
                present = directory.find(status.name) if directory.find and not is_skipped else None
                with self._counting:
                    directory.unfinished += 1
                if is_skipped:
                    self._held.append(directory)
                else:
                    yield Entry(source, status, target, present, directory)
            is_walked = True
        self.tally.check()
        if not is_walked and directory.present and not _is_empty(directory.target):
            self.mark_outdated(directory.target)
        directory.gets_attributes &= is_walked and directory.find is not None
        directory.find = None
        self._finish(directory)

    def _provide(self, directory: Entry | None) -> None:
        """Prepares a directory and the excluded ones above it, unless that has been done."""
        waiting = []
        while directory is not None and directory.find is None:
            waiting.append(directory)
            directory = directory.parent
        for entry in reversed(waiting):
            if self.rules.excludes(str(entry.source)):
                entry.present = entry.target.status()
            entry.find = self._prepare(entry)

    def _children(self, source: Place) -> Iterator[FileStatus]:
        return _source_entries(source)

    def _prepare(self, directory: Entry) -> Lookup:
        """Makes a target directory ready, and returns the function that finds its entries."""
        _require_same_kind(directory)
        if not self.rules.dry_run:
            attributes = self._attributes(directory)
            if directory.present is None:
                # A top that gets no attributes keeps this mode, and so hides a private tree.
                directory.target.handle.make_directory(attributes.first_mode())
                directory.is_created = True
            elif directory.gets_attributes:
                self.restrict(attributes, directory.target, directory.present)
            if directory.gets_attributes or directory.source.is_raw:
                attributes.prepare_directory()
        if directory.present is None:
            self.tally.add(MKDIR, directory.target)
            return lambda name: None
        return self.tidy(directory.target)

    def _attributes(self, entry: Entry) -> Attributes:
        return Attributes(self.rules, entry.source, entry.status, entry.target)

    def tidy(self, directory: Place) -> Lookup:
        """Deletes the temporary files that earlier runs have left in a directory. Returns a
        function that finds the directory's entries."""
        known: dict[str, FileStatus] = {}
        with suppress(StrayKeys):  # No file is copied to such a key, so it can stay.
            for entry in directory.handle.entries():
                if entry.name.startswith(self._prefix) and not self.rules.dry_run:
                    (directory / entry.name).handle.delete()
                elif len(known) < LISTED_MAX:
                    known[entry.name] = entry
        return _lookup(directory, known)

    def _hand_over(self, file: Entry) -> None:
        self._room.acquire()
        self._files.put(file)
        if len(self._workers) < self.rules.workers:
            worker = threading.Thread(target=self._work, name="hdfsd copy", daemon=True)
            worker.start()
            self._workers.append(worker)

    def _copier(self) -> FileCopier:
        return FileCopier(self.rules, self.tally, self._prefix)

    def _work(self) -> None:
        _schedule_as_batch()
        copier = self._copier()
        self._clients.filesystems = self._shared.for_worker()
        with closing(self._clients):
            while (file := self._files.get()) is not None:
                self._room.release()
                replacing = self.updating(file.target.parent) if file.present else nullcontext()
                with self.recording_failure(file.source), replacing:
                    self.tally.check()
                    self._update(copier, file)
                self._finish(file.parent)
                self._files.task_done()

    def _update(self, copier: FileCopier, file: Entry) -> None:
        _require_same_kind(file)
        copier.update(file.source, file.status, file.target, file.present)

    def _finish(self, directory: Entry | None) -> None:
        """Counts one finished part of a directory. The attributes follow the last part, because
        new children would change the time, and the mode may forbid them."""
        while directory is not None:
            with self._counting:
                directory.unfinished -= 1
                if directory.unfinished:
                    return
            if directory.is_created:
                with self.recording_failure(directory.source):
                    self.tally.check()
                    directory.target.handle.keep_directory()
            if directory.gets_attributes and not self.rules.dry_run:
                with self.recording_failure(directory.source):
                    self.tally.check()
                    self._complete(directory)
            directory = directory.parent

    def _complete(self, directory: Entry) -> None:
        attributes, present = self._attributes(directory), directory.present
        if self._opens_later and present and attributes.changes_access(present):
            self.unopened.append(directory)
        else:
            self.apply(attributes, directory.target)


def _schedule_as_batch() -> None:
    """Tells Linux that this thread need not interrupt others when it wakes up. It would mostly
    just wait for the GIL. Its share of the processor stays the same."""
    with suppress(AttributeError, OSError):
        if os.sched_getscheduler(0) == os.SCHED_OTHER:
            os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))


def _is_public(directory: FileStatus) -> bool:
    return directory.mode & 0o055 == 0o055 and not directory.has_acl


def _is_empty(directory: Place) -> bool:
    with suppress(HdfsdError, OSError):
        return not any(directory.handle.entries())
    return False


def _source_entries(directory: Place) -> Iterator[FileStatus]:
    with reading():
        yield from directory.handle.entries()


def source_lookup(directory: Place) -> Lookup:
    """Returns a function that finds the entries of a source. Raises Unreadable."""
    listed = islice(_source_entries(directory), LISTED_MAX)
    return _lookup(directory, {entry.name: entry for entry in listed})


def _lookup(directory: Place, known: dict[str, FileStatus]) -> Lookup:
    if len(known) < LISTED_MAX:
        return known.get
    return lambda name: known.get(name) or (directory / name).status()


def _require_same_kind(entry: Entry) -> None:
    if entry.present is not None and entry.present.is_directory != entry.status.is_directory:
        theirs, ours = ("dir", "file") if entry.present.is_directory else ("file", "dir")
        raise IOFault(f"Can't replace {entry.target}. Target is {theirs}, Source is {ours}")
