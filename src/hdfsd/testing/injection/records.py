"""Data. The kinds of faults, and the record of one fault that is in effect."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum

from hdfsd.base.config import site_defaults


class Kind(StrEnum):
    """A kind of fault. Its value is the name of its subcommand of `hdfsd cluster`."""

    KILL = "kill"
    STOP = "stop"
    FREEZE = "freeze"
    FAILOVER = "failover"
    PARTITION = "partition"
    DELAY = "delay"
    DROP_REPLIES = "drop-replies"
    FAIL_CALLS = "fail-calls"
    FILL_VOLUME = "fill-volume"
    FAIL_VOLUME = "fail-volume"
    CORRUPT_REPLICA = "corrupt-replica"
    LOSE_REPLICA = "lose-replica"
    SAFE_MODE = "safe-mode"
    EXPIRE_LEASE = "expire-lease"


OF_CALLS = frozenset((Kind.DROP_REPLIES, Kind.FAIL_CALLS))
INJECTED = OF_CALLS | {Kind.PARTITION, Kind.DELAY, Kind.FILL_VOLUME, Kind.FAIL_VOLUME}
"""The kinds that a daemon carries out itself, and only in a cluster that has asked for them."""
EXCLUSION_MS = site_defaults.EXCLUSION_MS
CLIENT_SETTINGS = site_defaults.LOCAL_WITH_FAULTS


@dataclass(frozen=True, slots=True)
class FaultRecord:
    """A fault with all that is needed to carry it out and to heal it. Each kind uses few fields."""

    kind: Kind
    daemon: str = ""
    """The id of the affected daemon, or "" for a fault of the whole cluster."""
    seconds: float = 0.0
    method: str = ""
    count: int = 0
    """The number of calls that are affected."""
    exception: str = ""
    message: str = ""
    path: str = ""
    """The path of a file in HDFS."""
    local_paths: tuple[str, ...] = ()
    """The directories of volumes, or the files of a replica."""
    first_byte: int = 0
    """The first byte of a replica before it was corrupted."""

    def __str__(self) -> str:
        details = [self.daemon, self.method, self.exception, self.path]
        if self.kind is Kind.DELAY:
            details.append(f"{self.seconds:g} s")
        if self.kind in (Kind.FILL_VOLUME, Kind.FAIL_VOLUME):
            details += self.local_paths
        return " ".join(filter(None, (self.kind, *details)))
