"""Core. Decides whether the JournalNodes were restored to the same transaction. Enforces P24.

A restore ends with a short segment of its own, which the lists of segments show. JournalNodes copy
missing segments from each other, so a journal may also hold the segment of another restore.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from hdfsd.base.errors import QuorumLost
from hdfsd.base.ids import Epoch, NodeId, TxId
from hdfsd.journal.rules.durable_edits import RemoteSegment
from hdfsd.journal.rules.voters import majority

RESTORED_EPOCH = Epoch(1 << 40)
"""The promise of a journal that was restored and has had no writer since. It also deposes a writer
from before the restore."""


def restore_segment(txid: int) -> RemoteSegment:
    """Returns the segment after the last restored transaction: a start, one edit and an end."""
    return RemoteSegment(TxId(txid + 1), TxId(txid + 3), finalized=True)


def not_restored(
    txid: int, manifests: Mapping[NodeId, Sequence[RemoteSegment]], silent: Mapping[str, str]
) -> dict[NodeId, TxId]:
    """Returns the last txid of each journal that was not restored to `txid`. Empty journals are
    harmless. `silent` has the error of each journal that has not answered. Raises QuorumLost if the
    result depends on those, because any of them could bring discarded edits back."""
    own = restore_segment(txid)
    ends = {name: max(s.last_txid for s in found) for name, found in manifests.items() if found}
    restored = [name for name in ends if own in manifests[name]]
    if mixed := _with_foreign_segments(own, manifests):
        return {name: ends[name] for name in mixed}
    # A writer that has failed may have left the first transaction of a segment on a minority.
    continued = [name for name in restored if ends[name] > own.last_txid + 1]
    if len(continued) >= majority(len(manifests) + len(silent)):
        return {}  # Another NameNode has made this check before it wrote.
    if wrong := {name: end for name, end in ends.items() if name not in restored}:
        return wrong
    if silent:
        raise QuorumLost("the first start after a restore needs every JournalNode", silent)
    # A minority has later edits. If a majority has begun the next segment, a writer has failed
    # there. Otherwise the same restore was done twice, and this minority has missed the second one.
    begun = [name for name in restored if ends[name] > own.last_txid]
    return {} if len(begun) >= majority(len(manifests)) else {one: ends[one] for one in continued}


def _with_foreign_segments(
    own: RemoteSegment, manifests: Mapping[NodeId, Sequence[RemoteSegment]]
) -> list[NodeId]:
    """Returns the journals with a segment that can't be in the same history as `own`."""
    known = {one for found in manifests.values() if own in found for one in found}
    is_continued = any(one.first_txid == own.last_txid + 1 for one in known)

    def is_foreign(one: RemoteSegment) -> bool:
        if one.first_txid > own.last_txid:
            return not is_continued
        if one.last_txid >= own.first_txid:
            return one != own
        # A restore to an earlier transaction has put its segment where others have their edits.
        return one == restore_segment(one.first_txid - 1) and any(
            other != one and other.first_txid <= one.first_txid <= other.last_txid
            for other in known
        )

    foreign = set(filter(is_foreign, set[RemoteSegment]().union(*manifests.values())))
    return [name for name, found in manifests.items() if not foreign.isdisjoint(found)]
