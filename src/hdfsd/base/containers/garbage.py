"""Core. Frees large tables in steps, because freeing millions of objects at once takes long."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sized

from hdfsd.base.containers.paged_dict import PagedDict


class Garbage:
    """Tables that nothing else refers to. Only lists and paged dicts are freed in parts."""

    def __init__(self) -> None:
        self._tables: list[Sized] = []

    def add(self, tables: Iterable[Sized]) -> None:
        self._tables.extend(filter(None, tables))

    def free(self, step: int = 10_000) -> Iterator[None]:
        """Frees the tables, and pauses whenever it has freed `step` entries."""
        freed = 0
        while self._tables:
            freed += self._free_part(step)
            if freed >= step:
                freed = 0
                yield

    def _free_part(self, step: int) -> int:
        table = self._tables.pop()
        count = len(table)
        if isinstance(table, PagedDict):
            table.drop_page()
        elif isinstance(table, list):
            del table[-step:]
        else:
            return count
        self.add([table])
        return count - len(table)
