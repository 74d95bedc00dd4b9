"""Data. The states of a replica, as in block reports and ReplicaStateProto."""

from __future__ import annotations

from enum import IntEnum


class ReplicaState(IntEnum):
    FINALIZED = 0
    RBW = 1
    """The replica is being written."""
    RWR = 2
    """The replica waits to be recovered: the DataNode restarted while it was being written."""
    RUR = 3
    """The replica is under recovery."""
    TEMPORARY = 4
    """The replica is a copy that is still being received."""
