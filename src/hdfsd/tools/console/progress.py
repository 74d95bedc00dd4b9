"""Adapter. Shows the progress of a long command in one line, if standard error is a terminal."""

from __future__ import annotations

import sys
import threading
import time
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING

from hdfsd.base.units import human_size

if TYPE_CHECKING:
    from rich.live import Live

FIRST_S = 2.0
"""The time after which a command first shows its progress."""
INTERVAL_S = 0.5


class Progress:
    """The progress line of one command. Several threads may use it."""

    def __init__(self, clock_s: Callable[[], float] = time.monotonic) -> None:
        self._clock_s = clock_s
        self._start_s = clock_s()
        self._next_s = self._start_s + FIRST_S
        self._files = self._bytes = 0
        self._line: Live | None = None
        self.is_enabled = sys.stderr.isatty()
        self._lock = threading.Lock()

    def counted(self, chunks: Iterator[bytes]) -> Iterator[bytes]:
        """Yields the chunks and counts their bytes."""
        for chunk in chunks:
            self.add(0, len(chunk))
            yield chunk

    def add(self, files: int, size: int) -> None:
        with self._lock:
            self._files += files
            self._bytes += size
            now_s = self._clock_s()
            if self.is_enabled and now_s >= self._next_s:
                self._next_s = now_s + INTERVAL_S
                self._line = self._line or _started_line()
                text = progress_text(self._files, self._bytes, now_s - self._start_s)
                self._line.update(text, refresh=True)

    def clear(self) -> None:
        """Removes the line, before other output and at the end."""
        with self._lock:
            if self._line is not None:
                self._line.stop()
                self._line = None


def _started_line() -> Live:
    # Most commands end before they show a line, and loading rich would delay their start.
    from rich.console import Console
    from rich.live import Live

    console = Console(stderr=True, highlight=False)
    line = Live(
        console=console,
        auto_refresh=False,
        transient=True,
        redirect_stdout=False,
        redirect_stderr=False,
    )
    line.start()
    console.show_cursor()  # A killed command must not leave the terminal without a cursor.
    return line


def progress_text(files: int, size: int, seconds: float) -> str:
    """Formats the progress, such as `1,204 files, 3.5 G, 120.4 M/s`."""
    rate = int(size / seconds) if seconds > 0 else 0
    return f"{files:,} files" + (f", {human_size(size)}, {human_size(rate)}/s" if size else "")
