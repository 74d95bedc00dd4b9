"""Data from a blocking iterator, in an event loop."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from hdfsd.client.gateway.piece_reader import PIECE_BYTES, pieces_from


def test_small_pieces_are_joined_and_the_source_is_closed() -> None:
    closed = []

    def source() -> Iterator[bytes]:
        try:
            for n in range(100):
                yield bytes([n]) * 20_000
        finally:
            closed.append(True)

    async def story(limit: int) -> list[bytes]:
        found = []
        with ThreadPoolExecutor(1) as threads:
            pieces = pieces_from(threads, source())
            async for piece in pieces:
                found.append(piece)
                if len(found) == limit:
                    break
            await pieces.aclose()
        return found

    whole = asyncio.run(story(100))
    assert b"".join(whole) == b"".join(source())
    assert all(PIECE_BYTES // 2 <= len(piece) <= PIECE_BYTES for piece in whole[:-1])
    closed.clear()
    assert len(asyncio.run(story(1))) == 1
    assert closed


def test_a_reader_can_be_cancelled_while_it_waits() -> None:
    waiting, go_on, closed = threading.Event(), threading.Event(), threading.Event()

    def source() -> Iterator[bytes]:
        try:
            waiting.set()
            go_on.wait()
            yield b"late"
        finally:
            closed.set()

    async def story() -> None:
        with ThreadPoolExecutor(2) as threads:
            reading = asyncio.ensure_future(anext(pieces_from(threads, source())))
            await asyncio.to_thread(waiting.wait)
            reading.cancel()
            await asyncio.sleep(0.05)
            go_on.set()
            with pytest.raises(asyncio.CancelledError):
                await reading

    asyncio.run(story())
    assert closed.is_set()


def test_an_error_of_the_source_arrives() -> None:
    def source() -> Iterator[bytes]:
        yield b"x" * PIECE_BYTES
        raise OSError("the disk is gone")

    async def story() -> None:
        with ThreadPoolExecutor(1) as threads:
            async for _ in pieces_from(threads, source()):
                pass

    with pytest.raises(OSError, match="the disk is gone"):
        asyncio.run(story())
