"""Listings without the names that a filter rejects."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest

from hdfsd.base.globs import name_filter
from hdfsd.daemons.web.webhdfs.filtered_listing import FilteredListing
from hdfsd.protocol.wire.messages import client_namenode, hdfs

Listing = client_namenode.GetListingResponseProto


def row(name: str) -> hdfs.HdfsFileStatusProto:
    return hdfs.HdfsFileStatusProto(
        fileType=2, path=name.encode(), length=0, permission={"perm": 0}, owner="", group=""
    )


class NameNode:
    """Returns two names at a time."""

    def __init__(self, *names: str) -> None:
        self.names = names
        self.calls = 0

    async def call(self, method: str, request: Any) -> Any:
        self.calls += 1
        after = [name for name in self.names if name.encode() > request.startAfter]
        shown = hdfs.DirectoryListingProto(
            partialListing=map(row, after[:2]), remainingEntries=len(after[2:])
        )
        return Listing(dirList=shown)


def pages(namenode: NameNode, glob: str, name: str = "d") -> list[list[str]]:
    """As a client reads them: after the last name that it has got."""

    async def read() -> list[list[str]]:
        listing = FilteredListing(namenode.call, name_filter(glob), name)
        found: list[list[str]] = []
        after, left = b"", 1
        while left:
            request = client_namenode.GetListingRequestProto(
                src="/d", startAfter=after, needLocation=False
            )
            shown = (await listing("getListing", request)).dirList
            found.append([one.path.decode() for one in shown.partialListing])
            left = shown.remainingEntries
            after = shown.partialListing[-1].path if shown.partialListing else after
        return found

    return asyncio.run(read())


@pytest.mark.parametrize(
    ("glob", "expected"),
    [("*", [["a", "b"], ["c", "d"], ["e"]]), ("[be]", [["b"], ["e"]]), ("x", [[]])],
)
def test_only_the_last_page_can_be_empty(glob: str, expected: list[list[str]]) -> None:
    namenode = NameNode(*"abcde")
    assert pages(namenode, glob) == expected
    assert namenode.calls == 3


def test_a_file_is_compared_by_the_name_in_its_path() -> None:
    async def status(method: str, request: Any) -> Any:
        shown = hdfs.DirectoryListingProto(partialListing=[row("")], remainingEntries=0)
        return Listing(dirList=shown)

    async def read(glob: str) -> int:
        listing = FilteredListing(status, name_filter(glob), "f.csv")
        request = client_namenode.GetListingRequestProto(
            src="/d/f.csv", startAfter=b"", needLocation=False
        )
        return len((await listing("getListing", request)).dirList.partialListing)

    assert asyncio.run(read("*.csv")) == 1
    assert asyncio.run(read("*.txt")) == 0
