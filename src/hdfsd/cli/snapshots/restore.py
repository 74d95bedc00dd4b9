"""Adapter. `hdfsd snapshots restore`: its options, its progress and its report."""

from __future__ import annotations

import argparse
import shlex
import sys
import time
from contextlib import ExitStack

from hdfsd.base.control_characters import one_line
from hdfsd.base.paths import RESERVED_RAW
from hdfsd.cli.distcp.output import progress_bar
from hdfsd.cli.snapshots.versions import local_time
from hdfsd.copying.places import Clients, Place
from hdfsd.copying.rules import Rules
from hdfsd.copying.tally import COPY, FAIL, MKDIR, SKIP, Tally
from hdfsd.io.clock import RealClock
from hdfsd.snapshots.restore import Expired, Restore
from hdfsd.snapshots.restored_files import DIFFERS, NEWER, NOT_KEPT, UPDATE
from hdfsd.snapshots.versions import History, live_place

PROGRESS_S = 10.0
"""The time between two lines of progress, where there is no terminal for a bar."""
_WORDS = {
    COPY: "files restored",
    MKDIR: "directories restored",
    UPDATE: "updated",
    SKIP: "unchanged",
    NEWER: "newer",
    DIFFERS: "differing",
    NOT_KEPT: "with attributes not kept",
    FAIL: "failed",
}


def declare(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument
    add("path", metavar="PATH")
    add(
        "--at",
        metavar="TIME",
        help="a snapshot's name, or the latest time: 2026-03-01, 2026-03-01T14:00 or an age such"
        " as 2h (default: the newest snapshot that has PATH)",
    )
    add("--to", metavar="PATH", help="restore under this name instead")
    add("--overwrite", action="store_true", help="also replace files and attributes that differ")
    add("--dry-run", action="store_true", help="only show what would happen")
    parser.epilog = "Exit codes: 0 restored, 1 something differs or has failed, 2 wrong use."


class _Report(Tally):
    """A tally that prints problems at once, and in a dry run all changes."""

    def __init__(self, *, is_dry: bool, has_bar: bool) -> None:
        super().__init__()
        self._is_dry, self._has_bar, self._shown_s = is_dry, has_bar, time.monotonic()

    def show(self, event: str, place: Place, detail: str) -> None:
        if event in (DIFFERS, NOT_KEPT, FAIL) or (self._is_dry and event != SKIP):
            path = place.path.removeprefix(RESERVED_RAW)
            line = f"{event}: {path} - {detail}" if detail else f"{event}: {path}"
            print(one_line(line), file=sys.stderr if event == FAIL else sys.stdout)
        if not self._has_bar and time.monotonic() > self._shown_s + PROGRESS_S:
            self._shown_s = time.monotonic()
            print(f"So far: {self.counts()}; {self.written_bytes} bytes written.", file=sys.stderr)

    def counts(self) -> str:
        shown = (event for event in _WORDS if self.events[event] or event == COPY)
        return ", ".join(f"{self.events[event]} {_WORDS[event]}" for event in shown)


def run(clients: Clients, options: argparse.Namespace) -> int:
    history = History(live_place(clients, options.path))
    target = history.place if options.to is None else live_place(clients, options.to)
    snapshot = history.choose(options.at, RealClock().wall_ms())
    restore = Restore(history, snapshot, target)
    _say(
        f"Restoring {history.place.path}{'' if options.to is None else f' to {target.path}'} from"
        f" the snapshot {snapshot.name} of {local_time(snapshot.taken_ms)}."
    )
    has_bar = sys.stderr.isatty() and not options.dry_run
    report = _Report(is_dry=options.dry_run, has_bar=has_bar)
    try:
        with ExitStack() as stack:
            if has_bar:
                stack.enter_context(progress_bar(report, [restore.source], Rules()))
            restore.run(report, overwrite=options.overwrite, dry_run=options.dry_run)
    except BaseException as error:
        if report.events and not options.dry_run:
            # Without --at, a later run might choose a newer snapshot that has this partial result.
            again = f" Repeat the command with --at={shlex.quote(snapshot.name)} to continue."
            _say(f"Unfinished: {report.counts()}.{'' if isinstance(error, Expired) else again}")
        raise
    if options.dry_run:
        _say(f"Dry run, so nothing was changed: {report.counts()}.")
        _say(f"The restore needs {restore.need.describe()}.")
    else:
        _say(f"{report.counts()}; {report.written_bytes} bytes written.")
    if report.events[DIFFERS] and not options.overwrite:
        _say(
            "What differs was left alone. --overwrite replaces files, and --to restores elsewhere."
        )
    elif not options.overwrite and set(+report.events) <= {SKIP, NOT_KEPT, NEWER}:
        _say("Nothing was missing. `hdfsd snapshots versions` shows the older states for --at.")
    if report.events[NEWER] and report.events[COPY]:
        _say(
            "The newer entries stay beside the restored ones, and readers of a table would see"
            " both. --dry-run lists them."
        )
    return 1 if report.failure or report.events[DIFFERS] else 0


def _say(line: str) -> None:
    print(one_line(line), flush=True)
