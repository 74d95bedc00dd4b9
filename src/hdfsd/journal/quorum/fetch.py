"""Driver. Reads a journal's segments over HTTP, piece by piece in bounded memory."""

from __future__ import annotations

import logging
from collections.abc import AsyncIterator

from hdfsd.base.errors import CorruptData, FileNotFound, IOFault, LinkError
from hdfsd.base.ids import TxId
from hdfsd.base.ports.http import HttpClient, HttpReply
from hdfsd.base.ports.journal import EditsChunk
from hdfsd.journal.editlog.frames import FrameScanner, Run, offset_of
from hdfsd.journal.rules.durable_edits import durable_tail

log = logging.getLogger(__name__)


class SegmentStream:
    """One copy of a segment, read from start to end. `take` returns runs of transactions."""

    def __init__(self, url: str, first_txid: TxId, last_txid: TxId) -> None:
        """Creates a stream that never returns transactions after `last_txid`, even if the copy has
        them."""
        self.url = url
        self.last_txid = last_txid
        self.next_txid = first_txid
        self.layout_version = 0
        self._scanner = FrameScanner(url)
        self._reply: HttpReply | None = None
        self._chunks: AsyncIterator[bytes] | None = None
        self._ready: Run | None = None

    async def open(self, http: HttpClient, *, connect_ms: int, read_ms: int) -> None:
        """Requests the segment. Raises LinkError, FileNotFound if the journal has no copy, or
        IOFault if the journal does not serve its copy."""
        reply = await http.request("GET", self.url, connect_ms=connect_ms, read_ms=read_ms)
        if reply.status != 200:
            await reply.close()
            fault = FileNotFound if reply.status == 404 else IOFault
            raise fault(f"{self.url}: HTTP {reply.status} {reply.reason}")
        if "content-length" not in reply.headers:
            await reply.close()
            raise IOFault(f"{self.url}: No Content-Length header is provided by the journal")
        self._reply, self._chunks = reply, reply.chunks()

    async def take(self, since_txid: TxId, max_txns: int) -> Run | None:
        """Returns at most `max_txns` transactions from `since_txid` on, or None at the end.

        Raises LinkError when the connection breaks, CorruptData when the copy ends before
        `last_txid`.
        """
        while self.next_txid <= self.last_txid:
            run = self._ready or await self._read()
            if run is None:
                damage = self._scanner.damage
                cause = f"ends before txid {self.last_txid}: {damage or 'no more transactions'}"
                raise CorruptData(self.url, self._scanner.end_offset, cause)
            self._ready = None
            self.next_txid = TxId(run.last_txid + 1)
            if run.last_txid < since_txid:
                continue
            return self._cut(run, max(since_txid, run.first_txid), max_txns)
        return None

    async def take_many(self, since_txid: TxId, max_txns: int, bytes_max: int) -> Run | None:
        """Calls `take` until one of the limits is roughly reached, and joins the results. An error
        after the first transactions only ends the run."""
        pieces: list[bytes] = []
        count = size = 0
        try:
            while count < max_txns and size < bytes_max:
                run = await self.take(TxId(since_txid + count), max_txns - count)
                if run is None or run.first_txid != since_txid + count:
                    break
                pieces.append(run.data)
                count, size = count + run.count, size + len(run.data)
        except LinkError, CorruptData:
            if not count:
                raise
        return Run(since_txid, count, b"".join(pieces)) if count else None

    def put_back(self, run: Run) -> None:
        """Takes back `run`, the end of what `take` has returned, so that the next call returns it
        again."""
        if self._ready is not None:
            run = Run(run.first_txid, run.count + self._ready.count, run.data + self._ready.data)
        if run.count:
            self._ready, self.next_txid = run, run.first_txid

    def _cut(self, run: Run, first_txid: TxId, max_txns: int) -> Run:
        last = min(run.last_txid, self.last_txid, TxId(first_txid + max_txns - 1))
        start = offset_of(run.data, run.first_txid, first_txid)
        end = len(run.data)
        if last < run.last_txid:
            end = offset_of(run.data, run.first_txid, last + 1)
            if last < self.last_txid:
                rest = Run(TxId(last + 1), run.last_txid - last, run.data[end:])
                self._ready, self.next_txid = rest, rest.first_txid
        whole = start == 0 and end == len(run.data)
        data = run.data if whole else run.data[start:end]
        return Run(first_txid, last - first_txid + 1, data)

    async def _read(self) -> Run | None:
        assert self._chunks is not None, "not open"
        async for chunk in self._chunks:
            run = self._scanner.feed(chunk)
            self.layout_version = self._scanner.layout_version or 0
            if run is not None:
                return run
            if self._scanner.at_padding or self._scanner.damage is not None:
                break
        return None

    async def close(self) -> None:
        if self._reply is not None:
            await self._reply.close()
            self._reply = self._chunks = None


class ComparedStreams:
    """The copies of an unfinished segment, which are read side by side and only once. A single copy
    may come from a writer that has been replaced, so `needed` of them must agree (Q5)."""

    def __init__(self, needed: int, bytes_max: int) -> None:
        self.streams: list[SegmentStream] = []
        self.next_txid: TxId | None = None
        """The txid at which `take` can continue, or None if it can't."""
        self._needed = needed
        self._bytes_max = bytes_max

    async def take(self, since_txid: TxId, max_txns: int) -> EditsChunk | None:
        """Returns the next transactions that enough copies agree on, or None if there are none."""
        self.next_txid, runs, layout_version = None, {}, 0
        for stream in self.streams:
            try:
                run = await stream.take_many(since_txid, max_txns, self._bytes_max)
            except (LinkError, CorruptData) as error:
                log.debug("%s can't be read from txid %s on: %s", stream.url, since_txid, error)
                continue
            if run is not None:
                runs[stream], layout_version = run, stream.layout_version
        agreed = durable_tail(since_txid, list(runs.values()), self._needed).run
        for stream in list(self.streams):
            run = runs.get(stream)
            if (
                agreed is not None
                and agreed.last_txid < stream.last_txid
                and run is not None
                and run.data.startswith(agreed.data)
            ):
                rest = run.data[len(agreed.data) :]
                stream.put_back(Run(TxId(agreed.last_txid + 1), run.count - agreed.count, rest))
            else:
                self.streams.remove(stream)
                await stream.close()
        if agreed is None:
            return None
        self.next_txid = TxId(agreed.last_txid + 1)
        return EditsChunk(since_txid, agreed.count, agreed.data, layout_version)

    async def close(self) -> None:
        self.next_txid = None
        while self.streams:
            await self.streams.pop().close()
