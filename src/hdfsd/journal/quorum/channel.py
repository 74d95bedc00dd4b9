"""Driver. An ordered, bounded queue of requests to one JournalNode.

A JournalNode that executes requests in the order of their arrival announces this (IN_ORDER_FIELD)
and gets its next request before it has answered the last. Hadoop's JournalNode does not promise
that order, so it gets one request at a time. Batches that wait in the queue are joined into one
request.

A journal that fails a batch or falls behind is out of sync: it gets only heartbeats until the next
segment starts. A JournalNode whose connection was lost may have restarted, and then it accepts no
more of the open segment either.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Callable, Sequence
from copy import copy
from dataclasses import dataclass
from functools import partial
from typing import Any
from urllib.parse import urlsplit

from google.protobuf.unknown_fields import UnknownFieldSet

from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.errors import EditsCacheMiss, HdfsdError, IOFault, JournalOutOfSync, RemoteFault
from hdfsd.base.ids import INVALID_TXID, Address, Epoch, NodeId, StorageInfo, TxId
from hdfsd.base.ports.network import Network
from hdfsd.base.ports.randomness import Dice
from hdfsd.journal.contact.listing import list_segments, url_of_segment
from hdfsd.journal.contact.strangers import StrangerCheck
from hdfsd.journal.history.lineage import UNKNOWN, Lineage, with_lineage
from hdfsd.journal.rules.members import (
    RESTARTED,
    JournalSize,
    Membership,
    identity_in,
    record_in,
    with_size,
)
from hdfsd.protocol.rpc.calling.client import ClientLimits, RpcClient
from hdfsd.protocol.wire.attachments import details_in
from hdfsd.protocol.wire.messages import Message, qjournal
from hdfsd.protocol.wire.services import QJOURNAL_PROTOCOL

log = logging.getLogger(__name__)

IN_ORDER_FIELD = 1000
"""The field of GetJournalStateResponseProto with which hdfsd's JournalNodes announce that they keep
the order of requests."""
WINDOW_IN_ORDER = 2
"""The number of requests that may be unanswered: one being synced, and the next. More only add
calls, because fewer batches are joined."""
WINDOW_UNORDERED = 1
LIMITS = ClientLimits(ping_ms=2_000)
"""A machine that has restarted resets an old connection only when data arrives on it, so a request
that it has lost is followed by pings (Q7)."""

BuildRequest = Callable[[qjournal.RequestInfoProto], Message]


class EncodedBatch:
    """A batch of edits, serialised once for all journals."""

    __slots__ = ("data", "fields", "first_txid", "last_txid", "queued_ms", "segment_txid")

    def __init__(
        self, segment_txid: TxId, first_txid: TxId, count: int, data: bytes, queued_ms: int
    ) -> None:
        self.segment_txid = segment_txid
        self.first_txid = first_txid
        self.last_txid = TxId(first_txid + count - 1)
        self.data = data
        self.queued_ms = queued_ms
        self.fields = qjournal.JournalRequestProto(
            firstTxnId=first_txid, numTxns=count, records=data, segmentTxnId=segment_txid
        ).SerializePartialToString()
        """The request without `reqInfo`, which differs between journals."""


@dataclass(slots=True, eq=False)
class _Request:
    """One request in the queue. If `edits` is set, it is a batch and may be joined with later ones.

    The request is its own waiter (calling.client.Waiter), so the channel gets the answer at once.
    """

    settle: Callable[[_Request, Any, BaseException | None], None]
    method: str
    build: BuildRequest | None
    deadline_ms: int
    future: asyncio.Future[Any] | None
    generation: int
    edits: EncodedBatch | None = None
    settled: bool = False

    def done(self) -> bool:
        return self.settled

    def set_result(self, result: Any) -> None:
        self.settled = True
        self.settle(self, result, None)

    def set_exception(self, exception: BaseException) -> None:
        self.settled = True
        self.settle(self, None, exception)


class JournalChannel:
    """The connection of a writer or reader to one JournalNode."""

    def __init__(
        self,
        address: Address,
        journal_id: str,
        *,
        network: Network,
        dice: Dice,
        user: str,
        nameservice_id: str | None,
        queue_bytes_max: int,
        write_ms: int,
        sizes: Sizes = ORDINARY,
        storage: Callable[[], StorageInfo | None] = lambda: None,
    ) -> None:
        """`storage` returns the cluster to which the JournalNode must belong, if that is known."""
        self._sizes = sizes
        self.journal = NodeId(str(address))
        self.address = address
        self.epoch = Epoch(0)
        self.committed_txid = INVALID_TXID
        """The committed txid to send to the journal with the next request."""
        self.sent_committed_txid = INVALID_TXID
        """The last value of `committed_txid` that was sent."""
        self.acked_txid = TxId(0)
        self.has_begun = False
        """Whether the journal has started a segment of this epoch. Until then, `acked_txid` does
        not show what it holds."""
        self.queued_bytes = 0
        """The size of the batches that are not acknowledged yet."""
        self.out_of_sync = ""
        """Why the journal is out of sync; empty while it is in sync."""
        self.needs_segment = asyncio.Event()
        """This event is set when the journal may have missed edits, and so needs a new segment."""
        self.http_url: str | None = None
        """The scheme, host and port of the journal's HTTP server, once an answer has contained
        them."""
        self.on_change: Callable[[], None] = _do_nothing
        """The function to call when the journal acknowledges an uncommitted batch or falls out of
        sync."""
        self.on_record: Callable[[Membership], None] = lambda record: None
        """The function to call with the membership that is attached to an answer."""
        self.lineage: Callable[[], Lineage] = lambda: UNKNOWN
        """The function that returns the writer's lineage, which all requests but batches carry."""
        self.may_be_outdated = True
        """Whether the JournalNode reports that no writer has started a segment since it started.
        Its directory may then have been put back to an older copy without anybody noticing
        (Q10)."""
        self.identity = ""
        """The identity of the JournalNode that has answered last (N3)."""
        self.twin = ""
        """Why the channel is not used, if another channel leads to the same JournalNode."""
        self.on_identity: Callable[[JournalChannel], None] = lambda channel: None
        """The function to call after each answer. It compares `identity` with that of the other
        channels, and sets `twin`."""
        self.size: JournalSize | None = None
        """The number of JournalNodes behind a shared name, which the start of each segment tells
        the JournalNode to store. It is None if the site file lists the JournalNodes (N1)."""
        self._client = RpcClient(
            network, address, QJOURNAL_PROTOCOL, user=user, dice=dice, limits=LIMITS
        )
        self._client.vet = StrangerCheck(journal_id, storage)
        self._network = network
        self._queue_bytes_max = queue_bytes_max
        self._write_ms = write_ms
        self._waiting: deque[_Request] = deque()
        self._in_flight: deque[_Request] = deque()
        self._window = WINDOW_UNORDERED
        self._serial = 0
        self._generation = 0
        self._started_generation = 0
        """The value of `_generation` when the journal last confirmed the start of a segment.
        `_generation` counts the segments that the writer has begun, so that a late failure in an
        earlier segment is ignored."""
        self._failed_generation = -1
        """The value of `_generation` for the last batch that has failed."""
        self._batch_head = qjournal.JournalRequestProto()
        """The part of a `journal` request that precedes the fields of a batch."""
        self._info = self._batch_head.reqInfo
        self._info.journalId.identifier = journal_id
        if nameservice_id is not None:
            self._info.nameServiceId = nameservice_id
        self.journal_id = journal_id

    @property
    def known_txid(self) -> TxId:
        """The txid up to which the journal is known to hold everything; 0 if it was never
        reached."""
        return self.acked_txid if self.has_begun else TxId(0)

    @property
    def is_in_segment(self) -> bool:
        """Whether the journal has started the open segment, and has missed nothing of it."""
        return self._started_generation == self._generation and not self.needs_segment.is_set()

    @property
    def is_connected(self) -> bool:
        return self._client.connected

    @property
    def is_recovering(self) -> bool:
        """Whether an acceptRecovery is unanswered. It holds up all later requests, and may last
        long if the JournalNode from which it downloads has stopped."""
        return any(request.method == "acceptRecovery" for request in self._in_flight)

    def _identify(self, answer: Message) -> None:
        self.identity = identity_in(answer) or self._client.peer
        self.on_identity(self)

    # Reads do not wait in the queue of the other requests.

    async def read(self, method: str, request: Any, deadline_ms: int) -> Any:
        """Sends a request that needs no epoch. Raises RemoteFault and LinkError."""
        ask = partial(self._client.call, method, deadline_ms=deadline_ms)
        answer: Any = await (
            list_segments(ask, request) if method == "getEditLogManifest" else ask(request)
        )
        if (record := record_in(answer)) is not None:
            self.on_record(record)
        self._identify(answer)
        if self.twin:
            raise IOFault(self.twin)
        if isinstance(answer, qjournal.GetJournaledEditsResponseProto):
            _check_cache(answer)
        if isinstance(
            answer, qjournal.GetJournalStateResponseProto | qjournal.GetEditLogManifestResponseProto
        ):
            self._remember_address(answer)
        return answer

    def _remember_address(
        self,
        answer: qjournal.GetJournalStateResponseProto | qjournal.GetEditLogManifestResponseProto,
    ) -> None:
        # Keep the configured host: it is known to be reachable from here.
        scheme, port = "http", answer.httpPort
        if answer.HasField("fromURL"):
            url = urlsplit(answer.fromURL)
            scheme, port = url.scheme or scheme, url.port or port
        self.http_url = f"{scheme}://{Address(self.address.host, port)}"
        if isinstance(answer, qjournal.GetJournalStateResponseProto):
            self.may_be_outdated = bool(details_in(answer).get(RESTARTED))
            in_order = _has_field(answer, IN_ORDER_FIELD)
            self._window = WINDOW_IN_ORDER if in_order else WINDOW_UNORDERED

    def segment_url(self, first_txid: TxId, storage: StorageInfo, *, in_progress_ok: bool) -> str:
        """Returns the URL of a segment of this journal. `http_url` must be known."""
        assert self.http_url is not None, self.journal
        return url_of_segment(
            self.http_url, self.journal_id, first_txid, storage, in_progress_ok=in_progress_ok
        )

    # The requests of a writer are sent in order.

    def begin_epoch(self, epoch: Epoch) -> None:
        """Switches to `epoch`, and gives up the requests of the former one. A queued request would
        otherwise be sent under the new epoch, whose recovery may have chosen another copy of the
        segment (Q2). An unanswered request would delay those of the new epoch (Q7)."""
        if epoch != self.epoch:
            unsent, self._waiting, self._in_flight = self._waiting, deque(), deque()
            for request in unsent:
                request.set_exception(JournalOutOfSync(f"epoch {self.epoch} has ended"))
        self.epoch = epoch
        self._info.epoch = epoch
        self._serial = 0
        self.has_begun = False

    def continue_epoch(self, channels: Sequence[JournalChannel]) -> None:
        """Makes a new channel use the writer's current epoch. One of `channels` may have reached
        the same JournalNode at its former address, so the serial numbers continue above theirs."""
        self.begin_epoch(channels[0].epoch)
        self._serial = max(channel._serial for channel in channels)

    def request(self, method: str, build: BuildRequest, deadline_ms: int) -> asyncio.Future[Any]:
        """Queues a request; `build` gets the RequestInfoProto at the time of sending."""
        future: asyncio.Future[Any] = asyncio.get_running_loop().create_future()
        self._waiting.append(
            _Request(self._settle, method, build, deadline_ms, future, self._generation)
        )
        self._send_queued()
        return future

    def start_segment(
        self, first_txid: TxId, layout_version: int, deadline_ms: int
    ) -> asyncio.Future[Any]:
        """Starts a segment. Earlier failures of the journal no longer count."""
        if self.out_of_sync:
            log.info("%s rejoins with the segment that starts at txid %s", self.journal, first_txid)
        self._generation += 1
        self.out_of_sync = ""
        self.needs_segment.clear()
        future = self.request(
            "startLogSegment",
            lambda info: with_size(
                qjournal.StartLogSegmentRequestProto(
                    reqInfo=info, txid=first_txid, layoutVersion=layout_version
                ),
                self.size,
            ),
            deadline_ms,
        )
        generation = self._generation
        future.add_done_callback(lambda done: self._started(done, generation))
        return future

    def _started(self, done: asyncio.Future[Any], generation: int) -> None:
        error = None if done.cancelled() else done.exception()
        if error is not None:
            self._mark_out_of_sync(f"startLogSegment failed: {error}", generation)
        else:
            self.has_begun = True
            self._started_generation = generation
            self._client.on_lost(self._link_lost)

    def _link_lost(self, _: object) -> None:
        if self._started_generation == self._generation:
            self.needs_segment.set()

    def finalize_segment(
        self, first_txid: TxId, last_txid: TxId, deadline_ms: int
    ) -> asyncio.Future[Any]:
        """Queues a request to finalize a segment. It fails at once while the journal is out of
        sync."""
        if self.out_of_sync:
            refused: asyncio.Future[Any] = asyncio.get_running_loop().create_future()
            refused.set_exception(JournalOutOfSync(self.out_of_sync))
            return refused
        return self.request(
            "finalizeLogSegment",
            lambda info: qjournal.FinalizeLogSegmentRequestProto(
                reqInfo=info, startTxId=first_txid, endTxId=last_txid
            ),
            deadline_ms,
        )

    def send_edits(self, edits: EncodedBatch) -> None:
        """Queues a batch; the result shows in `acked_txid` and `out_of_sync`."""
        if self.out_of_sync:
            return
        size = len(edits.data)
        if self.queued_bytes and self.queued_bytes + size > self._queue_bytes_max:
            reason = f"too far behind: {self.queued_bytes} bytes are queued"
            self._mark_out_of_sync(reason, self._generation)
            return
        self.queued_bytes += size
        request = _Request(
            self._settle, "journal", None, self._write_ms, None, self._generation, edits
        )
        if self._waiting or len(self._in_flight) >= self._window:
            self._waiting.append(request)
        else:
            self._send(request)

    def heartbeat(self) -> None:
        """Sends the committed txid if no other request carries it."""
        if self._waiting or self._in_flight or self.sent_committed_txid == self.committed_txid:
            return
        future = self.request(
            "heartbeat",
            lambda info: qjournal.HeartbeatRequestProto(reqInfo=info),
            self._write_ms,
        )
        future.add_done_callback(self._heartbeat_done)

    def _heartbeat_done(self, done: asyncio.Future[Any]) -> None:
        error = None if done.cancelled() else done.exception()
        if isinstance(error, RemoteFault):
            # The journal refused: another writer has a newer epoch, or the JournalNode was
            # replaced.
            self._mark_out_of_sync(f"heartbeat refused: {error}", self._generation)

    @property
    def oldest_ms(self) -> int | None:
        """When the oldest unacknowledged batch was queued."""
        for request in (*self._in_flight, *self._waiting):
            if request.edits is not None:
                return request.edits.queued_ms
        return None

    async def close(self) -> None:
        await self._client.close()

    # The queue

    def _send_queued(self) -> None:
        while self._waiting and len(self._in_flight) < self._window:
            request = self._waiting.popleft()
            if request.edits is not None:
                request.edits = self._join_following(request.edits)
            self._send(request)

    def _join_following(self, first: EncodedBatch) -> EncodedBatch:
        last, pieces, size = first, [first.data], len(first.data)
        while self._waiting and size < self._sizes.joined_batch_bytes:
            following = self._waiting[0].edits
            if following is None or following.segment_txid != first.segment_txid:
                break
            self._waiting.popleft()
            pieces.append(following.data)
            last, size = following, size + len(following.data)
        if last is first:
            return first
        count, data = last.last_txid - first.first_txid + 1, b"".join(pieces)
        return EncodedBatch(first.segment_txid, first.first_txid, count, data, first.queued_ms)

    def _send(self, request: _Request) -> None:
        self._info.ipcSerialNumber = self._serial
        self._serial += 1
        if self.committed_txid > INVALID_TXID:
            self._info.committedTxId = self.committed_txid
            self.sent_committed_txid = self.committed_txid
        if request.edits is not None:
            message = self._batch_head.SerializePartialToString() + request.edits.fields
        else:
            assert request.build is not None
            message = request.build(
                with_lineage(copy(self._info), self.lineage())
            ).SerializeToString()
        self._in_flight.append(request)
        try:
            if self.twin:
                raise IOFault(self.twin)
            self._client.send_now(
                request.method, message, deadline_ms=request.deadline_ms, waiter=request
            )
        except HdfsdError as error:
            request.set_exception(error)

    def _settle(self, request: _Request, answer: Any, error: BaseException | None) -> None:
        if request in self._in_flight:
            self._in_flight.remove(request)
        if request.edits is not None:
            self._settle_edits(request, request.edits, error)
        elif request.future is not None and not request.future.done():
            if error is None:
                self._identify(answer)
                request.future.set_result(answer)
            else:
                request.future.set_exception(error)
        if self._waiting:
            self._send_queued()

    def _settle_edits(
        self, request: _Request, edits: EncodedBatch, error: BaseException | None
    ) -> None:
        self.queued_bytes -= len(edits.data)
        if error is not None:
            self._failed_generation = request.generation
            reason = f"write of txns {edits.first_txid}-{edits.last_txid} failed: {error}"
            self._mark_out_of_sync(reason, request.generation)
        elif edits.last_txid > self.acked_txid and request.generation != self._failed_generation:
            # After a failed batch, no acknowledgement in this segment counts. The JournalNode may
            # have received that batch under a second address, and would then count twice (N3).
            self.acked_txid = edits.last_txid
            if self.acked_txid > self.committed_txid:
                self.on_change()

    def _mark_out_of_sync(self, reason: str, generation: int) -> None:
        """Marks the journal as out of sync until the next segment and drops all unsent batches."""
        if self.out_of_sync or generation != self._generation:
            return
        log.warning("%s is out of sync until the next segment: %s", self.journal, reason)
        self.out_of_sync = reason
        self.needs_segment.set()
        kept = deque(request for request in self._waiting if request.edits is None)
        self.queued_bytes -= sum(len(r.edits.data) for r in self._waiting if r.edits is not None)
        self._waiting = kept
        self.on_change()


def _do_nothing() -> None:
    pass


def _check_cache(answer: qjournal.GetJournaledEditsResponseProto) -> None:
    """Raises EditsCacheMiss if the journal holds newer transactions than its cache.

    Hadoop's JournalNode writes the result of a recovery to its disk only. It then answers from the
    older transactions in its cache, which gives an empty `editLog`. If there really is nothing
    newer, the `editLog` field is missing. (Journal.getJournaledEdits,
    JournaledEditsCache.retrieveEdits; observed with 3.4.1.)
    """
    if answer.txnCount == 0 and answer.HasField("editLog"):
        raise EditsCacheMiss("the journal holds newer transactions than its cache")


def _has_field(message: Message, number: int) -> bool:
    fields = UnknownFieldSet(message)
    return any(fields[index].field_number == number for index in range(len(fields)))
