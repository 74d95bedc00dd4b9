"""Adapter. Starts a mirror between two directories, promotes its target, and reverses it."""

from __future__ import annotations

import secrets
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace

from hdfsd.base.errors import AccessControl, FileAlreadyExists, IOFault, NoSuchMethod, SnapshotFault
from hdfsd.client.fs import snapshot_trash
from hdfsd.client.fs.zones import zone_of
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.tools.copying.aliases import overlap_of
from hdfsd.tools.copying.changes import Changes
from hdfsd.tools.copying.places import Place, snapshots_of, status_at
from hdfsd.tools.copying.rules import Rules
from hdfsd.tools.mirror.audit import have_same_attributes
from hdfsd.tools.mirror.direction import Side, continued_state, reversed_state
from hdfsd.tools.mirror.growing import have_same_beginning
from hdfsd.tools.mirror.lock import Lock
from hdfsd.tools.mirror.nesting import allow_snapshots
from hdfsd.tools.mirror.open_files import open_files_in
from hdfsd.tools.mirror.records import Records
from hdfsd.tools.mirror.state import NeedsOperator, State, Step
from hdfsd.tools.mirror.target import CANDIDATE, Target, now_ms

ZONE_TRASH = ".Trash"
"""The empty directory that every new encryption zone has. A new target may contain it."""
Say = Callable[[str], None]


@contextmanager
def paired(
    source: Place, place: Place, rules: Rules, say: Say, *, discards: bool = False
) -> Iterator[Target]:
    """Locks a target, and prepares it for rounds from this source. With `discards`, the target
    first returns to its last complete snapshot. Raises NeedsOperator, NotLocked or HdfsdError."""
    _choose_state(source, place)  # A refusal should leave no lock file behind.
    lock = _lock_of(place)
    with lock.held():
        state, is_new = _choose_state(source, place)
        target = Target(place, lock, state, rules)
        lost: frozenset[str] = frozenset()
        if is_new and state.last:
            lost = turn_around(source, target, say, discards=discards)
        elif is_new:
            place.handle.make_directory(0o700)
            place.hdfs.delete((place / ZONE_TRASH).path, recursive=False)
            allow_snapshots(source, "mirror")
            allow_snapshots(place, "choose a target outside of")
            # The target gets its trash with the first copy.
            if source.hdfs.has_snapshot_trash():
                with suppress(FileAlreadyExists):
                    snapshot_trash.provision(source.hdfs, source.path)
        target.save()
        if discards and (state.last or not is_new):
            _restore(target, say, lost)
        yield target


def promote(place: Place, say: Say) -> State:
    """Ends the mirror into a target, and returns the target to its last complete snapshot."""
    state_of(place)
    _require_superuser(place)
    lock = _lock_of(place)
    with lock.held():
        target = Target(place, lock, state_of(place))
        if not target.state.is_promoted:
            target.commit()
            if not target.state.last:
                raise NeedsOperator(f"{place} has no complete state: its first round is unfinished")
            if target.state.problem:
                say(f"The last round has failed: {target.state.problem}")
            _restore(target, say)
            target.save(is_promoted=True, promotions=target.state.promotions + 1)
        return target.state


def state_of(place: Place) -> State:
    if (state := Records(place).load()) is None:
        raise NeedsOperator(f"{place} is not the target of a mirror")
    return state


def _lock_of(place: Place) -> Lock:
    return Lock(Records(place).directory / "lock")


def _restore(target: Target, say: Say, grown: frozenset[str] = frozenset()) -> None:
    if kept := target.restore(grown):
        say(f"The changes that were undone are kept in {target.place.in_snapshot(kept)}.")


def _choose_state(source: Place, place: Place) -> tuple[State, bool]:
    """Returns the state for a mirror from `source` to `place`, and whether that mirror is new."""
    ours, job = _side(place), secrets.token_hex(4)
    if state := continued_state(str(source), ours, lambda: _side(source).snapshots):
        return state, False
    _check_sides(source, place)
    theirs = _side(source)
    if state := reversed_state(theirs, ours, job):
        return state, True
    for path, status in place.walk():
        if path not in ("", ZONE_TRASH) or not status.is_directory:
            raise NeedsOperator(
                f"{place} is not empty ({status.name}), and a new mirror overwrites nothing"
            )
    state = State(source=str(source), job=job, is_raw=_is_raw(source, place), current_ms=now_ms())
    return replace(state, promotions=theirs.state.promotions if theirs.state else 0), True


def _check_sides(source: Place, place: Place) -> None:
    if place.path == "/":
        raise NeedsOperator("the target can't be the root, because the state is kept beside it")
    if overlap_of(source, place):
        raise NeedsOperator(f"{source} and {place} must not contain each other")
    if not (status := source.status()) or not status.is_directory:
        raise NeedsOperator(f"{source} is not a directory")
    for side in (source, place):
        _require_superuser(side)


def _require_superuser(side: Place) -> None:
    try:
        try:
            list(side.hdfs.open_files(side.path))
        except NoSuchMethod:
            request = client_namenode.GetCurrentEditLogTxidRequestProto()
            side.hdfs.call_active("getCurrentEditLogTxid", request)
    except AccessControl:
        raise NeedsOperator(
            f"a mirror needs a superuser of {side.root}, and {side.hdfs.user} is none"
        ) from None


def _side(directory: Place) -> Side:
    records, snapshots = Records(directory), []
    with suppress(SnapshotFault):
        if (status := directory.status()) and status.is_directory:
            snapshots = snapshots_of(directory)
    return Side(str(directory), str(records.directory), records.load(), snapshots)


def _is_raw(source: Place, place: Place) -> bool:
    """Decides how encrypted files are copied. A target in a zone encrypts them with its own key.
    Any other target gets them as they are stored, so they never arrive as plain text."""
    if zone_of(place.hdfs.call_active, place.path) is not None:
        return False
    if (zone := zone_of(source.hdfs.call_active, source.path)) not in (None, source.path):
        raise NeedsOperator(
            f"{source} is inside the encryption zone {zone}: mirror the whole zone, or make"
            f" {place} a zone first"
        )
    return True


# --- what a former source would lose as the target of a reversed mirror ---


def turn_around(
    source: Place, target: Target, say: Callable[[str], None], *, discards: bool
) -> frozenset[str]:
    """Lists what the target has beyond the snapshot that `source` was promoted with, and returns
    the modified files among it. Without `discards`, any loss raises NeedsOperator."""
    last = target.state.last
    # The two sides may have different parts of these files. The first round compares them.
    growing = Records(source).open_files(last)
    target.records.save_open_files(last, growing)
    writing = open_files_in(target.place)
    lost = _losses(source, target, {*growing, *writing})
    if writing and not lost:
        # The other side has all bytes of these files, unless a writer adds some meanwhile.
        lost = _losses(source, target, {*growing, *target.close_files()})
        writing = frozenset()
    if not lost:
        # The closing of a file is no loss, but the next round would take it for a foreign change.
        target.save(pending=last, step=Step.COMMIT)
        target.commit()
        return frozenset()
    target.delete_snapshots(target.place, [CANDIDATE])
    say(f"{target.place} would lose these changes, which came after {last}:")
    lines = replace(lost, modified=lost.modified - writing).lines()
    for line in (*lines, *(f"open {path}" for path in sorted(writing & lost.modified))):
        say(f"  {line}")
    if not discards:
        raise NeedsOperator(
            "nothing was undone. --discard-changes saves these changes in a snapshot, undoes them"
            " and starts the mirror"
        )
    return lost.modified


def _losses(source: Place, target: Target, written: Collection[str]) -> Changes:
    """Takes a temporary snapshot of the target, and returns its changes since the last complete
    one. The `written` files were open since then, and count if the source lacks their bytes."""
    found, last, top = target.all_changes(), target.state.last, target.stored(target.place)
    before, after = top.in_snapshot(last), top.in_snapshot(CANDIDATE)
    promoted = target.stored(source).in_snapshot(last)
    kept = {path for path in written if _is_kept(top / path, before / path, promoted / path)}
    present = {path for path in map(found.later, written) if status_at(after / path)}
    return replace(found, modified=(found.modified | present) - kept)


def _is_kept(file: Place, saved: Place, copy: Place) -> bool:
    """Returns whether a file has only grown since it was saved, by bytes that its copy has too."""
    status, old, copied = map(status_at, (file, saved, copy))
    if not (status and old and copied) or status.is_directory or status.file_id != old.file_id:
        return False
    with suppress(IOFault):  # After a power failure, only its recovery tells a file's length.
        length = file.handle.readable_length(status)
        if length >= old.length and have_same_attributes(file, status, copy, copied):
            return have_same_beginning(file, copy, length)
    return False
