"""Core. Decides when a volume hangs, and which writes then continue without this DataNode (R8).

A slow call proves nothing, because a busy disk may need seconds for a large sync. Such a call only
causes a check, which writes and syncs one byte. The volume hangs if that check is overdue. Time in
which the DataNode itself could not run does not count (P26).

The disks of all DataNodes may stall together, as on shared storage. A DataNode therefore leaves a
write early only if the writer would also survive the same decision by the other DataNodes.
"""

from __future__ import annotations

import math
from dataclasses import dataclass
from enum import Enum, auto

LATE_S = 0.25
"""The duration from which a call or a missing acknowledgement causes a check."""
WATCH_S = 0.05
"""The pause of the thread that watches a check. A delay of the DataNode counts against the disk for
at most this long."""
LONG_HANG_FACTOR = 5
"""The multiple of the time-out after which a hang is no longer taken for a stall of all disks."""
NODES_KEPT = 2
"""No DataNode leaves a pipeline of at most this many nodes: the writer may need them all (P21)."""


class WriteRole(Enum):
    """The importance of this DataNode for a write."""

    NEEDED = auto()
    SPARE = auto()
    """The pipeline can continue with its other DataNodes."""
    CANDIDATE = auto()
    """No disk has accepted this write yet, so all disks may be stalled. The writer can try another
    DataNode, but only a few times."""
    UNIT = auto()
    """A block group can lose a few of its units, and gets none of them back while it is open."""


def role_in_pipeline(*, nodes: int, later_nodes: int, is_new: bool, is_unit: bool) -> WriteRole:
    """Returns the role in a client's pipeline. `is_new` holds until the replica is created. A later
    DataNode gets the request only after the disk of the first one has answered."""
    if is_unit:
        return WriteRole.UNIT
    if max(nodes, later_nodes + 1) <= NODES_KEPT:
        return WriteRole.NEEDED
    is_first = nodes <= later_nodes + 1
    return WriteRole.CANDIDATE if is_new and is_first else WriteRole.SPARE


@dataclass(slots=True)
class HangState:
    """The state of one volume's checks. With a time-out of 0, the volume never hangs."""

    timeout_s: float = 0.0
    since_s: float | None = None
    """When the running check began, or the first of a series of slow checks. It is None after a
    check that has ended in time. Its clock is `disk_time_s`."""
    _clock: tuple[float, float] = (math.inf, 0.0)
    """When the watching thread is due, and the sum of its earlier delays. They are one value,
    because other threads read them."""

    def disk_time_s(self, now_s: float) -> float:
        """Returns the time of a clock that stands still while the watching thread is overdue.
        Whatever holds that thread up, such as a queue for the GIL, holds the check up too."""
        due_s, delays_s = self._clock
        return min(now_s, due_s) - delays_s

    def watch(self, now_s: float) -> float:
        """Notes that the watching thread is due again after WATCH_S, and returns `disk_time_s`."""
        time_s = self.disk_time_s(now_s)
        self._clock = now_s + WATCH_S, now_s - time_s
        return time_s

    def check_began(self, now_s: float) -> None:
        if self.since_s is None:
            self.since_s = self.disk_time_s(now_s)

    def check_ended(self, duration_s: float) -> None:
        """Ends a hang unless the check was slow, so that a crawling disk stays out of use."""
        if not 0 < self.timeout_s <= duration_s:
            self.since_s = None

    def hung_s(self, now_s: float) -> float:
        """Returns the duration of the hang, or 0 if the volume does not hang."""
        since_s = self.since_s
        waited_s = 0.0 if since_s is None else self.disk_time_s(now_s) - since_s
        return waited_s if 0 < self.timeout_s <= waited_s else 0.0

    def ends_write(self, role: WriteRole, now_s: float, *, has_sound_volume: bool) -> bool:
        """Returns whether the DataNode leaves a write that waits for this volume."""
        if role is WriteRole.NEEDED or not (hung_s := self.hung_s(now_s)):
            return False
        if role is WriteRole.SPARE or (role is WriteRole.CANDIDATE and has_sound_volume):
            return True
        return hung_s >= LONG_HANG_FACTOR * self.timeout_s
