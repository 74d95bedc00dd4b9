"""Adapter. One run of `hdfsd distcp`: checks its paths, copies, and commits.

Source of the checks and their messages: Hadoop's SimpleCopyListing, CopyListing and DistCpSync.
"""

from __future__ import annotations

import hashlib
import logging
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace

from hdfsd.base.errors import AccessControl, HdfsdError
from hdfsd.base.paths import RESERVED_RAW, SNAPSHOT_DIRECTORY
from hdfsd.copying.attributes import Attributes
from hdfsd.copying.changes import Changes
from hdfsd.copying.handles import ClusterHandle, plain_file
from hdfsd.copying.places import Place, is_foreign
from hdfsd.copying.replay import Replay, changes_between, with_hidden_moves
from hdfsd.copying.rules import Kept, Rules
from hdfsd.copying.tally import Tally
from hdfsd.copying.tree_copy import TreeCopy
from hdfsd.fs.filesystem_types import FileStatus

log = logging.getLogger(__name__)

INVALID, DUPLICATE, NO_ACLS, NO_XATTRS, FAILED = 255, 254, 253, 252, 25
"""The exit codes of Hadoop's DistCp, as a shell sees them."""


class Refused(HdfsdError):
    """The copy can't begin, and nothing has been changed."""

    def __init__(self, message: str, code: int = INVALID) -> None:
        super().__init__(message)
        self.code = code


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
        command = ascii([*map(str, sources), str(target), request.snapshots])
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
            if Kept.ACL in lacking:
                raise Refused(f"ACLs not supported for file system: {place}", NO_ACLS)
            if Kept.XATTRS in lacking:
                raise Refused(f"XAttrs not supported for file system: {place}", NO_XATTRS)
            if letters := "".join(one.value for one in Kept if one in lacking):
                log.warning("-p%s has no effect with the file system of %s", letters, place)

    def _copy_in_place(self) -> None:
        target, present, rules = self._target, self._target.status(), self._rules
        (first, status), *others = self._sources
        if present is not None and not present.is_directory:
            if others:
                raise Refused(f"Multiple source being copied to a file: {target}")
            if status.is_directory:
                raise Refused(f"Cannot copy {first}, which is not a file to {target}")
            rules = replace(rules, overwrite=not rules.update)
        # An interrupted run has created the target, so the same command would now copy into a
        # subdirectory. The marker makes it continue instead.
        marker = target / self._marker
        is_plain = status.is_directory and not (others or rules.update or rules.overwrite)
        is_new = is_plain and (present is None or marker.status() is not None)
        names = self._landing_names(None if is_new else present)
        if not is_new or rules.dry_run:
            self._copy(rules, target, names, deletes=self._request.deletes)
            return
        attributes = Attributes(rules, first, status, target)
        if isinstance(handle := target.handle, ClusterHandle):
            _touch(marker)  # One call creates the directory and the marker.
            if Kept.MODE in rules.kept.intersection(first.handle.supported):
                handle.filesystem.set_mode(handle.path, attributes.first_mode())
        else:
            handle.make_directory(attributes.first_mode())
            _touch(marker)
        attributes.prepare_directory()
        self._copy(replace(rules, update=True), target, names, deletes=False, with_top=False)
        if not self._tally.failure:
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
            raise Refused(f"Work path {work} and target {target} are in different file systems")
        unfinished = directory / f"._WIP_{self._name}"
        # The sources may have changed since an interrupted run, so its files are compared.
        rules = replace(self._rules, update=True)
        is_continued = unfinished.status() is not None
        self._copy(rules, unfinished, self._landing_names(None), deletes=is_continued)
        if not self._tally.failure and not rules.dry_run:
            target.parent.handle.make_directory()
            unfinished.handle.move(target.handle)

    def _landing_names(self, present: FileStatus | None) -> list[str]:
        """Returns the name of each source within the target, or "" if it becomes the target."""
        is_alone, target = len(self._sources) == 1, self._target.resolved()
        names = []
        for source, status in self._sources:
            keeps_name = self._rules.keeps_name(status, present, is_alone=is_alone)
            names.append(source.name if keeps_name else "")
            stored = source.resolved()
            if stored.contains(target / names[-1]):
                raise Refused(f"{source} can't be copied onto or into itself")
            is_frozen = SNAPSHOT_DIRECTORY in stored.path.split("/")
            if self._request.deletes and target.contains(stored) and not is_frozen:
                raise Refused(f"-delete would delete the source {source}, which is in the target")
        return names

    def _origins(self, names: Sequence[str]) -> Callable[[str], Place | None]:
        """Returns a function that finds the source of a child of the target. Raises Refused if two
        sources would get the same name."""
        if list(names) == [""]:
            return self._sources[0][0].__truediv__
        origins: dict[str, Place] = {}
        for (source, _), name in zip(self._sources, names):
            tops = [source] if name else (source / one.name for one in source.handle.entries())
            for top in (one for one in tops if not self._rules.excludes(str(one))):
                if other := origins.get(top.name):
                    message = f"File {other} and {top} would cause duplicates. Aborting"
                    raise Refused(message, DUPLICATE)
                origins[top.name] = top
        return origins.get

    def _copy(
        self,
        rules: Rules,
        target: Place,
        names: Sequence[str],
        *,
        deletes: bool,
        with_top: bool = True,
    ) -> None:
        origin_of = self._origins(names)
        first, first_status = self._sources[0]
        is_one_file = not (names[0] or first_status.is_directory)
        if self._rules.update or self._rules.overwrite:
            with_top = self._request.updates_root
        with TreeCopy(target.clients, rules, self._tally, self._name) as copy:
            if (is_one_file or any(names)) and not rules.dry_run:
                _prepare(copy, target.parent if is_one_file else target)
            for (source, status), name in zip(self._sources, names):
                if not name:
                    copy.wait()  # `add` would delete the temporary files that are still in use.
                copy.add(source, status, target / name, with_top=with_top or bool(name))
            copy.wait()
            if deletes and not (is_one_file or self._tally.failure) and target.status():
                copy.prune(target, origin_of)
                if with_top and not (names[0] or rules.dry_run):
                    Attributes(rules, first, first_status, target).apply()

    def _replay(self, start: str, end: str) -> None:
        if len(self._sources) > 1:
            raise Refused(f"{len(self._sources)} source paths are provided, but a diff needs one")
        source, target = self._sources[0][0].resolved(), self._target.resolved()
        changes = self._changes(target if self._request.is_reverse else source, start, end)
        status = _existing(source := source.in_snapshot(end))
        # The marker's name tells a second run which step was interrupted.
        detaching, filling = (target / f"{self._marker}.{step}" for step in ("detach", "fill"))
        is_filling = filling.status() is not None
        if is_filling or detaching.status() is not None:
            is_usable = bool(start and end)  # A diff with the present state can't be continued.
        else:
            is_usable = not changes_between(target, start, "")
        if not is_usable:
            raise Refused(
                f"The target has been modified since snapshot {start or '.'}. To make it equal"
                f" anyway, run distcp -update -delete {source} {target}",
                FAILED,
            )
        with TreeCopy(target.clients, self._rules, self._tally, self._name) as copy:
            replay = Replay(copy, changes, source, target)
            if self._rules.dry_run:
                replay.describe()
                return
            if not is_filling:
                _touch(detaching)
                replay.detach()
                detaching.handle.move(filling.handle)
            replay.attach()
            if is_filling:
                replay.tidy()
            replay.fill(with_top=False)
        if not self._tally.failure:
            filling.handle.delete()
            if self._request.updates_root:
                Attributes(self._rules, source, status, target).apply()

    def _changes(self, directory: Place, start: str, end: str) -> Changes:
        is_reverse = self._request.is_reverse
        older, newer = (end, start) if is_reverse else (start, end)
        times = [_existing(directory.in_snapshot(name)).modified_ms for name in (older, newer)]
        if newer and (not older or times[0] > times[1]):
            raise Refused(f"Snapshot {newer} should be newer than {older or '.'}", FAILED)
        changes = changes_between(directory, older, newer)
        before, after = directory.in_snapshot(start), directory.in_snapshot(end)
        return with_hidden_moves(changes.reversed() if is_reverse else changes, before, after)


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
