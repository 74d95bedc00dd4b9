"""Core. Handles the writers' requests to one journal: promised epochs, segments and recoveries.

Each request of QJournalProtocol adds effects in the order in which they must become durable
(journal.node.requests.step). The rules are those of Hadoop's Journal.java.

- J1 (P2): nothing is accepted from an epoch below the promised one; a promise is persisted before
  anything else of its request, and survives a restart.
- J2: transactions are appended without gaps, to the open segment, by the epoch that opened it.
- J3 (P3): an accepted recovery is persisted before its segment is replaced, and is deleted only
  when the segment is finalized or started again.
- J4 (P1): the answer to `journal` comes after its Append, which the store syncs.
- J5 (P8): a batch is appended only if it contains the announced transactions with valid checksums.
- J7 (P1): a segment with a transaction is not started again in the epoch that wrote it.
- R4 (P1): a damaged segment is not presented to a recovery, and not finalized.
- Q9 (P24): a writer whose lineage contradicts that of the journal changes no segment.

Serial numbers must rise within an epoch. prepareRecovery answers with the accepted recovery if
there is one, and acceptRecovery fetches the segment if its own copy is missing or ends elsewhere. A
repeated finalizeLogSegment with the same end succeeds. Hadoop's JournalNode skips the fsync of a
batch that is already committed elsewhere.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from itertools import takewhile

from hdfsd.base.config.nameservices import JOURNAL_RESOLUTION
from hdfsd.base.errors import (
    CorruptData,
    IllegalArgument,
    IllegalState,
    IOFault,
    JournalNotFormatted,
    JournalOutOfSync,
    NewerTxnId,
    RemoteFault,
)
from hdfsd.base.ids import INVALID_TXID, Address, Epoch, StorageInfo, TxId
from hdfsd.base.storage import upgrade_states as upgrade
from hdfsd.base.twins import restated_in
from hdfsd.journal.editlog import files
from hdfsd.journal.editlog.codec import LAYOUT_WITH_LENGTH
from hdfsd.journal.editlog.frames import check_run
from hdfsd.journal.history import eras
from hdfsd.journal.history.lineage import UNKNOWN, Lineage, contradiction, lineage_in, with_lineage
from hdfsd.journal.node import layout
from hdfsd.journal.node.effects import (
    Append,
    CloseSegment,
    DropAccepted,
    Effect,
    FetchSegment,
    FinalizeSegment,
    InstallFetched,
    KeepDamaged,
    NoteCommitted,
    OpenSegment,
    PersistAccepted,
    PersistLineage,
    PersistPromise,
    PersistSize,
    PersistWriterEpoch,
    PurgeBelow,
    SetAside,
)
from hdfsd.journal.node.state import NO_EPOCH, Accepted, JournalState, Segment
from hdfsd.journal.rules.members import OUTDATED, record_in, size_in
from hdfsd.protocol.wire.messages import Message, hdfs_server, qjournal
from hdfsd.protocol.wire.storage_info import from_storage_message

ASSERTION_ERROR = "java.lang.AssertionError"
DESCRIBED_SEGMENTS = 10


_JOURNAL_RESPONSE = qjournal.JournalResponseProto()

BatchHead = tuple[Epoch, int, TxId, TxId]
"""The head of a `journal` request: epoch, IPC serial, committed txid, first txid of the segment."""


class Acceptor:
    """The state of one journal between requests. `root` is its directory, used in messages. The
    name is that of the role in Paxos."""

    def __init__(self, journal_id: str, root: str, state: JournalState) -> None:
        self.journal_id = journal_id
        self.root = root
        self.source_is_us = False
        """Whether the URL of the current acceptRecovery is this JournalNode's, so that no download
        is needed."""
        self.configured: frozenset[Address] = frozenset()
        """The JournalNodes that this JournalNode's site file names."""
        self._open_layout = 0
        """The layout version of the open segment."""
        self.reset(state)

    def reset(self, state: JournalState) -> None:
        """Replaces the state; no segment is open afterwards."""
        self.state = state
        self.open_first: TxId | None = None
        """The first txid of the segment that is open for writing."""
        self.next_txid = INVALID_TXID
        """The first txid of the next batch. It stays valid after the segment is closed."""
        self.durable_txid = state.highest_txid
        """The highest transaction that is synced; readers see nothing beyond it."""
        self.is_committed_confirmed = False
        """Whether a writer has sent the committed txid since the journal was loaded. Otherwise the
        value comes from a file without a checksum, and may be corrected downwards (R5)."""
        self._ipc_serial = -1

    # Each RPC of a writer has one method here, and all have the same signature.

    @restated_in("crate::journal::checked", "journal.node.acceptor.Acceptor.continues")
    def journal(
        self, request: qjournal.JournalRequestProto, effects: list[Effect]
    ) -> qjournal.JournalResponseProto:
        info = request.reqInfo
        self._check_writer(info, effects)
        count = request.numTxns
        if count == 0:
            return _JOURNAL_RESPONSE
        if self.open_first is None:
            raise self.out_of_sync("Can't write, no segment open")
        if self.open_first != request.segmentTxnId:
            # This journal missed both finalizeLogSegment and the next startLogSegment: the batch
            # would be appended to the wrong segment.
            current = self.open_first
            self.abort_segment(effects)
            raise self.out_of_sync(
                f"Writer out of sync: it thinks it is writing segment {request.segmentTxnId}"
                f" but current segment is {current}"
            )
        first = TxId(request.firstTxnId)
        if first != self.next_txid:
            raise self.out_of_sync(f"Can't write txid {first} expecting nextTxId={self.next_txid}")
        last, data = TxId(first + count - 1), request.records
        self._check_frames(data, first, count)
        effects.append(Append(first, last, data))
        self.state.segments[self.open_first] = Segment(self.open_first, last, False)
        self.next_txid = TxId(last + 1)
        return _JOURNAL_RESPONSE

    def continues(self, head: BatchHead, batch: Append) -> bool:
        """Returns whether a verified batch simply continues the open segment, so that it needs no
        new promise and no other change of state (J1, J2)."""
        epoch, serial, committed, segment_txid = head
        state = self.state
        return (
            epoch == state.promised == state.writer_epoch
            and serial > self._ipc_serial
            and committed >= state.committed
            and segment_txid == self.open_first
            and batch.first_txid == self.next_txid
            and not state.upgrading
        )

    def continued(self, head: BatchHead, batch: Append) -> None:
        """Updates the state after a batch that `continues` accepted has been appended."""
        _, self._ipc_serial, self.state.committed, segment_txid = head
        self.is_committed_confirmed = True
        self.state.segments[segment_txid] = Segment(segment_txid, batch.last_txid, False)
        self.next_txid = TxId(batch.last_txid + 1)

    def heartbeat(
        self, request: qjournal.HeartbeatRequestProto, effects: list[Effect]
    ) -> qjournal.HeartbeatResponseProto:
        self._admit(request.reqInfo, effects)
        return qjournal.HeartbeatResponseProto()

    def new_epoch(
        self, request: qjournal.NewEpochRequestProto, effects: list[Effect]
    ) -> qjournal.NewEpochResponseProto:
        storage = self.check_ready()
        self._check_caught_up()
        self._check_namespace(request.nsInfo.storageInfo, storage)
        self.check_membership(request)
        if request.epoch <= self.state.promised:
            raise IOFault(
                f"Proposed epoch {request.epoch} <= last promise {self.state.promised}"
                f" ; journal id: {self.journal_id}"
            )
        self._check_era(Epoch(request.epoch), request)
        self.keep_size(request, effects)
        self._promise(Epoch(request.epoch), effects)
        self.abort_segment(effects)
        newest = self._newest_with_transactions(effects)
        reply = with_lineage(qjournal.NewEpochResponseProto(), self.state.lineage)
        if newest is not None:
            reply.lastSegmentTxId = newest.first_txid
        return reply

    def start_log_segment(
        self, request: qjournal.StartLogSegmentRequestProto, effects: list[Effect]
    ) -> qjournal.StartLogSegmentResponseProto:
        self._admit(request.reqInfo, effects, decided_txid=request.txid - 1)
        self.keep_size(request, effects)
        if not lineage_in(request.reqInfo):
            # The stored lineage would assign this writer's edits to an earlier timeline.
            self.keep_lineage(UNKNOWN, effects)
        first = TxId(request.txid)
        self.abort_segment(effects)
        self._check_startable(first, request.reqInfo.epoch)
        if request.reqInfo.epoch != self.state.writer_epoch:
            self._set_stale_copies_aside(first, effects)
        # A writer starts a segment only if no recovery can restore it, so a recovery that was
        # accepted for it earlier is obsolete.
        self.drop_accepted(first, effects)
        self._keep_if_damaged(first, effects)
        effects.append(OpenSegment(first, request.layoutVersion))
        self.state.put(Segment(first, None, False))
        # Starting the segment again empties it, which may remove a durable first transaction.
        self.durable_txid = self.state.highest_txid
        # The writer epoch is persisted after OpenSegment has emptied the file: otherwise a crash in
        # between would attribute another writer's transactions to this epoch.
        epoch = Epoch(request.reqInfo.epoch)
        if self.state.writer_epoch != epoch:
            effects.append(PersistWriterEpoch(epoch))
            self.state.writer_epoch = epoch
        self.open_first = first
        self._open_layout = request.layoutVersion
        self.next_txid = first
        return qjournal.StartLogSegmentResponseProto()

    def finalize_log_segment(
        self, request: qjournal.FinalizeLogSegmentRequestProto, effects: list[Effect]
    ) -> qjournal.FinalizeLogSegmentResponseProto:
        self._admit(request.reqInfo, effects, decided_txid=request.endTxId)
        first, last = TxId(request.startTxId), TxId(request.endTxId)
        if first == self.open_first:
            self._check_written_end(first, last, effects)
        segment = self.state.segments.get(first)
        if segment is None:
            raise self.out_of_sync(f"No log file to finalize at transaction ID {first}")
        self._check_undamaged(segment)
        if segment.finalized:
            if segment.last_txid != last:
                raise IllegalArgument(
                    f"Trying to re-finalize already finalized log {self.log_file(segment)}"
                    f" with different endTxId {last} ; journal id: {self.journal_id}"
                )
        else:
            if segment.last_txid != last:
                raise self.out_of_sync(
                    f"Trying to finalize in-progress log segment {first} to end at txid {last}"
                    f" but log {self._path(segment)} on disk only contains up to txid"
                    f" {_java_txid(segment.last_txid)}"
                )
            if request.reqInfo.epoch not in (self.state.writer_epoch, self._accepted_epoch(first)):
                # This copy may end at the same txid and still hold another writer's transactions.
                raise self.out_of_sync(
                    f"Trying to finalize in-progress log segment {first} which epoch"
                    f" {request.reqInfo.epoch} has neither written nor recovered on this journal"
                )
            effects.append(FinalizeSegment(first, last))
            self.state.segments[first] = Segment(first, last, True)
        # The content of a finalized segment is final, so an accepted recovery of it is obsolete.
        self.drop_accepted(first, effects)
        return qjournal.FinalizeLogSegmentResponseProto()

    def purge_logs(
        self, request: qjournal.PurgeLogsRequestProto, effects: list[Effect]
    ) -> qjournal.PurgeLogsResponseProto:
        self._admit(request.reqInfo, effects)
        keep = TxId(request.minTxIdToKeep)
        effects.append(PurgeBelow(keep, self.open_first))
        for segment in list(takewhile(lambda s: s.first_txid < keep, self.state.segments.values())):
            end = segment.last_txid if segment.finalized else segment.first_txid
            if end is not None and end < keep and segment.first_txid != self.open_first:
                del self.state.segments[segment.first_txid]
        for first in [first for first in self.state.accepted if first < keep]:
            del self.state.accepted[first]
        return qjournal.PurgeLogsResponseProto()

    def prepare_recovery(
        self, request: qjournal.PrepareRecoveryRequestProto, effects: list[Effect]
    ) -> qjournal.PrepareRecoveryResponseProto:
        self._admit(request.reqInfo, effects)
        self._check_caught_up()
        self.abort_segment(effects)
        first = TxId(request.segmentTxId)
        segment = self._segment_unless_empty(first, effects)
        self._check_undamaged(segment)
        accepted = self.state.accepted.get(first)
        reply = qjournal.PrepareRecoveryResponseProto(lastWriterEpoch=self.state.writer_epoch)
        if accepted is not None and not (segment and segment.finalized):
            if segment is None or segment.last_txid != accepted.last_txid:
                raise RemoteFault(f"prev accepted: {accepted} on disk: {segment}", ASSERTION_ERROR)
            reply.acceptedInEpoch = accepted.epoch
            reply.segmentState.startTxId = first
            reply.segmentState.endTxId = accepted.last_txid
            reply.segmentState.isInProgress = accepted.in_progress
        elif segment is not None and segment.last_txid is not None:
            reply.segmentState.startTxId = first
            reply.segmentState.endTxId = segment.last_txid
            reply.segmentState.isInProgress = not segment.finalized
        # discardSegments(0) leaves -1, which is not a transaction and does not fit a uint64.
        if self.state.committed >= 0:
            reply.lastCommittedTxId = self.state.committed
        return with_lineage(reply, self.state.lineage)

    def accept_recovery(
        self, request: qjournal.AcceptRecoveryRequestProto, effects: list[Effect]
    ) -> qjournal.AcceptRecoveryResponseProto:
        wanted = request.stateToAccept
        decided_txid = wanted.startTxId - 1 if wanted.isInProgress else wanted.endTxId
        self._admit(request.reqInfo, effects, decided_txid)
        self._check_caught_up()
        self.abort_segment(effects)
        epoch = Epoch(request.reqInfo.epoch)
        first, last = TxId(wanted.startTxId), TxId(wanted.endTxId)
        if last <= 0 or last < first:
            raise IllegalArgument(
                f"bad recovery state for segment {first}: startTxId: {first} endTxId: {last}"
                f" ; journal id: {self.journal_id}"
            )
        before = self.state.accepted.get(first)
        if before is not None and before.epoch > epoch:
            raise RemoteFault(
                f"Bad paxos transition, out-of-order epochs.\nOld: {before}\nNew epoch: {epoch}\n"
                f"JournalId: {self.journal_id}\n",
                ASSERTION_ERROR,
            )
        current = self._segment_unless_empty(first, effects)
        if current is not None and current.finalized:
            self._check_undamaged(current)
        fetch = self._must_fetch(current, last, request.fromURL)
        if fetch:
            self._check_replaceable(current, first, last)
            effects.append(FetchSegment(first, last, epoch, request.fromURL))
            self._keep_if_damaged(first, effects)
        accepted = Accepted(first, last, wanted.isInProgress, epoch)
        effects.append(PersistAccepted(accepted))
        self.state.accepted[first] = accepted
        if fetch:
            effects.append(InstallFetched(first, epoch))
            self.state.put(Segment(first, last, False))
            self.durable_txid = self.state.highest_txid
        return qjournal.AcceptRecoveryResponseProto()

    def discard_segments(
        self, request: qjournal.DiscardSegmentsRequestProto, effects: list[Effect]
    ) -> qjournal.DiscardSegmentsResponseProto:
        start = TxId(request.startTxId)
        doomed = []
        for segment in self.in_order():
            if segment.first_txid >= start:
                doomed.append(segment)
            elif segment.last_txid is not None and segment.last_txid >= start:
                raise IllegalState(
                    f"{self.log_file(segment)} straddles txid {start}"
                    f" ; journal id: {self.journal_id}"
                )
        if self.open_first is not None and self.open_first >= start:
            self.abort_segment(effects)
        for segment in doomed:
            effects.append(SetAside(segment, ".trash"))
            del self.state.segments[segment.first_txid]
        # A journal that has diverged keeps the lineage that says so, because it may also differ
        # from the others before `start`.
        if not self.state.lineage.has_diverged:
            self.keep_lineage(UNKNOWN, effects)
        self.state.committed = TxId(start - 1)
        effects.append(NoteCommitted(self.state.committed))
        self.durable_txid = self.state.highest_txid
        return qjournal.DiscardSegmentsResponseProto()

    # The following methods only read: they change nothing and do not wait.

    def can_roll_back(self, request: qjournal.CanRollBackRequestProto) -> bool:
        """Returns whether an upgrade can be rolled back. Raises InconsistentStorage, IOFault or
        JournalNotFormatted."""
        previous = self.state.previous
        if upgrade.PREVIOUS not in self.state.siblings or previous is None:
            ours = self.check_formatted()
            upgrade.check_same_storage(ours, from_storage_message(request.storage), root=self.root)
            return False
        upgrade.check_can_roll_back(
            previous,
            from_storage_message(request.prevStorage),
            root=self.root,
            target_layout_version=request.targetLayoutVersion,
        )
        return True

    @restated_in("journal.node.acceptor.Acceptor.continues")
    def check_formatted(self) -> StorageInfo:
        """Returns the storage information, or raises JournalNotFormatted."""
        if self.state.storage is None:
            raise JournalNotFormatted(
                f"Journal Storage Directory root= {self.root}; location= null not formatted"
                f" ; journal id: {self.journal_id}"
            )
        return self.state.storage

    def manifest(self, since_txid: TxId, in_progress_ok: bool) -> Sequence[Segment]:
        """Returns the segments with synced transactions from `since_txid` on, sorted by first
        txid."""
        self.check_formatted()
        chosen = []
        for segment in self.state.since(since_txid):
            if segment.finalized:
                if segment.last_txid is not None and segment.last_txid >= since_txid:
                    chosen.append(segment)
            elif in_progress_ok and segment.last_txid is not None:
                last = min(segment.last_txid, self.durable_txid)
                if last >= max(since_txid, segment.first_txid):
                    chosen.append(Segment(segment.first_txid, last, False))
        return chosen

    def nothing_newer(self, since_txid: TxId) -> bool:
        """Returns whether a reader that asks for `since_txid` already has everything. Raises
        NewerTxnId if the reader is ahead of this journal."""
        highest = self.durable_txid
        if since_txid > highest + 1:
            raise NewerTxnId(
                f"Highest txn ID available in the journal is {highest}, but requested txns"
                f" starting at {since_txid}."
            )
        return since_txid == highest + 1

    def synced(self, last_txid: TxId) -> None:
        """Records that all appends up to `last_txid` are durable."""
        self.durable_txid = max(self.durable_txid, last_txid)

    def describe(self) -> str:
        """Describes the epochs, segments and accepted recoveries in one line."""
        parts = [f"promised={self.state.promised} writer={self.state.writer_epoch}"]
        if (older := len(self.state.segments) - DESCRIBED_SEGMENTS) > 0:
            parts.append(f"{older} older segments from txid {next(iter(self.state.segments))}")
        for segment in self.in_order()[-DESCRIBED_SEGMENTS:]:
            open_mark = " open" if segment.first_txid == self.open_first else ""
            last = "empty" if segment.last_txid is None else segment.last_txid
            kind = "finalized" if segment.finalized else f"in progress{open_mark}"
            parts.append(f"{segment.first_txid}..{last} {kind}{' damaged' * bool(segment.damage)}")
        for first in sorted(self.state.accepted):
            accepted = self.state.accepted[first]
            parts.append(f"accepted {first}..{accepted.last_txid} in epoch {accepted.epoch}")
        return "; ".join(parts)

    # Several requests share the following checks.

    @restated_in("journal.node.acceptor.Acceptor.continues")
    def check_ready(self) -> StorageInfo:
        """Returns the storage information if the journal can accept a writer.

        Raises JournalNotFormatted, or IOFault during an upgrade: a restart undoes the upgrade, and
        would undo any promise or transaction accepted in the meantime (J1).
        """
        storage = self.check_formatted()
        if self.state.upgrading:
            raise IOFault(
                f"The upgrade of {self.root} is incomplete: no writer is accepted until doUpgrade"
                f" or a restart ; journal id: {self.journal_id}"
            )
        return storage

    def check_membership(self, request: Message) -> None:
        """Refuses a writer that may be using another set of JournalNodes (M2, M8)."""
        place = self.state.place
        if place is None:
            return
        own, theirs = place.record, record_in(request)
        if theirs is not None:
            is_admitted = theirs.rank >= own.rank
        else:
            is_admitted = place.is_voter and not own.target and self.configured == {*own.members}
        if not is_admitted:
            raise IOFault(
                f"{OUTDATED}, or can't show which it knows: they are {own.describe()}. Hadoop's"
                " NameNode is accepted when the change has ended and the JournalNodes are running"
                f" with the new dfs.namenode.shared.edits.dir ; journal id: {self.journal_id}"
            )

    def keep_size(self, request: Message, effects: list[Effect]) -> None:
        """Stores the number of JournalNodes that a writer counts behind a shared name, and refuses
        a writer that counts fewer than an earlier one (N1)."""
        if (size := size_in(request)) is None or self.state.place is not None:
            return
        if (counted := size.stored or size.declared) < self.state.size:
            raise IOFault(
                f"The journal has {self.state.size} JournalNodes, but the writer counts {counted}:"
                f" list all of them, or set {JOURNAL_RESOLUTION} ; journal id: {self.journal_id}"
            )
        if size.stored > self.state.size:
            effects.append(PersistSize(size.stored))
            self.state.size = size.stored

    def _admit(
        self, info: qjournal.RequestInfoProto, effects: list[Effect], decided_txid: int = 0
    ) -> None:
        """Checks a writer's request other than a batch, and stores its lineage (Q9). `decided_txid`
        is the end of a segment that the request proves to be final, or 0."""
        self.check_ready()
        own, theirs = self.state.lineage, lineage_in(info)
        if (why := contradiction(own, theirs)) or (own.has_diverged and not theirs):
            self.keep_lineage(replace(own, has_diverged=True), effects)
            raise IOFault(
                f"This journal has another history than the writer: {why or 'it has diverged'}."
                f" Run `hdfsd doctor` ; journal id: {self.journal_id}"
            )
        self._check_request(info, effects)
        if theirs:
            theirs = theirs.with_decided(decided_txid, ends_segment=True)
            self.keep_lineage(own.merged(theirs), effects)

    def keep_lineage(self, lineage: Lineage, effects: list[Effect]) -> None:
        """Stores a lineage. A majority has promised the lineage's newest epoch, so this journal
        promises that epoch too if it has missed it."""
        if lineage.epoch > self.state.promised:
            self._check_era(Epoch(lineage.epoch))
            self._promise(Epoch(lineage.epoch), effects)
        if lineage != self.state.lineage:
            effects.append(PersistLineage(lineage))
            self.state.lineage = lineage

    def _check_caught_up(self) -> None:
        if self.state.learn_until is not None:
            raise IOFault(
                "This journal was formatted from its peers and takes no part in recoveries until it"
                f" has their transactions up to txid {self.state.learn_until}"
                f" ; journal id: {self.journal_id}"
            )

    def _check_undamaged(self, segment: Segment | None) -> None:
        if segment is not None and segment.damage:
            raise IOFault(
                f"This journal's copy of segment {segment.first_txid} is damaged, so a recovery"
                f" needs a majority of the other JournalNodes: {segment.damage}"
                f" ; journal id: {self.journal_id}"
            )

    def _keep_if_damaged(self, first: TxId, effects: list[Effect]) -> None:
        if first in self.state.segments and self.state.segments[first].damage:
            effects.append(KeepDamaged(first))

    @restated_in("journal.node.acceptor.Acceptor.continues")
    def _check_request(self, info: qjournal.RequestInfoProto, effects: list[Effect]) -> None:
        self.check_ready()
        state = self.state
        epoch = info.epoch
        if epoch < state.promised:
            raise IOFault(
                f"IPC's epoch {epoch} is less than the last promised epoch {state.promised}"
                f" ; journal id: {self.journal_id}"
            )
        if epoch > state.promised:
            self._check_era(Epoch(epoch))
            self._promise(Epoch(epoch), effects)
        if info.ipcSerialNumber <= self._ipc_serial:
            raise self.out_of_sync(
                f"IPC serial {info.ipcSerialNumber} was not higher than prior highest"
                f" IPC serial {self._ipc_serial}"
            )
        self._ipc_serial = info.ipcSerialNumber
        if info.HasField("committedTxId"):
            committed = TxId(info.committedTxId)
            if committed < state.committed and self.is_committed_confirmed:
                raise IllegalArgument(
                    f"Client trying to move committed txid backward from {state.committed}"
                    f" to {committed} ; journal id: {self.journal_id}"
                )
            self.is_committed_confirmed = True
            if committed != state.committed:
                effects.append(NoteCommitted(committed))
                state.committed = committed

    @restated_in("journal.node.acceptor.Acceptor.continues")
    def _check_writer(self, info: qjournal.RequestInfoProto, effects: list[Effect]) -> None:
        self._check_request(info, effects)
        if info.epoch != self.state.writer_epoch:
            raise IOFault(
                f"IPC's epoch {info.epoch} is not the current writer epoch "
                f" {self.state.writer_epoch} ; journal id: {self.journal_id}"
            )

    @restated_in("crate::journal::checked")
    def _check_frames(self, data: bytes, first: TxId, count: int) -> None:
        """Refuses batches that could not be read back, because they must not be acknowledged (J5).

        Hadoop's JournalNode accepts any bytes; damage is only found at the next recovery.
        """
        if self._open_layout > LAYOUT_WITH_LENGTH:
            return
        try:
            check_run(data, first, count)
        except CorruptData as error:
            raise self.out_of_sync(
                f"Can't write txids {first}-{first + count - 1}: {error}"
            ) from error

    def _check_namespace(self, asked: hdfs_server.StorageInfoProto, ours: StorageInfo) -> None:
        theirs = from_storage_message(asked)
        place = f"Storage Directory root= {self.root}; location= null"
        if theirs.namespace_id != ours.namespace_id:
            raise IOFault(
                f"Incompatible namespaceID for journal {place}: NameNode has nsId"
                f" {theirs.namespace_id} but storage has nsId {ours.namespace_id}"
            )
        if theirs.cluster_id != ours.cluster_id:
            raise IOFault(
                f"Incompatible clusterID for journal {place}: NameNode has clusterId"
                f" '{theirs.cluster_id}' but storage has clusterId '{ours.cluster_id}'"
            )

    def _check_era(self, epoch: Epoch, proposal: Message | None = None) -> None:
        if not eras.may_promise(self.state.promised, epoch, proposal):
            raise IOFault(
                "This journal has missed a way back in time, such as a rollback or a restore:"
                f" {eras.CURE} ; journal id: {self.journal_id}"
            )

    def _promise(self, epoch: Epoch, effects: list[Effect]) -> None:
        effects.append(PersistPromise(epoch))
        self.state.promised = epoch
        self._ipc_serial = -1

    def abort_segment(self, effects: list[Effect]) -> None:
        if self.open_first is not None:
            effects.append(CloseSegment(self.open_first, trim=False))
            self.open_first = None

    def _check_startable(self, first: TxId, epoch: int) -> None:
        existing = self.state.segments.get(first)
        if existing is None:
            return
        if existing.finalized:
            raise IllegalState(
                f"Already have a finalized segment {self.log_file(existing)} beginning at {first}"
                f" ; journal id: {self.journal_id}"
            )
        # A writer that crashed right after the start leaves only the first transaction, or none.
        if existing.last_txid not in (None, first):
            raise IllegalState(
                f"The log file {self.log_file(existing)} seems to contain valid transactions"
                f" ; journal id: {self.journal_id}"
            )
        # The same writer has started this segment before, so this request is a duplicate. Its
        # serial number did not reveal that, because a restart forgets serial numbers. Emptying the
        # segment could lose an acknowledged transaction (J7).
        if not existing.is_empty and epoch == self.state.writer_epoch:
            raise self.out_of_sync(
                f"The log file {self.log_file(existing)} was written in epoch {epoch} already"
            )

    def _set_stale_copies_aside(self, before: TxId, effects: list[Effect]) -> None:
        """Sets aside unfinished copies of earlier segments that a later writer has started again
        (Q9). A journal stores only one writer epoch, so they would look current once that is
        raised. They are not needed, because a majority has finalized all segments before the one
        that a writer starts."""
        for segment in self.in_order():
            first = segment.first_txid
            is_unfinished = not segment.finalized and segment.last_txid and first < before
            if is_unfinished and self.state.lineage.is_stale(first, self._seen_epoch(first)):
                self.drop_accepted(first, effects)
                effects.append(SetAside(segment, ".stale"))
                del self.state.segments[first]

    def _check_written_end(self, first: TxId, last: TxId, effects: list[Effect]) -> None:
        # The segment is trimmed before the lineage is stored, because on a full disk only the freed
        # padding makes room for the lineage file.
        has_lineage = bool(effects) and isinstance(effects[-1], PersistLineage)
        effects.insert(len(effects) - has_lineage, CloseSegment(first, trim=True))
        self.open_first = None
        if self.next_txid != last + 1:
            raise self.out_of_sync(
                f"Trying to finalize in-progress log segment {first} to end at txid {last}"
                f" but only written up to txid {self.next_txid - 1}"
            )

    def _must_fetch(self, current: Segment | None, last: TxId, url: str) -> bool:
        if current is None or current.damage or current.last_txid != last:
            return True
        if current.finalized or self.source_is_us:
            return False
        # Two copies that end at the same txid are surely equal only if the same epoch wrote them.
        # Otherwise a replaced writer may have written one, and its successor the other. Hadoop
        # compares only the lengths, which can lose transactions (see test_recovery).
        return layout.seen_epoch_of(url) != self._seen_epoch(current.first_txid)

    def _seen_epoch(self, first: TxId) -> Epoch:
        return max(self.state.writer_epoch, self._accepted_epoch(first))

    def _accepted_epoch(self, first: TxId) -> Epoch:
        accepted = self.state.accepted.get(first)
        return NO_EPOCH if accepted is None else accepted.epoch

    def _check_replaceable(self, current: Segment | None, first: TxId, last: TxId) -> None:
        if current is None or current.last_txid is None:
            return
        committed = self.state.committed
        if current.first_txid <= committed <= current.last_txid and not first <= committed <= last:
            raise RemoteFault(
                f"Cannot replace segment {self.log_file(current)} with new segment {first}..{last}:"
                f" would discard already-committed txn {committed}"
                f" ; journal id: {self.journal_id}",
                ASSERTION_ERROR,
            )
        if current.finalized:
            raise RemoteFault(
                "Should never be asked to synchronize a different log on top of an"
                f" already-finalized segment ; journal id: {self.journal_id}",
                ASSERTION_ERROR,
            )

    def _segment_unless_empty(self, first: TxId, effects: list[Effect]) -> Segment | None:
        """Returns the segment that starts at `first`. If it is empty, sets its file aside and
        returns None."""
        segment = self.state.segments.get(first)
        if segment is not None and segment.is_empty:
            effects.append(SetAside(segment, ".empty"))
            del self.state.segments[first]
            return None
        return segment

    def _newest_with_transactions(self, effects: list[Effect]) -> Segment | None:
        for segment in reversed(self.state.since(files.TXID_MAX)):
            if not segment.is_empty:
                return segment
            self._segment_unless_empty(segment.first_txid, effects)
        return None

    def drop_accepted(self, first: TxId, effects: list[Effect]) -> None:
        if self.state.accepted.pop(first, None) is not None:
            effects.append(DropAccepted(first))

    def in_order(self) -> list[Segment]:
        return list(self.state.segments.values())

    def out_of_sync(self, text: str) -> JournalOutOfSync:
        return JournalOutOfSync(f"{text} ; journal id: {self.journal_id}")

    def _path(self, segment: Segment) -> str:
        name = (
            files.finalized_name(segment.first_txid, segment.last_txid)
            if segment.finalized and segment.last_txid is not None
            else files.inprogress_name(segment.first_txid)
        )
        return f"{self.root}/current/{name}"

    def log_file(self, segment: Segment) -> str:
        """Describes a segment in the format of Hadoop's EditLogFile.toString."""
        last = _java_txid(segment.last_txid)
        state = str(not segment.finalized).lower()
        return (
            f"EditLogFile(file={self._path(segment)},first={segment.first_txid:019d},"
            f"last={last:019d},inProgress={state},hasCorruptHeader=false)"
        )


def _java_txid(txid: TxId | None) -> TxId:
    return INVALID_TXID if txid is None else txid
