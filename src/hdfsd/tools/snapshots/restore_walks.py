"""Adapter. The two walks of a restore, which build on `copying.tree_copy`.

The survey deletes the temporary files of interrupted runs, counts what is missing, and refuses a
restore that would mix two tables, all before anything is written. The restoration then does the
work. The memory of both does not grow with the number of files.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from itertools import islice

from hdfsd.base.errors import (
    AccessControl,
    DSQuotaExceeded,
    FileNotFound,
    HdfsdError,
    LinkError,
    NSQuotaExceeded,
    RemoteFault,
    SafeModeFault,
    TypeQuotaExceeded,
)
from hdfsd.client.access import Access
from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.client.own_names import RESTORE_JOB, S3_DIRECTORY, is_made_by_restores
from hdfsd.tools.copying.file_copy import FileCopier
from hdfsd.tools.copying.places import Place, status_at
from hdfsd.tools.copying.rules import Rules
from hdfsd.tools.copying.tally import MKDIR, SKIP, Stopped, Tally, reason_of
from hdfsd.tools.copying.tree_copy import LISTED_MAX, Entry, Lookup, TreeCopy
from hdfsd.tools.snapshots.aside import Aside, require_no_writer
from hdfsd.tools.snapshots.choice import Snapshot
from hdfsd.tools.snapshots.exposure import Way
from hdfsd.tools.snapshots.outcomes import (
    DIFFERS,
    MOVE,
    NEWER,
    NOT_KEPT,
    UPDATE,
    Differs,
    is_shared,
    is_temporary,
)
from hdfsd.tools.snapshots.restored_attributes import (
    RIGHTS,
    UNFINISHED_MODE,
    UNREAD,
    Difference,
    is_unfinished,
    make_directory,
    restore_zone,
    zone_at,
)
from hdfsd.tools.snapshots.restored_files import NO_ZONE, REPLACES, FileRestorer, kind_of, settle
from hdfsd.tools.snapshots.room import NAMES, Need
from hdfsd.tools.snapshots.versions import History, lineage, snapshots_in


class Expired(Stopped):
    """The snapshot is gone, so no later run can continue from it."""


@dataclass(frozen=True, slots=True)
class Plan:
    """What a restore covers."""

    history: History
    snapshot: Snapshot
    top: Place
    """The path in the snapshot at which the walks start."""
    target: Place
    """The path that corresponds to `top`."""
    job: str
    is_exact: bool
    ancestors: dict[Place, dict[str, None]] = field(default_factory=dict)
    """The snapshot's directories that only lead to the chosen paths, each with the names of the
    children that are wanted. Such a directory is restored only if it is missing."""
    newer: dict[Place, list[str]] = field(default_factory=lambda: defaultdict(list))
    """The matches of a glob that the snapshot lacks, as paths below the nearest of `ancestors`."""
    in_use: set[Place] = field(default_factory=set)
    """The target's directories that have the mode of an unfinished restore, but also entries that
    this restore has not written, which their former rights could expose. The survey adds them."""

    def target_of(self, source: Place) -> Place:
        return self.target / source.path.removeprefix(self.top.path).lstrip("/")

    def status_of(self, source: Place) -> FileStatus:
        if (status := source.status()) is None:
            raise self.expiry()
        return status

    def has_snapshot(self) -> bool:
        """Returns whether the snapshot still exists. Another one with its name does not count."""
        return self.snapshot[:2] in (one[:2] for one in snapshots_in(self.history.directory))

    def expiry(self) -> Expired:
        return Expired(
            f"the snapshot {self.snapshot.name} of {self.history.directory.path} has expired or"
            " was deleted during the restore; `hdfsd snapshots versions` shows the remaining ones"
        )


class _Walk(TreeCopy):
    """The entries of a restore, and the handling of their failures."""

    def __init__(self, plan: Plan, rules: Rules, tally: Tally, need: Need) -> None:
        super().__init__(plan.top.clients, rules, tally, plan.job)
        self._plan, self._need = plan, need
        self._end: Stopped | None = None

    def run(self) -> None:
        plan = self._plan
        try:
            with self:
                self.add(plan.top, plan.status_of(plan.top), plan.target)
                self.wait()
        except Stopped as error:
            raise self._end or error from None

    def _children(self, source: Place) -> Iterator[FileStatus]:
        if (names := self._plan.ancestors.get(source)) is not None:
            yield from (self._plan.status_of(source / name) for name in names)
            return
        for one in super()._children(source):
            if not self._skips(source, one):
                yield one

    def _skips(self, source: Place, entry: FileStatus) -> bool:
        """Returns whether to leave an entry out. A trash or the S3 keys that exist stay as they
        are. A missing trash is restored. Missing keys are only reported, because an administrator
        must decide whether they should work again."""
        if not is_shared(source, entry):
            return is_temporary(entry.name)
        if status_at(target := self._plan.target_of(source / entry.name)):
            return True
        if has_keys := entry.name == S3_DIRECTORY:
            advice = (
                f"a restore that names {S3_DIRECTORY} brings them back, also those deleted since"
            )
            self.tally.add(DIFFERS, target, f"the S3 keys are left out; {advice}")
        return has_keys

    def _finder(self, directory: Entry) -> Lookup:
        """Returns the function that finds the entries of a directory that exists."""
        if directory.source in self._plan.ancestors:
            return lambda name: (directory.target / name).status()
        return self.tidy(directory.target)

    def _newer(self, directory: Entry) -> Iterator[tuple[Place, FileStatus]]:
        """Yields the entries that a directory has gained since the snapshot."""
        earlier, target = directory.source, directory.target
        if earlier in self._plan.ancestors:
            places = (target / path for path in self._plan.newer.get(earlier, ()))
            yield from ((one, status) for one in places if (status := status_at(one)))
            return
        known = {one.name for one in islice(earlier.handle.entries(), LISTED_MAX)}
        for one in target.handle.entries():
            if not (one.name in known or is_shared(target, one) or is_made_by_restores(one.name)):
                if len(known) < LISTED_MAX or (earlier / one.name).status() is None:
                    yield target / one.name, one

    @contextmanager
    def recording_failure(self, place: Place) -> Iterator[None]:
        with self._recording_at(self._plan.target_of(place)):
            yield

    @contextmanager
    def _recording_at(self, target: Place) -> Iterator[None]:
        with super().recording_failure(target):
            try:
                yield
            except Differs as error:
                self.tally.add(DIFFERS, target, str(error))
            except (NSQuotaExceeded, DSQuotaExceeded, TypeQuotaExceeded) as error:
                reason, need = error.message.partition("\n")[0], self._need.describe()
                self._stop(Stopped(f"{reason}. This run of the restore needs {need}"))
            except SafeModeFault as error:
                self._stop(Stopped(reason_of(error)))
            except HdfsdError as error:
                if isinstance(error, Stopped | LinkError) or self._plan.has_snapshot():
                    raise
                self._stop(self._plan.expiry())

    def _stop(self, reason: Stopped) -> None:
        """Ends the walk, so that its directories stay unfinished for the next run."""
        self._end, self.tally.is_stopped = self._end or reason, True


@dataclass(slots=True)
class _Replaced:
    """A tree that was made anew: the inode id of its top differs from the one in the snapshot."""

    top: Place
    gains: Place | None = None
    """An entry that the restore would write."""
    keeps: Place | None = None
    """An entry that would stay, although it is not the snapshot's."""


class Survey(_Walk):
    """The first walk. It ignores failures, which the second walk meets again. A directory's
    `Entry.note` is the `_Replaced` tree that contains the directory, or None."""

    def __init__(self, plan: Plan, rules: Rules) -> None:
        super().__init__(plan, rules, Tally(), Need())
        self.needs: dict[Place, Need] = defaultdict(Need)
        """The room that the missing entries need, by their nearest existing directory."""
        self._base: tuple[Place, FileStatus]

    def run(self) -> None:
        plan, missing = self._plan, 0
        for directory in reversed(lineage(plan.target.parent)):
            if present := status_at(directory):
                self._base = directory, present
                break
            missing += 1
        status = plan.status_of(plan.top)
        if status.is_encrypted and not (status.is_directory or self._base[1].is_encrypted):
            raise HdfsdError(f"{plan.target.path}: {NO_ZONE}")
        if missing:
            self.needs[directory].final[NAMES] += missing
        elif not status.is_directory:
            self._tidy_beside_files(directory)
        super().run()

    def _tidy_beside_files(self, directory: Place) -> None:
        with suppress(AccessControl):  # A user may add files to a directory that is unreadable.
            self.tidy(directory)

    def _prepare(self, directory: Entry) -> Lookup:
        directory.gets_attributes = False
        directory.note = directory.parent and directory.parent.note
        present, ancestors = directory.present, self._plan.ancestors
        if present is None or not present.is_directory:
            self._hand_over(directory)
            if present is not None and not self.rules.overwrite:
                raise Differs
            directory.present = None
            return lambda name: None
        if names := ancestors.get(directory.source):
            is_last = any(directory.source / name not in ancestors for name in names)
            if is_last and self.job != RESTORE_JOB:
                self._tidy_beside_files(directory.target)
        is_other = present.file_id != directory.status.file_id and not self._plan.is_exact
        newer = next(self._newer(directory), None) if is_other or directory.note else None
        # The directory of an interrupted run counts as replaced only if others have added to it.
        if is_other and (newer or not is_unfinished(present, directory.status)):
            directory.note = directory.note or _Replaced(directory.target)
        if newer:
            self._refuse_mixture(directory.note, keeps=newer[0])
        if newer or (names and _unfinished_from(directory) and _has_others(directory, names)):
            self._plan.in_use.update(_unfinished_from(directory))
        return self._finder(directory)

    def _hand_over(self, entry: Entry) -> None:
        old, new = entry.present, entry.status
        # Only the second walk compares bytes, so this one goes by the length and the time.
        if old and (old.length, old.modified_ms) == (new.length, new.modified_ms):
            return
        replaced = entry.parent.note if entry.parent else None
        if old is None or self.rules.overwrite:
            self._count(entry)
            self._refuse_mixture(replaced, gains=entry.target)
        else:
            self._refuse_mixture(replaced, keeps=entry.target)
            if old.modified_ms != new.modified_ms:  # The copy of an open file has another length.
                self._plan.in_use.update(_unfinished_from(entry.parent))

    def _refuse_mixture(
        self, replaced: _Replaced | None, gains: Place | None = None, keeps: Place | None = None
    ) -> None:
        if replaced is None:
            return
        replaced.gains, replaced.keeps = replaced.gains or gains, replaced.keeps or keeps
        if replaced.gains and replaced.keeps:
            top, old, new = replaced.top.path, replaced.gains.path, replaced.keeps.path
            if self._plan.target == self._plan.history.directory:
                text = (
                    f"{top} was replaced after the snapshot, so the restore would mix the old {old}"
                    f" with the newer {new}. --exact moves the newer entries aside, and --to"
                    " restores elsewhere"
                )
            else:
                text = (
                    f"{top} exists, so the restore would mix {old} with {new}. Give --to a path"
                    " that does not exist yet, or move the other entries aside with --exact"
                )
            self._stop(Stopped(text))

    def _count(self, entry: Entry) -> None:
        above = entry.parent
        while above is not None and above.present is None:
            above = above.parent
        directory, present = (above.target, above.present) if above else self._base
        assert present is not None
        self.needs[directory].add(entry.status, present.storage_policy)


def _unfinished_from(directory: Entry | None) -> list[Place]:
    """Returns the directories from this one upwards that look like an unfinished restore."""
    found = []
    while directory is not None:
        if directory.present and is_unfinished(directory.present, directory.status):
            found.append(directory.target)
        directory = directory.parent
    return found


def _has_others(directory: Entry, names: Container[str]) -> bool:
    listed = directory.target.handle.entries()
    return any(one.name not in names and not is_made_by_restores(one.name) for one in listed)


@dataclass(frozen=True, slots=True)
class _Inside:
    """What the restoration notes about a directory, for its children."""

    way: Way
    refusal: str = ""
    """The reason why nothing may be added to the directory, if there is one."""
    opens: bool = False
    """Whether the snapshot's rights admit users whom the existing directory has kept out."""


class Restoration(_Walk):
    """The second walk. An existing directory keeps its attributes, unless the rules overwrite."""

    def __init__(
        self, plan: Plan, rules: Rules, tally: Tally, way: Way, aside: Aside, need: Need
    ) -> None:
        """`way` leads to the plan's target, and `need` is the room that the survey has counted."""
        super().__init__(plan, rules, tally, need)
        self._above_top, self._aside = _Inside(way), aside

    def _around(self, entry: Entry) -> _Inside:
        return entry.parent.note if entry.parent else self._above_top

    def _is_ours(self, directory: Entry, present: FileStatus) -> bool:
        """Returns whether a restore has made this directory, and so may finish it."""
        is_in_use = directory.target in self._plan.in_use
        return is_unfinished(present, directory.status) and not is_in_use

    def _copier(self) -> FileRestorer:
        return FileRestorer(self.rules, self.tally, self._prefix, self._aside)

    def _hand_over(self, file: Entry) -> None:
        with self.recording_failure(file.source):
            self._inherit_policy(file)
            self._admit(file)
            if not file.status.symlink:
                return super()._hand_over(file)
            if file.present is None or file.present.symlink != file.status.symlink:
                raise HdfsdError(f"HDFS can't create symbolic links ({kind_of(file.status)})")
            self.tally.add(SKIP, file.target)
        return self._finish(file.parent)

    def _update(self, copier: FileCopier, file: Entry) -> None:
        assert isinstance(copier, FileRestorer)
        copier.way = self._around(file).way
        copier.update(file.source, file.status, file.target, file.present)

    def _inherit_policy(self, entry: Entry) -> None:
        """Gives an entry without a storage policy that of its directory. A NameNode looks for the
        inherited policy where the directory lies today, which may be among the entries aside."""
        parent = entry.parent
        if parent and parent.source not in self._plan.ancestors:
            if (policy := parent.status.storage_policy) and not entry.status.storage_policy:
                entry.status = replace(entry.status, storage_policy=policy)

    def _admit(self, entry: Entry) -> None:
        """Raises HdfsdError if the entry is missing and may not be added."""
        if entry.present is not None:
            return
        if refusal := self._around(entry).refusal:
            raise Differs(refusal)
        parent = entry.parent
        if self.rules.dry_run and not (parent and parent.gets_attributes):
            with suppress(FileNotFound):
                entry.target.hdfs.check_access(entry.target.parent.path, "WRITE")
        if parent and parent.present and parent.source not in self._plan.ancestors:
            # The new child changes its directory's time, so the snapshot's time is set again.
            parent.gets_attributes |= parent.present.modified_ms == parent.status.modified_ms

    def _prepare(self, directory: Entry) -> Lookup:
        self._inherit_policy(directory)
        source, status, target = directory.source, directory.status, directory.target
        is_chosen = source not in self._plan.ancestors
        self._admit(directory)
        if is_chosen and (directory.present is None or self.rules.overwrite):
            source.hdfs.check_access(source.path, "READ")  # An unreadable tree changes nothing.
        if directory.present is None or not directory.present.is_directory:
            self._make(directory)
            if self.rules.dry_run:
                directory.note = _Inside(self._around(directory).way)
                return lambda name: None
        present = directory.present or target.hdfs.status(target.path)
        is_ours = self._is_ours(directory, present)
        directory.gets_attributes = is_ours or (is_chosen and self.rules.overwrite)
        if status.is_encrypted and not self.rules.dry_run:
            self._restore_zone(directory, present)
        difference = Difference(source, status, target, present, self._around(directory).way)
        if is_chosen and not is_ours:
            self._compare(directory, difference)
        self._secure(directory, difference, is_ours=is_ours)
        if directory.present is None and is_ours:
            self.tally.add(MKDIR, target)
            return lambda name: None
        if is_ours:
            self.tally.add(UPDATE, target, "an interrupted restore has left it unfinished")
        for newer in self._newer(directory):
            with self._recording_at(newer[0]), self.updating(target):
                self._handle_newer(*newer)
        return self._finder(directory)

    def _make(self, directory: Entry) -> None:
        source, status, target = directory.source, directory.status, directory.target
        if (present := directory.present) is not None:
            if not self.rules.overwrite:
                raise Differs(f"it is {kind_of(present)}, but was a directory; {REPLACES}")
            self._move_aside(target, present)
            directory.present = None
        if self.rules.dry_run:
            is_zone = status.is_encrypted and zone_at(source).id == status.file_id
            self.tally.add(MKDIR, target, "a zone, which needs an administrator" * is_zone)
        else:
            make_directory(target, UNFINISHED_MODE)

    def _compare(self, directory: Entry, difference: Difference) -> None:
        """Reports how an existing directory differs. Its attributes are set after its children."""
        with self.recording_failure(directory.source):
            difference.compare_all()
            if self.rules.overwrite and difference.names:
                self.tally.add(UPDATE, directory.target, difference.describe(difference.names))
            else:
                settle(difference, directory.target, self.rules, self.tally, self._aside)

    def _secure(self, directory: Entry, difference: Difference, *, is_ours: bool) -> None:
        """Restricts a directory that would expose its children, if the restore may change it.
        Notes the protection that the children will have, and whether any may be added."""
        way, earlier = self._around(directory).way, difference.earlier
        path = self._live_path(directory.source)

        def inside(access: Access) -> Way:
            return way.behind(access).once_behind(path, earlier)

        def is_more_open() -> bool:
            present = difference.access
            return bool(inside(present).gaps) or way.shows_more_names(present, earlier)

        final = difference.access
        opens = not is_ours and bool(Way(way.caller).behind(earlier).once_behind(path, final).gaps)
        if directory.gets_attributes:
            is_locked = final.mode & 0o700 != 0o700
            if not self.rules.dry_run:
                difference.set_policies()
                if is_ours or (difference.names & RIGHTS and (is_locked or is_more_open())):
                    difference.restrict()
            is_closed = self.rules.dry_run or not is_more_open()
            final = difference.allowed if is_closed else difference.access
        is_chosen, refusal = directory.source not in self._plan.ancestors, ""
        if is_chosen and way.shows_more_names(final, earlier):
            wider = way.gap_for(final, is_directory=True) or directory.target.path
            refusal = (
                f"it is missing, but more users can read {wider} than in the snapshot. Restore that"
                " directory with --overwrite, or restore --to a path in a new directory"
            )
        directory.note = _Inside(inside(final), refusal, opens)

    def _live_path(self, source: Place) -> str:
        directory = self._plan.history.directory
        root = directory.in_snapshot(self._plan.snapshot.name)
        return (directory / source.path.removeprefix(root.path).lstrip("/")).path

    def _handle_newer(self, entry: Place, status: FileStatus) -> None:
        if self._plan.is_exact:
            self._move_aside(entry, status)
        else:
            self.tally.add(NEWER, entry)

    def _move_aside(self, entry: Place, status: FileStatus) -> None:
        self.tally.check()
        if self.rules.dry_run:
            require_no_writer(entry, status)
        else:
            self._aside.move(entry, status)
        self.tally.add(MOVE, entry)

    def _restore_zone(self, directory: Entry, present: FileStatus) -> None:
        target = directory.target
        try:
            lost = restore_zone(directory.source, directory.status, target, present)
        except HdfsdError:
            if directory.present is None and is_unfinished(present, directory.status):
                # Other programs would write clear text into the directory that was just made.
                with suppress(RemoteFault):
                    target.hdfs.delete(target.path, False)
            raise
        if lost:
            self.tally.add(NOT_KEPT, target, lost)

    def _complete(self, directory: Entry) -> None:
        source, status, target = directory.source, directory.status, directory.target
        present = target.hdfs.status(target.path)
        difference = Difference(source, status, target, present, self._around(directory).way)
        is_ours = self._is_ours(directory, present)
        if not (is_ours or self.rules.overwrite):
            return difference.set_times()
        difference.compare_all(is_new=directory.present is None)
        if source in self._plan.ancestors:
            difference.names.discard(UNREAD)  # The user may only pass through this directory.
        if directory.note.opens and target in self._outdated:
            remedy = "it is closed until a repeated restore has mended the failures below it"
            names = difference.describe(difference.names)
            return self.tally.add(NOT_KEPT, target, f"{names}; {remedy}")
        difference.resolve(self._aside.keep_xattrs)
        if difference.names:
            self.tally.add(NOT_KEPT, target, difference.describe_rest())
        return None
