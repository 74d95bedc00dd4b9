"""Core. Chooses the deletions that a backup lists for an operator who looks for a wrong `rm`."""

from __future__ import annotations

import heapq
import re
from collections import deque

from hdfsd.base.ids import TxId
from hdfsd.journal.editlog import ops
from hdfsd.namenode.namespace.state import usage
from hdfsd.namenode.namespace.state.tree import Namespace

_MIRROR_SNAPSHOT = re.compile(r"mirror-[0-9a-f]{8}-[0-9T.]+Z|unverified-by-mirror")
_MIRROR_RECORD = re.compile(r"\.mirror/open-in-[^/]*$")


class Deletions:
    """Keeps three lists of up to `places` deletions: the last paths, the largest paths, and the
    last snapshots. Many small deletions therefore can't displace a large one. The snapshots and
    records that a mirror deletes are ignored."""

    def __init__(self, places: int) -> None:
        self._places = places
        self._paths: deque[tuple[TxId, ops.EditOp]] = deque(maxlen=places)
        self._snapshots: deque[tuple[TxId, ops.EditOp]] = deque(maxlen=places)
        self._largest: list[tuple[int, int, TxId, ops.EditOp]] = []

    def note(self, namespace: Namespace, op: ops.EditOp, txid: TxId) -> None:
        """Looks at an edit before it is applied to the namespace."""
        if isinstance(op, ops.DeleteSnapshotOp):
            if not _MIRROR_SNAPSHOT.fullmatch(op.snapshot_name):
                self._snapshots.append((txid, op))
        elif isinstance(op, ops.DeleteOp) and not _MIRROR_RECORD.search(op.path):
            self._paths.append((txid, op))
            if (row := namespace.lookup(op.path)) >= 0:
                use = usage.of_tree(namespace, row)
                heapq.heappush(self._largest, (use.space, use.inodes, txid, op))
                if len(self._largest) > self._places:
                    heapq.heappop(self._largest)

    def chosen(self) -> list[tuple[ops.EditOp, TxId]]:
        """Returns the deletions to list, oldest first."""
        found = dict([*self._paths, *self._snapshots, *(one[2:] for one in self._largest)])
        return [(found[txid], txid) for txid in sorted(found)]
