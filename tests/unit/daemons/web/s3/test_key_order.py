"""A directory in the order of S3, compared with a sorted list."""

from __future__ import annotations

import asyncio
import random
from bisect import bisect_right
from collections.abc import Mapping

import pytest

from hdfsd.daemons.web.s3.key_order import OrderedDirectory
from hdfsd.daemons.web.s3.records import Status
from hdfsd.namenode.namespace.state.tables.children import name_order


class Listed:
    """A directory that counts the pages that it has served."""

    def __init__(self, is_directory: Mapping[bytes, bool], page_max: int) -> None:
        self.names = sorted(is_directory, key=name_order)
        self._is_directory, self._page_max, self.pages = is_directory, page_max, 0

    async def fetch(self, after: bytes) -> tuple[list[Status], bool]:
        self.pages += 1
        first = bisect_right(self.names, name_order(after), key=name_order)
        rows = [
            Status(path=name, fileType="IS_DIR" if self._is_directory[name] else "IS_FILE")
            for name in self.names[first : first + self._page_max]
        ]
        return rows, first + len(rows) < len(self.names)

    async def keys(self, beginning: bytes, start: bytes, count: int) -> list[bytes]:
        found: list[bytes] = []
        async for row in OrderedDirectory(self.fetch, start).rows(beginning):
            if len(found) == count:
                break
            found.append(row.path + b"/" * self._is_directory[row.path])
        return found


@pytest.mark.parametrize("page_max", [1, 2, 7, 1000])
def test_random_directories_come_in_the_order_of_their_keys(page_max: int) -> None:
    dice = random.Random(page_max)

    def name(least: int) -> bytes:
        return "".join(dice.choices("a-.0\x01\x7féÀ語", k=dice.randint(least, 4))).encode()

    async def compare() -> None:
        kinds = {name(1): dice.random() < 0.5 for _ in range(dice.randrange(80))}
        beginning, start = name(0)[: dice.randrange(3)], name(0) + dice.choice((b"", b"/"))
        keys = sorted(one + b"/" * kinds[one] for one in kinds if one.startswith(beginning))
        found = await Listed(kinds, page_max).keys(beginning, start, 1000)
        assert found == [key for key in keys if key >= start]

    async def compare_many() -> None:
        for _ in range(400):
            await compare()

    asyncio.run(compare_many())


@pytest.mark.parametrize("start", [0, 54_321, 99_950, 199_990])
def test_a_page_of_a_large_directory_reads_few_pages(start: int) -> None:
    names = [f"part-{n:07}-{n * 2654435761 % 2**32:08x}.parquet".encode() for n in range(200_000)]
    listed = Listed(dict.fromkeys(names, False), 100)
    assert asyncio.run(listed.keys(b"", names[start], 100)) == names[start : start + 100]
    assert listed.pages <= 12
