"""Driver. The reader of a quorum journal: returns only durable transactions (P6).

They come from the journals' memory if a majority agrees there, and otherwise from segment files.
"""

from __future__ import annotations

import logging
from collections import deque
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any

from hdfsd.base.errors import (
    CorruptData,
    FileNotFound,
    HdfsdError,
    InvariantBroken,
    LinkError,
    QuorumLost,
    RemoteFault,
)
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, Address, NodeId, TxId
from hdfsd.base.ports.http import HttpClient
from hdfsd.base.ports.journal import EditsChunk, SegmentInfo
from hdfsd.journal.contact.tally import Tally, VoteResult
from hdfsd.journal.editlog.frames import Run
from hdfsd.journal.editlog.segment import HEADER_BYTES, read_header
from hdfsd.journal.history.lineage import UNKNOWN
from hdfsd.journal.quorum.channel_parts.reply_counter import is_decided
from hdfsd.journal.quorum.channels import JournalChannels
from hdfsd.journal.quorum.fetch import ComparedStreams, SegmentStream
from hdfsd.journal.quorum.manifests import LAST_ANSWERS_MS, SILENT_MS, newest_txid, read_manifests
from hdfsd.journal.rules import durable_edits
from hdfsd.journal.rules.durable_edits import RemoteSegment, Source
from hdfsd.journal.rules.journal_content import EditsGone, SegmentLost
from hdfsd.protocol.wire.messages import qjournal

log = logging.getLogger(__name__)

READ_AHEAD_BYTES = 4 << 20
"""The maximum number of bytes that are read ahead from each copy of an unfinished segment."""
FIRST_TIMEOUT_MS = 2_000
"""How long a journal may be silent in the first attempt to read a file, before others are tried."""


class QuorumReader:
    """The implementation of ports.journal.JournalReader for a quorum."""

    def __init__(self, channels: JournalChannels, http: HttpClient) -> None:
        self._channels = channels
        self._http = http
        self.lineage = UNKNOWN
        """The lineage of the journal from which `edits` has returned its last result."""
        self._stream: SegmentStream | None = None
        """The finalized segment that is being read."""
        self._copies: ComparedStreams | None = None
        """The unfinished segment that is being read."""
        self._following: deque[Source] = deque()
        """The finalized segments after the one that is being read. They never change, so a reader
        of many old segments needs only one manifest."""
        self._txn_bytes = 1
        """The mean size of the transactions that were returned last."""
        self._server: NodeId | None = None
        """The journal that has served the last finalized segment."""
        self._timeout_ms = FIRST_TIMEOUT_MS

    async def manifest(
        self, since_txid: TxId, in_progress_ok: bool = False
    ) -> Sequence[SegmentInfo]:
        channels = self._channels
        manifests = await channels.following(
            lambda: read_manifests(channels, since_txid, in_progress_ok)
        )
        sources = durable_edits.chain(since_txid, manifests, channels.nodes.copies_needed)
        return [
            SegmentInfo(s.segment.first_txid, s.segment.last_txid, not s.segment.finalized)
            for s in sources
        ]

    async def newest_txid(self) -> TxId:
        return await self._channels.following(lambda: newest_txid(self._channels))

    async def edits(self, since_txid: TxId, max_txns: int = 5000) -> EditsChunk:
        chunk = await self._next_chunk(since_txid, max_txns)
        if chunk.count:
            self._txn_bytes = max(1, len(chunk.data) // chunk.count)
        return chunk

    async def _next_chunk(self, since_txid: TxId, max_txns: int) -> EditsChunk:
        chunk = await self._from_open_stream(since_txid, max_txns)
        if chunk is not None:
            return chunk
        return await self._channels.following(lambda: self._from_journals(since_txid, max_txns))

    async def _from_journals(self, since_txid: TxId, max_txns: int) -> EditsChunk:
        await self._close_stream()
        if (known := await self._from_following(since_txid, max_txns)) is not None:
            return known
        is_joint = self._channels.nodes.membership.is_joint
        chunk = None if is_joint else await self._from_memory(since_txid, max_txns)
        return await self._from_segments(since_txid, max_txns) if chunk is None else chunk

    async def close(self) -> None:
        await self._close_stream()
        await self._channels.close()

    async def _from_open_stream(self, since_txid: TxId, max_txns: int) -> EditsChunk | None:
        """Returns the next piece of the segment that is being read, or None if another source must
        be opened."""
        if self._copies is not None and self._copies.next_txid == since_txid:
            return await self._copies.take(since_txid, max_txns)
        stream = self._stream
        if stream is None or stream.next_txid != since_txid:
            return None
        try:
            return await _take(stream, since_txid, max_txns)
        except (LinkError, CorruptData) as error:
            log.warning("%s can't be read further, trying other sources: %s", stream.url, error)
            return None

    async def _from_following(self, since_txid: TxId, max_txns: int) -> EditsChunk | None:
        """Reads the next segment from the journal that has served the previous one. Returns None
        if a new manifest is needed, which also shows which journals still answer."""
        if self._following and self._server in self._channels.nodes.by_journal:
            source = self._following.popleft()
            if source.segment.first_txid == since_txid and self._server in source.journals:
                with suppress(QuorumLost):
                    only = Source(source.segment, (self._server,))
                    return await self._from_finalized(only, since_txid, max_txns)
        self._following.clear()
        return None

    async def _from_memory(
        self, since_txid: TxId, max_txns: int, *, is_repeated: bool = False
    ) -> EditsChunk | None:
        """Reads the journals' caches with getJournaledEdits. Returns None if no majority can answer
        or the copies differ."""
        channels = self._channels
        timeout_ms, majority = channels.settings.select_streams_ms, channels.nodes.majority
        max_txns = min(
            max_txns, max(1, channels.settings.sizes.tailed_reply_bytes // self._txn_bytes)
        )
        request = qjournal.GetJournaledEditsRequestProto(sinceTxId=since_txid, maxTxns=max_txns)
        replies = channels.requests.read_all("getJournaledEdits", request, timeout_ms)
        votes = await channels.counter.collect(
            replies,
            timeout_ms,
            majority,
            until=lambda votes: len(votes.answers) + len(votes.failures) >= majority,
        )
        if votes.verdict is VoteResult.PENDING:
            await channels.counter.collect_more(votes, replies, SILENT_MS, until=is_decided)
        if votes.verdict is not VoteResult.WON:
            log.debug(
                "no majority has txid %s in its cache: %s", since_txid, votes.reasons("no answer")
            )
            return None
        tail = durable_edits.durable_tail(since_txid, _runs(since_txid, votes), majority)
        if tail.more_possible and not votes.complete:
            asks_again = tail.run is None and not is_repeated
            wait_ms = SILENT_MS if asks_again else LAST_ANSWERS_MS
            await channels.counter.collect_more(votes, replies, wait_ms)
            if asks_again and not votes.complete:
                # The silent journal may be down. One that has answered was probably still syncing
                # the newest batch, and can confirm it by now.
                return await self._from_memory(since_txid, max_txns, is_repeated=True)
            tail = durable_edits.durable_tail(since_txid, _runs(since_txid, votes), majority)
        channels.note_read(votes)
        self.lineage = channels.read_lineage
        if not tail.agreed:
            log.warning("the journals hold different transactions from txid %s on", since_txid)
            return None
        if tail.run is None and tail.more_possible:
            # One journal has more transactions than the others confirm. They may be in a finalized
            # segment, of which one copy is enough, so the segment files are read.
            return None
        if tail.run is None:
            return EditsChunk(since_txid, 0, b"", NAMENODE_LAYOUT_VERSION)
        layout_version = _layout_version(votes.answers)
        count = tail.run.count
        return EditsChunk(since_txid, count, tail.run.data, layout_version, is_end=count < max_txns)

    async def _from_segments(self, since_txid: TxId, max_txns: int) -> EditsChunk:
        """Reads segment files over HTTP. An attempt that fails because JournalNodes do not answer
        in time is repeated with new manifests and twice the time-out, up to the configured limits
        (Q7)."""
        clock, settings = self._channels.clock, self._channels.settings
        limit_ms = max(settings.http_connect_ms, settings.http_read_ms)
        self._timeout_ms = FIRST_TIMEOUT_MS

        def may_repeat(began_ms: int) -> bool:
            # Timers may fire a little early.
            return self._timeout_ms < min(limit_ms, 2 * (clock.now_ms() - began_ms))

        while True:
            manifests = await read_manifests(self._channels, since_txid, True, first_only=True)
            self.lineage = self._channels.read_lineage
            began_ms = clock.now_ms()
            try:
                chunk = await self._from_manifests(manifests, since_txid, max_txns)
                if chunk.count or not may_repeat(began_ms):
                    return chunk
            except QuorumLost:
                if not may_repeat(began_ms):
                    raise
            await self._close_stream()
            self._timeout_ms *= 2

    async def _from_manifests(
        self, manifests: Mapping[NodeId, Sequence[RemoteSegment]], since_txid: TxId, max_txns: int
    ) -> EditsChunk:
        majority = self._channels.nodes.copies_needed
        sources = durable_edits.chain(since_txid, manifests, majority)
        if not sources:
            newest = durable_edits.newest_txid(manifests, majority)
            if newest >= since_txid:
                held = (
                    f"the journals hold txids up to {newest}, but not {since_txid}. A NameNode"
                    " whose image is that old needs `hdfsd namenode -bootstrapStandby`"
                )
                firsts = (s.first_txid for some in manifests.values() for s in some if s.finalized)
                absent = tuple(
                    one for one in self._channels.nodes.by_journal if one not in manifests
                )
                raise EditsGone("the journal", held, min(firsts, default=None), absent)
            return EditsChunk(since_txid, 0, b"", NAMENODE_LAYOUT_VERSION)
        recent = self._channels.settings.sizes.recent_segments
        source, self._following = sources[0], deque(sources[1:-recent])
        if source.segment.finalized:
            return await self._from_finalized(source, since_txid, max_txns)
        return await self._from_unfinished(source, since_txid, max_txns)

    async def _from_finalized(self, source: Source, since_txid: TxId, max_txns: int) -> EditsChunk:
        reasons: dict[str, str] = {}
        lost_copies = 0
        for journal in sorted(source.journals, key=lambda one: one != self._server):
            try:
                self._stream = await self._open_stream(journal, source.segment)
                chunk = await _take(self._stream, since_txid, max_txns)
                if chunk is not None:
                    self._server = journal
                    return chunk
            except (HdfsdError, OSError) as error:
                if isinstance(error, InvariantBroken):
                    raise
                reasons[journal] = str(error)
                lost_copies += isinstance(error, FileNotFound | CorruptData)
                log.warning(
                    "segment %s can't be read from %s: %s",
                    source.segment.first_txid,
                    journal,
                    error,
                )
            await self._close_stream()
        what = f"no JournalNode can serve the segment that holds txid {since_txid}"
        if lost_copies == len(source.journals):
            raise SegmentLost(what, reasons, source.segment.last_txid)
        raise QuorumLost(what, reasons)

    async def _from_unfinished(self, source: Source, since_txid: TxId, max_txns: int) -> EditsChunk:
        if self.lineage.splits(source.segment.first_txid, source.segment.last_txid):
            # A recovery has ended this segment earlier, so these copies have discarded edits (Q9).
            return EditsChunk(since_txid, 0, b"", NAMENODE_LAYOUT_VERSION)
        copies = self._copies = ComparedStreams(
            self._channels.nodes.copies_needed, READ_AHEAD_BYTES
        )
        for journal in source.journals:
            try:
                copies.streams.append(await self._open_stream(journal, source.segment))
            except (RemoteFault, LinkError) as error:
                log.debug("%s does not serve the open segment: %s", journal, error)
        chunk = await copies.take(since_txid, max_txns)
        if chunk is None:
            log.debug("no majority agrees on the open segment from txid %s on", since_txid)
        return chunk or EditsChunk(since_txid, 0, b"", NAMENODE_LAYOUT_VERSION)

    async def _open_stream(self, journal: NodeId, segment: RemoteSegment) -> SegmentStream:
        channels = self._channels
        url = channels.nodes.channel_to(Address.parse(journal)).segment_url(
            segment.first_txid, channels.namespace.storage, in_progress_ok=not segment.finalized
        )
        stream = SegmentStream(url, segment.first_txid, segment.last_txid)
        settings = channels.settings
        await stream.open(
            self._http,
            connect_ms=min(settings.http_connect_ms, self._timeout_ms),
            read_ms=min(settings.http_read_ms, self._timeout_ms),
        )
        return stream

    async def _close_stream(self) -> None:
        if self._copies is not None:
            await self._copies.close()
        if self._stream is not None:
            await self._stream.close()
            self._stream = None


async def _take(stream: SegmentStream, since_txid: TxId, max_txns: int) -> EditsChunk | None:
    run = await stream.take(since_txid, max_txns)
    if run is None:
        return None
    return EditsChunk(run.first_txid, run.count, run.data, stream.layout_version)


def _runs(since_txid: TxId, votes: Tally[qjournal.GetJournaledEditsResponseProto]) -> list[Run]:
    return [
        Run(since_txid, answer.txnCount, answer.editLog[HEADER_BYTES:])
        for answer in votes.answers.values()
    ]


def _layout_version(answers: Mapping[NodeId, Any]) -> int:
    for answer in answers.values():
        if answer.txnCount:
            return read_header(answer.editLog, "getJournaledEdits")[0]
    return NAMENODE_LAYOUT_VERSION
