"""Adapter. One run of `hdfsd distcp`: checks its paths, copies, and commits.

Memory grows with the number of sources, and with their direct children if several are merged.
WebHDFS and fsspec list each directory in one piece. The files of `-f` and `-filters` may have 16
MiB.
"""

from __future__ import annotations

import hashlib
import logging
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, replace

from hdfsd.base.errors import AccessControl
from hdfsd.base.paths import RESERVED_RAW
from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.client.fs.mount_table import is_within
from hdfsd.tools.copying import refusals
from hdfsd.tools.copying.aliases import Aliases
from hdfsd.tools.copying.attributes import Attributes
from hdfsd.tools.copying.changes import Changes
from hdfsd.tools.copying.handles import ClusterHandle, plain_file
from hdfsd.tools.copying.overlap import IDENTICAL, Overlap
from hdfsd.tools.copying.places import Place, is_foreign
from hdfsd.tools.copying.pruning import Pruning
from hdfsd.tools.copying.refusals import FAILED, Refused
from hdfsd.tools.copying.replay import Replay, change_filter, changes_between, with_hidden_moves
from hdfsd.tools.copying.rules import Kept, Rules
from hdfsd.tools.copying.sources import Sources
from hdfsd.tools.copying.tally import Tally
from hdfsd.tools.copying.tree_copy import TreeCopy
from hdfsd.tools.copying.unreported import (
    differing_files,
    have_other_lengths,
    have_other_times,
    open_files_below,
)

log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class Request:
    rules: Rules
    deletes: bool = False
    updates_root: bool = False
    is_atomic: bool = False
    work: str | None = None
    """The directory in which an atomic copy is prepared."""
    snapshots: tuple[str, str] | None = None
    """The states before and after the copy, where "" is the present."""
    is_reverse: bool = False
    """Whether the changes between `snapshots` are taken from the target, and undone."""


class Job:
    """The copy of some sources to a target. Methods raise Refused, HdfsdError or OSError."""

    def __init__(
        self, request: Request, sources: Sequence[Place], target: Place, tally: Tally
    ) -> None:
        self._request, self._rules, self._tally = request, request.rules, tally
        self._sources, self._target = [(one, _existing(one)) for one in sources], target
        # The steps of a diff depend on the filters, so a run with others must not continue it.
        filters = [one.pattern for one in self._rules.filters] if request.snapshots else []
        command = ascii([*map(str, sources), str(target), request.snapshots, *filters])
        self._name = hashlib.sha256(command.encode()).hexdigest()[:12]
        self._marker = f".distcp.unfinished.{self._name}"

    def run(self) -> None:
        self._check_file_systems()
        if self._request.snapshots is not None:
            self._replay(*self._request.snapshots)
        elif self._request.is_atomic:
            self._copy_atomically()
        else:
            self._copy_in_place()

    def _check_file_systems(self) -> None:
        places = [*(source for source, _ in self._sources), self._target]
        if len({place.is_raw for place in places}) > 1:
            raise Refused(f"Either all or none of the paths must start with {RESERVED_RAW}.")
        for place in {place.root: place for place in places}.values():
            lacking = self._rules.kept.difference(place.handle.supported)
            refusals.check_attributes(str(place), lacking)
            if letters := "".join(one.value for one in Kept if one in lacking):
                log.warning("-p%s has no effect with the file system of %s", letters, place)

    def _copy_in_place(self) -> None:
        target, present, rules = self._target, self._target.status(), self._rules
        (first, status), *others = self._sources
        if present is not None and not present.is_directory:
            refusals.check_copy_onto_file(
                str(first), str(target), is_alone=not others, is_directory=status.is_directory
            )
            rules = replace(rules, overwrite=not rules.update)
        # An interrupted run has created the target, so the same command would now copy into a
        # subdirectory. The marker makes it continue instead.
        marker = target / self._marker
        is_plain = status.is_directory and not (others or rules.update or rules.overwrite)
        is_new = is_plain and (present is None or marker.status() is not None)
        sources = self._checked_sources(None if is_new else present)
        if not is_new or rules.dry_run:
            self._copy(rules, target, sources, deletes=self._request.deletes)
            return
        attributes = Attributes(rules, first, status, target)
        if present is not None:
            attributes.restrict(present)
        elif isinstance(handle := target.handle, ClusterHandle):
            _touch(marker)  # One call creates the directory and the marker.
            if Kept.MODE in rules.kept.intersection(first.handle.supported):
                handle.filesystem.set_mode(handle.path, attributes.first_mode())
        else:
            handle.make_directory(attributes.first_mode())
            _touch(marker)
        attributes.prepare_directory()
        rules = replace(rules, update=True)
        copy = self._copy(rules, target, sources, deletes=False, with_top=False)
        if not self._tally.failure and copy.may_open(attributes, target):
            marker.handle.delete()
            attributes.apply()

    def _copy_atomically(self) -> None:
        target, work = self._target.resolved(), self._request.work
        if target.status() is not None:
            raise Refused(f"Target path for atomic-commit already exists: {target}.")
        if is_foreign(str(target)):
            raise Refused(f"-atomic needs an atomic rename, which {target.root} does not promise")
        directory = target.parent if work is None else target.clients.place(work).resolved()
        if directory.root != target.root:
            if self._overlap(directory, target.at(directory.path)) != IDENTICAL:
                raise Refused(f"Work path {work} and target {target} are in different file systems")
            directory = target.at(directory.path)
        if is_within(directory.path, target.path):
            raise Refused(f"Work path {work} must not be within the target {target}")
        top = directory / f"._WIP_{self._name}"
        sources = self._checked_sources(None)
        sources.check_target(top, self._name, deletes=True)
        # A work path may be more readable than the target's parents, so the copy is made inside a
        # private directory.
        unfinished = top if work is None else top / "copy"
        if unfinished != top and not self._rules.dry_run:
            top.handle.make_directory(0o700)
        # The sources may have changed since an interrupted run, so its files are compared.
        rules = replace(self._rules, update=True)
        is_continued = unfinished.status() is not None
        self._copy(rules, unfinished, sources, deletes=is_continued)
        if not self._tally.failure and not rules.dry_run:
            target.parent.handle.make_directory()
            unfinished.handle.move(target.handle)
            if unfinished != top:
                top.handle.delete()

    def _checked_sources(self, present: FileStatus | None) -> Sources:
        sources = Sources(self._rules, self._sources, present)
        sources.check_target(self._target, self._name, deletes=self._request.deletes)
        sources.check_duplicates()
        return sources

    def _overlap(self, source: Place, target: Place) -> Overlap:
        return Aliases(target, self._name, dry_run=self._rules.dry_run).overlap(source)

    def _copy(
        self,
        rules: Rules,
        target: Place,
        sources: Sources,
        *,
        deletes: bool,
        with_top: bool = True,
    ) -> TreeCopy:
        names = sources.names
        first, first_status = self._sources[0]
        is_one_file = not (names[0] or first_status.is_directory)
        if self._rules.update or self._rules.overwrite:
            with_top = self._request.updates_root
        # A directory must not admit further users while it has files that are to be deleted.
        with TreeCopy(target.clients, rules, self._tally, self._name, opens_later=deletes) as copy:
            if (is_one_file or any(names)) and not rules.dry_run:
                _prepare(copy, target.parent if is_one_file else target)
            for (source, status), name in zip(self._sources, names):
                if not name:
                    copy.wait()  # `add` would delete the temporary files that are still in use.
                copy.add(source, status, target / name, with_top=with_top or bool(name))
            copy.wait()
            needs_pruning = copy.unopened or not self._tally.failure
            if deletes and needs_pruning and not is_one_file and target.status():
                pruning = Pruning(copy, target, sources.excludes)
                if sources.only:
                    pruning.follow(sources.only)
                else:
                    pruning.merge(lambda name: sources.tops.get(name, ()))
                copy.open_directories()
                if with_top and not (names[0] or rules.dry_run or self._tally.failure):
                    copy.apply(Attributes(rules, first, first_status, target), target)
        return copy

    def _replay(self, start: str, end: str) -> None:
        if len(self._sources) > 1:
            raise Refused(f"{len(self._sources)} source paths are provided, but a diff needs one")
        given, target = self._sources[0][0], self._target.resolved()
        directory, is_reverse = given.resolved(), self._request.is_reverse
        overlap = self._overlap(directory, target)
        refusals.check_diff_overlap(str(given), str(target), overlap, is_reverse=is_reverse)
        status = _existing(source := directory.in_snapshot(end))
        rules = replace(self._rules, stand_in=(str(source), str(given)))
        changes = self._plan(rules, directory, start, end)
        # The marker's name tells a second run which step was interrupted.
        detaching, filling = (target / f"{self._marker}.{step}" for step in ("detach", "fill"))
        is_filling = filling.status() is not None
        if is_continued := is_filling or detaching.status() is not None:
            is_usable = bool(start and end)  # A diff with the present state can't be continued.
        else:
            is_usable = not changes_between(target, start, "")
        if not is_usable:
            raise Refused(
                f"The target has been modified since snapshot {start or '.'}. To make it equal"
                f" anyway, run distcp -update -delete {source} {target}"
                + (" with filters that match these URIs" if rules.filters else ""),
                FAILED,
            )
        for path in open_files_below(target) if is_reverse and not is_continued else ():
            # Nothing tells whether its flushed bytes were written before or after the snapshot.
            if not rules.excludes(str(source / path)):
                raise Refused(
                    f"{target / path} is open. Stop its writer, and close it with"
                    " `hdfsd debug recoverLease`",
                    FAILED,
                )
        unreported = self._unreported(changes, directory, start, end)
        changes = replace(changes, modified=changes.modified | unreported)
        with TreeCopy(target.clients, rules, self._tally, self._name) as copy:
            replay = Replay(copy, changes, source, target, with_top=False)
            if self._rules.dry_run:
                replay.describe()
                return
            top = Attributes(rules, source, status, target) if self._request.updates_root else None
            if top:
                copy.restrict(top, target, _existing(target))
            if not is_filling:
                _touch(detaching)
                replay.detach()
                detaching.handle.move(filling.handle)
            replay.attach()
            if is_filling:
                replay.tidy()
            replay.fill()
        if not self._tally.failure and (not top or copy.may_open(top, target)):
            filling.handle.delete()
            if top:
                top.apply()

    def _plan(self, rules: Rules, source: Place, start: str, end: str) -> Changes:
        """Returns the changes that take the target from the state `start` to `end`."""
        is_reverse, target = self._request.is_reverse, self._target.resolved()
        directory = target if is_reverse else source
        older, newer = (end, start) if is_reverse else (start, end)
        times = [_existing(directory.in_snapshot(name)).modified_ms for name in (older, newer)]
        refusals.check_snapshot_order(older, newer, *times)
        changes = changes_between(directory, older, newer)
        before, after = directory.in_snapshot(start), directory.in_snapshot(end)
        changes = changes.reversed() if is_reverse else changes
        if not rules.filters:
            return with_hidden_moves(changes, before, after)
        _existing(copied := target.in_snapshot(start))
        filtered = change_filter(rules, source.in_snapshot(end), copied)
        # If a directory can't be renamed as a whole, many of its files still can.
        return filtered.plan(with_hidden_moves(filtered.without_crossings(changes), before, after))

    def _unreported(self, changes: Changes, source: Place, start: str, end: str) -> set[str]:
        """Returns the files that must be compared although the report does not name them."""
        target = self._target.resolved()
        reported = target if self._request.is_reverse else source
        before, after = reported.in_snapshot(start), reported.in_snapshot(end)
        copies, wanted = target.in_snapshot(start), source.in_snapshot(end)
        return {
            *differing_files(changes, before, after, have_other_times),
            *differing_files(changes, copies, wanted, have_other_lengths),
            *(() if end else open_files_below(source)),
        }


def _touch(marker: Place) -> None:
    marker.handle.write(iter(()), plain_file(0o022))


def _prepare(copy: TreeCopy, directory: Place) -> None:
    if directory.status() is None:
        directory.handle.make_directory()
    else:
        # A user may be allowed to add files to a directory, but not to list it.
        with suppress(AccessControl, PermissionError):
            copy.tidy(directory)


def _existing(place: Place) -> FileStatus:
    if (status := place.status()) is None:
        raise Refused(f"{place} doesn't exist")
    return status
