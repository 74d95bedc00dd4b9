"""Driver. Checks the invariants of a run, both while faults occur and at the end.

- P1: a batch that a JournalNode acknowledged, and a copy that it presented or accepted in a
  recovery, is on its platter; every acknowledged mutation is in the journal, as an independent
  reader finds it on the platters, and in the final namespaces.
- P2: a JournalNode that answered an epoch accepts nothing below it, and grants an epoch to only one
  NameNode, across restarts and power failures.
- P3: no JournalNode forgets a recovery that it accepted; a segment is never finalized at two
  different transactions; its finalized copies are identical.
- P6: what a JournalNode returns to a reader is durable there.
- P4: each at-most-once call is in the journal at most once; all NameNodes apply it in the same way.
- F1 to F4 (elections and checkpoints) are checked in simulator.election_checks.
- Other bugs: a process that ends for a reason that no fault explains.
"""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable, Iterator, Mapping
from dataclasses import dataclass
from itertools import pairwise

from hdfsd.base.errors import CorruptData, HdfsdError, InvariantBroken
from hdfsd.base.ids import TxId
from hdfsd.journal.editlog import codec, files
from hdfsd.journal.editlog.frames import FrameScanner, offset_of
from hdfsd.journal.editlog.ops import EditOp
from hdfsd.journal.editlog.segment import HEADER_BYTES
from hdfsd.journal.node.journal import JournalCaller
from hdfsd.journal.node.node import JournalNode
from hdfsd.journal.node.service import JournalService
from hdfsd.journal.quorum.recovery import LostEdits
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.state import inode_records
from hdfsd.namenode.namespace.state.tables.inode import FileRow
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.rpc.server import DEFERRED, Call, Deferred
from hdfsd.protocol.wire.messages import Message, qjournal
from simulator.ports.disk import Platter
from simulator.ports.loop import SimLoop
from simulator.ports.world import KILLED

log = logging.getLogger(__name__)


class Violation(Exception):
    """The error that an invariant was violated; the text names the invariant and what was
    observed."""


class InvariantChecker:
    """The observer of the journals' answers and of the ends of processes."""

    def __init__(self, loop: SimLoop, majority: int) -> None:
        self._loop = loop
        self.is_quorum: Callable[[list[str], Message], bool] = lambda by, _: len(by) >= majority
        """The function that says whether these journals suffice to grant a request for an epoch."""
        self.violations: list[str] = []
        self.platters: dict[str, Platter] = {}
        """The platters of the JournalNodes, by name."""
        self.current_dir = ""
        """The directory of the journal on each platter."""
        self.on_answer: Callable[[str, str, Message, str], None] | None = None
        """The function to call before each answer to a writer is sent, with the journal, method,
        request and writer."""
        self.name_of: Callable[[str], str] = str
        """The function that returns the name of the machine with an IP address, for messages."""
        self.corrupted_journal = ""
        """The journal with a damaged file. Its cache may hold what its disk has lost."""
        self.has_lost_edits = False
        """Whether the operator may have destroyed every copy of an edit, so that a NameNode is
        right to refuse the journal."""
        self._promised: dict[str, int] = {}
        self._ends: dict[int, int] = {}
        """The last txid of every segment that was finalized on any journal, by first txid."""
        self._written: dict[tuple[str, int], int] = {}
        """The epoch in which a journal acknowledged a batch of a segment, by journal and
        segment."""
        self._accepted: dict[tuple[str, int], int] = {}
        """The epoch of the last recovery that a journal accepted, by journal and segment."""
        self._grants: dict[tuple[int, str], list[str]] = {}
        """The journals that granted an epoch to a NameNode, by epoch and the NameNode's IP
        address."""
        self._winners: dict[int, str] = {}
        self._newest_epoch = 0
        self._was_rewound = False
        self.writer: str | None = None
        """The IP address of the NameNode with the newest epoch that a majority granted."""
        self.granted_s: dict[str, float] = {}
        """When a majority last granted an epoch to each NameNode."""
        self.on_new_writer: Callable[[str], None] | None = None
        """The function to call with the IP address of each new writer."""

    def report_violation(self, invariant: str, what: str) -> None:
        self._loop.note(f"violation of {invariant}: {what}")
        self.violations.append(f"{invariant} at {self._loop.time():.3f} s: {what}")

    def forget_journals(self) -> None:
        """Forgets the epochs and segments, because an operator has taken the journals back."""
        for known in (self._promised, self._ends, self._written, self._accepted, self._grants):
            known.clear()
        self._winners.clear()
        self._was_rewound = True
        self._newest_epoch, self.writer = 0, None

    def request_received(self, journal: str, request: Message) -> None:
        """Records a writer's request before it runs, because it may take effect without being
        answered."""
        if isinstance(request, qjournal.StartLogSegmentRequestProto):
            self._accepted.pop((journal, request.txid), None)

    def request_answered(
        self,
        journal: str,
        method: str,
        request: Message,
        caller: str,
        answer: Message | None = None,
    ) -> None:
        """Checks a writer's request that a JournalNode has answered successfully."""
        if log.isEnabledFor(logging.INFO):
            log.info(
                "accepted from %s: %s", self.name_of(caller), _describe_request(method, request)
            )
        if self.on_answer is not None:
            self.on_answer(journal, method, request, caller)
        if isinstance(request, qjournal.NewEpochRequestProto):
            self._promise(journal, request, caller)
            return
        if "reqInfo" not in request.DESCRIPTOR.fields_by_name:
            if method in ("discard_segments", "do_rollback"):
                self._ends.clear()
            return  # The steps of upgrades and rollbacks have no epoch.
        epoch: int = request.reqInfo.epoch  # type: ignore[attr-defined]
        promised = self._promised.get(journal, 0)
        if epoch < promised:
            self.report_violation(
                "P2", f"{journal} accepted {method} of epoch {epoch} after {promised}"
            )
        self._promised[journal] = max(promised, epoch)
        if isinstance(request, qjournal.JournalRequestProto):
            self._appended(journal, request)
        elif isinstance(request, qjournal.StartLogSegmentRequestProto):
            self._started(journal, request.txid, epoch)
        elif isinstance(request, qjournal.FinalizeLogSegmentRequestProto):
            self._finalized(journal, request.startTxId, request.endTxId)
        elif isinstance(request, qjournal.AcceptRecoveryRequestProto):
            wanted = request.stateToAccept
            self._accepted[journal, wanted.startTxId] = epoch
            self._holds(journal, "accepted", wanted.startTxId, wanted.endTxId)
        elif isinstance(answer, qjournal.PrepareRecoveryResponseProto):
            assert isinstance(request, qjournal.PrepareRecoveryRequestProto)
            self._presented(journal, request.segmentTxId, answer)

    def request_refused(
        self, journal: str, method: str, request: Message, caller: str, error: Exception
    ) -> None:
        """Checks a JournalNode's refusal of a request. Any error other than an HdfsdError or
        OSError is a bug."""
        if log.isEnabledFor(logging.INFO):
            log.info(
                "refused from %s: %s: %s",
                self.name_of(caller),
                _describe_request(method, request),
                error,
            )
        if "has another history" in str(error) and not self._was_rewound:
            self.report_violation("Q9", f"no directory was put back, but {journal} says: {error}")
        if isinstance(error, InvariantBroken) or not isinstance(error, HdfsdError | OSError):
            self.report_violation("no bug", f"{method} at {journal}: {error!r}")

    def process_ended(self, process: str, outcome: BaseException | str | None) -> None:
        """Checks why a process has ended. Faults explain a lost quorum, lost connections and full
        disks."""
        if outcome is None or outcome == KILLED:
            return
        assert isinstance(outcome, BaseException)
        for error in _causes(outcome):
            if isinstance(error, LostEdits) and self.has_lost_edits:
                continue
            strange = not isinstance(error, HdfsdError | OSError)
            if strange or isinstance(error, InvariantBroken | CorruptData):
                self.report_violation("no bug", f"{process} ended: {error!r} {_location(error)}")

    def _promise(self, journal: str, request: qjournal.NewEpochRequestProto, caller: str) -> None:
        epoch, promised = request.epoch, self._promised.get(journal, 0)
        if epoch <= promised:
            self.report_violation("P2", f"{journal} promised epoch {epoch} after {promised}")
        self._promised[journal] = max(promised, epoch)
        # Two writers may propose one epoch to different journals, but only one may get a majority.
        grants = self._grants.setdefault((epoch, caller), [])
        grants.append(journal)
        if not self.is_quorum(grants, request):
            return
        if (winner := self._winners.setdefault(epoch, caller)) != caller:
            self.report_violation("P2", f"epoch {epoch} belongs to {[winner, caller]}")
        if epoch > self._newest_epoch:
            self._newest_epoch, self.writer = epoch, caller
            self.granted_s[caller] = self._loop.time()
            if self.on_new_writer is not None:
                self.on_new_writer(caller)

    def _appended(self, journal: str, request: qjournal.JournalRequestProto) -> None:
        """Checks that the file holds the batch durably before the answer is sent (J4)."""
        self._written[journal, request.segmentTxnId] = request.reqInfo.epoch
        path = f"{self.current_dir}/{files.inprogress_name(request.segmentTxnId)}"
        file = self.platters[journal].file(path)
        if request.records not in file.durable and journal != self.corrupted_journal:
            last = request.firstTxnId + request.numTxns - 1
            self.report_violation(
                "P1", f"{journal} acknowledged {request.firstTxnId}..{last}, not durable"
            )

    def _started(self, journal: str, first: int, epoch: int) -> None:
        """Checks that starting a segment removes no transactions that were acknowledged to this
        writer (J7)."""
        if self._written.get((journal, first)) == epoch:
            self.report_violation(
                "P1", f"{journal} starts segment {first} again, acknowledged in {epoch}"
            )

    def _presented(
        self, journal: str, first: int, answer: qjournal.PrepareRecoveryResponseProto
    ) -> None:
        """Checks an answer to prepareRecovery: the copy must be durable, and earlier decisions must
        be reported (J3, J6)."""
        if not answer.HasField("segmentState"):
            return
        self._holds(journal, "presents", first, answer.segmentState.endTxId)
        accepted = self._accepted.get((journal, first), 0)
        if answer.segmentState.isInProgress and answer.acceptedInEpoch < accepted:
            what = f"{journal} forgot that it accepted segment {first} in epoch {accepted}"
            self.report_violation("P3", what)

    def _holds(self, journal: str, verb: str, first: int, last: int) -> None:
        """Checks that this copy of a segment would survive a power failure (J6)."""
        for name in (files.finalized_name(first, last), files.inprogress_name(first)):
            content = self.platters[journal].durable(f"{self.current_dir}/{name}")
            run = FrameScanner(name).feed(content)
            if run is not None and run.last_txid >= last:
                return
        if journal != self.corrupted_journal:
            self.report_violation("P1", f"{journal} {verb} {first}..{last}, not durable")

    def edits_returned(self, journal: str, since_txid: int, count: int, data: bytes) -> None:
        """Checks that the edits that a JournalNode returns to a reader are durable there (P6),
        unless they were purged."""
        platter, last_txid = self.platters[journal], since_txid + count - 1
        frame, firsts = data[offset_of(data, since_txid, last_txid) :], []
        for name in reversed(platter.directory(self.current_dir).entries):  # The newest come first.
            if (segment := files.parse_segment(name)) is not None:
                if frame in platter.file(f"{self.current_dir}/{name}").durable:
                    return
                firsts.append(segment.first_txid)
        if journal != self.corrupted_journal and last_txid >= min(firsts, default=0):
            what = f"{journal} shows {since_txid}..{since_txid + count - 1}, not durable"
            self.report_violation("P6", what)

    def _finalized(self, journal: str, first: int, last: int) -> None:
        known = self._ends.setdefault(first, last)
        if known != last:
            what = f"{journal} finalized segment {first} at {last}, others at {known}"
            self.report_violation("P3", what)


def _describe_request(method: str, request: Message) -> str:
    """Describes a writer's request briefly."""
    if isinstance(request, qjournal.NewEpochRequestProto):
        return f"{method} {request.epoch}"
    text = method
    if isinstance(request, qjournal.JournalRequestProto):
        last = request.firstTxnId + request.numTxns - 1
        text += f" {request.firstTxnId}..{last} of segment {request.segmentTxnId}"
    elif isinstance(request, qjournal.StartLogSegmentRequestProto):
        text += f" {request.txid}"
    elif isinstance(request, qjournal.FinalizeLogSegmentRequestProto):
        text += f" {request.startTxId}..{request.endTxId}"
    elif isinstance(request, qjournal.PrepareRecoveryRequestProto):
        text += f" of segment {request.segmentTxId}"
    elif isinstance(request, qjournal.AcceptRecoveryRequestProto):
        text += f" {request.stateToAccept.startTxId}..{request.stateToAccept.endTxId}"
    info = getattr(request, "reqInfo", None)
    return text if info is None else f"{text} in epoch {info.epoch}"


def _causes(error: BaseException) -> Iterator[BaseException]:
    """Yields the leaves of exception groups, each followed by its causes."""
    if isinstance(error, BaseExceptionGroup):
        for inner in error.exceptions:
            yield from _causes(inner)
        return
    yield error
    if error.__cause__ is not None:
        yield from _causes(error.__cause__)


def _location(error: BaseException) -> str:
    """Returns where the exception was raised: the innermost lines of its traceback."""
    frames = []
    trace = error.__traceback__
    while trace is not None:
        code = trace.tb_frame.f_code
        frames.append(f"{code.co_qualname}:{trace.tb_lineno}")
        trace = trace.tb_next
    return f"({' > '.join(frames[-4:])})"


class CheckedService(JournalService):
    """The production service, with a checker that observes every answer to a writer."""

    def __init__(self, node: JournalNode, journal: str, checker: InvariantChecker) -> None:
        super().__init__(node)
        self._name = journal
        self._checker = checker

    def _queue(
        self, method: str, journal_id: qjournal.JournalIdProto, request: Message, call: Call
    ) -> Deferred:
        self._submit(method, journal_id, request, call, call.caller.address)
        return DEFERRED

    def again(
        self, method: str, journal_id: qjournal.JournalIdProto, request: Message, caller: str
    ) -> None:
        """Repeats a request that was answered before; the new answer is discarded."""
        self._submit(method, journal_id, request, _NoCaller(), caller)

    def _submit(
        self,
        method: str,
        journal_id: qjournal.JournalIdProto,
        request: Message,
        call: JournalCaller,
        caller: str,
    ) -> None:
        self._checker.request_received(self._name, request)
        checked_call = _CheckedCall(self._name, method, request, call, caller, self._checker)
        self._node.journal(journal_id.identifier).submit(method, request, checked_call)

    def get_journaled_edits(
        self, request: qjournal.GetJournaledEditsRequestProto, call: Call
    ) -> Message | Awaitable[Message]:
        answer = super().get_journaled_edits(request, call)
        if isinstance(answer, qjournal.GetJournaledEditsResponseProto) and answer.txnCount:
            edits = answer.editLog[HEADER_BYTES:]
            self._checker.edits_returned(self._name, request.sinceTxId, answer.txnCount, edits)
        return answer


class _CheckedCall:
    """A wrapper that observes the answer to a call on its way from the journal
    (journal.node.journal.JournalCaller)."""

    def __init__(
        self,
        journal: str,
        method: str,
        request: Message,
        call: JournalCaller,
        caller: str,
        checker: InvariantChecker,
    ) -> None:
        self._journal = journal
        self._method = method
        self._request = request
        self._call = call
        self._caller = caller
        self._checker = checker

    def reply(self, message: Message) -> None:
        self._checker.request_answered(
            self._journal, self._method, self._request, self._caller, message
        )
        self._call.reply(message)

    def fail(self, error: Exception) -> None:
        self._checker.request_refused(
            self._journal, self._method, self._request, self._caller, error
        )
        self._call.fail(error)

    def after_batch(self, work: Callable[[], None]) -> None:
        self._call.after_batch(work)


class _NoCaller:
    """A caller that is no longer connected (journal.node.journal.JournalCaller)."""

    def reply(self, message: Message) -> None: ...

    def fail(self, error: Exception) -> None: ...

    def after_batch(self, work: Callable[[], None]) -> None:
        work()


# --- the content of the platters ---


@dataclass(frozen=True, slots=True)
class Copy:
    """One journal's copy of a segment: complete frames up to its last valid transaction."""

    journal: str
    first_txid: int
    last_txid: int
    finalized: bool
    frames: bytes


def copies(platters: Mapping[str, Platter], current_dir: str) -> list[Copy]:
    """Returns the copies of all non-empty segments on all journals, sorted by first txid."""
    found = []
    for journal, platter in platters.items():
        if platter.find(current_dir) is None:
            continue
        for name in sorted(platter.directory(current_dir).entries):
            segment = files.parse_segment(name)
            if segment is None:
                continue
            data = bytes(platter.file(f"{current_dir}/{name}").data)
            scanner = FrameScanner(f"{journal}:{name}")
            run = scanner.feed(data)
            if run is None:
                continue
            last = run.last_txid if segment.last_txid is None else segment.last_txid
            if last > run.last_txid:
                raise Violation(f"P1: {journal}:{name} ends at {run.last_txid}: {scanner.damage}")
            frames = run.data[: offset_of(run.data, run.first_txid, last + 1)]
            finalized = segment.last_txid is not None
            found.append(Copy(journal, run.first_txid, last, finalized, frames))
    return sorted(found, key=lambda copy: copy.first_txid)


def history(found: list[Copy], majority: int, *, purged: bool) -> list[Copy]:
    """Returns the journal that these copies represent: one copy per segment, without gaps.

    With `purged`, old segments were removed, and one journal may still have some that the others
    lack; then only the part after the last gap counts. Raises Violation if finalized copies differ
    (P3), or if something is missing (P1).
    """
    chosen: list[Copy] = []
    for first in sorted({copy.first_txid for copy in found}):
        segment = [copy for copy in found if copy.first_txid == first]
        finalized = [copy for copy in segment if copy.finalized]
        for copy in finalized[1:]:
            if copy.frames != finalized[0].frames:
                raise Violation(
                    f"P3: finalized copies of segment {first} differ:"
                    f" {_describe_copy(finalized[0])}, {_describe_copy(copy)}"
                )
        if finalized:
            chosen.append(finalized[0])
            continue
        ranked = sorted(segment, key=lambda copy: copy.last_txid, reverse=True)
        if len(ranked) >= majority:
            durable = ranked[majority - 1]
            same = sum(copy.frames.startswith(durable.frames) for copy in ranked)
            if same >= majority:
                chosen.append(durable)
    start = 0
    for index, (before, after) in enumerate(pairwise(chosen), start=1):
        if after.first_txid != before.last_txid + 1:
            if not purged:
                raise Violation(
                    f"P1: a gap between {_describe_copy(before)} and {_describe_copy(after)}"
                )
            start = index
    return chosen[start:]


def _describe_copy(copy: Copy) -> str:
    state = "finalized" if copy.finalized else "in progress"
    return f"{copy.first_txid}..{copy.last_txid} {state} on {copy.journal}"


def operations(segments: list[Copy], layout_version: int) -> Iterator[tuple[EditOp, TxId]]:
    for copy in segments:
        where = _describe_copy(copy)
        for op, txid in codec.iter_ops(copy.frames, layout_version, 0, where):
            yield op, TxId(txid)


def replayed(namespace: Namespace, segments: list[Copy], layout_version: int) -> Namespace:
    """Applies the journal to the namespace of the first image, and returns that namespace.

    Raises Violation if the journal contains a call twice (P4).
    """
    calls: dict[tuple[bytes, int], int] = {}
    for op, txid in operations(segments, layout_version):
        apply(namespace, op)
        client_id = getattr(op, "client_id", b"")
        if client_id:
            key = (client_id, getattr(op, "call_id", -2))
            if key in calls:
                raise Violation(f"P4: call {key[1]} is in {calls[key]} and in {txid}: {op}")
            calls[key] = txid
    return namespace


def differences(one: Namespace, other: Namespace, names: str) -> str:
    """Returns the differences between two namespaces that must be equal; "" if there are none."""
    mine, theirs = _rows(one), _rows(other)
    wrong = [
        f"{inode_id}: {mine.get(inode_id)} / {theirs.get(inode_id)}"
        for inode_id in sorted({*mine, *theirs})
        if mine.get(inode_id) != theirs.get(inode_id)
    ]
    return f"{names}: {'; '.join(wrong[:3])}" if wrong else ""


def _rows(namespace: Namespace) -> dict[int, tuple[object, ...]]:
    """Returns all attributes of each inode by its id, with indexes into the namespace's own tables
    resolved."""
    rows: dict[int, tuple[object, ...]] = {}
    for row in inode_records.all_records(namespace):
        path = namespace.path_of(row.inode_id)
        permission = namespace.permissions[row.permission]
        plain = row._replace(permission=0)
        layout: object = None
        if isinstance(plain, FileRow):
            layout = namespace.layouts[plain.layout]
            plain = plain._replace(layout=0)
        rows[row.inode_id] = (path, permission, layout, plain)
    return rows
