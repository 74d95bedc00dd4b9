"""Core. The events of DataNodes, blocks and leases, collected for the NameNode's log.

Only the first events of a kind are kept in each minute, and the others are counted, so the loss of
a million blocks takes a few lines and no memory.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from typing import NamedTuple

from hdfsd.base.ids import InodeId

WINDOW_MS = 60_000
NODES_MAX = 1_000
RECOVERIES_MAX = 100
BLOCKS_MAX = 20
"""The numbers of events of one kind that are kept in one window."""


@dataclass(frozen=True, slots=True, eq=False)
class Kind:
    text: str
    """The message, with `{}` for each value."""
    plural: str
    """The name of several such events."""
    events_max: int
    is_warning: bool = False


def _of_nodes(text: str, plural: str, *, is_warning: bool = False) -> Kind:
    return Kind(f"DataNode {{0}} ({{0.host}}, {{0.uuid}}) {text}", plural, NODES_MAX, is_warning)


NODE_STALE = _of_nodes("is stale: no heartbeat for {1} s", "stale DataNodes", is_warning=True)
NODE_HEARD = _of_nodes("sends heartbeats again", "DataNodes that send heartbeats again")
NODE_SUSPECT = _of_nodes("is suspected: {1}", "suspected DataNodes", is_warning=True)
NODE_CLEARED = _of_nodes("is no longer suspected", "DataNodes that are no longer suspected")
MOST_SILENT = Kind(
    "{} of {} DataNodes seem silent, so none is suspected: check the network of this NameNode",
    "silences of most DataNodes",
    BLOCKS_MAX,
    True,
)
NODE_DEAD = _of_nodes("is dead: {1}; it had {2} replica(s)", "dead DataNodes", is_warning=True)
NODE_RETURNED = _of_nodes("is back, {1} s after its last heartbeat", "DataNodes that are back")
STORAGE_FAILED = _of_nodes(
    "has lost its storage {1} with {2} replica(s)", "failed storages", is_warning=True
)
SERVICE_CHANGED = _of_nodes("{1}", "changes of decommission or maintenance")
NODE_WAITS = Kind(
    "DataNode {} can't leave service yet: {} block(s) lack other replicas, {} in open files",
    "reports of DataNodes that can't leave service yet",
    RECOVERIES_MAX,
)
BLOCK_MISSING = Kind(
    "blk_{} is missing: it has no good replica", "missing blocks", BLOCKS_MAX, True
)
GROUP_MISSING = Kind(
    "blk_{} is missing: too few of its units are left", "missing block groups", BLOCKS_MAX, True
)
REPLICA_CORRUPT = Kind(
    "the replica of {} on {} is corrupt: {}", "corrupt replicas", BLOCKS_MAX, True
)
REPLICA_OUTDATED = Kind("the replica of {} on {} is outdated: {}", "outdated replicas", BLOCKS_MAX)
BLOCKS_DAMAGED = Kind(
    "{} block(s) are missing and {} have corrupt replicas; `hdfsd fsck /` names their files",
    "changes in the number of damaged blocks",
    BLOCKS_MAX,
    True,
)
BLOCKS_UNDAMAGED = Kind(
    "no block is missing or has corrupt replicas any more", "ends of damage", BLOCKS_MAX
)
COPIES_NEEDED = Kind("{} block(s) have too few replicas", "shortages of replicas", BLOCKS_MAX)
COPIES_DONE = Kind("all blocks have enough replicas again", "ends of shortages", BLOCKS_MAX)
SAFE_MODE_ON = Kind("safe mode is ON. {}", "entries into safe mode", BLOCKS_MAX)
SAFE_MODE_OFF = Kind(
    "safe mode is OFF, with {} live DataNode(s)", "exits from safe mode", BLOCKS_MAX
)
LEASE_EXPIRED = Kind(
    "releasing the lease of {}: it is past its hard limit", "expired leases", RECOVERIES_MAX
)
LEASE_TAKEN = Kind("recovering the lease of {} on {} for {}", "lease recoveries", RECOVERIES_MAX)
LEASE_RELEASED = Kind("lease recovery has closed {}", "files closed by recovery", RECOVERIES_MAX)
LEASE_KEPT = Kind(
    "can't release the lease of inode {} yet: {}", "failures to release a lease", BLOCKS_MAX, True
)
RECOVERY_STARTED = Kind(
    "recovery {} of blk_{} is assigned to DataNode {}", "started block recoveries", RECOVERIES_MAX
)
RECOVERY_WAITS = Kind(
    "recovery {} of blk_{} waits: no live DataNode has a replica",
    "block recoveries without a replica",
    BLOCKS_MAX,
    True,
)
RECOVERY_DONE = Kind(
    "recovery {} of blk_{} has ended: {}", "finished block recoveries", RECOVERIES_MAX
)
EDIT_SKIPPED = Kind("skipped an edit {}, as Hadoop does: {}", "skipped edits", BLOCKS_MAX, True)
SNAPSHOTS_CHANGED = Kind(
    "the edit {} has taken bytes of {} from the snapshots that had them",
    "edits that changed snapshots",
    RECOVERIES_MAX,
    True,
)


class Event(NamedTuple):
    text: str
    is_warning: bool
    inode_id: InodeId | None = None
    """The file that the event concerns. Only the namespace has its path."""


class Events:
    """The events that are not logged yet."""

    def __init__(self) -> None:
        self._waiting: list[Event] = []
        self._counts: Counter[Kind] = Counter()
        self._window_end_ms: int | None = None

    def add(self, kind: Kind, *values: object, inode_id: InodeId | None = None) -> None:
        self._counts[kind] += 1
        if self._counts[kind] <= kind.events_max:
            self._waiting.append(Event(kind.text.format(*values), kind.is_warning, inode_id))

    def take(self, now_ms: int) -> list[Event]:
        """Returns the waiting events. At the end of a window, it adds the numbers of the events
        that were left out."""
        taken, self._waiting = self._waiting, []
        if self._window_end_ms is None:
            if self._counts:
                self._window_end_ms = now_ms + WINDOW_MS
        elif now_ms >= self._window_end_ms:
            taken += [
                Event(
                    f"{more} more {kind.plural} in the last minute are not logged", kind.is_warning
                )
                for kind, count in self._counts.items()
                if (more := count - kind.events_max) > 0
            ]
            self._counts.clear()
            self._window_end_ms = None
        return taken
