"""Driver. Keeps one connection to each bookie, with version 3 of BookKeeper's own protocol.

A request is a frame with a message `Request`; its answer has the same `txnId`. If a bookie does not
answer in time, its connection is closed and all pending requests fail. Its entries then go to
another bookie.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Sequence
from typing import Any, cast

from hdfsd.base.errors import ConnectFailed, CorruptData
from hdfsd.base.futures import shielded
from hdfsd.base.ids import Address
from hdfsd.base.ports.network import Network
from hdfsd.base.ports.randomness import Dice
from hdfsd.base.ports.znodes import Znodes
from hdfsd.journal.bookkeeper.bookies import BookieError, LedgerFenced, ignore
from hdfsd.protocol.wire.framing import FrameReader, frame
from hdfsd.protocol.wire.messages import DecodeError, bookkeeper, bookkeeper_metadata

log = logging.getLogger(__name__)

CONNECT_MS = 1_000
REFUSED_S = 0.5
"""How long requests fail without another attempt after a failure to connect."""
SUSPENDED_S = 1.5
"""If a timer fires more than this many seconds late, this process was suspended, and the time-out
starts again."""
READ_ONLY = "readonly"
_ABSENT = (bookkeeper.ENOENTRY, bookkeeper.ENOLEDGER)
_CAUSES = {
    bookkeeper.EUA: "it refuses access: check dfs.namenode.bookkeeperjournal.digestPw",
    bookkeeper.EREADONLY: "it is read-only: its disks may be full",
}


class BookieClients:
    """The implementation of bookkeeper.bookies.Bookies over the network."""

    def __init__(
        self,
        ledgers_root: str,
        master_key: bytes,
        *,
        network: Network,
        znodes: Znodes,
        dice: Dice,
        add_ms: int,
        read_ms: int,
    ) -> None:
        self._available = f"{ledgers_root}/available"
        self._master_key = master_key
        self._network = network
        self._znodes = znodes
        self._dice = dice
        self._add_ms, self._read_ms = add_ms, read_ms
        self._links: dict[str, _Link] = {}

    async def registered(self) -> Sequence[str]:
        found = [name for name in await self._znodes.children(self._available) if name != READ_ONLY]
        self._dice.shuffle(found)
        return found

    async def reach(self, bookie: str) -> None:
        await shielded(self._link(bookie).opened)

    def add(
        self, bookie: str, ledger_id: int, entry_id: int, packet: bytes, *, recovering: bool
    ) -> asyncio.Future[None]:
        request = bookkeeper.AddRequest(
            ledgerId=ledger_id, entryId=entry_id, masterKey=self._master_key, body=packet
        )
        if recovering:
            request.flag = bookkeeper.AddRequest.RECOVERY_ADD
        link = self._link(bookie)
        return link.ask(bookkeeper.ADD_ENTRY, self._add_ms, addRequest=request)

    def read(
        self, bookie: str, ledger_id: int, entry_id: int, *, fencing: bool = False
    ) -> asyncio.Future[bytes | None]:
        request = bookkeeper.ReadRequest(ledgerId=ledger_id, entryId=entry_id)
        if fencing:
            request.flag = bookkeeper.ReadRequest.FENCE_LEDGER
            request.masterKey = self._master_key
        link = self._link(bookie)
        return link.ask(bookkeeper.READ_ENTRY, self._read_ms, readRequest=request)

    async def close(self) -> None:
        links, self._links = list(self._links.values()), {}
        for link in links:
            await link.close()

    def _link(self, bookie: str) -> _Link:
        link = self._links.get(bookie)
        if link is None or link.may_be_replaced:
            link = self._links[bookie] = _Link(bookie)
            link.open(self._connect)
        return link

    async def _connect(self, link: _Link) -> None:
        address = await self._address(link.bookie)
        await self._network.connect(address, lambda: link, deadline_ms=CONNECT_MS)

    async def _address(self, bookie: str) -> Address:
        """Returns a bookie's address. Most bookies use their address as their id; the others
        register it in ZooKeeper."""
        try:
            return Address.parse(bookie)
        except ValueError:
            pass
        for path in (f"{self._available}/{bookie}", f"{self._available}/{READ_ONLY}/{bookie}"):
            znode = await self._znodes.get(path)
            if znode is None:
                continue
            try:
                info = bookkeeper_metadata.BookieServiceInfoFormat.FromString(znode.data)
            except DecodeError as error:
                raise CorruptData(path, None, f"not the address of a bookie: {error}") from error
            for endpoint in info.endpoints:
                if endpoint.protocol == "bookie-rpc":
                    return Address(endpoint.host, endpoint.port)
        raise ConnectFailed(f"bookie {bookie} is not registered, so its address is unknown")


class _Link(asyncio.Protocol):
    """One connection, and the requests that wait for an answer."""

    def __init__(self, bookie: str) -> None:
        loop = asyncio.get_running_loop()
        self.bookie = bookie
        self.opened: asyncio.Future[None] = loop.create_future()
        ignore([self.opened])  # The requests report why the connection failed.
        self._loop = loop
        self._frames = FrameReader()
        self._transport: asyncio.Transport | None = None
        self._opening: asyncio.Task[None] | None = None
        self._waiting: list[bytes] = []
        """The frames that wait until the connection is open."""
        self._asked: dict[int, tuple[asyncio.Future[Any], asyncio.TimerHandle]] = {}
        self._last_id = 0
        self._failure: str | None = None
        self._failed_s = 0.0

    @property
    def may_be_replaced(self) -> bool:
        was_open = self.opened.done() and self.opened.exception() is None
        return self._failure is not None and (
            was_open or self._loop.time() - self._failed_s >= REFUSED_S
        )

    def open(self, connect: Callable[[_Link], Any]) -> None:
        self._opening = self._loop.create_task(self._open(connect))

    async def _open(self, connect: Callable[[_Link], Any]) -> None:
        try:
            await connect(self)
        except Exception as error:  # noqa: BLE001 - passed on to all waiting requests
            self._end(str(error).removeprefix(f"{self.bookie}: "))
        finally:
            self._opening = None

    async def close(self) -> None:
        self._end("the journal is closed")
        if self._opening is not None:
            self._opening.cancel()
            await asyncio.gather(self._opening, return_exceptions=True)

    # Requests

    def awaits_reply(self) -> bool:
        return bool(self._asked)

    def ask(self, operation: Any, timeout_ms: int, **request: Any) -> asyncio.Future[Any]:
        answer: asyncio.Future[Any] = self._loop.create_future()
        if self._failure is not None:
            answer.set_exception(BookieError(self._failure))
            return answer
        self._last_id += 1
        header = bookkeeper.BKPacketHeader(
            version=bookkeeper.VERSION_THREE, operation=operation, txnId=self._last_id
        )
        message = bookkeeper.Request(header=header, **request)
        self._wait(self._last_id, answer, timeout_ms)
        data = frame(message.SerializeToString())
        if self._transport is None:
            self._waiting.append(data)
        else:
            self._transport.write(data)
        return answer

    def _wait(self, number: int, answer: asyncio.Future[Any], timeout_ms: int) -> None:
        due_s = self._loop.time() + timeout_ms / 1000
        timer = self._loop.call_at(due_s, self._expire, number, timeout_ms, due_s)
        self._asked[number] = (answer, timer)

    def _expire(self, number: int, timeout_ms: int, due_s: float) -> None:
        if self._loop.time() - due_s > SUSPENDED_S:
            # The answer may have arrived meanwhile: the socket is read only after this callback.
            self._wait(number, self._asked[number][0], timeout_ms)
        else:
            self._end(f"no answer in {timeout_ms} ms")

    # Answers

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        # uvloop's transports do not inherit from asyncio.Transport, hence the cast.
        self._transport = cast(asyncio.Transport, transport)
        if self._failure is not None:
            self._transport.abort()
            return
        self._transport.write(b"".join(self._waiting))
        self._waiting.clear()
        self.opened.set_result(None)

    def data_received(self, data: bytes) -> None:
        for body in self._frames.feed(data):
            try:
                self._settle(bookkeeper.Response.FromString(body))
            except DecodeError as error:
                self._end(f"its answer can't be read: {error}")
        if self._frames.error is not None:
            self._end(self._frames.error)

    def _settle(self, response: bookkeeper.Response) -> None:
        answer, timer = self._asked.pop(response.header.txnId, (None, None))
        if answer is None or timer is None:
            return
        timer.cancel()
        if answer.done():
            return
        status, is_read = response.status, response.header.operation == bookkeeper.READ_ENTRY
        if status == bookkeeper.EOK:
            answer.set_result(response.readResponse.body if is_read else None)
        elif is_read and status in _ABSENT:
            answer.set_result(None)
        elif status == bookkeeper.EFENCED:
            answer.set_exception(LedgerFenced("the ledger is fenced"))
        else:
            name = bookkeeper.StatusCode.Name(status)
            answer.set_exception(BookieError(_CAUSES.get(status, f"it answered {name}")))

    def connection_lost(self, exc: Exception | None) -> None:
        self._end(f"the connection was lost{f': {exc}' if exc else ''}")

    def _end(self, reason: str) -> None:
        if self._failure is not None:
            return
        self._failure, self._failed_s = reason, self._loop.time()
        if self._transport is not None:
            self._transport.abort()
        if not self.opened.done():
            self.opened.set_exception(BookieError(reason))
        asked, self._asked = self._asked, {}
        for answer, timer in asked.values():
            timer.cancel()
            if not answer.done():
                answer.set_exception(BookieError(reason))
