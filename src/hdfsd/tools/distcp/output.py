"""Adapter. What `hdfsd distcp` shows: its progress, its failures, a log and a summary."""

from __future__ import annotations

import sys
import threading
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from typing import IO

from hdfsd.base.control_characters import one_line
from hdfsd.base.errors import HdfsdError
from hdfsd.base.units import human_size
from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.tools.copying.places import Place
from hdfsd.tools.copying.rules import Rules
from hdfsd.tools.copying.tally import APPEND, COPY, DELETE, FAIL, RENAME, SKIP, Tally

FILE_COST_BYTES = 1 << 20
"""The amount of data that takes about as long as the calls for one file. The bar counts both."""
REFRESH_S = 0.25
_WORDS = {
    COPY: "copied",
    APPEND: "appended to",
    SKIP: "skipped",
    RENAME: "renamed",
    DELETE: "deleted",
    FAIL: "failed",
}


class Report(Tally):
    """A tally that prints failures at once, and in a dry run all changes."""

    def __init__(self, log: IO[bytes] | None, *, is_verbose: bool, is_dry: bool) -> None:
        super().__init__()
        self._log, self._is_verbose, self._is_dry = log, is_verbose, is_dry

    def show(self, event: str, place: Place, detail: str) -> None:
        joint = " - " if event == FAIL else " --> "
        line = one_line(f"{event}: {place}{joint + detail if detail and event != SKIP else ''}")
        if event == FAIL:
            print(line, file=sys.stderr)
        elif self._is_dry and event != SKIP:
            print(line)
        if self._log is not None and (self._is_verbose or event in (SKIP, FAIL)):
            self._log.write(f"{line}\n".encode(errors="surrogateescape"))

    def summary(self) -> str:
        shown = (event for event in _WORDS if self.events[event] or event == COPY)
        counts = ", ".join(f"{self.events[event]} {_WORDS[event]}" for event in shown)
        if self._is_dry:
            return f"Dry run, so nothing was changed: {counts}."
        return f"{counts}; {self.written_bytes} bytes written."


@contextmanager
def progress_bar(tally: Tally, sources: Sequence[Place], rules: Rules) -> Iterator[None]:
    """Shows a bar while the block runs. The time left appears when a second walk has counted the
    sources, so the copy need not wait for that."""
    from rich.console import Console
    from rich.progress import Progress

    bar = Progress(console=Console(stderr=True), transient=True, redirect_stdout=False)
    task, ended = bar.add_task("", total=None), threading.Event()

    def count() -> None:
        # The copy meets the same errors, and reports them.
        with closing(sources[0].clients), suppress(HdfsdError, OSError):
            bar.update(task, total=sum(_cost(source, rules) for source in sources))

    def refresh() -> None:
        while not ended.wait(REFRESH_S):
            files = sum(tally.events[event] for event in (COPY, APPEND, SKIP, FAIL))
            size = tally.written_bytes + tally.skipped_bytes
            text = f"{files:,} files, {human_size(size)}"
            bar.update(task, completed=size + files * FILE_COST_BYTES, description=text)

    with bar:
        for work in (count, refresh) if sources else (refresh,):
            threading.Thread(target=work, daemon=True).start()
        try:
            yield
        finally:
            ended.set()


def _readable_entries(directory: Place) -> Iterator[FileStatus]:
    with suppress(HdfsdError, OSError):
        yield from directory.handle.entries()


def _cost(source: Place, rules: Rules) -> int:
    entries = source.walk(list_entries=_readable_entries)
    found = (one for path, one in entries if not rules.excludes(str(source / path)))
    return sum(status.length + FILE_COST_BYTES for status in found if not status.is_directory)
