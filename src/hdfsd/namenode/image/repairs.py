"""Core. Decides whether a contradiction in an image is an error or a repair, and reports it.

An image is refused if it refers to unknown records, or if a repair would lose data, as with two
present files at one path.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager

from hdfsd.base.errors import CorruptData

Repaired = Callable[[str], None]
"""A function that receives one sentence for each repair."""
REPORTED_MAX = 100


class Repairs:
    """The policy of one load. It is strict if there is no function to report repairs to."""

    def __init__(self, repaired: Repaired | None = None) -> None:
        self._repaired = repaired
        self.is_strict = repaired is None

    def tolerate(self, problem: str, remedy: str, path: str = "") -> None:
        """Reports a contradiction that Hadoop tolerates. A strict load raises CorruptData."""
        if self.is_strict:
            raise corrupt(problem)
        self.note(problem, remedy, path)

    def note(self, problem: str, remedy: str, path: str = "") -> None:
        """Reports a repair and never raises. A strict load makes the repair silently."""
        if self._repaired is not None:
            self._repaired(f"{path}{': ' if path else ''}{problem}; {remedy}")


def corrupt(cause: str) -> CorruptData:
    """Returns an error to which the loader adds the file and the section."""
    return CorruptData("image", None, cause)


@contextmanager
def reported(where: str, write: Callable[[str], None]) -> Iterator[Repaired]:
    """Yields a function that writes the first repairs of the image `where`. The number of the
    others is written at the end."""
    count = 0

    def repaired(sentence: str) -> None:
        nonlocal count
        count += 1
        if count <= REPORTED_MAX:
            write(f"repaired while loading {where}: {sentence}")

    yield repaired
    if count > REPORTED_MAX:
        write(f"repaired while loading {where}: {count - REPORTED_MAX} more contradictions")
