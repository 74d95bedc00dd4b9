"""The three ways to fsspec's dictionaries agree."""

from __future__ import annotations

import random

import pytest

from hdfsd.base import native
from hdfsd.client.fs.filesystems import _status_of
from hdfsd.fsspec import infos
from hdfsd.protocol.wire.messages import client_namenode


def listing() -> client_namenode.GetListingResponseProto:
    dice, reply = random.Random(1), client_namenode.GetListingResponseProto()
    reply.dirList.remainingEntries = 7
    for number in range(50):
        row = reply.dirList.partialListing.add(fileType=number % 3 + 1, owner="ö", group="")
        row.path, row.permission.perm = f"é{number}".encode(), dice.getrandbits(16)
        row.length, row.modification_time = dice.getrandbits(63), dice.getrandbits(number)
        row.access_time = 1
        if number % 2:
            row.block_replication, row.blocksize = number, 1 << number
    return reply


def test_a_row_and_its_status_are_described_alike() -> None:
    for row in listing().dirList.partialListing:
        assert infos._of_row(row, "/a") == infos._of_status(_status_of(row, "/a"))


@pytest.mark.usefixtures("extension")
def test_the_extension_agrees_or_declines() -> None:
    reply, decode = listing(), native.extension.listed_infos
    rows = reply.dirList.partialListing
    expected = [infos._of_row(row, f"/d/{row.path.decode()}") for row in rows]
    assert decode("/d/", reply.SerializeToString()) == (expected, rows[-1].path, 7)
    assert decode("/d/", reply.SerializeToString()[:-1]) is None
    for name in (b"", b"\xff"):
        rows[3].path = name
        assert decode("/d/", reply.SerializeToString()) is None
