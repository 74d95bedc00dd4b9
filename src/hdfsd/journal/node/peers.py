"""Driver. Asks another JournalNode (hdfsd or Hadoop) for its manifest and its identity."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from functools import partial
from html import unescape
from typing import Any
from urllib.parse import urlsplit

from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.errors import ConnectFailed, HdfsdError, IOFault, JournalNotFormatted, NoSuchMethod
from hdfsd.base.ids import INVALID_TXID, NAMENODE_LAYOUT_VERSION, Address, Epoch, StorageInfo, TxId
from hdfsd.base.ports.http import HttpClient
from hdfsd.base.ports.network import Network
from hdfsd.base.ports.randomness import Dice
from hdfsd.base.storage.long_lists import in_steps
from hdfsd.journal.contact.listing import list_segments, url_of_segment
from hdfsd.journal.contact.strangers import StrangerCheck
from hdfsd.journal.history.eras import era_in
from hdfsd.journal.history.lineage import UNKNOWN, lineage_in
from hdfsd.journal.node.catchup import PeerIdentity, PeerView
from hdfsd.journal.node.state import Segment
from hdfsd.journal.rules.members import CONFIRMED_TXID, WRITER_SILENCE, identity_in, record_in
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.attachments import details_in
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import Message, qjournal
from hdfsd.protocol.wire.services import INTER_QJOURNAL_PROTOCOL, QJOURNAL_PROTOCOL
from hdfsd.protocol.wire.storage_info import from_storage_message

MANIFEST_SEGMENTS_MAX = 1_000_000
REFUSAL_BYTES_MAX = 1 << 16
_FOREIGN = StorageInfo(NAMENODE_LAYOUT_VERSION, 0, 0, "hdfsd-asks-who-you-are")
_IDENTITY = re.compile(r"This node has namespaceId '(-?\d+) and clusterId '([^']+)'")
"""The pattern of the identity in the page with which GetJournalEditServlet refuses a foreign
caller. Hadoop's text lacks a quote."""


class Peer:
    """Another JournalNode, for one journal and one round of the syncer."""

    def __init__(
        self,
        address: Address,
        journal_id: str,
        *,
        network: Network,
        http: HttpClient,
        dice: Dice,
        user: str,
        timeout_ms: int,
        storage: Callable[[], StorageInfo | None] = lambda: None,
        sizes: Sizes = ORDINARY,
    ) -> None:
        """`storage` returns the cluster to which the peer must belong, if that is known (Q11)."""
        self.address = address
        self.identity = ""
        """The identity of the JournalNode that has sent the last manifest (N3)."""
        self.era: int | None = None
        """The era in the last manifest (Q8)."""
        self.lineage = UNKNOWN
        """The lineage in the last manifest (Q9)."""
        self._sizes = sizes
        self._journal_id = journal_id
        self._http = http
        self._timeout_ms = timeout_ms
        self._inter, self._quorum = (
            RpcClient(network, address, protocol, user=user, dice=dice)
            for protocol in (INTER_QJOURNAL_PROTOCOL, QJOURNAL_PROTOCOL)
        )
        # InterQJournalProtocol lacks the methods that `StrangerCheck` calls, so the check uses the
        # second connection.
        self._inter.vet = lambda _: self._vet()
        self._check = StrangerCheck(journal_id, storage)

    async def _vet(self) -> None:
        await self._check(partial(self._quorum.call, deadline_ms=self._timeout_ms))

    async def read_segments(
        self, since_txid: int = 0, known: Mapping[TxId, Segment] | None = None
    ) -> PeerView:
        """Reads the peer's manifest. Raises HdfsdError if the peer is unreachable or not formatted,
        or its answer is invalid. To keep the view small, it leaves out old segments of which
        `known` has an equal, undamaged copy."""
        request = qjournal.GetEditLogManifestRequestProto(
            jid=self._jid(), sinceTxId=since_txid, inProgressOk=True
        )
        method = "getEditLogManifestFromJournal"
        reply = await list_segments(
            partial(self._inter.call, method, deadline_ms=self._timeout_ms), request
        )
        self.identity = identity_in(reply) or self._inter.peer
        self.era, self.lineage = era_in(reply), lineage_in(reply)
        confirmed = details_in(reply).get(CONFIRMED_TXID)
        rows = reply.manifest.logs
        if len(rows) > MANIFEST_SEGMENTS_MAX:
            raise IOFault(f"{self.address}: the manifest has too many segments: {len(rows)}")
        finalized, highest, old_count = [], 0, len(rows) - self._sizes.compared_segments
        async for batch in in_steps(enumerate(rows), self._sizes):
            for place, row in batch:
                first, last = TxId(row.startTxId), TxId(row.endTxId)
                highest = max(highest, last)
                if row.isInProgress:
                    continue
                if not 0 < first <= last:
                    raise IOFault(f"{self.address}: the manifest has a segment with invalid txids")
                own = known.get(first) if known and place < old_count else None
                if own is None or own.damage or not own.finalized or own.last_txid != last:
                    finalized.append(Segment(first, last, True))
        return PeerView(
            finalized=tuple(finalized),
            highest_txid=TxId(highest),
            committed=TxId(int64(reply.manifest.committedTxnId)),
            http_url=self._http_url(reply.fromURL, reply.httpPort),
            confirmed_txid=TxId(confirmed) if isinstance(confirmed, int) else INVALID_TXID,
        )

    async def identify(self) -> PeerIdentity:
        """Reads the peer's storage information and promise. Raises HdfsdError."""
        # Read the segments first: the promise that is read later can only be higher.
        view = await self.read_segments()
        state = await self._ask("getJournalState", qjournal.GetJournalStateRequestProto)
        storage = await self._storage(view.http_url)
        return PeerIdentity(
            storage, Epoch(state.lastPromisedEpoch), view.highest_txid, record_in(state)
        )

    async def writer_silent_ms(self) -> int | None:
        """Returns how long the peer has not heard a writer. Returns None if it does not answer, is
        not formatted, or is Hadoop's, which does not say."""
        try:
            await self._vet()
            reply = await self._ask("isFormatted", qjournal.IsFormattedRequestProto)
        except HdfsdError:
            return None
        millis = details_in(reply).get(WRITER_SILENCE)
        return millis if reply.isFormatted and isinstance(millis, int) else None

    async def is_reachable(self, within_ms: int) -> bool:
        try:
            await self._inter.connect(deadline_ms=within_ms)
        except ConnectFailed:
            return False
        return True

    def segment_url(self, view: PeerView, segment: Segment, storage: StorageInfo) -> str:
        return self._get_journal(view.http_url, segment.first_txid, storage)

    async def close(self) -> None:
        await self._inter.close()
        await self._quorum.close()

    async def _storage(self, http_url: str) -> StorageInfo:
        request = qjournal.IsFormattedRequestProto(jid=self._jid())
        try:
            reply = await self._inter.call("getStorageInfo", request, deadline_ms=self._timeout_ms)
        except NoSuchMethod:
            return await self._storage_of_older(http_url)
        storage = from_storage_message(reply)
        if storage.namespace_id == 0:
            raise JournalNotFormatted(f"{self.address}: the journal is not formatted")
        return storage

    async def _storage_of_older(self, http_url: str) -> StorageInfo:
        """Reads the identity of a peer that is older than Hadoop 3.5. The page with which such a
        peer refuses a foreign caller contains it."""
        url = self._get_journal(http_url, TxId(1), _FOREIGN)
        timeout_ms = self._timeout_ms
        reply = await self._http.request("GET", url, connect_ms=timeout_ms, read_ms=timeout_ms)
        text = b""
        try:
            async for chunk in reply.chunks():
                text = (text + chunk)[:REFUSAL_BYTES_MAX]
        finally:
            await reply.close()
        match = _IDENTITY.search(unescape(text.decode(errors="replace")))
        if reply.status != 403 or match is None:
            raise IOFault(
                f"{url}: HTTP {reply.status} {reply.reason} without the identity of the JournalNode"
            )
        ctime = await self._ask("getJournalCTime", qjournal.GetJournalCTimeRequestProto)
        namespace_id = int(match[1])
        if namespace_id == 0:
            raise JournalNotFormatted(f"{self.address}: the journal is not formatted")
        return StorageInfo(NAMENODE_LAYOUT_VERSION, namespace_id, ctime.resultCTime, match[2])

    async def _ask(self, method: str, kind: Callable[..., Message]) -> Any:
        request = kind(jid=self._jid())
        return await self._quorum.call(method, request, deadline_ms=self._timeout_ms)

    def _jid(self) -> qjournal.JournalIdProto:
        return qjournal.JournalIdProto(identifier=self._journal_id)

    def _http_url(self, from_url: str, http_port: int) -> str:
        """Builds the peer's URL from the scheme and port in its answer and the host at which we
        reach it."""
        try:
            parts = urlsplit(from_url)
            scheme, port = parts.scheme or "http", parts.port or http_port
        except ValueError as error:
            raise IOFault(f"{self.address}: fromURL {from_url!r}: {error}") from error
        return f"{scheme}://{Address(self.address.host, port)}"

    def _get_journal(self, http_url: str, first_txid: TxId, storage: StorageInfo) -> str:
        return url_of_segment(http_url, self._journal_id, first_txid, storage, in_progress_ok=False)


def reason_of(error: HdfsdError) -> str:
    """Returns the error in one line, for a table of peers."""
    return " ".join(str(error).split())[:300]
