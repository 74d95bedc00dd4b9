"""Adapter. Finds what a former source would lose if it became the target of a reversed mirror."""

from __future__ import annotations

from collections.abc import Callable, Collection
from contextlib import suppress
from dataclasses import replace

from hdfsd.base.errors import IOFault
from hdfsd.tools.copying.changes import Changes
from hdfsd.tools.copying.places import Place, status_at
from hdfsd.tools.mirror.audit import have_same_attributes
from hdfsd.tools.mirror.growing import have_same_beginning
from hdfsd.tools.mirror.open_files import open_files_in
from hdfsd.tools.mirror.records import Records
from hdfsd.tools.mirror.state import NeedsOperator, Step
from hdfsd.tools.mirror.target import CANDIDATE, Target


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
