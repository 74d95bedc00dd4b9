"""Driver. Reads the events of Hadoop's inotify clients from the journal.

Only durable transactions are read (P6). Transactions that the journal no longer has are skipped:
the client notices it by `firstTxid` and raises MissingEventsException.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from typing import Protocol

from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.errors import CorruptData, QuorumLost
from hdfsd.base.ids import TxId
from hdfsd.base.ports.journal import EditsChunk, SegmentInfo
from hdfsd.journal.editlog import codec
from hdfsd.journal.editlog.frames import offset_of
from hdfsd.journal.rules.journal_content import EditsGone
from hdfsd.namenode.namespace.query.inotify_events import events_of
from hdfsd.protocol.wire.messages import inotify

READS_MAX = 100
"""The number of reads after which an answer ends, because each old segment needs its own read. An
answer without events goes on: Hadoop's client doubles its pause after every empty one."""
IDLE_S = 60
"""Without calls for this long, the connections to the journal are closed."""
NONE_READ = -1


class EditsSource(Protocol):
    """The part of ports.journal.JournalReader that is needed here."""

    async def manifest(
        self, since_txid: TxId, in_progress_ok: bool = False
    ) -> Sequence[SegmentInfo]: ...

    async def edits(self, since_txid: TxId, max_txns: int = 5000) -> EditsChunk: ...

    async def close(self) -> None: ...


class EventReader:
    """The reader of events for all clients. Each call names the transaction at which it
    continues."""

    def __init__(
        self,
        open_source: Callable[[], EditsSource],
        events_max: int,
        durable_txid: Callable[[], TxId],
        sizes: Sizes = ORDINARY,
    ) -> None:
        """An answer ends with the transaction that brings it to `events_max` events."""
        self._open_source = open_source
        self._durable_txid = durable_txid
        self._events_max = events_max
        self._sizes = sizes
        self._source: EditsSource | None = None
        self._chunk: EditsChunk | None = None
        """The chunk that was read last: clients that follow the edits request the same
        transactions."""
        self._reading = asyncio.Lock()
        self._idle: asyncio.TimerHandle | None = None
        self._closing: asyncio.Future[None] | None = None

    async def read(self, since_txid: TxId) -> inotify.EventsListProto:
        """Returns the events from `since_txid` on. Raises QuorumLost, LinkError, RemoteFault or
        CorruptData if the journal can't be read."""
        durable_txid = self._durable_txid()
        answer = inotify.EventsListProto(
            firstTxid=NONE_READ, lastTxid=NONE_READ, syncTxid=durable_txid
        )
        if since_txid <= durable_txid:
            async with self._reading:
                await self._fill(answer, since_txid, durable_txid)
            self._close_when_idle()
        return answer

    async def close(self) -> None:
        if self._idle is not None:
            self._idle.cancel()
            self._idle = None
        async with self._reading:
            source, self._source, self._chunk = self._source, None, None
            if source is not None:
                await source.close()

    async def _fill(
        self, answer: inotify.EventsListProto, next_txid: TxId, durable_txid: TxId
    ) -> None:
        events = reads = 0
        while next_txid <= durable_txid and (reads < READS_MAX or not events):
            reads += 1
            chunk = await self._chunk_with(next_txid, durable_txid)
            if chunk is None:
                return
            if chunk.first_txid > next_txid and answer.firstTxid != NONE_READ:
                return  # A client notices a gap only at the start of an answer.
            next_txid = TxId(max(next_txid, chunk.first_txid))
            if answer.firstTxid == NONE_READ:
                answer.firstTxid = next_txid
            offset = offset_of(chunk.data, chunk.first_txid, next_txid)
            for op, txid in codec.iter_ops(chunk.data, chunk.layout_version, offset):
                if txid > durable_txid:
                    return
                found = events_of(op)
                if found:
                    answer.batch.add(txid=txid, events=found)
                    events += len(found)
                answer.lastTxid = txid
                next_txid = TxId(txid + 1)
                if events >= self._events_max:
                    return
                if txid % self._sizes.inotify_txns_step == 0:
                    await asyncio.sleep(0)

    async def _chunk_with(self, txid: TxId, durable_txid: TxId) -> EditsChunk | None:
        """Reads transactions from `txid` on, or from the first later one that the journal still
        has. Returns None if the journal does not return them yet."""
        chunk = self._chunk
        if chunk is None or not chunk.first_txid <= txid <= chunk.last_txid:
            if self._source is None:
                self._source = self._open_source()
            chunk = await self._oldest_from(self._source, txid, durable_txid)
            if not chunk.count:
                return None
            self._chunk = chunk
        return chunk

    async def _oldest_from(self, source: EditsSource, txid: TxId, durable_txid: TxId) -> EditsChunk:
        """Skips deleted transactions, also those that a running purge deletes meanwhile."""
        while True:
            try:
                return await source.edits(txid, self._sizes.inotify_read_txns)
            except (CorruptData, QuorumLost) as error:
                known = error.next_txid if isinstance(error, EditsGone) else None
                first_txid = known or await self._first_left(source, txid, durable_txid)
                if first_txid <= txid:
                    raise
                txid = first_txid

    async def _first_left(self, source: EditsSource, txid: TxId, durable_txid: TxId) -> TxId:
        """Returns the first transaction from `txid` on that is in a segment. Old segments are
        deleted in order, so it is found by bisection."""
        missing, held = txid - 1, TxId(durable_txid + 1)
        while held - missing > 1:
            middle = TxId((missing + held) // 2)
            segments = await source.manifest(middle, in_progress_ok=True)
            if segments:
                held = TxId(max(txid, segments[0].first_txid))
            else:
                missing = middle
        return held if held <= durable_txid else txid

    def _close_when_idle(self) -> None:
        if self._idle is not None:
            self._idle.cancel()
        self._idle = asyncio.get_running_loop().call_later(IDLE_S, self._close_soon)

    def _close_soon(self) -> None:
        self._closing = asyncio.ensure_future(self.close())
