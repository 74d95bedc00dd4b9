"""Driver. QJournalProtocol and InterQJournalProtocol of a JournalNode, one handler per method.

Requests that change a journal go through its queue; reads are answered at once.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable
from functools import partial

from hdfsd.base.errors import HdfsdError, InvariantBroken, IOFault, RemoteFault
from hdfsd.base.ids import INVALID_TXID, TxId
from hdfsd.base.storage.long_lists import in_steps
from hdfsd.base.twins import restated_in
from hdfsd.journal.history.eras import ERA, MOVED_ERA, reported_era
from hdfsd.journal.history.lineage import with_lineage
from hdfsd.journal.node.journal import HostedJournal
from hdfsd.journal.node.membership import Survey
from hdfsd.journal.node.node import JournalNode
from hdfsd.journal.node.state import Segment
from hdfsd.journal.rules.members import (
    CONFIRMED_TXID,
    LAST_TXID,
    RESTARTED,
    WRITER_SILENCE,
    JournalSize,
    attach,
    with_identity,
    with_size,
)
from hdfsd.protocol.rpc.server import DEFERRED, Call, Deferred
from hdfsd.protocol.wire.attachments import NAMESPACE, details_in
from hdfsd.protocol.wire.integers import uint64
from hdfsd.protocol.wire.messages import Message, hdfs_server, qjournal
from hdfsd.protocol.wire.storage_info import storage_message

IN_ORDER_MARK = b"\xc0\x3e\x01"
"""These bytes are field 1000 with the value 1, which Hadoop's writer ignores. They tell hdfsd's
writer that this JournalNode executes requests in order, so that it may send the next one before the
last is answered."""


class JournalService:
    """The RPC handlers of a JournalNode. `node` finds the journal that a request names."""

    def __init__(self, node: JournalNode) -> None:
        self._node = node

    # Requests of a writer, which are queued

    @restated_in("crate::journal::checked")
    def journal(self, request: qjournal.JournalRequestProto, call: Call) -> Deferred:
        return self._queue("journal", request.reqInfo.journalId, request, call)

    def heartbeat(self, request: qjournal.HeartbeatRequestProto, call: Call) -> Deferred:
        self._note_writer(request.reqInfo, call)
        return self._queue("heartbeat", request.reqInfo.journalId, request, call)

    def new_epoch(self, request: qjournal.NewEpochRequestProto, call: Call) -> Deferred:
        return self._queue("new_epoch", request.jid, request, call)

    def start_log_segment(
        self, request: qjournal.StartLogSegmentRequestProto, call: Call
    ) -> Deferred:
        self._note_writer(request.reqInfo, call)
        return self._queue("start_log_segment", request.reqInfo.journalId, request, call)

    def finalize_log_segment(
        self, request: qjournal.FinalizeLogSegmentRequestProto, call: Call
    ) -> Deferred:
        self._node.journal(request.reqInfo.journalId.identifier).forget_writer(call.connection)
        return self._queue("finalize_log_segment", request.reqInfo.journalId, request, call)

    def purge_logs(self, request: qjournal.PurgeLogsRequestProto, call: Call) -> Deferred:
        return self._queue("purge_logs", request.reqInfo.journalId, request, call)

    def prepare_recovery(
        self, request: qjournal.PrepareRecoveryRequestProto, call: Call
    ) -> Deferred:
        return self._queue("prepare_recovery", request.reqInfo.journalId, request, call)

    def accept_recovery(self, request: qjournal.AcceptRecoveryRequestProto, call: Call) -> Deferred:
        return self._queue("accept_recovery", request.reqInfo.journalId, request, call)

    def discard_segments(
        self, request: qjournal.DiscardSegmentsRequestProto, call: Call
    ) -> Deferred:
        return self._queue("discard_segments", request.jid, request, call)

    def format(self, request: qjournal.FormatRequestProto, call: Call) -> Deferred:
        journal = self._node.keep(self._node.journal(request.jid.identifier))
        journal.submit("format", request, call)
        return DEFERRED

    def do_pre_upgrade(self, request: qjournal.DoPreUpgradeRequestProto, call: Call) -> Deferred:
        return self._queue("do_pre_upgrade", request.jid, request, call)

    def do_upgrade(self, request: qjournal.DoUpgradeRequestProto, call: Call) -> Deferred:
        return self._queue("do_upgrade", request.jid, request, call)

    def do_finalize(self, request: qjournal.DoFinalizeRequestProto, call: Call) -> Deferred:
        return self._queue("do_finalize", request.jid, request, call)

    def do_rollback(self, request: qjournal.DoRollbackRequestProto, call: Call) -> Deferred:
        return self._queue("do_rollback", request.jid, request, call)

    # Changes of the set of JournalNodes, which only hdfsd has

    def survey_journal(self, request: qjournal.IsFormattedRequestProto, call: Call) -> Deferred:
        node = self._node
        survey = Survey(node.process_name(), node.http_address.port, node.http_url)
        node.journal(request.jid.identifier).submit("survey", survey, call)
        return DEFERRED

    def store_membership(self, request: qjournal.HeartbeatRequestProto, call: Call) -> Deferred:
        return self._queue("store_membership", request.reqInfo.journalId, request, call)

    def join_journal(self, request: qjournal.NewEpochRequestProto, call: Call) -> Deferred:
        if details_in(request).get("process") != self._node.process_name():
            raise IOFault("the JournalNode was restarted after the writer had asked for its state")
        journal = self._node.keep(self._node.journal(request.jid.identifier))
        journal.submit("join_journal", request, call)
        return DEFERRED

    async def fetch_segment(
        self, request: qjournal.AcceptRecoveryRequestProto, call: Call
    ) -> Message:
        journal = self._node.journal(request.reqInfo.journalId.identifier)
        state = await _open_and_ask(journal, lambda opened: opened.acceptor.state)
        if state.storage is None or request.reqInfo.epoch < state.promised:
            raise IOFault(f"the journal is not formatted, or has promised epoch {state.promised}")
        first, last = TxId(request.stateToAccept.startTxId), TxId(request.stateToAccept.endTxId)
        try:
            await journal.copy_segment(request.fromURL, first, last)
        except OSError as error:
            raise IOFault(f"{error} ; journal id: {journal.journal_id}") from error
        return qjournal.AcceptRecoveryResponseProto()

    # Reads

    def is_formatted(
        self, request: qjournal.IsFormattedRequestProto, call: Call
    ) -> Message | Awaitable[Message]:
        def answer(journal: HostedJournal) -> qjournal.IsFormattedResponseProto:
            state = journal.acceptor.state
            formatted = state.storage is not None
            reply = _with_record(journal, qjournal.IsFormattedResponseProto(isFormatted=formatted))
            details = {
                WRITER_SILENCE: journal.writer_silent_ms,
                LAST_TXID: 0 if state.lineage.has_diverged else state.highest_txid,
            }
            declared = self._node.declared_sizes.get(journal.journal_id, 0)
            with_size(reply, JournalSize(state.size, declared))
            is_witness = formatted and reported_era(state.promised) != MOVED_ERA
            return attach(reply, None, details if is_witness else None)

        return self._ask(request.jid, answer)

    def get_journal_state(
        self, request: qjournal.GetJournalStateRequestProto, call: Call
    ) -> Message | Awaitable[Message]:
        def answer(journal: HostedJournal) -> qjournal.GetJournalStateResponseProto:
            journal.acceptor.check_formatted()
            reply = qjournal.GetJournalStateResponseProto(
                lastPromisedEpoch=journal.acceptor.state.promised,
                httpPort=self._node.http_address.port,
                fromURL=self._node.http_url,
            )
            _with_past(journal, reply, {RESTARTED: journal.acceptor.next_txid == INVALID_TXID})
            reply.MergeFromString(IN_ORDER_MARK)
            return reply

        return self._ask(request.jid, answer)

    def get_journal_c_time(
        self, request: qjournal.GetJournalCTimeRequestProto, call: Call
    ) -> Message | Awaitable[Message]:
        def answer(journal: HostedJournal) -> qjournal.GetJournalCTimeResponseProto:
            storage = journal.acceptor.check_formatted()
            reply = qjournal.GetJournalCTimeResponseProto(resultCTime=storage.ctime_ms)
            return attach(reply, None, {NAMESPACE: storage.colon_form()})

        return self._ask(request.jid, answer)

    def get_edit_log_manifest(
        self, request: qjournal.GetEditLogManifestRequestProto, call: Call
    ) -> Message | Awaitable[Message]:
        journal = self._node.journal(request.jid.identifier)

        async def after_opening() -> Message:
            answer = await _open_and_ask(journal, partial(self._manifest, request=request))
            return answer if isinstance(answer, Message) else await answer

        return self._manifest(journal, request) if journal.is_open else after_opening()

    def get_edit_log_manifest_from_journal(
        self, request: qjournal.GetEditLogManifestRequestProto, call: Call
    ) -> Message | Awaitable[Message]:
        """Returns the manifest to another JournalNode (InterQJournalProtocol)."""
        return self.get_edit_log_manifest(request, call)

    def get_storage_info(
        self, request: qjournal.IsFormattedRequestProto, call: Call
    ) -> Message | Awaitable[Message]:
        """Returns the storage information to a peer with an empty journal (InterQJournalProtocol of
        Hadoop 3.5, HDFS-16690)."""

        def answer(journal: HostedJournal) -> hdfs_server.StorageInfoProto:
            return storage_message(journal.acceptor.check_formatted())

        return self._ask(request.jid, answer)

    def get_journaled_edits(
        self, request: qjournal.GetJournaledEditsRequestProto, call: Call
    ) -> Message | Awaitable[Message]:
        def answer(journal: HostedJournal) -> qjournal.GetJournaledEditsResponseProto:
            journal.acceptor.check_formatted()
            since_txid = TxId(request.sinceTxId)
            count, data = journal.journaled_edits(since_txid, request.maxTxns, call.client_id)
            reply = qjournal.GetJournaledEditsResponseProto(txnCount=count)
            if count:
                reply.editLog = data
            return with_lineage(_with_record(journal, reply), journal.acceptor.state.lineage)

        return self._ask(request.jid, answer)

    def can_roll_back(
        self, request: qjournal.CanRollBackRequestProto, call: Call
    ) -> Message | Awaitable[Message]:
        def answer(journal: HostedJournal) -> qjournal.CanRollBackResponseProto:
            can = journal.acceptor.can_roll_back(request)
            return qjournal.CanRollBackResponseProto(canRollBack=can)

        return self._ask(request.jid, answer)

    def _manifest(
        self, journal: HostedJournal, request: qjournal.GetEditLogManifestRequestProto
    ) -> Message | Awaitable[Message]:
        acceptor = journal.acceptor
        reply = qjournal.GetEditLogManifestResponseProto(
            httpPort=self._node.http_address.port, fromURL=self._node.http_url
        )
        manifest: hdfs_server.RemoteEditLogManifestProto = reply.manifest
        manifest.committedTxnId = uint64(acceptor.state.committed)
        segments = acceptor.manifest(TxId(request.sinceTxId), request.inProgressOk)
        confirmed = acceptor.state.committed if acceptor.is_committed_confirmed else INVALID_TXID
        _with_past(journal, reply, {CONFIRMED_TXID: confirmed})
        sizes = self._node.sizes

        def add(some: Iterable[Segment]) -> Message:
            for one in some:
                manifest.logs.add(
                    startTxId=one.first_txid, endTxId=one.last_txid, isInProgress=not one.finalized
                )
            return reply

        async def add_in_steps() -> Message:
            async for some in in_steps(segments, sizes):
                add(some)
            return reply

        return add(segments) if len(segments) < sizes.listed_names_step else add_in_steps()

    def _note_writer(self, info: qjournal.RequestInfoProto, call: Call) -> None:
        journal = self._node.journal(info.journalId.identifier)
        if journal.is_open and info.epoch >= journal.acceptor.state.promised:
            journal.writer_connection = call.connection
            call.on_disconnect(journal.journal_id, partial(journal.forget_writer, call.connection))

    @restated_in("crate::journal::checked")
    def _queue(
        self, method: str, journal_id: qjournal.JournalIdProto, request: Message, call: Call
    ) -> Deferred:
        self._node.journal(journal_id.identifier).submit(method, request, call)
        return DEFERRED

    def _ask[M: Message](
        self, journal_id: qjournal.JournalIdProto, answer: Callable[[HostedJournal], M]
    ) -> M | Awaitable[M]:
        journal = self._node.journal(journal_id.identifier)
        return answer(journal) if journal.is_open else _open_and_ask(journal, answer)


def _with_record[M: Message](journal: HostedJournal, reply: M) -> M:
    return with_identity(attach(reply, journal.acceptor.state.membership), journal.identity)


def _with_past[M: Message](journal: HostedJournal, reply: M, details: dict[str, object]) -> M:
    """Adds the era and the lineage, by which the caller compares the journals (Q8, Q9)."""
    state = journal.acceptor.state
    if (era := reported_era(state.promised)) is not None:
        details = {**details, ERA: era}
    return with_lineage(attach(_with_record(journal, reply), None, details), state.lineage)


async def _open_and_ask[T](journal: HostedJournal, answer: Callable[[HostedJournal], T]) -> T:
    try:
        await journal.open()
    except RemoteFault, InvariantBroken:
        raise
    except (HdfsdError, OSError) as error:
        raise IOFault(f"{error} ; journal id: {journal.journal_id}") from error
    return answer(journal)
