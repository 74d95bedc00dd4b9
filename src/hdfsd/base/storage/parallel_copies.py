"""Core. The copies of a file that are written together. One may fail while another is left."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager


class ParallelCopies:
    def __init__(self, paths: Sequence[str]) -> None:
        self.paths = paths
        self.failed: dict[str, str] = {}
        """The error of each path that has failed."""

    @property
    def left(self) -> list[str]:
        return [path for path in self.paths if path not in self.failed]

    @contextmanager
    def trying(self, path: str) -> Iterator[None]:
        """Records an OSError in the `with` block as the failure of this copy. If no other copy is
        left, the error is raised instead."""
        try:
            yield
        except OSError as error:
            if self.left == [path]:
                raise
            self.failed[path] = str(error)
