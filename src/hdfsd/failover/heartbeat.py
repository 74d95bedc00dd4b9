"""Core. Detects whether the local NameNode is frozen, from its heartbeats and kernel data.

A pause is not a freeze. They differ as follows:

| NameNode | heartbeats | event loop | process |
|---|---|---|---|
| stopped (SIGSTOP, a debugger) | none | | in state T |
| frozen (a cgroup, a deadlock) | none | | sleeps, uses no processor time |
| wedged | arrive | does not advance | its thread sleeps, uses no processor time |
| busy, forking | may be late | may be late | uses processor time, or waits for it (R) |
| waits for a disk or for swapped memory | may be late | may be late | in state D |
| its disk hangs | may stop | does not advance | in state D, uses no processor time |
| machine or controller was paused | late | | the time of the pause is not counted |

The event loop sleeps only while it waits for events: file access shows as state D, and lookups of
users and host names run in threads. So a loop that sleeps anywhere else gets no more time than a
silent process. A loop that waits for a disk gets at least DISK_MS_MIN (R8).

A pause that is not a freeze is left to the time-out of the health check, as in Hadoop. The same
applies if nothing is known about the process (another pid namespace).
"""

from __future__ import annotations

from hdfsd.base.ports.heartbeat import BEAT_MS, Beat, Evidence

TICK_MS = 250
"""How often `tick` must be called."""
SEEN_MS_MAX = 2 * TICK_MS
"""The most time that one call of `tick` adds to the measured silence. A longer gap between two
calls means that this process was paused itself, which is no fault of the NameNode."""
LATE_MS = 4 * BEAT_MS
"""The shortest delay of the event loop that is not ignored."""
CPU_MS = 10
"""The kernel's unit of processor time. Anything less counts as none."""
DISK_MS_MIN = 4000
"""The shortest wait for a disk that counts as a freeze. A disk that is only busy answers sooner."""
RUNNING, IN_DISK = "R", "D"
STOPPED = frozenset("Tt")


class HeartbeatState:
    """The heartbeat of one NameNode during one connection."""

    def __init__(self, limit_ms: int, now_ms: int) -> None:
        """Starts to watch the heartbeat. `limit_ms` without a sign of life counts as a freeze."""
        self._limit_ms = limit_ms
        self._disk_limit_ms = max(limit_ms, DISK_MS_MIN)
        self._ticked_ms = now_ms
        self._silent_ms = 0
        """The counted time since the last heartbeat."""
        self._before: Evidence | None = None
        """The kernel's data about the process when the heartbeats stopped."""
        self._stuck_ms = 0
        """The counted time in which the loop's thread slept and the loop did not advance."""
        self._disk_ms = 0
        """The counted time in which a silent process has only waited for a disk."""
        self._last: Beat | None = None
        self._received_beat = False

    @property
    def needs_evidence(self) -> bool:
        """Whether `tick` needs evidence; collecting it has a small cost."""
        return not self._received_beat

    def beat(self, beat: Beat) -> None:
        self._received_beat = True
        self._silent_ms, self._disk_ms, self._before = 0, 0, None
        last, self._last = self._last, beat
        used_ms = beat.loop_cpu_ms - last.loop_cpu_ms if last is not None else 0
        # A loop that reads from swap or from a slow disk advances with very little processor time.
        works = used_ms >= (1 if beat.loop_state == IN_DISK else CPU_MS)
        if beat.loop_late_ms < LATE_MS or works or beat.loop_state == RUNNING:
            self._stuck_ms = 0

    def tick(self, now_ms: int, evidence: Evidence | None) -> str | None:
        """Returns why the NameNode is frozen, or None if it is not. Call it every TICK_MS."""
        seen_ms = min(now_ms - self._ticked_ms, SEEN_MS_MAX)
        self._ticked_ms = now_ms
        if self._received_beat:
            self._received_beat = False
            return self._wedged(seen_ms)
        return self._silent(seen_ms, evidence)

    def _wedged(self, seen_ms: int) -> str | None:
        last = self._last
        if last is None or last.loop_late_ms < LATE_MS:
            return None
        self._stuck_ms += seen_ms
        if self._stuck_ms < (self._disk_limit_ms if last.loop_state == IN_DISK else self._limit_ms):
            return None
        return (
            f"its event loop has not advanced for {last.loop_late_ms} ms and uses no processor"
            f" time (its thread is in state {last.loop_state})"
        )

    def _silent(self, seen_ms: int, evidence: Evidence | None) -> str | None:
        self._silent_ms += seen_ms
        if self._before is None:
            self._before = evidence
        if evidence is None or self._before is None or self._silent_ms < self._limit_ms:
            return None
        silence = f"it has sent no heartbeat for {self._silent_ms} ms"
        states = frozenset(evidence.states)
        if states and states <= STOPPED:
            return f"{silence}: its process is stopped"
        if evidence.cpu_ms - self._before.cpu_ms >= CPU_MS or RUNNING in states:
            # The NameNode is working or waiting for a processor: start counting again.
            self._before, self._disk_ms = evidence, 0
            return None
        self._disk_ms += seen_ms
        if IN_DISK in states and self._disk_ms < DISK_MS_MIN:
            return None
        return f"{silence}, and its process uses no processor time (threads: {evidence.states})"
