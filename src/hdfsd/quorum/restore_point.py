"""Core. Decides whether the JournalNodes were restored to the same transaction. Enforces P24.

A restore ends with a short segment of its own, which the lists of segments show.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from hdfsd.base.errors import QuorumLost
from hdfsd.base.ids import NodeId, TxId
from hdfsd.quorum.durable_edits import RemoteSegment
from hdfsd.quorum.tally import majority


def restore_segment(txid: int) -> RemoteSegment:
    """Returns the segment after the last restored transaction: a start, one edit and an end."""
    return RemoteSegment(TxId(txid + 1), TxId(txid + 3), finalized=True)


def strays(
    txid: int, manifests: Mapping[NodeId, Sequence[RemoteSegment]], silent: Mapping[str, str]
) -> dict[NodeId, TxId]:
    """Returns the last txid of each journal that was not restored to `txid`. Empty journals are
    harmless. Raises QuorumLost if that depends on the `silent` ones, which come with their errors:
    any one of them could bring discarded edits back."""
    own = restore_segment(txid)
    ends = {name: max(s.last_txid for s in found) for name, found in manifests.items() if found}
    restored = [name for name in ends if own in manifests[name]]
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
