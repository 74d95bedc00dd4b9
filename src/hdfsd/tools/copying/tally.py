"""Adapter. Counts what the threads of a copy do, and tells them when to stop."""

from __future__ import annotations

import threading
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager

from hdfsd.base.errors import HdfsdError, LinkError
from hdfsd.tools.copying.places import Place

COPY, APPEND, SKIP, MKDIR = "COPY", "APPEND", "SKIP", "MKDIR"
RENAME, DELETE, FAIL = "RENAME", "DELETE", "FAIL"
"""The kinds of events, as logs and dry runs show them."""


class Stopped(HdfsdError):
    """The whole copy must end at once."""


class Unreadable(HdfsdError):
    """A source can't be read."""


@contextmanager
def reading() -> Iterator[None]:
    """Blames errors on the source, except those that show that its whole cluster is away."""
    try:
        yield
    except Stopped, LinkError:
        raise
    except (HdfsdError, OSError) as error:
        raise Unreadable(reason_of(error)) from error


def reason_of(error: BaseException) -> str:
    """Returns the message of an error, without Java's stack trace."""
    return str(error).partition("\n")[0] or type(error).__name__


class Tally:
    """The counts of one copy. Subclasses show its events, or add reasons to stop."""

    def __init__(self) -> None:
        self.events: Counter[str] = Counter()
        self.written_bytes = 0
        self.skipped_bytes = 0
        self.failure = ""
        """The first failure that is not ignored."""
        self.is_stopped = False
        self._lock = threading.Lock()

    def check(self) -> None:
        """Raises Stopped if the copy may not go on. Threads call this before they change
        anything."""
        if self.is_stopped:
            raise Stopped(self.failure or "the copy was interrupted")

    def check_replacement(self, file: Place) -> None:
        """Works like `check`, just before a copy takes the place of whatever is at this path."""
        self.check()

    def show(self, event: str, place: Place, detail: str) -> None:
        """Reports an event. Only one thread at a time calls this."""

    def add(self, event: str, place: Place, detail: str = "") -> None:
        with self._lock:
            self.events[event] += 1
            self.show(event, place, detail)

    def add_bytes(self, *, written: int = 0, skipped: int = 0) -> None:
        with self._lock:
            self.written_bytes += written
            self.skipped_bytes += skipped

    @contextmanager
    def recording_failure(self, place: Place, *, ignores_unreadable: bool) -> Iterator[None]:
        """Records an error instead of raising it. If a cluster does not answer, the copy stops."""
        try:
            yield
        except Exception as error:  # noqa: BLE001 - no error of a worker may pass for a success
            if not (ignores_unreadable and isinstance(error, Unreadable)):
                self.failure = self.failure or f"{place}: {reason_of(error)}"
            if not self.is_stopped:
                self.add(FAIL, place, reason_of(error))
            if isinstance(error, Stopped | LinkError):
                self.is_stopped = True
