"""Requests to bookies, against a server that speaks as much of the protocol as a test needs."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any, cast

import pytest

from hdfsd.base.ids import Address
from hdfsd.journal.bookkeeper.bookie_clients import BookieClients
from hdfsd.journal.bookkeeper.bookies import BookieError, LedgerFenced
from hdfsd.protocol.wire.framing import FrameReader, frame
from hdfsd.protocol.wire.messages import bookkeeper, bookkeeper_metadata
from simulator.ports.world import Process, SimWorld
from tests.support.fakes.memory_bookkeeper import MemoryZnodes, World

PORT = 3181
Answer = Callable[[Any], Any]


class Bookie(asyncio.Protocol):
    """`answer` returns a status and a body, or None for no answer."""

    def __init__(self, answer: Answer, seen: list[Any]) -> None:
        self._answer = answer
        self._seen = seen
        self._frames = FrameReader()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        for body in self._frames.feed(data):
            request = bookkeeper.Request.FromString(body)
            self._seen.append(request)
            answer = self._answer(request)
            if answer == "close":
                self._transport.abort()
            elif answer is not None:
                self._transport.write(frame(self._response(request, *answer)))

    def _response(self, request: Any, status: int, content: bytes = b"") -> bytes:
        response = bookkeeper.Response(header=request.header, status=status)
        if request.header.operation == bookkeeper.READ_ENTRY:
            asked = response.readResponse
            asked.status, asked.ledgerId, asked.entryId = status, 1, 2
            asked.body = content
        return response.SerializeToString()


class Rig:
    def __init__(self, process: Process, seen: list[Any]) -> None:
        self.shared = World(0)
        self.seen = seen
        self.clients = BookieClients(
            "/ledgers",
            b"key",
            network=process.network,
            znodes=MemoryZnodes(self.shared),
            dice=process.dice,
            add_ms=500,
            read_ms=800,
        )

    def add(self, entry_id: int = 2, bookie: str = f"bookie:{PORT}") -> asyncio.Future[None]:
        return self.clients.add(bookie, 1, entry_id, b"packet", recovering=False)


def play(answer: Answer, story: Callable[[Rig], Coroutine[Any, Any, None]]) -> None:
    world, seen = SimWorld("bookies"), cast(list[Any], [])

    async def serve(process: Process) -> None:
        address = Address("bookie", PORT)
        await process.network.listen(address, lambda: Bookie(answer, seen))
        await asyncio.Event().wait()

    async def run(process: Process) -> None:
        rig = Rig(process, seen)
        try:
            await story(rig)
        finally:
            await rig.clients.close()

    async def main() -> None:
        world.add_machine("bookie").start("bookie", serve)
        await asyncio.sleep(0.1)
        process = world.add_machine("client").start("test", run)
        await process.ended
        if isinstance(process.outcome, BaseException):
            raise process.outcome

    world.run(main())


def test_entries_are_added_and_read() -> None:
    async def story(rig: Rig) -> None:
        await asyncio.gather(rig.add(1), rig.add(2))
        assert await rig.clients.read(f"bookie:{PORT}", 1, 2) == b"content"
        await rig.clients.read(f"bookie:{PORT}", 1, -1, fencing=True)
        add, _, read, fence = rig.seen
        assert (add.addRequest.entryId, add.addRequest.body) == (1, b"packet")
        assert add.addRequest.masterKey == b"key"
        assert not read.readRequest.HasField("flag")
        assert fence.readRequest.flag == bookkeeper.ReadRequest.FENCE_LEDGER
        assert [request.header.txnId for request in rig.seen] == [1, 2, 3, 4]

    play(lambda _: (bookkeeper.EOK, b"content"), story)


@pytest.mark.parametrize(
    ("status", "kind", "cause"),
    [
        (bookkeeper.EFENCED, LedgerFenced, "fenced"),
        (bookkeeper.EUA, BookieError, "digestPw"),
        (bookkeeper.EREADONLY, BookieError, "read-only"),
        (bookkeeper.EIO, BookieError, "answered EIO"),
    ],
)
def test_refusals(status: int, kind: type[BookieError], cause: str) -> None:
    async def story(rig: Rig) -> None:
        with pytest.raises(kind, match=cause):
            await rig.add()

    play(lambda _: (status,), story)


@pytest.mark.parametrize("status", [bookkeeper.ENOENTRY, bookkeeper.ENOLEDGER])
def test_a_missing_entry_is_an_answer(status: int) -> None:
    async def story(rig: Rig) -> None:
        assert await rig.clients.read(f"bookie:{PORT}", 1, 2) is None

    play(lambda _: (status,), story)


def test_a_silent_bookie_loses_the_connection_and_all_it_was_sent() -> None:
    async def story(rig: Rig) -> None:
        answers = await asyncio.gather(rig.add(1), rig.add(2), return_exceptions=True)
        assert [str(answer) for answer in answers] == ["no answer in 500 ms"] * 2
        with pytest.raises(BookieError, match="no answer"):
            await rig.add(3)
        assert len(rig.seen) == 3, "over a new connection"

    play(lambda _: None, story)


def test_a_lost_connection() -> None:
    async def story(rig: Rig) -> None:
        with pytest.raises(BookieError, match="connection was lost"):
            await rig.add()

    play(lambda _: "close", story)


def test_a_bookie_that_can_not_be_reached() -> None:
    async def story(rig: Rig) -> None:
        with pytest.raises(BookieError, match="refused"):
            await rig.clients.reach("bookie:1")
        with pytest.raises(BookieError, match="refused"):
            await rig.add(bookie="bookie:1")

    play(lambda _: None, story)


def test_a_bookie_with_a_name_has_its_address_in_zookeeper() -> None:
    async def story(rig: Rig) -> None:
        info = bookkeeper_metadata.BookieServiceInfoFormat()
        info.endpoints.add(id="bookie", host="bookie", port=PORT, protocol="bookie-rpc")
        with pytest.raises(BookieError, match="not registered"):
            await rig.clients.reach("first")
        rig.shared.register("second", info.SerializeToString())
        assert await rig.clients.registered() == ["second"]
        await rig.add(bookie="second")

    play(lambda _: (bookkeeper.EOK,), story)
