"""Reading a segment over HTTP: chunks of any size, from any txid, never past its end."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from itertools import product
from typing import Any

import pytest

from hdfsd.base.errors import CorruptData, FileNotFound, IOFault
from hdfsd.base.ids import TxId
from hdfsd.journal.quorum.fetch import ComparedStreams, SegmentStream
from tests.support.edit_frames import frame, frames

HEADER = bytes.fromhex("ffffffbd00000000")


class Peer:
    """An HTTP client and its reply in one object."""

    reason = "as told"

    def __init__(self, body: bytes, piece: int = 50, status: int = 200, told: bool = True) -> None:
        self.body = body
        self.piece = piece
        self.status = status
        self.headers = {"content-length": str(len(body))} if told else {}
        self.closed = False

    async def request(self, method: str, url: str, **_: Any) -> Peer:
        return self

    async def chunks(self) -> AsyncIterator[bytes]:
        for start in range(0, len(self.body), self.piece):
            yield self.body[start : start + self.piece]

    async def close(self) -> None:
        self.closed = True


async def opened(peer: Any, last: int = 20) -> SegmentStream:
    stream = SegmentStream("http://jn1/getJournal", TxId(1), TxId(last))
    await stream.open(peer, connect_ms=1, read_ms=1)
    return stream


@pytest.mark.parametrize("piece", [1, 16, 17, 50, 10_000])
@pytest.mark.parametrize("max_txns", [1, 3, 7, 100])
@pytest.mark.parametrize("since", [1, 2, 19, 20])
def test_reading_continues_in_the_same_segment(piece: int, max_txns: int, since: int) -> None:
    async def story() -> None:
        body = (HEADER + frames(1, 25)).ljust(2000, b"\xff")
        stream = await opened(Peer(body, piece))
        read, txid = b"", since
        while (run := await stream.take(TxId(txid), max_txns)) is not None:
            assert run.first_txid == txid
            assert 1 <= run.count <= max_txns
            read, txid = read + run.data, run.last_txid + 1
            assert stream.next_txid >= txid
        assert read == frames(since, 20)
        assert stream.layout_version == -67
        await stream.close()

    asyncio.run(story())


@pytest.mark.parametrize(
    ("body", "text"),
    [
        (HEADER + frames(1, 9), "ends before txid 20: no more transactions"),
        ((HEADER + frames(1, 9)).ljust(1000, b"\xff"), "ends before txid 20"),
        (HEADER + frames(1, 9) + frames(11, 30), "txid 11 after 9"),
        (b"<html>" * 30, "not a segment header"),
        (b"", "no more transactions"),
    ],
)
def test_a_copy_that_is_too_short(body: bytes, text: str) -> None:
    async def story() -> None:
        stream = await opened(Peer(body))
        with pytest.raises(CorruptData, match=text):
            while await stream.take(TxId(15), 5):
                pass
        await stream.close()

    asyncio.run(story())


@pytest.mark.parametrize(
    ("peer", "fault", "text"),
    [
        (Peer(b"", status=404), FileNotFound, "HTTP 404"),
        (Peer(b"", status=403), IOFault, "HTTP 403"),
        (Peer(b"", status=101), IOFault, "HTTP 101"),
        (Peer(b"", status=500), IOFault, "HTTP 500"),
        (Peer(b"", told=False), IOFault, "No Content-"),
    ],
)
def test_a_journal_that_does_not_serve_the_segment(
    peer: Peer, fault: type[Exception], text: str
) -> None:
    with pytest.raises(fault, match=text) as caught:
        asyncio.run(opened(peer))
    assert caught.type is fault
    assert peer.closed


def test_pieces_are_joined_up_to_either_limit_or_the_damage() -> None:
    async def story() -> None:
        size = len(frame(1))
        for since, max_txns, fitting, less in product((1, 3, 6), (1, 4, 5, 9), (3, 7, 20), (0, 1)):
            stream = await opened(Peer(HEADER + frames(1, 12), size))
            run = await stream.take_many(TxId(since), max_txns, fitting * size - less)
            last = min(since + min(max_txns, fitting) - 1, 12)
            assert (run.last_txid, run.data) == (last, frames(since, last))
            if last < 12:
                assert await stream.take_many(TxId(since), 1, size) is None
        with pytest.raises(CorruptData):
            await stream.take_many(TxId(13), 1, size)

    asyncio.run(story())


@pytest.mark.parametrize("max_txns", [1, 3, 7, 100])
@pytest.mark.parametrize("pieces", [(17, 50, 1000), (120, 70, 17), (1000, 1000, 40)])
def test_copies_that_arrive_unevenly_are_read_in_one_pass(
    max_txns: int, pieces: tuple[int, ...]
) -> None:
    async def story() -> None:
        for ends in [(25, 25, 25), (2, 20, 25), (20, 0, 20)]:
            peers = [Peer(HEADER + frames(1, end), piece) for end, piece in zip(ends, pieces)]
            copies, since = ComparedStreams(2, 60), 1
            copies.streams += [await opened(peer) for peer in peers]
            while since <= 20:
                chunk = await copies.take(TxId(since), max_txns)
                assert 0 < chunk.count <= max_txns
                assert chunk.data == frames(since, chunk.last_txid)
                since += chunk.count
                assert copies.next_txid == since
            assert (since, [peer.closed for peer in peers]) == (21, [True] * 3)

    asyncio.run(story())
