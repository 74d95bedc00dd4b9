"""Driver. Compares the history of a namespace with that of the shared journal. Enforces P24.

The replay checks every mark that it passes (namenode.history.histories). That is not enough for a
NameNode that resumes in the middle of a segment, or whose journal was replaced between two reads,
because it passes no mark. The checks here therefore read the mark of the current segment
separately.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from hdfsd.base.errors import CorruptData, QuorumLost
from hdfsd.base.ids import TxId
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.journal import EditsChunk, JournalReader, SegmentInfo
from hdfsd.journal.editlog import codec
from hdfsd.journal.editlog.ops import EditOp, StartLogSegmentOp
from hdfsd.journal.history.restore_point import restore_segment
from hdfsd.journal.rules.journal_content import SegmentLost
from hdfsd.namenode.history.histories import History, difference, history_of, mark_in
from hdfsd.namenode.history.ways_back import restore_in
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.namenode.storage.name_directories import NameStorage

TRUST_MS = 500
"""The time for which a comparison stays valid while edits keep arriving. A journal can't be rewound
and written again this fast, because that needs the start of a process."""
IDLE_MS = 60_000
"""The interval of the comparisons while no edits arrive."""


class HistoryWatch:
    """The guard that stops a standby before it applies edits of another history."""

    def __init__(
        self,
        make_reader: Callable[[], JournalReader],
        state: NameNodeState,
        storage: NameStorage,
        clock: Clock,
    ) -> None:
        """`make_reader` opens a second reader, because the first keeps its place in a segment."""
        self._make_reader = make_reader
        self._reader: JournalReader | None = None
        self._state = state
        self._storage = storage
        self._clock = clock
        self._trusted_ms: int | None = None
        """When the journal was last known to have this NameNode's history."""
        self._is_origin_known = False
        """Whether `require_origin` has succeeded, which need not be repeated."""
        self._start_txid = 0
        """The txid of the last edit that was read if that edit starts a segment, and else 0."""

    async def check(self, chunk: EditsChunk, asked_ms: int) -> None:
        """Calls `compare` unless a recent result still holds. Call this with the result of each
        read and the time at which the read began, before the edits are applied."""
        now_ms, valid_ms = self._clock.now_ms(), TRUST_MS if chunk.count else IDLE_MS
        if self._trusted_ms is None or now_ms - self._trusted_ms >= valid_ms:
            await self.compare()
        elif chunk.count:
            await self._compare_origin()
        if chunk.count:
            self._trusted_ms = asked_ms
            start = codec.encode(StartLogSegmentOp(), chunk.last_txid)
            self._start_txid = chunk.last_txid if chunk.data[-len(start) :] == start else 0

    async def compare(self) -> None:
        """Raises OtherHistory unless the journal continues the namespace. Raises QuorumLost,
        LinkError or RemoteFault while that is unknown."""
        txid, own = self._state.applied_txid, history_of(self._state.namespace)
        self._trusted_ms, now_ms = None, self._clock.now_ms()
        is_start = txid == self._start_txid
        is_reached = await require_same_history(self._journal(), own, txid, is_start=is_start)
        await self._compare_origin()
        self._trusted_ms = now_ms if is_reached else None

    async def _compare_origin(self) -> None:
        if not self._is_origin_known:
            txid, own = self._state.applied_txid, history_of(self._state.namespace)
            self._is_origin_known = await require_origin(self._journal(), own, txid, self._has)

    def _has(self, first_txid: TxId) -> bool:
        return any(one.first_txid == first_txid for one, _ in self._storage.segments(first_txid))

    async def close(self) -> None:
        if self._reader is not None:
            await self._reader.close()

    def _journal(self) -> JournalReader:
        if self._reader is None:
            self._reader = self._make_reader()
        return self._reader


async def require_history_of(journal: JournalReader, own: History, txid: TxId) -> bool:
    """Runs `require_same_history` and `require_origin`, and returns the result of the first."""
    is_reached = await require_same_history(journal, own, txid)
    await require_origin(journal, own, txid)
    return is_reached


async def require_same_history(
    journal: JournalReader, own: History, txid: TxId, *, is_start: bool = False
) -> bool:
    """Raises OtherHistory if a namespace at `txid` is not a state of the journal's history. Returns
    False if the journal ends before `txid`, so that a later comparison may know more. `is_start`
    says that the namespace's last edit is known to be the start of a segment."""
    found = await _segments_from(journal, txid) if txid else []
    if not found:
        newest = await journal.newest_txid() if txid else txid
        if 0 < newest < txid:
            for last in (await _segments_from(journal, newest))[:1]:
                await _compare_head(journal, own, last, txid, is_start)
        return not 0 < newest < txid
    segment = found[0]
    try:
        await _compare_head(journal, own, segment, txid, is_start)
    except QuorumLost:
        # An unreadable segment that is already applied can be skipped, because the replay checks
        # the mark of the next one. That mark would not reveal a restore, however.
        if segment.in_progress or segment.last_txid > txid or _may_be_restore(segment):
            raise
    return True


async def require_origin(
    journal: JournalReader,
    own: History,
    txid: TxId,
    has_written: Callable[[TxId], bool] = lambda _: False,
) -> bool:
    """Raises OtherHistory if the first segment after this namespace's origin was written by a
    NameNode that lacks the origin. Returns False if there is no such segment to check yet.

    A segment without a mark is accepted if Hadoop's NameNode, which writes no marks, wrote it on
    top of this namespace. That is assumed if the namespace is already past the segment's start, or
    if `has_written` finds a local segment with the same first txid.
    """
    origin = own.origin
    if origin is None or not own.awaits_branch:
        return True
    for segment in await journal.manifest(TxId(origin.txid + 1), in_progress_ok=True):
        if origin.txid < segment.first_txid < segment.last_txid:
            if txid > segment.first_txid or has_written(segment.first_txid):
                return True
            head = await _edit_at(journal, TxId(segment.first_txid + 1))
            mark = None if head is None else mark_in(head)
            if head is not None and (mark is None or mark.before.origin != origin):
                raise difference(own, f"segment {segment.first_txid} belongs to another history")
            return head is not None
    return False


async def newest_history(journal: JournalReader) -> History | None:
    """Returns the history in the mark of the newest segment, or None if that has no mark."""
    newest = await journal.newest_txid()
    for segment in (await _segments_from(journal, newest))[:1] if newest else ():
        head = await _edit_at(journal, TxId(segment.first_txid + 1))
        if head is not None and (mark := mark_in(head)) is not None:
            return mark.after
    return None


async def _segments_from(journal: JournalReader, txid: TxId) -> Sequence[SegmentInfo]:
    # Finalized segments are tried first, because listing the open one waits for a silent journal.
    return await journal.manifest(txid) or await journal.manifest(txid, in_progress_ok=True)


async def _compare_head(
    journal: JournalReader,
    own: History,
    segment: SegmentInfo,
    txid: TxId,
    is_start: bool,
) -> None:
    """Raises OtherHistory if the second edit of `segment`, which is its mark or the record of a
    restore, contradicts a namespace at `txid`."""
    first = segment.first_txid
    if own.awaits_branch and own.origin and first <= own.origin.txid:
        # The namespace was made from this segment, which may be damaged, so its head is not read.
        # It must end at the origin, unless it is the one that `-recover` has left unfinished.
        is_left = first == own.origin.txid and (txid > first or is_start)
        if segment.last_txid > own.origin.txid and not is_left:
            raise difference(own, f"segment {first} continues without it")
        return
    head = await _edit_at(journal, TxId(first + 1), txid) if segment.last_txid > first else None
    mark = None if head is None else mark_in(head)
    restore = restore_in(head, first - 1) if head and _may_be_restore(segment) else None
    if txid == first and (restore or (mark and mark.before != mark.after)):
        # The new history begins at the namespace's last txid. The namespace fits only if its last
        # edit was this segment's start, and not a discarded edit with the same txid.
        if not is_start:
            raise difference(own, f"the journal begins another history at transaction {first}")
    elif restore and own.pending != restore and (own.branch is None or own.branch.txid < first):
        raise difference(own, f"the journal was restored to transaction {first - 1}")
    if own.branch is not None and (mark is None or own.branch.txid > first + 1):
        # The mark is missing or older than the branch, so look for the branch's own edit.
        edit = await _edit_at(journal, TxId(own.branch.txid), txid)
        begun = None if edit is None else mark_in(edit)
        if edit is not None and (begun is None or begun.after.branch != own.branch):
            raise difference(own, f"transaction {own.branch.txid} of the journal is another edit")
    elif mark is not None:
        named = mark.after if txid > first else mark.before
        if named != own:
            raise difference(own, f"the journal has {mark.after.describe()}")


def _may_be_restore(segment: SegmentInfo) -> bool:
    """Returns whether the segment may be the record of a restore, which has exactly three
    transactions."""
    return segment.last_txid == restore_segment(segment.first_txid - 1).last_txid


async def _edit_at(journal: JournalReader, txid: TxId, applied_txid: int = 0) -> EditOp | None:
    """Returns the edit at `txid`, or None if it is purged or not written yet. A lost segment counts
    as purged if it ends at or before `applied_txid`: an operator may delete what an image contains,
    and JournalNodes list such a segment until their restart."""
    try:
        chunk = await journal.edits(txid, 1)
        for op, _ in codec.iter_ops(chunk.data, chunk.layout_version, 0, f"transaction {txid}"):
            return op
    except SegmentLost as lost:
        if lost.last_txid > applied_txid:
            raise
    except CorruptData:
        pass
    return None
